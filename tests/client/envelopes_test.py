"""REQ sockets and clients behind ZeroMQ proxies receive their replies, from both the client port and the feed."""

import threading
import unittest

import msgpack
import zmq

from tests.client.shared_ring import SharedRing
from tests.support.harness import BINARIES
from tests.support.ring import Ring, wait_until

CORRELATE = (zmq.REQ_RELAXED, zmq.REQ_CORRELATE)


class Envelopes(SharedRing):
    @classmethod
    def setUpClass(cls):
        cls.share(Ring(BINARIES, nodes=1, feeds=True, http=True))
        cls.proxies = zmq.Context()
        cls.clients = cls.ring.address(0)
        cls.feed = cls.ring.feed(0)

    @classmethod
    def tearDownClass(cls):
        cls.proxies.term()  # ends the proxies, whose threads close their sockets
        super().tearDownClass()

    def behind_proxy(self, address):
        """The address of a new zmq_proxy in front of this one."""
        front, back = self.proxies.socket(zmq.ROUTER), self.proxies.socket(zmq.DEALER)
        front.linger = back.linger = 0
        port = front.bind_to_random_port("tcp://127.0.0.1")
        back.connect(address)

        def forward():
            try:
                zmq.proxy(front, back)
            except zmq.ContextTerminated:
                pass
            front.close()
            back.close()
        threading.Thread(target=forward, daemon=True).start()
        return f"tcp://127.0.0.1:{port}"

    def asking(self, address, *options):
        socket = self.ring.context.socket(zmq.REQ)
        socket.linger, socket.rcvtimeo = 0, 20_000
        for option in options:
            socket.setsockopt(option, 1)
        socket.connect(address)
        return socket

    def ways(self, address):
        once = self.behind_proxy(address)
        twice = self.behind_proxy(once)
        for options in ((), CORRELATE, (zmq.PROBE_ROUTER,), (*CORRELATE, zmq.PROBE_ROUTER)):
            yield address, options
        for through in (once, twice):
            yield through, ()
            yield through, CORRELATE

    def test_the_client_port_accepts_any_zeromq_envelope(self):
        for number, (address, options) in enumerate(self.ways(self.clients)):
            with self.subTest(address=address, options=options), self.asking(address, *options) as client:
                client.send_string(f"text {number}")
                self.assertRegex(client.recv_string(), "^OK ")
                name = f"client {number}"
                for request, answer in (([1, "hello", name, 7, 0], ["welcome", name]),
                                        ([1, "push", name, 7, 1, [[1, f"{name}, 1"]]], ["ack", name, 1]),
                                        ([1, "push", name, 7, 2, [[1, f"{name}, 2"]]], ["ack", name, 2]),
                                        ([1, "status"], ["status"]), ([1, "bye", name, 7], ["bye", name])):
                    client.send(msgpack.packb(request))
                    self.assertEqual(msgpack.unpackb(client.recv())[1:len(answer) + 1], answer)

    def test_the_feed_accepts_any_zeromq_envelope(self):
        with self.asking(self.clients) as client:
            client.send(b"something to read")
            client.recv()
        for address, options in self.ways(self.feed):
            with self.subTest(address=address, options=options), self.asking(address, *options) as reader:
                for request, answer in (([1, "find", 0, 0.0, 0], "bounds"), ([1, "read", b":0:", 100.0], "batch")):
                    reader.send(msgpack.packb(request))
                    self.assertEqual(msgpack.unpackb(reader.recv())[1], answer)

    def test_two_readers_behind_one_proxy_wait_independently(self):
        proxy = self.behind_proxy(self.feed)
        with self.asking(proxy) as first, self.asking(proxy) as second:
            end = 2**40  # nothing is there yet, so both wait
            for reader in (first, second):
                reader.send(msgpack.packb([1, "read", f":{end}:", 100]))
            for reader in (first, second):
                _, kind, *_, rounds = msgpack.unpackb(reader.recv())
                self.assertEqual((kind, rounds), ("batch", []))

    def test_invalid_requests_are_counted_and_logged(self):
        for address, metric in ((self.clients, "anel_client_malformed_total"), (self.feed, "anel_feed_malformed_total")):
            before = self.ring.metrics()[metric]
            with self.ring.context.socket(zmq.DEALER) as dealer:
                dealer.connect(address)
                dealer.send_multipart([b"two frames", b"and none empty"])
                wait_until(lambda: self.ring.metrics()[metric] == before + 1, f"{metric} grows")
        self.assertIn("refused because it has several frames", self.ring.log_tail(0, 1000))


if __name__ == "__main__":
    unittest.main()
