"""How fast `anel read` and `anel export` read one large output, compared with `grep -m1` and `cat`.

All of them find the file in the page cache, and print into a pipe. A speed is in megabytes of the output a second,
whatever the command prints, and a time includes the start of the process.
"""

import json
import os
import shutil
import statistics
import subprocess
import time

from tests.bench import measure
from tests.bench.rings import Ring
from tests.bench.rows import Limit, Row

FORMATS = ("classic", "jsonl")
PAYLOAD = b"order %012d of a customer, with as many more words as make a message of one hundred bytes ..."
LINES_AT_ONCE = 10_000
TIMEOUT = 1200
LOOK_UPS = 15  # runs of a command that takes milliseconds
TURNS = 3  # runs of one that reads everything


def growth(key):
    return lambda run: run[key] / run["tenth"][key]


# These hold on any machine. The tenfold size leaves room for noise, and for reading the journal from its last checkpoint.
RATIOS = [Limit("30 lookups by sequence, against `grep -m1`", lambda run: 30 * run["by_sequence_ms"] / run["grep_ms"], at_most=1),
          Limit("30 lookups by time, against `grep -m1`", lambda run: 30 * run["by_time_ms"] / run["grep_ms"], at_most=1),
          Limit("time to read everything, divided by that of `cat`", lambda run: run["cat_mb_s"] / run["text_mb_s"], at_most=2),
          Limit("lookup by sequence, divided by that at a tenth of the size", growth("by_sequence_ms"), at_most=1.5),
          Limit("lookup by time, divided by that at a tenth of the size", growth("by_time_ms"), at_most=1.5),
          Limit("MiB more than at a tenth of the size", lambda run: max(0, run["reader_mib"] - run["tenth"]["reader_mib"]), at_most=8)]
SPEEDS = [Limit("`--raw`, MB/s", "raw_mb_s", at_least=350), Limit("`--json`, MB/s", "json_mb_s", at_least=175),
          Limit("CSV export, MB/s", "csv_mb_s", at_least=70)]


def size_of(place):
    """The bytes of a large output."""
    return 2e7 if place.quick else 1e9


class Output:
    """The output of a ring that runs. Each message has its own sequence in its payload."""

    def __init__(self, place, ring):
        self.anel, self.ring = place.program("anel"), ring
        self.path = os.path.join(ring.data, "output.txt")
        self.messages = 0

    @property
    def bytes(self):
        return os.path.getsize(self.path)

    def grow_to(self, size):
        with subprocess.Popen([self.anel, "send", "--quiet", "--nodes", self.ring.addresses(), "-"],
                              stdin=subprocess.PIPE) as send:
            while self.bytes < size:
                first, self.messages = self.messages + 1, self.messages + LINES_AT_ONCE
                send.stdin.write(b"\n".join(PAYLOAD % number for number in range(first, self.messages + 1)) + b"\n")
        if send.returncode != 0:
            raise measure.Failed(f"anel send: exit code {send.returncode}")
        os.sync()
        seconds_of(["cat", self.path])  # the ring lets old text leave the page cache

    def read(self, *options):
        return [self.anel, "read", self.ring.data, *map(str, options)]


def seconds_of(command, prints=None):
    """Of one run. @param prints  how many bytes it has to print"""
    with subprocess.Popen(["wc", "-c"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as counter:
        begun = time.monotonic()
        # No timeout: waiting with one polls, which takes longer than the fastest of these commands.
        code = subprocess.call(command, stdout=counter.stdin, env={**os.environ, "LC_ALL": "C"})
        took = time.monotonic() - begun
        printed = int(counter.communicate()[0])
    if code != 0 or prints not in (None, printed):
        raise measure.Failed(f"{' '.join(command)}: exit code {code}, {printed} bytes")
    return took


def in_turn(turns, runs):
    """{name: the median of its runs}"""
    taken = [{name: run() for name, run in runs.items()} for _ in range(turns)]
    return {name: statistics.median(turn[name] for turn in taken) for name in runs}


def finding(output):
    """Milliseconds for one message near the end."""
    sequence = output.messages - output.messages // 100
    row = json.loads(measure.run(output.read("--sequence", sequence, "--json"), TIMEOUT))
    if row["message"].encode() != PAYLOAD % sequence:
        raise measure.Failed(f"sequence {sequence} is {row}")
    one = len(row["message"]) + 1
    seconds = in_turn(LOOK_UPS, {
        "by_sequence": lambda: seconds_of(output.read("--sequence", sequence, "--raw"), one),
        "by_time": lambda: seconds_of(output.read("--since", row["time"], "--count", 1, "--raw"), one),
        "grep": lambda: seconds_of(["grep", "-m1", f"order {sequence:012}", output.path])})
    return {f"{name}_ms": 1000 * took for name, took in seconds.items()}


def reader_mib(output):
    """The most memory that a reader of all messages has had. It is a watch, so that it is still there to be asked."""
    with subprocess.Popen([output.anel, "watch", output.ring.data, "--from", "start", "--json"],
                          stdout=subprocess.PIPE) as watch:
        try:
            left = output.messages
            while left > 0:
                text = watch.stdout.read1()
                if not text:
                    raise measure.Failed(f"anel watch ended {left} messages early")
                left -= text.count(b"\n")
            return measure.proc_field(watch.pid, "status", "VmHWM") / 1024
        finally:
            watch.terminate()


def speeds(output):
    """Rotates output.txt, because only rotated files are exported."""
    size, target = output.bytes, os.path.join(output.ring.folder, "rows")
    payloads = output.messages * (len(PAYLOAD % 0) + 1)
    seconds = in_turn(TURNS, {"cat": lambda: seconds_of(["cat", output.path], size),
                              "text": lambda: seconds_of(output.read(), size),
                              "raw": lambda: seconds_of(output.read("--raw"), payloads),
                              "json": lambda: seconds_of(output.read("--json"))})

    def export():
        shutil.rmtree(target, ignore_errors=True)
        return seconds_of([output.anel, "export", output.ring.data, target, "--format", "csv"],
                          len(f"output.000001.csv: {output.messages} rows\n"))
    measure.run([output.anel, "rotate", "--nodes", output.ring.addresses()], TIMEOUT)
    seconds |= in_turn(TURNS, {"csv": export})
    return {f"{name}_mb_s": size / took / 1e6 for name, took in seconds.items()}


def measured(place, output_format, size):
    """All figures of one format. Those under `tenth` were taken when the output had a tenth of its size."""
    with place.folder() as folder, \
            Ring(place.binaries, nodes=1, folder=folder, settings={"ANEL_FORMAT": output_format}) as ring:
        ring.wait_healthy()
        output = Output(place, ring)
        output.grow_to(size / 10)
        tenth = {**finding(output), "reader_mib": reader_mib(output)}
        output.grow_to(size)
        return {"tenth": tenth, **finding(output), "reader_mib": reader_mib(output), **speeds(output)}


def rows():
    return [Row(f"read-{name}", f"reading 1 GB in the {name} format",
                lambda place, *_, name=name: [measured(place, name, size_of(place))], RATIOS + SPEEDS) for name in FORMATS]
