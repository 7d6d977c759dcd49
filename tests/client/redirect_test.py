"""In fast mode, the C++ and Python clients redirect to the token holder. Only clients that ask for `nodes` messages are told
which node that is."""

import collections
import itertools
import os
import subprocess
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import anel
from tests.support.process import BINARIES, FAST_MODE, TIMEOUT, Dealer, Ring, main, wait_until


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
        self.ring = self.enterContext(Ring(BINARIES, nodes=3, settings=FAST_MODE))
        self.ring.wait_healthy()

    def test_busy_clients_converge_on_one_node_without_duplicates(self):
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

    def last_nodes_of_slow_clients(self, options):
        """Returns a function that sends a message from each of three clients, and tells which nodes received them."""
        clients = [self.enterContext(anel.Client(f"localhost:{node.port}", options=options)) for node in self.ring.nodes]

        def send():
            for client in clients:
                client.send("x")
                time.sleep(0.01)  # the pace of the load
            return [node for one in self.ring.output().rounds for node, _ in one][-3:]
        return send

    def test_slow_clients_also_converge_on_one_node(self):
        send = self.last_nodes_of_slow_clients(anel.Options())
        wait_until(lambda: len(set(send())) == 1, "all messages come through one node")
        status = self.ring.anel("status", "--timeout", str(TIMEOUT))
        self.assertEqual(status.returncode, 0, status.stdout)

    def test_clients_with_redirects_disabled_stay_at_their_node(self):
        send = self.last_nodes_of_slow_clients(anel.Options(stay=True, answer_timeout=TIMEOUT))
        self.assertEqual([send() for _ in range(20)], [[0, 1, 2]] * 20)

    def test_acks_name_the_holder_only_after_a_client_requests_the_node_list(self):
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
