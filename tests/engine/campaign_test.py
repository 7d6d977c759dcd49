"""Whole machines lose their network or their power, their disks hang, their nodes and servers are killed and frozen.
ANEL_TURNS: how many faults (8), ANEL_SEED. Only root can make the machines (machines.py)."""

import itertools
import unittest
from functools import partial

from tests.engine.disks import DiskRing, skip_without_disks
from tests.engine.judge import fail_at_random
from tests.engine.machines import BINARIES, MACHINES, MachineRing, enter_machines
from tests.support.process import main

# Longer than a ring waits for a node. No acks are demanded meanwhile: a server whose disk hangs may stay the leader of the
# log for more than 90 s (seen with nats-server 2.15.1).
HANG_SECONDS = 12


class WholeMachines(DiskRing, MachineRing):
    """Each has a network and a disk of its own."""


class Campaign(unittest.TestCase):
    def test_no_message_is_lost_when_machines_links_and_disks_fail_at_random(self):
        with WholeMachines(BINARIES, ping_ms=0.2) as ring:
            cut_off = [(partial(ring.cut, one), partial(ring.mend, one)) for one in range(MACHINES)]
            power_cuts = [(partial(ring.cut_power, [one]), lambda: None) for one in range(MACHINES)]
            disks = itertools.cycle(ring.disks)
            hang = (lambda: next(disks).hang(HANG_SECONDS), lambda: None)
            fail_at_random(self, ring, [*cut_off, *power_cuts, hang])


if __name__ == "__main__":
    skip_without_disks()
    enter_machines()
    main()
