"""Ordinary load: programs that each send one message and wait for its ack, beside peers with the same promise.

Each client is a process. Each row is measured in pairs. Anel and the peer take turns to be first, and the figure is the median of the pairs' ratios,
because the speed of a shared machine changes from one minute to the next.
"""

import contextlib
import dataclasses
import os
import sys
from typing import Callable

from tests.bench import measure, servers
from tests.bench.common import Ring, free_ports
from tests.bench.rows import AS_IT_COMES, Row

HERE = os.path.dirname(os.path.abspath(__file__))
RATE = ("messages_per_second",)
P50 = ("latency", "p50_us")
P99 = ("latency", "p99_us")
SCATTER = 0.1  # a ratio that misses its must by no more than this share of it cannot be told from one that meets it


@dataclasses.dataclass
class Pair:
    """A side is a context manager of the bench. It starts what is needed, and yields a function that makes one run of
    some seconds."""

    name: str
    load: str
    peer: str
    ours: Callable
    theirs: Callable
    must: float | None = None  # ours divided by theirs: the least for a rate, the most for a time
    figure: tuple = RATE

    def runs(self, bench, count, seconds):
        runs = []
        with self.ours(bench) as ours, self.theirs(bench) as theirs:
            for turn in range(count):
                sides = [("ours", ours), ("theirs", theirs)]
                run = {name: self.taken(side(seconds)) for name, side in (sides[::-1] if turn % 2 else sides)}
                runs.append({**run, "ratio": run["ours"] / max(run["theirs"], 1)})
        return runs

    def row(self, group="pair"):
        return Row(self.name, group, f"{self.load}, beside {self.peer}", self.runs)

    def taken(self, figures):
        for key in self.figure:
            figures = figures[key]
        return figures

    def verdict(self, ratio):
        if self.must is None or ratio is None:
            return ""
        holds = ratio >= self.must * (1 - SCATTER) if self.figure == RATE else ratio <= self.must * (1 + SCATTER)
        return "PASS" if holds else "FAIL"


@contextlib.contextmanager
def ring_of_five(place, feeds=False):
    """A healthy ring, whose output is verified at the end."""
    with place.folder() as folder:
        ring = Ring(place.binaries, folder=folder)
        for node, port in zip(ring.nodes, free_ports(len(ring.nodes)) if feeds else []):
            node.environment["ANEL_FEED_PORT"] = str(port)
        with ring:
            ring.wait_healthy()
            yield ring
            ring.stop()
            measure.verify(place, ring, 600)


def on_ring(once, feeds=False):
    """The side of a ring of five. `once(place, ring, seconds)` makes a run."""
    @contextlib.contextmanager
    def side(bench):
        with ring_of_five(bench.place, feeds) as ring:
            yield lambda seconds: once(bench.place, ring, seconds)
    return side


def on_redis(once):
    @contextlib.contextmanager
    def side(bench):
        with servers.Redis(bench.place.work, bench.unpacked) as server:
            yield lambda seconds: once(bench.place, server, seconds)
    return side


def fresh(once):
    """A side whose runs have nothing in common."""
    return lambda bench: contextlib.nullcontext(lambda seconds: once(bench.place, seconds))


def warm_up(clients):
    """Seconds in which all connect, and those of the library go to the holder."""
    return 0.5 + clients / 200


def anel(kind, clients, nodes):
    """Clients of bench_load, which start at the first `nodes` nodes."""
    return on_ring(lambda place, ring, seconds: measure.load(
        place, kind, seconds, [node.port for node in ring.nodes[:nodes]], clients=clients, warm_up=warm_up(clients),
        processes="true"))


def redis(clients):
    return on_redis(lambda place, server, seconds: measure.load(
        place, "redis", seconds, server.ports, clients=clients, warm_up=warm_up(clients), processes="true",
        **server.load_options))


def script(name, *arguments):
    return measure.output_of([sys.executable, os.path.join(HERE, name), *map(str, arguments)], 600)


def sqlite(writers):
    def once(place, seconds):
        with place.folder() as folder:
            return script("sqlite_load.py", os.path.join(folder, "log.db"), writers, seconds)
    return fresh(once)


def python(name, load, peer, must):
    return Pair(f"wait-python-{name}", load, peer,
                on_ring(lambda _, ring, seconds: script("python_load.py", f"anel-{name}", ring.addresses(), seconds)),
                on_redis(lambda _, server, seconds: script("python_load.py", f"redis-{name}",
                                                           f"127.0.0.1:{server.ports[0]}", seconds)), must)


PAIRS = [
    Pair("wait-lone", "a lone message of the library, p50 in us", "Redis", anel("library", 1, 5), redis(1), figure=P50),
    *(Pair(f"wait-library-{clients}", f"{clients} clients of the library", "Redis", anel("library", clients, 5),
           redis(clients), must) for clients, must in ((5, 0.8), (50, None), (500, None))),
    *(Pair(f"wait-bare-{clients}", f"{clients} plain sockets at one node", "Redis", anel("anel", clients, 1),
           redis(clients), must) for clients, must in ((5, 1.05), (50, 0.8), (500, None))),
    *(Pair(f"wait-sqlite-{clients}", f"{clients} {'client' if clients == 1 else 'clients'} of the library", "SQLite",
           anel("library", clients, 5), sqlite(clients)) for clients in (1, 5, 50)),
    python("one", "Python, one at a time", "redis-py", 0.6),
    python("many", "Python, many messages", "a redis-py pipeline", 3),
    Pair("wait-batches", "5 clients of the library, in batches", "flock, 1,024 lines a lock",
         fresh(lambda place, seconds: measure.anel(place, "throughput", 3 * seconds, **AS_IT_COMES)),
         fresh(lambda place, seconds: measure.on_file(place, "flock", 3 * seconds, batch=1024)), 1.05),
]


def fixed_rate(earlier):
    """The slowest acks of today's build and of an earlier one, both at half of the earlier one's peak.

    Each ring has carried its peak just before. A ring that is seconds old has trimmed next to nothing of its journal, so it
    is not the ring that users have.
    """
    def runs(bench, count, seconds):
        peak = measure.anel(earlier.place, "throughput", 3 * seconds, **AS_IT_COMES)["messages_per_second"]

        def once(place, length):
            with ring_of_five(place) as ring:
                measure.on_ring(place, ring, 2 * length, **AS_IT_COMES)
                return measure.on_ring(place, ring, 4 * length, rate=peak // 2, **AS_IT_COMES)
        pair = Pair("", "", "", fresh(once), lambda _: fresh(once)(earlier), figure=P99)
        return pair.runs(bench, count, seconds)
    return Row("before-fixed-rate", "pair", "p99 at half of the earlier build's peak", runs)


def rows():
    return [pair.row() for pair in PAIRS]
