"""Warns once per outage when a client or reader cannot reach any node.

Both retry forever, so a wrong address would otherwise look like a slow or idle ring.
"""

from __future__ import annotations

from math import inf
from time import monotonic
from typing import Callable

WARN_AFTER = 5.0  # seconds


class OutageWarning:
    def __init__(self) -> None:
        self._since = inf
        self._has_warned = False

    def update(self, why: str, warn: Callable[[str], None]) -> None:
        """`why` is the current error, or an empty string if there is none."""
        if not why:
            self._since, self._has_warned = inf, False
            return
        self._since = min(self._since, monotonic())
        if monotonic() >= self._since + WARN_AFTER and not self._has_warned:
            self._has_warned = True
            warn(f"{why}; still trying")
