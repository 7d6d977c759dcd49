"""The ring keeps working despite random bytes, malformed or oversized messages, and readers that never read."""

import contextlib
import os
import random
import socket
import time
import unittest

import msgpack
import zmq

from tests.support.process import BINARIES, SEED, TIMEOUT_MS, Dealer, Ring, check_cpu_time, main, push_text, report_figure, wait_until

LIMITS = {"ANEL_MESSAGE_BYTES": "16384"}  # a push may have 65,536 bytes


class HostileInput(unittest.TestCase):
    def setUp(self):
        self.random = random.Random(SEED)

    def run(self, result=None):
        # Around each test, so that the ring hears of a failure and shows its logs.
        method = getattr(self, self._testMethodName)

        def within_ring():
            with Ring(BINARIES, nodes=3, settings=getattr(method, "limits", LIMITS)) as self.ring:
                self.ring.wait_healthy()
                method()
        setattr(self, self._testMethodName, within_ring)
        return super().run(result)

    def listening_ports(self, node):
        """Every TCP port this node listens on: clients, control, and its link."""
        inodes = set()
        folder = f"/proc/{node.process.pid}/fd"
        for descriptor in os.listdir(folder):
            try:
                target = os.readlink(os.path.join(folder, descriptor))
            except OSError:
                continue
            if target.startswith("socket:["):
                inodes.add(target[8:-1])
        ports = set()
        for table in ("/proc/net/tcp", "/proc/net/tcp6"):
            with open(table, encoding="ascii") as file:
                for line in file.readlines()[1:]:
                    fields = line.split()
                    if fields[3] == "0A" and fields[9] in inodes:
                        ports.add(int(fields[1].split(":")[1], 16))
        return ports

    def throw(self, port, data):
        try:
            with socket.create_connection(("127.0.0.1", port), timeout=1) as stranger:
                stranger.sendall(data)
                stranger.shutdown(socket.SHUT_WR)
        except OSError:
            pass  # the node may cut us off at any byte

    def say(self, stranger, *frames):
        """Never waits: a socket that the node has refused is left without a connection, perhaps before this."""
        with contextlib.suppress(zmq.Again):
            stranger.send_multipart(frames, zmq.NOBLOCK)

    def assert_continues(self, epoch=None):
        self.ring.wait_healthy()
        for node in range(3):
            push_text(self.ring, node, f"still here {node} {self.random.random()}")
        if epoch is not None:
            self.assertEqual(self.ring.status(0)["epoch"], epoch, "a stranger caused a view change")

    def test_random_bytes_on_every_port_do_not_disturb_the_ring(self):
        push_text(self.ring, 0, "first")
        epoch = self.ring.status(0)["epoch"]
        greeting = bytes.fromhex("ff00000000000000017f03") + b"\0NULL".ljust(53, b"\0")
        for _ in range(30):
            for node in self.ring.nodes:
                ports = self.listening_ports(node)
                self.assertGreaterEqual(len(ports), 3)
                for port in ports:
                    data = self.random.randbytes(self.random.randrange(1, 2000))
                    self.throw(port, greeting[1:] + data if self.random.random() < 0.3 else data)
        self.assert_continues(epoch)

    def test_foreign_zeromq_peers_on_the_control_port_do_not_disturb_the_ring(self):
        epoch = self.ring.status(0)["epoch"]
        context = self.ring.context
        for node in self.ring.nodes:
            with context.socket(zmq.DEALER) as stranger:
                stranger.linger = 1000
                stranger.connect(f"tcp://127.0.0.1:{node.environment['CLUSTER_PORT']}")
                for _ in range(300):
                    frames = [self.random.randbytes(self.random.randrange(100))
                              for _ in range(self.random.randrange(1, 4))]
                    self.say(stranger, *frames)
                for kind in ("call", "answer", "view", "suspect", "durable", "who", "taken", "nothing"):
                    for fields in ([], [0, 1], [0, 1, 2, 3, "x"], [64, 1, 1], [-1, "a"], [0, 0, 1]):
                        self.say(stranger, msgpack.packb([1, kind, *fields]))
                self.say(stranger, b"\0" * 100_000)  # more than a control message may have
        self.assert_continues(epoch)

    def registered(self, node):
        """What a node says of itself to the others: {word: value}."""
        with open(os.path.join(self.ring.data, ".anel", "nodes", str(node)), encoding="ascii") as file:
            return dict(line.split() for line in file.read().split("end")[0].splitlines())

    def test_a_peer_that_impersonates_a_node_is_ignored(self):
        push_text(self.ring, 0, "first")
        epoch = self.ring.status(0)["epoch"]
        one, zero = self.registered(1), self.registered(0)
        # It has seen all that a node says, and says in the name of node 1 that the epoch has to end.
        version = int(one["protocols"])
        forged = msgpack.packb([version, "suspect", 1, int(one["incarnation"], 16), int(zero["incarnation"], 16), epoch, 1, 1])
        for with_key in (False, True):
            with self.ring.context.socket(zmq.DEALER) as stranger:
                stranger.linger = 0
                if with_key:
                    stranger.curve_publickey, stranger.curve_secretkey = zmq.curve_keypair()
                    stranger.curve_serverkey = zero["key"].encode()
                events = stranger.get_monitor_socket(zmq.EVENT_DISCONNECTED)
                stranger.connect("tcp://" + zero["nodes"])
                self.say(stranger, forged)
                self.assertTrue(events.poll(TIMEOUT_MS), "the node keeps the connection of a stranger")
                stranger.disable_monitor()
                events.close(0)
        self.assert_continues(epoch)

    def test_malformed_requests_are_rejected(self):
        good = msgpack.packb([1, "push", "client", 1, 1, [[1, "text"]]])
        with Dealer(self.ring, 0, "client", 1) as client:
            client.hello()
            for length in range(1, len(good)):
                client.socket.send(good[:length])
            for _ in range(300):
                data = bytearray(good)
                data[self.random.randrange(len(data))] = self.random.randrange(256)
                client.socket.send(b"\x96" + bytes(data[1:]))
            for _ in range(200):
                client.socket.send_multipart([b"x"] * self.random.randrange(2, 20))
            client.socket.send(b"")
        self.assert_continues()

    def test_a_node_refuses_oversized_messages(self):
        with Dealer(self.ring, 1, "large", 5) as client:
            client.hello()
            client.push(1, [[1, b"x" * 16385]])
            self.assertEqual(client.receive()[3], "too_large")
            for size in (16_000, 160_000):  # six of them are too much for a push, by little and by much
                client.push(1, [[1, b"x" * size] for _ in range(6)])
                reply = client.receive()
                self.assertEqual(reply[1:4], ["large", 1, "too_large"])
                self.assertRegex(reply[4], "the frame has [0-9]+ bytes; the limit is 65536")
            client.socket.send(b"x" * 1_000_000)  # as text
            self.assertTrue(client.socket.recv().startswith(b"ERR too_large"))
            self.assertIn("refused, too_large: the message has 16385 bytes", self.ring.log_tail(1, 1000))
            client.push(1, [[1, b"x" * 30_000_000]])  # more than may wait unread: the connection is cut
            self.assertFalse(client.socket.poll(500))
        with Dealer(self.ring, 1, "large", 5) as client:
            client.hello()
            client.push(1, [[1, b"fits"]])
            client.receive_ack(1)
        self.assert_continues()
    # For this test alone: a sanitizer's own memory is more than such a node may use, so the node cuts innocent clients.
    test_a_node_refuses_oversized_messages.limits = {
        **LIMITS, "ANEL_MEMORY_BYTES": "200MiB"}

    def test_a_client_that_never_reads_does_not_slow_the_others(self):
        def cpu_seconds_of_pushes():
            before = self.ring.nodes[0].cpu_seconds()
            for number in range(50):
                push_text(self.ring, 0, f"measured {number}")
            return self.ring.nodes[0].cpu_seconds() - before
        baseline = cpu_seconds_of_pushes()
        with self.ring.context.socket(zmq.DEALER) as lazy:
            lazy.linger = 0
            lazy.rcvhwm = 1
            lazy.sndhwm = 0
            lazy.setsockopt(zmq.RCVBUF, 4096)
            lazy.connect(self.ring.address(0))
            for _ in range(20_000):
                lazy.send(msgpack.packb([1, "status"]))
            lazy.send(b"the last request of the lazy one")
            slowest = 0
            for number in range(50):
                start = time.monotonic()
                push_text(self.ring, 0, f"beside the lazy one {number}")
                slowest = max(slowest, time.monotonic() - start)
            report_figure("seconds of the slowest push", slowest)
            wait_until(lambda: b"the last request of the lazy one" in self.ring.output().messages, "the node has read all requests")
            check_cpu_time("pushes beside a client that never reads", cpu_seconds_of_pushes(), baseline, factor=5)
        self.assert_continues()

    def test_clients_that_disconnect_before_the_reply_do_not_disturb_the_ring(self):
        for number in range(200):
            with self.ring.context.socket(zmq.DEALER) as client:
                client.linger = 50
                client.setsockopt(zmq.IDENTITY, b"same name")  # a connection takes the name over from the one before
                client.connect(self.ring.address(number % 3))
                client.send(b"gone before the answer %d" % number)
        self.assert_continues()


if __name__ == "__main__":
    main()
