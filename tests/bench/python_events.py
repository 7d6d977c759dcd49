"""Sends or reads events from Python, with Anel's client or with redis-py and hiredis.

    python_events.py anel|redis TASK ADDRESS FILE

It prints the number of messages, and the CPU time that this process took for them.
"""

import asyncio
import itertools
import json
import os
import pathlib
import sys
import time

import redis
import redis.asyncio

import anel
import anel.aio
from tests.bench.python_load import PIPELINE

TASKS = 50
RUN = os.urandom(8).hex()


def in_tasks(connect, send, events):
    async def task(client, first):
        for number in range(first, len(events), TASKS):
            await send(client, number)

    async def all_tasks():
        async with connect() as client:
            await asyncio.gather(*(task(client, first) for first in range(TASKS)))
    asyncio.run(all_tasks())


def with_anel(task, address, events):
    if task == "read":
        with anel.Reader(address) as reader:
            assert sum(len(message.payload) for message in itertools.islice(reader, len(events))) == sum(map(len, events))
    elif task == "tasks":
        in_tasks(lambda: anel.aio.Client(address), lambda client, at: client.send(events[at], idempotency_key=f"{RUN}-{at}"), events)
    else:
        with anel.Client(address) as client:
            for first in range(0, len(events), PIPELINE) if task == "push" else ():
                for future in [client.push(event) for event in events[first:first + PIPELINE]]:
                    future.result()
            for at, event in enumerate(events if task != "push" else ()):
                client.send(event, idempotency_key=f"{RUN}-{at}" if task == "keyed" else None)


def payloads_in(server):
    last = b"0"
    while True:
        for last, fields in server.xrange("log", b"(" + last, count=PIPELINE):
            yield fields[b"m"]


def with_redis(task, address, events):
    def add(client, at):
        return client.execute_command("XADD", b"log", b"IDMP", RUN, at, b"*", b"m", events[at])
    server = redis.Redis.from_url(f"redis://{address}")
    if task == "read":
        assert sum(map(len, itertools.islice(payloads_in(server), len(events)))) == sum(map(len, events))
    elif task == "tasks":
        in_tasks(lambda: redis.asyncio.Redis.from_url(f"redis://{address}"), add, events)
    else:
        for first in range(0, len(events), PIPELINE):
            pipeline = server.pipeline(transaction=False)
            for at in range(first, min(first + PIPELINE, len(events))):
                add(pipeline, at)
            pipeline.execute()


def main():
    system, task, address, path = sys.argv[1:]
    events = pathlib.Path(path).read_bytes().splitlines()
    begun = time.process_time()
    {"anel": with_anel, "redis": with_redis}[system](task, address, events)
    print(json.dumps({"messages": len(events), "cpu_seconds": time.process_time() - begun}))


if __name__ == "__main__":
    main()
