"""Upgrades nats-server from Debian 13's version 2.10 to the version that Anel requires, following "Upgrading the servers"
in docs/reference/machines.md."""

import base64
import os
import re
import subprocess
import time
import unittest

from tests.nats.cluster import NatsRing, find_server
from tests.nats.judge import finish
from tests.support.load import Load
from tests.support.process import BINARIES, REPOSITORY, main, skip_file, try_until, wait_until

STREAM = "ANEL_orders"
OLD = os.path.join(REPOSITORY, "build", "tools", "nats-trixie")


def unpack_old_server():
    if subprocess.run([os.path.join(REPOSITORY, "tests/programs/package/systems/unpack.sh"), OLD, "trixie", "nats-server"], check=False).returncode:
        skip_file("nats-server of Debian 13 cannot be had")


class RingOnOldServers(NatsRing):
    def make_cluster(self):
        nats = super().make_cluster()
        for server in nats.servers:
            server.command[0] = os.path.join(OLD, "usr/sbin/nats-server")
        return nats

    def start(self):
        self.nats = self.make_cluster()
        try_until(self.form_cluster, "the old servers form a cluster", seconds=10)
        self.start_nodes("orders?unchecked")

    def form_cluster(self, seconds):
        """Servers of 2.10 that start together sometimes leave one of them out, for more than a minute."""
        self.nats.stop()
        self.nats.start()
        deadline = time.monotonic() + seconds

        def outcome():
            made = self.nats.request("$JS.API.STREAM.CREATE.PROBE", b'{"name":"PROBE","num_replicas":3}')
            return "formed" if "config" in made else time.monotonic() > deadline
        return wait_until(outcome, "a stream of three replicas is made, or the time is over", step=0.1) == "formed"

    def start_nodes(self, name):
        for node in self.nodes:
            node.environment["ANEL_LEDGER"] = f"{self.nats.address_at(node.id)}/{name}"
            node.start()

    def upgrade(self, servers):
        for server in servers:
            server.stop()
        for server in servers:
            server.command[0] = find_server()
            server.start()

    def wait_replicas(self):
        """Until all replicas are current. @return the server that leads them"""
        def leader():
            # For some seconds the leader calls a replica current whose server has ended.
            if not all(self.nats.replica(server, STREAM).get("cluster", {}).get("leader") for server in self.nats.servers):
                return None
            cluster = self.nats.request(f"$JS.API.STREAM.INFO.{STREAM}").get("cluster", {})
            return [one["current"] for one in cluster.get("replicas", [])] == [True, True] and cluster.get("leader")
        return self.nats.servers[int(wait_until(leader, "all replicas are current", step=0.1)[1:])]

    def repeat_an_append(self):
        """Sends the newest conditional append again, as a node does whose answer is late. The leader refuses it."""
        def stored(position):
            got = self.nats.request(f"$JS.API.STREAM.MSG.GET.{STREAM}", b'{"seq":%d}' % position)["message"]
            return got["subject"], base64.b64decode(got["data"]), base64.b64decode(got.get("hdrs", ""))
        last = self.nats.request(f"$JS.API.STREAM.INFO.{STREAM}")["state"]["last_seq"]
        append = next(one for one in map(stored, range(last, 0, -1)) if b"Nats-Expected-Last-Sequence" in one[2])
        answer = self.nats.request(*append)
        assert "wrong last sequence" in answer["error"]["description"], answer

    def rounds_of(self, node):
        return int(re.search(r"(\d+) rounds? ", self.anel("verify", self.data_of(node.id)).stdout).group(1))


class UpgradeTest(unittest.TestCase):
    def test_the_ring_continues_after_the_documented_upgrade_steps(self):
        with RingOnOldServers(BINARIES) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2])
            load.wait_acks()
            self.assertEqual(ring.stop(), [0, 0, 0])
            ring.repeat_an_append()  # a new server may still apply it, so the old log cannot be trusted
            ring.upgrade(ring.nats.servers)
            self.continue_on_a_new_log(ring, load)

    def test_nodes_explain_how_to_recover_from_a_rolling_nats_upgrade(self):
        with RingOnOldServers(BINARIES) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2])
            load.wait_acks()
            leader = ring.wait_replicas()
            for follower in ring.nats.servers:
                if follower is not leader:
                    ring.upgrade([follower])
                    self.assertIs(ring.wait_replicas(), leader)
            ring.repeat_an_append()
            ring.wait_replicas()
            leader.stop()
            self.check_all_end(ring)
            # A service manager starts them again. None may continue a log in which acked rounds do not count.
            ring.start_nodes("orders?unchecked")
            self.check_all_end(ring)

            ring.upgrade([leader])
            self.continue_on_a_new_log(ring, load)

    def continue_on_a_new_log(self, ring, load):
        copies = [os.path.join(ring.folder, f"for-{node.id}") for node in ring.nodes]
        moved = ring.anel("migrate", ring.data_of(max(ring.nodes, key=ring.rounds_of).id), *copies)
        self.assertEqual(moved.returncode, 0, moved.stderr)
        for node, copy in zip(ring.nodes, copies):
            os.rename(ring.data_of(node.id), ring.data_of(node.id) + ".old")
            os.rename(copy, ring.data_of(node.id))
        ring.start_nodes("orders-2")
        ring.wait_healthy()
        load.wait_acks()
        finish(self, ring, load)

    def check_all_end(self, ring):
        ring.may_exit(12)
        wait_until(lambda: not any(node.running for node in ring.nodes), "all nodes end")
        for node in ring.nodes:
            self.assertRegex(ring.log_tail(node.id, 1), r"upgrade from nats-server 2\.10.*anel migrate")
            self.assertEqual(node.exit_code, 12)


if __name__ == "__main__":
    find_server()
    unpack_old_server()
    main()
