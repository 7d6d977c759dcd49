"""Cuts the power to one machine of a ring on NATS by killing its QEMU guest. The other two machines are processes in this
test's network namespace. ANEL_TURNS sets the number of cuts (default 10), and ANEL_SEED the seed.

Before each cut one of the other servers is stopped, so every ack needs the guest's disk. After the cut the two others
change places. Then that disk has the only copy of the last messages that the running servers can get.
"""

import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import unittest

from tests.nats.cluster import NatsCluster, Node, find_server
from tests.support.harness import BINARIES, SEED, TIMEOUT, enter_namespaces, skip_file, wait_until
from tests.ring.ledger.kernels import judge
from tests.ring.ledger.kernels.disk import Cut
from tests.ring.ledger.kernels.guest import unpack_kernel
from tests.ring.ledger.kernels.machine import Machine, Report, install_qemu, own_release, print_table

HOSTS = ["192.0.2.1", "192.0.2.2", "192.0.2.3"]  # the first is the guest
NETWORK = ["-netdev", "tap,id=net,ifname=tap0,script=no,downscript=no", "-device", "virtio-net-pci,netdev=net,romfile="]
FILE_SYSTEM = "ext4"


def make_network():
    for command in ("tuntap add tap0 mode tap", "link set tap0 up",
                    *(f"address add {host}/24 dev tap0" for host in HOSTS[1:])):
        if subprocess.run(["ip", *command.split()], check=False).returncode != 0:
            skip_file("this machine gives the guest no network")


def anel(*arguments):
    done = subprocess.run([f"{BINARIES}/anel", *arguments], capture_output=True, check=False)
    return Report(done.returncode, done.stdout + done.stderr)


class Sender:
    """Sends the numbers from 1 on through all cuts, and notes the sequence of each."""

    def __init__(self, folder):
        self.sent, self.answers = 0, folder / "sequences"
        with open(self.answers, "wb") as file:
            self.process = subprocess.Popen(
                [f"{BINARIES}/anel", "send", "--id", "numbers", "--sequences", "--timeout", str(10 * TIMEOUT), "--nodes",
                 ",".join(f"{host}:5000" for host in HOSTS), "-"], stdin=subprocess.PIPE, stdout=file, bufsize=0)

    def acked(self):
        return self.answers.read_bytes().count(b"\n")

    def send_until_acked(self, count):
        """It returns with more messages on their way."""
        goal = self.sent + count

        def send_more():
            if self.sent < self.acked() + 20:
                self.sent += 1
                self.process.stdin.write(b"%d %s\n" % (self.sent, b"." * 300))
            return self.acked() >= goal

        wait_until(send_more, "the ring acks")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()


class OneMachine(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="anel-cuts-"))
        print(f"ANEL_SEED={SEED}; after a failure the logs and the guest's disk stay in {self.folder}", file=sys.stderr)
        self.nats = NatsCluster(self.folder, hosts=HOSTS)
        self.nats.configure(0, store="max_file_store: 8GB")  # a ledger reserves more than the guest's disk has
        self.addCleanup(self.nats.stop)
        self.machine = Machine(self.folder, own_release(), programs=[find_server()], devices=NETWORK)
        self.nodes = [self.make_node(number) for number in (1, 2)]

    def make_node(self, number):
        (self.folder / f"data_{number}").mkdir()
        settings = {"ID": str(number), "PORT": "5000", "ANEL_BIND": HOSTS[number], "ANEL_ADVERTISE": HOSTS[number],
                    "ANEL_DATA": f"{self.folder}/data_{number}", "ANEL_LEDGER": self.nats.address_at(number) + "/orders",
                    "ANEL_FORMAT": "jsonl", "ANEL_TOKEN_TIMEOUT_MS": "3000", "ANEL_ALLOW_ANONYMOUS": "on"}
        node = Node(number, f"{BINARIES}/aneld", os.environ | settings, self.folder / f"node_{number}.log")
        self.addCleanup(lambda: node.running and node.kill())
        return node

    def start_other_nodes(self):
        for node in self.nodes:
            node.start()
        wait_until(lambda: all(": nodes " in node.log.read_text() for node in self.nodes), "the other nodes are in a ring")

    def check_messages(self, report, acked):
        """There is one sender, so each message has the sequence that it names."""
        found = {sequence: int(payload.split()[0]) for sequence, (_, payload) in judge.messages_in(report).items()}
        self.assertEqual(found, {number: number for number in range(1, max(acked, len(found)) + 1)})

    def start_guest(self, acked):
        configuration = (self.folder / "server_0.conf").read_text().replace(str(self.folder), "/disk")
        reports = self.machine.run_script("member.sh", FILE_SYSTEM, until="serving", ADDRESS=HOSTS[0], ACKED=acked,
                                          CONFIGURATION=configuration, LEDGER=self.nats.address + "/orders")
        self.assertIsNone(reports["script"].code, (reports["mount"].output + reports["script"].output).decode())
        self.assertEqual(list(judge.failed_commands(reports)), [])
        if acked:
            self.check_messages(reports["found"], acked)

    def test_no_acked_message_is_lost_or_duplicated_after_a_power_cut(self):
        chance, turns, drive = random.Random(SEED), int(os.environ.get("ANEL_TURNS", "10")), self.machine.drive
        writes = drive.format(FILE_SYSTEM)
        drive.fill(writes)
        _, witness, absent = self.nats.servers
        witness.start()
        absent.start()
        sender = self.enterContext(Sender(self.folder))
        for turn in range(turns):
            with self.machine:
                self.start_guest(sender.acked())
                if turn == 0:
                    self.start_other_nodes()
                    absent.kill()
                sender.send_until_acked(chance.choice([20, 100, 300]))
            witness.kill()
            witness, absent = absent, witness
            witness.start()
            intervals = drive.intervals()
            writes += Cut(len(intervals) - 1, chance.choice([0, 0.5]), chance.getrandbits(32)).writes(intervals)
            drive.clear_log()
            drive.fill(writes)
        with self.machine:
            self.start_guest(sender.acked())
            sender.process.stdin.close()
            self.assertEqual(sender.process.wait(TIMEOUT), 0)
            for number in (1, 2):
                data = self.folder / f"data_{number}"
                wait_until(lambda: anel("read", data, "--sequence", str(sender.sent)).code == 0, "the folder has all")
                self.check_messages(anel("read", data, "--json"), sender.sent)
                self.assertEqual(anel("verify", data).code, 0)
        print_table([(f"{FILE_SYSTEM}, one machine of a ring on NATS", self.machine.version, turns, 0)])
        self.doCleanups()
        shutil.rmtree(self.folder)


if __name__ == "__main__":
    install_qemu()
    find_server()
    unpack_kernel(own_release())  # the namespace has no way out
    enter_namespaces("--net")
    make_network()
    unittest.main()
