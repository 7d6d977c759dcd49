"""What the terminal of `anel up` shows after accidents with output.txt, and after a client's mistakes."""

import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest
import urllib.request

import zmq

from tests.support.process import ANELD, BINARIES, TIMEOUT, TIMEOUT_MS, free_port_ranges, main, wait_until

ACCIDENTS = {
    "echo my note >> output.txt": "text was appended to output.txt",
    ": > output.txt": "output.txt was edited or shortened",
    "rm output.txt": "output.txt was deleted",
    "sed -i '1i my note' output.txt": "output.txt was replaced by another file",
    "sed -i '$a my note' output.txt": "output.txt was replaced by another file",
    "sed '5s/: /: my note /' output.txt > ../saved; cat ../saved > output.txt": "output.txt was edited or shortened",
    "echo Container my note >> output.txt": "text was appended to output.txt",
    "echo my note > output.txt": "output.txt was edited or shortened",
}


class Up(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.data = self.top / "data"
        self.port, self.http, self.pull = free_port_ranges(3, 3)
        self.context = self.enterContext(zmq.Context())
        self.environment = os.environ | {"PATH": f"{BINARIES}:{os.environ['PATH']}", "TMPDIR": str(self.top)}
        self.sent = []

    def shell(self, command, folder=None):
        return subprocess.check_output(command, shell=True, cwd=folder or self.top, env=self.environment, text=True, timeout=TIMEOUT)

    def start(self):
        command = f"anel up {self.data} --nodes 3 --clients 0 --base-port {self.port} --http-base-port {self.http} --pull-port {self.pull}"
        with open(self.top / "out", "wb") as out, open(self.top / "err", "wb") as err:
            self.up = self.enterContext(subprocess.Popen(command.split(), env=self.environment, stdout=out, stderr=err))
        self.addCleanup(self.up.terminate)
        self.wait_shown("status page: |all nodes have exited")

    def stop(self):
        self.up.terminate()
        self.assertEqual(self.up.wait(TIMEOUT), 0, self.terminal())

    def terminal(self):
        return (self.top / "err").read_text()

    def wait_shown(self, pattern):
        wait_until(lambda: self.up.poll() is not None or re.search(pattern, self.terminal()), f"the terminal shows {pattern}")
        self.assertRegex(self.terminal(), pattern)

    def connect(self, kind, port):
        peer = self.enterContext(self.context.socket(kind))
        peer.linger, peer.rcvtimeo = 0, TIMEOUT_MS
        peer.connect(f"tcp://127.0.0.1:{port}")
        return peer

    def push(self):
        """Pushes a message to the PULL port, and waits until `anel up` prints it."""
        self.sent.append(f"number {len(self.sent)}.")
        with self.connect(zmq.PUSH, self.pull) as pusher:
            pusher.send_string(self.sent[-1])
            wait_until(lambda: self.up.poll() is not None or self.sent[-1] in (self.top / "out").read_text(), "it is printed")
        self.assertIsNone(self.up.poll(), self.terminal())

    def start_with_messages(self):
        self.start()
        for _ in range(3):
            self.push()

    def check_repair(self, since, accident, what):
        """Warnings are left out, because they depend on the machine."""
        wait_until(lambda: "To start over" in self.terminal()[since:], f"{accident} is repaired")
        self.push()
        shown = self.terminal()[since:].split("anel up: 3 nodes on")[0]
        lines = [line for line in shown.splitlines() if "warning: " not in line and not line.endswith("; still trying")]
        self.assertEqual(len(lines), 2, shown)
        self.assertRegex(lines[0], f"^anel up: ({what}|output.txt was changed; it is intact again).*no message was lost")
        self.assertRegex(lines[1], "To start over.*anel reset --yes")
        if "my note" in accident:
            self.shell(f"grep -r 'my note' {lines[0].split(' saved in ')[1]} && rm -r data/.anel.discarded")
        self.assertNotIn("my note", (self.data / "output.txt").read_text())
        self.check_messages()

    def check_messages(self):
        self.assertEqual(self.shell(f"anel read {self.data} --raw").splitlines(), self.sent)
        self.shell(f"anel verify {self.data}")

    def check_refusal(self, why):
        """Starts on a folder that must stay as it is, and returns the command that the terminal suggests."""
        def files():
            return {path: path.read_bytes() for path in self.data.rglob("*") if path.is_file() and path.parent.name != "nodes"}
        before = files()
        self.start()
        self.assertEqual(self.up.wait(TIMEOUT), 1)
        self.assertEqual(self.terminal().count(f"not repaired automatically, because {why}"), 1, self.terminal())
        self.assertEqual(self.terminal().count("a node has stopped: "), 1, self.terminal())
        self.assertEqual(len(re.findall("anel (repair|restore|reset) ", self.terminal())), 1, self.terminal())
        self.assertEqual(files(), before)
        return re.search("what to do: .*run (anel [^,\n]*)", self.terminal())[1]

    def test_it_survives_one_accident_after_another(self):
        self.start_with_messages()
        for accident, what in ACCIDENTS.items():
            before = len(self.terminal())
            self.shell(accident, self.data)
            self.push()
            if ">>" not in accident:
                self.check_repair(before, accident, what)
                continue
            # Appended text needs no repair.
            saved = wait_until(lambda since=before: re.search(r"warning: .* saved in (\S+txt)", self.terminal()[since:]), "it says so")
            self.shell(f"grep 'my note' {saved[1]} && ! grep 'my note' data/output.txt && rm -r data/.anel.discarded")
            self.check_messages()
        self.stop()
        self.assertEqual(re.findall("number .*", (self.top / "out").read_text()), self.sent)
        self.shell(re.search("To start over.*run: (.*)", self.terminal())[1])
        self.assertEqual(os.listdir(self.data), [])

    def test_it_repairs_at_the_start_what_happened_while_it_was_stopped(self):
        self.start_with_messages()
        for accident, what in {**ACCIDENTS, "cd ..; mv data old; cp -r old data": "the folder was copied"}.items():
            self.stop()
            self.shell(accident, self.data)
            self.start()
            self.push()
            self.check_repair(0, accident, what)

    def test_nodes_that_rewrite_the_output_themselves_save_the_edit(self):
        """They do so if the file is too short and the epoch has no round yet."""
        self.start_with_messages()
        self.stop()
        self.start()
        self.wait_shown("PUSH sockets")
        before = len(self.terminal())
        self.shell("echo my note > output.txt", self.data)
        self.push()
        self.check_repair(before, "my note", "output.txt was edited or shortened")

    def test_it_survives_an_accident_after_a_rotation(self):
        self.start_with_messages()
        self.shell(f"anel rotate --nodes 127.0.0.1:{self.port}")
        self.push()
        self.shell("sed -i '$a my note' output.txt", self.data)
        self.push()
        self.check_messages()

    def test_it_changes_nothing_if_messages_would_be_lost(self):
        self.start_with_messages()
        self.stop()
        self.shell("mv data old; cp -r old data; anel repair --adopt data")  # which begins a new journal
        for accident in "sed -i '1i my note' output.txt", ": > output.txt", "rm output.txt":
            self.shell(accident, self.data)
            command = self.check_refusal("messages would be lost")
        self.shell(command)
        self.start()
        self.push()

    def test_a_running_ring_gives_one_piece_of_advice_if_messages_would_be_lost(self):
        self.start_with_messages()
        self.stop()
        self.shell("mv data old; cp -r old data")
        self.start()
        self.push()
        self.shell(": > output.txt", self.data)
        for node in range(3):
            self.connect(zmq.REQ, self.port + node).send(b"makes the node write")
        self.assertEqual(self.up.wait(TIMEOUT), 1)
        self.assertEqual(self.terminal().count("anel repair "), 1, self.terminal())

    def test_it_leaves_a_folder_that_is_more_than_a_demo_to_the_operator(self):
        self.start_with_messages()
        self.stop()
        self.data.rename(self.top / "model")
        for command, why in (("anel key new alice data", "it has keys"), ("anel read data --reader billing --count 0", "it has named readers"),
                             ("anel backup data copy --update", "it has a recorded backup")):
            self.shell(f"cp -r model data && anel repair --auto data && {command} && sed -i '' data/output.txt")
            self.shell(self.check_refusal(why))
            self.check_messages()
            shutil.rmtree(self.data)
        self.data = self.top / "copy"
        self.shell(self.check_refusal("it is a backup"))
        self.data = self.top / "NEW_FOLDER"
        self.check_messages()

    def test_it_leaves_a_folder_alone_that_another_node_is_using(self):
        self.start_with_messages()
        self.stop()
        with subprocess.Popen([ANELD, "--data", self.data, "--id", "9", "--port", str(self.pull + 1)], stderr=subprocess.DEVNULL) as other:
            try:
                self.shell(f"anel send --id other --timeout {TIMEOUT} --nodes 127.0.0.1:{self.pull + 1} other && sed -i '' data/output.txt")
                command = self.check_refusal("other nodes are using it")
            finally:
                other.kill()
        self.sent.append("other")
        self.shell(command)
        self.check_messages()

    def test_a_manual_repair_saves_the_text_that_it_overwrites(self):
        self.start_with_messages()
        self.stop()
        for before, options in ("", ""), ("sed -i '' data/output.txt;", "--adopt"), ("anel backup data copy;", "--from copy"):
            said = self.shell(f"{before} printf NOTE | dd of=data/output.txt bs=1 seek=24 conv=notrunc status=none; anel repair data {options}")
            self.assertIn("NOTE", (self.top / re.search("replaced is saved in (.*)", said)[1]).read_text())
            shutil.rmtree(self.data / ".anel.discarded")
            self.check_messages()

    def test_each_warning_about_clients_is_shown_once(self):
        self.start()
        for node in range(3):
            self.connect(zmq.PUSH, self.port + node)
            for frames in [b"topic", b"text"], [b"\x80"]:
                self.connect(zmq.REQ, self.port + node).send_multipart(frames)
        warnings = "use REQ instead", "because it has several frames", "neither UTF-8"
        wait_until(lambda: all(one in log.read_text() for one in warnings for log in self.top.glob("anel-up-*/node_*")), "all warn")
        self.connect(zmq.PUSH, self.pull).send_multipart([b"time=5", b"text"])
        self.wait_shown("PULL port: .*have no effect")
        self.stop()
        self.assertEqual([self.terminal().count(one) for one in warnings], [1, 1, 1], self.terminal())
        self.assertIn("warning: a connection closed", self.terminal(), "without the address, which not every node knows")

    def test_a_taken_page_or_pull_port_costs_only_a_warning(self):
        for port in self.http, self.pull:
            self.enterContext(socket.create_server(("127.0.0.1", port)))
        self.start()
        self.wait_shown("(?s)warning: node 0 has no status page.*warning: there is no PULL port")
        self.shell(f"anel send --timeout {TIMEOUT} --nodes 127.0.0.1:{self.port} hello")
        urllib.request.urlopen(re.search("status page: (.*)", self.terminal())[1], timeout=TIMEOUT).close()
        self.stop()

    def test_the_pull_port_is_restarted_after_a_kill_during_a_flood(self):
        self.start_with_messages()
        for kills in 1, 2:
            children = pathlib.Path(f"/proc/{self.up.pid}/task/{self.up.pid}/children").read_text().split()
            pull, = (pid for pid in children if b"--pull" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes())
            with self.connect(zmq.PUSH, self.pull) as flood:
                for _ in range(5000):
                    flood.send(b"flood")
                os.kill(int(pull), signal.SIGKILL)
            wait_until(lambda: self.terminal().count("restarting the PULL port") == kills, "it is restarted")
            self.push()
        self.stop()

    def test_a_ring_with_keys_has_no_pull_port(self):
        self.shell("mkdir data && anel key new alice data")
        self.start()
        self.stop()
        self.assertEqual(list(self.top.glob("anel-up-*/pull.log")), [])
        self.assertNotIn("PUSH", self.terminal())


if __name__ == "__main__":
    main()
