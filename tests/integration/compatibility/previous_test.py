"""Tests a rolling upgrade from the real previous release, and the rollback. ANEL_PREVIOUS is the folder with that
release's binaries."""

import os
import pathlib
import subprocess
import unittest

from tests.integration.compatibility.users import Users
from tests.nats.cluster import NatsRing, find_server
from tests.support.process import BINARIES, FAST_FAILOVER, TIMEOUT, Ring, main, wait_until

PREVIOUS = os.environ["ANEL_PREVIOUS"]
# Each release must find archives that the other one has made.
ROTATING = {"ANEL_FORMAT": "jsonl", "ANEL_COMPRESS": "zstd", "ANEL_OUTPUT_SECONDS": "1"}


def anel(release, *words):
    return subprocess.check_output([f"{release}/anel", *words], timeout=TIMEOUT)


class Upgrade:
    """`self.ring` has three nodes, whose feeds are `self.feeds`."""

    def start(self, ring):
        for node in ring.nodes:
            node.command = [f"{PREVIOUS}/aneld"]
        self.ring = self.enterContext(ring)
        ring.wait_healthy()

    def replace_nodes(self, release, users, kill):
        version = anel(release, "--version").split()[1].decode()
        for node in self.ring.nodes:
            if kill:
                node.kill()
            else:
                self.assertEqual(node.stop(), 0)
            node.command = [f"{release}/aneld"]
            node.start()
            self.ring.wait_healthy()
            self.assertEqual(self.ring.status(node.id)["version"], version)
            users.wait_progress()
            self.wait_for_a_new_archive()

    def wait_for_a_new_archive(self):
        def count():
            return len(list(pathlib.Path(self.ring.data).glob("output.*.zst")))
        before = count()
        wait_until(lambda: count() > before, "another file is compressed", step=0.05)

    def test_each_message_is_written_once_through_an_upgrade_and_a_rollback(self):
        ring, audited = self.ring, b""
        with Users(ring, self.feeds, f"{PREVIOUS}/anel") as users:
            for release, kill in ((BINARIES, False), (PREVIOUS, True), (BINARIES, True), (PREVIOUS, False)):
                self.replace_nodes(release, users, kill)
                users.replace_commands(f"{release}/anel")
                users.wait_progress()
                audited += anel(release, "read", ring.data, "--reader", "auditor", "--raw")
            users.finish(self)

        everything = b"".join(line + b"\n" for line in users.read)
        folders = {node.environment["ANEL_DATA"] for node in ring.nodes}
        wait_until(lambda: all(anel(PREVIOUS, "read", folder, "--raw") == everything for folder in folders),
                   "each folder has what the readers got", step=0.1)
        self.assertEqual(ring.stop(), [0, 0, 0])
        self.assertEqual(audited + anel(BINARIES, "read", ring.data, "--reader", "auditor", "--raw"), everything)
        for folder in folders:
            self.assertTrue(any(pathlib.Path(folder, ".anel", "words2").iterdir()), "some archives have a word index")
            self.assertEqual(anel(BINARIES, "read", folder, "--raw", "-w", "--grep", "python").splitlines(),
                             [line for line in users.read if line.startswith(b"python")])
            for release in (PREVIOUS, BINARIES):
                anel(release, "verify", folder)


class OneMachine(Upgrade, unittest.TestCase):
    def setUp(self):
        self.start(Ring(BINARIES, 3, settings=FAST_FAILOVER | ROTATING, feeds=True))
        self.feeds = self.ring.feeds()


class SeveralMachines(Upgrade, unittest.TestCase):
    def setUp(self):
        find_server()
        ring = NatsRing(BINARIES, settings=ROTATING, feeds=True)
        self.feeds = ring.feeds()
        self.start(ring)


if __name__ == "__main__":
    main()
