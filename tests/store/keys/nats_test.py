"""Client keys on three machines: a key command on any machine applies to all, and no machine serves an unauthorized client."""

import os
import pathlib
import shutil
import subprocess
import unittest

from tests.nats.cluster import NatsRing
from tests.support.process import BINARIES, TIMEOUT, Ring, main, try_until, wait_until
from tests.support.zmtp import speaks_curve


class KeyedRing(NatsRing):
    def key(self, machine, *arguments, code=0):
        """`anel key` on that machine. @return what it printed"""
        done = subprocess.run([os.path.join(self.binaries, "anel"), "key", *arguments, self.data_of(machine)],
                              cwd=self.folder, capture_output=True, text=True, timeout=2 * TIMEOUT, check=False)
        assert done.returncode == code, done
        return done.stdout + done.stderr

    def secret_of(self, machine):
        return pathlib.Path(self.data_of(machine), ".anel", "server.key_secret")

    def give_secret(self, *machines):
        for machine in machines:
            shutil.copy(self.secret_of(0), self.secret_of(machine))

    def send(self, node, name, seconds):
        done = self.anel("send", "--nodes", f"127.0.0.1:{self.nodes[node].port}", "--timeout", str(seconds),
                         *(("--key", os.path.join(self.folder, f"{name}.key_secret")) if name else ()), f"of {name}")
        return done.returncode == 0

    def wait_serves(self, node, name):
        try_until(lambda seconds: self.send(node, name, seconds), f"node {node} serves {name}", seconds=5)

    def close_with(self, *names):
        self.wait_healthy()
        for name in names:
            self.key(0, "new", name)
            self.give_secret(1, 2)
        self.wait_healthy()


class Keys(unittest.TestCase):
    def test_write_access_to_any_machines_folder_is_enough_to_rotate(self):
        with KeyedRing(BINARIES) as ring:
            ring.close_with("alice")
            for machine in range(3):
                ring.wait_serves(machine, "alice")
                ring.anel("rotate", ring.data_of(machine), "--timeout", TIMEOUT).check_returncode()
                wait_until(pathlib.Path(ring.data_of(0), f"output.{machine + 1:06}.txt").exists, "the file is rotated")

    def test_a_key_command_on_one_machine_applies_to_all_machines(self):
        with KeyedRing(BINARIES) as ring:
            ring.wait_healthy()
            told = ring.key(0, "new", "alice")
            for node in 1, 2:
                self.assertIn(f"warning: node {node} rejects all clients: it lacks the ring's secret key", told)
            self.assertFalse(ring.send(1, None, 1))
            self.assertIn("this node rejects all clients: it lacks", ring.log_tail(1, 100))
            self.assertRegex(ring.anel("doctor", ring.data_of(1)).stdout, r"(?m)^fail +secret key .*it lacks")
            for asker in (ring.data_of(1),), ("--key", os.path.join(ring.folder, "alice.key_secret")):
                wait_until(lambda: "node 1 rejects all clients" in ring.anel("status", *asker).stdout, "the status says why")
            for command in ("status", ring.data), ("doctor", ring.data):
                wait_until(lambda: ring.anel(*command).stdout.count("node 1 rejects all clients") == 1, "it is said once")
            ring.give_secret(1, 2)
            ring.wait_healthy()  # by the key for the status of machine 0

            self.assertIn("nodes 0, 1, 2 have the change", ring.key(1, "new", "bob"))
            self.assertIn("bob already has a key", ring.key(2, "new", "bob", "--out", "second", code=2))
            self.assertNotIn("warning", ring.key(2, "remove", "alice"))
            self.assertRegex(ring.key(0, "list"), r"\ANAME .*\nbob +push,read +no limit +bob, bob/\*\n\Z")
            self.assertFalse(ring.send(0, "alice", 1))
            ring.wait_serves(0, "bob")

            self.assertEqual(ring.nodes[2].stop(), 0)
            self.assertIn("not done yet: no node is running", ring.key(2, "new", "carol", code=1))
            ring.nodes[2].start()
            ring.wait_serves(1, "carol")

            self.assertEqual(ring.nodes[2].stop(), 0)
            shutil.rmtree(ring.data_of(2))
            os.mkdir(ring.data_of(2))
            os.remove(ring.nodes[2].log)
            ring.nodes[2].start()
            wait_until(lambda: "stays closed" in ring.log_tail(2, 100), "the replaced machine has closed its port")
            self.assertFalse(ring.send(2, None, 1))

            ring.key(2, "remove", "carol")
            self.assertIn("pass --open", ring.key(2, "remove", "bob", code=2))
            ring.key(2, "remove", "bob", "--open")
            ring.wait_serves(2, None)
            wait_until(lambda: ring.anel("status", "--timeout", str(TIMEOUT)).returncode == 0, "all is well")

    def test_keys_survive_a_migration_to_three_machines_and_back(self):
        with Ring(BINARIES, nodes=1) as old:
            old.wait_healthy()
            ring = KeyedRing(BINARIES)
            for name in "alice", "bob":
                old.anel("key", "new", name, old.data, cwd=ring.folder).check_returncode()
            old.stop()
            old.anel("migrate", old.data, *map(ring.data_of, range(3))).check_returncode()
        with ring:
            ring.wait_healthy()
            self.assertTrue(all(speaks_curve(node.port) for node in ring.nodes))
            ring.key(1, "remove", "alice")
            ring.wait_serves(2, "bob")
            copy = os.path.join(ring.folder, "copy")
            ring.anel("backup", ring.data_of(2), copy).check_returncode()
            told = ring.anel("repair", "--adopt", copy).stdout
            self.assertEqual(("\nbob " in told, "alice" in told), (True, False), told)
            self.assertEqual(ring.anel("key", "remove", "bob", "--open", copy).returncode, 0, "it needs no node")


class Slow(unittest.TestCase):
    """These wait for as long as a node's keys hold."""

    def test_a_resumed_node_refuses_a_key_revoked_during_its_pause(self):
        with KeyedRing(BINARIES) as ring:
            ring.close_with("alice", "bob")
            ring.nodes[2].pause()
            told = ring.key(1, "remove", "alice")
            self.assertIn("waiting for node 2", told)
            self.assertIn("nodes 0, 1 have the change", told)
            ring.nodes[2].resume()
            self.assertFalse(ring.send(2, "alice", 3))
            ring.wait_serves(2, "bob")

    def test_a_revocation_is_confirmed_only_after_the_nats_servers_return(self):
        with KeyedRing(BINARIES) as ring:
            ring.close_with("alice", "bob")
            ring.nats.stop()
            self.assertIn("not done yet: the node on", ring.key(1, "remove", "alice", code=1))
            ring.nats.start()
            wait_until(lambda: "alice" not in ring.key(0, "list"), "the removal reaches another machine")
            ring.wait_serves(0, "bob")


if __name__ == "__main__":
    main()
