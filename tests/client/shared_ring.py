"""A base class whose tests all share one ring."""

import sys
import unittest


class SharedRing(unittest.TestCase):
    """Its tests use `self.ring`, whose nodes must all end by themselves, with exit code 0, after the last of them."""

    @classmethod
    def share(cls, ring):
        cls.ring = ring
        try:
            ring.start()
            ring.wait_healthy()
        except BaseException:
            ring.__exit__(*sys.exc_info())
            raise

    @classmethod
    def tearDownClass(cls):
        try:
            codes = cls.ring.stop()
        except BaseException:
            cls.ring.__exit__(*sys.exc_info())
            raise
        cls.ring.__exit__(None, None, None)
        assert codes == [0] * len(cls.ring.nodes), codes

    def times_in_output(self, payload):
        return self.ring.output().messages.count(payload)
