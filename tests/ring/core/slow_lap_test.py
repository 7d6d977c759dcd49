"""A ring with a hop delay, as in the demos: its rounds, its log, and how it handles failures."""

import os
import re
import subprocess
import unittest
from pathlib import Path

from tests.support.process import BINARIES, FAST_FAILOVER, TIMEOUT, Dealer, Ring, is_stopped, main, push_text, wait_until
from tests.support.readers import ANEL


def slow_ring(hop_ms, **settings):
    return Ring(BINARIES, nodes=3, settings={"ANEL_HOP_DELAY_MS": str(hop_ms), "ANEL_LOG": "debug"} | settings)


def log_of(ring):
    return "".join(path.read_text(encoding="utf-8") for path in Path(ring.folder).glob("node_*.log"))


def has_reached_all_nodes(ring, round_number):
    """Returns whether the token has carried a round's result to both nodes that did not write it."""
    log = log_of(ring)
    written = re.search(rf"hop (\d+): .* as round {round_number}\b", log)
    return written and f"hop {int(written[1]) + 2}:" in log


class SlowLap(unittest.TestCase):
    def test_the_log_shows_each_hop_of_an_election(self):
        self.check_log_of_election(b"x")

    def test_the_log_is_the_same_if_the_candidate_keeps_its_bid(self):
        self.check_log_of_election(b"x" * 100_000)

    def check_log_of_election(self, text):
        with slow_ring(20) as ring:
            ring.wait_healthy()
            with Dealer(ring, 1, "tea", 7) as client:
                client.hello()
                # Otherwise, the message's round could take that result along. Any node may have written the hello's round.
                wait_until(lambda: has_reached_all_nodes(ring, 1), "the hello's result has made its lap")
                client.push(1, [[42, text]])
                client.receive_ack(1)
            wait_until(lambda: "node 0 passes on the result of round 2" in log_of(ring), "the result has made its lap")
            for node in ring.nodes:
                node.stop()
            hops = sorted((int(hop), text) for hop, text in re.findall(r"hop (\d+): (.*(?:time 42|wrote 1 ).*)", log_of(ring)))
        self.assertEqual(hops, list(enumerate(["node 1 stands as the candidate; 1 vote; bids: node 1 (time 42)",
                                               "node 2 votes for node 1; 2 votes; bids: node 1 (time 42)",
                                               "node 0 votes for node 1; 3 votes; bids: node 1 (time 42)",
                                               "node 1 won the vote, and wrote 1 message as round 2"], hops[0][0])))

    def test_a_lap_that_is_longer_than_the_token_timeout_survives_a_freeze(self):
        with slow_ring(700, **FAST_FAILOVER) as ring:
            ring.wait_healthy()
            ring.nodes[0].pause()
            wait_until(lambda: is_stopped(ring.nodes[0]), "node 0 is frozen")
            push_text(ring, 1, "without node 0")
            ring.nodes[0].resume()
            ring.wait_healthy()
            push_text(ring, 0, "with node 0")
            self.assertEqual(ring.output().messages, [b"without node 0", b"with node 0"])

    def test_the_wait_for_a_session_does_not_count_against_the_wait_for_an_ack(self):
        """A lap takes 6 s. The hello waits for the lap of another client, and the message then needs its own."""
        with slow_ring(2000) as ring:
            ring.wait_healthy()
            with Dealer(ring, 0, "tea", 7) as client:
                client.hello()
                client.push(1, [[42, b"first"]])
                wait_until(lambda: "bids: node 0 (time 42)" in log_of(ring), "the first lap has begun")
                sent = ring.anel("send", "--first-node", 0, "--timeout", 10, "second")
            self.assertEqual(sent.returncode, 0, sent.stderr)
            self.assertEqual(ring.output().messages, [b"first", b"second"])

    def test_the_demo_clients_get_back_in_step_after_a_client_or_a_node_restarts(self):
        ring = self.enterContext(slow_ring(60))
        ring.wait_healthy()

        def start(number):
            client = self.enterContext(subprocess.Popen([ANEL, "demo", "--client", str(number), "--first-node", str(number),
                                                         "--nodes", ring.addresses(), "--interval-ms", "600",
                                                         "--together", os.path.join(ring.folder, "start")]))
            self.addCleanup(client.kill)
            return client

        def is_whole(lines):
            """Each client has one line, at its own node, and all have the same message number."""
            found = sorted((node, int(text.split()[1]), text.split()[-1]) for node, text in lines)
            return found == [(number, number, found[0][2]) for number in range(3)]

        def wait_for_round(condition, what):
            seen = len(ring.output().rounds) + 1  # one round may be under way
            wait_until(lambda: any(map(condition, ring.output().rounds[seen:])), what)

        clients = [start(number) for number in range(3)]
        wait_for_round(is_whole, "the clients are in step")
        clients[0].terminate()
        self.assertEqual(clients[0].wait(TIMEOUT), 0)
        start(0)
        wait_for_round(is_whole, "client 0 is back in step")
        ring.nodes[1].kill()
        wait_for_round(lambda lines: any(text.startswith(b"client 1") for _, text in lines), "client 1 uses another node")
        ring.nodes[1].start()
        wait_for_round(is_whole, "client 1 is back at its own node")


if __name__ == "__main__":
    main()
