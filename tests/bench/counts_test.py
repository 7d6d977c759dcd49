"""Counts the system calls, context switches, allocations, and bytes written and copied for each message.
Only the context switches depend on how busy the machine is, so their limits are in scenarios.py.

A guard against a change that quietly doubles the work. Bounds are about twice what was counted when they were set,
which stands beside them: lower them when the ring gets better. System calls are counted by strace; where tracing is
not allowed, that part is left out, and said so. Allocations and copies are counted by bench_counting.so, which the nodes load.
"""

import math
import os
import re
import signal
import struct
import subprocess
import tempfile
import time
import unittest

from tests.bench.rings import Ring
from tests.support.harness import BINARIES, report_figure, wait_until
from tests.support.ring import Dealer

PAYLOAD = b"x" * 100
BATCH = 256
BATCHES_IN_FLIGHT = 4

# Of all five nodes together, for each message. `single`: one client, one message in flight, each a round of its own.
# `batched`: three clients, batches of 256, four in flight of each; how many batches meet in a round is a matter of
# timing, and the bound is below what a round for each batch would cost. A message takes 124 bytes in the output, and is
# written twice. The three clients stay at their nodes, so their batches are also copied at each hop to the holder.
BOUNDS = {
    "single": {"system calls": 80, "bytes written": 900,    # counted: 49, 573
               "allocations": 90, "bytes copied": 1700},    # counted: 51, 1376
    "batched": {"system calls": 0.6, "bytes written": 450,  # counted: 0.27, 249
                "allocations": 0.6, "bytes copied": 1900},  # counted: 0.3, 951
}
# What all five nodes may spend on their periodic checks in each second, on top of that. Counted: 800, 0, 1200, 290,000.
PER_SECOND = {"system calls": 2000, "bytes written": 200, "allocations": 5000, "bytes copied": 600_000}


class Counter:
    """Sums over all nodes of a ring of what /proc knows of them."""

    def __init__(self, ring, counting):
        self.pids = [node.process.pid for node in ring.nodes]
        self.counting = counting

    def now(self):
        counts = {"switches": sum(self.switches(pid) for pid in self.pids),
                  "bytes written": self.io("wchar")}
        if self.counting:
            sums = [struct.unpack("QQ", self.page(pid)) for pid in self.pids]
            counts["allocations"], counts["bytes copied"] = map(sum, zip(*sums))
        return counts

    def io(self, name):
        return sum(self.field(f"/proc/{pid}/io", name) for pid in self.pids)

    def page(self, pid):
        with open(os.path.join(self.counting, str(pid)), "rb") as file:
            return file.read(16)

    @staticmethod
    def field(path, name):
        with open(path, encoding="ascii") as file:
            return int(re.search(rf"^{name}:\s*(\d+)", file.read(), re.MULTILINE).group(1))

    def switches(self, pid):
        """How often a thread went to sleep. How often others pushed it aside depends on them."""
        tasks = f"/proc/{pid}/task"
        return sum(self.field(f"{tasks}/{task}/status", "voluntary_ctxt_switches") for task in os.listdir(tasks))


class NotTraced(Exception):
    """Tracing is not allowed here."""


def system_calls(ring, work, runs):
    """Does the work several times, and returns the names of the system calls that all nodes made during each run."""
    pids = [node.process.pid for node in ring.nodes]

    def traces_all():
        return all(Counter.field(f"/proc/{pid}/task/{task}/status", "TracerPid")
                   for pid in pids for task in os.listdir(f"/proc/{pid}/task"))

    with tempfile.NamedTemporaryFile(mode="r", suffix=".strace") as trace, subprocess.Popen(
            ["strace", "-f", "-e", "raw=all", "-o", trace.name, *(f"--attach={pid}" for pid in pids)],
            stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as strace:
        try:
            wait_until(lambda: strace.poll() is not None or traces_all(), "strace follows every thread")
            if strace.poll() is not None:
                raise NotTraced(strace.stderr.read().strip())
            calls = []
            for _ in range(runs):
                work()
                calls.append(re.findall(r"^\d+ +(\w+)\(", trace.read(), re.MULTILINE))
            return calls
        finally:
            strace.send_signal(signal.SIGINT)
            strace.communicate(timeout=20)


class Client:
    """Pushes batches of one size and waits for their acks."""

    def __init__(self, ring, node, name):
        self.dealer = Dealer(ring, node, name, 1)
        self.sent = self.dealer.hello()[2]
        self.acked = self.sent

    def push(self, count):
        self.dealer.push(self.sent + 1, [[1, PAYLOAD]] * count)
        self.sent += count

    def take_acks(self, until):
        while self.acked < until:
            kind, _, last, *_ = self.dealer.receive(60)
            assert kind == "ack", kind
            self.acked = last


def push_single(client, messages):
    for _ in range(messages):
        client.push(1)
        client.take_acks(client.sent)


def push_batched(clients, batches, batch):
    for _ in range(batches):
        for client in clients:
            client.take_acks(client.sent - (BATCHES_IN_FLIGHT - 1) * batch)
            client.push(batch)
    for client in clients:
        client.take_acks(client.sent)


class Counts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        settings = {"ANEL_TOKEN_TIMEOUT_MS": "10000"}
        cls.counting = None
        library = os.path.join(BINARIES, "bench_counting.so")
        if os.path.exists(library):
            cls.counting = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="anel-counting-"))
            settings |= {"LD_PRELOAD": library, "ANEL_COUNTING": cls.counting}
        else:
            print("allocations and copies are not counted: this is no x86-64")
        cls.ring = cls.enterClassContext(Ring(BINARIES, settings=settings))
        cls.ring.wait_healthy()
        cls.clients = [Client(cls.ring, node, f"counts-{node}") for node in (0, 2, 4)]
        push_batched(cls.clients, 4, BATCH)  # what happens once, at the beginning, is not what is counted

    def check(self, push, messages, traced, bounds):
        """Counts switches and bytes in one run, and system calls in another. That has only `traced` messages, because strace
        makes it slow. Returns the costs of each message."""
        counter = Counter(self.ring, self.counting)
        began, before = time.monotonic(), counter.now()
        push(messages)
        runs = {what: (count - before[what], messages, time.monotonic() - began) for what, count in counter.now().items()}
        report_figure("switches for each message", runs.pop("switches")[0] / messages)
        try:
            began = time.monotonic()
            runs["system calls"] = len(system_calls(self.ring, lambda: push(traced), 1)[0]), traced, time.monotonic() - began
        except NotTraced as refusal:
            print("system calls are not counted:", refusal)
        costs = {what: total / count for what, (total, count, _) in runs.items()}
        print({what: round(cost, 2) for what, cost in costs.items()}, flush=True)
        for what, (total, count, seconds) in runs.items():
            self.assertLessEqual(total, bounds[what] * count + PER_SECOND[what] * math.ceil(seconds), what)
            self.assertGreater(total, 0, what)
        return costs

    def test_a_round_does_not_ask_for_the_times_of_files(self):
        """Since Linux 6.13 that makes a sync slower: see FileStatus in common/files/io/file_status.hpp."""
        try:
            runs = system_calls(self.ring, lambda: push_single(self.clients[0], 4), 100)
        except NotTraced as refusal:
            self.skipTest(str(refusal))
        self.assertGreaterEqual(sum(calls.count("statx") for calls in runs), 400)
        # Nodes also check their folder every second, so only some runs have none.
        self.assertIn(set(), [{"stat", "fstat", "newfstatat"} & set(calls) for calls in runs])

    def test_a_message_that_is_a_round_of_its_own_costs_no_more_than_its_bounds(self):
        push_single(self.clients[0], 20)  # moves the token to this client, which happens only once
        costs = self.check(lambda messages: push_single(self.clients[0], messages), 2000, 1000, BOUNDS["single"])
        # The same counts, held against the other bounds: those do tell a ring that gathers nothing.
        costs.pop("bytes copied", None)  # depends on the number of hops instead
        for what, cost in costs.items():
            self.assertGreater(cost, BOUNDS["batched"][what], f"{what} in batches: the bound lets too much pass")

    def test_messages_in_batches_cost_no_more_than_their_bounds(self):
        turn = len(self.clients) * BATCH
        self.check(lambda messages: push_batched(self.clients, messages // turn, BATCH), 200 * turn, 100 * turn, BOUNDS["batched"])


class QuietRing(unittest.TestCase):
    def test_light_traffic_does_not_make_the_nodes_reread_an_aged_journal(self):
        with Ring(BINARIES, nodes=2, settings={"ANEL_TOKEN_TIMEOUT_MS": "10000"}) as ring:
            ring.wait_healthy()
            counter, client = Counter(ring, None), Client(ring, 0, "quiet")
            began, before = time.monotonic(), counter.io("rchar")
            for _ in range(300):
                push_batched([client], 1, BATCH)
            journal_bytes = 300 * BATCH * len(PAYLOAD)
            for _ in range(12):
                push_single(client, 1)
                time.sleep(0.5)  # the pace of the traffic
            read_by_each = (counter.io("rchar") - before) / len(ring.nodes)
            print(f"each node has read {read_by_each:.0f} bytes, with {journal_bytes} bytes of messages in the journal")
            # A node reads each record once, and the end of output.txt every second.
            self.assertLess(read_by_each, 2 * journal_bytes + (time.monotonic() - began) * 256 * 1024)


if __name__ == "__main__":
    unittest.main()
