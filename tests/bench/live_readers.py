"""Live readers: how soon they see a message, what they cost the writers, and how fast Python reads."""

import functools
import json
import subprocess

from tests.bench import measure, peers, rings
from tests.bench.measure import script, started, warm_up
from tests.bench.rings import feed_of, ports_of
from tests.bench.rows import P50, Limit, Row, pair, side

STORED_MESSAGES = 200_000  # how many the Python readers read
with_feeds = functools.partial(rings.shared, feeds=True)


def latency(place, reader, seconds, kind, ports, **options):
    """Sends 100 messages per second, and measures the time until the command `reader` has printed each."""
    with started(*reader, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as reading:
        with started(place.program("bench_load"), "reader-latency", "--warm-up", 0.5, "--seconds", seconds,
                     stdin=reading.stdout, stdout=subprocess.PIPE) as timing:
            sent = measure.load(place, kind, seconds + 0.2, ports, clients=1, rate=100, warm_up=0.5, **options)
            reading.kill()
            return json.load(timing.stdout) | {"ack": sent["latency"]}


def watch(place, source):
    return place.program("anel"), "watch", "--raw", source


def anel_latency(source):
    """`source(ring)` is the folder or the feed that `anel watch` reads."""
    return side(with_feeds,
                lambda place, ring, seconds: latency(place, watch(place, source(ring)), seconds, "library", ports_of(ring)))


def redis_latency(place, server, seconds):
    reader = place.program("bench_load"), "redis-reader", "--ports", server.ports[0]
    return latency(place, reader, seconds, "redis", server.ports, **server.load_options)


def replicated_latency(place, turns, seconds):
    with rings.replicated(place) as ring:
        return [latency(place, watch(place, feed_of(ring, 1)), seconds, "library", ports_of(ring)) for _ in range(turns)]


def writers(place, ring, seconds):
    return measure.load(place, "library", seconds, ports_of(ring), clients=5, warm_up=warm_up(5))


def writers_and_reader(place, ring, seconds):
    with started(*watch(place, feed_of(ring)), stdout=subprocess.DEVNULL):
        return writers(place, ring, seconds)


def python_reader(system, start, address_of, fill):
    def once(place, server, _):
        if not getattr(server, "is_filled", False):
            fill(place, server)
            server.is_filled = True
        return script("python_reading.py", system, address_of(server), STORED_MESSAGES, 100 * STORED_MESSAGES)
    return side(start, once)


def fill_ring(place, ring):
    measure.run([place.program("anel"), "send", "--nodes", ring.addresses(), "--repeat", str(STORED_MESSAGES), "x" * 100], 60)


def fill_redis(place, server):
    stored = 0
    while stored < STORED_MESSAGES:
        stored += measure.load(place, "redis", 0.5, server.ports, window=512, warm_up=0)["messages"]


def rows():
    redis = side(peers.Redis, redis_latency)
    return [pair("watch-folder", "from send to `anel watch`, against Redis XREAD", anel_latency(lambda ring: ring.data), redis,
                 figure=P50, at_most=2.2),
            pair("watch-feed", "the same through a feed", anel_latency(feed_of), redis, figure=P50, at_most=2.2, turns=5),
            Row("watch-replicated", "the same on NATS, with the reader at another node", replicated_latency,
                [Limit("p50, divided by that of the ack", lambda run: run["latency"]["p50_us"] / run["ack"]["p50_us"], at_most=1.65)],
                turns=9),
            pair("watch-writers", "5 clients with a reader, against 5 without", side(with_feeds, writers_and_reader),
                 side(rings.shared, writers), at_least=0.72),
            pair("python-reader", "Python's reader, against redis-py XREAD", python_reader("anel", with_feeds, feed_of, fill_ring),
                 python_reader("redis", peers.Redis, lambda server: server.address, fill_redis), at_least=0.72, turns=5)]
