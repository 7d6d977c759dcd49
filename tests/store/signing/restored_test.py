"""The signer goes on after a restore, an auditor sees what was withdrawn, and no edit can be signed anew."""

import itertools
import json
import shutil
import subprocess
import sys

from tests.support.process import REPOSITORY, main, wait_until
from tests.support.protected import ProtectedTest, killed_at
from tests.support.reading import change
from tests.support.signing import head_in, leaves_of, root_of


class WithLoss(ProtectedTest):
    """The backup has sequences 1 to 3. Sequences 4 and 5 are signed too, and the auditor holds a head at 2 and at 5."""

    def setUp(self):
        super().setUp()
        self.write("pay 100")
        self.ring.rotate()
        self.write("two")
        self.sign()
        self.early = self.hold("early")
        self.write("three")
        self.sign()
        self.update()
        self.write("lost")
        self.ring.rotate()
        self.write("lost too")
        self.sign()
        self.late = self.hold("late")

    def hold(self, name):
        return shutil.copy(self.heads / "checkpoint", self.top / name)

    def go_on(self):
        self.ring.start()
        self.write("new four", "new five", "new six")
        self.sign()

    def audit_with(self, held, **more):
        copy = shutil.copytree(self.heads, self.top / "auditor", dirs_exist_ok=True)
        shutil.copy(held, copy / "held")
        return self.say("verify", self.data, "--heads", copy, "--public-key", self.signer / "signing.key.pub", **more)

    def assert_new_tree(self):
        origin, size, root = head_in(self.heads / "checkpoint")
        self.assertNotEqual(origin, head_in(self.late)[0])
        self.assertEqual(root, root_of(leaves_of(self.run_ok("read", self.data))[:size]))
        self.assertRegex(self.audit_with(self.early), f"as signed: sequences 1 to {size}\nwithdrawn: .*restored on 2[-0-9]{{9}}\n")


class Restored(WithLoss):
    def test_the_new_tree_pins_what_was_kept_and_names_what_was_lost(self):
        self.assertIn("signer: a new tree begins after sequence 3", self.restore())
        said = self.say("verify", self.data, code=1)
        self.assertIn("start anel sign", said)
        self.assertNotIn("evidence", said)
        self.assertIn("audited:", self.update("--verify"))
        self.go_on()
        self.assert_new_tree()
        self.assertIn("withdrawn: sequences 4 to 5,", self.say("verify", self.data))
        self.assertRegex(self.audit_with(self.late, code=1), "\nWITHDRAWN: [^\n]*held covers sequences 4 to 5[^\n]*\nanel verify")
        self.update("--verify")
        self.assertIn("as signed: sequences 1 to 6\nwithdrawn: sequences 4 to 5", self.say("verify", self.backup))
        self.say("export", self.data, "report", "--signed", "--grep", "o")
        self.assertIn("proved:", self.say("verify", "report", "--public-key", self.signer / "signing.key.pub"))
        next((self.top / "auditor").glob("*.restore")).unlink()
        self.assertIn("different trees", self.say("verify", self.data, "--heads", "auditor", code=1))

    def test_a_held_head_is_connected_to_the_new_tree_unless_it_was_withdrawn(self):
        self.restore()
        self.go_on()
        proof = self.run_ok("prove", "--from", self.early, self.data)
        check = ["verify", "--proof", "-", "--from", self.early, "--public-key", self.signer / "signing.key.pub"]
        self.assertRegex(self.say(*check, input=proof), "withdrawn: sequences 4 to 5.*\nproved: the head that ends with sequence 6")
        self.say(*check, input=proof[proof.index(b"\nold ") + 1:], code=1)
        self.say(*check, input=proof.replace(b"restored 3", b"restored 5"), code=1)
        self.assertIn("withdrawn", self.say("prove", "--from", self.late, self.data, code=1))

    def test_a_proof_waits_for_the_signer_instead_of_using_a_withdrawn_head(self):
        self.restore()
        self.ring.start()
        self.write("new four")
        self.say("prove", 1, self.data)
        for sequence in 2, 4:
            self.assertIn("anel sign has not reached it yet", self.say("prove", sequence, self.data, "--timeout", 0, code=1))
        self.assertIn("start anel sign", self.say("prove", "--from", 0, self.data, code=1))
        waiting = self.start("prove", 4, self.data, "--timeout", 600)
        self.sign()
        self.assertIn(head_in(self.heads / "checkpoint")[0], waiting.communicate()[0].decode())

    def test_a_running_signer_goes_on_through_a_folder_and_through_a_feed(self):
        for where in self.data, self.ring.feed(0):
            with self.subTest(where):
                signer = self.start("sign", where, "--signing-key", self.signer / "signing.key", "--heads", self.heads)
                self.write("to be lost")
                wait_until(lambda: head_in(self.heads / "checkpoint")[1] == len(self.texts()), "the signer has started")
                old = head_in(self.heads / "checkpoint")[0]
                self.restore()
                self.ring.start()
                self.write("new four")
                wait_until(lambda: not (self.heads / ".restored").exists() and head_in(self.heads / "checkpoint")[1] == 4,
                           "it goes on")
                self.assertNotEqual(head_in(self.heads / "checkpoint")[0], old)
                signer.terminate()
                signer.wait()
                self.assert_new_tree()
        self.assertEqual(len(json.loads(self.run_ok("verify", self.data, "--json"))["heads"]["restores"]), 2)

    def test_the_old_tree_goes_on_if_nothing_signed_was_lost(self):
        self.update()
        self.write("never signed")
        self.assertIn("its tree goes on", self.restore())
        self.go_on()
        self.assertEqual(head_in(self.heads / "checkpoint")[:2], (head_in(self.late)[0], 8))
        self.assertNotIn("withdrawn", self.audit_with(self.late))
        self.assertFalse((self.heads / ".restored").exists())

    def test_a_second_restore_before_the_signer_has_run(self):
        self.restore()
        self.ring.start()
        self.write("new four", "new five", "new six")
        self.update()
        self.restore()
        self.ring.start()
        self.sign()
        self.assert_new_tree()

    def test_lost_heads_come_back_from_the_backup_in_a_new_tree(self):
        self.ring.stop()
        shutil.rmtree(self.data)
        shutil.rmtree(self.heads)
        self.restore()
        self.go_on()
        self.assert_new_tree()
        self.assertIn("WITHDRAWN", self.audit_with(self.late, code=1))

    def test_a_practice_restore_touches_neither_the_signer_nor_the_backup(self):
        before = {path: path.stat().st_mtime_ns for folder in (self.signer, self.backup) for path in folder.rglob("*")}
        self.assertNotIn("signer:", self.say("restore", self.backup, self.top / "practice"))
        self.assertEqual({path: path.stat().st_mtime_ns for folder in (self.signer, self.backup) for path in folder.rglob("*")},
                         before)
        self.assertFalse((self.top / "practice-signer").exists())

    def test_an_erasure_that_the_restore_has_kept_is_proven_by_the_old_tree(self):
        away = self.backup.rename(self.top / "away")
        self.say("backup", "--forget-gone", self.data)
        signer = self.start("sign", self.data, "--interval-ms", 0)
        self.erase("--sequence", "2,4")
        signer.terminate()
        signer.wait()
        self.restore(away)
        self.go_on()
        self.assertIn("erased: sequence 2, as recorded in sequence 6\n", self.say("verify", self.data))

    def test_an_erasure_whose_record_was_never_signed_has_to_be_repeated(self):
        away = self.backup.rename(self.top / "away")
        self.say("backup", "--forget-gone", self.data)
        self.erase("--sequence", 2)
        self.assertIn("repeat that anel erase", self.restore(away))
        self.go_on()
        self.say("verify", self.data, code=1)
        self.erase("--sequence", 2)
        self.sign()
        self.say("verify", self.data)

    def back_up_a_message_that_no_head_ends_with(self):
        self.write("between")
        self.update()
        self.write("lost again")
        self.sign()

    def test_the_lost_messages_pin_those_after_the_last_head(self):
        self.back_up_a_message_that_no_head_ends_with()
        self.assertNotIn("not verified", self.restore())
        self.go_on()
        self.assertIn("as signed: sequences 1 to 9\nwithdrawn: sequence 7,", self.say("verify", self.data))

    def test_without_the_lost_messages_an_audit_does_not_vouch_for_them(self):
        self.back_up_a_message_that_no_head_ends_with()
        self.ring.stop()
        shutil.rmtree(self.data)
        self.assertIn("no remaining head proves sequence 6", self.restore())
        self.go_on()
        self.assertRegex(self.say("verify", self.data),
                         "as signed: sequences 1 to 5\nas signed: sequences 7 to 9\n.*\nnot verified: sequence 6: ")

    def test_a_rollback_with_other_messages_fails_the_update_and_is_not_signed_anew(self):
        self.update()
        self.write("six", "seven", "eight")
        self.sign()
        self.ring.stop()
        shutil.rmtree(self.data)
        shutil.copytree(self.backup, self.data)
        self.say("repair", "--adopt", self.data)
        self.ring.start()
        self.write("forged")
        self.assertIn("the audit has failed", self.update(code=1))
        self.assertIn("sequence 6 may be forged", self.restore(code=1))
        self.ring.start()
        self.sign(code=1)

    def test_a_restore_can_be_undone(self):
        self.restore()
        self.go_on()
        self.update()
        self.assertIn("a new tree begins after sequence 3", self.restore(self.data / "earlier.1"))
        self.ring.start()
        self.sign()
        self.assertIn("audited:", self.update())
        self.assertEqual((self.texts()[3:], self.say("verify", self.data).count("withdrawn:")), (["lost", "lost too"], 2))

    def forge(self, with_heads):
        """Returns a backup of sequences 1 to 3, with an edit and valid checksums."""
        text = self.top / "text"
        text.mkdir()
        for file in self.backup.glob("output*"):
            shutil.copy(file, text)
        change(text / "output.000001.txt", b"pay 100", b"pay 900")
        self.say("repair", "--adopt", text)
        forged = self.top / "forged"
        self.say("backup", text, forged)
        if with_heads:
            shutil.copytree(self.backup / "heads", forged / "heads")
        return forged

    def test_a_forged_backup_is_not_signed_anew(self):
        before = head_in(self.heads / "checkpoint")
        self.assertIn("The signer will not begin a new tree", self.restore(self.forge(with_heads=True), code=1))
        self.ring.start()
        self.sign(code=1)
        self.assertEqual(head_in(self.heads / "checkpoint"), before)
        self.assertIn("NOT AS SIGNED", self.say("verify", self.data, code=1))

    def test_damage_that_a_restore_accepts_is_not_signed_anew(self):
        shutil.rmtree(self.backup / "heads")
        change(self.backup / "output.000001.txt", b"pay 100", b"pay 900")
        self.assertIn("fails its audit", self.restore(self.backup, "--accept-loss", code=1))
        self.assertFalse((self.heads / ".restored").exists())

    def test_only_the_file_in_its_own_folder_lets_the_signer_go_on(self):
        remote = self.signer.rename(self.top / "remote")
        shutil.copytree(remote / "heads", self.top / "copy")
        self.restore(self.backup, "--heads", self.top / "copy")
        note = self.top / "copy/.restored"
        for place in self.data, self.data / ".anel":
            shutil.copy(note, place)
        self.ring.start()
        signing = ["sign", self.ring.feed(0), "--signing-key", remote / "signing.key", "--heads", remote / "heads", "--until-end"]
        self.assertIn(".restored", self.say(*signing, code=1))
        for cut in range(20, note.stat().st_size, 97):
            (remote / "heads/.restored").write_bytes(note.read_bytes()[:cut])
            self.assertIn(".restored", self.say(*signing, code=1))
        shutil.copy(note, remote / "heads")
        self.assertIn("the new tree", self.say(*signing))


class Independent(WithLoss):
    def test_the_script_agrees_with_anel_verify(self):
        self.restore()
        self.go_on()
        self.ring.rotate()
        self.say("export", self.data, "excerpt", "--signed")
        excerpt, key = self.top / "excerpt", self.signer / "signing.key.pub"

        def check(code, text):
            done = subprocess.run([sys.executable, f"{REPOSITORY}/client/example/verify_excerpt.py", excerpt, excerpt / "heads", key],
                                  capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, code, done)
            self.assertRegex(done.stdout + done.stderr, text)
            self.assertRegex(self.say("verify", excerpt, "--public-key", key, code=code), text)
        shutil.copy(self.early, excerpt / "heads")
        check(0, "withdrawn: sequences 4 to 5, restored on")
        shutil.copy(self.late, excerpt / "heads")
        check(1, "WITHDRAWN: .*late covers sequences 4 to 5")
        note = next(excerpt.glob("heads/*.restore"))
        change(note, b"restored 3", b"restored 5")
        check(1, "BAD HEAD")
        note.unlink()
        check(1, "BAD HEAD")


class Killed(WithLoss):
    def test_the_signer_can_be_killed_at_every_step_of_the_change(self):
        self.restore()
        self.ring.start()
        self.write("new four")
        saved = self.heads.rename(self.top / "saved")
        for call in "fsync", "renameat":
            for number in itertools.count(1):
                shutil.rmtree(self.heads, ignore_errors=True)
                shutil.rmtree(self.top / "auditor", ignore_errors=True)
                shutil.copytree(saved, self.heads)
                if not killed_at(call, number, "sign", self.data, "--until-end"):
                    self.assertGreater(number, 5)
                    break
                with self.subTest(call=call, number=number):
                    self.sign()
                    self.assert_new_tree()
                    self.assertIn("withdrawn: sequences 4 to 5,", self.say("verify", self.data))
                    self.assertFalse((self.heads / ".restored").exists())


if __name__ == "__main__":
    main()
