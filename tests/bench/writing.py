"""Write throughput and latency on one machine, compared with Redis, SQLite and a plain file under flock."""

import contextlib
import functools
import os
import pathlib
import subprocess
import time
import unittest.mock

from tests.bench import events, measure, peers, rings
from tests.bench.measure import script, warm_up
from tests.bench.rows import P50, Limit, Row, in_turn, pair, repeated, side
from tests.support.ring import store_keys

KIB = 1024
LIBRARY_DEFAULTS = {"batch": 256, "window": 65536}
BULK_WARM_UP = 2.5  # s; a client drains its window through its first node before it moves to the holder, which can take 1.4 s
EQUAL = ((1, 1), (5, 1), (50, 1), (5, 256))  # clients, and messages per request


def processes(clients, **options):
    return {"clients": clients, "processes": "true", "warm_up": warm_up(clients), **options}


def anel(kind, clients, settings=None, nodes=5, **options):
    """Clients of the library start out spread over the nodes. Plain sockets cannot move, so they all use one node."""
    def once(place, ring, seconds):
        ports = rings.ports_of(ring)
        return measure.load(place, kind, seconds, ports if kind == "library" else ports[:1], **processes(clients, **options))
    return side(functools.partial(rings.shared, nodes=nodes, settings=settings), once)


def redis(clients, **options):
    return side(peers.Redis, lambda place, server, seconds: measure.load(
        place, "redis", seconds, server.ports, **processes(clients, **options), **server.load_options))


def on_file(kind, clients, **options):
    return side(measure.Place.folder, lambda place, folder, seconds: measure.load(
        place, kind, seconds, path=os.path.join(folder, "log"), **processes(clients, **options)))


flock, sqlite = functools.partial(on_file, "flock"), functools.partial(on_file, "sqlite")


def equal(clients, batch):
    kind = "library" if batch == 1 else "anel"  # the library would choose its own batch size
    sides = {"fast": anel(kind, clients, {"ANEL_MODE": "fast"}, batch=batch),
             "strict": anel(kind, clients, {"ANEL_MODE": "strict"}, batch=batch),
             "single": anel(kind, clients, {"ANEL_MODE": "strict"}, nodes=1, batch=batch),
             "redis": redis(clients, batch=batch), "sqlite": sqlite(clients, batch=batch), "flock": flock(clients, batch=batch)}
    return Row(f"equal-{clients}-{batch}", f"{clients} x {batch} in flight: both modes, one node, Redis, SQLite and flock",
               in_turn(sides), turns=5)


def slow_disk(clients):
    def runs(place, turns, seconds):
        with place.folder() as folder:
            (file := pathlib.Path(folder, "sync_seconds")).write_text("0.005", encoding="ascii")
            slow = {"LD_PRELOAD": place.program("slow_syncs.so"), "SYNC_SECONDS_FILE": str(file)}
            sides = {mode: anel("library", clients, {"ANEL_MODE": mode, **slow}) for mode in ("fast", "strict")}
            with unittest.mock.patch.dict(os.environ, slow):
                others = {"redis": redis(clients), "sqlite": sqlite(clients), "flock": flock(clients)}
                return in_turn(sides | others)(place, turns, seconds)
    # Two groups of clients that take turns get at most one half.
    share = Limit("share of the syncs that serve a client", lambda run: run["fast"]["messages_per_second"] * 0.005 / clients, 0.6)
    return Row(f"wait-slow-{clients}", f"{clients} clients and syncs of 5 ms: both modes, Redis, SQLite and flock", runs,
               [share], turns=5)


def bulk(nodes=5, idempotency_keys=0, **options):
    """Each run has a ring of its own, because it writes gigabytes."""
    def once(place, _, seconds):
        with rings.shared(place, nodes) as ring:
            store_keys(ring, range(idempotency_keys))
            return measure.load(place, "bulk", seconds, rings.ports_of(ring), warm_up=BULK_WARM_UP, **LIBRARY_DEFAULTS | options)
    return side(contextlib.nullcontext, once)


def bulk_row(name, title, at_least, **options):
    def once(place, seconds):
        with bulk(**options)(place) as run:
            return run(seconds)
    return Row(name, title, repeated(once), [Limit("messages per second", "messages_per_second", at_least)], seconds=3)


def bulk_file(place, turns, seconds):
    """A file of 74 MB. Redis gets its commands ready-made, and each time includes the start of the client."""
    lines = events.events_of(place, 0, 5000 if place.quick else 100_000).splitlines()
    commands = (b"*5\r\n$4\r\nXADD\r\n$3\r\nlog\r\n$1\r\n*\r\n$1\r\nm\r\n$%d\r\n%s\r\n" % (len(line), line) for line in lines)

    def rate(*command, **options):
        begun = time.monotonic()
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL, **options)  # waiting with a timeout would poll
        return {"messages_per_second": len(lines) / (time.monotonic() - begun)}

    with place.folder() as folder:
        (for_anel := pathlib.Path(folder, "events")).write_bytes(b"\n".join([*lines, b""]))
        (for_redis := pathlib.Path(folder, "commands")).write_bytes(b"".join(commands))
        os.sync()

        def send(_, ring, __):
            return rate(place.program("anel"), "send", "--quiet", "--nodes", ring.addresses(), "--file", for_anel)

        def pipe(_, server, __):
            with for_redis.open("rb") as file:
                return rate("redis-cli", "-p", str(server.ports[0]), "--pipe", stdin=file)
        sides = {mode: side(functools.partial(rings.shared, settings={"ANEL_MODE": mode}), send) for mode in ("fast", "strict")}
        return in_turn(sides | {"redis": side(peers.Redis, pipe)})(place, turns, seconds)


def disk_share(size):
    """Anel writes each message twice, to the journal and to the output."""
    def share(run):
        return 2 * size * run["ring"]["messages_per_second"] / (KIB * KIB * run["disk"]["messages_per_second"])
    return Row(f"bulk-{size // KIB}k-disk", f"messages of {size // KIB} KiB, against appending 1 MiB per sync",
               in_turn({"ring": bulk(size=size), "disk": flock(1, size=KIB * KIB)}),
               [Limit("share of the disk's bandwidth", share, at_least=0.5)], seconds=3)


def python(kind, title, at_least):
    return pair(f"python-{kind}", title,
                side(rings.shared, lambda _, ring, seconds: script("python_load.py", f"anel-{kind}", ring.addresses(), seconds)),
                side(peers.Redis, lambda _, server, seconds: script("python_load.py", f"redis-{kind}", server.address, seconds)),
                at_least=at_least, turns=5)


def rows():
    lone = pair("wait-1", "one client, against Redis", anel("library", 1), redis(1), figure=P50, at_most=1.6)
    lone.limits += [Limit("p50 in microseconds", lambda run: run["ours"]["latency"]["p50_us"], at_most=450),
                    Limit("p99 in microseconds", lambda run: run["ours"]["latency"]["p99_us"], at_most=1000)]
    return [*(equal(*workload) for workload in EQUAL), slow_disk(5), slow_disk(16), lone,
            pair("wait-5", "5 clients, against Redis", anel("library", 5), redis(5), at_least=0.72),
            pair("wait-500", "500 clients, against bare libzmq sockets", anel("library", 500), anel("dealer", 500), at_least=0.54),
            pair("wait-sockets-5", "5 plain sockets, against Redis", anel("anel", 5), redis(5), at_least=0.945),
            pair("wait-sockets-50", "50 plain sockets, against Redis", anel("anel", 50), redis(50), at_least=0.72),
            python("one", "one Python client, against redis-py", 0.54),
            python("many", "bulk load from Python, against a redis-py pipeline", 2.7),
            bulk_row("bulk-100", "bulk load with messages of 100 bytes", 1_000_000),
            Row("bulk-file", "`anel send --file` with JSON events: both modes, and Redis", bulk_file,
                [Limit("strict mode, against fast mode", lambda run: run["strict"]["messages_per_second"]
                       / run["fast"]["messages_per_second"], at_least=0.5)], turns=5),
            bulk_row("bulk-1k", "bulk load with messages of 1 KiB", 150_000, size=KIB),
            bulk_row("bulk-unbatched", "bulk load with one message per request", 300_000, batch=1, window=1024, stay="true"),
            pair("bulk-flock", "bulk load, against flock with 1,024 lines per sync", bulk(), flock(5, batch=1024),
                 at_least=0.945, seconds=3),
            pair("bulk-keys", "bulk load with a full table of idempotency keys, against an empty one",
                 bulk(idempotency_keys=100_000), bulk(), at_least=0.8, turns=5, seconds=3),
            pair("bulk-nodes", "bulk load on 33 nodes, against 3", bulk(33), bulk(3), at_least=0.5, turns=3, seconds=3),
            *(disk_share(size * KIB) for size in (4, 16, 64, 256, 1024))]
