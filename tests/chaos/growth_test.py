"""The long run tells a leak from a figure that fills up, jumps once, or fluctuates."""

import unittest

from tests.chaos.soak import SLACK, keeps_growing


class Growth(unittest.TestCase):
    def test_one_descriptor_for_every_ten_faults_is_a_leak(self):
        self.assertTrue(keeps_growing([60 + turn // 10 for turn in range(300)], SLACK["descriptors"]))

    def test_a_figure_that_levels_off_is_no_leak(self):
        for name, value in (("fills up", lambda turn: min(turn, 100)), ("jumps", lambda turn: 60 + 40 * (turn > 250)),
                            ("fluctuates", lambda turn: 60 + turn * 37 % 30)):
            self.assertFalse(keeps_growing([value(turn) for turn in range(300)], SLACK["descriptors"]), name)


if __name__ == "__main__":
    unittest.main()
