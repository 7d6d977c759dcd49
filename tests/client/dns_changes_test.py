"""Clients keep working when a node's host name resolves to a new address, as happens when a container is recreated.

The names stand in an /etc/hosts that nobody but this test sees, so only root can run it.
"""

import os
import subprocess
import tempfile
import unittest

from tests.support.process import BINARIES, Ring, enter_namespaces, main, wait_until


class HostNameRing(Ring):
    """Each node has an address of its own on loopback, and clients and nodes know its name alone."""

    def __init__(self, nodes):
        super().__init__(BINARIES, nodes)
        self.moves = 0
        self.at = {}
        for node in self.nodes:
            node.environment["ANEL_ADVERTISE"] = f"node{node.id}.test"
            self.move(node.id)

    def move(self, node):
        """The name goes on to an address that nobody had."""
        self.moves += 1
        self.at[node] = f"127.0.1.{self.moves}"
        self.nodes[node].environment["ANEL_BIND"] = self.at[node]
        with open("/etc/hosts", "w", encoding="ascii") as hosts:
            hosts.write("127.0.0.1 localhost\n")
            hosts.writelines(f"{address} node{one}.test\n" for one, address in self.at.items())

    def address(self, node):
        return f"tcp://{self.at[node]}:{self.nodes[node].port}"

    def addresses(self):
        return ",".join(f"node{node.id}.test:{node.port}" for node in self.nodes)


class DnsChanges(unittest.TestCase):
    def test_a_client_finds_each_node_again_at_its_new_address(self):
        """Every node is made anew once, one after another, so at the end no address of the beginning is left."""
        with HostNameRing(3) as ring:
            ring.wait_healthy()
            sender = subprocess.Popen([os.path.join(BINARIES, "anel"), "send", "--nodes", ring.addresses(), "--quiet", "-"],
                                      stdin=subprocess.PIPE, text=True)
            try:
                for turn in range(4):
                    if turn > 0:
                        ring.nodes[turn - 1].stop()
                        ring.move(turn - 1)
                        ring.nodes[turn - 1].start()
                        ring.wait_healthy()
                    sender.stdin.write(f"line {turn}\n")
                    sender.stdin.flush()
                    wait_until(lambda: b"line %d" % turn in ring.output().messages, f"line {turn} is written")
                sender.stdin.close()
                self.assertEqual(sender.wait(60), 0)
            finally:
                sender.kill()
                sender.wait()
            self.assertEqual(ring.output().messages, [b"line %d" % turn for turn in range(4)])

    def test_an_unresolvable_host_name_does_not_block_the_other_nodes(self):
        with HostNameRing(1) as ring:
            ring.wait_healthy()
            sent = ring.anel("send", "--nodes", "nobody.test:5000", "--timeout", "1", "x")
            self.assertEqual(sent.returncode, 1, sent.stderr)
            self.assertIn("the name 'nobody.test' cannot be resolved: ", sent.stderr)
            sent = ring.anel("send", "--nodes", f"nobody.test:5000,{ring.addresses()}", "x")
            self.assertEqual(sent.returncode, 0, sent.stderr)


if __name__ == "__main__":
    enter_namespaces("--mount")
    with tempfile.NamedTemporaryFile(suffix=".hosts") as own_hosts:
        subprocess.run(["mount", "--bind", own_hosts.name, "/etc/hosts"], check=True)
        main()
