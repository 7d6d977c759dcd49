"""Readers without the volume: each gets the bytes of output.txt, once and all of them, whatever it and the nodes do."""

import asyncio
import contextlib
import os
import random
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest

import msgpack
import zmq

from common import (ANELD, IMPATIENT, PATIENCE, PATIENCE_MS, SEED, is_stopped, main, push_text, report_figure,
                    wait_until)
from parts.attackers import MIB, resident
from parts.load import Load, read_output
from parts.readers import ANEL, Program, RingWithFeeds
from parts.zmtp import MORE, Raw, frame

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "client", "python"))

import anel.feed  # noqa: E402


class FeedRing(RingWithFeeds):
    """Its feeds can be asked."""

    def ask(self, node, *fields):
        """One request over a REQ socket. @return the answer."""
        with self.context.socket(zmq.REQ) as reader:
            reader.linger = 0
            reader.connect(self.feed(node))
            reader.send(msgpack.packb([1, "read", *fields]))
            if not reader.poll(PATIENCE_MS):
                raise AssertionError(f"the feed of node {node} does not answer")
            return msgpack.unpackb(reader.recv())

    def wait_end(self, node, least):
        """Until the node's feed has so many durable bytes."""
        return wait_until(lambda: self.ask(node, "", 0, 0)[4] >= least, f"feed {node} has {least} bytes")


class Reader(threading.Thread):
    """The Python reader; `use`: one of the two kinds."""

    def __init__(self, ring, use):
        super().__init__(daemon=True)
        self.nodes = [ring.feed(1), ring.feed(0)]
        self.use = use
        self.data = bytearray()
        self.ending = False
        self.error = None

    def run(self):
        try:
            self.use(self)
        except BaseException as error:  # shown by whoever waits for this thread
            self.error = error

    def threads(self):
        with anel.feed.Feed(self.nodes, offset=0) as feed:
            while not self.ending:
                chunk = feed.read(timeout=0.2)
                self.data += chunk.data if chunk else b""

    def asynchronous(self):
        async def read():
            async with anel.feed.AsyncFeed(self.nodes, offset=0) as feed:
                while not self.ending:
                    try:
                        async with asyncio.timeout(0.05):  # so short that it often gives up in the middle
                            self.data += (await feed.read()).data
                    except TimeoutError:
                        pass
        asyncio.run(read())


class Feeds(unittest.TestCase):
    def test_readers_get_every_byte_once_through_kills_and_pauses(self):
        with FeedRing(3, settings=IMPATIENT) as ring, Load(ring) as load:
            ring.wait_healthy()
            everywhere = [ring.feed(node) for node in range(3)]
            with Program(ring, "sleeper", ANEL, "watch", ring.feed(2), "--from", "start") as sleeper, \
                    Program(ring, "follower", ANEL, "watch", *everywhere, "--from", "start") as follower, \
                    Program(ring, "stubborn", ANEL, "watch", ring.feed(0), "--from", "start") as stubborn:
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
                for reader in readers:
                    wait_until(lambda reader=reader: reader.error or len(reader.data) >= len(output), "Python too")
                    reader.ending = True
                    reader.join(PATIENCE)
                    self.assertIsNone(reader.error)
                    self.assertTrue(reader.data == output)

    def test_a_reader_that_dies_between_two_lines_goes_on_with_the_next_one(self):
        def by_threads(nodes, place):
            with anel.feed.Feed(nodes, offset=place[1], ledger=place[0]) as feed:
                for line in feed.lines():
                    return line, (feed.ledger, feed.offset)

        async def by_asyncio(nodes, place):
            async with anel.feed.AsyncFeed(nodes, offset=place[1], ledger=place[0]) as feed:
                async for line in feed.lines():
                    return line, (feed.ledger, feed.offset)

        with FeedRing(1) as ring:
            ring.wait_healthy()
            for number in range(3):
                push_text(ring, 0, f"message {number}")
            wanted = read_output(ring).splitlines()
            for read in (by_threads, lambda *arguments: asyncio.run(by_asyncio(*arguments))):
                place, lines = ("", 0), []
                while len(lines) < len(wanted):
                    line, place = read([ring.feed(0)], place)
                    lines.append(line)
                self.assertEqual(lines, wanted)

    def test_a_reader_begins_and_ends_at_the_round_or_offset_that_it_names(self):
        with FeedRing(1) as ring:
            ring.wait_healthy()
            for number in range(5):
                push_text(ring, 0, f"message {number}")
            output = read_output(ring)
            ring.wait_end(0, len(output))

            def watch(*arguments):
                done = ring.anel("watch", *arguments)
                self.assertEqual(done.returncode, 0, done.stderr)
                return done.stdout
            ledger, end, number = watch(ring.feed(0), "--position").split()
            self.assertEqual((int(end), int(number)), (len(output), ring.status(0)["durable_round"]))
            whole = output.decode()
            self.assertEqual(watch(ring.feed(0), "--from", "start", "--until-end"), whole)
            for rounds in ("1", "3", "99"):
                self.assertEqual(watch(ring.feed(0), "--from", rounds, "--until-end"),
                                 watch(ring.data, "--from", rounds, "--until-end"))
            self.assertEqual(watch(ring.feed(0), "--offset", "20", "--ledger", ledger, "--until-end"), whole[20:])
            self.assertEqual(watch(ring.data, "--offset", "20", "--until-end"), whole[20:])
            self.assertIn('"message":"message 4"', watch(ring.feed(0), "--from", "1", "--json", "--count", "1"))
            self.check_refusals(ring, ledger, len(output))
            feed = ring.feed(0)
            ring.stop()
            gone = ring.anel("watch", feed, "--until-end")
            self.assertEqual((gone.returncode, gone.stdout), (4, ""))
            self.assertIn("no node answers", gone.stderr)

    def check_refusals(self, ring, ledger, end):
        other = ring.anel("watch", ring.feed(0), "--ledger", "another", "--offset", "0")
        self.assertEqual(other.returncode, 1)
        self.assertIn("other_ledger", other.stderr)
        self.assertEqual(len(other.stderr.splitlines()), 1)
        with self.assertRaises(anel.feed.Refused) as refused, anel.feed.Feed([ring.feed(0)], ledger="x") as feed:
            feed.read()
        self.assertEqual(refused.exception.code, "other_ledger")
        self.assertEqual(ring.ask(0, ledger, end + 1, 10)[1:3], ["reject", "behind"])
        for wrong in (["--from", "soon"], [ring.data], ["tcp://nowhere"], ["--offset", "1", "--from", "2"]):
            usage = ring.anel("watch", ring.feed(0), *wrong)
            self.assertNotEqual(usage.returncode, 0, wrong)
            self.assertEqual(usage.stdout, "")
        taken = dict(ring.nodes[0].environment, ANEL_FEED_PORT=ring.nodes[0].environment["PORT"])
        done = subprocess.run([ANELD], env=taken, capture_output=True, text=True, timeout=20,
                              check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn("feed_port", done.stderr)

    def test_strangers_and_greedy_readers_cost_the_others_nothing(self):
        dice = random.Random(SEED)
        with FeedRing(1) as ring:
            ring.wait_healthy()
            for number in range(20):
                push_text(ring, 0, "x" * 50_000 + str(number))
            output = read_output(ring)
            ring.wait_end(0, len(output))
            port = int(ring.feed(0).rsplit(":", 1)[1])
            for _ in range(50):
                try:
                    with socket.create_connection(("127.0.0.1", port), timeout=1) as stranger:
                        stranger.sendall(dice.randbytes(dice.randrange(1, 2000)))
                except OSError:
                    pass  # the node may cut us off at any byte
            good = msgpack.packb([1, "read", "", 0, 1000])
            with ring.context.socket(zmq.DEALER) as stranger:
                stranger.linger = 0
                stranger.sndtimeo = PATIENCE_MS
                stranger.connect(ring.feed(0))
                for bad in [good[:length] for length in range(1, len(good))] + [b"\x93" + b"x" * 1000]:
                    stranger.send(bad)
                    self.assertTrue(stranger.poll(20_000), bad)
                    self.assertEqual(msgpack.unpackb(stranger.recv())[1:3], ["reject", "malformed"])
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
                    reader.send(msgpack.packb([1, "read", "", 0, 2**63]))
            with anel.feed.Feed([ring.feed(0)], offset=0) as feed:
                data = b""
                while len(data) < len(output):
                    data += feed.read(timeout=20).data
            self.assertTrue(data == output)
            report_figure("MiB beside readers that ask and do not read", resident(ring.nodes[0]) / MIB, 300)
            for reader in greedy:
                reader.close()
            push_text(ring, 0, "still here")

    def test_readers_of_one_address_that_do_not_read_leave_room_for_others(self):
        with FeedRing(1) as ring, contextlib.ExitStack() as sockets:
            ring.wait_healthy()
            for _ in range(30):
                push_text(ring, 0, "x" * 10_000)
            ring.wait_end(0, len(read_output(ring)))
            port = int(ring.feed(0).rsplit(":", 1)[1])
            request = msgpack.packb([1, "read", "", 0, 2**63])

            def answer_to(address):
                with Raw(port, address=address) as reader:
                    reader.read_greeting()
                    reader.send(request)
                    return msgpack.unpackb(reader.read_frame())
            crowd = [sockets.enter_context(Raw(port, receive_buffer=4096, address="127.0.0.9")) for _ in range(150)]
            for reader in crowd:
                reader.read_greeting()

            def crowd_has_all_it_can_get():
                for reader in crowd:
                    for number in range(6):  # each envelope counts as another reader
                        reader.socket.sendall(frame(bytes([number]), MORE) + frame(b"", MORE) + frame(request))
                return answer_to("127.0.0.9")[1:3] == ["reject", "too_many_readers"]
            wait_until(crowd_has_all_it_can_get, "the crowd's address is sent to another node")
            self.assertTrue(answer_to("127.0.0.1")[6])

    def test_idle_readers_hear_that_the_node_lives(self):
        with FeedRing(1) as ring:
            ring.wait_healthy()
            push_text(ring, 0, "one")
            end = len(read_output(ring))
            ring.wait_end(0, end)
            started = time.monotonic()
            self.assertEqual(ring.ask(0, "", end, 1000)[3:], [end, end, ring.status(0)["durable_round"], b""])
            self.assertGreater(time.monotonic() - started, 0.5)


class Watch(unittest.TestCase):
    """Where `anel watch` begins and ends, and what its exit code says."""

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="anel-watch-"))
        self.path = os.path.join(self.folder, "output.txt")

    def append(self, text):
        with open(self.path, "a", encoding="utf-8") as file:
            file.write(text)

    def watch(self, *arguments, stdout=subprocess.PIPE):
        done = subprocess.run([ANEL, "watch", *arguments], stdout=stdout, stderr=subprocess.PIPE, text=True, timeout=60,
                              check=False)
        return done.returncode, done.stdout, done.stderr

    def test_output_that_cannot_be_written_is_no_success(self):
        full = self.enterContext(open("/dev/full", "wb"))
        for lines in 1, 100_000:  # less and more than a buffer
            self.append("line\n" * lines)
            for more in ["--until-end"], [], ["--help"]:
                self.assertEqual(self.watch(self.path, "--from", "start", *more, stdout=full),
                                 (1, None, "anel: standard output cannot be written\n"))

    def test_a_signal_before_the_end_is_no_success(self):
        self.append("line\n" * 1_000_000)  # more than a pipe holds
        with subprocess.Popen([ANEL, "watch", self.path, "--from", "start", "--until-end"], stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE) as watch:
            watch.stdout.readline()
            watch.terminate()
            said = watch.communicate(timeout=60)[1]
            self.assertEqual(watch.returncode, 1)
            self.assertRegex(said, b"stopped before the end|cannot be written")  # the signal may end a write

    def test_an_offset_beyond_the_end_is_refused(self):
        self.append("one\n")
        self.assertEqual(self.watch(self.path, "--offset", "4", "--until-end"), (0, "", ""))
        self.assertEqual(self.watch(self.path, "--offset", "5", "--until-end"),
                         (2, "", f"anel watch: {self.path}: --offset 5 is beyond its 4 bytes\n"))

    def test_an_offset_holds_for_a_file_that_comes_later(self):
        screen, terminal = (self.enterContext(open(end, "rb")) for end in os.openpty())
        for self.path in self.path, self.path + ".copy":
            watch = self.enterContext(subprocess.Popen([ANEL, "watch", self.path, "--offset", "4"],
                                                       stdout=subprocess.PIPE, stderr=terminal))
            self.addCleanup(watch.kill)
            self.assertIn(b"waiting for", screen.readline())
            self.append("one\ntwo\n")
            self.assertEqual(watch.stdout.readline(), b"two\n")

    def test_the_last_rounds_of_jsonl_are_found(self):
        rounds = [f'{{"round":{number},"container":0,"message":"{"x" * size}"}}\n' * 2
                  for number, size in enumerate((1, 300_000, 100_000, 1))]
        self.append("".join(rounds) + '{"round":4,')
        for count in range(1, 6):
            shown = self.watch(self.path, "--from", str(count), "--until-end")
            self.assertTrue(shown == (0, "".join(rounds[-count:]), ""), count)

    def test_watch_stops_after_a_round_of_jsonl_that_no_other_follows(self):
        with FeedRing(1, settings={"ANEL_FORMAT": "jsonl"}) as ring:
            ring.wait_healthy()
            for number in range(3):
                push_text(ring, 0, f"message {number}")
            whole = read_output(ring).decode()
            self.assertTrue(whole.startswith("{"))
            self.append(whole)
            for where in ring.data, ring.feed(0), self.path:
                self.assertEqual(self.watch(where, "--from", "start", "--until", "3"), (0, whole, ""))


if __name__ == "__main__":
    main()
