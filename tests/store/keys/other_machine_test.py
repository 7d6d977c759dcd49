"""A ring without keys serves only its own machine. Needs root."""

import os
import subprocess
import sys
import unittest

import anel

from tests.support.harness import BINARIES, TIMEOUT, enter_namespaces, run_captured, wait_until
from tests.support.other_machine import HERE, HERE_IPV6, THERE, LoopbackRing, other_machine
from tests.support.readers import ANEL
from tests.support.ring import file_bytes

CURES = r"anel key new.*ANEL_ALLOW_ANONYMOUS=on"
# Each program takes the addresses of a node and of its feed.
PLAIN_TEXT = """
import sys, zmq
socket = zmq.Context().socket(zmq.REQ)
socket.connect("tcp://" + sys.argv[1])
socket.send(b"from afar")
sys.exit(socket.recv_string())
"""
PROGRAMS = [
    PLAIN_TEXT,
    "import anel, sys; anel.Client(sys.argv[1]).send('from afar')",
    "import anel, sys; anel.Client(sys.argv[1]).send('from afar', idempotency_key='one')",
    "import anel, sys; next(iter(anel.Reader(sys.argv[2])))",
    "import anel, sys; next(iter(anel.Reader(sys.argv[2], name='afar', grep='salary')))",
]


class OtherMachine(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.there = cls.enterClassContext(other_machine())

    def ring(self, nodes=1, host=HERE, **settings):
        ring = self.enterContext(LoopbackRing(BINARIES, nodes, settings={"ANEL_BIND": "*"} | settings, host=host, feeds=True))
        ring.wait_healthy()
        self.assertEqual(ring.anel("send", "salary").returncode, 0)  # from this machine, through its address on the network
        return ring

    def run_there(self, *command):
        return subprocess.run([*self.there, *command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=TIMEOUT, cwd="/", check=False)

    def check_refused(self, *command):
        done = self.run_there(*command)
        self.assertNotEqual(done.returncode, 0, command)
        self.assertRegex(done.stdout, CURES, command)
        self.assertNotIn("salary", done.stdout.replace("grep='salary'", ""))

    def test_every_command_and_library_is_refused_and_names_both_cures(self):
        ring = self.ring(3)
        nodes = ["--nodes", ring.addresses()]
        for words in (["send", *nodes, "--id", "payments", "x"], ["send", *nodes, "--idempotency-key", "k", "x"], ["rotate", *nodes],
                      ["send", *nodes, "--id", "a", "--resume", "--file", __file__, "--state", f"{ring.folder}/state"],
                      ["send", *nodes, "--id", "b", "--follow", __file__, "--state", f"{ring.folder}/other_state"],
                      ["status", *nodes], ["doctor", *nodes, ring.folder], ["read", *ring.feeds()], ["read", "-c", ring.feed(0)],
                      ["watch", ring.feed(1), "--reader", "afar", "--exec", "cat"]):
            self.check_refused(ANEL, *words)
        for program in PROGRAMS:
            self.check_refused(sys.executable, "-c", program, ring.addresses().split(",")[0], ring.feed(0))
        self.assertEqual(ring.output().messages, [b"salary"])
        self.assertEqual(sorted(os.listdir(ring.data)), [".anel", "output.txt"])
        self.assertFalse(ring.status(0)["open_to_network"])
        self.assertRegex(file_bytes(ring.nodes[0].log).decode(), CURES)

    def test_it_makes_no_difference_how_the_ports_were_bound(self):
        for host, settings in ((HERE, {"ANEL_BIND": HERE}), (HERE, {"ANEL_BIND": None, "ANEL_ADVERTISE": HERE}),
                               (HERE, {"ANEL_BIND": "0.0.0.0"})):
            ring = self.ring(host=host, **settings)
            self.assertEqual(ring.anel("read", ring.feed(0), "--raw").stdout, "salary\n")
            self.check_refused(ANEL, "send", "--nodes", ring.addresses(), "x")
            self.check_refused(ANEL, "read", ring.feed(0))
        ring = self.ring()
        self.assertEqual(ring.anel("send", "--nodes", f"[{HERE_IPV6}]:{ring.nodes[0].port}", "x").returncode, 0)
        self.check_refused(ANEL, "send", "--nodes", f"[{HERE_IPV6}]:{ring.nodes[0].port}", "x")

    def test_a_forwarder_at_the_machines_own_address_is_refused_and_libraries_fail_over_on_loopback(self):
        ring = self.ring(2)
        self.there = []
        self.check_refused(sys.executable, "-c", PLAIN_TEXT, f"{HERE}:{ring.nodes[0].port}")
        self.assertEqual(run_captured([ANEL, "status", ring.data]).returncode, 0)
        self.assertEqual(file_bytes(ring.nodes[1].log).count(b"warning"), 0)
        with anel.Client(f"127.0.0.1:{ring.nodes[0].port}") as client:
            client.send("before")
            ring.nodes[0].stop()
            client.send("after", timeout=TIMEOUT)

    def test_commands_still_reach_a_port_of_this_machine_that_is_forwarded_to_a_container(self):
        ring = self.ring(ANEL_ALLOW_ANONYMOUS="on")
        rule = f"iptables -t nat -A OUTPUT -p tcp -d {THERE} --dport 5001 -j DNAT --to-destination {HERE}:{ring.nodes[0].port}"
        subprocess.run([*self.there, *rule.split()], check=True)
        subprocess.run([*self.there, *"ip link set lo up".split()], check=True)
        self.assertEqual(self.run_there(ANEL, "send", "--nodes", f"{THERE}:5001", "x").returncode, 0)

    def test_a_key_lets_the_machine_in_until_a_restore_from_before_that_key(self):
        ring = self.ring()
        self.assertEqual(ring.anel("backup", ring.data, f"{ring.folder}/backup").returncode, 0)
        ring.anel_key("new", "afar")
        ring.wait_needs_keys(0)
        self.assertEqual(self.run_there(ANEL, "send", "--nodes", ring.addresses(), "--key", ring.key_file("afar"), "x").returncode, 0)
        self.assertEqual(self.run_there(ANEL, "read", ring.feed(0), "--key", ring.key_file("afar"), "--raw").stdout, "salary\nx\n")
        ring.restore(f"{ring.folder}/backup")
        ring.wait_healthy()
        self.check_refused(ANEL, "send", "--nodes", ring.addresses(), "x")
        self.check_refused(ANEL, "read", ring.feed(0))

    def test_the_setting_opens_the_ring_and_a_client_that_was_served_keeps_its_messages_while_it_is_off(self):
        ring = self.ring(ANEL_ALLOW_ANONYMOUS="1")
        self.assertTrue(ring.status(0)["open_to_network"])
        self.assertEqual(self.run_there(ANEL, "read", ring.feed(0), "--raw").stdout, "salary\n")
        with subprocess.Popen([*self.there, ANEL, "send", "--nodes", ring.addresses(), "-"], stdin=subprocess.PIPE, bufsize=0) as send:
            send.stdin.write(b"before\n")
            wait_until(lambda: b"before" in ring.output().messages, "the first line is stored")
            for setting in "off", "on":
                ring.stop()
                ring.nodes[0].environment["ANEL_ALLOW_ANONYMOUS"] = setting
                send.stdin.write(f"while {setting}\n".encode())
                ring.start()
                wait_until(lambda: b"serves only its own machine" in file_bytes(ring.nodes[0].log), "the client is refused")
        self.assertEqual((send.returncode, ring.output().messages), (0, [b"salary", b"before", b"while off", b"while on"]))


if __name__ == "__main__":
    enter_namespaces("--net")
    unittest.main()
