"""How long acks pause while every sync is slow, checked against the bounds in docs/internals/design.md.

The disk turns slow abruptly, under traffic. Delaying the syncs of NATS and etcd needs root.
"""

import concurrent.futures
import contextlib
import itertools
import json
import logging
import subprocess
import threading
import time
import urllib.request

import anel
from tests.bench.peers import Etcd
from tests.bench.rings import ReplicatedRing, Ring
from tests.bench.rows import Limit, Row
from tests.support.harness import BINARIES, TIMEOUT, wait_until
from tests.support.slow_disk import SlowDisk

PAUSE = 0.1  # seconds between an ack and the next message


class Sender:
    """Calls `send` again and again, and records when it succeeded."""

    def __init__(self, send):
        self.acks, self.stop = [], threading.Event()
        self.thread = threading.Thread(target=self.run, args=(send,))

    def run(self, send):
        while not self.stop.wait(PAUSE):
            with contextlib.suppress(OSError):
                if send():
                    self.acks.append(time.monotonic())

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        self.thread.join()

    def since(self, moment):
        return [at for at in self.acks if at > moment]


def longest_gap(senders, disturb):
    """Seconds, from the last ack before disturb() until the third after it has returned."""
    wait_until(lambda: all(sender.acks for sender in senders), "the first acks")
    firsts = [len(sender.acks) - 1 for sender in senders]
    disturb()
    ended = time.monotonic()
    wait_until(lambda: all(len(sender.since(ended)) >= 3 for sender in senders), "acks come again", PAUSE)
    return max(later - earlier for sender, first in zip(senders, firsts) for earlier, later in itertools.pairwise(sender.acks[first:]))


@contextlib.contextmanager
def clients_of(ring, count):
    logging.getLogger("anel").setLevel(logging.CRITICAL)
    addresses = ring.addresses().split(",") * count
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(anel.Client(addresses[first:][:len(ring.nodes)])) for first in range(count)]
        senders = [stack.enter_context(Sender(lambda one=one: one.send("x", timeout=TIMEOUT))) for one in clients]
        wait_until(lambda: all(sender.acks for sender in senders), "the first acks")
        yield senders


@contextlib.contextmanager
def slow_servers(processes, seconds):
    """Go programs ignore LD_PRELOAD, so strace delays their syncs."""
    command = ["strace", "-fqq", "-o", "/dev/null", "-e", "trace=fsync,fdatasync", "-e",
               f"inject=fsync,fdatasync:delay_exit={int(seconds * 1e6)}", *(f"--attach={one.pid}" for one in processes)]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as strace:
        try:
            yield
            assert strace.poll() is None, "strace may not attach to the servers; run this as root"
        finally:
            strace.kill()


def on_one_folder(nodes, seconds):
    """@return {event: the longest gap between acks, in seconds}"""
    ring = Ring(BINARIES, nodes)
    disk = SlowDisk(*ring.nodes)

    def settle(*steps):
        for step in steps:
            step()
        wait_until(lambda: ring.is_healthy([node.id for node in ring.nodes if node.running]), "a new view", 0.5)
    with ring:
        ring.wait_healthy()
        with clients_of(ring, 2) as senders:
            first, second = ring.nodes[:2]
            disk.syncs_take(seconds)
            events = {"kill": [first.kill], "join": [first.start], "leave": [second.stop],
                      "rotation": [lambda: ring.anel("rotate", "--timeout", TIMEOUT).check_returncode()],
                      "restart": [*(node.kill for node in ring.nodes), ring.start]}
            gaps = {name: longest_gap(senders, lambda: settle(*steps)) for name, steps in events.items()}
            disk.syncs_take(0)
        ring.anel("verify", ring.data).check_returncode()
    return gaps


def on_etcd(place, seconds):
    """@return the longest gap when its leader is killed"""
    def ask(port, path, **body):
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/v3/{path}", json.dumps(body).encode(), 4 * seconds) as answer:
            return json.load(answer)
    with Etcd(place, 5) as etcd:
        states = [ask(port, "maintenance/status") for port in etcd.ports]
        leader = [state["header"]["member_id"] for state in states].index(states[0]["leader"])
        with slow_servers(etcd.processes, seconds), Sender(lambda: ask(etcd.ports[leader - 1], "kv/put", key="eA==")) as sender:
            wait_until(lambda: len(sender.acks) >= 3, "etcd acks")
            return longest_gap([sender], etcd.processes[leader].kill)


def on_nats(nodes, seconds):
    """@return the acks of the slowest of five clients, divided by those of a direct publisher"""
    with ReplicatedRing(BINARIES, nodes) as ring:
        ring.wait_healthy()
        stream = json.dumps({"name": "direct", "num_replicas": 3}).encode()
        wait_until(lambda: "config" in ring.nats.request("$JS.API.STREAM.CREATE.direct", stream), "a second stream")
        with (clients_of(ring, 5) as senders, Sender(lambda: ring.nats.request("direct", b"x").get("seq")) as publisher,
              concurrent.futures.ThreadPoolExecutor(100) as visitors, slow_servers(ring.nats.servers, seconds)):
            begun = time.monotonic() + 1  # strace has attached by then
            while time.monotonic() < begun + 10 + 50 * seconds:
                visitors.submit(ring.anel, "send", "--timeout", TIMEOUT, "x")
                time.sleep(1 / 3)
            return min(len(sender.since(begun)) for sender in senders) / len(publisher.since(begun))


def folder_row(nodes, seconds):
    bounds = dict.fromkeys(("kill", "join", "leave"), 1.5 + 8 * seconds) | dict.fromkeys(("rotation", "restart"), 2 + 16 * seconds)
    limits = [Limit(f"{event}, pause in seconds", event, at_most=bound) for event, bound in bounds.items()]
    if seconds == 1:
        limits.append(Limit("kill, against etcd", lambda run: run["kill"] / run["etcd"], at_most=1.2))
    return Row(f"stalls-{nodes}-{seconds}s", f"{nodes} nodes whose syncs take {seconds} s",
               lambda place, *_: [on_one_folder(nodes, seconds) | ({"etcd": on_etcd(place, seconds)} if seconds == 1 else {})], limits)


def nats_row(nodes, seconds):
    return Row(f"stalls-nats-{nodes}-{seconds}s", f"{nodes} nodes on NATS servers whose syncs take {seconds} s",
               lambda *_: [{"ratio": on_nats(nodes, seconds)}], [Limit("acks, against a direct publisher", "ratio", at_least=0.35)])


def rows():
    return [*itertools.starmap(folder_row, itertools.product((3, 5), (0.05, 0.5, 1, 2, 5))),
            *itertools.starmap(nats_row, itertools.product((3, 5), (0.05, 0.5, 1)))]
