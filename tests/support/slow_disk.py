"""Simulates a slow disk by delaying a node's sync calls. In CMakeLists.txt, add `NEEDS slow_syncs` to the test."""

import os
import pathlib

from tests.support.harness import BINARIES

FOREVER = 10**6


class SlowDisk:
    """Create this before starting the nodes."""

    def __init__(self, *nodes):
        self.file = pathlib.Path(nodes[0].log).with_suffix(".sync_seconds")
        self.syncs_take(0)
        for node in nodes:
            node.environment.update(LD_PRELOAD=os.path.join(BINARIES, "slow_syncs.so"), SYNC_SECONDS_FILE=str(self.file))

    def syncs_take(self, seconds):
        """Sets the duration of each sync, including syncs that are already in progress."""
        new = self.file.with_suffix(".new")
        new.write_text(str(seconds), encoding="ascii")
        new.replace(self.file)
