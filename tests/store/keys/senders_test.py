"""A key is not lent to strangers, and always names its sender."""

import json
import subprocess
import unittest
import urllib.error
import urllib.request

import zmq

from tests.support.harness import BINARIES, TIMEOUT, wait_until
from tests.support.ports import free_ports
from tests.support.readers import ANEL
from tests.support.ring import Ring, request_text


class Senders(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, 2, settings={"ANEL_FORMAT": "jsonl"}, keys=["shop"]))
        self.port = str(*free_ports(1))
        self.key = ["--key", self.ring.key_file("shop")]

    def sender_of(self, text):
        def stored():
            return self.ring.anel("read", self.ring.data, "--grep", text, "--json").stdout
        return json.loads(wait_until(stored, f"{text} is stored"))["client"]

    def start(self, *words):
        process = self.enterContext(subprocess.Popen([ANEL, *words, "--nodes", self.ring.addresses(), *self.key]))
        self.addCleanup(process.terminate)

    def test_plain_text_is_stored_under_the_first_id_of_its_key(self):
        for name, ids, sender in ("shop", None, "shop"), ("new", "old, old/*", "old"), ("eu", "eu/*", "eu/"):
            if ids:
                self.ring.anel_key("new", name, "--ids", ids)
                self.ring.wait_served(name)
            for frames in [f"plain of {name}"], ["key=one", f"keyed of {name}"]:
                self.assertRegex(request_text(self.ring, 1, *map(str.encode, frames), key=name), "^OK")
                self.assertEqual(self.sender_of(frames[-1]), sender)

    def test_an_entrance_that_would_let_anybody_write_refuses_to_start(self):
        for words in (["gateway", "--port", self.port, *self.key], ["gateway", "--port", self.port, "--bind", "*"],
                      ["send", "--pull", self.port, *self.key], ["send", "--pull", f"*:{self.port}"]):
            done = self.ring.anel(*words)
            self.assertEqual(done.returncode, 2, words)
            self.assertRegex(done.stderr, r"\A[^\n]*--allow-anonymous\n\Z")

    def test_a_gateway_lends_its_key_when_asked_to(self):
        self.start("gateway", "--port", self.port, "--allow-anonymous")

        def post():
            try:
                return urllib.request.urlopen(f"http://127.0.0.1:{self.port}/message", b"posted", TIMEOUT).read()
            except urllib.error.URLError as error:
                assert isinstance(error.reason, ConnectionRefusedError), error
                return None
        wait_until(post, "the gateway listens")
        self.assertRegex(self.sender_of("posted"), "^shop/anonymous/")

    def test_a_pull_port_lends_its_key_when_asked_to(self):
        self.start("send", "--pull", self.port, "--allow-anonymous")
        with self.ring.context.socket(zmq.PUSH) as socket:
            socket.connect(f"tcp://127.0.0.1:{self.port}")
            socket.send(b"pushed")
            self.assertRegex(self.sender_of("pushed"), "^shop/")


if __name__ == "__main__":
    unittest.main()
