"""The key that a client uses to encrypt its connections (docs/reference/protocol.md, section 1.3)."""

from __future__ import annotations

import os
import re
import secrets
from pathlib import Path
from typing import Any, NamedTuple, Union

import zmq
import zmq.auth

from .wire import CLIENT_ID_BYTES_MAX

KeyFile = Union[str, "os.PathLike[str]"]

_IS_KEY = re.compile(rb"[0-9a-zA-Z.:+=^!/*?&<>()\[\]{}@%$#-]{40}").fullmatch
_METADATA = re.compile(r"""^\s+(\w+)\s*=\s*["']?(.*?)["']?\s*$""", re.MULTILINE)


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


def read_key(file: KeyFile) -> Key:
    """Reads a key file created by `anel key new`. Raises ValueError if it is unreadable or invalid."""
    path = Path(file)
    if not zmq.has("curve"):
        raise ValueError("keys require a libzmq with CURVE support (built with libsodium)")
    try:
        metadata = dict(_METADATA.findall(path.read_text()))
        public, own_secret = zmq.auth.load_certificate(path)
    except (OSError, ValueError) as error:
        raise ValueError(f"{path} cannot be read as a key file: {error}") from None
    secret, server = own_secret or b"", metadata.get("server", "").encode()
    if not all(map(_IS_KEY, (public, secret, server))):
        raise ValueError(f"{path} is incomplete: use the file that anel key new created for this client")
    ids = [one.strip() for one in metadata.get("ids", f"{path.stem}, {path.stem}/*").split(",")]
    return Key(public, secret, server, next((one for one in ids if one.endswith("*")), ids[0]))
