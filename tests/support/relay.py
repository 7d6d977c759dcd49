"""Stand-ins for a node's port."""

import contextlib
import threading

import msgpack
import zmq

from tests.support.process import TIMEOUT_MS


@contextlib.contextmanager
def serving(answer):
    """The address of a port that answers each request with answer(request), unless that is None."""
    is_over = threading.Event()
    with zmq.Context() as context, context.socket(zmq.ROUTER) as socket:
        socket.linger = 0
        port = socket.bind_to_random_port("tcp://127.0.0.1")

        def serve():
            while not is_over.is_set():
                if socket.poll(20):
                    *envelope, request = socket.recv_multipart()
                    if frame := answer(request):
                        socket.send_multipart([*envelope, frame])
        thread = threading.Thread(target=serve)
        thread.start()
        try:
            yield f"127.0.0.1:{port}"
        finally:
            is_over.set()
            thread.join()


@contextlib.contextmanager
def asking_feed(feed):
    """Gives a function that sends the fields of a request, and returns the response. Both are without the version."""
    with zmq.Context() as context, context.socket(zmq.REQ) as socket:
        socket.linger, socket.rcvtimeo = 0, TIMEOUT_MS
        socket.connect(feed)

        def ask(*fields):
            socket.send(msgpack.packb([1, *fields]))
            return msgpack.unpackb(socket.recv())[1:]
        yield ask


@contextlib.contextmanager
def relayed(feed, instead=lambda request: None):
    """Gives the address of a feed that forwards each request, unless instead(request) has a response. Also gives a
    list to which each (request, response) is added."""
    exchanges = []

    def answer(frame):
        request = msgpack.unpackb(frame)[1:]
        response = instead(request) or ask(*request)
        exchanges.append((request, response))
        return msgpack.packb([1, *response])
    with asking_feed(feed) as ask, serving(answer) as address:
        yield address, exchanges


def as_release_1_2(request):
    """For relayed()."""
    return request[0] == "search" and ["reject", "malformed", "unknown kind; the feed accepts find, fetch, read and commit", 0]
