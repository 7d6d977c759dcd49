"""Tests the health endpoints that the Kubernetes liveness and readiness probes rely on, and the threads' names."""

import unittest

from tests.nats.cluster import NatsRing, find_server
from tests.support.load import Load
from tests.support.process import BINARIES, main, wait_until


class Probes(unittest.TestCase):
    def test_a_node_waiting_for_nats_is_alive_but_not_ready(self):
        with NatsRing(BINARIES, nodes=1, http=True) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.start_everywhere([0])
            load.wait_acks()
            ring.nats.stop()
            wait_until(lambda: "ledger" in ring.get("/readyz")[2], "the node misses its servers")
            self.assertEqual(ring.get("/readyz")[0], 503)
            wait_until(lambda: ring.get("/healthz")[0] == 200, "its loop answers")

    def test_even_the_threads_of_the_nats_library_have_names(self):
        with NatsRing(BINARIES, nodes=1, http=True) as ring:
            ring.wait_healthy()
            ring.nodes[0].wait_threads_named("anel-replica", "anel-consumer", "anel-nats", "anel-path-check")


if __name__ == "__main__":
    find_server()
    main()
