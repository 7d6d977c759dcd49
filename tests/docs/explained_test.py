"""Runs the experiments in docs/start/explained.md in order on one ring, and checks the results that the page describes."""

import os
import re
import subprocess
import tempfile
import unittest

from tests.docs.common import BINARIES, REPOSITORY, need_default_ports, wait_healthy
from tests.support.watched_process import SHELL_REPORTS_CRASH

# What each experiment must print. The first block only names helpers.
EXPECTED = {
    "Experiment 1": [r"Mensagem: I came to node 0", r"Mensagem: I came to node 4"],
    "Experiment 2": [r"the holder is node \d", r"ring: healthy", r"clean: output and ledger agree"],
    "Experiment 3": [r"^real", r"clean: output and ledger agree"],
    "Experiment 4": [r"^100000$"],
    "Experiment 5": [r"^real", r"code 1"],
    "Experiment 6": [r"nobody gets it"],
    "Experiment 7": [r"DIFFERS", r"code 1", r"repaired", r"clean: output and ledger agree"],
    "Experiment 8": [r"fenced: the ledger refused", r"^the old holder writes\na new holder writes\nthe old holder tries again$"],
}


def blocks():
    """[(title, commands)] of every shell block of section 7."""
    text = (REPOSITORY / "docs" / "start" / "explained.md").read_text(encoding="utf-8")
    section = text.split("## 7. Break it yourself")[1].split("\n## ")[0]
    parts = re.split(r"^### (Experiment \d+).*$", section, flags=re.MULTILINE)
    return [(title, "".join(re.findall(r"^```sh\n(.*?)^```", part, re.MULTILINE | re.DOTALL)))
            for title, part in zip(["helpers", *parts[1::2]], parts[::2])]


class Explained(unittest.TestCase):
    def setUp(self):
        need_default_ports()
        self.folder = tempfile.TemporaryDirectory()
        self.environment = {**os.environ, "PATH": f"{BINARIES}:/usr/bin:{os.environ['PATH']}"}
        self.ring = subprocess.Popen(["anel", "up", "--clients", "0", "--quiet"], cwd=self.folder.name, env=self.environment,
                                     stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        wait_healthy()

    def tearDown(self):
        # Whatever an experiment left behind, in the ring of this test alone.
        self.bash(dict(blocks())["helpers"] + "kill -CONT $(pids); kill -9 $(pids); true", 60)
        self.ring.kill()
        said = self.ring.communicate()[1]
        self.folder.cleanup()
        self.assertLessEqual(set(re.findall(r"node \d ended with ([^;]*)", said)), {"signal 9", "exit code 0"}, said)

    def bash(self, commands, seconds):
        return subprocess.run(["bash", "-c", commands], cwd=self.folder.name, env=self.environment, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=seconds)

    def test_the_experiments_give_the_documented_results(self):
        (_, helpers), *experiments = blocks()
        self.assertEqual([title for title, _ in experiments], list(EXPECTED))
        for title, commands in experiments:
            with self.subTest(title):
                done = self.bash(f"{helpers}\nset -e\n{commands}", 180)
                self.assertEqual(done.returncode, 0, f"{title}:\n{done.stdout}")
                self.assertNotRegex(done.stdout, SHELL_REPORTS_CRASH)
                for expected in EXPECTED[title]:
                    self.assertRegex(done.stdout, re.compile(expected, re.MULTILINE), title)


if __name__ == "__main__":
    os.environ.pop("ANEL_NODES", None)
    unittest.main()
