"""Disks that are full, that fail, that write short: nothing acked is lost, and a node that cannot go on says why."""

import glob
import os
import shutil
import subprocess
import tempfile
import unittest

from common import BINARIES, Dealer, HttpRing, Ring, main, wait_until
from parts.load import Load, arm, check, numbers_in, verify

SHORT_SEGMENTS = {"ANEL_SEGMENT_BYTES": "65536"}  # with a checkpoint after 9 rounds at most


class SmallDisk:
    """A file system of its own, in memory or in a file; needs root."""

    # Making one, how large it has to be at least, and how to let its blocks be shared with a copy.
    KINDS = {
        "ext4": (["mkfs.ext4", "-q"], 48, None),
        "xfs": (["mkfs.xfs", "-q"], 320, ["cp", "-a", "--reflink=always", "{}/data", "{}/copy"]),
        "btrfs": (["mkfs.btrfs", "-q"], 160, ["btrfs", "-q", "subvolume", "snapshot", "{}", "{}/copy"]),
    }

    def __init__(self, megabytes, kind="tmpfs"):
        self.folder = tempfile.mkdtemp(prefix="anel-disk-")
        self.ballast = os.path.join(self.folder, "ballast")
        self.image = self.sharing = None
        mount = ["mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "anel"]
        if kind != "tmpfs":
            make, least, self.sharing = self.KINDS[kind]
            if not shutil.which(make[0]):
                self.give_up(f"{make[0]} is not installed")
            self.image = self.folder + ".image"
            with open(self.image, "wb") as image:
                image.truncate(max(megabytes, least) << 20)
            subprocess.run([*make, self.image], check=True, stdout=subprocess.DEVNULL)
            mount = ["mount", "-o", "loop", self.image]
        mounting = subprocess.run([*mount, self.folder], capture_output=True, text=True, check=False)
        if mounting.returncode != 0:
            self.give_up(f"no {kind} can be mounted: {mounting.stderr.strip()}")

    def give_up(self, why):
        os.rmdir(self.folder)
        if self.image:
            os.remove(self.image)
        raise unittest.SkipTest(why)

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        subprocess.run(["umount", "-l", self.folder], check=True)
        os.rmdir(self.folder)
        if self.image:
            os.remove(self.image)

    def share_blocks(self):
        """From now on a block that is written again has to be a new one."""
        if self.sharing:
            subprocess.run([word.format(self.folder) for word in self.sharing], check=True)

    def fill(self):
        """To the last block: what a file system kept back for its own use comes free when it is synced."""
        with open(self.ballast, "wb", buffering=0) as file:
            before = -1
            while before < file.tell():
                before = file.tell()
                size = 1024 * 1024
                while size > 0:
                    try:
                        if file.write(bytes(size)) < size:
                            size //= 2
                    except OSError:
                        size //= 2
                os.sync()

    def clear(self):
        os.remove(self.ballast)


class Disk(unittest.TestCase):
    # --- full ---------------------------------------------------------------------------------------
    def test_a_disk_that_is_full_for_a_while(self):
        with SmallDisk(48) as disk, Ring(BINARIES, folder=disk.folder) as ring, Load(ring, on_demand=True) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2, 3, 4], filler=2000)
            load.wait_acks()
            disk.fill()
            load.wait_reject("disk_full")  # what was reserved before is used up now
            disk.clear()
            load.wait_acks()
            load.finish()
            ring.wait_healthy()
            check(self, ring, load)

    def test_each_kind_of_file_system_that_is_full_for_a_while(self):
        for kind in ("ext4", "xfs", "btrfs"):
            with self.subTest(kind), SmallDisk(48, kind) as disk:
                data = os.path.join(disk.folder, "data")
                os.mkdir(data)
                with Ring(BINARIES, nodes=3, folder=data) as ring, Load(ring, on_demand=True) as load:
                    ring.wait_healthy()
                    load.start_everywhere([0, 1, 2], filler=2000)
                    load.wait_acks()
                    disk.share_blocks()
                    disk.fill()
                    load.wait_reject("disk_full")
                    ring.nodes[2].kill()
                    load.wait_reject("disk_full")
                    disk.clear()
                    load.wait_acks()
                    ring.nodes[2].start()
                    ring.wait_healthy()
                    load.finish()
                    check(self, ring, load)

    def test_a_ring_on_a_full_disk_is_not_healthy_until_there_is_room(self):
        """Nobody sends anything after the refusal: the nodes find out by themselves that there is room again."""
        with SmallDisk(48) as disk, HttpRing(BINARIES, nodes=3, folder=disk.folder) as ring:
            ring.wait_healthy()
            with Load(ring, on_demand=True) as load:
                load.start_everywhere([0, 1, 2], filler=2000)
                load.wait_acks()
                disk.fill()
                load.wait_reject("disk_full")
                # A node may have reserved space before, and write another round there.
                wait_until(lambda: all(ring.get("/readyz", node.id)[0] == 503 for node in ring.nodes), 20,
                           "no node has room")
            for node in ring.nodes:
                self.assertEqual(ring.get("/readyz", node.id)[0::2],
                                 (503, "operational: the data folder has no room; the log says what is used up\n"))
                self.assertEqual(ring.get("/healthz", node.id)[0], 200)
            healthy = ring.anel("status", "--healthy")
            self.assertEqual(healthy.returncode, 1)
            self.assertEqual(healthy.stdout.count("the data folder has no room"), 3)
            disk.clear()
            ring.wait_healthy()
            self.assertEqual(ring.get("/readyz")[0], 200)
            self.assertEqual(ring.anel("status", "--healthy").returncode, 0)

    def test_a_full_disk_gives_no_new_epoch_and_all_goes_on_when_there_is_room(self):
        with SmallDisk(48) as disk, Ring(BINARIES, folder=disk.folder) as ring, Load(ring, on_demand=True) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2, 3, 4], filler=2000)
            load.wait_acks()
            disk.fill()
            load.wait_reject("disk_full")
            ring.nodes[2].kill()
            load.wait_reject("disk_full")  # also by nodes that cannot form a ring
            disk.clear()
            load.wait_acks()
            ring.wait_healthy([0, 1, 3, 4])
            ring.nodes[2].start()
            ring.wait_healthy()
            load.finish()
            check(self, ring, load)

    def test_a_disk_that_is_full_whenever_a_segment_or_a_checkpoint_is_due(self):
        """Segments are so short that it is mostly a new one that finds no room: clients are told just the same."""
        with SmallDisk(48) as disk, Ring(BINARIES, nodes=3, folder=disk.folder, settings=SHORT_SEGMENTS) as ring, \
                Load(ring, on_demand=True) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2], filler=2000)
            load.wait_acks()
            for _ in range(3):
                disk.fill()
                load.wait_reject("disk_full")
                disk.clear()
                load.wait_acks(100)
            wait_until(lambda: numbers_in(ring, "journal")[0] > 1, 20, "the first segment is removed")
            load.finish()
            ring.wait_healthy()
            check(self, ring, load)

    def test_removing_finished_files_gives_room(self):
        """Nobody keeps them open, although no checkpoint can be made."""
        settings = {"ANEL_OUTPUT_BYTES": "2MiB", "ANEL_OUTPUT_SECONDS_MIN": "0"}
        with SmallDisk(48) as disk, Ring(BINARIES, nodes=3, folder=disk.folder, settings=settings) as ring, \
                Load(ring, on_demand=True) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2], filler=20_000)
            load.wait_reject("disk_full")
            for file in glob.glob(os.path.join(ring.data, "output.0*.txt")):
                os.remove(file)
            load.wait_acks()
            load.finish()
            verify(self, ring)

    def no_room_for(self, point, settings=None):
        """All nodes without room, then one after the other with room again."""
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
                wait_until(lambda: load.look() or node.running and ring.status(node.id), 20, "the node answers")
            load.wait_acks()
            load.finish()
            ring.wait_healthy()
            check(self, ring, load)

    def test_no_room_for_a_record(self):
        self.no_room_for("record.reserve")

    def test_no_room_for_the_output(self):
        self.no_room_for("output.reserve")

    def test_no_room_for_the_output_of_a_decided_round(self):
        """Although it was reserved: the round waits, and so do its acks."""
        self.no_room_for("output.write")

    def test_no_room_for_a_segment(self):
        self.no_room_for("segment.reserve")

    def test_no_room_for_a_segment_at_one_node_alone(self):
        """The lowest, which calls first each time: another one has to be granted the epoch."""
        with Ring(BINARIES, nodes=3) as ring, Load(ring) as load:
            ring.wait_healthy()
            ring.nodes[0].kill()
            ring.wait_healthy([1, 2])
            arm(ring, 0, "segment.reserve=error:ENOSPC")
            ring.wait_healthy()
            load.start_everywhere([1, 2, 0])
            for _ in range(20):
                if "no epoch can be granted" in ring.log_tail(0):
                    break
                ring.nodes[2].kill()
                ring.nodes[2].start()
                ring.wait_healthy()
                load.wait_acks(1)
            self.assertIn("no epoch can be granted", ring.log_tail(0))
            load.wait_acks()
            load.finish()
            check(self, ring, load)

    def no_room_for_a_checkpoint(self, point, **options):
        with Ring(BINARIES, nodes=3, settings=SHORT_SEGMENTS) as ring, Load(ring) as load:
            for node in ring.nodes:
                wait_until(lambda: ring.status(node.id), 20, "the node answers")
                arm(ring, node.id, f"{point}=error:ENOSPC")
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2], **options)
            load.wait_acks(50)
            reached = max(ring.status(node.id, 20)["round"] for node in ring.nodes)

            def has_later_checkpoint():
                return any(round_ > reached for round_ in numbers_in(ring, "checkpoint"))
            load.wait_acks(50)
            self.assertFalse(has_later_checkpoint())
            for node in ring.nodes:
                arm(ring, node.id, "")
                wait_until(lambda: load.look() or ring.status(node.id), 20, "the node answers")
            wait_until(lambda: load.look() or has_later_checkpoint(), 20, "a checkpoint")
            load.finish()
            ring.wait_healthy()
            check(self, ring, load)

    def test_no_room_for_a_checkpoint(self):
        self.no_room_for_a_checkpoint("checkpoint.write")

    def test_no_room_for_block_sums(self):
        self.no_room_for_a_checkpoint("blocks.write", filler=20_000)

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
            wait_until(lambda: not node.running or ring.is_healthy(), 20, "node 0 joins")
            load.start_everywhere([0, 1, 2], **options)
            if candidate:
                load.wait_acks(1)
            for _ in range(20):
                if not candidate or not node.running:
                    break
                ring.nodes[2].kill()  # the lowest calls for the next view
                ring.nodes[2].start()
                wait_until(lambda: not node.running or ring.is_healthy(), 20, "a view with node 2")
            self.assertEqual(node.process.wait(20), code)
            self.assertIn(message, ring.log_tail(0).splitlines()[-1])
            load.wait_acks()
            ring.wait_healthy([1, 2])
            arm(ring, 0, "")
            ring.wait_healthy()
            load.wait_acks()
            load.finish()
            check(self, ring, load)

    def test_no_record_can_be_written(self):
        self.failing("record.write=error:EIO", 12, "aneld: cannot write a record of the journal: Input/output error")

    def test_the_file_system_became_read_only(self):
        self.failing("record.write=error:EROFS", 12,
                     "aneld: cannot write a record of the journal: Read-only file system")

    def test_no_space_can_be_reserved(self):
        self.failing("record.reserve=error:EIO", 12,
                     "aneld: cannot reserve space for the journal: Input/output error")

    def test_no_output_can_be_written(self):
        self.failing("output.write=error:EIO", 12, "aneld: cannot write output.txt: Input/output error")

    def test_half_of_the_output_can_be_written(self):
        self.failing("output.middle=error:EIO", 12, "aneld: cannot write output.txt: Input/output error")

    def test_the_journal_cannot_be_made_durable(self):
        self.failing("segment.sync=error:EIO", 10, "aneld: cannot make .anel/journal/")

    def test_the_output_cannot_be_made_durable(self):
        self.failing("output.sync=error:EIO", 10, "aneld: cannot make output.txt durable: Input/output error",
                     settings=SHORT_SEGMENTS)

    def test_no_checkpoint_can_be_written(self):
        self.failing("checkpoint.write=error:EIO", 12, "aneld: cannot write a checkpoint: Input/output error",
                     settings=SHORT_SEGMENTS)

    def test_the_folder_of_checkpoints_cannot_be_made_durable(self):
        self.failing("sync a checkpoint=error:EIO", 10, "aneld: cannot make a checkpoint durable: Input/output error",
                     settings=SHORT_SEGMENTS)

    def test_the_folder_of_the_journal_cannot_be_made_durable(self):
        self.failing("sync .anel/journal=error:EIO", 10, "aneld: cannot make .anel/journal durable: Input/output error",
                     candidate=True)

    def test_no_segment_can_be_written(self):
        self.failing("segment.write=error:EIO", 12, "aneld: cannot write a segment: Input/output error",
                     candidate=True)

    def test_the_data_folder_cannot_be_made_durable(self):
        with Ring(BINARIES, nodes=1) as ring:
            wait_until(lambda: ring.status(0), 20, "the node answers")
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
        for _ in range(10):
            ring = Ring(BINARIES, nodes=3)
            ring.nodes[0].environment["ANEL_FAIL_POINTS"] = points
            with ring:
                ring.wait_healthy()
                if ring.holder() != 0:
                    continue  # the lowest calls first; on a busy machine it may come late
                with Dealer(ring, 0, "silent", 7) as client:
                    self.assertEqual(client.hello()[0], "welcome")
                    client.push(1, [[0, b"once"]])
                    self.assertEqual(ring.nodes[0].process.wait(20), code)
                    self.assertFalse(client.socket.poll(0), "an ack of what is not durable")
                ring.wait_healthy([1, 2])
                self.assertEqual(ring.output().messages, [b"once"])
                with Dealer(ring, 2, "silent", 7) as client:
                    self.assertEqual(client.hello(1)[:3], ["welcome", "silent", 1])
                verify(self, ring)
                return
        self.fail("node 0 never held the first token")

    def test_a_decided_round_is_written_by_the_next_epoch(self):
        self.written_without_its_client("output.write=error:EIO", 12)

    def test_a_decided_round_of_which_half_is_written_is_written_by_the_next_epoch(self):
        self.written_without_its_client("output.middle=error:EIO", 12)

    def test_a_decided_round_whose_sync_failed_is_made_durable_by_the_next_epoch(self):
        # The first sync is of the hello.
        self.written_without_its_client("segment.sync=error:EIO@2", 10)

    # --- short --------------------------------------------------------------------------------------
    def test_every_write_comes_in_pieces(self):
        places = ["record.write", "output.first_half", "output.middle", "segment.write", "segment.write_again",
                  "checkpoint.write", "blocks.write"]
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
