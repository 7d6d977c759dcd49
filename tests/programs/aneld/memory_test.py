"""Nodes return their memory to the system after a load."""

import unittest

from tests.support.load import Load
from tests.support.process import BINARIES, Ring, main, wait_until
from tests.support.ring import store_keys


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

    def test_a_restarted_node_keeps_only_one_copy_of_the_idempotency_keys(self):
        with Ring(BINARIES, nodes=1) as ring:
            def heap_mib():
                with open(f"/proc/{ring.nodes[0].pid}/status", encoding="ascii") as status:
                    return next(int(line.split()[1]) for line in status if line.startswith("RssAnon")) / 1024

            ring.wait_healthy()
            at_rest = heap_mib()
            store_keys(ring, range(100_000))
            ring.nodes[0].stop()
            ring.nodes[0].start()
            ring.wait_healthy()
            # The table takes 12 MiB, and what the node has read at its start would take another 7.
            wait_until(lambda: heap_mib() < at_rest + 16, "the node has freed the history", step=0.2)


if __name__ == "__main__":
    main()
