"""The client for programs with threads. It has a thread of its own, which speaks to the ring."""

from __future__ import annotations

import queue
import selectors
import socket
import threading
from concurrent.futures import Future
from operator import attrgetter
from time import monotonic
from types import TracebackType
from typing import Callable, Iterable

from .events import Leave
from .key import KeyFile
from .options import Options, check_process
from .outbox import Settled
from .outcome import Durable, Error, Refused
from .shell import CLOSE_TIMEOUT, INTERRUPTED_CLOSE_TIMEOUT, Shell, Text, payload_of, timestamp_of


class _Condition(threading.Condition):
    """A condition that enters and leaves its lock without running Python code.

    A signal handler can raise an exception in any Python code, for example on Ctrl-C. That would leave a future locked,
    and the client's thread would wait for it for ever.
    """

    __enter__ = property(attrgetter("_lock.__enter__"))  # type: ignore[assignment]
    __exit__ = property(attrgetter("_lock.__exit__"))  # type: ignore[assignment]


class Client(Shell):
    """Pushes messages to a ring and reports the outcome of each. All functions may be called on any thread.

        with Client("127.0.0.1:5000..5004") as client:
            future = client.push("hello")       # goes out at once; under load, in a batch with others
            future.result()                     # a Durable, or raises Refused, Closed or Unknown

    The ledger has the messages in the order of their pushes. The client tries all nodes in turn, for ever; to give up,
    use the time-outs of `flush` or `close`. After a fork, the new process needs a client of its own.
    """

    # Standard modules are used by their full names, because gevent replaces what is in them.

    def __init__(
        self,
        nodes: str | Iterable[str],
        client_id: str | None = None,
        *,
        key: KeyFile | None = None,
        options: Options = Options(),
    ) -> None:
        """Starts at once.

        nodes: a list of "host:port", or a comma-separated string; "host:5000..5004" stands for five ports of one host.
        client_id: 1 to 64 bytes, which no other client uses at the same time; None: a random one.
        key: the file that `anel key new` made for this client, if any.
        @raise ValueError: an argument cannot be used.
        """
        super().__init__(nodes, client_id, key, options)
        self._waiters: set[queue.SimpleQueue[None]] = set()
        self._idle = False  # the thread waits and no message is under way, so a new one would go out at once
        self._leaving = False
        self._stopping = False
        self._finished = False
        self._waker, self._woken_by = socket.socketpair()
        self._waker.setblocking(False)
        self._thread = threading.Thread(target=self._run, name=f"anel-{self.client_id}", daemon=True)
        self._thread.start()

    # --- for the threads of the user ------------------------------------------------------------------
    def push(self, text: Text, time: int | None = None, *, timeout: float | None = None) -> Future[Durable]:
        """Adds a message. Waits while the window is full, for `timeout` seconds at most.

        time: orders the messages of a round; microseconds since 1970, unless you mean something else; None: now.
        @return a future that is done when the outcome is known. Its callbacks run on the client's own thread, where a
            push never waits. An accepted message cannot be cancelled.
        @raise Refused: `too_large`, `would_block` (the window is still full), or why the session ended.
        """
        payload, timestamp = payload_of(text), timestamp_of(time)
        check_process(self._process)
        options, size = self._session.options, len(payload)
        if not self._has_room(size):
            if self._is_own_thread() or not self._wait_for(lambda: self._has_room(size) or self._ended, timeout):
                raise Refused("would_block", "the window is full")
        self._session.check(size)
        future: Future[Durable] = Future()
        future.set_running_or_notify_cancel()
        future._condition.__class__ = _Condition  # type: ignore[attr-defined]
        # This one step accepts the message, so an exception of a signal handler leaves nothing half done.
        self._fresh.append((timestamp, payload, future))
        fresh = len(self._fresh)
        if self._idle or fresh >= options.batch_messages or fresh * size >= options.batch_bytes:
            self._wake()
        if self._ended:
            self._refuse_fresh()
        return future

    def send(self, text: Text, time: int | None = None, *, timeout: float | None = None) -> Durable:
        """Pushes and waits until the message is durable.

        @raise Refused, Closed, Unknown: what became of it instead; `would_block`: it was not accepted in time.
        @raise TimeoutError: the outcome is not known after `timeout` seconds. The client keeps trying.
        """
        self._refuse_own_thread()
        begin = monotonic()
        settled: queue.SimpleQueue[Future[Durable]] = queue.SimpleQueue()
        self.push(text, time, timeout=timeout).add_done_callback(settled.put)
        try:
            future = settled.get(timeout=None if timeout is None else max(0.0, begin + timeout - monotonic()))
        except queue.Empty:
            raise TimeoutError(f"no ack after {timeout} s; {self._why_no_ack()}") from None
        return future.result()

    def flush(self, timeout: float | None = None) -> None:
        """Waits until the outcome of all messages is known.

        @raise Error: the first outcome since the last flush that was not Durable, or Lost.
        @raise TimeoutError: some messages have no outcome after `timeout` seconds. The client keeps trying.
        """
        check_process(self._process)
        self._refuse_own_thread()
        errors = self._errors
        if not self._wait_for(lambda: self.unsettled == 0, timeout):
            raise TimeoutError(f"{self.unsettled} messages without an ack; {self._why_no_ack()}")
        self._raise_first_error(errors)

    def close(self, timeout: float | None = CLOSE_TIMEOUT, *, bye: bool = True) -> None:
        """Flushes, says `bye`, so that the ring forgets the session, and ends the thread. A second call does nothing.

        Messages without an outcome after `timeout` seconds are given up. Those that were sent are Unknown, the others
        are Closed.
        @raise Error: the first outcome since the last flush that was not Durable, or Lost.
        """
        check_process(self._process)
        self._refuse_own_thread()
        begin = monotonic()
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

    def _has_room(self, size: int) -> bool:
        """Whether a message of `size` bytes fits. Sums the queue only if that many of this size would not fit."""
        options, outbox, fresh = self._session.options, self._session.outbox, len(self._fresh)
        if fresh + outbox.messages >= options.window_messages:
            return False
        room = options.window_bytes - outbox.bytes
        return fresh * size < room or sum([len(payload) for _, payload, _ in self._fresh.copy()]) < room

    def _is_own_thread(self) -> bool:
        return threading.current_thread() is self._thread

    def _refuse_own_thread(self) -> None:
        if self._is_own_thread():
            raise RuntimeError("a callback of a future cannot wait for the client: it runs on the client's own thread")

    def _wait_for(self, condition: Callable[[], bool], timeout: float | None) -> bool:
        """@return whether the condition became true within `timeout` seconds."""
        until = None if timeout is None else monotonic() + timeout
        news: queue.SimpleQueue[None] = queue.SimpleQueue()
        self._waiters.add(news)
        try:
            self._wake()
            while not condition():
                news.get(timeout=None if until is None else max(0.0, until - monotonic()))
            return True
        except queue.Empty:
            return condition()
        finally:
            self._waiters.discard(news)

    def _wake(self) -> None:
        try:
            self._waker.send(b"\0")
        except OSError:
            return  # the thread has not read the last wake yet, or it has ended

    # --- the client's own thread ----------------------------------------------------------------------
    def _run(self) -> None:
        try:
            self._selector = selectors.DefaultSelector()  # under gevent it belongs to the thread that creates it
            self._watch(self._woken_by.fileno())
            while not (self._stopping or self._ended):
                self._take_fresh()
                self._pump()
                if self._leaving:
                    self._step(Leave())
                self._idle = self._session.is_idle()
                self._wait()
                self._idle = False
        finally:
            self._abandon()
            self._refuse_fresh()
            self._finished = True
            self._changed_now()
            self._selector.close()
            self._woken_by.close()
            self._waker.close()

    def _take_fresh(self) -> None:
        fresh = self._fresh
        count = len(fresh)
        if count == 0:
            return
        self._pending += count
        for _ in range(count):
            timestamp, payload, future = fresh[0]
            try:
                self._session.push(timestamp, payload, future)
            except Refused as error:  # the current node allows less than the last one
                self._perform(Settled([future], [error]))
            fresh.popleft()
        self._changed_now()

    def _refuse_fresh(self) -> None:
        """Refuses what was pushed while the thread ended. Called on any thread; each message is popped once."""
        try:
            while self._fresh:
                self._note(self._session.refusal)  # before a flush can find that no message is left
                self._settle([self._fresh.popleft()[2]], [self._session.refusal])
        except IndexError:
            return

    def _wait(self) -> None:
        if self._ended or self._link.is_ready() or self._idle and self._fresh:
            return
        due = self._session.next_wakeup()
        for key, _ in self._selector.select(None if due is None else max(0.0, due - monotonic())):
            if key.fd == self._woken_by.fileno():
                self._woken_by.recv(4096)

    def _settle(self, futures: list[Future[Durable]], outcomes: list[Durable | Error]) -> None:
        for future, outcome in zip(futures, outcomes):
            if isinstance(outcome, Error):
                future.set_exception(outcome.again())
            else:
                future.set_result(outcome)

    def _changed_now(self) -> None:
        if self._waiters:
            for news in self._waiters.copy():
                news.put(None)

    def _watch(self, descriptor: int) -> None:
        self._selector.register(descriptor, selectors.EVENT_READ)

    def _unwatch(self, descriptor: int) -> None:
        self._selector.unregister(descriptor)
