"""Decides which connections a client or a reader opens, and when. Pure: no socket, clock or thread.

The model is Happy Eyeballs (RFC 8305), as in the C++ library. The nodes take turns. An attempt that is slow loses its
turn but stays open, and the caller chooses the first link that answers. Times are seconds.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Callable, Iterable, Sequence

from .events import CloseLink, OpenLink
from .options import Address, Timing

LINKS_MAX = 8
PAUSE_DOUBLINGS_MAX = 2
HANDSHAKE_MAX = 30.0  # nodes allow no more
_MULTIPLIER, _MODULUS = 48271, 2**31 - 1  # std::minstd_rand, so that both libraries can run the same traces


@dataclass
class Attempt:
    node: Address
    opened_at: float
    turn: int  # the index that the node had in `nodes`
    failed_turns: int  # before this one
    timeout_text: str = "no connection in time"  # the error to report if it gets no further


class Dialer:
    def __init__(self, nodes: Sequence[Address], first: int, timing: Timing, seed: int,
                 act: Callable[[OpenLink | CloseLink], None]) -> None:
        """first: index of the node to try first.   seed: for the jitter.   act: receives the actions, in order."""
        self.nodes = list(nodes)  # in the order of their turns; a node may appear more than once
        self.attempts: dict[int, Attempt] = {}  # all open links by number, oldest first
        self.link = 0  # the chosen one; 0 if there is none
        self.failed_turns = 0  # how many turns in a row have ended without progress
        self.due = 0.0  # when `dial` will open the next link
        self.try_next: Address | None = None  # gets the next turn, out of order
        self._turn = first % len(nodes)
        self._current = 0  # the link whose turn it is; 0 between two turns
        self._last_opened = 0
        self._timing = timing
        self._random = seed % _MODULUS or 1
        self._act = act

    @property
    def node(self) -> Address:
        """The node whose turn it is. After `choose`, that is the node of the chosen link."""
        return self.nodes[self._turn]

    def overdue(self, now: float) -> Attempt | None:
        """The attempt that would lose its turn if `dial` were called now."""
        return self.attempts.get(self._current) if now >= self.due else None

    def dial(self, now: float) -> None:
        """Opens a link to the next node if that is due. Call it while no link is chosen, or that one is silent."""
        if now < self.due:
            return
        if self._current:
            self._end_turn()
        if len(self.attempts) == LINKS_MAX:
            # The oldest attempt is spared, so that one has the time that the slowest network needs.
            oldest, second, *_ = (link for link in self.attempts if link != self.link)
            self._close([second if now < self.attempts[oldest].opened_at + HANDSHAKE_MAX else oldest])
        self._current = self._last_opened = self._last_opened + 1
        self.attempts[self._current] = Attempt(self.node, now, self._turn, self.failed_turns)
        self.due = now + self._length_of_turn()
        self._act(OpenLink(self._current, self.node))

    def choose(self, link: int) -> None:
        """Makes this the link to use, and closes the previous one and all newer attempts.

        Older attempts continue, because this node may yet refuse the client, and then a distant one must get its chance.
        """
        self._close(one for one in self.attempts if one > link or one == self.link != link)
        attempt = self.attempts[link]
        self.link = self._current = link
        self._turn, self.failed_turns, self.due = attempt.turn, attempt.failed_turns, 0.0
        self.turn_to(attempt.node)

    def close_others(self) -> None:
        """The chosen node has accepted the client, so the other attempts are not needed."""
        self._close(one for one in self.attempts if one != self.link)

    def close_all(self) -> None:
        """The next `dial` opens a link to `node` at once."""
        self._close(self.attempts)
        self._current, self.due = 0, 0.0

    def failed(self, link: int, now: float) -> None:
        """Closes a link. The next node is tried at once in the first lap, and after a pause from then on."""
        self._close([link])
        if link == self._current:
            self._end_turn()
            laps = self.failed_turns // len(self.nodes)
            self.due = now + (self._timing.retry_pause * 2 ** min(laps - 1, PAUSE_DOUBLINGS_MAX) if laps else 0)

    def reset_backoff(self) -> None:
        """The client has made progress, so the next failure begins a first lap."""
        self.failed_turns = 0
        for attempt in self.attempts.values():
            attempt.failed_turns = 0

    def set_nodes(self, nodes: Sequence[Address]) -> None:
        """Replaces the list of nodes. The node whose turn it is stays in it."""
        present, self.nodes = self.node, list(nodes)
        self.turn_to(present)

    def turn_to(self, node: Address) -> None:
        """Makes it this node's turn, and adds it to the list if need be."""
        if node not in self.nodes:
            self.nodes.append(node)
        if self._turn >= len(self.nodes) or self.node != node:  # otherwise keep the position in the list
            self._turn = self.nodes.index(node)

    def _end_turn(self) -> None:
        self._current = 0
        self.failed_turns += 1
        self._turn = (self._turn + 1) % len(self.nodes)
        if self.try_next is not None:
            self.turn_to(self.try_next)
            self.try_next = None

    def _length_of_turn(self) -> float:
        """Fresh connections keep coming, because TCP's own retransmissions soon get minutes apart."""
        if self.failed_turns < len(self.nodes):
            return self._timing.connect_timeout
        self._random = self._random * _MULTIPLIER % _MODULUS
        return self._timing.answer_timeout / min(len(self.nodes), 2) * (750 + self._random % 501) / 1000

    def _close(self, links: Iterable[int]) -> None:
        for link in list(links):
            if link == self.link:
                self.link = 0
            del self.attempts[link]
            self._act(CloseLink(link))
