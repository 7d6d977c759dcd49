"""Tests the package's off-site backup script and the commands in off-site-backup.md, with restic from Debian 12 and 13. Needs root.

The repository is a local folder. Only the class S3 uses a server: SeaweedFS from conda-forge.
"""

import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import unittest

from tests.support.process import BINARIES, REPOSITORY, TIMEOUT, Ring, enter_namespaces, main, skip_file, wait_until

TOOLS = pathlib.Path(REPOSITORY, "build/tools")
PACKAGE = pathlib.Path(REPOSITORY, "programs/package/debian")
GUIDE = pathlib.Path(REPOSITORY, "docs/guides/off-site-backup.md").read_text(encoding="utf-8")
SETTINGS, PREPARE, _, LIST, RESTORE = re.findall(r"(?ms)^```\w*\n(.*?)^```", GUIDE)
UPLOAD = re.search(r"(?m)^ExecStart=(.*)", (PACKAGE / "anel-offsite.service").read_text(encoding="utf-8"))[1]
THIN = "--keep-last 1 --keep-daily 0 --keep-monthly 0"


def has_live_process(group):
    for path in pathlib.Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            state, _, its_group = path.read_bytes().rpartition(b")")[2].split()[:3]
            if state != b"Z" and int(its_group) == group:
                return True
    return False


class Machine(unittest.TestCase):
    RELEASE = "bookworm"

    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, nodes=1, http=True))
        self.ring.wait_healthy()
        self.folder, self.sent = pathlib.Path(self.ring.folder), []
        self.data, self.backup = pathlib.Path(self.ring.data), self.folder / "anel"
        self.restic = TOOLS / f"restic-{self.RELEASE}/usr/bin/restic"
        self.environment = {"PATH": f"{self.folder}/bin:{self.restic.parent}:{BINARIES}:{os.environ['PATH']}",
                            "ANEL_NODES": self.ring.addresses(), "ANEL_DATA": self.ring.data, "BACKUP_TARGET": str(self.backup),
                            "HOME": self.ring.folder}
        self.places = {"/var/lib/anel": self.ring.data, "/var/backups": self.ring.folder,
                       "/etc/anel": self.ring.folder, "/usr/libexec/anel": str(PACKAGE), "s3:https://s3.example.org": self.store()}
        self.environment |= dict(line.split("=") for line in self.localized(SETTINGS).splitlines())
        (self.folder / "offsite.env").write_text(self.localized(SETTINGS))

    def store(self):
        return self.ring.folder

    def localized(self, lines):
        return re.sub("|".join(map(re.escape, self.places)), lambda found: self.places[found[0]], lines)

    def shell(self, lines, code=0, **options):
        done = subprocess.run(["sh", "-ec", self.localized(lines)], env=self.environment, cwd=self.folder, text=True,
                              timeout=10 * TIMEOUT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False, **options)
        self.assertEqual(done.returncode, code, f"{lines}\n{done.stdout}")
        return done.stdout

    def send(self, count, rotate=False):
        lines = [os.urandom(20_000).hex() for _ in range(count)]
        self.shell("anel send --quiet -" + "; anel rotate" * rotate, input="\n".join(lines) + "\n")
        self.sent += lines

    def timer(self, code=0):
        """One run of the two units."""
        return self.shell(f"anel backup --update $ANEL_DATA $BACKUP_TARGET || true; {UPLOAD} {THIN}", code)

    def listed(self):
        """@return for each history, the id and the last sequence of each snapshot"""
        return [[(one, int(last)) for one, last in re.findall(r"(?m)^  (\w{8}) .* to (\d+)$", history)]
                for history in self.shell(LIST).split("history ")[1:]]

    def ends(self):
        return [[last for _, last in history] for history in self.listed()]

    def check_restore(self, messages):
        """Loses the machine, and restores the first snapshot of the listing."""
        self.ring.stop()
        self.shell("rm -rf /var/lib/anel /var/backups/anel /var/backups/download .cache")
        self.shell(f"snapshot={self.listed()[0][0][0]}\n{RESTORE}")
        self.assertEqual(self.shell("anel read /var/lib/anel --raw").split(), messages)

    def hold_lock(self, prefix=""):
        """Starts a restic that takes the exclusive lock and then waits, because its output is a full pipe.
        @return a function that kills it"""
        locks = self.folder / "anel-backup/locks"
        reading, writing = os.pipe2(os.O_NONBLOCK)
        with self.assertRaises(BlockingIOError):
            while True:
                os.write(writing, b"x")
        os.set_blocking(writing, True)
        holder = subprocess.Popen([*shlex.split(prefix), "restic", "forget", "--keep-last=99"], env=self.environment,
                                  stdout=writing, start_new_session=True)
        os.close(writing)

        def kill():
            if holder.returncode is None:
                os.killpg(holder.pid, signal.SIGKILL)
                holder.wait()
                os.close(reading)
                wait_until(lambda: not has_live_process(holder.pid), "restic has ended")
        self.addCleanup(kill)
        wait_until(lambda: any(len(path.name) == 64 for path in locks.iterdir()), "restic has locked the repository")
        return kill


class Debian12(Machine):
    def setUp(self):
        super().setUp()
        self.shell(PREPARE)

    def test_no_uploaded_message_is_lost_after_a_rollback_with_a_wrong_clock(self):
        self.send(1)
        self.timer()
        self.ring.stop()
        files = {path: path.read_bytes() for path in self.data.rglob("*") if path.is_file()}
        shutil.copytree(self.backup, self.folder / "then")
        self.ring.start()
        self.send(2)
        self.assertIn("forgot older snapshots of this history: 1", self.timer())
        uploaded = self.sent.copy()

        # The ledger's id, the series, the boot id and the inodes all stay the same, as after a snapshot with memory.
        self.ring.stop()
        for path in list(self.data.rglob("*")):
            if path.is_file() and path not in files:
                path.unlink()
        for path, content in files.items():
            path.write_bytes(content)
        self.shell("cp anel/.offsite then; rm -r anel; mv then anel")  # even notes that were not rolled back do no harm
        (self.folder / "bin").mkdir()
        (self.folder / "bin/restic").write_text(
            f'#!/bin/sh\n[ $1 != backup ] || set -- "$@" --time "2099-01-01 00:00:00"\nexec {self.restic} "$@"\n')
        (self.folder / "bin/restic").chmod(0o755)
        self.ring.start()
        self.send(2)  # the same sequence numbers again
        self.timer()
        self.send(1)
        self.timer()
        self.assertEqual(self.ends(), [[4], [3]])
        self.shell(f"restic forget {self.listed()[0][0][0]}")
        self.check_restore(uploaded)

    def test_only_a_complete_backup_replaces_older_restic_snapshots(self):
        self.send(2, rotate=True)
        self.shell(f"anel backup --update $ANEL_DATA $BACKUP_TARGET; {UPLOAD}")
        self.send(2, rotate=True)
        self.send(1)
        self.shell(f"anel backup --update $ANEL_DATA $BACKUP_TARGET; {UPLOAD}")
        self.shell("anel prune $ANEL_DATA --retention-bytes 64K")
        with open(self.backup / "output.000001.txt", "r+b") as file:
            file.write(b"rot")
        self.send(1)
        self.assertRegex(self.timer(code=1), "(?s)up to sequence 6.*all snapshots are kept")

        # The hash of the first snapshot's last message goes with these files.
        self.shell("anel prune $BACKUP_TARGET --retention-bytes 100K")
        self.assertIn("forgot older snapshots of this history: 3", self.timer())

        # A new backup folder lacks what retention has deleted, and nobody has asked to delete that off-site.
        self.send(1, rotate=True)
        self.send(1)
        self.shell("rm -r $BACKUP_TARGET; anel reader remove $(ls $ANEL_DATA/.anel/readers | head -1); anel prune --retention-bytes 64K")
        self.timer()
        self.assertEqual(self.ends(), [[8], [6]])

    def test_a_snapshot_that_lacks_an_unreadable_file_is_never_listed(self):
        self.send(2, rotate=True)
        self.timer()
        self.send(1, rotate=True)
        (self.folder / "bin").mkdir()
        restic, file = self.folder / "bin/restic", self.backup / "output.000002.txt"
        restic.touch(0o755)
        for condition in "$1 = backup", '$1 = backup -a "${*%--dry-run}" = "$*"':  # the file fails at once, or only at the last moment
            restic.write_text(f"#!/bin/sh\n[ {condition} ] || exec {self.restic} \"$@\"\nchmod 0 {file}\n"
                              f'setpriv --bounding-set -dac_override,-dac_read_search {self.restic} "$@"\n'
                              f"code=$?; chmod 644 {file}; exit $code\n")
            self.timer(code=1)
            self.assertEqual(self.ends(), [[2]])
        restic.unlink()
        self.timer()
        self.check_restore(self.sent)

    def test_the_script_removes_a_restic_lock_only_if_it_is_stale(self):
        self.send(1)
        self.timer()
        record = self.data / ".anel/last-upload"
        record.write_text(f"{int(record.read_text()) - 3 * 3600}\n")
        kill = self.hold_lock("unshare --pid --fork sh -c 'for i in $(seq 50); do /bin/true; done; \"$@\"; true' -")
        self.assertIn("locked", self.timer(code=1))
        wait_until(lambda: "last upload: 3 h ago" in self.ring.anel("status").stdout, "a failure does not count")
        self.assertGreaterEqual(self.ring.metrics()["anel_upload_age_seconds"], 3 * 3600)
        kill()
        self.assertIn("removed stale locks: 1", self.timer())
        wait_until(lambda: self.ring.metrics()["anel_upload_age_seconds"] < 3600, "the node has seen the upload")

        self.hold_lock()()
        self.assertIn("removed stale locks: 1", self.timer())

        # Only time can tell whether another machine's restic is still there.
        self.hold_lock("unshare --uts sh -c 'hostname elsewhere; exec \"$@\"' -")()
        self.assertIn("locked", self.timer(code=1))
        notes = json.loads((self.backup / ".offsite").read_text())
        notes["locks"] = {one: seen - 30 * 60 for one, seen in notes["locks"].items()}
        (self.backup / ".offsite").write_text(json.dumps(notes))
        self.assertIn("removed stale locks: 1", self.timer())

    def test_a_damaged_repository_is_reported_and_keeps_its_snapshots(self):
        self.send(1, rotate=True)
        self.timer()
        packs = set(self.folder.glob("anel-backup/data/*/*"))
        self.send(3, rotate=True)
        self.timer()
        pack = max(set(self.folder.glob("anel-backup/data/*/*")) - packs, key=lambda path: path.stat().st_size)
        pack.rename(self.folder / "pack")
        notes = json.loads((self.backup / ".offsite").read_text())
        (self.backup / ".offsite").write_text(json.dumps(notes | {"checked": notes["checked"] - 24 * 3600}))
        (self.data / ".anel/last-upload").write_text("1234\n")
        self.send(1)
        self.assertIn("has not passed its check", self.timer(code=1))
        self.assertEqual((self.ends(), (self.data / ".anel/last-upload").read_text()), ([[5, 4]], "1234\n"))
        wait_until(lambda: "has failed its check" in self.shell("anel status || true"), "the status warns")

        said = self.shell(f"/usr/libexec/anel/offsite download {self.listed()[0][0][0]} part", code=1)
        self.shell(re.search(r"anel restore .*", said)[0])
        self.assertIn(self.sent[0], self.shell("anel read FOLDER --raw --count 1"))

        (self.folder / "pack").rename(pack)
        self.assertIn("forgot older snapshots of this history: 2", self.timer())
        wait_until(lambda: "has failed its check" not in self.shell("anel status || true"), "the warning has ended")

    def test_an_erasure_fails_until_the_operator_has_dropped_the_older_snapshots(self):
        self.ring.stop()
        self.shell("anel reset $ANEL_DATA --yes")
        self.ring.nodes[0].environment["ANEL_FORMAT"] = "jsonl"
        self.ring.start()
        self.shell("anel send kept hunter2")
        self.timer()
        erase = "anel erase $ANEL_DATA --grep hunter2 --reason why --yes"
        drop = re.search("and run: (.*)", self.shell(erase, code=1))[1]
        self.shell(UPLOAD)
        self.assertEqual(self.ends(), [[3, 2]])
        self.shell(erase, code=1)
        self.assertIn("dropped snapshots from before the erasure: 1", self.shell(drop))
        self.shell(erase)
        stored = self.shell("restic list blobs --quiet | while read -r kind id; do restic cat blob --quiet $id | tr -cd '[:print:]'; done")
        self.assertEqual(("kept" in stored, "hunter2" in stored), (True, False))

    def test_signed_heads_can_be_restored(self):
        self.send(1)
        sign = "anel sign $ANEL_DATA --until-end --unnamed"
        self.shell(f"anel sign $ANEL_DATA --new-key example.com/a; {sign}")
        self.timer()
        self.send(1)
        self.shell(f"{sign}; rm -r /var/lib/anel-signer/heads")
        self.check_restore(self.sent[:1])
        self.assertRegex(self.shell(f"{sign}; anel verify $ANEL_DATA"), "as signed: sequence 1\nwithdrawn: any messages")


class Debian13(Debian12):
    RELEASE = "trixie"


class NoRepository(Machine):
    def test_the_upload_age_metric_exists_before_the_first_successful_upload(self):
        self.assertNotIn("anel_upload_age_seconds", self.ring.metrics())
        self.timer(code=1)
        wait_until(lambda: "last upload: never" in self.ring.anel("status").stdout, "the node has seen the attempt")
        self.assertGreater(self.ring.metrics()["anel_upload_age_seconds"], 3600)


class S3(Machine):
    def store(self):
        (self.folder / "store").mkdir()
        log = self.enterContext(open(self.folder / "weed.log", "wb"))
        store = self.enterContext(subprocess.Popen(
            [TOOLS / "offsite/bin/weed", "server", "-s3", "-ip=127.0.0.1", f"-dir={self.folder}/store",
             "-master.volumeSizeLimitMB=64", "-volume.max=30", "-volume.minFreeSpace=0"], cwd=self.folder, stdout=log, stderr=log,
            env=self.environment | {"AWS_ACCESS_KEY_ID": "KEY_ID", "AWS_SECRET_ACCESS_KEY": "SECRET"}))
        self.addCleanup(store.kill)
        wait_until(lambda: b"Start Seaweed S3 API Server" in (self.folder / "weed.log").read_bytes(), "the store is up", 0.1)
        return "s3:http://127.0.0.1:8333"

    def test_a_restored_or_new_machine_does_not_evict_the_existing_snapshots(self):
        self.shell(PREPARE)
        for _ in range(3):
            self.send(3, rotate=True)
            self.timer()
        archived = self.sent.copy()
        self.check_restore(archived)
        self.shell("anel prune /var/lib/anel --retention-bytes 200K")
        for _ in "the restored machine, which retains less", "a new and empty one":
            self.ring.start()
            for _ in range(2):
                self.send(1)
                self.timer()
            self.ring.stop()
            self.shell("rm -r /var/lib/anel /var/backups/anel; mkdir /var/lib/anel")
        self.assertEqual(self.ends(), [[11], [9], [2]])
        self.shell(f"restic forget --prune {self.listed()[0][0][0]}")
        self.check_restore(archived)


class S3OfDebian13(S3):
    RELEASE = "trixie"


def fetch_tools():
    unpack = pathlib.Path(REPOSITORY, "tests/programs/package/systems/unpack.sh")
    for release in "bookworm", "trixie":
        if subprocess.run([unpack, TOOLS / f"restic-{release}", release, "restic"], check=False).returncode != 0:
            skip_file(f"the restic of Debian {release} cannot be had")
    create = ["micromamba", "create", "-qy", "-p", TOOLS / "offsite", "-c", "conda-forge", "seaweedfs=4.18"]
    if "S3" in sys.argv and not (TOOLS / "offsite/bin/weed").exists() and (
            not shutil.which("micromamba") or subprocess.run(create, check=False).returncode != 0):
        skip_file("SeaweedFS cannot be had with micromamba")


if __name__ == "__main__":
    fetch_tools()
    enter_namespaces("--net")  # the store listens on many fixed ports, and must reach nothing else
    main()
