"""Retention and `anel prune` delete nothing that an incremental backup lacks, and the status shows a backup that fails."""

import json
import pathlib
import re
import shlex
import shutil

from tests.support.process import main, wait_until
from tests.support.reading import ReadingTest, SingleNodeRing, lines, numbered, run

FILLER = b"x" * 40_000


class Holds(ReadingTest):
    def setUp(self):
        self.ring = self.enterContext(SingleNodeRing(http=True))
        self.backup = pathlib.Path(self.ring.folder, "backup")
        self.written = []

    def update(self, target=None):
        code, _, said = run("backup", "--update", self.ring.data, target or self.backup)
        self.assertEqual(code, 0, said)
        return said

    def add_files(self, count):
        for message in numbered(len(self.written) + 1, len(self.written) + count):
            self.written.append(message + FILLER)
            self.ring.write(self.written[-1:])
            self.ring.rotate()

    def prune(self):
        return run("prune", self.ring.data, "--retention-bytes", "64KiB")

    def holds(self):
        return [reader["backup"] for reader in json.loads(self.run_ok("reader", "list", self.ring.data, "--json"))["readers"]]

    def follow(self, hint):
        self.run_ok(*shlex.split(re.search(r"anel (reader remove .*)", hint)[1]))

    def test_retention_waits_for_the_backup_and_the_status_says_so(self):
        self.update()
        self.run_ok("settings", self.ring.data, "--retention-bytes", "64KiB")
        self.add_files(4)
        wait_until(lambda: self.ring.metrics()["anel_backup_blocks_retention"] == 1, "the metric is set")
        self.assertRegex(self.ring.anel("status").stdout, f"the backup in {self.backup} does not have all of output.000001.txt")
        self.assertEqual(self.prune()[0], 1)
        self.assertNotIn("reader remove", self.update())
        wait_until(lambda: not self.ring.file(2).exists(), "retention goes on")
        wait_until(lambda: self.ring.metrics()["anel_backup_blocks_retention"] == 0, "the metric is cleared")
        self.assertEqual(self.run_ok("read", self.backup, "--raw"), lines(self.written))

    def test_each_target_has_its_own_hold_until_it_is_released(self):
        second = self.backup.with_name("second")
        hint = self.update(second)
        self.add_files(3)
        self.update()
        self.assertEqual(sorted(self.holds()), [str(self.backup), str(second)])
        self.assertIn(str(second), self.prune()[2])
        self.follow(hint)
        self.assertEqual((self.prune()[0], self.ring.file(1).exists()), (0, False))

    def test_a_one_time_copy_holds_nothing(self):
        self.run_ok("backup", self.ring.data, self.backup)
        self.add_files(3)
        self.assertEqual((self.holds(), self.prune()[0]), ([], 0))

    def test_disks_that_take_turns_at_one_path_keep_a_hold_each(self):
        self.update()
        away = self.backup.rename(self.backup.with_name("away"))
        self.add_files(3)
        self.assertIn("an earlier backup at this path still has a hold", self.update())
        self.assertEqual(self.prune()[0], 1)
        shutil.rmtree(self.backup)
        away.rename(self.backup)
        self.update()
        self.assertEqual(self.prune()[0], 0)

    def test_a_failed_update_is_shown_until_one_succeeds_or_the_hold_is_released(self):
        hint = self.update()
        away = self.backup.with_name("away")
        for cure in self.update, lambda: self.follow(hint):
            self.backup.rename(away)
            self.backup.write_text("not a folder")
            self.assertNotEqual(run("backup", "--update", self.ring.data, self.backup)[0], 0)
            wait_until(lambda: self.ring.metrics()["anel_backups_failed"] == 1, "the metric is set")
            status = self.ring.anel("status")
            self.assertRegex(status.stdout, f"warning: .*{self.backup}.* failed")
            self.assertNotEqual(status.returncode, 0)
            self.backup.unlink()
            away.rename(self.backup)
            cure()
            wait_until(lambda: self.ring.anel("status").returncode == 0, "the ring is healthy", 0.1)


if __name__ == "__main__":
    main()
