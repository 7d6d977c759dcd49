"""Busy clients of both libraries redirect to the holder, and only clients that listen for `nodes` are told of it."""

import collections
import itertools
import os
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import anel
from tests.support.process import BINARIES, TIMEOUT, Dealer, Ring, main, wait_until


def send_in_python(address, end):
    """Sends what the program `senders` sends. @return how many messages."""
    count = 0
    with anel.Client(address) as client:
        while not end.is_set():
            client.send(f"0 {count}")
            count += 1
    return count


class Redirect(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, nodes=3))
        self.ring.wait_healthy()

    def test_busy_clients_of_three_nodes_meet_at_one_and_each_message_is_written_once(self):
        ring = self.ring
        senders = []
        for node in ring.nodes[:2]:
            command = [os.path.join(BINARIES, "senders"), f"localhost:{node.port}", "1", str(TIMEOUT * 1000)]
            senders.append(self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)))
            self.addCleanup(senders[-1].kill)
        end = threading.Event()
        python = self.enterContext(ThreadPoolExecutor()).submit(send_in_python, f"localhost:{ring.nodes[2].port}", end)
        self.addCleanup(end.set)

        def have_met():
            entries = [entry for one in ring.output().rounds for entry in one]
            firsts = [at for at, (_, text) in enumerate(entries) if text == b"0 0"]
            all_are_busy = len(firsts) == 3 and len(entries) > firsts[-1] + 300
            return all_are_busy and len({container for container, _ in entries[-300:]}) == 1
        wait_until(have_met, "all messages come through one node", step=0.1)
        end.set()
        counts = [int(sender.communicate(timeout=TIMEOUT)[0].removeprefix(b"0 sent ")) for sender in senders]
        counts.append(python.result(TIMEOUT))
        self.assertEqual(collections.Counter(ring.output().messages),
                         collections.Counter(b"0 %d" % number for count in counts for number in range(count)))

    def test_an_ack_names_the_holder_only_to_a_client_that_has_asked_for_the_nodes(self):
        clients = {(node, asks): self.enterContext(Dealer(self.ring, node, f"{node} {asks}", 1))
                   for node in range(3) for asks in (False, True)}
        for (_, asks), client in clients.items():
            if asks:
                client.send("nodes")
                living = client.receive()[2]
            self.assertEqual(client.hello()[0], "welcome")
        sequences = itertools.count(1)

        def a_holder_is_named():
            """A node names nobody if the token has just come to it, and it may come to each in turn."""
            sequence, named = next(sequences), []
            for (node, asks), client in clients.items():
                client.push(sequence, [[0, "x"]])
                holder = client.receive_ack(sequence)[7:]
                self.assertIn(holder, [[]] + [[address] for address in living if asks and address != living[node]])
                named += holder
            return named
        wait_until(a_holder_is_named, "an ack names the holder")


if __name__ == "__main__":
    main()
