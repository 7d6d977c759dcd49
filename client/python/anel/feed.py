"""Reads the durable output of a ring from the feeds of its nodes, without the volume (docs/PROTOCOL.md, part 3).

    with anel.feed.Feed("127.0.0.1:7000,127.0.0.1:7001", offset=0) as feed:
        for line in feed.lines():
            print(line.decode())

A place in the output is a ledger and an offset. It stays valid after any crash. So keep `feed.ledger` and
`feed.offset`, and continue from there with any node, even years later.
"""

from __future__ import annotations

import asyncio
import math
import os
import selectors
import time
from types import TracebackType
from typing import Any, AsyncIterator, Iterable, Iterator, NamedTuple

import msgpack
import zmq

from .key import KeyFile, encrypted, read_key
from .link import GONE, why_gone
from .options import check_process, parse_nodes
from .outcome import Told
from .resolver import Resolver

VERSION = 1
HEARTBEAT = 1.0  # s; a live node answers within this time
PATIENCE = 3 * HEARTBEAT
PAUSE = 0.5  # s, after every node has failed
LOOK_UP_PAUSE = 0.01  # s, between two checks whether a name has been looked up
ANSWER_BYTES_MAX = 256 * 1024
FINAL = ("malformed", "other_ledger", "removed")


class Refused(Told):
    """No node can continue from this place. `code` is `other_ledger`, `removed` or `malformed`."""


class Chunk(NamedTuple):
    """Durable bytes of the output. They are whole lines, unless a line is longer than an answer may be."""

    offset: int  # of the first byte
    data: bytes
    end: int  # how many bytes were durable then, as far as the node knew
    round: int  # the last round before `end`


class _Leave(Exception):
    """This node cannot help now."""


class Place:
    """A reader's position, and the bytes that were received but not yet given to it. No socket, no clock."""

    def __init__(self, offset: int | None, ledger: str) -> None:
        self._next = offset  # the next byte to ask for; None: the end, which the first answer names
        self._data = b""  # the bytes before `_next` that were received
        self._given = 0  # how many bytes of `_data` the reader was given
        self.ledger = ledger
        self.end = 0
        self.round = 0

    @property
    def offset(self) -> int | None:
        """The offset of the first byte that the reader was not given."""
        return None if self._next is None else self._next - len(self._data) + self._given

    def request(self) -> bytes:
        offset, most = (0, 0) if self._next is None else (self._next, ANSWER_BYTES_MAX)
        packed: bytes = msgpack.packb([VERSION, "read", self.ledger, offset, most])
        return packed

    def add_answer(self, frame: bytes) -> None:
        """@raise _Leave, Refused"""
        try:
            answer = msgpack.unpackb(frame)
        except (ValueError, TypeError, msgpack.UnpackException) as error:
            raise _Leave("its answer cannot be read") from error
        match answer:
            case [1, "reject", str() as code, str() as text]:
                if code in FINAL:
                    raise Refused(code, text)
                raise _Leave(f"{code}: {text}")
            case [1, "output", str() as ledger, int() as offset, int() as end, int() as number, bytes() as data]:
                self._add(ledger, offset, end, data)
                self.ledger, self.end, self.round = ledger, end, number
            case _:
                raise _Leave("it answers in another protocol")

    def _add(self, ledger: str, offset: int, end: int, data: bytes) -> None:
        if self.ledger not in ("", ledger):
            raise Refused("other_ledger", f"the output of {self.ledger} was read, and this node has that of {ledger}")
        if self._next is None:
            self._next = end
            return
        if offset != self._next or offset + len(data) > end:
            raise _Leave(f"offset {self._next} was asked for, and the answer begins at {offset}")
        self._next, self._data, self._given = offset + len(data), self._data[self._given :] + data, 0

    def chunk(self) -> Chunk | None:
        """All bytes that are here and were not given yet; None: there are none."""
        if self.offset is None or self._given == len(self._data):
            return None
        chunk = Chunk(self.offset, self._data[self._given :], self.end, self.round)
        self._given = len(self._data)
        return chunk

    def line(self) -> bytes | None:
        """The next line, without its line feed; None: there is no whole one here."""
        end = self._data.find(b"\n", self._given)
        if end < 0:
            return None
        line = self._data[self._given : end]
        self._given = end + 1
        return line


class _Base:
    """One connection to one node at a time, with one request at a time."""

    def __init__(self, nodes: str | Iterable[str], offset: int | None, ledger: str, key: KeyFile | None) -> None:
        texts = nodes.split(",") if isinstance(nodes, str) else nodes
        self._addresses = parse_nodes([one.removeprefix("tcp://") for one in texts])
        self._key = None if key is None else read_key(key)
        self._place = Place(offset, ledger)
        self._resolver = Resolver(lambda: None, answer_lasts=math.inf)  # the next read may come at any time
        self._process = os.getpid()
        self._context: zmq.Context[Any] | None = None  # while it is used
        self._socket: zmq.Socket[Any] | None = None
        self._monitor: zmq.Socket[Any] | None = None
        self._asked: float | None = None  # when the request was sent; None: there is none
        self._at = 0
        self._left = 0
        self.trouble = ""  # why the reader left the last node

    @property
    def offset(self) -> int | None:
        """The offset after the last chunk or line that you were given; None until the end of the output is known."""
        return self._place.offset

    @property
    def ledger(self) -> str:
        """The ledger whose output this is; empty: not known yet."""
        return self._place.ledger

    @property
    def end(self) -> int:
        """How many bytes are durable, as the last answer said."""
        return self._place.end

    @property
    def round(self) -> int:
        return self._place.round

    def _sockets(self) -> list[zmq.Socket[Any]]:
        return [one for one in (self._socket, self._monitor) if one is not None]

    def _descriptors(self) -> list[int]:
        """The descriptors to wait on. They signal what arrives after a receive that found nothing."""
        return [int(one.getsockopt(zmq.FD)) for one in self._sockets()]

    def _connect(self) -> bool:
        """@return false while the name is being looked up. libzmq would do that on its own thread, again and again."""
        address = self._addresses[self._at]
        endpoint = self._resolver.endpoint(address if self._key is None else encrypted(address))
        if endpoint is None:
            return False
        self._context = self._context or zmq.Context()
        opened = self._socket = self._context.socket(zmq.DEALER)
        opened.setsockopt(zmq.LINGER, 0)
        opened.setsockopt(zmq.IPV6, int("[" in endpoint))
        opened.setsockopt(zmq.HEARTBEAT_IVL, 5000)
        opened.setsockopt(zmq.HEARTBEAT_TIMEOUT, 20_000)
        opened.setsockopt(zmq.HEARTBEAT_TTL, 20_000)  # a node may forget this reader after this much silence
        if self._key is not None:
            self._key.encrypt(opened)
        self._monitor = opened.get_monitor_socket(GONE)
        opened.connect(endpoint)
        return True

    def _ask(self) -> None:
        if self._asked is None and self._socket is not None:
            self._socket.send(self._place.request(), zmq.NOBLOCK)
            self._asked = time.monotonic()

    def _receive(self) -> bool:
        """@return whether an answer has arrived.   @raise _Leave, Refused"""
        assert self._socket is not None and self._monitor is not None and self._asked is not None
        try:
            frame = self._socket.recv_multipart(zmq.NOBLOCK)[-1]
        except zmq.Again:
            pass
        else:
            self._asked = None
            self._place.add_answer(frame)
            self._left = 0
            return True
        try:
            head = self._monitor.recv_multipart(zmq.NOBLOCK)[0]
        except zmq.Again:
            if time.monotonic() - self._asked > PATIENCE:
                raise _Leave("it does not answer") from None
            return False
        raise _Leave(why_gone(head, self._key))

    def _leave(self, why: str) -> bool:
        """Goes to the next node. @return whether every node has failed, so that it is time for a pause."""
        self.trouble = f"{self._addresses[self._at]}: {why}"
        self._disconnect()
        self._at = (self._at + 1) % len(self._addresses)
        self._left += 1
        return self._left % len(self._addresses) == 0

    def _disconnect(self) -> None:
        if self._socket is not None:
            self._socket.disable_monitor()
        for one in self._sockets():
            one.close()
        self._socket = self._monitor = self._asked = None

    def close(self) -> None:
        """Ends the connection. The place is kept, and the next read continues from it."""
        self._disconnect()
        if self._context is not None:
            self._context.term()
            self._context = None


def _at_most(seconds: float, until: float | None) -> float:
    return seconds if until is None else max(0.0, min(seconds, until - time.monotonic()))


class Feed(_Base):
    """Reads the output of a ring, and waits at its end for more. For one thread at a time.

    Iterating gives `Chunk`s for ever. It tries all nodes in turn, also for ever, and continues at the same byte.
    """

    def __init__(
        self,
        nodes: str | Iterable[str],
        *,
        offset: int | None = None,
        ledger: str = "",
        key: KeyFile | None = None,
    ) -> None:
        """
        nodes: the feed ports, as a list of "host:port" or a comma-separated string.
        offset: of the first byte to read; None: read from the end on.   ledger: the one of the offset; empty: any.
        key: the file that `anel key new` made for this client, if any. `nodes` still names the plain ports.
        """
        super().__init__(nodes, offset, ledger, key)

    def read(self, timeout: float | None = None) -> Chunk | None:
        """The next bytes; None: none came within `timeout` seconds.   @raise Refused"""
        until = None if timeout is None else time.monotonic() + timeout
        while True:
            chunk = self._place.chunk()
            if chunk is None:
                self._turn(until)
                chunk = self._place.chunk()
            if chunk is not None or until is not None and time.monotonic() >= until:
                return chunk

    def _turn(self, until: float | None) -> None:
        check_process(self._process)
        try:
            if self._socket is None and not self._connect():
                time.sleep(_at_most(LOOK_UP_PAUSE, until))
                return
            self._ask()
            if not self._receive():
                with selectors.DefaultSelector() as selector:
                    for descriptor in self._descriptors():
                        selector.register(descriptor, selectors.EVENT_READ)
                    selector.select(_at_most(HEARTBEAT, until))
        except (_Leave, LookupError, zmq.ZMQError) as error:
            if self._leave(str(error)):
                time.sleep(_at_most(PAUSE, until))

    def lines(self) -> Iterator[bytes]:
        """Whole lines, without their line feeds."""
        while True:
            line = self._place.line()
            if line is None:
                self._turn(None)
            else:
                yield line

    def __iter__(self) -> Iterator[Chunk]:
        while True:
            chunk = self.read()
            assert chunk is not None
            yield chunk

    def __enter__(self) -> Feed:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()


class AsyncFeed(_Base):
    """A Feed for asyncio: `async for chunk in feed`. To give up, use `asyncio.timeout`, which loses no byte."""

    def __init__(
        self,
        nodes: str | Iterable[str],
        *,
        offset: int | None = None,
        ledger: str = "",
        key: KeyFile | None = None,
    ) -> None:
        """The arguments are those of `Feed`."""
        super().__init__(nodes, offset, ledger, key)

    async def read(self) -> Chunk:
        """The next bytes. @raise Refused"""
        while (chunk := self._place.chunk()) is None:
            await self._turn()
        return chunk

    async def _turn(self) -> None:
        check_process(self._process)
        try:
            if self._socket is None and not self._connect():
                await asyncio.sleep(LOOK_UP_PAUSE)
                return
            self._ask()
            if not self._receive():
                await self._wait()
        except (_Leave, LookupError, zmq.ZMQError) as error:
            if self._leave(str(error)):
                await asyncio.sleep(PAUSE)

    async def _wait(self) -> None:
        """Waits until something may have arrived."""
        loop = asyncio.get_running_loop()
        something: asyncio.Future[None] = loop.create_future()

        def wake() -> None:
            if not something.done():
                something.set_result(None)

        descriptors = self._descriptors()
        for descriptor in descriptors:
            loop.add_reader(descriptor, wake)
        timer = loop.call_later(HEARTBEAT, wake)
        try:
            await something
        finally:
            timer.cancel()
            for descriptor in descriptors:
                loop.remove_reader(descriptor)

    async def lines(self) -> AsyncIterator[bytes]:
        """Whole lines, without their line feeds."""
        while True:
            line = self._place.line()
            if line is None:
                await self._turn()
            else:
                yield line

    async def __aiter__(self) -> AsyncIterator[Chunk]:
        while True:
            yield await self.read()

    async def __aenter__(self) -> AsyncFeed:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()
