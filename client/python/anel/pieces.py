"""Cuts a text that exceeds the ring's limit into marked pieces, as `anel send --follow` does (docs/guides/log-files.md)."""

from __future__ import annotations

import secrets
from typing import Iterator

_PREFIX = b"[anel piece "
_WHOLE = _PREFIX + b"start>end] "
_MARK_BYTES_MAX = len(_PREFIX) + 16 + 1 + 16 + 2


def escaped(text: bytes) -> bytes:
    """Makes a single piece of a text that begins like a mark, so that every stored mark is genuine."""
    return _WHOLE + text if text.startswith(_PREFIX) else text


def pieces_of(text: bytes, message_bytes: int) -> Iterator[bytes]:
    """Cuts the result of `escaped` between UTF-8 characters."""
    begin, before = len(_WHOLE) if text.startswith(_WHOLE) else 0, b"start"
    while begin < len(text):
        end = most = begin + max(message_bytes - _MARK_BYTES_MAX, 4)
        while most - 3 < end < len(text) and text[end] & 0xC0 == 0x80:
            end -= 1
        after = secrets.token_hex(8).encode() if end < len(text) else b"end"
        yield b"%s%s>%s] %s" % (_PREFIX, before, after, text[begin:end])
        begin, before = end, after
