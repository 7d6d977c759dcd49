"""On NATS, a node loses its id only to a process that is alive, however late the announcements of a dead one arrive."""

import socket
import subprocess
import tempfile
import unittest

from tests.nats.cluster import NatsRing
from tests.support.process import BINARIES, TIMEOUT, free_ports, main, push_text

SUBJECT = b"anel.nodes.orders"


class Announcements:
    """Hears and sends the messages of the register, each as a list of words."""

    def __init__(self, connection):
        self.connection, self.lines = connection, connection.makefile("rb")
        connection.sendall(b'CONNECT {"verbose":false,"echo":false}\r\nSUB %s 1\r\n' % SUBJECT)

    def send(self, words):
        text = b" ".join(words)
        self.connection.sendall(b"PUB %s %d\r\n%s\r\n" % (SUBJECT, len(text), text))

    def next(self, what, node):
        while (line := self.lines.readline()) and line.split()[:2] != [what, b"%d" % node]:
            if line.startswith(b"PING"):
                self.connection.sendall(b"PONG\r\n")
        return line.split()


class NodeIds(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(NatsRing(BINARIES))
        self.ring.wait_healthy()

    def test_late_announcements_of_a_dead_process_do_not_end_its_successor(self):
        register = Announcements(self.enterContext(socket.create_connection((self.ring.nats.hosts[0], 4222), TIMEOUT)))
        late = register.next(b"lives", 2)
        late[2] = b"0"  # of two processes with one id, the one with the lower number wins
        node = self.ring.nodes[2]
        node.kill()
        node.start()
        for _ in range(8):  # four seconds, which is twice as long as an announcement is valid
            register.send(late)
            register.next(b"lives", 0)
        self.ring.wait_healthy()

        register = Announcements(self.enterContext(socket.create_connection((self.ring.nats.hosts[0], 4222), TIMEOUT)))
        register.send(late)
        question = register.next(b"asks", 2)
        register.send([b"answers", *late[1:-1], b"1"])  # the answer to an earlier question is no better
        for _ in range(3):
            register.next(b"lives", 2)
        self.ring.wait_healthy()
        self.assertEqual(push_text(self.ring, 2, "still here"), 1)
        self.assertNotEqual(question[-1], b"1")

    def test_a_second_process_with_the_id_of_a_running_node_exits_and_the_first_stays(self):
        first = self.ring.nodes[1]
        port, cluster_port = free_ports(2)
        second = subprocess.run(first.command, capture_output=True, text=True, timeout=TIMEOUT, check=False,
                                env=first.environment | {"PORT": str(port), "CLUSTER_PORT": str(cluster_port),
                                                         "ANEL_DATA": self.enterContext(tempfile.TemporaryDirectory())})
        self.assertEqual(second.returncode, 14, second.stderr)
        self.assertIn("already used by a running node", second.stderr)
        self.ring.wait_healthy()
        self.assertEqual(push_text(self.ring, 1, "still here"), 1)


if __name__ == "__main__":
    main()
