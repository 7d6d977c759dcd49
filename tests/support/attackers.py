"""Denial-of-service attacks on a node. Each attack is a function, which the Attack class calls in a loop."""

import contextlib
import os
import random
import threading
import time

import msgpack

from tests.support.zmtp import MORE, Raw

MIB = 1024 * 1024
# Seconds between two chunks of an endless stream. The delay limits how much data arrives between two memory checks,
# even on a fast machine.
PACE = 0.02
BATCH = 4  # the number of messages in a large push
LARGE_BATCH = [[1, b"x" * 200_000]] * BATCH


def resident(node):
    with open(f"/proc/{node.process.pid}/statm", encoding="ascii") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGESIZE")


class Attack:
    """Runs each function in its own thread until the `with` block ends. Most attack `port`; HTTP attacks use `http_port`."""

    def __init__(self, port, *functions, http_port=None):
        self.port = port
        self.http_port = http_port
        self.ending = False
        self.disconnects = 0
        self.threads = [threading.Thread(target=self.run, args=(one,), daemon=True) for one in functions]

    def run(self, function):
        while not self.ending:
            try:
                function(self)
            except OSError:
                self.disconnects += 1  # the node closed the connection, so reconnect

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ending = True
        for thread in self.threads:
            thread.join(30)


def endless_message(attack):
    part = bytes(MIB)
    with Raw(attack.port) as client:
        client.read_greeting()
        while not attack.ending:
            client.send(part, MORE)
            time.sleep(PACE)


def endless_small_parts(attack):
    many = bytes([MORE, 1, 0]) * 20_000
    with Raw(attack.port) as client:
        client.read_greeting()
        while not attack.ending:
            client.socket.sendall(many)
            time.sleep(PACE)


@contextlib.contextmanager
def large_pushes(attack):
    """Yields a client with a new session, and a function that pushes a large batch starting at a given client sequence."""
    name = f"greedy {random.getrandbits(64)}"
    with Raw(attack.port) as client:
        client.read_greeting()
        client.send(msgpack.packb([1, "hello", name, 1, 0]))
        client.read_frame()
        yield client, lambda first: client.send(msgpack.packb([1, "push", name, 1, first, LARGE_BATCH]))


def greedy(attack):
    """Keeps its send window almost full. After a `busy` reply it retries immediately."""
    with large_pushes(attack) as (client, push):
        first, acked = 1, 0
        while not attack.ending:
            while first <= acked + 9 * BATCH:
                push(first)
                first += BATCH
            _, kind, _, sequence, *_ = msgpack.unpackb(client.read_frame())
            if kind == "ack":
                acked = sequence
            else:
                first = sequence


def ignores_busy(attack, pace=PACE):
    """Pushes endlessly and never reads a reply. After the first `busy`, the node drops everything that it sends."""
    with large_pushes(attack) as (_, push):
        first = 1
        while not attack.ending:
            push(first)
            first += BATCH
            time.sleep(pace)


def never_reads(attack):
    many = b"".join(b"\0" + bytes([len(one)]) + one for one in [msgpack.packb([1, "status"])] * 1000)
    with Raw(attack.port, receive_buffer=4096) as client:
        client.read_greeting()
        while not attack.ending:
            client.socket.sendall(many)


def endless_request(attack):
    with Raw(attack.http_port, greet=False) as client:
        client.socket.sendall(b"GET /status HTTP/1.1\r\nHost: localhost\r\nX: ")
        while not attack.ending:
            client.socket.sendall(b"x")
            time.sleep(0.5)
