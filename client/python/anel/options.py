"""The options of a client, and the checks that need no node."""

from __future__ import annotations

import os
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
    """All times, in seconds. docs/reference/limits.md explains them in one table."""

    answer_timeout: float = 2.0

    @property
    def connect_timeout(self) -> float:
        """If a new connection has brought no answer within this time, the client tries the next node as well."""
        return self.answer_timeout / 4

    @property
    def retry_pause(self) -> float:
        """The pause before each attempt, once every node has failed. It grows to four times this."""
        return self.answer_timeout / 20

    @property
    def progress_timeout(self) -> float:
        """The client leaves a node that answers probes, or says `busy`, but acks nothing for this long."""
        return self.answer_timeout * 4

    @property
    def loss_timeout(self) -> float:
        """If one node lacks messages that were acked, a named one that is silent gets this long to say otherwise."""
        return self.answer_timeout * 5

    @property
    def probe_after(self) -> float:
        """A node that owes an answer and is silent for this long gets a probe. That detects a frozen node."""
        return self.answer_timeout / PROBES_PER_ANSWER_TIMEOUT

    @property
    def probe_timeout(self) -> float:
        return 2 * self.probe_after


@dataclass(frozen=True)
class Options:
    """Sizes and times. The defaults are right for most programs."""

    first_node: int = 0  # the index of the node to try first
    batch_messages: int = 4096  # a call into ZeroMQ costs as much as packing hundreds of messages
    batch_bytes: int = 256 * 1024  # a larger message goes in a batch of its own
    message_bytes: int = Limits().max_message_bytes
    window_messages: int = 64 * 1024  # messages without an outcome, sent or not
    window_bytes: int = Limits().window_bytes
    answer_timeout: float = 2.0
    stay: bool = False  # it does not go to the node that holds the token under lasting load

    def __post_init__(self) -> None:
        for field in fields(self):
            least = 0 if field.name == "first_node" else 1
            value = getattr(self, field.name)
            if field.name == "answer_timeout":
                if not value > 0:
                    raise ValueError(f"answer_timeout is {value} s; it must be above 0")
            elif field.name == "stay":
                if not isinstance(value, bool):
                    raise ValueError(f"stay is {value!r}; it must be True or False")
            elif not isinstance(value, int) or value < least:
                raise ValueError(f"{field.name} is {value!r}; it must be an integer of {least} or more")
        if self.batch_messages > BATCH_MESSAGES_MAX:
            raise ValueError(f"batch_messages is {self.batch_messages}; it must be 1 to {BATCH_MESSAGES_MAX}")

    @property
    def timing(self) -> Timing:
        return Timing(min(self.answer_timeout, ANSWER_TIMEOUT_MAX))


class Address(NamedTuple):
    """A host and a port. A v6 host has no brackets here."""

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
    if port is None or not host or any(one in host for one in " \t/"):
        raise ValueError(f"'{text}' is not host:port with a port from 1 to 65535")
    return Address(host, port)


def parse_nodes(nodes: str | Iterable[str]) -> list[Address]:
    """Reads a list, or a comma-separated string. "host:5000..5004" stands for five ports of one host."""
    addresses: list[Address] = []
    for one in nodes.split(",") if isinstance(nodes, str) else nodes:
        if not one:
            continue
        begin, dots, end = one.removeprefix("tcp://").partition("..")
        first = parse_address(begin)
        last = _port(end) if dots else first.port
        if last is None or not first.port <= last < first.port + NODES_MAX:
            raise ValueError(f"'{one}' is not a range of ports such as 127.0.0.1:5000..5004")
        addresses += [Address(first.host, port) for port in range(first.port, last + 1)]
    if not addresses:
        raise ValueError("no nodes were specified; give at least one host:port, separated by commas")
    return addresses


def nodes_and_key(nodes: str | Iterable[str] | None, key: KeyFile | None) -> tuple[str | Iterable[str], KeyFile | None]:
    """Without nodes, those of ANEL_NODES, and ANEL_KEY as the default key. Named nodes may be of another ring."""
    if nodes is not None:
        return nodes, key
    if not os.environ.get("ANEL_NODES"):
        raise ValueError("no nodes were given, and ANEL_NODES is not set")
    return os.environ["ANEL_NODES"], (os.environ.get("ANEL_KEY") or None) if key is None else key


def checked_timeout(timeout: float | None) -> float | None:
    """A caller's timeout as seconds that every wait accepts; None: no limit, which is also what `math.inf` means.

    Call it before anything is changed.   @raise ValueError: it is NaN.   @raise TypeError: it is no number.
    """
    if timeout != timeout:
        raise ValueError("timeout is NaN; it must be a number of seconds, or None")
    return None if timeout is None or timeout > TIMEOUT_MAX else float(max(timeout, 0))


def check_process(process: int) -> None:
    """@raise RuntimeError: this process was forked from the one that made the object, and has none of its threads."""
    if os.getpid() != process:
        raise RuntimeError(f"this object was made in process {process}, before a fork; make a new one in this process")


def check_client_id(client_id: str) -> None:
    size = len(client_id.encode())
    if not 1 <= size <= CLIENT_ID_BYTES_MAX:
        raise ValueError(f"the client id has {size} bytes; it must have 1 to {CLIENT_ID_BYTES_MAX}")
    if client_id.startswith("anon:"):
        raise ValueError(f"client id '{client_id}': ids that begin with 'anon:' belong to the nodes")
