"""The programs of `./dev up` have every command, and say how to get NATS when they are asked for it."""

import os
import pathlib
import subprocess
import tempfile
import unittest

from tests.support.harness import anel_commands
from tests.support.process import BINARIES, TIMEOUT, Ring, main, push_text

HINT = ("this program was built without NATS: run ./dev build in your clone, rebuild the Compose demo with "
        "ANEL_BUILD_PROGRAMS=all, or install the package")
LEDGER = {"ANEL_LEDGER": "nats://me:secret@127.0.0.1:1/orders"}


class WithoutNats(unittest.TestCase):
    def setUp(self):
        self.bin, self.cwd = (pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) for _ in range(2))
        for name in "anel", "aneld":
            (self.bin / name).symlink_to(pathlib.Path(BINARIES, f"{name}_without_nats"))

    def run_program(self, program, *arguments, **variables):
        return subprocess.run([self.bin / program, *arguments], cwd=self.cwd, env=os.environ | variables,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def test_the_node_refuses_a_ledger_on_nats_in_one_line_and_creates_nothing(self):
        done = self.run_program("aneld", **LEDGER)
        self.assertEqual((done.returncode, done.stdout, len(done.stderr.splitlines())), (2, "", 1), done.stderr)
        self.assertIn(f"ledger (ANEL_LEDGER): {HINT}", done.stderr)
        self.assertEqual(os.listdir(self.cwd), [])

    def test_the_doctor_fails_with_the_same_hint_and_hides_the_password(self):
        done = self.run_program("anel", "doctor", ".", **LEDGER)
        self.assertEqual(done.returncode, 3, done.stderr)
        self.assertIn(HINT, done.stdout)
        self.assertNotIn("secret", done.stdout + done.stderr)

    def test_the_ring_runs_and_can_be_backed_up(self):
        with Ring(self.bin, nodes=2) as ring:
            push_text(ring, 0, "plain")
            self.assertIn("the copy is complete", ring.anel("backup", ring.data, self.cwd / "copy").stdout)

    def test_the_help_starts_with_the_ring_and_is_that_of_the_complete_program(self):
        commands = anel_commands()
        self.assertEqual(commands[:3], ["up", "send", "watch"])
        self.assertEqual(commands[-8:], ["gateway", "backup", "restore", "migrate", "export", "erase", "sign", "prove"])
        complete = subprocess.check_output([os.path.join(BINARIES, "anel"), "--help"], text=True, timeout=TIMEOUT)
        self.assertEqual(self.run_program("anel", "--help").stdout, complete)

    def test_a_misspelled_variable_gets_one_warning(self):
        self.assertEqual(self.run_program("anel", "backup", "data", "copy", ANEL_NODE="a").stderr.count("ANEL_NODE is"), 1)


if __name__ == "__main__":
    main()
