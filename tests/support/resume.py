"""A base class for the tests of `anel send --resume` and `--follow`."""

import json
import os
import pathlib
import subprocess
import unittest

from anel.producer_state import parse_state
from tests.support.process import BINARIES, TIMEOUT, Dealer, Ring, wait_until
from tests.support.watched_process import Watched


def numbered(first, last, word="line"):
    return [f"{word} {number}".encode() for number in range(first, last + 1)]


def text_of(lines):
    return b"".join(line + b"\n" for line in lines)


class ResumeTest(unittest.TestCase):
    """Provides a ring and a source file `app.log` in its own folder, and starts senders with the client id `tea`."""

    MODE = ()  # the command-line options that select the source

    def setUp(self, nodes=1, **settings):
        self.ring = self.enterContext(Ring(BINARIES, nodes=nodes, settings=settings))
        self.ring.wait_healthy()
        self.home = pathlib.Path(self.ring.folder)
        self.logs = self.home / "logs"
        self.logs.mkdir()
        self.log = self.logs / "app.log"
        self.state_file = self.home / ".local" / "state" / "anel" / "tea.state"
        self.errors = self.home / "errors"
        self.errors.touch()
        self.expected = []

    def start(self, *arguments, mode=None, before=(), **options):
        command = [*before, os.path.join(BINARIES, "anel"), "send", "--id", "tea", "--nodes", self.ring.addresses(),
                   *(self.MODE if mode is None else mode), *arguments]
        if "--follow" in command and "--grace-period" not in command:
            command += ["--grace-period", str(TIMEOUT)]  # a single slow sync can take longer than the default
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("ANEL_", "XDG_"))}
        with self.errors.open("ab") as errors:
            sender = Watched(command, env=environment | {"HOME": str(self.home)}, cwd=self.logs, bufsize=0,
                             stdout=subprocess.PIPE, stderr=errors, stdin=subprocess.PIPE, **options)
        return self.enterContext(sender)

    def send(self, *arguments, code=0, given=b"", **options):
        """Runs a sender until it exits, and returns its standard error."""
        self.errors.write_bytes(b"")
        sender = self.start(*arguments, **options)
        self.printed = sender.communicate(given, timeout=TIMEOUT)[0]
        self.assertEqual(sender.returncode, code, self.stderr())
        return self.stderr()

    def stderr(self):
        return self.errors.read_text()

    def write(self, count, path=None, expected=True):
        """Appends `count` new, unique lines to the source file."""
        self.written = getattr(self, "written", 0) + count
        lines = numbered(self.written - count + 1, self.written)
        with open(path or self.log, "ab") as file:
            file.write(text_of(lines))
        if expected:
            self.expected += lines
        return lines

    def wait_for_all(self):
        wait_until(lambda: len(self.ring.output().messages) >= len(self.expected), "all lines are in the ledger")
        self.assert_all()

    def assert_all(self):
        messages = self.ring.output().messages
        wrong = [pair for pair in zip(messages, self.expected) if pair[0] != pair[1]][:3]
        self.assertEqual((len(messages), wrong), (len(self.expected), []), self.stderr())

    def state(self):
        """Returns the last complete line of the state file, which lists only the most recently changed files."""
        lines = self.state_file.read_bytes().split(b"\n")[:-1] if self.state_file.exists() else []
        return json.loads(lines[-1].rpartition(b" ")[0]) if lines else {"runs": 0, "batches": []}

    def start_with_session(self, *arguments, **options):
        before = self.state()["runs"]
        sender = self.start(*arguments, **options)
        wait_until(lambda: self.state()["runs"] != before or sender.poll() is not None, "the sender has its session")
        self.assertIsNone(sender.poll(), self.stderr())
        return sender

    def kill_before_ack(self, sender, give, written):
        """Kills the sender after it has recorded a new batch, but before it has an ack. Only the first `written` messages
        of that batch reach the ledger. give() must supply the new lines to the sender, and return them."""
        wait_until(lambda: not self.state()["batches"], "the sender has its acks")
        self.ring.nodes[0].kill()
        messages = give()
        wait_until(lambda: sum(one["messages"] for one in self.state()["batches"]) == len(messages), "all is recorded")
        sender.kill()
        sender.wait()
        self.ring.nodes[0].start()
        self.ring.wait_healthy()
        state = self.state()
        with Dealer(self.ring, 0, "tea", parse_state(state["producer"]).instance) as dealer:
            self.assertEqual(dealer.hello(sent=1)[0], "welcome")
            if written:
                dealer.push(state["count"] + 1, [[0, message] for message in messages[:written]])
                dealer.receive_ack(state["count"] + written)
