"""Searching through a feed, compared with searching the folder directly. The log is 200 MB of JSON events in archives."""

import contextlib
import os
import resource
import subprocess
import threading

from tests.bench import events, measure, reading
from tests.bench.rings import Ring, feed_of, ports_of
from tests.bench.rows import Limit, Row
from tests.support.slow_link import slow_link
from tests.support.harness import wait_until
from tests.support.ports import free_ports

ROUND_TRIP = 0.02  # seconds
FIELD = ("--grep", '"outcome":"denied"')


class Searched:
    """A ring of one node whose log has been written."""

    def __init__(self, place, ring, days):
        self.place, self.ring = place, ring
        self.user = ("--grep", events.write_year(place, ring, days)[0], "-w")
        self.key = []

    def read(self, where, *options):
        return [self.place.program("anel"), "read", where, *self.key, *options]

    def create_key(self):
        self.ring.anel("key", "new", "support", self.ring.data, cwd=self.ring.folder).check_returncode()
        self.key = ["--key", os.path.join(self.ring.folder, "support.key_secret")]
        wait_until(lambda: subprocess.run(self.read(feed_of(self.ring), "--position"), capture_output=True, check=False).returncode == 0,
                   "the feed knows the key")

    def cpu_seconds(self, where, options):
        """Of the node and the reader. @return also what was printed"""
        def used():
            children = resource.getrusage(resource.RUSAGE_CHILDREN)
            return children.ru_utime + children.ru_stime + measure.cpu_seconds([self.ring.nodes[0].pid])
        before = used()
        printed = measure.run(self.read(where, *options), reading.TIMEOUT)
        return used() - before, printed

    def cpu_ratio(self, options):
        (remote, found), (local, wanted) = (self.cpu_seconds(where, options) for where in (feed_of(self.ring), self.ring.data))
        if found != wanted or not found:
            raise measure.Failed(f"the feed and the folder give different results for {options}, or none")
        return remote / local

    def at_a_distance(self, options):
        """@return the seconds that it took, and the bytes that the node sent"""
        sent = []
        with slow_link(int(feed_of(self.ring).split(":")[1]), ROUND_TRIP, on_answer=sent.append) as address:
            return reading.seconds_of(self.read(address, *options)), sum(map(len, sent))

    def ack_ratios(self, seconds):
        """A writer's latency beside continuous full scans, against that alone."""
        def latency():
            return measure.load(self.place, "library", seconds, ports_of(self.ring), clients=1, rate=200, warm_up=0.2)["latency"]
        alone = latency()
        with self.continuous_searches():
            beside = latency()
        return {"p50": beside["p50_us"] / alone["p50_us"]}

    @contextlib.contextmanager
    def continuous_searches(self):
        def search():
            while not is_over.is_set():
                searches.append(reading.seconds_of(self.read(feed_of(self.ring), *FIELD)))
        is_over, searches = threading.Event(), []
        thread = threading.Thread(target=search)
        thread.start()
        try:
            yield
        finally:
            is_over.set()
            thread.join()
        if not searches:
            raise measure.Failed("no search has succeeded beside the writer")


def runs(place, count, seconds):
    settings = events.SETTINGS | {"ANEL_COMPRESS": "zstd", "ANEL_FEED_PORT": str(free_ports(1)[0])}
    with place.folder() as folder, Ring(place.binaries, nodes=1, folder=folder, settings=settings) as ring:
        ring.wait_healthy()
        log = Searched(place, ring, 2 if place.quick else 36)
        # The load generator has no key, so the writer is measured first.
        acks = [log.ack_ratios(seconds) for _ in range(count)]
        log.create_key()
        # A count without a filter downloads the whole log.
        download_seconds, log_bytes = log.at_a_distance(["-c"])
        distant = [log.at_a_distance(log.user) for _ in range(count)]
        return [{"user_cpu": log.cpu_ratio(log.user), "field_cpu": log.cpu_ratio(FIELD), "bytes": sent / log_bytes,
                 "distant": took / download_seconds, **ack} for (took, sent), ack in zip(distant, acks)]


def rows():
    return [Row("search-feed", "searching JSON events through a feed", runs,
                [Limit("CPU time to find one user, against a local search", "user_cpu", at_most=1.5),
                 Limit("CPU time to find a JSON field, against a local search", "field_cpu", at_most=1.5),
                 Limit("share of the log that is sent for one user", "bytes", at_most=0.001),
                 Limit("time at a round trip of 20 ms, against downloading the log", "distant", at_most=0.08),
                 Limit("a writer's p50 during searches, against that without", "p50", at_most=1.2)], turns=9, seconds=3)]
