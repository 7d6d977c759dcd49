"""Clients, readers and commands can authenticate over a link with a round-trip time of one second."""

import unittest
from concurrent.futures import ThreadPoolExecutor

import anel
from tests.support.process import BINARIES, TIMEOUT, Ring, free_ports, main, wait_until
from tests.support.slow_link import slow_link

ROUND_TRIP = 1.0


class SlowLink(unittest.TestCase):
    def test_all_clients_readers_and_commands_work_over_a_slow_link(self):
        """They run at the same time, because each of them mostly waits."""
        ring = self.enterContext(Ring(BINARIES, nodes=1, feeds=True))
        ring.wait_healthy()
        for name in "far", "rotate":
            ring.anel_key("new", name)
        key = ring.key_file("far")
        ring.wait_served("far")
        node = self.enterContext(slow_link(ring.nodes[0].port, ROUND_TRIP))
        feed = self.enterContext(slow_link(ring.feed_port(0), ROUND_TRIP))
        dead = f"127.0.0.1:{free_ports(1)[0]}"

        def command(*words):
            done = ring.anel(*words)
            self.assertEqual(done.returncode, 0, done)
            return done.stdout

        def send():
            command("send", "--key", key, "--nodes", f"{node},{dead}", "--timeout", str(TIMEOUT), "from a command")

        def rotate():
            command("rotate", "--key", ring.key_file("rotate"), "--nodes", node, "--timeout", str(TIMEOUT))

        def send_in_python():
            with anel.Client([node, dead], key_file=key) as client:
                client.send("from Python", timeout=TIMEOUT)

        def read_in_python():
            with anel.Reader([feed, dead], key_file=key) as reader:
                self.assertEqual(reader.read(timeout=TIMEOUT).sequence, 1)

        # These give up after a silence, which a busy machine may cause, too.
        def status():
            wait_until(lambda: "operational" in ring.anel("status", "--key", key, "--nodes", node).stdout, "a status")

        def read():
            wait_until(lambda: ring.anel("read", "--key", key, feed, "--raw").stdout.startswith("in\n"), "a read")

        def hear_that_a_key_is_needed():
            wait_until(lambda: "needs a key" in ring.anel("status", "--nodes", node).stdout, "the reason is named")

        users = send, rotate, send_in_python, read_in_python, status, read, hear_that_a_key_is_needed
        with ThreadPoolExecutor(len(users)) as pool:
            for user, done in [(user, pool.submit(user)) for user in users]:
                with self.subTest(user.__name__):
                    done.result()


if __name__ == "__main__":
    main()
