"""A node's memory use and connection count stay bounded under attack, and it keeps serving well-behaved clients."""

import concurrent.futures
import contextlib
import os
import resource
import select
import time
import unittest

import msgpack

import anel
from tests.support.attackers import (MIB, Attack, endless_message, endless_small_parts, ignores_busy, never_reads,
                                     resident)
from tests.support.process import (ANELD, BINARIES, TIMEOUT, Dealer, Ring, check_memory, free_ports, main, push_text,
                                   wait_until)
from tests.support.zmtp import MORE, Raw, frame

SMALL = {"ANEL_SESSIONS": "1000", "ANEL_MESSAGE_BYTES": "256KiB", "ANEL_MEMORY_BYTES": "160MiB"}
OWN_FILES = 448  # that a node keeps for itself; the others are for connections


class ResourceLimits(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        cls.files = hard

    def test_a_node_holds_ten_thousand_connections_and_drops_extra_ones(self):
        if self.files < 20_000:
            self.skipTest(f"ulimit -Hn is {self.files}: too few open files for a crowd")
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            most = ring.status(0)["connections_max"]
            self.assertGreater(most, 10_000)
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
                check_memory("MiB beside a crowd", resident(node) / MIB, ring.status(0)["memory_bytes_max"] / MIB)
                more = [Raw(node.port) for _ in range(100)]
                crowd += more
                wait_until(lambda: self.closed(crowd[1:100]) >= 90, "the oldest silent connections make room")
                self.assertEqual(self.closed(more), 0)
                for client in crowd[:1000]:
                    client.close()
                wait_until(lambda: ring.status(0)["connections"] < most - 500, "the node has capacity again")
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
                while time.monotonic() < until or attack.disconnects == 0 or acked == 0:
                    self.assertLess(time.monotonic(), until + TIMEOUT, "nobody was cut, or nothing was acked")
                    most = max(most, resident(ring.nodes[0]))
                    acked += self.push_once(honest, acked + 1)
            check_memory("MiB under attack by clients", most / MIB, bound / MIB)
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

    def test_no_reader_can_fill_the_memory_of_a_node(self):
        with Ring(BINARIES, nodes=1, settings=SMALL, feeds=True) as ring:
            feed = ring.feed_port(0)
            ring.wait_healthy()
            bound = ring.status(0)["memory_bytes_max"]
            sizes = []
            with Attack(feed, endless_small_parts) as attack:
                wait_until(lambda: sizes.append(resident(ring.nodes[0])) or attack.disconnects >= 3,
                           "the reader is cut again and again")
            check_memory("MiB under attack by readers", max(sizes) / MIB, bound / MIB)
            wait_until(lambda: resident(ring.nodes[0]) < bound, "memory is given back")

    @contextlib.contextmanager
    def small_node(self, connections):
        """A ring of one node that has 256 MiB, and open files for so many connections."""
        with Ring(BINARIES, nodes=1, settings={"ANEL_MEMORY_BYTES": "256MiB"}) as ring:
            ring.wait_healthy()
            self.assertEqual(ring.nodes[0].stop(), 0)
            self.with_files(ring, OWN_FILES + connections)
            ring.wait_healthy()
            self.assertEqual(ring.status(0)["connections_max"], connections)
            yield ring

    def test_all_clients_succeed_even_if_their_frames_exceed_the_memory_limit(self):
        """They share a slow network: all frames grow at the same pace, and none is whole before the others nearly are."""
        connections, payloads = 150, [[1, b"x" * 1_000_000]] * 4
        with self.small_node(connections) as ring:
            waiting = {f"client {number}" for number in range(connections)}

            def try_together():
                with contextlib.ExitStack() as sockets:
                    sending = {}
                    for name in waiting:
                        with contextlib.suppress(ConnectionError):
                            client = sockets.enter_context(Raw(ring.nodes[0].port))
                            client.read_greeting()
                            client.send(msgpack.packb([1, "hello", name, 1, 0]))
                            if msgpack.unpackb(client.read_frame())[1] == "welcome":
                                sending[name] = client, memoryview(frame(msgpack.packb([1, "push", name, 1, 1, payloads])))
                    for at in range(0, 4 * MIB, MIB // 8):
                        for client, push in sending.values():
                            with contextlib.suppress(ConnectionError):
                                client.socket.sendall(push[at:at + MIB // 8])
                    for name, (client, _) in sending.items():
                        with contextlib.suppress(ConnectionError):
                            if msgpack.unpackb(client.read_frame())[1] == "ack":
                                waiting.remove(name)
            while left := len(waiting):
                wait_until(lambda: try_together() or len(waiting) < left, "one more client is acked")
            self.assertIn("memory limit reached", ring.log_tail(0, 1000))
            self.assertEqual(ring.status(0)["sequence"], connections * len(payloads))

    def test_clients_beyond_the_connection_limit_succeed_by_retrying(self):
        connections, clients, messages = 64, 80, 16
        with self.small_node(connections) as ring:
            crowd = [anel.Client(ring.addresses()) for _ in range(clients)]
            wait_until(lambda: "too many connections" in ring.log_tail(0), "some find no capacity")

            def send_all(number):
                with crowd[number] as client:
                    for push in [client.push(f"{number} {one} ".ljust(250_000, "x")) for one in range(messages)]:
                        push.result(5 * TIMEOUT)
            with concurrent.futures.ThreadPoolExecutor(clients) as threads:
                list(threads.map(send_all, range(clients)))
            self.assertEqual(sorted(tuple(map(int, one.split()[:2])) for one in ring.output().messages),
                             [(number, one) for number in range(clients) for one in range(messages)])

    def test_memory_is_released_after_the_last_client_is_disconnected(self):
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

    def test_readers_beyond_the_limit_are_disconnected(self):
        with Ring(BINARIES, nodes=1, settings=SMALL, feeds=True) as ring:
            feed = ring.feed_port(0)
            ring.wait_healthy()
            allowed = ring.status(0)["connections_max"] // 4
            crowd = [Raw(feed) for _ in range(allowed + 50)]
            wait_until(lambda: self.closed(crowd) >= 50, "those beyond the limit are cut")
            self.assertEqual(self.closed(crowd), 50)
            for client in crowd:
                client.close()

    def test_connections_that_never_send_a_greeting_are_closed(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            silent = [Raw(ring.nodes[0].port, greet=False) for _ in range(50)]
            wait_until(lambda: self.closed(silent) == 50, "who does not greet is closed")
            for client in silent:
                client.close()

    def with_files(self, ring, most):
        """Starts node 0 with this limit of open files."""
        node = ring.nodes[0]
        node.command = ["prlimit", f"--nofile=64:{most}", ANELD]
        node.start()

    def test_attackers_on_the_cluster_ports_cannot_exhaust_the_file_descriptors(self):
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

    def test_a_node_raises_its_open_file_limit_and_stays_within_it(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            self.assertEqual(ring.nodes[0].stop(), 0)
            self.with_files(ring, 300)
            self.assertEqual(ring.nodes[0].process.wait(TIMEOUT), 2)
            self.assertIn("is limited to 300 open files, but a node needs at least", ring.log_tail(0))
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
