"""The HTTP gateway compared with the library and with `anel send`, on a ring whose syncs take 2 ms."""

import subprocess
import time

from tests.bench import measure, rings
from tests.bench.rows import Limit, Row
from tests.support.gateway import Gateway
from tests.support.harness import wait_until

SEND_LINES = 1_000_000


def send_rate(place, ring, lines):
    """Of `anel send -`, with lines of 100 bytes."""
    text = (b"x" * 100 + b"\n") * lines
    begun = time.monotonic()
    subprocess.run([place.program("anel"), "send", "--quiet", "--nodes", ring.addresses(), "-"], input=text, check=True, timeout=600)
    return lines / (time.monotonic() - begun)


def runs(place, count, seconds):
    with rings.shared(place, 3, {"LD_PRELOAD": place.program("slow_syncs.so")}) as ring, Gateway(ring) as gateway:
        def rate(kind, ports, **options):
            return measure.load(place, kind, seconds, ports, **options)["messages_per_second"]
        wait_until(lambda: gateway.request("GET", "/readyz").status == 200, "the gateway is ready")
        gateway.post("/message", b"first")
        idle_mib = gateway.memory_mib()
        sides = [("events", lambda: rate("gateway", [gateway.port], clients=50)),
                 ("threads", lambda: rate("threads", [node.port for node in ring.nodes], clients=50)),
                 ("bodies", lambda: rate("gateway", [gateway.port], clients=50, batch=1000)),
                 ("send", lambda: send_rate(place, ring, int(SEND_LINES * seconds)))]
        found = [{name: side() for name, side in (sides[::-1] if turn % 2 else sides)} for turn in range(count)]
    return [run | {"events_ratio": run["events"] / run["threads"], "bodies_ratio": run["bodies"] / run["send"], "idle_mib": idle_mib}
            for run in found]


def rows():
    return [Row("gateway", "the HTTP gateway with 50 connections", runs,
                [Limit("one event per request, against 50 threads on one client", "events_ratio", at_least=0.7),
                 Limit("1,000 lines per request, against `anel send -`", "bodies_ratio", at_least=0.5),
                 Limit("MiB of an idle gateway", "idle_mib", at_most=20)], turns=9)]
