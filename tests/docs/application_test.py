"""Runs the two recipes in docs/guides/test-your-application.md."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import anel
from tests.docs import guide_runner
from tests.docs.common import BINARIES, REPOSITORY, TIMEOUT, free_ports, throw_away_ring

RECIPES = {language: text for _, language, text in guide_runner.blocks("test-your-application")}


class ThrowAwayNode(unittest.TestCase):
    def run_recipe(self, name, text, *command):
        """Checks that the recipe leaves no files behind, and returns its exit code and output."""
        folder, temporary = (self.enterContext(tempfile.TemporaryDirectory()) for _ in range(2))
        pathlib.Path(folder, name).write_text(text, encoding="utf-8")
        environment = {"PATH": f"{BINARIES}:{os.environ['PATH']}", "PYTHONPATH": REPOSITORY / "client" / "python", "TMPDIR": temporary}
        # A node that was left running would keep the pipe open, and this call would time out.
        done = subprocess.run(command, cwd=folder, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=TIMEOUT, check=False)
        self.assertEqual(os.listdir(temporary), [])
        return done.returncode, done.stdout

    def check(self, name, text, *command):
        """The recipe passes as written, and fails if the application sends something else."""
        code, printed = self.run_recipe(name, text, *command)
        self.assertEqual(code, 0, printed)
        code, printed = self.run_recipe(name, text.replace("order 17 paid", "order 18 paid", 1), *command)
        self.assertEqual(code, 1, printed)

    def test_the_python_recipe_works(self):
        self.check("test_payments.py", RECIPES["python"], sys.executable, "-m", "unittest")

    def test_a_ring_takes_settings_ignores_the_environment_and_says_why_it_does_not_start(self):
        self.enterContext(mock.patch.dict(os.environ, ANEL_DATA="/nonexistent", ANEL_LEDGER="nats://127.0.0.1:1"))
        ring, _ = throw_away_ring(self, nodes=3, format="jsonl")
        with anel.Client(ring.nodes, "tea") as client, anel.Reader(ring.feeds) as reader:
            client.send(b"two\nlines \xff")
            self.assertEqual((reader.read(TIMEOUT).client_id, ring.messages()), ("tea", ["two\nlines \udcff"]))
        with self.assertRaisesRegex(RuntimeError, "did not start.*--formt"), anel.testing.ring(formt="jsonl"):
            pass
        with mock.patch.dict(os.environ, PATH=""), self.assertRaisesRegex(RuntimeError, "aneld is not on the PATH"), anel.testing.ring():
            pass

    def test_the_shell_recipe_works(self):
        self.check("test.sh", RECIPES["sh"].replace("5600", str(*free_ports(1))), "sh", "test.sh")


if __name__ == "__main__":
    unittest.main()
