"""Counts and reports beyond their stated limits are refused with one line."""

import json

from tests.support.process import main
from tests.support.reading import SingleNodeRing, lines, run
from tests.support.signing import SigningTest


class Limits(SigningTest):
    def setUp(self):
        super().setUp()
        self.ring = self.enterContext(SingleNodeRing("jsonl"))

    def test_two_million_distinct_values_are_counted_but_not_one_more(self):
        for first in range(0, 2_000_000, 100_000):
            self.ring.write([json.dumps({"id": list(range(first, first + 100_000))}).encode()])
        self.assertEqual(self.run_ok("read", self.ring.data, "--count-by", "id", "--json").count(b"\n"), 2_000_000)
        self.ring.write([b'{"id":-1}'])
        self.assert_fails(run("read", self.ring.data, "--count-by", "id"), 1, "more than 2000000 distinct values")

    def test_a_report_of_too_many_messages_is_refused(self):
        self.run_ok("send", "--nodes", self.ring.addresses(), "-", input=lines([b'{"a":1}'] * 500_001))
        self.assert_fails(run("export", self.ring.data, self.workdir / "report", "--heads", self.heads, "--where", "a=1"),
                          1, "more than 500000 messages")


if __name__ == "__main__":
    main()
