"""Runs the shell sessions in the guides, and checks each command's exit code and output against the page.

A guide runs on three nodes with the settings of the Debian package, but at other ports and in another folder. The test
does what systemctl would do. package.systemd follows the same guides with the real package.
"""

import os
import re
import socket
import sys
import unittest

from tests.integration.docs.common import BINARIES, REPOSITORY, free_ports
from tests.integration.docs.guide_runner import ORDER, Player, page, sessions
from tests.support.gateway import Gateway
from tests.support.ring import FAST_MODE, Ring

PACKAGE = REPOSITORY / "programs" / "package" / "debian"


def package_settings(name):
    return dict(re.findall(r"^(\w+)=(.*)$", (PACKAGE / name).read_text(encoding="utf-8"), re.MULTILINE))


class RingPlayer(Player):
    """Plays on a ring of the tests. `places` maps the package's folders and addresses to that ring's."""

    def __init__(self, ring, places):
        super().__init__(cwd=ring.folder, env={"PATH": f"{BINARIES}:{os.environ['PATH']}", "ANEL_DATA": ring.data,
                                               "HOME": ring.folder})
        self.ring, self.places = ring, places

    def here(self, text):
        return re.sub("|".join(map(re.escape, self.places)), lambda found: self.places[found[0]], text)

    def check(self, command, shown=()):
        if command.startswith("systemctl"):
            self.systemctl(command)
        else:
            super().check(self.here(command), [self.here(line) for line in shown])

    def systemctl(self, command):
        verb = command.split()[1]
        for node in (self.ring.nodes[int(number)] for number in re.findall(r"aneld@(\d)", command)):
            if verb in ("stop", "restart"):
                assert node.stop() == 0
            if verb != "stop" and not node.running:
                node.start()
        if verb != "stop":
            self.ring.wait_healthy()


class Guides(unittest.TestCase):
    def setUp(self):
        self.assertIn("\nEnvironment=ANEL_MODE=fast\n", (PACKAGE / "aneld@.service").read_text(encoding="utf-8"))
        settings = FAST_MODE | {"ANEL_FORMAT": ""} | package_settings("aneld.env") | package_settings("output.env")
        self.ring = Ring(BINARIES, nodes=3, settings=settings)
        feeds, pages = free_ports(3), free_ports(3)
        for node, feed, http in zip(self.ring.nodes, feeds, pages):
            node.environment.update(ANEL_FEED_PORT=str(feed), ANEL_HTTP_PORT=str(http))
        self.enterContext(self.ring)
        self.ring.wait_healthy()
        self.places = {"/var/lib/anel": self.ring.data, "/var/backups": self.ring.folder,
                       "127.0.0.1:7001..7003": f"127.0.0.1:{feeds[0]}..{feeds[2]}"}
        self.player = self.enterContext(RingPlayer(self.ring, self.places))
        self.play = self.player.play

    def send(self, message="hello, ring"):
        self.ring.anel("send", message).check_returncode()

    def test_the_guides_work_when_followed_in_order(self):
        for name in ORDER:
            self.player.follow(name)
            if name == "backup":
                self.play("$ anel backup --update /var/lib/anel /var/backups/anel\n$ anel status\nlast backup: 1 s ago\n")
        # A reader that is left behind would degrade the ring later, and hold back retention.
        self.assertNotRegex(self.player.run("anel reader list")[0], "billing|signer")

    def test_the_service_guide_lists_the_other_guides_in_the_tested_order(self):
        self.assertEqual(re.findall(r"^\d\. .*\(([\w-]+)\.md\)", page("systemd"), re.MULTILINE), list(ORDER[1:]))

    def test_the_documented_ports_and_prometheus_settings_match_the_package(self):
        first, last = package_settings("aneld-0.env"), package_settings("aneld-2.env")
        for name in "PORT", "ANEL_FEED_PORT", "ANEL_HTTP_PORT":
            self.assertRegex(page("systemd"), rf"127.0.0.1:{first[name]}(\.\.|/` to ){last[name]}")
        lines = re.sub(r"#.*\n", "", (PACKAGE / "prometheus.yml").read_text(encoding="utf-8"))
        self.assertIn(f"```yaml\n{lines}```", page("monitoring"))

    def test_the_troubleshooting_guide_works_as_written(self):
        degraded, port_taken, edited = sessions("troubleshooting")
        self.send()
        self.play("$ systemctl stop aneld@2\n", degraded)
        with socket.create_server(("127.0.0.1", self.ring.nodes[2].port)):
            self.play(f"$ export ID=2 PORT={self.ring.nodes[2].port}\n", port_taken)  # the package has them in /etc/anel
        self.play("$ systemctl stop aneld@0 aneld@1\n$ sed -i s/hello/hullo/ /var/lib/anel/output.txt\n", edited)

    def test_the_retention_guide_works_on_a_ring_without_keys(self):
        self.send()
        self.play(*sessions("retention"))

    def test_the_reading_guide_works_as_written(self):
        self.play(*sessions("reading"))

    def test_the_recipes_guide_works_as_written(self):
        self.play(*sessions("log-files"), "$ anel read --raw\none\ntwo\nthree\n")

    def test_the_search_guide_works_as_written(self):
        self.play(*sessions("search"))

    def test_the_http_guide_works_as_written(self):
        self.places["http://localhost:8090"] = self.enterContext(Gateway(self.ring)).url
        self.play(*sessions("http"), '$ anel read --raw\nhello, ring\none\ntwo\n{"id":1}\n{"id":2}\n')

    def test_the_clients_guide_works_as_written(self):
        client = REPOSITORY / "client"
        self.play(f"$ printf 'one\\ntwo\\n' | PYTHONPATH={client}/python {sys.executable} -B {client}/example/push.py "
                  f"{self.ring.addresses()} tea\n", *sessions("other-languages"))

    def test_the_scale_guide_works_as_written(self):
        self.send()
        self.play(*sessions("multiple-machines"))
        settings = re.sub(r" *#.*", "", (REPOSITORY / "compose" / "nats.conf").read_text(encoding="utf-8"))
        settings = settings.replace("name: anel", "name: $NATS_CLUSTER_NAME")  # a Compose project has a network of its own
        self.assertIn(re.sub(r"nats_(\d)", lambda found: "_abc"[int(found[1])], settings).strip(), page("multiple-machines"))


if __name__ == "__main__":
    unittest.main()
