"""A forked child cannot use the client, producer and reader that it inherits, but it can exit."""

import subprocess
import unittest

from tests.support.harness import BINARIES, TIMEOUT
from tests.support.ring import Ring


class Forks(unittest.TestCase):
    def check(self, *command):
        with Ring(BINARIES, nodes=1, feeds=True) as ring:
            ring.wait_healthy()
            feed = ring.feed(0).removeprefix("tcp://")
            done = subprocess.run([*command, ring.addresses(), feed], timeout=TIMEOUT, check=False)
            self.assertEqual(done.returncode, 0)
            self.assertEqual(ring.output().messages, [b"first", b"second", b"child", b"parent", b"row"])

    def test_inherited_cpp_objects_fail_only_in_the_child(self):
        self.check(f"{BINARIES}/fork_driver")


if __name__ == "__main__":
    unittest.main()
