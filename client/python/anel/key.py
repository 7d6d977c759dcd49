"""The key that a client uses to encrypt its connections (docs/reference/protocol.md, section 1.3)."""

from __future__ import annotations

import codecs
import os
import re
import secrets
from pathlib import Path
from typing import Any, NamedTuple, Union

import zmq

from .wire import CLIENT_ID_BYTES_MAX

KeyFile = Union[str, "os.PathLike[str]"]

_IS_KEY = re.compile(rb"[0-9a-zA-Z.:+=^!/*?&<>()\[\]{}@%$#-]{40}").fullmatch
_FIELD = re.compile(r"""([^=\s][^=]*)=[ \t]*(?:"(.*)"|'(.*)'|(?![ \t"'])(.*))""").fullmatch
FILE_BYTES_MAX = 1024 * 1024


class Key(NamedTuple):
    public: bytes
    secret: bytes
    server: bytes  # the public key shared by all nodes in the ring
    id_template: str  # an allowed client id, or a prefix pattern such as "alice/*"

    def encrypt(self, socket: zmq.Socket[Any]) -> None:
        """Sets the keys of a socket. Call this before it connects."""
        socket.setsockopt(zmq.CURVE_SERVERKEY, self.server)
        socket.setsockopt(zmq.CURVE_PUBLICKEY, self.public)
        socket.setsockopt(zmq.CURVE_SECRETKEY, self.secret)

    def fresh_client_id(self) -> str:
        """A client id that the key may use. If the key allows a prefix, the id gets a random suffix."""
        if not self.id_template.endswith("*"):
            return self.id_template
        return (self.id_template[:-1] + secrets.token_hex(8))[:CLIENT_ID_BYTES_MAX]


def _read_text(path: Path) -> str:
    with path.open("rb") as file:
        data = file.read(FILE_BYTES_MAX + 1)
    if len(data) > FILE_BYTES_MAX:
        raise ValueError(f"it is larger than {FILE_BYTES_MAX} bytes")
    is_utf16 = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return data.decode("utf-16") if is_utf16 else data.decode("utf-8-sig", "surrogateescape")


def _fields_of(text: str) -> dict[str, dict[str, str]]:
    """Follows the same rules as the C++ library."""
    sections: dict[str, dict[str, str]] = {"metadata": {}, "curve": {}}
    section = ""
    for number, line in enumerate(re.split(r"\r\n?|\n", text), 1):
        content = line.strip(" \t")
        if not content or content.startswith("#"):
            continue
        if line[0] not in " \t":
            if (section := content) not in sections:
                raise ValueError(f"line {number}: expected the section name metadata or curve")
            continue
        field = _FIELD(content)
        name = field[1].rstrip(" \t") if field else ""
        is_known = section == "metadata" or (section == "curve" and name in ("public-key", "secret-key"))
        if not field or not is_known or name in sections[section]:
            raise ValueError(f'line {number}: expected a new NAME = "VALUE" of its section')
        sections[section][name] = field[2] or field[3] or field[4] or ""
    return sections


def read_key(file: KeyFile) -> Key:
    """Reads a key file created by `anel key new`. Raises ValueError if it is unreadable or invalid."""
    path = Path(file)
    if not zmq.has("curve"):
        raise ValueError("keys require a libzmq with CURVE support (built with libsodium)")
    try:
        fields = _fields_of(_read_text(path))
    except (OSError, ValueError) as error:
        raise ValueError(f"{path} cannot be read as a key file: {error}") from None
    metadata = fields["metadata"]
    public, secret = (fields["curve"].get(name, "").encode(errors="replace") for name in ("public-key", "secret-key"))
    server = metadata.get("server", "").encode(errors="replace")
    if not all(map(_IS_KEY, (public, secret, server))):
        raise ValueError(f"{path} is incomplete: use the file that anel key new created for this client")
    ids = [one.strip() for one in metadata.get("ids", f"{path.stem}, {path.stem}/*").split(",")]
    return Key(public, secret, server, next((one for one in ids if one.endswith("*")), ids[0]))
