"""A reader's filter, with the rules of `anel read` (docs/reference/reading.md).

Nodes run the search. The reader applies the filter too, because new messages and nodes before 1.3 are read unfiltered.
"""

from __future__ import annotations

import fnmatch
import json
import re
from typing import Any, Iterable, Union

from .messages import Message

Patterns = Union[str, bytes, Iterable[Union[str, bytes]]]  # one pattern, or several

PATTERNS_MAX = 32
BYTES_MAX = 4096

_HEX = rb"[0-9a-fA-F]"
_JSON_ESCAPE = re.compile(rb'\\(?:u[dD][89abAB]%b{2}\\u[dD][c-fC-F]%b{2}|u(?![dD][89a-fA-F])%b{4}|["\\/bfnrt])' % ((_HEX,) * 3))
_NOT_ASCII = re.compile(r"[^\0-\x7f\udc80-\udcff]")


class Filter:
    def __init__(self, *, grep: Patterns, exclude: Patterns, client: Patterns, exclude_client: Patterns,
                 ignore_case: bool, whole_words: bool) -> None:
        """Raises TypeError or ValueError if a pattern is invalid, or if the filter is too large for nodes."""
        lists = [_checked("grep", grep), _checked("exclude", exclude),
                 _checked("client", client), _checked("exclude_client", exclude_client)]
        patterns = [pattern for one in lists for pattern in one]
        if len(patterns) > PATTERNS_MAX or sum(map(len, patterns)) > BYTES_MAX:
            raise ValueError(f"the filter is too large; the limit is {PATTERNS_MAX} patterns and {BYTES_MAX} bytes in total")
        if (ignore_case or whole_words) and not lists[0] + lists[1]:
            raise ValueError(f"{'ignore_case' if ignore_case else 'whole_words'} requires grep or exclude")
        self.is_empty = not patterns
        self.names_clients = bool(lists[2] + lists[3])
        self.fields: list[Any] = [*lists, *(int(bool(flag)) for flag in (ignore_case, whole_words, whole_words))]  # of `search`
        self._ignore_case, self._whole_words = ignore_case, whole_words
        self._texts, self._excluded = ([_folded(text) if ignore_case else text for text in one] for one in lists[:2])
        self._clients, self._excluded_clients = ([(glob, _portable(glob)) for glob in one] for one in lists[2:])

    def passes(self, message: Message) -> bool:
        if self.names_clients:
            sender = (message.client_id or "").encode(errors="surrogateescape")
            if (self._clients and not _has_client(self._clients, sender)) or _has_client(self._excluded_clients, sender):
                return False
        forms = {message.payload, _without_json_escapes(message.payload)}
        if self._ignore_case:
            forms = set(map(_folded, forms))
        return all(self._is_in(text, forms) for text in self._texts) and not any(self._is_in(text, forms) for text in self._excluded)

    def _is_in(self, text: bytes, forms: set[bytes]) -> bool:
        for form in forms:
            at = form.find(text)
            while at >= 0:
                if not self._whole_words or _is_whole_word(form, at, at + len(text)):
                    return True
                at = form.find(text, at + 1)
        return False


def _checked(name: str, patterns: Patterns) -> list[bytes]:
    given: Any = patterns
    several: list[Any] = list(given) if isinstance(given, Iterable) and not isinstance(given, (str, bytes)) else [given]
    if not all(isinstance(one, (str, bytes)) for one in several):
        raise TypeError(f"{name} is {patterns!r}; it must be a str or bytes, or a list of them")
    if not all(several):
        raise ValueError(f"{name} must not contain an empty pattern")
    return [one.encode(errors="surrogateescape") if isinstance(one, str) else one for one in several]


def _portable(glob: bytes) -> bytes:
    """Translates a POSIX shell pattern for the fnmatch module, which has neither backslash escapes nor `[^...]`."""
    if b"[:" in glob or b"\0" in glob:
        raise ValueError(f"the client pattern {glob!r} has a character class or NUL; use only *, ? and sets such as [0-9]")
    return re.sub(rb"\\([*?[])|\\(.)|\[\^", lambda found: b"[%b]" % found[1] if found[1] else found[2] or b"[!", glob)


def _has_client(globs: list[tuple[bytes, bytes]], sender: bytes) -> bool:
    return any(sender == literal or fnmatch.fnmatchcase(sender, glob) for literal, glob in globs)


def _without_json_escapes(payload: bytes) -> bytes:
    """Decodes the escapes after the first quotation mark."""
    if b"\\" not in payload:
        return payload
    before, quote, after = payload.partition(b'"')
    return before + quote + _JSON_ESCAPE.sub(lambda found: str(json.loads(b'"%b"' % found[0])).encode(), after)


def _folded(text: bytes) -> bytes:
    if text.isascii():
        return text.lower()
    return _NOT_ASCII.sub(_folded_letter, text.lower().decode(errors="surrogateescape")).encode(errors="surrogateescape")


def _folded_letter(found: re.Match[str]) -> str:
    """A letter is left unchanged if folding would alter its UTF-8 length."""
    letter = found[0]
    lower = (letter.upper() if len(letter.upper()) == 1 else letter).lower()
    return lower if len(lower.encode()) == len(letter.encode()) else letter


def _is_whole_word(text: bytes, begin: int, end: int) -> bool:
    neighbors = text[max(0, begin - 4):begin].decode(errors="replace")[-1:] + text[end:end + 4].decode(errors="replace")[:1]
    return not any(one.isalpha() or one.isdecimal() or one == "_" for one in neighbors)
