"""SQLite as a log: writers that each insert one row and wait until it is durable (WAL, synchronous=FULL).

    sqlite_load.py FILE WRITERS SECONDS

Each writer is a process. Prints one JSON object, as bench_load does.
"""

import json
import multiprocessing
import sqlite3
import sys
import time

WARM_UP = 0.3  # seconds that do not count


def connected(path):
    database = sqlite3.connect(path, timeout=60, isolation_level=None)
    database.execute("PRAGMA synchronous=FULL")
    return database


def write(path, begin, end):
    """@return how many rows became durable between the two times"""
    database = connected(path)
    rows = 0
    while time.monotonic() < end:
        database.execute("INSERT INTO log VALUES (?)", ("x" * 100,))
        rows += begin <= time.monotonic() < end
    database.close()
    return rows


def main(path, writers, seconds):
    database = connected(path)
    database.executescript("PRAGMA journal_mode=WAL; CREATE TABLE IF NOT EXISTS log (message TEXT)")
    database.close()
    with multiprocessing.Pool(writers) as pool:
        begin = time.monotonic() + WARM_UP
        rows = sum(pool.starmap(write, [(path, begin, begin + seconds)] * writers, chunksize=1))
    print(json.dumps({"messages": rows, "messages_per_second": round(rows / seconds)}))


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), float(sys.argv[3]))
