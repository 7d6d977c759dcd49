"""Fetches and commits a named reader's cursor (docs/guides/retention.md). This module performs no I/O."""

from __future__ import annotations

import logging
import re
import secrets
import time
from typing import Any

from .options import Address
from .outcome import Unreadable
from .tailer import VERSION, Asker, Cursor

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,39}")


class Name(Asker):
    """First fetches the committed cursor of the name. After that, each request commits `done`, and the first takes
    the name over."""

    def __init__(self, feeds: list[Address], name: str, *, follows: bool) -> None:
        """`follows` means that the reader has its own position, to which the name moves, also backward.

        Raises ValueError if the name is invalid.
        """
        if not _NAME.fullmatch(name):
            raise ValueError(f"'{name}' is not a valid reader name; use 1 to 40 letters, digits, '.', "
                             "'_' and '-', beginning with a letter or a digit")
        super().__init__(feeds, self)
        self._dialer.links_max = 4  # these links are in addition to those for reading
        self.follows = follows
        self.has_fetched = False
        self.committed: Cursor | None = None  # the last known committed cursor; None if the name does not exist
        self.done: Cursor | None = None  # the position after the last processed message
        self.told: Cursor | None = None  # the last value of `done` that a node confirmed
        self.requests = 0  # how many were sent
        self.last_answered = 0  # the number of the last one that a node has answered
        self.takeover: Unreadable | None = None  # set once another reader has taken the name over
        self._generation = 0  # 0 until a node has named the name's own
        self._name = name
        self._committing: Cursor | None = None
        self._is_rewinding = False

    @property
    def has_news(self) -> bool:
        """Whether a request is outstanding, or the committed cursor must move to `done`."""
        is_behind = bool(self.done and self.committed and self.committed.sequence < self.done.sequence)
        return self._asked_at is not None or is_behind or self._must_rewind_to(self.done)

    def request(self) -> list[Any]:
        self._committing, self._is_rewinding = self.done, self._must_rewind_to(self.done)
        # A restored ledger may be older than the name.
        may_make = self.committed is None or bool(self.done and self.done.ledger != self.committed.ledger)
        self.requests += 1
        generation = [self._generation] if self._generation else []
        return [VERSION, "commit", self._name, str(self.done or ""), int(may_make), int(self._is_rewinding), *generation]

    def take(self, answer: Any) -> bool:
        match answer:
            case [1, "committed", str(committed), int(is_replica), *more]:
                found = Cursor.parse(committed) if committed else None
                if is_replica and len(self._dialer.nodes) > 1:
                    # With a replicated ledger, register the name with the first feed only. Otherwise, it would block
                    # retention forever on every machine that the reader had used.
                    self.disconnect()
                    self._dialer.turn_to(self._dialer.nodes[0])
                    self._dialer.set_nodes([self.address])
                else:
                    self._check_owner(found, more[0] if more and isinstance(more[0], int) else None)
                    self._take_committed(found)
                    self.last_answered = self.requests
                return True
        raise ValueError("the response does not match the request")

    def refused(self, error: Unreadable) -> None:
        if error.code == "other_history" and self.follows and not self.has_fetched:
            self.has_fetched = True  # the name is past the end of the ledger, but it is about to move anyway
        else:
            raise error

    def _check_owner(self, found: Cursor | None, generation: int | None) -> None:
        """A node of 3.0 has no generations, but still shows if the name is ahead."""
        before, done = self.committed, self._committing
        is_ahead = not self.follows and self.told and found and before and done and found.ledger == before.ledger and (
            found.sequence > max(before.sequence, done.sequence))
        if is_ahead or 0 < self._generation < (generation or 0):
            last = self.told or before
            self.takeover = Unreadable(
                "name_refused", f"another reader has taken over the name {self._name}, so a restart of either one may skip "
                f"messages. Give each reader its own name; this one has committed up to sequence {last.sequence if last else 0}")
            raise self.takeover
        if not self._generation and generation is not None:
            # Of two readers that have seen the same generation, the later one gets the higher one, if their clocks agree.
            self._generation = max(generation, time.time_ns() // 1000) + 1 + secrets.randbelow(1000)

    def _take_committed(self, found: Cursor | None) -> None:
        before, self.committed, self.has_fetched = self.committed, found, True
        if self._is_rewinding and before and found and found.sequence < before.sequence:
            _warn(f"moved the reader {self._name} back from sequence {before.sequence + 1} to {found.sequence + 1}")
        # The answer may show that the name is ahead, for example after a late commit of the previous process.
        if self._is_rewinding or not self._must_rewind_to(self._committing):
            self.told = self._committing

    def _must_rewind_to(self, done: Cursor | None) -> bool:
        return bool(self.follows and done and self.committed and self.committed.sequence > done.sequence)


def _warn(text: str) -> None:
    logging.getLogger("anel").warning("anel: %s", text)
