"""Steady, light traffic on three nodes, compared with the floor (load/floor.cpp). Each client is a process that pauses for
random times between messages. The clients start out spread over the nodes."""

import contextlib
import json
import os
import statistics
import subprocess
import time

from tests.bench import measure
from tests.bench.common import Ring, free_ports
from tests.bench.rows import Row
from tests.bench.watching import ports_of, processor_seconds

WARM_UP = 2  # s


@contextlib.contextmanager
def three_nodes(place, settings=None):
    """A healthy ring, whose output is verified at the end."""
    with place.folder() as folder, Ring(place.binaries, nodes=3, folder=folder, settings=settings) as ring:
        ring.wait_healthy()
        yield ring
        ring.stop()
        measure.verify(place, ring, 600)


@contextlib.contextmanager
def ring_of_three(place):
    """Yields the kind of client, the ports, and the pids of the servers."""
    with three_nodes(place) as ring:
        yield "library", ports_of(ring), [node.pid for node in ring.nodes]


@contextlib.contextmanager
def floor(place):
    ports = free_ports(1)
    with place.folder() as folder, subprocess.Popen([place.program("bench_load"), "floor-server", f"--ports={ports[0]}",
                                                     "--path", os.path.join(folder, "log")]) as server:
        try:
            yield "floor", ports, [server.pid]
        finally:
            server.kill()


def once(place, side, clients, rate, seconds):
    """The CPU time includes servers and clients."""
    kind, ports, pids = side
    command = [place.program("bench_load"), kind, "--ports", ",".join(map(str, ports)), "--clients=1", "--poisson=true",
               f"--rate={rate}", f"--warm-up={WARM_UP}", f"--seconds={seconds + 0.5}"]
    processes = [subprocess.Popen([*command, f"--first={number}"], stdout=subprocess.PIPE) for number in range(clients)]
    pids = [*pids, *(process.pid for process in processes)]
    time.sleep(WARM_UP)
    before = processor_seconds(pids)
    time.sleep(seconds)
    cpu = processor_seconds(pids) - before
    reports = [process.communicate()[0] for process in processes]
    if any(process.returncode for process in processes):
        raise measure.Failed(f"a client of the kind {kind} failed")
    percentiles = statistics.quantiles((us for report in reports for us in json.loads(report)["latencies_us"]), n=100)
    return {"p50": percentiles[49], "p99": percentiles[98], "cpu": cpu}


def row(clients, rate):
    def runs(bench, count, seconds):
        with ring_of_three(bench.place) as ours, floor(bench.place) as theirs:
            pairs = [[once(bench.place, side, clients, rate, 2 * seconds) for side in (ours, theirs)] for _ in range(count)]
        return [{"ours": one, "floor": other} | {name: one[name] / other[name] for name in one} for one, other in pairs]
    return Row(f"steady-{clients}", "pair", f"{clients} clients at {rate} messages a second each, beside the floor", runs)


def rows():
    return [row(20, 100), row(5, 20)]
