"""Tracks a client's ledger and cursor, to detect other rings and lost messages (docs/internals/design.md, S7).

This module performs no I/O.
"""

from __future__ import annotations

from typing import Callable, Sequence

from . import wire
from .dialer import Dialer
from .options import Address


class History:
    def __init__(self, dialer: Dialer, learn_nodes: Callable[[Sequence[str]], None], known: wire.ClientCursor,
                 former_ledgers: frozenset[int]) -> None:
        """`learn_nodes` is called with the live nodes, but only if they belong to this client's ring."""
        self.known = known  # the position after the last acked message
        self._dialer = dialer
        self._named = list(dialer.nodes)
        self._learn_nodes = learn_nodes
        self.ledger = known.ledger  # the ledger id last reported by a node of our ring, or 0
        self._living: Sequence[str] = ()  # the live nodes last reported by a node of our ring
        self.former_ledgers = former_ledgers  # superseded ledgers, which the client must never use again
        # The time and the dialer's `failed_turns` when a node first reported that `known` is missing.
        self._suspected_loss: tuple[float, int] | None = None
        self._lacking: set[Address] = set()  # nodes that do not have `known` or that belong to another ring

    def why_foreign(self, ring: wire.Nodes) -> str:
        """Checks that the current node belongs to our ring. Returns an error message, or an empty string if it does.

        Another ring may have taken over the port of a stopped node. Or a node behind a tunnel may advertise
        127.0.0.1:5001, where the client's machine runs a different ring.
        """
        if not self.known.ledger:
            self.known = wire.ClientCursor(ring.ledger)
        is_former = ring.ledger in self.former_ledgers
        if self.known.is_related(ring.ledger) and not is_former:
            self.ledger, self._living = ring.ledger, ring.nodes
            # An adopted backup that runs alongside the original ring must not replace our list of that ring's nodes.
            if self.ledger == self.known.ledger:
                self._learn_nodes(self._living)
            return ""
        what = "still uses the data folder from before a restore" if is_former else "belongs to another ring"
        return (f"{self._dialer.node} {what}: it has ledger {ring.ledger:016x}, "
                f"but this client expects {self.known.ledger:016x}")

    def acked(self, ack: wire.Ack | wire.KeyedAck) -> None:
        if ack.sequence >= self.known.sequence:  # the ack of a repeat names an older message
            self.known = wire.ClientCursor(self.ledger, ack.sequence, ack.hash)

    def switch_ledger(self) -> None:
        """Switches to the current node's ledger if `anel repair --adopt` has given it a new id."""
        if self.ledger != self.known.ledger:
            self.former_ledgers |= {self.known.ledger}
            self.known = self.known._replace(ledger=self.ledger)
            self._learn_nodes(self._living)

    def record_lacking(self) -> None:
        """Records that the current node will never be able to serve this client."""
        self._lacking.add(self._dialer.node)

    def forget_suspected_loss(self) -> None:
        """Discards earlier reports of data loss, because a node may have our cursor after all."""
        self._suspected_loss = None
        self._lacking.clear()

    def is_lost(self, now: float, loss_timeout: float) -> bool:
        """Records that the current node is missing acked messages, and returns whether the loss is confirmed.

        The node may be running on an old backup while the real ring still exists, so we try every other node first. An
        unreachable node may be either restarting or permanently gone, so we wait for configured nodes until the loss
        timeout.
        """
        dialer = self._dialer
        since, at = self._suspected_loss = self._suspected_loss or (now, dialer.failed_turns)
        self.record_lacking()
        all_tried = dialer.failed_turns + 1 >= at + len(dialer.nodes)
        return all_tried and (self._lacking.issuperset(self._named) or now >= since + loss_timeout)

    def accept_loss(self, first: int | None) -> None:
        """Moves the cursor back to before `first`, the first lost sequence, or to the start if that is unknown."""
        self.switch_ledger()
        # Later hellos still carry a cursor, without a hash, because an even older backup may be restored next.
        self.known = wire.ClientCursor(self.ledger, first - 1 if first else 0)
        self.forget_suspected_loss()
