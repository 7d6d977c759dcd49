"""A ring in strict mode uses none of the token-passing optimizations, and the status reports the ring's mode."""

import subprocess
import tempfile
import unittest

from tests.support.load import Load, check
from tests.support.ports import free_ports
from tests.support.process import BINARIES, FAST_FAILOVER, FAST_MODE, TIMEOUT, Dealer, Ring, is_stopped, main, wait_until
from tests.support.readers import ANEL

STRICT = {"ANEL_MODE": "strict", "ANEL_SILENCE_MS": "60000"}


def check_frozen_member_stops_the_ring(test, ring):
    """The holder has a message, but cannot write it without the vote of the frozen member."""
    ring.wait_healthy()
    with Dealer(ring, 0, "tea", 7) as client:
        client.hello()
        for number in range(1, 20):
            client.push(number, [[0, b"x" * 100_000]])
            test.assertEqual(client.receive_ack(number)[7:], [], "the ack names no holder")
        holder = wait_until(lambda: [node for node in range(3) if ring.status(node)["parked"]], "the token rests")[0]
        frozen = ring.nodes[1 if holder == 2 else 2]
        frozen.pause()
        wait_until(lambda: is_stopped(frozen), "the member is frozen")
        client.push(20, [[0, b"needs every vote"]])
        wait_until(lambda: not ring.status(holder)["holder"], "the token has left for its lap")
        test.assertEqual((ring.status(holder)["sequence"], ring.status(0)["pending_messages"]), (19, 1))
        frozen.resume()
        client.receive_ack(20)


def send_large_bids_through_failures(ring, load):
    """Every bid is large enough to be kept, and two of them fill the token. Each node is killed once, and frozen once."""
    ring.wait_healthy()
    load.start_everywhere([0, 1, 2], batch=3, filler=600_000)
    for node in ring.nodes:
        for fail, recover in (node.kill, node.start), (node.pause, node.resume):
            for pusher in load.pushers:
                pusher.limit = pusher.acked + 6
            wait_until(lambda: load.raise_errors() or any(one.sent > one.acked for one in load.pushers)
                       or all(one.acked >= one.limit for one in load.pushers), "bids are under way")
            fail()
            load.wait_acks(3)
            recover()
            ring.wait_healthy()
    load.finish()


class StrictMode(unittest.TestCase):
    def test_a_frozen_member_stops_a_strict_ring(self):
        with Ring(BINARIES, nodes=3, settings=STRICT) as ring:
            check_frozen_member_stops_the_ring(self, ring)

    def test_kept_bids_survive_kills_freezes_and_a_full_token(self):
        with Ring(BINARIES, nodes=3, settings=FAST_FAILOVER) as ring, Load(ring, on_demand=True) as load:
            send_large_bids_through_failures(ring, load)
            check(self, ring, load)

    def test_the_status_shows_the_mode_while_nodes_switch_one_by_one(self):
        with Ring(BINARIES, nodes=2, settings=FAST_MODE) as ring:
            for node, mode in zip([*ring.nodes, None], ["fast\n", "strict, because the settings differ (strict: 0; fast: 1)", "strict\n"]):
                ring.wait_healthy()
                self.assertIn(f"mode: {mode}", ring.anel("status").stdout)
                self.assertTrue(all(mode.startswith(ring.status(one)["mode"]) for one in range(2)))
                self.assertEqual(ring.anel("send", "--nodes", ring.addresses(), "hello").returncode, 0)
                if node:
                    node.stop()
                    del node.environment["ANEL_MODE"]  # the default is strict
                    node.start()
            for node, mode in zip(ring.nodes, ["strict", "fast"]):
                node.stop()
                node.environment.update(FAST_MODE)
                node.start()
                ring.wait_healthy()
                self.assertEqual([ring.status(one)["mode"] for one in range(2)], [mode, mode])

    def test_the_demo_runs_in_strict_mode_and_has_no_hop_delay_without_clients(self):
        folder, port = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")), free_ports(2)[0]
        up = self.enterContext(subprocess.Popen([ANEL, "up", folder, "--nodes", "2", "--clients", "0", "--base-port", str(port),
                                                 "--http-base-port", "0", "--pull-port", "0",
                                                 "--seconds", str(TIMEOUT)], stderr=subprocess.PIPE, text=True))
        self.addCleanup(up.terminate)
        self.assertTrue(any(line.startswith("anel up: warning: ") and "is in memory" in line for line in up.stderr))
        nodes = ["--nodes", f"127.0.0.1:{port + 1}", "--timeout", "50"]
        self.assertIn("mode: strict", subprocess.run([ANEL, "status", *nodes], capture_output=True, text=True).stdout)
        self.assertRegex(subprocess.run([ANEL, "status", "--json", *nodes], capture_output=True, text=True).stdout, r'"hop_delay_ms": ?0\b')


if __name__ == "__main__":
    main()
