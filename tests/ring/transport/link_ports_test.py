"""A node that finds no free port in ANEL_LINK_PORTS says so, until it has joined the ring."""

import contextlib
import re
import socket
import unittest

from tests.support.process import BINARIES, TIMEOUT, Ring, file_bytes, free_ports, main, push_text, wait_until


def port_range(ports):
    return f"{ports[0]}-{ports[-1]}"


class LinkPorts(unittest.TestCase):
    def test_a_node_warns_while_another_program_uses_its_link_ports(self):
        ports = free_ports(8)
        warning = f"node 0 cannot join the ring, because no link port is free in {port_range(ports)}: widen ANEL_LINK_PORTS"
        with contextlib.ExitStack() as other_program:
            for port in ports:
                other_program.enter_context(socket.create_server(("127.0.0.1", port)))
            with Ring(BINARIES, nodes=1, settings={"ANEL_LINK_PORTS": port_range(ports)}, http=True) as ring:
                def warnings():
                    return [line for line in ring.status(0)["warnings"] if "link port" in line]

                def log():
                    return file_bytes(ring.nodes[0].log).decode()

                wait_until(warnings, "the status has a warning")
                wait_until(lambda: "not part of a ring" in log(), "the node has tried for a while")
                self.assertIn(warning, ring.anel("status", "--timeout", TIMEOUT).stdout)
                self.assertIn(warning, ring.anel("doctor", "--timeout", TIMEOUT, ring.data).stdout)
                self.assertGreaterEqual(ring.metrics()["anel_warnings"], 1)

                other_program.close()
                ring.wait_healthy()
                self.assertEqual(warnings(), [])
                wait_until(lambda: "this node has a link port again" in log(), "the log has the recovery")
                self.assertEqual(log().count(warning), 1)

    def test_following_the_hint_lets_nodes_with_too_few_link_ports_form_a_ring(self):
        with Ring(BINARIES, nodes=3, settings={"ANEL_LINK_PORTS": port_range(free_ports(2))}) as ring:
            for node in ring.nodes:
                self.assertIsNotNone(ring.status(node.id))  # it has started, so it will stop gracefully
            hint = r"widen ANEL_LINK_PORTS to at least (\d+) free ports per node, and restart the nodes"
            found = wait_until(lambda: re.search(hint, ring.anel("status", "--timeout", TIMEOUT).stdout), "the status has the hint")
            ports_per_node = int(found[1])

            self.assertEqual(ring.stop(), [0, 0, 0])
            wider = port_range(free_ports(ports_per_node * len(ring.nodes)))
            for node in ring.nodes:
                node.environment["ANEL_LINK_PORTS"] = wider
            ring.start()
            ring.wait_healthy()
            for node in ring.nodes:
                push_text(ring, node.id, "hello")
            self.assertNotIn("link port", ring.anel("status", "--timeout", TIMEOUT).stdout)


if __name__ == "__main__":
    main()
