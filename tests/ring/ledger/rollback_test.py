"""Rolls back a shared data folder while a node is paused. Also checks that repeated restarts do not grow the journal."""

import os
import shutil
import subprocess
import unittest

import zmq

from tests.support.process import BINARIES, TIMEOUT, Ring, is_stopped, main, push_text, wait_until


def copy_in_place(source, target):
    """As `rsync --inplace --delete` does: files that are in both stay the same files."""
    for folder, _, names in os.walk(target):
        for path in (os.path.join(folder, name) for name in names):
            if not os.path.exists(os.path.join(source, os.path.relpath(path, target))):
                os.remove(path)
    subprocess.run(["cp", "-rT", source, target], check=True)


class Rollback(unittest.TestCase):
    def take_snapshot(self, ring, snapshot, same_segment):
        if not same_segment:
            ring.stop()
        shutil.copytree(ring.data, snapshot, ignore=shutil.ignore_patterns("nodes"))
        if not same_segment:
            ring.start()
            ring.wait_healthy()

    def roll_back(self, ring, snapshot):
        shutil.copytree(os.path.join(ring.data, ".anel", "nodes"), os.path.join(snapshot, ".anel", "nodes"))
        copy_in_place(snapshot, ring.data)

    def check_ends_and_starts_again(self, ring, sleeper, why, messages):
        sleeper.resume()
        self.assertEqual(sleeper.process.wait(TIMEOUT), 12)
        self.assertIn(why, ring.log_tail(0))
        sleeper.start()
        ring.wait_healthy()
        push_text(ring, 0, "last")
        self.assertEqual(ring.output().messages, [text.encode() for text in [*messages, "last"]])

    def check_sleeper(self, same_segment):
        with Ring(BINARIES, nodes=2) as ring:
            sleeper, good = ring.nodes
            snapshot = os.path.join(ring.folder, "snapshot")
            ring.wait_healthy()
            push_text(ring, 0, "first")
            self.take_snapshot(ring, snapshot, same_segment)
            push_text(ring, 0, "lost")
            sleeper.pause()
            good.kill()
            self.roll_back(ring, snapshot)
            good.start()
            ring.wait_healthy([1])
            later = [f"later {number}" for number in range(5)]
            for text in later:
                push_text(ring, 1, text)
            self.check_ends_and_starts_again(ring, sleeper, "was rolled back to an earlier state", ["first", *later])

    # Promise S7: one history.
    def test_a_node_exits_if_its_segment_was_rolled_back_and_rewritten(self):
        self.check_sleeper(same_segment=True)

    def test_a_node_exits_if_its_segment_is_gone(self):
        self.check_sleeper(same_segment=False)

    def check_repeat(self, same_segment):
        """A client sends a message again because the rollback has lost it, and reaches the node that stored it."""
        request = [b"key=order-17", b"lost"]
        with Ring(BINARIES, nodes=1) as ring, ring.context.socket(zmq.DEALER) as client:
            sleeper, = ring.nodes
            snapshot = os.path.join(ring.folder, "snapshot")
            ring.wait_healthy()
            push_text(ring, 0, "first")
            self.take_snapshot(ring, snapshot, same_segment)
            client.linger, client.reconnect_ivl, client.rcvtimeo = 0, -1, TIMEOUT * 1000
            client.connect(ring.address(0))
            client.send_multipart(request)
            self.assertEqual(client.recv(), b"OK 2")
            sleeper.pause()
            wait_until(lambda: is_stopped(sleeper), "the node is frozen")
            self.roll_back(ring, snapshot)
            client.send_multipart(request)
            self.check_ends_and_starts_again(ring, sleeper, "was rolled back to an earlier state", ["first"])
            if client.poll(0):
                self.assertRegex(client.recv(), b"^ERR ")

    def test_a_node_does_not_ack_a_repeat_if_its_segment_was_rolled_back(self):
        self.check_repeat(same_segment=True)

    def test_a_node_does_not_ack_a_repeat_if_its_segment_is_gone(self):
        self.check_repeat(same_segment=False)

    # Promise S7: one history.
    def test_a_node_exits_if_its_folder_is_replaced_by_a_backup(self):
        with Ring(BINARIES, nodes=1) as ring:
            node, = ring.nodes
            ring.wait_healthy()
            push_text(ring, 0, "first")
            node.pause()
            os.rename(ring.data, ring.data + ".old")
            self.assertEqual(ring.anel("backup", ring.data + ".old", ring.data).returncode, 0)
            self.assertEqual(ring.anel("repair", "--adopt", ring.data).returncode, 0)
            self.check_ends_and_starts_again(ring, node, "was moved, removed or replaced while this node was running", ["first"])

    def test_readers_of_a_migrated_folder_get_an_error(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            push_text(ring, 0, "first")
            self.assertEqual(ring.anel("rotate").returncode, 0)  # an export takes only rotated files
            ring.stop()
            self.assertEqual(ring.anel("migrate", ring.data, ring.data + ".new").returncode, 0)
            for code, command, *more in ((1, "watch", "--sequence", "1.."), (0, "read"), (0, "verify"),
                                         (0, "backup", ring.data + ".copy"), (0, "export", ring.data + ".rows")):
                done = ring.anel(command, ring.data, *more)
                self.assertEqual(done.returncode, code, done.stderr)
                self.assertIn("was moved by anel migrate", done.stderr)
                self.assertEqual("first" in done.stdout, command in ("watch", "read"))
                self.assertNotIn("--adopt", done.stdout)

    def test_repeated_restarts_do_not_accumulate_segments(self):
        with Ring(BINARIES, nodes=1) as ring:
            journal = os.path.join(ring.data, ".anel", "journal")

            def segments():
                return [int(name) for name in os.listdir(journal) if name.isdigit()]
            ring.wait_healthy()
            while (newest := max(segments())) < 64:
                ring.nodes[0].kill()
                ring.nodes[0].start()
                wait_until(lambda: max(segments()) > newest, "the node has a new epoch")
            wait_until(lambda: len(segments()) == 1, "a checkpoint has trimmed the journal")
            push_text(ring, 0, "hello")
            self.assertEqual(ring.anel("verify", ring.data).returncode, 0)


if __name__ == "__main__":
    main()
