"""Runs a few power cuts under this Debian release's kernel. power_campaign_test.py runs many more."""

import unittest

from tests.ring.ledger.kernels import judge
from tests.ring.ledger.kernels.disk import Cut
from tests.ring.ledger.kernels.machine import install_qemu, own_release, print_table
from tests.ring.ledger.kernels.power_cuts import CutsTest


def setUpModule():
    install_qemu()
    PowerCuts.RELEASE = own_release()


def tearDownModule():
    print_table(CutsTest.rows)


class PowerCuts(CutsTest):
    MODULES = ["btrfs", "f2fs"]

    def test_a_disk_that_lies_about_flushes_is_caught(self):
        """It has stored nothing since the first step, so all that was acked in the second one must be missed."""
        recording = self.record("ext4")
        faults, _ = self.restart(recording, Cut(recording.interval_of("step", 0)), recording.interval_of("step", 1))
        self.assertIn(judge.LOST, "\n".join(faults))

    def test_every_guarantee_holds_on_ext4(self):
        self.check_cuts("ext4", 6)

    def test_every_guarantee_holds_on_btrfs(self):
        self.check_cuts("btrfs", 6)

    def test_the_first_ack_after_an_f2fs_checkpoint_is_durable(self):
        self.check_first_syncs("f2fs", 10)


if __name__ == "__main__":
    unittest.main()
