"""System calls find no space, fail or write short: nothing acked is lost, and a node that cannot go on says why."""

import os
import shutil
import unittest

from common import BINARIES, TIMEOUT, Dealer, Ring, main, wait_until
from parts.load import Load, arm, check, numbers_in, verify

SHORT_SEGMENTS = {"ANEL_SEGMENT_BYTES": "65536"}  # with a checkpoint after 9 rounds at most


class Disk(unittest.TestCase):
    # --- full ---------------------------------------------------------------------------------------
    def no_space_for(self, point, settings=None):
        """All nodes without free space, then one after the other with free space again."""
        with Ring(BINARIES, nodes=3, settings=settings) as ring, Load(ring) as load:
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
                wait_until(lambda: load.look() or node.running and ring.status(node.id), "the node answers")
            load.wait_acks()
            load.finish()
            ring.wait_healthy()
            check(self, ring, load)

    def test_clients_are_told_disk_full_until_there_is_space_for_a_record(self):
        self.no_space_for("record.reserve")

    def test_clients_are_told_disk_full_until_there_is_space_for_the_output(self):
        self.no_space_for("output.reserve")

    def test_a_decided_round_and_its_acks_wait_until_there_is_space_for_its_output(self):
        """Although it was reserved: the round waits, and so do its acks."""
        self.no_space_for("output.write")

    def test_clients_are_told_disk_full_until_there_is_space_for_a_segment(self):
        self.no_space_for("segment.reserve")

    def test_another_node_is_granted_the_epoch_when_one_node_has_no_space_for_a_segment(self):
        """The lowest, which calls first each time: another one has to be granted the epoch."""
        with Ring(BINARIES, nodes=3) as ring, Load(ring) as load:
            ring.wait_healthy()
            ring.nodes[0].kill()
            ring.wait_healthy([1, 2])
            arm(ring, 0, "segment.reserve=error:ENOSPC")
            ring.wait_healthy()
            load.start_everywhere([1, 2, 0])

            def is_refused_an_epoch():
                ring.nodes[2].kill()
                ring.nodes[2].start()
                ring.wait_healthy()
                load.wait_acks(1)
                return "no epoch can be granted" in ring.log_tail(0, 1000)
            wait_until(is_refused_an_epoch, "node 0 calls first, and finds no space")
            load.wait_acks()
            load.finish()
            check(self, ring, load)

    def no_space_for_a_checkpoint(self, point, **options):
        with Ring(BINARIES, nodes=3, settings=SHORT_SEGMENTS) as ring, Load(ring) as load:
            for node in ring.nodes:
                wait_until(lambda: ring.status(node.id), "the node answers")
                arm(ring, node.id, f"{point}=error:ENOSPC")
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2], **options)
            load.wait_acks(50)
            reached = max(ring.status(node.id)["round"] for node in ring.nodes)

            def has_later_checkpoint():
                return any(round_ > reached for round_ in numbers_in(ring, "checkpoint"))
            load.wait_acks(50)
            self.assertFalse(has_later_checkpoint())
            for node in ring.nodes:
                arm(ring, node.id, "")
                wait_until(lambda: load.look() or ring.status(node.id), "the node answers")
            wait_until(lambda: load.look() or has_later_checkpoint(), "a checkpoint")
            load.finish()
            ring.wait_healthy()
            check(self, ring, load)

    def test_the_ring_goes_on_without_space_for_a_checkpoint_and_writes_one_later(self):
        self.no_space_for_a_checkpoint("checkpoint.write")

    def test_the_ring_goes_on_without_space_for_the_index_and_writes_a_checkpoint_later(self):
        self.no_space_for_a_checkpoint("index.write")

    # --- failing ------------------------------------------------------------------------------------
    def failing(self, points, code, message, settings=None, candidate=False, **options):
        """Node 0 of three meets the failure under load: it ends with `code` and `message`, nobody else does, and it
        can come back."""
        with Ring(BINARIES, nodes=3, settings=settings) as ring, Load(ring) as load:
            ring.wait_healthy()
            ring.nodes[0].kill()
            ring.wait_healthy([1, 2])
            arm(ring, 0, points)
            node = ring.nodes[0]
            wait_until(lambda: not node.running or ring.is_healthy(), "node 0 joins")
            load.start_everywhere([0, 1, 2], **options)

            def ends_as_candidate():
                ring.nodes[2].kill()  # the lowest calls for the next view
                ring.nodes[2].start()
                wait_until(lambda: not node.running or ring.is_healthy(), "a view with node 2")
                return not node.running
            if candidate:
                load.wait_acks(1)
                wait_until(lambda: not node.running or ends_as_candidate(), "node 0 calls first")
            self.assertEqual(node.process.wait(TIMEOUT), code)
            self.assertIn(message, ring.log_tail(0).splitlines()[-1])
            load.wait_acks()
            ring.wait_healthy([1, 2])
            arm(ring, 0, "")
            ring.wait_healthy()
            load.wait_acks()
            load.finish()
            check(self, ring, load)

    def test_a_node_that_cannot_write_a_record_exits_and_the_others_go_on(self):
        self.failing("record.write=error:EIO", 12, "aneld: cannot write a record of the journal: Input/output error")

    def test_a_node_whose_file_system_became_read_only_exits_and_the_others_go_on(self):
        self.failing("record.write=error:EROFS", 12,
                     "aneld: cannot write a record of the journal: Read-only file system")

    def test_a_node_that_cannot_reserve_space_exits_and_the_others_go_on(self):
        self.failing("record.reserve=error:EIO", 12,
                     "aneld: cannot reserve space for the journal: Input/output error")

    def test_a_node_that_cannot_write_the_output_exits_and_the_others_go_on(self):
        self.failing("output.write=error:EIO", 12, "aneld: cannot write output.txt: Input/output error")

    def test_a_node_that_can_write_only_half_of_the_output_exits_and_the_others_go_on(self):
        self.failing("output.middle=error:EIO", 12, "aneld: cannot write output.txt: Input/output error")

    def test_a_node_that_cannot_sync_the_journal_exits_and_the_others_go_on(self):
        self.failing("segment.sync=error:EIO", 10, "aneld: cannot make .anel/journal/")

    def test_a_node_that_cannot_sync_the_output_exits_and_the_others_go_on(self):
        self.failing("output.sync=error:EIO", 10, "aneld: cannot make output.txt durable: Input/output error",
                     settings=SHORT_SEGMENTS)

    def test_a_node_that_cannot_write_a_checkpoint_exits_and_the_others_go_on(self):
        self.failing("checkpoint.write=error:EIO", 12, "aneld: cannot write a checkpoint: Input/output error",
                     settings=SHORT_SEGMENTS)

    def test_a_node_that_cannot_sync_the_folder_of_checkpoints_exits_and_the_others_go_on(self):
        self.failing("sync a checkpoint=error:EIO", 10, "aneld: cannot make a checkpoint durable: Input/output error",
                     settings=SHORT_SEGMENTS)

    def test_a_node_that_cannot_sync_the_folder_of_the_journal_exits_and_the_others_go_on(self):
        self.failing("sync .anel/journal=error:EIO", 10, "aneld: cannot make .anel/journal durable: Input/output error",
                     candidate=True)

    def test_a_node_that_cannot_write_a_segment_exits_and_the_others_go_on(self):
        self.failing("segment.write=error:EIO", 12, "aneld: cannot write a segment: Input/output error",
                     candidate=True)

    def test_a_node_that_cannot_sync_the_data_folder_exits_and_can_start_again(self):
        with Ring(BINARIES, nodes=1) as ring:
            wait_until(lambda: ring.status(0), "the node answers")
            ring.nodes[0].kill()
            shutil.rmtree(os.path.join(ring.data, ".anel"))
            os.remove(os.path.join(ring.data, "output.txt"))
            arm(ring, 0, "sync the data folder=error:EIO")
            self.assertEqual(ring.nodes[0].process.wait(20), 10)
            self.assertIn("durable: Input/output error", ring.log_tail(0))
            arm(ring, 0, "")
            ring.wait_healthy()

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

    def test_a_decided_round_is_written_by_the_next_epoch(self):
        self.written_without_its_client("output.write=error:EIO", 12)

    def test_a_decided_round_of_which_half_is_written_is_written_by_the_next_epoch(self):
        self.written_without_its_client("output.middle=error:EIO", 12)

    def test_a_decided_round_whose_sync_failed_is_made_durable_by_the_next_epoch(self):
        # The first sync is of the hello.
        self.written_without_its_client("segment.sync=error:EIO@2", 10)

    # --- short --------------------------------------------------------------------------------------
    def test_no_message_is_lost_when_every_write_comes_in_pieces(self):
        places = ["record.write", "output.first_half", "output.middle", "segment.write", "segment.write_again",
                  "checkpoint.write", "index.write"]
        points = ",".join(f"{place}=short" for place in places)
        settings = dict(SHORT_SEGMENTS, ANEL_FAIL_POINTS=points)
        with Ring(BINARIES, settings=settings) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2, 3, 4], filler=5000)
            load.wait_acks()
            for node in (0, 3):
                ring.nodes[node].kill()
                load.wait_acks()
                ring.nodes[node].start()
                ring.wait_healthy()
            load.wait_acks()
            load.finish()
            self.assertNotEqual(numbers_in(ring, "checkpoint"), [])
            self.assertNotIn(1, numbers_in(ring, "journal"))
            check(self, ring, load)


if __name__ == "__main__":
    main()
