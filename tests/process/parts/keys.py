"""A ring whose clients get keys."""

import os

import zmq

from common import PATIENCE_MS, wait_until
from parts.readers import RingWithFeeds


class RingWithKeys(RingWithFeeds):
    def key(self, name):
        return os.path.join(self.folder, f"{name}.key_secret")

    def anel_key(self, *arguments):
        done = self.anel("key", *arguments, "--data", self.data, cwd=self.folder)
        assert done.returncode == 0, done

    def send(self, *arguments, seconds=1):
        """`anel send`, which tries for so long. @return what it printed"""
        done = self.anel("send", "--retry-for", str(seconds), "--json", *arguments)
        return done.stdout + done.stderr

    def wait_served(self, name):
        wait_until(lambda: '"durable":1' in self.send("--key", self.key(name), "in"), "keys are known")

    def text(self, node):
        """The answer to plain text."""
        with self.context.socket(zmq.REQ) as client:
            client.linger = 0
            client.connect(self.address(node))
            client.send(b"hello")
            return client.recv().decode() if client.poll(PATIENCE_MS) else ""
