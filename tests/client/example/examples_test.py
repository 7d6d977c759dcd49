"""Installs and runs the senders and consumers in client/example, following its README.

Usage: examples_test.py LANGUAGE [unittest arguments]. What it builds stays in build/examples for the next run.
"""

import contextlib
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
from tests.support.ports import free_ports
from tests.support.reading import remove_on_purpose
from tests.support.ring import Dealer, Ring, push_text, wait_until

LANGUAGE = sys.argv.pop(1)
FOLDER = REPOSITORY / "build" / "examples" / LANGUAGE
# Debian's own programs first, and no locale, as in a container or under cron.
ENVIRONMENT = dict(os.environ, PATH=f"/usr/bin:{os.environ['PATH']}", LC_ALL="C")
# They keep no files elsewhere.
ENVIRONMENT.update(CARGO_HOME=str(FOLDER / "cargo"), GOCACHE=str(FOLDER / "go"), JAVA_TOOL_OPTIONS="-XX:-UsePerfData")


def told():
    """What the page tells people to type: what installs and builds, and what runs the client."""
    page = (REPOSITORY / "client" / "example" / "README.md").read_text(encoding="utf-8")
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


def ring_with_keys(test):
    """Returns a ring on which `tea` and `coffee` have keys, and the key `revoked` has been removed."""
    ring = test.enterContext(Ring(BINARIES, 1, feeds=True))
    ring.wait_healthy()
    ring.anel_key("new", "revoked")
    ring.anel_key("new", "coffee")
    ring.anel_key("remove", "revoked")
    ring.anel_key("new", "tea")
    ring.wait_served("tea")
    return ring


def check_warns_about_keys(test, ring, command):
    """The program keeps trying if its key is missing or revoked, but has to say so."""
    errors = {key: pathlib.Path(ring.folder, f"errors-{len(key)}") for key in ("", ring.key_file("revoked"))}
    for key, path in errors.items():
        with path.open("wb") as file:
            program = test.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stderr=file, cwd=FOLDER / "example",
                                                         env=ENVIRONMENT | {"ANEL_KEY": key}, bufsize=0))
        test.addCleanup(program.kill)
        with contextlib.suppress(BrokenPipeError):  # Java refuses any key at once
            program.stdin.write(b"one\n")
    for path in errors.values():
        wait_until(lambda: re.search("ANEL_KEY|needs a key|not authorized", path.read_text()), "the example warns")


class Sender(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        installing, cls.running = told()
        prepare(installing)

    def command(self, nodes):
        """`env` takes the variables that may stand in front."""
        words = self.running[:self.running.index("<lines")]
        return ["env", *[nodes if word.startswith("127.0.0.1:") else word for word in words]]

    def push(self, nodes, key="", lines="one\n"):
        return subprocess.run(self.command(nodes), input=lines, capture_output=True, text=True, timeout=TIMEOUT,
                              cwd=FOLDER / "example", env=ENVIRONMENT | {"ANEL_KEY": key}, check=False)

    def assert_fails(self, done, reason):
        self.assertRegex(done.stdout + done.stderr, reason)
        self.assertGreater(done.returncode, 0)

    def test_the_example_uses_a_key_or_reports_that_keys_are_unsupported(self):
        ring = ring_with_keys(self)
        done = self.push(ring.addresses(), ring.key_file("tea"))
        if LANGUAGE == "Java":
            self.assert_fails(done, "does not support CURVE.*anel send -")
            done = ring.anel("send", "--key", ring.key_file("tea"), "-", input="one\n")
        else:
            self.assert_fails(self.push(ring.addresses(), ring.key_file("coffee")), "wrong_name")
            self.assert_fails(self.push(ring.addresses(), ring.key_file("absent")), "(?i)no such file")
            self.assert_fails(self.push(ring.addresses(), os.devnull), "ANEL_KEY|key file")
        self.assertEqual(done.returncode, 0, done.stderr)
        check_warns_about_keys(self, ring, self.command(ring.addresses()))
        self.assertEqual(ring.output().messages.count(b"one"), 1)

    @unittest.skipIf(LANGUAGE == "Python", "the library warns and tries the other nodes")
    def test_the_example_exits_with_an_error_when_given_a_feed_port(self):
        with Ring(BINARIES, 1, feeds=True) as ring:
            ring.wait_healthy()
            self.assert_fails(self.push(ring.feed(0).removeprefix("tcp://")), "refused: .*feed")

    def test_every_line_is_written_once_while_nodes_die(self):
        push_while_nodes_die(self, BINARIES, self.command, cwd=FOLDER / "example", env=ENVIRONMENT)

    def test_the_example_fails_over_within_a_port_range_and_keeps_carriage_returns(self):
        with Ring(BINARIES, nodes=2) as ring:
            ring.wait_healthy()
            ring.nodes[0].kill()
            first, last = (node.port for node in ring.nodes)
            for invalid in f"127.0.0.1:{last}..{first}", "":
                self.assert_fails(self.push(invalid), "HOST:FIRST..LAST|ValueError")
            done = self.push(f"127.0.0.1:{first}..{last}", lines="a\rb\r\nc")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(ring.output().messages, [rb"a\rb\r", b"c"])

    def test_the_example_stops_after_a_restore_that_loses_its_lines(self):
        ring = self.enterContext(Ring(BINARIES, nodes=1))
        program = self.enterContext(subprocess.Popen(self.command(ring.addresses()), stdin=subprocess.PIPE, bufsize=0,
                                                     stderr=subprocess.PIPE, cwd=FOLDER / "example", env=ENVIRONMENT))
        self.addCleanup(program.kill)

        def store(line):
            program.stdin.write(line + b"\n")
            wait_until(lambda: line.decode() in ring.anel("read", "--raw", ring.data).stdout, "the line is durable", step=0.1)
        store(b"kept")
        self.assertEqual(ring.anel("backup", ring.data, backup := f"{ring.folder}/backup").returncode, 0)
        store(b"lost")
        store(b"sent after the ack for the previous line")
        ring.restore(backup)
        with contextlib.suppress(BrokenPipeError):
            wait_until(lambda: program.stdin.write(b"next\n") and program.poll() is not None, "the example stops", step=0.2)
        self.assertRegex(program.communicate(timeout=TIMEOUT)[1], b"a restore has lost|other_history")
        self.assertEqual(program.returncode, 1)

    def test_the_example_fails_when_another_client_takes_its_client_id(self):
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
        installing, cls.running = told()
        prepare(installing)

    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, 2, settings={"ANEL_FORMAT": "jsonl"}, feeds=True))
        self.ring.wait_healthy()
        self.cursor, self.printed = (pathlib.Path(self.ring.folder, name) for name in ("cursor", "printed"))
        self.feeds, self.lines = ",".join(self.ring.feeds()).replace("tcp://", ""), []

    def start(self, feeds, key=""):
        with self.printed.open("ab") as output:
            program = self.enterContext(subprocess.Popen([*self.running[:-2], feeds, self.cursor], stdout=output,
                                                         stderr=subprocess.PIPE, cwd=FOLDER / "example",
                                                         env=ENVIRONMENT | {"ANEL_KEY": key}))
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

    def check_all_is_printed_once(self, program, deleted=0):
        wait_until(lambda: self.assertIsNone(program.poll()) or
                   self.cursor.exists() and f":{len(self.lines)}:" in self.cursor.read_text(), "the consumer catches up")
        self.assertEqual(self.printed.read_text(encoding="utf-8").splitlines(), self.lines[deleted:])

    def test_the_consumer_resumes_after_a_consumer_or_node_crash(self):
        self.send()
        self.check_all_is_printed_once(program := self.start(self.feeds))
        program.kill()
        program.wait()
        self.send()
        self.check_all_is_printed_once(program := self.start(self.feeds))
        self.ring.nodes[0].kill()
        self.send()
        self.check_all_is_printed_once(program)

    def test_the_consumer_fails_over_within_a_port_range(self):
        ring = Ring(BINARIES, 1, settings={"ANEL_FEED_PORT": str(port := free_ports(2)[1])})
        push_text(self.enterContext(ring), 0, "one")
        self.assertIn(b"HOST:FIRST..LAST", self.start(f"127.0.0.1:{port}..{port - 1}").communicate(timeout=TIMEOUT)[1])
        self.start(f"127.0.0.1:{port - 1}..{port}")
        wait_until(lambda: self.printed.read_text().startswith("1 one\n"), "the consumer prints the message")

    def test_a_new_consumer_starts_at_the_oldest_retained_message(self):
        self.send()
        self.assertEqual(self.ring.anel("rotate").returncode, 0)
        self.send()
        remove_on_purpose(pathlib.Path(self.ring.data, "output.000001.txt"))
        self.check_all_is_printed_once(self.start(self.feeds), deleted=300)

    def test_the_consumer_uses_a_key_or_reports_that_keys_are_unsupported(self):
        ring = ring_with_keys(self)
        feed = ring.feed(0).removeprefix("tcp://")
        check_warns_about_keys(self, ring, [*self.running[:-2], feed, self.cursor])
        self.start(feed, ring.key_file("tea"))
        wait_until(lambda: self.printed.read_text().startswith("1 in\n"), "the consumer prints the first message")

    def test_the_consumer_fails_when_given_another_ring_or_a_client_port(self):
        self.cursor.write_text("0000000000000abc:1:")
        for feeds, reason in (self.feeds, b"other_ledger the"), (self.ring.addresses(), b"this is a client port"):
            program = self.start(feeds)
            self.assertIn(reason, program.communicate(timeout=TIMEOUT)[1])
            self.assertEqual(program.returncode, 1)


if __name__ == "__main__":
    unittest.main()
