"""The runner of the tests fails on a skip that is not listed, and its parts cover the last tier."""

import json
import pathlib
import subprocess
import unittest

from tests import run
from tests.support.harness import BINARIES


class Runner(unittest.TestCase):
    def test_only_a_listed_skip_passes(self):
        results = [run.Result("a.whole", "skipped", 0, "skipped: no engine\n"),
                   run.Result("a.case", "passed", 0, "test_v6 (__main__.A.test_v6) ... skipped 'no IPv6'\n"),
                   run.Result("a.silent", "skipped", 0, ""), run.Result("a.ran", "passed", 0, "")]

        def failed(allowed):
            return [result.name for result in run.unexpected_skips(results, allowed)]
        self.assertEqual(failed("# *\n"), ["a.whole", "a.case", "a.silent"])
        self.assertEqual(failed("a.case, *: no IPv6\na.whole: another reason\n"), ["a.whole", "a.silent"])

    def test_each_test_of_the_last_tier_is_in_one_part(self):
        listed = json.loads(subprocess.check_output(
            ["ctest", "--test-dir", pathlib.Path(BINARIES).parent, "--show-only=json-v1", "--label-regex", "^release$"]))
        self.assertGreater(len(listed["tests"]), 30)
        for test in listed["tests"]:
            parts = [part for part, names in run.PARTS.items() if run.is_chosen(test["name"], names)]
            self.assertEqual(len(parts), 1, f"{test['name']} is in these PARTS of tests/run.py: {parts}")


if __name__ == "__main__":
    unittest.main()
