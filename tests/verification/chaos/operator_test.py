"""Runs random operator actions on a single-folder ring: restoring snapshots, backups, stale folders and other rings' data
(see campaign.py).

ANEL_TURNS: so many faults in an order from ANEL_SEED; without it, a few in a fixed order.
"""

import os
import shutil
import unittest

from tests.support.process import BINARIES, SEED, Ring, main
from tests.verification.chaos.campaign import Campaign, freeze, output_of, settings_for
from tests.verification.chaos.history import WentBack
from tests.verification.chaos.snapshot import Snapshot


class OneFolder(Campaign):
    KINDS = ("crash", "take_snapshot", "put_back", "put_back_under_sleeper", "backup", "restore", "start_backup",
             "start_old_folder", "foreign_ring")

    def __init__(self, ring, seed):
        super().__init__(ring, seed)
        self.data = ring.data
        self.snapshot = None

    def went_back(self, is_adopted=False):
        self.events.append(WentBack(output_of(self.data), is_adopted))
        self.swapped(self.data)
        self.while_down()

    def take_snapshot(self):
        self.ring.stop()
        self.snapshot = Snapshot(self.data, self.ring.folder)
        self.ring.start()

    def some_snapshot(self):
        if self.snapshot is None:
            self.take_snapshot()
            self.settle()
        return self.snapshot

    def put_back(self):
        snapshot = self.some_snapshot()
        self.stop(self.nodes)
        snapshot.put_back()
        self.went_back()
        self.ring.start()

    def put_back_under_sleeper(self):
        """The operator has overlooked a node that is paused. It wakes with a message waiting."""
        snapshot = self.some_snapshot()
        sleeper, *others = self.chance.sample(self.nodes, len(self.nodes))
        freeze([sleeper])
        self.stop(others)
        snapshot.put_back()
        self.went_back()
        self.start(others)
        self.ring.wait_healthy([node.id for node in others])
        if self.chance.random() < 0.5:
            self.traffic(others)
        self.stale.add(sleeper)
        self.plain.ask([sleeper], meanwhile=sleeper.resume)

    def restore(self):
        """BACKUP.md, "Restore". A machine is replaced by an empty one in this way. @return the old folder."""
        backup = self.some_backup()
        self.stop(self.nodes)
        old = shutil.move(self.data, self.new_name("old"))
        self.snapshot = None  # it is of the old folder
        self.copy(backup, self.data)
        self.run_ok("repair", "--adopt", self.data)
        self.went_back(is_adopted=True)
        self.ring.start()
        return old

    def start_old_folder(self):
        """After a restore the old machine comes back. Nothing can stop its node, but no witness may go there."""
        old = self.restore()
        self.settle()
        self.pass_over(old)


def run(seed, turns, mode="strict"):
    print(f"the operator on one folder: seed {seed}", flush=True)
    with Ring(BINARIES, nodes=3, settings=settings_for(seed) | {"ANEL_MODE": mode}, feeds=True) as ring:
        campaign = OneFolder(ring, seed)
        campaign.run(campaign.deal(turns) if turns else ["put_back", "restore", "start_backup", "put_back"])


class Operator(unittest.TestCase):
    def test_all_guarantees_hold_under_random_operator_actions(self):
        run(SEED, int(os.environ.get("ANEL_TURNS", "0")))


if __name__ == "__main__":
    main()
