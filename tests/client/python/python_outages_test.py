"""Tests the Python client and reader with long outages and slow networks, in simulated time. Real outages are covered by
tests/client/outages_test.py, and the session traces check the same rules for the C++ client."""

import heapq
import itertools
import math
import unittest

import msgpack

from anel import Options, wire
from anel.backlog import Settled
from anel.events import Accepted, CloseLink, Connected, OpenLink, Send, Tick
from anel.options import Address
from anel.session import Session
from anel.tailer import Tailer

BEGIN = 5  # of each outage, in seconds
LEDGER, HASH = "1" * 16, "2" * 16


class Network:
    """Nodes, and one program that uses them. A subclass supplies the program and the nodes' answers."""

    def __init__(self, nodes=3, round_trip=0.001, bytes_per_second=math.inf, ack_time=0.001):
        self.addresses = [Address(str(node), 1) for node in range(nodes)]
        self.round_trip, self.bytes_per_second, self.ack_time = round_trip, bytes_per_second, ack_time
        self.outages = []  # (nodes, begin, end, whether their packets are dropped rather than queued)
        self.now, self.events, self.order = 0.0, [], itertools.count()
        self.links, self.busy_until = {}, {}  # by link: its node, and when all that it has sent has arrived
        self.opened, self.served_at = 0, []

    def at(self, time, action):
        heapq.heappush(self.events, (time, next(self.order), action))

    def transmit(self, link, size, delay, deliver):
        """What is dropped is never retransmitted, and blocks its connection."""
        time = max(self.now, self.busy_until.get(link, 0)) + size / self.bytes_per_second
        for nodes, begin, end, drops in self.outages:
            if self.links[link] in nodes and begin <= time < end:
                time = math.inf if drops else end
        self.busy_until[link] = time
        self.at(time + delay, lambda: link in self.links and deliver())

    def perform(self, action):
        match action:
            case OpenLink(link, node):
                self.links[link] = int(node.host)
                self.opened += 1
                assert len(self.links) <= len(self.addresses) + 1
                if not any(drops and self.links[link] in nodes and begin <= self.now < end for nodes, begin, end, drops in self.outages):
                    self.at(self.now + self.round_trip, lambda: link in self.links and self.accepted(link))
                self.transmit(link, 0, 4.5 * self.round_trip, lambda: self.connected(link))
            case CloseLink(link):
                del self.links[link]
            case Send(link, frame):
                delay, answer = self.answer(*msgpack.unpackb(frame)[1:])
                self.transmit(link, len(frame), self.round_trip + delay, lambda: self.receive(link, answer))

    def run_until(self, end):
        while self.now < end:
            self.now = min(self.tick() + 1e-9, self.events[0][0] if self.events else end, end)
            while self.events and self.events[0][0] <= self.now:
                heapq.heappop(self.events)[2]()
        return self

    def wait_after(self, time):
        """Runs until 10 s after this time. @return how long the program had to wait from then on"""
        self.run_until(time + 10)
        return min((at - time for at in self.served_at if at > time), default=math.inf)


class Sending(Network):
    def __init__(self, seed, payload=b"x", **network):
        super().__init__(**network)
        self.session = Session("tea", lambda: 7919 * seed + 1, self.addresses, Options(first_node=seed))
        self.payload = payload
        self.push()

    def push(self):
        self.session.push([wire.message(1, self.payload)], [None])

    def tick(self):
        self.receive(0, Tick())
        return self.session.next_wakeup() or math.inf

    def accepted(self, link):
        self.receive(link, Accepted())

    def connected(self, link):
        self.receive(link, Connected())

    def receive(self, link, event):
        for action in self.session.step(event, self.now, link):
            self.perform(action)
            if isinstance(action, Settled):
                self.served_at.append(self.now)
                self.at(self.now + 0.2, self.push)

    def answer(self, kind, *fields):
        if kind == "nodes":
            return 0, wire.Nodes(5, [])
        if kind == "hello":
            return self.ack_time, wire.Welcome("tea", len(self.served_at), 0, wire.Limits(), 3)
        return self.ack_time, wire.Ack("tea", fields[2], fields[2], 9)


class Reading(Network):
    def __init__(self, seed, **network):
        super().__init__(**network)
        first = seed % len(self.addresses)
        self.tailer = Tailer(self.addresses[first:] + self.addresses[:first], 1)

    def perform_all(self):
        while self.tailer.actions:
            self.perform(self.tailer.actions.pop(0))

    def tick(self):
        due = self.now + self.tailer.tick(self.now)
        self.perform_all()
        return due

    def accepted(self, link):
        self.tailer.accepted(link)

    def connected(self, link):
        self.tailer.opened(link, self.now)
        self.perform_all()

    def receive(self, link, answer):
        self.tailer.answered(link, msgpack.packb([1, *answer]), self.now)
        self.perform_all()
        if self.tailer.position.next():
            self.served_at.append(self.now)

    def answer(self, kind, *_):
        if kind == "find":
            return 0, ("bounds", LEDGER, "classic", 1, 9, 1, 9, 0, 0)
        last = len(self.served_at) + 1
        return 0.2, ("messages", f"{LEDGER}:{last}:{HASH}", last, [[last, 7, None, 0, b"tea", "", None, None, None]])


class Outages(unittest.TestCase):
    def check(self, seconds, limit, nodes=3, stays_away=(), drops=False):
        for kind, seed in itertools.product((Sending, Reading), range(12)):
            with self.subTest(kind=kind.__name__, seed=seed, seconds=seconds):
                world, end = kind(seed, nodes=nodes), BEGIN + seconds
                world.now = 0 if seed % 2 else BEGIN + seconds * seed / 12  # half of them start during the outage
                world.outages = [(range(nodes), BEGIN, end, drops), (stays_away, BEGIN, math.inf, drops)]
                self.assertLess(world.wait_after(end), limit)
                self.assertLess(world.opened, 5 + seconds * (1.3 if drops else 0.2))
                if nodes > 1:
                    world.outages.append((list(world.links.values()), world.now, math.inf, False))
                    self.assertLess(0.25 + world.wait_after(world.now + 0.25), 4)  # an answer may be on its way

    def test_client_and_reader_recover_from_a_frozen_node(self):
        for seconds in 2, 30, 300:
            self.check(seconds, limit=1)
            self.check(seconds, limit=1, nodes=1)
            self.check(seconds, limit=1.5, stays_away=[0])

    def test_client_and_reader_recover_from_dropped_packets(self):
        self.check(100, limit=3, stays_away=[0], drops=True)
        self.check(100, limit=3, nodes=1, drops=True)


class SlowIsNotDead(unittest.TestCase):
    def check(self, world, seconds_each):
        """Once it has settled, the program runs at full speed over one connection."""
        opened, served = world.run_until(120).opened, len(world.served_at)
        world.run_until(420)
        self.assertEqual(world.opened, opened)
        self.assertGreaterEqual(len(world.served_at) - served, 300 // seconds_each)

    def test_client_and_reader_tolerate_a_long_round_trip(self):
        for kind, round_trip in itertools.product((Sending, Reading), (0.6, 1, 1.7)):
            with self.subTest(kind=kind.__name__, round_trip=round_trip):
                self.check(kind(0, round_trip=round_trip), round_trip + 0.21)

    def test_large_messages_get_through_a_low_bandwidth_link(self):
        self.check(Sending(0, b"x" * 900_000, bytes_per_second=250_000), 3.9)

    def test_the_client_tolerates_acks_that_take_ten_seconds(self):
        world = Sending(0, ack_time=10)
        self.check(world, 10.3)
        self.assertEqual(world.opened, 2)


if __name__ == "__main__":
    unittest.main()
