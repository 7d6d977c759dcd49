"""The events that a session receives, and the actions that it asks its shell to perform."""

from __future__ import annotations

from enum import Enum
from typing import Any, NamedTuple, Union

from . import wire
from .backlog import Settled
from .options import Address
from .outcome import Error, Lost
from .redirect import HolderRedirect


class Claim(NamedTuple):
    """What a Producer asks of a session (docs/decisions/0051).

    Such a session has one instance and one session epoch for all its life. Where another one would skip a message, or
    would continue as a new instance, it ends.
    """

    is_probe: bool  # it only finds out whether the session has this instance, and ends. Otherwise it takes it over
    instance: int
    session_epoch: int = 0  # of the session that is probed; 0: any
    cursor: wire.ClientCursor = wire.ClientCursor()
    former_ledgers: frozenset[int] = frozenset()


class SessionState(NamedTuple):
    """What a Producer learns from its session."""

    welcomed: bool  # until then, `session_epoch` and `durable` are not those of the ledger
    session_epoch: int
    durable: int  # the `last` of the first welcome, or of the last ack
    cursor: wire.ClientCursor
    former_ledgers: frozenset[int]
    ended: Error | None


# --- events ---------------------------------------------------------------------------------------
class LookingUp(NamedTuple):
    """The name of the link's node is being looked up."""

    name: str


class LookedUp(NamedTuple):
    """The node's address is known, and the link is being made."""


class Connected(NamedTuple):
    """The handshake is complete."""


class Disconnected(NamedTuple):
    """The link dropped, was refused, or could not be made."""

    why: str
    wrong_way: bool = False  # the ring needs a key and this client has none, or the other way round


class Tick(NamedTuple):
    """Time has passed, or something was pushed."""


class Leave(NamedTuple):
    """Say `bye` when the outcome of all messages is known."""


class Abandon(NamedTuple):
    """Give up all messages that are left: those that were sent are unknown, others were never sent. Nothing follows."""

    code: str
    why: str


class Terms(NamedTuple):
    """What it takes to send the next messages of an idle session, one at a time, without the session (loan.py)."""

    client_id: str
    instance: int
    acked: int
    packed_bytes_max: int
    node: Address
    redirect: HolderRedirect  # it is lent, too


class Returned(NamedTuple):
    """What was done under the last Terms. No other event may come between them and this one."""

    ack: wire.Ack | None  # the last one that was read; each message up to it has its outcome
    sent: tuple[bytes, Any] | None  # the packed message after these, which may have been sent, and its token


class Relink(NamedTuple):
    """The link cannot be used any more, but its node has not failed."""


Event = Union[LookingUp, LookedUp, Connected, Disconnected, Tick, Leave, Abandon, Returned, Relink, wire.Reply]


# --- actions, to be performed in order ------------------------------------------------------------
class OpenLink(NamedTuple):
    """A new socket to this node. Links are numbered from 1, and no number is reused."""

    link: int
    node: Address


class CloseLink(NamedTuple):
    link: int


class Send(NamedTuple):
    link: int
    frame: bytes


class Welcomed(NamedTuple):
    """The first welcome of a session with a claim has come."""


class Ended(NamedTuple):
    """The `bye` is durable, or the session cannot continue. Nothing follows."""


Action = Union[OpenLink, CloseLink, Send, Welcomed, Settled, Lost, Ended]


class State(Enum):
    """The state of the link to the current node."""

    CONNECTING = "no link has answered `nodes` yet"
    GREETING = "`hello` was sent, and `welcome` has not come"
    PUSHING = "sends batches"
    PAUSED = "the node said `busy`: sends nothing for the time that the node named"
    LEAVING = "`bye` was sent"
    ENDED = "sends nothing any more"
