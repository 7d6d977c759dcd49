"""A ring writes the text of a truncated, moved or deleted output.txt again, but an edit or a real loss stops it."""

import os
import pathlib
import re

from tests.support.erasure import follow
from tests.support.process import BINARIES, Ring, main, wait_until
from tests.support.reading import ReadingTest


class MissingText(ReadingTest):
    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, 3, settings={"ANEL_FORMAT": "jsonl"}, keys=["shop"]))
        self.ring.wait_healthy()
        self.output, self.sent = pathlib.Path(self.ring.data, "output.txt"), self.stored()
        self.send()

    def send(self):
        texts = [f"message {len(self.sent) + number}" for number in range(3)]
        self.run_ok("send", "--nodes", self.ring.addresses(), "--key", self.ring.key_file("shop"), *texts)
        self.sent += texts

    def stored(self):
        return self.run_ok("read", self.ring.data, "--raw").decode().splitlines()

    def warnings(self):
        return [line for line in self.ring.anel("status", self.ring.data).stdout.splitlines() if "written again" in line]

    def check_healed(self, text):
        wait_until(lambda: self.output.exists() and self.output.read_bytes().startswith(text), "the text is back")
        wait_until(lambda: self.ring.anel("status", self.ring.data, "--healthy", "--nodes", self.ring.addresses()).returncode == 0
                   and self.warnings(), "all nodes serve, and warn")
        self.send()
        self.assertEqual(self.stored(), self.sent)
        self.run_ok("verify", self.ring.data)
        follow(re.search("with (rm .*)", "\n".join(self.warnings()))[1])
        wait_until(lambda: not self.warnings(), "the warning has ended")

    def test_an_idle_ring_heals_and_its_backup_goes_on(self):
        backup = ["backup", "--update", "--verify", self.ring.data, f"{self.ring.folder}/backup"]
        for accident in lambda: self.output.rename(f"{self.ring.folder}/moved"), self.output.unlink:
            self.run_ok(*backup)
            text = self.output.read_bytes()
            accident()
            self.check_healed(text)
            self.assertEqual(self.ring.anel("rotate", self.ring.data).returncode, 0)
            self.send()
        self.run_ok(*backup)

    def test_a_ring_heals_when_it_writes_and_when_it_starts(self):
        text = self.output.read_bytes()
        os.truncate(self.output, 100)
        self.send()
        self.check_healed(text)
        for replaces in False, True:
            self.ring.stop()
            text = self.output.read_bytes()
            if replaces:
                self.output.rename(f"{self.ring.folder}/moved")
            self.output.write_bytes(b"")
            self.ring.start()
            self.check_healed(text)

    def test_a_cut_of_the_last_round_is_noticed(self):
        self.run_ok("send", "--nodes", self.ring.addresses(), "--key", self.ring.key_file("shop"), "--idempotency-key", "k", "last")
        self.sent.append("last")
        self.ring.stop()
        text = self.output.read_bytes()
        os.truncate(self.output, len(text) - 5)
        self.ring.start()
        self.check_healed(text)

    def check_refused(self):
        before = self.output.read_bytes()
        for node in self.ring.nodes:
            node.start()
            node.may_exit(12)
        wait_until(lambda: not any(node.running for node in self.ring.nodes), "the nodes exit")
        self.assertEqual(self.output.read_bytes(), before)
        self.assertFalse(self.output.with_name(".anel.healed").exists())

    def test_an_edit_stops_the_ring_even_if_text_is_missing_too(self):
        self.ring.stop()
        edited = self.output.read_bytes().replace(b"message 1", b"MESSAGE 1")[:-10]
        self.output.rename(f"{self.ring.folder}/moved")
        self.output.write_bytes(edited)
        self.check_refused()

    def test_text_that_the_journal_lacks_stops_the_ring(self):
        self.ring.stop()
        self.output.unlink()
        self.run_ok("repair", "--adopt", self.ring.data)
        os.truncate(self.output, 0)
        self.check_refused()


if __name__ == "__main__":
    main()
