"""Tests the test runner, tests/run.py. It must fail on unlisted skips, cover the slow tiers with their parts, and
build only what the selected tests need."""

import datetime
import json
import pathlib
import re
import subprocess
import unittest

import yaml

from tests import run
from tests.support.harness import BINARIES, REPOSITORY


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
        tests = {"unit.client": run.labels_of(test) for test in labelled("full") if test["name"] == "unit.client"}
        self.assertEqual((run.needs("target", tests), run.needs("packages", tests)), (["unit_client"], []))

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

    def test_continuous_integration_runs_each_part_of_the_second_tier_once(self):
        script = re.findall(r"dev test full --part (\w+)", (REPOSITORY / ".ci/run").read_text(encoding="utf-8"))
        jobs = yaml.safe_load((REPOSITORY / ".github/workflows/ci.yml").read_text(encoding="utf-8"))["jobs"]
        self.assertCountEqual(script + jobs["second-tier"]["strategy"]["matrix"]["part"], run.FULL_PARTS)


if __name__ == "__main__":
    unittest.main()
