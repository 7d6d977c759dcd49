"""What the bench shares with the tests: free ports, and rings of real nodes, from tests/interop."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "interop"))

import ring  # noqa: E402
from harness import BINARIES, REPOSITORY, TimedOut, report_figure, wait_until  # noqa: E402,F401
from ports import free_ports  # noqa: E402,F401
from ring import Dealer  # noqa: E402,F401


def peak_mib(node):
    """The most memory that a node has had (resident)."""
    with open(f"/proc/{node.pid}/status", encoding="ascii") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmHWM")) / 1024


class Ring(ring.Ring):
    DEFAULTS = {}  # as people run it


class HttpRing(ring.HttpRing):
    DEFAULTS = {}
