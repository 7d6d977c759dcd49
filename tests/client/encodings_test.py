"""A node accepts requests as other languages' msgpack libraries encode them: integers as floats, negative instance ids,
and text as binary."""

import unittest

import msgpack
import zmq

from tests.client.shared_ring import SharedRing
from tests.support.harness import BINARIES
from tests.support.ring import Dealer, Ring


class Encodings(SharedRing):
    @classmethod
    def setUpClass(cls):
        cls.share(Ring(BINARIES, nodes=3))

    def serve(self, client_id, instance, *, number=lambda value: value, text=lambda value: value, payload="x"):
        """Pushes at one node, says hello at another one, and ends the session there, all in one way of packing."""
        told = client_id.decode() if isinstance(client_id, bytes) else client_id
        with Dealer(self.ring, 0, client_id, instance) as client:
            client.send(text("hello"), client_id, instance, number(0))
            self.assertEqual(client.receive()[:3], ["welcome", told, 0])
            client.send(text("push"), client_id, instance, number(1),
                        [[number(1_760_000_000_123_456), payload], [1_760_000_000_123_456.5, "y"]])
            while client.receive()[:3] != ["ack", told, 2]:
                pass
        with Dealer(self.ring, 1, client_id, instance) as client:
            client.send(text("hello"), client_id, instance, number(2))
            self.assertEqual(client.receive()[:3], ["welcome", told, 2])
            client.send(text("bye"), client_id, instance)
            answer = client.receive()
            while answer[0] == "ack":  # this node may say once more how far the session came
                answer = client.receive()
            self.assertEqual(answer, ["bye", told])
        self.assertEqual(self.times_in_output(payload.encode()), 1)

    def test_integers_may_be_encoded_as_floats_as_in_javascript_and_lua(self):
        self.serve("javascript", float(2**52 + 1), number=float, payload="from javascript")

    def test_an_instance_id_may_be_negative_as_in_java(self):
        self.serve("java", -2**63 + 5, payload="from java")

    def test_text_may_be_encoded_as_binary_as_in_perl(self):
        self.serve(b"perl", 7, text=str.encode, payload="from perl")

    def test_a_negative_instance_id_equals_its_unsigned_64_bit_value(self):
        with Dealer(self.ring, 0, "both", -5) as client:
            client.hello()
            client.push(1, [[1, "from both"]])
            client.receive_ack(1)
        with Dealer(self.ring, 1, "both", 2**64 - 5) as client:
            self.assertEqual(client.hello(sent=1)[:3], ["welcome", "both", 1])

    def test_an_invalid_request_gets_an_error_in_msgpack(self):
        with self.ring.context.socket(zmq.REQ) as asking:
            asking.linger = 0
            asking.rcvtimeo = 20_000
            asking.connect(self.ring.address(0))
            for request, text in (
                    ([1, "hello", "id", 1.5, 0], "the instance is a float with a fraction; it must be a nonzero integer"),
                    ([1, "push", "id", 7, 1, [[None, "x"]]], "timestamp of message 0 is nil; it must be a 64-bit number"),
                    ([1, "push", "id", 7, 1, [[1, "x"], [1, {}]]], "payload of message 1 is a map; it must be str or bin")):
                asking.send(msgpack.packb(request))
                answer = msgpack.unpackb(asking.recv())
                self.assertEqual([answer[1], *answer[4:]], ["reject", "malformed", text])


if __name__ == "__main__":
    unittest.main()
