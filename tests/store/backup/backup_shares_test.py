"""Tests backup updates on file systems that keep deleted files while they are open, or cache a separate size for each
hard link."""

import subprocess

from tests.store.backup import backup_test
from tests.support.process import TIMEOUT, enter_namespaces, main


class Shares(backup_test.WithRing):
    def check(self, mount):
        subprocess.run(["sh", "-ec", f"mkdir disk other share; {mount}"], cwd=self.ring.folder, check=True, timeout=TIMEOUT)
        self.backup = self.backup.with_name("share") / "anel"
        self.addCleanup(subprocess.run, ["umount", "--lazy", self.backup.parent], check=True)
        words = [str(turn) for turn in range(8)]
        for turn, word in enumerate(words):
            self.anel("send", word)
            if turn in (3, 4, 6):
                self.anel("rotate")
            self.assertNotIn("replaced", self.update())
        self.anel("verify", self.backup)
        self.anel("restore", self.backup, self.copy)
        self.assertEqual(self.messages(self.copy), words)

    def test_backup_updates_work_on_bindfs(self):
        self.check("bindfs disk share")

    def test_backup_updates_work_on_mergerfs(self):
        self.check("mergerfs -o minfreespace=1M $PWD/disk:$PWD/other share")

    def test_backup_updates_work_on_ntfs(self):
        self.check("truncate -s 64M image; mkntfs -FQq image 2>/dev/null; ntfs-3g image share")

    def test_backup_updates_work_on_sshfs(self):
        self.check("printf '#!/bin/sh\\nexec /usr/lib/openssh/sftp-server' >ssh; chmod +x ssh; "
                   "sshfs -o ssh_command=$PWD/ssh here:$PWD/disk share")


if __name__ == "__main__":
    enter_namespaces("--mount")
    main()
