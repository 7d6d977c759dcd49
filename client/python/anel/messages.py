"""The messages that a reader returns, and how they are built from a feed's response.

The functions use map() and zip() throughout, because a loop in Python would cost more than unpacking the response.
"""

from __future__ import annotations

from datetime import datetime
from itertools import chain, repeat
from operator import itemgetter
from typing import Any, Iterable, NamedTuple


class Message(NamedTuple):
    """A durable message. The last three fields are None in the `classic` format, which does not store them."""

    sequence: int
    round: int
    time: datetime  # when its round was written, by the ring's clock
    node: int  # the node that received it
    payload: bytes  # byte for byte as it was pushed
    cursor: str  # pass this as `start` to resume after this message
    client_id: str | None = None
    client_sequence: int | None = None
    timestamp: int | None = None  # the `time` that the client sent with it


def from_rows(rows: list[Any]) -> list[Message]:
    """Raises ValueError if a row is malformed."""
    if set(map(type, rows)) - {list} or set(map(len, rows)) - {len(Message._fields)}:
        raise ValueError("malformed row")
    at = Message._fields.index("client_id")
    if bytes in map(type, map(itemgetter(at), rows)):
        for row in rows:
            row[at] = _as_text(row[at])
    return _messages(rows)


def from_columns(columns: list[Any], last: int) -> list[Message]:
    """`last` is the sequence of the last message. Raises ValueError or TypeError if the columns are malformed."""
    payloads, nodes, cursors, client_ids, client_sequences, timestamps, counts, rounds, times, *_ = columns
    if bytes in map(type, client_ids):
        client_ids = map(_as_text, client_ids)
    rounds, times = (chain.from_iterable(map(repeat, values, counts)) for values in (rounds, times))
    sequences = range(last + 1 - len(payloads), last + 1)
    return _messages(zip(sequences, rounds, times, nodes, payloads, cursors, client_ids, client_sequences, timestamps, strict=True))


def _as_text(client_id: Any) -> Any:
    """An id that is not UTF-8 arrives as bytes."""
    return client_id.decode(errors="surrogateescape") if isinstance(client_id, bytes) else client_id


def _messages(rows: Iterable[Any]) -> list[Message]:
    new: Any = tuple.__new__
    return list(map(new, repeat(Message), rows))
