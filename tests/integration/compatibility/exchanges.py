"""Records and replays the client protocol of a release. An exchange is a list of [request, reply] pairs."""

import contextlib
import re

import msgpack
import zmq
import zmq.auth

from tests.integration.compatibility.scenario import anel
from tests.support.process import TIMEOUT, TIMEOUT_MS


def python_reader(_, address):
    with anel.Reader(address) as reader:
        reader.read(TIMEOUT)


def python_writer(_, address):
    with anel.Client(address, "alice/python") as client:
        for payload in 'olá\n\t"\\\0\u2028', b"not UTF-8: \xff", '{"verb": "create", "n": [1.5, null]}':
            client.send(payload, 1, timeout=TIMEOUT)


def plain_writer(_, address):
    with zmq.Context() as context, context.socket(zmq.REQ) as socket:
        socket.linger, socket.rcvtimeo = 0, TIMEOUT_MS
        socket.connect(f"tcp://{address}")
        socket.send(b"plain text")
        socket.recv()


# Each is given a workplace and an address. The readers come first, so that they get only
# what is in the packed folder. `anel` uses the C++ library.
CLIENTS = {
    "C++ reader": lambda workplace, address: workplace.run(f"read {address} --sequence 1 --raw"),
    "Python reader": python_reader,
    "searching reader": lambda workplace, address: workplace.run(f"read {address} --grep OLÁ -i"),
    "named reader": lambda workplace, address: workplace.run(f"read {address} --reader billing --count 1"),
    "C++ writer": lambda workplace, address: workplace.run(
        f"send --nodes {address} --stay --id alice/c++ --timestamp 1 --sequences from-C++"),
    "Python writer": python_writer,
    "plain writer": plain_writer,
}


def decoded(frame):
    """The fields of a message. Plain text is one field."""
    return msgpack.unpackb(frame) if 0x90 <= frame[0] <= 0x9f else [frame]


def newest_output(workplace):
    """The text of output.txt, without what the node is free to choose: times, and how it numbers plain text."""
    text = (workplace.path / "data/output.txt").read_bytes().decode()
    text = re.sub(r'"round":\d+(,[^{]*"client":"(anon:[^"]*|alice(?=[^{]*"plain text"))","client_sequence":)\d+',
                  r'"round":0\g<1>0', text)
    return re.sub(r'(?<="time":")[^"]*|(?<="timestamp":)\d{9,}|:[0-9a-f]{16}"', lambda found: re.sub("[0-9a-f]", "0", found[0]), text)


@contextlib.contextmanager
def asking(workplace, ring, client):
    """A function that gives a request to the node's port for this client, and returns the answer."""
    key = workplace.path / "alice.key"
    with ring.context.socket(zmq.REQ) as socket:
        socket.linger, socket.rcvtimeo = 0, TIMEOUT_MS
        socket.curve_publickey, socket.curve_secretkey = zmq.auth.load_certificate(key)
        socket.curve_serverkey = zmq.auth.load_certificate(workplace.path / "data/.anel/server.key")[0]
        socket.connect(ring.feed(0) if client.endswith("reader") else ring.address(0))

        def ask(request):
            socket.send(request)
            return socket.recv()
        yield ask
