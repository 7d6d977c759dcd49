"""Clients and producers present their last cursor, so they can detect a different ring, or messages that were lost in a
restore."""

import json
import os
import pathlib
import shutil
import subprocess
import unittest

import anel
from tests.support.process import BINARIES, TIMEOUT, Dealer, Ring, main, push_text, wait_until


class Cursors(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, nodes=1))
        self.ring.wait_healthy()
        self.source = pathlib.Path(self.ring.folder, "source")

    def run_ok(self, *arguments):
        done = self.ring.anel(*arguments)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def send(self, *lines, options=()):
        """Appends lines to the source of `anel send --resume`, and runs that. @return its exit code"""
        with self.source.open("a") as source:
            source.writelines(f"{line}\n" for line in lines)
        done = self.ring.anel("send", "--id", "tea", "--resume", "--file", self.source, "--state",
                              f"{self.source}.state", *options)
        self.said = done.stderr
        return done.returncode

    def restart_at_acked(self):
        self.assertEqual(self.send(options=("--restart-at", "acked")), 0)

    def backup(self, name):
        self.run_ok("backup", self.ring.data, os.path.join(self.ring.folder, name))

    def restore(self, name):
        self.ring.restore(os.path.join(self.ring.folder, name))

    def snapshot(self):
        """@return a function that brings back the same files with their old bytes, as a snapshot of the disk does."""
        def files():
            return [path for path in pathlib.Path(self.ring.data).rglob("*") if path.is_file()]

        self.ring.stop()
        kept = {path: (pathlib.Path(self.ring.folder, f"kept.{at}"), path.read_bytes()) for at, path in enumerate(files())}
        for path, (same_file, _) in kept.items():
            os.link(path, same_file)
        self.ring.start()

        def put_back():
            self.ring.stop()
            for path in files():
                path.unlink()
            for path, (same_file, old_bytes) in kept.items():
                same_file.write_bytes(old_bytes)
                same_file.rename(path)
            self.ring.start()
        return put_back

    def test_a_producer_detects_a_restored_snapshot_that_has_outgrown_its_cursor(self):
        self.assertEqual(self.send("kept"), 0)
        put_back = self.snapshot()
        self.assertEqual(self.send("gone"), 0)
        put_back()
        self.run_ok("send", "other", "other")
        self.assertEqual(self.send("new 1"), 0)
        self.assertIn("sending the lost lines again", self.said)
        self.assertEqual(self.send("new 2"), 0)
        self.assertEqual(self.ring.output().messages, [b"kept", b"other", b"other", b"gone", b"new 1", b"new 2"])

    def test_a_producer_accepts_repeated_restores_of_one_backup(self):
        self.assertEqual(self.send("1"), 0)
        self.backup("monday")
        self.restore("monday")
        self.assertEqual(self.send("2"), 0)  # nothing of its own was lost
        self.backup("tuesday")
        self.assertEqual(self.send("gone 3", "gone 4"), 0)
        self.restore("tuesday")
        self.run_ok("send", "other", "other", "other")
        self.backup("wednesday")
        self.restore("wednesday")
        self.assertEqual(self.send("5"), 0)
        self.assertIn("restored without the last 2 messages", self.said)
        self.restore("monday")
        self.assertEqual(self.send("last"), 0)
        self.assertEqual(self.ring.output().messages, [b"1", b"2", b"gone 3", b"gone 4", b"5", b"last"])

    def test_a_producer_refuses_a_data_folder_that_a_restore_has_replaced(self):
        def stays_away_from(old):
            self.ring.stop()
            shutil.rmtree(self.ring.data)
            os.rename(old, self.ring.data)
            self.ring.start()
            self.ring.wait_healthy()
            self.assertEqual(self.send("kept", options=("--timeout", "1")), 1)
            self.assertNotIn(b"kept", self.ring.output().messages)

        def restore_and_keep(name):
            self.backup(name)
            self.ring.stop()
            old = os.path.join(self.ring.folder, name + ".old")
            os.rename(self.ring.data, old)
            os.mkdir(self.ring.data)
            self.restore(name)
            return old

        self.run_ok("send", "other")
        first = restore_and_keep("monday")  # the producer never meets this one
        self.assertEqual(self.send("1"), 0)
        second = restore_and_keep("tuesday")
        self.assertEqual(self.send("2"), 0)
        stays_away_from(second)
        stays_away_from(first)
        self.restart_at_acked()
        self.assertEqual(self.send("next"), 0)
        self.assertEqual(self.ring.output().messages, [b"other", b"kept", b"kept", b"next"])

    def test_a_running_sender_is_notified_once_of_messages_lost_in_a_restore(self):
        command = [os.path.join(BINARIES, "anel"), "send", "--nodes", self.ring.addresses(), "--json", "-"]
        sender = self.enterContext(subprocess.Popen(command, bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                    stderr=subprocess.PIPE))
        self.addCleanup(sender.kill)
        self.backup("empty")
        for line in b"gone", b"gone too":  # the second goes out when the first is acked
            sender.stdin.write(line + b"\n")
            wait_until(lambda: line in self.ring.output().messages, "the line is written")
        self.restore("empty")
        self.assertRegex(sender.stderr.readline(), b"^lost: ")
        printed, said = sender.communicate(b"new\n", timeout=TIMEOUT)
        lost, = json.loads(printed)["lost"]
        self.assertEqual((sender.returncode, said, lost["first_sequence"]), (3, b"", 1))
        self.assertEqual(self.ring.output().messages, [b"new"])

    def test_a_python_client_is_notified_of_a_second_restore_before_its_next_ack(self):
        with anel.Client(self.ring.addresses()) as client, self.assertLogs("anel"):
            for day in ("monday", "tuesday", "wednesday"):
                client.send(day, timeout=TIMEOUT)
                self.backup(day)
            for count, day in enumerate(("tuesday", "monday"), 1):
                self.restore(day)
                wait_until(lambda: len(client.losses) == count, f"the client is told of the restore of {day}")
            with self.assertRaises(anel.Lost):
                client.flush()
        self.assertEqual([(lost.first, lost.last) for lost in client.losses], [(3, 3), (None, 2)])

    def test_a_producer_refuses_to_write_to_a_different_ring(self):
        self.assertEqual(self.send("ours 1"), 0)
        with Ring(BINARIES, nodes=1) as theirs:
            theirs.wait_healthy()
            both = f"{theirs.addresses()},{self.ring.addresses()}"
            self.assertEqual(self.send("ours 2", options=("--nodes", both)), 0)
            status = self.ring.anel("status", "--nodes", both)
            self.assertEqual((status.returncode, status.stdout.count("two rings")), (1, 1), status.stdout)
            there = ("--nodes", theirs.addresses())
            refused = self.send("moved", options=(*there, "--timeout", "1"))
            self.assertEqual((refused, theirs.output().messages), (1, []), self.said)
            self.restart_at_acked()
            self.assertEqual(self.send(options=there), 0)
            both = f"{self.ring.addresses()},{theirs.addresses()}"
            self.assertEqual(self.send("stays", options=("--nodes", both)), 0)
            self.assertEqual(theirs.output().messages, [b"moved", b"stays"])
        self.assertEqual(self.ring.output().messages, [b"ours 1", b"ours 2"])

    def test_a_python_client_is_notified_before_a_sequence_number_is_reused(self):
        with anel.Client(self.ring.addresses()) as client, self.assertLogs("anel") as logs:
            client.send("kept", timeout=TIMEOUT)
            put_back = self.snapshot()
            self.assertEqual(client.send("gone", timeout=TIMEOUT).sequence, 2)
            put_back()
            wait_until(lambda: client.losses, "the client is told, although it has nothing to send")
            self.assertEqual(client.send("new", timeout=TIMEOUT).sequence, 2)
            with self.assertRaises(anel.Lost) as raised:
                client.flush()
        self.assertEqual((raised.exception.first, raised.exception.last, len(logs.output)), (None, 2, 1))

    def test_a_node_accepts_only_a_cursor_that_matches_its_history(self):
        with Dealer(self.ring, 0, "tea", 7) as client:
            session_epoch = client.hello()[4]["session_epoch"]
            client.push(1, [[1, "one"]])
            digest = client.receive_ack(1)[-1]
        self.backup("copy")
        self.restore("copy")  # the new ledger has the session from its checkpoint
        push_text(self.ring, 0, "two")
        ledger = self.ring.status(0)["ledger"]
        foreign = f"{int(ledger, 16) ^ 1 << 63:016x}"
        with Dealer(self.ring, 0, "tea", 7) as client:
            for cursor, code in ((f"{foreign}:1:{digest}", "other_ledger"), (f"{ledger}:2:{digest}", "other_history"),
                                (f"{ledger}:3:", "other_history"), ("no cursor", "malformed")):
                client.send("hello", "tea", 7, 1, session_epoch, cursor)
                self.assertEqual(client.receive()[3], code, cursor)
            client.send("hello", "tea", 7, 1, session_epoch, f"{ledger}:1:{digest}")
            self.assertEqual(client.receive()[:3], ["welcome", "tea", 1])
            client.push(1, [[1, "one"]])
            self.assertEqual(client.receive_ack(1)[-1], digest)


if __name__ == "__main__":
    main()
