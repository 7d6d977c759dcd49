"""Sends messages from Python, with Anel's client or with redis-py and hiredis.

    python_load.py KIND ADDRESS SECONDS

KIND is anel-one or redis-one (each message waits for its ack), or anel-many or redis-many (`post`, a pipeline). It
prints one JSON object. With many messages, a time is that of a whole burst, from its first message to its last ack.
"""

import contextlib
import itertools
import json
import os
import sys
import time

PAYLOAD = b"x" * 100
WARM_UP = 0.2  # s
POSTS = 20_000  # between two flushes
PIPELINE = 1000  # redis-py gets no faster with more


@contextlib.contextmanager
def anel_sides(address):
    """Yields two functions, for one message and for many. Each returns how many messages it has made durable."""
    import anel

    def one():
        client.send(PAYLOAD)
        return 1

    def many():
        for _ in range(POSTS):
            client.post(PAYLOAD)
        client.flush()
        return POSTS
    with anel.Client(address) as client:
        yield one, many


@contextlib.contextmanager
def redis_sides(address):
    """The same for Redis. It is asked to drop repeats, as Anel does, if its version can."""
    import redis
    if not redis.utils.HIREDIS_AVAILABLE:
        sys.exit("redis-py would be too slow for a fair comparison: install python3-hiredis")
    host, _, port = address.rpartition(":")
    numbers, producer = itertools.count(1), os.urandom(8).hex().encode()

    def add(to):
        once = (b"IDMP", producer, next(numbers)) if is_idempotent else ()
        to.execute_command("XADD", b"log", *once, b"*", b"m", PAYLOAD)

    def one():
        add(server)
        return 1

    def many():
        pipeline = server.pipeline(transaction=False)
        for _ in range(PIPELINE):
            add(pipeline)
        return len(pipeline.execute())
    with redis.Redis(host, int(port), single_connection_client=True) as server:
        is_idempotent = tuple(map(int, server.info("server")["redis_version"].split(".")[:2])) >= (8, 6)
        yield one, many


def figures(burst, seconds):
    messages, times = 0, []
    processor = time.process_time()
    now = begin = time.perf_counter()
    while not times or now < begin + seconds:
        messages += burst()
        before, now = now, time.perf_counter()
        times.append((now - before) * 1e6)
    processor = time.process_time() - processor
    times.sort()
    return {"messages_per_second": round(messages / (now - begin)), "p50_us": round(times[len(times) // 2]),
            "p99_us": round(times[len(times) * 99 // 100]), "processor_us": round(processor * 1e6 / messages, 2)}


def main():
    systems, loads = {"anel": anel_sides, "redis": redis_sides}, ["one", "many"]
    if len(sys.argv) != 4 or sys.argv[1] not in [f"{system}-{load}" for system in systems for load in loads]:
        sys.exit(__doc__)
    system, load = sys.argv[1].split("-")
    with systems[system](sys.argv[2]) as sides:
        burst = sides[loads.index(load)]
        figures(burst, WARM_UP)
        print(json.dumps(figures(burst, float(sys.argv[3]))))


if __name__ == "__main__":
    main()
