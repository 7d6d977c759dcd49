"""Tests adding and revoking client keys while the ring is running."""

import contextlib
import os
import pathlib
import re
import shutil
import time
import unittest
import urllib.request

import zmq
from zmq.utils.monitor import recv_monitor_message

import anel
from anel.key import read_key
from tests.support.process import BINARIES, TIMEOUT, TIMEOUT_MS, Ring, free_ports, main, try_until, wait_until
from tests.support.zmtp import Raw

LONG_TIMEOUT = "--timeout", str(TIMEOUT)


class Keys(unittest.TestCase):
    def test_adding_the_first_key_locks_out_clients_without_one(self):
        with Ring(BINARIES, nodes=2, feeds=True) as ring:
            ring.wait_healthy()
            with anel.Client(ring.addresses()) as old:
                old.send("in time", timeout=TIMEOUT)
                ring.anel_key("new", "alice")
                for node in 0, 1:
                    ring.wait_needs_keys(node)
                old.push("late")
                wait_until(lambda: "this ring needs a key" in str(old.last_error), "the client that was connected is told why")
                with self.assertRaises(anel.Error):
                    old.close(0)
            with anel.Reader(ring.feed(0)) as feed:
                wait_until(lambda: feed.read(0.1) is None and "this ring needs a key" in str(feed.last_error),
                           "the feed needs a key")

            self.assertIn('"durable":1', ring.try_send("--key", ring.key_file("alice"), "by the command", seconds=TIMEOUT))
            with anel.Client(ring.addresses(), key_file=ring.key_file("alice")) as client:
                client.send("by the library")
            self.assertIn("wrong_name", ring.try_send("--key", ring.key_file("alice"), "--id", "bob", "never", seconds=TIMEOUT))
            with anel.Reader(ring.feed(0), key_file=ring.key_file("alice")) as feed:
                wait_until(lambda: feed.read(TIMEOUT).payload == b"by the library", "Python reads with a key")
            self.assertIn("this ring needs a key", ring.anel("read", ring.feed(0)).stderr)
            self.assertEqual(ring.anel("read", ring.feed(0), "--key", ring.key_file("alice"), "--raw", "-n", "1").stdout,
                             "by the library\n")
            payloads = ring.output().messages
            self.assertEqual([payloads.count(one) for one in (b"by the command", b"by the library", b"late", b"never")],
                             [1, 1, 0, 0])

    def test_a_node_warns_if_it_accepts_unauthenticated_pushes_from_the_network(self):
        for bind, warnings in ("localhost", 0), ("*", 1):
            with self.subTest(bind), Ring(BINARIES, nodes=1, settings={"ANEL_BIND": bind, "ANEL_ALLOW_ANONYMOUS": "on"}) as ring:
                ring.wait_healthy()
                self.assertEqual(ring.anel("status", "--timeout", str(TIMEOUT)).stdout.count(
                    "anyone on the network can write"), warnings)
                ring.anel_key("new", "alice")
                ring.wait_needs_keys(0)
                self.assertNotIn("anyone", ring.anel("status", *LONG_TIMEOUT, ring.data).stdout)
                self.assertEqual(ring.log_tail(0).count("anyone who can reach"), warnings)
                ring.anel_key("remove", "alice", "--open")
                ring.wait_needs_no_keys(0)
                wait_until(lambda: ring.log_tail(0).count("anyone who can reach") == 2 * warnings, "it warns again")

    def everybody_is_told(self, ring, words, key=None):
        """Each of our programs and libraries comes with this key or without one, and says these words."""
        given = ("--key", key) if key else ()
        gone = f"127.0.0.1:{free_ports(1)[0]}"  # what the client says of this node must not hide the reason
        elsewhere = os.path.join(ring.folder, "elsewhere")
        os.makedirs(elsewhere, exist_ok=True)
        for command in (("send", "--nodes", f"{ring.addresses()},{gone}", "never"), ("rotate",), ("read", ring.feed(0)),
                        ("status", *LONG_TIMEOUT), ("doctor", elsewhere, *LONG_TIMEOUT)):
            def says_it(seconds):
                limit = ("--timeout", str(seconds)) if command[0] in ("send", "rotate") else ()
                done = ring.anel(*command, *limit, *given, cwd=elsewhere)
                return done.returncode != 0 and words in done.stdout + done.stderr
            try_until(says_it, f"anel {command[0]} says that {words}")
        with contextlib.suppress(anel.Error), anel.Client(ring.addresses(), key_file=key) as client:
            client.push("never")
            wait_until(lambda: words in str(client.last_error), "the client in Python says so")
            client.close(0)
        with anel.Reader(ring.feed(0), key_file=key) as feed:
            wait_until(lambda: feed.read(0.1) is None and words in str(feed.last_error), "the reader in Python says so")

    def test_programs_without_a_key_are_told_that_the_ring_needs_one(self):
        # A node logs one refusal per address and minute. If it started without keys, that could be a different refusal.
        ring = Ring(BINARIES, nodes=1, feeds=True)
        ring.anel_key("new", "alice")
        with ring:
            ring.wait_healthy()
            self.everybody_is_told(ring, "this ring needs a key")
            wait_until(lambda: "refused 127.0.0.1: this ring needs a key" in ring.log_tail(0, 100), "the log names them")

    def test_programs_with_a_key_are_told_that_the_ring_has_none(self):
        with Ring(BINARIES, nodes=1, feeds=True) as ring:
            ring.wait_healthy()
            other = os.path.join(ring.folder, "other")
            os.mkdir(other)
            ring.anel("key", "new", "alice", other, cwd=ring.folder).check_returncode()
            self.everybody_is_told(ring, "this ring has no keys", ring.key_file("alice"))
            wait_until(lambda: "refused 127.0.0.1: this ring has no keys" in ring.log_tail(0, 100), "the log names them")

    def test_anel_status_needs_a_key_or_access_to_the_data_folder(self):
        with Ring(BINARIES, nodes=2, feeds=True) as ring, Ring(BINARIES, nodes=1, feeds=True) as without_keys:
            ring.anel_key("new", "alice")
            for node in 0, 1:
                ring.wait_needs_keys(node)
            ring.wait_healthy()
            without_keys.wait_healthy()
            for access in (ring.data,), ("--key", ring.key_file("alice")):
                self.assertEqual(ring.anel("status", "--healthy", *LONG_TIMEOUT, *access).returncode, 0, access)
            self.assertRegex(ring.anel("doctor", ring.data, *LONG_TIMEOUT).stdout, r"ok +node 1 .*operational")
            self.assertEqual(without_keys.anel("status", "--healthy", *LONG_TIMEOUT, ring.data).returncode, 0)
            with ring.context.socket(zmq.DEALER) as client:
                client.linger = 0
                client.curve_serverkey, client.curve_publickey, client.curve_secretkey = ring.status_keys()
                client.connect(ring.address(0))
                client.send(b"never")
                self.assertTrue(client.poll(TIMEOUT_MS))
                self.assertIn(b"is only allowed to query the status", client.recv())

    def test_a_node_switches_to_a_replaced_key_pair(self):
        with Ring(BINARIES, nodes=1, feeds=True, keys=["alice"]) as ring:
            other = pathlib.Path(ring.folder, "other")
            other.mkdir()
            ring.anel("key", "new", "bob", str(other), cwd=ring.folder).check_returncode()
            for name in "clients/bob.key", "server.key", "server.key_secret":
                shutil.copy(other / ".anel" / name, os.path.join(ring.data, ".anel", name))
            with anel.Client(ring.addresses(), key_file=ring.key_file("bob")) as client:
                client.send("with the new key", timeout=30)

    def test_a_node_does_not_regenerate_a_missing_secret_key(self):
        with Ring(BINARIES, nodes=1, feeds=True, keys=["alice"]) as ring:
            secret = os.path.join(ring.data, ".anel", "server.key_secret")
            os.remove(secret)
            wait_until(lambda: f"cannot read {secret}" in ring.log_tail(0), "the node says so")
            self.assertTrue(ring.status(0)["taking_pushes"], "it still has the pair")
            self.assertIn(f"cannot read {secret}", ring.anel("key", "new", "bob", ring.data, cwd=ring.folder).stderr)
            self.assertFalse(os.path.exists(secret))
            self.assertIn("server.key_secret is missing", ring.anel("doctor", ring.data).stdout)

    def test_attackers_with_many_addresses_cannot_lock_out_authorized_clients(self):
        with Ring(BINARIES, nodes=1, settings={"ANEL_MEMORY_BYTES": "256MiB"}, keys=["alice"], feeds=True) as ring, \
                contextlib.ExitStack() as sockets:
            for number in range(ring.status(0)["connections_max"]):
                address = f"127.0.{1 + number // 200}.{1 + number % 200}"
                sockets.enter_context(Raw(ring.nodes[0].port, greet=False, address=address))
            client = sockets.enter_context(ring.context.socket(zmq.DEALER))
            client.linger, client.reconnect_ivl = 0, -1  # it gets one try
            read_key(ring.key_file("alice")).encrypt(client)
            client.connect(f"tcp://127.0.0.1:{ring.nodes[0].port}")
            client.send(b"hello")
            self.assertTrue(client.poll(30_000))

    def test_every_kind_of_unauthorized_client_is_counted_and_logged(self):
        with Ring(BINARIES, nodes=1, http=True, feeds=True, keys=["alice"]) as ring, contextlib.ExitStack() as sockets:
            node = ring.nodes[0]

            def counted(name):
                with urllib.request.urlopen(f"http://127.0.0.1:{ring.http[0]}/metrics", timeout=30) as answer:
                    return int(re.search(rf"^anel_{name}_total (\d+)", answer.read().decode(), re.MULTILINE)[1])

            def with_another_rings_key():
                client = ring.context.socket(zmq.DEALER)
                client.linger, client.reconnect_ivl = 0, -1
                client.curve_publickey, client.curve_secretkey = zmq.curve_keypair()
                client.curve_serverkey = zmq.curve_keypair()[0]
                client.connect(f"tcp://127.0.0.1:{node.port}")
                return client
            strangers = (lambda: Raw(node.port), lambda: Raw(int(node.environment["CLUSTER_PORT"])),
                         with_another_rings_key, lambda: Raw(int(node.environment["ANEL_FEED_PORT"])))
            before = counted("bad_handshakes")
            for number, stranger in enumerate(strangers, 1):
                sockets.enter_context(stranger())
                wait_until(lambda: counted("bad_handshakes") >= before + number, f"stranger {number} is counted")
            wait_until(lambda: "W node 0: refused " in ring.log_tail(0), "they are logged")

    def test_a_node_logs_each_unauthorized_address_only_once(self):
        with Ring(BINARIES, nodes=1, http=True, feeds=True, keys=["alice"]) as ring:
            node = ring.nodes[0]

            def until_logged(address, port, greet):
                """It comes again, as a client does: a connection may end before the node has seen its address."""
                def is_logged():
                    with Raw(port, greet=greet, address=address) as stranger, contextlib.suppress(ConnectionError):
                        stranger.read_exactly(1000 if greet else 10)  # until the node closes it, or begins to greet
                    return f"refused {address}" in ring.log_tail(0, 100)
                wait_until(is_logged, f"{address} is logged")

            def without_key(address):
                until_logged(address, node.port, greet=True)

            def leaves_at_the_greeting(address):
                until_logged(address, int(node.environment["ANEL_FEED_PORT"]), greet=False)

            def without_token(address):
                with Raw(ring.http[0], greet=False, address=address) as stranger:
                    stranger.socket.sendall(b"GET /?token=wrong HTTP/1.1\r\nHost: anel.example.org\r\n\r\n")
                    self.assertEqual(stranger.read_exactly(12), b"HTTP/1.1 401")
            tries = without_key, without_token, leaves_at_the_greeting
            for first in range(3):
                for attempt in tries[first:] + tries[:first]:
                    attempt(f"127.0.1.{first + 1}")
            wait_until(lambda: "refused 127.0.1.3" in ring.log_tail(0), "the last one is logged")
            self.assertEqual(re.findall(r"refused 127\.0\.1\.(\d): ([^;\n]+)", ring.log_tail(0, 100)),
                             [("1", "this ring needs a key, but the peer has no key or a key for another ring"),
                              ("2", "the status page requires a token"),
                              ("3", "this ring needs a key, and the peer disconnected without presenting one")])

    def test_revoking_one_key_does_not_affect_the_others(self):
        with Ring(BINARIES, nodes=2, feeds=True) as ring:
            ring.anel_key("new", "alice")
            ring.anel_key("new", "bob")
            ring.anel_key("new", "reader", "--rights", "read")
            bob = anel.Client(ring.addresses(), key_file=ring.key_file("bob"))
            alice = anel.Client(ring.addresses(), key_file=ring.key_file("alice"))
            bob.send("from bob", timeout=30)
            alice.send("from alice", timeout=30)
            ring.anel_key("remove", "alice")
            wait_until(lambda: alice.push("too late") and "this key is not authorized" in str(alice.last_error),
                       "alice is shut out, also where she was connected", step=0.2)
            bob.send("bob stays", timeout=30)
            for client in alice, bob:
                try:
                    client.close(1)
                except anel.Error:
                    self.assertIs(client, alice)
            self.assertIn("\"durable\":0", ring.try_send("--key", ring.key_file("reader"), "never"))
            with anel.Reader(ring.feed(1), key_file=ring.key_file("reader")) as feed:
                wait_until(lambda: b"from bob" in feed.read(TIMEOUT).payload, "the reader gets the message")

            ring.stop()
            ring.start()
            with anel.Client(ring.addresses(), key_file=ring.key_file("bob")) as client:
                client.send("after a restart the nodes have the same key", timeout=30)

    def test_revoking_a_key_closes_its_connections_even_if_they_are_idle(self):
        with Ring(BINARIES, nodes=1, feeds=True) as ring, contextlib.ExitStack() as sockets:
            # A node remembers which key last spoke on each descriptor. If alice had connected before, a silent connection
            # could get that descriptor, and be closed before it has sent anything.
            ring.anel_key("new", "alice")
            ring.anel_key("new", "bob")
            ring.wait_served("bob")

            def connected(port):
                """@return a socket of alice, and the monitor that tells when its connection ends"""
                client = sockets.enter_context(ring.context.socket(zmq.DEALER))
                client.linger, client.reconnect_ivl = 0, -1
                read_key(ring.key_file("alice")).encrypt(client)
                events = sockets.enter_context(client.get_monitor_socket(zmq.EVENT_HANDSHAKE_SUCCEEDED | zmq.EVENT_DISCONNECTED))
                sockets.callback(client.disable_monitor)
                client.connect(f"tcp://127.0.0.1:{port}")
                self.assertTrue(events.poll(30_000))
                self.assertEqual(recv_monitor_message(events)["event"], zmq.EVENT_HANDSHAKE_SUCCEEDED)
                return client, events
            ports = ring.nodes[0].port, int(ring.feed(0).rsplit(":", 1)[1])
            idle, silent = ([connected(port) for port in ports] for _ in range(2))
            for client, _ in idle:
                client.send(b"hello")
                self.assertTrue(client.poll(30_000))
            ring.anel_key("remove", "alice")
            for _, events in idle:
                self.assertTrue(events.poll(TIMEOUT_MS))
            for client, events in silent:
                self.assertFalse(events.poll(0), "the node does not know the key of a silent connection")
                client.send(b"", zmq.NOBLOCK)  # as ZMQ_PROBE_ROUTER does
                self.assertTrue(events.poll(TIMEOUT_MS), "its first message ends a connection, whatever it says")

    def test_deleting_the_last_key_does_not_disable_authentication(self):
        with Ring(BINARIES, nodes=1, feeds=True) as ring:
            ring.anel_key("new", "alice")
            ring.wait_needs_keys(0)
            os.remove(os.path.join(ring.data, ".anel", "clients", "alice.key"))
            wait_until(lambda: "this key is not authorized" in ring.try_send("--key", ring.key_file("alice"), "late"),
                       "alice is out")
            ring.wait_needs_keys(0)
            wait_until(lambda: "so all clients are rejected" in ring.log_tail(0), "the node says so")
            self.assertIn("so all clients are rejected", ring.anel("key", "list", ring.data).stdout)
            ring.anel_key("new", "bob")
            ring.anel_key("remove", "bob", "--open")
            ring.wait_needs_no_keys(0)

    def test_anel_doctor_warns_of_a_secret_key_that_others_can_read(self):
        with Ring(BINARIES, nodes=1, feeds=True) as ring:
            ring.anel_key("new", "alice")
            secret = os.path.join(ring.data, ".anel", "server.key_secret")
            for mode, warned in (0o660, True), (0o604, True), (0o600, False):
                os.chmod(secret, mode)
                told = ring.anel("doctor", ring.data).stdout
                self.assertEqual(bool(re.search(f"(?m)^warn +secret key .*chmod 600 {secret}", told)), warned, told)

    def test_anel_restore_lists_the_restored_keys(self):
        with Ring(BINARIES, nodes=1, feeds=True) as ring:
            ring.wait_healthy()
            before, after = (os.path.join(ring.folder, name) for name in ("before", "after"))
            ring.anel("backup", ring.data, before).check_returncode()
            ring.anel_key("new", "alice")
            ring.anel("backup", ring.data, after).check_returncode()
            self.assertNotIn("key new", ring.anel("repair", "--adopt", before).stdout)
            self.assertIn("alice  push,read", ring.anel("repair", "--adopt", after).stdout)

    def test_other_users_can_write_no_file_and_read_no_secret(self):
        self.addCleanup(os.umask, os.umask(0o022))
        with Ring(BINARIES, nodes=1, settings={"ANEL_SEGMENT_BYTES": "64KiB"}, http=True, feeds=True) as ring:
            ring.anel_key("new", "alice")
            with anel.Client(ring.addresses(), key_file=ring.key_file("alice")) as client:
                for _ in range(3):
                    client.send("x" * 500_000, timeout=30)
            ring.stop()
            modes = {str(path.relative_to(ring.data)): path.stat().st_mode & 0o7777
                     for path in pathlib.Path(ring.data).rglob("*") if path.is_file()}
        self.assertEqual({name: mode for name, mode in modes.items() if mode != 0o640},
                         {".anel/page.token": 0o600, ".anel/search.token": 0o600, ".anel/server.key_secret": 0o600,
                          ".anel/server.key": 0o644, ".anel/clients/alice.key": 0o644})  # Public keys.
        self.assertIn(".anel/index/1", modes)

    def test_a_rate_limited_key_is_throttled_and_loses_nothing(self):
        with Ring(BINARIES, nodes=1, feeds=True) as ring:
            ring.anel_key("new", "alice", "--rate", "500000")
            self.assertEqual(ring.anel("key", "list", ring.data).stdout,
                             "NAME   RIGHTS        BYTES/S  IDS\n"
                             "alice  push,read      500000  alice, alice/*\n")
            lines = [f"{number:01000}" for number in range(2000)]
            begun = time.monotonic()
            done = ring.anel("send", "--quiet", "--key", ring.key_file("alice"), "-", input="\n".join(lines) + "\n")
            self.assertEqual(done.returncode, 0, done.stderr)
            # 2 MB take four seconds, less the first second's worth and the last batch.
            self.assertGreater(time.monotonic() - begun, 2.4)
            self.assertEqual(ring.output().messages, [line.encode() for line in lines])


if __name__ == "__main__":
    main()
