"""Tests `anel restore` onto a disk that is too small, and into the Debian package's data folder. Needs root."""

import os
import pathlib
import re
import stat
import subprocess

from tests.store.backup.backup_test import ANEL, WithRing
from tests.ring.ledger.full_disk_test import SmallDisk
from tests.support.process import TIMEOUT, enter_namespaces, main, wait_until


class Restore(WithRing):
    def test_anel_restore_suggests_a_limit_that_makes_the_backup_fit(self):
        words = [os.urandom(200_000).hex() for _ in range(24)]
        for word in words:
            self.ring.anel("send", "-", input=word + "\n").check_returncode()
            self.anel("rotate")
        wait_until(lambda: not list(self.data.glob("output.0*.txt")), "the files are compressed")
        self.update()
        with SmallDisk(4) as disk:
            folder = pathlib.Path(disk.folder, "data")
            hint = re.search(r"does not fit .* (--retention-bytes) (\w+)", self.anel("restore", self.backup, folder, code=1))
            first = int(re.search(r"before sequence (\d+)", self.anel("restore", self.backup, folder, *hint.groups()))[1])
            self.assertLess(first, len(words))
            self.assertEqual(self.messages(folder), words[first - 1:])
            self.ring.stop()
            self.ring.nodes[0].environment["ANEL_DATA"] = str(folder)
            self.ring.start()
            self.anel("send", "next")
            self.ring.stop()
            self.anel("verify", folder)

    def test_a_restore_keeps_the_permissions_of_the_packaged_data_folder(self):
        self.anel("send", "one")
        self.update()
        self.backup.chmod(0o700)  # as restic creates its target
        script = f"""mount -t tmpfs none /etc; mkdir /etc/anel; touch /etc/anel/aneld-0.env
                     echo ANEL_DATA={self.copy} >/etc/anel/aneld.env
                     umask 077; {ANEL} restore {self.backup} {self.copy}/; {ANEL} restore {self.backup} {self.copy}.other"""
        subprocess.run(["unshare", "--mount", "sh", "-ec", script], stdout=subprocess.DEVNULL, timeout=TIMEOUT, check=True)
        paths = self.copy, self.copy / "output.txt", self.copy.with_suffix(".other")
        self.assertEqual([stat.S_IMODE(path.stat().st_mode) & 0o750 for path in paths], [0o750, 0o640, 0o700])
        self.assertEqual(self.copy.stat().st_mode & stat.S_IRWXO, 0)


if __name__ == "__main__":
    enter_namespaces("--mount")
    main()
