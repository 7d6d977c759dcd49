"""The client for programs with threads. It has a thread of its own, which speaks to the ring."""

from __future__ import annotations

import os
import threading
from concurrent.futures import Future
from operator import attrgetter
from time import monotonic
from types import TracebackType
from typing import Iterable

from .key import KeyFile
from .options import Options, check_process, checked_timeout, nodes_and_key
from .outcome import Durable, Error
from .plural import plural
from .shell import CLOSE_TIMEOUT, INTERRUPTED_CLOSE_TIMEOUT, Text, packed
from .threaded import Threaded

# A call to getpid would be a fifth of the cost of a `post`. `flush` detects a fork that bypasses Python's hooks.
_this_process: set[int] = set()
os.register_at_fork(after_in_child=_this_process.clear)


class _Condition(threading.Condition):
    """A condition that enters and leaves its lock without running Python code."""

    def __init__(self) -> None:
        self.lock = threading.RLock()
        super().__init__(self.lock)

    __enter__ = property(attrgetter("lock.__enter__"))  # type: ignore[assignment]
    __exit__ = property(attrgetter("lock.__exit__"))  # type: ignore[assignment]


class _Future(Future[Durable]):
    """A running future that Ctrl-C cannot leave locked.

    A signal handler can raise an exception in any Python code, and so between the steps of `Condition.__enter__`. The
    client's thread would then wait for that lock for ever. `Future` has no public way to choose its condition. If a
    later Python renames the attribute, this is an ordinary future.
    """

    def __init__(self) -> None:
        super().__init__()
        self._condition = _Condition()
        self.set_running_or_notify_cancel()


class Client(Threaded):
    """Pushes messages to a ring and reports the outcome of each. All functions may be called on any thread.

        with Client("127.0.0.1:5000..5004") as client:
            future = client.push("hello")       # goes out at once; under load, in a batch with others
            future.result()                     # a Durable, or raises Refused, Closed or Unknown
            client.post("hello")                # much cheaper; if it fails, `flush` or the end of the block raises

    The ledger has the messages in the order of their pushes. The client tries all nodes in turn, for ever; to give up,
    use the timeouts of `flush` or `close`. After a fork, the new process needs a client of its own.

    It stores nothing. A program whose messages must be written exactly once across its own restarts uses a Producer.
    """

    def __init__(
        self,
        nodes: str | Iterable[str] | None = None,
        client_id: str | None = None,
        *,
        key: KeyFile | None = None,
        options: Options = Options(),
    ) -> None:
        """Starts at once.

        nodes: a list of "host:port", or a comma-separated string; "host:5000..5004" stands for five ports of one host.
            None: the environment variable ANEL_NODES; `key` then defaults to ANEL_KEY.
        client_id: 1 to 64 bytes, which no other client uses at the same time; None: a random one.
        key: the file that `anel key new` made for this client, if any.
        @raise ValueError: an argument cannot be used.
        """
        nodes, key = nodes_and_key(nodes, key)
        super().__init__(nodes, client_id, key, options)
        _this_process.add(self._process)

    def push(self, text: Text, time: int | None = None, *, timeout: float | None = None) -> Future[Durable]:
        """Adds a message. Waits while the window is full, for `timeout` seconds at most.

        time: orders the messages of a round; microseconds since 1970, unless you mean something else; None: now.
        @return a future that is done when the outcome is known. Its callbacks run on the client's own thread, where a
            push never waits. An accepted message cannot be cancelled.
        @raise Refused: `too_large`, `would_block` (the window is still full), or why the session ended.
        """
        check_process(self._process)
        future = _Future()
        self._accept(packed(text, time), future, timeout)
        return future

    def post(self, text: Text, time: int | None = None, *, timeout: float | None = None) -> None:
        """Like `push`, but without a future, which is most of the cost of a push.

        If the message fails, the next `flush` or `close` raises, `failed` counts it, and the logger `anel` warns.
        @raise Refused: `too_large`, `would_block` (the window is still full), or why the session ended.
        """
        if self._process not in _this_process:
            check_process(self._process)
        self._accept(packed(text, time), None, timeout)

    def send(self, text: Text, time: int | None = None, *, timeout: float | None = None) -> Durable:
        """Pushes and waits until the message is durable.

        @raise Refused, Closed, Unknown: what became of it instead; `would_block`: it was not accepted in time.
        @raise TimeoutError: the outcome is not known after `timeout` seconds. The client keeps trying.
        """
        self._refuse_own_thread()
        outcome = self._outcome_of(packed(text, time), timeout)
        if isinstance(outcome, Error):
            raise outcome.again()
        return outcome

    def flush(self, timeout: float | None = None) -> None:
        """Waits until the outcome of all messages is known.

        @raise Error: the first outcome since the last flush that was not Durable, or Lost.
        @raise TimeoutError: some messages have no outcome after `timeout` seconds. The client keeps trying.
        """
        check_process(self._process)
        self._refuse_own_thread()
        errors = self._errors
        if not self._wait_for(lambda: self.unsettled == 0, checked_timeout(timeout)):
            raise TimeoutError(f"{plural(self.unsettled, 'message')} without an ack; {self._why_no_ack()}")
        self._raise_first_error(errors)

    def close(self, timeout: float | None = CLOSE_TIMEOUT, *, bye: bool = True) -> None:
        """Flushes, says `bye`, so that the ring forgets the session, and ends the thread. A second call does nothing.

        Messages without an outcome after `timeout` seconds are given up. Those that were sent are Unknown, the others
        are Closed.
        @raise Error: the first outcome since the last flush that was not Durable, or Lost.
        """
        check_process(self._process)
        self._refuse_own_thread()
        begin, timeout = monotonic(), checked_timeout(timeout)
        errors = self._errors
        if self._wait_for(lambda: self.unsettled == 0, timeout) and bye:
            self._leaving = True
            self._wait_for(lambda: self._finished, None if timeout is None else begin + timeout - monotonic())
        self._stopping = True
        self._wait_for(lambda: self._finished, None)
        self._raise_first_error(errors)

    def __enter__(self) -> Client:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._is_inherited():
            return  # the process was forked in the block; the client belongs to the other one
        try:
            self.close(INTERRUPTED_CLOSE_TIMEOUT if isinstance(error, KeyboardInterrupt) else CLOSE_TIMEOUT)
        except Error as lost:
            if error is None:
                raise
            error.add_note(f"In addition, a message was not acked: {lost}")
