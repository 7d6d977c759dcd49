"""A position that `anel read` or `anel watch` saves never passes a message that nobody got, and its name follows it."""

import json
import os
import pathlib
import re
import socket
import subprocess

from tests.support.process import BINARIES, TIMEOUT, main, wait_until
from tests.support.readers import ANEL, ReaderProcess
from tests.support.reading import ReadingTest, lines, numbered, run


class Positions(ReadingTest):
    def setUp(self):
        self.ring = self.filled(1)
        self.cursor = pathlib.Path(self.ring.folder, "the reader's cursor")

    def names(self):
        listed = json.loads(self.run_ok("reader", "list", self.ring.data, "--json"))["readers"]
        return {one["name"]: one["sequence"] for one in listed}

    def follow(self, said, pattern):
        """Runs the command at the end of an error in a shell, and returns its output."""
        command = re.search(pattern + r": (anel .*)\n", said)[1]
        return subprocess.run(command, shell=True, check=True, timeout=TIMEOUT, stdout=subprocess.PIPE, cwd=self.ring.folder,
                              env={"PATH": f"{BINARIES}:{os.environ['PATH']}"}).stdout

    def test_an_absolute_start_moves_the_name_and_a_relative_one_does_not(self):
        for where in self.ring.sources():
            read = ["read", where, "--reader", "totals", "--raw"]
            self.run_ok(*read)
            for start, first in (["--from", "start"], 1), (["--sequence", "5.."], 5), (["--cursor", ":2:"], 3):
                self.run_ok(*read)
                self.assertEqual(run(*read, *start, "--count", 1), (
                    0, lines(numbered(first, first)), f"anel read: moved the reader totals back from sequence 9 to {first}\n"))
                self.assertEqual(self.names(), {"totals": first})
            relative = ["--from", "end"], ["--since", "-1h"], ["-n", 1], ["--sequence", "1..", "-n", 8]
            for sequence, start in enumerate(relative, 4):
                self.assertEqual(run(*read, *start, "--count", 1), (0, lines(numbered(sequence, sequence)), ""))

    def test_a_sequence_that_passes_the_name_is_announced(self):
        read = ["read", self.ring.data, "--reader", "totals", "--raw", "--count", 1]
        self.run_ok(*read)
        self.assertEqual(run(*read, "--sequence", "4.."),
                         (0, b"message 4\n", "anel read: --sequence makes the reader totals skip sequences 2 to 3\n"))

    def test_an_existing_cursor_file_wins_over_every_start_and_moves_the_name(self):
        read = ["read", self.ring.data, "--reader", "totals", "--raw"]
        self.run_ok(*read, "--cursor-file", self.cursor, "--count", 1)
        for sequence, start in enumerate(([], ["--from", "start"], ["--sequence", "7.."], ["--from", "end"]), 2):
            self.run_ok(*read)
            self.assertEqual(self.run_ok(*read, "--cursor-file", self.cursor, *start, "--count", 1), b"message %d\n" % sequence)
            self.assertEqual(self.names(), {"totals": sequence})

    def test_a_new_target_of_an_export_or_a_new_tree_of_a_signer_moves_the_name_back(self):
        ring = self.ring
        self.run_ok("read", ring.data, "--reader", "rows")
        self.run_ok("export", ring.data, ring.rows, "--reader", "rows")
        self.assertEqual(self.names(), {"rows": 6})
        self.run_ok("read", ring.data, "--reader", "signer")
        self.run_ok("sign", "--new-key", "test", "--signing-key", "signing.key", cwd=ring.folder)
        ring.file(1).write_bytes(b"")  # so that the signer gets no further than its start
        run("sign", ring.data, "--signing-key", "signing.key", "--heads", "heads", "--until-end", cwd=ring.folder)
        self.assertEqual(self.names()["signer"], 0)

    def test_a_new_cursor_file_starts_at_the_oldest_message(self):
        self.assertEqual(self.run_ok("watch", self.ring.data, "--cursor-file", self.cursor, "--raw", "--count", 1), b"message 1\n")

    def test_a_forwarder_must_say_where_it_starts(self):
        watch = ["watch", self.ring.data, "--raw", "--exec", "cat", "--until-end"]
        self.assert_fails(run(*watch), 2, "--exec needs --reader NAME or --cursor-file FILE.*add --from start or --from end")
        for start, first in (["--from", "end"], 9), (["-n", 1], 8), (["--reader", "x"], 1), (["--cursor-file", self.cursor], 1):
            self.assertEqual(self.run_ok(*watch, *start), lines(numbered(first, 8)))

    def test_no_position_is_saved_while_printing_into_a_pipe_or_a_socket(self):
        near, _ = map(self.enterContext, socket.socketpair())
        for command in "read", "watch":
            for position in ["--cursor-file", self.cursor], ["--reader", "x"]:
                for output in subprocess.PIPE, near:
                    code, printed, said = run(command, self.ring.data, *position, "--raw", "--count", 2, stdout=output)
                    self.assertEqual((code, printed or b"", said.count("\n")), (2, b"", 1), said)
        self.assertEqual((self.cursor.exists(), self.names()), (False, {}))
        self.assertEqual(self.follow(said, "in place of cat"), lines(numbered(1, 2)))

        def piped(*options):
            return run("read", self.ring.data, "--cursor-file", self.cursor, *options, stdout=subprocess.PIPE)
        self.assertRegex(self.follow(piped("--short", "--count", 1)[2], "in place of cat"), rb" 1 node 0: message 1\n\Z")
        self.follow(piped("--raw", "--grep", "message 3", "-B", 1, "--count", 1)[2], "Print to a file")
        self.assertEqual(pathlib.Path(self.ring.folder, "messages.txt").read_bytes(), lines(numbered(2, 3)))
        self.assertEqual([piped("--count", 0), piped("-c")], [(0, b"", ""), (0, b"5\n", "")])

    def test_a_cursor_survives_a_restore_that_kept_its_message_and_otherwise_the_hint_works(self):
        ring, backup = self.ring, pathlib.Path(self.ring.folder, "backup")
        lost = self.cursor.with_name("lost")
        self.run_ok("backup", ring.data, backup)
        self.run_ok("read", ring.data, "--cursor-file", self.cursor, "--count", 7)
        kept = self.cursor.read_bytes()
        ring.write([b"lost"])
        self.run_ok("read", ring.data, "--cursor-file", lost)
        ring.restore(backup)
        ring.wait_healthy()
        ring.write(numbered(9, 10), "another")
        for where in ring.sources():
            for options in [], ["--grep", "message"], ["--reader", "x", "--exec", "cat"]:
                self.cursor.write_bytes(kept)
                self.assertEqual(self.run_ok("read", where, "--cursor-file", self.cursor, "--raw", *options), lines(numbered(8, 10)))
            self.assert_fails(run("read", where, "--cursor-file", lost), 1,
                              f"go on at sequence 9.*remove {lost} and use --sequence 9..")
        lost.unlink()
        self.assertEqual(self.run_ok("read", ring.data, "--cursor-file", lost, "--raw", "--sequence", "9.."), lines(numbered(9, 10)))

    def test_a_running_watch_goes_on_after_an_adoption_and_shows_the_new_cursors(self):
        ring = self.ring
        watches = [self.enterContext(ReaderProcess(ring, f"watch-{number}", ANEL, "watch", where, "--reader", f"r{number}", "--json",
                                                   "--show-cursor", *options))
                   for number, (where, options) in enumerate((where, options) for where in ring.sources()
                                                             for options in ([], ["--grep", "message", "-A", "1"]))]
        wait_until(lambda: list(self.names().values()) == [8] * 4, "all have caught up")
        ring.stop()
        self.run_ok("repair", "--adopt", ring.data)
        ring.start()
        ring.write([b"message 9"])
        wait_until(lambda: list(self.names().values()) == [9] * 4, "all go on")
        cursor = self.run_ok("read", ring.data, "--position").split()[2].decode()
        for watch in watches:
            rows = list(map(json.loads, watch.bytes.splitlines()))
            self.assertEqual(([row["sequence"] for row in rows], rows[-1]["cursor"]), (list(range(1, 10)), cursor))

    def test_z_stops_at_a_message_that_contains_a_nul(self):
        self.ring.write([b"fine", b"split\0here", b"last"])
        for where in self.ring.sources():
            for options in [], ["--exec", "cat"], ["--exclude", "x"]:
                self.cursor.unlink(missing_ok=True)
                code, printed, said = run("read", where, "-z", "--sequence", "9..", "--cursor-file", self.cursor, *options)
                self.assertEqual((code, printed, self.cursor.read_text().split(":")[1]), (1, b"fine\0", "9"))
                self.assertRegex(said, "sequence 10 contains a NUL byte.*--json.*--sequence 11..")
        self.assertEqual(self.run_ok("read", self.ring.data, "-z", "--sequence", "11.."), b"last\0")
        self.assertEqual(json.loads(self.run_ok("read", self.ring.data, "--json", "--sequence", 10))["message"], "split\0here")


class EmptyResults(ReadingTest):
    def test_an_export_fails_if_it_can_never_export_anything(self):
        ring = self.filled(0)
        self.assert_fails(run("export", ring.data, ring.rows), 1, f"nothing was exported.*Run anel rotate {ring.data} first")
        following = self.start("export", ring.data, ring.rows, "--follow").may_exit(1)
        self.assertIn(b"nothing was exported", following.stderr.readline())
        following.terminate()
        self.assertEqual(following.wait(TIMEOUT), 1)
        self.run_ok("rotate", ring.data)
        self.assertEqual(self.run_ok("export", ring.data, ring.rows), b"output.000001.jsonl: 2 rows\n")
        rotating = self.filled(0, ANEL_OUTPUT_BYTES="1MiB")
        self.assertIn("not exported until output.txt is rotated", run("export", rotating.data, rotating.rows)[2])
        self.run_ok("export", rotating.data, rotating.rows)

    def test_a_client_id_covers_the_ids_below_it(self):
        ring = self.filled(0, "jsonl", ANEL_COMPRESS="zstd")
        ids = ["orders", "orders/eu", "orders/eu/7", "orders2", "app[1]/x", "x/orders"]
        for is_archived in False, True:
            for one in [] if is_archived else ids:
                ring.write([one.encode()], one)
            if is_archived:
                ring.rotate()
                wait_until(lambda: os.path.exists(os.path.join(ring.data, ".anel", "words2", "1")), "the file has a word index")
            for options, wanted in ((["--client", "orders"], ids[:3]), (["--client", "orders/eu"], ids[1:3]),
                                    (["--client", "orders/"], ids[1:3]), (["--client", "[o]rders"], ids[:1]),
                                    (["--client", "app[1]"], ids[4:5]), (["--client", "x"], ids[5:]), (["--client", "order"], []),
                                    (["--exclude-client", "orders", "--sequence", "3.."], ids[3:]),
                                    (["--exclude-client", "[o]rders", "--sequence", "3.."], ids[1:])):
                self.assert_reads(ring, options, [one.encode() for one in wanted])


if __name__ == "__main__":
    main()
