"""A ring in strict mode uses none of the token-passing optimizations when its ledger is on NATS."""

import unittest

from tests.nats.cluster import NatsRing
from tests.ring.core.strict_mode_test import STRICT, check_frozen_member_stops_the_ring, send_large_bids_through_failures
from tests.support.load import Load, check
from tests.support.process import BINARIES, main


class StrictMode(unittest.TestCase):
    def test_a_frozen_member_stops_a_strict_ring(self):
        with NatsRing(BINARIES, settings=STRICT) as ring:
            check_frozen_member_stops_the_ring(self, ring)

    def test_kept_bids_survive_kills_freezes_and_a_full_token(self):
        with NatsRing(BINARIES) as ring, Load(ring, on_demand=True) as load:
            send_large_bids_through_failures(ring, load)
            ring.wait_same(sum(pusher.acked for pusher in load.pushers))
            check(self, ring, load)


if __name__ == "__main__":
    main()
