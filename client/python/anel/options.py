"""Client options and argument validation."""

from __future__ import annotations

import os
import re
from dataclasses import dataclass, fields
from typing import Iterable, NamedTuple

from .key import KeyFile
from .wire import BATCH_MESSAGES_MAX, CLIENT_ID_BYTES_MAX, Limits

NODES_MAX = 64
PROBES_PER_ANSWER_TIMEOUT = 16
# Longer times would overflow the timers of Python and ZeroMQ.
ANSWER_TIMEOUT_MAX = 86_400
TIMEOUT_MAX = 10 * 365 * 86_400


@dataclass(frozen=True)
class Timing:
    """The client's timeouts, in seconds. See docs/reference/limits.md."""

    answer_timeout: float = 2.0

    @property
    def connect_timeout(self) -> float:
        """If a new connection gets no reply within this time, the client also tries the next node."""
        return self.answer_timeout / 4

    @property
    def retry_pause(self) -> float:
        """The initial delay between attempts once every node has failed. Backoff increases it up to fourfold."""
        return self.answer_timeout / 20

    @property
    def progress_timeout(self) -> float:
        """The client fails over if a node acks nothing for this long, even if it answers probes or replies `busy`."""
        return self.answer_timeout * 4

    @property
    def loss_timeout(self) -> float:
        """How long to wait for unreachable configured nodes before reporting that acked messages are lost."""
        return self.answer_timeout * 5

    @property
    def probe_after(self) -> float:
        """How long to wait for a reply before sending a probe, which detects a frozen node."""
        return self.answer_timeout / PROBES_PER_ANSWER_TIMEOUT

    @property
    def probe_timeout(self) -> float:
        return 2 * self.probe_after


@dataclass(frozen=True)
class Options:
    """Size limits in bytes or messages, and the timeout in seconds. Raises ValueError for invalid values."""

    first_node: int = 0  # the index of the node to try first
    batch_messages: int = 4096  # a call into ZeroMQ costs as much as packing hundreds of messages
    batch_bytes: int = 256 * 1024  # a larger message goes in a batch of its own
    message_bytes: int = Limits().max_message_bytes
    window_messages: int = 64 * 1024  # maximum number of messages that are queued or in flight
    window_bytes: int = Limits().window_bytes
    answer_timeout: float = 2.0
    stay: bool = False  # if true, never redirect to the token holder
    ephemeral: bool = False  # no later process will resume the session; implied by a generated client id

    def __post_init__(self) -> None:
        for field in fields(self):
            least = 0 if field.name == "first_node" else 1
            value = getattr(self, field.name)
            if field.name == "answer_timeout":
                if not value > 0:
                    raise ValueError(f"answer_timeout is {value} s; it must be above 0")
            elif isinstance(field.default, bool):
                if not isinstance(value, bool):
                    raise ValueError(f"{field.name} is {value!r}; it must be True or False")
            elif not isinstance(value, int) or value < least:
                raise ValueError(f"{field.name} is {value!r}; it must be an integer of {least} or more")
        if self.batch_messages > BATCH_MESSAGES_MAX:
            raise ValueError(f"batch_messages is {self.batch_messages}; it must be 1 to {BATCH_MESSAGES_MAX}")

    @property
    def timing(self) -> Timing:
        return Timing(min(self.answer_timeout, ANSWER_TIMEOUT_MAX))


class Address(NamedTuple):
    """A host and a port. IPv6 addresses are stored without brackets."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


def _port(text: str) -> int | None:
    if not (text.isascii() and text.isdigit()):
        return None
    return int(text) if 1 <= int(text) <= 65535 else None


def parse_address(text: str) -> Address:
    host, _, digits = text.rpartition(":")
    if len(host) > 2 and host[0] == "[" and host[-1] == "]":
        host = host[1:-1]
    port = _port(digits)
    if port is None or not host or any(one in host for one in " \t\r\n/;\"'"):
        raise ValueError(f"'{text}' is not host:port with a port from 1 to 65535")
    return Address(host, port)


def parse_nodes(nodes: str | Iterable[str]) -> list[Address]:
    """Parses a list or a string of addresses with commas or blank space between them, expanding port ranges such as "host:5001..5005"."""
    addresses: list[Address] = []
    for one in re.findall(r"[^, \t\r\n]+", nodes if isinstance(nodes, str) else ",".join(nodes)):
        begin, dots, end = one.removeprefix("tcp://").partition("..")
        first = parse_address(begin)
        last = _port(end) if dots else first.port
        if last is None or not first.port <= last < first.port + NODES_MAX:
            raise ValueError(f"'{one}' is not a range of ports such as 127.0.0.1:5001..5005")
        addresses += [Address(first.host, port) for port in range(first.port, last + 1)]
    if not addresses:
        raise ValueError("no nodes were specified; provide at least one host:port, separated by commas")
    return addresses


def nodes_and_key(
    nodes: str | Iterable[str] | None, key_file: KeyFile | None
) -> tuple[str | Iterable[str], KeyFile | None]:
    """Defaults to ANEL_NODES and ANEL_KEY. Explicit nodes do not use ANEL_KEY, since they may be in another ring."""
    if nodes is not None:
        return nodes, key_file
    if not os.environ.get("ANEL_NODES"):
        raise ValueError("no nodes were given, and ANEL_NODES is not set")
    return os.environ["ANEL_NODES"], (os.environ.get("ANEL_KEY") or None) if key_file is None else key_file


def checked_timeout(timeout: float | None) -> float | None:
    """Normalizes a timeout to a non-negative number of seconds, or to None for no limit (including `math.inf`).

    Call this before changing any state. It raises ValueError for NaN, and TypeError for a non-numeric value.
    """
    if timeout != timeout:
        raise ValueError("timeout is NaN; it must be a number of seconds, or None")
    return None if timeout is None or timeout > TIMEOUT_MAX else float(max(timeout, 0))


def check_process(process: int) -> None:
    """Raises RuntimeError in a forked child, which does not inherit the object's threads."""
    if os.getpid() != process:
        raise RuntimeError(f"this object was created in process {process} before a fork; create a new one here "
                           "(with uWSGI, set lazy-apps; with gunicorn, omit --preload)")


def check_client_id(client_id: str) -> None:
    size = len(client_id.encode())
    if not 1 <= size <= CLIENT_ID_BYTES_MAX:
        raise ValueError(f"the client id has {size} bytes; it must have 1 to {CLIENT_ID_BYTES_MAX}")
    if client_id.startswith("anon:"):
        raise ValueError(f"client id '{client_id}': ids that begin with 'anon:' are reserved for the nodes")
