"""A machine is disconnected from the network and later reconnects. Needs root (see machines.py)."""

import unittest

from tests.nats.judge import finish
from tests.nats.machines import BINARIES, MACHINES, MachineRing, enter_machines
from tests.support.load import Load
from tests.support.process import main


class Partition(unittest.TestCase):
    def test_the_ring_continues_while_a_machine_is_disconnected(self):
        """Not the one whose server leads the log: the others would need seconds to elect another."""
        with MachineRing(BINARIES, ping_ms=2) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2])
            load.wait_acks()
            away = (ring.nats.wait_leader("ANEL_orders").id + 1) % MACHINES
            ring.cut(away)
            ring.wait_healthy([node.id for node in ring.nodes if node.id != away])
            load.wait_acks(100)
            ring.reconnect(away)
            finish(self, ring, load)


if __name__ == "__main__":
    enter_machines()
    main()
