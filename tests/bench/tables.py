"""The tables of docs/internals/PERFORMANCE.md, of README.md here, and of the terminal: the same text."""

import re

from tests.bench import equal, musts, reading, rows, sending, waiting, watching


def number(value):
    if value is None:
        return "-"
    if abs(value) >= 100 or value == int(value):
        return f"{value:,.0f}"
    return f"{value:.3g}"


def spread(results, name, *path):
    """median (lowest to highest), or why there is none."""
    values = results.values(name, *path)
    if not values:
        return results.all.get(name, {}).get("absent") and "not here" or "-"
    median = results.median(name, *path)
    return number(median) if len(values) == 1 else f"{number(median)} ({number(min(values))}-{number(max(values))})"


def percentiles(results, name, *path):
    if not results.values(name, *path):
        return "-"
    return " / ".join(number(results.median(name, *path, key)) for key in ("p50_us", "p99_us"))


def markdown(head, body):
    """A table whose columns line up in a terminal as well."""
    widths = [max(len(str(row[column])) for row in [head, *body]) for column in range(len(head))]
    def line(cells):
        return "| " + " | ".join(str(cell).ljust(width) for cell, width in zip(cells, widths)) + " |"
    return "\n".join([line(head), "|" + "|".join("-" * (width + 2) for width in widths) + "|", *map(line, body)])


def is_whole(table):
    """Whether everything in it was measured. If not, the page keeps what it has."""
    return re.search(r"\| -\s", table) is None


LONE = (("Anel, at the node where the token rests", "anel-latency", "client_at_node_0"),
        ("Anel, at another node, to which the token follows", "anel-latency", "client_at_another_node"),
        ("Anel, in turn with a client at another node", "anel-latency", "client_where_the_token_never_rests"),
        ("plain pipeline", "pipeline-latency", "client_at_node_0"),
        ("Redis XADD, appendfsync always", "redis-latency", "latency"),
        ("etcd, 5 nodes", "etcd-latency", "latency"),
        ("NATS JetStream, 5 of 5, synchronous", "nats-latency", "latency"))


def ack_table(results, head, lines):
    """How long an ack takes; a line is what it is, a row's name, and the key of its latency."""
    body = [(what, *(spread(results, name, path, key) for key in ("p50_us", "p99_us", "max_us")))
            for what, name, path in lines]
    return markdown((head, "p50", "p99", "longest"), body)


def before_table(results):
    """Today's build against an earlier one, measured in turn."""
    figures = [(f"{what}, {key}", name, (path, f"{key}_us")) for what, name, path in LONE[:3] for key in ("p50", "p99")]
    figures += [("5 clients, one message in flight each, msgs/s", "anel-one-each", ("messages_per_second",)),
                ("100 B in batches, msgs/s", "anel-100", ("messages_per_second",)),
                ("500 silent clients, % of a core", "many-silent", ("percent_of_a_core",))]
    body = []
    for what, name, path in figures:
        now, before = (results.median(row, *path) for row in (name, f"before-{name}"))
        body.append((what, number(before), number(now), number(now / before) if now and before else "-"))
    body.append(("half of the earlier peak, p99",
                 *(number(results.median("before-fixed-rate", key)) for key in ("theirs", "ours", "ratio"))))
    return markdown(("", "before", "now", "ratio"), body)


def pair_table(results, pairs):
    body = []
    for pair in pairs:
        ours, theirs, ratio = (results.median(pair.name, key) for key in ("ours", "theirs", "ratio"))
        body.append((pair.load, pair.peer, number(ours), number(theirs), spread(results, pair.name, "ratio"),
                     f"{number(pair.must)} {pair.verdict(ratio)}" if pair.must else ""))
    return markdown(("messages a second", "beside", "Anel", "peer", "ratio", "must"), body)


def must_table(judged):
    body = []
    for must in judged:
        measured = number(must.is_)
        if must.low is not None and must.low != must.high:
            measured += f" ({number(must.low)}-{number(must.high)})"
        sign = "at least" if must.at_least else "at most"
        body.append((must.what, f"{sign} {number(must.limit)} {must.unit}", measured, must.verdict))
    return markdown(("what", "must", "measured: median (lowest-highest)", ""), body)


def peer_table(results):
    rate = "messages_per_second"
    ours = results.median("anel-100", rate)
    head = ("system", "durable copies", "in flight a client", "msgs/s, 100 B", "msgs/s, 1 KiB",
            "one in flight, p50 / p99 us", "Anel is")
    body = []
    def add(system, copies, flight, name, name_1024=None, latency=None):
        theirs = results.median(name, rate)
        times = f"{number(ours / theirs)} x" if ours and theirs and not name.startswith("anel") else ""
        body.append((system, copies, flight, spread(results, name, rate),
                     spread(results, name_1024, rate) if name_1024 else "", latency or "", times))
    add("**Anel**, 5 nodes, batches of 256", "1, shared", "65,536", "anel-100", "anel-1024",
        percentiles(results, "anel-latency", "client_at_node_0"))
    add("**Anel**, 5 nodes, a message a push", "1, shared", "1,024", "anel-unbatched")
    add("**Anel**, 5 nodes, one message at a time", "1, shared", 1, "anel-one-each")
    add("plain pipeline, batches of 256", 1, "65,536", "pipeline-100", "pipeline-1024",
        percentiles(results, "pipeline-latency", "client_at_node_0"))
    add("plain pipeline, a message a push", 1, "1,024", "pipeline-unbatched")
    add("plain pipeline, one message at a time", 1, 1, "pipeline-one-each")
    for window in (1, 64, 512):
        add("Redis XADD, appendfsync always", 1, window, f"redis-{window}-100", f"redis-{window}-1024",
            percentiles(results, "redis-latency", "latency") if window == 1 else None)
    add("etcd, 5 nodes", 5, 64, "etcd-100", "etcd-1024", percentiles(results, "etcd-latency", "latency"))
    add("etcd, 5 nodes, 100 puts a transaction", 5, "16 x 100", "etcd-transaction-100")
    add("NATS JetStream, 5 of 5, synchronous", 5, 64, "nats-100", "nats-1024",
        percentiles(results, "nats-latency", "latency"))
    for batch in (1, 64, 1024):
        lines = "1 line" if batch == 1 else f"{batch:,} lines"
        add(f"5 processes, flock, {lines} a lock", 1, f"{batch:,}", f"flock-{batch}-100", f"flock-{batch}-1024")
    return markdown(head, body)


def bare_table(results):
    laps = results.median("pair", "messages_per_second")
    disk = results.median("disk", "messages_per_second")
    hop = None if not laps else 1e6 / laps / 5
    return markdown(("what", "measured"), [
        ("a lap of a 64 B token, 5 processes, ZeroMQ PAIR over TCP",
         f"{spread(results, 'pair', 'messages_per_second')} laps/s, {number(hop)} us a hop"),
        ("append 1 MiB and fdatasync, one process",
         f"{number(disk and disk * rows.DISK_SIZE / 1e6)} MB/s"),
    ])


def idle_table(results):
    return markdown(("idle ring of 5", "measured"), [
        ("processor, all nodes, % of one core", spread(results, "anel-idle", "percent_of_a_core")),
        ("the same with 500 silent clients, and theirs", spread(results, "many-silent", "percent_of_a_core")),
        ("switches a second, all nodes", spread(results, "anel-idle", "switches_per_second")),
        ("bytes written to disk", spread(results, "anel-idle", "written_bytes")),
        ("largest node, MiB", spread(results, "anel-idle", "largest_node_mib")),
    ])


def sweep_table(results, prefix, values, what):
    body = [(f"{value:,}", spread(results, f"{prefix}-{value}", "messages_per_second"),
             spread(results, f"{prefix}-{value}", "megabytes_per_second")) for value in values]
    return markdown((what, "msgs/s", "MB/s"), body)


# What it is, its key, and the least that it must be on the bench's machine.
READING = (("the output, GB", "gigabytes", None),
           ("a message near the end: `grep -m1`, ms", "grep_ms", None),
           ("`anel read --sequence`, ms", "by_sequence_ms", None),
           ("`anel read --since`, ms", "by_time_ms", None),
           ("all of it: `cat`, MB/s", "cat_mb_s", None),
           ("`anel read`, MB/s", "text_mb_s", None),
           ("`anel read --raw`, MB/s", "raw_mb_s", 350),
           ("`anel read --json`, MB/s", "json_mb_s", 175),
           ("`anel export --format csv`, MB/s", "csv_mb_s", 70),
           ("memory of a reader, MiB", "reader_mib", None))


def reading_table(results):
    head = ("reading", *(f"`{name}`" for name in reading.FORMATS), "must", "")
    runs = [run for name in reading.FORMATS for run in results.values(f"read-{name}")]
    if len(runs) < len(reading.FORMATS):
        return markdown(head, [("not measured yet", "-", "-", "", "")])

    def judged(what, values, must, holds):
        return (what, *map(number, values), must, "PASS" if holds else "FAIL")
    body = []
    for what, key, least in READING:
        values = [run[key] for run in runs]
        body.append(judged(what, values, f"at least {least}", min(values) >= least) if least else
                    (what, *map(number, values), "", ""))
    for ratios in zip(*map(musts.reading_ratios, runs)):
        (what, *_), values, (most, *_) = zip(*ratios)
        body.append(judged(what, values, f"at most {number(most)}", max(values) <= most))
    return markdown(head, body)


def sending_table(results):
    head = ("from the source", "measured", "must", "")
    body = [(what, number(value), must, {None: "", True: "PASS", False: "FAIL"}[holds])
            for run in results.values("send-resume") for what, value, must, holds in sending.judged(run)]
    return markdown(head, body or [("not measured yet", "-", "", "")])


def machine_table(about):
    return markdown(("", ""), list(about.items()))


def long_table(results):
    return markdown(("long runs", "measured"),
                    [(run["what"], run["measured"]) for name in sorted(results.all) if name.startswith("long-")
                     for run in results.all[name]["runs"]] or [("not measured yet", "-")])


def all_tables(results):
    """By the names that stand in the page's markers."""
    return {
        "machine": machine_table(results.all.get("machine", {}).get("about", {})),
        "equal": markdown(("messages a second", *equal.SYSTEMS),
                          [(one.title, *(spread(results, one.name, system) for system in equal.SYSTEMS))
                           for one in equal.WORKLOADS]),
        "waiting": pair_table(results, waiting.PAIRS),
        "watching": pair_table(results, watching.PAIRS),
        "lone": ack_table(results, "ack of a lone message, us", LONE),
        "musts": must_table(musts.all_musts(results)),
        "retention": must_table(musts.retention_musts(results)),
        "backups": must_table(musts.backup_musts(results)),
        "age": must_table(musts.age_musts(results)),
        "gateway": must_table(musts.gateway_musts(results)),
        "events": must_table(musts.events_musts(results)),
        "steady": must_table(musts.steady_musts(results)),
        "callers": must_table(musts.callers_musts(results)),
        "search": must_table(musts.search_musts(results)),
        "peers": peer_table(results),
        "bare": bare_table(results),
        "latency": ack_table(results, "ack of a message, us",
                             [("under half of the peak load", "anel-half-peak", "latency")]),
        "idle": idle_table(results),
        "size": sweep_table(results, "size", rows.SIZES, "bytes of a message"),
        "nodes": sweep_table(results, "nodes", rows.NODES, "nodes"),
        "clients": sweep_table(results, "clients", rows.CLIENTS, "clients"),
        "long": long_table(results),
        "reading": reading_table(results),
        "sending": sending_table(results),
    }
