"""Generates load with clients that push continuously, retry and fail over, and checks the output against their acks.

    with Ring(BINARIES) as ring, Load(ring) as load:
        pusher = load.start("tea", nodes=[2, 0, 1])    # connects to node 2 first
        load.wait_acks()                                # waits until every client has new acks
        load.finish()                                   # stops pushing and waits for the last acks
        check(test, ring, load)
"""

import math
import os
import random
import threading
import time

from tests.support.process import TIMEOUT, Dealer, TimedOut, output_bytes, wait_until

FATAL_REJECTS = ("too_large", "malformed", "conflict", "session_retired")


class Pusher(threading.Thread):
    """A client that pushes numbered messages, and resends them until they are acknowledged.

    nodes: the nodes to try, in order.
    may_push: a condition to wait for before each new batch.
    limit: the client starts no new batch once it has sent this many messages.
    """

    REPLY_TIMEOUT = 0.4  # seconds until failover; doubles after each timeout, so that a slow ring still gets to reply

    def __init__(self, ring, client_id, nodes, batch=3, filler=0, may_push=None, limit=math.inf, pause=0):
        super().__init__(name=client_id, daemon=True)
        self.ring = ring
        self.client_id = client_id
        self.instance = random.randrange(1, 2**63)
        self.nodes = list(nodes)
        self.batch = batch
        self.may_push = may_push
        self.limit = limit
        self.pause = pause  # seconds to wait before each new batch
        self.filler = b" " + b"x" * filler if filler else b""
        self.reply_timeout = self.REPLY_TIMEOUT
        self.sent = 0
        self.acked = 0
        self.rejects = {}
        self.ending = False
        self.aborted = False
        self.error = None

    def payload(self, sequence):
        return b"%s %d%s" % (self.client_id.encode(), sequence, self.filler)

    @property
    def done(self):
        return self.ending and self.acked == self.sent

    def run(self):
        try:
            turn = 0
            while not self.done and not self.aborted:
                with Dealer(self.ring, self.nodes[turn % len(self.nodes)], self.client_id, self.instance) as node:
                    self.serve_at(node)
                turn += 1
        except BaseException as error:  # the thread that joins this one raises it again
            self.error = error

    def answer(self, node):
        """Reads and records the next reply. Returns its kind, the code of a reject, or None on a timeout."""
        if not node.socket.poll(int(self.reply_timeout * 1000)):
            self.reply_timeout = min(2 * self.reply_timeout, 8 * self.REPLY_TIMEOUT)
            return None
        kind, *fields = node.receive()
        if kind == "ack":
            self.reply_timeout = self.REPLY_TIMEOUT
        if kind in ("ack", "welcome"):
            assert fields[1] <= self.sent, f"{self.client_id}: {kind} of {fields[1]}, {self.sent} were sent"
            self.acked = max(self.acked, fields[1])
        if kind != "reject":
            return kind
        code = fields[2]
        self.rejects[code] = self.rejects.get(code, 0) + 1
        assert code not in FATAL_REJECTS, f"{self.client_id}: {fields}"
        return code

    def serve_at(self, node):
        has_session = False
        while not self.done and not self.aborted:
            if not has_session:
                node.send("hello", self.client_id, self.instance, self.sent)
                wanted = "welcome"
            else:
                if self.acked == self.sent:
                    if self.ending:
                        return
                    if self.sent >= self.limit:
                        time.sleep(0.002)
                        continue
                    if self.may_push:
                        wait_until(self.may_push, self.may_push.__name__, step=0.002)
                    time.sleep(self.pause)
                    self.sent += self.batch
                first = self.acked + 1
                node.push(first, [[0, self.payload(number)] for number in range(first, self.sent + 1)])
                wanted = "ack"
            reply = self.answer(node)
            while has_session and reply == "welcome" or not has_session and reply == "ack":
                reply = self.answer(node)  # skip replies to earlier requests
            if reply is None or reply in ("no_ring", "shutting_down"):
                return
            if reply == "ledger_away":
                time.sleep(0.02)  # do not spin if the next node also rejects the batch
                return
            if reply == wanted:
                has_session = True
            elif reply in ("gap", "hello_first"):
                has_session = False
            else:  # busy, disk_full, too_many_sessions
                time.sleep(0.02)


class Load:
    """A group of Pushers.

    With `on_demand`, the clients push only as many messages as wait_acks() asks for. wait_reject() lifts that limit
    until the next wait_acks(). Use it with small disks, which a fast machine could otherwise fill at any point in a
    test.
    """

    def __init__(self, ring, on_demand=False):
        self.ring = ring
        self.on_demand = on_demand
        self.pushers = []

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        # Stop the clients first, because their sockets must not outlive the ring's ZeroMQ context.
        for pusher in self.pushers:
            pusher.aborted = True
        for pusher in self.pushers:
            pusher.join(TIMEOUT)

    def start(self, client_id, nodes, **options):
        pusher = Pusher(self.ring, client_id, nodes, limit=0 if self.on_demand else math.inf, **options)
        self.pushers.append(pusher)
        pusher.start()
        return pusher

    def start_everywhere(self, nodes, **options):
        """Starts one client per node. Each can fail over to all the other nodes."""
        for at, node in enumerate(nodes):
            self.start(f"client-{node}", nodes[at:] + nodes[:at], **options)

    def raise_errors(self):
        for pusher in self.pushers:
            if pusher.error is not None:
                raise AssertionError(f"{pusher.client_id} failed") from pusher.error

    def wait_acks(self, more=10):
        """Waits until every client has acks for `more` additional messages."""
        targets = {pusher: pusher.acked + more for pusher in self.pushers if not pusher.ending}
        if self.on_demand:
            for pusher, target in targets.items():
                pusher.limit = target

        def reached():
            self.raise_errors()
            return all(pusher.acked >= target for pusher, target in targets.items())
        wait_until(reached, f"{more} more acks for each client")

    def wait_reject(self, code):
        """Waits until every client has received another reject with this code."""
        targets = {pusher: pusher.rejects.get(code, 0) for pusher in self.pushers}
        for pusher in self.pushers:
            pusher.limit = math.inf

        def reached():
            self.raise_errors()
            return all(pusher.rejects.get(code, 0) > target for pusher, target in targets.items())
        wait_until(reached, f"each client is told {code}")

    def finish(self):
        """Stops sending new messages, and waits until all are acknowledged."""
        for pusher in self.pushers:
            pusher.ending = True
        deadline = time.monotonic() + TIMEOUT
        for pusher in self.pushers:
            pusher.join(max(0.0, deadline - time.monotonic()))
            self.raise_errors()
            if pusher.is_alive():
                raise TimedOut(f"{pusher.client_id}: {pusher.acked} of {pusher.sent} acked within {TIMEOUT} s")


def check(test, ring, load):
    """Checks that the output contains exactly the messages that were sent, in each client's order, and that `anel verify`
    passes. Call it after finish()."""
    seen = {}
    for text in ring.output().messages:
        client_id, sequence, *_ = text.split(b" ")
        seen.setdefault(client_id.decode(), []).append(int(sequence))
    for pusher in load.pushers:
        test.assertEqual(pusher.acked, pusher.sent)
        test.assertEqual(seen.pop(pusher.client_id, []), list(range(1, pusher.sent + 1)), pusher.client_id)
    test.assertEqual(seen, {}, "messages that nobody sent")
    verify(test, ring)


def verify(test, ring):
    result = ring.anel("verify", ring.data)
    test.assertEqual(result.returncode, 0, result.stdout + result.stderr)
    test.assertIn("\nclean: ", "\n" + result.stdout)


def read_output(ring):
    return output_bytes(ring.data)


def numbers_in(ring, *folder):
    """Returns the numbers of the files in a folder of the ledger, such as journal segments or checkpoints."""
    names = os.listdir(os.path.join(ring.data, ".anel", *folder))
    return sorted(int(name) for name in names if name.isdigit())


def arm(ring, node, points):
    """Restarts one node with these fail points in ANEL_FAIL_POINTS. An empty string disables them."""
    node = ring.nodes[node]
    if node.running:
        node.kill()
    node.environment.pop("ANEL_FAIL_POINTS", None)
    if points:
        node.environment["ANEL_FAIL_POINTS"] = points
    node.start()
