"""Tests the C++, threaded Python and asyncio readers against the feeds of real rings."""

import asyncio
import contextlib
import os
import random
import re
import shutil
import sqlite3
import subprocess
import sys
import unittest
from datetime import datetime, timezone

import msgpack
import zmq

from tests.support.harness import BINARIES, REPOSITORY, SEED, TIMEOUT, wait_until
from tests.support.library_readers import MICROSECOND, READERS, anel
from tests.support.ports import free_ports
from tests.support.reading import remove_on_purpose
from tests.support.ring import FAST_FAILOVER, Dealer, Ring

PACKAGE = REPOSITORY / "client" / "python"
EXAMPLE = REPOSITORY / "client" / "example"
WITH_PACKAGE = dict(os.environ, PYTHONPATH=str(PACKAGE))


class WithARing(unittest.TestCase):
    def start(self, nodes=1, **settings):
        self.ring = Ring(BINARIES, nodes, settings=settings, feeds=True, http=True)
        self.feeds = ",".join(f"127.0.0.1:{self.ring.feed_port(node)}" for node in range(nodes))
        self.enterContext(self.ring).wait_healthy()

    def push(self, *payloads):
        """Makes them durable, in later rounds than all before. Returns the sequence of each."""
        patient = anel.Options(answer_timeout=TIMEOUT)  # a message that is sent again may not learn its sequence
        with anel.Client(self.ring.addresses(), options=patient) as client:
            futures = [client.push(payload) for payload in payloads]
            client.flush(TIMEOUT)
        return [future.result().sequence for future in futures]

    def push_files(self, *payloads):
        """Each payload gets a rotated file of its own."""
        for payload in payloads:
            self.push(payload)
            done = self.ring.anel("rotate")
            self.assertEqual(done.returncode, 0, done.stderr)

    def file(self, number):
        return os.path.join(self.ring.data, f"output.{number:06}.txt")

    def readers(self, **options):
        """One reader of each kind."""
        return [self.enterContext(contextlib.closing(kind(self.feeds, **options))) for kind in READERS]

    def expect(self, readers, *payloads):
        """These are the next messages of each reader, and all fields are the same for all. Returns the messages."""
        first = None
        for reader in readers:
            messages = [reader.read(TIMEOUT) for _ in payloads]
            first = first or messages
            for message, payload, same in zip(messages, payloads, first):
                self.assertEqual(message and message.payload, payload, f"{reader}, ANEL_SEED={SEED}")
                self.assertEqual(message, same, reader)
        return first

    def expect_error(self, readers, code, text, resume):
        """Each reader raises this, and stays where it is."""
        for reader in readers * 2:
            with self.assertRaisesRegex(anel.Unreadable, text, msg=reader) as raised:
                reader.read(TIMEOUT)
            self.assertEqual((raised.exception.code, raised.exception.resume), (code, resume), reader)

    def let_them_start(self, readers):
        """Returns when each reader has found its start, and waits at node 0 for a message."""
        def all_wait():
            self.assertEqual([reader.read(0.01) for reader in readers], [None] * len(readers))
            return self.ring.metrics()["anel_feed_waiting"] == len(readers)
        wait_until(all_wait, "all readers wait at the node")


class Payloads(WithARing):
    def come_back(self, output_format):
        self.start(ANEL_FORMAT=output_format)
        chance = random.Random(SEED)
        pieces = ["\\", '"', "\n", "\r", "\t", "\0", "\x7f", "\x85", "\u2028", "é", "☕", "𝄞", "x41", "u0041", "n"]
        payloads = [b"", b"{", b"#" * 56, b"\\", b'\\"', b'"}\n', b"a\nContainer 9 \nMensagem: b", b"\xed\xa0\x80",
                    *(bytes([byte]) for byte in range(256)),
                    *(chance.randbytes(chance.randrange(60)) for _ in range(300)),
                    *("".join(chance.choices(pieces, k=8)).encode() for _ in range(300)),
                    chance.randbytes(300_000), b"after a message that is larger than an answer"]
        sequences = self.push(*payloads)
        messages = self.expect(self.readers(), *payloads)
        self.assertEqual([one.sequence for one in messages], list(range(1, len(payloads) + 1)))
        self.assertEqual([one.sequence for one in messages], sequences)
        return messages

    def test_arbitrary_bytes_round_trip_in_the_classic_format(self):
        self.assertEqual({one[-3:] for one in self.come_back("classic")}, {(None, None, None)})

    def test_arbitrary_bytes_round_trip_in_the_jsonl_format(self):
        messages = self.come_back("jsonl")
        self.assertEqual([one.client_sequence for one in messages], [one.sequence for one in messages])

    def test_json_events_round_trip_unchanged(self):
        self.start(ANEL_FORMAT="jsonl")
        payloads = [b'{"a":"b"}', b'"', b'""}', rb'{"a":"\"b\\"}', '{\n"é":"\u2028"}'.encode(), b"plain", b'"\\']
        self.push(*payloads)
        self.expect(self.readers(), *payloads)

    def test_a_client_id_with_invalid_utf8_round_trips(self):
        self.start(ANEL_FORMAT="jsonl")
        with zmq.Context() as context, context.socket(zmq.REQ) as socket:
            socket.linger, socket.rcvtimeo = 0, int(1000 * TIMEOUT)
            socket.connect(f"tcp://{self.ring.addresses()}")
            for request in ["hello", "t\udce9a", 7, 0], ["push", "t\udce9a", 7, 1, [[0, b"tea"]]]:
                socket.send(msgpack.packb([1, *request], unicode_errors="surrogateescape"))
                socket.recv()
        with anel.Reader(self.feeds) as reader:
            self.assertEqual(self.expect([reader], b"tea")[0].client_id, "t\udce9a")

    def test_a_jsonl_message_includes_its_sender_node_round_and_time(self):
        self.start(2, ANEL_FORMAT="jsonl")
        name = 'a "té\\a'
        before = datetime.now(timezone.utc)
        with Dealer(self.ring, 1, name, 7) as client:
            client.hello()
            client.push(1, [[-5, "tea"]])
            number = client.receive_ack(1)[4]
        [message] = self.expect(self.readers(), b"tea")
        self.assertEqual(message, (1, number, message.time, 1, b"tea", message.cursor, name, 1, -5))
        self.assertTrue(before <= message.time <= datetime.now(timezone.utc), message)


class Starts(WithARing):
    def test_a_reader_can_start_at_a_sequence_a_time_or_a_cursor(self):
        for output_format in "classic", "jsonl":
            self.start(ANEL_FORMAT=output_format)
            self.push_files(b"a")
            self.push(b"b", b"c", b"d")
            self.push(b"e")
            payloads = [b"a", b"b", b"c", b"d", b"e"]
            a, b, c, d, e = self.expect(self.readers(), *payloads)
            for start, first in ((1, a), (3, c), (5, e), (a.cursor, b), (c.cursor, d), (b.time, b),
                                 (d.time + MICROSECOND, e), (datetime(1960, 1, 1, tzinfo=timezone.utc), a)):
                with self.subTest(format=output_format, start=start):
                    self.assertEqual(self.expect(self.readers(start=start), *payloads[first.sequence - 1:])[0], first)

    def test_a_reader_that_starts_beyond_the_last_message_waits(self):
        self.start()
        self.push(b"old")
        from_end, from_later = self.readers(start="end"), self.readers(start=3)
        self.let_them_start(from_end + from_later)
        self.push(b"new")
        self.push(b"later")
        self.expect(from_end, b"new", b"later")
        self.expect(from_later, b"later")

    def test_a_reader_starting_at_a_future_time_skips_earlier_messages(self):
        self.start()
        readers = self.readers(start=datetime(2200, 1, 1, tzinfo=timezone.utc))
        self.let_them_start(readers)
        self.push(b"too early")
        wait_until(lambda: self.assertEqual([reader.read(0) for reader in readers], [None] * 3)
                   or self.ring.metrics()["anel_feed_answers_total"] >= 3, "each reader was sent the message")
        self.let_them_start(readers)

    def test_an_invalid_cursor_is_refused_immediately(self):
        for kind in READERS:
            for text in "", "start", "1:2:3", ":-1:", "::":
                with self.subTest(kind=kind, text=text), self.assertRaisesRegex(ValueError, "is not a valid message cursor"):
                    kind("127.0.0.1:1", start=text)


class Errors(WithARing):
    def test_a_read_that_times_out_loses_no_message(self):
        self.start()
        readers = self.readers()
        self.let_them_start(readers)
        self.push(b"a", b"b")
        for reader in readers:
            self.assertEqual(wait_until(lambda: reader.read(0), "a read that never waits gets it").payload, b"a")
            self.assertEqual((reader.read(TIMEOUT).payload, reader.read(0.05), reader.last_error), (b"b", None, None))

    def test_a_reader_reports_an_outage_and_then_resumes(self):
        self.start()
        self.push(b"before")
        readers = self.readers()
        self.expect(readers, b"before")
        self.ring.nodes[0].kill()
        for reader in readers:
            wait_until(lambda: self.assertIsNone(reader.read(0.05)) or reader.last_error, "the reader has an error")
            self.assertIn("no node is responding", str(reader.last_error))
        self.ring.nodes[0].start()
        self.ring.wait_healthy()
        self.push(b"after")
        self.expect(readers, b"after")
        self.assertEqual([reader.last_error for reader in readers], [None] * 3)

    def test_a_reader_keeps_its_position_when_its_node_is_killed_or_frozen(self):
        self.start(3, **FAST_FAILOVER)
        payloads = [b"%d " % number + b"x" * 10_000 for number in range(90)]  # several answers, cut within rounds
        self.push(*payloads)
        readers = self.readers()
        self.expect(readers, *payloads[:10])
        self.ring.nodes[0].kill()
        self.expect(readers, *payloads[10:40])
        self.ring.nodes[1].pause()
        self.expect(readers, *payloads[40:])

    def test_a_reader_skips_addresses_that_have_no_feed(self):
        self.start()
        self.push(b"tea")
        self.feeds = f"127.0.0.1:{free_ports(1)[0]},{self.ring.addresses()},{self.feeds}"
        self.expect(self.readers(), b"tea")

    def test_a_reader_connected_to_a_client_port_gets_an_error(self):
        self.start()
        self.feeds = self.ring.addresses()
        for reader in self.readers():
            wait_until(lambda: reader.read(0.05) or "this is a client port" in str(reader.last_error), f"{reader} is told")

    def test_a_client_connected_to_a_feed_port_gets_an_error(self):
        self.start()
        with anel.Client(self.feeds) as client:
            client.push("tea")
            wait_until(lambda: "this is a feed port" in str(client.last_error), "Python is told")
            self.assertRaisesRegex(anel.Closed, "this is a feed port", client.close, timeout=0)
        command = [f"{BINARIES}/anel", "send", "--nodes", self.feeds, "--timeout", "1", "tea"]
        wait_until(lambda: b"this is a feed port" in subprocess.run(command, capture_output=True, check=False).stderr,
                   "anel send is told")

    def test_a_reader_reports_a_removed_file_until_the_file_is_restored(self):
        self.start(2)
        self.push_files(b"a", b"b", b"c")
        away = shutil.move(self.file(2), self.ring.folder)
        readers = self.readers()
        self.expect(readers, b"a")
        self.expect_error(readers, "removed", "sequence 2 cannot be read: output.000002.txt", 3)
        self.expect(self.readers(start=3), b"c")
        shutil.move(away, self.file(2))
        self.expect(readers, b"b", b"c")

    def test_a_removed_file_is_an_error_only_for_readers_that_need_it(self):
        self.start()
        self.push_files(b"a", b"b", b"c")
        a, _, _ = self.expect(self.readers(), b"a", b"b", b"c")
        remove_on_purpose(self.file(1))
        remove_on_purpose(self.file(2))
        self.expect(self.readers(), b"c")
        self.expect_error(self.readers(start=1) + self.readers(start=a.time), "removed", "sequences 1 to 2", 3)
        self.expect_error(self.readers(start=a.cursor), "removed", "sequence 2", 3)

    def test_a_new_reader_skips_an_oldest_file_that_has_just_been_removed(self):
        self.start()
        readers = self.readers()
        self.let_them_start(readers)
        wait_until(lambda: self.ring.metrics()["anel_feed_waiting"] == 0, "they were told that there is nothing")
        self.push_files(b"a", b"b")
        remove_on_purpose(self.file(1))
        for reader in readers:
            self.assertEqual(wait_until(lambda: reader.read(0), f"{reader} gets it without waiting").payload, b"b")

    def test_a_reader_reports_modified_text_instead_of_returning_it(self):
        self.start()
        self.push_files(b"a", b"five", b"c")
        self.assertEqual(self.ring.stop(), [0])
        self.ring.start()
        self.ring.wait_healthy()
        with open(self.file(2), "r+b") as file:
            file.seek(file.read().index(b"five"))
            file.write(b"nine")
        readers = self.readers()
        self.expect(readers, b"a")
        self.expect_error(readers, "damaged", "sequence 2 cannot be read", 3)

    def test_a_cursor_of_another_ring_is_refused(self):
        self.start()
        self.push(b"here")
        [message] = self.expect(self.readers(), b"here")
        self.start()
        self.push(b"there", b"and more")
        self.expect_error(self.readers(start=message.cursor), "other_ledger", "another ring", None)

    def test_a_cursor_with_a_mismatched_hash_is_refused(self):
        self.start()
        self.push(b"a")
        self.push(b"b")
        a, b = self.expect(self.readers(), b"a", b"b")
        foreign = a.cursor[:-16] + b.cursor[-16:]
        self.expect_error(self.readers(start=foreign), "other_history", "was restored", 1)


class InPython(WithARing):
    def test_a_cancelled_read_loses_no_message(self):
        async def body():
            async with anel.aio.Reader(self.feeds) as reader:
                with self.assertRaises(TimeoutError):
                    await asyncio.wait_for(reader.read(), 0.1)
                pushing = asyncio.create_task(asyncio.to_thread(self.push, b"a", b"b"))
                self.assertEqual([(await anext(aiter(reader))).payload for _ in "ab"], [b"a", b"b"])
                await pushing
        self.start()
        asyncio.run(body())

    def test_a_new_reader_continues_from_the_cursor_of_a_closed_reader(self):
        self.start()
        self.push(b"a")
        with anel.Reader(self.feeds) as reader:
            self.expect([reader], b"a")
            self.let_them_start([reader])
            reader.close()
            self.push(b"b")
            self.expect([reader], b"b")


class Pages(WithARing):
    PAGE = (REPOSITORY / "docs" / "guides" / "reading.md").read_text(encoding="utf-8")

    def test_the_short_example_readers_in_the_docs_print_a_message(self):
        self.start()
        self.push(b"tea")
        pages = self.PAGE + "".join((REPOSITORY / "docs" / name).read_text(encoding="utf-8")
                                    for name in ("guides/python.md", "reference/python.md"))
        blocks = [one for one in re.findall(r"^```python\n(.*?)^```", pages, re.M | re.S) if ":700" in one]
        self.assertEqual(len(blocks), 2)
        for block in blocks:
            code = re.sub(r'"127\.0\.0\.1:700.*?"', repr(self.feeds), block)
            with subprocess.Popen([sys.executable, "-uc", code], env=WITH_PACKAGE, stdout=subprocess.PIPE) as program:
                line = program.stdout.readline()
                program.kill()
            self.assertEqual(line, b"1 b'tea'\n", block)

    def test_the_documented_programs_match_the_tested_ones(self):
        consumer = (EXAMPLE / "consume.py").read_text(encoding="utf-8").split('"""\n\n', 1)[1]
        self.assertIn(f"```python\n{consumer}```", self.PAGE)

    def test_a_consumer_processes_each_message_once_despite_repeated_kills(self):
        self.start()
        file = os.path.join(self.ring.folder, "counts.db")
        database = self.enterContext(contextlib.closing(sqlite3.connect(file, timeout=TIMEOUT)))
        chance = random.Random(SEED)
        payloads = []

        def handled():
            has_table = database.execute("SELECT * FROM sqlite_master WHERE name = 'counts'").fetchall()
            return database.execute("SELECT count(*) FROM counts").fetchone()[0] if has_table else 0

        def kill_consumer_after(count):
            """It works on while this test checks, so the kill meets it at any point of its loop."""
            with subprocess.Popen([sys.executable, EXAMPLE / "consume.py", self.feeds, file], env=WITH_PACKAGE) as one:
                try:
                    wait_until(lambda: self.assertIsNone(one.poll()) or handled() >= count, "it works", step=0.002)
                finally:
                    one.kill()

        for _ in range(25):
            more = [b"message %d" % number for number in range(len(payloads), handled() + 500)]
            self.push(*more)
            payloads += more
            kill_consumer_after(handled() + chance.randrange(1, 50))
        kill_consumer_after(len(payloads))
        self.assertEqual(dict(database.execute("SELECT * FROM counts")), dict.fromkeys(payloads, 1))


if __name__ == "__main__":
    unittest.main()
