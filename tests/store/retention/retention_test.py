"""Tests retention under load on a small file system. Needs root to mount it."""

import glob
import os
import re
import subprocess

from tests.ring.ledger.full_disk_test import SmallDisk
from tests.support.load import Load, verify
from tests.support.process import BINARIES, TIMEOUT, Ring, enter_namespaces, main, try_until, wait_until
from tests.support.reading import ANEL, ReadingTest, run

MIB = 1024 * 1024
LIMIT = 4 * MIB
FILE = LIMIT // 8
JOURNAL = 8 * FILE * 3 // 2  # eight segments with the space that they reserve ahead
SETTINGS = {"ANEL_RETENTION_BYTES": str(LIMIT)}


def used_bytes(disk):
    """With files that are removed, and that somebody still has open."""
    system = os.statvfs(disk.folder)
    return (system.f_blocks - system.f_bfree) * system.f_frsize


def text_bytes(ring):
    return sum(os.path.getsize(name) for name in glob.glob(os.path.join(ring.data, "output*")))


class Retention(ReadingTest):
    def test_retention_keeps_a_long_running_ring_within_its_size_limit(self):
        with SmallDisk(24) as disk, Ring(BINARIES, 3, folder=disk.folder, settings=SETTINGS, feeds=True) as ring:
            ring.wait_healthy()
            self.run_ok("read", ring.feed(2), "--reader", "billing")
            with open(os.devnull, "wb") as nowhere:
                watch = self.start("watch", ring.feed(0), "--reader", "billing", stdout=nowhere)
            with Load(ring, on_demand=True) as load:
                load.start_everywhere([0, 1, 2], filler=20_000)
                for _ in range(30):
                    load.wait_acks(36)  # about 2 MiB
                    wait_until(lambda: used_bytes(disk) <= LIMIT + FILE + JOURNAL, "the disk has its space back")
                load.finish()
                self.assertEqual([one.rejects.get("disk_full") for one in load.pushers], 3 * [None])
            self.assertIsNone(watch.poll(), "the reader was never told of a removed file")
            self.assertLess(len(os.listdir(os.path.join(ring.data, ".anel", "index"))), 20)
            verify(self, ring)
            ring.stop()
            self.assertGreater(text_bytes(ring), LIMIT * 3 // 4)

    def test_retention_waits_for_compression_unless_the_disk_is_nearly_full(self):
        for is_full in False, True:
            with SmallDisk(48) as disk, Ring(BINARIES, nodes=1, folder=disk.folder,
                                             settings={"ANEL_SEGMENT_BYTES": "1M"}) as ring:
                ring.wait_healthy()
                for _ in range(8):
                    self.run_ok("send", "--nodes", ring.address(0), "-", input=30_000 * b"an order ")
                    self.run_ok("rotate", "--nodes", ring.address(0))
                self.assertEqual(ring.status(0)["warnings"], [])
                if is_full:
                    with open(os.path.join(disk.folder, "ballast"), "wb") as ballast:
                        os.posix_fallocate(ballast.fileno(), 0, 45 * MIB - used_bytes(disk))
                    wait_until(lambda ring=ring: "MiB left" in str(ring.status(0)["warnings"]), "the status warns")
                    self.run_ok("send", "--nodes", ring.address(0), "there is still space")
                self.run_ok("settings", ring.data, "--retention-bytes", "1M", "--compress", "zstd", "--yes")
                wait_until(lambda ring=ring: not glob.glob(os.path.join(ring.data, "output.0*.txt")), "no plain file is left")
                self.assertEqual(self.run_ok("read", ring.data, "--position").split()[0] == b"1", not is_full)

    def test_an_idle_node_does_not_keep_removed_files_open(self):
        def removed_and_open(node):
            links = subprocess.run(["ls", "-l", f"/proc/{node.process.pid}/fd"], capture_output=True, text=True, check=False)
            return re.findall(r"output.*\(deleted\)", links.stdout)

        with Ring(BINARIES, 3, settings={"ANEL_RETENTION_BYTES": "64KiB"}, feeds=True) as ring:
            ring.wait_healthy()
            self.run_ok("read", ring.feed(1))
            for _ in range(6):
                self.run_ok("send", "--nodes", ring.address(0), "-", input=b"x" * 40_000)
            wait_until(lambda: not os.path.exists(os.path.join(ring.data, "output.000003.txt")), "files are removed")
            wait_until(lambda: not any(map(removed_and_open, ring.nodes)), "the nodes have closed them")
            self.run_ok("send", "--nodes", ring.address(2), "-", input=b"from a node that was idle")
            verify(self, ring)

    def test_the_disk_full_error_names_the_abandoned_reader_that_caused_it(self):
        with SmallDisk(12) as disk, Ring(BINARIES, nodes=2, folder=disk.folder, settings=SETTINGS) as ring:
            ring.wait_healthy()
            self.run_ok("read", ring.data, "--reader", "forgotten")
            with Load(ring, on_demand=True) as load:
                load.start_everywhere([0, 1], filler=20_000)
                load.wait_reject("disk_full")
                for pusher in load.pushers:
                    pusher.limit = 0

                def is_named(seconds):
                    said = run("send", "--nodes", ring.addresses(), "--timeout", seconds, "-", input=b"x" * 900_000)[2]
                    return "disk_full" in said and "anel reader remove forgotten" in said
                try_until(is_named, "the refusal names the reader", seconds=0.3)
                self.run_ok("read", ring.data, "--reader", "forgotten", "--count", 1)  # a committed cursor needs no space
                self.run_ok("reader", "remove", "forgotten", ring.data)
                load.wait_acks()
                load.finish()
            verify(self, ring)

    def test_a_named_reader_on_a_read_only_folder_is_told_to_use_a_feed(self):
        ring = self.filled(0)
        done = subprocess.run(["unshare", "--mount", "sh", "-c", 'mount -o bind,ro "$1" "$1" && "$0" read "$1" --reader a --count 0',
                               ANEL, ring.data], capture_output=True, timeout=TIMEOUT, check=False)
        self.assert_fails((done.returncode, done.stdout, done.stderr.decode()), 1, "read-only.*ANEL_FEED_PORT")


if __name__ == "__main__":
    enter_namespaces("--mount")
    main()
