"""The limits of reading that hold on any machine. READ_GIGABYTES is the output's size."""

import os
import tempfile
import unittest

from tests.bench import measure, musts, reading
from tests.bench.common import BINARIES, check_timing

GIGABYTES = float(os.environ.get("READ_GIGABYTES", 1))


class Reading(unittest.TestCase):
    def test_a_reader_beats_grep_keeps_up_with_cat_and_does_not_grow_with_the_output(self):
        work = self.enterContext(tempfile.TemporaryDirectory(dir=os.path.dirname(BINARIES)))  # /tmp may be memory
        for name in reading.FORMATS:
            figures = reading.measured(measure.Place(BINARIES, work, settles=False), name, GIGABYTES)
            for what, value, limit in musts.reading_ratios(figures):
                with self.subTest(what, format=name):
                    check_timing(f"{name}, {what}", value, limit)


if __name__ == "__main__":
    unittest.main()
