"""Sends the rows of a SQLite table to a ring, each exactly once, however often this program is killed.

Usage: PYTHONPATH=../python python3 send_rows.py 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID DATABASE
If the ring uses keys, set ANEL_KEY to the key file.
The table is `events(id INTEGER PRIMARY KEY, body TEXT)`. Its ids must be 1, 2, 3, ... without gaps, and
the newest row must never be deleted. anel-relay (docs/guides/outbox.md) has no such restrictions.
"""

import os
import sqlite3
import sys

import anel

nodes, client_id, path = sys.argv[1:]
key_file = os.environ.get("ANEL_KEY") or None
database = sqlite3.connect(path, isolation_level=None)  # each statement commits
database.execute("PRAGMA synchronous = EXTRA")  # so that a commit survives a power cut
database.execute("CREATE TABLE IF NOT EXISTS anel(name TEXT PRIMARY KEY, state TEXT)")


def save(state):
    database.execute("REPLACE INTO anel VALUES (?, ?)", (client_id, state))


state, rows = database.execute("SELECT (SELECT state FROM anel WHERE name = ?), (SELECT coalesce(max(id), 0) FROM events)",
                               (client_id,)).fetchone()
with anel.Producer(nodes, client_id, state=state, save_state=save, max_count=rows, key_file=key_file) as producer:
    count = producer.resume()  # raises if the ring cannot tell
    for number, body in database.execute("SELECT id, body FROM events WHERE id > ? ORDER BY id", (count,)):
        producer.post(number, body)
    producer.flush()
    save(producer.progress().state)
