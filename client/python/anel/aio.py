"""The asyncio client and reader. The event loop must support `add_reader`, as the default one does."""

from __future__ import annotations

import asyncio
import concurrent.futures
from collections import OrderedDict
from time import monotonic
from types import TracebackType
from typing import Callable, Iterable

import zmq

from . import exit_hook, wire
from .events import Leave
from .exit_hook import CLOSE_TIMEOUT, INTERRUPTED_CLOSE_TIMEOUT
from .key import KeyFile
from .messages import Message
from .options import Options, check_process, checked_timeout, nodes_and_key
from .outcome import Durable, Error, Outcome
from .reader import ReaderShell
from .shell import Shell, Text, packed, with_key

_EXIT_POLL_MS = 10  # without a loop, this interval takes the place of timers and wakeups


class Client(Shell):
    """Sends messages to a ring. The client is bound to the event loop in which it is created.

        async with Client("127.0.0.1:5001..5005") as client:
            await client.send("hello")             # returns when the message is durable
            future = await client.push("hello")    # waits only while the window is full
            await future                           # returns a Durable, or raises Refused, Closed or Unknown

    Messages are stored in the order in which they were pushed. The client retries forever, failing over between nodes.
    To give up, use `asyncio.timeout` or the timeout of `close`. Cancelling a future does not stop its message from
    being sent.

    Messages that are pending when the loop stops are sent when the program ends, as those of an `anel.Client` are.
    """

    def __init__(
        self,
        nodes: str | Iterable[str] | None = None,
        client_id: str | None = None,
        *,
        key_file: KeyFile | None = None,
        options: Options = Options(),
    ) -> None:
        """Starts connecting immediately. Takes the same arguments as `anel.Client`."""
        nodes, key_file = nodes_and_key(nodes, key_file)
        super().__init__(nodes, client_id, key_file, options)
        self._loop = asyncio.get_running_loop()
        self._waiters: dict[asyncio.Future[None], None] = {}  # in arrival order
        self._line: OrderedDict[asyncio.Event, None] = OrderedDict()  # calls that must not overtake each other
        self._pushed = 0  # a message's token consists of this counter and an optional future
        self._closing = False
        self._has_timed_out = False  # set when `close` times out
        self._cycle_is_due = False
        self._timer: asyncio.TimerHandle | None = None
        self._timer_due = 0.0
        self._cycle_soon()

    async def push(self, text: Text, time: int | None = None) -> asyncio.Future[Durable]:
        """Queues a message, waiting while the window is full. If the wait is cancelled, the message is not queued.

        time: the sort key within a round. Defaults to the current time in microseconds since 1970.
        @return a future that resolves to a Durable, or raises Refused, Closed or Unknown.
        @raise Refused: the message is `too_large`, or the session has ended.
        """
        future: asyncio.Future[Durable] = self._loop.create_future()
        await self._accept(packed(text, time), future)
        return future

    async def post(self, text: Text, time: int | None = None) -> None:
        """Like `push`, but without a future. If the message fails, the next `flush` or `close` raises."""
        await self._accept(packed(text, time), None)

    async def _accept(self, message: bytes, future: asyncio.Future[Durable] | None, is_prompt: bool = False) -> None:
        check_process(self._process)
        session = self._session
        if self._closing:
            raise session.refusal.again()
        if self._line or self._cycle_is_due or not session.has_capacity():
            await self._wait_in_line(lambda: session.has_capacity() or self._ended)
        # From here on nothing is awaited, so nothing can be cancelled.
        session.check(len(message) - wire.MESSAGE_OVERHEAD)
        self._pushed += 1
        session.push([message], [(self._pushed, future)], is_prompt)
        if not self._pending:
            exit_hook.add(self)
        self._pending += 1
        if session.wants_step():
            self._cycle_soon()

    async def send(
        self, text: Text, time: int | None = None, *, idempotency_key: str | bytes | None = None
    ) -> Durable:
        """Pushes a message and waits until it is durable.

        If this call is cancelled while waiting for the ack, the client keeps sending the message, so do not resend it.
        Call `flush` to find out whether it was stored. With an idempotency key, you can simply repeat the call.

        idempotency_key: see `anel.Client.send`.
        @raise IdempotencyConflict: the key was already used for a different text.
        @raise Refused, Closed: the message was not stored.
        @raise Unknown: the message may or may not have been stored.
        """
        future: asyncio.Future[Durable] = self._loop.create_future()
        await self._accept(with_key(packed(text, time), idempotency_key), future, self._is_prompt())
        durable = await future
        self._send_returns()
        return durable

    async def flush(self) -> None:
        """Waits until the outcome of every earlier push is known. Other tasks may keep pushing.

        @raise Error: the first failure since the last flush, or Lost if acked messages were lost.
        """
        check_process(self._process)
        errors = self._errors
        await self._wait_for_earlier_pushes()
        self._raise_first_error(errors)

    async def close(self, timeout: float | None = CLOSE_TIMEOUT, *, bye: bool = True) -> None:
        """Flushes and closes the client. Unless `bye` is false, also ends the session. Calling it again has no effect.

        After `timeout` seconds, pending messages fail with Unknown if they were sent, and with Closed otherwise. Later
        pushes raise Closed.
        @raise Error: the first failure since the last flush, or Lost if acked messages were lost.
        """
        check_process(self._process)
        errors, timeout = self._errors, checked_timeout(timeout)
        self._closing = True
        try:
            async with asyncio.timeout(timeout):
                await self._wait_for_earlier_pushes()
                if bye:
                    self._step(Leave())
                    self._cycle_soon()
                    await self._wait_for(lambda: self._ended)
        except TimeoutError:
            self._has_timed_out = True  # reported below, through the failed messages
        finally:
            self._abandon()
            self._set_timer()
        self._raise_first_error(errors)

    async def __aenter__(self) -> Client:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._is_inherited():
            return  # we are in a forked child, and the client belongs to the parent
        try:
            await self.close(
                INTERRUPTED_CLOSE_TIMEOUT if isinstance(error, asyncio.CancelledError) else CLOSE_TIMEOUT
            )
        except Error as lost:
            if error is None:
                raise
            error.add_note(f"In addition, a message was not acked: {lost}")

    async def _wait_for_earlier_pushes(self) -> None:
        if self._line:
            await self._wait_in_line(lambda: True)
        backlog, last = self._session.backlog, self._pushed
        await self._wait_for(lambda: all(number > last for number, _ in backlog.oldest_tokens()))

    async def _wait_in_line(self, condition: Callable[[], bool]) -> None:
        """Waits until all earlier calls have finished or were cancelled, and the condition is true."""
        news = asyncio.Event()
        self._line[news] = None
        try:
            await asyncio.sleep(0)  # yield, so that a tight push loop does not starve I/O and other tasks
            while next(iter(self._line)) is not news or not condition():
                news.clear()
                await news.wait()
        finally:
            del self._line[news]
            self._wake_first_in_line()

    def _wake_first_in_line(self) -> None:
        if self._line:
            next(iter(self._line)).set()

    async def _wait_for(self, condition: Callable[[], bool]) -> None:
        while not condition():
            waiter = self._loop.create_future()
            self._waiters[waiter] = None
            try:
                await waiter
            finally:
                self._waiters.pop(waiter, None)

    def _wait_at_exit(self, timeout: float) -> bool:
        if self._is_inherited():
            return True
        if self._loop.is_running():  # on a daemon thread
            waiting = asyncio.run_coroutine_threadsafe(self._wait_for_earlier_pushes(), self._loop)
            return bool(concurrent.futures.wait([waiting], timeout).done)
        # Running the loop again would also resume the program's own tasks.
        until = monotonic() + timeout
        while self._pending and monotonic() < until:
            self._pump()
            if self._pending and not self._links.is_ready():
                zmq.zmq_poll([(descriptor, zmq.POLLIN) for descriptor in self._watched], _EXIT_POLL_MS)
        return not self._pending

    # --- callbacks of the loop ------------------------------------------------------------------------
    def _cycle_soon(self) -> None:
        if not self._cycle_is_due:
            self._cycle_is_due = True
            self._loop.call_soon(self._cycle)

    def _cycle(self) -> None:
        self._cycle_is_due = False
        if self._ended:
            return
        self._pump()
        self._set_timer()
        if self._links.is_ready():
            self._cycle_soon()

    def _set_timer(self) -> None:
        """Keeps a timer that is due early enough. An early cycle is harmless, and cheaper than a new timer for each message."""
        due = self._session.next_wakeup()
        if self._timer is not None:
            if due is not None and self._timer_due <= due:
                return
            self._timer.cancel()
            self._timer = None
        if due is not None:
            self._timer, self._timer_due = self._loop.call_later(max(0.0, due - monotonic()), self._timer_fired), due

    def _timer_fired(self) -> None:
        self._timer = None
        self._cycle_soon()

    def _wake(self) -> None:
        try:
            self._loop.call_soon_threadsafe(self._cycle_soon)
        except RuntimeError:
            return  # a DNS lookup finished after the loop was closed

    def _settle(self, tokens: list[tuple[int, asyncio.Future[Durable] | None]], outcomes: list[Outcome]) -> None:
        for (_, future), outcome in zip(tokens, outcomes):
            if future is None:
                if isinstance(outcome, Error):
                    self._post_failed(outcome)
            elif future.done() or self._loop.is_closed():
                continue  # nobody waits for it
            elif isinstance(outcome, Error):
                future.set_exception(outcome.again())
            else:
                future.set_result(outcome)

    @property
    def _is_giving_up(self) -> bool:
        return self._has_timed_out

    def _changed_now(self) -> None:
        if not self._pending:
            exit_hook.discard(self)
        if self._loop.is_closed():
            return
        self._wake_first_in_line()
        for waiter in self._waiters:
            if not waiter.done():
                waiter.set_result(None)
        self._waiters.clear()

    def _watch(self, descriptor: int) -> None:
        if not self._loop.is_closed():
            self._loop.add_reader(descriptor, self._cycle)

    def _unwatch(self, descriptor: int) -> None:
        self._loop.remove_reader(descriptor)


class Reader(ReaderShell):
    """The asyncio version of `anel.Reader`, with the same arguments. Use it from one task at a time.

        async with Reader("127.0.0.1:7001..7005") as reader:
            async for message in reader:
                print(message.sequence, message.payload)
    """

    async def read(self, timeout: float | None = None) -> Message | None:
        """Returns the next message, or None after `timeout` seconds or once `at_end`. Cancelling loses no message.

        @raise Unreadable: no node can provide the next message.
        """
        if message := self._buffered():
            return message
        for step in self._steps(timeout):
            if isinstance(step, Message):
                return step
            await self._wait(step)
        return None

    async def done(self, timeout: float | None = None) -> bool:
        """See `anel.Reader.done`."""
        for step in self._steps_of_done(timeout):
            if step is None:
                return True
            await self._wait(step)
        return False

    async def _wait(self, seconds: float) -> None:
        loop = asyncio.get_running_loop()
        woken = asyncio.Event()
        descriptors = self._descriptors()
        for descriptor in descriptors:
            loop.add_reader(descriptor, woken.set)
        timer = loop.call_later(seconds, woken.set)
        try:
            await woken.wait()
        finally:
            timer.cancel()
            for descriptor in descriptors:
                loop.remove_reader(descriptor)

    def __aiter__(self) -> Reader:
        return self

    async def __anext__(self) -> Message:
        message = self._buffered() or await self.read()
        if message is None:
            raise StopAsyncIteration
        return message

    async def __aenter__(self) -> Reader:
        return self

    async def __aexit__(self, *_: object) -> None:
        with self._closing():
            for step in self._steps_of_close():
                await self._wait(step)
