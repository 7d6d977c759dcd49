"""Failover, keys, rotation and backups work in fast mode, too. The other tests of these features run in strict mode."""

import glob
import os
import unittest

import anel
from tests.support.load import Load, check, verify
from tests.support.process import BINARIES, FAST_FAILOVER, FAST_MODE, TIMEOUT, Ring, main, push_text, wait_until

NODES = [0, 1, 2]


class FastMode(unittest.TestCase):
    def start_ring(self, settings=None, **options):
        ring = self.enterContext(Ring(BINARIES, len(NODES), settings=FAST_MODE | (settings or {}), **options))
        ring.wait_healthy()
        self.assertIn("mode: fast", ring.anel("status", "--timeout", TIMEOUT, ring.data).stdout)
        return ring

    def start_load(self, ring, **options):
        load = self.enterContext(Load(ring))
        load.start_everywhere(NODES, **options)
        load.wait_acks()
        return load

    def holder(self, ring):
        return wait_until(lambda: (found := ring.holder()) is not None and ring.nodes[found], "a node holds the token")

    def test_no_message_is_lost_when_the_holder_is_killed_stopped_or_frozen(self):
        ring = self.start_ring(FAST_FAILOVER)
        load = self.start_load(ring)
        for fault, recovery in ("kill", "start"), ("stop", "start"), ("pause", "resume"):
            holder = self.holder(ring)
            getattr(holder, fault)()
            ring.wait_healthy([node for node in NODES if node != holder.id])
            load.wait_acks()
            getattr(holder, recovery)()
            ring.wait_healthy()
            load.wait_acks()
        load.finish()
        check(self, ring, load)

    def test_clients_with_keys_are_redirected_and_a_revoked_key_is_refused_by_every_node(self):
        ring = self.start_ring(keys=["alice", "bob"])
        addresses = ring.addresses().split(",")
        with anel.Client(addresses[0], key_file=ring.key_file("alice")) as alice, \
                anel.Client(addresses[1], key_file=ring.key_file("bob")) as bob:
            def have_converged():
                for client in alice, bob:
                    client.send("x", timeout=TIMEOUT)
                return len({node for one in ring.output().rounds[-2:] for node, _ in one}) == 1
            wait_until(have_converged, "both clients send through one node")
            alice.close(TIMEOUT)
            ring.anel_key("remove", "alice")
            for address in addresses:
                ring.wait_send_prints("this key is not authorized", "--nodes", address, "--key", ring.key_file("alice"), "revoked")
            bob.send("still served", timeout=TIMEOUT)
        self.assertEqual(ring.output().messages[-1], b"still served")

    def test_no_message_is_lost_when_the_holder_is_killed_between_rotations(self):
        ring = self.start_ring({"ANEL_OUTPUT_BYTES": "20000", "ANEL_OUTPUT_SECONDS_MIN": "0"})
        load = self.start_load(ring, filler=200, pause=0.002)

        def rotated_files():
            return len(glob.glob(os.path.join(ring.data, "output.0*.txt")))
        for _ in range(3):
            holder = self.holder(ring)
            holder.kill()
            before = rotated_files()
            wait_until(lambda: rotated_files() >= before + 2, "the other nodes rotate the output")
            holder.start()
            ring.wait_healthy()
        load.finish()
        check(self, ring, load)

    def test_a_backup_of_a_busy_ring_restores_every_message_that_was_acked_before_it(self):
        ring = self.start_ring()
        load, backup = self.start_load(ring), os.path.join(ring.folder, "backup")
        for _ in range(3):
            ring.anel("rotate", "--timeout", TIMEOUT).check_returncode()
            load.wait_acks()
            acked = {pusher.payload(number) for pusher in load.pushers for number in range(1, pusher.acked + 1)}
            ring.anel("backup", "--update", ring.data, backup).check_returncode()
        load.finish()
        written = ring.output().messages
        ring.restore(backup)
        ring.wait_healthy()
        push_text(ring, 0, "after the restore")
        *restored, last = ring.output().messages
        self.assertTrue(restored == written[:len(restored)], "the backup is a prefix of the output")
        self.assertEqual((acked - set(restored), last), (set(), b"after the restore"))
        verify(self, ring)


if __name__ == "__main__":
    main()
