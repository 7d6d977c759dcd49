"""Idempotency keys work the same when the ledger is on NATS."""

import unittest

from tests.nats.cluster import NatsRing
from tests.ring.core.idempotency_test import check_repeats_are_stored_once
from tests.support.process import BINARIES, main


class Idempotency(unittest.TestCase):
    def test_a_repeat_is_stored_once(self):
        for mode in "strict", "fast":
            with self.subTest(mode), NatsRing(BINARIES, settings={"ANEL_MODE": mode}) as ring:
                check_repeats_are_stored_once(self, ring)


if __name__ == "__main__":
    main()
