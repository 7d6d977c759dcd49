"""Reads stored messages from Python, with Anel's client or with redis-py and hiredis.

    python_reading.py anel|redis ADDRESS COUNT BYTES
"""

import itertools
import json
import sys
import time

import redis

import anel


def of_anel(address):
    with anel.Reader(address) as reader:
        for message in reader:
            yield message.payload


def of_redis(address):
    server, last = redis.Redis.from_url(f"redis://{address}"), b"0"
    while True:
        for last, fields in server.xread({"log": last}, count=2000, block=0)[0][1]:
            yield fields[b"m"]


def main():
    if len(sys.argv) != 5 or not redis.utils.HIREDIS_AVAILABLE:
        sys.exit(__doc__)
    payloads, count = {"anel": of_anel, "redis": of_redis}[sys.argv[1]](sys.argv[2]), int(sys.argv[3])
    begun = time.perf_counter()
    assert sum(map(len, itertools.islice(payloads, count))) == int(sys.argv[4])
    print(json.dumps({"messages_per_second": round(count / (time.perf_counter() - begun))}))
    payloads.close()


main()
