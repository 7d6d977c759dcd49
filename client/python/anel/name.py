"""Fetches and commits a named reader's cursor (docs/guides/retention.md). This module performs no I/O."""

from __future__ import annotations

import re
from typing import Any

from .options import Address
from .outcome import Unreadable
from .tailer import VERSION, Asker, Cursor

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,39}")


class Name(Asker):
    """First fetches the committed cursor of the name. After that, each request commits `done`."""

    def __init__(self, feeds: list[Address], name: str) -> None:
        """Raises ValueError if the name is invalid."""
        if not _NAME.fullmatch(name):
            raise ValueError(f"'{name}' is not a valid reader name; use 1 to 40 letters, digits, '.', "
                             "'_' and '-', beginning with a letter or a digit")
        super().__init__(feeds, self)
        self._dialer.links_max = 4  # these links are in addition to those for reading
        self.has_fetched = False
        self.committed: Cursor | None = None  # the last known committed cursor; None if the name does not exist
        self.done: Cursor | None = None  # the position after the last processed message
        self.told: Cursor | None = None  # the last value of `done` that a node confirmed
        self._name = name
        self._committing: Cursor | None = None

    @property
    def has_news(self) -> bool:
        """Whether a request is outstanding, or `done` is ahead of the committed cursor."""
        is_behind = bool(self.done and self.committed and self.committed.sequence < self.done.sequence)
        return self._asked_at is not None or is_behind

    def request(self) -> list[Any]:
        self._committing = self.done
        return [VERSION, "commit", self._name, str(self.done or ""), int(self.committed is None)]

    def take(self, answer: Any) -> bool:
        match answer:
            case [1, "committed", str(committed), int(is_replica), *_]:
                found = Cursor.parse(committed) if committed else None
                if is_replica and len(self._dialer.nodes) > 1:
                    # With a replicated ledger, register the name with the first feed only. Otherwise, it would block
                    # retention forever on every machine that the reader had used.
                    self.disconnect()
                    self._dialer.turn_to(self._dialer.nodes[0])
                    self._dialer.set_nodes([self.address])
                else:
                    self.has_fetched, self.committed, self.told = True, found, self._committing
                return True
        raise ValueError("the response does not match the request")

    def refused(self, error: Unreadable) -> None:
        raise error
