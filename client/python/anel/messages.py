"""Gets the messages back from the text of a round, in either format of the output (docs/DESIGN.md, section 8)."""

from __future__ import annotations

import base64
import json
import re
from datetime import datetime
from typing import Iterator, NamedTuple

from .outcome import Unreadable

_SEPARATOR = b"#" * 56 + b"\n"  # ends a round in the format `classic`
_CLASSIC = re.compile(rb"Container (\d{1,20}) \nMensagem: ([^\n]*)\n")
_VALUE = rb'(_base64)?":"([^"\\]*(?:\\.[^"\\]*)*)"'  # follows the name of a key
_JSONL = re.compile(
    rb'\{"sequence":(\d{1,20}),"round":\d{1,20},"time":"[^"]+","node":(\d{1,20}),"client' + _VALUE
    + rb',"client_sequence":(\d{1,20}),"timestamp":(-?\d{1,19}),"message(_base64)?":"(.*)"\}\n'
)
# The same for a text without base64, and without escapes in its client ids. They begin only at the start of a line.
_PLAIN_CLASSIC = re.compile(b"(?m)^" + _CLASSIC.pattern)
_PLAIN_JSONL = re.compile(b"(?m)^" + _JSONL.pattern.replace(_VALUE, rb'":"([^"\\]*)"').replace(b"(_base64)?", b""))
_ESCAPE = re.compile(rb'\\(?:([nrt\\"])|x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|)')
_LETTERS = {b"n": b"\n", b"r": b"\r", b"t": b"\t", b"\\": b"\\", b'"': b'"'}
_OTHER_ESCAPE = re.compile(rb'\\[^"]')  # than that of a quotation mark
_decode_json = json.JSONDecoder().decode


class Message(NamedTuple):
    """A durable message. The last three fields are None in the format `classic`, which does not have them."""

    sequence: int
    round: int
    time: datetime  # of its round, by the ring's clock
    node: int  # the node that took it
    payload: bytes  # byte for byte as it was pushed
    cursor: str  # a reader that starts here continues after this message
    client_id: str | None = None
    client_sequence: int | None = None
    timestamp: int | None = None  # the `time` of its push


class RoundText(NamedTuple):
    """The messages of a round, or some of them in a row, as the output has them."""

    round: int
    time: datetime
    hash: str  # for the cursor after any of these messages
    first: int
    last: int
    text: bytes

    def messages(self, ledger: str) -> Iterator[Message]:
        """@raise Unreadable: the rest of the text is not what a ring writes."""
        try:
            yield from self._parse_plain(ledger) or self._parse(ledger)
        except ValueError:
            which = f"sequence {self.last}" if self.first == self.last else f"sequences {self.first} to {self.last}"
            why = f"the text of round {self.round} is not what a ring writes"
            raise Unreadable("damaged", f"{which} cannot be read: {why}", self.last + 1) from None

    def _parse_plain(self, ledger: str) -> list[Message]:
        """The usual round, in less than half the time. Empty: it is no such round."""
        text, number, time, digest = self.text.removesuffix(_SEPARATOR), self.round, self.time, self.hash
        sequences = range(self.first, self.last + 1)
        is_jsonl = text.startswith(b"{")
        if not text.endswith(b"\n") or text.count(b"\n") != len(sequences) * (1 if is_jsonl else 2):
            return []
        new = tuple.__new__  # Message(...) would call a function in Python
        if is_jsonl:
            found = _PLAIN_JSONL.findall(text)
            if b"\\" in text:
                found = [(*fields[:-1], _json_string(fields[-1])) for fields in found]
            messages = [
                new(Message, (sequence, number, time, int(node), payload, f"{ledger}:{sequence}:{digest}",
                              client.decode("utf-8", "surrogateescape"), int(client_sequence), int(timestamp)))
                for sequence, (named, node, client, client_sequence, timestamp, payload)
                in zip(sequences, found) if int(named) == sequence
            ]
        elif b"\\" in text:
            return []
        else:
            messages = [
                new(Message, (sequence, number, time, int(node), payload, f"{ledger}:{sequence}:{digest}", None, None, None))
                for sequence, (node, payload) in zip(sequences, _PLAIN_CLASSIC.findall(text))
            ]
        return messages if len(messages) == len(sequences) else []

    def _parse(self, ledger: str) -> Iterator[Message]:
        at = 0
        for sequence in range(self.first, self.last + 1):
            cursor = f"{ledger}:{sequence}:{self.hash}"
            if found := _CLASSIC.match(self.text, at):
                yield Message(sequence, self.round, self.time, int(found[1]), _unescaped(found[2]), cursor)
            elif (found := _JSONL.match(self.text, at)) and int(found[1]) == sequence:
                client_id = _value(found[3], found[4]).decode(errors="surrogateescape")
                yield Message(sequence, self.round, self.time, int(found[2]), _value(found[7], found[8]), cursor,
                              client_id, int(found[5]), int(found[6]))
            else:
                raise ValueError("no message")
            at = found.end()
        if self.text[at:] not in (b"", _SEPARATOR):
            raise ValueError("text after the last message")


def _value(base64_suffix: bytes | None, text: bytes) -> bytes:
    return base64.b64decode(text, validate=True) if base64_suffix else _json_string(text)


def _json_string(text: bytes) -> bytes:
    """The bytes of a JSON string, given without its quotation marks. A JSON payload has about a hundred escapes, which is
    too many for a loop in Python."""
    if not _OTHER_ESCAPE.search(text) and not text.endswith(b"\\"):
        return text.translate(None, b"\\")  # twice as fast as the json module
    string: str = _decode_json(f'"{text.decode()}"')
    return string.encode(errors="surrogatepass")


def _unescaped(text: bytes) -> bytes:
    return _ESCAPE.sub(_meaning, text) if b"\\" in text else text


def _meaning(escape: re.Match[bytes]) -> bytes:
    letter, byte, character = escape.groups()
    if byte:
        return int(byte, 16).to_bytes()
    if character:
        return chr(int(character, 16)).encode(errors="surrogatepass")
    if letter:
        return _LETTERS[letter]
    raise ValueError("an unknown escape")
