"""On a file system that is unsafe in a power cut, a node still runs, but its log, `anel doctor` and the status all warn.
Needs root."""

import pathlib
import re
import subprocess
import tempfile
import unittest

from tests.support.process import BINARIES, Ring, enter_namespaces, main, push_text


class PowerCutRisk(unittest.TestCase):
    def told_on(self, *features, options="loop", defaults=None, overlay=None):
        """What the log, the doctor and the status say of a ring on ext4, or on overlayfs with these options above it."""
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (top / "disk").mkdir()
        subprocess.run(["mkfs.ext4", "-q", *features, top / "image", "300M"], check=True, stdout=subprocess.DEVNULL)
        if defaults:
            subprocess.run(["tune2fs", "-o", defaults, top / "image"], check=True, stdout=subprocess.DEVNULL)
        if subprocess.run(["mount", "-o", options, top / "image", top / "disk"], check=False).returncode != 0:
            self.skipTest("this machine has no loop devices")
        self.addCleanup(subprocess.run, ["umount", top / "disk"], check=True)
        folder = top / "disk"
        if overlay:
            for name in "lower", "upper", "work", "merged":
                (folder / name).mkdir()
            layers = f"lowerdir={folder}/lower,upperdir={folder}/upper,workdir={folder}/work,{overlay}"
            folder /= "merged"
            if subprocess.run(["mount", "-t", "overlay", "-o", layers, "none", folder], check=False).returncode != 0:
                self.skipTest(f"this machine has no overlayfs with {overlay}")
            self.addCleanup(subprocess.run, ["umount", folder], check=True)
        with Ring(BINARIES, nodes=1, folder=folder) as ring:
            ring.wait_healthy()
            push_text(ring, 0, "served")
            status = ring.anel("status", "--timeout", "60")
            self.assertEqual((status.returncode, status.stdout.splitlines()[-1]), (0, "ring: healthy"))
            return ring.log_tail(0, 1000), ring.anel("doctor", ring.data).stdout, status.stdout

    def test_each_program_warns_about_ext4_without_a_journal(self):
        for told in self.told_on("-O", "^has_journal"):
            self.assertEqual(told.count("without a journal, so a power cut can lose acked messages"), 1, told)
            self.assertIn("tune2fs -O has_journal /dev/loop", told)

    def test_each_program_warns_about_ext4_with_fast_commit(self):
        for told in self.told_on("-O", "fast_commit"):
            self.assertEqual(told.count("with fast_commit, so a power cut can lose acked messages"), 1, told)

    def test_each_program_warns_about_a_mount_without_barriers(self):
        for how in {"options": "loop,barrier=0"}, {"defaults": "nobarrier"}:
            for told in self.told_on(**how):
                self.assertEqual(len(re.findall("nobarrier[^,]*, so a power cut can lose acked messages", told)), 1, told)

    def test_each_program_warns_about_volatile_overlayfs(self):
        for told in self.told_on(overlay="volatile"):
            self.assertEqual(told.count("volatile, so a power cut can lose acked messages"), 1, told)

    def test_no_program_warns_about_ext4_with_a_journal(self):
        for told in self.told_on():
            self.assertNotIn("power cut", told)


if __name__ == "__main__":
    enter_namespaces("--mount")
    main()
