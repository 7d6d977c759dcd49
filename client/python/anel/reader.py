"""Reads the durable messages of a ring, in order, from the feeds of its nodes. The Tailer decides; this does I/O."""

from __future__ import annotations

import logging
import math
import os
import selectors
from time import monotonic
from typing import Any, Iterable, Iterator

import zmq

from .events import Disconnected, LookedUp
from .key import Key, KeyFile, read_key
from .link import Links
from .messages import Message
from .name import Name
from .options import check_process, checked_timeout, parse_nodes
from .outage import OutageWarning
from .outcome import Error
from .resolver import Resolver
from .tailer import Asker, Start, Tailer

LOOK_UP_PAUSE = 0.01  # s, between two checks whether a name has been looked up
COMMIT_INTERVAL = 0.2  # s, between two commits of a named reader
SOCKET_OPTIONS: dict[int, int] = {
    zmq.HEARTBEAT_IVL: 5000,
    zmq.HEARTBEAT_TIMEOUT: 0,  # a PONG may wait behind a large answer; the Asker has the timeout
    zmq.HEARTBEAT_TTL: 20_000,  # a node may forget this reader after this much silence
}

_process = os.getpid()  # to ask the system would take as long as to parse a message
os.register_at_fork(after_in_child=lambda: globals().update(_process=os.getpid()))


class _Line:
    """The connections of one Asker."""

    def __init__(self, asker: Asker, key: Key | None) -> None:
        self._asker = asker
        self._context: zmq.Context[Any] | None = None  # while it is used
        resolver = Resolver(lambda: None, answer_lasts=math.inf)  # the next read may come at any time
        self._links = Links(self._own_context, key, SOCKET_OPTIONS, resolver)

    def close(self) -> None:
        self._disconnect()
        if self._context is not None:
            self._context.term()
            self._context = None

    def descriptors(self) -> list[int]:
        """They signal what arrives after a cycle that has not returned 0."""
        return self._links.descriptors()

    def cycle(self) -> float:
        """Does what can be done without waiting. @return the seconds until there is more to do, if nothing arrives."""
        try:
            # Answers come before timeouts: if this program was busy, the node may have answered long ago.
            while not self._receive():
                wait = self._asker.tick(monotonic())
                self._perform()
                if not self._links.is_ready():
                    return LOOK_UP_PAUSE if any(link.is_looking_up for link in self._links.values()) else wait
        except BaseException:
            self._disconnect()  # Ctrl-C may have left the asker and its links out of step
            raise
        return 0

    def _receive(self) -> bool:
        """@return whether the asker's question was answered."""
        for link, arrival in self._links.receive():
            is_answered = isinstance(arrival, bytes) and self._asker.answered(link, arrival, monotonic())
            if isinstance(arrival, LookedUp):
                self._asker.opened(link, monotonic())
            elif isinstance(arrival, Disconnected):
                self._asker.failed(link, arrival.why, monotonic())
            self._perform()
            if is_answered:
                return True
        return False

    def _perform(self) -> None:
        while self._asker.actions:
            self._links.perform(self._asker.actions.pop(0))

    def _own_context(self) -> zmq.Context[Any]:
        self._context = self._context or zmq.Context()
        return self._context

    def _disconnect(self) -> None:
        self._asker.disconnect()
        self._asker.actions.clear()
        while self._links:
            self._links.popitem()[1].close()


def _warn(text: str) -> None:
    logging.getLogger("anel").warning("anel: reader: %s. A node has a feed only if ANEL_FEED_PORT is set", text)


class ReaderShell:
    """What the readers for threads and for asyncio share: everything but waiting."""

    def __init__(self, feeds: str | Iterable[str], *, start: Start = "oldest", key: KeyFile | None = None,
                 name: str | None = None) -> None:
        """No node is asked before the first read.

        feeds: "host:port" with each node's ANEL_FEED_PORT, written as the nodes of a client are.
        start: "oldest", the oldest message that was not removed; "end", after the last one that is durable when the
            first node answers; a sequence; a datetime, by the ring's clock; or the cursor of a message, to go on after.
        key: the file that `anel key new` made for this client, if any.
        name: the reader commits its cursor under this name, and retention removes nothing after it. `start` then counts
            only for a new name, unless it is a cursor. A message is taken as handled when the next one is asked for.
        """
        addresses = parse_nodes(feeds)
        self._tailer = Tailer(addresses, start)
        self._name = None if name is None else Name(addresses, name)
        secret = None if key is None else read_key(key)
        self._reading = _Line(self._tailer, secret)
        self._naming = _Line(self._name, secret) if self._name else self._reading
        self._awaited = self._reading
        self._pass_at = 0.0
        self._outage = OutageWarning()
        self._process = os.getpid()

    @property
    def last_error(self) -> Error | None:
        """Why no node has answered lately, with the code `unreachable`; None if all is well."""
        text = self._tailer.error_text or (self._name.error_text if self._name else "")
        return Error("unreachable", text) if text else None

    def close(self) -> None:
        """Ends the connection. A later read continues from the same cursor."""
        self._reading.close()
        self._naming.close()

    def _steps(self, timeout: float | None) -> Iterator[Message | float]:
        """One read: the seconds to wait for `_descriptors`, again and again, and then the message if one came."""
        check_process(self._process)
        timeout = checked_timeout(timeout)
        until = math.inf if timeout is None else monotonic() + timeout
        while True:
            if self._name and not self._name.told:
                wait = self._take_name(self._name)
            else:
                if self._name:
                    self._pass(self._name)
                if message := self._tailer.position.next():
                    break
                wait = self._cycle(self._reading)
                if message := self._tailer.position.next():
                    break
            if (left := until - monotonic()) <= 0:
                return
            yield min(wait, left, COMMIT_INTERVAL if self._name and self._name.has_news else math.inf)
        yield message

    def _steps_of_done(self, timeout: float | None) -> Iterator[float | None]:
        """The same for done(). None: the cursor is committed."""
        check_process(self._process)
        timeout = checked_timeout(timeout)
        until = math.inf if timeout is None else monotonic() + timeout
        if (name := self._name) and name.told:
            name.done = self._tailer.position.given
            while name.told != name.done:
                wait = self._cycle(self._naming)
                if name.told != name.done and monotonic() >= until:
                    return
                yield max(0, min(wait, until - monotonic()))
        yield None

    def _take_name(self, name: Name) -> float:
        """One step of the start: fetches the committed cursor, finds where to begin, and then commits that."""
        if not name.has_fetched:
            wait = self._cycle(self._naming)
            if name.committed:
                self._tailer.resume(name.committed)
            return wait
        name.done = self._tailer.position.begun
        return self._cycle(self._naming if name.done else self._reading)

    def _pass(self, name: Name) -> None:
        """Now and then, reads the last answer and commits the present cursor. It never waits."""
        if monotonic() < self._pass_at:
            return
        self._pass_at = monotonic() + COMMIT_INTERVAL
        name.done = self._tailer.position.given
        if name.has_news and self._naming.cycle() == 0 and name.has_news:
            self._naming.cycle()

    def _cycle(self, line: _Line) -> float:
        self._awaited = line
        wait = line.cycle()
        self._outage.update(error.text if (error := self.last_error) else "", _warn)
        return wait

    def _descriptors(self) -> list[int]:
        return self._awaited.descriptors()


class Reader(ReaderShell):
    """Gives each message once and in order, and waits at the end for more. For one thread at a time.

        with Reader("127.0.0.1:7000..7004") as reader:
            for message in reader:
                print(message.sequence, message.payload)

    When a node is silent, gone, or cannot help, it goes to the next one, and continues with the same message.
    """

    def read(self, timeout: float | None = None) -> Message | None:
        """The next message; None: none came within `timeout` seconds. Then `last_error` says whether nodes answered.

        @raise Unreadable: no node can give the next message.
        """
        # If the message is here and nothing else is due, this is much quicker than `_steps`.
        name = self._name
        if self._process == _process and (name is None or name.told and monotonic() < self._pass_at):
            if message := self._tailer.position.next():
                return message
        for step in self._steps(timeout):
            if isinstance(step, Message):
                return step
            self._wait(step)
        return None

    def done(self, timeout: float | None = None) -> bool:
        """For a reader with a name, before it ends: all messages that were given are handled. Without this call the
        next start repeats the last ones.

        @return false: the folder has not confirmed it within `timeout` seconds.   @raise Unreadable
        """
        for step in self._steps_of_done(timeout):
            if step is None:
                return True
            self._wait(step)
        return False

    def _wait(self, seconds: float) -> None:
        with selectors.DefaultSelector() as selector:
            for descriptor in self._descriptors():
                selector.register(descriptor, selectors.EVENT_READ)
            selector.select(seconds)

    def __iter__(self) -> Iterator[Message]:
        return iter(self.read, None)

    def __enter__(self) -> Reader:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
