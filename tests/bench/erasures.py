"""What old erasures cost: every second message is erased, in a small log and in one with ten times the files and ranges."""

import os
import signal
import subprocess

from tests.bench import measure, reading
from tests.bench.rings import Ring, feed_of, pids_of
from tests.bench.rows import Limit, Row
from tests.support.harness import wait_until
from tests.support.ring import push_text

PAIR = b'{"a":0}\n{"a":1}\n'
PAIRS_PER_FILE = 137
REPEATS = 50


class Log:
    def __init__(self, place, ring, files):
        self.anel, self.ring = place.program("anel"), ring
        for _ in range(files):
            subprocess.run([self.anel, "send", "--quiet", "--nodes", ring.addresses(), "-"], input=PAIR * PAIRS_PER_FILE,
                           timeout=reading.TIMEOUT, check=True)
            ring.anel("rotate").check_returncode()

    def path(self, name):
        return os.path.join(self.ring.folder, name)

    def cost_of(self, *words):
        before = measure.children_cpu_seconds()
        measure.run([self.anel, *words], reading.TIMEOUT)
        return measure.children_cpu_seconds() - before

    def cost_of_counts(self):
        before = measure.cpu_seconds(pids_of(self.ring))
        for _ in range(REPEATS):
            self.cost_of("read", feed_of(self.ring), "-c", "--sequence", "5..20")
        return measure.cpu_seconds(pids_of(self.ring)) - before

    def costs_of_mirror(self, name):
        """@return those of its first copy, and of some new messages"""
        def copy(text):
            push_text(self.ring, 0, text)
            wait_until(lambda: subprocess.run(["grep", "-qsF", text, f"{self.path(name)}/output.txt"], check=False).returncode == 0,
                       "the mirror has the message")
        with subprocess.Popen([self.anel, "mirror", self.ring.data, self.path(name)]) as mirror:
            try:
                copy(f"first {name}")
                first = measure.cpu_seconds([mirror.pid])
                for number in range(REPEATS):
                    copy(f"{name} {number}.")
                return first, measure.cpu_seconds([mirror.pid]) - first
            finally:
                mirror.send_signal(signal.SIGTERM)


def costs(place, files):
    with place.folder() as folder, Ring(place.binaries, nodes=1, folder=folder, settings={"ANEL_FORMAT": "jsonl"}, feeds=True) as ring:
        ring.wait_healthy()
        log = Log(place, ring, files)
        key = "--signing-key", log.path("key")
        log.cost_of("sign", "--new-key", "example.com/bench", *key)
        signing = log.cost_of("sign", ring.data, *key, "--heads", log.path("heads"), "--until-end", "--unnamed")
        counts, (_, messages) = log.cost_of_counts(), log.costs_of_mirror("before")
        subprocess.run(["rm", "-r", log.path("before")], check=True)
        log.cost_of("backup", "--forget-gone", ring.data)
        erasure = log.cost_of("erase", ring.data, "--where", "a=1", "--reason", "bench", "--yes")
        first_copy, later_messages = log.costs_of_mirror("after")
        log.cost_of_counts()  # the node reads the new list once
        return {"signing": signing, "erasure": erasure, "first copy": first_copy,
                "new message": later_messages / messages, "count": log.cost_of_counts() / counts}


def measured(place, *_):
    small, large = (costs(place, files * (3 if place.quick else 146)) for files in (1, 10))
    return [large | {name: large[name] / small[name] for name in ("signing", "erasure", "first copy")}]


def rows():
    limits = [Limit(f"{what}, CPU time of the large log / the small one's", name, at_most=15)
              for what, name in (("an erasure", "erasure"), ("a mirror's first copy", "first copy"), ("signing", "signing"))]
    limits += [Limit(f"{what}, CPU time after / before the erasure", name, at_most=3)
               for what, name in (("a mirror's new message", "new message"), ("a feed's count", "count"))]
    return [Row("erasures", "20,000 erased ranges in 146 files, and ten times as many", measured, limits)]
