"""A sender that delivers each message exactly once, even if the program restarts. See docs/internals/decisions/0051."""

from __future__ import annotations

import os
from contextlib import suppress
from time import monotonic
from types import TracebackType
from typing import Callable, Iterable, NamedTuple

from .client import Client
from .events import Claim, SessionState
from .exit_hook import CLOSE_TIMEOUT
from .key import Key, KeyFile, read_key
from .options import Options, check_client_id, check_process, checked_timeout, parse_nodes
from .outcome import Closed, Error, Refused, ResumeError
from .plural import plural
from .producer_state import ProducerState, parse_state
from .shell import Text, new_instance, packed
from .threaded import Threaded

# The maximum number of interrupted takeovers that the state records. Their hellos may still be pending on a frozen
# node.
TRIED_MAX = 8


class Progress(NamedTuple):
    """A consistent snapshot of a Producer's progress.

    Save `state` periodically, so that the next run can detect whether a restore has lost these messages. If your
    program deletes messages after sending them, it must save a state that covers them, either first or in the same
    transaction.
    """

    count: int  # type: ignore[assignment]  # the messages from 1 to this one are durable
    last_sequence: int  # the ledger sequence of the last acked message, or 0 if unknown
    state: str


class Producer:
    """Sends messages that your program numbers 1, 2, 3, ... and can reread after a restart, such as rows of a table.

        with Producer(nodes, "orders", state=load(), save_state=save) as producer:
            count = producer.resume()    # the number of messages already stored
            for number in range(count + 1, rows() + 1):
                producer.post(number, row(number))
            producer.flush()
            save(producer.progress().state)

    A number must refer to the same message in every run. Unlike a Client, a Producer never skips a message or starts a
    new session on its own; it stops with an error instead. This class is not thread-safe.
    """

    def __init__(
        self,
        nodes: str | Iterable[str],
        client_id: str,
        *,
        state: str | None,
        save_state: Callable[[str], object],
        max_count: int | None = None,
        key_file: KeyFile | None = None,
        options: Options = Options(),
    ) -> None:
        """Does not connect until `resume` is called. See Client for `nodes`, `key_file` and `options`.

        client_id: identifies the producer, and must be the same in every run.
        state: the last saved state, which is a short line of ASCII. Pass None or "" on the first run.
        save_state: must replace the saved state, and must not return until the new one is durable.
            `resume` calls it up to twice, on the caller's thread.
        max_count: the highest message number that earlier runs could have posted, if known.
        @raise ValueError: an argument is invalid.
        """
        check_client_id(client_id)
        named, secret = list(map(str, parse_nodes(nodes))), None if key_file is None else read_key(key_file)
        self._connect: Callable[[Claim], _Claimant] = lambda claim: _Claimant(named, client_id, secret, options, claim)
        self._text, self._save_state, self._max_count = state or "", save_state, max_count
        self._state = ProducerState()  # constant once `resume` has succeeded
        self._probes: list[int] | None = None  # instances that may own the session and have not been probed yet
        self._client: _Claimant | None = None
        self._is_resumed = False
        self._failure: Error | None = None  # the permanent error from `resume`
        self._next: int | None = None  # the next expected message number
        self._process = os.getpid()

    @staticmethod
    def state_at(count: int) -> str:
        """Returns a state for recovering manually from a ResumeError. Save it once, after deciding where to continue.

        With this state, `resume` skips its checks, takes over the client id in the first ring that responds, and
        returns `count`.
        """
        return str(ProducerState(count, is_reset=True))

    def resume(self, timeout: float | None = None) -> int:
        """Takes over the session from the previous run, which can no longer write afterwards.

        @return the number of the program's messages that the ring has stored.
        @raise TimeoutError: there was no reply within `timeout` seconds; see `last_error`. Call again to keep waiting.
        @raise ResumeError: a permanent failure, as is any exception from `save_state`. The codes are:
            - `session_retired`: the session has expired, so the count is unknown.
            - `other_history`: a backup or snapshot was restored, and messages covered by the saved state are gone.
            - `conflict`: another process has used the client id, the state is missing, or the state or ledger is
              outdated.
            - `state_stale`: the ring has more than `max_count` messages, so the program's data is out of date. Later
              runs also fail until you save a state from `state_at`.
            - `state_damaged`, `state_newer`: the state is corrupt, or was saved by a newer library.
            - `wrong_name`: the key does not allow this client id.
            - `needs_key`: the ring has no keys, and this is not a local user who may read its output.
        """
        check_process(self._process)
        timeout = checked_timeout(timeout)
        until = None if timeout is None else monotonic() + timeout
        while self._failure is None and not self._is_resumed:
            if self._client is not None:
                self._client.wait_for_welcome(None if until is None else until - monotonic())
            try:
                self._step()
            except BaseException as error:  # a step that was cut short, by Ctrl-C for example, cannot be continued
                self._failure = (
                    error if isinstance(error, ResumeError) else Closed("closed", f"resume failed: {error!r}")
                )
                self._stop()
                raise
        if self._failure is not None:
            raise self._failure.again()
        return self._state.durable

    def post(self, number: int, text: Text, time: int | None = None, *, timeout: float | None = None) -> None:
        """Queues a message without waiting for its ack. If the window is full, waits up to `timeout` seconds for room.

        number: the previous message's number plus one; initially, the result of `resume` plus one.
        time: the sort key within a round. Defaults to the current time in microseconds since 1970.
        @raise Refused: `out_of_order`, `too_large`, `would_block`, or the error that stopped the producer.
            A refused message does not consume its number.
        """
        client = self._resumed_client()
        if number != self._next:
            interrupted = "a call to post() was interrupted; create a new producer"
            due = interrupted if self._next is None else f"expected message {self._next}"
            raise Refused("out_of_order", f"{due}, not {number}")
        self._next = None  # if a signal handler raises, we cannot tell whether the message was queued
        try:
            client._accept(packed(text, time), None, timeout)
        except (Refused, TypeError, ValueError):
            self._next = number
            raise
        self._next = number + 1

    def flush(self, timeout: float | None = None) -> None:
        """Waits until all messages are durable.

        @raise TimeoutError: messages are still unacked after `timeout` seconds. The producer keeps retrying.
        @raise Error: the producer has stopped. To retry, create a new Producer from the latest state.
        """
        client = self._resumed_client()
        client.flush(timeout)
        if ended := client.snapshot.ended:
            raise ended.again()

    def progress(self) -> Progress:
        """Returns the current progress. Until `resume` succeeds, only `state` is set."""
        if self._client is None or not self._is_resumed:
            return Progress(0, 0, self._text)
        state = _advanced(self._state, self._client.snapshot)
        return Progress(state.durable, state.cursor.sequence, str(state))

    @property
    def last_error(self) -> Error | None:
        """The error that is blocking progress, such as `other_ledger` for nodes of a different ring, or None."""
        return self._failure or (self._client.last_error if self._client else None)

    def close(self, timeout: float | None = CLOSE_TIMEOUT) -> None:
        """Waits up to `timeout` seconds for the pending acks, and closes the producer. Calling it again has no effect.

        @raise Error: a message had no ack, and `flush` has not said so. The next run finds out whether it was stored.
        """
        if self._client is not None:
            self._client.close(timeout)

    def __enter__(self) -> Producer:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._client is not None:
            self._client.__exit__(kind, error, trace)

    def _stop(self) -> None:
        """Closes a client of `resume`, which has no messages, and whose errors `resume` reports itself."""
        with suppress(Error):
            self.close(0)

    def _resumed_client(self) -> _Claimant:
        check_process(self._process)
        if self._client is None or not self._is_resumed:
            raise Closed("closed", "resume() has not succeeded yet")
        return self._client

    def _step(self) -> None:
        """Advances `resume`, which probes each instance that may own the session and then takes the session over."""
        if self._probes is None:
            state = self._state = parse_state(self._text)
            if state.is_stale:
                raise _stale_error(state)
            self._check_max_count()  # the saved count may reveal stale data without contacting a node
            # Probe in the order of the hellos, because the session may pass to a later instance in the meantime. The
            # first run probes with a random instance, just to find out whether a session exists.
            self._probes = [] if state.is_reset else [state.instance or new_instance(), *state.tried]
        elif self._client is None:
            self._client = self._connect(self._next_claim(self._probes))
        elif self._probes:
            session = self._client.snapshot
            self._stop()
            self._client = None
            del self._probes[0]
            code = session.ended.code if session.ended and not session.welcomed else ""
            if code != "conflict" or not self._probes:
                self._probes.clear()
                is_new = code == "session_retired" and not self._state.instance
                self._advance_to(session._replace(ended=None) if is_new else session)
        else:
            session = self._client.snapshot
            self._advance_to(session)  # more of the previous run's messages may have been written since the probe
            *tried, instance = self._state.tried
            self._save(self._state._replace(instance=instance, session_epoch=session.session_epoch, is_reset=False,
                                            tried=tuple(tried)))
            self._next, self._is_resumed = self._state.durable + 1, True

    def _next_claim(self, probes: list[int]) -> Claim:
        state = self._state
        instance = probes[0] if probes else new_instance()
        if not probes:
            self._save(state._replace(tried=(*state.tried, instance)[-TRIED_MAX:]))
        session_epoch = state.session_epoch if instance == state.instance else 0
        return Claim(bool(probes), instance, session_epoch, state.cursor, state.former_ledgers)

    def _advance_to(self, session: SessionState) -> None:
        if session.ended and not session.welcomed:
            raise ResumeError(session.ended.code, session.ended.text)
        if self._state.is_reset:
            self._state = _advanced(self._state._replace(last=session.durable), session)
            return
        if (gone := self._state.last - session.durable) > 0:
            raise ResumeError("other_history", f"the ledger is missing the last {plural(gone, 'acked message')}")
        if not self._state.instance and session.durable > 0:
            raise ResumeError("conflict", "another process has pushed under this client id")
        self._state = _advanced(self._state, session)
        self._check_max_count()

    def _check_max_count(self) -> None:
        """Raises `state_stale` if the ring has more than `max_count` messages, and persists that error.

        Otherwise, the error would disappear once the program had added enough new messages to its outdated data, and
        those messages would be treated as already sent.
        """
        if self._state.is_reset or self._max_count is None or self._state.durable <= self._max_count:
            return
        try:
            self._save(ProducerState(self._state.durable))
        except Exception as error:
            raise _stale_error(self._state, f" (this error could not be stored: {error!r})") from error
        raise _stale_error(self._state)

    def _save(self, state: ProducerState) -> None:
        self._state, self._text = state, str(state)
        self._save_state(self._text)


def _stale_error(state: ProducerState, note: str = "") -> ResumeError:
    why = (f"the ring has acked {plural(state.durable, 'message')}, more than the application has produced, "
           "so the application's data is an old copy")
    return ResumeError("state_stale", f"{why}. To continue, store Producer.state_at(count){note}")


def _advanced(state: ProducerState, session: SessionState) -> ProducerState:
    return state._replace(durable=state.durable + session.durable - state.last, last=session.durable,
                          cursor=session.cursor, former_ledgers=session.former_ledgers)


class _Claimant(Client):
    """A client whose session has a claim."""

    def __init__(self, nodes: list[str], client_id: str, key: Key | None, options: Options, claim: Claim) -> None:
        Threaded.__init__(self, nodes, client_id, key, options, claim)

    @property
    def snapshot(self) -> SessionState:
        assert self._session.snapshot is not None
        return self._session.snapshot

    def wait_for_welcome(self, timeout: float | None) -> None:
        """Waits until the session is welcomed or ends."""
        def has_answer() -> bool:
            state = self._session.snapshot
            return state is not None and (state.welcomed or state.ended is not None)
        if not self._wait_for(has_answer, timeout):
            raise TimeoutError(f"the ring has not answered; {self._why_no_ack()}")

    def close(self, timeout: float | None = CLOSE_TIMEOUT, *, bye: bool = False) -> None:
        """Keeps the session, in which the next run continues."""
        if not self._is_inherited():
            super().close(timeout, bye=bye)
