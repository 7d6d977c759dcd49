"""Tests a rolling upgrade to a simulated future release (see later_release.cpp), and the rollback."""

import json
import os
import sys
import unittest

from tests.compatibility.users import Users
from tests.nats.cluster import NatsRing, find_server
from tests.support.process import BINARIES, FAST_FAILOVER, FAST_MODE, TIMEOUT, Ring, file_bytes, main, push_text, wait_until

TODAY, LATER = (os.path.join(BINARIES, name) for name in ("aneld", "later_aneld"))


class Rolling:
    """`self.ring` has three nodes, whose feeds are `self.feeds`."""

    def replace(self, node, program):
        self.assertEqual(node.stop(), 0)
        node.command = [program]
        node.start()

    def check_who_runs_what(self):
        own = self.ring.anel("--version").stdout.strip().removeprefix("anel ")
        self.assertRegex(own, r"^\d+\.\d+\.\d+ \(commit \S+\)$")
        later = [node.id for node in self.ring.nodes if node.command == [LATER]]
        others = ["this program"] + [f"node {node.id}" for node in self.ring.nodes if node.id not in later]
        line = f"versions: {own}: {', '.join(others)}; 4.99.0 (commit 1a7e4): {', '.join(f'node {one}' for one in later)}"
        lines = self.ring.anel("status", "--timeout", str(TIMEOUT // 2)).stdout.splitlines()
        self.assertEqual([one for one in lines if one.startswith("versions")], [line] if later else [])
        wanted = [[11, 12] if node.id in later else [11] for node in self.ring.nodes]
        wait_until(lambda: [one["protocols"] for one in self.ring.status(0)["living"]] == wanted, "node 0 knows them, too")

    def heard(self, node):
        """The version of the last message that a later node has got from another one."""
        return int(file_bytes(node.log).rpartition(b"heard ring protocol ")[2].split()[0])

    def test_a_rolling_upgrade_and_rollback_lose_nothing(self):
        ring = self.ring
        with Users(ring, self.feeds) as users:
            for program in (LATER, TODAY):
                for node in ring.nodes:
                    self.replace(node, program)
                    ring.wait_healthy()
                    users.wait_progress()
                    self.check_who_runs_what()
                    later = [one for one in ring.nodes if one.command == [LATER]]
                    version = 12 if later == ring.nodes else 11
                    wait_until(lambda: all(self.heard(one) == version for one in later), f"the ring speaks {version}")
            users.finish(self)
            wait_until(lambda: ring.output().messages == users.read, "the output has what the readers got")
        verified = ring.anel("verify", ring.data)
        self.assertEqual(verified.returncode, 0, verified.stdout)

    def test_nodes_without_a_common_protocol_version_report_the_mismatch(self):
        ring, odd = self.ring, self.ring.nodes[2]
        odd.environment["LATER_DROPS_TODAY"] = "1"
        self.replace(odd, LATER)
        told = {0: "node 2 cannot be in a ring with this node: it runs Anel 4.99.0 with ring protocol 12, and this one runs",
                2: "with ring protocol 11, and this one runs 4.99.0 with ring protocol 12"}
        for node, words in told.items():
            wait_until(lambda: words.encode() in file_bytes(ring.nodes[node].log), f"node {node} logs the cause")
            self.assertIn(words, ring.anel("status", "--timeout", str(TIMEOUT // 2)).stdout)
        ring.wait_healthy([0, 1])
        self.assertEqual(push_text(ring, 0, "the others go on"), 1)
        self.replace(odd, TODAY)
        ring.wait_healthy()
        wait_until(lambda: "protocol" not in json.dumps(ring.status(0)["warnings"]), "the warning is over")
        self.assertNotIn(b"ANEL_ADVERTISE", file_bytes(ring.nodes[0].log))


class OneMachine(Rolling, unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, 3, settings=FAST_FAILOVER, feeds=True))
        self.feeds = self.ring.feeds()
        self.ring.wait_healthy()


class SeveralMachines(Rolling, unittest.TestCase):
    def setUp(self):
        ring = NatsRing(BINARIES, settings=FAST_MODE, feeds=True)  # so that the messages of both modes are tested
        self.feeds = ring.feeds()
        self.ring = self.enterContext(ring)
        self.ring.wait_healthy()


if __name__ == "__main__":
    if "SeveralMachines" in sys.argv:
        find_server()
    main()
