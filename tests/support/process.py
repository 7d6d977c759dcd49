"""One import for the tests that run real nodes."""

import os
import unittest

import zmq

from tests.support.harness import (BINARIES, REPOSITORY, SEED, TIMEOUT, TimedOut, check_memory, check_timing,  # noqa: F401
                                   enter_namespaces, skip_file, try_until, wait_until)
from tests.support.ports import free_ports, free_rows  # noqa: F401
from tests.support.ring import (IMPATIENT, Dealer, HttpRing, Output, Ring, end_session, is_stopped,  # noqa: F401
                                open_bytes, output_bytes)

ANELD = os.path.join(BINARIES, "aneld")
TIMEOUT_MS = TIMEOUT * 1000


def push_text(ring, node, text):
    """One plain text message, sent again only if it was refused. @return the ledger sequence."""
    def attempt():
        with ring.context.socket(zmq.DEALER) as client:
            client.linger, client.reconnect_ivl = 0, 10
            client.connect(ring.address(node))
            client.send(text if isinstance(text, bytes) else text.encode())
            if not client.poll(TIMEOUT_MS):
                return None
            answer = client.recv().split()
            return int(answer[1]) if answer[0] == b"OK" else None
    return wait_until(attempt, f"node {node} takes a message")


main = unittest.main
