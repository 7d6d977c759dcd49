"""The frames of version 1 of the client protocol (docs/PROTOCOL.md, part 1) and nothing else."""

from __future__ import annotations

import contextlib
import struct
from itertools import chain, islice, repeat
from typing import Any, Iterator, NamedTuple, Sequence, Union

import msgpack

VERSION = 1
BATCH_MESSAGES_MAX = 65_535
CLIENT_ID_BYTES_MAX = 64
INTEGER_MAX = 2**64 - 1
TIMESTAMP_MIN, TIMESTAMP_MAX = -(2**63), 2**63 - 1
MESSAGE_OVERHEAD = 15  # bytes of a message besides its payload
PUSH_OVERHEAD = 32 + CLIENT_ID_BYTES_MAX  # the most bytes of a push besides its messages

# The parts of a push are packed by hand, in their longest form, which every msgpack reader accepts. So a message is
# packed once, however often it is sent, and its size is known before.
_MESSAGE_HEAD = struct.Struct(">BBqBI")  # fixarray of 2, int64, bin32
_COUNT = struct.Struct(">BH")  # array16
_AS_DATETIME = 3  # msgpack's option for unpacking timestamps


class Limits(NamedTuple):
    """The limits of a node."""

    max_message_bytes: int = 1024 * 1024
    max_batch_bytes: int = 4 * 1024 * 1024
    window_bytes: int = 8 * 1024 * 1024


class ClientCursor(NamedTuple):
    """The cursor after the last message that was acked to a client. Each hello carries it, once it has a ledger."""

    ledger: int = 0
    sequence: int = 0
    hash: str = ""

    def is_related(self, ledger: int) -> bool:
        """Whether that ledger is of the same ring. `anel repair --adopt` keeps the upper half of the id."""
        return self.ledger >> 32 == ledger >> 32

    def __str__(self) -> str:
        return f"{self.ledger:016x}:{self.sequence}:{self.hash}"


class Welcome(NamedTuple):
    client_id: str
    last: int
    node: int
    limits: Limits
    session_epoch: int  # a client that has pushed anything names it in each later hello


class Ack(NamedTuple):
    client_id: str
    last: int
    sequence: int
    round: int
    runs: Sequence[int] = ()  # first sequence, count, first sequence, count, ... of the last messages up to `last`
    hash: str = ""  # of the round
    holder: str = ""  # the node where a busy client is served faster; empty: the ack names none

    def sequences_after(self, acked: int) -> Iterator[int | None]:
        """The ledger sequence of each message after `acked`, up to `last`; None where this ack does not tell it."""
        runs = self.runs or (self.sequence, 1)
        known = chain.from_iterable(range(first, first + count) for first, count in zip(runs[::2], runs[1::2]))
        unknown = self.last - acked - sum(runs[1::2])  # below 0: the runs begin with messages that were acked before
        return chain(repeat(None, max(unknown, 0)), islice(known, max(-unknown, 0), None))


class Busy(NamedTuple):
    client_id: str
    first: int
    retry_after_ms: int


class Reject(NamedTuple):
    client_id: str
    sequence: int
    code: str
    text: str


class Byed(NamedTuple):
    client_id: str


class Nodes(NamedTuple):
    ledger: int  # the ledger that the node writes
    nodes: list[str]  # where clients reach the live nodes


class Other(NamedTuple):
    """An answer of a kind that this client does not know, and has to ignore."""

    kind: str


Reply = Union[Welcome, Ack, Busy, Reject, Byed, Nodes, Other]


class Unreadable(ValueError):
    """A frame that no node of this version sends."""


def hello(
    client_id: str, instance: int, sent: int, session_epoch: int = 0, cursor: ClientCursor = ClientCursor()
) -> bytes:
    """session_epoch: of the session to continue; 0 if the client has pushed nothing, and may begin in any session."""
    more = [session_epoch, str(cursor)] if cursor.ledger else [session_epoch] if session_epoch else []
    return _pack([VERSION, "hello", client_id, instance, sent, *more])


def bye(client_id: str, instance: int) -> bytes:
    return _pack([VERSION, "bye", client_id, instance])


def ask_nodes() -> bytes:
    """Asks for Nodes now, and whenever that changes."""
    return _pack([VERSION, "nodes"])


def message(timestamp: int, payload: bytes) -> bytes:
    """One message, packed as it appears in a push."""
    return _MESSAGE_HEAD.pack(0x92, 0xD3, timestamp, 0xC6, len(payload)) + payload


def push(client_id: str, instance: int, first: int, messages: list[bytes]) -> bytes:
    """messages: each packed by `message`."""
    fields = _pack([VERSION, "push", client_id, instance, first])
    return b"".join([b"\x96", fields[1:], _COUNT.pack(0xDC, len(messages)), *messages])


def unpack(frame: bytes, unicode_errors: str) -> Any:
    """As msgpack.unpackb(), but a field of the array that Python cannot hold becomes None, such as a map whose keys are
    numbers. It may be one that a later release has appended.   @raise ValueError, msgpack.UnpackException"""
    try:
        return msgpack.unpackb(frame, unicode_errors=unicode_errors, timestamp=_AS_DATETIME)
    except (ValueError, TypeError, OverflowError):
        unpacker = msgpack.Unpacker()
    unpacker.feed(frame)
    fields: list[Any] = []
    for _ in range(unpacker.read_array_header()):
        begin = unpacker.tell()
        unpacker.skip()
        fields.append(None)
        with contextlib.suppress(ValueError, TypeError, OverflowError):
            field = frame[begin : unpacker.tell()]
            fields[-1] = msgpack.unpackb(field, unicode_errors=unicode_errors, timestamp=_AS_DATETIME)
    if unpacker.tell() != len(frame):
        raise ValueError("bytes follow the array")
    return fields


def decode(frame: bytes) -> Reply:
    """Reads an answer. @raise Unreadable: the frame is not an answer from a node that speaks version 1."""
    try:
        fields = unpack(frame, "surrogateescape")
    except (ValueError, TypeError, msgpack.UnpackException) as error:
        raise Unreadable("a reply from the node cannot be read") from error
    if not isinstance(fields, list) or len(fields) < 2 or not _is_integer(fields[0]) or not isinstance(fields[1], str):
        raise Unreadable("a reply from the node cannot be read")
    version, kind, *rest = fields
    if version != VERSION:
        raise Unreadable(f"the node speaks version {version}, not {VERSION}")
    return _reply(kind, rest)


def _reply(kind: str, fields: list[Any]) -> Reply:
    """A later release may append fields to any answer."""
    match kind, fields:
        case "ack", [str(client_id), last, sequence, number, list(runs), str(digest), *more] if _are_integers(
            last, sequence, number
        ) and (not more or isinstance(more[0], str)):
            return Ack(client_id, last, sequence, number, _runs(runs, last), digest, *more[:1])
        case "welcome", [str() as client_id, last, node, dict() as told, *_] if _are_integers(last, node):
            return Welcome(client_id, last, node, _limits(told), _session_epoch(told))
        case "busy", [str() as client_id, first, retry_after_ms, *_] if _are_integers(first, retry_after_ms):
            return Busy(client_id, first, retry_after_ms)
        case "reject", [str() as client_id, sequence, str() as code, str() as text, *_] if _is_integer(sequence):
            return Reject(client_id, sequence, code, text)
        case "reject", [str(), str(), *_]:
            raise Unreadable("this is a feed port, which only serves readers; use the node's client port")
        case "bye", [str() as client_id, *_]:
            return Byed(client_id)
        case "nodes", [ledger, list(nodes), *_] if _is_integer(ledger) and all(isinstance(node, str) for node in nodes):
            return Nodes(ledger, nodes)
        case ("ack" | "welcome" | "busy" | "reject" | "bye" | "nodes"), _:
            raise Unreadable(f"the node sent a '{kind}' that cannot be read")
    return Other(kind)


def _runs(told: list[Any], last: int) -> list[int]:
    if len(told) % 2 or not _are_integers(*told) or 0 in told or sum(told[1::2]) > last:
        raise Unreadable("the node sent an 'ack' whose runs cannot be read")
    return told


def _limits(told: dict[Any, Any]) -> Limits:
    known = {name: told[name] for name in Limits._fields if name in told}
    if not _are_integers(*known.values()):
        raise Unreadable("the node sent limits that cannot be read")
    return Limits(**known)


def _session_epoch(told: dict[Any, Any]) -> int:
    session_epoch: Any = told.get("session_epoch")
    if not _is_integer(session_epoch):
        raise Unreadable("the node sent a session epoch that cannot be read")
    return int(session_epoch)


def _is_integer(value: Any) -> bool:
    return type(value) is int and value >= 0


def _are_integers(*values: Any) -> bool:
    return all(map(_is_integer, values))


def _pack(fields: list[Any]) -> bytes:
    packed: bytes = msgpack.packb(fields)
    return packed
