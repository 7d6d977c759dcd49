"""Once `.anel/clients` contains a pyzmq certificate, a node serves only clients whose certificate is in that folder."""

import os
import shutil
import time
import unittest

import msgpack
import zmq
import zmq.auth

from tests.support.process import BINARIES, TIMEOUT, TIMEOUT_MS, Ring, main, report_figure, wait_until
from tests.support.zmtp import speaks_curve


class Admission(unittest.TestCase):
    def setUp(self):
        self.ring = Ring(BINARIES, nodes=2, feeds=True)
        self.enterContext(self.ring)
        self.ring.wait_healthy()
        self.clients = os.path.join(self.ring.data, ".anel", "clients")
        os.mkdir(self.clients)

    def add_key(self, name, **metadata):
        """@return the file with both halves of the client's key"""
        shown, secret = zmq.auth.create_certificates(self.ring.folder, name)
        with open(shown, encoding="utf-8") as file:  # pyzmq writes metadata into the other file only
            text = file.read().replace("metadata\n", "metadata\n" + "".join(f"    {key} = {metadata[key]}\n" for key in metadata))
        with open(shown, "w", encoding="utf-8") as file:
            file.write(text)
        shutil.move(shown, self.clients)
        return secret

    def connect(self, node, secret=None, port="PORT"):
        client = self.enterContext(self.ring.context.socket(zmq.DEALER))
        client.linger = 0
        address = int(self.ring.nodes[node].environment[port])
        if secret:
            server = os.path.join(self.ring.data, ".anel", "server.key")
            wait_until(lambda: os.path.exists(server), "a node shows its key to clients")
            client.curve_serverkey = zmq.auth.load_certificate(server)[0]
            client.curve_publickey, client.curve_secretkey = zmq.auth.load_certificate(secret)
            wait_until(lambda: speaks_curve(address), "the port needs keys")
        client.connect(f"tcp://127.0.0.1:{address}")
        return client

    def ask(self, client, *request, seconds=TIMEOUT):
        """[kind, fields...] of the answer; None: there is none."""
        try:
            client.send(msgpack.packb([1, *request]), zmq.NOBLOCK)
        except zmq.Again:  # refused for good, so the socket has no connection any more
            return None
        return msgpack.unpackb(client.recv())[1:] if client.poll(int(seconds * 1000)) else None

    def welcomed(self, name):
        """A client with a new key. If a node has not read the key yet, it refuses that socket for good."""
        secret = self.add_key(name)
        tried = []

        def is_welcome():
            tried.append(self.connect(0, secret))
            return self.ask(tried[-1], "hello", name, 7, 0, seconds=1)
        wait_until(is_welcome, f"{name} is let in")
        return tried[-1]

    def assert_ends(self, monitor):
        begun = time.monotonic()
        self.assertTrue(monitor.poll(TIMEOUT_MS), "the connection ends")
        report_figure("seconds until the connection of a key ends", time.monotonic() - begun)

    def test_adding_the_first_certificate_locks_out_clients_without_one(self):
        plain = self.connect(0)
        self.assertEqual(self.ask(plain, "hello", "old", 7, 0)[0], "welcome")
        reader = self.connect(0, port="ANEL_FEED_PORT")
        self.assertEqual(self.ask(reader, "read", ":0:", 0)[0], "batch")
        events = {client: client.get_monitor_socket(zmq.EVENT_DISCONNECTED) for client in (plain, reader)}
        secret = self.add_key("alice")
        for client, ended in events.items():
            self.assert_ends(ended)
            client.disable_monitor()
            ended.close(0)
        self.assertIsNone(self.ask(plain, "push", "old", 7, 1, [[1, "late"]], seconds=0.5))
        self.assertIsNone(self.ask(reader, "read", ":0:", 0, seconds=0.5))

        alice = self.connect(1, secret)
        self.assertEqual(self.ask(alice, "hello", "bob", 7, 0)[:4], ["reject", "bob", 0, "wrong_name"])
        self.assertEqual(self.ask(alice, "push", "old", 7, 1, [[1, "never"]])[3], "wrong_name")
        self.assertEqual(self.ask(alice, "compare", "old", 0, 0, 0, 0, 0, [[0, "guess"]])[3], "wrong_name")
        self.assertEqual(self.ask(alice, "hello", "alice/1", 7, 0)[0], "welcome")
        self.assertEqual(self.ask(alice, "push", "alice/1", 7, 1, [[1, "by alice"]])[0], "ack")
        reader = self.connect(1, secret, port="ANEL_FEED_PORT")
        self.assertIn(b"by alice", self.ask(reader, "read", ":0:", 1000)[-1][0][-1])
        self.assertEqual(self.ring.output().messages, [b"by alice"])

    def test_revoking_one_certificate_does_not_affect_the_others(self):
        alice, bob = self.welcomed("alice"), self.welcomed("bob")
        events = {client: client.get_monitor_socket(zmq.EVENT_DISCONNECTED) for client in (alice, bob)}
        os.remove(os.path.join(self.clients, "alice.key"))
        self.assert_ends(events[alice])
        self.assertIsNone(self.ask(alice, "push", "alice", 7, 1, [[1, "too late"]], seconds=0.5))
        self.assertEqual(self.ask(bob, "push", "bob", 7, 1, [[1, "bob stays"]])[0], "ack")
        self.assertFalse(events[bob].poll(0))
        for client, ended in events.items():
            client.disable_monitor()
            ended.close(0)

    def test_permissions_are_stored_and_can_be_revoked(self):
        reader = self.add_key("reader", rights="read")
        self.assertIsNone(self.ask(self.connect(0, reader), "hello", "reader", 7, 0, seconds=1))
        tried = []

        def reads():
            tried.append(self.connect(0, reader, port="ANEL_FEED_PORT"))
            return self.ask(tried[-1], "read", ":0:", 1000, seconds=3)
        wait_until(reads, "the reader is let in")
        ended = tried[-1].get_monitor_socket(zmq.EVENT_DISCONNECTED)
        path = os.path.join(self.clients, "reader.key")
        with open(path, encoding="utf-8") as file:
            text = file.read()
        with open(path, "w", encoding="utf-8") as file:
            file.write(text.replace("rights = read", "rights = push"))
        self.assert_ends(ended)
        tried[-1].disable_monitor()
        ended.close(0)


if __name__ == "__main__":
    main()
