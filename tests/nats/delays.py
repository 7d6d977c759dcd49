"""Measures how network delay between three machines affects a ring, compared with NATS alone.

    ./dev bench --delays [TURNS]

The table and plots of docs/reference/machines.md come from it. A lone message is measured at the machine whose server leads the
log, and at another one.
"""

import json
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.join(HERE, "..", "..")

from tests.bench import page, pictures, plots
from tests.bench.results import Results
from tests.bench.tables import markdown, spread
from tests.nats.machines import BINARIES, MACHINES, MachineRing, enter_machines

TURNS = int(sys.argv[1]) if len(sys.argv) > 1 else 5
TEXT_BYTES = 124  # what a message of 100 bytes takes in output.txt
TEXT = "x" * 512 * 1024  # for NATS alone; bench_ring sends the same letter
PINGS = (0.2, 2, 20)  # ms, there and back
TIMED = {
    "nats_leader": "NATS, 1 KiB append at the leader, ms",
    "nats_other": "NATS, 1 KiB append at a follower, ms",
    "ring_leader": "Anel, one message at the leader, ms",
    "ring_other": "Anel, one message at a follower, ms",
    "nats_rate": "NATS, 512 KiB appends, MB/s",
    "ring_rate": "Anel, MB/s of text",
    "ring_messages": "Anel, 100-byte messages per second",
}
PLOTS = (
    ("delay-latency", "Ack of a lone message", "ms", {"at the leader": "ring_leader", "elsewhere": "ring_other"}),
    ("delay-throughput", "Throughput", "MB/s", {"NATS alone": "nats_rate", "ring": "ring_rate"}),
)


def measure(ring, turn):
    """One turn. @return its TIMED"""
    figures = {}

    def run(machine, program, *words):
        done = subprocess.run(ring.on(machine, os.path.join(BINARIES, program), *map(str, words)),
                              input=TEXT, stdout=subprocess.PIPE, text=True, check=True, timeout=120)
        return json.loads(done.stdout)

    def bench_ring(machine, kind, addresses, *words):
        return run(machine, "bench_ring", kind, "--json", "--to", addresses, *words)["result"]

    def append(machine, size, seconds):
        return run(machine, "nats_append", ring.nats.address_at(machine) + "/speed", size, seconds)

    append(0, 1024, 0.1)  # makes this log
    nats_leader = ring.nats.wait_leader("ANEL_speed").id
    ring_leader = ring.nats.wait_leader("ANEL_orders").id
    for where, step in (("leader", 0), ("other", 1 + turn % (MACHINES - 1))):
        figures[f"nats_{where}"] = append((nats_leader + step) % MACHINES, 1024, 2)["p50_us"] / 1000
        machine = (ring_leader + step) % MACHINES
        lone = bench_ring(machine, "latency", ring.addresses().split(",")[machine], "--seconds", 9)
        figures[f"ring_{where}"] = lone["client_at_node_0"]["p50_us"] / 1000
    figures["nats_rate"] = append(nats_leader, 512 * 1024, 4)["megabytes_per_second"]
    full = bench_ring(ring_leader, "throughput", ring.addresses(), "--seconds", 6, "--batch", 256, "--window", 65536)
    figures["ring_messages"] = full["messages_per_second"]
    figures["ring_rate"] = figures["ring_messages"] * TEXT_BYTES / 1e6
    return figures


def write(results):
    rows = [(what, *(spread(results, f"delay-{ping}", key) for ping in PINGS)) for key, what in TIMED.items()]
    table = markdown(("round-trip time", *(f"{ping} ms" for ping in PINGS)), rows)
    print(table)
    page.rewrite(os.path.join(ROOT, "docs", "reference", "machines.md"), {"delays": table})
    for name, title, unit, series in PLOTS:
        lines = {words: pictures.points(results, "delay", PINGS, key) for words, key in series.items()}
        svg = plots.line_plot(title, "ms from one machine to another and back", unit, lines,
                              [(ping, str(ping)) for ping in PINGS])
        with open(os.path.join(ROOT, "docs", "plots", f"{name}.svg"), "w", encoding="utf-8") as file:
            file.write(svg)


def main():
    enter_machines()
    results = Results(os.path.join(ROOT, "build", "delays.json"))
    for ping in PINGS:
        with MachineRing(BINARIES, ping) as ring:
            ring.wait_healthy()
            results.put(f"delay-{ping}", [measure(ring, turn) for turn in range(TURNS)])
    write(results)


if __name__ == "__main__":
    main()
