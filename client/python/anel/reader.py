"""Reads the durable messages of a ring, in order, from the feeds of its nodes. This module performs the I/O for Tailer."""

from __future__ import annotations

import logging
import math
import mmap
import os
import selectors
import sys
from contextlib import contextmanager, suppress
from time import monotonic
from typing import Any, Iterable, Iterator

import zmq

from .events import Accepted, Disconnected, LookedUp
from .key import Key, KeyFile, read_key
from .link import Links
from .messages import Message
from .name import Name
from .options import check_process, checked_timeout, parse_nodes
from .outage import OutageWarning
from .outcome import Error, Unreadable
from .resolver import Resolver
from .tailer import Asker, Conditions, Cursor, Patterns, Start, Tailer, filter_fields

LOOK_UP_PAUSE = 0.01  # s, between two checks whether a name has been looked up
COMMIT_INTERVAL = 0.2  # s, between two commits of a named reader
CLOSE_TIMEOUT = 1.0  # s, to find out whether another reader has taken over the name

# A cache for getpid(), which costs as much as decoding a message. Linux clears it even if a fork skips Python's hooks.
_MADV_WIPEONFORK = 18
_page = mmap.mmap(-1, mmap.PAGESIZE, mmap.MAP_PRIVATE)
_cached_process = memoryview(_page).cast("i")
os.register_at_fork(after_in_child=lambda: _cached_process.__setitem__(0, 0))
if sys.platform == "linux":
    with suppress(OSError):
        _page.madvise(_MADV_WIPEONFORK)


class _Line:
    """The connections of one Asker."""

    def __init__(self, asker: Asker, key: Key | None) -> None:
        self._asker = asker
        self._context: zmq.Context[Any] | None = None  # created on first use
        resolver = Resolver(lambda: None, answer_lasts=math.inf)  # the next read may come at any time
        self._links = Links(self._own_context, key, {}, resolver)

    def close(self) -> None:
        self._disconnect()
        if self._context is not None:
            self._context.term()
            self._context = None

    def descriptors(self) -> list[int]:
        """Returns the descriptors to wait on after cycle() has returned a positive time."""
        return self._links.descriptors()

    def cycle(self) -> float:
        """Performs all pending work without blocking. @return the seconds until the next timeout."""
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
            if isinstance(arrival, bytes):
                self._asker.read_ahead(link, arrival, monotonic())
                self._perform()
            is_answered = isinstance(arrival, bytes) and self._asker.answered(link, arrival, monotonic())
            if isinstance(arrival, LookedUp):
                self._asker.opened(link, monotonic())
            elif isinstance(arrival, Accepted):
                self._asker.accepted(link)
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
    """The base of the threaded and asyncio readers, which differ only in how they wait."""

    def __init__(self, feeds: str | Iterable[str], *, start: Start | None = None, key_file: KeyFile | None = None,
                 name: str | None = None, grep: Patterns = (), exclude: Patterns = (), client: Patterns = (),
                 exclude_client: Patterns = (), ignore_case: bool = False, whole_words: bool = False,
                 follow: bool = True, where: Conditions | None = None) -> None:
        """Creates a reader, which connects on the first read.

        feeds: the "host:port" of each node's ANEL_FEED_PORT, in the same syntax as a client's nodes.
        start: "oldest" for the oldest retained message, "end" for new messages only, a sequence number, a datetime
            (by the ring's clock), or the cursor of a message to resume after that message. By default, the reader
            starts where its name is, or else at the oldest message.
        key_file: the key file that `anel key new` created, if the ring uses keys.
        name: commits the cursor under this name, so that retention keeps all unread messages. A start at a cursor, a
            sequence or "oldest" moves the name there, also backward. "end" and a datetime apply only to a new name. A
            message counts as handled once you read the next one. A reader that starts under the name takes it over, and
            the earlier one stops with `name_refused`.
        grep, exclude: a literal string (str or bytes), or a list of them. A payload must contain all of `grep`, and none
            of `exclude`. `ignore_case` and `whole_words` apply to both, like -i and -w of `anel read`.
        client, exclude_client: an id such as "orders", which covers those below it, a shell pattern, or a list of them.
            The sender must match one of `client`, and none of `exclude_client`. In the `classic` format, reading raises
            Unreadable.
        where: selects JSON events, like `anel read --where`. In {"actor.id": "u123", "type": ["order", "refund"]}, every
            field must have its value, or one of those in its list.
        follow: if false, the reader stops where the log ended when it connected, instead of waiting for new messages.

        Raises ValueError if a pattern is empty, or if there are more than 32 patterns and values or 4,096 bytes of them.
        """
        addresses = parse_nodes(feeds)
        only = filter_fields(ignore_case, whole_words, where, grep=grep, exclude=exclude, client=client,
                             exclude_client=exclude_client)
        self._tailer = Tailer(addresses, "oldest" if start is None else start, only, follow=follow, is_named=name is not None)
        is_absolute = isinstance(start, (int, str)) and start != "end"
        self._name = None if name is None else Name(addresses, name, follows=is_absolute)
        secret = None if key_file is None else read_key(key_file)
        self._reading = _Line(self._tailer, secret)
        self._naming = _Line(self._name, secret) if self._name else self._reading
        self._awaited = self._reading
        self._pass_at = 0.0
        self._finished_at: Cursor | None = None  # set by done() and close(); nothing can overlap with a reader that has finished
        self._outage = OutageWarning()
        self._process = _cached_process[0] = os.getpid()

    @property
    def at_end(self) -> bool:
        """Whether a reader with `follow=False` has returned all its messages. This tells the end from a timeout."""
        return self._tailer.position.at_end

    @property
    def last_error(self) -> Error | None:
        """An `unreachable` error while no node is responding, and otherwise None."""
        text = self._tailer.error_text or (self._name.error_text if self._name else "")
        return Error("unreachable", text) if text else None

    def close(self) -> None:
        """Closes the connection. A later read resumes from the same cursor.

        @raise Unreadable: another reader has taken over the name. To find out, a named reader waits up to a second,
            unless `done` was its last call.
        """
        with self._closing():
            for step in self._steps_of_close():
                self._block(step)

    @contextmanager
    def _closing(self) -> Iterator[None]:
        try:
            yield
        finally:
            if self._process == os.getpid():  # a forked child must not touch the parent's sockets
                self._finished_at = self._tailer.position.given
                self._reading.close()
                self._naming.close()

    def _steps_of_close(self) -> Iterator[float]:
        """Commits the last cursor once more. Yields each time to wait."""
        name = self._name
        is_reading = self._process == os.getpid() and self._finished_at != self._tailer.position.given
        if is_reading and name and name.told and not name.takeover:
            try:
                yield from (step for step in self._steps_of_commit(name, CLOSE_TIMEOUT) if step is not None)
            except Unreadable:
                if name.takeover:
                    raise

    def _block(self, seconds: float) -> None:
        with selectors.PollSelector() as selector:
            for descriptor in self._descriptors():
                selector.register(descriptor, selectors.EVENT_READ)
            selector.select(seconds)

    def _buffered(self) -> Message | None:
        """Returns the next message if it is here and nothing else is due. This is much quicker than `_steps`."""
        if self._process == _cached_process[0] and (received := self._tailer.position.received):
            if self._name is None:
                return received.popleft()
            if self._name.told and monotonic() < self._pass_at and not self._name.takeover:
                return self._tailer.position.next()
        return None

    def _steps(self, timeout: float | None) -> Iterator[Message | float]:
        """Performs one read. Yields each time to wait on `_descriptors`, in seconds, and finally the message, if any."""
        check_process(self._process)
        timeout = checked_timeout(timeout)
        until = math.inf if timeout is None else monotonic() + timeout
        self._finished_at = None
        while True:
            if self._name and self._name.takeover:
                raise self._name.takeover
            if self._name and not self._name.told:
                wait = self._take_name(self._name)
            else:
                if self._name:
                    self._pass(self._name)
                if message := self._tailer.position.next():
                    break
                if self.at_end:
                    return
                wait = self._cycle(self._reading)
                if message := self._tailer.position.next():
                    break
            if (left := until - monotonic()) <= 0:
                return
            yield min(wait, left, COMMIT_INTERVAL if self._name and self._name.has_news else math.inf)
        yield message

    def _steps_of_done(self, timeout: float | None) -> Iterator[float | None]:
        """Like `_steps`, but for done(). Yields None once the cursor is committed."""
        check_process(self._process)
        timeout = checked_timeout(timeout)
        if (name := self._name) and name.told:
            name.done = self._tailer.position.given
            yield from self._steps_of_commit(name, timeout)
        else:
            yield None

    def _steps_of_commit(self, name: Name, timeout: float | None) -> Iterator[float | None]:
        """Asks even if the cursor has not moved, because only a new answer shows whether the name is still ours."""
        if name.takeover:
            raise name.takeover
        until, earlier = math.inf if timeout is None else monotonic() + timeout, name.requests
        while True:
            wait = self._cycle(self._naming)
            if name.told == name.done and name.last_answered > earlier:
                self._finished_at = name.done
                break
            if monotonic() >= until:
                return
            yield max(0, min(wait, until - monotonic()))
        yield None

    def _take_name(self, name: Name) -> float:
        """Performs the next startup step: fetching the committed cursor, finding the start, or committing it."""
        if not name.has_fetched:
            wait = self._cycle(self._naming)
            if name.committed and not name.follows:
                self._tailer.resume(name.committed)
            return wait
        name.done = self._tailer.position.begun
        return self._cycle(self._naming if name.done else self._reading)

    def _pass(self, name: Name) -> None:
        """Periodically commits the current cursor, without blocking."""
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
    """Returns each message once and in order, and then waits for new ones. A reader is not thread-safe.

        with Reader("127.0.0.1:7001..7005") as reader:
            for message in reader:
                print(message.sequence, message.payload)

    If a node fails or stops responding, the reader resumes from the same message on another node.
    """

    def read(self, timeout: float | None = None) -> Message | None:
        """Returns the next message, or None after `timeout` seconds or once `at_end`. `last_error` reports an outage.

        @raise Unreadable: no node can deliver the next message.
        """
        if message := self._buffered():
            return message
        for step in self._steps(timeout):
            if isinstance(step, Message):
                return step
            self._block(step)
        return None

    def done(self, timeout: float | None = None) -> bool:
        """Marks all messages read so far as handled. Call this before a named reader exits, or it will repeat the last
        few messages when it restarts.

        @return False if no node confirms the commit within `timeout` seconds.   @raise Unreadable
        """
        for step in self._steps_of_done(timeout):
            if step is None:
                return True
            self._block(step)
        return False

    def __iter__(self) -> Iterator[Message]:
        return iter(self.read, None)

    def __enter__(self) -> Reader:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
