"""Says once, after a while, that a client or a reader reaches nobody.

They never give up, so a wrong address would otherwise look like a ring that is slow, or has no messages.
"""

from __future__ import annotations

from math import inf
from time import monotonic
from typing import Callable

WARN_AFTER = 5.0  # s


class OutageWarning:
    def __init__(self) -> None:
        self._since = inf
        self._has_warned = False

    def update(self, why: str, warn: Callable[[str], None]) -> None:
        """why: there is no progress now; empty: all is well."""
        if not why:
            self._since, self._has_warned = inf, False
            return
        self._since = min(self._since, monotonic())
        if monotonic() >= self._since + WARN_AFTER and not self._has_warned:
            self._has_warned = True
            warn(f"{why}; still trying")
