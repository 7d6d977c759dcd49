"""The background thread of `anel.Client`, and its synchronization with user threads."""

from __future__ import annotations

import queue
import selectors
import socket
import sys
import threading
import time
from concurrent.futures import Future
from contextlib import ExitStack
from time import monotonic
from typing import Callable, Iterable, Union

from . import exit_hook, loan, wire
from .backlog import Settled
from .events import Claim, Leave
from .key import Key, KeyFile
from .options import Options, check_process, checked_timeout
from .outcome import Closed, Durable, Error, Outcome, Refused
from .shell import Shell

Token = Union["Future[Durable]", "queue.SimpleQueue[Outcome]", None]  # for `push`, `send` and `post`, respectively
# Only the main thread runs after the `atexit` hooks, so a destructor that waited for the client's thread would hang.
TOO_LATE = "Python is shutting down, so the client's thread can no longer run"


class Threaded(Shell):
    # Always access standard library functions through their modules, so that gevent's monkey patching takes effect.

    _cuts_messages = False  # whether `_take_fresh` takes messages of any size

    def __init__(
        self, nodes: str | Iterable[str], client_id: str | None, key: KeyFile | Key | None, options: Options,
        claim: Claim | None = None,
    ) -> None:
        if sys.is_finalizing():
            raise RuntimeError(TOO_LATE)
        super().__init__(nodes, client_id, key, options, claim)
        self._waiters: set[queue.SimpleQueue[None]] = set()
        self._idle = False  # the thread is sleeping with nothing in flight, so a new message must wake it
        self._loan: loan.Loan | None = None
        self._acked_sends: list[tuple[queue.SimpleQueue[Outcome], Durable]] = []  # acks not yet delivered
        self._prompt: set[Token] = set()  # the tokens of the prompt callers that are waiting in `send`
        self._leaving = False
        self._stopping = False
        self._finished = False
        self._taken = 0  # the messages that the session has got since the start
        self._waker, self._woken_by = socket.socketpair()
        self._waker.setblocking(False)
        self._maker = threading.get_native_id()
        self._thread = threading.Thread(target=self._run, name=f"anel-{self.client_id}", daemon=True)
        self._watch_exit()
        self._thread.start()
        time.sleep(0)  # let gevent finish starting the thread, or it would print an error after a fork

    @property
    def unsettled(self) -> int:
        """The number of messages whose outcome is not yet known."""
        lent = self._loan
        return int(lent is not None and lent.sent is not None) + super().unsettled

    # --- for the threads of the user ------------------------------------------------------------------
    def _accept(self, message: bytes, token: Token, timeout: float | None) -> None:
        if sys.is_finalizing():
            raise Closed("closed", TOO_LATE)
        if timeout is not None:
            timeout = checked_timeout(timeout)
        session, size = self._session, len(message)
        if not self._has_capacity(size):
            if self._is_own_thread() or not self._wait_for(lambda: self._has_capacity(size) or self._ended, timeout):
                raise Refused("would_block", "too many messages are waiting for an ack (the window is full)")
        session.check(0 if self._cuts_messages else size - wire.MESSAGE_OVERHEAD)
        # Accept the message in one atomic step, so that an exception from a signal handler cannot corrupt the state.
        self._fresh.append((message, token))
        fresh = len(self._fresh)
        is_due = self._idle and fresh >= session.regrouping.awaited
        if is_due or fresh >= session.options.batch_messages or fresh * size >= session.options.batch_bytes:
            self._wake()
        if session.has_ended:
            self._refuse_fresh()
        elif exit_hook.has_begun and not isinstance(token, queue.SimpleQueue):
            self._deliver_late()

    def _outcome_of(self, message: bytes, timeout: float | None) -> Outcome:
        """Sends a message and waits. Raises Refused if it was not accepted, or TimeoutError if it is still pending."""
        check_process(self._process)
        begin, timeout = monotonic(), checked_timeout(timeout)
        told: queue.SimpleQueue[Outcome] = queue.SimpleQueue()
        # Check `_fresh` before `_loan`, so that this message cannot overtake an earlier one.
        lent = None if self._fresh or sys.is_finalizing() else self._loan
        try:
            if lent is None or timeout is not None and timeout < loan.TIMEOUT or not lent.send((message, told)):
                if self._is_prompt():
                    self._prompt.add(told)
                self._accept(message, told, timeout)
            return told.get(timeout=None if timeout is None else max(0.0, begin + timeout - monotonic()))
        except queue.Empty:
            raise TimeoutError(f"no ack after {timeout} s; {self._why_no_ack()}") from None
        finally:
            self._prompt.discard(told)
            self._send_returns()

    def _has_capacity(self, size: int) -> bool:
        """Returns whether the window has room. As a shortcut, first assumes that all queued messages have this size."""
        options, backlog, fresh = self._session.options, self._session.backlog, len(self._fresh)
        if fresh + backlog.messages >= options.window_messages:
            return False
        capacity = options.window_bytes - backlog.bytes
        return fresh * size < capacity or sum([len(message) for message, _ in self._fresh.copy()]) < capacity

    def _is_own_thread(self) -> bool:
        return threading.current_thread() is self._thread

    def _refuse_own_thread(self) -> None:
        if self._is_own_thread():
            raise RuntimeError("a future's callback cannot wait for the client, because it runs on the client's thread")

    def _wait_for(self, condition: Callable[[], bool], timeout: float | None) -> bool:
        """@return whether the condition became true within `timeout` seconds."""
        if sys.is_finalizing():
            return condition()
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

    def _watch_exit(self) -> None:
        exit_hook.add(self)

    def _wait_at_exit(self, timeout: float) -> bool:
        """Waits only for earlier messages, because daemon threads may go on sending."""
        last = len(self._fresh) + self._taken
        return self._is_inherited() or self._wait_for(
            lambda: self._taken - self._pending >= last or self.unsettled == 0, timeout)

    def _deliver_late(self) -> None:
        """Takes the place of the exit hook for a message from a later hook. An outage delays the exit only once."""
        timeout = 0 if self._reported_at_exit else exit_hook.CLOSE_TIMEOUT
        if threading.current_thread() is threading.main_thread() and not self._wait_at_exit(timeout):
            self._report_at_exit()

    def _wake(self) -> None:
        if (lent := self._loan) is not None:
            lent.record_call()
        try:
            self._waker.send(b"\0")
        except OSError:
            return  # a wakeup is already pending, or the thread has exited

    # --- the client's own thread ----------------------------------------------------------------------
    def _run(self) -> None:
        cleanup = ExitStack()  # runs in reverse order, and completely even if a step raises
        for step in self._waker.close, self._woken_by.close, self._finish:
            cleanup.callback(step)
        failure = None
        try:
            # Under gevent, a selector belongs to the thread that creates it.
            self._selector = cleanup.enter_context(selectors.DefaultSelector())
            self._watch(self._woken_by.fileno())
            while not (self._stopping or self._ended or self._is_inherited()):
                self._take_fresh()
                self._pump()
                if self._leaving:
                    self._step(Leave())
                self._idle = self._session.is_idle()
                self._lend()
                self._tell_sends()
                self._wait()
                self._recall()
                self._idle = False  # clear this last, so that messages arriving during the recall reach `record_call`
        except BaseException as error:
            failure = error
            raise
        finally:
            # Under gevent, this is a greenlet and survives a fork. In the child, it must not touch the parent's
            # sockets. It cannot exit either, because `threading` no longer knows about it.
            if self._is_inherited():
                threading.Event().wait()
            cleanup.callback(lambda: self._abandon() if failure is None else self._fail(failure))
            with cleanup:
                self._recall()

    def _finish(self) -> None:
        self._tell_sends()
        self._refuse_fresh()
        self._finished = True
        exit_hook.discard(self)
        self._changed_now()

    def _lend(self) -> None:
        """Lends out the link after a single `send`, because its caller is likely to send again."""
        is_greenlet = self._thread.native_id == self._maker  # waiting on the socket would block all other greenlets
        if len(self._acked_sends) != 1 or self._fresh or self._waiters or is_greenlet:
            return
        terms = self._session.terms()
        if terms is not None and not self._links.is_ready():
            self._watch_only(self._watched[1:])  # keep watching for disconnects, but not for acks
            self._loan = loan.Loan(self._links[self._session.link], terms, self._wake)

    def _recall(self) -> None:
        if self._loan is None:
            return
        self._watch_only([])
        returned, answer = self._loan.recall(self._session.timing.probe_timeout)
        link = self._session.link
        if self._loan.is_written_off:
            del self._links[link]
        self._pending += returned.sent is not None
        self._loan = None
        self._step(returned)
        self._watch_only(self._links.descriptors())
        self._step(answer, link)
        self._changed_now()

    def _tell_sends(self) -> None:
        """Delivers acks to `send` callers. Runs after `_lend`, so that the loan is ready for their next message."""
        while self._acked_sends:
            told, durable = self._acked_sends.pop()
            told.put(durable)

    def _take_fresh(self) -> None:
        fresh = self._fresh
        if not fresh:
            return
        count, taken = self._to_take()
        if count == 0:
            return
        self._pending += len(taken)
        self._taken += len(taken)
        tokens = [token for _, token in taken]
        prompt = len(self._prompt.intersection(tokens)) if self._prompt else 0
        try:
            self._session.push([message for message, _ in taken], tokens, prompt)
        except Refused as error:  # another thread is closing the client
            self._perform(Settled(tokens, [error] * len(taken)))
        for _ in range(count):  # remove them last, so that `_has_capacity` never undercounts
            fresh.popleft()
        self._changed_now()

    def _to_take(self) -> tuple[int, list[tuple[bytes, Token]]]:
        """Returns how many entries of `_fresh` the session gets now, and their messages."""
        entries = list(self._fresh.copy())
        return len(entries), entries

    def _refuse_fresh(self) -> None:
        """Fails messages that were pushed while the thread was exiting. Thread-safe, since each is popped only once."""
        try:
            while self._fresh:
                self._record(self._session.refusal)  # record the error before `flush` can see an empty queue
                token = self._fresh.popleft()[1]
                self._failed += 1
                self._settle([token], [self._session.refusal])
        except IndexError:
            return

    def _wait(self) -> None:
        is_due = self._idle and len(self._fresh) >= max(self._session.regrouping.awaited, 1)
        if self._ended or self._loan is None and self._links.is_ready() or is_due:
            return
        due = self._session.next_wakeup()
        ready = self._selector.select(None if due is None else max(0.0, due - monotonic()))
        if not self._is_inherited() and any(key.fd == self._woken_by.fileno() for key, _ in ready):
            self._woken_by.recv(4096)

    def _settle(self, tokens: list[Token], outcomes: list[Outcome]) -> None:
        if isinstance(outcomes[0], Error) and None in tokens:
            self._post_failed(outcomes[0])
        for token, outcome in zip(tokens, outcomes):
            if token is None:
                continue
            if isinstance(token, Future):
                try:
                    if isinstance(outcome, Error):
                        token.set_exception(outcome.again())
                    else:
                        token.set_result(outcome)
                except BaseException as error:  # Future catches most exceptions itself, but not SystemExit
                    self._warn(f"a future's callback raised {error!r}")
            elif isinstance(outcome, Error):
                token.put(outcome)
            else:
                self._acked_sends.append((token, outcome))

    @property
    def _is_giving_up(self) -> bool:
        return self._stopping and not self._finished

    def _changed_now(self) -> None:
        if self._waiters:
            for news in self._waiters.copy():
                news.put(None)

    def _watch(self, descriptor: int) -> None:
        self._selector.register(descriptor, selectors.EVENT_READ)

    def _unwatch(self, descriptor: int) -> None:
        self._selector.unregister(descriptor)
