"""A node refuses NATS servers beyond loopback that need no login. Needs root."""

import pathlib
import re
import socket
import subprocess
import unittest

from tests.nats.cluster import NatsCluster, NatsRing, find_server
from tests.support.harness import BINARIES, REPOSITORY, TIMEOUT, enter_namespaces, wait_until
from tests.support.ring import file_bytes, push_text

HOSTS = [f"10.79.1.{number}" for number in (1, 2, 3)]
GUIDE = (REPOSITORY / "docs/guides/multiple-machines.md").read_text(encoding="utf-8")
LOGIN = "authorization { user: anel, password: secret }"


def ledger_with(password):
    return f"nats://{','.join(f'anel:{password}@{host}' for host in HOSTS)}/orders"


class RingOnNetwork(NatsRing):
    """Its nodes are started by the test. `logins` has each server's settings."""

    def __init__(self, logins, settings=None):
        super().__init__(BINARIES, 1, settings)
        self.nats = NatsCluster(self.folder, hosts=HOSTS)
        for number, login in enumerate(logins):
            self.nats.configure(number, more=login)

    def start(self):
        self.nats.start()
        self.nodes[0].environment.setdefault("ANEL_LEDGER", ledger_with("secret"))


class Logins(unittest.TestCase):
    def check_refused(self, ring, host):
        node = ring.nodes[0]
        node.start()
        self.assertEqual(node.process.wait(TIMEOUT), 2)
        wanted = rf"the server {host}:4222 needs no login.*ANEL_LEDGER.*ANEL_ALLOW_ANONYMOUS=on"
        self.assertRegex(file_bytes(node.log).decode(), wanted)
        doctor = subprocess.run([f"{BINARIES}/anel", "doctor"], env=node.environment, capture_output=True, text=True, check=False)
        self.assertRegex(" ".join(doctor.stdout.split()), "fail ledger .*" + wanted)

    def test_one_server_without_a_login_is_enough_to_be_refused(self):
        with RingOnNetwork([LOGIN, LOGIN, ""]) as ring:
            self.check_refused(ring, HOSTS[2])

    def test_a_server_that_has_users_but_also_lets_strangers_in_is_refused(self):
        for login in ("authorization { users: [{user: anel, password: secret}] }\nno_auth_user: anel",
                      "accounts { $SYS { users: [{user: anel, password: secret}] } }"):
            with RingOnNetwork([login] * 3) as ring:
                self.check_refused(ring, HOSTS[0])

    def test_the_setting_accepts_such_servers(self):
        with RingOnNetwork([""] * 3, {"ANEL_ALLOW_ANONYMOUS": "on"}) as ring:
            ring.nodes[0].start()
            self.assertEqual(push_text(ring, 0, "open"), 1)

    def test_a_running_node_does_not_return_to_servers_that_have_lost_their_login(self):
        with RingOnNetwork([LOGIN] * 3) as ring:
            ring.nodes[0].start()
            push_text(ring, 0, "closed")
            ring.nats.stop()
            ring.nats.reconfigure()
            ring.nats.start()
            wait_until(lambda: b"needs no login" in file_bytes(ring.nodes[0].log), "the node says why it stays away")

    def test_the_servers_of_the_guide_need_a_new_password_on_both_ports(self):
        script = re.search(r"(?s)```sh\n(password=.*?)```", GUIDE)[1] + "echo $password"
        ring = RingOnNetwork([])
        earlier, password = (subprocess.check_output(["sh", "-c", script], cwd=ring.folder, text=True).strip() for _ in range(2))
        self.assertNotEqual(password, earlier)
        text = pathlib.Path(ring.folder, "nats.conf").read_text()
        text = re.sub(r"@([abc]):", lambda found: f"@{HOSTS['abc'.index(found[1])]}:", text)
        for number, host in enumerate(HOSTS):
            own = re.sub(r"port: (\d+)", rf'listen: "{host}:\1"', text).replace("http: 8222", f'http: "{host}:8222"')
            own = own.replace("/data", f'"{ring.folder}/server_{number}"')
            pathlib.Path(ring.folder, f"server_{number}.conf").write_text(f"server_name: s{number}\n{own}")
        ring.nodes[0].environment["ANEL_LEDGER"] = ledger_with(password)
        with ring:
            ring.nodes[0].start()
            self.assertEqual(push_text(ring, 0, "closed"), 1)
            for port in 4222, 6222:
                with socket.create_connection((HOSTS[0], port), TIMEOUT) as link, link.makefile("rb") as lines:
                    link.sendall(b"CONNECT {}\r\nPING\r\n")
                    self.assertIn(b"Authorization Violation", next(line for line in lines if line.startswith((b"-ERR", b"PONG"))))


if __name__ == "__main__":
    find_server()
    enter_namespaces("--net")
    for address in HOSTS:
        subprocess.run(["ip", "address", "add", f"{address}/32", "dev", "lo"], check=True)
    unittest.main()
