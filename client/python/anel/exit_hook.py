"""Lets the clients that a program did not close deliver their messages before it ends."""

from __future__ import annotations

import atexit
import os
import sys
from functools import cache
from time import monotonic
from typing import Any, Protocol

CLOSE_TIMEOUT = 10.0  # seconds
INTERRUPTED_CLOSE_TIMEOUT = 1.0  # seconds; used after Ctrl-C or cancellation
LAST = -1000  # the priority of a multiprocessing hook that runs after all others, which may still send


class OpenClient(Protocol):
    def _wait_at_exit(self, timeout: float) -> bool:
        """Returns whether its messages have their outcomes."""

    def _report_at_exit(self) -> None:
        """Warns of the messages that have no outcome."""


_clients: set[OpenClient] = set()
has_begun = False  # from then on, nothing else would wait for a new message


def add(client: OpenClient) -> None:
    """Keeps the client alive until `discard`, or until the program ends."""
    _clients.add(client)
    if "multiprocessing.util" in sys.modules:
        _register_with_multiprocessing(os.getpid())


def discard(client: OpenClient) -> None:
    _clients.discard(client)


@cache
def _register_with_multiprocessing(process: int) -> None:
    """A child of `multiprocessing` may end with `os._exit`, which skips `atexit`."""
    util: Any = sys.modules["multiprocessing.util"]
    if util.process.parent_process() is not None:
        util.Finalize(None, _run, exitpriority=LAST)


def _run() -> None:
    """Leaves the clients open, because a later hook may still use them."""
    global has_begun
    has_begun = True
    was_interrupted = isinstance(getattr(sys, "last_value", None), KeyboardInterrupt)
    until = monotonic() + (INTERRUPTED_CLOSE_TIMEOUT if was_interrupted else CLOSE_TIMEOUT)
    try:
        # An asyncio client sends only during its own wait, so no other client may use up the time first.
        for shares in len(_clients), 1:
            for client in _clients.copy():
                if client._wait_at_exit(max(0.0, until - monotonic()) / max(shares, 1)):
                    discard(client)
    finally:  # also if Ctrl-C ends the wait
        for client in _clients.copy():
            discard(client)
            client._report_at_exit()


atexit.register(_run)
