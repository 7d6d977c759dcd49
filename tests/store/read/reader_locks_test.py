"""A reader of the data folder cannot block the ring by locking or opening files. Where it can, the status reports it."""

import fcntl
import os
import pathlib
import stat
import struct
import unittest

from tests.support.process import BINARIES, Ring, main, push_text, wait_until


class ReaderLocks(unittest.TestCase):
    def start(self, nodes=1, **settings):
        self.ring = self.enterContext(Ring(BINARIES, nodes=nodes, settings=settings))
        self.ring.wait_healthy()
        self.data = pathlib.Path(self.ring.data)

    def hold(self, name):
        """Opens a file for reading, and takes all locks that this allows."""
        file = os.open(self.data / name, os.O_RDONLY)
        self.addCleanup(os.close, file)
        fcntl.flock(file, fcntl.LOCK_EX)
        # Up to the byte with which its maker may still mark it as new.
        fcntl.fcntl(file, fcntl.F_OFD_SETLK, struct.pack("hhqqi", fcntl.F_RDLCK, os.SEEK_SET, 0, 2**63 - 2, 0))

    def run_ok(self, *words):
        done = self.ring.anel(*words)
        self.assertEqual(done.returncode, 0, done.stderr)

    def write_locked_file(self):
        self.hold("output.txt")
        push_text(self.ring, 0, os.urandom(20_000).hex())
        self.run_ok("rotate")

    def test_a_lock_held_by_a_reader_does_not_prevent_compression(self):
        self.start(2, ANEL_COMPRESS="zstd")
        for _ in range(3):
            self.write_locked_file()
        wait_until(lambda: not list(self.data.glob("output.0*.txt")), "all rotated files are archives")
        self.run_ok("verify", self.ring.data)

    def test_settings_can_be_changed_while_a_reader_holds_locks(self):
        self.start()
        self.hold(".anel")
        self.hold(".anel/settings")
        self.run_ok("settings", self.ring.data, "--retention-days", "30")
        self.assertEqual((self.data / ".anel/lock").stat().st_mode & (stat.S_IRGRP | stat.S_IROTH), 0)

    def test_a_lock_held_by_a_reader_does_not_make_a_dead_node_look_alive(self):
        self.start(2)
        self.ring.nodes[1].kill()
        self.hold(".anel/nodes/1")
        self.assertIn("1 running", self.ring.anel("doctor", self.ring.data).stdout)
        self.ring.nodes[1].start()
        self.ring.wait_healthy()

    def test_the_status_reports_removed_files_that_are_still_open(self):
        self.start(ANEL_RETENTION_BYTES="128K", ANEL_OUTPUT_BYTES="1M")
        for _ in range(6):
            self.write_locked_file()

        def is_named():
            return any("is holding deleted files" in line for line in self.ring.status(0)["warnings"])
        wait_until(is_named, "the status has a warning", 0.1)


if __name__ == "__main__":
    main()
