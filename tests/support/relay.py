"""Fake servers and proxies that take the place of a node's port."""

import contextlib
import threading

import msgpack
import zmq

from tests.support.process import TIMEOUT_MS


@contextlib.contextmanager
def fake_server(answer):
    """Yields the address of a server that replies to each request with answer(request). If that is None, it does not reply."""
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
def feed_client(feed):
    """Yields a function that sends a request to the feed and returns the response. The caller never sees the version field."""
    with zmq.Context() as context, context.socket(zmq.REQ) as socket:
        socket.linger, socket.rcvtimeo = 0, TIMEOUT_MS
        socket.connect(feed)

        def ask(*fields):
            socket.send(msgpack.packb([1, *fields]))
            return msgpack.unpackb(socket.recv())[1:]
        yield ask


@contextlib.contextmanager
def proxied_feed(feed, instead=lambda request: None):
    """Yields the address of a proxy for this feed, and a list that records each (request, response). If instead(request)
    returns a response, the proxy sends that and does not forward the request."""
    exchanges = []

    def answer(frame):
        request = msgpack.unpackb(frame)[1:]
        response = instead(request) or ask(*request)
        exchanges.append((request, response))
        return msgpack.packb([1, *response])
    with feed_client(feed) as ask, fake_server(answer) as address:
        yield address, exchanges
