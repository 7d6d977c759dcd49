"""A node acks only while every answering replica is known to sync, and no silent server holds it up."""

import socket
import threading
import unittest

from tests.nats.credentials import certificate
from tests.nats.server_settings_test import OneNode
from tests.support.process import main, push_text, wait_until
from tests.support.ring import request_text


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
        self.ring.wait_warning(words)
        self.assertRegex(request_text(self.ring, 0, b"unsafe"), "^ERR ")
        self.assertRegex(self.ring.doctor(), f"^fail: .*{words}")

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
            self.assert_refuses(words)
            self.ring.nats.servers[2].kill()
            push_text(self.ring, 0, "while it is down")

    def test_nothing_is_acked_after_all_servers_have_restarted_without_syncs(self):
        self.start()
        push_text(self.ring, 0, "first")
        self.ring.nats.stop()
        self.ring.nats.reconfigure(sync='"2m"')
        self.ring.nats.start()
        wait_until(lambda: self.assertRegex(request_text(self.ring, 0, b"unsafe"), "^ERR ")
                   or "does not sync" in str(self.ring.status(0)["warnings"]), "the status says why")

    def test_a_server_that_falls_silent_in_the_tls_handshake_is_skipped(self):
        ring = self.ring
        authority = certificate(ring.folder, "authority")
        server = certificate(ring.folder, "server", authority, ring.nats.hosts)
        ring.serve(f'tls {{ cert_file: "{server}.pem", key_file: "{server}.key" }}')
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        greeted = []

        def greet():
            while True:
                greeted.append(silent.accept()[0])
                greeted[-1].sendall(b'INFO {"server_id":"silent","max_payload":1048576,"tls_required":true}\r\n')
        threading.Thread(target=greet, daemon=True).start()
        self.addCleanup(lambda: [peer.close() for peer in greeted])
        ring.use(f"ca={authority}.pem", scheme="tls")
        ledger = ring.node.environment["ANEL_LEDGER"].replace("://", f"://127.0.0.1:{silent.getsockname()[1]},")
        ring.node.environment["ANEL_LEDGER"] = ledger
        ring.node.start()
        push_text(ring, 0, "hello")
        self.assertRegex(ring.doctor(), "^warn: the server at 127.0.0.1:.* does not answer")


if __name__ == "__main__":
    main()
