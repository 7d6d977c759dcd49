"""How long no client gets an ack when a node dies, freezes, leaves or joins under full load. Each fault gets a new ring."""

import functools
import json
import signal
import subprocess
import time

from tests.bench import measure, rings
from tests.bench.rows import Limit, Row, repeated
from tests.support.harness import wait_until

KILL_BOUND_MS = 200  # on the median, as in docs/internals/design.md


def pause(place, ring, fault, clients):
    options = measure.flags({"ports": ",".join(map(str, rings.ports_of(ring))), "batch": 256, "window": 4096, "warm_up": 1, **clients})
    with measure.started(place.program("bench_load"), "pause", *options, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as load:
        time.sleep(1.5)
        fault(ring)
        time.sleep(1)
        printed, _ = load.communicate()  # it waits for the outstanding acks, however long the pause lasts
    if load.returncode != 0:
        raise measure.Failed(f"bench_load pause: exit code {load.returncode}")
    return json.loads(printed)


def holder(ring):
    return wait_until(lambda: (found := ring.holder()) is not None and ring.nodes[found], "a node holds the token")


def kill_all_but_one(ring):
    first = holder(ring).id
    victims = (ring.nodes[first:] + ring.nodes[:first])[:-1]
    for node in victims:
        node.signal(signal.SIGKILL)
    for node in victims:
        node.kill()


def leave_out_first(ring):
    ring.nodes[0].stop()
    ring.wait_healthy([node.id for node in ring.nodes[1:]])


def join(ring):
    ring.nodes[0].start()
    ring.wait_healthy()


def kill_and_restart(ring):
    """As a supervisor would that does not wait at all."""
    ring.nodes[0].kill()
    ring.nodes[0].start()


def row(name, title, fault, limits=(), start=rings.shared, prepare=lambda _: None, turns=5, **clients):
    def once(place, _):
        with start(place) as ring:
            prepare(ring)
            return pause(place, ring, fault, clients)
    return Row(f"pause-{name}", title, repeated(once), limits, turns)


def median(ms):
    return Limit("median pause in ms", "pause_ms", at_most=ms)


def longest(ms):
    return Limit("longest pause in ms", "pause_ms", at_most=ms, of=max)


def rows():
    return [row("kill", "the holder is killed", lambda ring: holder(ring).kill(), [median(KILL_BOUND_MS)]),
            row("freeze", "the holder freezes", lambda ring: holder(ring).pause(), [longest(1000)]),
            row("freeze-spread", "the holder freezes, and each client stays at its own node", lambda ring: holder(ring).pause(),
                [median(500)], stay="true"),
            row("leave", "the holder is stopped", lambda ring: holder(ring).stop(), [longest(100)]),
            row("join", "a node joins", join, [longest(250)], prepare=leave_out_first),
            row("all-but-one", "four of five nodes are killed at once", kill_all_but_one, [median(KILL_BOUND_MS)]),
            row("restart", "a single node is killed and restarted at once", kill_and_restart,
                start=functools.partial(rings.shared, nodes=1)),
            row("nats-leader", "the NATS leader is killed", lambda ring: ring.nats.wait_leader("ANEL_orders").kill(),
                start=rings.replicated, turns=3)]
