"""Encodes and decodes version 1 of the client protocol (docs/reference/protocol.md, part 1)."""

from __future__ import annotations

import contextlib
import struct
from functools import lru_cache
from itertools import chain, islice, repeat
from typing import Any, Iterator, NamedTuple, Sequence, Union

import msgpack

VERSION = 1
BATCH_MESSAGES_MAX = 65_535
CLIENT_ID_BYTES_MAX = 64
IDEMPOTENCY_KEY_BYTES_MAX = 255
INTEGER_MAX = 2**64 - 1
TIMESTAMP_MIN, TIMESTAMP_MAX = -(2**63), 2**63 - 1
MESSAGE_BYTES_MIN = 1024  # every node accepts messages of this size, whatever its settings
MESSAGE_OVERHEAD = 15  # the encoded size of a message, excluding its payload
PUSH_OVERHEAD = 32 + CLIENT_ID_BYTES_MAX  # the maximum size of a push, excluding its messages

# Pushes are encoded by hand with fixed-width msgpack types. This way, each message has a predictable size and is
# encoded only once, even if it is resent.
_MESSAGE_HEAD = struct.Struct(">BBqBI")  # fixarray of 2, int64, bin32
_COUNT = struct.Struct(">BH")  # array16
_REQUEST_AND_KEY = struct.Struct(">BQBBB")  # uint64, an empty scope, bin8
_AFTER_KEY = b"\x00\xc4\x00\x91"  # part 0, an empty fingerprint, fixarray of 1
_AS_DATETIME = 3  # msgpack's option for unpacking timestamps


class Limits(NamedTuple):
    """The limits of a node."""

    max_message_bytes: int = 1024 * 1024
    max_batch_bytes: int = 4 * 1024 * 1024
    window_bytes: int = 8 * 1024 * 1024
    max_keyed_batch: int = 1024  # how many keyed pushes may share a frame


class ClientCursor(NamedTuple):
    """The position after a client's last acked message. It is sent in every hello once the ledger id is known."""

    ledger: int = 0
    sequence: int = 0
    hash: str = ""

    def is_related(self, ledger: int) -> bool:
        """Returns whether `ledger` has the same origin. `anel repair --adopt` preserves the upper half of the id."""
        return self.ledger >> 32 == ledger >> 32

    def __str__(self) -> str:
        return f"{self.ledger:016x}:{self.sequence}:{self.hash}"


class Welcome(NamedTuple):
    client_id: str
    last: int
    node: int
    limits: Limits
    session_epoch: int  # once the client has pushed a message, it includes this in every hello
    sequence: int | None = None  # the ledger sequence of `last`; a node that omits it cannot compare messages


class Ack(NamedTuple):
    client_id: str
    last: int
    sequence: int
    round: int
    runs: Sequence[int] = ()  # flattened (first sequence, count) pairs for the messages ending at `last`
    hash: str = ""  # the round's hash
    holder: str = ""  # the address that the client may redirect to, or empty

    def sequences_after(self, acked: int) -> Iterator[int | None]:
        """Yields the ledger sequence of each message from `acked` + 1 through `last`, or None where it is unknown."""
        runs = self.runs or (self.sequence, 1)
        known = chain.from_iterable(range(first, first + count) for first, count in zip(runs[::2], runs[1::2]))
        unknown = self.last - acked - sum(runs[1::2])  # negative if the runs include previously acked messages
        return chain(repeat(None, max(unknown, 0)), islice(known, max(-unknown, 0), None))


class KeyedAck(NamedTuple):
    client_id: str
    requests: Sequence[int]  # several only if they were sent in a batch
    sequences: Sequence[int]  # of the original message, if a request is a repeat
    round: int
    hash: str

    @property
    def sequence(self) -> int:
        return max(self.sequences)


class KeyedReject(NamedTuple):
    client_id: str
    request: int
    code: str
    text: str


class Busy(NamedTuple):
    client_id: str
    first: int
    retry_after_ms: int


class Reject(NamedTuple):
    client_id: str
    sequence: int
    code: str
    text: str


class Compared(NamedTuple):
    client_id: str
    passed: int  # how many of the first messages are in the log, or were deleted from it
    checked: int  # how many of those there are up to the last one that was found
    after: int  # where the next request goes on
    differs: bool  # the log does not have the next message


class ByeReply(NamedTuple):
    client_id: str


class Nodes(NamedTuple):
    ledger: int  # the ledger that the node writes
    nodes: list[str]  # the client addresses of the live nodes


class Other(NamedTuple):
    """An unknown kind of reply, which the client must ignore."""

    kind: str


Reply = Union[Welcome, Ack, KeyedAck, KeyedReject, Busy, Reject, Compared, ByeReply, Nodes, Other]


class Unreadable(ValueError):
    """The frame is not valid in this protocol version."""


def hello(
    client_id: str, instance: int, sent: int, session_epoch: int = 0, cursor: ClientCursor = ClientCursor(),
    ephemeral: bool = False,
) -> bytes:
    """Encodes a hello. `session_epoch` is the session to resume, or 0 if the client has not pushed anything."""
    more = [session_epoch, str(cursor) if cursor.ledger else "", {"ephemeral": 1} if ephemeral else {}]
    while more and not more[-1]:
        more.pop()
    return _pack([VERSION, "hello", client_id, instance, sent, *more])


def bye(client_id: str, instance: int) -> bytes:
    return _pack([VERSION, "bye", client_id, instance])


def ask_nodes() -> bytes:
    """Encodes a request that subscribes to the list of nodes."""
    return _pack([VERSION, "nodes"])


def message(timestamp: int, payload: bytes) -> bytes:
    """One message, packed as it appears in a push."""
    return _MESSAGE_HEAD.pack(0x92, 0xD3, timestamp, 0xC6, len(payload)) + payload


def parts_of_message(packed: bytes) -> tuple[int, bytes]:
    """The inverse of `message`."""
    return _MESSAGE_HEAD.unpack_from(packed)[2], packed[MESSAGE_OVERHEAD:]


class KeyedMessage(bytes):
    """A packed message that has an idempotency key."""

    key: bytes


def keyed_push(client_id: str, request: int, keyed: KeyedMessage) -> bytes:
    """Encodes a push of one message. The fingerprint is empty, so the node computes it from the payload."""
    middle = _REQUEST_AND_KEY.pack(0xCF, request, 0xA0, 0xC4, len(keyed.key))
    return b"".join([_keyed_head(client_id), middle, keyed.key, _AFTER_KEY, keyed])


@lru_cache
def _keyed_head(client_id: str) -> bytes:
    return b"\x99" + _pack([VERSION, "keyed_push", client_id])[1:]


def keyed_batch(client_id: str, pushes: list[bytes]) -> bytes:
    """Encodes frames from `keyed_push` as one request."""
    if len(pushes) == 1:
        return pushes[0]
    return b"".join([b"\x94", _pack([VERSION, "keyed_batch", client_id])[1:], _COUNT.pack(0xDC, len(pushes)), *pushes])


def push(client_id: str, instance: int, first: int, messages: list[bytes]) -> bytes:
    """Encodes a push. The messages must already be encoded by `message`."""
    fields = _pack([VERSION, "push", client_id, instance, first])
    return b"".join([b"\x96", fields[1:], _COUNT.pack(0xDC, len(messages)), *messages])


def compare(client_id: str, positions: Sequence[int], messages: list[bytes]) -> bytes:
    """Encodes a comparison. `positions` are its fields round, after, last, first and stored."""
    fields = _pack([VERSION, "compare", client_id, *positions])
    return b"".join([b"\x99", fields[1:], _COUNT.pack(0xDC, len(messages)), *messages])


def unpack(frame: bytes, unicode_errors: str) -> Any:
    """Like msgpack.unpackb(), but array fields that cannot be decoded, such as maps with integer keys, become None.
    Newer releases may append such fields. Raises ValueError or msgpack.UnpackException for an invalid frame."""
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
        raise ValueError("unexpected bytes after the array")
    return fields


def decode(frame: bytes) -> Reply:
    """Decodes a reply. Raises Unreadable if the frame is not a valid version 1 reply."""
    try:
        fields = unpack(frame, "surrogateescape")
    except (ValueError, TypeError, msgpack.UnpackException) as error:
        raise Unreadable("the node sent a malformed reply") from error
    if not isinstance(fields, list) or len(fields) < 2 or not _is_integer(fields[0]) or not isinstance(fields[1], str):
        raise Unreadable("the node sent a malformed reply")
    version, kind, *rest = fields
    if version != VERSION:
        raise Unreadable(f"the node uses protocol version {version}, not {VERSION}")
    return _reply(kind, rest)


def _reply(kind: str, fields: list[Any]) -> Reply:
    """Ignores extra fields, which newer releases may append to any reply."""
    match kind, fields:
        case "ack", [str(client_id), last, sequence, number, list(runs), str(digest), *more] if _are_integers(
            last, sequence, number
        ) and (not more or isinstance(more[0], str)):
            return Ack(client_id, last, sequence, number, _runs(runs, last), digest, *more[:1])
        case "keyed_ack", [str(client_id), request, first, _, number, str(digest), *more] if isinstance(
            others := more[0] if more else [], list
        ) and len(others) % 3 == 0 and _are_integers(request, first, number, *others):
            return KeyedAck(client_id, [request, *others[::3]], [first, *others[1::3]], number, digest)
        case "keyed_reject", [str(client_id), request, str(code), str(text), *_] if _is_integer(request):
            return KeyedReject(client_id, request, code, text)
        case "welcome", [str() as client_id, last, node, dict() as told, *_] if _are_integers(last, node):
            sequence = told.get("sequence")
            return Welcome(client_id, last, node, _limits(told), _session_epoch(told), sequence if _is_integer(sequence) else None)
        case "compared", [str(client_id), passed, checked, after, differs, *_] if _are_integers(passed, checked, after, differs):
            return Compared(client_id, passed, checked, after, bool(differs))
        case "busy", [str() as client_id, first, retry_after_ms, *_] if _are_integers(first, retry_after_ms):
            return Busy(client_id, first, retry_after_ms)
        case "reject", [str() as client_id, sequence, str() as code, str() as text, *_] if _is_integer(sequence):
            return Reject(client_id, sequence, code, text)
        case "reject", [str(), str(), *_]:
            raise Unreadable("this is a feed port, which only serves readers; use the node's client port")
        case "bye", [str() as client_id, *_]:
            return ByeReply(client_id)
        case "nodes", [ledger, list(nodes), *_] if _is_integer(ledger) and all(isinstance(node, str) for node in nodes):
            return Nodes(ledger, nodes)
        case ("ack" | "keyed_ack" | "keyed_reject" | "welcome" | "busy" | "reject" | "compared" | "bye" | "nodes"), _:
            raise Unreadable(f"the node sent a malformed '{kind}' reply")
    return Other(kind)


def _runs(told: list[Any], last: int) -> list[int]:
    if len(told) % 2 or not _are_integers(*told) or 0 in told or sum(told[1::2]) > last:
        raise Unreadable("the node sent an 'ack' with malformed sequence ranges")
    return told


def _limits(told: dict[Any, Any]) -> Limits:
    known = {name: told[name] for name in Limits._fields if name in told}
    if not _are_integers(*known.values()):
        raise Unreadable("the node sent malformed limits")
    return Limits(**known)


def _session_epoch(told: dict[Any, Any]) -> int:
    session_epoch: Any = told.get("session_epoch")
    if not _is_integer(session_epoch):
        raise Unreadable("the node sent a malformed session epoch")
    return int(session_epoch)


def _is_integer(value: Any) -> bool:
    return type(value) is int and value >= 0


def _are_integers(*values: Any) -> bool:
    return set(map(type, values)) <= {int} and min(values, default=0) >= 0


def _pack(fields: list[Any]) -> bytes:
    packed: bytes = msgpack.packb(fields)
    return packed
