"""Whether a busy client goes to the node that its acks name as the holder, and by which address (docs/decisions/0041).

Pure: no socket, clock, thread or randomness. The C++ library has the same rule. No promise depends on it.
"""

from __future__ import annotations

from math import inf
from typing import Sequence

from .options import Address

BUSY_MIN = 0.1  # s; a client redirects when it has been busy for this long,
SAME_HOLDER_ACKS_MIN = 16  # and this many acks have named the same holder
IDLE_GAP_MAX = 0.01  # s; a client that has no message for longer than this is not busy
BACKOFF_MIN, BACKOFF_MAX = 0.2, 60.0  # s; the time between two moves doubles, from the first of these to the second


class HolderRedirect:
    """For example, a client at node 2 sends one message after the other, and each ack names node 0. After 100 ms node 0
    is its `target`. With its next message it calls `begin_move`, and has `arrived` when it is welcomed. If it is not, `abort_move`
    says where it came from.
    """

    def __init__(self, named: Sequence[Address]) -> None:
        """named: the addresses that the user gave."""
        self.target: Address | None = None  # where to go once nothing is in flight: a named or a living node
        self._named = named
        self._living: dict[str, Address] = {}
        self._unreachable: set[Address] = set()  # moves there have failed since `_living` last changed
        self._busy_since = inf
        self._paused_at = inf
        self._holder = ""  # the last one that was named
        self._hints = 0  # how many acks have named it
        self._came_from: Address | None = None
        self._backoff = 0.0  # after the last move
        self._backs_off_until = -inf

    def set_living_nodes(self, living: dict[str, Address]) -> None:
        """living: the nodes that acks may name, keyed by the text that an ack uses."""
        if living != self._living:
            self._living, self._unreachable, self.target = living, set(), None

    def start_over(self) -> None:
        """The load so far does not count any more."""
        self._busy_since, self._paused_at, self._hints, self.target = inf, inf, 0, None

    def on_busy(self, now: float) -> None:
        """The client has messages without an outcome."""
        if now - self._paused_at > IDLE_GAP_MAX:
            self.start_over()
        self._paused_at = inf
        self._busy_since = min(self._busy_since, now)

    def on_idle(self, now: float) -> None:
        """The client has the outcome of all its messages."""
        self._paused_at = min(self._paused_at, now)

    def acked(self, holder: str, present: Address, now: float) -> None:
        """An ack has come from the node at `present`. holder: as in the ack; empty: it names none."""
        if not holder:
            return
        if holder != self._holder:
            self._holder, self._hints, self.target = holder, 0, None
        self._hints += 1
        if self._hints >= SAME_HOLDER_ACKS_MIN and now >= max(self._busy_since + BUSY_MIN, self._backs_off_until):
            address = self._address_of(holder)
            self.target = None if address == present or address in self._unreachable else address

    def begin_move(self, present: Address, now: float) -> None:
        """The client goes to the target now."""
        self._came_from = present
        self._backoff = BACKOFF_MIN if now > self._backs_off_until + BACKOFF_MAX else min(2 * self._backoff, BACKOFF_MAX)
        self._backs_off_until = now + self._backoff

    def arrived(self) -> None:
        self._came_from = None

    def abort_move(self, failed: Address) -> Address | None:
        """The link to `failed` is given up. @return the node that the client has left for it; None: it was no move."""
        back, self._came_from = self._came_from, None
        if back is not None:
            self._unreachable.add(failed)
        return back

    def _address_of(self, holder: str) -> Address | None:
        """The user may know a node by a name, or by a port that is published on another host.

        If no other node has the holder's port, we match by port. For example, 172.18.0.5:5002 is host:5002.
        """
        address = self._living.get(holder)
        if address is None:
            return None
        named = [node for node in self._named if node.port == address.port]
        is_unique = sum(node.port == address.port for node in self._living.values()) == 1
        return named[0] if is_unique and len(named) == 1 else address
