"""Unit tests for the Python package's reader logic, frame encoding and options."""

import unittest

import msgpack

from anel import Options, Unreadable, wire
from anel.events import OpenLink
from anel.options import Address, parse_address, parse_nodes
from anel.tailer import EMPTY_ANSWERS_MAX, TIMEOUT_MIN, UNREACHABLE_AFTER, Tailer

LEDGER, HASH = "1" * 16, "2" * 16


def extent(oldest):
    return "bounds", LEDGER, "classic", oldest, 9, 1, 9, 0, 0


def batch(last, *sequences, ledger=LEDGER, end=9):
    rows = [[one, 7, msgpack.Timestamp(1), 0, b"tea", f"{ledger}:{one}:{HASH}", None, None, None] for one in sequences]
    return "messages", f"{ledger}:{last}:{HASH}", end, rows


def columns(last, counts, payloads):
    """Each round has its count as its number."""
    blank = [None] * len(payloads)
    return "columns", f"{LEDGER}:{last}:{HASH}", 9, [payloads, [0] * len(payloads), blank, blank, blank, blank, counts, counts,
                                                     [msgpack.Timestamp(count) for count in counts]]


class Reading(unittest.TestCase):
    """What a reader makes of answers that real nodes give only in a race, or never. reader_test.py has the others."""

    now = 0

    def begin(self, start=f"{LEDGER}:4:{HASH}", feeds="a:1"):
        self.tailer = Tailer(parse_nodes(feeds), start)
        self.answer(*extent(5))
        self.answer(*batch(4))

    def ask(self):
        """Lets the reader connect, if it has to. Returns the Send of its question."""
        self.now += 1
        self.tailer.tick(self.now)
        if isinstance(opened := self.tailer.actions[-1], OpenLink):
            self.tailer.answered(opened.link, b"", self.now)
            self.tailer.tick(self.now)
        return self.tailer.actions[-1]

    def answer(self, *fields):
        """Returns the question that this answers."""
        asked = self.ask()
        self.tailer.answered(asked.link, msgpack.packb([1, *fields]), self.now)
        return msgpack.unpackb(asked.frame)[1:]

    def test_the_reader_ignores_new_fields_but_rejects_a_newer_format(self):
        for start in f"{LEDGER}:4:{HASH}", "oldest":
            self.tailer = Tailer(parse_nodes("a:1"), start)
            self.assertEqual(self.answer("bounds", LEDGER, "parquet", *extent(5)[3:])[0], "find")
            self.assertIn("newer than this reader", self.tailer.error_text)
        self.answer(*extent(5), {1: 2}, {(1, 2): None})
        self.answer(*batch(4), 0, {"x": None})
        self.answer(*batch(5, 5), 0, {"x": None})
        self.assertEqual(self.tailer.position.next().sequence, 5)
        with self.assertRaisesRegex(Unreadable, "gone"):
            self.answer("reject", "removed", "gone", 8, {"x": None})

    def test_a_reply_that_does_not_continue_from_the_cursor_is_rejected(self):
        for bad in (batch(6, 6), batch(4, 4), batch(6, 5), batch(5),
                    batch(7, 5, 7), batch(5, 5, ledger=HASH), batch(6, 6, 5),
                    (*batch(5)[:3], [[5]]), extent(1), ("news",),
                    columns(6, [1], [b"a"]), columns(5, [2], [b"a"]), columns(6, [1], [b"a", b"b"]), columns(5, [2**62], [b"a"]),
                    (*columns(5, [1], [b"a"])[:3], [[b"a"]]), (*columns(5, [1], [b"a"])[:3], [1] * 9)):
            with self.subTest(bad):
                self.begin()
                self.answer(*bad)
                self.assertIsNone(self.tailer.position.next())
                self.assertIn("invalid feed response", self.tailer.error_text)
                self.assertEqual(self.answer(*batch(4))[1], f"{LEDGER}:4:{HASH}")

    def test_columns_give_each_message_its_sequence_and_its_round(self):
        self.begin()
        self.answer(*columns(7, [2, 1], [b"a", b"b", b"c"]))
        self.assertEqual([(one.sequence, one.round, one.time.timestamp(), one.payload) for one in self.tailer.position.received],
                         [(5, 2, 2, b"a"), (6, 2, 2, b"b"), (7, 1, 1, b"c")])

    def test_the_reader_prefetches_the_next_batch_once(self):
        self.begin()
        link = self.ask().link
        for sequence in 5, 6, 7:
            cursor = f"{LEDGER}:{sequence}:{HASH}"
            frame = msgpack.packb([1, "messages", cursor, 7, [[sequence, 7, None, 0, b"tea", cursor, None, None, None]]])
            self.tailer.actions.clear()
            self.tailer.read_ahead(link, frame, self.now)
            self.assertEqual(len(self.tailer.actions), int(sequence < 7))
            self.assertTrue(self.tailer.answered(link, frame, self.now))
            self.assertEqual(self.tailer.position.next().sequence, sequence)
            self.now += 100
            if sequence != 5:  # otherwise the response is already waiting
                self.tailer.tick(self.now)
            self.assertEqual([msgpack.unpackb(one.frame)[1:3] for one in self.tailer.actions], [["fetch", cursor]])

    def test_a_reader_skips_removed_files_only_before_its_first_message(self):
        self.begin("oldest")
        self.answer("reject", "removed", "gone", 8)
        self.answer(*extent(8))
        self.assertEqual(self.answer(*batch(8, 8))[1], f"{LEDGER}:7:")
        with self.assertRaisesRegex(Unreadable, "removed"):
            self.answer("reject", "removed", "gone", 10)

    def test_a_reader_reports_a_gap_between_two_retained_files(self):
        self.begin("oldest")
        self.answer("reject", "removed", "a hole", 8)
        with self.assertRaisesRegex(Unreadable, "a hole"):
            self.answer(*extent(5))

    def test_an_error_is_final_only_when_no_other_node_can_help(self):
        self.begin(feeds="a:1,b:1")
        self.answer("reject", "removed", "not at a", 8)
        self.answer(*batch(5, 5))
        self.assertEqual((self.tailer.position.next().sequence, self.tailer.address.host), (5, "b"))
        self.answer("reject", "damaged", "not at b", 8)
        with self.assertRaisesRegex(Unreadable, "not at b"):
            self.answer("reject", "shutting_down", "bye", 0)

    def test_a_reader_leaves_a_node_that_is_behind_its_cursor(self):
        self.begin(feeds="a:1,b:1")
        self.answer(*batch(4, end=4))
        self.assertEqual(self.tailer.address.host, "a")
        self.answer(*batch(4, end=3))
        self.assertEqual((self.tailer.address.host, self.tailer.error_text), ("b", ""))

    def test_a_reader_leaves_a_node_that_has_had_no_new_messages_for_a_long_time(self):
        self.begin(feeds="a:1,b:1")
        self.answer(*batch(5, 5, end=5))
        for _ in range(EMPTY_ANSWERS_MAX):
            self.assertEqual(self.tailer.address.host, "a")
            self.answer(*batch(5, end=5))
        self.assertEqual((self.tailer.address.host, self.tailer.error_text), ("b", ""))

    def test_a_reader_reports_an_outage_but_still_accepts_a_late_reply(self):
        self.begin(feeds="a:1,b:1")
        asked = self.ask()
        self.now += TIMEOUT_MIN
        self.tailer.tick(self.now)
        self.tailer.opened(self.tailer.actions[-1].link, self.now)
        self.tailer.tick(self.now + UNREACHABLE_AFTER - 0.1)
        self.assertEqual(self.tailer.error_text, "")
        self.tailer.tick(self.now + UNREACHABLE_AFTER)
        self.assertIn("b:1: no response", self.tailer.error_text)
        self.tailer.answered(asked.link, msgpack.packb([1, *batch(5, 5)]), 100)
        self.assertEqual((self.tailer.position.next().sequence, self.tailer.error_text), (5, ""))

    def test_the_timeout_doubles_when_a_reply_arrives_after_a_reconnect(self):
        self.begin()
        self.ask()
        self.now += TIMEOUT_MIN
        asked = self.ask()
        self.tailer.tick(self.now + 2 * TIMEOUT_MIN - 0.1)
        self.assertIs(self.tailer.actions[-1], asked)

    def test_an_invalid_start_position_is_refused(self):
        for start, error in (0, ValueError), (2**63, ValueError), (1.5, TypeError), (None, TypeError):
            with self.subTest(start), self.assertRaises(error):
                Tailer(parse_nodes("a:1"), start)


class Wire(unittest.TestCase):
    def test_the_documented_example_frames_are_parsed(self):
        self.assertEqual(wire.hello("tea", 0x1122334455667788, 0),
                         bytes.fromhex("9501a568656c6c6fa3746561cf112233445566778800"))
        self.assertEqual(wire.hello("tea", 0x1122334455667788, 2, 16),
                         bytes.fromhex("9601a568656c6c6fa3746561cf11223344556677880210"))
        welcome = bytes.fromhex("9601a777656c636f6d65a3746561000284b16d61785f6d6573736167655f6279746573ce00100000"
                                "af6d61785f62617463685f6279746573ce00400000ac77696e646f775f6279746573ce00800000"
                                "ad73657373696f6e5f65706f636810")
        self.assertEqual(wire.decode(welcome), wire.Welcome("tea", 0, 2, wire.Limits(), 16))

    def test_a_push_is_valid_msgpack(self):
        messages = [wire.message(-5, b""), wire.message(2**63 - 1, b"\xff" * 300)]
        self.assertEqual(msgpack.unpackb(wire.push("tea", 7, 2**40, messages)),
                         [1, "push", "tea", 7, 2**40, [[-5, b""], [2**63 - 1, b"\xff" * 300]]])
        self.assertEqual(len(messages[1]), 300 + wire.MESSAGE_OVERHEAD)
        self.assertLessEqual(len(wire.push("x" * 64, 2**64 - 1, 2**64 - 1, [])), wire.PUSH_OVERHEAD)

    def test_fields_appended_by_a_newer_node_are_ignored(self):
        for known in (["ack", "tea", 2, 9, 1, [8, 2], HASH, ""], ["welcome", "tea", 0, 2, {"session_epoch": 1}],
                      ["busy", "tea", 1, 5], ["reject", "tea", 1, "gap", "why"], ["bye", "tea"], ["nodes", 1, ["a:1"]]):
            with self.subTest(known):
                self.assertEqual(wire.decode(msgpack.packb([1, *known, 7, {"x": [None]}, {1: 2}])),
                                 wire.decode(msgpack.packb([1, *known])))

    def test_malformed_replies_are_distinguished_from_unknown_kinds(self):
        self.assertEqual(wire.decode(msgpack.packb([1, "news", {"a": 1.5}])), wire.Other("news"))
        self.assertEqual(wire.decode(msgpack.packb([1, "reject", b"\xff".decode(errors="surrogateescape"), 0, "x", ""],
                                                   unicode_errors="surrogateescape")).client_id, "\udcff")
        for bad in ([1, "ack", "tea", 1, 2], [1, "ack", "tea", -1, 1, 1, [], ""], [1, "ack", 5, 1, 1, 1, [], ""],
                    [2, "news"], 5, [],
                    *([1, "ack", "tea", 2, 9, 1, runs, ""] for runs in ([9], [9, 0], [7, 3], ["9", 1], 9)),
                    [1], [1, "welcome", "tea", 0, 2, {"window_bytes": "all"}],
                    [1, "welcome", "tea", 0, 2, {"session_epoch": -1}], [True, "bye", "tea"], {"a": 1}):
            with self.subTest(bad), self.assertRaises(wire.Unreadable):
                wire.decode(msgpack.packb(bad))
        for frame in (b"", b"\xc1", b"\x92\x01", msgpack.packb([1, "bye", "tea"]) + b"\0"):
            with self.subTest(frame), self.assertRaises(wire.Unreadable):
                wire.decode(frame)


class Arguments(unittest.TestCase):
    def test_addresses_and_node_lists_are_parsed(self):
        self.assertEqual(parse_nodes("a:1,[::1]:2..4,,b:5"), [Address("a", 1), Address("::1", 2), Address("::1", 3),
                                                             Address("::1", 4), Address("b", 5)])
        self.assertEqual(parse_nodes(["a:1", "tcp://b:2"]), [Address("a", 1), Address("b", 2)])
        self.assertEqual(str(parse_address("[::1]:5000")), "[::1]:5000")

    def test_invalid_addresses_and_options_are_refused(self):
        for bad in ("", ",", "a", "a:0", "a:65536", ":1", "a b:1", "a:1..", "a:5..4", "a:1..100", "udp://a:1",
                    "a:\u0661"):
            with self.subTest(bad), self.assertRaises(ValueError):
                parse_nodes(bad)
        for bad in ({"batch_messages": 0}, {"batch_messages": 65_536}, {"window_bytes": 0}, {"answer_timeout": 0},
                    {"window_messages": 1.5}, {"first_node": -1}):
            with self.subTest(bad), self.assertRaises(ValueError):
                Options(**bad)


if __name__ == "__main__":
    unittest.main()
