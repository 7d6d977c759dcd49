"""Nodes return their memory to the system after a load."""

import unittest

from tests.support.load import Load
from tests.support.process import BINARIES, Ring, main, wait_until


class Memory(unittest.TestCase):
    def test_nodes_shrink_after_a_bulk_load(self):
        with Ring(BINARIES, nodes=3) as ring, Load(ring, on_demand=True) as load:
            def resident_mib():
                return sum(ring.status(node)["memory_bytes"] for node in range(3)) / 2**20

            ring.wait_healthy()
            at_rest = resident_mib()
            load.start_everywhere([0, 1, 2], filler=1_000_000)
            load.wait_acks(9)
            load.finish()
            wait_until(lambda: resident_mib() < at_rest + 15, "the nodes have returned their memory", step=0.2)


if __name__ == "__main__":
    main()
