"""Kills and freezes the example node, ring/example/small_node.cpp, replaces its folder, and judges every ack."""

import math
import os
import re
import shutil
import subprocess
import time
import unittest

import zmq

from tests.ring.ledger.rollback_test import copy_in_place
from tests.support.process import BINARIES, REPOSITORY, TIMEOUT, Ring, is_stopped, main, wait_until

PROGRAM = os.path.join(BINARIES, "small_node")
SOURCE = (REPOSITORY / "ring" / "example" / "small_node.cpp").read_text(encoding="utf-8")
COMMENT, _, CODE = SOURCE.partition("\n#include")


def small_ring(nodes, output_format=""):
    ring = Ring(BINARIES, nodes=nodes, settings={"ANEL_FORMAT": output_format})
    for node in ring.nodes:
        node.command = [PROGRAM, ring.data, str(node.port)]
    return ring


class Sender:
    """Sends numbered messages to one node, and retries each until it is acked. Idempotency keys make that safe."""

    def __init__(self, ring, node):
        self.ring = ring
        self.node = node
        self.attempts = {}  # the message of each socket that has no reply yet
        self.acks = []  # (message, sequence)
        self.stored = 0
        self.retry_at = 0

    def send(self, number):
        socket = self.ring.context.socket(zmq.DEALER)
        socket.linger, socket.reconnect_ivl = 0, 10
        socket.connect(self.ring.address(self.node.id))
        message = self.attempts[socket] = b"%d-%d" % (self.node.id, number)
        socket.send_multipart([b"key=" + message, message])

    def take_replies(self):
        for socket in [socket for socket in self.attempts if socket.poll(0)]:
            with socket:
                message, (word, rest) = self.attempts.pop(socket), socket.recv().split(b" ", 1)
            if word == b"OK":
                self.acks.append((message, int(rest)))
        self.stored = len(dict(self.acks))

    def store(self, goal):
        """Returns whether `goal` messages have been acked, and keeps one under way until then."""
        assert self.node.running, f"node {self.node.id} ended with {self.node.exit_code}"
        before = self.stored
        self.take_replies()
        if self.stored < goal and (self.stored > before or not self.attempts or time.monotonic() > self.retry_at):
            self.send(self.stored)
            self.retry_at = time.monotonic() + 0.5
        return self.stored >= goal


def wait_for_acks(senders):
    """Waits for three more acks from each node. All go on sending, so the next fault strikes in the middle of a round."""
    goals = [(sender, sender.stored + 3) for sender in senders]

    def have_acks():
        for sender in senders:
            sender.store(math.inf)
        return all(sender.stored >= goal for sender, goal in goals)
    wait_until(have_acks, "each node has acked more messages", step=0.001)


class SmallNode(unittest.TestCase):
    def check_acks(self, ring, acks):
        """Every ack names the place of its message in output.txt, and no message is there twice."""
        stored = ring.output().messages
        self.assertEqual(len(stored), len(set(stored)))
        sequences = {message: index + 1 for index, message in enumerate(stored)}
        self.assertEqual(acks, [(message, sequences.get(message)) for message, _ in acks])

    def test_every_ack_holds_while_nodes_are_killed_and_frozen(self):
        with small_ring(3) as ring:
            senders = [Sender(ring, node) for node in ring.nodes]
            wait_for_acks(senders)
            for victim in ring.nodes:
                others = [sender for sender in senders if sender.node is not victim]
                for strike, recover in (victim.kill, victim.start), (victim.pause, victim.resume):
                    strike()
                    wait_for_acks(others)
                    recover()
                    wait_for_acks(senders)
            for node in ring.nodes:
                node.kill()
            ring.start()
            wait_for_acks(senders)
            self.check_acks(ring, [ack for sender in senders for ack in sender.acks])

    def test_a_req_socket_gets_the_ack_that_the_comment_promises(self):
        with small_ring(1) as ring, ring.context.socket(zmq.REQ) as client:
            client.rcvtimeo = TIMEOUT * 1000
            client.connect(ring.address(0))

            def ack():
                client.send(b"hello")
                reply = client.recv()
                return not reply.startswith(b"ERR no_ring") and reply  # a busy machine may be slow to form the ring
            self.assertEqual(wait_until(ack, "the node has a ring"), b"OK 1")
            self.assertEqual(ring.output().messages, [b"hello"])
            verified = ring.anel("verify", ring.data)
            self.assertEqual(verified.returncode, 0, verified.stdout)

    def test_anel_format_chooses_the_format_of_a_new_ledger(self):
        with small_ring(1, "jsonl") as ring:
            sender = Sender(ring, ring.nodes[0])
            wait_until(lambda: sender.store(1), "the first ack")
            self.assertIn('"message":"0-0"', ring.anel("read", ring.data).stdout)

    def check_restore(self, restore, why):
        """Restores a backup under a frozen node, which is then asked again for a message that only the node remembers."""
        with small_ring(1) as ring:
            node, = ring.nodes
            sender = Sender(ring, node)
            backup = os.path.join(ring.folder, "backup")
            wait_until(lambda: sender.store(1), "the first ack")
            shutil.copytree(ring.data, backup)
            wait_until(lambda: sender.store(2), "the second ack")
            node.pause()
            wait_until(lambda: is_stopped(node), "the node is frozen")
            check_is_due_at = time.monotonic() + 1  # a node looks at its folder once a second
            restore(backup, ring.data)
            repeater = Sender(ring, node)
            repeater.send(1)
            wait_until(lambda: time.monotonic() > check_is_due_at, "the node has been frozen for a second")
            node.resume()
            self.assertEqual(node.process.wait(TIMEOUT), 12)
            self.assertIn(why, ring.log_tail(0))
            repeater.take_replies()
            self.assertEqual((ring.output().messages, repeater.acks), ([b"0-0"], []))

    def test_it_exits_instead_of_acking_if_its_folder_was_replaced(self):
        def replace(backup, data):
            os.rename(data, data + ".old")
            os.rename(backup, data)
        self.check_restore(replace, "was moved, removed or replaced")

    def test_it_exits_instead_of_acking_if_its_files_were_rolled_back(self):
        self.check_restore(copy_in_place, "was rolled back to an earlier state")

    def test_wrong_arguments_get_one_line(self):
        for arguments, code, text in (([], 2, "usage"), (["data", "70000"], 2, "usage"), (["/no/folder", "0"], 12, "/no/folder")):
            done = subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, timeout=TIMEOUT, check=False)
            self.assertEqual(done.returncode, code)
            self.assertRegex(done.stderr, f"^.*{text}.*\n$")

    def test_every_function_that_the_comment_names_exists(self):
        """Looks in the sources, because the compiler inlines some of them."""
        sources = [path.read_text(encoding="utf-8") for folder in ("core", "driver", "ledger", "transport")
                   for path in (REPOSITORY / "ring" / folder).rglob("*.[ch]pp")]

        def exists(owner, function):
            declaration = re.compile(rf"^ *(\[\[nodiscard\]\] )?(?!return)\w[\w:<>&*]* (\w+::)?{function}\(", re.MULTILINE)
            classes = re.compile(rf"^class {owner}\b[^;]*?{{.*?^}};" if owner else "(?s:.+)", re.MULTILINE | re.DOTALL)
            return any(declaration.search(body) for source in sources for body in classes.findall(source))
        named = re.findall(r"(?:(\w+)::)?(\w+)\(\)", COMMENT[COMMENT.index("The node has four parts"):])
        self.assertGreater(len(named), 10)
        self.assertEqual([name for name in named if not exists(*name)], [])
        self.assertFalse(exists("Driver", "vote"))

    def test_it_stays_short(self):
        self.assertLessEqual(sum(1 for line in CODE.splitlines() if line.strip() and not line.strip().startswith("//")), 80)


if __name__ == "__main__":
    main()
