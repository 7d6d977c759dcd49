"""A sender or a consumer of client/example, installed and run as docs/guides/CLIENTS.md or READING.md says.

Usage: examples_test.py LANGUAGE [unittest arguments]. What it builds stays in build/examples for the next run.
"""

import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import unittest

import anel
from tests.support.harness import BINARIES, REPOSITORY, TIMEOUT, skip_file
from tests.support.killed_nodes import push_while_nodes_die
from tests.support.readers import RingWithFeeds
from tests.support.ring import Dealer, Ring, wait_until

LANGUAGE = sys.argv.pop(1)
FOLDER = REPOSITORY / "build" / "examples" / LANGUAGE
# Debian's own programs first, and no locale, as in a container or under cron.
ENVIRONMENT = dict(os.environ, PATH=f"/usr/bin:{os.environ['PATH']}", LC_ALL="C")
# They keep no files elsewhere.
ENVIRONMENT.update(npm_config_cache=str(FOLDER / "npm"), CARGO_HOME=str(FOLDER / "cargo"),
                   GOCACHE=str(FOLDER / "go"), JAVA_TOOL_OPTIONS="-XX:-UsePerfData")


def told(guide):
    """What the page tells people to type: what installs and builds, and what runs the client."""
    page = (REPOSITORY / "docs" / "guides" / guide).read_text(encoding="utf-8")
    block = re.search(rf"\n##+ {re.escape(LANGUAGE)}\n.*?```sh\n(.*?)```", page, re.DOTALL).group(1)
    *installing, running = block.replace("\\\n", "").strip().splitlines()
    return [shlex.split(line) for line in installing], shlex.split(running)


def is_installed(package):
    asked = subprocess.run(["dpkg-query", "-W", "-f", "${db:Status-Status}", package], capture_output=True, check=False)
    return asked.stdout == b"installed"


def prepare(commands):
    """Builds in a copy. What comes from Debian is there or not: ./dev test full installs it."""
    for name in ("example", "python"):
        shutil.copytree(REPOSITORY / "client" / name, FOLDER / name, dirs_exist_ok=True)
    for command in commands:
        if command[:2] == ["apt-get", "install"]:
            missing = [package for package in command[2:] if not is_installed(package)]
            if missing:
                skip_file(f"not installed: {' '.join(missing)}")
        elif not shutil.which(command[0]):
            skip_file(f"there is no {command[0]}")
        else:
            subprocess.run(command, cwd=FOLDER / "example", env=ENVIRONMENT, check=True)


class Sender(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        installing, cls.running = told("CLIENTS.md")
        prepare(installing)

    def command(self, nodes):
        """`env` takes the variables that may stand in front."""
        words = self.running[:self.running.index("<lines")]
        return ["env", *[nodes if word.startswith("127.0.0.1:") else word for word in words]]

    def test_every_line_is_written_once_while_nodes_die(self):
        push_while_nodes_die(self, BINARIES, self.command, cwd=FOLDER / "example", env=ENVIRONMENT)

    def test_the_example_ends_with_an_error_when_another_client_takes_its_name(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            with subprocess.Popen(self.command(ring.addresses()), stdin=subprocess.PIPE, stderr=subprocess.PIPE,
                                  cwd=FOLDER / "example", env=ENVIRONMENT) as program:
                try:
                    program.stdin.write(b"mine\n" * 100)
                    program.stdin.flush()
                    wait_until(lambda: len(ring.output().messages) == 100, "the first lines are durable")
                    with Dealer(ring, 0, "tea", 1) as other:
                        self.assertEqual(other.hello()[:3], ["welcome", "tea", 100])
                    _, said = program.communicate(b"not mine\n" * 100, timeout=TIMEOUT)
                finally:
                    program.kill()
            self.assertIn(b"conflict", said)
            self.assertNotEqual(program.returncode, 0)
            self.assertEqual(ring.output().messages, [b"mine"] * 100)
            self.assertEqual(ring.stop(), [0])


class Consumer(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        installing, cls.running = told("READING.md")
        prepare(installing)

    def setUp(self):
        self.ring = self.enterContext(RingWithFeeds(2, settings={"ANEL_FORMAT": "jsonl"}))
        self.ring.wait_healthy()
        self.cursor, self.printed = (pathlib.Path(self.ring.folder, name) for name in ("cursor", "printed"))
        self.feeds, self.lines = ",".join(self.ring.feeds()).replace("tcp://", ""), []

    def start(self, feeds):
        with self.printed.open("ab") as output:
            program = self.enterContext(subprocess.Popen([*self.running[:-2], feeds, self.cursor], stdout=output,
                                                         stderr=subprocess.PIPE, cwd=FOLDER / "example", env=ENVIRONMENT))
        self.addCleanup(program.kill)
        return program

    def send(self):
        """Sends more than fits into one answer."""
        with anel.Client(self.ring.addresses()) as client:
            for sequence in range(len(self.lines) + 1, len(self.lines) + 301):
                payload = f'{{"chá":"\\{sequence:0500}"}}'
                client.push(payload)
                self.lines.append(f"{sequence} {payload}")
            client.flush(TIMEOUT)

    def check_all_is_printed_once(self, program):
        wait_until(lambda: self.assertIsNone(program.poll()) or
                   self.cursor.exists() and f":{len(self.lines)}:" in self.cursor.read_text(), "the consumer catches up")
        self.assertEqual(self.printed.read_text(encoding="utf-8").splitlines(), self.lines)

    def test_the_consumer_resumes_after_it_is_killed_and_after_its_node_is(self):
        self.send()
        self.check_all_is_printed_once(program := self.start(self.feeds))
        program.kill()
        program.wait()
        self.send()
        self.check_all_is_printed_once(program := self.start(self.feeds))
        self.ring.nodes[0].kill()
        self.send()
        self.check_all_is_printed_once(program)

    def test_the_consumer_exits_with_the_reason_at_another_ring_or_at_a_client_port(self):
        self.cursor.write_text("0000000000000abc:1:")
        for feeds, reason in (self.feeds, b"other_ledger the"), (self.ring.addresses(), b"this is a client port"):
            program = self.start(feeds)
            self.assertIn(reason, program.communicate(timeout=TIMEOUT)[1])
            self.assertEqual(program.returncode, 1)


if __name__ == "__main__":
    unittest.main()
