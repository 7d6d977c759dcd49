"""What the Python package has beside its session, without sockets: a reader's place, frames, options."""

import os
import sys
import unittest

import msgpack

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "client", "python"))

from anel import Options, wire  # noqa: E402
from anel.feed import Chunk, Place  # noqa: E402
from anel.options import Address, parse_address, parse_nodes  # noqa: E402


class Reading(unittest.TestCase):
    """The place of a reader of the feed, which it keeps to go on from there."""

    def answer(self, offset, data):
        return msgpack.packb([1, "output", "ledger", offset, offset + len(data), 9, data])

    def test_the_offset_of_a_reader_is_just_after_the_last_line_that_was_given_out(self):
        place = Place(5, "")
        place.add_answer(self.answer(5, b"one\ntwo\nthr"))
        self.assertEqual((place.line(), place.offset, place.ledger), (b"one", 9, "ledger"))
        self.assertEqual((place.line(), place.offset), (b"two", 13))
        self.assertEqual((place.line(), place.offset), (None, 13))
        self.assertEqual(msgpack.unpackb(place.request())[2:4], ["ledger", 16])
        place.add_answer(self.answer(16, b"ee\nfour"))
        self.assertEqual((place.line(), place.offset), (b"three", 19))
        self.assertEqual((place.chunk(), place.offset), (Chunk(19, b"four", 23, 9), 23))
        self.assertIsNone(place.chunk())

    def test_a_reader_that_names_no_offset_begins_at_the_end(self):
        place = Place(None, "")
        self.assertEqual((place.chunk(), place.line(), place.offset), (None, None, None))
        self.assertEqual(msgpack.unpackb(place.request())[2:], ["", 0, 0])
        place.add_answer(msgpack.packb([1, "output", "ledger", 3, 40, 9, b""]))
        self.assertEqual((place.chunk(), place.offset), (None, 40))


class Wire(unittest.TestCase):
    def test_the_frames_of_the_document_are_read(self):
        self.assertEqual(wire.hello("tea", 0x1122334455667788, 0),
                         bytes.fromhex("9501a568656c6c6fa3746561cf112233445566778800"))
        self.assertEqual(wire.hello("tea", 0x1122334455667788, 2, 16),
                         bytes.fromhex("9601a568656c6c6fa3746561cf11223344556677880210"))
        welcome = bytes.fromhex("9601a777656c636f6d65a3746561000284b16d61785f6d6573736167655f6279746573ce00100000"
                                "af6d61785f62617463685f6279746573ce00400000ac77696e646f775f6279746573ce00800000"
                                "a5626972746810")
        self.assertEqual(wire.decode(welcome), wire.Welcome("tea", 0, 2, wire.Limits(), 16))

    def test_a_push_is_what_any_reader_of_msgpack_reads(self):
        messages = [wire.message(-5, b""), wire.message(2**63 - 1, b"\xff" * 300)]
        self.assertEqual(msgpack.unpackb(wire.push("tea", 7, 2**40, messages)),
                         [1, "push", "tea", 7, 2**40, [[-5, b""], [2**63 - 1, b"\xff" * 300]]])
        self.assertEqual(len(messages[1]), 300 + wire.MESSAGE_OVERHEAD)
        self.assertLessEqual(len(wire.push("x" * 64, 2**64 - 1, 2**64 - 1, [])), wire.PUSH_OVERHEAD)

    def test_answers_that_no_node_sends_are_told_from_those_of_kinds_to_come(self):
        self.assertEqual(wire.decode(msgpack.packb([1, "news", {"a": 1.5}])), wire.Other("news"))
        self.assertEqual(wire.decode(msgpack.packb([1, "reject", b"\xff".decode(errors="surrogateescape"), 0, "x", ""],
                                                   unicode_errors="surrogateescape")).client_id, "\udcff")
        for bad in ([1, "ack", "tea", 1, 2], [1, "ack", "tea", -1, 1, 1, []], [1, "ack", 5, 1, 1, 1, []], [2, "news"], 5, [],
                    *([1, "ack", "tea", 2, 9, 1, runs] for runs in ([9], [9, 0], [7, 3], ["9", 1], 9)),
                    [1], [1, "welcome", "tea", 0, 2, {"window_bytes": "all"}],
                    [1, "welcome", "tea", 0, 2, {"birth": -1}], [True, "bye", "tea"], {"a": 1}):
            with self.subTest(bad), self.assertRaises(wire.Unreadable):
                wire.decode(msgpack.packb(bad))
        for frame in (b"", b"\xc1", b"\x92\x01", msgpack.packb([1, "bye", "tea"]) + b"\0"):
            with self.subTest(frame), self.assertRaises(wire.Unreadable):
                wire.decode(frame)


class Choices(unittest.TestCase):
    def test_addresses_and_lists_of_nodes_are_read(self):
        self.assertEqual(parse_nodes("a:1,[::1]:2..4,,b:5"), [Address("a", 1), Address("::1", 2), Address("::1", 3),
                                                             Address("::1", 4), Address("b", 5)])
        self.assertEqual(parse_nodes(["a:1", "b:2"]), [Address("a", 1), Address("b", 2)])
        self.assertEqual(str(parse_address("[::1]:5000")), "[::1]:5000")

    def test_invalid_addresses_and_options_are_refused(self):
        for bad in ("", ",", "a", "a:0", "a:65536", ":1", "a b:1", "a:1..", "a:5..4", "a:1..100", "tcp://a:1",
                    "a:\u0661"):
            with self.subTest(bad), self.assertRaises(ValueError):
                parse_nodes(bad)
        for bad in ({"batch_messages": 0}, {"batch_messages": 65_536}, {"window_bytes": 0}, {"answer_timeout": 0},
                    {"window_messages": 1.5}, {"first_node": -1}):
            with self.subTest(bad), self.assertRaises(ValueError):
                Options(**bad)


if __name__ == "__main__":
    unittest.main()
