"""When a volume loses its page cache without a reboot, no acknowledged message is lost and the nodes can restart. Needs
root."""

import contextlib
import fcntl
import json
import os
import re
import shutil
import struct
import subprocess
import tempfile
import unittest

from tests.support.load import numbers_in, verify
from tests.support.process import BINARIES, TIMEOUT, Ring, enter_namespaces, main, push_text, wait_until

FS_IOC_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2


def run(*words):
    return subprocess.run(words, check=True, capture_output=True, text=True).stdout


class ThinVolume(contextlib.ExitStack):
    """A file system on a loop device. Its sparse image is in a small pool: once that is full, new blocks fail."""

    def __init__(self, *make):
        super().__init__()
        if not shutil.which(make[0]) or not os.path.exists("/dev/loop-control"):
            raise unittest.SkipTest(f"{make[0]} and loop devices are needed")
        self.make = make
        # Otherwise ext4 zeroes its inode table a few seconds after the mount, which frees space in the pool.
        self.options = "nouuid" if make[0] == "mkfs.xfs" else "noinit_itable"

    def __enter__(self):
        self.top = self.enter_context(tempfile.TemporaryDirectory(prefix="anel-volume-"))
        self.pool, self.folder = os.path.join(self.top, "pool"), os.path.join(self.top, "volume")
        self.image = os.path.join(self.pool, "image")
        os.mkdir(self.pool), os.mkdir(self.folder)
        run("mount", "-t", "tmpfs", "-o", "size=120m", "anel", self.pool)
        self.callback(run, "umount", "-l", self.pool)
        run("truncate", "-s", "320M" if self.make == XFS else "64M", self.image)
        run(*self.make, self.image)
        run("fallocate", "-l", "1M", self.image)  # for what the file system writes for itself
        self.mount()
        self.callback(run, "umount", "-l", self.folder)
        return self

    def mount(self):
        # A device of its own each time, because a paused node may still hold the last one.
        device = run("losetup", "--find", "--show", self.image).strip()
        try:
            run("mount", "-o", self.options, device, self.folder)
        finally:
            run("losetup", "--detach", device)  # takes effect at the unmount

    def mount_again(self):
        run("umount", "-l", self.folder)
        self.mount()

    def sync(self):
        """@return whether all writes have succeeded"""
        return subprocess.run(["sync", "--file-system", self.folder], capture_output=True, check=False).returncode == 0

    def drop_out(self):
        """What the kernel does when a disk is gone: the file system keeps only what was synced."""
        folder = os.open(self.folder, os.O_RDONLY)
        fcntl.ioctl(folder, FS_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        os.close(folder)

    @contextlib.contextmanager
    def full_pool(self):
        ballast = os.path.join(self.pool, "ballast")
        with open(ballast, "wb", buffering=0) as file, contextlib.suppress(OSError):
            while True:
                file.write(bytes(1 << 20))
        yield
        os.remove(ballast)

    def release_first_block(self, path):
        """From now on only the first block of this file needs space in the pool. The disk has zeros there."""
        run("fallocate", "-l", str(os.path.getsize(self.image)), self.image)
        block = re.search(r"^ *0: +0\.\. *\d+: *(\d+)", run("filefrag", "-e", "-b4096", path), re.MULTILINE)[1]
        run("fallocate", "--punch-hole", "-o", str(int(block) * 4096), "-l", "4096", self.image)

    def evict(self):
        for folder, _, names in os.walk(self.folder):
            for name in names:
                with open(os.path.join(folder, name), "rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


XFS = ("mkfs.xfs", "-q")
EXT4 = ("mkfs.ext4", "-q", "-b", "4096", "-E", "nodiscard")
VOLUME_LOST = (10, 11, 12)  # the exit code depends on which file a node touches first


class LostVolume(unittest.TestCase):
    @contextlib.contextmanager
    def ring_on(self, make, nodes=1):
        """A ring that has acked eight messages. The kernel has written back all pages after the third."""
        with ThinVolume(*make) as volume:
            ring = Ring(BINARIES, nodes, settings={"ANEL_DATA": os.path.join(volume.folder, "data")})
            ring.data = os.path.join(volume.folder, "data")
            os.mkdir(ring.data)
            with ring:
                ring.wait_healthy()
                self.acked = {}
                for number in range(8):
                    if number == 3:
                        volume.sync()
                    self.acked[push_text(ring, 0, f"message {number}")] = f"message {number}"
                yield volume, ring

    def assert_all_acked_in(self, ring, folder):
        read = ring.anel("read", "--json", folder)
        self.assertEqual(read.returncode, 0, read.stderr)
        found = {row["sequence"]: row["message"] for row in map(json.loads, read.stdout.splitlines())}
        self.assertEqual({sequence: found.get(sequence) for sequence in self.acked}, self.acked)

    def assert_recovers(self, ring):
        """First without a node, and then node 0 starts without help."""
        self.assert_all_acked_in(ring, ring.data)
        verified = ring.anel("verify", ring.data)
        self.assertNotIn("truncate", verified.stdout + verified.stderr)
        copy = os.path.join(ring.folder, "backup")
        self.assertEqual(ring.anel("backup", ring.data, copy).returncode, 0)
        self.assert_all_acked_in(ring, copy)
        ring.nodes[0].start()
        ring.wait_healthy([0])
        sequence = push_text(ring, 0, "later")
        self.assertGreater(sequence, max(self.acked))
        self.acked[sequence] = "later"
        self.assert_all_acked_in(ring, ring.data)
        verify(self, ring)

    def segment(self, ring):
        return os.path.join(ring.data, ".anel", "journal", str(numbers_in(ring, "journal")[-1]))

    def test_the_ring_recovers_after_its_volume_is_lost_and_remounted(self):
        for make, has_text in ((XFS, False), (EXT4, False), (EXT4, True)):
            with self.subTest(make[0], has_text=has_text), self.ring_on(make) as (volume, ring):
                if has_text:
                    run("sync", os.path.join(ring.data, "output.txt"))
                ring.may_exit(*VOLUME_LOST)
                volume.drop_out()
                ring.nodes[0].kill()
                volume.mount_again()
                self.assert_recovers(ring)

    def test_a_node_paused_across_a_remount_exits_without_changing_the_ledger(self):
        with self.ring_on(XFS, nodes=2) as (volume, ring):
            sleeper = ring.nodes[1]
            sleeper.pause()
            ring.may_exit(*VOLUME_LOST)
            volume.drop_out()
            ring.nodes[0].kill()
            volume.mount_again()
            self.assert_recovers(ring)
            sleeper.resume()
            wait_until(lambda: not sleeper.running, "the node on the old mount exits")
            self.assert_all_acked_in(ring, ring.data)
            verify(self, ring)

    def test_the_ring_recovers_after_losing_the_first_page_of_a_segment(self):
        with self.ring_on(EXT4) as (volume, ring):
            ring.nodes[0].kill()
            volume.release_first_block(self.segment(ring))
            with volume.full_pool():
                volume.sync()
            volume.evict()
            with open(self.segment(ring), "rb") as file:
                self.assertEqual(file.read(16), bytes(16), "the words were not lost")
            self.assert_recovers(ring)

    def test_the_ring_recovers_after_a_thin_pool_runs_out_of_space(self):
        for make in (XFS, EXT4):
            with self.subTest(make[0]), self.ring_on(make) as (volume, ring):
                volume.sync()
                ring.may_exit(10)
                with volume.full_pool():
                    with subprocess.Popen([os.path.join(BINARIES, "anel"), "send", "--nodes", ring.addresses(),
                                           "--timeout", str(TIMEOUT), "x" * 100_000], stderr=subprocess.DEVNULL,
                                          stdout=subprocess.DEVNULL) as sender:
                        wait_until(lambda: not ring.nodes[0].running or sender.poll() is not None, "the node exits")
                        sender.terminate()
                    self.assertNotEqual(sender.returncode, 0)
                    self.assertEqual(ring.nodes[0].exit_code, 10, ring.log_tail(0))
                    volume.sync()
                # The record that was never written may still be in the page cache. No reader may take it from there.
                self.assertNotIn("xxx", ring.anel("read", ring.data).stdout)
                volume.mount_again()
                self.assert_recovers(ring)


if __name__ == "__main__":
    enter_namespaces("--mount")
    main()
