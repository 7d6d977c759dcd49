"""Tests a new user's experience: commands find the ring, their hints work, and every mistake produces an error message."""

import fcntl
import itertools
import json
import os
import pathlib
import re
import select
import shutil
import subprocess
import sys
import tempfile
import unittest

import zmq

from tests.support.process import BINARIES, REPOSITORY, TIMEOUT, Ring, free_ports, main, push_text, try_until, wait_until

ANEL = os.path.join(BINARIES, "anel")
NOBODY = 65534
PLAIN = {name: value for name, value in os.environ.items() if not name.startswith("ANEL_")}


class WithRing(unittest.TestCase):
    def start(self, nodes=1, **settings):
        self.ring = self.enterContext(Ring(BINARIES, nodes=nodes, settings=settings))
        self.data = pathlib.Path(self.ring.data)
        self.ring.wait_healthy()

    def anel(self, *arguments, code=0, **variables):
        """Runs in the data folder, without any setting. @return all that it has printed."""
        done = subprocess.run([ANEL, *arguments], cwd=self.data, env=PLAIN | variables, timeout=TIMEOUT, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertIn(done.returncode, code if isinstance(code, tuple) else (code,), done.stdout)
        return done.stdout

    def log(self):
        return self.ring.log_tail(0, 1000)


class Discovery(WithRing):
    def test_commands_find_the_node_ports_through_the_data_folder(self):
        self.start(3)
        self.anel("send", "hello")
        self.assertEqual(self.anel("read", "--raw"), "hello\n")
        self.assertEqual(re.findall(r"(?m)^\S+:(\d+) ", self.anel("status", "--timeout", str(TIMEOUT))),
                         [str(node.port) for node in self.ring.nodes])

    def test_anel_status_inside_one_container_shows_all_nodes(self):
        self.start(3)
        container = {"ANEL_DATA": str(self.data), "PORT": str(self.ring.nodes[1].port)}
        said = self.anel("status", "--timeout", str(TIMEOUT), **container)
        self.assertEqual(re.findall(r"(?m)^\S+:(\d+) ", said), [str(node.port) for node in self.ring.nodes])
        self.ring.nodes[1].kill()
        self.anel("status", "--healthy", "--timeout", "0.2", code=4, **container)  # its health is its own

    def test_the_status_reports_an_expected_node_that_is_missing(self):
        self.start(2, ANEL_NODES_EXPECTED="2")
        self.ring.nodes[0].kill()
        self.ring.wait_healthy([1])
        self.assertIn("the ring has 1 of 2 nodes", self.anel("status", "--timeout", str(TIMEOUT), code=1))
        self.anel("status", "--healthy", "--timeout", str(TIMEOUT), code=1)
        self.anel("status", "--healthy", "--timeout", str(TIMEOUT), ANEL_DATA=str(self.data), PORT=str(self.ring.nodes[1].port))


class OwnRingOnly(WithRing):
    """The ring of self.data is stopped, and another ring has taken over its port."""

    def setUp(self):
        self.start()
        self.node = self.ring.nodes[0]
        self.ring.stop()
        self.other = Ring(BINARIES, nodes=1)
        self.other.nodes[0].environment["PORT"] = str(self.node.port)
        self.enterContext(self.other).wait_healthy()
        push_text(self.other, 0, "other")
        self.addCleanup(lambda: self.assertEqual(self.anel("read", "--raw", self.other.data), "other\n"))
        self.addCleanup(lambda: self.assertEqual(sorted(os.listdir(self.other.data)), [".anel", "output.txt"]))

    def assert_nothing_is_reached(self, words, **variables):
        for command, code in (["send", "stray"], (1, 3)), (["rotate"], 1), (["status"], 4), (["status", "--healthy"], 4):
            try_until(lambda seconds: words in self.anel(*command, "--timeout", str(seconds), code=code, **variables),
                      f"{command} says why", seconds=0.2)

    def test_no_port_is_guessed_for_a_folder_without_nodes(self):
        self.assert_nothing_is_reached("no node is running")
        self.assert_nothing_is_reached("no node is running", ANEL_DATA=f"{self.data}/not-yet")

    def test_a_registered_address_is_not_enough(self):
        """A node in a container registers an address that leads to another ring on the host."""
        entry = self.enterContext(open(self.data / ".anel/nodes/0", "r+b", buffering=0))
        entry.write(pathlib.Path(self.other.data, ".anel/nodes/0").read_bytes())
        fcntl.lockf(entry, fcntl.LOCK_EX)
        self.assert_nothing_is_reached("belongs to another ring")
        self.assert_nothing_is_reached("belongs to another ring", ANEL_DATA=str(self.data), PORT=str(self.node.port))

    def test_a_folder_argument_wins_over_the_environment(self):
        container = {"ANEL_DATA": self.other.data, "PORT": str(self.node.port)}
        for command, code in ("status", 4), ("rotate", 1):
            for variables in container, {"ANEL_NODES": self.other.addresses()}:
                self.anel(command, self.data, "--timeout", "0.2", code=code, **variables)
            self.anel(command, self.data, "--timeout", "0.2", "--nodes", self.other.addresses(), code=code)

    def test_commands_notice_a_node_that_starts_later_on_another_port(self):
        waiting = [self.enterContext(subprocess.Popen([ANEL, *command, "--timeout", str(TIMEOUT)], cwd=self.data, env=PLAIN,
                                                      stdout=subprocess.DEVNULL))
                   for command in (["send", "plain"], ["rotate"], ["status"],
                                   ["send", "--id", "a", "--resume", "--state", f"{self.ring.folder}/state", "--file", os.devnull])]
        self.anel("send", "--timeout", "0.2", "too early", code=(1, 3))
        self.node.environment["PORT"] = str(*free_ports(1))
        self.node.start()
        codes = [process.wait(TIMEOUT) for process in waiting]
        self.assertIn(codes.pop(2), (0, 1, 3))  # the node has answered, but may not have formed its ring yet
        self.assertEqual(codes, [0, 0, 0])
        self.assertEqual(self.anel("read", "--raw"), "plain\n")

    def test_an_unreadable_register_is_an_error(self):
        def as_stranger(*command):
            user = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.geteuid() == 0 else {}
            return subprocess.run([ANEL, *command], env=PLAIN | {"ANEL_DATA": str(self.data)}, cwd="/", timeout=TIMEOUT,
                                  capture_output=True, text=True, check=False, **user)
        for path in self.ring.folder, self.other.folder, self.other.data, f"{self.other.data}/output.txt":
            os.chmod(path, 0o755)
        for hidden in ".anel", ".anel/nodes", ".anel/nodes/0":
            (self.data / hidden).chmod(0)
            for command in ["send", "stray"], ["rotate"], ["status"]:
                self.assertRegex(as_stranger(*command).stderr, "cannot find the nodes of .*Permission denied.*specify --nodes")
            self.assertEqual(as_stranger("status", "--timeout", str(TIMEOUT), "--nodes", self.other.addresses()).returncode, 0)
            (self.data / hidden).chmod(0o755)


class Hints(WithRing):
    """Each case does what it is told, and finds a ring that works and has all its messages."""

    def start_with_one_message(self):
        self.ring = Ring(BINARIES, nodes=1)
        self.addCleanup(self.ring.__exit__, None, None, None)
        self.data, self.node = pathlib.Path(self.ring.data), self.ring.nodes[0]
        if os.geteuid() == 0 and self.node_can_be_nobody():  # then root mends the folder of another user
            os.chmod(self.ring.folder, 0o755)
            os.chown(self.data, NOBODY, NOBODY)
            self.node.command = [*self.as_nobody(), *self.node.command]
        self.ring.start()
        push_text(self.ring, 0, "one")

    @staticmethod
    def as_nobody():
        return [shutil.which("setpriv"), f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]

    def node_can_be_nobody(self):
        return subprocess.run([*self.as_nobody(), ANEL, "--version"], capture_output=True, check=False).returncode == 0

    def refusal(self):
        self.node.start()
        self.assertIn(self.node.process.wait(TIMEOUT), (11, 12))
        return self.ring.log_tail(0, 1)

    def follow(self, said):
        """Runs the first command that a text names, and then what that one names, until one succeeds."""
        for _ in range(3):
            if owner := re.search(r"chown -R \S+ \S+", said):
                subprocess.run(owner[0].split(), check=True)
                said = self.refusal()
            hint = re.search(r"anel (repair(?: --adopt)?(?: /[\w/.-]*\w)?)", said)
            self.assertTrue(hint, said)
            done = self.ring.anel(*hint[1].split(), cwd=self.data)
            if done.returncode == 0:
                return
            said = done.stdout + done.stderr
            self.assertNotIn("CANNOT", said)
        self.fail(f"the advice leads in a circle: {said}")

    def test_a_node_reports_the_path_of_a_segment_it_cannot_open(self):
        self.start_with_one_message()
        if os.geteuid() == 0 and not self.node_can_be_nobody():
            self.skipTest("root may open every file")
        self.node.kill()
        (self.data / ".anel/journal/1").chmod(0)
        self.assertIn(".anel/journal/1", self.refusal())

    def remove(self):
        (self.data / "output.txt").unlink()

    def replace(self):
        shutil.copy(self.data / "output.txt", self.data / "edited")
        os.replace(self.data / "edited", self.data / "output.txt")

    def restore(self):
        backup = pathlib.Path(self.ring.folder, "backup")
        self.anel("backup", self.data, backup)
        self.remove()
        shutil.rmtree(self.data / ".anel")
        shutil.copytree(backup, self.data, dirs_exist_ok=True)

    def test_commands_explain_what_happened_to_a_missing_or_replaced_output(self):
        askers = {"node": self.refusal,
                  "doctor": lambda: self.anel("doctor", "--port", str(self.node.port), self.data, code=3),
                  "verify": lambda: self.anel("verify", self.data, code=(0, 1)),
                  "repair": lambda: self.anel("repair", self.data, code=1)}
        for mishap, name in itertools.product((self.remove, self.replace, self.restore), askers):
            with self.subTest(mishap=mishap.__name__, asked=name):
                self.start_with_one_message()
                self.ring.stop()
                mishap()
                if (mishap, name) != (self.remove, "node"):  # a node writes that text again by itself
                    self.follow(askers[name]())
                self.ring.start()
                self.ring.wait_healthy()
                push_text(self.ring, 0, "two")
                self.assertEqual(self.anel("read", "--raw"), "one\ntwo\n")
                self.ring.stop()

    def test_root_changes_ownership_only_of_files_that_belong_to_the_ring(self):
        self.start_with_one_message()
        if self.data.stat().st_uid != NOBODY:
            self.skipTest("it needs root, and programs that another user can run")
        self.ring.stop()
        outside = pathlib.Path(self.ring.folder, "outside")
        outside.mkdir()
        others = [outside / "linked", outside / "named twice", self.data / "output.log"]
        for file in others:
            file.touch()
        (self.data / ".anel" / "folder").symlink_to(outside)
        (self.data / ".anel" / "file").symlink_to(others[0])
        (self.data / ".anel" / "second name").hardlink_to(others[1])
        os.chown(self.data / "output.txt", 0, 0)
        self.anel("repair", code=2)
        self.assertEqual((self.data / "output.txt").stat().st_uid, 0)  # it could be any private file of root's
        (self.data / "output.txt").chmod(0o644)
        self.anel("repair", code=2)  # it refuses the links
        self.assertEqual((self.data / "output.txt").stat().st_uid, NOBODY)
        self.assertEqual({one.stat().st_uid for one in [outside.parent, outside, *others]}, {0})

    def test_a_node_prints_the_command_that_resets_its_data_folder(self):
        self.start_with_one_message()
        self.assertIn("running", self.anel("reset", "--yes", self.data, code=2))
        self.ring.stop()
        (self.data / "output.txt").unlink()
        self.anel("repair", "--adopt", self.data)  # so that the journal no longer has the message
        (self.data / "output.txt").unlink()
        (self.data / ".anel_notes").touch()
        self.assertIn(f"anel reset {self.data}", self.refusal())
        self.assertIn("add --yes", self.anel("reset", self.data, code=1))
        self.assertTrue((self.data / ".anel" / "ledger").exists())
        self.anel("reset", "--yes", self.data)
        self.assertEqual(os.listdir(self.data), [".anel_notes"])
        self.ring.start()
        self.assertEqual(push_text(self.ring, 0, "afresh"), 1)

    def test_without_a_folder_anel_reset_spares_the_log_in_anel_data(self):
        self.start_with_one_message()
        self.ring.stop()
        elsewhere = self.enterContext(tempfile.TemporaryDirectory())
        done = subprocess.run([f"{BINARIES}/anel", "reset", "--yes"], cwd=elsewhere, env=os.environ | {"ANEL_DATA": self.ring.data},
                              capture_output=True, text=True, timeout=TIMEOUT, check=False)
        self.assertEqual((done.returncode, os.path.exists(f"{self.ring.data}/.anel/ledger")), (2, True))
        self.assertIn("anel reset --yes FOLDER", done.stderr)

    def test_a_foreign_output_file_is_changed_only_in_an_explicitly_named_folder(self):
        self.data = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ".", "shared_data":
            output = self.data / folder / "output.txt"
            output.parent.mkdir(exist_ok=True)
            output.write_text("results")
            for command in ("reset", "--yes"), ("repair", "--adopt"):
                self.assertIn(", so nothing was changed", self.anel(*command, code=2))
            self.assertEqual((os.listdir(output.parent), output.read_text()), (["output.txt"], "results"))
            self.anel("reset", "--yes", folder)
            self.assertFalse(output.exists())
        self.anel("reset", "--yes")  # nothing is left in shared_data


class Conventions(WithRing):
    data = None  # most of these need no ring

    def test_the_help_lists_the_commands_in_groups(self):
        text = self.anel("--help")
        self.assertEqual((self.anel(code=2), self.anel("help")), (text, text))
        self.assertEqual(self.anel("help", "send"), self.anel("send", "--help"))
        groups = {name: re.findall(r"(?m)^  (\w+)", rows) for name, rows in re.findall(r"(\w+) commands:\n((?:  .*\n)+)", text)}
        self.assertEqual(list(groups), ["Basic", "Operator", "Other", "Optional"])
        self.assertEqual(groups["Basic"], ["up", "send", "watch", "read", "status"])
        self.assertEqual(groups["Optional"], ["gateway", "backup", "restore", "migrate", "export", "erase", "sign", "prove"])

    def test_a_misspelt_command_gets_a_suggestion(self):
        for typed, meant in {"stauts": "status", "sned": "send", "keys": "key", "doc": "doctor"}.items():
            said = f"anel: {typed} is not a command; did you mean anel {meant}?\n"
            self.assertEqual((self.anel(typed, code=2), self.anel("help", typed, code=2)), (said, said))
        for typed in "ls", "frobnicate", "":
            self.assertEqual(self.anel(typed, code=2), f"anel: {typed} is not a command; see anel --help\n")

    def test_messages_use_the_singular_for_a_count_of_one(self):
        self.start()
        copy, rows = f"{self.ring.folder}/copy", f"{self.ring.folder}/rows"
        self.assertRegex(self.anel("send", "one"), r"(?m)^Stored 1 message \(sequence 1\) in \d+ m?s$")
        self.assertEqual(self.ring.anel("rotate").returncode, 0)
        for command, count in (["verify"], "1 message"), (["backup", ".", copy], "1 message"), (["export", ".", rows], "1 row"):
            said = self.anel(*command)
            self.assertRegex(said, rf"\b{count}\b")
            self.assertNotRegex(said, r"\b1 [a-z]+s\b")
        self.assertIn("Stored 2 messages (last sequence 3)", self.anel("send", "two", "three"))

    def test_a_connection_error_includes_the_address(self):
        address = f"127.0.0.1:{free_ports(1)[0]}"
        for command in ["send", "hi"], ["rotate"]:
            try_until(lambda seconds: f"(at {address})" in self.anel(*command, "--nodes", address, "--timeout", str(seconds), code=1),
                      "an attempt has failed within the timeout", seconds=0.3)


class NoSilentFailures(WithRing):
    def test_a_misspelt_environment_variable_is_reported(self):
        self.start(ANEL_RETENTION_DAY="30", ANEL_SERVICE_HOST="10.0.0.1", ANEL_SERVICE_PORT_CLIENTS="5000",
                   ANEL_PORT="tcp://10.0.0.1:5000", ANEL_PORT_5000_TCP_PROTO="tcp")
        self.assertEqual(re.findall(r"(\w+) is not a known variable; did you mean (\w+)", self.log()),
                         [("ANEL_RETENTION_DAY", "ANEL_RETENTION_DAYS")])
        self.assertIn("did you mean ANEL_NODES", self.anel("read", ANEL_NODE="127.0.0.1:1"))

    def test_anel_up_refuses_a_format_that_conflicts_with_the_folder(self):
        self.start()
        self.ring.stop()
        said = self.anel("up", "--format", "jsonl", "--nodes", "1", "--base-port", str(free_ports(1)[0]), ".", code=2)
        self.assertRegex(said, "uses the classic format.*anel reset.*ANEL_FORMAT=jsonl on a new folder.*anel send")

    def test_the_hint_for_another_format_carries_the_messages_into_a_new_folder(self):
        self.start()
        self.anel("send", "one", "two\nlines", "", "back\\slash")
        self.ring.stop()
        self.ring.nodes[0].environment["ANEL_FORMAT"] = "jsonl"
        self.ring.start()
        hint = wait_until(lambda: re.search(r"the ledger has classic.* with ANEL_FORMAT=(\w+) .*: (anel read .*)", self.log()),
                          "the node warns")
        with Ring(BINARIES, nodes=1, settings={"ANEL_FORMAT": hint[1]}) as new:
            new.wait_healthy()
            subprocess.run(["bash", "-o", "pipefail", "-c", hint[2].replace("NEW_FOLDER", new.data)], check=True,
                           env=PLAIN | {"PATH": f"{BINARIES}:{PLAIN['PATH']}"}, timeout=TIMEOUT)
            lines = pathlib.Path(new.data, "output.txt").read_text(encoding="utf-8").splitlines()
        self.assertEqual([json.loads(line)["message"] for line in lines], ["one", "two\nlines", "", "back\\slash"])

    def test_a_bare_node_writes_jsonl_and_the_demo_keeps_that_format(self):
        self.start(ANEL_FORMAT="")
        self.anel("send", "hello")
        self.assertIn("mode: strict\noutput: jsonl", self.anel("status", "--timeout", str(TIMEOUT)))
        self.ring.stop()
        (self.data / "output.txt").unlink()  # the demo must know the format even before it has repaired the folder
        said = self.anel("up", "--nodes", "1", "--clients", "0", "--base-port", str(free_ports(1)[0]), "--http-base-port", "0",
                         "--pull-port", "0", "--seconds", "0.1", ".")
        self.assertNotIn("ANEL_FORMAT", said)
        self.assertEqual(json.loads((self.data / "output.txt").read_bytes())["message"], "hello")

    def test_a_node_logs_a_connection_from_a_zeromq_push_socket(self):
        self.start()
        push_text(self.ring, 0, "from the right socket")
        self.assertNotIn("PUSH or PUB", self.log())
        with self.ring.context.socket(zmq.PUSH) as pusher:
            pusher.linger = 0
            pusher.connect(self.ring.address(0))
            wait_until(lambda: "use REQ instead, or PUSH to anel send --pull" in self.log(), "the node says what is wrong")

    def test_clients_and_readers_report_when_no_node_is_reachable(self):
        nowhere = f"127.0.0.1:{free_ports(1)[0]}"
        commands = [[sys.executable, "-c", f"import anel; anel.Client('{nowhere}').send('a', timeout=600)"],
                    [sys.executable, "-c", f"import anel; next(iter(anel.Reader('{nowhere}')))"],
                    [ANEL, "send", "--nodes", nowhere, "--timeout", "600", "a"], [ANEL, "watch", nowhere]]
        environment = dict(PLAIN, PYTHONPATH=str(REPOSITORY / "client" / "python"))
        programs = [self.enterContext(subprocess.Popen(one, env=environment, stderr=subprocess.PIPE)) for one in commands]
        for program in programs:
            self.addCleanup(program.kill)
        for program in programs:
            self.assertTrue(select.select([program.stderr], [], [], TIMEOUT)[0], program.args)
            self.assertIn(nowhere.encode(), program.stderr.readline(), program.args)


if __name__ == "__main__":
    main()
