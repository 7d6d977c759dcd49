"""Shared helpers for the documentation tests."""

import os
import pathlib
import socket
import subprocess
import unittest
from unittest import mock

import anel
from tests.support import harness
from tests.support.harness import REPOSITORY, TIMEOUT, wait_until  # noqa: F401
from tests.support.ports import free_ports, free_port_ranges  # noqa: F401

BINARIES = pathlib.Path(harness.BINARIES)


def throw_away_ring(test, **settings):
    """Starts a ring as the guides tell applications to, and returns it with a folder in which it is `shared_data`."""
    test.enterContext(mock.patch.dict(os.environ, PATH=f"{BINARIES}:{os.environ['PATH']}"))
    ring = test.enterContext(anel.testing.ring(**settings))
    (ring.folder.parent / "shared_data").symlink_to(ring.folder)
    return ring, ring.folder.parent


def need_default_ports():
    """The pages use the default ports. If a ring of somebody's runs there, a test must not write to it."""
    for port in *range(5001, 5007), *range(8080, 8085), 5555:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                raise unittest.SkipTest(f"another program listens at port {port}")


def wait_healthy(nodes="127.0.0.1:5001..5005"):
    asking = [BINARIES / "anel", "status", "--healthy", "--nodes", nodes]
    wait_until(lambda: subprocess.run(asking, capture_output=True, check=False).returncode == 0, f"{nodes} are one ring")
