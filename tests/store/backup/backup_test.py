"""Tests `anel backup --update` on a running ring. Power cuts at each step are covered by store.backup.unit.updates."""

import fcntl
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import unittest

from tests.support.process import BINARIES, TIMEOUT, Ring, main, try_until, wait_until

ANEL = os.path.join(BINARIES, "anel")


class WithRing(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, nodes=1, settings={"ANEL_COMPRESS": "zstd"}, http=True))
        self.ring.wait_healthy()
        self.data = pathlib.Path(self.ring.data)
        self.backup, self.copy = (pathlib.Path(self.ring.folder, name) for name in ("backup", "copy"))

    def anel(self, *words, code=0):
        timeout = ("--timeout", TIMEOUT) if words[0] == "send" else ()
        done = self.ring.anel(*map(str, words + timeout))
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def update(self, *options, code=0):
        return self.anel("backup", "--update", self.data, self.backup, *options, code=code)

    def back_up_an_uncompressed_file(self):
        self.anel("settings", self.data, "--compress", "off")
        self.ring.stop()
        self.ring.start()
        self.anel("send", "one")
        self.anel("rotate")
        self.update()

    def messages(self, folder):
        done = self.ring.anel("read", str(folder), "--raw")
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.split()


class Update(WithRing):
    def test_backup_updates_keep_up_with_a_busy_ring(self):
        with subprocess.Popen([ANEL, "send", "--quiet", "--nodes", self.ring.addresses(), "-"], stdin=subprocess.PIPE) as send:
            ends = [None]
            for turn in range(12):
                send.stdin.write(b"".join(b"%d\n" % number for number in range(turn * 500, turn * 500 + 500)))
                send.stdin.flush()
                if turn % 3 == 1:
                    self.anel("rotate")
                report = json.loads(self.ring.anel("backup", "--update", self.data, self.backup, "--json").stdout)
                self.assertEqual(report["updated_from"], ends[-1])
                ends.append(report["last_sequence"])
        self.assertIn(f"anel verify {self.backup} checks everything", self.update())
        self.anel("verify", self.backup)
        self.ring.restore(self.backup)
        self.assertEqual(self.messages(self.data), [str(number) for number in range(6000)])
        self.assertIn("updated: from sequence 6000 to 6000", self.update())
        wait_until(lambda: self.ring.status(0)["backup_age_seconds"] is not None, "the alert still has its metric")

    def test_status_and_metrics_show_the_age_of_the_last_successful_backup(self):
        self.anel("backup", self.data, self.backup)
        self.assertIsNone(self.ring.status(0)["backup_age_seconds"])
        self.assertNotIn("anel_backup_age_seconds", self.ring.metrics())
        self.update()
        wait_until(lambda: "last backup: " in self.ring.anel("status").stdout, "the node has seen the backup")
        record = self.data / ".anel/last-backup"
        record.write_text(f"{int(record.read_text().split()[0]) - 3 * 3600}\n")
        lock = os.open(self.backup, os.O_RDONLY)
        self.addCleanup(os.close, lock)
        fcntl.flock(lock, fcntl.LOCK_SH)
        self.assertIn("is in use", self.update(code=2))
        wait_until(lambda: "last backup: 3 h ago" in self.ring.anel("status").stdout, "a failure does not count")
        self.assertGreaterEqual(self.ring.metrics()["anel_backup_age_seconds"], 3 * 3600)
        record.write_text(f"{int(record.read_text()) + 100 * 3600}\n")
        wait_until(lambda: self.ring.metrics()["anel_backup_age_seconds"] > 90 * 3600, "a time in the future is not fresh")

    def test_an_update_without_new_messages_copies_only_key_and_cursor_changes(self):
        self.anel("send", "one", "two")
        self.anel("rotate")
        wait_until(lambda: not (self.data / "output.000001.txt").exists(), "the file is compressed")
        self.ring.stop()
        verified = self.backup / ".anel/verified"

        def changes():
            return {path: path.stat().st_ctime_ns for path in self.backup.rglob("*") if path != verified}
        for words in (("key", "new", "alice", self.data, "--out", self.copy), ("read", self.data, "--reader", "billing", "--count", 1),
                      ("read", self.data, "--reader", "billing"), ("key", "remove", "alice", self.data, "--open")):
            self.update()
            self.anel(*words)
            listed = (self.backup / ".anel/backup").read_text()
            self.update()
            self.assertNotEqual((self.backup / ".anel/backup").read_text(), listed, words)
            before = changes()
            os.utime(verified, (0, 0))
            self.update()
            self.assertEqual(changes(), before, words)
            self.assertGreater(verified.stat().st_mtime, 0)  # a restored ring takes the age of its backup from this
        (self.data / ".anel/last-upload").write_text("1234\n")
        self.update()
        self.assertEqual((self.backup / ".anel/last-upload").read_text(), "1234\n")
        self.anel("verify", self.backup)

    def test_an_update_replaces_a_backed_up_file_with_its_archive(self):
        self.back_up_an_uncompressed_file()
        self.assertTrue((self.backup / "output.000001.txt").exists())
        self.anel("settings", self.data, "--compress", "zstd")
        wait_until(lambda: not (self.data / "output.000001.txt").exists(), "the file is compressed")
        self.update()
        self.assertEqual([path.name for path in self.backup.glob("output.0*")], ["output.000001.txt.zst"])
        self.anel("restore", self.backup, self.copy)
        self.assertEqual(self.messages(self.copy), ["one"])

    def test_an_update_succeeds_even_if_its_time_cannot_be_recorded(self):
        (self.data / ".anel/last-backup").mkdir()
        self.assertIn("will not show its age", self.update())

    def test_an_update_never_modifies_a_folder_that_is_not_a_backup(self):
        self.ring.stop()
        self.anel("backup", "--update", self.data, self.data, code=2)
        self.backup.mkdir()
        (self.backup / "output.txt").write_text("mine")
        self.assertIn("is not empty", self.update(code=2))
        self.assertEqual(os.listdir(self.backup), ["output.txt"])
        self.anel("backup", self.data, self.copy)
        self.assertIn("into itself", self.anel("backup", "--update", self.copy, self.copy, code=2))

    def test_anel_backup_refuses_a_target_folder_where_a_node_is_starting(self):
        self.backup.mkdir()
        node = os.open(self.backup, os.O_RDONLY)
        self.addCleanup(os.close, node)
        fcntl.flock(node, fcntl.LOCK_SH)
        self.assertIn("a node, a repair or a migration is running", self.anel("backup", self.data, self.backup, code=2))
        self.assertEqual(list(self.backup.iterdir()), [])

    def test_a_backup_tracks_key_changes_and_has_no_empty_folders(self):
        self.anel("send", "one")
        self.anel("key", "new", "alice", self.data, "--out", self.copy)
        self.update()
        (self.data / ".anel/clients/alice.key").unlink()
        self.update()
        self.assertFalse((self.backup / ".anel/clients/alice.key").exists())
        self.assertTrue((self.backup / ".anel/clients").is_dir())
        self.assertEqual([path for path in self.backup.rglob("*") if path.is_dir() and not os.listdir(path)], [])

    def test_a_backup_can_be_restored_without_its_unused_folders(self):
        self.anel("send", "one")
        self.anel("backup", self.data, self.backup)
        shutil.rmtree(self.backup / ".anel/checkpoint")
        self.assertIn(f"run anel restore --accept-loss {self.backup}", self.anel("verify", self.backup, code=1))
        self.anel("restore", "--accept-loss", self.backup, self.copy)
        self.assertEqual(self.messages(self.copy), ["one"])
        self.anel("repair", "--adopt", self.backup)
        self.assertEqual(self.messages(self.backup), ["one"])

    def test_a_damaged_key_or_setting_does_not_overwrite_its_backup(self):
        self.anel("key", "new", "alice", self.data, "--out", self.copy)
        self.anel("settings", self.data, "--retention-days", "30", "--yes")
        self.ring.stop()
        self.update()
        for name, shares in (("server.key_secret", (0, 0.5)), ("clients/alice.key", (0, 0.3)), ("settings", (0.5,))):
            file = self.data / ".anel" / name
            good = file.read_bytes()
            for share in shares:
                file.write_bytes(good[:int(len(good) * share)])
                self.assertIn(f"{name} is damaged", self.update(code=1))
                self.assertEqual((self.backup / ".anel" / name).read_bytes(), good)
            file.write_bytes(good)
        self.update()

    def test_the_first_update_verifies_the_whole_existing_backup(self):
        self.ring.stop()
        for node in self.ring.nodes:
            node.environment["ANEL_SEGMENT_BYTES"] = "65536"
        self.ring.start()
        for _ in range(12):
            self.anel("send", "x" * 30_000)
        self.ring.stop()
        self.anel("backup", self.data, self.backup)
        with open(self.backup / "output.txt", "r+b") as file:
            file.seek(2000)
            file.write(b"y")
        self.assertIn("replaced: output.txt", self.update())
        self.anel("verify", self.backup)

    def test_an_update_never_copies_adopted_text_a_second_time(self):
        self.ring.stop()
        self.anel("reset", self.data, "--yes")
        (self.data / "output.txt").write_text("old text\n")
        self.anel("repair", "--adopt", self.data)
        self.anel("settings", self.data, "--compress", "zstd")
        self.ring.start()
        self.anel("send", "one")
        self.update()
        with open(self.data / "output.txt", "r+b") as file:
            file.write(b"new")
        self.anel("rotate")
        self.anel("send", "two")
        wait_until(lambda: not (self.data / "output.000001.txt").exists(), "the file is compressed")
        self.update()
        self.assertTrue((self.backup / "output.000001.txt").read_text().startswith("old text"))

    def test_backup_permissions_are_never_wider_than_the_original_permissions(self):
        self.anel("send", "one")
        self.anel("rotate")
        self.update()
        self.anel("send", "two")
        self.ring.stop()
        subprocess.run(["chmod", "-R", "go=", self.data], check=True)
        self.anel("backup", self.data, self.copy)
        self.update()
        paths = [self.backup, *self.backup.rglob("*"), self.copy, *self.copy.rglob("*")]
        self.assertEqual([path for path in paths if path.stat().st_mode & 0o077], [])

    def test_the_restore_hint_mentions_nats_only_for_a_backup_of_a_replica(self):
        self.ring.stop()
        for is_replica in False, True:
            if is_replica:
                (self.data / ".anel/replica").touch()
            for said in (self.update(), self.update(), self.anel("backup", self.backup, self.copy),
                         self.anel("verify", self.copy)):
                self.assertEqual("ANEL_LEDGER" in said, is_replica, said)
            shutil.rmtree(self.copy)

    def test_an_update_reports_a_stopped_or_lagging_replica(self):
        self.anel("send", "one")
        self.ring.stop()
        shutil.copytree(self.data, self.copy)
        self.ring.start()
        self.anel("send", "two")
        self.ring.stop()
        for folder in self.data, self.copy:
            (folder / ".anel/replica").touch()
        self.assertIn("its node is not running", self.update())
        self.assertFalse((self.data / ".anel/last-backup").exists())
        self.assertIn("is behind its backup", self.anel("backup", "--update", self.copy, self.backup, code=1))


def files_of(folder):
    return {path.relative_to(folder): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


class Incomplete(WithRing):
    WORDS = [random.Random(seed).randbytes(40_000).hex() for seed in range(4)]

    def setUp(self):
        super().setUp()
        for word in self.WORDS[:-1]:
            self.update()
            self.anel("send", word)
            self.anel("rotate")
            wait_until(lambda: not list(self.data.glob("output.0*.txt")), "the file is compressed")
        self.stale = files_of(self.backup)
        self.anel("send", self.WORDS[-1])
        self.anel("read", self.data, "--reader", "billing", "--count", 2)
        self.ring.stop()
        self.anel("key", "new", "alice", self.data, "--out", self.data.with_name("key"))
        self.update()
        self.oldest = self.backup / "output.000001.txt.zst"

    def restore(self, *options, code=0):
        before = files_of(self.backup)
        said = self.anel("restore", self.backup, self.copy, *options, code=code)
        self.assertEqual(files_of(self.backup), before)
        return said

    def test_anel_restore_never_silently_accepts_a_damaged_backup(self):
        # A restore writes a new `ledger`, and the journal has the entries of the newest index.
        dispensable = {".anel/verified", ".anel/last-backup", ".anel/ledger", ".anel/index/4", ".anel/source", ".anel/copies",
                       ".last-check"}
        for name, good in files_of(self.backup).items():
            for bad in {None, good[:len(good) // 2], self.stale.get(name)} - {good}:
                with self.subTest(name=name, size=bad and len(bad)):
                    (self.backup / name).unlink() if bad is None else (self.backup / name).write_bytes(bad)
                    done = self.ring.anel("restore", self.backup, self.copy)
                    (self.backup / name).write_bytes(good)
                    if done.returncode == 0:
                        restored = self.messages(self.copy)
                        verified = self.ring.anel("verify", self.copy)
                        shutil.rmtree(self.copy)
                        self.assertEqual((restored, verified.returncode), (self.WORDS, 0))
                        # The stale manifest lacks only its last entry, which the journal has too.
                        if (str(name), bad) != (".anel/manifest.2", self.stale.get(name)):
                            self.assertIn(str(name), dispensable)
                    elif self.copy.exists():
                        self.assertEqual(os.listdir(self.copy), [".unfinished"])
        self.restore()
        self.assertEqual(self.messages(self.copy), self.WORDS)
        self.assertIn("add --yes", self.restore(code=2))

    def test_an_update_drops_a_missing_oldest_file_only_on_request(self):
        self.oldest.unlink()
        for said in (self.restore(code=1), self.anel("verify", self.backup, code=1),
                     self.anel("repair", "--adopt", self.backup, code=1),
                     self.anel("backup", self.backup, self.copy.with_name("other"), code=1)):
            self.assertIn("output.000001.txt (sequence 1) is missing", said)
        node = self.ring.nodes[0]
        node.environment["ANEL_DATA"] = str(self.copy)
        node.start()
        self.assertNotEqual(node.process.wait(TIMEOUT), 0)
        self.assertIn("accepted: output.000001.txt", self.restore("--accept-loss"))
        self.assertEqual(self.messages(self.copy), self.WORDS[1:])

    def test_a_size_limited_restore_keeps_the_files_that_readers_need(self):
        self.oldest.unlink()  # what is left out need not be intact
        limit = re.search(r"specify (--retention-bytes) (\w+),", self.restore("--retention-bytes", "64K", code=2))
        self.assertIn("with the messages before sequence 3", self.restore(*limit.groups()))
        self.anel("verify", self.copy)
        self.assertEqual(self.anel("read", self.copy, "--reader", "billing", "--raw").split(), self.WORDS[2:])

        shutil.rmtree(self.copy)
        self.restore("--retention-bytes", "64K", "--accept-loss")
        self.assertEqual(self.messages(self.copy), self.WORDS[3:])
        self.assertIn("sequence 3", self.anel("read", self.copy, "--reader", "billing", code=1))

    def test_an_update_repairs_damaged_backup_files_from_the_data_folder(self):
        for file in self.oldest, self.backup / "output.txt", self.backup / ".anel/index/2":
            good = file.read_bytes()
            for bad, options in (None, ()), (good[:-3], ()), (good[:30] + bytes([good[30] ^ 1]) + good[31:], ("--verify",)):
                with self.subTest(file=file.name, size=bad and len(bad)):
                    file.unlink() if bad is None else file.write_bytes(bad)
                    self.assertIn(f"replaced: {file.relative_to(self.backup)}", self.update(*options))
                    self.assertEqual(file.read_bytes(), good)

    def size_without_oldest(self):
        paths = *self.backup.glob("output*"), *self.backup.glob(".anel/index/[2-9]")
        return sum(-(-path.stat().st_size // 4096) * 4096 for path in paths)

    def test_every_update_reports_a_lost_file_until_it_is_pruned(self):
        self.anel("reader", "remove", "billing", self.data)
        self.anel("prune", self.data, "--retention-bytes", "100K")
        self.oldest.unlink()
        for _ in range(2):
            self.assertIn("(sequence 1) is missing", said := self.update(code=1))
        self.assertIn("keep this backup, and back up into a new folder", said)
        self.anel("backup", "--update", self.data, self.copy.with_name("new"))
        self.anel("prune", self.backup, "--retention-bytes", self.size_without_oldest())
        self.anel("verify", self.backup)
        self.update()
        self.restore()
        self.assertEqual(self.messages(self.copy), self.WORDS[1:])


class SideFiles(WithRing):
    def setUp(self):
        super().setUp()
        self.anel("send", "one", "two", "three", "four")
        self.anel("read", self.data, "--reader", "billing", "--count", 2)
        self.ring.stop()
        self.anel("settings", self.data, "--retention-days", "30", "--yes")
        for name in "alice", "bob":
            self.anel("key", "new", name, self.data, "--out", self.data.with_name(name))
        self.update()
        self.inner = self.backup / ".anel"

    def flip(self, name, byte, bit=1):
        content = bytearray((self.inner / name).read_bytes())
        content[byte] ^= bit
        (self.inner / name).write_bytes(content)

    def accept_loss(self, complaint):
        """@return the cursors and the clients of the restored ring"""
        self.assertIn(complaint, self.anel("verify", self.backup, code=1))
        self.assertIn("--accept-loss", self.anel("restore", self.backup, self.copy, code=1))
        report = json.loads(self.anel("restore", self.backup, self.copy, "--accept-loss", "--json"))
        readers = json.loads(self.anel("reader", "list", self.copy, "--json"))["readers"]
        return {reader["name"]: reader["sequence"] for reader in readers}, report["key_names"]

    def test_anel_backup_detects_a_corrupted_cursor_in_its_source(self):
        second = self.copy.with_name("second")
        self.anel("backup", "--update", self.backup, second)
        self.flip("readers/billing", 0)
        self.assertIn("readers/billing is damaged", self.anel("backup", "--update", self.backup, second, code=1))
        self.assertEqual(self.accept_loss("readers/billing is damaged"), ({"billing": 2}, ["alice", "bob"]))

    def test_anel_restore_recovers_a_named_reader_whose_file_was_renamed(self):
        (self.inner / "readers/billing").rename(self.inner / "readers/filling")
        self.assertEqual(self.accept_loss("readers/billing is missing")[0], {"billing": 2, "filling": 0})

    def test_anel_restore_keeps_the_keys_when_the_backup_file_list_is_damaged(self):
        self.flip("backup", 20)
        self.assertEqual(self.accept_loss(".anel/backup"), ({"billing": 0}, ["alice", "bob"]))
        self.assertTrue((self.copy / ".anel/settings").exists())

    def test_anel_restore_skips_altered_keys_revoked_keys_and_altered_settings(self):
        shutil.copy(self.inner / "clients/bob.key", self.inner / "clients/mallory.key")
        self.flip("clients/alice.key", -5)
        self.flip("settings", -3)
        self.assertEqual(self.accept_loss("mallory.key is not part"), ({"billing": 2}, ["bob"]))
        self.assertFalse((self.copy / ".anel/settings").exists())

    def test_a_restored_ring_requires_keys_even_if_all_keys_were_lost(self):
        shutil.rmtree(self.inner / "clients")
        for name in "server.key", "server.key_secret":
            (self.inner / name).unlink()
        self.accept_loss("clients is missing")
        self.ring.nodes[0].environment["ANEL_DATA"] = str(self.copy)
        self.ring.nodes[0].start()
        try_until(lambda seconds: "needs a key" in self.ring.anel("send", "--timeout", seconds, "five").stderr,
                  "the node asks for a key")
        self.assertNotIn("five", self.messages(self.copy))

    def test_no_command_changes_the_files_listed_in_a_backup(self):
        before = files_of(self.backup)
        for code, *words in ((2, "settings", self.backup, "--retention-days", "90"), (2, "key", "remove", "bob", self.backup),
                             (2, "key", "new", "carol", self.backup, "--out", "-"), (2, "prune", self.backup),
                             (2, "reader", "remove", "billing", self.backup), (1, "read", self.backup, "--reader", "billing")):
            self.assertIn("is a backup", self.anel(*words, code=code))
        self.assertEqual(files_of(self.backup), before)
        self.anel("restore", self.backup, self.copy, "--replica")
        self.anel("settings", self.copy, "--retention-days", "90")

    def test_a_half_restored_folder_is_not_backed_up(self):
        before = files_of(self.backup)
        shutil.copytree(self.backup, self.copy, ignore=shutil.ignore_patterns("clients", "backup"))
        (self.copy / ".unfinished").write_text("restore\n")
        self.assertIn("has not finished", self.anel("backup", "--update", self.copy, self.backup, code=2))
        self.assertIn("has not finished", self.anel("backup", self.copy, self.copy.with_name("other"), code=2))
        self.assertEqual(files_of(self.backup), before)

    def test_an_interrupted_backup_can_be_repeated_but_a_complete_one_is_never_replaced(self):
        shutil.copytree(self.backup, self.copy, ignore=shutil.ignore_patterns("backup"))
        (self.copy / ".unfinished").write_text("backup\n")
        self.anel("backup", self.data, self.copy)
        before = files_of(self.copy)
        (self.copy / ".unfinished").write_text("backup\n")
        self.assertIn("is not empty", self.anel("backup", self.data, self.copy, code=2))
        self.assertEqual(files_of(self.copy), before)

    def test_an_interrupted_backup_is_not_cleared_once_it_has_been_adopted(self):
        shutil.copytree(self.backup, self.copy, ignore=shutil.ignore_patterns("backup"))
        (self.copy / ".unfinished").write_text("backup\n")
        self.anel("repair", "--adopt", self.copy)
        self.assertIn("is not empty", self.anel("backup", self.data, self.copy, code=2))

    def test_a_refused_migration_leaves_its_other_targets_empty(self):
        self.assertIn("is not empty", self.anel("migrate", self.data, self.copy, self.backup, code=2))
        self.assertEqual(os.listdir(self.copy), [])

    def test_anel_migrate_deletes_no_output_that_it_has_not_copied(self):
        self.copy.mkdir()
        (self.copy / "output.000077.txt").write_text("mine")
        for marker in "restore\n", "":
            (self.copy / ".unfinished").write_text(marker)
            self.assertIn("is not empty", self.anel("migrate", self.data, self.copy, code=2))
            self.assertEqual((self.copy / "output.000077.txt").read_text(), "mine")

    def test_anel_restore_deletes_no_unrelated_files(self):
        mine = {pathlib.Path(name): b"mine" for name in (".notes.new/text", ".anel.bak", ".output.notes", ".gitkeep")}
        for name, text in mine.items():
            (self.copy / name).parent.mkdir(parents=True, exist_ok=True)
            (self.copy / name).write_bytes(text)
        self.assertIn("is not empty", self.anel("restore", self.backup, self.copy, code=2))
        (self.copy / ".unfinished").write_text("restore\n")  # as a failed restore leaves it
        (self.copy / "output.txt").write_text("mine")
        self.assertIn("it has output.txt", self.anel("restore", self.backup, self.copy, code=2))
        shutil.copytree(self.inner, self.copy / ".anel")  # as a killed one does
        self.anel("restore", self.backup, self.copy)
        self.assertLessEqual(mine.items(), files_of(self.copy).items())

        shutil.rmtree(self.copy)
        self.copy.mkdir()
        (self.copy / ".gitkeep").touch()
        self.anel("restore", self.backup, self.copy)
        self.assertTrue((self.copy / ".gitkeep").exists())


class Killed(WithRing):
    def check_each_kill(self):
        self.ring.stop()
        old, new = self.messages(self.backup), self.messages(self.data)
        found = set()
        for call in "fsync", "fdatasync":
            for number in range(1, 1000):
                target = pathlib.Path(self.ring.folder, "target")
                shutil.copytree(self.backup, target)
                done = subprocess.run(["strace", "-o", "/dev/null", f"--trace={call}", f"--inject={call}:signal=KILL:when={number}",
                                       ANEL, "backup", "--update", self.data, target], capture_output=True, check=False)
                self.assertIn(done.returncode, (0, -9), done.stderr)
                self.anel("restore", target, self.copy)
                found.add(tuple(self.messages(self.copy)))
                shutil.rmtree(self.copy)
                self.anel("repair", "--adopt", target)
                self.anel("verify", target)
                found.add(tuple(self.messages(target)))
                shutil.rmtree(target)
                if done.returncode == 0:
                    break
        self.assertEqual(found, {tuple(old), tuple(new)})

    def test_an_update_killed_while_appending_leaves_a_valid_backup(self):
        self.anel("send", "one")
        self.update()
        self.anel("send", "two")
        self.check_each_kill()

    def test_an_update_killed_after_rotations_leaves_a_valid_backup(self):
        self.anel("send", "one")
        self.update()
        for word in "two", "three":
            self.anel("send", word)
            self.anel("rotate")
        self.anel("send", "four")
        wait_until(lambda: not list(self.data.glob("output.0*.txt")), "the files are compressed")
        self.check_each_kill()

    def test_an_update_killed_while_copying_an_archive_leaves_a_valid_backup(self):
        self.back_up_an_uncompressed_file()
        self.anel("settings", self.data, "--compress", "zstd")
        self.anel("send", "two")
        wait_until(lambda: not list(self.data.glob("output.0*.txt")), "the file is compressed")
        self.check_each_kill()


if __name__ == "__main__":
    main()
