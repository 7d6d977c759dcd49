"""The client that a Producer uses for each of its sessions."""

from __future__ import annotations

from contextlib import suppress

from .client import Client
from .events import Claim, SessionState
from .exit_hook import CLOSE_TIMEOUT
from .key import Key
from .options import Options
from .outcome import Error
from .threaded import Threaded


class Claimant(Client):
    """A client whose session has a claim."""

    def __init__(self, nodes: list[str], client_id: str, key: Key | None, options: Options, claim: Claim) -> None:
        Threaded.__init__(self, nodes, client_id, key, options, claim)

    @property
    def snapshot(self) -> SessionState:
        assert self._session.snapshot is not None
        return self._session.snapshot

    @property
    def message_bytes(self) -> int:
        return self._session.message_bytes

    def check_size(self, size: int) -> None:
        """Raises Refused if a message of this size is too large, or the session has ended."""
        self._session.check(size)

    def wait_for_welcome(self, timeout: float | None) -> None:
        """Waits until the session is welcomed or ends."""
        def has_answer() -> bool:
            state = self._session.snapshot
            return state is not None and (state.welcomed or state.ended is not None)
        if not self._wait_for(has_answer, timeout):
            raise TimeoutError(f"the ring has not answered; {self._why_no_ack()}")

    def close(self, timeout: float | None = CLOSE_TIMEOUT, *, bye: bool = False) -> None:
        """Keeps the session, in which the next run continues."""
        if not self._is_inherited():
            super().close(timeout, bye=bye)

    def stop(self) -> None:
        """Closes a client that has no messages, and whose errors its owner reports."""
        with suppress(Error):
            self.close(0)
