"""CI finds every changed file, and uses that list to select the tests to run and the files to lint."""

import fnmatch
import os
import pathlib
import subprocess
import tempfile
import unittest

from tests import changes, lint
from tests.changes import ROOT
from tests.verification.layout.runner_test import labelled

TESTS = ["layout.lint", "asan:unit.ledger", "kernels.power", "compose.demo", "docs.site"]


class Finding(unittest.TestCase):
    def setUp(self):
        os.environ.pop("ANEL_BASE", None)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.folder / "origin"
        (self.root / ".ci").mkdir(parents=True)
        self.git("init")
        self.green = self.commit("old")
        self.commit(".ci/last-green", self.green)
        self.commit("pushed")

    def git(self, *words):
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false", *words]
        return subprocess.run(command, cwd=self.root, capture_output=True, text=True, check=True).stdout.strip()

    def commit(self, name, text="text"):
        (self.root / name).write_text(text)
        self.git("add", "--all")
        self.git("commit", "-m", name)
        return self.git("rev-parse", "HEAD")

    def clone(self, *options):
        self.git("clone", *options, self.root.as_uri(), self.folder / "clone")
        self.root = self.folder / "clone"

    def paths(self):
        return changes.untested_change(self.root).paths

    def assert_all_run(self):
        chosen, why = changes.select(TESTS, self.root)
        self.assertEqual(chosen, set(TESTS))
        self.assertIn("cannot tell what changed", why)

    def test_a_fresh_clone_is_compared_with_the_last_commit_that_passed_ci(self):
        self.clone()
        self.assertEqual(self.paths(), [".ci/last-green", "pushed"])

    def test_all_unpushed_and_uncommitted_files_count_as_changed(self):
        self.clone()
        self.commit("first")
        self.git("mv", "old", "moved")
        self.commit("second")
        (self.root / "not added").touch()
        self.assertEqual(self.paths(), ["first", "moved", "not added", "old", "second"])

    def test_a_large_change_skips_the_tests_that_need_a_separate_build(self):
        self.clone()
        tests = {"layout.lint", "unit.feed", "asan:unit.feed", "tsan:unit.feed"}
        (folder := self.root / "tests" / "unit").mkdir(parents=True)
        for number in range(changes.WIDE_FILES):
            (folder / str(number)).touch()
        self.assertEqual(changes.select(tests, self.root)[0], tests)
        (folder / "one more").touch()
        selected, why = changes.select(tests, self.root)
        self.assertEqual(selected, {"layout.lint", "unit.feed"})
        self.assertIn("also run ./dev test full tsan:", why)

    def test_a_change_that_affects_all_tests_skips_those_that_need_a_separate_build(self):
        self.clone()
        (self.root / "dev").touch()
        selected, why = changes.select({*TESTS, "tsan:unit.feed"}, self.root)
        self.assertEqual(selected, {test for test in TESTS if not test.startswith("asan:")})
        self.assertIn("also run ./dev test full tsan:", why)

    def test_an_explicit_base_commit_takes_priority(self):
        os.environ["ANEL_BASE"] = "HEAD~"
        self.assertEqual(self.paths(), ["pushed"])

    def test_all_tests_run_if_the_base_commit_is_unknown(self):
        os.environ["ANEL_BASE"] = "0" * 40
        self.assert_all_run()

    def test_all_tests_run_if_there_is_no_git_history(self):
        self.clone("--depth", "1")
        self.assert_all_run()
        self.root = self.folder
        self.assert_all_run()


class Selecting(unittest.TestCase):
    def test_an_unknown_path_selects_all_tests(self):
        self.assertEqual(changes.affected(TESTS, ["ring/ledger/grant.cpp"]), {"layout.lint", "asan:unit.ledger", "kernels.power"})
        self.assertEqual(changes.affected(TESTS, ["ring/README.md"]), {"layout.lint", "docs.site"})
        for path in "dev", "common/blob.hpp", "tests/support/ring.py", "new/file":
            self.assertEqual(changes.affected(TESTS, [path]), set(TESTS), path)

    def test_client_and_archive_changes_select_the_related_tests(self):
        for path in "client/src/session/dialer.cpp", "client/python/anel/dialer.py", "common/reading/tailer.cpp":
            self.assertTrue(changes.affected(["process.outages"], [path]), path)
        self.assertIn("process.outages", [test["name"] for test in labelled("full")])
        tests = {"process.archives", "process.search", "process.removed_files"}
        for path in "ring/ledger/output/archive.cpp", "ring/services/retention/compress.cpp":
            self.assertEqual(changes.affected(tests, [path]), tests, path)

    def test_the_rotating_selection_runs_each_eligible_test_once_per_cycle(self):
        turns = [changes.rotating_share([*TESTS, "tsan:unit.feed"], f"{commit:x}") for commit in range(changes.ROTATION)]
        self.assertCountEqual([test for turn in turns for test in turn], TESTS)

    def test_the_selection_table_names_only_existing_paths_and_tests(self):
        tests = [test["name"] for test in labelled(".*")]
        for path, row in changes.AFFECTED.items():
            self.assertTrue(any(ROOT.glob(path)), path)
            for pattern in f"{row} {changes.ALWAYS}".split():
                self.assertTrue(fnmatch.filter(tests, pattern.rpartition(":")[2]), pattern)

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
