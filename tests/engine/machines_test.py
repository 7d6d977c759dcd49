"""A machine is cut off the network and comes back. Only root can make the machines (machines.py)."""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from machines import BINARIES, MACHINES, MachineRing, enter_machines  # noqa: E402
from common import main  # noqa: E402
from judge import finish  # noqa: E402
from parts.load import Load  # noqa: E402


class MachinesTest(unittest.TestCase):
    def test_the_ring_goes_on_while_a_machine_is_cut_off_and_the_machine_comes_back(self):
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


if __name__ == "__main__":
    enter_machines()
    main()
