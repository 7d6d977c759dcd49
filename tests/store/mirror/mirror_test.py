"""`anel mirror` keeps a byte-for-byte copy of the output files, despite failures of the mirror, the copy or the ledger."""

import contextlib
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess

from tests.support.process import ANELD, SEED, TIMEOUT, main, wait_until
from tests.support.reading import ReadingTest, SingleNodeRing, change, numbered, remove_on_purpose, run


def texts(folder):
    """{name: bytes} of the plain files of an output; None: one of them went while it was read."""
    with contextlib.suppress(FileNotFoundError):
        return {path.name: path.read_bytes() for path in pathlib.Path(folder).glob("output*.txt")}
    return None


def catches_sigterm(process):
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text(encoding="ascii")
    return int(re.search(r"SigCgt:\s(\w+)", status)[1], 16) >> (signal.SIGTERM - 1) & 1


class Mirror(ReadingTest):
    def mirror(self, ring, target=None):
        return self.start("mirror", ring.data, target or ring.rows)

    def wait_for_copy(self, ring, target=None):
        wait_until(lambda: texts(target or ring.rows) == (texts(ring.data) or False), "the copy has the ledger's files")

    def stop(self, mirror):
        """@return what it has said"""
        mirror.terminate()
        said = mirror.communicate(timeout=TIMEOUT)[1].decode()
        self.assertEqual(mirror.returncode, 0, said)
        return said

    def copy_once(self, ring, target=None):
        mirror = self.mirror(ring, target)
        self.wait_for_copy(ring, target)
        wait_until(lambda: catches_sigterm(mirror), "it has started")  # the copy may have been right before
        return self.stop(mirror)

    def assert_copies(self, ring, expected):
        mirror = self.mirror(ring)
        wait_until(lambda: catches_sigterm(mirror), "it has started")
        self.assertEqual(self.stop(mirror), "")  # it makes a last update
        self.assertEqual(texts(ring.rows), expected)

    def test_the_mirror_follows_appends_rotations_and_retention(self):
        ring = self.filled(2)
        mirror = self.mirror(ring)
        self.wait_for_copy(ring)
        ring.rotate()
        self.wait_for_copy(ring)
        ring.remove(1)
        self.wait_for_copy(ring)
        mirror.send_signal(signal.SIGSTOP)
        ring.write([b"the last"])
        mirror.terminate()
        mirror.send_signal(signal.SIGCONT)
        self.assertEqual(self.stop(mirror), "")
        self.assertEqual(texts(ring.rows), texts(ring.data))

    def test_the_mirror_stays_identical_despite_kills_under_load(self):
        ring = self.enterContext(SingleNodeRing(ANEL_OUTPUT_BYTES="20000", ANEL_OUTPUT_SECONDS_MIN="0"))
        chance = random.Random(SEED)
        for turn in range(25):
            for _ in range(4):
                ring.write([b"%d %s" % (turn, b"x" * chance.randrange(15000))])
            before = texts(ring.rows)
            mirror = self.mirror(ring)
            wait_until(lambda: texts(ring.rows) != before, "it is at work", step=chance.random() / 500)
            mirror.kill()
            self.assertEqual(mirror.communicate()[1], b"")
        self.assertEqual(self.copy_once(ring), "")
        self.assertEqual(list(ring.rows.glob("earlier*")), [])

    def test_the_mirror_copies_the_last_round_even_after_a_checkpoint(self):
        ring = self.enterContext(SingleNodeRing(ANEL_OUTPUT_BYTES="20000", ANEL_OUTPUT_SECONDS_MIN="0"))
        for _ in range(2):  # the second begins a file, and a checkpoint follows that round
            ring.write([b"x" * 15000])
        wait_until(lambda: list(pathlib.Path(ring.data, ".anel", "checkpoint").glob("[0-9]*")), "there is a checkpoint")
        self.assertEqual(self.copy_once(ring), "")

    def test_the_mirror_resumes_after_being_killed_during_a_rotation(self):
        ring = self.filled(0)
        self.copy_once(ring)
        ring.rotate()
        ring.write([b"next"])
        (ring.rows / "output.txt").rename(ring.rows / "output.000001.txt")
        self.assertEqual(self.copy_once(ring), "")

    def test_the_mirror_keeps_a_file_that_was_deleted_by_hand(self):
        ring = self.filled(2)
        self.copy_once(ring)
        text = ring.file(1).read_bytes()
        ring.file(1).unlink()
        ring.write([b"more"])
        mirror = self.mirror(ring)
        wait_until(lambda: b"more" in (ring.rows / "output.txt").read_bytes(), "the mirror has caught up")
        self.assertRegex(self.stop(mirror), "^anel mirror: output.000001.txt is missing from the data folder; [^\n]*\n$")
        self.assertEqual((ring.rows / ring.file(1).name).read_bytes(), text)

    def test_the_mirror_catches_up_on_compression_and_deletion_after_downtime(self):
        ring = self.enterContext(SingleNodeRing(ANEL_COMPRESS="zstd"))
        ring.write([b"first"])
        self.copy_once(ring)
        for number in 1, 2, 3:
            ring.rotate()
            ring.write(numbered(number, number))
            wait_until(lambda: not ring.file(number).exists(), "the file is an archive")
        remove_on_purpose(ring.file(1).with_suffix(".txt.zst"))
        mirror = self.mirror(ring)
        names = ["output.000002.txt", "output.000003.txt", "output.txt"]
        wait_until(lambda: sorted(texts(ring.rows) or []) == names, "the copy has the files that are left")
        self.assertEqual(self.stop(mirror), "")
        self.assertEqual(b"".join(texts(ring.rows)[name] for name in names), self.run_ok("read", ring.data))

    def test_the_mirror_continues_after_retention_removes_many_files(self):
        ring = self.filled(1, ANEL_OUTPUT_BYTES="1000", ANEL_OUTPUT_SECONDS_MIN="0")
        self.copy_once(ring)
        for _ in range(80):
            ring.write([b"x" * 1000])
        ring.rotate()
        self.run_ok("prune", ring.data, "--retention-bytes", "65536")
        self.assertFalse(pathlib.Path(ring.data, ".anel", "manifest.2").exists())
        self.assertEqual(self.copy_once(ring), "")

    def test_the_mirror_recopies_removed_or_truncated_files(self):
        ring = self.filled(1)
        mirror = self.mirror(ring)
        self.wait_for_copy(ring)
        (ring.rows / "output.000001.txt").unlink()
        (ring.rows / "output.txt").unlink()
        self.wait_for_copy(ring)
        os.truncate(ring.rows / "output.txt", 5)
        self.wait_for_copy(ring)
        self.assertEqual(self.stop(mirror), "")
        (ring.rows / "output.000001.txt").unlink()
        self.assertEqual(self.copy_once(ring), "")

    def test_the_mirror_moves_conflicting_text_aside_instead_of_overwriting_it(self):
        ring, other = self.filled(1), self.filled(2)
        self.copy_once(other, ring.rows)
        self.assertRegex(self.copy_once(ring), r"\Aanel mirror: .* is not a copy of this ledger; it was moved to .*earlier.1, .*\n\Z")
        self.assertEqual(texts(ring.rows / "earlier.1"), texts(other.data))
        change(ring.rows / "output.txt", b"message 7", b"massage 7")
        self.assertIn("differs", self.copy_once(ring))
        self.assertIn(b"massage 7", texts(ring.rows / "earlier.2")["output.txt"])

    def test_the_mirror_distinguishes_a_deleted_line_from_a_truncation(self):
        ring = self.filled(0)
        mirror = self.mirror(ring)
        self.wait_for_copy(ring)
        subprocess.run(["sed", "-i", "/message 1/d", ring.rows / "output.txt"], check=True)
        self.wait_for_copy(ring)
        self.assertIn("differs", self.stop(mirror))

    def test_the_mirror_detects_a_restored_snapshot_of_equal_length(self):
        ring = self.filled(0)
        ring.stop()
        snapshot = shutil.copytree(ring.data, ring.data + ".snapshot")
        for turn, text in enumerate([b"lost", b"else"]):
            ring.start()
            ring.write([text])
            ring.rotate()
            self.assertEqual("earlier.1" in self.copy_once(ring), turn == 1)
            ring.stop()
            subprocess.run(f"rm -r {ring.data}/.anel/journal {ring.data}/.anel/checkpoint {ring.data}/.anel/index "
                           f"{ring.data}/.anel/manifest.2 {ring.data}/output.txt && mv {ring.file(1)} {ring.data}/output.txt && "
                           f"cp -rT {snapshot} {ring.data}", shell=True, check=True)
        self.assertIn(b"lost", texts(ring.rows / "earlier.1")["output.000001.txt"])

    def test_the_mirror_takes_a_round_from_the_journal_while_foreign_text_is_in_its_place(self):
        ring = self.filled(0)
        ring.write([b"acked"])
        ring.nodes[0].kill()
        expected = texts(ring.data)
        change(pathlib.Path(ring.data, "output.txt"), b"acked", b"stray")
        self.assert_copies(ring, expected)

    def test_the_mirror_has_blanks_where_foreign_text_is_yet_to_be_overwritten(self):
        for rotates in False, True:
            ring = self.filled(0)
            output = pathlib.Path(ring.data, "output.txt")
            for note in b"a note\n", b"a long note\n" * 30_000:
                with output.open("ab") as file:
                    file.write(note)
                wait_until(lambda output=output: b"note" not in output.read_bytes(), "the note is blanked")
            ring.write([b"after"])
            if rotates:
                ring.rotate()
            ring.nodes[0].kill()
            expected = texts(ring.data)
            change(ring.file(1) if rotates else output, b"      \n   ", b"a\nnote too")
            self.assert_copies(ring, expected)

    def test_the_mirror_copies_text_that_predates_the_ledger(self):
        ring = self.filled(1)
        ring.stop()
        with open(pathlib.Path(ring.data, "output.txt"), "ab") as file:
            file.write(b"a note without a line feed")
        self.run_ok("repair", ring.data, "--adopt")
        ring.start()
        ring.write([b"after"])
        self.assertEqual(self.copy_once(ring), "")
        self.assertIn(b"a note", b"".join(texts(ring.rows).values()))

    def test_the_copy_of_a_damaged_file_ends_before_the_damage_until_it_is_repaired(self):
        ring = self.filled(2)
        backup = ring.rows.with_name("backup")
        self.run_ok("backup", ring.data, backup)
        whole = texts(ring.data)
        change(ring.file(1), b"message 4", b"massage 4")
        for is_repaired in False, True:
            mirror = self.mirror(ring).may_exit(1)
            self.assertRegex(mirror.stderr.readline(), rb"output.000001.txt cannot be copied from byte \d+ on.*anel verify")
            self.assertEqual(texts(ring.rows), whole | {ring.file(1).name: self.run_ok("read", ring.data, "--sequence", "1..2")})
            if is_repaired:
                self.run_ok("repair", ring.data, "--from", backup)
                self.wait_for_copy(ring)
            mirror.terminate()
            self.assertEqual(mirror.wait(TIMEOUT), 0 if is_repaired else 1)

    def test_the_mirror_copies_nothing_that_it_has_no_checksum_for(self):
        ring = self.filled(2)
        ring.stop()
        ring.index(1).write_bytes(b"")
        mirror = self.mirror(ring).may_exit(1)
        self.assertIn(b"output.000001.txt cannot be copied from byte 0 on", mirror.stderr.readline())
        self.assertEqual(texts(ring.rows), texts(ring.data) | {ring.file(1).name: b""})

    def test_a_mirror_and_a_data_folder_are_not_mistaken_for_each_other(self):
        ring, other = self.filled(0), self.filled(0)
        self.assert_fails(run("mirror", ring.data, ring.data), 2, "the data folder itself")
        self.assert_fails(run("mirror", ring.data, other.data), 2, "a ledger of its own")
        self.mirror(ring)
        self.wait_for_copy(ring)
        self.assert_fails(run("mirror", other.data, ring.rows), 2, "another anel mirror")
        self.assert_fails(run("read", ring.rows), 2, "only the text that anel mirror has copied")
        self.assertEqual([run("doctor", "--file-system", folder)[0] for folder in (ring.data, ring.rows)], [0, 3])
        node = subprocess.run([ANELD, "--data", ring.rows], capture_output=True, text=True, timeout=TIMEOUT, check=False)
        self.assertEqual(node.returncode, 12)
        self.assertIn("the target of anel mirror", node.stderr)


if __name__ == "__main__":
    main()
