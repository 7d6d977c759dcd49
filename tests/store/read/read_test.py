"""Tests the options of `anel read` and `anel watch`, and their use in scripts. A data folder and a feed must give the
same results."""

import datetime
import json
import os
import pathlib
import signal
import subprocess
import tempfile

from tests.support.load import read_output
from tests.support.process import BARE_ENV, TIMEOUT, free_ports, main, wait_until
from tests.support.reading import FORMATS, ReadingTest, SingleNodeRing, json_rows, lines, numbered, run


def time_of(row):
    return datetime.datetime.fromisoformat(row["time"])


class Options(ReadingTest):
    """Sequences 1 to 12 are in two rotated files, 13 and 14 in output.txt. No test changes that."""

    @classmethod
    def setUpClass(cls):
        cls.began = datetime.datetime.now(datetime.UTC)
        cls.classic, cls.jsonl = cls.rings = [cls.enterClassContext(SingleNodeRing(one)) for one in FORMATS]
        for ring in cls.rings:
            ring.fill(2)

    def check(self, options, first, last, command="read"):
        for ring in self.rings:
            self.assert_reads(ring, options, numbered(first, last), command)

    def test_anel_read_prints_all_files_by_default(self):
        for ring in self.rings:
            self.assertEqual(self.run_on_sources(ring), (0, read_output(ring), ""))

    def test_a_sequence_range_selects_messages_across_rounds_and_files(self):
        for text, first, last in (("1", 1, 1), ("6", 6, 6), ("14", 14, 14), ("4..13", 4, 13), ("12..", 12, 14),
                                  ("15..", 1, 0)):
            self.check(["--sequence", text], first, last)
        self.check(["--sequence", "2..9"], 2, 9, command="watch")

    def test_a_sequence_that_does_not_exist_yet_is_an_error(self):
        for text, shown in ("15", []), ("13..20", numbered(13, 14)), ("17..", []):
            self.assert_fails(self.run_on_sources(self.classic, "--raw", "--sequence", text), 1,
                              "ends at sequence 14", shown)

    def test_json_rows_include_the_sequence_round_and_time(self):
        for ring in self.rings:
            rows = json_rows(self.run_on_sources(ring, "--json")[1])
            self.assertEqual([(row["sequence"], row["node"], row["message"].encode()) for row in rows],
                             [(sequence, 0, text) for sequence, text in enumerate(numbered(1, 14), 1)])
            rounds = [(row["round"], time_of(row)) for row in rows]
            self.assertEqual(rounds[::2], rounds[1::2])
            for numbers in zip(*rounds[::2]):
                self.assertEqual(list(numbers), sorted(set(numbers)))
            self.assertTrue(self.began <= rounds[0][1] <= rounds[-1][1] <= datetime.datetime.now(datetime.UTC))

    def test_since_and_until_are_inclusive_to_the_microsecond(self):
        tick = datetime.timedelta(microseconds=1)
        for ring in self.rings:
            rows = json_rows(self.run_ok("read", ring.data, "--json"))
            early, late = time_of(rows[2]), time_of(rows[8])
            for options, first, last in (
                    (["--since", rows[2]["time"]], 3, 14), (["--since", (early + tick).isoformat()], 5, 14),
                    (["--until", rows[8]["time"]], 1, 10), (["--until", (late - tick).isoformat()], 1, 8),
                    (["--since", rows[12]["time"]], 13, 14), (["--until", rows[8]["time"], "-n", 3], 8, 10),
                    (["--since", rows[2]["time"], "--until", rows[8]["time"], "--sequence", "1..7"], 3, 7)):
                self.assert_reads(ring, options, numbered(first, last))
            self.assert_reads(ring, ["--since", rows[2]["time"], "--until", rows[8]["time"]], numbered(3, 10), "watch")

    def test_times_may_be_local_zoned_or_relative(self):
        ring = self.classic
        time = time_of(json_rows(self.run_ok("read", ring.data, "--json"))[6])
        local = time.astimezone(datetime.timezone(datetime.timedelta(hours=-3)))
        for text in local.isoformat(), local.strftime("%Y-%m-%d %H:%M:%S.%f"):
            self.assertEqual(self.run_ok("read", ring.data, "--raw", "--since", text, env=BARE_ENV | {"TZ": "BRT3"}),
                             lines(numbered(7, 14)))
        self.check(["--since", "-10h"], 1, 14)
        self.check(["--until", "-10h"], 1, 0)
        self.check(["--since", "2020-12-26 14:00"], 1, 14)
        self.check(["--since", "2200-12-26 14:00"], 1, 0)

    def test_option_n_returns_the_last_n_selected_messages(self):
        for count, first in (0, 15), (1, 14), (3, 12), (14, 1), (2**64 - 1, 1):
            self.check(["-n", count], first, 14)
        self.check(["-n", 3, "--sequence", "2..7"], 5, 7)
        self.check(["-n", 9, "--until-end"], 6, 14, command="watch")

    def test_the_count_and_rounds_options_limit_the_output(self):
        for command in "read", "watch":
            self.check(["--from", "start", "--count", 3], 1, 3, command)
            self.check(["--from", "start", "--count", 0], 1, 0, command)
            self.check(["--sequence", "4..", "--rounds", 3], 4, 8, command)
            self.check(["--from", "start", "--rounds", 7], 1, 14, command)  # no round follows the last one

    def test_a_byte_offset_selects_the_first_message_at_or_after_it(self):
        for ring in self.rings:
            output = read_output(ring)
            eighth = output.index(self.run_ok("read", ring.data, "--sequence", 8))
            for offset, first in (0, 1), (eighth, 8), (eighth + 1, 9), (len(output), 15):
                self.assert_reads(ring, ["--offset", offset], numbered(first, 14))
            for command in "read", "watch":
                self.assert_fails(self.run_on_sources(ring, "--offset", len(output) + 1, command=command), 2,
                                  f"beyond the {len(output)} bytes")

    def test_a_leading_zero_does_not_make_a_number_octal(self):
        self.check(["--sequence", "010..012"], 10, 12)
        self.check(["-n", "010"], 5, 14)
        self.check(["--count", "010"], 1, 10)

    def test_reading_from_a_cursor_starts_at_the_next_message(self):
        for ring in self.rings:
            rows = json_rows(self.run_on_sources(ring, "--json", "--show-cursor")[1])
            for sequence in 1, 6, 14:
                self.assert_reads(ring, ["--cursor", rows[sequence - 1]["cursor"]], numbered(sequence + 1, 14))
            self.assertEqual(json.loads(self.run_on_sources(ring, "--position", "--json")[1]),
                             {"oldest_sequence": 1, "last_sequence": 14, "cursor": rows[-1]["cursor"]})

    def test_a_reader_with_a_cursor_ignores_the_feed_of_another_ring(self):
        other = self.filled(0)
        rows = json_rows(self.run_ok("read", self.jsonl.data, "--json", "--show-cursor"))
        for sequence in 1, 6:
            shown = self.run_ok("read", other.feed(0), self.jsonl.feed(0), "--raw", "--cursor", rows[sequence - 1]["cursor"])
            self.assertEqual(shown.splitlines(), numbered(sequence + 1, 14))

    def test_repeated_runs_with_a_cursor_file_print_each_message_once(self):
        for ring in self.rings:
            options = ["--raw", "--count", 3, "--sequence", "2..", "--cursor-file", os.path.join(ring.folder, "cursor")]
            self.assertEqual(b"".join(self.run_ok("read", where, *options) for where in ring.sources() * 3),
                             lines(numbered(2, 14)))

    def test_the_client_filter_is_refused_if_the_format_has_no_sender(self):
        self.assert_fails(self.run_on_sources(self.classic, "--client", "writer"), 2, "classic.*jsonl")

    def test_feed_addresses_have_the_same_syntax_as_node_addresses(self):
        port = int(self.classic.nodes[0].environment["ANEL_FEED_PORT"])
        nobody, = free_ports(1)
        for feeds in ([f"localhost:{port}"], [f"127.0.0.1:{port}..{port}"], [f"127.0.0.1:{nobody},127.0.0.1:{port}"],
                      [f"127.0.0.1:{nobody}", f"127.0.0.1:{port}"]):
            self.assertEqual(self.run_ok("read", *feeds, "--raw", "-n", 1), b"message 14\n")
        self.assert_fails(run("read", f"127.0.0.1:{nobody}"), 4, "no node is responding")

    def test_every_reader_fails_on_a_missing_data_folder(self):
        missing = os.path.join(self.classic.folder, "missing")
        for words in ["read", missing], ["watch", missing], ["export", missing, self.classic.rows, "--follow"]:
            self.assert_fails(run(*words), 2, "missing")
        self.assert_fails(run("read", self.classic.folder), 2, "no ledger")

    def test_an_invalid_option_gets_a_one_line_error(self):
        for wrong in (["--sequence", "0"], ["--sequence", "5..4"], ["--sequence", "..4"], ["--sequence", "0x10"],
                      ["--since", "2026-02-30"], ["--since", "-1m", "--until", "-2m"], ["--until", "3"], ["-n", "-1"],
                      ["--count", "0x10"], ["--cursor", "5"], ["--from", "7"], ["--raw", "--json"],
                      ["--client", ""], ["--cursor-file", ""], ["--cursor-file", self.classic.folder],
                      ["--from", "start", "-n", "2"], ["--cursor-file", os.path.join(self.classic.data, "output.txt")]):
            self.assert_fails(run("read", self.classic.data, *wrong), 2, wrong[-2])


class Scripts(ReadingTest):
    def setUp(self):
        self.ring = self.enterContext(SingleNodeRing("jsonl"))
        self.cursor = pathlib.Path(self.ring.folder, "cursor")

    def write_more_than_a_pipe_holds(self):
        messages = [b"%d " % number + b"x" * 1000 for number in range(1000)]
        for first in range(0, len(messages), 200):
            self.ring.write(messages[first:first + 200])
        return messages

    def test_the_client_filter_accepts_a_pattern(self):
        for client_id in "orders/1", "mail", "orders/2", "mail", "mail":
            self.ring.write([client_id.encode()] * 2, client_id)
        self.assert_reads(self.ring, ["--client", "orders/*"], [b"orders/1"] * 2 + [b"orders/2"] * 2)
        self.assert_reads(self.ring, ["--client", "orders/*", "-n", 3], [b"orders/1"] + [b"orders/2"] * 2)
        self.assert_reads(self.ring, ["--client", "mail", "--count", 3], [b"mail"] * 3)
        self.assert_reads(self.ring, ["--client", "order"], [])

    def test_anel_watch_starts_at_the_end_and_follows_new_files(self):
        for where in self.ring.sources():
            self.cursor.unlink(missing_ok=True)
            self.ring.write([b"before"])
            watch = self.start("watch", where, "--raw", "--cursor-file", self.cursor, "--from", "end", "--exec", "cat")
            wait_until(self.cursor.exists, "it has begun")
            for message in b"one", b"two":
                self.ring.write([message])
                self.assertEqual(watch.stdout.readline(), message + b"\n")
                self.ring.rotate()
            end = self.run_ok("read", where, "--position").split()[2].decode()
            wait_until(lambda: self.cursor.read_text().strip() == end, "the command has ended")
            watch.send_signal(signal.SIGINT)
            self.assertEqual((*watch.communicate(timeout=TIMEOUT), watch.returncode), (b"", b"", 0))
            self.ring.write([b"meanwhile"])
            self.assertEqual(self.run_ok("watch", where, "--raw", "--cursor-file", self.cursor, "--count", 1),
                             b"meanwhile\n")

    def test_anel_watch_waits_for_the_ring_and_the_requested_sequence(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="anel-later-"))
        watch = self.start("watch", folder, "--raw", "--sequence", "2..3")
        self.assertIn(b"still trying", watch.stderr.readline())
        with SingleNodeRing(ANEL_DATA=folder) as ring:
            for message in numbered(1, 4):
                ring.write([message])
            self.assertEqual((watch.communicate(timeout=TIMEOUT)[0], watch.returncode), (lines(numbered(2, 3)), 0))

    def test_anel_watch_shows_the_first_message_of_a_new_ring(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="anel-later-"))
        watch = self.start("watch", folder, "--raw", "--count", 1)
        self.assertIn(b"still trying", watch.stderr.readline())
        watch.send_signal(signal.SIGSTOP)
        with SingleNodeRing(ANEL_DATA=folder) as ring:
            ring.write([b"first"])
            watch.send_signal(signal.SIGCONT)
            self.assertEqual(watch.communicate(timeout=TIMEOUT)[0], b"first\n")

    def test_a_run_that_prints_nothing_does_not_advance_the_cursor(self):
        self.ring.write(numbered(1, 3))
        for where in self.ring.sources():
            self.cursor.unlink(missing_ok=True)
            words = ["read", where, "--raw", "--cursor-file", self.cursor]
            self.assertEqual(run(*words, "--sequence", "20..")[:2], (1, b""))
            for message in numbered(1, 3):
                self.assertEqual(self.run_ok(*words, "--until", "-1d"), b"")
                self.assertEqual(self.run_ok(*words, "--until", "now", "--count", 1), lines([message]))

    def test_anel_read_ignores_messages_written_after_it_starts(self):
        messages = self.write_more_than_a_pipe_holds()
        readers = [self.start(*words, where, "--raw", bufsize=0) for where in self.ring.sources()
                   for words in (["read"], ["watch", "--from", "start", "--until-end"])]
        begun = [reader.stdout.read(1) for reader in readers]
        self.ring.write([b"later"])
        for reader, first in zip(readers, begun):
            self.assertTrue(first + reader.communicate(timeout=TIMEOUT)[0] == lines(messages))
            self.assertEqual(reader.returncode, 0)

    def test_anel_watch_exits_when_its_pipe_closes_on_an_idle_ring(self):
        self.ring.write([b"ready"])
        for watch in [self.start("watch", where, "--raw", "-n", 1) for where in self.ring.sources()]:
            self.assertEqual(watch.stdout.readline(), b"ready\n")
            watch.may_exit(-signal.SIGPIPE).stdout.close()
            self.assertEqual((watch.wait(TIMEOUT), watch.stderr.read()), (-signal.SIGPIPE, b""))

    def test_a_write_error_fails_the_command_and_does_not_advance_the_cursor(self):
        full = self.enterContext(open("/dev/full", "wb"))
        for write in lambda: self.ring.write([b"less than a buffer"]), self.write_more_than_a_pipe_holds:
            write()
            for words in ["read"], ["watch"], ["watch", "--help"]:
                code, _, said = run(*words, self.ring.data, "--from", "start", "--cursor-file", self.cursor, stdout=full)
                self.assert_fails((code, b"", said), 1, ": cannot write to standard output")
        self.assertTrue(self.run_ok("read", self.ring.data, "--cursor-file", self.cursor) == read_output(self.ring))

    def test_only_one_reader_at_a_time_can_use_a_cursor_file(self):
        link = pathlib.Path(self.ring.folder, "link")
        link.symlink_to("cursor")
        self.ring.write([b"once"])
        watch = self.start("watch", self.ring.data, "--raw", "--from", "start", "--cursor-file", link, stdout=subprocess.DEVNULL)
        wait_until(lambda: self.cursor.exists() and ":1:" in self.cursor.read_text(), "it has printed the message")
        words = ["read", self.ring.data, "--cursor-file", self.cursor]
        self.assert_fails(run(*words), 2, "another reader is using it")
        watch.terminate()
        self.assertEqual(watch.wait(TIMEOUT), 0)
        self.assertEqual(self.run_ok(*words), b"")

    def test_a_signal_stops_anel_watch_even_if_its_pipe_is_full(self):
        self.write_more_than_a_pipe_holds()
        watch = self.start("watch", self.ring.data, "--from", "start", bufsize=0)
        watch.stdout.read(1)
        watch.terminate()
        self.assertEqual(watch.wait(TIMEOUT), 1)

    def test_a_reader_stopped_early_by_a_signal_reports_an_error(self):
        self.write_more_than_a_pipe_holds()
        reader = self.start("read", self.ring.data)
        reader.stdout.readline()
        reader.terminate()
        said = reader.communicate(timeout=TIMEOUT)[1]
        self.assertEqual(reader.returncode, 1)
        self.assertRegex(said, b"stopped before the end|cannot write to")  # the signal may end a write


if __name__ == "__main__":
    main()
