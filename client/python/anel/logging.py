"""A `logging` handler that sends each record to a ring."""

from __future__ import annotations

import logging
import multiprocessing
import multiprocessing.util
import os
import queue
import secrets
import sys
import threading
from contextlib import suppress
from dataclasses import replace
from math import inf
from time import monotonic
from typing import Any, Iterable, Literal, Mapping, get_args

import zmq

from . import wire
from .client import Client
from .exit_hook import CLOSE_TIMEOUT, LAST
from .key import KeyFile, read_key
from .options import Options, check_client_id, nodes_and_key, parse_nodes
from .outcome import Durable, Error, Outcome, Refused
from .pieces import escaped, pieces_of
from .plural import plural
from .shell import packed
from .threaded import Token

WhenAway = Literal["drop", "block", "raise"]
_TIMEOUT = 3.0  # seconds
_INNER: Token = queue.SimpleQueue()  # stands for each piece of a record except the last
_at_exit: Any = multiprocessing.util  # unlike atexit, Finalize also runs in children that call os._exit


def _say(text: str) -> None:
    """Writes directly to standard error, because `logging` and `sys.stderr` may both be routed to this handler."""
    with suppress(OSError):
        os.write(2, f"anel.logging, process {os.getpid()}: {text}\n".encode(errors="backslashreplace"))


def _is_exiting() -> bool:
    """Returns whether we are running in an `atexit` hook or a multiprocessing exit hook."""
    main = threading.main_thread()
    return _at_exit.is_exiting() or threading.current_thread() is main and not main.is_alive()


def _is_uwsgi_master() -> bool:
    uwsgi: Any = sys.modules.get("uwsgi")
    return hasattr(uwsgi, "worker_id") and uwsgi.worker_id() == uwsgi.mule_id() == 0


def _id_of_process(client_id: str) -> str:
    """Makes the id unique, so that processes do not take over each other's sessions."""
    return f"{client_id}/{secrets.token_hex(6)}"


class _Forwarder(Client):
    """A handler's per-process client. It counts and reports the records that it could not deliver."""

    _cuts_messages = True  # a logging call cannot tell its caller that a record is too long
    _claims_at_start = True  # to learn the limit

    def __init__(self, nodes: list[str], client_id: str | None, key: Any, options: Options, away_after: float) -> None:
        self.is_away = False  # set once a record has waited `away_after` seconds, until the next ack
        self._away_after = away_after
        self._waits_since = inf  # when we started waiting for the next ack
        self.is_dismissed = False
        self._dropped = 0  # records that were not accepted
        self._why = ""  # the reason for the most recent loss
        self._codes_said: set[str] = set()
        super().__init__(nodes, client_id=client_id and _id_of_process(client_id), key_file=key, options=options)

    @property
    def can_serve(self) -> bool:
        # A destructor may log on the client's own thread, which must not block on the lock for creating a new client.
        return not self._is_inherited() and (not (self.is_dismissed or self._ended) or self._is_own_thread())

    def deliver(self, message: bytes, timeout: float | None, *, wait: bool) -> Exception | None:
        """Returns an exception if the record was not accepted or, with `wait`, was not confirmed as durable."""
        try:
            if wait and not self._is_own_thread():
                outcome = self._outcome_of(message, timeout)
                return outcome.again() if isinstance(outcome, Error) else None
            self._accept(message, None, timeout)
            return None
        except TimeoutError as error:
            self._report_away()
            return error
        except Refused as error:
            if error.code == "would_block":
                self._report_away()
            self._dropped += 1
            self._report_loss(error)
            return error

    def wait_for_acks(self, timeout: float) -> None:
        if not (self._is_inherited() or self._is_own_thread() or self.is_away):
            self._wait_for(lambda: self.unsettled == 0, timeout)

    def dismiss(self, timeout: float) -> None:
        if self._is_inherited() or self._is_own_thread():
            return
        self.is_dismissed = True
        with suppress(Error):  # failures are reported below
            self.close(timeout)
        lost, self._dropped, self._failed = self._dropped + self._failed, 0, 0
        if lost:
            _say(f"could not deliver {plural(lost, 'record')}; the last reason was {self._why}")

    def _watch_exit(self) -> None:
        """Does nothing, because the handler calls `dismiss` at exit."""

    def _deliver_late(self) -> None:
        """Does nothing, because `Handler.emit` decides how long to wait."""

    def _to_take(self) -> tuple[int, list[tuple[bytes, Token]]]:
        """Cuts long records into pieces. Until the ring's limit is known, a record that may exceed it has to wait."""
        session = self._session
        limit = session.message_bytes if session.knows_limits else min(session.message_bytes, wire.MESSAGE_BYTES_MIN)
        longest = limit + wire.MESSAGE_OVERHEAD
        if len(self._fresh[0][0]) > longest and not session.knows_limits:
            return 0, []
        count, entries = super()._to_take()
        taken: list[tuple[bytes, Token]] = []
        for index, (message, token) in enumerate(entries):
            if len(message) > longest:
                if not session.knows_limits:
                    return index, taken
                time, text = wire.parts_of_message(message)
                *inner, message = [wire.message(time, piece) for piece in pieces_of(text, limit)]
                taken += [(piece, _INNER) for piece in inner]
            taken.append((message, token))
        return count, taken

    def _pump(self) -> None:
        """Also detects an outage when no caller would time out, because none is waiting or none has a timeout."""
        super()._pump()
        now = monotonic()
        self._waits_since = min(self._waits_since, now) if self.unsettled else inf
        if now - self._waits_since >= self._away_after:
            self._report_away()

    def _report_away(self) -> None:
        if not self.is_away:
            self.is_away = True
            _say(f"the ring is unavailable, so records are buffered in memory: {self._why_no_ack()}")

    def _report_loss(self, error: Error) -> None:
        self._why = str(error)
        if error.code not in self._codes_said and not self._is_giving_up:
            self._codes_said.add(error.code)
            _say(f"records are being lost: {error}")

    def _settle(self, tokens: list[Token], outcomes: list[Outcome]) -> None:
        self._waits_since = inf
        if not isinstance(outcomes[0], Durable):
            self._report_loss(outcomes[0])
        elif self.is_away:
            self.is_away = False
            self._codes_said.clear()
            _say(f"the ring is back; {plural(self._dropped + self._failed, 'record')} lost so far")
        if _INNER in tokens:
            self._failed -= tokens.count(_INNER) * isinstance(outcomes[0], Error)  # count records, not pieces
            tokens = [None if token is _INNER else token for token in tokens]
        super()._settle(tokens, outcomes)

    def _post_failed(self, error: Error) -> None:
        """Does nothing, because `_report_loss` has already reported the error."""

    def _warn_of_outage(self, text: str) -> None:
        """Does nothing, because `_report_away` reports outages that delay records."""

    def _warn(self, text: str) -> None:
        _say(text)


class _SingleUseForwarder(_Forwarder):
    """Delivers one record, and ends its threads. uWSGI forks without Python's hooks, which is unsafe with threads."""

    def __init__(self, *arguments: Any) -> None:
        self._own_context: zmq.Context[Any] = zmq.Context()
        super().__init__(*arguments)

    def deliver(self, message: bytes, timeout: float | None, *, wait: bool) -> Exception | None:
        try:
            return super().deliver(message, timeout, wait=True)
        finally:
            self.dismiss(0 if self.unsettled else self._away_after)
            self._thread.join()
            self._own_context.term()

    def _context(self) -> zmq.Context[Any]:
        return self._own_context


class Handler(logging.Handler):
    """Sends each formatted record as one message, or in marked pieces if it is too long for the ring.

    Each process creates its own client when it first logs.

        logging.getLogger().addHandler(anel.logging.Handler("127.0.0.1:5001..5005"))

    Each record is written at most once, and each thread's records stay in order. The handler prints its own warnings to
    standard error. At exit, it delivers the remaining records and reports how many could not be delivered.
    """

    def __init__(
        self,
        nodes: str | Iterable[str] | None = None,
        level: int | str = logging.NOTSET,
        *,
        client_id: str | None = None,
        wait: bool = True,
        when_away: WhenAway = "block",
        timeout: float = _TIMEOUT,
        key_file: KeyFile | None = None,
        options: Options | Mapping[str, Any] = Options(),
    ) -> None:
        """See `anel.Client` for `nodes`, `key_file` and `options`. Here, `options` may also be a dictionary.

        client_id: identifies the program in `jsonl` output. Each process adds a suffix, as in orders/5f0c19ab77e2.
        wait: whether `emit` waits for the ack. If false, `emit` only blocks while the window is full.
        when_away: what `emit` does after waiting for `timeout` seconds.
            - "block": keep waiting, except in an exit hook.
            - "drop": return, and do not wait again until an ack arrives. Records are buffered until the window is full,
              and dropped after that.
            - "raise": raise TimeoutError or `anel.Error`. In this mode, other delivery errors are raised too.
        timeout: in seconds. It also applies to `flush`. If you set it, it replaces the 10 s of `close` and of the exit.
        @raise ValueError: an argument is invalid.
        """
        if when_away not in get_args(WhenAway):
            raise ValueError(f"when_away is {when_away!r}; it must be 'drop', 'block' or 'raise'")
        if not isinstance(wait, bool):
            raise ValueError(f"wait is {wait!r}; it must be True or False")
        if not isinstance(timeout, (int, float)) or not 0 < timeout <= 86_400:
            raise ValueError(f"timeout is {timeout!r}; it must be a number of seconds greater than 0 and at most 86400")
        if client_id is not None:
            check_client_id(client_id)
            check_client_id(_id_of_process(client_id))
        self._client_id = client_id
        nodes, key_file = nodes_and_key(nodes, key_file)
        self._nodes = [str(node) for node in parse_nodes(nodes)]
        self._key = None if key_file is None else read_key(key_file)  # read it now: workers may run as another user
        self._options = replace(options if isinstance(options, Options) else Options(**options), ephemeral=True)
        self._wait, self._when_away = wait, when_away
        self._timeout, self._close_timeout = timeout, CLOSE_TIMEOUT if timeout is _TIMEOUT else timeout
        self._forwarder: _Forwarder | None = None
        self._away_until = 0.0  # a single-use forwarder cannot remember an outage
        super().__init__(level)

    def handle(self, record: logging.LogRecord) -> Any:
        """Skips the usual handler lock, so that records from concurrent threads can share a batch."""
        passed: Any = self.filter(record)
        if passed:
            self.emit(passed if isinstance(passed, logging.LogRecord) else record)  # since 3.12 a filter may replace it
        return passed

    def emit(self, record: logging.LogRecord) -> None:
        try:
            text = self.format(record)
            if sys.is_finalizing():
                _say(f"could not deliver 1 record, which was logged while Python was shutting down: {text}")
                return
            message = packed(escaped(text.encode(errors="backslashreplace")), None)
            forwarder = self._present_forwarder()
        except RecursionError:
            raise
        except Exception:
            self.handleError(record)
            return
        is_single_use = isinstance(forwarder, _SingleUseForwarder)
        is_away = monotonic() < self._away_until if is_single_use else forwarder.is_away
        timeout = {"block": None, "raise": self._timeout, "drop": 0 if is_away else self._timeout}
        # Always wait if our exit hook has already run, or if the process may be terminated without it, as Pool workers
        # are.
        wait = self._wait or _at_exit.is_exiting() or multiprocessing.current_process().daemon
        when_away = "drop" if self._when_away == "block" and _is_exiting() else self._when_away
        error = forwarder.deliver(message, timeout[when_away], wait=wait)
        if is_single_use and not is_away and isinstance(error, TimeoutError):
            self._away_until = monotonic() + 3 * self._timeout
        if error is not None and self._when_away == "raise":
            raise error

    def flush(self) -> None:
        """Waits up to `timeout` seconds for pending records. Returns immediately during a known outage."""
        if self._forwarder is not None:
            self._forwarder.wait_for_acks(self._timeout)

    def close(self) -> None:
        """Delivers the remaining records, and reports how many could not be delivered.

        Logging again afterwards starts a new client, because `dictConfig` closes even the handlers that stay in use.
        """
        if self._forwarder is not None:
            self._forwarder.dismiss(self._close_timeout)
        super().close()

    def _present_forwarder(self) -> _Forwarder:
        forwarder = self._forwarder
        if forwarder is not None and forwarder.can_serve:
            return forwarder
        arguments = self._nodes, self._client_id, self._key, self._options, self._timeout
        if _is_uwsgi_master():
            return _SingleUseForwarder(*arguments)
        self.acquire()
        try:
            if self._forwarder is None or not self._forwarder.can_serve:
                self._forwarder = _Forwarder(*arguments)
                self._dismiss_at_exit(self._forwarder)
                # A forkserver child clears its exit hooks after importing the program, which may already have logged.
                _at_exit.register_after_fork(self._forwarder, self._dismiss_at_exit)
            return self._forwarder
        finally:
            self.release()

    def _dismiss_at_exit(self, forwarder: _Forwarder) -> None:
        _at_exit.Finalize(None, forwarder.dismiss, (self._close_timeout,), exitpriority=LAST)
