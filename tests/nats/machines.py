"""Simulates three machines with network namespaces, each running a NATS server and a node. The network between them has a
configurable delay. The test and its clients run on a fourth machine.

    enter_machines()
    with MachineRing(BINARIES, ping_ms=4) as ring:
        ring.cut(2)
"""

import os
import subprocess

from tests.nats.cluster import NatsCluster, NatsRing, find_server
from tests.support.process import BINARIES, skip_file  # noqa: F401
from tests.chaos.network import enter, run

MACHINES = 3
TUNNELS = "/dev/net/tun"


def enter_machines():
    """Starts this program once more, where it may make networks; they end with it. Or ends it as skipped."""
    try:
        os.close(os.open(TUNNELS, os.O_RDWR))
    except OSError as error:
        skip_file(f"no wires between machines can be made here: {error}")
    find_server()  # from the mirror, which cannot be reached from inside
    enter(lambda: [make_machine(f"machine{number}") for number in range(MACHINES)])


def make_machine(name):
    """As on many virtual machines, the first interface has the same address everywhere, and leads to no other one."""
    run("ip", "netns", "add", name)
    run("ip", "-n", name, "link", "add", "first", "up", "type", "bridge")
    run("ip", "-n", name, "address", "add", "10.0.2.15/24", "dev", "first")


class MachineRing(NatsRing):
    """ping_ms: how long a packet takes from one machine to another and back."""

    def __init__(self, binaries, ping_ms, settings=None, **options):
        super().__init__(binaries, MACHINES, settings, **options)
        self.ping_ms = ping_ms
        self.wires = None
        self.hosts = [f"10.79.0.{number + 1}" for number in range(MACHINES)]

    @staticmethod
    def on(machine, *command):
        """The command that runs this one there."""
        return ["nsenter", f"--net=/run/netns/machine{machine}", *command]

    def make_cluster(self):
        nats = NatsCluster(self.folder, hosts=self.hosts)
        for server in nats.servers:
            server.command = self.on(server.id, *server.command)
        return nats

    def start(self):
        one_way_us = str(int(self.ping_ms * 500))
        places = [f"/run/netns/machine{number}" for number in range(MACHINES)] + [f"/proc/{os.getpid()}/ns/net"]
        self.wires = subprocess.Popen([os.path.join(self.binaries, "virtual_network"), one_way_us, *places],
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.wires.stdout.readline() == b"ready\n", "no wires between the machines"
        for node in self.nodes:
            del node.environment["ANEL_BIND"]  # as people start a node on a machine of its own
            node.environment["ANEL_ALLOW_ANONYMOUS"] = "on"  # the servers have no login, and the test's clients no key
            node.command = self.on(node.id, *node.command)
        super().start()

    def __exit__(self, *error):
        super().__exit__(*error)
        if self.wires:
            self.wires.communicate()

    def address(self, node):
        return f"tcp://{self.hosts[node]}:{self.nodes[node].port}"

    def addresses(self):
        return ",".join(f"{host}:{node.port}" for host, node in zip(self.hosts, self.nodes))

    def cut(self, machine):
        """Nothing from or to this machine arrives any more."""
        self.turn(machine)

    def reconnect(self, machine):
        self.turn(machine)

    def turn(self, machine):
        self.wires.stdin.write(b"%d" % (machine + 1))
        self.wires.stdin.flush()
