"""Errors on one machine are reported to the operator, and following the hint fixes them. Needs root to mount small disks."""

import json
import os
import subprocess
import unittest

from tests.nats.cluster import NatsRing, Ring, find_server
from tests.ring.ledger.full_disk_test import SmallDisk
from tests.support.process import BINARIES, TIMEOUT, Dealer, enter_namespaces, main, push_text, wait_until

LONG_TIMEOUT = ["--timeout", str(TIMEOUT)]


def findings(node):
    """The lines of the doctor beside this node that are not ok."""
    told = subprocess.run([os.path.join(BINARIES, "anel"), "doctor", "--json"], env=node.environment,
                          capture_output=True, text=True, timeout=TIMEOUT, check=False).stdout
    # Whether the test's folder is in memory, or nearly full, is not the ring's matter.
    return "\n".join(f"{one['what']}: {one['text']}" for one in json.loads(told)["findings"]
                     if one["level"] != "ok" and one["what"] not in ("power cut", "space", "clock"))


def wait_green(ring):
    wait_until(lambda: ring.anel("status", *LONG_TIMEOUT).returncode == 0, "anel status is green")


class ErrorHints(unittest.TestCase):
    def test_a_machine_pauses_on_a_full_disk_and_later_catches_up(self):
        """The others bear any silence, so they go on only because the node has left them."""
        ring = NatsRing(BINARIES, settings=Ring.DEFAULTS, feeds=True)
        feeds = ring.feeds()
        full = ring.nodes[2]
        with SmallDisk(48) as disk:
            os.rmdir(ring.data_of(2))
            os.symlink(disk.folder, ring.data_of(2))
            full.environment["ANEL_DATA"] = disk.folder
            with ring:
                ring.wait_healthy()
                disk.fill()
                sent = 0
                while sent < 40 and ring.status(2)["state"] != "paused":  # it has reserved some space
                    sent = push_text(ring, 0, os.urandom(250_000).hex())
                wait_until(lambda: ring.status(2)["state"] == "paused", "the node pauses")
                ring.wait_healthy([0, 1])  # an ack alone may come before or during the view change
                sent = push_text(ring, 0, "while it is paused")
                with Dealer(ring, 2, "late", 1) as client:
                    self.assertEqual(client.hello()[3], "disk_full")
                status = ring.anel("status", *LONG_TIMEOUT)
                self.assertEqual(status.returncode, 1)
                self.assertRegex(status.stdout, "warning: .*: paused, because .* has no free space .*free 16 MiB")
                wait_until(lambda: "will catch up automatically" in findings(full), "the doctor repeats it")
                alone = ring.anel("read", feeds[2])
                self.assertEqual(alone.returncode, 4)
                self.assertIn("cannot determine whether there are more messages, because its disk is full", alone.stderr)
                wait_until(lambda: "while it is paused" in ring.anel("read", feeds[2], feeds[0], "--raw").stdout,
                           "a reader goes on to another node")
                disk.clear()
                ring.wait_healthy()
                ring.wait_same(sent)

                self.assertEqual(full.stop(), 0)
                disk.fill()
                for _ in range(20):
                    sent = push_text(ring, 0, os.urandom(250_000).hex())
                before = ring.log_tail(2, 1000).count("has no free space")
                full.start()
                wait_until(lambda: ring.log_tail(2, 1000).count("has no free space") > before,
                           "a start waits for free space, too")
                disk.clear()
                ring.wait_healthy()
                ring.wait_same(sent)

    def test_the_status_reports_a_missing_stream_replica(self):
        ring = NatsRing(BINARIES, feeds=True)
        feeds = ring.feeds()
        with ring:
            ring.wait_healthy()
            wait_until(lambda: ring.status(0)["copies"] == 3, "all copies are up to date")
            wait_until(lambda: findings(ring.nodes[1]) == "", "the doctor finds nothing beside a healthy ring")
            leader = ring.nats.wait_leader("ANEL_orders").id
            first, second = (ring.nats.servers[(leader + step) % 3] for step in (1, 2))
            first.kill()
            told = f"only 2 of 3 replicas of the log are up to date, so do not stop another server. The server s{first.id} is unreachable"
            wait_until(lambda: told in findings(ring.nodes[leader]), "the doctor names the server")
            self.assertEqual(ring.anel("status", *LONG_TIMEOUT).returncode, 1)
            wait_until(lambda: ring.anel("status", "--healthy", *LONG_TIMEOUT).returncode == 0, "all nodes stay in service")
            second.kill()
            wait_until(lambda: "it cannot find a working leader among the NATS servers" in ring.anel("read", feeds[leader]).stderr,
                       "the feed cannot know")
            first.start()
            second.start()
            wait_green(ring)
            wait_until(lambda: ring.anel("read", feeds[leader]).returncode == 0, "the feed knows again")

    def test_a_node_that_advertises_an_unreachable_address_gets_a_warning(self):
        ring = NatsRing(BINARIES)
        lost = ring.nodes[2]
        lost.environment.update(ANEL_ADVERTISE="192.0.2.1", ANEL_BIND="*")
        with ring:
            wait_until(lambda: "other nodes cannot reach this one at 192.0.2.1" in ring.log_tail(2, 1000), "its log")
            wait_until(lambda: "set ANEL_ADVERTISE to an address" in findings(lost), "its doctor")
            wait_until(lambda: "node 2 is running, but cannot be reached at 192.0.2.1" in findings(ring.nodes[0]), "another")
            lost.stop()
            lost.environment["ANEL_ADVERTISE"] = "127.0.0.1"
            lost.start()
            ring.wait_healthy()
            wait_green(ring)

    def test_a_node_gives_up_an_automatic_id_that_another_node_uses(self):
        ring = NatsRing(BINARIES)
        given, _, free = ring.nodes
        with ring:
            ring.wait_healthy()
            free.stop()
            del free.environment["ID"]
            ring.wait_healthy([0, 1])
            given.pause()
            wait_until(lambda: [one["node"] for one in ring.status(1)["living"]] == [1], "node 0 counts as dead")
            free.start()
            self.assertEqual(wait_until(lambda: ring.status(2), "it answers")["node"], 0)
            given.resume()
            ring.wait_healthy()
            self.assertEqual([ring.status(node)["node"] for node in range(3)], [0, 1, 2])


if __name__ == "__main__":
    find_server()  # from the mirror, which cannot be reached from inside
    enter_namespaces("--mount", "--net")
    main()
