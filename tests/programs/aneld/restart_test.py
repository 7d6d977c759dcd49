"""The whole ring is killed repeatedly while clients resend all their messages. Each message must be stored exactly once."""

import unittest

from tests.support.load import Load, check, read_output, verify
from tests.support.process import BINARIES, Dealer, Ring, main, wait_until


class Restart(unittest.TestCase):
    def kill_all(self, ring):
        for node in ring.nodes:
            node.kill()

    def test_no_message_is_lost_when_all_nodes_are_repeatedly_killed_under_load(self):
        with Ring(BINARIES, settings={"ANEL_SEGMENT_BYTES": "128KiB"}) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2, 3, 4])
            copy = b""
            for _ in range(8):
                load.wait_acks(20)
                self.kill_all(ring)
                before, copy = copy, read_output(ring)
                self.assertTrue(copy.startswith(before), "bytes changed")
                verify(self, ring)
                ring.start()
            load.wait_acks()
            load.finish()
            ring.wait_healthy()
            self.assertTrue(read_output(ring).startswith(copy), "bytes changed")
            check(self, ring, load)

    def test_no_message_is_lost_when_all_nodes_crash_at_different_points(self):
        places = ["record.written", "decide.after", "output.middle", "segment.sync", "checkpoint.before_link"]
        with Ring(BINARIES, settings={"ANEL_SEGMENT_BYTES": "64KiB"}) as ring, Load(ring) as load:
            ring.wait_healthy()
            self.kill_all(ring)
            for node, place in zip(ring.nodes, places):
                node.environment["ANEL_FAIL_POINTS"] = f"{place}=exit@5"
            ring.start()
            load.start_everywhere([0, 1, 2, 3, 4])

            def all_crashed():
                load.raise_errors()
                return not any(node.running for node in ring.nodes)
            wait_until(all_crashed, "all nodes have crashed")
            self.assertEqual({node.process.returncode for node in ring.nodes}, {77})
            verify(self, ring)
            for node in ring.nodes:
                del node.environment["ANEL_FAIL_POINTS"]
            ring.start()
            load.wait_acks()
            load.finish()
            ring.wait_healthy()
            check(self, ring, load)

    def push_all(self, ring, node, batches, sent):
        """All of them on a new connection, one after the other, each until it is acked. @return the last ack, without
        its runs, which the ack of a repeat does not have."""
        with Dealer(ring, node, "again", 4711) as client:
            self.assertEqual(client.hello(sent)[:3], ["welcome", "again", sent])
            for first, messages in batches:
                client.push(first, messages)
                ack = client.receive_ack(first + len(messages) - 1)
            return ack[:5] + ack[6:]  # without the runs

    def test_resent_messages_get_their_original_ack_and_are_written_once(self):
        messages = [[number, b"message %d" % number] for number in range(1, 51)]
        batches = [(first, messages[first - 1:first + 9]) for first in range(1, 51, 10)]
        whole = [(1, messages)]
        with Ring(BINARIES) as ring:
            ring.wait_healthy()
            first_ack = self.push_all(ring, 1, batches, 0)

            def again(node):
                for form in (batches, whole, list(reversed(batches))):
                    self.assertEqual(self.push_all(ring, node, form, 50), first_ack)
                self.assertEqual(ring.output().messages, [payload for _, payload in messages])
            for node in (1, 2, 0, 4):
                again(node)
            self.kill_all(ring)
            ring.start()
            ring.wait_healthy()
            for node in (1, 3):
                again(node)
            self.assertEqual(ring.stop(), [0] * 5)
            ring.start()
            ring.wait_healthy()
            again(0)
            verify(self, ring)

    def test_messages_that_are_sent_to_all_nodes_at_once_are_written_once(self):
        with Ring(BINARIES) as ring:
            ring.wait_healthy()
            sent = 0
            for _ in range(20):
                clients = [Dealer(ring, node, "again", 4711) for node in range(5)]
                for client in clients:
                    self.assertEqual(client.hello(sent)[:3], ["welcome", "again", sent])
                sent += 10
                for client in clients:
                    client.push(1, [[0, b"message %d" % number] for number in range(1, sent + 1)])
                for client in clients:
                    client.receive_ack(sent)
                    client.socket.close()
            self.assertEqual(ring.output().messages, [b"message %d" % number for number in range(1, sent + 1)])
            verify(self, ring)


if __name__ == "__main__":
    main()
