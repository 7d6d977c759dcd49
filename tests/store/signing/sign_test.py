"""Tests `anel sign`, `prove` and `verify --heads` on a running ring. Forgeries are covered by tampering_test.py."""

import json
import os
import pathlib
import random
import select
import shutil
import socket
import subprocess

from tests.support.process import TIMEOUT, free_ports, main, wait_until
from tests.support.reading import FORMATS, change, numbered, run
from tests.support.signing import SigningTest, head_in, leaves_of, root_of


class Heads(SigningTest):
    def test_signed_heads_still_prove_messages_after_old_files_are_removed(self):
        for output_format in FORMATS:
            ring = self.filled(2, output_format)
            ring.write([b"", b"two\nlines", b"\xff#"])
            leaves = leaves_of(self.run_ok("read", ring.data))
            for where in ring.sources():
                shutil.rmtree(self.heads, ignore_errors=True)
                self.assertEqual(self.sign(where), b"signed: sequences 1 to 17\n")
                for size, path in (6, self.head_file(6)), (12, self.head_file(12)), (17, self.heads / "checkpoint"):
                    self.assertEqual(head_in(path)[1:], (size, root_of(leaves[:size])))
            self.assert_passes(ring.data, vouched=[(1, 17)])
            ring.write([b"later"])
            ring.remove(1)
            self.assert_passes(ring.data, vouched=[(7, 17)], unvouched=[(1, 6), (18, 18)])
            for sequence, where in zip((7, 12, 16, 17), 2 * ring.sources()):
                self.assertEqual(self.proved(sequence, where), leaves[sequence - 1])
            prove = [ring.data, "--heads", self.heads, "--timeout", 0]
            self.assert_fails(run("prove", 6, *prove), 1, "to 6 cannot be read")
            self.assert_fails(run("prove", 18, *prove), 1, "no signed head .* covers sequence 18")

    def test_retention_waits_for_the_signer(self):
        ring = self.filled(0, ANEL_COMPRESS="zstd")
        self.sign(ring.feed(0))
        for first in 3, 5, 7:
            ring.rotate()
            ring.write([b"message %d" % first, random.Random(first).randbytes(70_000).hex().encode()])
        wait_until(lambda: not any(ring.file(number).exists() for number in (1, 2, 3)), "all files are archives")
        run("prune", ring.data, "--retention-bytes", "64KiB")
        self.assertEqual(self.run_ok("read", ring.data, "--position").split()[0], b"3")
        self.sign(ring.feed(0))
        self.assert_passes(ring.data, vouched=[(3, 8)], unvouched=[(1, 2)])
        self.assertIn(b"message 3\n", self.proved(3, ring.data))
        run("prune", ring.data, "--retention-bytes", "64KiB")
        self.assert_passes(ring.data, vouched=[(7, 8)], unvouched=[(1, 6)])

    def test_an_auditor_can_verify_a_backup_against_the_signed_heads(self):
        ring = self.filled(1)
        self.sign(ring.data)
        copy = self.workdir / "copy"
        self.run_ok("backup", ring.data, copy)
        self.assert_passes(copy, vouched=[(1, 8)])
        shutil.rmtree(copy / ".anel")
        self.assertEqual(self.assert_caught(copy, "needs the whole folder, with .anel"), {"differing": [(1, 8)]})
        printed = run("verify", copy, "--heads", self.heads, "--public-key", self.public)[1]
        self.assertNotRegex(printed, b"NOT AS SIGNED|DIFFERS")
        self.assertRegex(printed, b"\nCOULD NOT BE CHECKED: [^\n]*\n$")
        self.assert_fails(run("verify", self.workdir / "typo", "--heads", self.heads, "--public-key", self.public), 2, "typo")

    def test_a_backup_without_secret_keys_passes_an_audit(self):
        ring = self.filled(0)
        self.sign(ring.data, "--unnamed")
        ring.stop()
        self.run_ok("key", "new", "orders", ring.data, "--out", self.workdir / "orders.key_secret")
        pathlib.Path(ring.data, ".anel/page.token").write_text("a token\n")
        for name in "server.key_secret", "page.token", "clients/orders.key":
            copy = self.workdir / os.path.basename(name)
            self.run_ok("backup", ring.data, copy)
            (copy / ".anel" / name).unlink()
            self.assertEqual(self.audit(copy)[:2], (1 if name.startswith("clients") else 0, {"vouched": [(1, 2)]}))
            self.assertEqual(run("verify", copy)[0], 1)
            self.assertIn(f"{name} is missing", run("restore", copy, self.workdir / "restored")[2])

    def test_a_consistency_proof_does_not_need_every_file(self):
        ring = self.filled(5)
        self.sign(ring.data, "--unnamed")
        for number in 1, 4, 5:  # the subtrees of the path end at sequences 8, 16 and 32
            ring.file(number).unlink()
        proof = self.run_ok("prove", ring.data, "--heads", self.heads, "--from", self.head_file(6))
        self.run_ok("verify", "--proof", "-", "--from", self.head_file(6), "--public-key", self.public, input=proof)

    def test_conflicting_heads_fail_the_audit_even_after_their_messages_are_removed(self):
        ring = self.filled(0)
        self.sign(ring.data, "--unnamed")
        self.run_ok("backup", ring.data, self.workdir / "old")
        shutil.copytree(self.heads, self.workdir / "other")
        ring.write([b"pay 100"])
        self.sign(ring.data, "--unnamed", heads=self.workdir / "other")
        ring.restore(self.workdir / "old")
        ring.write([b"pay 900"])
        self.sign(ring.data, "--unnamed")
        shutil.copy(self.heads / "checkpoint", self.heads / "held 900")
        ring.write(numbered(4, 4))
        ring.rotate()
        ring.write(numbered(5, 5))
        self.sign(ring.data, "--unnamed")
        ring.remove(1)
        self.assertRegex(self.run_ok("verify", ring.data, "--heads", self.heads, "--public-key", self.public),
                         rb"as signed: sequence 5\n.*\n.*classic.*\nnot checked, because its messages were deleted: .*/held 900\nclean")
        shutil.copy(self.workdir / "other" / "checkpoint", self.heads / "held 100")
        self.assert_caught(ring.data, "different root hashes for the same 3 messages")

    def test_a_forked_ledger_has_no_consistency_proof_from_a_saved_head(self):
        ring = self.filled(0)
        self.sign(ring.data, "--unnamed")
        self.run_ok("backup", ring.data, self.workdir / "old")
        shutil.copytree(self.heads, self.workdir / "true")
        ring.write([b"pay 100", b"fourth"])
        self.sign(ring.data, "--unnamed", heads=self.workdir / "true")
        held, second = self.workdir / "true" / "checkpoint", shutil.copy(self.heads / "checkpoint", self.workdir / "second")
        ring.restore(self.workdir / "old")
        ring.write([b"pay 900", b"fourth", b"fifth", b"sixth"])
        ring.rotate()
        ring.write([b"seventh"])
        self.sign(ring.data, "--unnamed")

        def verify(old, proof):
            return run("verify", "--proof", "-", "--from", old, "--public-key", self.public, input=proof)
        prove = ["prove", ring.data, "--heads", self.heads, "--from"]
        self.assertIn(b"sequence 7 continues the one that ends with 2", verify(second, self.run_ok(*prove, second))[1])
        self.assert_fails(run(*prove, held), 1, "different histories")
        self.assert_fails(verify(held, self.run_ok(*prove, 4)), 1, "does not prove that the newer signed head")
        self.assert_fails(run(*prove, 8), 1, "that has 8")
        ring.remove(1)
        self.assertEqual(verify(self.head_file(6), self.run_ok(*prove, self.head_file(6)))[0], 0)
        self.assert_fails(run(*prove, second), 1, "cannot be read")
        shutil.copy(held, self.heads / "held")
        self.assert_caught(ring.data, "different root hashes for the same 4 messages")

    def test_the_audit_detects_forks_by_comparing_their_subtree_hashes(self):
        ring = self.filled(0)
        self.sign(ring.data, "--unnamed")
        self.run_ok("backup", ring.data, self.workdir / "old")
        true = shutil.copytree(self.heads, self.workdir / "true")
        for heads, messages in (true, [b"pay 100", b"4", b"5"]), (self.heads, [b"pay 900", b"4", b"5", b"6"]):
            ring.restore(self.workdir / "old")
            ring.write(messages)
            ring.rotate()
            ring.write([b"last"])
            self.sign(ring.data, "--unnamed", heads=heads)
        ring.remove(1)
        shutil.copytree(next(true.glob("2*")), self.heads / "held")
        self.assert_caught(ring.data, "contradict each other")

    def test_a_tree_that_starts_mid_ledger_is_reported(self):
        ring = self.filled(2)
        change(ring.file(1), b"message 3", b"massage")
        self.assert_fails(run(*self.signing(ring.data)), 1, "sequences 3 to 4 cannot be read.*different --heads folder.*--first 5")
        shutil.rmtree(self.heads)
        self.assertEqual(self.sign(ring.data, "--first", 5), b"signed: sequences 5 to 14\n")
        change(ring.file(1), b"massage 3", b"message")
        self.assertRegex(head_in(self.heads / "checkpoint")[0], "/from/5$")
        self.assert_passes(ring.data, vouched=[(5, 14)], unvouched=[(1, 4)])
        self.assertIn(b"message 5\n", self.proved(5, ring.data))
        self.assert_fails(run("prove", 4, ring.data, "--heads", self.heads), 1, "never signed.*start at sequence 5")
        self.assert_fails(run(*self.signing(ring.data), "--first", 1), 2, "start at sequence 5")
        ring.remove(1)
        self.assertEqual(json.loads(self.sign(ring.feed(0), "--json", heads=self.workdir / "late"))["first_sequence"], 7)

    def test_the_signer_signs_every_message_despite_being_killed(self):
        ring = self.filled(0)
        copies = self.workdir / "copies"
        copies.mkdir()
        for turn, where in enumerate(2 * ring.sources()):
            signer = self.start(*self.signing(where), "--interval-ms", 0)
            ring.write(numbered(2 * turn + 3, 2 * turn + 4))
            wait_until(lambda turn=turn: self.signed() == 2 * turn + 4, "the new messages are signed")
            shutil.copy(self.heads / "checkpoint", copies / f"copy {turn}")
            signer.kill()
            signer.wait()
        self.assert_passes(ring.data, copies, vouched=[(1, 10)])
        signer = self.start(*self.signing(ring.feed(0)), "--reader", "slow", "--interval-ms", 3_600_000)
        ring.write(numbered(11, 11))
        wait_until(lambda: self.place_of(ring, "slow") == 11, "the first head is written, and its cursor is committed")
        self.assert_fails(run(*self.signing(ring.data)), 2, "another anel sign is using it")
        ring.write(numbered(12, 12))
        self.assertEqual((self.signed(), self.place_of(ring, "slow")), (11, 11))
        signer.terminate()
        self.assertEqual(signer.wait(TIMEOUT), 0)
        self.assertEqual(self.place_of(ring, "slow"), self.signed())

    def test_a_signer_continues_when_its_named_reader_is_removed(self):
        ring = self.filled(0)
        last = 2
        for where in ring.sources():
            signer = self.start(*self.signing(where), "--interval-ms", 0, stderr=subprocess.PIPE)
            wait_until(lambda last=last: self.place_of(ring, "signer") == last, "the signer has its name")
            self.run_ok("reader", "remove", "signer", ring.data)
            ring.write(numbered(last + 1, last + 1))
            self.assertTrue(select.select([signer.stderr], [], [], TIMEOUT)[0])
            self.assertIn(b"taken it over; signing continues", signer.stderr.readline())
            last += 2
            ring.write(numbered(last, last))
            wait_until(lambda last=last: self.signed() == last, "the signer goes on")
            signer.terminate()
            self.assertEqual(signer.wait(TIMEOUT), 0)

    def place_of(self, ring, name):
        readers = json.loads(self.run_ok("reader", "list", ring.data, "--json"))["readers"]
        return {reader["name"]: reader["sequence"] for reader in readers}.get(name)

    def test_the_signer_stops_if_a_restore_loses_signed_messages(self):
        ring = self.filled(1)
        self.run_ok("backup", ring.data, self.workdir / "old")
        ring.write(numbered(9, 10))
        signer = self.start(*self.signing(ring.feed(0)), "--interval-ms", 0)
        wait_until(lambda: self.signed() == 10, "all is signed")
        self.run_ok("backup", ring.data, self.workdir / "whole")

        def restore(name):
            ring.restore(self.workdir / name)
        restore("whole")
        ring.write(numbered(11, 12))
        wait_until(lambda: self.signed() == 12 or signer.poll(), "the signer goes on")
        self.assert_passes(ring.data, vouched=[(1, 12)])
        newest = (self.heads / "checkpoint").read_bytes()
        restore("old")
        ring.write([b"other"] * 6)
        self.assertEqual(signer.wait(TIMEOUT), 1)
        self.assert_fails(run(*self.signing(ring.data)), 1, "restored.*start a new tree in a different --heads folder")
        self.assertEqual((self.heads / "checkpoint").read_bytes(), newest)
        self.assertEqual(self.assert_caught(ring.data, "sequences 7 to 12")["vouched"], [(1, 6)])
        self.sign(ring.data, heads=self.workdir / "new")
        self.assert_passes(ring.data, self.workdir / "new", vouched=[(1, 14)])
        self.assertNotEqual(head_in(self.workdir / "new" / "checkpoint")[0], head_in(self.heads / "checkpoint")[0])

    def test_a_usage_error_never_replaces_or_prints_a_key(self):
        secret = self.secret.read_text()
        self.assertEqual(os.stat(self.secret).st_mode & 0o777, 0o600)
        self.assertEqual((self.workdir / "signing.key.pub").read_text(), self.public + "\n")
        for words, why in ((["sign", "--new-key", "a", "--signing-key", self.secret], "already exists"),
                           (["sign", "--new-key", "a b", "--signing-key", self.heads], "must be .*other than spaces"),
                           (["sign", self.workdir, "--signing-key", self.secret], "specify --heads"),
                           (["sign", self.workdir, "--signing-key", f"{self.secret}.pub", "--heads", self.heads], "not a signing key"),
                           ([*self.signing(self.workdir), "--until-end"], "no ledger"),
                           (["prove", 1, self.workdir, "--heads", self.workdir / "nothing"], "nothing: No such file"),
                           (["verify", self.workdir, "--heads", self.heads], "--public-key"),
                           (["verify", self.heads, "--public-key", self.public], "no signed heads were found: specify --heads"),
                           (["verify", self.workdir, "--heads", self.heads, "--public-key", ""], "--public-key"),
                           (["verify", "--proof", "-", "--public-key", secret.strip()], "--public-key: it is neither a key")):
            result = run(*words)
            self.assert_fails(result, 2, why)
            self.assertNotIn("PRIVATE", result[2])
        self.assertEqual(self.secret.read_text(), secret)
        ours, theirs = socket.socketpair()  # as sshd and Node.js give standard input
        with ours:
            ours.sendall(b"x")
        with theirs:
            self.assert_fails(run("verify", "--proof", "-", "--public-key", self.public, stdin=theirs), 1, "it is not a proof")
        self.assert_fails(run(*self.signing(f"127.0.0.1:{free_ports(1)[0]}"), "--until-end"), 4, "no node is responding")


if __name__ == "__main__":
    main()
