"""Light traffic on three nodes, compared with a minimal ZeroMQ server (load/floor.cpp).

Each client is a process that pauses for a random time between messages. The clients start out spread over the nodes.
"""

import contextlib
import json
import os
import statistics
import subprocess
import time

from tests.bench import measure, rings
from tests.bench.rows import Limit, Row, in_turn, side
from tests.support.ports import free_ports

WARM_UP = 2  # s


@contextlib.contextmanager
def ring_of_three(place):
    """Yields the kind of client, the ports, and the pids of the servers."""
    with rings.shared(place, 3) as ring:
        yield "library", rings.ports_of(ring), rings.pids_of(ring)


@contextlib.contextmanager
def floor(place):
    ports = free_ports(1)
    with place.folder() as folder, subprocess.Popen([place.program("bench_load"), "floor-server", f"--ports={ports[0]}",
                                                     "--path", os.path.join(folder, "log")]) as server:
        try:
            yield "floor", ports, [server.pid]
        finally:
            server.kill()


def once(place, server, clients, rate, seconds):
    """The CPU time includes servers and clients."""
    kind, ports, pids = server
    command = [place.program("bench_load"), kind, "--ports", ",".join(map(str, ports)), "--clients=1", "--poisson=true",
               f"--rate={rate}", f"--warm-up={WARM_UP}", f"--seconds={seconds + 0.5}"]
    processes = [subprocess.Popen([*command, f"--first={number}"], stdout=subprocess.PIPE) for number in range(clients)]
    pids = [*pids, *(process.pid for process in processes)]
    time.sleep(WARM_UP)
    before = measure.cpu_seconds(pids)
    time.sleep(seconds)
    cpu = measure.cpu_seconds(pids) - before
    reports = [process.communicate()[0] for process in processes]
    if any(process.returncode for process in processes):
        raise measure.Failed(f"a client of the kind {kind} failed")
    percentiles = statistics.quantiles((us for report in reports for us in json.loads(report)["latencies_us"]), n=100)
    return {"p50": percentiles[49], "p99": percentiles[98], "cpu": cpu}


def row(clients, rate, **at_most):
    def run(place, server, seconds):
        return once(place, server, clients, rate, seconds)
    limits = [Limit(f"{key}, against the floor", lambda run, key=key: run["ring"][key] / run["floor"][key], at_most=most)
              for key, most in at_most.items()]
    return Row(f"steady-{clients}", f"{clients} clients at {rate} messages per second each",
               in_turn({"ring": side(ring_of_three, run), "floor": side(floor, run)}), limits, turns=9, seconds=2)


def rows():
    return [row(20, 100, p50=2.6, p99=3), row(5, 20, cpu=3)]
