"""Writes the figures of one run into docs/reference/performance.md and both READMEs, between their `bench:` markers.

    python3 -m tests.bench.page build/bench/results.json

does that again from a saved run, for example after a change to a table's layout.
"""

import json
import pathlib
import re
import statistics
import sys

from tests.bench.pauses import KILL_BOUND_MS
from tests.bench.rows import P50, P99, RATE, figure_at
from tests.support.harness import REPOSITORY

PAGES = ("docs/reference/performance.md", "README.md", "README.pt-BR.md")
ROWS = ("equal-1-1", "equal-5-1", "equal-50-1", "equal-5-256", "python-one", "python-reader", "bulk-100", "bulk-events",
        "bulk-file", "replicated-1", "replicated-5", "replicated-50", "pause-kill", "pause-freeze", "pause-restart",
        "pause-nats-leader", "idle", "idle-clients", "idle-nats", "wait-slow-5", "wait-slow-16", "watch-feed", "search")
EQUAL = ("fast", "strict", "redis", "sqlite", "flock")
REPLICATED = ("anel", "nats", "etcd")

ENGLISH = """{rates}

This disk took {sync} ms per sync; a quicker one favors Redis and SQLite, and a slower one favors Anel.

The median pause in acks lasts for {killed} ms when the holder is killed (target: {bound} ms), and for {frozen} ms when it freezes."""

PORTUGUESE = """{rates}

Este disco levou {sync} ms em cada sync; um mais veloz favorece o Redis e o SQLite, e um mais lento favorece o Anel.

Na mediana, os acks param por {killed} ms quando o detentor cai (meta: {bound} ms), e por {frozen} ms quando ele trava."""


def number(value):
    """Rounds to three significant digits."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:g}"


class Results:
    def __init__(self, saved):
        self.saved = saved
        self.machine = saved["machine"]

    def values(self, row, path):
        return [figure_at(run, path) for run in self.saved[row]]

    def median(self, row, *path):
        return statistics.median(self.values(row, path))

    def cell(self, row, *path, scale=1):
        """The median, with the lowest and the highest figure in parentheses."""
        values = [value * scale for value in self.values(row, path)]
        median, low, high = map(number, (statistics.median(values), min(values), max(values)))
        return median if low == high else f"{median} ({low}–{high})"

    def compared(self, row, sides, path=RATE, best=max, scale=1):
        """One cell for each side, with the best median in bold."""
        winner = best(sides, key=lambda side: self.median(row, side, *path))
        return [re.sub(r"^\S+", r"**\g<0>**" if side == winner else r"\g<0>", self.cell(row, side, *path, scale=scale))
                for side in sides]

    def latencies(self, row, sides):
        return [(f"{name}, ms", *self.compared(row, sides, path, min, 0.001)) for name, path in (("p50", P50), ("p99", P99))]


def table(head, *body):
    return "\n".join(["| " + " | ".join(head) + " |", "|---" * len(head) + "|", *("| " + " | ".join(row) + " |" for row in body)])


def workloads(batches):
    return {"equal-1-1": "1", "equal-5-1": "5", "equal-50-1": "50", "equal-5-256": f"5, {batches} 256"}


def performance(results):
    """The blocks of performance.md, by the names in their markers."""
    cell, compared = results.cell, results.compared
    systems, replicated = ("Anel, fast", "Anel, strict", "Redis", "SQLite", "flock"), ("Anel on NATS", "JetStream", "etcd")
    searches = (("read everything", "all", "`cat`"), ("find a sequence number", "sequence", "`grep -m1`"),
                ("find a JSON field's value", "field", "ripgrep"), ("archives: find one user with `-w`", "word", "`zstdcat`, `grep`"),
                ("archives: find a substring", "part", "`zstdcat`, `grep`"))
    return {
        "machine": "\n".join(f"- **{name}:** {value}" for name, value in results.machine.items()),
        "throughput": table(("clients", *systems),
                            *((title, *compared(row, EQUAL)) for row, title in workloads("with batches of").items())),
        "single": table(("clients", "one node", "five nodes, fast", "five nodes, strict"),
                        *((title, *compared(row, ("single", "fast", "strict"))) for row, title in workloads("with batches of").items())),
        "slow_disk": table(("clients", *systems), *((str(clients), *compared(f"wait-slow-{clients}", EQUAL)) for clients in (5, 16))),
        "latency": table(("time to ack", *systems), *results.latencies("equal-1-1", EQUAL)),
        "bulk": table(("load", "ring", "messages per second"),
                      ("five C++ clients, 100-byte messages", "five nodes, one folder", cell("bulk-100", *RATE)),
                      ("one `anel send`, JSON events", "three nodes, one folder", cell("bulk-events", "shared", *RATE)),
                      ("one `anel send`, JSON events", "three nodes on NATS", cell("bulk-events", "replicated", *RATE))),
        "file": table(("messages per second", "Anel, fast", "Anel, strict", "Redis"),
                      ("a file of JSON events", *compared("bulk-file", ("fast", "strict", "redis")))),
        "python": table(("messages per second", "Anel", "redis-py"),
                        ("send and wait for the ack", *compared("python-one", ("ours", "theirs"))),
                        ("read stored messages", *compared("python-reader", ("ours", "theirs")))),
        "pauses": table(("failure", "pause, ms"), ("the holder is killed", cell("pause-kill", "pause_ms")),
                        ("the holder freezes", cell("pause-freeze", "pause_ms")),
                        ("a single node is killed, and restarted at once", cell("pause-restart", "pause_ms")),
                        ("on NATS: the leading server is killed", cell("pause-nats-leader", "pause_ms"))),
        "replicated": table(("clients", *replicated),
                            *((str(clients), *compared(f"replicated-{clients}", REPLICATED)) for clients in (1, 5, 50))),
        "replicated_latency": table(("time to ack", *replicated), *results.latencies("replicated-1", REPLICATED)),
        "idle": table(("five idle nodes", "cost"), ("CPU, % of one core", cell("idle", "percent_of_a_core")),
                      ("CPU including 500 connected clients, %", cell("idle-clients", "percent_of_a_core")),
                      ("memory of the largest node, MiB", cell("idle", "largest_mib")),
                      ("bytes written to disk", cell("idle", "written_bytes")),
                      ("three nodes on NATS instead: CPU including the servers, %", cell("idle-nats", "percent_of_a_core"))),
        "readers": table(("time to reader", "`anel watch`", "Redis `XREAD BLOCK`"),
                         *results.latencies("watch-feed", ("ours", "theirs"))),
        "search": table(("task", "`anel read`, ms", "other tool, ms", "other tool"),
                        *((task, *compared("search", ("ours", "theirs"), (key,), min, 1000), tool) for task, key, tool in searches)),
        "compression": table(("the same events", "size"), ("number of events", cell("search", "events")),
                             ("uncompressed, MB", cell("search", "text_bytes", scale=1e-6)),
                             ("archives, MB", cell("search", "archive_bytes", scale=1e-6)),
                             ("word indexes, MB", cell("search", "index_bytes", scale=1e-6)),
                             ("compression ratio, including the indexes", cell("search", "compression"))),
    }


def readme(results, head, batches, template, localize=str):
    rates = table(head, *((title, *(localize(number(results.median(row, side, *RATE))) for side in EQUAL))
                          for row, title in workloads(batches).items()))
    figures = {"sync": results.median("equal-1-1", "flock", *P50) / 1000,  # a lone flock client only appends and syncs
               "killed": results.median("pause-kill", "pause_ms"), "bound": KILL_BOUND_MS,
               "frozen": results.median("pause-freeze", "pause_ms")}
    text = template.format(rates=rates, **{name: localize(number(value)) for name, value in figures.items()})
    return {"readme": f"\n{text}\n"}


def blocks(results):
    """{page: {marker: text}}"""
    english = readme(results, ("clients", "Anel, fast", "Anel, strict", "Redis, `appendfsync always`", "SQLite",
                               "a plain file with `flock`"), "with batches of", ENGLISH)
    portuguese = readme(results, ("clientes", "Anel, fast", "Anel, strict", "Redis, `appendfsync always`", "SQLite",
                                  "um arquivo comum com `flock`"),
                        "com lotes de", PORTUGUESE, lambda figure: figure.translate(str.maketrans(",.", ".,")))
    return dict(zip(PAGES, ({name: f"\n{text}\n" for name, text in performance(results).items()}, english, portuguese)))


def rewritten(text, its_blocks):
    for name, block in its_blocks.items():
        begin, end = f"<!-- bench:{name} -->\n", f"<!-- /bench:{name} -->"
        text, found = re.subn(f"{begin}.*?{end}", lambda _: f"{begin}{block}\n{end}", text, flags=re.DOTALL)
        if found != 1:
            raise ValueError(f"the page must have exactly one pair of markers for '{name}'")
    return text


def write(results):
    """Changes no page unless all of them can be rewritten."""
    texts = {REPOSITORY / name: rewritten((REPOSITORY / name).read_text(encoding="utf-8"), its_blocks)
             for name, its_blocks in blocks(results).items()}
    for path, text in texts.items():
        path.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    write(Results(json.loads(pathlib.Path(sys.argv[1]).read_text(encoding="utf-8"))))
