"""Nodes start, crash, leave and rejoin, and every acknowledged message ends up in the output."""

import os
import signal
import subprocess
import time
import unittest

from tests.support.process import BINARIES, FAST_FAILOVER, TIMEOUT, Dealer, Ring, is_stopped, main, push_text, wait_until
from tests.support.ring import file_bytes


class Lifecycle(unittest.TestCase):
    def check_output(self, ring, wanted):
        messages = ring.output().messages
        self.assertEqual(len(messages), len(set(messages)), "a message stands twice")
        self.assertEqual([text for text in wanted if text not in messages], [])

    def test_five_nodes_serve_clients_and_exit_cleanly(self):
        """Regression: a node hangs when it is told to stop."""
        with Ring(BINARIES) as ring:
            ring.wait_healthy()
            wanted = []
            for node in range(5):
                text = b"message to %d" % node
                self.assertEqual(push_text(ring, node, text), node + 1)
                wanted.append(text)
            self.assertEqual(ring.stop(), [0] * 5)
            self.check_output(ring, wanted)

    def test_every_background_thread_has_a_name(self):
        with Ring(BINARIES, nodes=1, feeds=True, http=True) as ring:
            ring.wait_healthy()
            ring.nodes[0].wait_threads_named("anel-ledger", "anel-sync", "anel-checkpoint", "anel-cursors", "anel-commit")
            self.assertEqual(file_bytes(f"/proc/{ring.nodes[0].pid}/comm"), b"aneld\n")

    def test_one_node_leaves_and_rejoins_while_the_others_continue(self):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            self.assertEqual(ring.nodes[1].stop(), 0)
            ring.wait_healthy([0, 2])
            push_text(ring, 0, "without one")
            ring.nodes[1].start()
            ring.wait_healthy()
            push_text(ring, 1, "with one")
            self.check_output(ring, [b"without one", b"with one"])

    def test_a_node_exits_cleanly_on_each_stop_signal(self):
        for name in ("SIGHUP", "SIGINT", "SIGTERM"):
            ring = Ring(BINARIES, nodes=1)
            ring.nodes[0].command[:0] = ["env", "--default-signal"]  # whatever the test has inherited
            with self.subTest(name), ring:
                ring.wait_healthy()
                ring.nodes[0].signal(signal.Signals[name])
                self.assertEqual(ring.nodes[0].process.wait(TIMEOUT), 0)
                self.assertRegex(ring.log_tail(0), f"(?s)stopping on {name}.*left the ring")

    def test_a_node_under_nohup_ignores_sighup(self):
        ring = Ring(BINARIES, nodes=1)
        ring.nodes[0].command[:0] = ["nohup"]
        with ring:
            ring.wait_healthy()
            ring.nodes[0].signal(signal.SIGHUP)
            self.assertEqual(ring.status(0)["state"], "operational")
            self.assertEqual(ring.stop(), [0])
            self.assertNotIn("SIGHUP", ring.log_tail(0))

    def test_stopping_a_node_during_a_registry_change_leaves_no_stale_id(self):
        with Ring(BINARIES, nodes=1, settings={"ID": "7"}) as ring:
            push_text(ring, 0, "it runs")
            node, register = ring.nodes[0], os.path.join(ring.data, ".anel", "nodes")
            node.pause()  # so that it hears of both in one turn of its loop
            wait_until(lambda: is_stopped(node), "the node is stopped")
            with open(os.path.join(register, "8"), "w", encoding="ascii"):
                node.signal(signal.SIGTERM)
            self.assertEqual(node.stop(), 0)
            self.assertEqual(sorted(os.listdir(register)), ["7", "8", "beat"])

    # Promise S2: no loss.
    def test_no_acked_message_is_lost_when_each_node_is_killed_under_load(self):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            acked = []
            for victim in (0, 1, 2):
                with Dealer(ring, (victim + 1) % 3, f"client-{victim}", 1 + victim) as client:
                    client.hello()
                    first = 1
                    for number in range(20):
                        batch = [[first + index, b"%d-%d" % (victim, first + index)] for index in range(10)]
                        if number == 10:  # with a batch in flight
                            client.push(first, batch)
                            ring.nodes[victim].kill()
                        self.push_until_acked(client, first, batch)
                        acked += [payload for _, payload in batch]
                        first += 10
                ring.nodes[victim].start()
                ring.wait_healthy()
            self.check_output(ring, acked)

    def test_a_ring_with_the_default_timeouts_continues_without_a_frozen_node(self):
        with Ring(BINARIES, nodes=3, settings={"ANEL_SILENCE_MS": None}) as ring, Dealer(ring, 1, "client", 1) as client:
            ring.wait_healthy()
            client.hello()
            self.push_until_acked(client, 1, [[1, b"before"]])
            ring.nodes[0].pause()
            self.push_until_acked(client, 2, [[2, b"meanwhile"]])
            ring.nodes[0].resume()
            ring.wait_healthy()
            self.push_until_acked(client, 3, [[3, b"after"]])
            self.check_output(ring, [b"before", b"meanwhile", b"after"])

    def push_until_acked(self, client, first, batch):
        deadline = time.monotonic() + TIMEOUT
        last = first + len(batch) - 1
        while True:
            client.push(first, batch)
            while client.socket.poll(1000):
                reply = client.receive()
                if reply[0] == "ack" and reply[2] >= last:
                    return
                if reply[0] in ("reject", "busy"):
                    time.sleep(0.05)
                    break
            self.assertLess(time.monotonic(), deadline, "no ack")

    def test_the_ring_recovers_after_all_nodes_are_killed(self):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            push_text(ring, 0, "before")
            for node in ring.nodes:
                node.kill()
            ring.start()
            ring.wait_healthy()
            self.assertEqual(push_text(ring, 2, "after"), 2)
            self.check_output(ring, [b"before", b"after"])

    def test_a_paused_node_does_not_stop_the_other_nodes(self):
        """Regression: a frozen process keeps a lock."""
        with Ring(BINARIES, nodes=3, settings=FAST_FAILOVER) as ring:
            ring.wait_healthy()
            holder = ring.holder() or 0
            ring.nodes[holder].pause()
            others = [node for node in range(3) if node != holder]
            push_text(ring, others[0], "while it sleeps")
            ring.wait_healthy(others)
            ring.nodes[holder].resume()
            ring.wait_healthy()
            push_text(ring, holder, "awake")
            self.check_output(ring, [b"while it sleeps", b"awake"])

    def test_the_status_forgets_a_node_that_dies_outside_the_ring(self):
        with Ring(BINARIES, nodes=3, settings=FAST_FAILOVER) as ring:
            ring.wait_healthy()
            ring.nodes[2].pause()
            push_text(ring, 0, "while it sleeps")
            ring.wait_healthy([0, 1])
            ring.nodes[2].kill()
            for node in 0, 1:
                self.assertEqual([one["node"] for one in ring.status(node)["living"]], [0, 1])

    def test_any_single_node_is_enough_to_keep_the_ring_running(self):
        with Ring(BINARIES) as ring:
            ring.wait_healthy()
            wanted = []
            for last in range(5):
                wanted += [b"before %d" % last, b"alone %d" % last]
                push_text(ring, last, wanted[-2])
                for node in ring.nodes:
                    if node.id != last:
                        node.signal(signal.SIGKILL)
                push_text(ring, last, wanted[-1])
                for node in ring.nodes:
                    if node.id != last:
                        node.process.wait()
                        node.start()
                ring.wait_healthy()
            self.check_output(ring, wanted)

    def test_one_node_continues_while_all_others_are_paused(self):
        with Ring(BINARIES, nodes=3, settings=FAST_FAILOVER) as ring:
            ring.wait_healthy()
            for node in (1, 2):
                ring.nodes[node].pause()
            push_text(ring, 0, "while they sleep")
            for node in (1, 2):
                ring.nodes[node].resume()
            ring.wait_healthy()
            push_text(ring, 1, "awake")
            self.check_output(ring, [b"while they sleep", b"awake"])

    def test_the_last_node_of_three_is_ready_but_reports_a_degraded_ring(self):
        with Ring(BINARIES, nodes=3, http=True) as ring:
            ask = ("status", "--timeout", str(TIMEOUT), "--nodes", f"127.0.0.1:{ring.nodes[0].port}")
            ring.wait_healthy()
            self.assertIn("ring: healthy", ring.anel(*ask).stdout)
            for node in ring.nodes[1:]:
                node.kill()
            ring.wait_healthy([0])
            self.assertIn("ring: degraded", ring.anel(*ask).stdout)
            self.assertEqual([ring.metrics()[name] for name in ("anel_members", "anel_nodes_expected")], [1, 3])
            self.assertEqual(ring.anel(*ask, "--healthy").returncode, 0)

    def test_nodes_without_a_configured_id_pick_free_ids(self):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            ring.stop()
            for node in ring.nodes:
                del node.environment["ID"]
            ring.start()
            ring.wait_healthy()
            ring.nodes[1].kill()
            ring.nodes[1].start()
            ring.wait_healthy()

    def test_a_client_fails_over_although_only_one_node_is_configured(self):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            told = f"127.0.0.1:{ring.nodes[0].port}"
            with subprocess.Popen([os.path.join(BINARIES, "anel"), "send", "--nodes", told, "--quiet", "-"],
                                  stdin=subprocess.PIPE, text=True) as sender:
                for line in ("before", "after"):
                    sender.stdin.write(line + "\n")
                    sender.stdin.flush()
                    wait_until(lambda: line.encode() in ring.output().messages, f"'{line}' is written")
                    ring.nodes[0].kill()
                sender.stdin.close()
                self.assertEqual(sender.wait(20), 0)

    def test_a_client_discovers_nodes_that_start_later(self):
        with Ring(BINARIES, nodes=2) as ring:
            ring.wait_healthy()
            ring.nodes[1].stop()
            told = f"127.0.0.1:{ring.nodes[0].port}"
            with subprocess.Popen([os.path.join(BINARIES, "anel"), "send", "--nodes", told, "--quiet", "-"],
                                  stdin=subprocess.PIPE, text=True) as sender:
                sender.stdin.write("before\n")
                sender.stdin.flush()
                wait_until(lambda: b"before" in ring.output().messages, "the client is connected")
                ring.nodes[1].start()
                ring.wait_healthy()
                sender.stdin.write("meanwhile\n")
                sender.stdin.flush()
                wait_until(lambda: b"meanwhile" in ring.output().messages, "the client has run since it was told")
                ring.nodes[0].kill()
                sender.stdin.write("after\n")
                sender.stdin.close()
                self.assertEqual(sender.wait(20), 0)
            self.check_output(ring, [b"before", b"after"])

    def test_the_status_shows_the_effective_timeouts(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            self.assertEqual(ring.status(0)["timing"]["silence"], int(Ring.DEFAULTS["ANEL_SILENCE_MS"]))


if __name__ == "__main__":
    main()
