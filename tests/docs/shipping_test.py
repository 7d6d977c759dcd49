"""Runs the recipes in http.md and forwarding.md. The arguments select the test classes."""

import base64
import contextlib
import gzip
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import sqlite3
import subprocess
import unittest
import uuid

from tests.docs import guide_runner
from tests.docs.recipes_test import RELEASE, Recipe, libraries_in
from tests.store.read.forward_test import Receiver
from tests.support.gateway import Gateway, read_response, request_bytes, rows_of
from tests.support.harness import TIMEOUT, wait_until
from tests.support.kubernetes import from_debian
from tests.support.process import free_ports
from tests.support.watched_process import Watched

TOKEN = "0123456789abcdef"


def recipe(guide, heading):
    return next(text for title, _, text in guide_runner.blocks(guide) if title == heading).replace("TOKEN", TOKEN)


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Shipping(Recipe):
    def start_gateway(self, *options, **more):
        (self.folder / "tokens").write_text(f"shipper {TOKEN}\n")
        return self.enterContext(Gateway(self.ring, "--tokens", self.folder / "tokens", *options, **more))

    def messages(self):
        return [row["message"] for row in rows_of(self.ring)]

    def start_proxy(self, heading, gateway):
        """Starts nginx or HAProxy with its recipe, and returns its port."""
        if heading == "nginx":
            paths = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
            frame = "daemon off; master_process off; pid pid; events {} http { access_log off;" + paths + "server { listen :8080; %s } }"
            command = from_debian(f"nginx-{RELEASE}", RELEASE, "nginx") / "usr/sbin/nginx", "-p", self.folder, "-e", "stderr", "-c"
        else:
            root = from_debian(f"haproxy-{RELEASE}", RELEASE, "haproxy", "^liblua5.[34]-0$", "^libopentracing(-c-wrapper)?[0-9]", "libjemalloc2")
            frame, command = "%s", ("env", f"LD_LIBRARY_PATH={libraries_in(root)}", root / "usr/sbin/haproxy", "-n", "100", "-f")
        (port,), settings = free_ports(1), self.folder / f"{heading}.conf"
        text = (frame % recipe("http", heading)).replace(":8080", " 127.0.0.1:PORT").replace("8090", str(gateway.port))
        settings.write_text(text.replace("PORT", str(port)))
        self.start(*command, settings)
        wait_until(lambda: is_listening(port), "the proxy listens")
        return port

    def retry_during_an_outage(self, gateway, port, path, bodies, *headers):
        """Abandons each attempt but the last, as a shipper does after its timeout."""
        login = {"Authorization": f"Bearer {TOKEN}"}
        for node in self.ring.nodes:
            node.stop()
        for attempt, body in enumerate(bodies):
            with socket.create_connection(("127.0.0.1", port), TIMEOUT) as connection:
                connection.sendall(request_bytes(path, body, "Host: example.org", f"Authorization: Bearer {TOKEN}", *headers))
                gateway.wait_for_metric("held_requests", 1, login)
                gateway.wait_for_metric("joined_requests_total", attempt, login)
                if attempt == len(bodies) - 1:
                    self.ring.start()
                    self.assertEqual(read_response(connection)[0], 200)


class Fluents(Shipping):
    """Debian and conda-forge have neither program, so this replays what Fluent Bit 5.1.1 and Fluentd 1.18.0 were seen to do."""

    def test_fluent_bit_reads_only_4096_bytes_of_a_response(self):
        settings = dict(line.split(None, 1) for line in recipe("http", "Fluent Bit").splitlines() if line.startswith(" "))
        gateway, sizes = self.start_gateway(), [*range(600, 1000, 20), 5000]
        for size in sizes:
            body = json.dumps([{"date": 1.5, "log": "GET /"}] * size).encode()
            with gateway.connect(request_bytes(settings["uri"], body, settings["header"].replace(" ", ": ", 1), "Connection: close")) as connection:
                response = connection.recv(4095, socket.MSG_WAITALL)
            self.assertEqual(json.loads(response.split(b"\r\n\r\n")[1])["count"], size)
        self.assertEqual(len(self.messages()), sum(sizes))

    def test_equal_lines_are_both_stored_and_their_retries_are_not(self):
        gateway = self.start_gateway()
        account = ":".join(re.search(r"method basic\s+username (\S+)\s+password (\S+)", recipe("http", "Fluentd")).groups())
        for name, pattern, frame, credentials in [
                ("Fluent Bit", r"uuid_key +(\w+).*uri +(\S+)", "[%s]", f"Bearer {TOKEN}"),
                ("Fluentd", r"(\w+) \${SecureRandom.uuid}.*8090(\S+)", "%s\n", f"Basic {base64.b64encode(account.encode()).decode()}")]:
            field, path = re.search(pattern, recipe("http", name), re.DOTALL).groups()
            first, second = ((frame % json.dumps({"log": name, field: str(uuid.uuid4())})).encode() for _ in range(2))
            other = self.start_gateway()
            self.retry_during_an_outage(other, other.port, path, [first] * 3)
            for body in second, first, second:
                gateway.post(path, body, {"Authorization": credentials})
            self.assertEqual(sum(name in message for message in self.messages()), 2)

    def test_the_recipes_add_only_fields_with_their_own_prefix(self):
        fields = re.findall(r"_key +(\w+)", recipe("http", "Fluent Bit")) + re.findall(r"(\w+) \${", recipe("http", "Fluentd"))
        self.assertEqual({field.partition("_")[0] for field in fields}, {"anel"})

    def test_a_fluentd_chunk_is_stored_once_although_each_retry_is_compressed_anew(self):
        path, mebibytes = re.search(r"(?s):8090(\S+).*chunk_limit_size (\d+)m", recipe("http", "Fluentd")).groups()
        events = [f'{{"message":"event {number:011}"}}' for number in range(int(mebibytes) * 2**20 // 32)]
        gateway = self.start_gateway()
        attempts = [gzip.compress("\n".join(events).encode(), 1, mtime=second) for second in range(3)]
        self.retry_during_an_outage(gateway, gateway.port, path, attempts, "Content-Encoding: gzip")
        self.assertEqual(self.messages(), events)


class Proxies(Shipping):
    def check(self, heading):
        gateway = self.start_gateway()
        port = self.start_proxy(heading, gateway)
        events = ["x" * 999_999] * 16
        self.retry_during_an_outage(gateway, port, "/lines?key=body", ["\n".join(events).encode()] * 4)
        self.assertTrue(self.messages() == events)
        self.retry_after_an_outage(gateway, port)

    def retry_after_an_outage(self, gateway, port):
        login = {"Authorization": f"Bearer {TOKEN}"}
        request = request_bytes("/lines?key=body", b"late", "Host: example.org", f"Authorization: Bearer {TOKEN}")
        self.ring.stop()
        with socket.create_connection(("127.0.0.1", port), TIMEOUT) as connection:
            connection.sendall(request)
            gateway.wait_for_metric("held_requests", 1, login)
        self.ring.start()
        gateway.wait_for_metric("held_requests", 0, login)
        with socket.create_connection(("127.0.0.1", port), TIMEOUT) as connection:
            connection.sendall(request)
            self.assertEqual((read_response(connection)[0], self.messages().count("late")), (200, 1))

    def test_a_request_retried_through_nginx_is_stored_once(self):
        self.check("nginx")

    def test_a_request_retried_through_haproxy_is_stored_once(self):
        self.check("HAProxy")


def fetch_postgresql():
    return from_debian(f"postgresql-{RELEASE}", RELEASE, "^postgresql(-client)?-[0-9]+$")


class WithPostgreSQL(Recipe):
    def start_postgresql(self, host=""):
        # It refuses to run as root, and another user may not reach this repository.
        root = pathlib.Path(shutil.copytree(fetch_postgresql(), self.folder / "pg", symlinks=True))
        user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] if os.getuid() == 0 else []
        for folder in self.folder.parent, self.folder:
            folder.chmod(folder.stat().st_mode | 0o011)
        root.chmod(0o777)
        programs, = root.glob("usr/lib/postgresql/*/bin")
        self.environment.update(PATH=f"{programs}:{self.environment['PATH']}", PGHOST=str(root), PGUSER="anel", PGDATABASE="postgres")
        subprocess.run([*user, programs / "initdb", "--no-sync", "-Uanel", "-Atrust", "-EUTF8", "data"], cwd=root, check=True,
                       stdout=subprocess.DEVNULL)
        server = self.start(*user, programs / "postgres", "-D", "data", "-h", host, "-k", root, cwd=root)
        self.addCleanup(lambda: server.send_signal(signal.SIGQUIT) or server.wait())
        return programs


def with_text(row):
    return {"message": json.dumps(row.get("json"))} | row


class Sinks(WithPostgreSQL):
    AWKWARD = ['C:\\new "quoted" a|b,c', "\\.", "two\nlines\t\x01\x02\x1f", "José", '{"id": 12345678901234567890123, "time": 1}']

    def forward(self, options=""):
        return self.start("sh", "-c", f"exec {next(guide_runner.blocks('forwarding'))[2].strip()} {self.ring.data} {options}",
                          cwd=self.folder, popen=Watched)

    def send(self, messages):
        subprocess.run(["anel", "send", "-z", "-"], input="\0".join(messages).encode(), env=self.environment, check=True, capture_output=True)

    def check(self, heading, stored):
        """Each message must arrive once, although a restore rewinds the reader and reuses sequences."""
        (self.folder / "sink.sh").write_text(recipe("forwarding", heading))
        self.expected += self.AWKWARD
        self.send(self.AWKWARD)
        self.ring.anel("backup", self.ring.data, self.folder / "backup").check_returncode()
        for restores in False, True, False:
            if restores:
                self.ring.restore(self.folder / "backup")
            watch = self.forward()
            self.send(self.new_lines())
            wait_until(lambda: sorted(stored()) == sorted(self.expected), "the sink has each message once", step=0.1)
            self.kill(watch)

    @staticmethod
    def query(*command):
        return [with_text(json.loads(row))["message"] for row in subprocess.run(command, capture_output=True, check=False).stdout.splitlines()]

    def test_the_http_sink_receives_each_message_once(self):
        # Like Fluentd, the receiver reads JSON as one document.
        receiver = self.enterContext(Receiver(lambda: 200, lambda body: list(map(with_text, json.loads(body)))))
        self.addCleanup(receiver.shutdown)
        self.environment.update(SIEM_URL=f"http://127.0.0.1:{receiver.server_port}/", no_proxy="*")
        self.check("HTTP", lambda: [payload.decode() for payload in list(receiver.rows.values())])

    def test_the_sqlite_sink_works_while_another_program_reads(self):
        def stored():
            return self.query("sqlite3", self.folder / "events.db", "SELECT event FROM events")
        self.check("SQLite", stored)
        with contextlib.closing(sqlite3.connect(self.folder / "events.db")) as reader:
            reader.executescript("BEGIN; SELECT * FROM events")
            self.send(["while locked"])
            self.forward()
            wait_until(lambda: "not delivered" in self.errors.read_text(), "the command fails")
        wait_until(lambda: "while locked" in stored(), "the retry succeeds")

    def test_the_postgresql_sink_handles_a_rejected_message(self):
        psql = self.start_postgresql() / "psql"

        def stored():
            return self.query(psql, "-Ath", self.environment["PGHOST"], "-c", "SELECT event FROM events", "postgres", "anel")
        self.check("PostgreSQL", stored)
        self.errors.write_text("")
        self.enterContext(Gateway(self.ring)).post("/lines", b"before\nN\0L\nafter")
        watch = self.forward()
        wait_until(lambda: "--skip" in self.errors.read_text(), "the forwarder names the message")
        self.kill(watch)
        self.forward(re.search(r"--skip \S+", self.errors.read_text())[0])
        wait_until(lambda: sorted(stored()) == sorted([*self.expected, "before", "after"]), "its neighbors arrive", step=0.1)


if __name__ == "__main__":
    unittest.main()
