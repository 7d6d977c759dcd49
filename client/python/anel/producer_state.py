"""The contents of a Producer's saved state. The C++ library uses the same format."""

from __future__ import annotations

import zlib
from typing import NamedTuple

from .outcome import ResumeError
from .wire import ClientCursor

VERSION = 1


def _with_crc(text: str) -> str:
    return f"{text} {zlib.crc32(text.encode(errors='replace'))}"


class ProducerState(NamedTuple):
    """Serialized as space-separated decimal numbers: the version, the fields in order (`tried` has a length prefix),
    and a CRC-32 of the preceding text. Future formats must also start with the version and end with the CRC.
    """

    durable: int = 0  # at least this many of the program's messages are durable
    last: int = 0  # the client sequence of message number `durable`
    instance: int = 0  # the last instance that was welcomed, or 0 if nothing has been pushed
    session_epoch: int = 0
    is_reset: bool = False  # `durable` was set manually with `state_at`, and overrides the ring's count
    cursor: ClientCursor = ClientCursor()
    tried: tuple[int, ...] = ()  # instances that may have taken the session over, and have pushed nothing
    former_ledgers: frozenset[int] = frozenset()

    @property
    def is_stale(self) -> bool:
        """Whether this state records a `state_stale` failure. No other state has a count without an instance or a
        reset. If `last` is set, message `durable` has differed, and `last` is the first one that may be missing.
        """
        return self.durable > 0 and not self.instance and not self.is_reset

    def __str__(self) -> str:
        ledger, sequence, digest = self.cursor
        numbers = [VERSION, self.durable, self.last, self.instance, self.session_epoch, int(self.is_reset), ledger,
                   sequence, int(digest or "0", 16), len(self.tried), *self.tried, *sorted(self.former_ledgers)]
        return _with_crc(" ".join(map(str, numbers)))


def parse_state(text: str) -> ProducerState:
    """Raises ResumeError with `state_damaged` or `state_newer`. An empty string is the initial state."""
    if not text:
        return ProducerState()
    body = text.rpartition(" ")[0]
    try:
        if _with_crc(body) != text:
            raise ValueError("the checksum is wrong")
        version, *fields = body.split(" ")
        if int(version) > VERSION:
            why = f"the state is newer than this library (it has version {version}, and this one reads up to {VERSION})"
            why += ": upgrade Anel"
            raise ResumeError("state_newer", why)
        durable, last, instance, session_epoch, is_reset, ledger, sequence, digest, tried, *rest = map(int, fields)
    except ValueError:
        raise ResumeError("state_damaged", "the saved state is damaged, or was not written by a Producer") from None
    cursor = ClientCursor(ledger, sequence, f"{digest:016x}" if digest else "")
    return ProducerState(durable, last, instance, session_epoch, bool(is_reset), cursor, tuple(rest[:tried]),
                         frozenset(rest[tried:]))
