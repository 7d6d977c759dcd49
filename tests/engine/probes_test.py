"""What the probes of compose/kubernetes.yml rely on."""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from engine import EngineRing, find_server  # noqa: E402
from common import BINARIES, main, wait_until  # noqa: E402
from parts.load import Load  # noqa: E402
from ring import HttpRing  # noqa: E402


class ProbedRing(EngineRing, HttpRing):
    """Each node has a folder of its own and an HTTP port."""


class Probes(unittest.TestCase):
    def test_a_node_that_waits_for_its_servers_is_alive_and_not_ready(self):
        with ProbedRing(BINARIES, nodes=1) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.start_everywhere([0])
            load.wait_acks()
            ring.engine.stop()
            wait_until(lambda: "ledger" in ring.get("/readyz")[2], "the node misses its servers")
            self.assertEqual(ring.get("/readyz")[0], 503)
            wait_until(lambda: ring.get("/healthz")[0] == 200, "its loop answers")


if __name__ == "__main__":
    find_server()
    main()
