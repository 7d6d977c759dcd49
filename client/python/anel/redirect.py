"""Whether a client goes to the node that its acks name as the holder, and by which address (docs/internals/decisions/0041).

Pure: no socket, clock, thread or randomness. The C++ library has the same rule. No promise depends on it.
"""

from __future__ import annotations

from math import inf
from typing import Sequence

from .options import Address

SAME_HOLDER_ACKS_MIN = 8  # a client redirects after this many acks have named the same holder
BACKOFF_MIN, BACKOFF_MAX = 0.2, 60.0  # seconds between redirects; the delay doubles within this range


class HolderRedirect:
    """For example, a client at node 2 gets eight acks that name node 0, so node 0 becomes its `target`. Before its next
    message, the client calls `begin_move` and connects there. It then calls `arrived`, or `abort_move` if that fails.
    """

    def __init__(self, named: Sequence[Address]) -> None:
        """`named` contains the addresses that the user configured."""
        self.target: Address | None = None  # the node to redirect to once nothing is in flight
        self._named = named
        self._living: dict[str, Address] = {}
        self._unreachable: set[Address] = set()  # failed redirect targets since `_living` last changed
        self._holder = ""  # the holder in the most recent hint
        self._hints = 0  # the number of acks that have recommended this holder
        self._came_from: Address | None = None
        self._backoff = 0.0  # the delay that followed the last redirect
        self._backs_off_until = -inf

    def set_living_nodes(self, living: dict[str, Address]) -> None:
        """Sets the possible redirect targets, keyed by the address strings that appear in acks."""
        if living != self._living:
            self._living, self._unreachable, self.target = living, set(), None

    def start_over(self) -> None:
        """Forgets the acks counted so far."""
        self._hints, self.target = 0, None

    def acked(self, holder: str, present: Address, now: float) -> None:
        """Records the holder hint, which may be empty, in an ack from the node at `present`."""
        if not holder:
            return
        if holder != self._holder:
            self._holder, self._hints, self.target = holder, 0, None
        self._hints += 1
        if self._hints >= SAME_HOLDER_ACKS_MIN and now >= self._backs_off_until:
            address = self._address_of(holder)
            self.target = None if address == present or address in self._unreachable else address

    def begin_move(self, present: Address, now: float) -> None:
        """Records the start of a redirect to the target."""
        self._came_from = present
        self._backoff = BACKOFF_MIN if now > self._backs_off_until + BACKOFF_MAX else min(2 * self._backoff, BACKOFF_MAX)
        self._backs_off_until = now + self._backoff

    def arrived(self) -> None:
        self._came_from = None

    def abort_move(self, failed: Address) -> Address | None:
        """Records a failed connection. If it was a redirect, returns the node to go back to."""
        back, self._came_from = self._came_from, None
        if back is not None:
            self._unreachable.add(failed)
        return back

    def _address_of(self, holder: str) -> Address | None:
        """Maps the holder's advertised address to a configured one, which may use a host name or a published port.

        We match by port if it is unique. For example, 172.18.0.5:5002 maps to host:5002.
        """
        address = self._living.get(holder)
        if address is None:
            return None
        named = [node for node in self._named if node.port == address.port]
        is_unique = sum(node.port == address.port for node in self._living.values()) == 1
        return named[0] if is_unique and len(named) == 1 else address
