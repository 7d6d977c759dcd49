"""Threads or asyncio tasks that share one Python client. Each waits for its ack before it sends again.

    python_callers.py threads|tasks ADDRESS CALLERS SECONDS

It prints the number of messages that were stored.
"""

import asyncio
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import anel
import anel.aio

from tests.bench.python_load import PAYLOAD


def payloads(deadline):
    while time.monotonic() < deadline:
        yield PAYLOAD


def threads(address, callers, deadline):
    def caller(_):
        return len([client.send(payload) for payload in payloads(deadline)])
    with anel.Client(address) as client, ThreadPoolExecutor(callers) as pool:
        return sum(pool.map(caller, range(callers)))


async def tasks(address, callers, deadline):
    async def caller():
        return len([await client.send(payload) for payload in payloads(deadline)])
    async with anel.aio.Client(address) as client:
        return sum(await asyncio.gather(*(caller() for _ in range(callers))))


def main():
    kind, address, callers, seconds = sys.argv[1:]
    load = address, int(callers), time.monotonic() + float(seconds)
    print(threads(*load) if kind == "threads" else asyncio.run(tasks(*load)))


if __name__ == "__main__":
    main()
