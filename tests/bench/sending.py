"""What exactly once from the source costs: `anel send --resume` and `--follow` in turn with plain `anel send -`.

The source is in the page cache and on the disk. A time includes the start of the process.
"""

import itertools
import json
import os
import statistics
import subprocess
import time

from tests.bench import measure
from tests.bench.common import Dealer, Ring, wait_until
from tests.bench.reading import PAYLOAD, TURNS, in_turn, seconds_of
from tests.bench.rows import Row

LONE_LINES = 100
SHARE_OF_PLAIN = 80  # per cent, at least
FOLLOWED_MS = 10  # at most


class Senders:
    """Each run of a sender has a client id of its own, unless it is to go on."""

    def __init__(self, place, ring):
        self.anel, self.ring = place.program("anel"), ring
        self.path = os.path.join(ring.folder, "app.log")
        self.ids = (f"bench-{number}" for number in itertools.count())
        self.lines = 0

    def grow_to(self, size):
        with open(self.path, "ab") as file:
            while file.tell() < size:
                file.write(b"".join(PAYLOAD % (self.lines + number) + b"\n" for number in range(10_000)))
                self.lines += 10_000
        os.sync()

    def command(self, *options, name=None):
        name = name or next(self.ids)
        state = ["--state", os.path.join(self.ring.folder, name)] if options != ("-",) else []
        return [self.anel, "send", "--quiet", "--stay", "--nodes", self.ring.addresses(), "--id", name, *state, *options]

    def piped(self, *options):
        return seconds_of(["sh", "-c", 'cat "$0" | "$@"', self.path, *self.command(*options)])

    def followed(self):
        """Until the ledger has all lines, and `send --follow` has their acks."""
        last = self.ring.status(0)["sequence"] + self.lines
        begun = time.monotonic()
        with subprocess.Popen(self.command("--follow", self.path)) as follower:
            try:
                wait_until(lambda: self.ring.status(0)["sequence"] >= last, "the log is sent", step=0.005)
                took = time.monotonic() - begun
            finally:
                follower.terminate()
        if follower.returncode != 0:
            raise measure.Failed(f"anel send --follow: exit code {follower.returncode}")
        return took

    def lone_line_ms(self):
        """From the write until the sender's node says that the line is durable, which is when it acks."""
        path, times = os.path.join(self.ring.folder, "lone.log"), []

        def is_durable(sequence):
            asking.send("status")
            status = json.loads(asking.receive()[1])
            return status["sequence"] >= sequence and status["durable_round"] >= status["round"]
        before = self.ring.status(0)["sequence"]
        with open(path, "ab", buffering=0) as log, Dealer(self.ring, 0, "", 0) as asking, \
                subprocess.Popen(self.command("--follow", path)) as follower:
            try:
                for sequence in range(before + 1, before + 1 + LONE_LINES):
                    time.sleep(0.02)
                    begun = time.monotonic()
                    log.write(b"a lone line\n")
                    wait_until(lambda wanted=sequence: is_durable(wanted), "the line is durable", step=0.0002)
                    times.append(time.monotonic() - begun)
            finally:
                follower.terminate()
        return 1000 * statistics.median(times)


def measured(place, gigabytes):
    """The speeds are those of a tenth of the size."""
    with place.folder() as folder, Ring(place.binaries, nodes=3, folder=folder) as ring:
        ring.wait_healthy()
        senders = Senders(place, ring)
        figures = {"lone_line_ms": senders.lone_line_ms()}
        senders.grow_to(gigabytes * 1e8)
        seconds = in_turn(TURNS, {"plain": lambda: senders.piped("-"), "resume": lambda: senders.piped("--resume"),
                                  "follow": senders.followed})
        figures |= {f"{name}_lines_s": senders.lines / took for name, took in seconds.items()}
        senders.grow_to(gigabytes * 1e9)
        again = senders.command("--resume", "--file", senders.path, name="again")
        seconds_of(again)
        seconds_of(["cat", senders.path])
        seconds = in_turn(TURNS, {"resuming": lambda: seconds_of(again),
                                  "sha256sum": lambda: seconds_of(["sha256sum", senders.path])})
        return figures | {f"{name}_ms": 1000 * took for name, took in seconds.items()}


def judged(figures):
    """[(what, its value, what it must be, whether it is)]"""
    rows = [("`anel send -`, lines a second", figures["plain_lines_s"], "", None)]
    for name in "resume", "follow":
        share = 100 * figures[f"{name}_lines_s"] / figures["plain_lines_s"]
        rows.append((f"`--{name}`, % of that", share, f"at least {SHARE_OF_PLAIN}", share >= SHARE_OF_PLAIN))
    share = 100 * figures["resuming_ms"] / figures["sha256sum_ms"]
    return rows + [("resuming in a large file, % of the time of `sha256sum`", share, "at most 100", share <= 100),
                   ("a followed line is durable, median ms", figures["lone_line_ms"], f"at most {FOLLOWED_MS}",
                    figures["lone_line_ms"] <= FOLLOWED_MS)]


def rows(gigabytes):
    return [Row("send-resume", "anel", f"--resume and --follow, with a source of {gigabytes:g} GB",
                lambda bench, *_: [measured(bench.place, gigabytes)])]
