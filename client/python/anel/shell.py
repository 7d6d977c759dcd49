"""Connects a session to real sockets and a clock. Shared by the threaded and asyncio clients."""

from __future__ import annotations

import logging
import os
import secrets
import warnings
from collections import deque
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import replace
from functools import cache
from time import monotonic, time_ns
from typing import Any, Iterable, Union

import zmq

from . import wire
from .backlog import Settled
from .events import Abandon, Action, Claim, CloseLink, Ended, Event, LookedUp, OpenLink, Send, Tick, Welcomed
from .key import Key, KeyFile, read_key
from .link import Links, decoded
from .options import Options, check_client_id, parse_nodes
from .outage import OutageWarning
from .outcome import Durable, Error, IdempotencyConflict, Lost
from .regrouping import PROMPT_WITHIN
from .resolver import Resolver
from .session import Session

Text = Union[str, bytes, bytearray, memoryview]
Fresh = deque[tuple[bytes, Any]]  # encoded messages and their tokens, not yet passed to the session

NO_ACK = "no ack arrived in time"
# The session's window limits the queues, and the dialer decides when to give up on a handshake.
SOCKET_OPTIONS: dict[int, int] = {zmq.SNDHWM: 0, zmq.RCVHWM: 0, zmq.IMMEDIATE: 1, zmq.HANDSHAKE_IVL: 0}
# For each thread or task, the id() of the client on which it last called `send`, and when that call returned.
_last_send = ContextVar("anel_last_send", default=(0, 0.0))


def packed(text: Text, time: int | None) -> bytes:
    """Encodes a message for a push. `time` defaults to the current time in microseconds since 1970."""
    if isinstance(text, str):
        text = text.encode()
    elif not isinstance(text, bytes):
        if not isinstance(text, (bytearray, memoryview)):
            raise TypeError(f"a message must be str or bytes, not {type(text).__name__}")
        text = bytes(text)
    if time is None:
        time = time_ns() // 1000
    elif not isinstance(time, int):
        raise TypeError(f"time must be an integer (microseconds since 1970), not {type(time).__name__}")
    elif not wire.TIMESTAMP_MIN <= time <= wire.TIMESTAMP_MAX:
        raise ValueError(f"time {time} does not fit into 64 bits")
    return wire.message(time, text)


def with_key(message: bytes, idempotency_key: str | bytes | None) -> bytes:
    """Attaches the idempotency key to a packed message, unless the key is None."""
    if idempotency_key is None:
        return message
    key = idempotency_key.encode() if isinstance(idempotency_key, str) else idempotency_key
    if not isinstance(key, bytes):
        raise TypeError(f"an idempotency key must be str or bytes, not {type(key).__name__}")
    if not 1 <= len(key) <= wire.IDEMPOTENCY_KEY_BYTES_MAX:
        raise ValueError(f"the idempotency key has {len(key)} bytes; it must have 1 to {wire.IDEMPOTENCY_KEY_BYTES_MAX}")
    keyed = wire.KeyedMessage(message)
    keyed.key = key
    return keyed


def new_instance() -> int:
    """Returns a random instance. Instances must not be reused, because their old messages may still be written."""
    return 1 + secrets.randbelow(wire.INTEGER_MAX)


@cache
def _context_of(process: int) -> zmq.Context[Any]:
    """All clients of a process share a context. The application may configure or destroy `zmq.Context.instance()`."""
    return zmq.Context()


class Shell:
    """Performs the session's actions. Subclasses call `_pump` and resolve the futures.

    Only the thread that calls `_pump` may modify the session. Other threads may read it, and append to `_fresh`.
    """

    _claims_at_start = False  # also if the id is not random

    def __init__(
        self, nodes: str | Iterable[str], client_id: str | None, key: KeyFile | Key | None, options: Options,
        claim: Claim | None = None,
    ) -> None:
        named = parse_nodes(nodes)
        self._key = key if key is None or isinstance(key, Key) else read_key(key)
        # Any other id may belong to a running process, which an unused client must not stop.
        is_random = client_id is None and (self._key is None or self._key.id_template.endswith("*"))
        if client_id is None:
            client_id = f"python-{secrets.token_hex(8)}" if self._key is None else self._key.fresh_client_id()
            options = replace(options, ephemeral=True)
        check_client_id(client_id)
        self._session = Session(client_id, new_instance, named, options, claim, is_random or self._claims_at_start)
        self._fresh: Fresh = deque()
        self._pending = 0  # messages in the session whose outcomes have not been delivered
        self._errors: list[Error] = []  # the first error since the last flush; at most one
        self._losses: list[Lost] = []
        self._failed = 0
        self._warned = ""  # the most recent `post` failure logged since the last flush
        self._outage = OutageWarning()
        self._links = Links(self._context, self._key, SOCKET_OPTIONS, Resolver(self._wake))
        self._watched: list[int] = []  # descriptors of the links
        self._process = os.getpid()
        self._reported_at_exit = 0  # the number of messages without an ack

    @property
    def client_id(self) -> str:
        return self._session.client_id

    @property
    def instance(self) -> int:
        """The current instance. It changes after the session expires or messages are lost."""
        return self._session.instance

    @property
    def losses(self) -> list[Lost]:
        """One Lost entry for each time that the ring has lost messages acked to this client."""
        return list(self._losses)

    @property
    def unsettled(self) -> int:
        """The number of messages whose outcome is not yet known."""
        # Read `_fresh` first, so that a message moving between the two may be counted twice but is never missed.
        return len(self._fresh) + self._pending

    @property
    def failed(self) -> int:
        """The number of accepted messages whose outcome was an error."""
        return self._failed

    @property
    def last_error(self) -> Error | None:
        """The error that is blocking progress or that stopped the client, or None.

        Its `code` is a node's reject code, `unreachable`, `handshake` or `closed`. If a node has failed, its `text`
        includes that node's address.
        """
        code, reason = self._session.reason_code, self._session.reason
        if code == "closed" and not reason:
            return None
        return Error("unreachable" if code == "closed" and not self._ended else code, reason)

    # --- for derived classes -------------------------------------------------------------------------
    def _wake(self) -> None:
        """Schedules a call to `_pump`. Must be thread-safe."""
        raise NotImplementedError

    def _settle(self, tokens: list[Any], outcomes: list[Durable | Error]) -> None:
        """Delivers the outcomes to their callers. They are either all Durable or all the same error."""
        raise NotImplementedError

    def _changed_now(self) -> None:
        """Wakes callers that are waiting for capacity, for an outcome, or for the client to stop."""
        raise NotImplementedError

    def _watch(self, descriptor: int) -> None:
        """Arranges for `_pump` to be called when this descriptor becomes readable."""
        raise NotImplementedError

    def _unwatch(self, descriptor: int) -> None:
        raise NotImplementedError

    @property
    def _is_giving_up(self) -> bool:
        """Whether `close` has stopped waiting, and will raise an error for any pending messages."""
        raise NotImplementedError

    def _context(self) -> zmq.Context[Any]:
        return _context_of(self._process)

    def _warn(self, text: str) -> None:
        with suppress(Exception):  # a handler that raises must not keep outcomes from their callers
            logging.getLogger("anel").warning("anel: client '%s': %s", self.client_id, text)

    def _report_at_exit(self) -> None:
        count = self.unsettled
        if count > self._reported_at_exit and not self._is_inherited():
            self._reported_at_exit = count
            text = f"client '{self.client_id}' was not closed: {count} of its messages had no ack and may be lost"
            # No particular source line is responsible.
            warnings.warn(f"{text}; {self._why_no_ack()}", RuntimeWarning, stacklevel=99)

    def _warn_of_outage(self, text: str) -> None:
        self._warn(text)

    def _post_failed(self, error: Error) -> None:
        """Logs each new error, because a posted message has no future and the program may never call `flush`."""
        if not self._is_giving_up and self._warned != str(error):
            self._warned = str(error)
            self._warn(f"posted messages have failed: {error}")

    @property
    def _ended(self) -> bool:
        return self._session.has_ended

    def _is_prompt(self) -> bool:
        client, returned_at = _last_send.get()
        return client == id(self) and monotonic() < returned_at + PROMPT_WITHIN

    def _send_returns(self) -> None:
        _last_send.set((id(self), monotonic()))

    def _is_inherited(self) -> bool:
        return os.getpid() != self._process

    def _pump(self) -> None:
        """Processes all pending input and timers without blocking."""
        try:
            # Check for replies before timeouts, because one may have arrived while this program was busy.
            for link, arrival in self._links.receive():
                if isinstance(arrival, LookedUp):
                    self._watch_only(self._links.descriptors())
                self._step(decoded(arrival) if isinstance(arrival, bytes) else arrival, link)
            self._step(Tick())
            if any(link.is_diagnosing for link in self._links.values()):
                self._watch_only(self._links.descriptors())
            self._outage.update("" if self._ended else self._session.error_text, self._warn_of_outage)
        except BaseException as error:
            self._fail(error)  # unblock all callers
            raise

    def _fail(self, error: BaseException) -> None:
        self._step(Abandon("closed", f"internal error in the client: {error!r}"))

    def _abandon(self) -> None:
        reason = self._session.reason or NO_ACK
        self._step(Abandon(self._session.reason_code, f"gave up: {reason}"))

    def _why_no_ack(self) -> str:
        return self._session.error_text or NO_ACK

    def _raise_first_error(self, errors: list[Error]) -> None:
        """`errors` is the `_errors` list from when the caller started waiting, so concurrent waiters all raise."""
        if errors:
            if self._errors is errors:
                self._errors, self._warned = [], ""
            raise errors[0].again()

    # --- actions ----------------------------------------------------------------------------------------
    def _step(self, event: Event, link: int = 0) -> None:
        failure = None
        for action in self._session.step(event, monotonic(), link):
            try:
                self._perform(action)
            except BaseException as error:  # the remaining actions may hold outcomes that callers are waiting for
                failure = failure or error
        if failure is not None:
            raise failure

    def _perform(self, action: Action) -> None:
        match action:
            case Send() | OpenLink():
                self._links.perform(action)
            case Settled():
                if isinstance(action.outcomes[0], Error):
                    self._failed += len(action.tokens)
                self._settle(action.tokens, action.outcomes)
                self._record(action.outcomes[0])
                self._pending -= len(action.tokens)
                self._changed_now()
            case Lost():
                self._losses.append(action)
                self._errors[:] = [action.again()]  # data loss takes precedence over other errors
                self._warn(action.text)
            case CloseLink():
                self._watch_only([])
                self._links.perform(action)
                self._watch_only(self._links.descriptors())
            case Welcomed() | Ended():
                self._changed_now()

    def _record(self, outcome: Durable | Error) -> None:
        # A conflict is an answer to its caller, who may well expect it, so `flush` and `close` do not repeat it.
        if isinstance(outcome, Error) and not isinstance(outcome, IdempotencyConflict) and not self._errors:
            self._errors.append(outcome.again())

    def _watch_only(self, descriptors: list[int]) -> None:
        while self._watched:
            self._unwatch(self._watched.pop())
        for descriptor in descriptors:
            self._watch(descriptor)
            self._watched.append(descriptor)
