"""When system calls fail or run out of space, no acknowledged message is lost, and a node that must stop reports why.

The simulator and the unit tests of the ledger let every call fail. Here a real node shows each exit code once.
"""

import unittest

from tests.support.load import Load, arm, check, verify
from tests.support.process import BINARIES, TIMEOUT, Dealer, Ring, main, wait_until


class DiskErrors(unittest.TestCase):
    def no_space_for(self, point):
        """All nodes without free space, then one after the other with free space again."""
        with Ring(BINARIES, nodes=3) as ring, Load(ring) as load:
            ring.wait_healthy()
            for node in ring.nodes:
                node.kill()
            for node in ring.nodes:
                arm(ring, node.id, f"{point}=error:ENOSPC")
            load.start_everywhere([0, 1, 2])
            load.wait_reject("disk_full")
            self.assertEqual([pusher.acked for pusher in load.pushers], [0, 0, 0])
            self.assertEqual(ring.output().bytes, b"")
            for node in ring.nodes:
                arm(ring, node.id, "")
                wait_until(lambda: load.raise_errors() or node.running and ring.status(node.id), "the node answers")
            load.wait_acks()
            load.finish()
            ring.wait_healthy()
            check(self, ring, load)

    def test_clients_get_disk_full_errors_until_space_is_available(self):
        self.no_space_for("record.reserve")

    def failing(self, points, code, message, hint):
        """Injects the failure into node 0 of three, under load. That node alone must exit, with `code`, `message` and `hint`,
        and it must rejoin when it is restarted as the hint says."""
        with Ring(BINARIES, nodes=3) as ring, Load(ring) as load:
            ring.wait_healthy()
            ring.nodes[0].kill()
            ring.wait_healthy([1, 2])
            arm(ring, 0, points)
            node = ring.nodes[0]
            wait_until(lambda: not node.running or ring.is_healthy(), "node 0 joins")
            load.start_everywhere([0, 1, 2])
            self.assertEqual(node.process.wait(TIMEOUT), code)
            self.assertRegex(ring.log_tail(0).splitlines()[-1], f"{message}.*{hint}")
            if "anel doctor" in hint:
                self.assertIn(ring.data, ring.anel("doctor", ring.data).stdout)
            load.wait_acks()
            ring.wait_healthy([1, 2])
            arm(ring, 0, "")
            ring.wait_healthy()
            load.wait_acks()
            load.finish()
            check(self, ring, load)

    def test_a_node_exits_if_it_cannot_write_the_output(self):
        self.failing("output.write=error:EIO", 12, "aneld: cannot write output.txt: Input/output error",
                     "Check the data folder with anel doctor, and restart the node")

    def test_a_node_exits_if_it_cannot_sync_the_journal(self):
        self.failing("segment.sync=error:EIO", 10, "aneld: cannot sync /.*/.anel/journal/", "before you restart the node")

    def written_without_its_client(self, points, code):
        """Node 0 decides a round and fails; nobody sends its message again."""
        ring = Ring(BINARIES, nodes=3)
        ring.nodes[0].environment["ANEL_FAIL_POINTS"] = points

        def has_the_token():
            """The lowest calls first; on a busy machine it may come late."""
            ring.wait_healthy()
            if ring.status(0)["holder"]:
                return True
            ring.nodes[2].kill()
            ring.nodes[2].start()
            return False
        with ring:
            wait_until(has_the_token, "node 0 has the first token of an epoch")
            with Dealer(ring, 0, "silent", 7) as client:
                self.assertEqual(client.hello()[0], "welcome")
                client.push(1, [[0, b"once"]])
                self.assertEqual(ring.nodes[0].process.wait(TIMEOUT), code)
                self.assertFalse(client.socket.poll(0), "an ack of what is not durable")
            ring.wait_healthy([1, 2])
            self.assertEqual(ring.output().messages, [b"once"])
            with Dealer(ring, 2, "silent", 7) as client:
                self.assertEqual(client.hello(1)[:3], ["welcome", "silent", 1])
            verify(self, ring)

    def test_the_next_epoch_syncs_a_round_whose_first_sync_failed(self):
        # The first sync is of the hello.
        self.written_without_its_client("segment.sync=error:EIO@2", 10)


if __name__ == "__main__":
    main()
