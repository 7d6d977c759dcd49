"""A sender whose messages are written exactly once, also across its own restarts. Decision 0051 has the argument."""

from __future__ import annotations

from contextlib import suppress
from time import monotonic
from typing import Callable, Iterable, NamedTuple

from .client import Client, _this_process
from .events import Claim, SessionState
from .key import Key, KeyFile, read_key
from .options import Options, check_client_id, checked_timeout, parse_nodes
from .outcome import Closed, Error, Refused, ResumeError
from .plural import plural
from .producer_state import ProducerState, parse_state
from .shell import Text, new_instance
from .threaded import Threaded

# The state remembers this many runs that were killed around their hello, which may still wait in a frozen node.
TRIED_MAX = 8


class Progress(NamedTuple):
    """How far a Producer has come. The three fields belong to the same moment.

    Store `state` now and then, so that the next run notices a restore that has lost these messages. A program that
    deletes its own copy of a message must store a state that counts it, first or in the same transaction.
    """

    count: int  # type: ignore[assignment]  # the messages from 1 to this one are durable
    last_sequence: int  # the ledger sequence of the last message that was acked; 0: none is known
    state: str


class Producer:
    """Sends messages that a program numbers 1, 2, 3, ... and can read again after a restart, such as rows of a table.

        with Producer(nodes, "orders", state=load(), save_state=save) as producer:
            count = producer.resume()                 # how many of them the ring has
            for number in range(count + 1, rows() + 1):
                producer.post(number, row(number))
            producer.flush()
            save(producer.progress().state)

    A number must stand for the same message in every run. It never skips a message, and never begins a new session by
    itself. It ends where a Client would do either. For one thread at a time.
    """

    def __init__(
        self,
        nodes: str | Iterable[str],
        client_id: str,
        *,
        state: str | None,
        save_state: Callable[[str], object],
        max_count: int | None = None,
        key: KeyFile | None = None,
        options: Options = Options(),
    ) -> None:
        """Does nothing until `resume`. `nodes`, `key` and `options` are those of a Client.

        client_id: the producer's name, the same in every run.
        state: the last one that the program has stored, a short line of ASCII; None or empty at its first run.
        save_state: must store a state in place of the last one, and return only when it would survive a power cut.
            `resume` calls it up to twice, on the caller's thread.
        max_count: the highest number that earlier runs can have posted, if the program knows it.
        @raise ValueError: an argument cannot be used.
        """
        check_client_id(client_id)
        named, secret = list(map(str, parse_nodes(nodes))), None if key is None else read_key(key)
        self._connect: Callable[[Claim], _Claimant] = lambda claim: _Claimant(named, client_id, secret, options, claim)
        self._text, self._save_state, self._max_count = state or "", save_state, max_count
        self._state = ProducerState()  # it does not change once `resume` has succeeded
        self._probes: list[int] | None = None  # the instances that may have the session, and were not probed yet
        self._client: _Claimant | None = None
        self._is_resumed = False
        self._failure: Error | None = None  # of `resume`
        self._next: int | None = None  # the number that is due

    @staticmethod
    def state_at(count: int) -> str:
        """A state with which `resume` asks nothing, takes the name over in the first ring that answers, and returns
        `count`. Store it once, when a person has decided how to go on after a ResumeError.
        """
        return str(ProducerState(count, is_reset=True))

    def resume(self, timeout: float | None = None) -> int:
        """Takes the session over from the last run, which can write nothing from then on.

        @return how many of the program's messages the ring has.
        @raise TimeoutError: no answer after `timeout` seconds; `last_error` says why. Call it again to wait longer.
        @raise ResumeError: this is final, and so is an exception of `save_state`. Its `code` is
            `session_retired`: the ring has forgotten the session, so it cannot tell;
            `other_history`: a backup or a snapshot was restored, and messages that the state counts are gone;
            `conflict`: another process has used the name, or the state is missing or an old copy, or the ledger is;
            `state_stale`: the ring has more than `max_count` messages, so the program's data is an old copy.
                It saves a state with which every later run fails too, until a person stores `state_at`;
            `state_damaged`, `state_newer`, or `wrong_name`: the key does not allow this name.
        """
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
                self.close()
                raise
        if self._failure is not None:
            raise self._failure.again()
        return self._state.durable

    def post(self, number: int, text: Text, time: int | None = None, *, timeout: float | None = None) -> None:
        """Adds a message, and does not wait for its ack. Waits while the window is full, for `timeout` seconds at most.

        number: one more than that of the last message, or than the count of `resume`.
        time: orders the messages of a round; microseconds since 1970, unless you mean something else; None: now.
        @raise Refused: `out_of_order`, `too_large`, `would_block`, or why the producer has ended. `number` stays due.
        """
        client = self._resumed_client()
        if number != self._next:
            interrupted = "a post was interrupted: make a new producer"
            due = interrupted if self._next is None else f"message {self._next} is due"
            raise Refused("out_of_order", f"{due}, not {number}")
        self._next = None  # after the exception of a signal handler nobody knows whether the message was added
        try:
            client.post(text, time, timeout=timeout)
        except (Refused, TypeError, ValueError):
            self._next = number
            raise
        self._next = number + 1

    def flush(self, timeout: float | None = None) -> None:
        """Waits until all messages are durable.

        @raise TimeoutError: some have no ack after `timeout` seconds. The producer keeps trying.
        @raise Error: why the producer has ended. A new one may try with the last state.
        """
        client = self._resumed_client()
        client.flush(timeout)
        if ended := client.snapshot.ended:
            raise ended.again()

    def progress(self) -> Progress:
        """Until `resume` has succeeded, this has only the last state."""
        if self._client is None or not self._is_resumed:
            return Progress(0, 0, self._text)
        state = _advanced(self._state, self._client.snapshot)
        return Progress(state.durable, state.cursor.sequence, str(state))

    @property
    def last_error(self) -> Error | None:
        """Why it makes no progress, for example `other_ledger` if the nodes are of another ring; else None."""
        return self._failure or (self._client.last_error if self._client else None)

    def close(self) -> None:
        """Closes without waiting, as the end of a `with` block does. The next run learns what became of the rest."""
        if self._client is not None:
            self._client.stop()

    def __enter__(self) -> Producer:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _resumed_client(self) -> _Claimant:
        if self._client is None or not self._is_resumed:
            raise Closed("closed", "resume has not succeeded yet")
        return self._client

    def _step(self) -> None:
        """It says hello as one instance after the other: the probes first, and then the takeover."""
        if self._probes is None:
            state = self._state = parse_state(self._text)
            if state.is_stale:
                raise _stale_error(state)
            self._check_max_count()  # the stored count may already tell, even if no node answers
            # In the order of their hellos, because the session may pass to a later one meanwhile. A first run probes an
            # instance that nobody has, only to learn whether there is a session.
            self._probes = [] if state.is_reset else [state.instance or new_instance(), *state.tried]
        elif self._client is None:
            self._client = self._connect(self._next_claim(self._probes))
        elif self._probes:
            session = self._client.snapshot
            self.close()
            self._client = None
            del self._probes[0]
            code = session.ended.code if session.ended and not session.welcomed else ""
            if code != "conflict" or not self._probes:
                self._probes.clear()
                is_new = code == "session_retired" and not self._state.instance
                self._advance_to(session._replace(ended=None) if is_new else session)
        else:
            session = self._client.snapshot
            self._advance_to(session)  # what the last run has pushed may have been written since the probe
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
            raise ResumeError("other_history", f"the ledger lacks the last {plural(gone, 'acked message')}")
        if not self._state.instance and session.durable > 0:
            raise ResumeError("conflict", "another process has pushed under this client id")
        self._state = _advanced(self._state, session)
        self._check_max_count()

    def _check_max_count(self) -> None:
        """The error is stored, because it would vanish once the program has added enough new messages to its old data.
        Those would then count as sent.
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
    why = f"the ring has acked {plural(state.durable, 'message')}, more than the program's data had: it was an old copy"
    return ResumeError("state_stale", f"{why}. To continue, store Producer.state_at(count){note}")


def _advanced(state: ProducerState, session: SessionState) -> ProducerState:
    return state._replace(durable=state.durable + session.durable - state.last, last=session.durable,
                          cursor=session.cursor, former_ledgers=session.former_ledgers)


class _Claimant(Client):
    """A client whose session has a claim."""

    def __init__(self, nodes: list[str], client_id: str, key: Key | None, options: Options, claim: Claim) -> None:
        Threaded.__init__(self, nodes, client_id, key, options, claim)
        _this_process.add(self._process)

    @property
    def snapshot(self) -> SessionState:
        assert self._session.snapshot is not None
        return self._session.snapshot

    def wait_for_welcome(self, timeout: float | None) -> None:
        """Returns also if the session has ended."""
        def has_answer() -> bool:
            state = self._session.snapshot
            return state is not None and (state.welcomed or state.ended is not None)
        if not self._wait_for(has_answer, timeout):
            raise TimeoutError(f"the ring has not answered; {self._why_no_ack()}")

    def stop(self) -> None:
        if not self._is_inherited():
            with suppress(Error):
                self.close(0, bye=False)
