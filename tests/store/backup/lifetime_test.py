"""An incremental backup outlives restores and adoptions, audits the log every week, and expires only what is old."""

import os
import shutil

from tests.support.erasure import follow
from tests.support.process import main, wait_until
from tests.support.protected import ProtectedTest
from tests.support.reading import change


class GoingOn(ProtectedTest):
    def holds(self):
        return [path.name for path in self.data.glob(".anel/readers/backup-*")]

    def test_the_backup_keeps_the_files_that_a_restore_left_out(self):
        for number in range(3):
            self.write(f"{number} " + os.urandom(20_000).hex())
            self.ring.rotate()
        self.update()
        holds, everything = self.holds(), self.texts()
        self.assertIn("left out: 2 old files", self.restore(self.backup, "--retention-bytes", "64K"))
        self.assertEqual(self.holds(), holds)
        self.ring.start()
        self.write("later")
        self.assertNotIn("from now on", self.update("--verify"))
        self.assertEqual(self.texts(self.backup), [*everything, "later"])

    def test_the_backup_keeps_text_that_an_adoption_has_given_up(self):
        self.write("one")
        self.ring.rotate()
        self.write("two")
        self.update()
        holds = self.holds()
        self.ring.stop()
        change(self.ring.file(1), b"one", b"ONE")
        self.say("repair", "--adopt", self.data)
        self.assertEqual(self.holds(), holds)
        self.ring.start()
        self.write("three")
        self.update("--verify")
        self.assertEqual(self.texts(self.backup), ["one", "two", "three"])

    def test_a_backup_with_later_messages_is_set_aside_and_begins_anew(self):
        self.write("one")
        monday = self.daily()
        self.write("two")
        self.update()
        tuesday = self.daily("tuesday")
        self.assertIn(f"the backup with later messages is in {self.backup}/earlier.1", self.restore(monday))
        self.assertEqual(self.holds(), [])
        self.ring.start()
        self.write("other")
        self.update()
        self.assertEqual([self.texts(folder) for folder in (self.backup, self.backup / "earlier.1", tuesday)],
                         [["one", "other"], ["one", "two"], ["one", "two"]])

    def test_a_backup_that_was_away_during_the_restore_loses_nothing(self):
        self.write("one")
        monday = self.daily()
        self.write("two")
        self.update()
        (self.top / "far").mkdir()
        away = self.backup.rename(self.top / "far/disk")
        self.restore(monday)
        away.rename(self.backup)
        self.ring.start()
        self.write("other", "more")
        self.assertIn("without the messages after sequence 1", self.update(code=2))
        self.assertEqual(self.texts(self.backup), ["one", "two"])

    def test_a_download_of_the_backup_gets_no_hold(self):
        self.write("one")
        self.update()
        holds = self.holds()
        self.restore(shutil.copytree(self.backup, self.top / "download"))
        self.assertEqual(self.holds(), holds)

    def test_only_the_named_command_lets_a_backup_follow_its_log_to_another_path(self):
        self.write("one")
        self.update()
        moved = self.top / "other disk"
        self.say("restore", self.backup, moved)
        refusal = self.say("backup", "--update", moved, self.backup, code=2)
        self.write("two")
        self.assertEqual(self.texts(self.backup), ["one"])
        follow(refusal.partition("run: ")[2])
        self.say("backup", "--update", moved, self.backup)
        self.update(code=2)

    def test_a_mistyped_target_does_not_fail_the_status(self):
        self.write("one")
        self.update()
        self.say("backup", "--update", self.data, self.top / "no/such/folder", code=2)
        self.assertEqual(list(self.data.glob(".anel/backup-failures/*")), [])
        shutil.rmtree(self.backup)
        self.backup.touch()
        self.update(code=2)
        wait_until(lambda: self.ring.status(0)["warnings"], "a target that has worked fails the status")


class Auditing(ProtectedTest):
    def test_the_heads_are_copied_and_audited_once_a_week(self):
        self.write("one")
        self.ring.rotate()
        self.write("two")
        self.sign()
        self.write("unsigned")
        self.assertIn("audited:", self.update(env=os.environ | self.days_ago(7)))
        self.assertIn("audited:", self.update())
        self.assertNotIn("audited:", self.update())
        self.assertFalse((self.backup / "heads/signer.state").exists())
        self.assertIn("as signed: sequences 1 to 2\n", self.say("verify", self.backup))
        self.sign()
        self.update()
        self.assertIn("as signed: sequences 1 to 3\n", self.say("verify", self.backup))
        wait_until(lambda: "protected: backup, signer, weekly audit\nnot protected: no client keys, no off-site copy"
                   in self.ring.anel("status").stdout, "the status shows the audit")

    def test_a_failed_audit_stays_until_a_clean_one(self):
        self.write("pay 100")
        self.ring.rotate()
        self.write("two")
        self.sign()
        self.update()
        change(self.ring.file(1), b"pay 100", b"pay 900")
        self.assertIn("the audit has failed", self.update("--verify", code=1))
        shutil.rmtree(self.data / ".anel/backup-failures")
        self.write("three")
        self.sign()
        self.assertIn("the audit has failed", self.update(code=1))
        self.assertEqual(self.texts(self.backup), ["pay 100", "two", "three"])
        wait_until(lambda: any("audit has failed" in line for line in self.ring.status(0)["warnings"]), "the status shows it")
        change(self.ring.file(1), b"pay 900", b"pay 100")
        self.assertIn("audited:", self.update())
        wait_until(self.ring.is_healthy, "the ring is healthy")
        wait_until(lambda: not self.ring.status(0)["warnings"], "the warning has ended")


class Expiring(ProtectedTest):
    def write_on(self, *days_ago):
        for days in days_ago:
            self.ring.stop()
            self.ring.nodes[0].environment.update(self.days_ago(days))
            self.ring.start()
            self.write(f"{days} days old")
            self.say("rotate", self.data, env=os.environ | self.days_ago(days))
        self.write("last")

    def test_only_the_limit_of_the_update_applies(self):
        self.write_on(5, 4, 3, 2, 1, 0)
        self.update()
        self.say("settings", self.data, "--retention-days", 1, "--yes")
        self.update()
        self.assertEqual(len(self.texts(self.backup)), 7)
        self.assertIn("expired: 3 files", self.update("--retention-days", "3d"))
        self.assertEqual(self.texts(self.backup), ["2 days old", "1 days old", "0 days old", "last"])
        self.update("--verify")

    def test_backdated_files_expire_nothing_that_is_fresh(self):
        self.write("a fresh payment")
        self.write_on(20, 19, 18, 17, 16, 0)
        self.update("--retention-days", 3)
        self.say("prune", self.backup, "--retention-days", 3)
        self.assertEqual(self.texts(self.backup)[0], "a fresh payment")


if __name__ == "__main__":
    main()
