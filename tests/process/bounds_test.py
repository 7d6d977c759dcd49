"""The memory and the connections of a node are bounded, whatever its clients do, and it serves the others meanwhile."""

import contextlib
import os
import resource
import select
import subprocess
import time
import unittest

import msgpack

from parts.attackers import MIB, Attack, endless_message, endless_small_parts, ignores_busy, never_reads, resident
from common import ANELD, BINARIES, PATIENCE, Dealer, Ring, free_ports, main, push_text, report_figure, wait_until
from parts.zmtp import MORE, Raw

SMALL = {"ANEL_SESSIONS": "1000", "ANEL_MESSAGE_BYTES": "256KiB", "ANEL_MEMORY_BYTES": "12MiB"}
MEMORY_OF_A_CONNECTION = 24 * 1024  # of ANEL_MEMORY_BYTES
# What may come between two looks of the node at its memory, on a machine where everything waits for a processor.
OVERSHOOT = 128 * MIB


class Bounds(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        cls.files = hard

    def test_a_node_holds_ten_thousand_connections_cuts_more_and_takes_new_ones_when_others_go(self):
        most = min(10_000, self.files - 1500)
        if most < 2100:
            self.skipTest(f"ulimit -Hn is {self.files}: too few open files for a crowd")
        print(f"{most} connections")
        with Ring(BINARIES, nodes=3, settings={"ANEL_MEMORY_BYTES": str(most * MEMORY_OF_A_CONNECTION)}) as ring:
            ring.wait_healthy()
            node = ring.nodes[0]
            crowd = []
            try:
                for number in range(most - 5):  # the ring of this test asks for status now and then
                    crowd.append(Raw(node.port))
                    if number % 100 == 99:
                        crowd[-1].read_greeting()
                for client in crowd[::100]:
                    client.read_greeting()
                    client.send(msgpack.packb([1, "hello", f"one of many {id(client)}", 1, 0]))
                push_text(ring, 0, "beside thousands")
                wait_until(lambda: ring.status(0)["connections"] >= most - 5, "the node has counted them")
                report_figure("MiB beside a crowd", resident(node) / MIB, ring.status(0)["memory_bytes_max"] / MIB)
                more = [Raw(node.port) for _ in range(100)]
                crowd += more
                wait_until(lambda: self.closed(more) >= 90, "connections beyond the limit are cut")
                self.assertTrue(node.running)
                # They all have one address. Whoever comes from another one is served at their cost.
                elsewhere = [Raw(node.port, address="127.0.0.9") for _ in range(20)]
                crowd += elsewhere
                for client in elsewhere:
                    client.read_greeting()
                self.assertEqual(self.closed(elsewhere), 0)
                for client in crowd[:1000]:
                    client.close()
                wait_until(lambda: ring.status(0)["connections"] < most - 500, "the node has room again")
                push_text(ring, 0, "when others went")
            finally:
                for client in crowd:
                    client.close()
            wait_until(lambda: ring.status(0)["connections"] < 50, "the node has seen them go")
            ring.wait_healthy()
            self.assertEqual(ring.stop(), [0] * 3)

    @staticmethod
    def closed(clients):
        count = 0
        for client in clients:
            client.socket.settimeout(0.01)
            try:
                while client.socket.recv(1000):
                    pass
                count += 1
            except TimeoutError:
                pass
            except OSError:
                count += 1
        return count

    def test_no_client_can_fill_the_memory_of_a_node(self):
        with Ring(BINARIES, nodes=3, settings=SMALL) as ring:
            ring.wait_healthy()
            bound = ring.status(0)["memory_bytes_max"]
            most = 0
            functions = [endless_message, endless_small_parts, ignores_busy, never_reads] * 2
            with Attack(ring.nodes[0].port, *functions) as attack, Dealer(ring, 0, "honest", 3) as honest:
                honest.hello()
                until = time.monotonic() + 6
                acked = 0
                while time.monotonic() < until or attack.cut == 0 or acked == 0:
                    self.assertLess(time.monotonic(), until + PATIENCE, "nobody was cut, or nothing was acked")
                    most = max(most, resident(ring.nodes[0]))
                    acked += self.push_once(honest, acked + 1)
            report_figure("MiB under attack by clients", most / MIB, (bound + OVERSHOOT) / MIB)
            ring.wait_healthy()
            wait_until(lambda: resident(ring.nodes[0]) < bound, "memory is given back")
            wait_until(lambda: ring.status(0)["connections"] < 5, "the attackers are gone")
            push_text(ring, 0, "afterwards")
            self.assertEqual(ring.stop(), [0] * 3)

    @staticmethod
    def push_once(client, sequence):
        """@return 1 when it was acked, 0 when it has to be said again."""
        client.push(sequence, [[1, b"honest"]])
        while client.socket.poll(500):
            reply = client.receive()
            if reply[0] == "ack" and reply[2] >= sequence:
                return 1
            if reply[0] == "reject":  # its own connection was cut perhaps
                client.send("hello", client.client_id, client.instance, sequence)
            if reply[0] in ("busy", "welcome"):
                return 0
        client.send("hello", client.client_id, client.instance, sequence)
        return 0

    def test_no_reader_can_fill_the_memory_of_a_node_and_no_client_pays_for_it(self):
        feed, = free_ports(1)
        with Ring(BINARIES, nodes=1, settings={**SMALL, "ANEL_FEED_PORT": str(feed)}) as ring:
            ring.wait_healthy()
            bound = ring.status(0)["memory_bytes_max"]
            most = 0
            with Raw(ring.nodes[0].port) as client, Attack(feed, endless_small_parts) as attack:
                client.read_greeting()  # libzmq ends a connection whose first frame comes before its own READY is out
                client.send(bytes(2000), MORE)  # the rest of its message is late
                until = time.monotonic() + PATIENCE
                while attack.cut < 3:
                    self.assertLess(time.monotonic(), until, "nobody was cut")
                    most = max(most, resident(ring.nodes[0]))
                    push_text(ring, 0, "meanwhile")
                self.assertEqual(self.closed([client]), 0)
            report_figure("MiB under attack by readers", most / MIB, (bound + OVERSHOOT) / MIB)

    def test_one_heavy_connection_does_not_shield_many_light_ones(self):
        with Ring(BINARIES, nodes=1, settings=SMALL) as ring, contextlib.ExitStack() as sockets:
            ring.wait_healthy()
            node, bound = ring.nodes[0], ring.status(0)["memory_bytes_max"]
            light = [sockets.enter_context(Raw(node.port)) for _ in range(200)]
            for client in light:
                client.read_greeting()
            with Attack(node.port, endless_message):
                for client in light:
                    client.socket.sendall(bytes([MORE, 1, 0]) * 20_000)  # 60 KB that take 1.3 MB
                wait_until(lambda: self.closed(light) > 0, "light connections are cut")
            wait_until(lambda: resident(node) < bound, "memory is within its bound")

    def test_memory_is_given_back_after_the_last_client_was_cut(self):
        with Ring(BINARIES, nodes=1, settings=SMALL) as ring:
            ring.wait_healthy()
            node, bound = ring.nodes[0], ring.status(0)["memory_bytes_max"]
            for _ in range(3):
                with Raw(node.port) as client, contextlib.suppress(ConnectionError):
                    client.read_greeting()
                    parts = b""
                    while not select.select([client.socket], [client.socket], [], 20)[0]:  # until it is closed
                        parts = parts or bytes([MORE, 1, 0]) * 20_000
                        parts = parts[client.socket.send(parts):]
                wait_until(lambda: resident(node) < bound, "memory is within its bound")

    def test_readers_beyond_the_limit_are_cut(self):
        feed, = free_ports(1)
        with Ring(BINARIES, nodes=1, settings={**SMALL, "ANEL_FEED_PORT": str(feed)}) as ring:
            ring.wait_healthy()
            allowed = ring.status(0)["connections_max"] // 4
            crowd = [Raw(feed) for _ in range(allowed + 50)]
            wait_until(lambda: self.closed(crowd) >= 50, "those beyond the limit are cut")
            self.assertEqual(self.closed(crowd), 50)
            crowd.append(Raw(feed, address="127.0.0.9"))  # at the cost of the others, which all have one address
            wait_until(lambda: self.closed(crowd) == 51, "one more is cut")
            self.assertEqual(self.closed(crowd[-1:]), 0)
            for client in crowd:
                client.close()

    def test_connections_that_never_greet_are_closed(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            silent = [Raw(ring.nodes[0].port, greet=False) for _ in range(50)]
            wait_until(lambda: self.closed(silent) == 50, "who does not greet is closed")
            for client in silent:
                client.close()

    def with_files(self, ring, most):
        """Starts node 0 with this limit of open files."""
        node = ring.nodes[0]
        with open(node.log, "ab") as log:
            node.process = subprocess.Popen(
                [ANELD], env=node.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (64, most)))

    def test_strangers_at_the_ports_for_nodes_cannot_use_up_the_open_files(self):
        link, = free_ports(1)
        settings = {"ANEL_SEGMENT_BYTES": "64KiB", "ANEL_LINK_PORTS": f"{link}-{link}"}
        with Ring(BINARIES, nodes=1, settings=settings) as ring:
            ring.wait_healthy()
            self.assertEqual(ring.nodes[0].stop(), 0)
            self.with_files(ring, 600)
            ring.wait_healthy()
            for port in int(ring.nodes[0].environment["CLUSTER_PORT"]), link:
                with self.subTest(port), contextlib.ExitStack() as crowd:
                    most = 0
                    for number in range(1000):
                        crowd.enter_context(Raw(port, greet=False)).socket.recv(1)  # until the node has accepted it
                        if number % 100 == 99:
                            push_text(ring, 0, "x" * 70_000)  # needs a new segment and a checkpoint
                            most = max(most, len(os.listdir(f"/proc/{ring.nodes[0].process.pid}/fd")))
                    self.assertLess(most, 400)
            self.assertEqual(ring.stop(), [0])

    def test_the_limit_of_open_files_is_raised_and_minded(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            self.assertEqual(ring.nodes[0].stop(), 0)
            self.with_files(ring, 300)
            self.assertEqual(ring.nodes[0].process.wait(PATIENCE), 2)
            self.assertIn("may have 300 files open; a node needs at least", ring.log_tail(0))
            self.with_files(ring, 600)
            ring.wait_healthy()
            allowed = ring.status(0)["connections_max"]
            self.assertLess(allowed, 600)
            self.assertIn(f"allows {allowed} client connections", ring.log_tail(0))
            crowd = [Raw(ring.nodes[0].port) for _ in range(700)]
            wait_until(lambda: self.closed(crowd) >= 700 - allowed, "those beyond the limit are cut")
            for client in crowd:
                client.close()
            wait_until(lambda: ring.status(0)["connections"] < 50, "the node has seen them go")
            push_text(ring, 0, "afterwards")
            self.assertEqual(ring.stop(), [0])


if __name__ == "__main__":
    main()
