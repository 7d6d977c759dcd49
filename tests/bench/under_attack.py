"""`./dev bench --attacks`: how much of its throughput a ring keeps while strangers do what they can to one of its nodes.

    /usr/bin/python3 under_attack.py FOLDER_OF_BINARIES [PAIRS [NAME...]]

Each pair is one run without the strangers and one with them, on the same ring. They share the processors with it, so a
part of what is lost is what they need themselves.
"""

import functools
import os
import statistics
import sys
import tempfile

import zmq.auth

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, "..", "process")]

from parts import attackers  # noqa: E402
from parts.attackers import Attack, resident  # noqa: E402

import measure  # noqa: E402
from common import HttpRing, free_ports  # noqa: E402
from tables import markdown  # noqa: E402

SECONDS = 2
CLIENTS = 5
ENCRYPTED = "the port for clients with keys"
# name: (what they do, how many at once, at which port if not PORT, for how many seconds if not SECONDS)
ATTACKS = {
    "endless messages": (attackers.endless_message, 4),
    "endless small parts": (attackers.endless_small_parts, 4),
    "endless small parts, until they are cut": (attackers.endless_small_parts, 4, "PORT", 12),
    "endless small parts at the feed": (attackers.endless_small_parts, 4, "ANEL_FEED_PORT", 12),
    "clients that push all they can": (functools.partial(attackers.greedy, pace=0), 4),
    "answers that nobody reads": (attackers.never_reads, 1),
    "slow handshakes": (attackers.slow_handshakes, 4),
    "connections that come and go": (attackers.comes_and_goes, 2),
    "silent connections to the cluster port": (attackers.silent_connections, 1, "CLUSTER_PORT"),
    "unknown keys at the cluster port": (attackers.unknown_keys, 1, "CLUSTER_PORT"),
    "silent connections to the encrypted port": (attackers.silent_connections, 1, ENCRYPTED),
    "slow handshakes at the encrypted port": (attackers.slow_handshakes, 4, ENCRYPTED),
    "unknown keys at the encrypted port": (attackers.unknown_keys, 1, ENCRYPTED),
    "new sessions": (attackers.new_sessions, 1),
    "endless HTTP requests": (attackers.endless_request, 40),
}


class RingWithFeed(HttpRing):
    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.nodes[0].environment["ANEL_FEED_PORT"] = str(*free_ports(1))


def figures_of(node):
    """(MiB, threads, open files)"""
    folder = f"/proc/{node.process.pid}"
    return resident(node) / attackers.MIB, len(os.listdir(f"{folder}/task")), len(os.listdir(f"{folder}/fd"))


def measured(place, pairs, function, count, port="PORT", seconds=SECONDS):
    with tempfile.TemporaryDirectory(dir=place.work) as folder, RingWithFeed(place.binaries, folder=folder) as ring:
        ring.wait_healthy()
        node = ring.nodes[0]
        key, server_key = "", None
        if port == ENCRYPTED:
            ring.anel("key", "new", "bench", "--ids", "*", "--data", ring.data, cwd=folder).check_returncode()
            key = os.path.join(folder, "bench.key_secret")
            server_key, _ = zmq.auth.load_certificate(os.path.join(ring.data, ".anel", "server.key"))
        os.environ["ANEL_KEY"] = key  # for the clients of the measurement
        number = node.port + 1000 if key else int(node.environment[port])

        def rate():
            return measure.on_ring(place, ring, seconds, clients=CLIENTS, batch=256)["messages_per_second"]
        rate()  # the first run has a file that is not there yet
        kept = []
        for _ in range(pairs):
            alone = rate()
            with Attack(number, *[function] * count, http_port=ring.http[0], server_key=server_key):
                beside = rate()
                figures = figures_of(node)
            kept.append(beside / alone)
            ring.wait_healthy()
        ring.stop(60)
        measure.verify(place, ring, 600)
    spread = f"{statistics.median(kept):.0%} ({min(kept):.0%}-{max(kept):.0%})"
    return (spread, *(f"{figure:.0f}" for figure in figures))


def main():
    pairs = int(sys.argv[2]) if len(sys.argv) > 2 else 5
    place = measure.Place(sys.argv[1], os.path.join(HERE, "..", "..", "build", "bench", "work"), settles=False)
    rows = [(name, *measured(place, pairs, *ATTACKS[name])) for name in sys.argv[3:] or ATTACKS]
    print(markdown(("strangers", "throughput that is left", "MiB", "threads", "open files"), rows))


if __name__ == "__main__":
    main()
