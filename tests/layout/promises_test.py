"""Each promise of the design has a unit test that names it, so that a reader can get from the promise to its tests."""

import re
import unittest

from tests.support.harness import REPOSITORY


class Promises(unittest.TestCase):
    def test_the_unit_tests_name_exactly_the_promises_of_the_design(self):
        promised = set(re.findall(r"(?m)^- \*\*(S\d+), (.+?)\.\*\*", (REPOSITORY / "docs/internals/design.md").read_text(encoding="utf-8")))
        named = {promise for file in (REPOSITORY / "tests").rglob("*_test.cpp")
                 for promise in re.findall(r"// Promise (S\d+): (.+)\.\nBOOST_\w+_CASE", file.read_text(encoding="utf-8"))}
        self.assertGreaterEqual(len(promised), 7)
        self.assertEqual(named, promised)


if __name__ == "__main__":
    unittest.main()
