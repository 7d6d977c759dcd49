"""What strangers do to a node, each in a function that the threads of an Attack call over and over."""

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
# Between two pieces of what never ends, so that what comes between two checks is bounded by more than the machine's
# speed.
PACE = 0.02
BATCH = 4  # messages in a large push
LARGE_BATCH = [[1, b"x" * 200_000]] * BATCH


def resident(node):
    with open(f"/proc/{node.process.pid}/statm", encoding="ascii") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGESIZE")


class Attack:
    """On a client port, and on an HTTP port for those that need one, until the end of the block."""

    def __init__(self, port, *functions, http_port=None, server_key=None):
        self.port = port
        self.server_key = server_key
        self.http_port = http_port
        self.ending = False
        self.cut = 0
        self.threads = [threading.Thread(target=self.run, args=(one,), daemon=True) for one in functions]

    def run(self, function):
        while not self.ending:
            try:
                function(self)
            except OSError:
                self.cut += 1  # by the node; again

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
    """A client with a new session, and a function by which it pushes a batch that begins at a client sequence."""
    name = f"greedy {random.getrandbits(64)}"
    with Raw(attack.port) as client:
        client.read_greeting()
        client.send(msgpack.packb([1, "hello", name, 1, 0]))
        client.read_frame()
        yield client, lambda first: client.send(msgpack.packb([1, "push", name, 1, first, LARGE_BATCH]))


def greedy(attack):
    """Keeps nearly its whole window on the way. After `busy` it sends again at once."""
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
    """Pushes without end and reads no answer. After the first `busy` the node drops all of it."""
    with large_pushes(attack) as (_, push):
        first = 1
        while not attack.ending:
            push(first)
            first += BATCH
            time.sleep(pace)


def floods_nobody(attack):
    """Sends what ignores_busy() does, unpaced, to a socket of its own: what the senders alone take from a machine."""
    with socket.create_server(("127.0.0.1", 0)) as server, Raw(server.getsockname()[1]) as client, server.accept()[0] as sink:
        def discard(room=bytearray(4 * MIB)):
            while sink.recv_into(room, 0, socket.MSG_TRUNC):  # which copies nothing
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
    """Each has sent all but the end of its greeting when the node gives up."""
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


def comes_and_goes(attack):
    with Raw(attack.port) as client:
        client.read_greeting()
    time.sleep(PACE / 10)


def silent_connections(attack):
    """Some 400 a second, each open for as long as 300 newer ones take."""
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
    """Fifty CURVE handshakes a second with keys that are not let in. They fail early if the ring's key is not known."""
    with zmq.Context.instance().socket(zmq.DEALER) as client:
        client.linger = 0
        client.curve_publickey, client.curve_secretkey = zmq.curve_keypair()
        client.curve_serverkey = attack.server_key or zmq.curve_keypair()[0]
        client.connect(f"tcp://127.0.0.1:{attack.port}")
        time.sleep(PACE)


def new_sessions(attack):
    """Each is a client that was never there before."""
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
