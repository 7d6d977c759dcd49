"""Reads the durable messages of a ring, in order, from the feeds of its nodes. The Tailer decides, and this does it."""

from __future__ import annotations

import math
import os
import selectors
from time import monotonic
from typing import Any, Iterable, Iterator

import zmq

from .key import KeyFile, read_key
from .link import GONE, why_gone
from .messages import Message
from .options import check_process, parse_nodes
from .resolver import Resolver
from .tailer import Start, Tailer

LOOK_UP_PAUSE = 0.01  # s, between two checks whether a name has been looked up


class ReaderShell:
    """What the readers for threads and for asyncio share: everything but waiting."""

    def __init__(self, feeds: str | Iterable[str], *, start: Start = "oldest", key: KeyFile | None = None) -> None:
        """No node is asked before the first read.

        feeds: "host:port" with each node's ANEL_FEED_PORT, written as the nodes of a client are.
        start: "oldest", the oldest message that was not removed; "end", after the last one that is durable when the
            first node answers; a sequence; a datetime, by the ring's clock; or the cursor of a message, to go on after.
        key: the file that `anel key new` made for this client, if any.
        """
        self._tailer = Tailer(parse_nodes(feeds), start)
        self._key = None if key is None else read_key(key)
        self._resolver = Resolver(lambda: None, answer_lasts=math.inf)  # the next read may come at any time
        self._process = os.getpid()
        self._context: zmq.Context[Any] | None = None  # while it is used
        self._sockets: list[zmq.Socket[Any]] = []  # none, or a DEALER and its monitor
        self._visit = 0  # the tailer's, when they were opened

    @property
    def trouble(self) -> str:
        """Why no node has answered lately; empty if all is well."""
        return self._tailer.trouble

    def close(self) -> None:
        """Ends the connection. The place is kept, and a later read continues from it."""
        self._disconnect()
        if self._context is not None:
            self._context.term()
            self._context = None

    def _steps(self, timeout: float | None) -> Iterator[Message | float]:
        """One read: the seconds to wait for `_descriptors`, again and again, and then the message if one came."""
        check_process(self._process)
        until = math.inf if timeout is None else monotonic() + timeout
        while (message := self._tailer.place.next()) is None:
            wait = self._cycle()
            if message := self._tailer.place.next():
                break
            if (left := until - monotonic()) <= 0:
                return
            yield min(wait, left)
        yield message

    def _descriptors(self) -> list[int]:
        """They signal what arrives after a receive that found nothing."""
        return [int(one.getsockopt(zmq.FD)) for one in self._sockets]

    def _cycle(self) -> float:
        """Does what can be done without waiting. @return the seconds until there is more to do, if nothing arrives."""
        tailer = self._tailer
        if self._visit != tailer.visit:
            self._disconnect()
        if (pause := tailer.pause_until - monotonic()) > 0:
            return pause
        try:
            if not self._sockets and not self._connect():
                return LOOK_UP_PAUSE
            dealer, monitor = self._sockets
            if request := tailer.ask(monotonic()):
                dealer.send(request, zmq.NOBLOCK)
            if frames := _receive(dealer):  # an answer that came before the connection dropped still counts
                tailer.answered(frames[-1], monotonic())
            elif frames := _receive(monitor):
                tailer.failed(why_gone(frames, self._key).why, monotonic())
            else:
                return tailer.silent(monotonic())
        except (LookupError, zmq.ZMQError) as error:
            tailer.failed(str(error), monotonic())
        return 0

    def _connect(self) -> bool:
        """@return false while the name is being looked up. libzmq would do that on its own thread, again and again."""
        endpoint = self._resolver.endpoint(self._tailer.address)
        if endpoint is None:
            return False
        self._context = self._context or zmq.Context()
        dealer = self._context.socket(zmq.DEALER)
        dealer.setsockopt(zmq.LINGER, 0)
        dealer.setsockopt(zmq.IPV6, int("[" in endpoint))
        dealer.setsockopt(zmq.HEARTBEAT_IVL, 5000)
        dealer.setsockopt(zmq.HEARTBEAT_TIMEOUT, 20_000)
        dealer.setsockopt(zmq.HEARTBEAT_TTL, 20_000)  # a node may forget this reader after this much silence
        if self._key is not None:
            self._key.encrypt(dealer)
        self._sockets, self._visit = [dealer, dealer.get_monitor_socket(GONE)], self._tailer.visit
        dealer.connect(endpoint)
        return True

    def _disconnect(self) -> None:
        sockets, self._sockets = self._sockets, []
        if sockets:
            sockets[0].disable_monitor()
        for one in sockets:
            one.close()
        self._tailer.disconnected()


def _receive(socket: zmq.Socket[Any]) -> list[bytes]:
    try:
        return socket.recv_multipart(zmq.NOBLOCK)
    except zmq.Again:
        return []


class Reader(ReaderShell):
    """Gives each message once and in order, and waits at the end for more. For one thread at a time.

        with Reader("127.0.0.1:7000..7004") as reader:
            for message in reader:
                print(message.sequence, message.payload)

    When a node is silent, gone, or cannot help, it goes to the next one, and continues with the same message.
    """

    def read(self, timeout: float | None = None) -> Message | None:
        """The next message; None: none came within `timeout` seconds. Then `trouble` says whether nodes answered.

        @raise Unreadable: no node can give the next message.
        """
        for step in self._steps(timeout):
            if isinstance(step, Message):
                return step
            with selectors.DefaultSelector() as selector:
                for descriptor in self._descriptors():
                    selector.register(descriptor, selectors.EVENT_READ)
                selector.select(step)
        return None

    def __iter__(self) -> Iterator[Message]:
        return iter(self.read, None)

    def __enter__(self) -> Reader:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
