"""Many callers that each wait for their ack: threads that share one client, and hundreds of processes. The ring has three nodes."""

import contextlib
import os
import pathlib

from tests.bench import light_traffic, measure, peers, rings
from tests.bench.measure import script, warm_up
from tests.bench.rings import ports_of
from tests.bench.rows import Limit, Row, pair, repeated, side
from tests.support.harness import wait_until

CALLERS = 50
OVERLOAD_SECONDS_MAX = 60


def round_size(name, what, send):
    """`send(place, ring, seconds)` loads the ring. The rounds are counted in its output."""
    def once(place, seconds):
        with rings.shared(place, 3) as ring:
            send(place, ring, seconds)
            output = ring.output()
        if not output.rounds:
            raise measure.Failed(f"nothing became durable in {seconds} s")
        return {"messages_per_round": len(output.messages) / len(output.rounds)}
    return Row(f"callers-round-{name}", f"{CALLERS} {what} on one client", repeated(once),
               [Limit("messages per round", "messages_per_round", at_least=42)], seconds=2)


def cpp(place, ring, seconds):
    measure.load(place, "threads", seconds, ports_of(ring), clients=CALLERS, warm_up=0)


def python(kind):
    return lambda _, ring, seconds: script("python_callers.py", kind, ring.addresses(), CALLERS, seconds)


def threads(count, at_least, slow=False):
    load = {"clients": count, "warm_up": warm_up(1)}

    def environment(place):
        return {"LD_PRELOAD": place.program("slow_syncs.so")} if slow else {}
    ours = side(lambda place: rings.shared(place, 3, environment(place)),
                lambda place, ring, seconds: measure.load(place, "threads", seconds, ports_of(ring), **load))
    theirs = side(lambda place: peers.Redis(place, environment(place)),
                  lambda place, server, seconds: measure.load(place, "hiredis", seconds, server.ports, **load, **server.load_options))
    name, note = ("-slow", ", with syncs of 2 ms") if slow else ("", "")
    return pair(f"callers-threads-{count}{name}", f"{count} threads on one client, against hiredis{note}", ours, theirs,
                at_least=at_least, turns=3)


def scaled(place, clients):
    return clients // 50 if place.quick else clients


def processes(count, at_least):
    def once(place, server, seconds):
        kind, ports, _ = server
        clients = scaled(place, count)
        # On two cores, 1,000 processes need 9 s to start and reach the holder.
        return measure.load(place, kind, seconds, ports, clients=clients, warm_up=warm_up(2 * clients))
    return pair(f"callers-processes-{count}", f"{count} waiting processes, against the floor",
                side(light_traffic.ring_of_three, once), side(light_traffic.floor, once), at_least=at_least, turns=3, seconds=2)


@contextlib.contextmanager
def third_of_a_core():
    """Yields the file of a new cgroup to which a process writes its pid to join. All members must exit within the block."""
    root = pathlib.Path("/sys/fs/cgroup")
    parent, quota = (root / "cpu", "cpu.cfs_quota_us") if (root / "cpu/tasks").exists() else (root, "cpu.max")
    cgroup = parent / f"anel-bench-{os.getpid()}"
    with contextlib.ExitStack() as stack:
        try:
            cgroup.mkdir()
            stack.callback(cgroup.rmdir)
            with open(cgroup / quota, "r+", encoding="ascii") as file:
                file.write("33333")  # us of the default period, 100 ms
        except OSError as error:
            raise peers.NotHere(f"cannot create a cgroup with a CPU limit: {error}") from None
        members = cgroup / "cgroup.procs"
        stack.callback(wait_until, lambda: not members.read_text(encoding="ascii"), "the cgroup is empty")
        yield members


def overload(place, *_):
    with third_of_a_core() as members, light_traffic.ring_of_three(place) as (_, ports, pids):
        for pid in pids:
            members.write_text(str(pid), encoding="ascii")
        load = measure.flags({"ports": ",".join(map(str, ports)), "clients": scaled(place, 500), "seconds": OVERLOAD_SECONDS_MAX})
        return [measure.output_of(["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(members),
                                   place.program("bench_load"), "first-acks", *load], 3 * OVERLOAD_SECONDS_MAX)]


def rows():
    return [round_size("cpp", "C++ threads", cpp), round_size("python", "Python threads", python("threads")),
            round_size("asyncio", "asyncio tasks", python("tasks")),
            threads(8, 0.7), threads(50, 1.15), threads(16, 1.15, slow=True), processes(500, 0.55), processes(1000, 0.45),
            Row("callers-overload", "500 clients and the ring on a third of a core (needs root)", overload,
                [Limit("ms until every client has its first ack", "all_acked_ms", at_most=30_000)])]
