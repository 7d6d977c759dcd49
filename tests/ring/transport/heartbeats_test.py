"""A peer with ZeroMQ's heartbeats cannot abort a node, a feed or a PULL port. This relies on libzmq calling the functions
that common/os/libzmq_workarounds.cpp replaces."""

import contextlib
import signal
import socket
import struct
import subprocess
import types
import unittest

import msgpack

from tests.support.harness import BINARIES, wait_until
from tests.support.ports import free_ports
from tests.support.readers import ANEL
from tests.support.ring import Ring, is_stopped
from tests.support.zmtp import COMMAND, GREETING, Raw, frame, property_of, speaks_curve

PING = frame(b"\x04PING\0\0", COMMAND)


def greet(port, kind):
    peer = Raw(port, greet=False)
    peer.socket.sendall(GREETING + frame(b"\x05READY" + property_of(b"Socket-Type", kind), COMMAND))
    peer.read_greeting()
    return peer


class Heartbeats(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, 1, feeds=True))
        self.ring.wait_healthy()

    def lose_full_connections(self, process, port, kind, request):
        """While the process is paused, peers send more than its queues hold, with heartbeats in between, and disconnect.
        The process learns of a reset together with the data, and of an orderly close only once it answers a heartbeat."""
        for is_reset in [False, True] * 5:
            with contextlib.ExitStack() as stack:
                peers = [stack.enter_context(greet(port, kind)) for _ in range(4)]
                process.send_signal(signal.SIGSTOP)
                wait_until(lambda: process.poll() is not None or is_stopped(types.SimpleNamespace(process=process)), "the pause")
                for peer in peers:
                    peer.socket.sendall((frame(request) * 10 + PING) * 50)
                    peer.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", is_reset, 0))
            process.send_signal(signal.SIGCONT)
            self.assertTrue(self.ring.status(0))
            self.assertIsNone(process.poll())

    def test_the_client_port(self):
        node = self.ring.nodes[0]
        self.lose_full_connections(node.process, node.port, b"DEALER", b"door opened")
        wait_until(lambda: self.ring.status(0)["connections"] == 1, "the node has noticed every loss")

    def test_the_feed(self):
        self.lose_full_connections(self.ring.nodes[0].process, self.ring.feed_port(0), b"DEALER", msgpack.packb([1, "find", 0, 0, 0]))

    def test_the_pull_port(self):
        port, = free_ports(1)
        puller = self.enterContext(subprocess.Popen([ANEL, "send", "--quiet", "--pull", str(port), "--nodes", self.ring.addresses()]))
        self.addCleanup(puller.kill)
        wait_until(lambda: speaks_curve(port) is False, "the port is open")
        self.lose_full_connections(puller, port, b"PUSH", b"door opened")
        with greet(port, b"PUSH") as peer:
            peer.send(b"last")
            wait_until(lambda: b"last" in self.ring.output().messages, "the port still works")


if __name__ == "__main__":
    unittest.main()
