"""A second network namespace, which is another machine to the nodes. Call enter_namespaces("--net") first."""

import contextlib
import os
import subprocess

from tests.support.harness import wait_until
from tests.support.ring import Ring

HERE, THERE = "10.79.0.1", "10.79.0.2"
HERE_IPV6 = "fd79::1"


class LoopbackRing(Ring):
    def address(self, node):
        """Like `anel`, this test's own sockets connect from loopback, because no other address counts as local."""
        return f"tcp://127.0.0.1:0;{self.host}:{self.nodes[node].port}"


@contextlib.contextmanager
def other_machine():
    """Gives this machine the address HERE, and yields the words that run a command on the other one."""
    with subprocess.Popen(["unshare", "--net", "cat"], stdin=subprocess.PIPE) as holder:
        wait_until(lambda: os.readlink(f"/proc/{holder.pid}/ns/net") != os.readlink("/proc/self/ns/net"), "the namespace exists")
        there = ["nsenter", "--net", "--target", str(holder.pid)]
        subprocess.run(f"ip link add here type veth peer name there netns {holder.pid}".split(), check=True)
        for words, link, ipv4, ipv6 in ([], "here", HERE, HERE_IPV6), (there, "there", THERE, "fd79::2"):
            for command in f"address add {ipv4}/24 dev {link}", f"address add {ipv6}/64 dev {link} nodad", f"link set {link} up":
                subprocess.run([*words, "ip", *command.split()], check=True)
        yield there
