"""Compares messages with those that the log has of a client (docs/reference/protocol.md, "Compare messages")."""

from __future__ import annotations

from collections import deque
from time import monotonic
from typing import Callable

from . import wire
from .claimant import Claimant
from .events import Claim
from .outcome import Error
from .producer_state import ProducerState
from .shell import new_instance

BATCH_BYTES = 256 * 1024
BATCH_MESSAGES = 16 * 1024
CHECK_EVERY = 1.0  # seconds; no node may be able to answer once the owner's session has ended


class Comparison:
    """Holds the messages that follow a saved state, until a node has found them."""

    def __init__(self, connect: Callable[[Claim], Claimant], owner: Claimant, state: ProducerState, is_search: bool = False) -> None:
        """owner: the client that has taken over the session.
        is_search: the messages only have to appear in this order, whatever their numbers are.
        """
        self._connect, self._owner, self._state, self._is_search = connect, owner, state, is_search
        self._after = state.cursor.sequence
        self._posted: deque[bytes] = deque()
        self._bytes = 0
        self._asking: Claimant | None = None
        self.passed = 0  # how many messages are in the log, or were deleted from it
        self.checked = 0  # how many of those there are up to the last one that was found
        self.differs = False  # the log does not have the next message

    @property
    def pending(self) -> int:
        return len(self._posted)

    @property
    def is_full(self) -> bool:
        return self._bytes >= BATCH_BYTES or len(self._posted) >= BATCH_MESSAGES

    @property
    def last_error(self) -> Error | None:
        return self._asking.last_error if self._asking else None

    def add(self, message: bytes) -> None:
        """`message` must be encoded by `wire.message`."""
        self._posted.append(message)
        self._bytes += len(message)

    def run(self, timeout: float | None) -> None:
        """Waits until all messages have passed, or one differs. Raises TimeoutError, or the error that ended a session."""
        until = None if timeout is None else monotonic() + timeout
        while self._posted and not self.differs:
            if ended := self._owner.snapshot.ended:
                raise ended.again()
            self._asking = self._asking or self._ask()
            is_last_wait = until is not None and until - monotonic() <= CHECK_EVERY
            try:
                self._asking.wait_for_welcome(until - monotonic() if until is not None and is_last_wait else CHECK_EVERY)
            except TimeoutError:
                if is_last_wait:
                    raise
                continue
            answer = self._asking.snapshot
            self.close()
            if answer.compared is None:
                assert answer.ended is not None
                raise answer.ended.again()
            self._take(answer.compared)

    def close(self) -> None:
        if self._asking is not None:
            self._asking.stop()
            self._asking = None

    def _ask(self) -> Claimant:
        messages: list[bytes] = []
        size = 0
        for message in self._posted:
            size += len(message)
            if messages and (size > 2 * BATCH_BYTES or len(messages) == BATCH_MESSAGES):
                break
            messages.append(message)
        session = self._owner.snapshot
        first = 0 if self._is_search else self._state.last + self.passed + 1
        positions = self._state.session_epoch, self._after, session.welcome_sequence or 0, first, session.durable
        request = wire.compare(self._owner.client_id, positions, messages)
        return self._connect(Claim(True, new_instance(), 0, session.cursor, session.former_ledgers, request))

    def _take(self, compared: wire.Compared) -> None:
        if compared.checked:
            self.checked = self.passed + compared.checked
        for _ in range(min(compared.passed, len(self._posted))):
            self._bytes -= len(self._posted.popleft())
            self.passed += 1
        self._after, self.differs = compared.after, compared.differs
