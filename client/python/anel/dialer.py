"""The nodes that a client knows, and which of them has its turn. Pure: no socket, clock, thread or randomness."""

from __future__ import annotations

from contextlib import suppress
from typing import Iterator, Sequence

from .options import Address, Options, parse_address
from .redirect import HolderRedirect


def _readable(nodes: Sequence[str]) -> Iterator[tuple[str, Address]]:
    for node in nodes:
        with suppress(ValueError):
            yield node, parse_address(node)


class Route:
    def __init__(self, named: Sequence[Address], options: Options) -> None:
        """named: the addresses that the user gave."""
        self.named = list(named)
        self.nodes = list(named)  # named and learned nodes, in the order in which they are tried
        self.redirect = HolderRedirect(self.named)
        self.failures_in_row = 0  # links in a row without an ack, or a welcome with nothing left to do
        self._index = options.first_node % len(named)  # in `nodes`
        self._stays = options.stay

    @property
    def node(self) -> Address:
        return self.nodes[self._index]

    def learn(self, living: Sequence[str]) -> None:
        """Adds the nodes that a node reports, so that a client with one address survives the loss of that node.

        Learned nodes may be unreachable, so a named node gets another turn between any two of them. With node a named,
        and b, c and d learned, the order is a, b, a, c, a, d.
        """
        present, nodes = self.node, list(self.named)
        addresses = dict(_readable(living))
        self.redirect.set_living_nodes({} if self._stays else addresses)
        learned = [node for node in addresses.values() if node not in self.named]
        for count, node in enumerate(learned):
            nodes += [self.named[(count - 1) % len(self.named)], node] if count else [node]
        if present not in nodes:
            nodes.append(present)
        is_unmoved = self._index < len(nodes) and nodes[self._index] == present
        self.nodes, self._index = nodes, self._index if is_unmoved else nodes.index(present)

    def fail_over(self) -> int:
        """Takes the next node. A client that could not reach the holder returns to the node that it came from.

        @return how often all nodes have failed.
        """
        back = self.redirect.abort_move(self.node)
        self._index = self.nodes.index(back) if back in self.nodes else (self._index + 1) % len(self.nodes)
        self.failures_in_row += 1
        return self.failures_in_row // len(self.nodes)

    def redirect_to_holder(self, now: float) -> bool:
        """Moves to the holder, if a redirect is due. @return whether it did."""
        target = self.redirect.target
        if target is None or target not in self.nodes:
            return False
        self.redirect.begin_move(self.node, now)
        self._index = self.nodes.index(target)
        return True
