"""After a restore or a repair, the ledger has the idempotency keys of exactly the messages that were not lost."""

import json
import pathlib
import shutil
import unittest

from tests.support.process import BINARIES, Ring, main, wait_until
from tests.support.ring import request_text

NAMES = [b"monday", b"tuesday", b"wednesday", b"thursday", b"friday"]


def overwrite(path, old, new):
    text = path.read_bytes()
    assert old in text, f"{path} lacks {old}"
    with open(path, "r+b") as file:
        file.write(text.replace(old, new))


class SurvivingKeys(unittest.TestCase):
    """The first three messages each have a rotated file. The others are in output.txt and the journal."""

    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, 1))
        self.data, self.backup = pathlib.Path(self.ring.data), pathlib.Path(self.ring.folder, "backup")
        for name in NAMES[:3]:
            self.store(name)
            self.anel("rotate")
        wait_until(lambda: len(list(self.data.glob(".anel/journal/[0-9]*"))) == 1, "the journal is trimmed")
        for name in NAMES[3:]:
            self.store(name)
        self.ring.stop()
        self.anel("backup", "--update", self.data, self.backup)

    def anel(self, *words):
        done = self.ring.anel(*words)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def store(self, name):
        text = name.ljust(70_000, b".") if name == b"monday" else name  # large enough to be pruned
        return int(request_text(self.ring, 0, b"key=" + name, text).removeprefix("OK "))

    def restore(self):
        shutil.rmtree(self.data)
        self.anel("restore", "--accept-loss", self.backup, self.data)

    def salvage(self, *options):
        return self.anel("repair", "--adopt", "--accept-loss", self.data, *options)

    def check_stored_again(self, *expected):
        self.ring.start()
        self.assertEqual([name for sequence, name in enumerate(NAMES, 1) if self.store(name) != sequence], list(expected))

    def test_a_backup_has_lost_its_oldest_file(self):
        (self.backup / "output.000001.txt").unlink()
        self.restore()
        self.check_stored_again(b"monday")

    def test_a_backup_has_lost_its_oldest_files_and_its_manifest(self):
        for name in "output.000001.txt", "output.000002.txt", ".anel/index/1", ".anel/manifest.2":
            (self.backup / name).unlink()
        self.restore()
        self.check_stored_again(b"monday", b"tuesday")

    def test_a_backup_has_lost_its_oldest_file_and_its_list(self):
        (self.backup / "output.000001.txt").unlink()
        overwrite(self.backup / ".anel/backup", b"text", b"XXXX")
        self.restore()
        self.check_stored_again(b"monday")

    def test_a_file_that_was_deleted_before_the_backup_is_not_lost(self):
        (self.data / "output.000001.txt").unlink()
        self.anel("prune", self.data)
        shutil.rmtree(self.backup)
        self.anel("backup", "--update", self.data, self.backup)
        (self.backup / "output.000002.txt").unlink()
        self.restore()
        self.check_stored_again(b"tuesday")

    def test_a_file_that_was_pruned_from_the_backup_is_not_lost(self):
        self.anel("prune", self.backup, "--retention-bytes", "64K")
        self.assertFalse((self.backup / "output.000001.txt").exists())
        (self.backup / "output.000002.txt").unlink()
        self.restore()
        self.check_stored_again(b"tuesday")

    def test_a_copy_is_adopted_without_a_file_in_the_middle(self):
        shutil.copytree(shutil.move(self.data, self.data.with_name("old")), self.data)
        (self.data / "output.000002.txt").unlink()
        self.anel("repair", "--adopt", self.data)
        self.check_stored_again(b"tuesday")

    def test_a_salvage_heals_one_message_and_loses_another(self):
        (self.data / ".anel/ledger").unlink()
        overwrite(self.data / "output.000001.txt", b"monday", b"XXXXXX")
        for folder in self.data, self.backup:
            overwrite(folder / "output.000002.txt", b"tuesday", b"XXXXXXX")
        self.salvage("--from", self.backup)
        self.check_stored_again(b"tuesday")

    def test_a_salvage_keeps_the_key_of_a_record_with_damaged_text(self):
        (self.data / ".anel/ledger").unlink()
        overwrite(next(self.data.glob(".anel/journal/[0-9]*")), b"thursday", b"XXXXXXXX")
        self.salvage()
        self.check_stored_again()

    def test_the_backup_makes_up_for_a_lost_checkpoint_and_journal(self):
        for file in [*self.data.glob(".anel/checkpoint/[0-9]*"), *self.data.glob(".anel/journal/[0-9]*")]:
            file.write_bytes(bytes(file.stat().st_size))
        self.assertEqual(json.loads(self.salvage("--from", self.backup, "--json"))["not_healed"], [])
        self.check_stored_again()

    def test_a_salvage_that_succeeds_reports_no_failure(self):
        with open(next(self.data.glob(".anel/journal/[0-9]*")), "r+b") as segment:
            segment.seek(4096)
            segment.write(bytes(512))
        self.assertNotRegex(self.salvage("--from", self.backup), "cannot heal|anel repair")
        self.check_stored_again()


if __name__ == "__main__":
    main()
