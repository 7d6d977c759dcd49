"""Decides which connections a client or reader opens, and when. This module performs no I/O.

As in the C++ library, the algorithm is modeled on Happy Eyeballs (RFC 8305). Nodes are tried in turn. A slow attempt
stays open while the next one starts, and the caller chooses the first link that responds. Times are in seconds.

A node that has accepted the TCP connection is overloaded or frozen, and another connection would only add to its load.
Its next turns therefore reuse that attempt. But if there is only one address, it may be a load balancer with healthy nodes
behind it, so it also gets a new connection after 1, 2, 4, 8, ... turns.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Callable, Iterable, Sequence

from .events import CloseLink, OpenLink
from .options import Address, Timing

LINKS_MAX = 8  # there is also never more than one link per node, plus one
ANSWER_TIMEOUTS_PER_REDIAL = 8  # how long an accepted attempt is reused
PAUSE_DOUBLINGS_MAX = 2
HANDSHAKE_MAX = 30.0  # the longest handshake that nodes allow
_MULTIPLIER, _MODULUS = 48271, 2**31 - 1  # std::minstd_rand, so that both libraries can run the same traces


@dataclass
class Attempt:
    node: Address
    opened_at: float
    turn: int  # the index that the node had in `nodes`
    failed_turns: int  # the dialer's count when this attempt started
    timeout_text: str = "the connection timed out"  # the error to report if the attempt times out
    is_accepted: bool = False  # its TCP connection is established


class Dialer:
    def __init__(self, nodes: Sequence[Address], first: int, timing: Timing, seed: int,
                 act: Callable[[OpenLink | CloseLink], None]) -> None:
        """Starts with the node at index `first`. `seed` controls the jitter, and `act` is called for each action."""
        self.nodes = list(nodes)  # in the order in which they are tried; may contain duplicates
        self.attempts: dict[int, Attempt] = {}  # all open links by number, oldest first
        self.link = 0  # the chosen link, or 0
        self.failed_turns = 0  # consecutive attempts that made no progress
        self.due = 0.0  # when `dial` will open the next link
        self.try_next: Address | None = None  # if set, this node is tried next regardless of the order
        self.links_max = LINKS_MAX  # at least 2
        self._turn = first % len(nodes)
        self._current = 0  # the current attempt, or 0 between attempts
        self._last_opened = 0
        self._timing = timing
        self._random = seed % _MODULUS or 1
        self._act = act

    @property
    def node(self) -> Address:
        """The node that is being tried or has been chosen."""
        return self.nodes[self._turn]

    def overdue(self, now: float) -> Attempt | None:
        """The attempt that would lose its turn if `dial` were called now."""
        return self.attempts.get(self._current) if now >= self.due else None

    def dial(self, now: float) -> None:
        """Opens a link to the next node when it is due. Keep calling this until there is a responsive link."""
        if now < self.due:
            return
        if self._current:
            self._end_turn()
        self._current = self._link_for_turn(now)
        attempt = self.attempts[self._current]
        attempt.turn, attempt.failed_turns = self._turn, self.failed_turns
        self.due = now + self._length_of_turn()

    def choose(self, link: int) -> None:
        """Selects this link, and closes the previously chosen link and all newer attempts.

        Older attempts stay open, so that a distant node still has a chance if this one rejects the client.
        """
        self._close(one for one in self.attempts if one > link or one == self.link != link)
        attempt = self.attempts[link]
        self.link = self._current = link
        self._turn, self.failed_turns, self.due = attempt.turn, attempt.failed_turns, 0.0
        self.turn_to(attempt.node)

    def close_others(self) -> None:
        """Closes the remaining attempts once the chosen node has accepted the client."""
        self._close(one for one in self.attempts if one != self.link)

    def close_all(self) -> None:
        """Closes all links. The next `dial` connects to `node` immediately."""
        self._close(self.attempts)
        self._current, self.due = 0, 0.0

    def failed(self, link: int, now: float) -> None:
        """Closes a failed link. The next node is tried immediately on the first pass, and with backoff after that."""
        self._close([link])
        if link == self._current:
            self._end_turn()
            laps = self.failed_turns // len(self.nodes)
            self.due = now + (self._timing.retry_pause * 2 ** min(laps - 1, PAUSE_DOUBLINGS_MAX) if laps else 0)

    def reset_backoff(self) -> None:
        """Resets the backoff after the client has made progress."""
        self.failed_turns = 0
        for attempt in self.attempts.values():
            attempt.failed_turns = 0

    def set_nodes(self, nodes: Sequence[Address]) -> None:
        """Replaces the list of nodes, but always keeps the current node."""
        present, self.nodes = self.node, list(nodes)
        self.turn_to(present)

    def turn_to(self, node: Address) -> None:
        """Makes `node` the current node, adding it to the list if necessary."""
        if node not in self.nodes:
            self.nodes.append(node)
        if self._turn >= len(self.nodes) or self.node != node:  # otherwise keep the position in the list
            self._turn = self.nodes.index(node)

    def _link_for_turn(self, now: float) -> int:
        distinct = len(set(self.nodes))
        may_reuse = distinct > 1 or bin(self.failed_turns).count("1") != 1
        for link, attempt in self.attempts.items():
            is_recent = now < attempt.opened_at + ANSWER_TIMEOUTS_PER_REDIAL * self._timing.answer_timeout
            if may_reuse and attempt.node == self.node and link != self.link and attempt.is_accepted and is_recent:
                return link
        while len(self.attempts) >= min(distinct + 1, self.links_max):
            self._make_room(now)
        self._last_opened += 1
        self.attempts[self._last_opened] = Attempt(self.node, now, 0, 0)
        self._act(OpenLink(self._last_opened, self.node))
        return self._last_opened

    def _make_room(self, now: float) -> None:
        """Closes the least promising attempt, and among equals the newest, so that the oldest has time to complete."""
        def rank(link: int) -> tuple[int, ...]:
            one = self.attempts[link]
            has_expired = now >= one.opened_at + HANDSHAKE_MAX
            to_its_node = sum(other.node == one.node for other in self.attempts.values())
            return link != self.link, has_expired, one.node == self.node, not one.is_accepted, to_its_node, link
        self._close([max(self.attempts, key=rank)])

    def _end_turn(self) -> None:
        self._current = 0
        self.failed_turns += 1
        self._turn = (self._turn + 1) % len(self.nodes)
        if self.try_next is not None:
            self.turn_to(self.try_next)
            self.try_next = None

    def _length_of_turn(self) -> float:
        """Returns the delay before the next attempt. We cannot rely on TCP's retries, which back off to minutes."""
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
