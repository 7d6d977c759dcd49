"""Runs many power cuts on each file system, under the kernels of Debian 12 and 13. ANEL_TURNS sets the number of cuts per
combination, and ANEL_SEED the seed. Select combinations with `-k btrfs`, `-k Debian13` or `-k '*13*btrfs'`."""

import unittest

from tests.ring.ledger.kernels.machine import install_qemu, print_table
from tests.ring.ledger.kernels.power_cuts import CutsTest


def setUpModule():
    install_qemu()


def tearDownModule():
    print_table(CutsTest.rows)


class Rows:
    def test_every_guarantee_holds_on_ext4(self):
        self.check_cuts("ext4", 50)

    def test_every_guarantee_holds_on_btrfs(self):
        self.check_cuts("btrfs", 50)

    def test_every_guarantee_holds_on_xfs(self):
        self.check_cuts("XFS", 20)

    def test_every_guarantee_holds_on_f2fs(self):
        self.check_cuts("f2fs", 20)

    def test_the_first_ack_after_an_f2fs_checkpoint_is_durable(self):
        self.check_first_syncs("f2fs", 20)

    def test_every_guarantee_holds_with_data_writeback(self):
        self.check_cuts("ext4 data=writeback", 20)


class Debian12(Rows, CutsTest):
    RELEASE = "bookworm"


class Debian13(Rows, CutsTest):
    RELEASE = "trixie"


if __name__ == "__main__":
    unittest.main()
