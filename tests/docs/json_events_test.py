"""The recipes for JSON events in docs/guides/search.md work with the real tools, whatever else the log contains."""

import json
import os
import pathlib
import re
import subprocess
import sys

from tests.support.json_events import PAYLOADS, STRINGS
from tests.support.kubernetes import from_conda
from tests.support.process import BINARIES, REPOSITORY, TIMEOUT, main
from tests.support.reading import ReadingTest, SingleNodeRing

GUIDE = (REPOSITORY / "docs/guides/search.md").read_text(encoding="utf-8")
SECTION = GUIDE.split("\n## Query JSON events\n")[1].split("\n## ")[0]
SHELL, SQL, PYTHON, LNAV = re.findall(r"(?ms)^```\w+\n(.*?)^```", SECTION)
SEND, JQ, JQ_SKIPPED, SAVE = SHELL.splitlines()
USERS = ["ana", "bia", "caio", "u0012345"]
# The sequence numbers of the lines without `json`. The guide's own commands send the last one.
SKIPPED = [sequence for sequence, payload in enumerate(PAYLOADS, 1) if payload in STRINGS] + [len(PAYLOADS) + 2]


class WithEvents(ReadingTest):
    def setUp(self):
        self.ring = self.enterContext(SingleNodeRing("jsonl"))
        pathlib.Path(self.ring.folder, "shared_data").symlink_to(self.ring.data)
        pathlib.Path(self.ring.folder, "client").symlink_to(REPOSITORY / "client")
        self.ring.write(PAYLOADS)
        self.shell(f"{SEND}\n{SAVE}")

    def lines_of(self, *command):
        environment = {"PATH": f"{BINARIES}:{os.environ['PATH']}", "ANEL_NODES": self.ring.addresses(), "HOME": self.ring.folder}
        printed = subprocess.check_output(command, cwd=self.ring.folder, env=environment, stdin=subprocess.DEVNULL, timeout=TIMEOUT)
        return [line.decode() for line in printed.splitlines()]

    def shell(self, commands):
        return self.lines_of("bash", "-eo", "pipefail", "-c", commands)


class StandardTools(WithEvents):
    def test_jq_finds_each_event_or_shows_that_it_was_skipped(self):
        self.assertEqual(self.shell(JQ), USERS)
        self.assertEqual([json.loads(line)["sequence"] for line in self.shell(JQ_SKIPPED)], SKIPPED)

    def test_python_finds_each_event_or_shows_that_it_was_skipped(self):
        printed = [line.partition("skipped: ") for line in self.lines_of(sys.executable, "-c", PYTHON)]
        self.assertEqual([user for user, _, _ in printed if user], USERS)
        self.assertEqual([json.loads(row)["sequence"] for _, _, row in printed if row], SKIPPED)

    def test_a_payload_fools_grep_but_not_the_client_filter(self):
        self.ring.write([b"the real one"], "admin")
        self.assertGreater(len(self.shell(re.search(r"`(grep '\"client.*?)`", SECTION)[1] + " shared_data/output.txt")), 1)
        self.assertEqual(self.shell(re.search(r"`(anel read --client.*?)`", SECTION)[1] + " --raw"), ["the real one"])


class DuckDB(WithEvents):
    @classmethod
    def setUpClass(cls):
        cls.duckdb = from_conda("duckdb", "duckdb-cli=1.5.1") / "duckdb"

    def test_the_query_counts_the_events_beside_the_longest_line(self):
        self.ring.write([b'{"a":"%s"}' % (b"\x7f" * (2**20 - 8))])
        self.shell(SAVE)
        counts, skipped = (self.lines_of(self.duckdb, "-jsonlines", "-c", query) for query in SQL.split(";")[:-1])
        self.assertEqual(sorted(tuple(json.loads(row).values()) for row in counts), [(user, 1) for user in USERS])
        self.assertEqual([json.loads(row)["skipped"] for row in skipped], [*SKIPPED, SKIPPED[-1] + 1])


class Lnav(WithEvents):
    def test_the_format_file_shows_the_sender_and_the_payload(self):
        shown = "\n".join(self.shell(LNAV.rstrip() + " -n"))
        self.assertIn(' 1 writer {"verb":"create","user":"ana"}\n', shown)
        self.assertIn(" writer a stray line\n", shown)
        self.assertIn("12345678901234567890123", shown)


if __name__ == "__main__":
    main()
