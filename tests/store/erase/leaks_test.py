"""After exit code 0, no file has the secret, whatever has happened to the log before (tests/chaos/leaks.py)."""

import unittest

from tests.chaos.leaks import judge_erasures
from tests.support.process import SEED, main


class Leaks(unittest.TestCase):
    def test_no_file_has_the_secret_with_or_without_compression(self):
        for seed in SEED, SEED + 1:
            judge_erasures(seed, rounds=3)


if __name__ == "__main__":
    main()
