"""Tests gray failures, in which a server or disk is degraded but still up. The ring keeps working if it can, the status
reports the cause, and following its hint fixes the problem."""

import json
import os
import re
import shutil
import signal
import time
import unittest

from tests.nats.cluster import NatsRing
from tests.nats.credentials import certificate
from tests.nats.disks import Disk, skip_without_disks
from tests.store.replication.error_hints_test import findings, wait_green
from tests.nats.gray_faults import SteppedClock, altered_calls, altered_syncs, cut_routes, slow_syncs
from tests.nats.judge import finish
from tests.nats.machines import BINARIES, MachineRing, enter_machines
from tests.support.load import Load
from tests.support.process import TIMEOUT, Ring, main, push_text, report_figure, wait_until
from tests.support.slow_disk import FOREVER, SlowDisk

LOG, KEYS = "ANEL_orders", "ANELKEYS_orders"


def wait_status(ring, pattern):
    """@return the match in the output of `anel status`"""
    return wait_until(lambda: re.search(pattern, ring.anel("status").stdout), f"the status says '{pattern}'", step=0.5)


def seconds_until_ack(load):
    begun = time.monotonic()
    load.wait_acks(1)
    return time.monotonic() - begun


class GrayTest(unittest.TestCase):
    def start(self, ring, nodes=(0, 1, 2)):
        """Starts the ring, and a client that sends a few messages a second. @return its Load"""
        self.enterContext(ring)
        load = self.enterContext(Load(ring))
        ring.wait_healthy()
        pusher = load.start("client", nodes, batch=1, pause=0.1)
        pusher.reply_timeout = pusher.REPLY_TIMEOUT = 5
        load.wait_acks(1)
        return load


class Routes(GrayTest):
    def start_at_first_server(self, **leaders):
        ring = MachineRing(BINARIES, ping_ms=0.2)
        ring.lists_own_server_first = False
        load = self.start(ring)
        for stream, server in leaders.items():
            ring.nats.make_leader(ring.nats.servers[server], stream)
        return ring, load

    def check_cut(self, leader):
        ring, load = self.start_at_first_server(**{LOG: leader})
        with cut_routes(ring, 0):
            report_figure("seconds without an ack", max(seconds_until_ack(load) for _ in range(3)))
            wait_status(ring, "The server s0 is not replicating")
            ring.nodes[1].kill()
            ring.nodes[1].start()  # it tries the same server first
            finish(self, ring, load)

    def test_nodes_disconnect_from_an_isolated_nats_follower(self):
        self.check_cut(leader=1)

    def test_nodes_disconnect_from_an_isolated_nats_leader(self):
        self.check_cut(leader=0)

    def test_nodes_leave_an_isolated_server_with_their_renewed_certificate(self):
        ring = MachineRing(BINARIES, ping_ms=0.2)
        ring.lists_own_server_first = False
        load = self.start(ring)
        old, new = (certificate(ring.folder, name) for name in ("old", "new"))
        server, client = certificate(ring.folder, "server", old, ring.nats.hosts), certificate(ring.folder, "client", old)

        def trust(authority):
            ring.nats.reconfigure(more=f'tls {{ cert_file: "{server}.pem", key_file: "{server}.key", '
                                       f'ca_file: "{authority}.pem", verify: true }}')
        trust(old)
        for node in ring.nodes:
            node.stop()
            node.environment["ANEL_LEDGER"] += f"?ca={old}.pem&cert={client}.pem&key={client}.key"
            node.start()
        wait_green(ring)
        trust(new)  # as with an expiry, the open connections stay
        certificate(ring.folder, "client", new)
        wait_green(ring)
        with cut_routes(ring, 0):
            load.wait_acks(3)
            finish(self, ring, load)

    def test_nodes_keep_their_keys_while_the_key_stream_leader_is_unreachable(self):
        ring, load = self.start_at_first_server(**{LOG: 1, KEYS: 2})
        with cut_routes(ring, 0, peers=[2]):
            ring.nodes[1].kill()
            ring.nodes[1].start()  # it cannot start without the keys
            finish(self, ring, load)

    def test_the_ring_continues_when_two_nats_followers_cannot_reach_each_other(self):
        ring = MachineRing(BINARIES, ping_ms=0.2)
        load = self.start(ring)
        for stream in LOG, KEYS:
            ring.nats.make_leader(ring.nats.servers[2], stream)

        def is_explained_or_complete():
            """Either node may be left out. If one of them has moved to another server, they do hear each other."""
            said = ring.anel("status").stdout
            return re.search("receives no heartbeats from node [01] through the NATS servers.* a route", said) or ring.is_healthy()
        with cut_routes(ring, 0, peers=[1]):
            ring.nodes[1].kill()
            ring.nodes[1].start()
            wait_until(is_explained_or_complete, "the status names the routes", step=0.5)
            report_figure("seconds without an ack", max(seconds_until_ack(load) for _ in range(20)))
        wait_green(ring)
        finish(self, ring, load)


class Clock(GrayTest):
    def test_failures_are_still_detected_after_the_clock_steps_back(self):
        ring = NatsRing(BINARIES)
        clock = SteppedClock(ring)
        load = self.start(ring)
        ring.nats.make_leader(ring.nats.servers[2], LOG)
        clock.step_back_an_hour()
        self.assertLess(ring.status(0)["time_ms"] / 1000, time.time() - 3000)
        ring.nats.servers[0].pause()
        report_figure("seconds without an ack after the freeze", max(seconds_until_ack(load) for _ in range(3)))
        ring.nodes[1].kill()
        ring.wait_healthy([0, 2])
        push_text(ring, 0, "through another server")


class FailedServers(GrayTest):
    def test_an_io_error_on_a_nats_server_is_reported_until_a_restart(self):
        ring = NatsRing(BINARIES)
        load = self.start(ring)
        server = ring.nats.servers[ring.nats.wait_leader(LOG).id - 1]
        with altered_syncs([server], "error=EIO"):
            said = wait_status(ring, f"the server s{server.id} is running, but its /healthz .*input/output error.*restart")
        self.assertNotIn("unreachable", said.string)
        server.kill()
        server.start()
        wait_green(ring)
        finish(self, ring, load)

    def test_disabled_jetstream_is_reported_until_the_servers_restart(self):
        ring = NatsRing(BINARIES)
        load = self.start(ring)
        with altered_syncs(ring.nats.servers, "error=ENOSPC"):
            said = wait_status(ring, "(?s)not accepting writes.*/healthz reports \"JetStream not enabled.*restart")
        self.assertNotRegex(said.string, "unreachable|start any")
        self.assertIn("JetStream not enabled", findings(ring.nodes[0]))
        ring.nats.stop()
        ring.nats.start()
        wait_green(ring)
        finish(self, ring, load)


class SlowServers(GrayTest):
    def test_a_slow_nats_leader_is_reported_until_it_steps_down(self):
        ring = NatsRing(BINARIES, settings=Ring.DEFAULTS)
        load = self.start(ring)
        leader = ring.nats.wait_leader(LOG)

        def hint():
            status = ring.anel("status", "--healthy", "--timeout", TIMEOUT)
            self.assertEqual(status.returncode, 0, status.stdout)
            return re.search(rf"the NATS leader, s{leader.id}, is slow.* nats stream cluster step-down (\w+)", status.stdout)
        with slow_syncs([leader], 0.7):
            stream = wait_until(hint, "the status names the leader", step=0.3)[1]
            ring.nats.request(f"$JS.API.STREAM.LEADER.STEPDOWN.{stream}")  # what that command sends
            load.wait_acks()
            wait_until(lambda: "acks have been" not in ring.anel("status").stdout, "the warning ends", step=0.5)
        finish(self, ring, load)

    def test_a_joining_node_does_not_disturb_the_running_nodes(self):
        ring = NatsRing(BINARIES, settings=Ring.DEFAULTS)
        load = self.start(ring)
        nats = ring.nats

        def entries_without_a_round():
            state = wait_until(lambda: nats.request(f"$JS.API.STREAM.INFO.{LOG}").get("state"), "the leader answers")
            return state["last_seq"] - ring.status(0)["round"]

        def has_joined():
            gaps.append(seconds_until_ack(load))
            return len(ring.status(0)["members"]) == 3
        ring.nodes[2].stop()
        ring.wait_healthy([0, 1])
        before, gaps, connections = entries_without_a_round(), [], nats.connections(nats.servers[0])
        with slow_syncs(nats.servers, 1):
            load.wait_acks(3)
            ring.nodes[2].start()
            wait_until(has_joined, "the node joins")
        report_figure("seconds without an ack", max(gaps))
        report_figure("connections that have moved", len(connections - nats.connections(nats.servers[0])))
        finish(self, ring, load)
        self.assertLess(entries_without_a_round() - before, 10)

    def test_surviving_nodes_stay_ready_while_a_view_change_waits_for_nats(self):
        ring = NatsRing(BINARIES, settings=Ring.DEFAULTS)
        load, unready = self.start(ring), []

        def has_changed():
            status = ring.status(1)
            unready.append(not status["taking_pushes"])
            return status["state"] == "operational" and status["members"] == [1, 2]
        with slow_syncs(ring.nats.servers, 1):
            load.wait_acks(2)
            ring.nodes[0].kill()
            wait_until(has_changed, "the others form a ring")
        report_figure("polls that found the node unready", sum(unready))
        ring.nodes[0].start()
        finish(self, ring, load)


class OwnDisk(GrayTest):
    def check_pause(self, ring, load):
        wait_status(ring, "paused, because the disk of node 2 has hung")
        ring.wait_healthy([0, 1])
        load.wait_acks()
        acked = load.pushers[0].acked
        self.assertEqual(ring.anel("read", ring.feed(2)).returncode, 4)
        count = wait_until(lambda: ring.anel("read", ring.feed(2), ring.feed(0), "-c").stdout, "another feed answers")
        self.assertGreaterEqual(int(count), acked)

    def test_a_node_leaves_the_ring_while_its_file_system_is_frozen(self):
        ring = NatsRing(BINARIES, settings=Ring.DEFAULTS, feeds=True)
        feeds = ring.feeds()
        disk = Disk(ring.folder, 2, [ring.data_of(2)])
        ring.own_folder = False
        self.addCleanup(shutil.rmtree, ring.folder)
        self.addCleanup(disk.unmount)
        load = self.start(ring)
        with disk.frozen():
            load.wait_acks(3)
            sequence = load.pushers[0].acked
            wait_until(lambda: (status := ring.status(2))["sequence"] >= sequence or status["state"] == "paused", "node 2 hears")
            self.assertEqual(ring.anel("read", feeds[2], "-n", 1).returncode, 4)
            backup = ring.anel("backup", ring.data_of(2), os.path.join(ring.folder, "backup"), "--json")
            self.assertFalse(json.loads(backup.stdout)["current"])
            self.check_pause(ring, load)
        wait_green(ring)
        finish(self, ring, load)

    def test_a_node_leaves_the_ring_for_hung_syncs_but_not_slow_ones(self):
        ring = NatsRing(BINARIES, settings=Ring.DEFAULTS, feeds=True)
        slow, hung = SlowDisk(ring.nodes[1]), SlowDisk(ring.nodes[2])
        load = self.start(ring)
        slow.syncs_take(10)
        hung.syncs_take(FOREVER)
        wait_status(ring, "the folder of node 1 is more than 8 s behind the ring, because its disk is slow")
        self.check_pause(ring, load)
        slow.syncs_take(0)
        hung.syncs_take(0)
        wait_green(ring)
        self.assertNotIn("has hung", ring.log_tail(1, 1000))
        finish(self, ring, load)

    def test_a_slow_disk_does_not_delay_a_view_change(self):
        ring = NatsRing(BINARIES, settings=Ring.DEFAULTS)
        load = self.start(ring, nodes=[0])
        with altered_calls([ring.nodes[2]], "pwritev", "delay_exit=2s"):
            wait_status(ring, "the folder of node 2 is more than 8 s behind the ring, because its disk is slow")
            load.pushers[0].rejects.clear()
            ring.nodes[1].kill()
            report_figure("seconds without an ack", max(seconds_until_ack(load) for _ in range(5)))
            ring.wait_healthy([0, 2])
            ring.nodes[1].start()
            ring.wait_healthy()
            report_figure("rejections that blame the servers", int("ledger_away" in load.pushers[0].rejects))
        finish(self, ring, load)

    def test_a_hung_disk_is_reported_even_if_it_blocks_stat(self):
        ring = NatsRing(BINARIES, settings=Ring.DEFAULTS)
        load = self.start(ring)
        with altered_calls([ring.nodes[2]], "statx", "delay_enter=1000s"):
            wait_status(ring, "paused, because the disk of node 2 has hung")
            ring.wait_healthy([0, 1])
        wait_green(ring)
        finish(self, ring, load)

    def test_sigterm_stops_a_node_whose_disk_hangs(self):
        ring = NatsRing(BINARIES, settings=Ring.DEFAULTS)
        early, late = ring.nodes[1:]
        disk = SlowDisk(early, late)
        load = self.start(ring)
        disk.syncs_take(FOREVER)
        load.wait_acks(3)
        early.signal(signal.SIGTERM)
        wait_status(ring, "paused, because the disk of node 2 has hung")
        self.assertEqual([early.stop(), late.stop()], [0, 0])
        disk.syncs_take(0)
        early.start()
        late.start()
        finish(self, ring, load)


if __name__ == "__main__":
    skip_without_disks()
    enter_machines()
    main()
