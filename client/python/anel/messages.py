"""Messages, and the parser for nodes before 1.2, whose feeds only send the text of the output (docs/DESIGN.md)."""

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
    rb'\{"sequence":(\d{1,20}),"round":\d{1,20},"time":"[^"\n]+","node":(\d{1,20}),"client' + _VALUE
    + rb',"client_sequence":(\d{1,20}),"timestamp":(-?\d{1,19}),"message(_base64)?":"(.*)"\}\n'
)
_ESCAPE = re.compile(rb'\\(?:([nrt\\"])|x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|)')
_LETTERS = {b"n": b"\n", b"r": b"\r", b"t": b"\t", b"\\": b"\\", b'"': b'"'}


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


class RoundText(NamedTuple):
    """Consecutive messages of one round, as they appear in the output."""

    round: int
    time: datetime
    hash: str  # for the cursor after any of these messages
    first: int
    last: int
    text: bytes

    def messages(self, ledger: str) -> Iterator[Message]:
        """@raise Unreadable: if the rest of the text cannot be parsed."""
        try:
            yield from self._parse(ledger)
        except ValueError:
            which = f"sequence {self.last}" if self.first == self.last else f"sequences {self.first} to {self.last}"
            why = f"the text of round {self.round} is corrupt"
            raise Unreadable("damaged", f"{which} cannot be read: {why}", self.last + 1) from None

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
            raise ValueError("there is unexpected text after the last message")


def _value(base64_suffix: bytes | None, text: bytes) -> bytes:
    if base64_suffix:
        return base64.b64decode(text, validate=True)
    string: str = json.loads(f'"{text.decode()}"')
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
    raise ValueError("an unknown escape sequence")
