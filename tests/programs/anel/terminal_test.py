"""Tests `anel` in a terminal and in scripts: the live status table, JSON output, and the documented exit codes."""

import fcntl
import json
import os
import pty
import re
import select
import signal
import socket
import struct
import subprocess
import tempfile
import termios
import urllib.request

import zmq

from tests.support.harness import anel_commands
from tests.support.process import (BINARIES, TIMEOUT, TIMEOUT_MS, Output, Ring, free_port_ranges, free_ports, main,
                                   output_bytes, push_text, unittest, wait_until)

ANEL = os.path.join(BINARIES, "anel")
PRINT_NO_DATA = {"erase", "migrate", "mirror", "reset", "rotate", "completion", "help", "demo", "gateway", "setup"}


def help_of(*words):
    return subprocess.run([ANEL, *words, "--help"], capture_output=True, text=True, timeout=60, check=True).stdout


class Watching(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Ring(BINARIES, nodes=2))
        cls.ring.wait_healthy()

    def watch(self, *arguments, **options):
        command = [ANEL, "status", "--watch", "--interval-ms", "50", "--timeout", str(TIMEOUT),
                   "--nodes", self.ring.addresses(), *arguments]
        process = subprocess.Popen(command, **options)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def test_live_status_prints_one_json_line_per_refresh(self):
        watching = self.watch("--json", stdout=subprocess.PIPE, text=True)
        looks = [json.loads(watching.stdout.readline()) for _ in range(3)]
        watching.send_signal(signal.SIGINT)
        self.assertEqual(watching.wait(20), 0)
        watching.stdout.close()
        for look in looks:
            self.assertEqual(look["ring"], "healthy")
            self.assertEqual([node["status"]["node"] for node in look["nodes"]], [0, 1])
        self.assertLess(looks[0]["time_ms"], looks[2]["time_ms"])

    def on_a_terminal(self, until, columns=200, stops_output=False, **environment):
        """What it writes to a terminal until that holds for the text; then Ctrl-C is typed."""
        leader, follower = pty.openpty()
        fcntl.ioctl(follower, termios.TIOCSWINSZ, struct.pack("HHHH", 50, columns, 0, 0))
        clean = {key: value for key, value in os.environ.items() if key not in ("NO_COLOR", "TERM")}
        watching = self.watch(stdin=follower, stdout=follower, start_new_session=True,
                              preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
                              env=dict(clean, **{"TERM": "xterm", **environment}))
        os.close(follower)
        text = ""

        def read():
            nonlocal text
            text += os.read(leader, 65536).decode()
            return until(text)
        try:
            wait_until(read, "the table is drawn")
            if stops_output:
                os.write(leader, b"\x13")  # Ctrl-S, so the next write blocks
                while select.select([leader], [], [], 0.5)[0]:
                    read()
            os.write(leader, b"\x03")
            self.assertEqual(watching.wait(20), 0)
        finally:
            os.close(leader)
        return text

    def test_the_status_table_is_redrawn_in_place_and_in_colour(self):
        text = self.on_a_terminal(lambda text: text.count("ring: healthy") >= 3)
        self.assertRegex(text, r"ADDRESS +NODE")
        self.assertIn("\x1b[32mring: healthy", text)
        # Up over the head, two nodes, the mode, the settings and the last line.
        self.assertEqual(text.count("\x1b[7A\r"), text.count("ADDRESS") - 1)

    def test_ctrl_c_during_a_write_to_the_terminal_is_not_an_error(self):
        self.on_a_terminal(lambda text: "ring: healthy" in text, stops_output=True)

    def test_the_no_color_variable_disables_colours(self):
        text = self.on_a_terminal(lambda text: text.count("ring: healthy") >= 2, NO_COLOR="1")
        self.assertNotRegex(text, r"\x1b\[\d*m")
        self.assertIn("\x1b[7A\r", text)

    def test_the_status_table_fits_a_narrow_terminal(self):
        text = self.on_a_terminal(lambda text: text.count("ADDRESS") >= 3, columns=40)
        for line in re.sub(r"\x1b\[[0-9;]*[A-Za-z]", "", text).replace("\r", "\n").splitlines():
            self.assertLessEqual(len(line.removeprefix("^C")), 40)

    def test_live_status_prints_successive_plain_tables_to_a_pipe(self):
        watching = self.watch(stdout=subprocess.PIPE, text=True)
        text = "".join(watching.stdout.readline() for _ in range(13))
        watching.send_signal(signal.SIGTERM)
        self.assertEqual(watching.wait(20), 0)
        watching.stdout.close()
        self.assertNotIn("\x1b", text)
        self.assertEqual(text.count("ADDRESS"), 2)
        self.assertRegex(text, r"ring: healthy   - messages/s   \d\d:\d\d:\d\d UTC\n")

    def test_live_status_shows_the_message_rate(self):
        watching = self.watch(stdout=subprocess.PIPE, text=True)
        self.assertIn("ADDRESS", watching.stdout.readline())
        push_text(self.ring, 0, "one more")
        wait_until(lambda: re.search(r" [1-9]\d* messages/s", watching.stdout.readline()), "a rate above 0 is shown")
        watching.send_signal(signal.SIGINT)
        watching.wait(20)
        watching.stdout.close()

    def test_an_invalid_option_is_refused(self):
        for wrong in (["--watch", "--interval-ms", "0"], ["--watch", "--healthy"], ["--interval-ms", "5"]):
            done = subprocess.run([ANEL, "status", *wrong], capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 2, wrong)
            self.assertRegex(done.stderr, r"^anel status: .*--(interval-ms|healthy).*\n$")


class Scripts(unittest.TestCase):
    def test_every_command_that_prints_data_supports_json(self):
        without = {name for name in anel_commands() if "--json" not in help_of(name)}
        self.assertEqual(without, PRINT_NO_DATA)

    def up_until(self, folder, nodes, condition):
        """Runs `anel up` with a client for each node, until condition(port of the last node) holds. @return its JSON"""
        ports = free_ports(nodes)
        with subprocess.Popen([ANEL, "up", "--json", "--nodes", str(nodes), "--clients", str(nodes), "--interval-ms", "50",
                               "--hop-delay-ms", "0", folder, "--base-port", str(ports[0]), "--http-base-port", "0", "--pull-port", "0"],
                              stdout=subprocess.PIPE, text=True) as up:
            try:
                wait_until(lambda: up.poll() is not None or condition(ports[-1]), "the ring has written enough")
            finally:
                up.send_signal(signal.SIGINT)
            told = up.communicate(timeout=TIMEOUT)[0]
        self.assertEqual(up.returncode, 0)
        return json.loads(told)

    def test_anel_up_can_restart_a_ring_with_a_different_node_count(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        context = self.enterContext(zmq.Context())
        written = 0

        def new_messages():
            return [message for one in Output(output_bytes(folder) or b"").rounds for message in one][written:]

        def takes_text(port):
            with context.socket(zmq.REQ) as client:
                client.linger, client.rcvtimeo = 0, TIMEOUT_MS
                client.connect(f"tcp://127.0.0.1:{port}")
                client.send(b"at the last node")
                return client.recv().startswith(b"OK")
        for nodes in (3, 7, 1):
            told = self.up_until(folder, nodes, lambda port: new_messages() and takes_text(port))
            self.assertEqual({told["endings"][f"node {node}"] for node in range(nodes)}, {"exit code 0"})
            self.assertEqual(len(new_messages()), told["messages"])
            self.assertIn((nodes - 1, b"at the last node"), new_messages())
            written += told["messages"]

    def test_a_ring_started_by_anel_up_serves_its_status_page(self):
        with tempfile.TemporaryDirectory() as folder:
            clients, http = free_port_ranges(2, 2)
            up = subprocess.Popen([ANEL, "up", "--nodes", "2", "--clients", "0", "--quiet", folder, "--pull-port", "0",
                                   "--base-port", str(clients), "--http-base-port", str(http)], stderr=subprocess.PIPE, text=True)
            self.addCleanup(up.wait)
            self.addCleanup(up.send_signal, signal.SIGINT)
            told = (line for line in up.stderr if "warning: " not in line)  # warnings depend on the machine
            self.assertIn("2 nodes on", next(told))
            self.assertRegex(next(told), rf"^anel up: status page: http://127.0.0.1:{http}/\?token=\w{{32}}\n")
            for node in range(2):
                with urllib.request.urlopen(f"http://127.0.0.1:{http + node}/status", timeout=20) as answer:
                    self.assertEqual(json.load(answer)["node"], node)
            up.send_signal(signal.SIGINT)
            self.assertEqual(up.wait(30), 0)
            self.assertIn("node 0: exit code 0, node 1: exit code 0", up.stderr.read())
            up.stderr.close()

    def test_anel_up_prints_one_error_line_if_its_ports_are_in_use(self):
        with tempfile.TemporaryDirectory() as folder, socket.socket() as taken:
            rows = free_port_ranges(2, 2)
            flags = ("--base-port", "--http-base-port")
            taken.bind(("127.0.0.1", rows[0] + 1))
            taken.listen()
            overlapping = [rows[1], rows[1] + 1]
            for ports, told in ((rows, rf"base-port {rows[0]}: node 1 cannot use port {rows[0] + 1}: Address already"),
                                ([rows[1], 65535], "http-base-port 65535: 2 consecutive ports between 1 and 65535 are needed"),
                                (overlapping, rf"http-base-port {rows[1] + 1}: its ports overlap those of --base-port {rows[1]}")):
                arguments = [word for flag, port in zip(flags, ports) for word in (flag, str(port))]
                done = subprocess.run([ANEL, "up", "--nodes", "2", f"{folder}/ring", *arguments],
                                      capture_output=True, text=True, timeout=60, check=False)
                self.assertEqual(done.returncode, 2, done.stderr)
                self.assertRegex(done.stderr, rf"^anel up: --{told}.*\n$")
            self.assertFalse(os.path.exists(f"{folder}/ring"), "nothing was done")


if __name__ == "__main__":
    main()
