"""Diagnoses a failed handshake by checking whether the node requires keys.

libzmq does not report a node's security mechanism. Whichever side first sees a mismatch closes the connection. That is
usually the node, before it has sent its own mechanism. However, the node does send it if the peer waits for it.
"""

from __future__ import annotations

import socket
from time import monotonic

_HEAD = bytes.fromhex("ff00000000000000017f03")  # signature and major version
_SIZE = 64


class GreetingProbe:
    """Reads the ZeroMQ greeting (RFC 23) on a new connection, without ever blocking."""

    def __init__(self, endpoint: str, timeout: float) -> None:
        """`endpoint` must be numeric. Raises OSError if the process has no descriptor left."""
        host, _, port = endpoint.removeprefix("tcp://").rpartition(":")
        self.socket = socket.socket(socket.AF_INET6 if "[" in host else socket.AF_INET)  # readable when `poll` is due
        self.socket.setblocking(False)
        self.socket.connect_ex((host.strip("[]"), int(port)))
        self._deadline = monotonic() + timeout
        self._greeting = b""

    def poll(self) -> bool:
        """Returns True once the probe has finished, failed or timed out."""
        try:
            while len(self._greeting) < _SIZE and (more := self.socket.recv(_SIZE)):
                if not self._greeting:
                    self.socket.send(_HEAD)  # the node sends its signature unasked, and the rest in response
                self._greeting += more
        except OSError as error:
            return not isinstance(error, BlockingIOError) or monotonic() >= self._deadline
        return True

    @property
    def uses_curve(self) -> bool | None:
        """None if no valid greeting was received."""
        is_valid = len(self._greeting) >= _SIZE and self._greeting[0] == _HEAD[0]
        return self._greeting[12:17] == b"CURVE" if is_valid else None
