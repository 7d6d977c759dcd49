"""Tests client keys across `anel key`, the C++ and Python libraries, and pyzmq's certificate files.

The node here is a stand-in, which lets in whoever has a file in `.anel/clients`, by pyzmq's own authenticator.
"""

import asyncio
import contextlib
import json
import logging
import os
import pathlib
import shutil
import subprocess
import tempfile
import threading
import unittest
from unittest import mock

import msgpack
import zmq
import zmq.auth
import zmq.auth.thread

import anel
import anel.aio
import anel.logging
from tests.support.harness import BINARIES, TIMEOUT, try_until, wait_until
from tests.support.library_readers import READERS
from tests.support.ports import free_ports

TEXT = b"Container 0 \nMensagem: durable\n"
LEDGER, HASH = "1" * 16, "2" * 16


class Node(threading.Thread):
    """Listens for clients and readers of the feed, and takes whatever they ask."""

    def __init__(self, data):
        super().__init__(daemon=True)
        self.port = free_ports(1)[0]
        self.context = zmq.Context()
        self.guard = zmq.auth.thread.ThreadAuthenticator(self.context)
        self.guard.start()
        self.clients = os.path.join(data, ".anel", "clients")
        self.look()
        self.socket = self.context.socket(zmq.ROUTER)
        self.socket.linger = 0
        self.socket.curve_server = True
        self.socket.curve_publickey, self.socket.curve_secretkey = \
            zmq.auth.load_certificate(os.path.join(data, ".anel", "server.key_secret"))
        self.socket.bind(f"tcp://127.0.0.1:{self.port}")
        self.ids = []  # the client ids that said hello
        self.ending = False

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ending = True
        self.join()
        self.guard.stop()
        self.context.destroy(linger=0)

    def look(self):
        """Who is let in from now on."""
        self.guard.configure_curve(domain="*", location=self.clients)

    def run(self):
        while not self.ending:
            if self.socket.poll(50):
                sender, frame = self.socket.recv_multipart()
                answer = self.answer(*msgpack.unpackb(frame)[1:])
                if answer:
                    self.socket.send_multipart([sender, msgpack.packb([1, *answer])])

    def answer(self, kind, *fields):
        match kind, *fields:
            case ["nodes"]:
                return "nodes", int(LEDGER, 16), []
            case "hello", name, _instance, *_:
                self.ids.append(name)
                return "welcome", name, 0, 0, {"session_epoch": 1}
            case "push", name, _instance, first, messages:
                return "ack", name, first + len(messages) - 1, len(messages), 1, [], HASH
            case "bye", name, _instance:
                return "bye", name
            case "find", *_:
                return "bounds", LEDGER, "classic", 1, 1, 1, 1, 0, 0
            case "fetch", cursor, 0:
                return "messages", cursor, 1, []
            case "fetch", cursor, *_ if ":0:" in cursor:
                after = f"{LEDGER}:1:{HASH}"
                return "messages", after, 1, [[1, 1, msgpack.Timestamp(0), 0, b"durable", after, None, None, None]]
            case "read", cursor, 0, *_:
                return "batch", cursor, 1, []
            case "read", cursor, *_ if ":0:" in cursor:
                return "batch", f"{LEDGER}:1:{HASH}", 1, [[1, 1, HASH, 1, 1, TEXT]]


class Keys(unittest.TestCase):
    def setUp(self):
        temporary = tempfile.TemporaryDirectory(prefix="anel-keys-")
        self.addCleanup(temporary.cleanup)
        self.folder = temporary.name
        self.data = os.path.join(self.folder, "data")
        os.mkdir(self.data)

    def path(self, *names):
        return os.path.join(self.folder, *names)

    def anel(self, *arguments, code=0, key=None):
        clean = {name: value for name, value in os.environ.items() if not name.startswith("ANEL_")}
        environment = dict(clean, ANEL_DATA=self.data, **({"ANEL_KEY": key} if key else {}))
        done = subprocess.run([os.path.join(BINARIES, "anel"), *arguments], cwd=self.folder, env=environment, timeout=60,
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done)
        return done.stdout if code == 0 else done.stderr

    def send(self, node, key, code=0, seconds=TIMEOUT):
        return self.anel("send", "--nodes", f"127.0.0.1:{node.port}", "--key", key, "--timeout", str(seconds), "hello",
                         code=code)

    def test_a_client_needs_only_one_key_file_and_one_setting(self):
        self.anel("key", "new", "alice")
        key = self.path("alice.key_secret")
        with Node(self.data) as node:
            address = f"127.0.0.1:{node.port}"
            self.assertIn("Stored 1 message ", self.send(node, key))
            self.anel("demo", "--nodes", address, "--count", "1", "--interval-ms", "0", key=key)
            with anel.Client(address, key_file=key) as client:
                client.send("hello")
            asyncio.run(self.push(address, key))
            self.assertEqual(len(node.ids), 4)
            for name in node.ids:
                self.assertTrue(name.startswith("alice/"), name)
            self.assertEqual(len(set(node.ids)), 4, node.ids)

            self.assertEqual(self.anel("read", address, "--key", key, "--raw"), "durable\n")
            for kind in READERS:
                with contextlib.closing(kind(address, key_file=key)) as reader:
                    self.assertEqual(reader.read(TIMEOUT).payload, b"durable")

    def test_the_only_id_of_a_key_is_claimed_by_the_first_message(self):
        self.anel("key", "new", "alice", "--ids", "tea")
        with Node(self.data) as node, anel.Client(f"127.0.0.1:{node.port}", key_file=self.path("alice.key_secret")) as client:
            wait_until(client._session.is_idle, "the client is connected")
            self.assertEqual(node.ids, [])
            client.send("hello")
            self.assertEqual(set(node.ids), {"tea"})

    def test_python_clients_default_to_the_nodes_in_the_environment(self):
        self.anel("key", "new", "alice")
        with Node(self.data) as node:
            address = f"127.0.0.1:{node.port}"
            with mock.patch.dict(os.environ, ANEL_NODES=address, ANEL_KEY=self.path("alice.key_secret")):
                with anel.Client() as client:
                    client.send("hello", timeout=TIMEOUT)
                asyncio.run(self.push(None, None))
                with contextlib.closing(anel.logging.Handler(when_away="raise", timeout=TIMEOUT)) as handler:
                    handler.emit(logging.makeLogRecord({"msg": "hello"}))
                self.assertEqual({name.split("/")[0] for name in node.ids}, {"alice"})
                self.assertEqual(len(set(node.ids)), 3)
                with anel.Client(address) as client:  # named nodes may be of another ring than ANEL_KEY
                    wait_until(lambda: "needs a key" in str(client.last_error), "it has tried without a key")
                    self.assertIn(f"(at {address})", client.last_error.text)
                    client.close(0)
        with mock.patch.dict(os.environ, ANEL_NODES=""), self.assertRaisesRegex(ValueError, "ANEL_NODES is not set"):
            anel.Client()

    async def push(self, address, key):
        async with anel.aio.Client(address, key_file=key) as client:
            await client.send("hello")

    def assert_is_told(self, why, node, key):
        """The command and the library say why this key does not work there."""
        try_until(lambda seconds: why in self.send(node, key, code=1, seconds=seconds), "the command says why")
        with self.assertRaisesRegex(anel.Closed, why):
            with anel.Client(f"127.0.0.1:{node.port}", key_file=key) as client:
                client.push("hello")
                wait_until(lambda: why in str(client.last_error), "the library knows why")
                client.close(0)

    def test_a_client_with_an_unauthorized_key_gets_an_error(self):
        self.anel("key", "new", "alice")
        self.anel("key", "new", "bob")
        key = self.path("alice.key_secret")
        with Node(self.data) as node:
            self.anel("key", "remove", "alice")
            node.look()
            why = "this key is not authorized"
            self.assert_is_told(why, node, key)
            for kind in READERS:
                with contextlib.closing(kind(f"127.0.0.1:{node.port}", key_file=key)) as reader:
                    wait_until(lambda: self.assertIsNone(reader.read(0.05)) or why in str(reader.last_error), "it knows why")
            self.assertIn(why, self.anel("read", f"127.0.0.1:{node.port}", key=key, code=4))

    def test_a_key_for_another_ring_is_reported(self):
        self.anel("key", "new", "alice")
        os.mkdir(self.path("other"))
        self.anel("key", "new", "bob", "other")
        key = self.path("bob.key_secret")
        with Node(self.data) as node:
            why = "the key is for another ring"
            self.assert_is_told(why, node, key)

    def test_key_files_are_compatible_with_pyzmq_in_both_directions(self):
        self.anel("key", "new", "alice")
        public, secret = zmq.auth.load_certificate(self.path("alice.key_secret"))
        self.assertEqual(zmq.auth.load_certificate(self.path("data", ".anel", "clients", "alice.key")), (public, None))
        self.assertEqual(zmq.curve_public(secret), public)

        server, _ = zmq.auth.load_certificate(self.path("data", ".anel", "server.key"))
        shown, _ = zmq.auth.create_certificates(self.folder, "bob", {"server": server})
        os.rename(shown, self.path("data", ".anel", "clients", "bob.key"))
        self.assertEqual(json.loads(self.anel("key", "list", "--json"))["keys"][1],
                         {"name": "bob", "ids": ["bob", "bob/*"], "push": True, "read": True, "rate": 0})
        with Node(self.data) as node:
            self.send(node, "bob.key_secret")
            with anel.Client(f"127.0.0.1:{node.port}", key_file=self.path("bob.key_secret")) as client:
                client.send("hello")
            self.assertTrue(all(name.startswith("bob/") for name in node.ids), node.ids)

    def test_anel_key_grants_and_revokes_access(self):
        self.assertIn("first key", self.anel("key", "new", "alice", "--ids", "tea, line/*", "--rights", "push"))
        self.assertNotIn("first key", self.anel("key", "new", "bob"))
        self.assertEqual(self.anel("key", "list"),
                         "NAME   RIGHTS        BYTES/S  IDS\n"
                         "alice  push         no limit  tea, line/*\n"
                         "bob    push,read    no limit  bob, bob/*\n")
        self.assertEqual(os.stat(self.path("alice.key_secret")).st_mode & 0o777, 0o600)
        self.anel("key", "remove", "alice")
        self.assertIn("alice has no key", self.anel("key", "remove", "alice", code=2))
        self.assertIn("opens the ring to every user of this machine", self.anel("key", "remove", "bob", code=2))
        self.anel("key", "remove", "bob", "--open")
        self.assertIn("open to every user of this machine", self.anel("key", "list"))

    def test_a_new_key_can_be_printed_instead_of_written(self):
        done = subprocess.run([os.path.join(BINARIES, "anel"), "key", "new", "alice", "--out", "-", self.data],
                              cwd=self.folder, capture_output=True, text=True, check=True)
        self.assertEqual(os.listdir(self.folder), ["data"])
        pathlib.Path(self.path("printed")).write_text(done.stdout)
        with Node(self.data) as node:
            self.send(node, "printed")

    def test_anel_key_refuses_to_guess_the_data_folder(self):
        self.data = ""
        self.assertIn("specify the ring's data folder", self.anel("key", "new", "alice", code=2))
        self.assertEqual(os.listdir(self.folder), ["data"])
        self.anel("key", "new", "alice", ".")
        self.anel("key", "new", "bob")

    def test_revoking_a_key_reports_any_copy_of_its_file(self):
        self.anel("key", "new", "alice")
        original = self.path("data", ".anel", "clients", "alice.key")
        for copy in "alice-old.key", "a-copy.key":  # files are read in the order of their names
            copied = shutil.copy(original, original.replace("alice.key", copy))
            self.assertRegex(self.anel("key", "list", code=1), "is not authorized: .* has the same key as")
            self.assertRegex(self.anel("key", "remove", "alice", code=1), f"alice is still authorized, because .*/{copy}")
            os.rename(copied, original)

    def test_a_link_to_a_key_file_grants_no_access(self):
        self.anel("key", "new", "alice")
        original = self.path("data", ".anel", "clients", "alice.key")
        os.symlink(shutil.move(original, self.folder), original)
        self.assertIn("alice.key is not a regular file", self.anel("key", "list", code=1))

    def test_a_key_with_a_misspelt_restriction_grants_no_access(self):
        self.anel("key", "new", "alice", "--rights", "read")
        file = pathlib.Path(self.path("data", ".anel", "clients", "alice.key"))
        text = file.read_text()
        for name in "right", "Rights":
            file.write_text(text.replace("rights =", f"{name} ="))
            self.assertIn(f"alice is not authorized: '{name}' is not a known metadata field; use ids, rights or rate",
                          self.anel("key", "list", code=1))
        # What zmakecert of CZMQ writes is no mistake.
        names = "name", "email", "organization", "created-by", "date-created"
        file.write_text(text.replace("metadata\n", "metadata\n" + "".join(f'    {name} = "x"\n' for name in names)))
        self.assertIn("alice  read ", self.anel("key", "list"))

    def test_anel_key_never_overwrites_a_file(self):
        self.anel("key", "new", "alice")
        before = pathlib.Path(self.path("alice.key_secret")).read_bytes()
        self.assertIn("File exists", self.anel("key", "new", "alice", code=2))
        self.assertEqual(pathlib.Path(self.path("alice.key_secret")).read_bytes(), before)
        os.remove(self.path("alice.key_secret"))
        self.assertIn("alice already has a key", self.anel("key", "new", "alice", code=2))
        self.assertFalse(os.path.exists(self.path("alice.key_secret")))

    def test_bad_input_gets_a_one_line_error(self):
        self.anel("key", "new", "alice")
        pathlib.Path(self.path("empty")).write_text("")
        for arguments, why in [(["key", "new", "../alice"], "not a valid client name"),
                               (["key", "new", "bob", "--ids", "a*b"], "ids 'a*b'"),
                               (["key", "new", "bob", "--ids", "web-*"], "could use up all sessions"),
                               (["key", "new", "bob", "--out", "nowhere/bob"], "print the key with --out -"),
                               (["key", "new", "bob", "--rights", "write"], "rights 'write'"),
                               (["key", "new", "bob", "--ids", '"bob"'], "must not contain quotes"),
                               (["key", "new", "bob", "--rights", "read\r"], "or line breaks"),
                               (["key", "new"], "require a client NAME"),
                               (["key", "list", "bob", "."], "list does not accept one"),
                               (["key", "new", "bob", "nowhere"], "nowhere is missing"),
                               (["send", "--key", "nowhere", "hello"], "cannot read nowhere"),
                               (["send", "--key", "empty", "hello"], "empty is not a key file"),
                               (["send", "--key", "data/.anel/clients/alice.key", "hello"], "is incomplete"),
                               (["watch", "--key", "empty", "tcp://127.0.0.1:1"], "empty is not a key file")]:
            with self.subTest(arguments):
                told = self.anel(*arguments, code=2)
                self.assertIn(why, told)
                self.assertEqual(told.count("\n"), 1, told)
        for file in "nowhere", "empty", "data/.anel/clients/alice.key":
            with self.subTest(file), self.assertRaisesRegex(ValueError, file):
                anel.Client("127.0.0.1:1", key_file=self.path(file))


if __name__ == "__main__":
    unittest.main()
