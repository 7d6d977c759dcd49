"""Every kind of client can connect over both IPv4 and IPv6."""

import socket
import unittest
import urllib.request

from anel import Client
from tests.support.process import BINARIES, TIMEOUT, Ring, main

EVERYWHERE = {"ANEL_BIND": "*", "ANEL_HTTP_BIND": "*"}


def has_ipv6():
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.bind(("::1", 0))
    except OSError:
        return False
    return True


class Addresses(unittest.TestCase):
    def assert_reached(self, host, settings):
        """All ports of a node, by whatever connects to them."""
        with self.subTest(host=host, settings=settings), \
                Ring(BINARIES, nodes=1, settings=settings, feeds=True, http=True) as ring:
            feed = ring.feed_port(0)
            ring.wait_healthy()
            node = f"{host}:{ring.nodes[0].port}"
            sent = ring.anel("send", "--nodes", node, "from C++")
            self.assertEqual(sent.returncode, 0, sent.stderr)
            with Client(node) as client:
                client.push(b"from Python").result(TIMEOUT)
            self.assertEqual(ring.output().messages, [b"from C++", b"from Python"])
            asked = ring.anel("status", "--healthy", "--timeout", str(TIMEOUT), "--nodes", node)
            self.assertEqual(asked.returncode, 0, asked.stdout)
            read = ring.anel("read", f"{host}:{feed}")
            self.assertIn("from Python", read.stdout, read.stderr)
            with urllib.request.urlopen(f"http://{host}:{ring.http[0]}/readyz", timeout=TIMEOUT) as answer:
                self.assertEqual(answer.status, 200)
            cluster_port = int(ring.nodes[0].environment["CLUSTER_PORT"])
            socket.create_connection((host.strip("[]"), cluster_port), timeout=TIMEOUT).close()

    def test_a_node_is_reached_over_ipv4(self):
        for settings in ({}, EVERYWHERE):
            self.assert_reached("127.0.0.1", settings)

    @unittest.skipUnless(has_ipv6(), "this machine has no IPv6")
    def test_a_node_is_reached_over_ipv6(self):
        for settings in ({}, EVERYWHERE):
            self.assert_reached("[::1]", settings)

    @unittest.skipUnless(has_ipv6(), "this machine has no IPv6")
    def test_nodes_with_ipv4_and_ipv6_addresses_form_one_ring(self):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            ring.stop()
            ring.nodes[1].environment["ANEL_ADVERTISE"] = "::1"
            ring.start()
            ring.wait_healthy()


if __name__ == "__main__":
    main()
