"""What `anel send --resume` and `--follow` cost, compared with a plain `anel send -`.

The source is in the page cache and on the disk. A time includes the start of the process.
"""

import itertools
import json
import os
import statistics
import subprocess
import time

from tests.bench import measure
from tests.bench.reading import PAYLOAD, TURNS, in_turn, seconds_of, size_of
from tests.bench.rings import Ring
from tests.bench.rows import Limit, Row
from tests.support.harness import wait_until
from tests.support.ring import Dealer

LONE_LINES = 100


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


def measured(place):
    """The speeds are those of a tenth of the size."""
    with place.folder() as folder, Ring(place.binaries, nodes=3, folder=folder) as ring:
        ring.wait_healthy()
        senders = Senders(place, ring)
        figures = {"lone_line_ms": senders.lone_line_ms()}
        senders.grow_to(size_of(place) / 10)
        seconds = in_turn(TURNS, {"plain": lambda: senders.piped("-"), "resume": lambda: senders.piped("--resume"),
                                  "follow": senders.followed})
        figures |= {f"{name}_lines_s": senders.lines / took for name, took in seconds.items()}
        senders.grow_to(size_of(place))
        again = senders.command("--resume", "--file", senders.path, name="again")
        seconds_of(again)
        seconds_of(["cat", senders.path])
        seconds = in_turn(TURNS, {"resuming": lambda: seconds_of(again),
                                  "sha256sum": lambda: seconds_of(["sha256sum", senders.path])})
        return figures | {f"{name}_ms": 1000 * took for name, took in seconds.items()}


def rows():
    limits = [Limit("rate of `--resume`, against `anel send -`", lambda run: run["resume_lines_s"] / run["plain_lines_s"],
                    at_least=0.8),
              Limit("rate of `--follow`, against `anel send -`", lambda run: run["follow_lines_s"] / run["plain_lines_s"],
                    at_least=0.8),
              Limit("time to resume, against `sha256sum`", lambda run: run["resuming_ms"] / run["sha256sum_ms"], at_most=1),
              Limit("ms until a followed line is durable", "lone_line_ms", at_most=10)]
    return [Row("send-resume", "`--resume` and `--follow` with a source of 1 GB", lambda place, *_: [measured(place)], limits)]
