"""Which ledger a client belongs to, and how far it knows that one (docs/DESIGN.md, S7).

Pure: no socket, clock, thread or randomness.
"""

from __future__ import annotations

from typing import Callable, Sequence

from . import wire
from .dialer import Dialer
from .options import Address


class History:
    def __init__(self, dialer: Dialer, learn_nodes: Callable[[Sequence[str]], None], known: wire.ClientCursor,
                 former_ledgers: frozenset[int]) -> None:
        """learn_nodes: receives the living nodes of this client's ring, and of no other."""
        self.known = known  # after the last message that was acked
        self._dialer = dialer
        self._named = list(dialer.nodes)
        self._learn_nodes = learn_nodes
        self._ledger = known.ledger  # the ledger of the last node of this ring; 0 until a node has reported it
        self._living: Sequence[str] = ()  # the nodes that the last node of this ring has reported
        self.former_ledgers = former_ledgers  # it has left these for another one, and never goes back
        # The time and `failed_turns` when a node first lacked `known`.
        self._suspected_loss: tuple[float, int] | None = None
        self._lacking: set[Address] = set()  # the nodes that have said that they lack it, or are of another ring

    def why_foreign(self, ring: wire.Nodes) -> str:
        """Takes what the present node says of its ring. @return why the client's messages must not go there, if so.

        For example, a node of ours has stopped, and a stranger has taken its port. Or the client reaches its node
        through a tunnel, and that node calls itself 127.0.0.1:5000, which on the client's machine is a ring of its own.
        """
        if not self.known.ledger:
            self.known = wire.ClientCursor(ring.ledger)
        is_former = ring.ledger in self.former_ledgers
        if self.known.is_related(ring.ledger) and not is_former:
            self._ledger, self._living = ring.ledger, ring.nodes
            # An adopted copy beside the true ring must not make the client forget the nodes of that ring.
            if self._ledger == self.known.ledger:
                self._learn_nodes(self._living)
            return ""
        what = "runs on a folder from before a restore" if is_former else "is a node of another ring"
        return f"{self._dialer.node} {what}: it has ledger {ring.ledger:016x}, and this client {self.known.ledger:016x}"

    def acked(self, ack: wire.Ack) -> None:
        self.known = wire.ClientCursor(self._ledger, ack.sequence, ack.hash)

    def switch_ledger(self) -> None:
        """Makes the ledger of the present node the client's own, if `anel repair --adopt` has begun it."""
        if self._ledger != self.known.ledger:
            self.former_ledgers |= {self.known.ledger}
            self.known = self.known._replace(ledger=self._ledger)
            self._learn_nodes(self._living)

    def record_lacking(self) -> None:
        """The client cannot continue at the present node, however long it waits."""
        self._lacking.add(self._dialer.node)

    def forget_suspected_loss(self) -> None:
        """A node has the cursor, or may have it. So the earlier answers of other nodes no longer count."""
        self._suspected_loss = None
        self._lacking.clear()

    def is_lost(self, now: float, loss_timeout: float) -> bool:
        """The present node lacks acked messages. It may be an old copy beside the true ring, so all are asked first.

        Silence is no answer: the true ring may be restarting. But a machine may also be dead for good, so the client
        waits for a named node only up to the loss timeout.
        """
        dialer = self._dialer
        since, at = self._suspected_loss = self._suspected_loss or (now, dialer.failed_turns)
        self.record_lacking()
        all_tried = dialer.failed_turns + 1 >= at + len(dialer.nodes)
        return all_tried and (self._lacking.issuperset(self._named) or now >= since + loss_timeout)

    def accept_loss(self, first: int | None) -> None:
        """first: the ledger sequence from which on all is gone, if the node knows it."""
        self.switch_ledger()
        # Later hellos still carry a cursor, without a hash, because an even older backup may be restored next.
        self.known = wire.ClientCursor(self._ledger, first - 1 if first else 0)
        self.forget_suspected_loss()
