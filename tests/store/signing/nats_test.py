"""Tests signed tree heads for a ring on several machines."""

import os

from tests.nats.cluster import NatsRing
from tests.support.process import BINARIES, main, wait_until
from tests.support.reading import remove_on_purpose
from tests.support.signing import SigningTest


class Signing(SigningTest):
    def test_the_signer_works_while_one_machine_is_down(self):
        ring = NatsRing(BINARIES, feeds=True)
        feeds = ring.feeds()
        with ring:
            ring.wait_healthy()
            ring.nodes[0].kill()
            self.run_ok("send", "--nodes", ring.addresses(), "one", "two")
            self.run_ok("rotate", "--nodes", ring.addresses())
            self.run_ok("send", "--nodes", ring.addresses(), "three")
            self.start(*self.signing(",".join(feeds)), "--interval-ms", 0)
            wait_until(lambda: self.signed() == 3, "all is signed")
            self.assert_caught(ring.data_of(0), "truncated.*one machine's copy")
            ring.nodes[0].start()
            ring.wait_same(3)
            wait_until(lambda: b"signer" in self.run_ok("reader", "list", ring.data_of(0)), "the name is made")
            for node in ring.nodes:
                remove_on_purpose(os.path.join(ring.data_of(node.id), "output.000001.txt"))
                self.assert_passes(ring.data_of(node.id), vouched=[(3, 3)], unvouched=[(1, 2)])


if __name__ == "__main__":
    main()
