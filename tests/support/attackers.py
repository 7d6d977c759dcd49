"""Denial-of-service attacks on a node. Each attack is a function, which the Attack class calls in a loop."""

import contextlib
import os
import random
import socket
import threading
import time

import msgpack
import zmq

from tests.support.zmtp import GREETING, MORE, Raw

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

    def __init__(self, port, *functions, http_port=None, server_key=None):
        self.port = port
        self.server_key = server_key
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


def floods_own_socket(attack):
    """Sends the same traffic as ignores_busy() at full speed to a local socket, to measure the load that the sender itself
    causes."""
    with socket.create_server(("127.0.0.1", 0)) as server, Raw(server.getsockname()[1]) as client, server.accept()[0] as sink:
        def discard(buffer=bytearray(4 * MIB)):
            while sink.recv_into(buffer, 0, socket.MSG_TRUNC):  # MSG_TRUNC avoids copying the data
                pass
        reader = threading.Thread(target=discard, daemon=True)
        reader.start()
        while not attack.ending:
            client.send(msgpack.packb([1, "push", "nobody", 1, 1, LARGE_BATCH]))
        client.close()
        reader.join()


def never_reads(attack):
    many = b"".join(b"\0" + bytes([len(one)]) + one for one in [msgpack.packb([1, "status"])] * 1000)
    with Raw(attack.port, receive_buffer=4096) as client:
        client.read_greeting()
        while not attack.ending:
            client.socket.sendall(many)


def slow_handshakes(attack, connections=200):
    """Opens many connections and sends their greetings one byte at a time, so that the node's handshake timeout expires."""
    clients = [Raw(attack.port, greet=False) for _ in range(connections)]
    try:
        for byte in GREETING[:-1]:
            for client in clients:
                client.socket.sendall(bytes([byte]))
            time.sleep(0.5)
            if attack.ending:
                return
    finally:
        for client in clients:
            client.close()


def connection_churn(attack):
    with Raw(attack.port) as client:
        client.read_greeting()
    time.sleep(PACE / 10)


def silent_connections(attack):
    """Opens about 400 connections per second and sends nothing. Only the newest 300 stay open."""
    clients = []
    try:
        while not attack.ending:
            clients.append(Raw(attack.port, greet=False))
            if len(clients) > 300:
                clients.pop(0).close()
            time.sleep(PACE / 10)
    finally:
        for client in clients:
            client.close()


def unknown_keys(attack):
    """Attempts 50 CURVE handshakes per second with unauthorized keys. Without the ring's public key, they fail at an
    earlier step."""
    with zmq.Context.instance().socket(zmq.DEALER) as client:
        client.linger = 0
        client.curve_publickey, client.curve_secretkey = zmq.curve_keypair()
        client.curve_serverkey = attack.server_key or zmq.curve_keypair()[0]
        client.connect(f"tcp://127.0.0.1:{attack.port}")
        time.sleep(PACE)


def new_sessions(attack):
    """Sends `hello` with a new client id each time."""
    with Raw(attack.port) as client:
        client.read_greeting()
        while not attack.ending:
            client.send(msgpack.packb([1, "hello", f"new {random.getrandbits(60):x}", 1, 0]))
            client.read_frame()


def endless_request(attack):
    with Raw(attack.http_port, greet=False) as client:
        client.socket.sendall(b"GET /status HTTP/1.1\r\nHost: localhost\r\nX: ")
        while not attack.ending:
            client.socket.sendall(b"x")
            time.sleep(0.5)
