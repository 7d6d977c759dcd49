"""The sockets of a client or reader. This module only executes actions; the Dialer makes the decisions."""

from __future__ import annotations

import errno
import struct
from time import monotonic
from typing import Any, Callable, Iterator, Mapping, Union

import zmq
from zmq.backend import zmq_poll

from . import wire
from .events import Accepted, CloseLink, Connected, Disconnected, LookedUp, LookingUp, OpenLink, Send
from .greeting import GreetingProbe
from .key import Key
from .options import Address
from .resolver import Resolver

Arrival = Union[bytes, LookingUp, LookedUp, Accepted, Connected, Disconnected]  # a frame or a connection event

GONE = (
    zmq.EVENT_DISCONNECTED
    | zmq.EVENT_CLOSED
    | zmq.EVENT_CONNECT_RETRIED
    | zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL
    | zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL
    | zmq.EVENT_HANDSHAKE_FAILED_AUTH
)
# Keeps libzmq from reconnecting, which is the dialer's job. Each attempt queues monitor events, and if nobody reads them
# for a few minutes, libzmq 4.3 blocks its I/O thread and `close`. With -1, it would also remove the pipe that holds the
# last reply.
RECONNECT_MS = 7 * 86_400_000
_READABLE = int(zmq.POLLIN)
_EVENT_HEAD = struct.Struct("=Hi")
_MECHANISM_MISMATCH = 0x11000002  # ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH in zmq.h
_GREETING_TIMEOUT_MIN, _GREETING_TIMEOUT_MAX = 0.3, 10.0  # seconds


class Link:
    """A connection to one node. Each link uses a new socket, so it cannot receive replies from an earlier node."""

    def __init__(self, node: Address, key: Key | None) -> None:
        self.node = node
        self.is_looking_up = False
        self._key = key
        self._socket: zmq.Socket[Any] | None = None
        self._monitor: zmq.Socket[Any] | None = None
        self._opened_at = 0.0
        self._probe: GreetingProbe | None = None  # set once the node has ended the handshake

    @property
    def is_open(self) -> bool:
        return self._socket is not None

    @property
    def is_diagnosing(self) -> bool:
        return self._probe is not None

    def open(self, context: zmq.Context[Any], endpoint: str, options: Mapping[int, int]) -> None:
        """Starts connecting. Raises zmq.ZMQError if the endpoint is unusable."""
        socket = self._socket = context.socket(zmq.DEALER)
        own = {zmq.LINGER: 0, zmq.IPV6: int("[" in endpoint), zmq.RECONNECT_IVL: RECONNECT_MS}
        for option, value in *own.items(), *options.items():
            socket.setsockopt(option, value)
        if self._key is not None:
            self._key.encrypt(socket)
        self._monitor = socket.get_monitor_socket(GONE | zmq.EVENT_CONNECTED | zmq.EVENT_HANDSHAKE_SUCCEEDED)
        self._opened_at = monotonic()
        socket.connect(endpoint)

    def close(self) -> None:
        socket, self._socket = self._socket, None
        monitor, self._monitor = self._monitor, None
        probe, self._probe = self._probe, None
        if probe is not None:
            probe.socket.close()
        if socket is not None:
            if monitor is not None:
                socket.disable_monitor()
                monitor.close()
            socket.close()

    def _sockets(self) -> list[zmq.Socket[Any]]:
        return [one for one in (self._socket, self._monitor) if one is not None]

    def descriptors(self) -> list[int]:
        """The descriptors to wait on, beginning with the socket's; empty while the link is closed."""
        if self._probe is not None:
            return [self._probe.socket.fileno()]
        return [int(one.getsockopt(zmq.FD)) for one in self._sockets()]

    def send(self, frame: bytes) -> None:
        if self._socket is not None:
            try:
                # This only fails if the connection is closing, which the session learns from an event or a timeout.
                self._socket.send(frame, zmq.NOBLOCK)
            except zmq.ZMQError:
                return

    def next_frame(self, seconds: float) -> bytes | None:
        """Returns the next frame, or None if the link is closed or the wait times out."""
        # Poll instead of using a socket timeout, which would restart after every signal.
        if self._socket is None or not zmq_poll([(self._socket, _READABLE)], round(seconds * 1000)):
            return None
        return self._frame()

    def _frame(self) -> bytes | None:
        try:
            return None if self._socket is None else self._socket.recv(zmq.NOBLOCK)
        except zmq.Again:
            return None

    def _readable(self) -> list[object]:
        """One poll of both sockets costs far less than a `recv` that raises `Again`, or than reading their EVENTS."""
        return [one for one, _ in zmq_poll([(one, _READABLE) for one in self._sockets()], 0)]

    def next_arrival(self) -> Arrival | None:
        """Frames come before events, because an ack may have arrived just before the connection dropped."""
        if self._probe is not None:
            return self._diagnosis(self._probe)
        readable = self._readable()
        if self._socket in readable and (frame := self._frame()) is not None:
            return frame
        if self._monitor is None or self._monitor not in readable:
            return None
        try:
            event = self._monitor.recv_multipart(zmq.NOBLOCK)
        except zmq.Again:
            return None
        number, value = _EVENT_HEAD.unpack(event[0])
        if number == zmq.EVENT_CONNECTED:
            return Accepted()
        if number == zmq.EVENT_HANDSHAKE_SUCCEEDED:
            return Connected()
        if number != zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL or value not in (errno.EPIPE, errno.ECONNRESET):
            return _why_gone(number, value, self._key)
        timeout = _GREETING_TIMEOUT_MIN + 2 * (monotonic() - self._opened_at)  # the link may be slow
        try:
            self._probe = GreetingProbe(event[1].decode(), min(timeout, _GREETING_TIMEOUT_MAX))
        except OSError:
            return _why_gone(number, value, self._key)
        return self._diagnosis(self._probe)

    def _diagnosis(self, probe: GreetingProbe) -> Disconnected | None:
        if not probe.poll():
            return None
        if probe.uses_curve == (self._key is None):
            return _why_gone(zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL, _MECHANISM_MISMATCH, self._key)
        return _why_gone(zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL, 0, self._key)

    def is_ready(self) -> bool:
        if not self.is_open:
            return not self.is_looking_up
        return self._probe is None and bool(self._readable())


class Links(dict[int, Link]):
    """The open links, keyed by link number."""

    def __init__(self, context: Callable[[], zmq.Context[Any]], key: Key | None, options: Mapping[int, int],
                 resolver: Resolver) -> None:
        """`options` is applied to each new socket."""
        super().__init__()
        self._context, self._key, self._options, self._resolver = context, key, options, resolver

    def perform(self, action: OpenLink | CloseLink | Send) -> None:
        """Failures are reported by `receive`."""
        if isinstance(action, OpenLink):
            self[action.link] = Link(action.node, self._key)
        elif action.link not in self:
            return  # a caller borrowed the link and never returned it
        elif isinstance(action, Send):
            self[action.link].send(action.frame)
        else:
            self.pop(action.link).close()

    def receive(self) -> Iterator[tuple[int, Arrival]]:
        """Yields each pending frame or event with its link number. Links may be opened or closed during iteration."""
        for number, link in list(self.items()):
            while number in self and (arrival := link.next_arrival() if link.is_open else self._connect(link)) is not None:
                yield number, arrival

    def is_ready(self) -> bool:
        """Returns whether input may be pending. The descriptors are edge-triggered, and a send can consume the edge."""
        return any(link.is_ready() for link in self.values())

    def descriptors(self) -> list[int]:
        """The descriptors to wait on while `is_ready` is false."""
        return [descriptor for link in self.values() for descriptor in link.descriptors()]

    def _connect(self, link: Link) -> Arrival | None:
        """Returns None while the DNS lookup is running. We resolve names ourselves to avoid blocking libzmq's
        thread."""
        try:
            endpoint = self._resolver.endpoint(link.node)
            was_looking_up, link.is_looking_up = link.is_looking_up, endpoint is None
            if endpoint is None:
                return None if was_looking_up else LookingUp(link.node.host)
            link.open(self._context(), endpoint, self._options)
        except (LookupError, RuntimeError, zmq.ZMQError) as error:  # RuntimeError: no thread can be started
            return Disconnected(str(error))
        return LookedUp()


def decoded(frame: bytes) -> wire.Reply | Disconnected:
    """Decodes a frame from a node's client port into a session event."""
    try:
        return wire.decode(frame)
    except wire.Unreadable as error:
        return Disconnected(str(error))


def _why_gone(number: int, value: int, key: Key | None) -> Disconnected:
    """Translates a socket monitor event into the reason for a disconnect."""
    if number == zmq.EVENT_DISCONNECTED:
        return Disconnected("the connection dropped")
    if number in (zmq.EVENT_CLOSED, zmq.EVENT_CONNECT_RETRIED):
        return Disconnected("the connection was refused")
    if number == zmq.EVENT_HANDSHAKE_FAILED_AUTH:
        return Disconnected("this key is not authorized")
    no_detail = number == zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL
    if not no_detail and value == _MECHANISM_MISMATCH:
        if key is None:
            return Disconnected("this ring needs a key: pass the file from anel key new, as key_file=...", True)
        return Disconnected("this ring has no keys: connect without one", True)
    if no_detail and key is not None:
        return Disconnected("the node ended the handshake: it has too many connections, or the key is for another ring")
    return Disconnected("the handshake failed: the node has too many connections, or this is not its client port")
