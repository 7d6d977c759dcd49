"""The commands of BACKUP.md that copy a backup off the machine and restore it, with the real restic.

SeaweedFS is the S3 store. Both come from conda-forge.
"""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import unittest

from tests.support.process import BINARIES, REPOSITORY, TIMEOUT, Ring, enter_namespaces, main, skip_file, wait_until

TOOLS = pathlib.Path(REPOSITORY, "build/tools/offsite")
PACKAGES = ["restic=0.18.1", "seaweedfs=4.18"]
GUIDE = pathlib.Path(REPOSITORY, "docs/guides/BACKUP.md").read_text(encoding="utf-8")
DAY_BYTES = 500_000
DAYS = 10


def blocks_of(heading):
    return re.findall(r"^```sh\n(.*?)^```", GUIDE.split(f"\n### {heading}\n")[1].split("\n#")[0], re.MULTILINE | re.DOTALL)


class Offsite(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, nodes=1, settings={"ANEL_COMPRESS": "zstd"}))
        self.ring.wait_healthy()
        self.folder, self.sent = pathlib.Path(self.ring.folder), []
        self.environment = {"PATH": f"{TOOLS}/bin:{BINARIES}:{os.environ['PATH']}", "HOME": self.ring.folder,
                            "ANEL_NODES": self.ring.addresses()}
        self.start_store()
        prepare, self.upload, self.listing, self.inspect, self.restore = blocks_of("restic and S3")
        self.exports = "".join(re.findall(r"^export .*\n", prepare, re.MULTILINE))
        self.run_lines("echo secret > /etc/anel/restic.password\n" + prepare)

    def start_store(self):
        (self.folder / "store").mkdir()
        log = self.enterContext(open(self.folder / "weed.log", "wb"))
        store = self.enterContext(subprocess.Popen(
            [TOOLS / "bin/weed", "server", "-s3", "-ip=127.0.0.1", f"-dir={self.folder}/store", "-master.volumeSizeLimitMB=64",
             "-volume.max=30", "-volume.minFreeSpace=0"], cwd=self.folder, stdout=log, stderr=log,
            env=self.environment | {"AWS_ACCESS_KEY_ID": "KEY_ID", "AWS_SECRET_ACCESS_KEY": "SECRET"}))
        self.addCleanup(store.kill)
        wait_until(lambda: b"Start Seaweed S3 API Server" in (self.folder / "weed.log").read_bytes(), "the store is up", 0.1)

    def localized(self, lines):
        places = {"/var/lib/anel": self.ring.data, "/var/backups": self.ring.folder, "/etc/anel": self.ring.folder,
                  "/var/cache": self.ring.folder, "https://s3.example.org": "http://127.0.0.1:8333"}
        return re.sub("|".join(map(re.escape, places)), lambda found: places[found[0]], self.exports + lines)

    def run_lines(self, lines, **options):
        lines = self.localized(lines)
        done = subprocess.run(["sh", "-ec", lines], env=self.environment, cwd=self.folder, text=True, timeout=10 * TIMEOUT,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False, **options)
        self.assertEqual(done.returncode, 0, f"{lines}\n{done.stdout}")
        return done.stdout

    def live(self, days):
        for _ in range(days):
            lines = [os.urandom(500).hex() for _ in range(DAY_BYTES // 500)]
            self.run_lines("anel send --quiet -; anel rotate", input="\n".join(lines) + "\n")
            self.sent += lines
        wait_until(lambda: not list(pathlib.Path(self.ring.data).glob("output.0*.txt")), "the files are compressed")
        self.run_lines("anel backup --update /var/lib/anel /var/backups/anel")

    def uploaded_bytes(self):
        return size_of(re.search(r"\(([\d.]+ \w+) stored\)", self.run_lines(self.upload))[1])

    def kill_an_upload(self):
        slow = self.localized(self.upload.replace("restic backup", "restic backup --limit-upload 2"))
        with subprocess.Popen(["sh", "-ec", slow], env=self.environment | {"RESTIC_PROGRESS_FPS": "5"}, stdout=subprocess.PIPE,
                              start_new_session=True) as upload:
            self.assertTrue(any(b" files " in line and b"total" in line for line in upload.stdout), "it reports progress")
            os.killpg(upload.pid, signal.SIGKILL)

    def lose_the_machine(self):
        self.ring.stop()
        self.run_lines("rm -rf /var/lib/anel /var/backups/anel /var/backups/download /var/cache/restic")

    def check_restore(self, messages):
        """Picks the snapshot as the guide says."""
        self.lose_the_machine()
        snapshot, = [one for one in re.findall(r"^([0-9a-f]{8}) ", self.run_lines(self.listing), re.MULTILINE)
                     if self.run_lines(f"snapshot={one}\n{self.inspect}").endswith(f"sequences 1 {len(messages)}\n")]
        self.run_lines(f"snapshot={snapshot}\n{self.restore}")
        self.assertEqual(self.run_lines("anel read /var/lib/anel --raw").split(), messages)

    def test_nothing_pushes_the_archive_out_of_the_store(self):
        self.live(DAYS)
        first = self.uploaded_bytes()
        self.live(1)
        self.assertTrue(DAY_BYTES < self.uploaded_bytes() < 1.5 * first / DAYS)
        archived = self.sent.copy()
        self.live(1)
        self.kill_an_upload()
        self.check_restore(archived)

        self.run_lines("anel prune /var/lib/anel --retention-bytes 2M")
        for _ in "the restored machine, which retains less", "a new and empty one":
            self.ring.start()
            self.live(1)
            for _ in range(14):  # more than the policy keeps
                self.run_lines(self.upload)
            self.lose_the_machine()
            os.mkdir(self.ring.data)
        self.run_lines("restic prune")
        self.check_restore(archived)


def size_of(text):
    number, unit = text.split()
    return float(number) * 1024 ** ["B", "KiB", "MiB"].index(unit)


if __name__ == "__main__":
    if not (TOOLS / "bin/weed").exists() and (not shutil.which("micromamba") or subprocess.run(
            ["micromamba", "create", "-qy", "-p", TOOLS, "-c", "conda-forge", *PACKAGES], check=False).returncode != 0):
        skip_file("restic and SeaweedFS cannot be had with micromamba")
    enter_namespaces("--net")  # the store listens on many fixed ports, and must reach nothing else
    main()
