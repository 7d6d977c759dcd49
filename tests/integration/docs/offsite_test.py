"""The commands of BACKUP.md that copy a backup off the machine and restore it, with the real restic and rclone.

SeaweedFS is the S3 store. All three come from conda-forge.
"""

import os
import pathlib
import re
import shutil
import subprocess
import unittest

from tests.support.process import BINARIES, REPOSITORY, TIMEOUT, Ring, enter_namespaces, main, skip_file, wait_until

TOOLS = pathlib.Path(REPOSITORY, "build/tools/offsite")
PACKAGES = ["restic=0.18.1", "rclone=1.73.3", "seaweedfs=4.18"]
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
        self.run_lines("echo secret > /etc/anel/restic.password")

    def run_lines(self, lines, **options):
        places = {"/var/lib/anel": self.ring.data, "/var/backups": self.ring.folder, "/etc/anel": self.ring.folder,
                  "sftp:backup@example.org:": f"{self.ring.folder}/repository-", "https://s3.example.org": "http://127.0.0.1:8333"}
        lines = re.sub("|".join(map(re.escape, places)), lambda found: places[found[0]], lines)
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

    def check(self, heading, bytes_in):
        """@param bytes_in  how much an upload has transferred, by what it has printed"""
        prepare, upload, restore = blocks_of(heading)
        exports = "".join(re.findall(r"^export .*\n", prepare, re.MULTILINE))
        self.run_lines(prepare)
        self.live(DAYS)
        self.run_lines("anel key new rotate /var/lib/anel --out key; anel backup --update /var/lib/anel /var/backups/anel")
        self.environment["ANEL_KEY"] = str(self.folder / "key")
        first = bytes_in(self.run_lines(exports + upload))
        self.live(1)
        second = bytes_in(self.run_lines(exports + upload))
        print(f"{heading}: {first:.0f} bytes, then {second:.0f}")
        self.assertGreater(second, DAY_BYTES)
        self.assertLess(second, 1.5 * first / DAYS)

        self.ring.stop()
        shutil.rmtree(self.ring.data)
        shutil.rmtree(self.folder / "anel")
        self.run_lines(exports + restore + "anel verify /var/lib/anel")
        self.assertEqual(os.stat(f"{self.ring.data}/.anel/server.key_secret").st_mode & 0o077, 0)
        self.ring.start()
        self.run_lines("anel send restored")
        self.assertEqual(self.run_lines("anel read /var/lib/anel --raw").split(), [*self.sent, "restored"])

    def test_restic(self):
        self.check("restic", lambda said: size_of(re.search(r"\(([\d.]+ \w+) stored\)", said)[1]))

    def test_rclone_to_s3(self):
        (self.folder / "store").mkdir()
        log = self.enterContext(open(self.folder / "weed.log", "wb"))
        self.environment |= {"AWS_ACCESS_KEY_ID": "KEY_ID", "AWS_SECRET_ACCESS_KEY": "SECRET"}
        store = self.enterContext(subprocess.Popen(
            [TOOLS / "bin/weed", "server", "-s3", "-ip=127.0.0.1", f"-dir={self.folder}/store", "-master.volumeSizeLimitMB=64",
             "-volume.max=30", "-volume.minFreeSpace=0"], env=self.environment, cwd=self.folder, stdout=log, stderr=log))
        self.addCleanup(store.kill)
        wait_until(lambda: b"Start Seaweed S3 API Server" in (self.folder / "weed.log").read_bytes(), "the store is up", 0.1)
        self.environment["RCLONE_VERBOSE"] = "1"
        self.check("rclone and S3", lambda said: size_of(re.findall(r"Transferred:\s+([\d.]+ \w+) /", said)[-1]))


def size_of(text):
    number, unit = text.split()
    return float(number) * 1024 ** ["B", "KiB", "MiB"].index(unit)


if __name__ == "__main__":
    if not (TOOLS / "bin/weed").exists() and (not shutil.which("micromamba") or subprocess.run(
            ["micromamba", "create", "-qy", "-p", TOOLS, "-c", "conda-forge", *PACKAGES], check=False).returncode != 0):
        skip_file("restic, rclone and SeaweedFS cannot be had with micromamba")
    enter_namespaces("--net")  # the store listens on many fixed ports, and must reach nothing else
    main()
