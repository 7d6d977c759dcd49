"""`anel setup` protects a log in one step, is safe to repeat, and lets the other commands find the signer's files."""

import os
import re
import shlex
import shutil

from tests.support.erasure import follow
from tests.support.process import ANELD, main, wait_until
from tests.support.protected import ProtectedTest
from tests.support.watched_process import Watched


class Setup(ProtectedTest):
    def setup(self, *options, **more):
        return self.say("setup", self.data, *options, **more)

    def everything(self, *options, **more):
        return self.setup("--client", "shop", "--backup", self.backup, "--sign", "clinic.example", "--retention-days", "7y",
                          *options, **more)

    def secrets(self):
        paths = self.top / "shop.key_secret", self.signer / "signing.key", self.data / ".anel/clients/shop.key"
        return [path.read_bytes() for path in paths]

    def test_the_printed_commands_give_a_protected_log(self):
        self.ring.stop()
        shutil.rmtree(self.data)
        printed = self.everything()
        self.assertIn(f"keep a copy off this machine: {self.signer}/signing.key\n", printed)
        self.assertIn("one user controls", printed)
        node, _, _, signer, update = re.findall("^  (anel.*)", printed, re.MULTILINE)
        self.assertEqual(update, f"anel backup --update {self.data} {self.backup} --retention-days 2555")
        ports = {"5001": self.ring.address(0).rpartition(":")[2], "7001": str(self.ring.feed_port(0)), "3": "1"}
        self.enterContext(Watched([ANELD, *(ports.get(word, word) for word in shlex.split(node)[1:])]))
        self.start(*shlex.split(signer)[1:])
        self.say("send", "--nodes", self.ring.addresses(), "--key", "shop.key_secret", "pay 100")
        proof = self.run_ok("prove", 1, self.data)
        self.assertIn("pay 100", self.say("verify", "--proof", "-", input=proof, env=os.environ | {"ANEL_DATA": str(self.data)}))
        self.assertIn(b"audited:", follow(update))
        self.assertRegex(self.say("verify", self.data),
                         f"public key: clinic.example.*, from {self.signer}/signing.key.pub\n.*\nas signed: sequence 1\n")
        wait_until(lambda: "protected: client keys, backup, signer, weekly audit\nnot protected: no off-site copy\n"
                   in self.ring.anel("status", self.data).stdout, "the status shows the protection")
        self.assertIn("retention 2555d", self.say("settings", self.data))
        before = self.secrets()
        self.assertIn("already has a key", self.everything())
        self.assertIn("clinic.example already exists", self.setup("--sign", "another.example"))
        self.assertEqual(self.secrets(), before)
        self.assertIn("retention 2555d", self.say("settings", self.data))

    def test_what_locks_out_or_deletes_needs_yes_before_anything_changes(self):
        for _ in range(3):
            self.write(os.urandom(20_000).hex())
            self.ring.rotate()
        self.assertIn("not protected: no client keys, no backup, no signer", self.say("status", self.data))
        self.assertIn("lock out", self.everything(code=1))
        self.assertIn("would delete up to 2 messages", self.setup("--backup", self.backup, "--retention-bytes", "64K", code=1))
        for wrong in [], ["--client", "a b"], ["--sign", "a b"], ["--retention-days", "soon"], ["--backup", self.data / "b"]:
            self.assertRegex(self.setup(*wrong, code=2), r"\Aanel setup: [^\n]*\n\Z")
        self.assertEqual([path for path in (self.backup, self.signer, self.data / ".anel/clients") if path.exists()], [])
        self.everything("--yes")
        self.assertIn("as signed: sequences 1 to 3", self.say("verify", self.backup))

    def test_a_failed_step_is_named_and_the_next_run_goes_on(self):
        self.ring.stop()
        self.backup.touch()
        self.assertIn("this step has failed: anel backup --update", self.everything(code=1))
        before = self.secrets()
        self.backup.unlink()
        self.everything()
        self.assertEqual(self.secrets(), before)

    def test_without_heads_or_a_key_from_elsewhere_nothing_counts_as_audited(self):
        self.write("one")
        self.assertIn("not audited: no signed heads", self.say("verify", self.data))
        self.setup("--sign", "clinic.example", "--backup", self.backup)
        inside = self.signer.rename(self.backup / "data-signer")
        shutil.copy(inside / "signing.key.pub", self.backup)
        shutil.copy(inside / "signing.key.pub", self.backup / "heads")
        self.assertIn("not audited: no public key", self.say("verify", self.backup))
        (self.backup / ".anel/source").write_text(f"{self.backup}/data\n")
        self.assertRegex(self.say("verify", self.backup), "not audited: .*the audited folder")
        self.assertIn("specify --public-key", self.say("verify", self.backup, "--heads", self.backup / "heads", code=2))


if __name__ == "__main__":
    main()
