"""The programs in the guides of 3.0 run against today's programs and libraries.

Version 3.0 has tests that follow its guides. They are taken from the history, together with those guides.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from tests import lint
from tests.support.harness import BINARIES, REPOSITORY, skip_file

COMMIT = "9479cf50"
SUITES = (("docs/application",), ("docs/audit",), ("docs/disk",), ("docs/guides",), ("docs/json_events", "StandardTools"),
          ("docs/outbox", "SQLite"), ("docs/reading",), ("docs/recipes", "Logging", "ChildProcess"),
          ("interop/account", "-k", "guide"), ("interop/node", "-k", "guide"), ("interop/python_client", "-k", "guide"),
          ("interop/python_logging", "-k", "guide"), ("interop/reader", "-k", "in_the_docs"), ("install/client", "Subproject"))


class OldGuides(unittest.TestCase):
    def setUp(self):
        self.old = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="anel-old-guides-")))
        archive = subprocess.check_output(["git", "archive", COMMIT], cwd=REPOSITORY)
        subprocess.run(["tar", "-x"], input=archive, cwd=self.old, check=True)
        for library in "client/python", "client/node":
            shutil.rmtree(self.old / library)
            shutil.copytree(REPOSITORY / library, self.old / library)
        self.edit("docs/guides/erase.md", "erased 1 message in 1 file", "erased 1 message here")  # see the changelog
        self.edit("tests/integration/install/client_test.py", r"(add_subdirectory\(|SOURCE_DIR )\{REPOSITORY\}", rf"\1{REPOSITORY}")

    def edit(self, name, pattern, replacement):
        text, count = re.subn(pattern, replacement, (self.old / name).read_text(encoding="utf-8"))
        self.assertGreater(count, 0, name)
        (self.old / name).write_text(text, encoding="utf-8")

    def test_the_programs_run_unchanged(self):
        environment = os.environ | {"ANEL_BIN": str(BINARIES), "PYTHONPATH": f"{self.old}:{self.old}/client/python"}
        for name, *cases in SUITES:
            with self.subTest(name):
                done = subprocess.run([sys.executable, f"tests/integration/{name}_test.py", *cases], cwd=self.old, env=environment,
                                      text=True, check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
                self.assertTrue(re.search(r"(?m)^Ran [1-9].*\n\nOK$", done.stdout), done.stdout)


if __name__ == "__main__":
    if not lint.git("rev-parse", "--verify", "--quiet", f"{COMMIT}^{{commit}}"):
        skip_file(f"this checkout does not have commit {COMMIT}")
    unittest.main()
