"""`anel erase` reaches every backup by itself, changes no other, and leaves each one whole and provable."""

import re
import shutil

from tests.store.erase import erase_test
from tests.store.erase.erase_test import EVENTS, KEPT, RECORD, SECRET
from tests.support.erasure import delete_named, files_with, follow
from tests.support.process import main, wait_until
from tests.support.reading import SingleNodeRing, lines, remove_on_purpose, run

LATE = b'{"customer":"c0","note":"%s late"}' % SECRET


class WithBackups(erase_test.WithSecrets):
    def update(self, *options):
        self.run_ok("backup", "--update", *options, self.data, self.backup)

    def daily(self, name="monday"):
        self.run_ok("backup", self.data, self.workdir / name)
        return self.workdir / name

    def restore(self, backup):
        """Replaces the data folder, as after the loss of its disk."""
        self.ring.stop()
        shutil.rmtree(self.data)
        self.run_ok("restore", backup, self.data)
        self.ring.start()

    def forget(self, errors):
        return follow(re.search("run: (anel .*)", errors)[1])


class Reaching(WithBackups):
    def test_all_backups_are_erased_and_a_daily_copy_keeps_its_end(self):
        self.update()
        monday = self.daily()
        self.ring.write([LATE])
        remove_on_purpose(self.data / "output.000001.txt.zst")
        self.assertRegex(self.erase("--where", "customer=c0")[1].decode(),
                         f"would erase 4 messages in {self.backup}\nwould erase 4 messages in {monday}\n")
        self.assertIn(f"erased 4 messages here, 4 in {self.backup} and 4 in {monday}; recorded as sequence 14\n", self.erase_ok())
        self.assertEqual(files_with(SECRET, self.backup, monday), [])
        self.assertEqual(self.run_ok("read", monday, "--raw"), lines(KEPT))
        self.run_ok("verify", monday)
        self.update("--verify")
        self.run_ok("backup", "--update", "--verify", self.data, monday)
        self.assertEqual(self.run_ok("read", monday, "--raw"), self.run_ok("read", self.backup, "--raw"))

    def test_a_ring_from_an_erased_copy_knows_its_senders(self):
        monday = self.daily()
        self.erase_ok()
        self.restore(monday)
        self.ring.write([b"next"])
        self.assertIn(b'"client_sequence":13,', self.run_ok("read", self.data, "-n", 1))
        self.assertEqual(self.run_ok("read", self.data, "--raw"), lines([*KEPT, b"next"]))

    def test_a_routine_update_never_erases_and_a_backup_that_was_away_is_erased_later(self):
        self.update()
        away = self.backup.rename(self.workdir / "away")
        code, _, errors = self.erase()
        self.assertEqual(code, 1)
        self.assertIn(f"the backup in {self.backup} may still have the text", errors)
        away.rename(self.backup)
        wait_until(lambda: not self.ring.file(3).exists(), "the file that was output.txt is an archive")
        for options in [], ["--verify"]:
            self.update(*options)
            self.assertEqual(self.run_ok("read", self.backup, "--raw"), lines([*EVENTS, RECORD]))
        restored = self.workdir / "restored"
        self.assertRegex(self.run_ok("restore", self.backup, restored, "--as-backed-up").decode(),
                         "back now: sequences 3, 6, 9, 12\nnot kept: erasures")
        self.run_ok("verify", restored)
        self.assertEqual(self.erase("--sequence", 1, "--yes")[::2], (0, ""))
        self.assertEqual(self.run_ok("read", self.backup, "--grep", SECRET.decode(), "-c"), b"4\n")
        self.assertIn(f"erased 0 messages here and 4 in {self.backup}\n", self.erase_ok())
        self.assertEqual(files_with(SECRET, self.backup), [])

    def test_a_moved_backup_has_to_be_named_only_once(self):
        moved = self.daily().rename(self.backup)
        self.forget(self.erase("--sequence", 1, "--yes", "--also", moved)[2])
        self.assertIn(f"4 in {moved}", self.erase_ok())

    def test_a_record_that_only_the_backup_has_is_never_erased(self):
        self.erase_ok()
        self.update()
        wait_until(lambda: not self.ring.file(3).exists(), "the file with the record is an archive")
        for number in 1, 2, 3:
            remove_on_purpose(f"{self.ring.file(number)}.zst")
        for _ in range(2):
            self.assertEqual(self.erase("--sequence", "11..13", "--yes")[::2], (0, ""))
        self.assertEqual(self.run_ok("read", self.backup, "--sequence", "11..13", "--raw"), lines([RECORD]))

    def test_one_command_forgets_all_that_are_gone_and_only_those(self):
        self.update()
        kept, *gone = map(self.daily, ("monday", "tuesday", "a b\n"))
        for path in self.backup, *gone:
            shutil.rmtree(path)
        gone[0].mkdir()
        code, _, errors = self.erase()
        self.assertEqual((code, errors.count("\n")), (1, 3))
        self.assertEqual(files_with(SECRET, self.data, kept), [])
        self.assertEqual(self.forget(errors).count(b"forgot"), 3)
        self.assertEqual(self.run_ok("reader", "list", self.data).count(b"\n"), 1)
        self.assertIn(str(kept), self.erase("--where", "customer=c1")[1].decode())
        self.erase_ok()

    def test_disks_that_take_turns_are_named_until_each_is_done(self):
        self.update()
        first = self.backup.rename(self.workdir / "first")
        self.update()
        self.assertRegex(self.erase()[2], "another backup has been in")
        second = self.backup.rename(self.workdir / "second")
        first.rename(self.backup)
        self.forget(self.erase()[2])
        self.erase_ok()
        self.assertEqual(files_with(SECRET, self.backup, second), [])

    def test_after_a_restore_only_filters_select_beyond_the_shared_history(self):
        monday = self.daily()
        self.ring.write([b"only on tuesday", LATE])
        tuesday = self.daily("tuesday")
        self.update()
        self.restore(monday)
        self.ring.write([b"new 13", b"new 14"])
        self.assertEqual(self.erase("--sequence", "12..14", "--yes")[::2], (0, ""))
        self.assertEqual(self.run_ok("read", tuesday, "--sequence", "12..", "--raw"), lines([b"only on tuesday", LATE]))
        self.erase_ok()
        self.assertEqual(files_with(SECRET, self.workdir), [])
        self.assertEqual(self.run_ok("read", tuesday, "--raw"), lines([*KEPT, b"only on tuesday"]))
        records = self.run_ok("read", self.data, "--grep", "anel_erased", "--raw")
        self.assertRegex(records, rb'\{"anel_erased_in_copy":\[.*\[14,14\]\],"ledger":"\w{16}","reason":"request 55"\}\n$')
        self.run_ok("verify", tuesday)

    def test_a_restored_log_learns_of_later_copies_from_the_old_folder(self):
        monday = self.daily()
        (self.workdir / "far").mkdir()
        tuesday = self.daily("far/tuesday")
        self.ring.stop()
        self.data.rename(self.data.with_name("old"))
        self.run_ok("restore", monday, self.data)
        self.ring.start()
        away = tuesday.parent.rename(self.workdir / "away")
        self.assertIn(f"the backup in {tuesday} may still have the text", self.erase()[2])
        away.rename(tuesday.parent)
        self.assertIn(f"4 in {tuesday}", self.erase_ok())

    def test_a_backup_that_ends_inside_a_long_line_loses_its_beginning(self):
        self.ring.write([b'[anel piece start>9be0c4d17a3f5e68] {"customer":"c0","note":"' + SECRET])
        monday = self.daily()
        self.ring.write([b'[anel piece 9be0c4d17a3f5e68>end] "}'])
        self.assertIn(f"6 messages here and 5 in {monday}", self.erase_ok())
        self.assertEqual(files_with(SECRET, monday), [])

    def test_other_messages_with_the_value_are_counted_where_they_are(self):
        self.ring.write([b"c0 has called"])
        self.ring.rotate()
        monday = self.daily()
        wait_until(lambda: not self.ring.file(3).exists(), "the file is an archive")
        for number in 1, 2, 3:
            remove_on_purpose(f"{self.ring.file(number)}.zst")
        self.assertIn(f"1 other message that contains c0; see anel read {monday} ", self.erase_ok())

    def test_a_folder_that_was_rolled_back_shares_only_the_rounds_with_the_same_hash(self):
        self.ring.stop()
        files = {path: path.read_bytes() for path in self.data.rglob("*") if path.is_file()}
        self.ring.start()
        self.ring.write([b"of the lost history"])
        monday = self.daily()
        self.ring.stop()
        for path in list(self.data.rglob("*")):
            if path.is_file() and path not in files:
                path.unlink()
        for path, content in files.items():
            path.write_bytes(content)
        self.ring.start()
        self.ring.write([b"of the new history"])
        self.assertEqual(self.erase("--sequence", "12..13", "--yes", "--also", monday)[::2], (0, ""))
        self.assertEqual(self.run_ok("read", monday, "--sequence", "12..", "--raw"), b"of the lost history\n")

    def test_a_copy_that_names_another_source_is_only_named(self):
        monday = self.daily()
        moved = self.enterContext(SingleNodeRing("jsonl"))
        moved.stop()
        shutil.rmtree(moved.data)
        self.run_ok("restore", monday, moved.data)
        moved.start()
        erase = ["erase", moved.data, "--where", "customer=c0", "--reason", "why", "--yes"]
        code, _, errors = run(*erase)
        self.assertEqual((code, self.run_ok("read", monday, "--raw")), (1, lines(EVENTS)))
        delete_named(errors)
        self.run_ok(*erase, *re.search("names another source.* add (--also .*)", errors)[1].split())
        self.assertEqual(files_with(SECRET, monday, moved.data), [])

    def test_the_list_cannot_point_an_erasure_at_another_log(self):
        other = self.enterContext(SingleNodeRing("jsonl"))
        other.write(EVENTS)
        self.run_ok("backup", other.data, self.backup)
        listed = f"anel copies 1\nbackup {self.backup}\nbackup {other.data}\nbackup relative\n"
        (self.data / ".anel/copies").write_text(listed, "utf-8")
        code, _, errors = self.erase()
        self.assertEqual((code, errors.count("\n")), (1, 2))
        self.assertRegex(self.erase("--sequence", 1, "--yes", "--also", self.backup)[2], "backup of another log")
        for folder in self.backup, other.data:
            self.assertEqual(self.run_ok("read", folder, "--raw"), lines(EVENTS))
        self.forget(errors)
        self.erase_ok()


class Audits(WithBackups):
    def setUp(self):
        super().setUp()
        self.sign(self.data, "--unnamed")
        self.monday = self.daily()
        self.held = shutil.copytree(self.heads, self.workdir / "held")

    def erase_signed(self):
        with_heads = "--heads", self.heads, "--timeout", 60
        signer = self.start(*self.signing(self.data), "--unnamed")
        # The command waits only briefly for the signer.
        wait_until(lambda: "not yet signed" not in self.erase_ok(*with_heads), "the record is proved")
        signer.terminate()
        signer.wait()

    def test_an_erased_copy_and_a_ring_from_it_pass_and_a_forgery_fails(self):
        self.erase_signed()
        self.assert_passes(self.monday, self.held, vouched=[(1, 12)])
        self.restore(self.monday)
        self.assert_passes(self.data, self.held, vouched=[(1, 12)])
        self.heads = self.workdir / "new"
        self.sign(self.data, "--unnamed")
        self.assert_caught(self.data, "not yet signed in this tree")
        self.erase_ok()
        self.sign(self.data, "--unnamed")
        self.assert_passes(self.data, vouched=[(1, 13)])
        self.assertEqual(self.erase("--sequence", 1, "--yes")[0], 0)  # in the copy too, and nobody signs that
        records = self.monday / ".anel/erasure-records"
        proved = next(line for line in records.read_text("utf-8").splitlines() if "[[3,3]" in line and line.split(" ")[2])
        records.write_text(f"anel erasure-records 1\n{proved.replace('[[3,3]', '[[1,1],[3,3]')}\n", "utf-8")
        self.assert_caught(self.monday, r"erased without a signed record: sequence 1\b", self.held)

    def test_without_a_signer_a_second_run_adds_the_proof(self):
        self.erase_ok()
        self.assert_caught(self.monday, "not yet signed", self.held)
        self.sign(self.data, "--unnamed")
        beside = self.data.with_name(self.data.name + "-signer")
        shutil.copytree(self.heads, beside / "heads")
        self.assertNotIn("recorded", self.erase_ok())
        self.assert_passes(self.monday, self.held, vouched=[(1, 12)])

    def test_a_restored_ring_stores_the_record_that_it_lacks_once_but_none_for_a_forgery(self):
        self.erase_ok()
        self.restore(self.monday)
        self.heads = self.workdir / "new"
        self.sign(self.data, "--unnamed")
        self.assert_caught(self.data, "not yet signed")
        self.assertIn("stored the missing record for sequences 3, 6, 9, 12", self.erase_ok())
        self.assertNotIn("stored", self.erase_ok())
        self.assertEqual(self.run_ok("read", self.data, "--raw"), lines([*KEPT, RECORD]))
        self.sign(self.data, "--unnamed")
        self.assert_passes(self.data, vouched=[(1, 13)])

    def test_blanks_of_unknown_origin_get_a_record_only_if_they_are_named(self):
        self.erase_ok()
        (self.monday / ".anel/erasure-records").unlink()  # as in a copy that 3.0 has erased
        self.restore(self.monday)
        self.assertNotIn("stored", self.erase_ok())
        self.assertIn(b"stored the missing record", self.erase("--sequence", "3,6,9,12", "--yes")[1])
        self.heads = self.workdir / "new"
        self.sign(self.data, "--unnamed")
        self.assertEqual(self.audit(self.data)[0], 0)

    def test_a_copy_from_before_a_restore_passes_with_the_heads_of_its_own_tree(self):
        self.ring.write([LATE])
        self.sign(self.data, "--unnamed")
        tuesday, old_heads = self.daily("tuesday"), self.heads
        self.restore(self.monday)
        self.heads = self.workdir / "new"
        self.ring.write([b"pay 100"])
        self.erase_ok()
        self.sign(self.data, "--unnamed")
        self.erase_ok("--heads", self.heads)
        self.assert_passes(tuesday, old_heads, vouched=[(1, 13)])
        self.assert_passes(self.monday, self.held, vouched=[(1, 12)])
        # The record for the copy names a sequence 13 too, but does not cover that of the restored log.
        records = (self.data / ".anel/erasure-records").read_bytes()
        self.assertEqual(self.erase("--sequence", 13, "--yes")[0], 0)
        (self.data / ".anel/erasure-records").write_bytes(records)
        self.assert_caught(self.data, r"erased without a signed record: sequence 13\b")


if __name__ == "__main__":
    main()
