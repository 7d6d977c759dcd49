"""Looks up host names on threads of their own, because an answer may take seconds."""

from __future__ import annotations

import ipaddress
import socket
import threading
from time import monotonic
from typing import Callable

from .options import Address

ANSWER_LASTS = 10.0  # s; if an answer comes too late for its connection, the next one may still use it for this long


def look_up(host: str) -> str:
    """The numeric address of a host. May take seconds.   @raise LookupError: names the host, says why it has none."""
    try:
        found = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
    except (OSError, UnicodeError) as error:
        why = getattr(error, "strerror", None) or error
        raise LookupError(f"the name '{host}' cannot be resolved: {why}") from None
    # Prefer IPv4: containers and the name of this machine have it, and IPv6 often works only in part.
    return str(min(found, key=lambda one: one[0] != socket.AF_INET)[4][0])


class _Lookup(threading.Thread):
    def __init__(self, host: str, answered: Callable[[], None]) -> None:
        super().__init__(name="anel-resolver", daemon=True)
        self.host = host
        self.answered = answered
        self.answer: str | LookupError | None = None  # None: the look-up has not ended
        self.answered_at = 0.0

    def run(self) -> None:
        answer: str | LookupError
        try:
            answer = look_up(self.host)
        except LookupError as error:
            answer = error
        self.answered_at = monotonic()
        self.answer = answer
        self.answered()


class Resolver:
    """Looks the name up for each connection, because a recreated container keeps its name but gets a new address.

    It belongs to one thread. `answered` is called on another thread when an answer has arrived.
    """

    def __init__(self, answered: Callable[[], None], answer_lasts: float = ANSWER_LASTS) -> None:
        self._answered = answered
        self._answer_lasts = answer_lasts
        self._lookups: dict[str, _Lookup] = {}

    def endpoint(self, address: Address) -> str | None:
        """The endpoint of an address; None: ask again after `answered`.   @raise LookupError: as look_up does."""
        try:
            return f"tcp://{Address(str(ipaddress.ip_address(address.host)), address.port)}"
        except ValueError:
            pass  # a name
        lookup = self._lookups.pop(address.host, None)
        if lookup is None or lookup.answer is not None and monotonic() - lookup.answered_at > self._answer_lasts:
            lookup = _Lookup(address.host, self._answered)
            lookup.start()
        if lookup.answer is None:
            self._lookups[address.host] = lookup
            return None
        if isinstance(lookup.answer, LookupError):
            raise lookup.answer
        return f"tcp://{Address(lookup.answer, address.port)}"
