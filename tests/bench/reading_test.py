"""Checks those performance limits for reading that do not depend on the machine. READ_GIGABYTES sets the size of the output."""

import os
import tempfile
import unittest

from tests.bench import measure, reading
from tests.support.harness import BINARIES, check_timing

GIGABYTES = float(os.environ.get("READ_GIGABYTES", 1))


class Reading(unittest.TestCase):
    def test_a_reader_beats_grep_keeps_up_with_cat_and_does_not_grow_with_the_output(self):
        work = self.enterContext(tempfile.TemporaryDirectory(dir=os.path.dirname(BINARIES)))  # /tmp may be memory
        for name in reading.FORMATS:
            figures = reading.measured(measure.Place(BINARIES, work, quick=True), name, GIGABYTES * 1e9)
            for limit in reading.RATIOS:
                with self.subTest(limit.what, format=name):
                    check_timing(f"{name}, {limit.what}", limit.value([figures]), limit.at_most)


if __name__ == "__main__":
    unittest.main()
