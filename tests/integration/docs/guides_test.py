"""The sessions that the guides show: each command ends as the page says, and prints the lines that the page has.

A guide runs on three nodes with the settings of the Debian package, but at other ports and in another folder. The test
does what systemctl would do.
"""

import os
import pathlib
import re
import socket
import subprocess
import unittest

from tests.integration.docs.common import BINARIES, REPOSITORY, TIMEOUT, free_ports, wait_until
from tests.support.gateway import Gateway
from tests.support.harness import TimedOut  # after common, which says where they are
from tests.support.ring import Ring

PACKAGE = REPOSITORY / "ring" / "package" / "debian"
# These give up soon, or show something a moment after its cause. It does no harm to run them again: that send is refused.
REPEATABLE = ("anel status", "anel doctor", "anel reader list", "anel send --timeout", "anel read 127", "anel sign 127", "ls ")


def page(name):
    return (REPOSITORY / "docs" / "guides" / f"{name}.md").read_text(encoding="utf-8")


def sessions(name):
    return re.findall(r"^```console\n(.*?)^```", page(name), re.MULTILINE | re.DOTALL)


def package_settings(name):
    return dict(re.findall(r"^(\w+)=(.*)$", (PACKAGE / name).read_text(encoding="utf-8"), re.MULTILINE))


def plain(line):
    """Without what differs from run to run: keys, names, rounds, sizes, times, and which node has the token."""
    line = re.sub(r"\+\w{8}\+\S{44}|[0-9a-f]{16,}|\d[\d.]*", "_", " ".join(line.split()))
    return re.sub(r"(no|yes|parked) _$", "_", line)


class Guides(unittest.TestCase):
    def setUp(self):
        self.ring = Ring(BINARIES, nodes=3, settings=package_settings("aneld.env"))
        self.folder = pathlib.Path(self.ring.folder)
        feeds, pages = free_ports(3), free_ports(3)
        for node, feed, http in zip(self.ring.nodes, feeds, pages):
            node.environment.update(ANEL_FEED_PORT=str(feed), ANEL_HTTP_PORT=str(http))
        self.enterContext(self.ring)
        self.ring.wait_healthy()
        self.places = {"/var/lib/anel": self.ring.data, "/var/backups": self.ring.folder,
                       "127.0.0.1:7000..7002": f"127.0.0.1:{feeds[0]}..{feeds[2]}"}
        self.environment = {"PATH": f"{BINARIES}:{os.environ['PATH']}", "ANEL_DATA": self.ring.data, "HOME": self.ring.folder}

    def here(self, text):
        return re.sub("|".join(map(re.escape, self.places)), lambda found: self.places[found[0]], text)

    def systemctl(self, command):
        verb = command.split()[1]
        for node in (self.ring.nodes[int(number)] for number in re.findall(r"aneld@(\d)", command)):
            if verb in ("stop", "restart"):
                self.assertEqual(node.stop(), 0)
            if verb != "stop" and not node.running:
                node.start()
        if verb != "stop":
            self.ring.wait_healthy()

    def fault_of(self, command, shown):
        """Runs it. A page may leave lines out, and so may this machine add some, such as a warning of its disk."""
        done = subprocess.run(["sh", "-c", command], cwd=self.folder, env=self.environment, text=True, timeout=TIMEOUT,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        code = re.search(r"# exit code (\d)$", command)
        printed = map(plain, done.stdout.splitlines())
        has_lines = all(plain(line) in printed for line in shown if line != "...")  # in this order: `in` uses them up
        if has_lines and done.returncode == (int(code[1]) if code else 0):
            return None
        return f"$ {command}\n{done.stdout}(exit code {done.returncode})"

    def play(self, *texts):
        self.assertTrue(texts)
        for step in re.split(r"^\$ ", self.here("".join(texts)), flags=re.MULTILINE)[1:]:
            command, *shown = step.splitlines()
            if command.startswith("systemctl"):
                self.systemctl(command)
                continue
            if command.startswith(REPEATABLE):
                try:
                    wait_until(lambda: not self.fault_of(command, shown), command, step=0.1)
                    continue
                except TimedOut:
                    pass  # the next line shows what it prints
            fault = self.fault_of(command, shown)
            self.assertFalse(fault, fault)

    def send(self, message="hello, ring"):
        self.ring.anel("send", message).check_returncode()

    def test_service(self):
        self.play(*sessions("SERVICE"))

    def test_the_ports_and_the_lines_for_prometheus_are_those_of_the_package(self):
        first, last = package_settings("aneld-0.env"), package_settings("aneld-2.env")
        for name in "PORT", "ANEL_FEED_PORT", "ANEL_HTTP_PORT":
            self.assertRegex(page("SERVICE"), rf"127.0.0.1:{first[name]}(\.\.|/` to ){last[name]}")
        lines = re.sub(r"#.*\n", "", (PACKAGE / "prometheus.yml").read_text(encoding="utf-8"))
        self.assertIn(f"```yaml\n{lines}```", page("MONITORING"))

    def test_keys(self):
        self.send()
        self.play(*sessions("KEYS"))

    def test_backup(self):
        backup, restore, lost, repair = sessions("BACKUP")
        self.send()
        self.play(backup, "$ anel status\nlast backup: 1 s ago\n")
        self.send("sent after the backup")
        self.play(restore, lost)
        self.send("to be cut")
        stop, repair = repair.split("\n", 1)
        self.play(f"{stop}\n$ truncate -s -20 /var/lib/anel/output.txt\n{repair}$ anel read --raw\nhello, ring\nto be cut\n")

    def test_monitoring(self):
        self.play(*sessions("MONITORING"))

    def test_troubleshooting(self):
        degraded, port_taken, edited = sessions("TROUBLESHOOTING")
        self.send()
        self.play("$ systemctl stop aneld@2\n", degraded)
        with socket.create_server(("127.0.0.1", self.ring.nodes[2].port)):
            self.environment.update(ID="2", PORT=str(self.ring.nodes[2].port))  # in the package it reads them from /etc/anel
            self.play(port_taken)
        self.play("$ systemctl stop aneld@0 aneld@1\n$ sed -i s/hello/hullo/ /var/lib/anel/output.txt\n", edited)

    def test_retention(self):
        self.send()
        self.play(*sessions("RETENTION"))

    def test_reading(self):
        self.play(*sessions("READING"))

    def test_audit(self):
        self.play(*sessions("AUDIT"))

    def test_recipes(self):
        self.play(*sessions("RECIPES"), "$ anel read --raw\none\ntwo\nthree\n")

    def test_http(self):
        self.places["http://localhost:8090"] = self.enterContext(Gateway(self.ring)).url
        self.play(*sessions("HTTP"), '$ anel read --raw\nhello, ring\none\ntwo\n{"id":1}\n{"id":2}\n')

    def test_clients(self):
        client = REPOSITORY / "client"
        self.play(f"$ printf 'one\\ntwo\\n' | PYTHONPATH={client}/python /usr/bin/python3 -B {client}/example/push.py "
                  f"{self.ring.addresses()} tea\n", *sessions("CLIENTS"))

    def test_scale(self):
        self.send()
        self.play(*sessions("SCALE"))
        settings = re.sub(r" *#.*", "", (REPOSITORY / "compose" / "nats.conf").read_text(encoding="utf-8"))
        settings = settings.replace("name: anel", "name: $NATS_CLUSTER_NAME")  # a Compose project has a network of its own
        self.assertIn(re.sub(r"nats_(\d)", lambda found: "_abc"[int(found[1])], settings).strip(), page("SCALE"))


if __name__ == "__main__":
    unittest.main()
