"""A machine is cut off the network and comes back. Only root can make the machines (machines.py).

    /usr/bin/python3 machines_test.py FOLDER_OF_BINARIES [unittest arguments]
"""

import itertools
import os
import sys
import unittest
from functools import partial

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from machines import BINARIES, MACHINES, MachineRing, enter_machines  # noqa: E402
from common import main  # noqa: E402
from disks import DiskRing, skip_without_disks  # noqa: E402
from judge import fail_at_random, finish  # noqa: E402
from parts.load import Load  # noqa: E402

# Longer than a ring waits for a node. No acks are demanded meanwhile: a server whose disk hangs may stay the leader of the
# log for more than 90 s (seen with nats-server 2.15.1).
HANG_SECONDS = 12


class WholeMachines(DiskRing, MachineRing):
    """Each has a network and a disk of its own."""


class MachinesTest(unittest.TestCase):
    def test_a_machine_is_cut_off_and_comes_back(self):
        """Not the one whose server leads the log: the others would need seconds to elect another."""
        with MachineRing(BINARIES, ping_ms=2) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2])
            load.wait_acks()
            away = (ring.engine.wait_leader("ANEL_orders").id + 1) % MACHINES
            ring.cut(away)
            ring.wait_healthy([node.id for node in ring.nodes if node.id != away])
            load.wait_acks(100)
            ring.mend(away)
            finish(self, ring, load)

    @unittest.skipUnless("ANEL_TURNS" in os.environ, "./dev chaos --machines; its slices are the test above and engine_test.py")
    def test_everything_fails_at_random(self):
        skip_without_disks()
        with WholeMachines(BINARIES, ping_ms=0.2) as ring:
            cut_off = [(partial(ring.cut, one), partial(ring.mend, one)) for one in range(MACHINES)]
            power_cuts = [(partial(ring.cut_power, [one]), lambda: None) for one in range(MACHINES)]
            disks = itertools.cycle(ring.disks)
            hang = (lambda: next(disks).hang(HANG_SECONDS), lambda: None)
            fail_at_random(self, ring, [*cut_off, *power_cuts, hang])


if __name__ == "__main__":
    enter_machines()
    main()
