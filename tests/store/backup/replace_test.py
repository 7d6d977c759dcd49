"""`anel restore` onto a data folder deletes nothing, and brings back messages, not decisions."""

import itertools
import json
import os
import shutil

from tests.support.erasure import files_with
from tests.support.process import main
from tests.support.protected import ProtectedTest, killed_at
from tests.support.reading import SingleNodeRing, change


class WithDecisions(ProtectedTest):
    def keys(self, folder=None):
        return [key["name"] for key in json.loads(self.run_ok("key", "list", folder or self.data, "--json"))["keys"]]

    def key(self, action, name, *options):
        return self.say("key", action, name, self.data, *options)

    def limits(self):
        settings = json.loads(self.run_ok("settings", self.data, "--json"))
        return settings["retention_bytes"], settings["retention_days"]

    def readers(self):
        readers = json.loads(self.run_ok("reader", "list", self.data, "--json"))["readers"]
        return {reader["name"]: reader["sequence"] for reader in readers if not reader["name"].startswith(("backup-", "signer"))}

    def decide_after_a_backup(self):
        """Returns a backup that is out of the erasure's reach."""
        self.write("old hunter2", "one")
        self.ring.rotate()
        self.write("new hunter2", "two")
        self.say("settings", self.data, "--retention-bytes", "1M", "--retention-days", 3)
        self.say("read", self.data, "--reader", "gone", "--count", 1)
        self.key("new", "admin")
        self.key("new", "leaked")
        away = self.daily("listed").rename(self.top / "monday")
        self.say("backup", "--forget-gone", self.data)
        self.say("send", "--nodes", self.ring.addresses(), "--key", "admin.key_secret", "lost")
        self.erase("--grep", "hunter2")
        self.key("remove", "leaked")
        self.key("new", "newer")
        self.say("settings", self.data, "--retention-bytes", 0, "--retention-days", 30)
        self.say("reader", "remove", "gone", self.data)
        self.say("read", self.data, "--reader", "fast")
        return away

    def assert_decisions_hold(self):
        self.assertEqual((self.texts(), self.keys(), self.limits(), self.readers()),
                         (["one", "two"], ["admin", "newer"], (0, 30), {"fast": 4}))
        self.assertEqual(files_with(b"hunter2", self.data), [])
        self.say("verify", self.data)


class Replacing(WithDecisions):
    def test_the_earlier_log_is_set_aside_and_can_be_restored_in_turn(self):
        self.write("one")
        self.update()
        self.write("two")
        self.assertIn(str(self.ring.nodes[0].process.pid), self.say("restore", self.backup, self.data, "--yes", code=2))
        self.ring.stop()
        (self.data / "notes").write_text("mine")
        self.assertIn("add --yes", self.say("restore", self.backup, self.data, code=2))
        self.assertIn("is a backup", self.say("restore", self.backup, self.backup, "--yes", code=2))
        self.assertIn(f"{self.data}/earlier.1, with 1 message that the restored one lacks (sequence 2)", self.restore())
        self.assertEqual((self.texts(), self.texts(self.data / "earlier.1")), (["one"], ["one", "two"]))
        self.ring.start()
        self.write("other")
        self.assertIn(f"set aside by a restore: {self.data}/earlier.1", self.say("status", self.data))
        self.restore(self.data / "earlier.1")
        self.assertEqual((self.texts(), self.texts(self.data / "earlier.2")), (["one", "two"], ["one", "other"]))
        self.assertEqual((self.data / "notes").read_text(), "mine")
        self.assertIn("earlier.2", self.say("reset", "--yes", self.data))
        self.assertIn("it has notes", self.say("restore", self.backup, self.data, "--yes", code=2))
        (self.data / "notes").unlink()
        self.say("restore", self.backup, self.data)

    def test_a_damaged_backup_leaves_the_folder_as_it_was(self):
        self.write("one")
        self.update()
        change(self.backup / "output.txt", b"one", b"ONE")
        self.ring.stop()
        before = sorted(self.data.iterdir())
        self.restore(code=1)
        self.assertEqual(sorted(self.data.iterdir()), before)
        self.ring.start()

    def test_every_decision_carries_over_and_is_printed(self):
        monday = self.decide_after_a_backup()
        printed = self.restore(monday)
        for line in ("the erasure of 2 messages (sequences 1, 3)", "the revocation of leaked", "the newer key of newer",
                     "no size limit and the age limit of 30 days", "the changes to the named readers fast, gone"):
            self.assertIn(f"kept: {line}\n", printed)
        self.assertNotIn("may work again", printed)
        self.assert_decisions_hold()
        self.assertEqual(len(self.texts(monday)), 4)
        self.ring.start()
        self.say("send", "--nodes", self.ring.addresses(), "--key", "newer.key_secret", "three")
        self.assertEqual(self.texts(), ["one", "two", "three"])

    def test_as_backed_up_brings_everything_back(self):
        self.assertIn("not kept:", self.restore(self.decide_after_a_backup(), "--as-backed-up"))
        self.assertEqual((len(self.texts()), self.keys(), self.limits(), self.readers()),
                         (4, ["admin", "leaked"], (1 << 20, 3), {"gone": 1}))

    def test_without_the_old_folder_the_newest_backup_decides(self):
        monday = self.decide_after_a_backup()
        self.update()
        self.ring.stop()
        shutil.rmtree(self.data)
        self.assertIn(f"revoked after the backup in {self.backup} may work again", self.say("restore", monday, self.data))
        self.assert_decisions_hold()
        self.update()

    def test_a_broken_ledger_still_decides_but_its_damaged_files_do_not(self):
        monday = self.decide_after_a_backup()
        self.ring.stop()
        for name in "ledger", "settings", "clients/admin.key", "server.key_secret":
            (self.data / ".anel" / name).write_bytes(b"damage")
        self.assertRegex(self.restore(monday), "(?s)ignored: .*server.key_secret.*admin.key.*settings is damaged")
        self.assertEqual((self.texts(), self.keys(), self.limits()), (["one", "two"], ["admin", "newer"], (1 << 20, 3)))
        self.ring.start()
        self.say("send", "--nodes", self.ring.addresses(), "--key", "admin.key_secret", "three")

    def test_the_record_of_an_erasure_counts_without_the_list(self):
        monday = self.decide_after_a_backup()
        (self.data / ".anel/erased").unlink()
        self.restore(monday)
        self.assert_decisions_hold()

    def test_decisions_outlast_the_restore_of_a_wrong_backup(self):
        monday = self.decide_after_a_backup()
        with SingleNodeRing("jsonl") as other:
            self.say("backup", other.data, self.top / "wrong")
        self.assertRegex(self.restore(self.top / "wrong"), "(?s)stays closed.*another log")
        self.assertIn("all clients are rejected", self.say("key", "list", self.data))
        self.restore(monday)
        self.assert_decisions_hold()

    def test_it_names_old_messages_that_only_the_earlier_log_has_and_limits_that_may_have_returned(self):
        for _ in range(3):
            self.write(os.urandom(20_000).hex())
            self.ring.rotate()
        self.say("settings", self.data, "--retention-bytes", "1M")
        monday = self.daily()
        self.assertIn("with 2 messages that the restored one lacks (sequences 1 to 2)",
                      self.restore(monday, "--retention-bytes", "64K"))
        shutil.rmtree(self.data)
        self.assertIn("the log has the size limit of 1MiB and no age limit. If you lifted", self.restore(monday))

    def test_a_closed_ring_stays_closed_and_no_limit_gets_stricter(self):
        self.write("one")
        is_open = self.daily()
        self.key("new", "admin")
        is_closed = self.daily("tuesday")
        self.say("settings", self.data, "--retention-days", 1)
        self.restore(is_open)
        self.assertEqual((self.keys(), self.limits()), (["admin"], (0, 0)))
        shutil.rmtree(self.data / ".anel/clients")
        self.assertRegex(self.restore(is_closed), "clients is damaged or missing.*\n.*may work again")
        self.assertEqual(self.keys(), ["admin"])
        self.key("remove", "admin", "--open")
        self.assertIn("stays closed", self.restore(is_closed))
        self.assertIn("all clients are rejected", self.say("key", "list", self.data))

    def test_another_log_only_keeps_the_ring_closed_and_an_erasure_reaches_it(self):
        self.write("one")
        self.update()
        self.ring.stop()
        shutil.rmtree(self.data)
        self.data.mkdir()
        self.ring.start()
        self.write("hunter2")
        self.key("new", "stranger")
        self.assertRegex(self.restore(), "(?s)stays closed.*may work again")
        self.assertEqual((self.texts(), self.keys()), (["one"], []))
        self.assertIn("all clients are rejected", self.say("key", "list", self.data))
        shutil.rmtree(self.data / ".anel/clients")
        self.ring.start()
        self.erase("--grep", "hunter2")
        self.assertEqual(files_with(b"hunter2", self.data), [])

    def test_a_backup_of_another_log_beside_it_decides_nothing(self):
        self.key("new", "admin")
        self.update()
        with SingleNodeRing("jsonl") as other:
            self.say("key", "new", "stranger", other.data)
            self.say("backup", other.data, self.top / "newer")
        (self.top / "newer/.anel/source").write_text(f"{self.data}\n")
        self.ring.stop()
        shutil.rmtree(self.data)
        self.restore()
        self.assertEqual(self.keys(), ["admin"])

    def test_an_erasure_of_lost_messages_is_to_be_repeated_and_reaches_what_was_set_aside(self):
        self.write("one")
        monday = self.daily()
        self.write("erased early", "hunter2 " + "x" * 5000)
        self.erase("--grep", "early")
        self.write("hunter2 in the journal", "innocent")
        self.update()
        self.assertIn("an erasure (request 55) named messages that are lost now; repeat it", self.restore(monday))
        self.ring.start()
        self.write("reuses sequence 2")
        self.assertRegex(self.erase("--grep", "hunter2"), "erased 0 messages here, 2 in .*earlier.1 and 2 in .*earlier.1")
        self.assertEqual(files_with(b"hunter2", self.data, self.backup), [])
        self.assertIn("reuses sequence 2", self.texts())
        for folder in self.data / "earlier.1", self.backup / "earlier.1":
            self.assertIn("innocent", self.texts(folder))
            self.say("verify", folder)


class Killed(WithDecisions):
    def test_a_restore_can_be_killed_at_every_step_and_run_again(self):
        monday = self.decide_after_a_backup()
        self.sign()
        self.update()
        self.ring.stop()
        whole = self.texts()
        folders = [self.data, self.backup, self.signer]
        for folder in folders:
            shutil.copytree(folder, self.top / "saved" / folder.name)
        for call in "fsync", "renameat", "unlinkat":
            for number in itertools.count(1):
                for folder in folders:
                    shutil.rmtree(folder)
                    shutil.copytree(self.top / "saved" / folder.name, folder)
                if not killed_at(call, number, "restore", monday, self.data, "--yes"):
                    self.assertGreater(number, 5)
                    break
                with self.subTest(call=call, number=number):
                    if not (self.data / ".unfinished").exists():
                        self.assertIn(self.texts(), (whole, ["one", "two"]))
                    self.restore(monday)
                    self.assertEqual((self.texts(self.data / "earlier.1"), self.texts(self.backup / "earlier.1")), (whole, whole))
                    self.sign()
                    self.assert_decisions_hold()
                    self.assertIn("audited:", self.update())


if __name__ == "__main__":
    main()
