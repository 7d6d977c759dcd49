"""`./dev bench --attacks`: how much of its throughput a ring keeps while strangers do what they can to one of its nodes.

    ./dev bench --attacks [--quick | PAIRS] [NAME...]

There are eight pairs at least. Each is one run without the strangers and one with them, on the same ring; the two take
turns to be first. The strangers share the processors with the ring, so a part of what is lost is what they need
themselves. All rows take over half an hour, and the largest one 30 GB of disk.

--quick takes 20 s for most rows: two short pairs for each row, and the two results in place of an interval. That shows
the memory, and large changes of the shares.
"""

import functools
import math
import os
import statistics
import sys
import tempfile
import time

import zmq.auth

HERE = os.path.dirname(os.path.abspath(__file__))

from tests.bench import measure
from tests.bench.common import BINARIES, HttpRing, free_ports, peak_mib, wait_until
from tests.bench.tables import markdown
from tests.support import attackers
from tests.support.attackers import Attack

SECONDS = 2
PAIRS = 8
CLIENTS = 5
ENCRYPTED = "PORT, after a client was given a key"
WINDOW = 4096  # messages that a measuring client has on the way
LIBRARY_WINDOW = 65_536  # the default of the C++ client, which is nearly all that a node allows
# name: (what they do, how many at once, at which port if not PORT, for how many seconds if not SECONDS, the window if not WINDOW)
ATTACKS = {
    "endless messages": (attackers.endless_message, 4),
    "endless small parts": (attackers.endless_small_parts, 4),
    "endless small parts, until they are cut": (attackers.endless_small_parts, 4, "PORT", 12),
    "endless small parts at the feed": (attackers.endless_small_parts, 4, "ANEL_FEED_PORT", 12),
    "a greedy client": (attackers.greedy, 1, "PORT", SECONDS, LIBRARY_WINDOW),
    "greedy clients": (attackers.greedy, 4, "PORT", SECONDS, LIBRARY_WINDOW),
    "a greedy client beside small windows": (attackers.greedy, 1),
    "greedy clients beside small windows": (attackers.greedy, 4),
    "clients that ignore busy": (functools.partial(attackers.ignores_busy, pace=0), 4),
    "the same senders, not connected": (attackers.floods_own_socket, 4),
    "answers that nobody reads": (attackers.never_reads, 1),
    "slow handshakes": (attackers.slow_handshakes, 4),
    "connections that come and go": (attackers.connection_churn, 2),
    "silent connections to the cluster port": (attackers.silent_connections, 1, "CLUSTER_PORT"),
    "unknown keys at the cluster port": (attackers.unknown_keys, 1, "CLUSTER_PORT"),
    "silent connections to the encrypted port": (attackers.silent_connections, 1, ENCRYPTED),
    "slow handshakes at the encrypted port": (attackers.slow_handshakes, 4, ENCRYPTED),
    "unknown keys at the encrypted port": (attackers.unknown_keys, 1, ENCRYPTED),
    "new sessions": (attackers.new_sessions, 1),
    "new sessions beside large windows": (attackers.new_sessions, 1, "PORT", SECONDS, LIBRARY_WINDOW),
    "endless HTTP requests": (attackers.endless_request, 40),
}


class RingWithFeed(HttpRing):
    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.nodes[0].environment["ANEL_FEED_PORT"] = str(*free_ports(1))


def figures_of(node):
    """(MiB at most so far, threads, open files)"""
    folder = f"/proc/{node.process.pid}"
    return peak_mib(node), len(os.listdir(f"{folder}/task")), len(os.listdir(f"{folder}/fd"))


def share_left(pairs):
    """The geometric mean of the ratios, and an interval that has 95 % for eight pairs (Student's t) and more for more."""
    logs = [math.log(beside / alone) for alone, beside in pairs]
    if len(pairs) < PAIRS:
        return f"{100 * math.exp(statistics.mean(logs)):.0f} % ({', '.join(f'{100 * math.exp(one):.0f}' for one in logs)})"
    mean, reach = statistics.mean(logs), 2.37 * statistics.stdev(logs) / math.sqrt(len(logs))
    return f"{100 * math.exp(mean):.0f} % ({100 * math.exp(mean - reach):.0f} to {100 * math.exp(mean + reach):.0f})"


def measured(place, pairs, function, count, port="PORT", seconds=SECONDS, window=WINDOW):
    if pairs < PAIRS and seconds == SECONDS:
        seconds = 1
    with tempfile.TemporaryDirectory(dir=place.work) as folder, RingWithFeed(place.binaries, folder=folder) as ring:
        ring.wait_healthy()
        node = ring.nodes[0]
        key, server_key = "", None
        if port == ENCRYPTED:
            ring.anel("key", "new", "bench", ring.data, cwd=folder).check_returncode()
            key = os.path.join(folder, "bench.key_secret")
            server_key, _ = zmq.auth.load_certificate(os.path.join(ring.data, ".anel", "server.key"))
            wait_until(lambda: all(ring.status(one.id)["keys_needed"] for one in ring.nodes), "the nodes need keys")
        os.environ["ANEL_KEY"] = key  # for the clients of the measurement
        number = node.port if key else int(node.environment[port])

        def written():
            return os.path.getsize(os.path.join(ring.data, "output.txt"))

        def rates():
            """(messages of the measuring clients, bytes of the whole output), each per second"""
            before, begun = written(), time.monotonic()
            clients = measure.on_ring(place, ring, seconds, clients=CLIENTS, batch=256, window=window, insist="true")
            return clients["messages_per_second"], (written() - before) / (time.monotonic() - begun)
        rates()  # the first run has a file that is not there yet
        alone, beside, figures = [], [], []
        for turn in range(2 * pairs):
            if turn % 4 in (0, 3):
                alone.append(rates())
                continue
            with Attack(number, *[function] * count, http_port=ring.http[0], server_key=server_key):
                beside.append(rates())
                figures.append(figures_of(node))
            ring.wait_healthy()
        ring.stop()
        measure.verify(place, ring, 600)
    left = [share_left([(one[kind], other[kind]) for one, other in zip(alone, beside)]) for kind in (0, 1)]
    return (*left, *(f"{max(figure):.0f}" for figure in zip(*figures)))


def main():
    asked = sys.argv[1] if len(sys.argv) > 1 else PAIRS
    pairs = 2 if asked == "--quick" else max(PAIRS, int(asked))
    place = measure.Place(BINARIES, os.path.join(HERE, "..", "..", "build", "bench", "work"), settles=False)
    rows = []
    for name in sys.argv[2:] or ATTACKS:
        rows.append((name, *measured(place, pairs, *ATTACKS[name])))
        print(*rows[-1], sep=" | ", file=sys.stderr, flush=True)
    print(markdown(("strangers", "left to five clients", "left of the output", "MiB", "threads", "open files"), rows))


if __name__ == "__main__":
    main()
