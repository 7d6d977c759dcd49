"""What a ring costs while nobody writes, with and without connected clients."""

import contextlib
import subprocess
import time

from tests.bench import measure, rings
from tests.bench.rows import Limit, Row
from tests.support.harness import wait_until

CLIENTS = 500


def usage(pids, seconds):
    def written():
        return sum(measure.proc_field(pid, "io", "write_bytes") for pid in pids)
    cpu, before, begun = measure.cpu_seconds(pids), written(), time.monotonic()
    time.sleep(seconds)
    return {"percent_of_a_core": 100 * (measure.cpu_seconds(pids) - cpu) / (time.monotonic() - begun),
            "written_bytes": written() - before,
            "largest_mib": max(measure.proc_field(pid, "status", "VmRSS") for pid in pids) / 1024}


def alone(place, turns, seconds):
    with rings.shared(place) as ring:
        ring.anel("send", "one message").check_returncode()
        time.sleep(2)  # for the sync and the laps that follow a message
        return [usage(rings.pids_of(ring), seconds) for _ in range(turns)]


def on_nats(place, turns, seconds):
    with rings.replicated(place) as ring:
        time.sleep(2)
        return [usage(rings.pids_of(ring) + [server.pid for server in ring.nats.servers], seconds) for _ in range(turns)]


def with_clients(place, turns, seconds):
    """Each client is an `anel send -` that has sent one line, and whose input stays open."""
    count = 10 if place.quick else CLIENTS
    with rings.shared(place) as ring, contextlib.ExitStack() as clients:
        pids = rings.pids_of(ring)
        for number in range(count):
            client = clients.enter_context(measure.started(
                place.program("anel"), "send", "--nodes", ring.addresses(), "--first-node", number % 5, "-",
                stdin=subprocess.PIPE, stderr=subprocess.DEVNULL))
            client.stdin.write(b"here\n")
            client.stdin.flush()
            pids.append(client.pid)
        wait_until(lambda: ring.status(0)["sequence"] >= count, "all clients have sent their line")
        time.sleep(2)
        return [usage(pids, seconds) for _ in range(turns)]


def rows():
    return [Row("idle", "an idle ring", alone,
                [Limit("% of a core", "percent_of_a_core", at_most=1), Limit("bytes written", "written_bytes", at_most=0),
                 Limit("MiB of the largest node", "largest_mib", at_most=32)], seconds=3),
            Row("idle-nats", "an idle ring and its NATS servers", on_nats, seconds=10),
            Row("idle-clients", f"an idle ring and {CLIENTS} connected clients", with_clients,
                [Limit("% of a core", "percent_of_a_core", at_most=2.9)], seconds=3)]
