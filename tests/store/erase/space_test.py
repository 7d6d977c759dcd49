"""`anel erase` on small and read-only disks. Needs root."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess

from tests.ring.ledger.full_disk_test import SmallDisk
from tests.support.erasure import files_with, follow
from tests.support.process import BINARIES, Ring, enter_namespaces, main, wait_until
from tests.support.reading import ReadingTest, run

MIB = 1 << 20


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


class Space(ReadingTest):
    def setUp(self):
        self.disk = self.enterContext(SmallDisk(64))
        settings = {"ANEL_FORMAT": "jsonl", "ANEL_SEGMENT_BYTES": "262144"}
        self.ring = self.enterContext(Ring(BINARIES, 1, folder=self.disk.folder, settings=settings))
        self.ring.wait_healthy()
        self.data = pathlib.Path(self.ring.data)
        self.send("hunter2\n" + ("x" * 10_000 + "\n") * 2400)

    def send(self, text):
        self.run_ok("send", "--nodes", self.ring.addresses(), "-", input=text.encode())

    def erase(self, *options):
        return run("erase", self.data, "--reason", "why", *(options or ("--grep", "hunter2", "--yes")))

    def leave_free(self, size):
        pathlib.Path(self.disk.ballast).write_bytes(bytes(shutil.disk_usage(self.data).free - size))

    def wait_for_compression(self):
        def is_freed():
            with contextlib.suppress(FileNotFoundError):
                named = sum(path.stat().st_blocks * 512 for path in pathlib.Path(self.disk.folder).rglob("*"))
                return not (self.data / "output.000001.txt").exists() and shutil.disk_usage(self.data).used <= named
        wait_until(is_freed, "the plain file is gone, and its space is free")

    def test_one_copy_and_the_reserve_are_enough(self):
        self.assertEqual(self.erase()[::2], (0, ""))
        self.assertEqual(files_with(b"hunter2", self.data), [])

    def test_without_them_nothing_is_recorded_and_the_way_out_works(self):
        self.leave_free(20 * MIB)
        for options in ("--grep", "hunter2"), ():
            code, _, errors = self.erase(*options)
            self.assertEqual(code, 1)
            self.assertRegex(errors, rf"rewriting {self.data}/output.txt needs 3\d{{7}} bytes of free space, but its disk has \d+")
        self.assertNotIn(b"anel_erased", self.run_ok("read", self.data, "-n", 1))
        self.run_ok("verify", self.data)
        follow(re.search("compress it first: (.*)", errors)[1])
        self.wait_for_compression()
        self.assertEqual(self.erase()[::2], (0, ""))

    def test_the_growth_of_an_archive_counts(self):
        self.run_ok("settings", self.data, "--compress", "zstd")
        self.send('{"a":0}\n{"a":1}\n' * 20_000)
        self.run_ok("rotate", self.data)
        self.wait_for_compression()
        self.leave_free(MIB)
        needed = int(re.search(r"nothing was changed: .* needs (\d+) bytes", self.erase("--where", "a=1", "--yes")[2])[1])
        self.disk.clear()
        self.leave_free(needed + MIB // 4)
        self.assertEqual(self.erase("--where", "a=1", "--yes")[::2], (0, ""))

    def test_a_stuck_erasure_blocks_no_other_and_is_finished_later(self):
        self.run_ok("rotate", self.data)
        text = b"anel erased 1\n1\nstuck\n"
        (self.data / ".anel/erasing").write_bytes(text + b"crc %d\n" % crc32c(text))
        self.send("swordfish\n")
        self.leave_free(10 * MIB)
        code, _, errors = self.erase("--grep", "swordfish", "--yes")
        self.assertEqual((code, files_with(b"swordfish", self.data)), (1, []))
        self.assertRegex(errors, "an earlier erasure of sequence 1 is not finished: rewriting .*output.000001.txt")
        self.disk.clear()
        self.assertEqual(self.erase("--grep", "swordfish", "--yes")[::2], (0, ""))
        self.assertEqual(files_with(b"hunter2", self.data), [])
        self.assertIn(b'[[1,1]],"reason":"stuck"', self.run_ok("read", self.data, "-n", 1))

    def test_a_backup_needs_space_and_write_access_on_its_own_disk(self):
        other = self.enterContext(SmallDisk(40))
        backup = os.path.join(other.folder, "backup")
        self.run_ok("backup", self.data, backup)
        self.assertRegex(self.erase()[2], f"nothing was changed: rewriting {backup}/output.txt needs")
        subprocess.run(["mount", "-o", "remount,ro,size=80m", other.folder], check=True)
        self.assertRegex(self.erase()[2], f"the backup in {backup} is not done: .*Read-only")
        subprocess.run(["mount", "-o", "remount,rw", other.folder], check=True)
        self.assertEqual(self.erase()[::2], (0, ""))
        self.assertEqual(files_with(b"hunter2", self.data, backup), [])

    def test_a_read_only_source_can_be_copied(self):
        self.ring.stop()
        subprocess.run(["mount", "-o", "remount,ro", self.disk.folder], check=True)
        code, _, errors = run("backup", self.data, os.path.join(self.enterContext(SmallDisk(40)).folder, "backup"))
        subprocess.run(["mount", "-o", "remount,rw", self.disk.folder], check=True)
        self.assertEqual(code, 0)
        self.assertIn("only with --also", errors)


if __name__ == "__main__":
    enter_namespaces("--mount")
    main()
