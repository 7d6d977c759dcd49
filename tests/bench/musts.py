"""What Anel has to reach on the bench's machine, beside what it reached. A table to read, not a test."""

import dataclasses

from tests.bench import age, backups, rows

BYTES_WRITTEN_TWICE = 2  # the journal and output.txt
WHOLE_ROUNDS_FROM = 4 * rows.KIB


@dataclasses.dataclass
class Must:
    what: str
    is_: float | None
    low: float | None
    high: float | None
    limit: float
    at_least: bool
    unit: str

    @property
    def verdict(self):
        if self.is_ is None:
            return "not measured"
        return "PASS" if (self.is_ >= self.limit if self.at_least else self.is_ <= self.limit) else "FAIL"


def figure(results, what, limit, unit, name, *path, at_least=True, scale=1.0):
    values = [value * scale for value in results.values(name, *path)]
    median = results.median(name, *path)
    return Must(what, None if median is None else median * scale, min(values, default=None),
                max(values, default=None), limit, at_least, unit)


def ratio(results, what, limit, above, below):
    """Of two medians; the runs of one do not belong to runs of the other, so there is no spread."""
    a, b = (results.median(name, "messages_per_second") for name in (above, below))
    return Must(what, None if not a or not b else 100 * a / b, None, None, limit, True, "%")


def latency_ratio(results, what, limit, peer, *path):
    """Of a lone message at the holder."""
    ours, theirs = results.median("anel-latency", "client_at_node_0", "p50_us"), results.median(peer, *path, "p50_us")
    return Must(what, None if not ours or not theirs else 100 * ours / theirs, None, None, limit, False, "%")


def disk_share(results, size):
    """Share of the disk's own bandwidth, counting what is written twice."""
    rate = results.median(f"size-{size}", "messages_per_second")
    disk = results.median("disk", "messages_per_second")
    share = None if not rate or not disk else 100 * rate * size * BYTES_WRITTEN_TWICE / (disk * rows.DISK_SIZE)
    return Must(f"{size // rows.KIB} KiB: share of the disk's append bandwidth", share, None, None, 50, True, "%")


def reading_ratios(figures):
    """[(what, its value, the most that it may be)] for the figures of one format. They hold on any machine.

    An output of ten times the size leaves room for noise, and for the journal, which is read from its last checkpoint.
    """
    tenth = figures["tenth"]
    growth = {key: figures[key] / tenth[key] for key in tenth}
    return [("by sequence, % of the time of grep", 100 * figures["by_sequence_ms"] / figures["grep_ms"], 100 / 30),
            ("by time, % of the time of grep", 100 * figures["by_time_ms"] / figures["grep_ms"], 100 / 30),
            ("all text, times the time of cat", figures["cat_mb_s"] / figures["text_mb_s"], 2),
            ("by sequence, times that at a tenth of the size", growth["by_sequence_ms"], 1.5),
            ("by time, times that at a tenth of the size", growth["by_time_ms"], 1.5),
            ("memory, MiB more than at a tenth of the size", max(0, figures["reader_mib"] - tenth["reader_mib"]), 8)]


def retention_musts(results):
    return [*(figure(results, f"`anel sign`, 100 B, `{name}`, on one core", 1_000_000, "msgs/s", f"sign-{name}",
                     "messages_per_second") for name in ("classic", "jsonl")),
            figure(results, "finding a message in an archive, against a plain file", 5, "times", "read-archive",
                   "times_plain", at_least=False),
            # A difference below this factor is noise.
            figure(results, "p99 at a tenth of the peak, with retention and archives against without", 1.3, "times",
                   "retention", "ratio", at_least=False)]


def backup_musts(results):
    return [figure(results, f"{shape}: {what} of the next backup, against the first", limit, "%", name, f"{what}_vs_first",
                   at_least=False, scale=100)
            for name, shape in backups.SHAPES.items() for what, limit in (("time", 10), ("bytes", 2))]


def age_musts(results):
    return [figure(results, age.TITLES[what], limit, "times", "age", what, "ratio", at_least=False)
            for what, limit in age.MUSTS.items()]


def events_musts(results):
    def at_most(what, limit, name, key, unit="times"):
        return figure(results, what, limit, unit, name, key, at_least=False)
    return [at_most("one rare user in the year: `--grep -w` against `zstdcat` and `grep -F`", 0.05, "events-year", "word"),
            at_most("the same without `-w`, which reads everything", 1, "events-year", "part"),
            at_most("archives with their word indexes against archives alone", 1.12, "events-year", "disk"),
            at_most("ack of a lone message while indexes are made, p50, against afterwards", 1.15, "events-year", "ack"),
            at_most("`anel read --client` on a plain file against `grep -F`", 1.2, "events-plain", "client"),
            at_most("an IPv4 address in the year, with `-w`, against `zstdcat` and `grep -F`", 0.08, "events-year", "address"),
            at_most("`anel verify` on the year against `zstdcat`", 1.4, "events-year", "verify"),
            at_most("a JSON field in a plain file against ripgrep", 1.4, "events-plain", "field"),
            at_most("a substring in a plain file against ripgrep", 2.1, "events-plain", "part"),
            at_most("the same with `-i`", 2.1, "events-plain", "any_case"),
            at_most("`--parse-json` against `cat`", 7, "events-plain", "parse_json"),
            at_most("`--raw` against the same text without escapes", 1.4, "events-plain", "raw"),
            at_most("writing against the same text without escapes", 1.2, "events-plain", "write"),
            at_most("`anel sign` against the same text without escapes", 1.2, "events-plain", "sign"),
            figure(results, "rate of Python's reader against redis-py with hiredis", 0.8, "times", "events-python", "ratio"),
            figure(results, "the same with one event a round", 0.8, "times", "events-python-singles", "ratio"),
            at_most("idle ring of three with limits and 2,555 archives", 1, "events-idle", "percent_of_a_core",
                    "% of a core")]


def steady_musts(results):
    return [figure(results, what, limit, "times the floor", name, key, at_least=False) for what, limit, name, key in (
        ("20 clients at 100 messages a second each: p50", 2.6, "steady-20", "p50"), ("the same: p99", 3, "steady-20", "p99"),
        ("5 clients at 20 messages a second each: CPU time", 3, "steady-5", "cpu"))]


def callers_musts(results):
    def target(what, limit, aim, unit, name, key, **options):
        return figure(results, f"{what} (aim: {aim})", limit, unit, f"callers-{name}", key, **options)
    return [*(target(f"a round, 50 {what} on one client", 42, 49, "messages", f"round-{name}", "messages_per_round")
              for name, what in (("cpp", "C++ threads"), ("python", "Python threads"), ("asyncio", "asyncio tasks"))),
            target("8 threads on one C++ client", 0.7, 1, "times hiredis", "threads-8", "ratio"),
            target("50 threads on one C++ client", 1.15, 2, "times hiredis", "threads-50", "ratio"),
            target("16 threads, syncs of 2 ms", 1.15, 1.6, "times hiredis", "threads-16-slow", "ratio"),
            target("500 waiting processes", 0.55, 0.8, "times the floor", "processes-500", "ratio"),
            target("1,000 waiting processes", 0.45, 0.8, "times the floor", "processes-1000", "ratio"),
            target("500 clients on a third of a core, last ack", 30, 10, "s", "overload", "all_acked_ms",
                   at_least=False, scale=0.001)]


def search_musts(results):
    return [figure(results, what, limit, unit, "search-feed", key, at_least=False, scale=scale) for what, limit, unit, key, scale in (
        ("one user with `-w`: CPU time of node and reader (aim: 1.1)", 1.5, "times a local search", "user_cpu", 1),
        ("a JSON field, the same (aim: 1.1)", 1.5, "times a local search", "field_cpu", 1),
        ("bytes sent for one user", 1000, "millionths of the log", "bytes", 1e6),
        ("one user at a round trip of 20 ms (aim: 2)", 8, "% of the time to download the log", "distant", 100),
        ("a writer's p50 beside continuous searches (aim: 1)", 1.2, "times alone", "p50", 1),
        ("its p99 (only an aim)", 1.5, "times alone", "p99", 1))]


def gateway_musts(results):
    return [figure(results, "one event a request, against 50 threads that share one `Client`", 0.7, "times", "gateway", "events_ratio"),
            figure(results, "1,000 lines a request, against `anel send -`", 0.5, "times", "gateway", "bodies_ratio"),
            figure(results, "memory of an idle gateway", 20, "MiB", "gateway", "idle_mib", at_least=False)]


def all_musts(results):
    rate = "messages_per_second"
    latency = ("anel-latency", "client_at_node_0"), ("anel-latency", "client_where_the_token_never_rests")
    musts = [
        figure(results, "100 B messages", 1_000_000, "msgs/s", "anel-100", rate),
        figure(results, "1 KiB messages", 150_000, "msgs/s", "anel-1024", rate),
        figure(results, "100 B, unbatched", 300_000, "msgs/s", "anel-unbatched", rate),
        ratio(results, "100 B against the plain pipeline", 25, "anel-100", "pipeline-100"),
        ratio(results, "unbatched against the plain pipeline", 40, "anel-unbatched", "pipeline-unbatched"),
        figure(results, "idle ack at the holder, p50", 450, "us", *latency[0], "p50_us", at_least=False),
        figure(results, "idle ack at the holder, p99", 1_000, "us", *latency[0], "p99_us", at_least=False),
        latency_ratio(results, "... against the plain pipeline", 110, "pipeline-latency", "client_at_node_0"),
        latency_ratio(results, "... against Redis", 160, "redis-latency", "latency"),
        figure(results, "idle ack at another node, p50", 700, "us", *latency[1], "p50_us", at_least=False),
        figure(results, "idle ack at another node, p99", 1_500, "us", *latency[1], "p99_us", at_least=False),
        figure(results, "500 silent clients and their nodes", 2.9, "% of a core", "many-silent", "percent_of_a_core",
               at_least=False),
        figure(results, "idle ring, all nodes", 1, "% of a core", "anel-idle", "percent_of_a_core", at_least=False),
        figure(results, "idle ring, written to disk in the run", 0, "bytes", "anel-idle", "written_bytes",
               at_least=False),
        figure(results, "idle ring, largest node", 32, "MiB", "anel-idle", "largest_node_mib", at_least=False),
        ratio(results, "33 nodes against 3", 50, "anel-nodes-33", "anel-nodes-3"),
    ]
    return musts + [disk_share(results, size) for size in rows.SIZES if size >= WHOLE_ROUNDS_FROM]
