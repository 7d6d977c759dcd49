"""Checks that `anel status` reports the ring's health correctly while a test injects faults.

    with StatusJudge(ring, count_acks, feeds) as judge:
        with judge.fault():
            ...
        judge.wait_healthy()

The clients must keep sending while the judge runs.
"""

import collections
import contextlib
import json
import threading
import time

import msgpack
import zmq

from tests.support.harness import wait_until

NOTICE_SECONDS = 30  # the status must report a problem after this long without an ack, or with a lagging feed
RECOVERY_SECONDS = 60  # a warning must clear within this time after its fault ends

# `sequence` is the highest sequence number that any node reports. `feed_ends` has the last sequence number of each feed,
# or 0 if that feed rejects the request or does not reply.
Sample = collections.namedtuple("Sample", "time is_healthy acks sequence feed_ends seconds_since_fault")


def find_wrong_status(samples):
    """Returns a description of what is wrong with the last sample, or None."""
    last = samples[-1]
    if not last.is_healthy:
        healthy_at = next((one.time for one in reversed(samples) if one.is_healthy), samples[0].time)
        is_late = min(last.seconds_since_fault, last.time - healthy_at) > RECOVERY_SECONDS
        return "a warning has outlived its fault by a minute" if is_late else None
    earlier = next((one for one in reversed(samples) if one.time <= last.time - NOTICE_SECONDS), None)
    if not all(one.is_healthy for one in samples[-4:]):
        return None  # the ring may have recovered just now, and its clients need a moment to notice
    if earlier and earlier.acks == last.acks:
        return "the status is healthy, although no client has had an ack for 30 s"
    for feed in last.feed_ends if earlier else ():
        if all(one.feed_ends[feed] < earlier.sequence for one in samples if one.time > earlier.time):
            return f"the status is healthy, although the feed {feed} has been behind for 30 s"
    return None


class StatusJudge(threading.Thread):
    def __init__(self, ring, count_acks, feeds=()):
        super().__init__(daemon=True)
        self.ring, self.count_acks, self.feeds = ring, count_acks, feeds
        self.samples = []
        self.fault_ended = time.monotonic()  # None during a fault
        self.ending = threading.Event()
        self.error = None

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, kind, *_):
        self.ending.set()
        self.join()
        if kind is None:
            self.check()

    def check(self):
        if self.error:
            raise self.error

    @contextlib.contextmanager
    def fault(self):
        self.fault_ended = None
        yield
        self.fault_ended = time.monotonic()
        self.check()

    def wait_for_sample(self, condition, what):
        """Waits for a new sample that meets the condition."""
        begun = time.monotonic()
        wait_until(lambda: self.check() or any(one.time > begun and condition(one) for one in self.samples[-3:]), what, step=0.1)

    def wait_healthy(self):
        self.wait_for_sample(lambda sample: sample.is_healthy, "the status is healthy")

    def wait_until_judged(self):
        """Waits until the current fault has lasted so long that the status must report it."""
        due = time.monotonic() + NOTICE_SECONDS + 3
        self.wait_for_sample(lambda sample: sample.time > due, "the fault has lasted half a minute")

    def run(self):
        try:
            while not self.ending.wait(1):
                self.take_sample()
        except Exception as error:  # check() raises it in the test's thread
            self.error = error

    def take_sample(self):
        now, ended = time.monotonic(), self.fault_ended
        status = self.ring.anel("status", "--json")
        sequence = max(node.get("status", {}).get("sequence", 0) for node in json.loads(status.stdout)["nodes"])
        ends = {feed: self.end_of(feed) for feed in self.feeds}
        self.samples.append(Sample(now, status.returncode == 0, self.count_acks(), sequence, ends, now - (ended or now)))
        assert not (problem := find_wrong_status(self.samples)), f"{problem}:\n{status.stdout}"

    def end_of(self, feed):
        with self.ring.context.socket(zmq.DEALER) as reader:
            reader.linger = 0
            reader.connect(feed)
            reader.send(msgpack.packb([1, "find", 0, 0, 0]))
            reply = msgpack.unpackb(reader.recv()) if reader.poll(2000) else []
        return reply[5] if reply[1:2] == ["bounds"] else 0
