"""Tests NATS servers with production settings: authentication, TLS, permissions, limits, and configuration reloads."""

import functools
import http.server
import json
import os
import pathlib
import random
import re
import subprocess
import threading
import time
import unittest

from tests.nats.cluster import HERE, NatsCluster, NatsRing, Ring, find_server
from tests.nats.credentials import Nkey, certificate, operator_and_creds
from tests.support.process import BINARIES, TIMEOUT, file_bytes, main, push_text, wait_until
from tests.support.saved_files import as_saved


class OneNode(NatsRing):
    """A node that is not started yet, and its servers. Where only the connection matters, one server is enough."""

    def __init__(self, servers=1):
        super().__init__(BINARIES, nodes=1)
        self.node = self.nodes[0]
        self.nats = NatsCluster(self.folder, count=servers)

    def start(self):
        pass

    def serve(self, more="", **settings):
        """Starts the servers with these settings, or tells those that run to take them."""
        self.nats.reconfigure(more=more, **settings)
        if not self.nats.servers[0].running:
            self.nats.start()

    def use(self, *options, scheme="nats", login=""):
        hosts = self.nats.hosts[:3]
        options = "&".join([*options, "unchecked"] if len(hosts) == 1 else options)
        servers = ",".join(f"{login}{host}:4222" for host in hosts)
        self.node.environment["ANEL_LEDGER"] = f"{scheme}://{servers}/orders?{options}".rstrip("?")

    def write(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="ascii") as file:
            file.write(text)
        return path

    def edit_configurations(self, old, new):
        for server in self.nats.servers:
            name = f"server_{server.id}.conf"
            self.write(name, file_bytes(os.path.join(self.folder, name)).decode().replace(old, new))

    def said(self):
        return file_bytes(self.node.log).decode()

    def wait_said(self, words):
        wait_until(lambda: words in self.said(), f"the log has: {words}")

    def wait_warning(self, words):
        wait_until(lambda: any(words in line for line in (self.status(0) or {}).get("warnings", [])), f"the status has: {words}", 0.1)

    def doctor(self):
        """What it finds about the servers, as "level: text"."""
        done = subprocess.run([os.path.join(BINARIES, "anel"), "doctor", "--json"], env=self.node.environment,
                              capture_output=True, text=True, timeout=TIMEOUT, check=False)
        found, = (one for one in json.loads(done.stdout)["findings"] if "/orders" in one["where"])
        return f"{found['level']}: {found['text']}"

    def send_large(self):
        """Megabytes that cannot be compressed much."""
        chance = random.Random(1)
        path = self.write("lines", "".join(chance.randbytes(50_000).hex() + "\n" for _ in range(40)))
        return self.anel("send", "--quiet", "--file", path)


class MutedRing(NatsRing):
    """Its servers can drop all that the nodes tell each other about who is alive. The ledger works meanwhile."""

    DEFAULTS = Ring.DEFAULTS  # only the test changes the view

    def make_cluster(self):
        self.nats = super().make_cluster()
        self.mute(False)
        return self.nats

    def mute(self, is_on):
        denied = "anel.nodes.orders" if is_on else "other"
        user = f'{{user: anel, password: secret, permissions {{publish {{deny: "{denied}"}}}}}}'
        self.nats.reconfigure(more=f"no_auth_user: anel\nauthorization {{ users: [{user}] }}")


def user_of_the_page(without=None):
    """Lines for a server, with the user `anel`, who has the permissions that docs/reference/machines.md lists."""
    page = file_bytes(os.path.join(HERE, "..", "..", "docs", "reference", "machines.md")).decode()
    permissions = re.search(r"(?ms)^permissions \{.*?^\}", page)[0]
    if without:
        permissions = permissions.replace(f'"{without}"', '"other"')
    return f"authorization {{ users: [{{user: anel, password: secret\n{permissions}\n}}] }}"


class ServersTest(unittest.TestCase):
    def assert_named(self, ring, words):
        """A node that starts says these words and waits, and the doctor fails with them."""
        ring.write(ring.node.log, "")
        ring.node.start()
        self.assertRegex(ring.doctor(), "^fail: .*" + re.escape(words))
        ring.wait_said(words)

    def test_a_temporarily_rejected_password_is_reported_and_the_node_recovers(self):
        with OneNode() as ring:
            ring.serve("authorization { user: anel, password: secret }")
            ring.use(login="anel:secret@")
            ring.node.start()
            push_text(ring, 0, "before")
            ring.serve("authorization { user: anel, password: mistake }")
            ring.wait_warning("Authorization Violation")
            server_log = ring.nats.servers[0].log
            wait_until(lambda: file_bytes(server_log).count(b"authentication error") > 6, "it is refused again and again")
            status = ring.anel("status")
            self.assertRegex(status.stdout, "warning: .*Authorization Violation")
            self.assertNotEqual(status.returncode, 0)
            self.assertRegex(ring.doctor(), "^fail: .*Authorization Violation")
            ring.serve("authorization { user: anel, password: secret }")
            push_text(ring, 0, "after")
            wait_until(lambda: ring.anel("status").returncode == 0, "the warning is gone", 0.5)
            self.assertRegex(ring.said(), " I node .: resolved: cannot connect to ")
            self.assertNotIn("secret", ring.said() + status.stdout)

    def test_a_node_connects_over_tls_with_a_private_ca_and_client_certificate(self):
        with OneNode() as ring:
            authority = certificate(ring.folder, "authority")
            server = certificate(ring.folder, "server", authority, ring.nats.hosts)
            client = certificate(ring.folder, "client", authority)
            ring.serve()
            ring.use(scheme="tls")
            self.assertRegex(ring.doctor(), "^fail: .*requires TLS")
            ring.nats.stop()
            ring.serve(f'tls {{ cert_file: "{server}.pem", key_file: "{server}.key", ca_file: "{authority}.pem", '
                       "verify: true }", monitoring="https")
            self.assert_named(ring, "unable to get local issuer certificate")
            ring.node.kill()
            ring.use(f"ca={authority}.pem", scheme="tls")
            self.assert_named(ring, "cert= and key= in ANEL_LEDGER")
            ring.node.kill()
            ring.use(f"ca={authority}.pem", f"cert={client}.pem", f"key={client}.lost", scheme="tls")
            self.assertRegex(ring.doctor(), "^fail: .*cannot read .*client.lost")
            ring.use(f"ca={authority}.pem", f"cert={client}.pem", f"key={client}.key", scheme="tls")
            self.assertRegex(ring.doctor(), "^warn: a server without a cluster stores the ledger on only one disk[^.]*$")  # and the page has answered
            ring.node.start()
            self.assertEqual(ring.send_large().returncode, 0)

    def test_a_cluster_that_does_not_advertise_its_servers_needs_all_addresses_or_unchecked(self):
        with OneNode(servers=3) as ring:
            ring.edit_configurations("cluster { ", "cluster { no_advertise: true, ")
            ring.nats.start()
            ring.node.environment["ANEL_LEDGER"] = f"nats://{ring.nats.hosts[0]}:4222/orders"
            ring.node.start()
            ring.wait_warning("(they are not listed in ANEL_LEDGER): list them and restart the node, or add the option unchecked")
            for cure in ring.nats.address + "/orders", ring.node.environment["ANEL_LEDGER"] + "?unchecked":
                ring.node.kill()
                ring.node.environment["ANEL_LEDGER"] = cure
                ring.node.start()
                push_text(ring, 0, "hello")
            config = wait_until(lambda: ring.nats.request("$JS.API.STREAM.INFO.ANEL_orders").get("config"), "the leader answers")
            self.assertEqual(config["num_replicas"], 3)

    def test_several_standalone_servers_are_refused_until_they_form_a_cluster(self):
        with OneNode(servers=3) as ring:
            ring.edit_configurations("cluster { ", "# cluster { ")
            ring.nats.start()
            ring.use("unchecked")
            ring.node.start()
            self.assertEqual(ring.node.process.wait(TIMEOUT), 2)
            self.assertIn("add a cluster block", ring.said())
            ring.nats.stop()
            ring.serve()
            ring.node.start()
            push_text(ring, 0, "hello")

    def test_a_monitoring_endpoint_with_an_untrusted_certificate_is_reported(self):
        with OneNode() as ring:
            authority = certificate(ring.folder, "authority")
            server = certificate(ring.folder, "server", authority, ring.nats.hosts)
            ring.serve(f'tls {{ cert_file: "{server}.pem", key_file: "{server}.key" }}\nallow_non_tls: true',
                       monitoring="https")
            ring.use()
            self.assertRegex(ring.doctor(), "a monitoring page is needed .*unable to get local issuer certificate")

    def test_a_server_without_jetstream_is_told_apart_from_another_program_on_the_monitoring_port(self):
        with OneNode() as ring:
            ring.serve(monitoring="#")  # comments the setting out, so that the test can serve the pages
            ring.use()
            handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=ring.folder)
            with http.server.HTTPServer((ring.nats.hosts[0], 8222), handler) as pages:
                threading.Thread(target=pages.serve_forever, daemon=True).start()
                try:
                    ring.write("varz", "<html>Welcome</html>")
                    ring.write("jsz", "<html>Welcome</html>")
                    self.assertIn(":8222: this is not a nats-server monitoring page)", ring.doctor())
                    ring.write("varz", '{"version": "2.15.1", "server_name": "s0"}')
                    ring.write("jsz", '{"disabled": true, "config": {"max_storage": 0}}')
                    self.assertIn(":8222: JetStream is not running there)", ring.doctor())
                finally:
                    pages.shutdown()

    def test_a_node_authenticates_with_an_nkey(self):
        with OneNode() as ring:
            known, stranger = Nkey("user"), Nkey("user")
            ring.serve(f"authorization {{ users: [{{nkey: {known.public}}}] }}")
            ring.use("creds=" + ring.write("seed", "no seed"))
            self.assertRegex(ring.doctor(), "^fail: .*contains no nkey seed")
            ring.write("seed", stranger.seed)
            self.assert_named(ring, "Authorization Violation")
            ring.write("seed", known.seed + "\n")
            push_text(ring, 0, "hello")
            self.assertNotIn(stranger.seed, ring.said())

    def test_a_node_authenticates_with_a_creds_file(self):
        with OneNode() as ring:
            lines, creds = operator_and_creds(payload_bytes=100_000)
            ring.serve(lines)
            path = pathlib.Path(ring.folder, "user.creds")
            ring.use(f"creds={path}")
            for name, data in as_saved(creds.encode()).items():
                path.write_bytes(data)
                self.assertRegex(ring.doctor(), "^warn: a server without a cluster", name)
            ring.node.start()
            self.assertEqual(ring.send_large().returncode, 0)

    def test_a_password_and_a_token_are_percent_decoded_exactly_once(self):
        for lines, login in ('user: "a@b", password: "c,d:%41"', "a%40b:c%2Cd:%2541@"), ('token: "c,d:%41"', "c%2Cd%3A%2541@"):
            with OneNode() as ring:
                ring.serve(f"authorization {{ {lines} }}")
                ring.use(login=login)
                ring.node.start()
                push_text(ring, 0, "hello")

    def test_the_documented_nats_permissions_are_sufficient(self):
        with OneNode() as ring:
            ring.use(login="anel:secret@")
            ring.serve(user_of_the_page(without="anel.nodes.orders"))
            self.assert_named(ring, '"anel.nodes.orders"')
            ring.serve(user_of_the_page())
            self.assertEqual(ring.send_large().returncode, 0)
            ring.serve(user_of_the_page(without="_INBOX.>"))
            ring.wait_warning("_INBOX")
            ring.serve(user_of_the_page())
            push_text(ring, 0, "after")
            wait_until(lambda: ring.doctor().startswith("warn: a server without a cluster"), "the doctor misses no permission")

    def test_a_node_works_but_warns_without_the_permission_to_check_the_key_stream(self):
        with OneNode() as ring:
            ring.use(login="anel:secret@")
            ring.serve(user_of_the_page(without="$JS.API.STREAM.INFO.ANELKEYS_orders"))
            ring.node.start()
            ring.wait_said("the replicas of the key stream cannot be checked")
            push_text(ring, 0, "hello")
            self.assertRegex(ring.doctor(), "^warn: .*STREAM.INFO.ANELKEYS_orders")
            ring.wait_warning("Grant this one, and restart the node")
            ring.node.stop()
            ring.serve(user_of_the_page())
            ring.node.start()
            push_text(ring, 0, "again")
            self.assertNotIn("ANELKEYS", ring.doctor() + str(ring.status(0)["warnings"]))

    def test_an_idle_node_checks_the_servers_without_logins_or_errors_in_their_logs(self):
        with OneNode() as ring:
            authority = certificate(ring.folder, "authority")
            server = certificate(ring.folder, "server", authority, ring.nats.hosts)
            ring.use(f"ca={authority}.pem", scheme="tls", login="anel:secret@")
            ring.serve(f'{user_of_the_page()}\ntls {{ cert_file: "{server}.pem", key_file: "{server}.key" }}')
            ring.node.start()
            push_text(ring, 0, "hello")

            def closed():
                return ring.nats.page(ring.nats.servers[0], "connz?state=closed")["connections"]

            before = {one["cid"] for one in closed()}
            logged = len(file_bytes(ring.nats.servers[0].log))
            checks = wait_until(lambda: [one for one in closed() if one["cid"] not in before], "the next check", 0.2)
            self.assertEqual([one for one in checks if "name" in one], [])  # a login sends the name
            self.assertNotIn(b"[ERR]", file_bytes(ring.nats.servers[0].log)[logged:])

    def test_idle_nodes_form_one_ring_again_after_they_reconnect(self):
        """As after a short partition. No client pushes, so no refused round tells a node that its epoch is over."""
        with MutedRing(BINARIES) as ring:
            ring.wait_healthy()
            ring.mute(True)
            wait_until(lambda: all(len(ring.status(node)["living"]) == 1 for node in range(3)), "each hears no other")
            ring.nodes[2].kill()
            ring.wait_healthy([0])
            ring.wait_healthy([1])
            ring.mute(False)
            ring.wait_healthy([0, 1])

    def test_a_lack_of_space_on_the_nats_servers_is_reported(self):
        for settings in ({"store": "max_file_store: 1GB"},
                         {"more": "accounts { A { jetstream: {max_file: 1G}, users: [{user: anel, password: secret}] } }"}):
            with self.subTest(settings), OneNode() as ring:
                ring.serve(**settings)
                ring.use(login="anel:secret@")
                self.assert_named(ring, "a ledger reserves 4 GiB")
                self.assertIn('the servers report "insufficient storage', ring.said())

    def test_large_rounds_are_still_written_after_max_payload_is_lowered(self):
        with OneNode() as ring:
            ring.serve()
            ring.use()
            ring.node.start()
            push_text(ring, 0, "before")
            ring.serve("max_payload: 128KB")
            wait_until(lambda: b"Reloaded server" in file_bytes(ring.nats.servers[0].log), "the server has the limit")
            self.assertEqual(ring.send_large().returncode, 0)
            wait_until(lambda: len(ring.output().messages) == 41, "each message is there once")

    def test_a_node_reports_what_is_blocking_its_start(self):
        with OneNode() as ring:
            ring.use()
            ring.node.start()
            ring.wait_said("no server answers at")
            ring.wait_said("still starting: waiting for the servers")
            ring.serve()
            push_text(ring, 0, "hello")

    def test_a_node_also_checks_nats_servers_missing_from_its_url(self):
        with OneNode(servers=3) as ring:
            ring.serve()
            ring.use()
            ring.node.start()
            push_text(ring, 0, "before")
            ring.node.stop()
            ring.node.environment["ANEL_LEDGER"] = f"nats://{ring.nats.hosts[0]}:4222/orders"
            ring.node.start()
            ring.wait_healthy()
            server = ring.nats.servers[2]
            server.stop()
            ring.nats.configure(2, sync='"2m"')
            server.start()
            words = "the server s2 does not sync each write"
            ring.wait_warning(words)
            self.assertRegex(ring.doctor(), "^fail: .*" + words)
            ring.node.stop()
            ring.node.start()
            self.assertEqual(ring.node.process.wait(TIMEOUT), 2)
            self.assertIn(words, ring.log_tail(0, 1))


class Stream(unittest.TestCase):
    def test_an_idle_node_makes_few_requests(self):
        with OneNode() as ring:
            ring.serve()
            ring.use()
            ring.node.start()
            push_text(ring, 0, "one")

            def requests():
                return wait_until(lambda: ring.nats.page(ring.nats.servers[0], "jsz"), "the page answers")["api"]["total"]
            began, before = time.monotonic(), requests()
            wait_until(lambda: requests() >= before + 15, "the node polls", 0.2)
            self.assertLess(15 / (time.monotonic() - began), 4.5)  # it was 6.7 without sharing

    def test_stream_limits_that_drop_old_rounds_are_reported(self):
        with OneNode() as ring:
            ring.serve()
            ring.use()
            ring.node.start()
            push_text(ring, 0, "one")
            usual = wait_until(lambda: ring.nats.request("$JS.API.STREAM.INFO.ANEL_orders").get("config"), "the settings")

            def change(**limits):
                body = json.dumps(usual | limits).encode()
                wait_until(lambda: "config" in ring.nats.request("$JS.API.STREAM.UPDATE.ANEL_orders", body), "the update")
            change(max_age=3600 * 10**9, max_msgs=1000, max_msgs_per_subject=900, max_bytes=10**9)
            words = "has max_age = 3600 s and max_msgs = 1000 and max_msgs_per_subject = 900 and max_bytes = 1000000000"
            ring.wait_warning(words)
            ring.wait_said(words)
            self.assertRegex(ring.doctor(), f"^warn.*{words}")
            change()
            wait_until(lambda: "can lose rounds" not in str(ring.status(0)["warnings"]), "the warning ends", 0.1)


if __name__ == "__main__":
    find_server()
    main()
