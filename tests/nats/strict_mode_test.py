"""A ring in strict mode uses none of the token-passing optimizations when its ledger is on NATS."""

import unittest

from tests.nats.cluster import NatsRing
from tests.process.ring.strict_mode_test import STRICT, check_frozen_member_stops_the_ring
from tests.support.process import BINARIES, main


class StrictMode(unittest.TestCase):
    def test_a_frozen_member_stops_a_strict_ring(self):
        with NatsRing(BINARIES, settings=STRICT) as ring:
            check_frozen_member_stops_the_ring(self, ring)


if __name__ == "__main__":
    main()
