"""Tests the test runner, tests/run.py. It must fail on unlisted skips, cover the slow tiers with their parts, and
build only what the selected tests need."""

import argparse
import contextlib
import datetime
import io
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import yaml

from tests import run
from tests.support.harness import BINARIES, REPOSITORY

KNOWN = run.tests_of("", pathlib.Path(BINARIES).parent)


def labelled(label):
    command = ["ctest", "--test-dir", pathlib.Path(BINARIES).parent, "-C", "AllTiers", "--show-only=json-v1",
               "--label-regex", f"^{label}$"]
    return json.loads(subprocess.check_output(command))["tests"]


class Runner(unittest.TestCase):
    def test_the_runner_fails_on_a_skip_that_is_not_listed(self):
        results = [run.Result("a.whole", "skipped", 0, "skipped: no engine\n"),
                   run.Result("a.case", "passed", 0, "test_v6 (__main__.A.test_v6) ... skipped 'no IPv6'\n"),
                   run.Result("a.silent", "skipped", 0, ""), run.Result("a.ran", "passed", 0, "")]

        def failed(allowed):
            return [result.name for result in run.unexpected_skips(results, allowed)]
        self.assertEqual(failed("# *\n"), ["a.whole", "a.case", "a.silent"])
        self.assertEqual(failed("a.case, *: no IPv6\na.whole: another reason\n"), ["a.whole", "a.silent"])

    def test_a_folder_name_selects_only_the_tests_of_its_cheapest_tier(self):
        known = {"a.one": {"quick"}, "a.two": {"full"}, "a.two.long": {"release"}, "b.one": {"full"}, "b.two": {"release"}}
        for name, wanted in {"a": ["a.one"], "a.two": ["a.two"], "a.two.long": ["a.two.long"], "b": ["b.one"], "c": []}.items():
            self.assertEqual(list(run.select(known, [name], {"quick"}, is_strict=False)), wanted)
        self.assertEqual(list(run.select(known, ["a.two"], {"release"}, is_strict=True)), ["a.two.long"])

    def test_running_a_unit_test_builds_only_its_own_program(self):
        tests = {"client.unit": run.labels_of(test) for test in labelled("full") if test["name"] == "client.unit"}
        self.assertEqual((run.needs("target", tests), run.needs("packages", tests)), (["unit_client"], []))

    def chosen_by(self, path, *tiers):
        return run.tests_of_path(KNOWN, pathlib.Path(path), {"quick", *tiers})

    def test_a_test_file_selects_its_own_tests(self):
        for path, wanted in {"tests/store/repair/salvage_test.cpp": ["tests/store/repair/salvage_test.cpp"],
                             "tests/programs/aneld/lifecycle_test.py": ["programs.aneld.lifecycle"],
                             "tests/layout/layering_test.py": ["layout.layering"],
                             "tests/traces/election.trace": ["traces.election"],
                             "tests/store/verify": ["store.verify.unit"], "tests/support": [], "LICENSE": []}.items():
            self.assertEqual(self.chosen_by(path), wanted)

    def test_every_test_file_can_be_run_by_its_path(self):
        files = [path.relative_to(REPOSITORY) for path in (REPOSITORY / "tests").rglob("*_test.*")
                 if path.suffix in (".cpp", ".py", ".sh")]
        self.assertGreater(len(files), 200)
        self.assertEqual([str(file) for file in files if not self.chosen_by(file)], [])

    def test_a_source_selects_the_tests_at_the_same_path_whatever_their_kind(self):
        for path in "store/erase", "store/erase/rewrite.cpp":
            self.assertCountEqual(self.chosen_by(path), ["store.erase.unit", "store.erase.erase", "store.erase.backups", "store.erase.leftovers"])
        self.assertLessEqual({"store.erase.interruptions", "store.erase.nats"}, set(self.chosen_by("store/erase", "full")))
        self.assertEqual(self.chosen_by("store/repair/healing/heal.cpp"), self.chosen_by("tests/store/repair"))
        self.assertIn("common.os.unit", self.chosen_by("common/os"))  # although it is in the second tier
        self.assertLessEqual({"ring.core.unit", "ring.ledger.unit"}, set(self.chosen_by("ring")))

    def test_a_command_also_selects_the_tests_of_the_code_that_does_its_work(self):
        self.assertLessEqual({"programs.anel.first_use", "store.erase.erase"}, set(self.chosen_by("programs/anel/erase/command.cpp")))
        self.assertNotIn("store.erase.erase", self.chosen_by("programs/anel/prune.cpp"))

    def test_every_source_folder_has_tests(self):
        sources = {path.parent.relative_to(REPOSITORY) for top in ("ring", "store", "programs", "common", "client")
                   for path in (REPOSITORY / top).rglob("*.cpp")}
        self.assertEqual([str(folder) for folder in sources if not self.chosen_by(folder)], [])
        for folder in (REPOSITORY / "store").glob("*/"):
            self.assertTrue((REPOSITORY / "tests/store" / folder.name).is_dir(), folder)

    def test_each_folder_runs_its_unit_tests(self):
        folders = {path.parent.relative_to(REPOSITORY / "tests") for path in (REPOSITORY / "tests").rglob("*_test.cpp")}
        self.assertEqual({".".join([*folder.parts, "unit"]) for folder in folders} - KNOWN.keys(), set())

    def test_a_unit_test_program_runs_only_the_cases_in_the_given_path(self):
        program = pathlib.Path(BINARIES, "unit_store")
        for path, wanted in {"tests/store/repair/": ["repairs", "salvage"], "tests/store/repair/salvage_test.cpp": ["salvage"]}.items():
            listed = subprocess.check_output([program, "--list_content", "--", path], stderr=subprocess.STDOUT, text=True)
            self.assertCountEqual(re.findall(r"(?m)^\w+", listed), wanted)

    def test_a_path_without_tests_gets_one_clear_line(self):
        def choose(name):
            with mock.patch.multiple(run, dev=mock.DEFAULT, tests_of=lambda _: KNOWN):
                return list(run.choose(argparse.Namespace(tier="quick", rest=False, names=[name])))
        for name, wanted in {"shared_data": "shared_data has no tests; give a test file", "no/such": "no test or path 'no/such'"}.items():
            with contextlib.redirect_stderr(io.StringIO()) as said, self.assertRaises(SystemExit) as ended:
                choose(name)
            self.assertEqual(ended.exception.code, 2)
            self.assertRegex(said.getvalue(), rf"\Adev test: .*{wanted}.*\n\Z")
        self.assertIn("ring.ledger.unit", choose("ring/ledger"))
        with mock.patch.dict(os.environ, DEV_CALLED_IN=str(REPOSITORY / "tests/store")):
            self.assertEqual(choose("./verify/"), ["store.verify.unit"])

    def test_each_release_test_belongs_to_exactly_one_part(self):
        tests = labelled("release")
        self.assertGreater(len(tests), 30)
        for test in tests:
            parts = [part for part, names in run.PARTS.items() if run.is_chosen(test["name"], names)]
            self.assertEqual(len(parts), 1, f"{test['name']} is in these PARTS of tests/run.py: {parts}")

    def test_each_name_in_a_part_selects_a_release_test(self):
        tests = [test["name"] for test in labelled("release")]
        for name in (name for names in run.PARTS.values() for name in names if not run.prefix_of(name)):
            self.assertTrue(any(run.is_chosen(test, [name]) for test in tests), name)

    def test_each_release_part_has_its_night(self):
        nights = [datetime.date(2027, 12, 25) + datetime.timedelta(days) for days in range(len(run.PARTS))]
        self.assertCountEqual(map(run.part_of_day, nights), run.PARTS)

    def test_the_parts_of_the_second_tier_contain_each_of_its_tests_once(self):
        tests = {test["name"]: set() for test in labelled("full")}
        named = []
        for name in (name for names in run.FULL_PARTS.values() for name in names if not run.prefix_of(name)):
            chosen = [test for test in tests if run.is_chosen(test, [name])]
            self.assertTrue(chosen, f"{name} is no test of the second tier")
            named += chosen
        self.assertCountEqual([*named, *run.without_named_parts(tests)], tests)

    def test_continuous_integration_begins_with_the_command_of_the_readme_and_fails_on_a_skip(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(REPOSITORY / ".ci", folder / ".ci")
        (folder / "dev").write_text('#!/bin/sh\necho "$*"\nexec "$PYTHON" -c "from tests import run; print(run.parse().strict)"\n')
        (folder / "dev").chmod(0o755)
        printed = subprocess.check_output([folder / ".ci/run"], env=os.environ | {"PYTHON": sys.executable}, text=True)
        self.assertEqual(printed.splitlines()[:4], ["test", "True", "lint-new", "True"])

    def test_continuous_integration_runs_each_part_of_the_second_tier_once(self):
        script = re.findall(r"dev test full --part (\w+)", (REPOSITORY / ".ci/run").read_text(encoding="utf-8"))
        jobs = yaml.safe_load((REPOSITORY / ".github/workflows/ci.yml").read_text(encoding="utf-8"))["jobs"]
        self.assertCountEqual(script + jobs["second-tier"]["strategy"]["matrix"]["part"], run.FULL_PARTS)


if __name__ == "__main__":
    unittest.main()
