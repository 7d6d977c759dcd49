"""How each test of a ring on several machines ends."""

import sys

from parts.load import check


def finish(test, ring, load, seconds=60):
    """All is acked, each message is there once, and the machines agree."""
    load.finish(seconds)
    ring.wait_healthy(seconds=seconds)
    ring.wait_same()
    for node in ring.nodes:
        ring.data = ring.data_of(node.id)
        check(test, ring, load)
    acked = sum(pusher.acked for pusher in load.pushers)
    print(f"{acked} messages acked, and each is on every machine once, at the same byte", file=sys.stderr)
