"""The CPU time that a client library and the servers take for each event, against Redis with its usual client."""

import json
import os
import pathlib
import shutil
import subprocess
import sys

from tests.bench import events, measure, peers, reading, rings
from tests.bench.rows import Row
from tests.support.harness import REPOSITORY

HERE = pathlib.Path(__file__).resolve().parent
NODE_PROJECT = REPOSITORY / "build/node/bench"
EVENTS = 40_000
SINGLES = 4000  # events that wait for each ack


def node_script():
    """Installs both modules beside a copy of the script."""
    NODE_PROJECT.mkdir(parents=True, exist_ok=True)
    (NODE_PROJECT / "package.json").write_text(json.dumps({"type": "module"}), encoding="utf-8")
    shutil.rmtree(NODE_PROJECT / "node_modules/anel", ignore_errors=True)
    subprocess.run(["npm", "install", "--silent", "--install-links", "--no-audit", "--no-package-lock", "--prefer-offline",
                    "ioredis@6.2.0", REPOSITORY / "client/node"], cwd=NODE_PROJECT, check=True)
    return shutil.copy(HERE / "node_events.js", NODE_PROJECT)


def cost(pids, *command):
    """Per message. A script reports its own time, which leaves out the start of its interpreter."""
    servers, children = measure.cpu_seconds(pids), measure.children_cpu_seconds()
    done = measure.output_of(list(map(str, command)), reading.TIMEOUT)
    client = done.get("cpu_seconds", measure.children_cpu_seconds() - children)
    return (client + measure.cpu_seconds(pids) - servers) / done["messages"]


def measured(place, turns, seconds):
    count = EVENTS // (50 if place.quick else 1)
    with place.folder() as folder, rings.shared(place, 3, events.SETTINGS, feeds=True) as ring, peers.Redis(place) as redis:
        if not redis.load_options:
            raise peers.NotHere("this Redis has no idempotency keys")
        many, few = os.path.join(folder, "many"), os.path.join(folder, "few")
        pathlib.Path(many).write_bytes(events.events_of(place, 1, count))
        pathlib.Path(few).write_bytes(events.events_of(place, 2, count * SINGLES // EVENTS))
        python, node, load = (sys.executable, HERE / "python_events.py"), ("node", node_script()), place.program("bench_load")
        nodes, feed = ring.addresses(), rings.feed_of(ring)
        timed = "--events", few, "--warm-up", 0, "--seconds", seconds
        threads = load, "threads", "--ports", ",".join(map(str, rings.ports_of(ring))), *timed
        keyed = "--idempotent", "true"

        def ours(*command):
            return lambda: cost(rings.pids_of(ring), *command)

        def theirs(*command):
            return lambda: cost([process.pid for process in redis.processes], *command)

        def in_python(task, address=nodes):
            return ours(*python, "anel", task, address, many), theirs(*python, "redis", task, redis.address, many)
        pairs = {"push": in_python("push"),  # first, because the readers expect these events
                 "python reader": in_python("read", feed),
                 "c++ reader": (ours(load, "reader", "--ports", feed.split(":")[1], "--batch", count),
                                theirs(load, "hiredis-reader", "--ports", redis.ports[0], "--batch", count)),
                 "python key": (ours(*python, "anel", "keyed", nodes, few), ours(*python, "anel", "plain", nodes, few)),
                 "c++ key": (ours(*threads, "--clients", 1, *keyed), ours(*threads, "--clients", 1)),
                 "tasks": in_python("tasks"),
                 "threads": (ours(*threads, "--clients", 16, *keyed),
                             theirs(load, "hiredis", "--ports", redis.ports[0], *timed, "--clients", 16, *keyed)),
                 "node": (ours(*node, "anel", nodes, many), theirs(*node, "redis", redis.address, many))}
        return [{name: one() / other() for name, (one, other) in pairs.items()} for _ in range(turns)]


def rows():
    return [Row("cpu-clients", "the client libraries and three nodes with JSON events, in CPU time", measured,
                events.at_most(("one keyed `send` at a time in Python, against one without a key", "python key", 1.15),
                               ("the same in C++", "c++ key", 1.15),
                               ("keyed messages of 50 asyncio tasks, against redis-py", "tasks", 0.7),
                               ("of 16 C++ threads, against hiredis", "threads", 1.3),
                               ("of 1,000 Node.js calls at once, against a pipeline of ioredis", "node", 1.3),
                               ("Python's `push`, against a pipeline of redis-py", "push", 1.1),
                               ("Python's reader, against `XRANGE`", "python reader", 0.8),
                               ("the reader of C++, against the same", "c++ reader", 0.8)), turns=5)]
