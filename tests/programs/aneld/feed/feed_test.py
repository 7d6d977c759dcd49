"""Readers of a feed receive every message once and in order, despite failures of the reader or the nodes."""

import asyncio
import contextlib
import random
import signal
import socket
import subprocess
import threading
import time
import unittest

import msgpack
import zmq

import anel
import anel.aio
from anel.messages import from_columns, from_rows
from tests.support.attackers import MIB, resident
from tests.support.load import Load, read_output
from tests.support.process import (ANELD, BINARIES, FAST_FAILOVER, SEED, TIMEOUT, TIMEOUT_MS, Ring, check_memory, is_stopped,
                                   main, push_text, wait_until)
from tests.support.readers import ANEL, ReaderProcess
from tests.support.reading import FORMATS, SingleNodeRing
from tests.support.zmtp import MORE, Raw, frame

START = ":0:"  # the cursor before the first message of any ledger


def ask_feed(ring, *fields, kind="read"):
    """Sends one request over a REQ socket, and returns the response."""
    with ring.context.socket(zmq.REQ) as reader:
        reader.linger = 0
        reader.connect(ring.feed(0))
        reader.send(msgpack.packb([1, kind, *fields]))
        if not reader.poll(TIMEOUT_MS):
            raise AssertionError("the feed does not answer")
        return msgpack.unpackb(reader.recv())


class Reader(threading.Thread):
    """The Python reader; `use`: one of the two kinds."""

    def __init__(self, ring, use):
        super().__init__(daemon=True)
        self.nodes = [ring.feed(1), ring.feed(0)]
        self.use = use
        self.payloads = []
        self.ending = False
        self.error = None

    def run(self):
        try:
            self.use(self)
        except BaseException as error:  # shown by whoever waits for this thread
            self.error = error

    def threads(self):
        with anel.Reader(self.nodes) as reader:
            while not self.ending:
                if message := reader.read(timeout=0.2):
                    self.payloads.append(message.payload)

    def asynchronous(self):
        async def read():
            async with anel.aio.Reader(self.nodes) as reader:
                while not self.ending:
                    try:
                        async with asyncio.timeout(0.05):  # so short that it often gives up in the middle
                            self.payloads.append((await reader.read()).payload)
                    except TimeoutError:
                        pass
        asyncio.run(read())


class Feeds(unittest.TestCase):
    def test_readers_get_every_byte_once_through_kills_and_pauses(self):
        with Ring(BINARIES, 3, settings=FAST_FAILOVER, feeds=True) as ring, Load(ring) as load:
            ring.wait_healthy()
            everywhere = [ring.feed(node) for node in range(3)]
            with ReaderProcess(ring, "sleeper", ANEL, "watch", ring.feed(2), "--from", "start") as sleeper, \
                    ReaderProcess(ring, "follower", ANEL, "watch", *everywhere, "--from", "start") as follower, \
                    ReaderProcess(ring, "stubborn", ANEL, "watch", ring.feed(0), "--from", "start") as stubborn:
                readers = [Reader(ring, Reader.threads), Reader(ring, Reader.asynchronous)]
                for reader in readers:
                    reader.start()
                load.start_everywhere([0, 1, 2], batch=20, filler=400)
                load.wait_acks(100)
                wait_until(lambda: sleeper.bytes, "the sleeper has read something")
                sleeper.process.send_signal(signal.SIGSTOP)
                wait_until(lambda: is_stopped(sleeper), "it sleeps")
                slept_at = len(sleeper.bytes)
                ring.nodes[0].kill()
                load.wait_acks(100)
                wait_until(lambda: len(follower.bytes) > slept_at, "the follower has gone to another node")
                ring.nodes[0].start()
                ring.wait_healthy()
                ring.nodes[1].pause()
                load.wait_acks(100)
                ring.nodes[1].resume()
                ring.wait_healthy()
                self.assertEqual(len(sleeper.bytes), slept_at)
                sleeper.process.send_signal(signal.SIGCONT)
                load.finish()
                output = read_output(ring)
                self.assertGreater(len(output), 200_000)
                for watch in (sleeper, follower, stubborn):
                    wait_until(lambda watch=watch: len(watch.bytes) >= len(output), f"{watch.path} has all")
                    self.assertTrue(watch.bytes == output, watch.path)
                messages = ring.output().messages
                for reader in readers:
                    wait_until(lambda reader=reader: reader.error or len(reader.payloads) >= len(messages),
                               "Python too")
                    reader.ending = True
                    reader.join(TIMEOUT)
                    self.assertIsNone(reader.error)
                    self.assertTrue(reader.payloads == messages)

    def test_a_reader_killed_mid_round_resumes_at_the_next_message(self):
        def by_threads(nodes, start):
            with anel.Reader(nodes, start=start) as reader:
                return reader.read(TIMEOUT)

        async def by_asyncio(nodes, start):
            async with anel.aio.Reader(nodes, start=start) as reader:
                return await reader.read(TIMEOUT)

        with Ring(BINARIES, 1, feeds=True) as ring:
            ring.wait_healthy()
            self.assertEqual(ring.anel("send", "one", "two", "three").returncode, 0)
            for read in (by_threads, lambda *arguments: asyncio.run(by_asyncio(*arguments))):
                start = "oldest"
                for payload in b"one", b"two", b"three":
                    message = read([ring.feed(0)], start)
                    self.assertEqual(message.payload, payload)
                    start = message.cursor

    def test_a_feed_cannot_use_the_client_port(self):
        with Ring(BINARIES, 1, feeds=True) as ring:
            taken = dict(ring.nodes[0].environment, ANEL_FEED_PORT=ring.nodes[0].environment["PORT"])
            done = subprocess.run([ANELD], env=taken, capture_output=True, text=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn("feed_port", done.stderr)

    def test_attackers_and_greedy_readers_do_not_affect_other_readers(self):
        dice = random.Random(SEED)
        with Ring(BINARIES, 1, feeds=True) as ring:
            ring.wait_healthy()
            for number in range(20):
                push_text(ring, 0, "x" * 50_000 + str(number))
            port = int(ring.feed(0).rsplit(":", 1)[1])
            for _ in range(50):
                try:
                    with socket.create_connection(("127.0.0.1", port), timeout=1) as stranger:
                        stranger.sendall(dice.randbytes(dice.randrange(1, 2000)))
                except OSError:
                    pass  # the node may cut us off at any byte
            good = msgpack.packb([1, "read", START, 1000])
            with ring.context.socket(zmq.DEALER) as stranger:
                stranger.linger = 0
                stranger.sndtimeo = TIMEOUT_MS
                stranger.connect(ring.feed(0))
                for bad in [good[:length] for length in range(1, len(good))] + [b"\x93" + b"x" * 1000]:
                    stranger.send(bad)
                    self.assertTrue(stranger.poll(20_000), bad)
                    self.assertRegex(stranger.recv(), b"reject.malformed" if b"read" in bad else b"^ERR malformed")
                for _ in range(100):
                    stranger.send_multipart([b"x"] * dice.randrange(3, 20))
                stranger.send(b"\x93" + b"x" * 100_000)  # far more than a request may have: cut off
            greedy = []
            for _ in range(20):
                reader = ring.context.socket(zmq.DEALER)
                greedy.append(reader)
                reader.linger = 0
                reader.rcvhwm = 1
                reader.setsockopt(zmq.RCVBUF, 4096)
                reader.connect(ring.feed(0))
                for _ in range(200):
                    reader.send(msgpack.packb([1, "read", START, 2**63]))
            with anel.Reader([ring.feed(0)]) as modest:
                self.assertTrue([modest.read(TIMEOUT).payload for _ in range(20)] == ring.output().messages)
            check_memory("MiB beside readers that ask and do not read", resident(ring.nodes[0]) / MIB, 300)
            for reader in greedy:
                reader.close()
            push_text(ring, 0, "still here")

    def test_stalled_readers_from_one_address_cannot_block_other_readers(self):
        with Ring(BINARIES, 1, settings={"ANEL_ALLOW_ANONYMOUS": "on"}, feeds=True) as ring, contextlib.ExitStack() as sockets:
            ring.wait_healthy()
            for _ in range(30):
                push_text(ring, 0, "x" * 10_000)
            port = int(ring.feed(0).rsplit(":", 1)[1])
            request = msgpack.packb([1, "read", START, 2**63])

            def answer_to(address):
                with Raw(port, address=address) as reader:
                    reader.read_greeting()
                    reader.send(request)
                    return msgpack.unpackb(reader.read_frame())

            def one_of_the_crowd():
                reader = sockets.enter_context(Raw(port, receive_buffer=4096, address="127.0.0.9"))
                reader.read_greeting()
                return reader
            crowd = [one_of_the_crowd() for _ in range(150)]

            def crowd_has_all_it_can_get():
                for place, reader in enumerate(crowd):
                    try:
                        for number in range(6):  # each envelope counts as another reader
                            reader.socket.sendall(frame(bytes([number]), MORE) + frame(b"", MORE) + frame(request))
                    except ConnectionError:  # the node closes a connection that reads nothing for 20 s
                        reader.socket.close()
                        crowd[place] = one_of_the_crowd()
                return answer_to("127.0.0.9")[1:3] == ["reject", "too_many_readers"]
            wait_until(crowd_has_all_it_can_get, "the crowd's address is sent to another node")
            self.assertEqual(answer_to("127.0.0.1")[1], "batch")

    def test_columns_have_the_same_messages_as_rows(self):
        for output_format in FORMATS:
            with self.subTest(output_format), SingleNodeRing(output_format) as ring:
                ring.write([b'{"a": "\\u00e9"}', b"\xff\n", b""])
                ring.write([b"alone"], "jos\u00e9")
                rows = ask_feed(ring, START, 10_000, kind="fetch")
                columns = ask_feed(ring, START, 10_000, 1, kind="fetch")
                self.assertEqual(columns[:4], [1, "columns", rows[2], 4])
                self.assertEqual(from_columns(columns[4], 4), from_rows(rows[4]))
                self.assertEqual(ask_feed(ring, START, 10_000, 0, kind="fetch"), rows)
                self.assertEqual(ask_feed(ring, START, 0, 1, kind="fetch")[4], [[]] * 9)
                self.assertEqual(ask_feed(ring, START, 10_000, "yes", kind="fetch")[1:3], ["reject", "malformed"])

    def test_idle_readers_receive_heartbeats(self):
        with Ring(BINARIES, 1, feeds=True) as ring:
            ring.wait_healthy()
            push_text(ring, 0, "one")
            cursor = ask_feed(ring, ":1:", 0)[2]
            started = time.monotonic()
            self.assertEqual(ask_feed(ring, cursor, 1000), [1, "batch", cursor, 1, []])
            self.assertGreater(time.monotonic() - started, 0.5)


if __name__ == "__main__":
    main()
