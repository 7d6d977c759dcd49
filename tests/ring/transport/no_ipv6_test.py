"""Runs nodes on a machine that has two IPv4 addresses and no IPv6. Needs root."""

import subprocess
import unittest

from tests.ring.transport import addresses_test
from tests.support.other_machine import LoopbackRing
from tests.support.process import BINARIES, enter_namespaces, main

FIRST, SECOND = "10.99.0.1", "10.99.0.2"
NETWORK = ("echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6 && "
           "ip link add first type veth peer name other && ip link set first up && ip link set other up && "
           f"ip address add {FIRST}/24 dev first && ip address add {SECOND}/24 dev first")


class WithoutIpv6(unittest.TestCase):
    assert_reached = addresses_test.Addresses.assert_reached
    test_a_node_is_reached_over_ipv4 = addresses_test.Addresses.test_a_node_is_reached_over_ipv4

    def test_nodes_that_listen_on_the_second_address_find_each_other(self):
        with LoopbackRing(BINARIES, nodes=2, settings={"ANEL_BIND": SECOND}, host=SECOND) as ring:
            ring.wait_healthy()
            self.assertEqual(ring.anel("send", "to a secondary address").returncode, 0)


if __name__ == "__main__":
    enter_namespaces("--net")
    subprocess.run(NETWORK, shell=True, check=True)
    main()
