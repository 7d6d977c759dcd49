"""Runs the shell sessions in the guides, and checks each command's exit code and output against the page.

A guide runs on three nodes with the settings of the Debian package, but at other ports and in another folder. The test
does what systemctl would do. programs.package.systemd follows the same guides with the real package.
"""

import os
import pathlib
import re
import socket
import subprocess
import sys
import unittest

from tests.docs.common import BINARIES, REPOSITORY, free_ports
from tests.docs.guide_runner import MOVE, ORDER, Player, blocks, page, sessions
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
        self.ring, self.places, self.signer = ring, places, None

    def __exit__(self, *error):
        if self.signer:
            self.signer.terminate()
            self.signer.wait()
        super().__exit__(*error)

    def here(self, text):
        text = text.replace("machine: /etc/anel-signer", "machine: /etc/anel-signer/signing.key")  # the folder has the heads too
        return re.sub("|".join(map(re.escape, self.places)), lambda found: self.places[found[0]], text)

    def check(self, command, shown=()):
        if command == "systemctl start anel-backup":
            self.check("anel backup --update /var/lib/anel /var/backups/anel")
        elif command.startswith("systemctl"):
            self.systemctl(command)
        else:
            super().check(self.here(command), [self.here(line) for line in shown])
        if command.startswith("anel setup"):  # with the package, it enables the units
            self.systemctl("systemctl start aneld@0 aneld@1 aneld@2")
            if "--sign" in command and not self.signer:
                self.signer = subprocess.Popen([BINARIES / "anel", "sign", self.ring.data])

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
        self.places = {"/var/lib/anel": self.ring.data, "/var/backups": self.ring.folder, "/mnt/other": self.ring.folder,
                       "/etc/anel-signer": f"{self.ring.data}-signer", "127.0.0.1:7001..7003": f"127.0.0.1:{feeds[0]}..{feeds[2]}"}
        self.player = self.enterContext(RingPlayer(self.ring, self.places))
        self.play = self.player.play

    def send(self, message="hello, ring"):
        self.ring.anel("send", message).check_returncode()

    def test_the_guides_work_when_followed_in_order(self):
        for name in ORDER:
            self.player.follow(name)
            if name == "backup":
                self.play("$ anel status\nlast backup: 1 s ago\n")
        # A reader that is left behind would degrade the ring later, and hold back retention.
        self.assertNotIn("billing", self.player.run("anel reader list")[0])

    def test_the_production_guide_protects_and_restores_a_log(self):
        with Ring(BINARIES, nodes=1, settings={"ANEL_FORMAT": "classic"}) as demo:
            demo.wait_healthy()
            demo.anel("send", "from the demo").check_returncode()
            self.places["shared_data -z"] = f"{demo.data} -z"
            self.play("$ systemctl stop aneld@0 aneld@1 aneld@2\n")
            self.player.follow_production()

    def test_freeing_disk_space_keeps_a_copy_of_each_deleted_message(self):
        copy, *rest = (text.replace("-bytes 1G", "-bytes 64K") for text in sessions("disk-space"))
        # The last message arrives after the first copy is made.
        self.play("$ anel settings --compress off\n$ seq 2999 | anel send -\n", copy, "$ anel send 3000\n")
        self.places["backup-3f2a91c4-77e0b1d2"], = os.listdir(f"{self.ring.data}/.anel/readers")
        self.play(*rest)
        self.assertEqual(os.listdir(f"{self.ring.data}/.anel/readers"), [])
        self.assertEqual(self.player.run(f"anel read {self.ring.folder}/anel --raw")[0].split(), [str(n) for n in range(1, 3001)])
        self.play("$ anel send next\n$ anel read --raw\n3000\nnext\n")

    def test_a_moved_folder_keeps_its_messages_keys_and_readers(self):
        self.send()
        self.play("$ anel key new shop\n$ anel read --reader billing --exec cat\n$ systemctl start anel-backup\n",
                  *(text for heading, language, text in blocks("systemd") if (heading, language) == (MOVE, "console")),
                  "$ anel send --key shop.key_secret moved\n$ anel read --raw\nhello, ring\nmoved\n",
                  "$ systemctl start anel-backup\n$ anel read /var/backups/anel --raw\nhello, ring\nmoved\n")
        self.assertEqual(self.player.run("anel read --reader billing --raw --exec cat"), ("moved\n", 0))

    def test_a_daily_copy_restores_the_state_of_its_day(self):
        copy = re.search(r"(?m)^0 0 \* \* \* root (.*)", page("backup"))[1].replace("\\%", "%")
        restore = next(text for text in sessions("backup") if "$ anel restore" in text)
        self.send("yesterday")
        self.play(f"$ {copy}\n$ anel send today\n$ anel backup --update /var/lib/anel /var/backups/anel\n",
                  restore.replace("restore /var/backups/anel", "restore /var/backups/anel-2*"))
        self.assertEqual(self.player.run("anel read --raw"), ("yesterday\n", 0))
        self.play("$ anel read /var/backups/anel/earlier.1 --raw\nyesterday\ntoday\n$ systemctl start anel-backup\n")

    def test_the_upgrade_loop_restarts_each_node_but_stops_at_one_that_does_not_rejoin(self):
        loop, = (text for _, language, text in blocks("upgrade") if language == "sh")
        systemctl = pathlib.Path(self.ring.folder, "systemctl")

        def run_loop(script, seconds):
            systemctl.write_text(f'#!/bin/sh\necho "$@"\n{script}\n', encoding="ascii")
            systemctl.chmod(0o755)
            return self.player.run(f"(PATH=$PWD:$PATH\n{loop.replace('timeout 120', f'timeout {seconds}')})")[0]
        self.assertEqual(run_loop("", 120), "restart aneld@0\nrestart aneld@1\nrestart aneld@2\n")
        self.play("$ systemctl stop aneld@0\n")
        for script in "", "exec sleep infinity", "exit 1":  # the node stays outside the ring, hangs at startup, or exits
            printed = run_loop(script, 1)
            self.assertRegex(printed, "node 0 has not rejoined the ring\nADDRESS")
            self.assertNotIn("aneld@1", printed)

    def test_the_documented_ports_and_prometheus_settings_match_the_package(self):
        first, last = package_settings("aneld-0.env"), package_settings("aneld-2.env")
        for name in "PORT", "ANEL_FEED_PORT", "ANEL_HTTP_PORT":
            self.assertRegex(page("systemd"), rf"127.0.0.1:{first[name]}(\.\.|/` to ){last[name]}")
        lines = re.sub(r"#.*\n", "", (PACKAGE / "prometheus.yml").read_text(encoding="utf-8"))
        self.assertIn(f"```yaml\n{lines}```", page("monitoring"))

    def test_the_troubleshooting_guide_works_as_written(self):
        port_taken, edited, degraded = sessions("troubleshooting")
        self.send()
        self.play("$ systemctl stop aneld@2\n", degraded)
        with socket.create_server(("127.0.0.1", self.ring.nodes[2].port)):
            self.play(f"$ export ID=2 PORT={self.ring.nodes[2].port}\n", port_taken)  # the package has them in /etc/anel
        self.play("$ systemctl stop aneld@0 aneld@1\n$ sed -i s/hello/hullo/ /var/lib/anel/output.txt\n", edited,
                  "$ anel read --raw\nhello, ring\n")

    def test_the_retention_guide_works_on_a_ring_without_keys(self):
        self.send()
        self.play(*sessions("retention"))

    def test_the_reading_guide_works_as_written(self):
        self.play(*sessions("reading"))

    def test_the_recipes_guide_works_as_written(self):
        self.play(*sessions("log-files"), "$ anel read --raw\none\ntwo\nthree\n")

    def test_the_search_guide_works_as_written(self):
        self.play(*sessions("search"))

    def test_the_erase_guide_works_as_written(self):
        self.play(*sessions("erase"))

    def test_the_http_guide_works_as_written(self):
        self.places["http://localhost:8090"] = self.enterContext(Gateway(self.ring)).url
        self.play(*sessions("http"), '$ anel read --raw\nhello, ring\none\ntwo\n{"id":1}\n{"id":2}\n')

    def test_the_clients_guide_works_as_written(self):
        client = REPOSITORY / "client"
        self.play(f"$ printf 'one\\ntwo\\n' | PYTHONPATH={client}/python {sys.executable} -B {client}/example/push.py "
                  f"{self.ring.addresses()} tea\n", *re.findall(r"(?s)```console\n(.*?)```", (client / "example/README.md").read_text("utf-8")))

    def test_the_scale_guide_works_as_written(self):
        self.send()
        self.play(*sessions("multiple-machines"))
        settings = re.sub(r" *#.*|include .*", "", (REPOSITORY / "compose" / "nats.conf").read_text(encoding="utf-8"))
        routes = ", ".join(f'"nats://anel:$password@{host}:6222"' for host in "abc")
        self.assertIn(settings.replace("$PASSWORD", '"$password"').replace("$ROUTES", f"[{routes}]").strip(), page("multiple-machines"))


if __name__ == "__main__":
    unittest.main()
