"""A ring without keys serves those who may read its output.txt, and nobody else. Needs root."""

import contextlib
import os
import pathlib
import random
import socket
import struct
import subprocess
import sys
import tempfile
import unittest

import msgpack

from tests.ring.ledger.permissions_test import ACCESS_ACL, GROUP, MASK, OTHERS, OWN_GROUP, OWNER, USER, acl
from tests.support.gateway import Gateway, read_response, request_bytes
from tests.support.harness import BINARIES, SEED, TIMEOUT, enter_namespaces, run_captured, wait_until
from tests.support.ports import free_ports
from tests.support.readers import ANEL
from tests.support.ring import Ring, file_bytes, is_stopped, push_text
from tests.support.zmtp import COMMAND, GREETING, Raw, frame, property_of

SERVICE, GATEWAY, MEMBER, STRANGER, NAMELESS = 61001, 61002, 61003, 61004, 61005
USERS = {"anel": SERVICE, "anel-gateway": GATEWAY, "member": MEMBER, "stranger": STRANGER}
CURES = r"add the user to that file's group.*anel key new.*ANEL_ALLOW_ANONYMOUS=on"
FIND = msgpack.packb([1, "find", 0, 0, 0])
# Connects, sends one message and exits, without waiting for an answer.
SEND_AND_CLOSE = """
import sys, zmq
for number in range(int(sys.argv[3])):
    with zmq.Context() as context, context.socket(getattr(zmq, sys.argv[1])) as link:
        link.connect("tcp://127.0.0.1:" + sys.argv[2])
        link.send(b"%d" % number)
"""


def write_users(folder, members):
    """Replaces the user database in this test's mount namespace. `members` are in the group of the nodes' user."""
    files = {"passwd": "".join(f"{name}:x:{user}:{user}::/:/bin/false\n" for name, user in USERS.items()),
             "group": f"anel:x:{SERVICE}:{members}\n"}
    for name, text in files.items():
        (folder / name).write_text(text)
        if not os.path.samefile(folder / name, f"/etc/{name}"):
            subprocess.run(["mount", "--bind", folder / name, f"/etc/{name}"], check=True)


@contextlib.contextmanager
def acting_as(user):
    """A socket that is created in this block belongs to the user."""
    groups = os.getgroups()
    os.setgroups([SERVICE] if user == MEMBER else [])
    os.setegid(user)
    os.seteuid(user)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)
        os.setgroups(groups)


def connect(user, port, **options):
    with acting_as(user):
        return Raw(port, **options)


def ask(user, port, request, **options):
    with connect(user, port, **options) as peer:
        peer.read_greeting()
        peer.send(request)
        return peer.read_frame()


class WithRing(unittest.TestCase):
    def setUp(self):
        self.addCleanup(os.umask, os.umask(0o022))
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder.chmod(0o755)
        write_users(self.folder, "member")
        self.addCleanup(subprocess.run, ["umount", "/etc/passwd", "/etc/group"], check=True)
        self.data = self.folder / "data"
        self.data.mkdir(0o750)
        os.chown(self.data, SERVICE, SERVICE)
        self.output = self.data / "output.txt"

    def start(self, **settings):
        self.ring = self.enterContext(Ring(BINARIES, 1, folder=str(self.folder), settings=settings, feeds=True))
        self.ring.wait_healthy()
        self.port, self.feed = self.ring.nodes[0].port, self.ring.feed_port(0)
        push_text(self.ring, 0, "salary")

    def make_public(self):
        self.data.chmod(0o755)
        self.output.chmod(0o644)

    def may_write(self, user, **options):
        answer = ask(user, self.port, b"from %d" % user, **options).decode()
        self.assertRegex(answer, f"^OK |^ERR needs_key .*{CURES}")
        return answer.startswith("OK")

    def may_read(self, user, **options):
        return b"needs_key" not in ask(user, self.feed, FIND, **options)

    def served(self, check):
        return [user for user in (0, SERVICE, GATEWAY, MEMBER, STRANGER, NAMELESS) if check(user)]


class Node(WithRing):
    def test_a_private_log_serves_root_and_its_owner_and_group_and_the_packages_gateway_only_writes(self):
        self.start()
        self.assertEqual(self.served(self.may_write), [0, SERVICE, GATEWAY, MEMBER])
        self.assertEqual(self.served(self.may_read), [0, SERVICE, MEMBER])
        self.assertNotIn(b"from %d" % STRANGER, self.ring.output().messages)
        self.assertIn(b"user %d may not read output.txt" % STRANGER, file_bytes(self.ring.nodes[0].log))

    def test_the_gateways_user_is_a_stranger_to_other_rings(self):
        os.chown(self.data, NAMELESS, NAMELESS)
        self.start()
        self.assertEqual(self.served(self.may_write), [0, NAMELESS])

    def test_root_stays_root_for_other_rings_although_it_reads_the_default_folder_as_its_owner(self):
        self.start()
        with Ring(BINARIES, 1) as other:
            other.wait_healthy()
            for command, said in ("status", "operational"), ("doctor", "takes messages"), ("send x", "Stored"), ("rotate", ""):
                done = run_captured([ANEL, *command.split(), "--timeout", str(TIMEOUT), "--nodes", other.addresses()], text=True,
                                    env=os.environ | {"ANEL_DATA": str(self.data)})
                self.assertIn(said, done.stdout + done.stderr)
            self.assertIn("output.000001.txt", os.listdir(other.data))

    def test_each_cure_lets_the_user_in(self):
        self.start()
        self.assertFalse(self.may_read(STRANGER))
        write_users(self.folder, "member,stranger")
        self.assertTrue(self.may_write(STRANGER) and self.may_read(STRANGER))
        self.ring.stop()
        self.ring.nodes[0].environment["ANEL_ALLOW_ANONYMOUS"] = "on"
        self.ring.start()
        self.ring.wait_healthy()
        self.assertTrue(self.may_write(NAMELESS) and self.may_read(NAMELESS))

    def test_a_rotation_keeps_the_rule(self):
        self.start()
        self.assertEqual(self.ring.anel("rotate").returncode, 0)
        self.assertEqual(self.served(self.may_read), [0, SERVICE, MEMBER])

    def test_a_public_log_serves_every_user_but_only_at_the_two_local_addresses(self):
        self.start()
        self.make_public()
        self.assertEqual(len(self.served(self.may_write)), 6)
        self.assertFalse(self.may_write(0, address="127.0.0.6") or self.may_read(0, address="127.0.0.6"))

    def test_the_ring_agrees_with_the_kernel_on_random_modes_and_acls(self):
        self.start()
        chance = random.Random(SEED)
        outcomes = set()

        def rights():
            return chance.choice([0, 1, 4, 5, 5, 5, 5])
        for _ in range(150):
            for path in self.folder, self.data, self.output:
                named = [(USER, rights(), STRANGER)] * chance.randrange(2), [(GROUP, rights(), STRANGER)] * chance.randrange(2)
                mask = [(MASK, rights() or 2)] if any(named) else []
                os.chown(path, SERVICE, SERVICE)
                os.setxattr(path, ACCESS_ACL, acl((OWNER, 7), *named[0], (OWN_GROUP, rights()), *named[1], *mask, (OTHERS, rights())))
            for user in MEMBER, STRANGER:
                with acting_as(user):
                    can_open = os.access(self.output, os.R_OK, effective_ids=True)
                self.assertEqual(self.may_read(user), can_open, f"user {user}, seed {SEED}")
                outcomes.add(can_open)
        self.assertEqual(outcomes, {False, True})

    def test_a_stranger_who_has_closed_is_not_taken_for_root_or_for_the_next_user_of_its_descriptor(self):
        self.start()
        node = self.ring.nodes[0]
        for _ in range(20):
            node.pause()
            wait_until(lambda: is_stopped(node), "the node is paused")
            for is_reset in [False, True] * 5:
                with connect(STRANGER, self.port) as peer:
                    peer.socket.sendall(frame(b"forged") * 20)
                    peer.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", is_reset, 0))
            node.resume()
            self.assertTrue(all(self.may_write(0) for _ in range(5)))
        self.assertNotIn(b"forged", self.ring.output().messages)

    def test_a_permitted_sender_that_closes_at_once_loses_nothing(self):
        self.start()
        subprocess.run([sys.executable, "-c", SEND_AND_CLOSE, "DEALER", str(self.port), "200"], user=MEMBER, cwd="/",
                       timeout=TIMEOUT, check=True)
        wait_until(lambda: len(self.ring.output().messages) == 201, "all messages are stored")

    def test_peers_older_than_zmtp_3_are_judged_alike(self):
        self.start(ANEL_BIND="*")
        for user, expected in (MEMBER, b"OK 2"), (STRANGER, b"ERR needs_key"):
            with connect(user, self.port, greet=False) as peer:
                peer.socket.sendall(GREETING[:10] + b"\x01\x05" + frame(b"") + frame(b"old"))
                peer.read_exactly(12)
                peer.read_frame()
                self.assertTrue(peer.read_frame().startswith(expected))

    def test_a_stranger_cannot_take_over_a_routing_id(self):
        self.start()
        ready = frame(b"\x05READY" + property_of(b"Socket-Type", b"DEALER") + property_of(b"Identity", b"billing"), COMMAND)
        with connect(MEMBER, self.feed, greet=False) as member, connect(STRANGER, self.feed, greet=False) as stranger:
            for peer in member, stranger:
                peer.socket.sendall(GREETING + ready)
                peer.read_greeting()
            for peer in stranger, member:
                peer.send(FIND)
                self.assertEqual(b"needs_key" in peer.read_frame(), peer is stranger)

    def test_a_crowd_of_strangers_takes_no_connection_from_a_client(self):
        self.start(ANEL_MEMORY_BYTES="256MiB")
        with connect(MEMBER, self.port) as member, contextlib.ExitStack() as crowd:
            member.read_greeting()
            for _ in range(self.ring.status(0)["connections_max"] + 10):
                crowd.enter_context(connect(STRANGER, self.port))
            self.assertFalse(self.may_write(STRANGER))
            member.send(b"still here")
            self.assertEqual(member.read_frame(), b"OK 2")


class Entrances(WithRing):
    def post(self, gateway, user):
        with acting_as(user):
            connection = gateway.connect(request_bytes("/message", b"from %d" % user))
        with connection:
            status, text = read_response(connection)
        self.assertTrue(status == 200 or status == 403 and "--tokens FILE or --allow-anonymous" in text, text)
        return status == 200

    def served_by_gateway(self, *options, folder):
        with Gateway(self.ring, *options, before=["env", f"ANEL_DATA={folder}"]) as gateway:
            return self.served(lambda user: self.post(gateway, user))

    def test_a_gateway_without_tokens_applies_the_rule_of_its_rings_folder(self):
        self.start()
        self.assertEqual(self.served_by_gateway(folder=self.data), [0, SERVICE, MEMBER])
        self.assertEqual(self.served_by_gateway(folder="/nowhere"), [0])
        self.assertEqual(len(self.served_by_gateway("--allow-anonymous", folder="/nowhere")), 6)
        self.make_public()
        self.assertEqual(len(self.served_by_gateway(folder=self.data)), 6)

    def test_the_public_folder_of_another_ring_opens_nothing(self):
        self.start()
        with Ring(BINARIES, 1) as other:
            other.wait_healthy()
            for path in other.folder, other.data, f"{other.data}/output.txt":
                os.chmod(path, 0o755)
            self.assertEqual(self.served_by_gateway(folder=other.data), [0])

    def test_a_pull_port_applies_it_too_and_a_refused_sender_keeps_its_messages(self):
        self.start()
        port, = free_ports(1)
        log = self.folder / "pull.log"
        with log.open("wb") as errors:
            puller = self.enterContext(subprocess.Popen([ANEL, "send", "--pull", str(port)], stderr=errors,
                                                        env=os.environ | {"ANEL_DATA": str(self.data)}))
        self.addCleanup(puller.kill)
        push = [sys.executable, "-c", SEND_AND_CLOSE, "PUSH", str(port)]
        stranger = self.enterContext(subprocess.Popen([*push, "1"], user=STRANGER, cwd="/"))
        self.addCleanup(stranger.kill)
        wait_until(lambda: f"user {STRANGER} was refused" in log.read_text(), "the stranger is refused")
        self.assertRegex(log.read_text(), "that file's group.*--allow-anonymous")
        subprocess.run([*push, "200"], user=MEMBER, cwd="/", timeout=TIMEOUT, check=True)
        wait_until(lambda: len(self.ring.output().messages) == 201, "the member's messages are stored")
        self.assertIsNone(stranger.poll())
        write_users(self.folder, "member,stranger")
        wait_until(lambda: len(self.ring.output().messages) == 202, "the new member's message is stored")


if __name__ == "__main__":
    enter_namespaces("--mount")
    unittest.main()
