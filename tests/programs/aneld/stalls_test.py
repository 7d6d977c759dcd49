"""Slow syncs and a blocked log pipe do not stop a node, and its log reports the real cause of a stall."""

import contextlib
import os
import re
import signal
import subprocess
import time
import unittest

from tests.support.gateway import Gateway
from tests.support.load import Load
from tests.support.process import (BINARIES, FAST_FAILOVER, TIMEOUT, Dealer, Ring, file_bytes, is_stopped, main, push_text,
                                   wait_until)
from tests.support.reading import ReadingTest, SingleNodeRing, run
from tests.support.slow_disk import FOREVER, SlowDisk
from tests.support.watched_process import Watched


def log_of(node):
    return file_bytes(node.log).decode()


class SlowSyncs(unittest.TestCase):
    def test_a_node_stays_responsive_while_its_grant_waits_for_the_disk(self):
        ring = Ring(BINARIES, nodes=3)
        disk = SlowDisk(ring.nodes[0])
        with ring:
            ring.wait_healthy()
            disk.syncs_take(FOREVER)
            ring.nodes[1].kill()
            ring.nodes[2].kill()
            wait_until(lambda: ring.status(0)["state"] == "granting", "node 0 waits for its grant")
            ring.nodes[1].start()
            push_text(ring, 1, "without node 0")
            self.assertEqual(ring.status(0)["state"], "granting")
            disk.syncs_take(0)
            ring.wait_healthy([0, 1])
            self.assertRegex(log_of(ring.nodes[0]), r"slow storage: a sync took \d+\.\d s")

    def test_a_sync_that_suddenly_hangs_does_not_hold_a_strict_token(self):
        ring = Ring(BINARIES, nodes=3)
        disk = SlowDisk(ring.nodes[0])
        with ring, Dealer(ring, 0, "tea", 7) as client:
            ring.wait_healthy()
            client.hello()
            for number in range(1, 21):
                client.push(number, [[0, b"quick"]])
                client.receive_ack(number)
            epoch = ring.status(1)["epoch"]
            disk.syncs_take(FOREVER)
            client.push(21, [[0, b"hangs"]])
            wait_until(lambda: ring.status(1)["sequence"] == 21, "the token has brought the result")
            self.assertEqual(ring.status(1)["epoch"], epoch)
            disk.syncs_take(0)
            client.receive_ack(21)

    def test_slow_acks_cause_a_warning_but_fail_no_health_probe(self):
        ring = Ring(BINARIES, nodes=3, http=True)
        disk = SlowDisk(*ring.nodes)
        disk.syncs_take(0.002)

        def is_named():
            status = ring.anel("status", "--healthy", "--timeout", TIMEOUT)
            self.assertEqual(status.returncode, 0, status.stdout)
            return re.search(r"(?s)acks have been taking over 500 ms, because node (\d) is slow to write.*degraded", status.stdout)
        with ring, Load(ring) as load:
            ring.wait_healthy()
            load.start("client", [0], pause=0.05)
            load.wait_acks(30)
            disk.syncs_take(1)
            node = int(wait_until(is_named, "the status names a node", step=0.5)[1])
            self.assertEqual(ring.metrics(node)["anel_slow_acks"], 1)
            disk.syncs_take(0)
            wait_until(lambda: ring.anel("status").returncode == 0, "the warning ends", step=0.5)

    def test_a_node_stays_responsive_while_it_rotates_the_output(self):
        ring = Ring(BINARIES, nodes=1)
        disk = SlowDisk(*ring.nodes)
        with ring, Dealer(ring, 0, "rotate/test", 1) as client:
            push_text(ring, 0, "in the first file")
            disk.syncs_take(FOREVER)
            client.send("hello", client.client_id, client.instance, 0)
            wait_until(lambda: any(name.startswith(".output.") for name in os.listdir(ring.data)), "the rotation begins")
            self.assertEqual(ring.status(0)["state"], "operational")
            disk.syncs_take(0)
            self.assertEqual(client.receive()[0], "welcome")
            self.assertIn("output.000001.txt", os.listdir(ring.data))


class SlowSyncsAtAFeed(ReadingTest):
    def setUp(self):
        self.ring = SingleNodeRing()
        self.disk = SlowDisk(*self.ring.nodes)
        self.enterContext(self.ring)
        self.addCleanup(self.disk.syncs_take, 0)
        self.ring.write([b"first"])

    def keep_reading(self, seconds):
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            self.assertEqual(run("read", self.ring.feed(0), "--raw"), (0, b"first\n", ""))
            time.sleep(0.2)

    def test_readers_get_the_durable_messages_while_a_round_waits_for_its_sync(self):
        with Dealer(self.ring, 0, "late", 1) as client:
            client.hello()
            self.disk.syncs_take(FOREVER)
            client.push(1, [[0, b"second"]])
            wait_until(lambda: b"second" in file_bytes(os.path.join(self.ring.data, "output.txt")), "the round is written")
            ahead = self.start("watch", self.ring.feed(0), "--raw", "--sequence", "3..", "--count", "1")
            self.keep_reading(2.5)  # two of the feed's heartbeats
            self.disk.syncs_take(0)
            client.receive_ack(1)
        self.ring.write([b"third"])
        self.assertEqual(ahead.communicate(timeout=TIMEOUT)[0], b"third\n")

    def test_a_slow_cursor_commit_does_not_delay_other_readers(self):
        self.disk.syncs_take(FOREVER)
        named = self.start("read", self.ring.feed(0), "--raw", "--reader", "billing", "--exec", "cat").may_exit(0)
        self.keep_reading(7)  # two of the reader's timeouts
        self.assertIsNone(named.poll())
        self.disk.syncs_take(0)
        self.assertEqual((named.communicate(timeout=TIMEOUT)[0], named.returncode), (b"first\n", 0))
        self.assertEqual(run("read", self.ring.feed(0), "--reader", "billing"), (0, b"", ""))


class BlockedLog(unittest.TestCase):
    def full_pipe(self, path):
        """Creates a named pipe that takes no more. @return a descriptor to read it"""
        os.mkfifo(path)
        pipe = os.open(path, os.O_RDWR | os.O_NONBLOCK)
        self.addCleanup(os.close, pipe)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(pipe, b"\n" * 4096)
        return pipe

    def test_a_node_reports_log_lines_dropped_while_its_log_was_blocked(self):
        ring = Ring(BINARIES, nodes=1, settings={f"ANEL_UNKNOWN_{number}_{'X' * 200}": "1" for number in range(1500)})
        ring.log_tail = lambda node: "(a pipe)"
        pipe, log = self.full_pipe(ring.nodes[0].log), bytearray()

        def dropped():
            with contextlib.suppress(BlockingIOError):
                log.extend(os.read(pipe, 2**20))
            return re.search(rb"dropped (\d+) log lines, because standard error was not being read", log)
        with ring:
            push_text(ring, 0, "while nobody reads")
            self.assertGreater(int(wait_until(dropped, "the log counts its gap")[1]) + log.count(b"ANEL_UNKNOWN_"), 1500)
            self.assertEqual(ring.stop(), [0])
            dropped()
            self.assertIn(b"left the ring", log)

    def test_a_blocked_log_pipe_stalls_neither_the_gateway_nor_a_node_exit(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            pipe = os.path.join(ring.folder, "pipe")
            self.full_pipe(pipe)
            blocked = ["sh", "-c", f'exec "$@" 2>{pipe}', "sh"]
            gateway = Gateway(ring, before=blocked)
            gateway.process = Watched(gateway.command)
            self.addCleanup(gateway.kill)

            def is_ready():
                with contextlib.suppress(ConnectionError):
                    return gateway.request("GET", "/readyz").status == 200
            wait_until(is_ready, "the gateway is ready")
            gateway.post("/message", b"while nobody reads")
            gateway.process.terminate()
            self.assertEqual(subprocess.call([*blocked, *ring.nodes[0].command], env=ring.nodes[0].environment, timeout=TIMEOUT), 14)
            self.assertEqual(gateway.process.wait(TIMEOUT), 0)


class StallCauses(unittest.TestCase):
    def test_a_resumed_node_logs_how_long_it_was_paused(self):
        with Ring(BINARIES, nodes=3, settings=FAST_FAILOVER) as ring:
            ring.wait_healthy()
            node = ring.nodes[1]
            node.pause()
            wait_until(lambda: is_stopped(node), "it is paused")
            begun, before = time.monotonic(), len(log_of(node))
            wait_until(lambda: push_text(ring, 0, "meanwhile") and time.monotonic() > begun + 1, "a second has passed")
            seconds = time.monotonic() - begun
            node.resume()
            ring.wait_healthy()
            told = re.findall(r"this node was paused for ([\d.]+) s", log_of(node)[before:])
            self.assertGreater(max(map(float, told), default=0), seconds - 0.1)

    def test_two_nodes_that_leave_together_are_never_reported_as_failed(self):
        with Ring(BINARIES, settings={"ANEL_TOKEN_TIMEOUT_MS": "3000"}) as ring:
            staying, leaving = ring.nodes[:3], ring.nodes[3:]
            for _ in range(3):
                ring.wait_healthy()
                before = [len(log_of(node)) for node in staying]
                for node in leaving:
                    node.signal(signal.SIGTERM)
                self.assertEqual([node.stop() for node in leaving], [0, 0])
                ring.wait_healthy([0, 1, 2])
                for node, start in zip(staying, before):
                    wait_until(lambda: "nodes 0 1 2," in log_of(node)[start:], "the view is logged")
                    self.assertNotRegex(log_of(node)[start:], "node [34] was dropped|connection to node [34]")
                    self.assertEqual(set(re.findall(r"node (\d) left gracefully", log_of(node)[start:])), {"3", "4"})
                for node in leaving:
                    node.start()


if __name__ == "__main__":
    main()
