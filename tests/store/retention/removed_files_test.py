"""Deleting a rotated file is safe at any time, even while it is being read. If the file is restored, it is served again."""

import functools
import os
import pathlib
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

from tests.support.load import Load
from tests.support.process import BINARIES, TIMEOUT, Ring, main, wait_until
from tests.support.reading import ReadingTest, blocked_open, exported, lines, numbered, payload_of, remove_on_purpose, run


class RemovedFiles(ReadingTest):
    def removed_during(self, ring, words, at, removed):
        """Runs a command, and removes the oldest files just when it opens file `at`. @return as run()"""
        with blocked_open(ring.file(at)) as wait_for_it:
            command = self.start(*words)
            wait_for_it()
            for number in range(1, removed + 1):
                ring.remove(number)
        out, said = command.communicate(timeout=TIMEOUT)
        return command.returncode, out, said.decode()

    def each_moment(self):
        """Gives a ring with four rotated files, the file to stop at, and the number of files to remove."""
        ring = self.filled(4)
        texts = {number: ring.file(number).read_bytes() for number in range(1, 5)}
        for at in texts:
            for removed in texts:
                yield ring, at, removed
                for number in range(1, removed + 1):
                    ring.file(number).write_bytes(texts[number])

    def test_verify_passes_while_the_oldest_files_are_being_removed(self):
        for ring, at, removed in self.each_moment():
            result = self.removed_during(ring, ["verify", ring.data], at, removed)
            self.assertEqual(result[0], 0, (at, removed, result))

    def test_a_backup_stays_valid_while_the_oldest_files_are_being_removed(self):
        for ring, at, removed in self.each_moment():
            copy = os.path.join(ring.folder, f"copy.{at}.{removed}")
            result = self.removed_during(ring, ["backup", ring.data, copy], at, removed)
            self.assertEqual(result[0], 0, (at, removed, result))
            self.run_ok("repair", "--adopt", copy)
            self.run_ok("verify", copy)
            self.assertIn(self.run_ok("read", copy, "--raw"),
                          [lines(numbered(6 * gone + 1, 26)) for gone in range(removed + 1)])

    def test_read_and_export_report_files_removed_ahead_of_their_position(self):
        for ring, at, removed in self.each_moment():
            aside = {number: ring.file(number).read_bytes() for number in range(1, removed + 1)}
            target = os.path.join(ring.folder, f"rows.{at}.{removed}")
            for words in ["read", ring.data, "--raw"], ["read", ring.feed(0), "--raw"], ["export", ring.data, target]:
                for number, text in aside.items():
                    ring.file(number).write_bytes(text)
                code, out, said = self.removed_during(ring, words, at, removed)
                given = out if words[0] == "read" else lines(map(payload_of, exported(target)))
                if removed > at:
                    self.assert_fails((code, given, said), 1,
                                      f"sequences {6 * at + 1} to {6 * removed} cannot be read.* not there",
                                      numbered(1, 6 * at))
                else:
                    self.assertEqual((code, given), (0, lines(numbered(1, 26 if words[0] == "read" else 24))), said)

    def test_a_node_writes_checkpoints_while_old_files_are_changed_and_removed(self):
        ring = self.filled(3)
        ring.file(1).write_bytes(ring.file(2).read_bytes())
        ring.rotate()
        for number in 1, 2:
            ring.remove(number)
        ring.write(numbered(21, 22))
        ring.rotate()
        self.assert_reads(ring, [], numbered(13, 22))
        self.run_ok("verify", ring.data)

    def test_a_node_starts_even_if_rotated_files_are_missing(self):
        ring = self.filled(3)
        end = 20
        for number in 2, 4, 1, 3:  # one in the middle, the newest, the oldest
            ring.nodes[0].kill()
            ring.start()
            ring.write(numbered(end + 1, end := end + 2))
            self.run_ok("rotate", "--nodes", ring.addresses())
            ring.nodes[0].kill()
            ring.file(number).unlink()
            ring.start()
            ring.write(numbered(end + 1, end := end + 2))
            self.assert_reads(ring, ["-n", 2], numbered(end - 1, end))
        ring.rotate()
        self.run_ok("prune", ring.data)
        self.run_ok("verify", ring.data)

    def test_a_slowly_restored_file_is_served_once_it_is_complete(self):
        ring = self.filled(3)
        texts = {number: ring.file(number).read_bytes() for number in (2, 1)}
        for number in texts:
            ring.remove(number)
        export = self.start("export", ring.data, ring.rows, "--follow")
        self.assertEqual(export.stdout.readline(), b"output.000003.jsonl: 6 rows\n")
        end = 20
        for number, text in texts.items():
            with open(ring.file(number), "wb", buffering=0) as copy:
                for part in b"", text[:100], text[100:-1]:
                    copy.write(part)
                    ring.nodes[0].kill()
                    ring.start()
                    ring.write(numbered(end + 1, end := end + 2))
                    ring.rotate()
                    code, _, said = self.run_on_sources(ring, "--sequence", 6 * number)
                    self.assert_fails((code, b"", said), 1, f"{6 * number} cannot be read")
                copy.write(text[-1:])
            self.assert_reads(ring, [], numbered(6 * number - 5, end))
        self.run_ok("verify", ring.data)
        wait_until(lambda: export.poll() is not None or len(exported(ring.rows)) == end, "all files are exported")
        self.assertIsNone(export.poll(), export.poll() and export.stderr.read())

    def test_a_backup_with_a_missing_file_can_be_restored(self):
        ring = self.filled(3)
        copy = pathlib.Path(ring.folder, "copy")
        away = ring.file(2).rename(pathlib.Path(ring.folder, "away"))
        code, out, said = run("verify", ring.data)
        self.assert_fails((code, b"", said), 1, "output.000002.txt is missing, although older and newer files exist")
        self.assertNotIn(b"oldest", out)
        code, _, said = run("backup", ring.data, copy)
        self.assert_fails((code, b"", said), 0, "output.000002.txt is missing, although older and newer files exist")
        self.assert_fails(run("repair", "--adopt", copy), 1, "sequences 7 to 12")
        self.run_ok("repair", "--adopt", "--accept-loss", copy)
        away.rename(copy / ring.file(2).name)
        self.run_ok("repair", copy, "--from", ring.data)  # that lacks the file, but the text matches its checksums again
        self.run_ok("verify", copy)
        self.assertEqual(self.run_ok("read", copy), b"".join(path.read_bytes() for path in sorted(copy.glob("output*"))))
        ring.file(1).unlink()
        self.run_ok("prune", ring.data)
        self.assertIn(b"removed: the 2 oldest", self.run_ok("verify", ring.data))

    def test_an_oldest_file_that_was_deleted_by_hand_is_a_gap_until_it_is_put_back_healed_or_given_up(self):
        ring = self.filled(3)
        backup = pathlib.Path(ring.folder, "backup")
        self.run_ok("backup", "--update", ring.data, backup)
        missing = "output.000001.txt .*is missing, and neither retention nor anel prune deleted it"
        put_back = functools.partial(shutil.copy, backup / ring.file(1).name, ring.data)
        for cure, first in (put_back, 1), (("repair", ring.data, "--from", backup), 1), (("prune", ring.data), 7):
            ring.file(1).unlink()
            self.assertRegex(run("verify", ring.data)[2], missing + f".*anel repair {ring.data} --from .*anel prune {ring.data}")
            self.assertRegex(run("backup", "--update", ring.data, backup)[2], missing)
            self.assertTrue((backup / ring.file(1).name).exists())
            self.assert_fails(self.run_on_sources(ring, "--raw"), 1, "sequences 1 to 6 cannot be read")
            self.assert_fails(run("export", ring.data, f"{ring.rows}{first}"), 1, "sequences 1 to 6 cannot be read")
            cure() if callable(cure) else self.run_ok(*cure)
            self.run_ok("verify", ring.data)
            self.assert_reads(ring, [], numbered(first, 20))

    def test_a_ledger_without_a_record_of_deletions_reports_only_later_ones(self):
        ring = self.filled(3)
        ring.stop()
        shutil.rmtree(pathlib.Path(ring.data, ".anel/removed"))
        ring.file(1).unlink()
        self.run_ok("verify", ring.data)
        ring.start()
        self.assert_reads(ring, [], numbered(7, 20))
        ring.file(2).unlink()
        self.assert_fails(self.run_on_sources(ring, "--raw"), 1, "sequences 7 to 12 cannot be read")

    def test_a_busy_ring_continues_while_rotated_files_are_removed_immediately(self):
        ring = Ring(BINARIES, 3, settings={"ANEL_OUTPUT_BYTES": "5000", "ANEL_OUTPUT_SECONDS_MIN": "0"}, feeds=True)
        with ring, Load(ring, on_demand=True) as load, ThreadPoolExecutor() as pool:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2], filler=200)
            ending = threading.Event()
            kept = 0  # how many rotated files stay

            def remove_oldest():
                while not ending.wait(0.003):
                    for path in sorted(pathlib.Path(ring.data).glob("output.0*.txt"))[:-kept or None]:
                        remove_on_purpose(path)
            remover = pool.submit(remove_oldest)
            try:
                for turn, look in enumerate([self.verify, self.back_up, self.read] * 6):
                    kept = turn // 3 % 3
                    pushing = pool.submit(load.wait_acks, 60)
                    while not pushing.done():
                        look(ring, os.path.join(ring.folder, "target"))
                    pushing.result()
            finally:
                ending.set()
            remover.result()
            load.finish()
            self.assertEqual([node.exit_code for node in ring.nodes], [None] * 3)
            self.run_ok("verify", ring.data)

    def verify(self, ring, _):
        self.run_ok("verify", ring.data)

    def back_up(self, ring, target):
        self.run_ok("backup", ring.data, target)
        self.run_ok("repair", "--adopt", target)
        self.run_ok("verify", target)
        shutil.rmtree(target)

    def read(self, ring, target):
        for words in ["read", ring.data], ["read", ring.feed(0)], ["export", ring.data, target]:
            code, _, said = run(*words)
            if code != 0:  # the next file was removed before it got there
                self.assert_fails((code, b"", said), 1, "is not there")
        shutil.rmtree(target)


if __name__ == "__main__":
    main()
