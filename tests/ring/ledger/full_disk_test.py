"""When a real file system fills up, no acknowledged message is lost, and the ring resumes once space is freed. Needs root."""

import glob
import os
import shutil
import subprocess
import tempfile
import unittest

from tests.support.harness import sanitizer
from tests.support.load import Load, check, numbers_in, verify
from tests.support.process import BINARIES, TIMEOUT, Ring, enter_namespaces, main, wait_until

SHORT_SEGMENTS = {"ANEL_SEGMENT_BYTES": "65536"}  # with a checkpoint after 9 rounds at most


class SmallDisk:
    """A file system of its own, in memory or in a file."""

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
                subprocess.run(["sync", "--file-system", self.folder], check=True)

    def clear(self):
        os.remove(self.ballast)


class FullDisk(unittest.TestCase):
    def test_the_ring_continues_after_its_disk_was_full_for_a_while(self):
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

    def test_a_limit_and_a_rotation_free_a_nearly_full_disk_without_a_client_key(self):
        with SmallDisk(48) as disk, Ring(BINARIES, nodes=1, folder=disk.folder, feeds=True, keys=["alice"]) as ring:
            ring.anel("send", "--key", ring.key_file("alice"), "--repeat", 2000, "x" * 2000).check_returncode()
            disk.fill()
            os.truncate(disk.ballast, os.path.getsize(disk.ballast) - 200_000)
            self.assertIn(f"run anel rotate {ring.data}", ring.anel("settings", ring.data, "--retention-bytes", "1M", "--yes").stdout)
            ring.anel("rotate", ring.data).check_returncode()
            wait_until(lambda: not os.path.exists(os.path.join(ring.data, "output.000001.txt")), "the file is removed")

    def test_compression_pauses_while_the_disk_is_nearly_full(self):
        with SmallDisk(16) as disk, Ring(BINARIES, nodes=1, folder=disk.folder) as ring:
            ring.wait_healthy()
            noise = "".join(os.urandom(2000).hex() + "\n" for _ in range(250))  # its archive has half a MiB
            self.assertEqual(ring.anel("send", "-", input=noise).returncode, 0)
            self.assertEqual(ring.anel("rotate").returncode, 0)
            wait_until(lambda: len(numbers_in(ring, "journal")) == 1, "the journal is trimmed")
            ring.stop()
            self.assertEqual(ring.anel("settings", ring.data, "--compress", "zstd").returncode, 0)
            disk.fill()
            os.truncate(disk.ballast, os.path.getsize(disk.ballast) - 800_000)
            ring.start()
            wait_until(lambda: "more than half of the free space" in ring.log_tail(0), "the node gives up")
            self.assertEqual(ring.anel("send", "there is room for this").returncode, 0)
            disk.clear()
            wait_until(lambda: not os.path.exists(os.path.join(ring.data, "output.000001.txt")), "it is compressed")
            self.assertEqual(ring.anel("read", ring.data, "--raw").stdout, noise + "there is room for this\n")

    def test_the_ring_continues_after_a_full_disk_on_each_kind_of_file_system(self):
        # Where blocks are shared, a store to a mapped word gets SIGBUS, and the node jumps out of it. The thread sanitizer
        # (of GCC 12) holds a lock during that store, and would then wait for it forever.
        for kind in ["ext4"] if sanitizer() == "tsan" else SmallDisk.KINDS:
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

    def test_a_ring_on_a_full_disk_is_not_healthy_until_there_is_space(self):
        """Nobody sends anything after the refusal: the nodes find out by themselves that there is space again."""
        with SmallDisk(48) as disk, Ring(BINARIES, nodes=3, folder=disk.folder, http=True) as ring:
            ring.wait_healthy()
            with Load(ring, on_demand=True) as load:
                load.start_everywhere([0, 1, 2], filler=2000)
                load.wait_acks()
                disk.fill()
                load.wait_reject("disk_full")
                # A node may have reserved space before, and write another round there.
                wait_until(lambda: all(ring.get("/readyz", node.id)[0] == 503 for node in ring.nodes),
                           "no node has free space")
            for node in ring.nodes:
                self.assertEqual(ring.get("/readyz", node.id)[0::2],
                                 (503, "operational: the data folder has no free space; see the node's log for details\n"))
                self.assertEqual(ring.get("/healthz", node.id)[0], 200)
            healthy = ring.anel("status", "--healthy", "--timeout", str(TIMEOUT))
            self.assertEqual(healthy.returncode, 1)
            self.assertEqual(healthy.stdout.count("the data folder has no free space"), 3)
            disk.clear()
            ring.wait_healthy()
            self.assertEqual(ring.get("/readyz")[0], 200)
            self.assertEqual(ring.anel("status", "--healthy", "--timeout", str(TIMEOUT)).returncode, 0)

    def test_a_full_disk_starts_no_new_epoch_and_the_ring_resumes_when_space_is_freed(self):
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

    def test_clients_get_disk_full_errors_when_a_segment_or_checkpoint_cannot_be_created(self):
        """Segments are so short that it is mostly a new one that finds no space: clients are told just the same."""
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
            wait_until(lambda: numbers_in(ring, "journal")[0] > 1, "the first segment is removed")
            load.finish()
            ring.wait_healthy()
            check(self, ring, load)

    def test_the_ring_frees_its_spare_segments_before_it_refuses_a_round(self):
        with SmallDisk(48) as disk, Ring(BINARIES, nodes=1, folder=disk.folder, settings=SHORT_SEGMENTS) as ring, \
                Load(ring, on_demand=True) as load:
            ring.wait_healthy()
            load.start_everywhere([0], filler=2000)
            while not os.path.isdir(os.path.join(ring.data, ".anel", "spare")):
                load.wait_acks()
            disk.fill()
            wait_until(lambda: load.wait_reject("disk_full") or not numbers_in(ring, "spare"), "no spare is left")
            disk.clear()
            load.wait_acks()
            load.finish()
            check(self, ring, load)

    def test_removing_rotated_files_frees_space(self):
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
            wait_until(lambda: ring.anel("prune", ring.data).returncode == 0, "the files are given up")
            verify(self, ring)


if __name__ == "__main__":
    enter_namespaces("--mount")
    main()
