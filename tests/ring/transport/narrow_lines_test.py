"""A strict ring with default settings on narrow lines, where control messages wait behind the token. Needs root."""

import os
import re
import subprocess
import unittest

from tests.nats.cluster import NatsRing
from tests.support.process import BINARIES, FAST_FAILOVER, TIMEOUT, Dealer, Ring, enter_namespaces, main
from tests.support.readers import ANEL

NODES = 3
FIRST_PORT, PORTS_PER_NODE = 6144, 32  # one filter matches all ports of a node


def tc(*commands):
    return subprocess.run(["tc", "-s", "-batch", "-"], input="\n".join(commands), check=True, capture_output=True, text=True).stdout


class NarrowLines(unittest.TestCase):
    def start(self, ring, mbit):
        """Puts everything that other nodes send to a node into one queue."""
        tc("qdisc add dev lo root handle 1: htb")
        self.addCleanup(tc, "qdisc del dev lo root")
        for node in ring.nodes:
            first, flow = FIRST_PORT + PORTS_PER_NODE * node.id, f"1:{node.id + 1}"
            tc(f"class add dev lo parent 1: classid {flow} htb rate {mbit}mbit",
               f"filter add dev lo parent 1: protocol ip u32 match ip dport {first} 0xffe0 flowid {flow}")
            node.environment.update(CLUSTER_PORT=str(first), ANEL_LINK_PORTS=f"{first + 1}-{first + PORTS_PER_NODE - 1}",
                                    ANEL_BIND="127.0.0.1")
        self.enterContext(ring).wait_healthy()
        return ring

    def check_load_gets_through(self, ring):
        lines = os.path.join(ring.folder, "lines")
        with open(lines, "w", encoding="ascii") as file:
            file.write(("x" * 100 + "\n") * 10_000)
        senders = [self.enterContext(subprocess.Popen([ANEL, "send", "--quiet", "--nodes", f"127.0.0.1:{node.port}", "--timeout",
                                                       str(TIMEOUT), "--file", lines])) for node in ring.nodes]
        self.assertEqual([sender.wait() for sender in senders], NODES * [0])
        self.assertEqual(max(ring.status(node)["sequence"] for node in range(NODES)), NODES * 10_000)

    def test_a_ring_on_a_folder_settles(self):
        self.check_load_gets_through(self.start(Ring(BINARIES, nodes=NODES, settings=FAST_FAILOVER), 6))

    def test_a_ring_on_nats_settles(self):
        self.check_load_gets_through(self.start(NatsRing(BINARIES, nodes=NODES), 6))

    def test_a_token_crosses_each_link_once(self):
        """The bid is too small to be kept, and its hop takes longer than the wait for the hop's ack."""
        def bytes_sent():
            return sum(map(int, re.findall(r"Sent (\d+)", tc("class show dev lo"))))

        size, count = 16_000, 10
        with Dealer(self.start(Ring(BINARIES, nodes=NODES), 0.5), 0, "tea", 7) as client:
            client.hello()
            before = bytes_sent()
            for number in range(1, count + 1):
                client.push(number, [[number, b"x" * size]])
                client.receive_ack(number)
        self.assertLess((bytes_sent() - before) / (size * count * NODES), 2)


if __name__ == "__main__":
    enter_namespaces("--net")
    subprocess.run(["ip", "link", "set", "lo", "mtu", "1500"], check=True)
    main()
