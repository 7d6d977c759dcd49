"""The readers of Python, asyncio and C++ follow the traces in tests/traces/consumers."""

import unittest
from datetime import datetime, timezone

from tests.client.consumer_traces import check_trace
from tests.support.harness import BINARIES, TIMEOUT
from tests.support.library_readers import READERS
from tests.support.ring import Ring, push_text


def one_node():
    return Ring(BINARIES, 1, feeds=True)


class Traces(unittest.TestCase):
    def test_names(self):
        check_trace(self, "names", one_node, READERS)

    def test_restores(self):
        check_trace(self, "restores", one_node, READERS)

    def test_folders(self):
        check_trace(self, "folders", one_node, READERS)


class Starts(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(one_node())
        self.ring.wait_healthy()
        for text in "one", "two":
            push_text(self.ring, 0, text)

    def first_read(self, kind, feed, **options):
        reader = kind(feed, name=kind.__name__, **options)
        self.addCleanup(reader.close)
        sequence = reader.read(TIMEOUT).sequence
        self.assertTrue(reader.done(TIMEOUT))
        return sequence

    def test_a_time_applies_only_to_a_new_name(self):
        start = datetime(2000, 1, 1, tzinfo=timezone.utc)
        for kind in READERS:
            self.assertEqual([self.first_read(kind, self.ring.feed(0), start=start) for _ in "ab"], [1, 2], kind)


if __name__ == "__main__":
    unittest.main()
