"""The socket and the clock around a session. The client with a thread and the one for asyncio share this."""

from __future__ import annotations

import logging
import os
import secrets
import warnings
import weakref
from collections import deque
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
from .outcome import Durable, Error, Lost
from .resolver import Resolver
from .session import Session

Text = Union[str, bytes, bytearray, memoryview]
Fresh = deque[tuple[bytes, Any]]  # each packed message that the session does not have yet, and its token

NO_ACK = "no ack arrived in time"
CLOSE_TIMEOUT = 10.0  # s
INTERRUPTED_CLOSE_TIMEOUT = 1.0  # s, if a block ends by Ctrl-C or is cancelled
# The session's window limits the queues, and the dialer decides when to give up on a handshake.
SOCKET_OPTIONS: dict[int, int] = {zmq.SNDHWM: 0, zmq.RCVHWM: 0, zmq.IMMEDIATE: 1, zmq.HANDSHAKE_IVL: 0}


def packed(text: Text, time: int | None) -> bytes:
    """A message as it appears in a push. Without a time it gets the present one, in microseconds since 1970."""
    if isinstance(text, str):
        text = text.encode()
    elif not isinstance(text, bytes):
        if not isinstance(text, (bytearray, memoryview)):
            raise TypeError(f"a message is str or bytes, not {type(text).__name__}")
        text = bytes(text)
    if time is None:
        time = time_ns() // 1000
    elif not isinstance(time, int):
        raise TypeError(f"a time is an integer (microseconds since 1970), not {type(time).__name__}")
    elif not wire.TIMESTAMP_MIN <= time <= wire.TIMESTAMP_MAX:
        raise ValueError(f"time {time} does not fit into 64 bits")
    return wire.message(time, text)


def new_instance() -> int:
    """A random instance. An old one must not be reused: messages that were sent under it may still be written."""
    return 1 + secrets.randbelow(wire.INTEGER_MAX)


def _warn_at_end(process: int, fresh: Fresh, session: Session) -> None:
    """Called when the client is deleted or the program ends. Warns if the client was not closed."""
    count = len(fresh) + session.backlog.messages
    if count and os.getpid() == process:
        text = f"client '{session.client_id}' was not closed: {count} of its messages had no ack and may be lost"
        warnings.warn(text, RuntimeWarning, stacklevel=99)  # the warning names no line, because no line causes it


class Shell:
    """Does what the session says, and decides nothing. A derived class calls `_pump`, and sets the results of futures.

    The session belongs to the thread that calls `_pump`. Other threads only read it, and put messages into `_fresh`.
    """

    def __init__(
        self, nodes: str | Iterable[str], client_id: str | None, key: KeyFile | Key | None, options: Options,
        claim: Claim | None = None,
    ) -> None:
        named = parse_nodes(nodes)
        self._key = key if key is None or isinstance(key, Key) else read_key(key)
        if client_id is None:
            client_id = f"python-{secrets.token_hex(8)}" if self._key is None else self._key.fresh_client_id()
        check_client_id(client_id)
        self._session = Session(client_id, new_instance, named, options, claim)
        self._fresh: Fresh = deque()
        self._pending = 0  # messages that the session has and whose futures are not done
        self._errors: list[Error] = []  # the first error since the last flush; at most one
        self._losses: list[Lost] = []
        self._failed = 0
        self._warned = ""  # why a posted message has failed, as last logged since the last flush
        self._outage = OutageWarning()
        self._links = Links(zmq.Context.instance, self._key, SOCKET_OPTIONS, Resolver(self._wake))
        self._watched: list[int] = []  # descriptors of the links
        self._process = os.getpid()
        self._end_warning = weakref.finalize(self, _warn_at_end, self._process, self._fresh, self._session)

    @property
    def client_id(self) -> str:
        return self._session.client_id

    @property
    def instance(self) -> int:
        """The current instance. It changes when the session was retired, or messages were lost."""
        return self._session.instance

    @property
    def losses(self) -> list[Lost]:
        """One entry for each time that the ring has lost messages which it had acked to this client."""
        return list(self._losses)

    @property
    def unsettled(self) -> int:
        """How many messages have no outcome yet."""
        # In this order, a message that moves from one to the other may be counted twice, but is never missed.
        return len(self._fresh) + self._pending

    @property
    def failed(self) -> int:
        """How many of the messages that this client has accepted had an outcome other than Durable."""
        return self._failed

    @property
    def last_error(self) -> Error | None:
        """Why there is no progress now, or why the client has ended; None if all is well.

        Its `code` is a reject code of a node, `unreachable`, `handshake` or `closed`. If a node has failed,
        its `text` names that node.
        """
        code, reason = self._session.reason_code, self._session.reason
        if code == "closed" and not reason:
            return None
        return Error("unreachable" if code == "closed" and not self._ended else code, reason)

    # --- for derived classes -------------------------------------------------------------------------
    def _wake(self) -> None:
        """Makes sure that `_pump` is called soon. Called on any thread."""
        raise NotImplementedError

    def _settle(self, tokens: list[Any], outcomes: list[Durable | Error]) -> None:
        """Tells each message's outcome to its caller. All are Durable, or all the same error."""
        raise NotImplementedError

    def _changed_now(self) -> None:
        """Wakes the callers that wait for capacity, for an outcome, or for the end of the client."""
        raise NotImplementedError

    def _watch(self, descriptor: int) -> None:
        """Makes sure that `_pump` is called when this descriptor can be read."""
        raise NotImplementedError

    def _unwatch(self, descriptor: int) -> None:
        raise NotImplementedError

    @property
    def _is_giving_up(self) -> bool:
        """Whether `close` waits no longer, and is about to raise if messages are left."""
        raise NotImplementedError

    def _warn(self, text: str) -> None:
        logging.getLogger("anel").warning("anel: client '%s': %s", self.client_id, text)

    def _warn_of_outage(self, text: str) -> None:
        self._warn(text)

    def _post_failed(self, error: Error) -> None:
        """A posted message has no future, and its program may never flush. So each new reason is logged."""
        if not self._is_giving_up and self._warned != str(error):
            self._warned = str(error)
            self._warn(f"posted messages have failed: {error}")

    @property
    def _ended(self) -> bool:
        return self._session.has_ended

    def _is_inherited(self) -> bool:
        return os.getpid() != self._process

    def _pump(self) -> None:
        """Does everything that can be done now without waiting."""
        try:
            # Answers come before timeouts: if this program was busy, the node may have answered long ago.
            for link, arrival in self._links.receive():
                if isinstance(arrival, LookedUp):
                    self._watch_only(self._links.descriptors())
                self._step(decoded(arrival) if isinstance(arrival, bytes) else arrival, link)
            self._step(Tick())
            self._outage.update("" if self._ended else self._session.error_text, self._warn_of_outage)
        except BaseException as error:
            self._step(Abandon("closed", f"internal error in the client: {error!r}"))  # so that nobody waits for ever
            raise

    def _abandon(self) -> None:
        reason = self._session.reason or NO_ACK
        self._step(Abandon(self._session.reason_code, f"gave up: {reason}"))

    def _why_no_ack(self) -> str:
        return self._session.error_text or NO_ACK

    def _raise_first_error(self, errors: list[Error]) -> None:
        """errors: `_errors` when the caller began to wait. Callers that wait together share it, and all raise."""
        if errors:
            if self._errors is errors:
                self._errors, self._warned = [], ""
            raise errors[0].again()

    # --- actions ----------------------------------------------------------------------------------------
    def _step(self, event: Event, link: int = 0) -> None:
        for action in self._session.step(event, monotonic(), link):
            self._perform(action)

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
                self._errors[:] = [action.again()]  # it matters more than the outcome of one message
                self._warn(action.text)
            case CloseLink():
                self._watch_only([])
                self._links.perform(action)
                self._watch_only(self._links.descriptors())
            case Welcomed() | Ended():
                self._changed_now()

    def _record(self, outcome: Durable | Error) -> None:
        if isinstance(outcome, Error) and not self._errors:
            self._errors.append(outcome.again())

    def _watch_only(self, descriptors: list[int]) -> None:
        for descriptor in self._watched:
            self._unwatch(descriptor)
        self._watched = descriptors
        for descriptor in descriptors:
            self._watch(descriptor)
