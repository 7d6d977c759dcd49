"""The messages that a reader returns."""

from __future__ import annotations

from datetime import datetime
from typing import NamedTuple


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
