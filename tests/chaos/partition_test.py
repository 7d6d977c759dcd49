"""Tests real nodes under network faults: one-way and full partitions, an isolated token holder, and links that cannot
connect.

The data folder stays shared; only the network is cut.
"""

import contextlib
import os
import pathlib
import subprocess
import threading
import time
import unittest

from tests.support.load import Load, check, verify
from tests.support.process import BINARIES, TIMEOUT, Dealer, main, report_figure, wait_until
from tests.chaos.network import NetworkRing, enter

ALL = [0, 1, 2, 3, 4]


@contextlib.contextmanager
def ring_under_load(nodes):
    """One client of the wire protocol for each of these nodes, each of which may go to all of them."""
    with NetworkRing(BINARIES) as ring, Load(ring) as load:
        ring.wait_healthy()
        load.start_everywhere(nodes)
        load.wait_acks(10)
        yield ring, load


class LibraryClient:
    """`anel send`, which knows all nodes and begins with this one, and is fed line after line."""

    def __init__(self, ring, first_node):
        self.fed = 0
        self.ending = threading.Event()
        self.process = subprocess.Popen(
            [os.path.join(ring.binaries, "anel"), "send", "--id", "library", "--first-node", str(first_node),
             "--timeout", str(TIMEOUT), "-"],
            env=dict(os.environ, ANEL_NODES=ring.addresses()), stdin=subprocess.PIPE, bufsize=0)
        self.feeder = threading.Thread(target=self.feed, daemon=True)
        self.feeder.start()

    def feed(self):
        while not self.ending.wait(0.005):
            self.fed += 1
            self.process.stdin.write(b"library %d\n" % self.fed)
        self.process.stdin.close()

    def finish(self):
        self.ending.set()
        self.feeder.join()
        return self.process.wait(2 * TIMEOUT)


class Partition(unittest.TestCase):
    def finish(self, ring, load):
        """Healed: one ring without hand work, everything acked, and the output right."""
        ring.heal()
        ring.wait_healthy()
        load.wait_acks(10)
        load.finish()
        check(self, ring, load)

    def wait_refused(self, ring, nodes):
        def refused(node):
            with Dealer(ring, node, f"lonely-{node}", 1) as client:
                client.send("hello", f"lonely-{node}", 1, 0)
                return client.socket.poll(1000) and client.receive()[3:4] == ["no_ring"]
        for node in nodes:
            wait_until(lambda node=node: refused(node), f"node {node} says no_ring")

    def longest_silence(self, load, change, until):
        """Of all clients together, from the change until the condition holds and acks have come again."""
        begun = last = time.monotonic()
        longest = 0.0
        acked = sum(pusher.acked for pusher in load.pushers)
        change()
        settled = False
        while True:
            load.raise_errors()
            now, count = time.monotonic(), sum(pusher.acked for pusher in load.pushers)
            if count > acked:
                longest, last, acked = max(longest, now - last), now, count
                if settled:
                    return longest
            self.assertLess(now - begun, TIMEOUT, "acks, or the others' ring, do not come back")
            settled = settled or bool(until())
            time.sleep(0.002)

    # --- whole partitions -----------------------------------------------------------------------------
    def test_an_idle_ring_notices_that_a_machine_has_vanished(self):
        with NetworkRing(BINARIES) as ring:
            ring.wait_healthy()
            ring.part([4], ALL[:4])
            # Only read the log, because any request could wake the ring.
            log = pathlib.Path(ring.nodes[0].log)
            wait_until(lambda: ": nodes 0 1 2 3, " in log.read_text().rpartition(": nodes 0 1 2 3 4, ")[2], "the others form a ring")

    def test_only_the_larger_partition_accepts_messages(self):
        with ring_under_load(ALL) as (ring, load):
            for smaller in ([0, 3], [4]):
                larger = [node for node in ALL if node not in smaller]
                ring.part(smaller, larger)
                ring.wait_healthy(larger)
                self.wait_refused(ring, smaller)
                load.wait_acks(10)
                for node in smaller:
                    self.assertEqual(ring.status(node)["members"], [])
                ring.heal()
                ring.wait_healthy()
            self.finish(ring, load)

    def test_one_of_three_partitions_continues(self):
        """None has more than half. The first that forms a ring says so in the ledger, and the others leave it alone."""
        sides = ([0, 1], [2, 3], [4])
        with ring_under_load(ALL) as (ring, load):
            ring.part(*sides)
            going_on = wait_until(lambda: next(filter(ring.is_healthy, sides), None), "one side is a ring")
            self.wait_refused(ring, [node for node in ALL if node not in going_on])
            epoch = ring.status(going_on[0])["epoch"]
            load.wait_acks(2000)  # some seconds, in which the others could take the ring ten times
            report_figure("view changes meanwhile", ring.status(going_on[0])["epoch"] - epoch)
            self.finish(ring, load)

    def test_a_library_client_fails_over_to_a_working_node(self):
        with NetworkRing(BINARIES) as ring:
            ring.wait_healthy()
            client = LibraryClient(ring, 0)

            def wait_written(count):
                wait_until(lambda: len(ring.output().messages) >= count, f"{count} lines are written")
            wait_written(50)
            ring.part([0, 1], [2, 3, 4])
            ring.wait_healthy([2, 3, 4])
            wait_written(client.fed + 50)
            ring.heal()
            ring.wait_healthy()
            wait_written(client.fed + 50)
            self.assertEqual(client.finish(), 0)
            self.assertEqual(ring.output().messages, [b"library %d" % number for number in range(1, client.fed + 1)])
            verify(self, ring)

    # --- one direction --------------------------------------------------------------------------------
    def test_a_node_that_cannot_receive_is_excluded(self):
        with ring_under_load(ALL) as (ring, load):
            ring.cut([0, 1, 3, 4], [2])
            ring.wait_healthy([0, 1, 3, 4])
            self.wait_refused(ring, [2])
            load.wait_acks(10)
            self.finish(ring, load)

    def test_a_node_that_cannot_send_is_excluded(self):
        with ring_under_load(ALL) as (ring, load):
            ring.cut([0], [1, 2, 3, 4])
            ring.wait_healthy([1, 2, 3, 4])
            self.wait_refused(ring, [0])
            load.wait_acks(10)
            self.finish(ring, load)

    def test_a_one_way_link_failure_excludes_one_of_the_two_nodes(self):
        """All others hear both: one of the two has to stay out, or the ring would stop again and again."""
        with ring_under_load(ALL) as (ring, load):
            silence = self.longest_silence(load, lambda: ring.cut([1], [2]), lambda: ring.is_healthy([0, 1, 3, 4]))
            report_figure("seconds without an ack", silence)
            load.wait_acks(1000)
            self.finish(ring, load)

    # --- the holder -----------------------------------------------------------------------------------
    def cut_off(self, ring, load, holder, also=lambda: None):
        """`also`: done at the same moment."""
        others = [node for node in ALL if node != holder]

        def change():
            ring.part([holder], others)
            also()
        silence = self.longest_silence(load, change, lambda: ring.is_healthy(others))
        report_figure("seconds without an ack", silence)
        ring.heal()
        ring.wait_healthy()

    def test_the_ring_continues_when_the_holder_is_cut_off_under_load(self):
        with ring_under_load(ALL) as (ring, load):
            for _ in range(3):
                self.cut_off(ring, load, ring.holder() or 0)
            self.finish(ring, load)

    def test_the_ring_continues_when_the_holder_of_a_parked_token_is_cut_off(self):
        with NetworkRing(BINARIES) as ring, Load(ring) as load:
            ring.wait_healthy()
            parked = wait_until(lambda: [node for node in ALL if ring.status(node).get("parked")],
                                "a parked token")
            others = [node for node in ALL if node != parked[0]]
            self.cut_off(ring, load, parked[0], also=lambda: load.start_everywhere(others))
            self.finish(ring, load)

    # --- addresses --------------------------------------------------------------------------------------
    def test_nodes_rejoin_the_ring_with_new_addresses(self):
        """As containers do that are taken off a network and put back; two of them have changed places."""
        with ring_under_load(ALL) as (ring, load):
            for moves in ({1: "10.77.0.41"}, {2: "10.77.0.13", 3: "10.77.0.12"}):
                staying = [node for node in ALL if node not in moves]
                ring.part(*[[node] for node in moves], staying)
                ring.wait_healthy(staying)
                ring.heal()
                for node, address in moves.items():
                    ring.move(node, address)
                ring.wait_healthy()
                load.wait_acks(10)
            self.finish(ring, load)

    def test_a_node_rejoins_after_another_node_took_its_address(self):
        with ring_under_load(ALL) as (ring, load):
            ring.part([2], [3], [0, 1, 4])
            ring.wait_healthy([0, 1, 4])
            ring.heal()
            ring.take_off(3)
            ring.move(2, "10.77.0.13")
            ring.wait_healthy([0, 1, 2, 4])
            ring.move(3, "10.77.0.12")
            ring.wait_healthy()
            load.wait_acks(10)
            self.finish(ring, load)

    # --- links ----------------------------------------------------------------------------------------
    def test_a_node_whose_link_cannot_connect_is_excluded_and_readmitted(self):
        """Node 0 is the hardest one: the others wait for its call."""
        for blocked in (0, 3):
            others = [node for node in ALL if node != blocked]
            with self.subTest(blocked=blocked), ring_under_load(ALL) as (ring, load):
                silence = self.longest_silence(load, lambda: ring.block_links(blocked), lambda: ring.is_healthy(others))
                report_figure("seconds without an ack", silence)
                load.wait_acks(1000)
                self.finish(ring, load)


if __name__ == "__main__":
    enter()
    main()
