"""A sender that delivers each message exactly once, even if the program restarts. See docs/internals/decisions/0051."""

from __future__ import annotations

import os
from contextlib import suppress
from time import monotonic
from types import TracebackType
from typing import Callable, Iterable, NamedTuple

from . import wire
from .claimant import Claimant
from .comparison import Comparison
from .events import Claim, SessionState
from .exit_hook import CLOSE_TIMEOUT
from .key import KeyFile, read_key
from .options import Options, check_client_id, check_process, checked_timeout, parse_nodes
from .outcome import Closed, Error, Refused, ResumeError, Unknown
from .plural import plural
from .producer_state import ProducerState, parse_state
from .shell import Text, new_instance, packed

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
            count = producer.resume()    # the number of messages that need not be posted again
            for number in range(count + 1, rows() + 1):
                producer.post(number, row(number))
            producer.flush()
            save(producer.progress().state)

    A number must refer to the same message in every run. If the ring has more messages than the saved state covers,
    post them again: the producer compares them with the log instead of sending them. Unlike a Client, a Producer never
    skips a message or starts a new session on its own; it stops with an error instead. This class is not thread-safe.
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
            It is called up to twice, on the caller's thread: in `resume`, or once the repeated messages are compared.
        max_count: the highest message number that earlier runs could have posted, if known.
        @raise ValueError: an argument is invalid.
        """
        check_client_id(client_id)
        named, secret = list(map(str, parse_nodes(nodes))), None if key_file is None else read_key(key_file)
        self._connect: Callable[[Claim], Claimant] = lambda claim: Claimant(named, client_id, secret, options, claim)
        self._text, self._save_state, self._max_count = state or "", save_state, max_count
        self._state = ProducerState()  # constant while the producer compares messages, and once it sends them
        self._comparison: Comparison | None = None
        self._probes: list[int] | None = None  # instances that may own the session and have not been probed yet
        self._client: Claimant | None = None
        self._is_resumed = False
        self._failure: Error | None = None  # the permanent error from `resume` or a comparison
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

        @return the number of the last message that is known to be stored as the program has it.
        @raise TimeoutError: there was no reply within `timeout` seconds; see `last_error`. Call again to keep waiting.
        @raise ResumeError: a permanent failure, as is any exception from `save_state`. The codes are:
            - `session_retired`: the session has expired, so the count is unknown.
            - `other_history`: a backup or snapshot was restored, and lacks the saved state's messages or its session.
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
            except BaseException as error:
                self._stop(error, "resume")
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
        @raise ResumeError: `state_stale`, if a message that was posted again differs from the one in the ring.
        """
        client = self._resumed_client()
        if number != self._next:
            interrupted = "a call to post() was interrupted; create a new producer"
            due = interrupted if self._next is None else f"expected message {self._next}"
            raise Refused("out_of_order", f"{due}, not {number}")
        if self._comparison is not None and self._repeat(self._comparison, number, packed(text, time), timeout):
            return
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
        self._compare(checked_timeout(timeout))
        client.flush(timeout)
        if ended := client.snapshot.ended:
            raise ended.again()

    def progress(self) -> Progress:
        """Returns the current progress. Until `resume` succeeds, and after `state_stale`, only `state` is set."""
        if self._client is None or not self._is_resumed or self._state.is_stale:
            return Progress(0, 0, self._text)
        session = self._client.snapshot
        if self._comparison is not None:
            session = session._replace(durable=self._state.last + self._comparison.passed)
        state = _advanced(self._state, session)
        return Progress(state.durable, state.cursor.sequence, str(state))

    @property
    def last_error(self) -> Error | None:
        """The error that is blocking progress, such as `other_ledger` for nodes of a different ring, or None."""
        asked = self._comparison and self._comparison.last_error
        return self._failure or asked or (self._client.last_error if self._client else None)

    def close(self, timeout: float | None = CLOSE_TIMEOUT) -> None:
        """Waits up to `timeout` seconds for the pending acks, and closes the producer. Calling it again has no effect.

        @raise Error: a message had no ack, and `flush` has not said so. The next run finds out whether it was stored.
        """
        try:
            if self._failure is None and self._process == os.getpid():
                self._compare(checked_timeout(timeout))
        except TimeoutError as error:
            raise Unknown("closed", f"the messages that were posted again could not be compared: {error}") from None
        finally:
            self._stop_comparing()
            if self._client is not None:
                self._client.close(timeout)

    def __enter__(self) -> Producer:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if error is None:
            return self.close()
        self._stop_comparing()
        if self._client is not None:
            self._client.__exit__(kind, error, trace)

    def _stop_comparing(self) -> None:
        if self._comparison is not None and self._process == os.getpid():
            self._comparison.close()
            self._failure = self._failure or Closed("closed", "the producer was closed")

    def _stop(self, error: BaseException, step: str) -> None:
        """A step that was cut short, by Ctrl-C for example, cannot be continued."""
        self._failure = error if isinstance(error, Error) else Closed("closed", f"{step} failed: {error!r}")
        self._stop_comparing()
        if self._client is not None:
            self._client.stop()

    def _resumed_client(self) -> Claimant:
        check_process(self._process)
        if self._client is None or not self._is_resumed:
            raise Closed("closed", "resume() has not succeeded yet")
        if self._failure is not None:
            raise self._failure.again()
        return self._client

    def _state_in_ring(self) -> ProducerState:
        """Returns a state that covers all messages of the session, whether or not they have been compared."""
        return _advanced(self._state, self._resumed_client().snapshot)

    def _search_after(self, state: ProducerState) -> Comparison:
        return Comparison(self._connect, self._resumed_client(), state, is_search=True)

    def _fits(self, size: int) -> bool:
        return size <= self._resumed_client().message_bytes

    def _repeat(self, comparison: Comparison, number: int, message: bytes, timeout: float | None) -> bool:
        """Queues a message that the ring should have. Returns False if this one is new, and all those are confirmed."""
        timeout, last = checked_timeout(timeout), self._state_in_ring().durable
        try:
            if comparison.is_full or number > last:
                self._compare(timeout)
        except TimeoutError as error:
            raise Refused("would_block", f"the earlier messages have not been compared yet: {error}") from None
        if number > last:
            return False
        self._resumed_client().check_size(len(message) - wire.MESSAGE_OVERHEAD)
        self._next = None
        comparison.add(message)
        self._next = number + 1
        if number == last:
            with suppress(TimeoutError):  # the message is queued, and the next call goes on
                self._compare(timeout)
        return True

    def _compare(self, timeout: float | None) -> None:
        """Waits until the messages that were posted again have been compared."""
        comparison = self._comparison
        if comparison is None:
            return
        try:
            comparison.run(timeout)
            if comparison.differs:
                first, same = self._state.durable + comparison.passed + 1, self._state.durable + comparison.checked
                self._fail_for_good(ProducerState(first, last=same + 1))
        except TimeoutError:
            raise
        except BaseException as error:
            self._stop(error, "the comparison")
            raise
        if self._state.durable + comparison.passed == self._state_in_ring().durable:
            self._failure = Closed("closed", "the state could not be saved")
            self._begin_sending()
            self._failure = self._comparison = None

    def _step(self) -> None:
        """Advances `resume`, which probes each instance that may own the session and then takes the session over."""
        if self._probes is None:
            state = self._state = parse_state(self._text)
            if state.is_stale:
                raise _stale_error(state)
            self._check_max_count(state.durable)  # the saved count may reveal stale data without contacting a node
            # Probe in the order of the hellos, because the session may pass to a later instance in the meantime. The
            # first run probes with a random instance, just to find out whether a session exists.
            self._probes = [] if state.is_reset else [state.instance or new_instance(), *state.tried]
        elif self._client is None:
            self._client = self._connect(self._next_claim(self._probes))
        elif self._probes:
            session = self._client.snapshot
            self._client.stop()
            self._client = None
            del self._probes[0]
            code = session.ended.code if session.ended and not session.welcomed else ""
            if code != "conflict" or not self._probes:
                self._probes.clear()
                is_new = code == "session_retired" and not self._state.instance
                self._check(session._replace(ended=None) if is_new else session)
        else:
            session = self._client.snapshot
            self._check(session)  # more of the previous run's messages may have been written since the probe
            if session.durable > self._state.last and session.welcome_sequence is not None:
                self._comparison = Comparison(self._connect, self._client, self._state)
            else:
                self._begin_sending()
            self._next, self._is_resumed = self._state.durable + 1, True

    def _begin_sending(self) -> None:
        """Until now, the state has named the earlier instance, whose session epoch tells where its messages begin."""
        assert self._client is not None
        session = self._client.snapshot
        *tried, instance = self._state.tried
        self._save(_advanced(self._state, session)._replace(instance=instance, session_epoch=session.session_epoch,
                                                            is_reset=False, tried=tuple(tried)))

    def _next_claim(self, probes: list[int]) -> Claim:
        state = self._state
        instance = probes[0] if probes else new_instance()
        if not probes:
            self._save(state._replace(tried=(*state.tried, instance)[-TRIED_MAX:]))
        session_epoch = state.session_epoch if instance == state.instance else 0
        return Claim(bool(probes), instance, session_epoch, state.cursor, state.former_ledgers)

    def _check(self, session: SessionState) -> None:
        if session.ended and not session.welcomed:
            if session.ended.code in ("conflict", "session_retired") and session.ledger != session.cursor.ledger:
                raise ResumeError("other_history", "the ring was restored to a time before this producer's last start")
            raise ResumeError(session.ended.code, session.ended.text)
        self._state = self._state._replace(cursor=session.cursor, former_ledgers=session.former_ledgers)
        if self._state.is_reset:
            self._state = self._state._replace(last=session.durable)
            return
        if (gone := self._state.last - session.durable) > 0:
            raise ResumeError("other_history", f"the ledger is missing the last {plural(gone, 'acked message')}")
        if not self._state.instance and session.durable > 0:
            raise ResumeError("conflict", "another process has pushed under this client id")
        self._check_max_count(_advanced(self._state, session).durable)

    def _check_max_count(self, count: int) -> None:
        """Raises `state_stale` if the ring has more than `max_count` messages, and persists that error.

        Otherwise, the error would disappear once the program had added enough new messages to its outdated data, and
        those messages would be treated as already sent.
        """
        if self._state.is_reset or self._max_count is None or count <= self._max_count:
            return
        self._fail_for_good(ProducerState(count))

    def _fail_for_good(self, stale: ProducerState) -> None:
        try:
            self._save(stale)
        except Exception as error:
            raise _stale_error(self._state, f" (this error could not be stored: {error!r})") from error
        raise _stale_error(self._state)

    def _save(self, state: ProducerState) -> None:
        self._state, self._text = state, str(state)
        self._save_state(self._text)


def _stale_error(state: ProducerState, note: str = "") -> ResumeError:
    if state.last:
        why = f"message {state.durable} differs from the one in the ring, so the application's data is an old copy"
        same = state.last - 1
        return ResumeError("state_stale", f"{why}. To send the messages after {same}, store Producer.state_at({same}){note}")
    why = (f"the ring has acked {plural(state.durable, 'message')}, more than the application has produced, "
           "so the application's data is an old copy")
    return ResumeError("state_stale", f"{why}. To continue, store Producer.state_at(count){note}")


def _advanced(state: ProducerState, session: SessionState) -> ProducerState:
    return state._replace(durable=state.durable + session.durable - state.last, last=session.durable,
                          cursor=session.cursor, former_ledgers=session.former_ledgers)
