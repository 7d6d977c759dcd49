"""A node with an invalid configuration exits with the documented code, and prints one line that names the setting and its
valid values."""

import os
import pathlib
import re
import signal
import socket
import subprocess
import tempfile
import unittest

from tests.support.process import ANELD, BINARIES, Ring, free_ports, main, push_text


class Configuration(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory(prefix="anel-configuration-")
        self.addCleanup(self.folder.cleanup)

    def run_aneld(self, *arguments, **environment):
        clean = {key: value for key, value in os.environ.items()
                 if not key.startswith("ANEL_") and key not in ("ID", "PORT", "CLUSTER_PORT")}
        return subprocess.run([ANELD, *arguments], env=dict(clean, **environment), capture_output=True, text=True,
                              timeout=30, check=False, cwd=self.folder.name)

    def assert_refused(self, result, code, *words):
        self.assertEqual(result.returncode, code, result.stderr)
        lines = [line for line in result.stderr.splitlines() if line.startswith("aneld: ")]
        self.assertEqual(len(lines), 1, result.stderr)
        for word in words:
            self.assertIn(word, lines[0])

    def keys(self):
        """(key, variable) of each setting that --help lists."""
        rows = re.findall(r"^  --(\S+)\s+.*\((\w+)\)$", self.run_aneld("--help").stdout, re.MULTILINE)
        keys = [(flag.replace("-", "_"), variable) for flag, variable in rows]
        self.assertGreater(len(keys), 20)
        return keys

    def test_an_invalid_value_is_refused_for_every_setting(self):
        for key, variable in self.keys():
            if key == "data":
                continue  # any text may be a folder's name
            self.assert_refused(self.run_aneld(**{variable: "~wrong~"}), 2, key, "~wrong~", "environment", "must be")
            flag = "--" + key.replace("_", "-")
            self.assert_refused(self.run_aneld(flag, "~wrong~"), 2, key, "~wrong~", "flag", "must be")

    def test_a_node_exits_cleanly_if_it_is_stopped_while_resolving_its_host_name(self):
        def told_to_stop():
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
            os.kill(os.getpid(), signal.SIGTERM)  # it stays pending until the node checks
        result = subprocess.run([ANELD, "--data", self.folder.name, "--id", "0", "--advertise", "nobody.invalid"],
                                preexec_fn=told_to_stop, capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertIn("stopping on SIGTERM", result.stderr)

    def test_a_node_refuses_to_advertise_an_address_it_does_not_listen_on(self):
        for advertise, bind in (("192.0.2.1", "localhost"), ("127.0.0.2", "127.0.0.1"), ("::1", "0.0.0.0")):
            self.assert_refused(self.run_aneld("--data", self.folder.name, "--advertise", advertise, "--bind", bind), 2,
                                advertise, bind, "ANEL_BIND", "use the same address")

    def test_flags_override_environment_variables(self):
        result = self.run_aneld("--port", "5001", "--print-config", PORT="5002", ANEL_SESSIONS="3")
        for line in ("\nPORT=5001\n", "\nANEL_SESSIONS=3\n"):
            self.assertIn(line, result.stdout)

    def test_kubernetes_service_variables_are_not_mistaken_for_settings(self):
        expected = self.run_aneld("--print-config").stdout
        variables = [variable for _, variable in self.keys() if variable.endswith("_PORT")]
        self.assertIn("ANEL_HTTP_PORT", variables)
        for address in ("tcp://10.96.0.8:8080", "udp://10.96.0.8:53", "sctp://[fd00::8]:80"):
            result = self.run_aneld("--print-config", **dict.fromkeys(variables, address))
            self.assertEqual(result.stdout, expected, result.stderr)
        # No Service makes this variable, so somebody has meant it.
        self.assert_refused(self.run_aneld(PORT="tcp://10.96.0.8:8080"), 2, "port", "must be")

    def test_unknown_settings_are_refused(self):
        self.assert_refused(self.run_aneld("--tokn-timeout-ms", "3"), 2, "--tokn-timeout-ms")

    def test_a_password_in_the_ledger_url_is_never_shown(self):
        for servers, shown in (("a:1,b:2", "a:1,b:2"), ("me:secret@a:1,secret@b:2,c:3", "***@a:1,***@b:2,c:3"),
                               ("me:secret@secret/secret@a:1", "***@a:1"), ("me:secret,secret@a:1", "***,***@a:1")):
            result = self.run_aneld("--print-config", ANEL_LEDGER=f"nats://{servers}/orders")
            self.assertIn(f"ANEL_LEDGER=nats://{shown}/orders\n", result.stdout)

    def test_a_password_in_a_mistyped_ledger_url_is_never_shown(self):
        for arguments in (("--ledger", "nats://me:secret@a:1"), ("--ledger", "secret@a:1/orders"),
                          ("--leger=nats://me:secret@a:1/orders",)):
            with self.subTest(arguments):
                result = self.run_aneld(*arguments)
                self.assertNotIn("secret", result.stderr)
                self.assert_refused(result, 2, "***@a:1")
        self.assertNotIn("secret", self.run_aneld("--leger", "nats://me:secret@a:1/orders").stderr)

    def test_the_node_prints_its_help_and_its_version(self):
        result = self.run_aneld("--help")
        self.assertEqual(result.returncode, 0)
        self.assertIn("--token-timeout-ms", result.stdout)
        self.assertIn("aneld --data shared_data", result.stdout)
        self.assertTrue(self.run_aneld("--version").stdout.startswith("aneld "))

    # --- the folder ---------------------------------------------------------------------------------
    def start_in(self, folder, **more):
        client, control = free_ports(2)
        return self.run_aneld(PORT=str(client), CLUSTER_PORT=str(control), ANEL_DATA=folder, **more)

    def repair(self, *arguments, expected=0, **environment):
        done = subprocess.run([os.path.join(BINARIES, "anel"), "repair", *arguments, self.folder.name], text=True,
                              capture_output=True, env=environment, timeout=60, check=False)
        self.assertEqual(done.returncode, expected, done)
        return done.stdout + done.stderr

    def test_a_node_refuses_a_data_folder_that_is_not_an_existing_folder(self):
        self.assert_refused(self.start_in("/nowhere/at/all"), 12, "/nowhere/at/all")
        path = os.path.join(self.folder.name, "file")
        with open(path, "w", encoding="ascii"):
            pass
        self.assert_refused(self.start_in(path), 12, path)

    def test_a_foreign_output_file_is_left_alone_unless_adopted(self):
        path = os.path.join(self.folder.name, "output.txt")
        with open(path, "w", encoding="ascii") as file:
            file.write("somebody else's\n")
        self.assert_refused(self.start_in(self.folder.name), 12, "output.txt", "anel repair --adopt")
        self.assertIn("run anel repair --adopt", self.repair(expected=2))
        self.assertRegex(self.repair("--adopt", "--dry-run"), "set ANEL_FORMAT to choose\nwould be adopted")
        self.assertNotRegex(self.repair("--adopt", "--dry-run", ANEL_FORMAT="classic"), "cannot tell|jsonl")
        self.assertEqual(os.listdir(self.folder.name), ["output.txt"])
        self.assertRegex(self.repair("--adopt"), "cannot tell the output format.* the default, jsonl\n.*output format jsonl")
        with Ring(BINARIES, nodes=1, settings={"ANEL_DATA": self.folder.name}) as ring:
            ring.wait_healthy()
            push_text(ring, 0, "ours")
            ring.stop()
        with open(path, "rb") as file:
            self.assertTrue(file.read().startswith(b'somebody else\'s\n{"sequence":1,'))

    def test_adopted_text_keeps_its_format_by_default(self):
        with open(os.path.join(self.folder.name, "output.txt"), "w", encoding="ascii") as file:
            file.write('{"sequence":1}\n')
        self.assertIn("format classic", self.repair("--adopt", "--dry-run", ANEL_FORMAT="classic"))
        self.assertIn("invalid format 'xml'", self.repair("--adopt", expected=2, ANEL_FORMAT="xml"))
        self.assertIn("format jsonl", said := self.repair("--adopt", "--dry-run"))
        self.assertNotIn("cannot tell", said)
        with open(os.path.join(self.folder.name, "output.txt"), "w", encoding="ascii") as file:
            file.write("   \nContainer 0 \nMensagem: hello\n")
        self.assertIn("format classic", self.repair("--adopt"))

    def test_a_salvaged_ledger_gets_the_format_of_its_text_or_else_the_default(self):
        for before, messages, after in ("classic", 1, "classic"), ("jsonl", 1, "jsonl"), ("classic", 0, "jsonl"):
            self.setUp()
            data = self.folder.name
            with Ring(BINARIES, nodes=1, settings={"ANEL_DATA": data, "ANEL_FORMAT": before}) as ring:
                ring.wait_healthy()
                for _ in range(messages):
                    push_text(ring, 0, "hello")
                ring.stop()
                inner = pathlib.Path(data, ".anel")
                for path in inner / "ledger", *inner.glob("journal/*"), *inner.glob("checkpoint/*"), *inner.glob("index/*"):
                    path.write_bytes(b"x" * path.stat().st_size)
                self.assertEqual("cannot tell" in self.repair("--adopt", "--accept-loss"), messages == 0)
                self.assertIn(f"output: {after},", ring.anel("settings", data).stdout)

    # --- ports and ids ------------------------------------------------------------------------------
    def test_a_node_refuses_to_start_when_one_of_its_ports_is_in_use(self):
        names = ("PORT", "CLUSTER_PORT", "ANEL_HTTP_PORT", "ANEL_FEED_PORT")
        for taken in names:
            with socket.socket() as other:
                other.bind(("127.0.0.1", 0))
                other.listen()
                ports = dict(zip(names, map(str, free_ports(len(names)))))
                ports[taken] = str(other.getsockname()[1])
                self.assert_refused(self.run_aneld(ANEL_DATA=self.folder.name, **ports), 13, ports[taken], "choose another port")

    def test_a_node_refuses_to_start_with_a_duplicate_id(self):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            self.assert_refused(self.start_in(ring.data, ID="1"), 14, "id = 1", "choose an unused id")
            ring.wait_healthy()


if __name__ == "__main__":
    main()
