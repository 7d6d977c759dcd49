"""A ring whose clients get keys."""

import os

from tests.support.process import push_text, try_until, wait_until
from tests.support.readers import RingWithFeeds
from tests.support.zmtp import speaks_curve


class RingWithKeys(RingWithFeeds):
    def key(self, name):
        return os.path.join(self.folder, f"{name}.key_secret")

    def anel_key(self, *arguments):
        done = self.anel("key", *arguments, self.data, cwd=self.folder)
        assert done.returncode == 0, done

    def send(self, *arguments, seconds=1):
        """`anel send`, which tries for so long. @return what it printed"""
        done = self.anel("send", "--timeout", str(seconds), "--json", *arguments)
        return done.stdout + done.stderr

    def wait_told(self, words, *arguments):
        """Until `anel send` with these arguments prints these words."""
        try_until(lambda seconds: words in self.send(*arguments, seconds=seconds), f"anel send says {words}")

    def wait_served(self, name):
        self.wait_told('"durable":1', "--key", self.key(name), "in")

    def wait_needs_keys(self, node):
        wait_until(lambda: speaks_curve(self.nodes[node].port), f"node {node} needs keys")

    def wait_serves_everybody(self, node):
        wait_until(lambda: speaks_curve(self.nodes[node].port) is False, f"node {node} needs no keys")
        push_text(self, node, "hello")
