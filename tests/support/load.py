"""Clients that push without end, resend, fail over, and know what was acked; and the judge of what they see.

    with Ring(BINARIES) as ring, Load(ring) as load:
        pusher = load.start("tea", nodes=[2, 0, 1])    # begins at node 2
        load.wait_acks()                                # every client got new messages acked
        load.finish()                                   # no new ones; all acked
        check(test, ring, load)
"""

import math
import os
import random
import threading
import time

from tests.support.process import TIMEOUT, Dealer, TimedOut, output_bytes, wait_until

FINAL = ("too_large", "malformed", "conflict", "session_retired")


class Pusher(threading.Thread):
    """One client that resends what has no ack. `nodes`: where it may go, in this order, beginning with the first. `may_push`: a
    condition that it waits for before each new batch. `limit`: no new batch begins after so many messages."""

    NEXT_NODE_AFTER = 0.4  # s without an answer; twice as long after each silence, or a slow ring could never serve it

    def __init__(self, ring, client_id, nodes, batch=3, filler=0, may_push=None, limit=math.inf, pause=0):
        super().__init__(name=client_id, daemon=True)
        self.ring = ring
        self.client_id = client_id
        self.instance = random.randrange(1, 2**63)
        self.nodes = list(nodes)
        self.batch = batch
        self.may_push = may_push
        self.limit = limit
        self.pause = pause  # s before each new batch
        self.filler = b" " + b"x" * filler if filler else b""
        self.waits = self.NEXT_NODE_AFTER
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
        except BaseException as error:  # shown by whoever waits for this thread
            self.error = error

    def answer(self, node):
        """Records what the next answer says. @return its kind, or a reject's code; None: silence."""
        if not node.socket.poll(int(self.waits * 1000)):
            self.waits = min(2 * self.waits, 8 * self.NEXT_NODE_AFTER)
            return None
        kind, *fields = node.receive()
        if kind == "ack":
            self.waits = self.NEXT_NODE_AFTER
        if kind in ("ack", "welcome"):
            assert fields[1] <= self.sent, f"{self.client_id}: {kind} of {fields[1]}, {self.sent} were sent"
            self.acked = max(self.acked, fields[1])
        if kind != "reject":
            return kind
        code = fields[2]
        self.rejects[code] = self.rejects.get(code, 0) + 1
        assert code not in FINAL, f"{self.client_id}: {fields}"
        return code

    def serve_at(self, node):
        greeted = False
        while not self.done and not self.aborted:
            if not greeted:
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
            said = self.answer(node)
            while greeted and said == "welcome" or not greeted and said == "ack":
                said = self.answer(node)  # of an earlier request
            if said is None or said in ("no_ring", "shutting_down"):
                return
            if said == "ledger_away":
                time.sleep(0.02)  # the next node may say the same
                return
            if said == wanted:
                greeted = True
            elif said in ("gap", "hello_first"):
                greeted = False
            else:  # busy, disk_full, too_many_sessions
                time.sleep(0.02)


class Load:
    """`on_demand`: clients push no more than wait_acks() asks for, and freely only from a wait_reject() to the next
    wait_acks(). For small disks, which a fast machine would otherwise fill at any point of a test."""

    def __init__(self, ring, on_demand=False):
        self.ring = ring
        self.on_demand = on_demand
        self.pushers = []

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        # Before the ring's context goes: no socket may outlive it.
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
        """One client for each of these nodes; each may go to all of them."""
        for at, node in enumerate(nodes):
            self.start(f"client-{node}", nodes[at:] + nodes[:at], **options)

    def look(self):
        for pusher in self.pushers:
            if pusher.error is not None:
                raise AssertionError(f"{pusher.client_id} failed") from pusher.error

    def wait_acks(self, more=10):
        """Until every client has got `more` messages acked that it had not got acked before."""
        targets = {pusher: pusher.acked + more for pusher in self.pushers if not pusher.ending}
        if self.on_demand:
            for pusher, target in targets.items():
                pusher.limit = target

        def reached():
            self.look()
            return all(pusher.acked >= target for pusher, target in targets.items())
        wait_until(reached, f"{more} more acks for each client")

    def wait_reject(self, code):
        """Until every client was refused with `code` once more."""
        targets = {pusher: pusher.rejects.get(code, 0) for pusher in self.pushers}
        for pusher in self.pushers:
            pusher.limit = math.inf

        def reached():
            self.look()
            return all(pusher.rejects.get(code, 0) > target for pusher, target in targets.items())
        wait_until(reached, f"each client is told {code}")

    def finish(self):
        """No new messages; waits until all are acked."""
        for pusher in self.pushers:
            pusher.ending = True
        deadline = time.monotonic() + TIMEOUT
        for pusher in self.pushers:
            pusher.join(max(0.0, deadline - time.monotonic()))
            self.look()
            if pusher.is_alive():
                raise TimedOut(f"{pusher.client_id}: {pusher.acked} of {pusher.sent} acked within {TIMEOUT} s")


def check(test, ring, load):
    """After finish(): every message of each client once, in its order, nothing else; and `anel verify` is content."""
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
    audit = ring.anel("verify", ring.data)
    test.assertEqual(audit.returncode, 0, audit.stdout + audit.stderr)
    test.assertIn("\nclean: ", "\n" + audit.stdout)


def read_output(ring):
    return output_bytes(ring.data)


def numbers_in(ring, *folder):
    """Names of a folder of the ledger that are numbers: its segments or checkpoints."""
    names = os.listdir(os.path.join(ring.data, ".anel", *folder))
    return sorted(int(name) for name in names if name.isdigit())


def arm(ring, node, points):
    """Starts this node again, in a ring that stands without it, with ANEL_FAIL_POINTS; empty: without."""
    node = ring.nodes[node]
    if node.running:
        node.kill()
    node.environment.pop("ANEL_FAIL_POINTS", None)
    if points:
        node.environment["ANEL_FAIL_POINTS"] = points
    node.start()
