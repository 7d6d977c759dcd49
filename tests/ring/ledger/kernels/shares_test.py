"""Tests backup updates on NFS and SMB, using the kernel's own client and server."""

import pathlib
import shutil
import tempfile
import unittest

from tests.support.harness import TIMEOUT
from tests.ring.ledger.kernels.guest import Guest, unpack
from tests.ring.ledger.kernels.machine import ANEL_PROGRAMS, HERE, install_qemu


class Shares(unittest.TestCase):
    def check(self, mount, servers, modules):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        with open(folder / "disk", "wb") as disk:
            disk.truncate(2**30)
        tools = unpack("file-servers", "trixie", "--with-needs", "nfs-kernel-server", "ksmbd-tools") / "usr/sbin"
        # The servers' libraries come first, and this machine has the others.
        (folder / "lib").symlink_to(tools.with_name("lib"))
        (folder / "usr").symlink_to("/usr")
        programs = [*ANEL_PROGRAMS, shutil.which("mkfs.ext4"), *(tools / name for name in servers)]
        with Guest(folder, "trixie", programs, "driver=file,filename=disk,cache.no-flush=on", libraries=folder, modules=modules) as guest:
            code, lines = guest.run(f"TIMEOUT={TIMEOUT}\n{(HERE / 'shares.sh').read_text()}\n{mount}\nupdate_and_restore")
        self.assertEqual(code, 0, "\n".join(lines))

    def test_backup_updates_work_on_nfs(self):
        self.check("mount_nfs", ["exportfs", "rpc.mountd", "rpc.nfsd"], ["nfsd", "nfsv4"])

    def test_backup_updates_work_on_smb(self):
        self.check("mount_smb", ["ksmbd.adduser", "ksmbd.mountd"],
                   ["nls_utf8", "cmac", "ctr", "gcm", "ccm", "ghash_generic", "sha512_generic", "ksmbd", "cifs"])


if __name__ == "__main__":
    install_qemu()
    unittest.main()
