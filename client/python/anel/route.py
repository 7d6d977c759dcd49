"""The nodes that a client knows, and which of them has its turn. Pure: no socket, clock, thread or randomness."""

from __future__ import annotations

from contextlib import suppress
from typing import Iterator, Sequence

from .following import Following
from .options import Address, Options, parse_address


def _readable(nodes: Sequence[str]) -> Iterator[tuple[str, Address]]:
    for node in nodes:
        with suppress(ValueError):
            yield node, parse_address(node)


class Route:
    def __init__(self, named: Sequence[Address], options: Options) -> None:
        """named: the addresses that the user gave."""
        self.named = list(named)
        self.nodes = list(named)  # named and learned nodes, in the order in which they are tried
        self.following = Following(self.named)
        self.failures_in_row = 0  # links in a row without an ack, or a welcome with nothing left to do
        self._place = options.first_node % len(named)  # in `nodes`
        self._stays = options.stay

    @property
    def node(self) -> Address:
        return self.nodes[self._place]

    def learn(self, living: Sequence[str]) -> None:
        """Adds the nodes that a node reports, so that a client with one address survives the loss of that node.

        Learned nodes may be unreachable, so a named node gets another turn between any two of them. With node a named,
        and b, c and d learned, the order is a, b, a, c, a, d.
        """
        present, nodes = self.node, list(self.named)
        addresses = dict(_readable(living))
        self.following.nodes_are({} if self._stays else addresses)
        learned = [node for node in addresses.values() if node not in self.named]
        for count, node in enumerate(learned):
            nodes += [self.named[(count - 1) % len(self.named)], node] if count else [node]
        if present not in nodes:
            nodes.append(present)
        is_in_place = self._place < len(nodes) and nodes[self._place] == present
        self.nodes, self._place = nodes, self._place if is_in_place else nodes.index(present)

    def fail_over(self) -> int:
        """Takes the next node. A client that could not follow the holder returns to the node that it came from.

        @return how often all nodes have failed.
        """
        back = self.following.way_back(self.node)
        self._place = self.nodes.index(back) if back in self.nodes else (self._place + 1) % len(self.nodes)
        self.failures_in_row += 1
        return self.failures_in_row // len(self.nodes)

    def follow_holder(self, now: float) -> bool:
        """Takes the holder, if a move is due. @return whether it did."""
        target = self.following.target
        if target is None or target not in self.nodes:
            return False
        self.following.leaves(self.node, now)
        self._place = self.nodes.index(target)
        return True
