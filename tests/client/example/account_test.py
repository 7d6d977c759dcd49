"""client/example/account.py keeps its invariant while writers race, and nodes and writers are killed."""

import concurrent.futures
import itertools
import os
import re
import signal
import subprocess
import sys
import threading
import unittest

from tests.docs import guide_runner
from tests.support.harness import BINARIES, REPOSITORY, TIMEOUT, wait_until
from tests.support.ring import Ring

EXAMPLE = REPOSITORY / "client" / "example" / "account.py"
ENVIRONMENT = dict(os.environ, PYTHONPATH=str(REPOSITORY / "client" / "python"))
WRITERS, DEPOSIT, KILLS = 4, 24, 3


class Account(unittest.TestCase):
    def setUp(self):
        # The hop delay lets several writers read a version before its successor is stored.
        self.ring = self.enterContext(Ring(BINARIES, nodes=3, settings={"ANEL_HOP_DELAY_MS": "20"}, feeds=True))
        self.ring.wait_healthy()
        self.feeds = ",".join(self.ring.feeds()).replace("tcp://", "")
        self.running = {}
        self.stopping = threading.Event()

    def change(self, amount, writer=0):
        """Runs the example once, and returns its exit code and output."""
        with subprocess.Popen([sys.executable, EXAMPLE, self.ring.addresses(), self.feeds, "ana", str(amount)], env=ENVIRONMENT,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as program:
            self.running[writer] = program
            try:
                printed = program.communicate(timeout=TIMEOUT)[0]
            finally:
                program.kill()
        return program.returncode, printed

    def withdraw_all(self, writer):
        """Returns the versions that this writer was told it had stored."""
        versions = []
        while not self.stopping.is_set():
            code, printed = self.change(-1, writer)
            if printed.endswith("insufficient funds\n"):
                break
            self.assertIn(code, (0, -signal.SIGKILL), printed)
            versions += map(int, re.findall(r"(?m)^ana/(\d+) ", printed))
        return versions

    def stored(self):
        """Returns the version and balance of each event in the log."""
        events = (re.match(rb"ana/(\d+) balance=(\d+)", message) for message in self.ring.output().messages)
        return [tuple(map(int, event.groups())) for event in events if event]

    def test_racing_writers_store_each_version_once_despite_kills(self):
        self.ring.anel("send", "banana/7 balance=1000 attempt=1").check_returncode()
        self.assertEqual(self.change(DEPOSIT), (0, f"ana/1 {DEPOSIT}\n"))
        with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
            try:
                writers = [pool.submit(self.withdraw_all, writer) for writer in range(WRITERS)]
                for kill in range(KILLS):
                    wait_until(lambda: len(self.stored()) > 2 + 5 * kill, "the writers make progress")
                    self.ring.nodes[kill].kill()
                    self.running[kill].kill()
                    self.ring.nodes[kill].start()
                    self.ring.wait_healthy()
                confirmed = list(itertools.chain.from_iterable(writer.result() for writer in writers))
            finally:
                self.stopping.set()
        self.assertEqual(self.stored(), [(1 + spent, DEPOSIT - spent) for spent in range(DEPOSIT + 1)])
        self.assertEqual(len(confirmed), len(set(confirmed)), "two writers were told that they had stored the same version")
        self.assertGreaterEqual(len(confirmed), DEPOSIT - KILLS)

    def test_the_guide_shows_the_example_and_its_output(self):
        self.assertIn(EXAMPLE.read_text(encoding="utf-8").split('"""\n\n', 1)[1], guide_runner.page("conditional-append"))
        session, = guide_runner.sessions("conditional-append")
        for old, new in ("python3", sys.executable), ("127.0.0.1:5001..5003", self.ring.addresses()), ("127.0.0.1:7001..7003", self.feeds):
            session = session.replace(old, new)
        with guide_runner.Player(cwd=EXAMPLE.parent, env=ENVIRONMENT) as player:
            player.play(session)
        self.assertEqual(self.stored(), [(1, 100), (2, 30)])


if __name__ == "__main__":
    unittest.main()
