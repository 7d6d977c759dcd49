"""Neither the owner of a data folder nor the writer of a log file can trick a command that runs as root into accessing
other files."""

import ctypes
import os
import pathlib
import re
import shutil
import signal
import struct
import subprocess
import tempfile
import unittest

from tests.support.harness import anel_commands
from tests.support.process import (ANELD, BINARIES, TIMEOUT, Ring, enter_namespaces, main, push_text, skip_file,
                                   wait_until)

ANEL = os.path.join(BINARIES, "anel")
OWNER, STRANGER = 61001, 61002  # users without a name
SECRET = "only for root\n"

# How each command is run, in a folder that has `data`. Those that remove something come last. A new command needs a line.
COMMANDS = [
    "completion bash", "help",
    "send --timeout 0.01 text", "rotate --timeout 0.01", "demo", "gateway --bind 192.0.2.1 --allow-anonymous",
    "status data --timeout 0.01", "status data --page --timeout 0.01", "doctor data --port 5999 --timeout 0.01", "verify data",
    "read data --reader old --cursor-file out/cursor", "watch data --from start --until-end --reader new",
    "read data --grep absent -w --exec true",
    "export data out/rows --reader rows", "mirror data out/mirror",
    "sign data --signing-key signing.key --heads out/heads --until-end",
    "prove 1 data --heads out/heads --timeout 0", "verify data --heads out/heads --public-key signing.key.pub",
    "backup data out/backup", "backup --update data out/backup", "repair data --from out/backup",
    "erase data --sequence 1 --reason test --also out/backup --timeout 0.01 --yes",
    "setup data --sign example.com/setup --backup out/setup", "verify data", "restore out/setup data --yes",
    "key list data", "key new bob data --out out/bob", "key remove alice data",
    "reader list data", "reader remove old data", "settings data --retention-days 30 --yes",
    "prune data --retention-bytes 64K", "repair data", "up data --nodes 1 --clients 0 --feed-base-port 0", "aneld",
    "repair data --adopt", "migrate data out/a out/b", "reset data --yes", "restore out/backup data"]
NEED_NODES = ("send", "gateway", "rotate", "demo", "status", "doctor", "erase")
ENDLESS = ("demo", "mirror", "up", "aneld")


def below(folder):
    return [folder, *folder.rglob("*")]


def give(folder, user):
    for path in below(folder):
        os.chown(path, user, user, follow_symlinks=False)


def owners(folder):
    return {path.lstat().st_uid for path in below(folder)}


def catches_signals(process):
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text(encoding="ascii")
    return int(re.search(r"SigCgt:\s+(\w+)", status)[1], 16) >> (signal.SIGTERM - 1) & 1


class Accesses:
    """Records each time that one of these files or folders is opened, read, changed, or given a new entry."""

    def __init__(self, paths):
        libc = ctypes.CDLL(None)
        self.events = libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
        access, modify, opened, moved, created, deleted = 1, 2, 0x20, 0xc0, 0x100, 0x200
        for path in paths:
            assert libc.inotify_add_watch(self.events, bytes(path), access | modify | opened | moved | created | deleted) > 0

    def any(self):
        try:
            return bool(os.read(self.events, 65536))
        except BlockingIOError:
            return False

    def close(self):
        os.close(self.events)


class AsRoot(unittest.TestCase):
    def setUp(self):
        # Only root can enter this folder, as with the volumes of Docker.
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="anel-privilege-")))
        self.data, self.out = self.top / "data", self.top / "out"

    def run_command(self, line, before=(), until=lambda: True):
        """@param until  an endless command runs at least that long   @return (exit code, all that it has printed)"""
        words = [str(self.top / word) if word.split("/")[0] in ("data", "out") else word for word in line.split()]
        command = [ANELD, "--port", "5999"] if line == "aneld" else [ANEL, *words]
        log = self.top / "log"
        with open(log, "wb") as file:
            process = subprocess.Popen([*before, *command], cwd=self.top, stdout=file, stderr=file,
                                       env=os.environ | {"ANEL_DATA": str(self.data), "TMPDIR": str(self.top)})
        try:
            if words[0] in ENDLESS:
                def has_begun():
                    if words[0] == "up":
                        return any(path.stat().st_size for path in self.top.glob("anel-up-*/node_0.log"))
                    return b"incarnation" in log.read_bytes() if line == "aneld" else catches_signals(process)
                wait_until(lambda: process.poll() is not None or (has_begun() and until()), f"{line} begins", 0.002)
                process.terminate()
            return process.wait(TIMEOUT), log.read_text(errors="replace")
        finally:
            process.kill()
            for logs in self.top.glob("anel-up-*"):
                shutil.rmtree(logs)

    def run_ok(self, line, code=0, **options):
        got, said = self.run_command(line, **options)
        self.assertEqual(got, code, f"{line}: {said}")
        return said


class DataFolder(AsRoot):
    @classmethod
    def setUpClass(cls):
        """A backup with every kind of file."""
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="anel-privilege-")))
        cls.model = folder / "model"
        with Ring(BINARIES, nodes=1, settings={"ANEL_COMPRESS": "zstd", "ANEL_FORMAT": "jsonl"}) as ring:
            def anel(*words):
                done = ring.anel(*map(str, words), cwd=folder)
                assert done.returncode == 0, done.stderr
            ring.wait_healthy()
            for _ in range(3):
                push_text(ring, 0, os.urandom(20_000).hex())
                anel("rotate")
            push_text(ring, 0, "last")
            wait_until(lambda: len(list(pathlib.Path(ring.data).glob("*.zst"))) == 3, "the files are compressed")
            anel("settings", ring.data, "--compress", "off")
            ring.stop()
            subprocess.run(["unzstd", "-q", "--rm", f"{ring.data}/output.000002.txt.zst"], check=True)
            anel("read", ring.data, "--reader", "old", "--count", "1")
            anel("key", "new", "alice", ring.data)
            anel("sign", "--new-key", "example.com/test", "--signing-key", "signing.key")
            anel("backup", ring.data, cls.model)

    def setUp(self):
        super().setUp()
        for name in ("signing.key", "signing.key.pub"):
            shutil.copy(self.model.parent / name, self.top)
        self.restore()

    def restore(self):
        for folder in (self.data, self.out, self.top / "outside", self.top / "data-signer"):
            shutil.rmtree(folder, ignore_errors=True)
        self.out.mkdir()
        shutil.copytree(self.model, self.data)
        os.chown(self.data, OWNER, OWNER)
        self.run_ok("repair data --adopt")
        shutil.rmtree(self.data / ".anel.old-1")
        (self.data / ".anel/copies").write_text("anel copies 1\n", encoding="ascii")  # it has listed the model
        segments = set(self.data.glob(".anel/journal/[0-9]*"))
        self.run_ok("aneld", until=lambda: (self.data / ".anel/words2/1").exists()
                  and {path for path in self.data.glob(".anel/journal/*") if path.name.isdigit()} - segments)
        self.run_command("status data --page --timeout 0.01")  # makes the token
        (self.data / ".anel/lock").touch()
        os.chown(self.data / ".anel/lock", OWNER, OWNER)

    def kinds_of_path(self):
        """One path of each kind; a number makes no other kind."""
        paths = {re.sub(r"\d+", "", str(path)): path.relative_to(self.data) for path in sorted(self.data.rglob("*"))}
        self.assertGreater(len(paths), 20)
        return paths

    def attack(self, plant, is_suited=lambda path: True):
        """Moves each kind of path out of the folder, makes it root's, and runs all commands with `plant` in its place."""
        for kind in [kind for kind, name in self.kinds_of_path().items() if is_suited(self.data / name)]:
            # The files and their numbers depend on how far the node got before it was stopped.
            name = wait_until(lambda: self.restore() or self.kinds_of_path().get(kind), f"the folder has {kind}")
            outside = self.top / "outside" / "file"
            outside.parent.mkdir()
            (self.data / name).rename(outside)
            give(outside, 0)
            plant(self.data / name, outside)
            watched = below(outside)
            accesses = Accesses(watched)
            for line in COMMANDS:
                code, said = self.run_command(line)
                self.assertFalse(accesses.any(), f"{line} has used what {name} leads to: {said}")
                self.assertGreaterEqual(code, 0, f"{line} with {name}: {said}")
            accesses.close()
            self.assertEqual({path.stat().st_uid for path in watched}, {0}, name)

    def test_every_command_is_covered_by_these_tests(self):
        self.assertEqual({line.split()[0] for line in COMMANDS}, {*anel_commands(), "aneld"})

    def test_commands_run_as_root_preserve_the_owner_of_the_data_folder(self):
        self.out.chmod(0o700)
        for line in COMMANDS:
            code, said = self.run_command(line)
            self.assertNotRegex(said, "denied|cannot be reached|/proc/self", line)
            if line.split()[0] not in NEED_NODES:
                self.assertEqual(code, 0, f"{line}: {said}")
            self.assertEqual((owners(self.data), owners(self.out)), ({OWNER}, {0}), line)

    def test_the_owner_cannot_steer_a_restore_or_the_signer(self):
        self.run_ok("setup data --sign example.com/setup --backup out/backup")
        signer = self.top / "data-signer"
        self.assertEqual(owners(signer) | owners(self.out), {0})
        shutil.copytree(self.out / "backup", self.out / "other")
        (self.out / "other/.anel/source").write_text("/another/ring\n", encoding="ascii")
        shutil.copytree(self.out / "backup", self.out / "planted")
        (self.out / "planted/.anel/copies").write_text("anel copies 1\n", encoding="ascii")
        give(self.out / "planted", OWNER)
        (self.data / ".anel/copies").write_text(f"anel copies 1\nbackup {self.out}/other\nbackup {self.out}/planted\n", encoding="ascii")
        outside = self.top / "outside"
        outside.mkdir()
        (outside / "file").write_text(SECRET, encoding="ascii")
        before = {path: path.lstat().st_mtime_ns for folder in ("other", "planted") for path in below(self.out / folder)}
        accesses = Accesses(below(outside))
        self.addCleanup(accesses.close)
        for name in (".restoring", ".restoring/.aside", "earlier.9", "heads", ".anel.healed", ".anel/opened", ".anel/last-audit",
                     ".anel/erasing", ".anel/offsite-erased", ".anel/backup-failures"):
            for target in outside, outside / "file":
                link = self.data / name
                subprocess.run(["rm", "-rf", link, self.data / ".restoring"], check=True)
                link.parent.mkdir(exist_ok=True)
                link.symlink_to(target)
                for path in link, link.parent:
                    os.chown(path, OWNER, OWNER, follow_symlinks=False)
                for line in ("backup --update --verify data out/backup", "verify data", "status data --timeout 0.01",
                             "erase data --grep absent --reason test", "restore out/backup data --yes"):
                    self.assertGreaterEqual(self.run_command(line)[0], 0)
                    self.assertFalse(accesses.any(), f"{line} has followed {name}")
                link.unlink(missing_ok=True)
        self.assertEqual({path: path.lstat().st_mtime_ns for path in before}, before)
        self.assertEqual((owners(self.data), owners(signer)), ({OWNER}, {0}))
        self.assertIn("as signed", self.run_ok("verify data"))
        for path in signer, signer / "heads", signer / "signing.key.pub":
            os.chown(path, OWNER, OWNER)
            self.assertRegex(self.run_ok("verify data"), "not audited: .*could replace it")
            os.chown(path, 0, 0)
        os.chown(signer, OWNER, OWNER)
        for line in "sign data --until-end", "setup data --sign example.com/setup":
            self.assertIn("could replace", self.run_ok(line, 2))
        (signer / "heads/.restored").unlink()
        self.assertIn("could replace", self.run_ok("restore out/backup data --yes", 1))
        self.assertFalse((signer / "heads/.restored").exists())

    def test_root_can_update_and_restore_a_backup_after_rotations(self):
        self.out.chmod(0o700)
        self.run_ok("backup --update data out/backup")
        self.run_ok("key remove alice data --open")
        with Ring(BINARIES, nodes=1, settings={"ANEL_DATA": str(self.data)}) as ring:
            for words in ("send", "more"), ("rotate",), ("send", "most"):
                self.assertEqual(ring.anel(*words).returncode, 0)
        as_in_the_package = ["setpriv", "--no-new-privs", "--bounding-set=-all,+setuid,+setgid,+dac_override,+fowner"]
        self.assertNotIn("will not show", self.run_ok("backup --update data out/backup", before=as_in_the_package))
        self.assertEqual((owners(self.data), owners(self.out)), ({OWNER}, {0}))
        shutil.rmtree(self.data)
        (self.out / "backup").rename(self.data)
        subprocess.run(["cp", "-al", self.data / ".anel", self.data / ".anel.update"], check=True)
        (self.data / ".anel.update/backup").unlink()
        os.chown(self.data, OWNER, OWNER)
        self.run_ok("repair data --adopt")
        self.assertEqual(owners(self.data), {OWNER})
        self.assertTrue(self.run_ok("read data --raw").endswith("more\nmost\n"))

    def test_an_erasure_keeps_the_owner_of_each_backup(self):
        self.out.chmod(0o700)
        for name in "roots", "owners":
            self.run_ok(f"backup data out/{name}")
        give(self.out / "owners", OWNER)
        with Ring(BINARIES, nodes=1, settings={"ANEL_DATA": str(self.data)}):
            wait_until(lambda: self.run_command("status data --healthy")[0] == 0, "the node serves")
            self.assertRegex(self.run_ok("erase data --grep last --reason test --yes"), "1 in .*/roots and 1 in .*/owners")
        self.assertEqual([owners(folder) for folder in (self.data, self.out / "roots", self.out / "owners")], [{OWNER}, {0}, {OWNER}])

    def test_files_are_repaired_from_a_backup_that_only_root_can_read(self):
        self.out.chmod(0o700)
        self.run_ok("backup data out/backup")
        subprocess.run(["chmod", "-R", "go=", self.out], check=True)
        os.truncate(self.data / "output.000001.txt.zst", 100)
        (self.data / "output.000001.txt.zst").chmod(0o640)
        (self.data / "output.000002.txt").unlink()
        (self.data / ".anel/index/3").unlink()
        self.run_ok("repair data --from out/backup")
        self.assertEqual((owners(self.data), owners(self.out)), ({OWNER}, {0}))
        self.assertEqual((self.data / "output.000001.txt.zst").stat().st_mode & 0o777, 0o640)

    def test_the_exec_command_runs_with_the_privileges_of_the_caller(self):
        done = subprocess.check_output([ANEL, "read", self.data, "-n", "1", "--exec", "id -u; id -G; cat /dev/stdin"], timeout=TIMEOUT)
        self.assertTrue(done.startswith(subprocess.check_output("id -u; id -G", shell=True)), done)
        self.assertIn(b"last", done)

    def test_no_command_follows_a_symbolic_link(self):
        def plant(path, outside):
            path.symlink_to(outside)
            os.chown(path, OWNER, OWNER, follow_symlinks=False)
        self.top.chmod(0o755)
        self.attack(plant)

    def test_no_command_opens_a_file_that_the_folder_owner_cannot_access(self):
        def plant(path, outside):
            outside.chmod(0o660)  # the group of root must not help either
            path.hardlink_to(outside)
        self.attack(plant, pathlib.Path.is_file)

    def test_no_command_blocks_on_a_named_pipe(self):
        def plant(path, _):
            os.mkfifo(path)
            os.chown(path, OWNER, OWNER)
        self.attack(plant, pathlib.Path.is_file)

    def link_key_to_secret(self):
        (self.top / "secret").write_text(SECRET)
        (self.data / ".anel/server.key").unlink()
        (self.data / ".anel/server.key").symlink_to(self.top / "secret")

    def test_no_command_follows_links_in_a_world_writable_root_folder(self):
        give(self.data, 0)
        self.data.chmod(0o777)
        self.link_key_to_secret()
        self.assertIn("server.key: it is a symbolic link", self.run_ok("backup data out/backup", 1))

    def test_root_without_the_setuid_capability_refuses_unsafe_access(self):
        self.assertIn("SETUID and SETGID", self.run_ok("verify data", 2, before=["setpriv", "--bounding-set=-setuid"]))
        powerless = ["setpriv", "--bounding-set=-all"]
        self.assertIn("Permission denied", self.run_ok("verify data", 2, before=powerless))
        subprocess.run(["chmod", "-R", "o+rX", self.data], check=True)
        self.run_ok("verify data", before=powerless)
        (self.data / "output.000002.txt").rename(self.top / "secret")
        (self.data / "output.000002.txt").symlink_to(self.top / "secret")
        self.assertIn("symbolic link", self.run_ok("read data", 1, before=powerless))

    def test_a_link_is_followed_only_to_files_of_its_owner(self):
        self.top.chmod(0o755)
        link = self.out / "link"
        link.symlink_to(self.data)
        for user, code in ((0, 0), (OWNER, 0), (STRANGER, 2)):
            os.chown(link, user, user, follow_symlinks=False)
            self.run_ok("verify out/link", code)
        link.unlink()
        (self.top / "private").mkdir()
        link.symlink_to(self.top / "private")
        os.chown(link, OWNER, OWNER, follow_symlinks=False)
        for line in ("backup data out/link", "migrate data out/link", "export data out/link", "mirror data out/link",
                     "sign data --signing-key signing.key --heads out/link", "key new bob data --out out/link/bob",
                     "read data --cursor-file out/link/cursor", "read data --cursor-file out/link", "up out/link/new",
                     "reset out/link --yes", "sign --new-key example.com/test --signing-key out/link/key"):
            self.assertIn(f"link owned by uid {OWNER}", self.run_ok(line, 2))
        self.assertEqual(os.listdir(self.top / "private"), [])

    def test_the_location_of_the_cursor_file_does_not_change_privileges(self):
        (self.data / "output.txt").chmod(0o600)
        os.chown(self.data / "output.txt", 0, 0)
        for cursor in (self.top / "cursor", self.data / "cursor"):
            self.assertIn("denied", self.run_command(f"read data --cursor-file {cursor}")[1])

    def test_repair_does_not_chown_a_private_file_moved_into_the_folder(self):
        moved = [self.data / ".anel/note", self.data / ".anel.old-7", self.data / ".anel.old-7/note",
                 self.data / ".anel/closed", self.data / ".anel/closed/note", self.data / ".anel.old-8"]
        moved[0].touch(0o600)
        moved[1].mkdir(0o700)
        moved[2].touch(0o644)
        moved[3].mkdir(0o744)
        moved[4].touch(0o644)
        moved[5].mkdir(0o755)
        self.run_ok("repair data")
        self.assertEqual({path.stat().st_uid for path in moved}, {0})

    def test_repair_does_not_chown_a_private_file_that_is_named_like_an_output_file(self):
        (self.data / "output.000009.txt").touch(0o640)
        self.run_command("repair data")
        self.assertEqual((self.data / "output.000009.txt").stat().st_uid, 0)

    def test_repair_chowns_the_output_that_root_has_restored_but_no_secret_beside_it(self):
        give(self.data, 0)
        os.chown(self.data, OWNER, OWNER)
        secrets = [self.data / "output.000008.txt", self.data / "output.000009.txt"]
        secrets[0].touch(0o600)
        secrets[1].touch(0o640)
        os.chown(secrets[1], 0, STRANGER)
        self.run_command("repair data")
        self.assertEqual({path for path in self.data.glob("output*") if path.stat().st_uid == 0}, set(secrets))

    def moved_in(self, name, user):
        """A folder of another user that the owner has renamed. @return a file in it"""
        (self.data / name).mkdir()
        (self.data / name / "note").write_text(SECRET)
        give(self.data / name, user)
        return self.data / name / "note"

    def test_anel_reset_keeps_an_unrelated_folder_renamed_like_an_old_ledger(self):
        give(self.data, 0)
        os.chown(self.data, OWNER, OWNER)
        note = self.moved_in(".anel.old-7", 0)
        self.assertIn("is not part of a ledger", self.run_ok("reset data --yes", 1))
        self.assertEqual(below(self.data), [self.data, note.parent, note])
        note.unlink()
        self.run_ok("reset data --yes")
        self.assertEqual(os.listdir(self.data), [])

    def test_no_command_empties_a_folder_that_was_renamed_to_look_unfinished(self):
        give(self.data, 0)
        os.chown(self.data, OWNER, OWNER)
        self.run_ok("backup data out/backup")
        shutil.rmtree(self.data)
        shutil.copytree(self.out / "backup", self.data)
        self.data.chmod(0o777)
        self.moved_in(".anel.new", 0)
        self.run_ok("repair data --adopt")
        self.assertEqual(len(list(self.data.glob(".anel.old-*/note"))), 1)

        note = self.out / "a/.anel.new/note"
        note.parent.mkdir(parents=True)
        note.touch()
        (self.out / "a/.unfinished").touch()
        os.chown(self.out / "a", OWNER, OWNER)
        self.assertIn("is not part of a ledger", self.run_command("migrate data out/a out/b")[1])
        self.assertTrue(note.exists())

    def test_root_can_repeat_an_interrupted_backup_in_another_users_folder(self):
        self.run_ok("backup data out/backup")
        for name in "backup", "ledger":
            (self.out / "backup/.anel" / name).unlink()
        (self.out / "backup/.unfinished").write_text("backup\n")
        os.chown(self.out / "backup", OWNER, OWNER)
        self.run_ok("backup --update data out/backup")

    def test_repair_does_not_chown_a_folder_that_is_named_like_an_output_file(self):
        note = self.moved_in("output.000009.txt", 0)
        self.run_command("repair data")
        self.assertEqual(owners(note.parent), {0})

    def test_the_folder_owner_cannot_make_a_command_run_as_another_user(self):
        self.data.chmod(0o777)
        shutil.rmtree(self.data / ".anel")
        note = self.moved_in(".anel", STRANGER)
        for line in COMMANDS:
            self.run_command(line)
            self.assertEqual(os.listdir(note.parent), ["note"], line)

    def test_copies_of_a_private_log_stay_private_with_any_umask(self):
        self.data.chmod(0o750)
        (self.data / "output.txt").chmod(0o666)
        self.addCleanup(os.umask, os.umask(0))
        for name in "backup", "mirror", "export":
            target = self.out / name
            target.mkdir(0o755)
            if name == "mirror":
                with subprocess.Popen([ANEL, name, self.data, target]) as mirror:
                    wait_until((target / "output.txt").exists, "the mirror has begun")
                    mirror.terminate()
            else:
                self.run_ok(f"{name} data out/{name}")
            files = [path for path in below(target) if path.is_file()]
            self.assertTrue(files)
            for path in files:
                self.assertFalse(path.stat().st_mode & 0o022, f"others can write {path}")
                self.assertFalse(path.stat().st_mode & 0o004 and target.stat().st_mode & 0o001, f"all can read {path}")

    def test_repair_does_not_chown_a_data_folder_in_a_newer_format(self):
        with open(self.data / ".anel/ledger", "r+b") as file:
            file.seek(4096 + 8)
            file.write(struct.pack("<I", 1000))
        (self.data / ".anel/later").touch()
        self.assertIn("newer", self.run_command("repair data")[1])
        self.assertEqual((self.data / ".anel/later").stat().st_uid, 0)

    def test_a_ring_keeps_working_after_root_has_run_it_in_a_user_folder(self):
        give(self.data, 0)
        os.chown(self.data, OWNER, OWNER)
        self.run_ok("aneld")
        self.run_ok("backup data out/backup")
        self.link_key_to_secret()
        self.run_ok("backup data out/again", 1)

    def test_a_key_name_cannot_be_used_as_a_path(self):
        self.assertIn("not a valid client name", self.run_ok("key remove ../server data", 2))
        self.assertTrue((self.data / ".anel/server.key").exists())


class FollowedLog(AsRoot):
    def setUp(self):
        super().setUp()
        self.top.chmod(0o755)
        self.logs, self.other = self.top / "logs", self.top / "other"
        self.logs.mkdir()
        self.other.mkdir()
        give(self.logs, STRANGER)
        self.file = self.other / "real.log"
        self.file.write_text(SECRET)

    def link(self, name, target, user):
        (self.logs / name).symlink_to(target)
        os.chown(self.logs / name, user, user, follow_symlinks=False)

    def is_sent(self, pattern="logs/*.log"):
        code, said = self.run_command(f"send --dry-run --follow {pattern}")
        self.assertEqual(code != 0, "is skipped: uid" in said, said)
        return "from line 1, byte 0" in said

    def test_a_link_is_followed_only_if_its_owner_could_read_the_file(self):
        for user, folder_mode, file_mode, is_sent in ((0, 0o700, 0o600, True), (STRANGER, 0o755, 0o644, True),
                                                      (STRANGER, 0o755, 0o640, False), (STRANGER, 0o700, 0o644, False)):
            for name, target, pattern in (("app.log", self.file, "logs/*.log"), ("app.log", self.file, "logs/app.log"),
                                          ("folder", self.other, "logs/*/real.log")):
                with self.subTest(user=user, modes=f"{folder_mode:o} {file_mode:o}", pattern=pattern):
                    self.other.chmod(folder_mode)
                    self.file.chmod(file_mode)
                    self.link(name, target, user)
                    self.assertEqual(self.is_sent(pattern), is_sent)
                (self.logs / name).unlink()

    def test_root_owned_links_and_hard_links_do_not_bypass_the_access_check(self):
        self.file.chmod(0o600)
        (self.other / "current").symlink_to(self.file)
        self.link("app.log", self.other / "current", STRANGER)
        self.assertFalse(self.is_sent())
        (self.logs / "app.log").unlink()
        (self.logs / "app.log").hardlink_to(self.file)
        self.assertFalse(self.is_sent())

    def test_the_access_check_also_covers_rotated_copies_of_a_linked_log(self):
        self.link("app.log", self.other / "next.log", STRANGER)
        self.file.chmod(0o600)
        self.file.rename(self.other / "next.log.1")
        self.assertIn("next.log.1 is skipped", self.run_ok("send --dry-run --follow logs/app.log", 1))

    def test_a_refused_link_does_not_block_sending_its_target_directly(self):
        self.file.chmod(0o600)
        self.link("app.log", self.file, STRANGER)
        self.assertTrue(self.is_sent("logs/app.log --follow other/*.log"))

    def test_control_characters_in_file_names_are_escaped_in_errors(self):
        self.file.chmod(0o600)
        self.link("a\x1b[2J\nb.log", self.file, STRANGER)
        (self.logs / "c\x1b[2J.log").write_text("one line\nand one without an end")
        said = self.run_ok("send --dry-run --follow logs/*.log", 1)
        self.assertNotIn("\x1b", said)
        self.assertIn(r"a\x1b[2J\nb.log", said)
        self.assertIn(r"c\x1b[2J.log: the last line", said)


if __name__ == "__main__":
    if os.geteuid() != 0:
        skip_file("only root has privileges to guard")
    enter_namespaces("--net")  # clients that find no node in the folder try the usual ports
    os.umask(0o022)
    main()
