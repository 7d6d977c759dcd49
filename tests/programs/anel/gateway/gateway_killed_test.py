"""The curl command and the Go program from the HTTP guide post with TLS and a token, while nodes and the gateway are killed."""

import collections
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import threading
import unittest

from tests.support.gateway import Gateway, make_certificate, rows_of
from tests.support.process import BINARIES, REPOSITORY, TIMEOUT, Ring, main, skip_file, wait_until

GUIDE = (REPOSITORY / "docs" / "guides" / "http.md").read_text(encoding="utf-8")
TOKEN = "0123456789abcdef"
LINES = 50  # of a request


class Sender(threading.Thread):
    """Runs a command again and again, each time with new lines on its standard input."""

    def __init__(self, name, command, folder, environment):
        super().__init__(name=name)
        self.options = {"args": command, "cwd": folder, "env": environment, "text": True, "capture_output": True}
        self.acked, self.failures, self.stopping = [], [], threading.Event()

    def run(self):
        while not self.stopping.is_set():
            lines = [f"{self.name} {len(self.acked) + len(self.failures)} {number}" for number in range(LINES)]
            done = subprocess.run(**self.options, input="\n".join(lines), timeout=2 * TIMEOUT, check=False)
            if done.returncode == 0:
                self.acked.append((lines, json.loads(done.stdout.splitlines()[-1])["sequences"]))
            else:
                self.failures.append(done.stderr)


class Killed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sources = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        (cls.sources / "post.go").write_text(re.search(r"^```go\n(.*?)^```", GUIDE, re.MULTILINE | re.DOTALL)[1])
        subprocess.run(["go", "build", "post.go"], cwd=cls.sources, check=True, timeout=10 * TIMEOUT,
                       env=os.environ | {"CGO_ENABLED": "0", "GOCACHE": str(REPOSITORY / "build" / "tools" / "go-cache")})

    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, nodes=3, settings={"ANEL_FORMAT": "jsonl"}))
        folder = pathlib.Path(self.ring.folder)
        certificate, key = make_certificate(folder, "gateway")
        (folder / "tokens").write_text(f"billing {TOKEN}\n")
        self.gateway = self.enterContext(Gateway(self.ring, "--tokens", folder / "tokens", "--tls-cert", certificate,
                                                 "--tls-key", key, trusted=certificate))
        environment = os.environ | {"GATEWAY": self.gateway.url, "TOKEN": TOKEN, "SSL_CERT_FILE": str(certificate),
                                    "CURL_CA_BUNDLE": str(certificate)}
        curl = re.search(r"^curl --fail.*?@-.*?\n(?=```)", GUIDE, re.MULTILINE | re.DOTALL)[0]
        self.senders = [Sender("curl", ["sh", "-c", curl], folder, environment),
                        Sender("go", [self.sources / "post"], folder, environment)]
        for sender in self.senders:
            sender.start()
        self.addCleanup(self.stop_senders)

    def stop_senders(self):
        for sender in self.senders:
            sender.stopping.set()
        for sender in self.senders:
            sender.join()

    def wait_for_acks(self):
        before = [len(sender.acked) for sender in self.senders]
        wait_until(lambda: all(len(sender.acked) > count + 1 for sender, count in zip(self.senders, before)), "both get a 200")

    def kill_each_node(self):
        for node in self.ring.nodes:
            self.wait_for_acks()
            node.kill()
            self.wait_for_acks()
            node.start()

    def check_acked(self):
        """@return how often each message is stored"""
        self.wait_for_acks()
        self.stop_senders()
        stored = {row["sequence"]: row["message"] for row in rows_of(self.ring)}
        copies = collections.Counter(stored.values())
        for lines, sequences in (one for sender in self.senders for one in sender.acked):
            self.assertEqual([stored[sequence] for sequence in sequences], lines)
            self.assertEqual(sequences, sorted(sequences))
        return copies

    def test_killing_nodes_fails_no_request_and_duplicates_no_message(self):
        self.kill_each_node()
        self.kill_each_node()
        for node in self.ring.nodes:
            node.kill()
        self.ring.start()
        self.assertEqual(set(self.check_acked().values()), {1})
        self.assertEqual([sender.failures for sender in self.senders], [[], []])

    def test_a_killed_gateway_loses_and_duplicates_no_request(self):
        for _ in range(3):
            self.kill_each_node()
            self.gateway.kill()
            self.gateway.start()
        self.assertEqual(set(self.check_acked().values()), {1})


if __name__ == "__main__":
    if not shutil.which("go"):
        skip_file("go is not installed")
    main()
