"""On three machines, the readers follow the same traces as on one (tests/traces/consumers)."""

import os
import shutil
import unittest

from tests.client.consumer_traces import check_trace
from tests.nats.cluster import NatsRing
from tests.support.library_readers import READERS
from tests.support.process import BINARIES, Ring, main


class Restorable(NatsRing):
    restores = 0

    def __init__(self):
        super().__init__(BINARIES, feeds=True)

    def restore(self, backup):
        """Restores the backup on one machine, and migrates it to all three under a new ledger name."""
        self.stop()
        self.restores += 1
        restored = os.path.join(self.folder, f"restored-{self.restores}")
        folders = [self.data_of(node.id) for node in self.nodes]
        for folder in folders:
            shutil.rmtree(folder)
        for words in ["restore", backup, restored], ["migrate", restored, *folders]:
            done = self.anel(*words)
            assert done.returncode == 0, done
        for node in self.nodes:
            node.environment["ANEL_LEDGER"] += "-again"
        Ring.start(self)


class Traces(unittest.TestCase):
    def test_names(self):
        check_trace(self, "names", Restorable, READERS)

    def test_restores(self):
        check_trace(self, "restores", Restorable, READERS)


if __name__ == "__main__":
    main()
