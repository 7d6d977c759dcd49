"""Counts how often each payload was sent. Each message counts exactly once, however often this program is killed.

Usage: PYTHONPATH=../python python3 consume.py 127.0.0.1:7001,127.0.0.1:7002 counts.db
If the ring uses keys, set ANEL_KEY to the key file.
"""

import os
import sqlite3
import sys

import anel

feeds, file = sys.argv[1:]
database = sqlite3.connect(file)
database.executescript("""
    PRAGMA journal_mode = WAL;
    CREATE TABLE IF NOT EXISTS counts (payload BLOB PRIMARY KEY, times INTEGER);
    CREATE TABLE IF NOT EXISTS progress AS SELECT 'oldest' AS cursor;
""")
[(cursor,)] = database.execute("SELECT cursor FROM progress")

with anel.Reader(feeds, name="counts", start=cursor, key_file=os.environ.get("ANEL_KEY") or None) as reader:
    for message in reader:
        with database:  # one transaction: after a crash both changes are there, or neither is
            database.execute("INSERT INTO counts VALUES (?, 1) ON CONFLICT DO UPDATE SET times = times + 1",
                             [message.payload])
            database.execute("UPDATE progress SET cursor = ?", [message.cursor])
