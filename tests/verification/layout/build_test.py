"""One build serves `./dev up` and `./dev test`, each of which configures it again."""

import pathlib
import subprocess
import tempfile
import unittest

from tests.support.harness import REPOSITORY


class Build(unittest.TestCase):
    def test_configuring_a_second_time_changes_no_command_of_the_compiler(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        commands = []
        for _ in range(2):
            subprocess.run(["cmake", "--preset", "release", "-B", folder], cwd=REPOSITORY, capture_output=True, check=True)
            commands.append(set((folder / "compile_commands.json").read_text(encoding="utf-8").splitlines()))
        self.assertEqual(commands[0] ^ commands[1], set())


if __name__ == "__main__":
    unittest.main()
