"""The events that a session receives, and the actions that it asks its shell to perform."""

from __future__ import annotations

from enum import Enum
from math import inf
from typing import Any, NamedTuple, Union

from . import wire
from .backlog import Settled
from .options import Address
from .outcome import Error, Lost
from .redirect import HolderRedirect


class Claim(NamedTuple):
    """Pins a Producer's session to one instance and one session epoch (docs/internals/decisions/0051).

    Such a session fails rather than skip a message or switch to a new instance.
    """

    is_probe: bool  # only check whether this instance owns the session, instead of taking it over
    instance: int
    session_epoch: int = 0  # the session to probe, or 0 for any
    cursor: wire.ClientCursor = wire.ClientCursor()
    former_ledgers: frozenset[int] = frozenset()
    comparison: bytes = b""  # a `compare` request, which a probe sends instead of its hello; the reply ends the session


class SessionState(NamedTuple):
    """A snapshot of the session, for its Producer."""

    welcomed: bool  # `session_epoch` and `durable` are only valid once this is true
    session_epoch: int
    durable: int  # the `last` of the first welcome, or of the last ack
    cursor: wire.ClientCursor
    former_ledgers: frozenset[int]
    ended: Error | None
    ledger: int = 0  # that of the last node, which may have replaced the cursor's
    welcome_sequence: int | None = None  # the `sequence` of the first welcome
    compared: wire.Compared | None = None


# --- events ---------------------------------------------------------------------------------------
class LookingUp(NamedTuple):
    """The node's host name is being resolved."""

    name: str


class LookedUp(NamedTuple):
    """The address is resolved, and the link is connecting."""


class Accepted(NamedTuple):
    """The TCP connection is established, which a frozen node allows too."""


class Connected(NamedTuple):
    """The handshake is complete."""


class Disconnected(NamedTuple):
    """The link dropped, was refused, or could not be made."""

    why: str
    wrong_way: bool = False  # the ring requires a key and this client has none, or vice versa


class Tick(NamedTuple):
    """Time has passed, or something was pushed."""


class Leave(NamedTuple):
    """Send `bye` once the outcome of every message is known."""


class Abandon(NamedTuple):
    """End the session now. Pending messages fail with Unknown if they were sent, and with Closed otherwise."""

    code: str
    why: str


class Terms(NamedTuple):
    """The state that a caller needs to send messages directly while the session is idle (loan.py)."""

    client_id: str
    instance: int
    acked: int
    packed_bytes_max: int
    node: Address
    redirect: HolderRedirect  # the caller also borrows this object
    request: int  # the number of the next keyed push; it is free again once that has been answered
    until: float = inf  # the monotonic time at which these terms expire


class Returned(NamedTuple):
    """Reports what callers sent while they borrowed the link. It must be the first event after the loan."""

    ack: wire.Ack | None  # the last ack received; the outcomes that it covers have been delivered
    sent: tuple[bytes, Any] | None  # the encoded message that may still be in flight, and its token
    keyed_ack: wire.KeyedAck | None = None  # the one with the highest sequence; its outcome has been delivered


class Relink(NamedTuple):
    """The link must be replaced, although its node has not failed."""


Event = Union[LookingUp, LookedUp, Accepted, Connected, Disconnected, Tick, Leave, Abandon, Returned, Relink, wire.Reply]


# --- actions, to be performed in order ------------------------------------------------------------
class OpenLink(NamedTuple):
    """Opens a new socket to the node. Link numbers start at 1 and are never reused."""

    link: int
    node: Address


class CloseLink(NamedTuple):
    link: int


class Send(NamedTuple):
    link: int
    frame: bytes


class Welcomed(NamedTuple):
    """Reports the first welcome of a session that has a Claim."""


class Ended(NamedTuple):
    """The session's final action. Either the `bye` is durable, or the session has failed."""


Action = Union[OpenLink, CloseLink, Send, Welcomed, Settled, Lost, Ended]


class State(Enum):
    """The state of the link to the current node."""

    CONNECTING = "no link has answered `nodes` yet"
    GREETING = "`hello` was sent, and `welcome` has not come"
    PUSHING = "sends batches"
    PAUSED = "the node said `busy`: sends nothing for the time that the node named"
    LEAVING = "`bye` was sent"
    ENDED = "sends nothing any more"
