"""Other users cannot read a new ledger or its copies, and the rights that an operator grants last."""

import errno
import os
import pathlib
import stat
import struct
import subprocess
import tempfile
import unittest

from tests.support.harness import BINARIES, TIMEOUT, wait_until
from tests.support.ports import free_ports
from tests.support.readers import ANEL
from tests.support.ring import Ring, push_text

ACCESS_ACL, DEFAULT_ACL = "system.posix_acl_access", "system.posix_acl_default"
OWNER, USER, OWN_GROUP, GROUP, MASK, OTHERS = 1, 2, 4, 8, 16, 32
NO_ID = 2**32 - 1


def acl(*entries):
    """Each entry is (tag, permissions), or (tag, permissions, id)."""
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *(*entry, NO_ID)[:3]) for entry in entries)


def mode_of(path):
    return stat.S_IMODE(os.stat(path).st_mode)


def open_to_others(folder):
    """Returns the files below this folder that another user can reach and read."""
    if not mode_of(folder) & stat.S_IXOTH:
        return []
    paths = list(pathlib.Path(folder).iterdir())
    return [path for path in paths if path.is_file() and mode_of(path) & stat.S_IROTH] + [
        file for path in paths if path.is_dir() for file in open_to_others(path)]


class Permissions(unittest.TestCase):
    def setUp(self):
        self.addCleanup(os.umask, os.umask(0o022))
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder.chmod(0o755)
        self.data = self.folder / "data"
        self.data.mkdir()
        self.output = self.data / "output.txt"

    def start(self, **settings):
        self.ring = self.enterContext(Ring(BINARIES, 2, folder=str(self.folder), settings=settings))
        self.ring.wait_healthy()

    def anel(self, *words):
        done = self.ring.anel(*words)
        self.assertEqual(done.returncode, 0, done.stderr)

    def rotate(self):
        push_text(self.ring, 0, "salary")
        self.anel("rotate")

    def set_acl(self, path, name, value):
        try:
            os.setxattr(path, name, value)
        except OSError as error:
            if error.errno != errno.ENOTSUP:
                raise
            self.skipTest("this file system has no ACLs")

    def test_a_new_ledger_and_its_copies_are_closed_whatever_the_umask(self):
        os.umask(0)
        mirror = self.enterContext(subprocess.Popen([ANEL, "mirror", self.data, self.folder / "mirror"]))  # before there is a ledger
        self.addCleanup(mirror.terminate)
        self.start(ANEL_COMPRESS="zstd")
        self.anel("backup", "--update", self.data, self.folder / "updated")
        self.rotate()
        wait_until((self.data / "output.000001.txt.zst").exists, "the file is compressed")
        wait_until(lambda: list(self.folder.glob("mirror/output.0*")), "the mirror has the file")
        for words in ("backup", "--update", self.data, self.folder / "updated"), ("backup", self.data, self.folder / "copied"), \
                ("export", self.data, self.folder / "rows"), ("restore", self.folder / "copied", self.folder / "restored"):
            self.anel(*words)
        self.ring.stop()
        self.anel("repair", "--adopt", self.data)
        self.anel("migrate", self.data, self.folder / "migrated")
        for name in "data", "mirror", "updated", "copied", "rows", "restored", "migrated":
            self.assertEqual(open_to_others(self.folder / name), [])
        self.assertTrue(mode_of(self.output) & mode_of(self.data / ".anel") & stat.S_IRGRP)

    def test_neither_an_existing_inner_folder_nor_a_default_acl_opens_a_new_ledger(self):
        self.set_acl(self.data, DEFAULT_ACL, acl((OWNER, 7), (OWN_GROUP, 5), (GROUP, 5, 4242), (MASK, 5), (OTHERS, 5)))
        (self.data / ".anel").mkdir()
        self.start()
        self.rotate()
        self.assertEqual(open_to_others(self.data), [])
        self.assertIn(struct.pack("<HHI", GROUP, 5, 4242), os.getxattr(self.output, ACCESS_ACL))

    def test_the_mode_and_the_acl_of_the_output_last_across_rotations(self):
        self.start()
        for mode in 0o644, 0o600:
            self.output.chmod(mode)
            self.rotate()
            self.assertEqual(mode_of(self.output), mode)
        granted = acl((OWNER, 6), (USER, 4, 4242), (OWN_GROUP, 0), (MASK, 4), (OTHERS, 0))
        self.set_acl(self.output, ACCESS_ACL, granted)
        self.rotate()
        self.assertEqual(os.getxattr(self.output, ACCESS_ACL), granted)

    def test_a_group_that_the_nodes_are_not_in_keeps_its_rights(self):
        if os.geteuid() != 0:
            self.skipTest("only root can give a file to a group that its owner is not in")
        os.chown(self.data, 4242, 4242)
        self.start()
        os.chown(self.output, -1, 4343)
        self.set_acl(self.folder / "node_0.log", ACCESS_ACL, acl((OWNER, 6), (OWN_GROUP, 4), (OTHERS, 4)))
        for _ in range(2):
            self.rotate()
            self.assertEqual(os.getxattr(self.output, ACCESS_ACL),
                             acl((OWNER, 6), (OWN_GROUP, 0), (GROUP, 4, 4343), (MASK, 4), (OTHERS, 0)))

    def test_the_demo_is_open_and_a_ledger_that_is_open_keeps_its_modes(self):
        subprocess.run([ANEL, "up", self.data, "--nodes", "1", "--clients", "0", "--seconds", "0.01", "--http-base-port", "0",
                        "--pull-port", "0", "--base-port", str(*free_ports(1))], timeout=TIMEOUT, check=True)
        self.start()
        self.rotate()
        self.anel("backup", self.data, self.folder / "copied")
        for folder in self.data, self.folder / "copied":
            self.assertLessEqual({*folder.glob("output*"), *folder.glob(".anel/journal/[0-9]*")}, set(open_to_others(folder)))


if __name__ == "__main__":
    unittest.main()
