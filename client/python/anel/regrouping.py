"""Keeps the threads or tasks that share a client in one batch.

Without it, they split into two groups: one sends while the other's batch is in flight, so every message waits for two
round trips. After an ack, the session therefore holds its next batch until the acked callers have sent again. It only
waits for *prompt* callers, who last sent immediately after their previous ack, and backs off if they stay away.
"""

from __future__ import annotations

from collections import deque

PROMPT_WITHIN = 0.0002  # a caller is prompt if it sends within this many seconds after its previous `send` has returned
TIMEOUT = 0.002
SKIPS_MAX = 255


class Regrouping:
    def __init__(self) -> None:
        self.awaited = 0  # how many more messages the next batch is waiting for
        self.until = 0.0  # when to call `holds` again
        self._added = 0
        self._prompt: deque[int] = deque()  # the ordinals of the unacked messages of prompt callers
        self._has_moved = False  # a message has arrived since `until` was set
        self._skips = 0  # how many more acks to let pass without waiting
        self._backoff = 0

    def added(self, count: int, prompt: int) -> None:
        """Records `count` new messages, `prompt` of them from prompt callers."""
        self._added += count
        if prompt:
            self._prompt.extend(range(self._added - prompt + 1, self._added + 1))
        if self.awaited:
            self.awaited, self._has_moved = max(self.awaited - count, 0), True
            if not self.awaited and self._backoff:
                self._backoff -= 1

    def acked(self, unsettled: int, now: float) -> None:
        """`unsettled` is the number of messages that remain after this ack."""
        callers = 0
        while self._prompt and self._prompt[0] + unsettled <= self._added:
            self._prompt.popleft()
            callers += 1
        self.awaited = 0 if callers + unsettled == 1 or self._skips else callers  # a lone caller has nobody to wait for
        self._skips = max(self._skips - 1, 0)
        self.until, self._has_moved = now + TIMEOUT, False

    def holds(self, now: float) -> bool:
        """Returns whether the next batch should wait. Gives up once a whole timeout has passed without a new message."""
        if self.awaited and now >= self.until:
            if not self._has_moved:
                self.awaited = 0
                self._skips = self._backoff = min(2 * self._backoff + 1, SKIPS_MAX)
            self.until, self._has_moved = now + TIMEOUT, False
        return self.awaited > 0
