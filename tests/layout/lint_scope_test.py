"""`./dev lint BASE` finds every file that has changed since that commit, and each file that may depend on one."""

import pathlib
import subprocess
import tempfile
import unittest

from tests import lint
from tests.lint import ROOT


class Scope(unittest.TestCase):
    def test_committed_and_uncommitted_files_count_as_changed(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

        def git(*words):
            subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false",
                            *words], cwd=root, capture_output=True, check=True)
        git("init")
        for name in "unchanged", "old", "committed":
            (root / name).write_text(name)
            git("add", name)
            git("commit", "-m", name)
        git("mv", "old", "moved")
        (root / "not added").touch()
        self.assertEqual(lint.change_since("HEAD~", root).paths, ["committed", "moved", "not added", "old"])
        self.assertIsNone(lint.change_since("no-such-branch", root))

    def test_lint_skips_only_changes_that_are_limited_to_comments(self):
        old = lint.code_in('/// Old.\nint a;  ///< old\n// NOLINTNEXTLINE\nf("tcp://a");\n')
        self.assertEqual(lint.code_in('int a;  ///< new\n// NOLINTNEXTLINE\nf("tcp://a");\n'), old)
        self.assertNotEqual(lint.code_in('int a;\nf("tcp://a");\n'), old)
        self.assertNotEqual(lint.code_in('int a;\n// NOLINTNEXTLINE\nf("tcp://b");\n'), old)

    def test_lint_checks_a_header_that_is_included_only_indirectly(self):
        header, user, other = ROOT / "common/include/anel/strong.hpp", ROOT / "ring/core/node.cpp", ROOT / "common/os/systemd.cpp"
        self.assertEqual(lint.cover([other, user], {header}), {user})
        self.assertEqual(lint.units_to_compile([other, user], {header}, set()), set())
        self.assertEqual(lint.units_to_compile([other, user], {header}, {header}), {user})


if __name__ == "__main__":
    unittest.main()
