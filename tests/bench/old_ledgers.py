"""What routine work costs in a ledger with 10,000 archives, compared with one that has 1,000.

All figures are processor time. A flat cost gives a ratio of 1, and one that is linear in the number of files gives 10.
"""

import contextlib
import glob
import os
import resource
import time

from tests.bench import measure, reading
from tests.bench.rings import Ring
from tests.bench.rows import Limit, Row
from tests.support.ring import Dealer

SEGMENT_BYTES = 65536
# At first, each message gets a file of its own. The limit is never reached, but the node has to keep track of it.
SETTINGS = {"ANEL_FORMAT": "jsonl", "ANEL_OUTPUT_BYTES": "1", "ANEL_OUTPUT_SECONDS_MIN": "0", "ANEL_SEGMENT_BYTES": str(SEGMENT_BYTES)}
LATER_SETTINGS = ("--output-bytes", "1G", "--compress", "zstd", "--retention-days", "3650")
SETTLE_SECONDS = 3  # a node looks at a change within a second, and once more a second later
# A backup update misses its limit, because it checks that each file is still there.
LIMITS = [Limit("one checkpoint, times", "checkpoint", at_most=1.5), Limit("one rotation, times", "rotation", at_most=2),
          Limit("a start, times", "start", at_most=2), Limit("a backup update with nothing new, times", "update", at_most=2)]


def wait_for(condition, what):
    deadline = time.monotonic() + reading.TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            raise measure.Failed(f"not in time: {what}")
        time.sleep(0.1)


class Ledger:
    """A ring of one node with small archives."""

    def __init__(self, place, ring):
        self.place, self.ring, self.node = place, ring, ring.nodes[0]
        self.backup = os.path.join(ring.folder, "backup")

    def send(self, messages):
        """Each in a round of its own."""
        with Dealer(self.ring, 0, "writer", time.monotonic_ns()) as client:
            for number, message in enumerate(messages, client.hello()[2] + 1):
                client.push(number, [[0, message]])
                client.receive_ack(number)

    def fill(self, files):
        self.ring.wait_healthy()
        self.send([b"an event"] * files)
        wait_for(lambda: len(self.names("output.0*")) >= files - 1, "the files are rotated")

    def compress(self):
        self.ring.anel("settings", self.ring.data, *LATER_SETTINGS).check_returncode()
        self.wait_for_archives()

    def names(self, pattern):
        return glob.glob(pattern, root_dir=self.ring.data)

    def wait_for_archives(self):
        wait_for(lambda: len(self.names(".anel/words2/*")) == len(self.names("output.0*")), "all archives are indexed")

    def node_seconds(self):
        """The node's processor time, once it has had time to finish what it was doing."""
        time.sleep(SETTLE_SECONDS)
        return time.clock_gettime((~self.node.pid << 3) | 2)  # what clock_getcpuclockid() returns

    def checkpoint(self):
        begun, before = self.node_seconds(), self.names(".anel/checkpoint/*")
        self.send([b"x" * (SEGMENT_BYTES * 2 // 3)] * 2)
        wait_for(lambda: self.names(".anel/checkpoint/*") != before, "there is a new checkpoint")
        return self.node_seconds() - begun

    def rotation(self):
        begun = self.node_seconds()
        self.ring.anel("rotate").check_returncode()
        self.wait_for_archives()
        return self.node_seconds() - begun

    def start(self):
        self.ring.stop()
        self.ring.start()
        self.ring.wait_healthy()
        return self.node_seconds()

    def update(self):
        for _ in range(2):  # the second one has nothing to copy
            begun = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
            measure.run([self.place.program("anel"), "backup", "--update", self.ring.data, self.backup], reading.TIMEOUT)
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - begun


def ratio(ledgers, what):
    young, old = (getattr(ledger, what)() for ledger in ledgers)
    return old / young


def runs(place, turns, _):
    sizes = (2, 40) if place.quick else (1000, 10_000)
    with contextlib.ExitStack() as stack:
        ledgers = [Ledger(place, stack.enter_context(Ring(place.binaries, 1, stack.enter_context(place.folder()), SETTINGS)))
                   for _ in sizes]
        for ledger, files in zip(ledgers, sizes):
            ledger.fill(files)
            ledger.compress()
        return [{limit.figure: ratio(ledgers, limit.figure) for limit in LIMITS} for _ in range(turns)]


def rows():
    return [Row("age", "CPU time of routine work with 10,000 archives, against 1,000", runs, LIMITS)]
