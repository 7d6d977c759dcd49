"""Pushes each line of standard input to a ring, exactly once and in order. Exits with status 0 if all are durable.

Usage: PYTHONPATH=../python python3 push.py 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID <lines
If the ring uses keys, set ANEL_KEY to the key file.
"""

import os
import sys

import anel

nodes, client_id = sys.argv[1:]
with anel.Client(nodes, client_id, key_file=os.environ.get("ANEL_KEY") or None) as client:
    for line in sys.stdin.buffer:
        if client.losses:  # a restore has lost earlier lines
            break
        client.post(line.rstrip(b"\n"))
    client.flush()  # waits until all are durable, however long that takes
