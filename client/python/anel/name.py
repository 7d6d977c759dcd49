"""Decides how a named reader fetches and commits its cursor (docs/guides/RETENTION.md). No socket, no clock."""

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
        """@raise ValueError: this is no name."""
        if not _NAME.fullmatch(name):
            raise ValueError(f"'{name}' is not a valid reader name; allowed: 1 to 40 letters, digits, '.', '_' and '-', "
                             "beginning with a letter or a digit")
        super().__init__(feeds, self)
        self.has_fetched = False
        self.committed: Cursor | None = None  # as the folder last reported it; None: it has no such name
        self.done: Cursor | None = None  # all up to here is handled
        self.told: Cursor | None = None  # the last `done` that was answered
        self._name = name
        self._committing: Cursor | None = None

    @property
    def has_news(self) -> bool:
        """Whether an answer is owed, or the committed cursor is before `done`."""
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
                    # On several machines the first feed stores the name. On every machine that the reader visits it
                    # would block retention for good.
                    self.disconnect()
                    self._dialer.turn_to(self._dialer.nodes[0])
                    self._dialer.set_nodes([self.address])
                else:
                    self.has_fetched, self.committed, self.told = True, found, self._committing
                return True
        raise ValueError("an answer of another kind")

    def refused(self, error: Unreadable) -> None:
        raise error
