"""A node acks only while every answering replica is known to sync, and no silent server holds it up."""

import contextlib
import socket
import subprocess
import threading
import unittest

import zmq

from tests.nats.credentials import certificate
from tests.store.replication.server_settings_test import OneNode
from tests.support.process import TIMEOUT_MS, main, push_text, wait_until


class Sync(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(OneNode(servers=3))
        self.ring.use()

    def start(self):
        self.ring.nats.start()
        self.ring.node.start()

    def restart_server(self, number, **settings):
        self.ring.nats.servers[number].kill()
        self.ring.nats.configure(number, **settings)
        self.ring.nats.servers[number].start()

    def assert_refuses(self, words):
        """A node keeps a message that it has accepted, and refuses those that come later."""
        with self.ring.context.socket(zmq.REQ) as client, self.ring.context.socket(zmq.REQ) as later:
            for peer in client, later:
                peer.linger, peer.rcvtimeo = 0, TIMEOUT_MS
                peer.connect(self.ring.address(0))
            client.send(b"unsafe")
            self.ring.wait_warning(words)
            wait_until(lambda: not self.ring.status(0)["taking_pushes"], "the node refuses", 0.1)
            later.send(b"unsafe")
            self.assertRegex(later.recv_string(), "^ERR (ledger_away|no_ring) ")
            self.assertRegex(self.ring.doctor(), f"^fail: .*{words}")
            self.assertFalse(client.poll(0) and client.recv().startswith(b"OK"))

    def test_nothing_is_acked_until_each_server_has_a_monitoring_port(self):
        for number in 1, 2:
            self.ring.nats.configure(number, monitoring="#")
        self.start()
        self.assert_refuses("enable monitoring")
        self.assertRegex(str(self.ring.status(0)["warnings"]), "acks nothing, .* sync each write: s[12]")
        for number in 1, 2:
            self.restart_server(number)
        push_text(self.ring, 0, "safe")

    def test_a_server_that_restarts_with_other_settings_stops_the_acks_while_it_runs(self):
        self.start()
        push_text(self.ring, 0, "first")
        for settings, words in ({"sync": '"2m"'}, "the server s2 does not sync"), ({"monitoring": "#"}, "sync each write: s2"):
            self.restart_server(2, **settings)
            self.ring.wait_warning(words)
            self.assert_refuses(words)
            self.ring.nats.servers[2].kill()
            push_text(self.ring, 0, "while it is down")

    def test_nothing_is_acked_after_all_servers_have_restarted_without_syncs(self):
        self.start()
        push_text(self.ring, 0, "first")
        self.ring.nats.stop()
        self.ring.nats.reconfigure(sync='"2m"')
        self.ring.nats.start()
        self.assert_refuses("does not sync")

    def test_a_server_behind_a_forwarded_port_is_checked_at_its_own_monitoring_port(self):
        self.ring.edit_configurations("cluster { ", "cluster { no_advertise: true, ")
        host = self.ring.nats.hosts[0]
        forward = self.enterContext(subprocess.Popen(["socat", f"TCP-LISTEN:4300,bind={host},fork,reuseaddr", f"TCP:{host}:4222"]))
        self.addCleanup(forward.kill)
        self.ring.node.environment["ANEL_LEDGER"] = self.ring.node.environment["ANEL_LEDGER"].replace("4222", "4300", 1)
        self.start()
        push_text(self.ring, 0, "hello")

    def test_a_server_that_falls_silent_in_the_tls_handshake_is_skipped(self):
        ring = self.ring
        authority = certificate(ring.folder, "authority")
        server = certificate(ring.folder, "server", authority, ring.nats.hosts)
        ring.serve(f'tls {{ cert_file: "{server}.pem", key_file: "{server}.key" }}')
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        greeted = []

        def greet():
            with contextlib.suppress(OSError):  # the test has ended
                while True:
                    greeted.append(silent.accept()[0])
                    greeted[-1].sendall(b'INFO {"server_id":"silent","max_payload":1048576,"tls_required":true}\r\n')
        threading.Thread(target=greet, daemon=True).start()
        self.addCleanup(lambda: [peer.close() for peer in greeted])
        self.addCleanup(silent.shutdown, socket.SHUT_RDWR)
        ring.use(f"ca={authority}.pem", scheme="tls")
        ledger = ring.node.environment["ANEL_LEDGER"].replace("://", f"://127.0.0.1:{silent.getsockname()[1]},")
        ring.node.environment["ANEL_LEDGER"] = ledger
        ring.node.start()
        push_text(ring, 0, "hello")
        self.assertRegex(ring.doctor(), "^warn: the server at 127.0.0.1:.* does not answer")


if __name__ == "__main__":
    main()
