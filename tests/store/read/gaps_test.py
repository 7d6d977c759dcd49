"""A reader never skips messages silently. It reports which sequences it cannot read and how to continue, and exits with
1. This file also tests how backup, verify and repair handle the index."""

import json
import os
import pathlib
import shutil

from tests.support.process import TIMEOUT, main
from tests.support.reading import (FORMATS, ReadingTest, SingleNodeRing, change, exported, json_rows, lines, numbered,
                                   payload_of, run)


class Gaps(ReadingTest):
    def assert_gap(self, ring, first, last, end, why):
        """Readers stop before the sequences from `first` to `last`, and the way that they name leads to the `end`."""
        told = rf"sequences {first} to {last} cannot be read: {why}.*use --sequence {last + 1}\.\."
        for command in "read", "watch":
            self.assert_fails(self.run_on_sources(ring, "--raw", "--sequence", "1..", command=command), 1, told,
                              numbered(1, first - 1))
        self.assert_reads(ring, ["--sequence", f"{last + 1}.."], numbered(last + 1, end))

    def test_readers_and_export_stop_at_a_damaged_round(self):
        for output_format in FORMATS:
            ring = self.filled(3, output_format)
            change(ring.file(2), b"message 10", b"massage")
            self.assert_gap(ring, 9, 10, 20, "output.000002.txt was changed")
            self.assert_fails(run("export", ring.data, ring.rows), 1,
                              "sequences 9 to 10 cannot be read.*create an empty file .*/output.000002.jsonl",
                              [b"output.000001.jsonl: 6 rows"])
            self.assertEqual(sorted(os.listdir(ring.rows)), [".anel-export", "output.000001.jsonl"])
            (ring.rows / "output.000002.jsonl").touch()
            self.run_ok("export", ring.data, ring.rows)
            self.assertEqual(list(map(payload_of, exported(ring.rows))), numbered(1, 6) + numbered(13, 18))
            code, out, said = run("verify", ring.data)
            self.assertEqual(code, 1)
            self.assertIn("sequences 9 to 10 cannot be read", out.decode() + said)
            os.truncate(ring.file(2), 20)
            self.assert_gap(ring, 7, 12, 20, "output.000002.txt was changed or truncated")

    def test_anel_repair_fixes_damaged_text_from_the_journal(self):
        ring = self.filled(0)
        ring.write(numbered(3, 4))
        ring.write(numbered(5, 6))
        ring.stop()
        change(os.path.join(ring.data, "output.txt"), b"Mensagem: message 3", b"rubbish\n")
        self.assert_gap(ring, 3, 4, 6, "output.txt was changed")
        self.run_ok("repair", ring.data)
        self.assert_reads(ring, [], numbered(1, 6))

    def test_readers_report_an_accepted_loss_and_return_the_remaining_messages(self):
        for output_format in FORMATS:
            ring = self.filled(2, output_format)
            ring.stop()
            change(ring.file(2), b"message 9", b"message 8")
            self.run_ok("repair", "--adopt", ring.data)
            ring.start()
            told = "sequences 9 to 10 cannot be read: their loss was accepted in a restore or repair"
            rest = numbered(1, 8) + numbered(11, 14)
            for options, shown in (([], rest), (["--sequence", "9.."], rest[8:]), (["--grep", "message"], rest),
                                   (["--grep", "message", "-n", 6], rest[-6:]), (["--grep", "message 8", "-A", 3], rest[7:9])):
                self.assert_fails(self.run_on_sources(ring, "--raw", *options), 1, told, shown)
            self.assert_fails(self.run_on_sources(ring, "--grep", "message", "-c"), 1, told, [b"12"])
            self.assert_reads(ring, ["--grep", "message", "-n", 4], rest[-4:])
            for command, *options in ("watch", "--sequence", "1.."), ("read", "--cursor", ":0:"):
                self.assert_fails(self.run_on_sources(ring, "--raw", *options, command=command), 1,
                                  told + r".*use --sequence 11\.\.", rest[:8])
            for options in ["--cursor-file", pathlib.Path(ring.folder, "cursor")], ["--reader", "careful"]:
                self.assertEqual(run("read", ring.data, "--raw", *options)[:2], (1, lines(rest[:8])))
            self.run_ok("verify", ring.data)

    def test_readers_report_skipping_text_that_predates_the_ledger(self):
        ring = self.enterContext(SingleNodeRing())
        ring.stop()
        shutil.rmtree(os.path.join(ring.data, ".anel"))
        pathlib.Path(ring.data, "output.txt").write_bytes(b"older text\n")
        self.run_ok("repair", "--adopt", ring.data)
        ring.start()
        ring.write(numbered(1, 2))
        ring.rotate()
        self.assert_fails(self.run_on_sources(ring, "--raw"), 0, "skipped 11 bytes of output", numbered(1, 2))
        self.assert_fails(run("export", ring.data, ring.rows), 0, "left out: 11 bytes",
                          [b"output.000001.jsonl: 2 rows"])

    def test_starting_to_read_in_a_removed_file_is_an_error(self):
        ring = self.filled(3)
        third = json_rows(self.run_ok("read", ring.data, "--json", "--show-cursor"))[2]
        cursor = pathlib.Path(ring.folder, "cursor")
        self.run_ok("read", ring.data, "--count", 12, "--cursor-file", cursor)
        for number in 1, 2:
            ring.remove(number)
        self.assert_gap(ring, 1, 12, 20, "output.000001.txt to output.000002.txt are not there")
        for place in (["--cursor", third["cursor"]], ["--until", third["time"]],
                      ["--until", third["time"], "-n", 1], ["--offset", 0], ["--offset", 30]):
            self.assert_fails(self.run_on_sources(ring, *place), 1, r"to 12 cannot be read.*--sequence 13\.\.")
        for more in [], ["-n", 9], ["--grep", "message", "-B", 3]:
            self.assert_fails(self.run_on_sources(ring, "--raw", "--since", third["time"], *more), 1, "starts at sequence 13",
                              numbered(13, 20))
        for options in [], ["-n", 100], ["--since", third["time"], "-n", 8], ["--cursor", cursor.read_text().strip()]:
            self.assert_reads(ring, options, numbered(13, 20))
        self.assertEqual(self.run_on_sources(ring, "--position")[1].split()[:2], [b"13", b"20"])
        self.assertIn("files were removed: sequences 1 to 12", run("export", ring.data, ring.rows)[2])
        self.assertEqual(list(map(payload_of, exported(ring.rows))), numbered(13, 18))

    def test_readers_report_a_foreign_file_that_replaced_a_rotated_file(self):
        ring = self.filled(2)
        ring.file(2).unlink()
        os.mkfifo(ring.file(2))
        self.assert_gap(ring, 7, 12, 14, "output.000002.txt is not a regular file")
        self.assertEqual(run("verify", ring.data)[0], 1)
        ring.file(2).unlink()
        shutil.copy(ring.file(1), ring.file(2))
        ring.stop()
        ring.start()
        ring.write(numbered(15, 16))
        ring.rotate()
        self.assert_gap(ring, 7, 12, 16, "output.000002.txt was changed")

    def test_a_node_keeps_writing_after_the_last_rotated_file_is_replaced(self):
        ring = self.filled(0)
        ring.rotate()
        ring.remove(1)
        ring.file(1).symlink_to("nothing")
        self.assertIn("files were removed: sequences 1 to 2", run("export", ring.data, ring.rows)[2])
        ring.file(1).unlink()
        ring.file(1).mkdir()
        ring.write(numbered(3, 4))
        self.assert_reads(ring, ["--sequence", "3.."], numbered(3, 4))

    def test_readers_and_export_stop_at_a_missing_file_until_it_is_restored(self):
        ring = self.filled(3)
        aside = shutil.move(ring.file(2), ring.folder)
        self.assert_gap(ring, 7, 12, 20, "output.000002.txt is not there")
        cursor = os.path.join(ring.folder, "cursor")
        self.assert_fails(run("read", ring.data, "--raw", "--cursor-file", cursor), 1,
                          f"sequences 7 to 12 .*remove {cursor} and use", numbered(1, 6))
        self.assert_fails(run("export", ring.data, ring.rows), 1, "sequences 7 to 12", [b"output.000001.jsonl: 6 rows"])
        ring.remove(1)  # now the second one is no hole, but this target still needs it
        self.assert_fails(run("export", ring.data, ring.rows), 1, "sequences 7 to 12")
        shutil.copy(aside, ring.data)
        self.assertEqual(self.run_ok("read", ring.feed(0), "--raw", "--cursor-file", cursor), lines(numbered(7, 20)))
        self.run_ok("export", ring.data, ring.rows)
        self.assertEqual(list(map(payload_of, exported(ring.rows))), numbered(1, 18))

    def test_a_search_continues_past_a_file_lost_in_a_restore(self):
        ring = self.filled(3)
        backup, restored = (os.path.join(ring.folder, name) for name in ("backup", "restored"))
        self.run_ok("backup", ring.data, backup)
        os.unlink(os.path.join(backup, ring.file(2).name))
        run("restore", backup, restored, "--accept-loss")
        self.assert_fails(run("read", restored, "--raw"), 1, "sequences 7 to 12", numbered(1, 6) + numbered(13, 20))
        self.assert_fails(run("read", restored, "-c"), 1, "sequences 7 to 12", [b"14"])
        self.assert_fails(run("read", restored, "--raw", "--cursor", ":0:"), 1, "sequences 7 to 12", numbered(1, 6))


class Histories(ReadingTest):
    def cursor_of(self, ring):
        return json.loads(self.run_ok("read", ring.data, "--position", "--json"))["cursor"]

    def assert_refused(self, ring, cursor, why):
        for command in "read", "watch":
            self.assert_fails(self.run_on_sources(ring, "--cursor", cursor, command=command), 1, f"{why}.*To continue")

    def test_cursors_and_exports_from_another_ledger_are_refused_even_if_the_messages_are_identical(self):
        ring, other = self.filled(1), self.filled(2)
        self.assert_refused(other, self.cursor_of(ring), "sequence 8 of ledger .*another ring")
        self.run_ok("export", ring.data, ring.rows)
        self.assert_fails(run("export", other.data, ring.rows), 1, "at or before sequence 1[.].*specify a new folder")
        other.remove(1)
        self.assert_fails(run("export", other.data, ring.rows), 1, "at or before sequence 1[.].*specify a new folder")
        self.assertEqual(sorted(os.listdir(ring.rows)), [".anel-export", "output.000001.jsonl"])

    def go_back_in_time(self, ring, restore):
        """Readers have read sequences 9 and 10. Then `restore` takes those back, and other messages get the numbers."""
        kept = self.cursor_of(ring)
        ring.start()
        ring.write(numbered(9, 10))
        ring.rotate()
        taken_back = self.cursor_of(ring)
        self.run_ok("export", ring.data, ring.rows)
        watches = [self.start("watch", where, "--raw", "-n", 1) for where in ring.sources()]
        for watch in watches:
            self.assertEqual(watch.stdout.readline(), b"message 10\n")
        ring.stop()
        restore()
        ring.start()
        self.assert_refused(ring, taken_back, "restore")
        self.assert_fails(run("export", ring.data, ring.rows), 1, "at or before sequence 7[.].*specify a new folder")
        ring.write(numbered(9, 12))
        ring.rotate()
        self.assert_refused(ring, taken_back, "sequence 10")
        self.assert_fails(run("export", ring.data, ring.rows), 1, "at or before sequence 7[.].*specify a new folder")
        for watch in watches:
            self.assertEqual((watch.communicate(timeout=TIMEOUT)[0], watch.returncode), (b"", 1))
        self.assert_reads(ring, [], numbered(1, 12))
        return kept

    def test_cursors_and_exports_are_refused_after_an_older_backup_is_restored(self):
        ring = self.filled(1)
        ring.stop()
        backup = os.path.join(ring.folder, "backup")
        self.run_ok("backup", ring.data, backup)

        def restore():
            shutil.rmtree(ring.data)
            os.rename(backup, ring.data)
            self.run_ok("repair", "--adopt", ring.data)
        self.go_back_in_time(ring, restore)

    def test_cursors_and_exports_newer_than_a_restored_snapshot_are_refused(self):
        """A snapshot brings back the same files with their old bytes, so the ledger keeps its id."""
        ring = self.filled(1, "jsonl")
        ring.stop()
        files = {}
        for number, path in enumerate(path for path in pathlib.Path(ring.data).rglob("*") if path.is_file()):
            files[path] = pathlib.Path(ring.folder, f"snapshot.{number}"), path.read_bytes()
            os.link(path, files[path][0])

        def restore():
            for path in list(pathlib.Path(ring.data).rglob("*")):
                if path.is_file():
                    path.unlink()
            for path, (same_file, old_bytes) in files.items():
                same_file.write_bytes(old_bytes)
                same_file.rename(path)
        kept = self.go_back_in_time(ring, restore)
        self.assert_reads(ring, ["--cursor", kept], numbered(9, 12))


class Index(ReadingTest):
    def assert_verify_names(self, ring, what):
        code, out, said = run("verify", ring.data)
        self.assertEqual(code, 1, out)
        self.assertIn(what, out.decode() + said)

    def test_adopting_a_backup_preserves_its_sequence_numbers_and_times(self):
        ring = self.filled(2)
        rows = self.run_ok("read", ring.data, "--json")
        with SingleNodeRing() as copy:
            copy.stop()
            shutil.rmtree(copy.data)
            self.run_ok("backup", ring.data, copy.data)
            self.assertEqual(self.run_ok("read", copy.data, "--json"), rows)
            self.run_ok("repair", "--adopt", copy.data)
            self.assertEqual(self.run_ok("read", copy.data, "--json"), rows)
            copy.start()
            copy.write(numbered(15, 16))
            copy.rotate()
            self.assert_reads(copy, ["--since", json_rows(rows)[8]["time"]], numbered(9, 16))
            self.run_ok("verify", copy.data)

    def test_a_lost_index_is_reported_until_it_is_copied_from_a_backup(self):
        ring = self.filled(2)
        backup = pathlib.Path(ring.folder, "backup")
        self.run_ok("backup", ring.data, backup)
        ring.index(2).unlink()
        self.assert_fails(self.run_on_sources(ring, "--raw"), 1, r"sequences 7 to 12 .*index/2.*--sequence 13\.\.",
                          numbered(1, 6))
        self.assert_verify_names(ring, ".anel/index/2 is damaged or missing")
        self.assertEqual(run("backup", ring.data, os.path.join(ring.folder, "second"))[0], 1)
        ring.write(numbered(15, 16))
        shutil.copy(backup / ".anel/index/2", ring.index(2))
        self.assert_reads(ring, [], numbered(1, 16))
        self.run_ok("verify", ring.data)

    def test_anel_repair_rebuilds_an_index_from_the_journal(self):
        ring = self.enterContext(SingleNodeRing(ANEL_SEGMENT_BYTES="65536"))  # a checkpoint every few rounds
        messages = []
        while not ring.index(1).exists() or not os.listdir(os.path.join(ring.data, ".anel", "checkpoint")):
            messages.append(b"%d" % len(messages))
            ring.write(messages[-1:])
        ring.stop()
        ring.index(1).unlink()
        self.assert_verify_names(ring, ".anel/index/1")
        self.assertIn(b"rewritten from the journal: .anel/index/1", self.run_ok("repair", ring.data))
        self.assert_reads(ring, [], messages)
        self.run_ok("verify", ring.data)

    def test_readers_still_report_the_gap_after_a_damaged_index_is_accepted(self):
        ring = self.filled(2)
        ring.stop()
        ring.index(1).write_bytes(b"rubbish" * 1000)
        self.assertEqual(run("repair", ring.data)[0], 1)
        self.run_ok("repair", "--adopt", ring.data)
        ring.start()
        self.run_ok("verify", ring.data)
        self.assert_fails(self.run_on_sources(ring, "--raw"), 1, "sequences 1 to 6 .*repair", numbered(7, 14))
        self.assert_reads(ring, ["--sequence", "7.."], numbered(7, 14))


if __name__ == "__main__":
    main()
