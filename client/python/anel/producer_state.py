"""What is inside the state that a program stores for its Producer. The C++ library writes the same text."""

from __future__ import annotations

import zlib
from typing import NamedTuple

from .outcome import ResumeError
from .wire import ClientCursor

VERSION = 1


def _with_crc(text: str) -> str:
    return f"{text} {zlib.crc32(text.encode(errors='replace'))}"


class ProducerState(NamedTuple):
    """Its text is decimal numbers with blanks between them: the version, the fields in their order (`tried` after its
    length), and the CRC-32 of all text before it. Every later version must begin and end in the same way.
    """

    durable: int = 0  # at least this many of the program's messages are durable
    last: int = 0  # the client sequence of the last of them
    instance: int = 0  # the last one that was welcomed; 0: none, so nothing was pushed
    session_epoch: int = 0
    is_reset: bool = False  # `durable` is what a person has decided, whatever the ring has
    cursor: ClientCursor = ClientCursor()
    tried: tuple[int, ...] = ()  # instances that may have taken the session over, and have pushed nothing
    former_ledgers: frozenset[int] = frozenset()

    @property
    def is_stale(self) -> bool:
        """`resume` has failed with `state_stale`, and has left only the ring's count. No other state has a count without
        an instance or a reset. To release 1.0 it is the state of a first run, which fails with `conflict`.
        """
        return self.durable > 0 and not self.instance and not self.is_reset

    def __str__(self) -> str:
        ledger, sequence, digest = self.cursor
        numbers = [VERSION, self.durable, self.last, self.instance, self.session_epoch, int(self.is_reset), ledger,
                   sequence, int(digest or "0", 16), len(self.tried), *self.tried, *sorted(self.former_ledgers)]
        return _with_crc(" ".join(map(str, numbers)))


def parse_state(text: str) -> ProducerState:
    """@raise ResumeError: `state_damaged` or `state_newer`. The empty text is the state of a first run."""
    if not text:
        return ProducerState()
    body = text.rpartition(" ")[0]
    try:
        if _with_crc(body) != text:
            raise ValueError("a wrong checksum")
        version, *words = body.split(" ")
        if int(version) > VERSION:
            why = f"the state is newer than this library (it has version {version}, and this one reads up to {VERSION})"
            why += ": upgrade Anel"
            raise ResumeError("state_newer", why)
        durable, last, instance, session_epoch, is_reset, ledger, sequence, digest, tried, *rest = map(int, words)
    except ValueError:
        raise ResumeError("state_damaged", "the state is damaged, or is not a producer state") from None
    cursor = ClientCursor(ledger, sequence, f"{digest:016x}" if digest else "")
    return ProducerState(durable, last, instance, session_epoch, bool(is_reset), cursor, tuple(rest[:tried]),
                         frozenset(rest[tried:]))
