"""A node works with a distant NATS server, even if the round-trip time exceeds the default login, request and append
timeouts."""

import unittest

from tests.nats.cluster import NatsCluster, NatsRing
from tests.support.process import BINARIES, TIMEOUT, main
from tests.support.slow_link import slow_link

ROUND_TRIP = 1.2


class HighLatency(unittest.TestCase):
    def test_a_node_starts_and_writes_despite_a_distant_nats_server(self):
        ring = NatsRing(BINARIES, nodes=1)
        self.addCleanup(ring.__exit__, None, None, None)
        ring.nats = NatsCluster(ring.folder, count=1)
        ring.nats.start()
        far = self.enterContext(slow_link(4222, ROUND_TRIP, ring.nats.hosts[0]))
        ring.nodes[0].environment["ANEL_LEDGER"] = f"nats://{far}/orders?unchecked"
        ring.nodes[0].start()
        ring.wait_healthy()
        sent = ring.anel("send", "--timeout", str(TIMEOUT - 10), "from far away")
        self.assertEqual(sent.returncode, 0, sent)


if __name__ == "__main__":
    main()
