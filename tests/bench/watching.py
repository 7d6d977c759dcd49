"""Pairs, as in waiting.py, for what users feel beside their acks: readers, three machines, and very many clients."""

import contextlib
import dataclasses
import glob
import json
import subprocess
import tempfile
import time

from tests.bench import measure, servers
from tests.bench.common import free_ports, wait_until
from tests.bench.rows import Row
from tests.bench.waiting import P50, Pair, anel, on_redis, on_ring, ring_of_five, script, warm_up

SILENT_CLIENTS = 500
STORED_MESSAGES = 200_000  # that Python's readers read


@contextlib.contextmanager
def started(*command, **options):
    with subprocess.Popen(list(map(str, command)), **options) as process:
        try:
            yield process
        finally:
            process.kill()


def delays(place, reader, seconds, send):
    """The times from the sending of a message until `reader`, a command, has printed it. `send(seconds)` sends."""
    with started(*reader, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as reading:
        with started(place.program("bench_load"), "delays", "--warm-up", 0.5, "--seconds", seconds,
                     stdin=reading.stdout, stdout=subprocess.PIPE) as timing:
            sent = send(seconds + 0.2)
            reading.kill()
            return json.load(timing.stdout) | {"ack": sent["latency"]}


def watch(place, source):
    return place.program("anel"), "watch", "--raw", source


def send_slowly(place, kind, ports, **options):
    return lambda seconds: measure.load(place, kind, seconds, ports, clients=1, rate=100, warm_up=0.5, **options)


def ports_of(ring):
    return [node.port for node in ring.nodes]


def anel_delays(source):
    """`source(ring)`: the folder or the feed for `anel watch`."""
    return on_ring(lambda place, ring, seconds: delays(place, watch(place, source(ring)), seconds,
                                                       send_slowly(place, "library", ports_of(ring))), feeds=True)


def feed_of(ring, node=0):
    return "127.0.0.1:" + ring.nodes[node].environment["ANEL_FEED_PORT"]


redis_delays = on_redis(lambda place, server, seconds: delays(
    place, [place.program("bench_load"), "redis-reader", "--ports", server.ports[0]], seconds,
    send_slowly(place, "redis", server.ports, **server.load_options)))


@contextlib.contextmanager
def three_machines(bench, sync_delay_us=0):
    """Three nodes and three servers on loopback. The servers also have a stream `bench` with three copies."""
    servers.Nats.program()
    from tests.nats.cluster import NatsRing

    class Machines(NatsRing):
        DEFAULTS = {}

        def make_cluster(self):
            engine = super().make_cluster()
            # The servers are written in Go, so a preloaded library would not see their syncs.
            for server in engine.servers if sync_delay_us else []:
                server.command[:0] = ["strace", "-D", "-f", "--seccomp-bpf", "-o", "/dev/null", "-e", "trace=fsync,fdatasync",
                                      "-e", f"inject=fsync,fdatasync:delay_exit={sync_delay_us}"]
            return engine
    ring = Machines(bench.place.binaries)
    for node, port in zip(ring.nodes, free_ports(3)):
        node.environment["ANEL_FEED_PORT"] = str(port)
    with ring:
        ring.wait_healthy()
        stream = json.dumps({"name": "bench", "subjects": ["bench"], "num_replicas": 3}).encode()
        wait_until(lambda: "config" in ring.nats.request("$JS.API.STREAM.CREATE.bench", stream), "a stream is made")
        yield ring


@dataclasses.dataclass
class OnThreeMachines(Pair):
    """Both sides use the same servers. A side is a function of the place, the ring and the seconds."""

    sync_delay_us: int = 0  # added to each sync of the servers

    def runs(self, bench, count, seconds):
        with three_machines(bench, self.sync_delay_us) as ring:
            sides = (lambda _, once=once: contextlib.nullcontext(lambda length: once(bench.place, ring, length))
                     for once in (self.ours, self.theirs))
            return Pair(self.name, self.load, self.peer, *sides, figure=self.figure).runs(bench, count, seconds)


def remote_delays(place, ring, seconds):
    """The reader is at another machine than the sender."""
    return delays(place, watch(place, feed_of(ring, 1)), seconds, send_slowly(place, "library", ports_of(ring)))


def on_machines(clients, sync_delay_us=0):
    name, note = ("-slow", f", syncs {sync_delay_us / 1000:g} ms slower") if sync_delay_us else ("", "")
    # A client goes to the holder after 16 acks, which takes longer with slow syncs.
    options = {"clients": clients, "warm_up": warm_up(clients) + sync_delay_us / 2000, "processes": "true"}
    return OnThreeMachines(
        f"machines-{clients}{name}", f"three machines, {clients} clients of the library{note}", "JetStream itself",
        lambda place, ring, seconds: measure.load(place, "library", seconds, ports_of(ring), **options),
        lambda place, ring, seconds: measure.load(place, "nats", seconds, [4222], hosts=",".join(ring.nats.hosts),
                                                  **options), 0.9, sync_delay_us=sync_delay_us)


def beside_a_reader(place, ring, seconds):
    with started(*watch(place, feed_of(ring)), stdout=subprocess.DEVNULL):
        return measure.load(place, "library", seconds, ports_of(ring), clients=5, warm_up=warm_up(5))


def python_reader(system, on_server, address_of, fill):
    def once(place, server, _):
        if not getattr(server, "is_filled", False):
            fill(place, server)
            server.is_filled = True
        return script("python_reading.py", system, address_of(server), STORED_MESSAGES, 100 * STORED_MESSAGES)
    return on_server(once)


def fill_ring(place, ring):
    measure.run([place.program("anel"), "send", "--nodes", ring.addresses(), "--repeat", str(STORED_MESSAGES), "x" * 100], 60)


def fill_redis(place, server):
    stored = 0
    while stored < STORED_MESSAGES:
        stored += measure.load(place, "redis", 0.5, server.ports, window=512, warm_up=0)["messages"]


PAIRS = [
    Pair("watch-folder", "from send to `anel watch`, p50 in us", "Redis `XREAD BLOCK`",
         anel_delays(lambda ring: ring.data), redis_delays, 2, P50),
    Pair("watch-feed", "the same through a feed", "Redis `XREAD BLOCK`", anel_delays(feed_of), redis_delays, 2, P50),
    OnThreeMachines("watch-machines", "the same on three machines", "Anel's ack there", remote_delays,
                    lambda *run: {"latency": remote_delays(*run)["ack"]}, 1.5, P50),
    Pair("watch-writers", "5 clients of the library, with a reader", "the same without",
         on_ring(beside_a_reader, feeds=True), anel("library", 5, 5), 0.8),
    Pair("watch-python", "Python's reader", "redis-py `XREAD`",
         python_reader("anel", lambda once: on_ring(once, feeds=True), feed_of, fill_ring),
         python_reader("redis", on_redis, lambda server: f"127.0.0.1:{server.ports[0]}", fill_redis), 0.8),
    on_machines(5),
    on_machines(5, sync_delay_us=2000),
    on_machines(50),
    Pair("many-500", "500 clients of the library", "bare libzmq sockets", anel("library", 500, 5), anel("dealer", 500, 1), 0.6),
]


def processor_seconds(pids):
    def of_thread(path):
        with open(path, encoding="ascii") as file:
            return int(file.read().split()[0]) / 1e9
    return sum(of_thread(path) for pid in pids for path in glob.glob(f"/proc/{pid}/task/*/schedstat"))


def silent_clients(bench, count, seconds):
    """Each is an `anel send -` that has sent one line, and whose input stays open."""
    place = bench.place
    with ring_of_five(place) as ring, contextlib.ExitStack() as clients, tempfile.TemporaryFile() as ignored:
        pids = [node.pid for node in ring.nodes]
        for number in range(SILENT_CLIENTS):
            client = clients.enter_context(started(place.program("anel"), "send", "--nodes", ring.addresses(),
                                                   "--first-node", number % 5, "-", stdin=subprocess.PIPE, stderr=ignored))
            client.stdin.write(b"here\n")
            client.stdin.flush()
            pids.append(client.pid)
        wait_until(lambda: ring.status(0)["sequence"] >= SILENT_CLIENTS, "all have sent their line")
        time.sleep(1)  # the token comes to rest
        runs = []
        for _ in range(count):
            before, begun = processor_seconds(pids), time.monotonic()
            time.sleep(seconds)
            runs.append({"percent_of_a_core": 100 * (processor_seconds(pids) - before) / (time.monotonic() - begun)})
        return runs


def rows():
    return [*(pair.row() for pair in PAIRS),
            Row("many-silent", "peer", f"{SILENT_CLIENTS} clients that are connected and silent", silent_clients)]
