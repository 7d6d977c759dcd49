"""Writes fail under Debian's kernels, and then the disk recovers without being remounted. No acknowledged message may be
lost."""

import pathlib
import shutil
import tempfile
import unittest

from tests.support.harness import TIMEOUT
from tests.ring.ledger.kernels.guest import Guest
from tests.ring.ledger.kernels.machine import ANEL_PROGRAMS, HERE, install_qemu


def setUpModule():
    install_qemu()


class Rows:
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        with open(folder / "disk", "wb") as disk:
            disk.truncate(2**30)
        programs = [*ANEL_PROGRAMS, *map(shutil.which, ("dmsetup", "mkfs.ext4", "mkfs.f2fs"))]
        cls.guest = cls.enterClassContext(Guest(folder, cls.RELEASE, programs, "driver=file,filename=disk,cache.no-flush=on",
                                                modules=["dm_thin_pool", "f2fs"]))

    def check(self, story):
        code, lines = self.guest.run(f"TIMEOUT={TIMEOUT}\n{(HERE / 'io_errors.sh').read_text()}\n{story}")
        self.assertEqual(code, 0, "\n".join(lines))

    def test_acked_messages_survive_a_failed_journal_write(self):
        self.check("node_fails 64MiB")

    def test_acked_messages_survive_a_failed_output_write_and_journal_trimming(self):
        self.check("node_fails 512KiB")

    def test_acked_messages_survive_a_lost_f2fs_block_that_is_still_cached(self):
        self.check("block_fails_on_f2fs true")

    def test_acked_messages_survive_a_lost_f2fs_block_after_a_remount(self):
        self.check("block_fails_on_f2fs remount f2fs")

    def test_a_backup_update_recovers_from_a_failed_write(self):
        self.check("backup_fails")


class Debian12(Rows, unittest.TestCase):
    RELEASE = "bookworm"


class Debian13(Rows, unittest.TestCase):
    RELEASE = "trixie"


if __name__ == "__main__":
    unittest.main()
