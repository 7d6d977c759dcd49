"""Tests that the status judge detects each kind of incorrect status, and accepts a correct one."""

import unittest

from tests.support.status_judge import Sample, find_wrong_status


def first_lie(**overrides):
    """Judges 100 s of a working ring during a fault. Each override maps a second to a field. @return (second, lie) or None"""
    samples = []
    for second in range(100):
        usual = Sample(second, True, second, second, {"feed": second}, 0)
        samples.append(usual._replace(**{field: at(second) for field, at in overrides.items()}))
        if lie := find_wrong_status(samples):
            return second, lie
    return None


class WrongStatus(unittest.TestCase):
    def assert_lie(self, second, words, **overrides):
        at, lie = first_lie(**overrides)
        self.assertEqual(at, second)
        self.assertIn(words, lie)

    def test_a_correct_status_is_accepted(self):
        self.assertIsNone(first_lie())
        self.assertIsNone(first_lie(acks=lambda second: 0, is_healthy=lambda second: second < 30))

    def test_a_healthy_status_without_acks_is_an_error(self):
        self.assert_lie(40, "no client has had an ack", acks=lambda second: min(second, 10))

    def test_a_healthy_status_with_a_stale_feed_is_an_error(self):
        self.assert_lie(41, "has been behind", feed_ends=lambda second: {"feed": min(second, 10)})

    def test_a_warning_must_clear_after_the_fault_ends(self):
        self.assert_lie(71, "outlived", is_healthy=lambda second: False, seconds_since_fault=lambda second: second - 10)


if __name__ == "__main__":
    unittest.main()
