"""The commands in docs/guides/reading.md and its reference page, and the example reader in docs/reference/protocol.md, work as
documented."""

import json
import os
import re
import subprocess
import sys
import unittest

from tests.docs import guide_runner
from tests.docs.common import REPOSITORY, TIMEOUT, throw_away_ring, wait_until

PAGE = (REPOSITORY / "docs" / "guides" / "reading.md").read_text(encoding="utf-8").split("\n## In a program")[0]
REFERENCE = (REPOSITORY / "docs" / "reference" / "reading.md").read_text(encoding="utf-8")


def blocks(text, language):
    return re.findall(rf"^```{language}\n(.*?)^```", text, re.MULTILINE | re.DOTALL)


class Reading(unittest.TestCase):
    def start(self, **settings):
        self.ring, self.folder = throw_away_ring(self, **settings)

    def shell(self, commands, code=0):
        """@return what they print, errors included"""
        environment = {"PATH": os.environ["PATH"], "ANEL_NODES": self.ring.nodes}
        done = subprocess.run(["sh", "-ec", commands], cwd=self.folder, env=environment, text=True, timeout=TIMEOUT,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertEqual(done.returncode, code, f"{commands}\n{done.stdout}")
        return done.stdout

    def test_each_command_of_the_page_works(self):
        self.start(format="jsonl")
        # guides_test.py runs those that are shown with their output.
        choices, resume, rewind, forward = blocks(PAGE, "sh")
        self.shell("anel send 'hello, ring'; anel send --id orders/7 two three; anel send four")
        chosen = {}
        for line in choices.splitlines():
            printed = self.shell(line.replace("anel watch", "anel watch --count 4"))
            chosen[line.split()[2]] = [json.loads(row)["sequence"] for row in printed.splitlines()]
        self.assertEqual([chosen[option] for option in ("--sequence", "-n", "--client")], [[2, 3], [1, 2, 3, 4], [3]])
        self.shell(f"{resume}anel send five\n{resume}")
        self.assertEqual((self.folder / "billing.txt").read_text(), "hello, ring\ntwo\nthree\nfour\nfive\n")
        self.shell(f"anel read --reader billing >/dev/null\n{rewind}")
        self.assertEqual(self.shell("anel read --reader billing --raw --exec cat"), "two\nthree\nfour\nfive\n")
        # Without a receiver's address curl fails, so nothing may be committed.
        (self.folder / "sink.sh").write_text(next(text for heading, _, text in guide_runner.blocks("forwarding") if heading == "HTTP"))
        self.assertIn("sequences 1 to 5 not delivered", self.shell(forward.replace("watch", "read --batch-ms 600000"), code=1))
        self.assertIn(forward.split("--reader")[1], self.shell("anel watch --help"))

    def test_the_json_row_and_the_error_match_the_reference_page(self):
        self.start(format="classic")
        self.shell("anel send 'hello, ring'; anel rotate; anel send two; anel rotate")
        self.shell("anel send three four; anel rotate")
        shown, printed = json.loads(blocks(REFERENCE, "json")[0]), json.loads(self.shell("anel read --sequence 1 --json"))
        self.assertEqual(list(printed.items()), list((shown | {"time": printed["time"]}).items()))
        os.remove(self.folder / "shared_data" / "output.000003.txt")
        error = re.search(r"^anel read: .*\n", REFERENCE, re.MULTILINE)[0]
        self.assertEqual(self.shell("anel read --raw", code=1), "hello, ring\ntwo\n" + error)

    def test_the_example_reader_in_the_protocol_starts_at_the_oldest_file(self):
        self.start(format="classic")
        self.shell("anel send removed; anel rotate; anel send one two; rm shared_data/output.000001.txt")
        wait_until(lambda: self.shell("anel prune >/dev/null 2>&1; anel read --raw 2>&1; true") == "one\ntwo\n", "the file is given up")
        protocol = (REPOSITORY / "docs" / "reference" / "protocol.md").read_text(encoding="utf-8")
        program, = blocks(protocol.split("# Part 3")[1], "python")
        with subprocess.Popen(["timeout", str(TIMEOUT), sys.executable, "-c", program.replace("127.0.0.1:7001", self.ring.feeds)],
                              stdout=subprocess.PIPE) as reader:
            self.shell("anel send three")
            expected = b"2 b'one'\n3 b'two'\n4 b'three'\n"
            printed = reader.stdout.read(len(expected))
            reader.terminate()
        self.assertEqual(printed, expected)


if __name__ == "__main__":
    unittest.main()
