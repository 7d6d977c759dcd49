"""The client and the reader for asyncio. Their event loop must be able to watch descriptors, as asyncio's own is."""

from __future__ import annotations

import asyncio
from collections import OrderedDict
from time import monotonic
from types import TracebackType
from typing import Callable, Iterable

from . import wire
from .events import Leave
from .key import KeyFile
from .messages import Message
from .options import Options, check_process, checked_timeout, nodes_and_key
from .outcome import Durable, Error, Outcome
from .reader import ReaderShell
from .shell import CLOSE_TIMEOUT, INTERRUPTED_CLOSE_TIMEOUT, Shell, Text, packed


class Client(Shell):
    """Pushes messages to a ring and reports the outcome of each. It belongs to the event loop in which it is created.

        async with Client("127.0.0.1:5000..5004") as client:
            await client.send("hello")             # returns when the message is durable
            future = await client.push("hello")    # waits only while the window is full
            await future                           # a Durable, or raises Refused, Closed or Unknown

    The ledger has the messages in the order of their pushes. The client tries all nodes in turn, for ever; to give up,
    use `asyncio.timeout` or the timeout of `close`. A message that was accepted goes out even if its future is
    cancelled.
    """

    def __init__(
        self,
        nodes: str | Iterable[str] | None = None,
        client_id: str | None = None,
        *,
        key: KeyFile | None = None,
        options: Options = Options(),
    ) -> None:
        """Starts at once. The arguments are those of `anel.Client`."""
        nodes, key = nodes_and_key(nodes, key)
        super().__init__(nodes, client_id, key, options)
        self._loop = asyncio.get_running_loop()
        self._waiters: dict[asyncio.Future[None], None] = {}  # in the order in which they came
        self._line: OrderedDict[asyncio.Event, None] = OrderedDict()  # calls that must not overtake each other
        self._pushed = 0  # the token of a message is this count and its future, if it has one
        self._closing = False
        self._has_timed_out = False  # in `close`
        self._cycle_is_due = False
        self._timer: asyncio.TimerHandle | None = None
        self._cycle_soon()

    async def push(self, text: Text, time: int | None = None) -> asyncio.Future[Durable]:
        """Adds a message. Waits while the window is full; if that wait is cancelled, the message was not added.

        time: orders the messages of a round; microseconds since 1970, unless you mean something else; None: now.
        @return a future that is done when the message is durable, or when it is known that it is not.
        @raise Refused: `too_large`, or why the session ended.
        """
        future: asyncio.Future[Durable] = self._loop.create_future()
        await self._accept(packed(text, time), future)
        return future

    async def post(self, text: Text, time: int | None = None) -> None:
        """Like `push`, but without a future. If the message fails, the next `flush` or `close` raises."""
        await self._accept(packed(text, time), None)

    async def _accept(self, message: bytes, future: asyncio.Future[Durable] | None) -> None:
        check_process(self._process)
        session = self._session
        if self._closing:
            raise session.refusal.again()
        if self._line or self._cycle_is_due or not session.has_capacity():
            await self._wait_in_line(lambda: session.has_capacity() or self._ended)
        # From here on nothing is awaited, so nothing can be cancelled.
        session.check(len(message) - wire.MESSAGE_OVERHEAD)
        self._pushed += 1
        session.push([message], [(self._pushed, future)])
        self._pending += 1
        if session.wants_step():
            self._cycle_soon()

    async def send(self, text: Text, time: int | None = None) -> Durable:
        """Pushes and waits until the message is durable.

        If it is cancelled while it waits for the ack, the message goes out all the same: do not send it again. Then
        `flush` waits for the ack, and raises if the message is not durable.
        @raise Refused, Closed, Unknown: what became of it instead.
        """
        return await (await self.push(text, time))

    async def flush(self) -> None:
        """Waits until the outcome of all earlier pushes is known. Other tasks may keep pushing.

        @raise Error: the first outcome since the last flush that was not Durable, or Lost.
        """
        check_process(self._process)
        errors = self._errors
        await self._wait_for_earlier_pushes()
        self._raise_first_error(errors)

    async def close(self, timeout: float | None = CLOSE_TIMEOUT, *, bye: bool = True) -> None:
        """Flushes, and says `bye`, so that the ring forgets the session. A second call does nothing.

        Messages without an outcome after `timeout` seconds are given up. Those that were sent are Unknown, the others
        are Closed. A push that is called after this call raises Closed.
        @raise Error: the first outcome since the last flush that was not Durable, or Lost.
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
            self._has_timed_out = True  # the outcomes report it below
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
            return  # the process was forked in the block; the client belongs to the other one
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
        await self._wait_for(lambda: backlog.messages == 0 or backlog.oldest_token()[0] > last)

    async def _wait_in_line(self, condition: Callable[[], bool]) -> None:
        """Waits until all earlier calls have finished or were cancelled, and the condition is true."""
        news = asyncio.Event()
        self._line[news] = None
        try:
            await asyncio.sleep(0)  # so that a loop of pushes lets messages go out, and other tasks run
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
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        due = self._session.next_wakeup()
        if due is not None:
            self._timer = self._loop.call_later(max(0.0, due - monotonic()), self._cycle_soon)

    def _wake(self) -> None:
        try:
            self._loop.call_soon_threadsafe(self._cycle_soon)
        except RuntimeError:
            return  # a look-up ended after the loop was closed

    def _settle(self, tokens: list[tuple[int, asyncio.Future[Durable] | None]], outcomes: list[Outcome]) -> None:
        for (_, future), outcome in zip(tokens, outcomes):
            if future is None:
                if isinstance(outcome, Error):
                    self._post_failed(outcome)
            elif future.done():
                continue  # cancelled
            elif isinstance(outcome, Error):
                future.set_exception(outcome.again())
            else:
                future.set_result(outcome)

    @property
    def _is_giving_up(self) -> bool:
        return self._has_timed_out

    def _changed_now(self) -> None:
        self._wake_first_in_line()
        for waiter in self._waiters:
            if not waiter.done():
                waiter.set_result(None)
        self._waiters.clear()

    def _watch(self, descriptor: int) -> None:
        self._loop.add_reader(descriptor, self._cycle)

    def _unwatch(self, descriptor: int) -> None:
        self._loop.remove_reader(descriptor)


class Reader(ReaderShell):
    """`anel.Reader` for asyncio, with the same arguments. For one task at a time.

        async with Reader("127.0.0.1:7000..7004") as reader:
            async for message in reader:
                print(message.sequence, message.payload)
    """

    async def read(self, timeout: float | None = None) -> Message | None:
        """The next message; None: none came within `timeout` seconds. If it is cancelled, no message is lost.

        @raise Unreadable: no node can give the next message.
        """
        for step in self._steps(timeout):
            if isinstance(step, Message):
                return step
            await self._wait(step)
        return None

    async def done(self, timeout: float | None = None) -> bool:
        """As `anel.Reader.done`."""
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
        message = await self.read()
        assert message is not None
        return message

    async def __aenter__(self) -> Reader:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
