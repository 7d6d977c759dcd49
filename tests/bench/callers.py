"""Many callers that each wait for their ack, on three nodes: threads that share a client, and hundreds of processes."""

import contextlib
import os
import pathlib

from tests.bench import measure, servers, steady
from tests.bench.common import wait_until
from tests.bench.rows import Row
from tests.bench.waiting import Pair, script, warm_up
from tests.bench.watching import ports_of

CALLERS = 50
OVERLOAD_SECONDS_MAX = 60


def round_size(name, what, send):
    """`send(place, ring, seconds)` loads the ring. The rounds are counted in its output."""
    def once(place, seconds):
        with steady.three_nodes(place) as ring:
            send(place, ring, seconds)
            output = ring.output()
        if not output.rounds:
            raise measure.Failed(f"nothing became durable in {seconds} s")
        return {"messages_per_round": len(output.messages) / len(output.rounds)}
    return Row(f"callers-round-{name}", "callers", f"messages in a round, {CALLERS} {what} on one client",
               lambda bench, count, seconds: [once(bench.place, 2 * seconds) for _ in range(count)])


def cpp(place, ring, seconds):
    measure.load(place, "threads", seconds, ports_of(ring), clients=CALLERS, warm_up=0)


def python(kind):
    return lambda _, ring, seconds: script("python_callers.py", kind, ring.addresses(), CALLERS, seconds)


def threads(count, slow=False):
    load = {"clients": count, "warm_up": warm_up(1)}

    def environment(bench):
        return {"LD_PRELOAD": bench.place.program("slow_syncs.so")} if slow else {}

    @contextlib.contextmanager
    def ours(bench):
        with steady.three_nodes(bench.place, environment(bench)) as ring:
            yield lambda seconds: measure.load(bench.place, "threads", seconds, ports_of(ring), **load)

    @contextlib.contextmanager
    def theirs(bench):
        with servers.Redis(bench.place.work, bench.unpacked, environment(bench)) as server:
            yield lambda seconds: measure.load(bench.place, "hiredis", seconds, server.ports, **load, **server.load_options)
    name, note = ("-slow", ", syncs of 2 ms") if slow else ("", "")
    return Pair(f"callers-threads-{count}{name}", f"{count} threads on one client{note}", "hiredis", ours, theirs).row("callers")


def processes(count, divisor):
    clients = count // divisor
    seconds_to_settle = warm_up(2 * clients)  # on two cores, 1,000 processes need 9 s to start and reach the holder

    def on(server):
        @contextlib.contextmanager
        def side(bench):
            with server(bench.place) as (kind, ports, _):
                yield lambda seconds: measure.load(bench.place, kind, 2 * seconds, ports, clients=clients, warm_up=seconds_to_settle)
        return side
    return Pair(f"callers-processes-{count}", f"{clients} waiting processes", "the floor",
                on(steady.ring_of_three), on(steady.floor)).row("callers")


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
            raise servers.NotHere(f"cannot create a cgroup with a CPU limit: {error}") from None
        members = cgroup / "cgroup.procs"
        stack.callback(wait_until, lambda: not members.read_text(encoding="ascii"), "the cgroup is empty")
        yield members


def overload(clients):
    def runs(bench, *_):
        with third_of_a_core() as members, steady.ring_of_three(bench.place) as (_, ports, pids):
            for pid in pids:
                members.write_text(str(pid), encoding="ascii")
            load = measure.flags({"ports": ",".join(map(str, ports)), "clients": clients, "seconds": OVERLOAD_SECONDS_MAX})
            return [measure.output_of(["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(members),
                                       bench.place.program("bench_load"), "first-acks", *load], 3 * OVERLOAD_SECONDS_MAX)]
    return Row("callers-overload", "callers", f"{clients} clients and the ring on a third of a core", runs)


def rows(quick):
    divisor = 50 if quick else 1
    return [round_size("cpp", "C++ threads", cpp), round_size("python", "Python threads", python("threads")),
            round_size("asyncio", "asyncio tasks", python("tasks")), threads(8), threads(50), threads(16, slow=True),
            processes(500, divisor), processes(1000, divisor), overload(500 // divisor)]
