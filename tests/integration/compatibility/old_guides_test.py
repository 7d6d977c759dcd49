"""The programs in the guides of 2.0 run against today's programs and libraries, after the changelog's upgrade steps.

Version 2.0 has tests that follow its guides. They are taken from the history, together with those guides.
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
from tests.integration.compatibility.previous_test import COMMIT
from tests.support.harness import BINARIES, REPOSITORY, skip_file

UNCHANGED = (("docs/application",), ("docs/audit",), ("docs/disk",), ("docs/json_events", "StandardTools"), ("docs/outbox", "SQLite"),
             ("docs/recipes", "Logging", "ChildProcess"), ("interop/account", "-k", "guide"), ("interop/node", "-k", "guide"),
             ("interop/python_client", "-k", "guide"), ("interop/python_logging", "-k", "guide"),
             ("interop/reader", "-k", "in_the_docs"), ("install/client", "Subproject"))
BROKEN = (("docs/guides",), ("docs/reading",))
# For each upgrade step: its words in the changelog, the cases that need it, and the edits that follow it.
STEPS = (
    ("or a socket.** Pass the next program with `--exec`",
     {"a_moved_folder_keeps_its_messages_keys_and_readers", "the_guides_work_when_followed_in_order",
      "the_retention_guide_works_on_a_ring_without_keys", "each_command_of_the_page_works"},
     [("docs/guides/retention.md", r"--reader billing --raw", r"\g<0> --exec cat"),
      ("tests/integration/docs/guides_test.py", r"anel read --reader billing", r"\g<0> --exec cat"),
      ("tests/integration/docs/reading_test.py", r"anel read (--reader billing|\{cursor\})", r"\g<0> --exec cat")]),
    ("holds back retention and `anel prune`.** If you stop updating one, [release its hold]",
     {"freeing_disk_space_keeps_a_copy_of_each_deleted_message"},
     [("docs/guides/disk-space.md", r"(?m)^\$ anel prune", r"$ anel reader remove $(ls /var/lib/anel/.anel/readers)\n\g<0>")]),
    ("is a gap.** Delete files with `anel prune`",
     {"the_example_reader_in_the_protocol_starts_at_the_oldest_file"},
     [("tests/integration/docs/reading_test.py", r"rm shared_data/output.000001.txt", r"\g<0>; anel prune")]),
)


class OldGuides(unittest.TestCase):
    def setUp(self):
        self.old = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="anel-old-guides-")))
        archive = subprocess.check_output(["git", "archive", COMMIT], cwd=REPOSITORY)
        subprocess.run(["tar", "-x"], input=archive, cwd=self.old, check=True)
        for library in "client/python", "client/node":
            shutil.rmtree(self.old / library)
            shutil.copytree(REPOSITORY / library, self.old / library)
        self.edit("tests/integration/install/client_test.py", r"(add_subdirectory\(|SOURCE_DIR )\{REPOSITORY\}", rf"\1{REPOSITORY}")

    def edit(self, name, pattern, replacement):
        text, count = re.subn(pattern, replacement, (self.old / name).read_text(encoding="utf-8"))
        self.assertGreater(count, 0, name)
        (self.old / name).write_text(text, encoding="utf-8")

    def failures(self, suites):
        """Returns the names of the cases that fail, and all that was printed."""
        printed = ""
        for name, *cases in suites:
            done = subprocess.run([sys.executable, f"tests/integration/{name}_test.py", *cases], cwd=self.old, text=True, check=False,
                                  env=os.environ | {"ANEL_BIN": str(BINARIES), "PYTHONPATH": f"{self.old}:{self.old}/client/python"},
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            self.assertRegex(done.stdout, r"(?m)^Ran [1-9].*\n\n(OK$|FAILED)", name)
            printed += done.stdout
        return set(re.findall(r"(?m)^(?:FAIL|ERROR): (?:test_)?(\w+)", printed)), printed

    def test_most_programs_run_unchanged(self):
        failed, printed = self.failures(UNCHANGED)
        self.assertEqual(failed, set(), printed)

    def test_the_others_run_after_the_steps_of_the_changelog(self):
        failed, printed = self.failures(BROKEN)
        self.assertEqual(failed, {case for _, cases, _ in STEPS for case in cases}, printed)
        for words, _, edits in STEPS:
            self.assertIn(words, (REPOSITORY / "CHANGELOG.md").read_text(encoding="utf-8"))
            for edit in edits:
                self.edit(*edit)
        failed, printed = self.failures(BROKEN)
        self.assertEqual(failed, set(), printed)


if __name__ == "__main__":
    if not lint.git("rev-parse", "--verify", "--quiet", f"{COMMIT}^{{commit}}"):
        skip_file(f"this checkout does not have commit {COMMIT}")
    unittest.main()
