"""One DEALER socket to one node, and the events of its connection."""

from __future__ import annotations

import struct
from typing import Any, Iterator, Union

import zmq

from . import wire
from .events import Connected, Disconnected
from .key import Key
from .options import Timing

LinkEvent = Union[Connected, Disconnected, wire.Reply]

GONE = (
    zmq.EVENT_DISCONNECTED
    | zmq.EVENT_CLOSED
    | zmq.EVENT_CONNECT_RETRIED
    | zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL
    | zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL
    | zmq.EVENT_HANDSHAKE_FAILED_AUTH
)
_EVENT_HEAD = struct.Struct("=Hi")


class Link:
    """Each link has a new socket, so nothing that an earlier node has sent can be read from it."""

    def __init__(self, context: zmq.Context[Any], timing: Timing, key: Key | None) -> None:
        self._context = context
        self._timing = timing
        self._key = key
        self._socket: zmq.Socket[Any] | None = None
        self._monitor: zmq.Socket[Any] | None = None

    def open(self, endpoint: str, heartbeat_timeout: float) -> None:
        """@raise zmq.ZMQError: the endpoint cannot be used."""
        self.close()
        socket = self._socket = self._context.socket(zmq.DEALER)
        for option, value in (
            (zmq.LINGER, 0),
            (zmq.SNDHWM, 0),  # the session's window is the limit
            (zmq.RCVHWM, 0),
            (zmq.IPV6, int("[" in endpoint)),
            (zmq.IMMEDIATE, 1),
            (zmq.HANDSHAKE_IVL, _milliseconds(self._timing.connect_timeout)),
            (zmq.HEARTBEAT_IVL, _milliseconds(self._timing.heartbeat_interval)),
            (zmq.HEARTBEAT_TIMEOUT, _milliseconds(heartbeat_timeout)),
            (zmq.HEARTBEAT_TTL, 30_000),  # a node may forget this client after this much silence
        ):
            socket.setsockopt(option, value)
        if self._key is not None:
            self._key.encrypt(socket)
        self._monitor = socket.get_monitor_socket(GONE | zmq.EVENT_HANDSHAKE_SUCCEEDED)
        socket.connect(endpoint)

    def close(self) -> None:
        socket, self._socket = self._socket, None
        monitor, self._monitor = self._monitor, None
        if socket is not None:
            if monitor is not None:
                socket.disable_monitor()
                monitor.close()
            socket.close()

    def _sockets(self) -> list[zmq.Socket[Any]]:
        return [one for one in (self._socket, self._monitor) if one is not None]

    def descriptors(self) -> list[int]:
        """The descriptors to wait on while `is_ready` is false; empty while the link is closed."""
        return [int(one.getsockopt(zmq.FD)) for one in self._sockets()]

    def send(self, frame: bytes) -> None:
        if self._socket is not None:
            try:
                # If it cannot be queued, the connection is about to close. An event or a time-out tells the session.
                self._socket.send(frame, zmq.NOBLOCK)
            except zmq.ZMQError:
                return

    def receive(self) -> Iterator[LinkEvent]:
        """Everything that has arrived. Answers come first: one may be an ack from before the connection dropped."""
        while self._socket is not None:
            try:
                frame = self._socket.recv_multipart(zmq.NOBLOCK)[0]
            except zmq.Again:
                break
            try:
                yield wire.decode(frame)
            except wire.Unreadable as error:
                yield Disconnected(str(error))
        while self._monitor is not None:
            try:
                head = self._monitor.recv_multipart(zmq.NOBLOCK)[0]
            except zmq.Again:
                break
            yield Disconnected(why) if (why := why_gone(head, self._key)) else Connected()

    def is_ready(self) -> bool:
        """Whether there may be more to receive. The descriptors show a change only once, and sending may hide it."""
        return any(int(one.getsockopt(zmq.EVENTS)) & zmq.POLLIN for one in self._sockets())


def why_gone(head: bytes, key: Key | None) -> str:
    """Why a connection is gone, according to an event of its monitor; empty if the connection is up."""
    number, _value = _EVENT_HEAD.unpack(head)
    match number:
        case zmq.EVENT_HANDSHAKE_SUCCEEDED:
            return ""
        case zmq.EVENT_DISCONNECTED:
            return "the connection dropped"
        case zmq.EVENT_CLOSED | zmq.EVENT_CONNECT_RETRIED:
            if key is not None:
                return "the connection was refused at the port for clients with keys, which is 1000 higher"
            return "the connection was refused"
        case zmq.EVENT_HANDSHAKE_FAILED_AUTH:
            return "the node does not let this key in"
        case zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL if key is not None:
            return "the node ended the handshake: it does not know this key, or the key is for another ring"
    return "the handshake failed; is this a client port of a node?"


def _milliseconds(seconds: float) -> int:
    return max(1, round(seconds * 1000))
