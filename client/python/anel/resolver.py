"""Resolves each host name on a separate thread, because a lookup can take seconds."""

from __future__ import annotations

import ipaddress
import socket
import threading
from time import monotonic
from typing import Callable

from .options import Address

ANSWER_LASTS = 10.0  # seconds for which a late result remains usable by the next connection attempt


def look_up(host: str) -> str:
    """Resolves a host name to a numeric address, or raises LookupError. May block for several seconds."""
    try:
        found = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
    except (OSError, UnicodeError) as error:
        why = getattr(error, "strerror", None) or error
        raise LookupError(f"the name '{host}' cannot be resolved: {why}") from None
    # Prefer IPv4, because IPv6 is often only partly configured, especially in containers.
    return str(min(found, key=lambda one: one[0] != socket.AF_INET)[4][0])


class _Lookup(threading.Thread):
    def __init__(self, host: str, answered: Callable[[], None]) -> None:
        super().__init__(name="anel-resolver", daemon=True)
        self.host = host
        self.answered = answered
        self.answer: str | LookupError | None = None  # None while the lookup is running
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
    """Resolves the name for each connection, because a recreated container keeps its name but gets a new address.

    This class is not thread-safe. `answered` is called on another thread when a lookup completes.
    """

    def __init__(self, answered: Callable[[], None], answer_lasts: float = ANSWER_LASTS) -> None:
        self._answered = answered
        self._answer_lasts = answer_lasts
        self._lookups: dict[str, _Lookup] = {}

    def endpoint(self, address: Address) -> str | None:
        """Returns the endpoint, or None if the caller should retry after `answered`. Raises LookupError on failure."""
        try:
            return f"tcp://{Address(str(ipaddress.ip_address(address.host)), address.port)}"
        except ValueError:
            pass  # not a numeric address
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
