"""Starts and stops the systems that Anel is compared with, each in a temporary folder and on free ports.

Redis is version 8 if micromamba could get it, or else Debian's, whose server is another name for a program in redis-tools.
etcd is Debian's, unpacked into build/tools because installing it would start a service.
"""

import json
import os
import shutil
import socket
import subprocess
import tempfile
import urllib.request

from tests.support.harness import REPOSITORY, wait_until
from tests.support.ports import free_ports

TOOLS = REPOSITORY / "build" / "tools"


class NotHere(Exception):
    """A peer cannot be measured on this machine; the text says why."""


def find_program(name):
    """A program of the unpacked packages, or of the system."""
    for folder in ("usr/bin", "usr/sbin"):
        path = os.path.join(TOOLS, folder, name)
        if os.path.exists(path):
            return path
    path = shutil.which(name)
    if not path:
        raise NotHere(f"{name} is not installed")
    return path


class Servers:
    """Some processes of one peer. `with` starts them, waits until they serve, and ends them; the folder goes too."""

    def __init__(self, place):
        self.folder = tempfile.mkdtemp(prefix="peer-", dir=place.work)
        self.processes = []
        self.ports = []
        self.load_options = {}  # what bench_load has to know of them

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            try:
                process.wait(5)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    def launch(self, arguments, **options):
        log = os.path.join(self.folder, f"log-{len(self.processes)}")
        with open(log, "wb") as output:
            self.processes.append(subprocess.Popen(arguments, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                                   cwd=self.folder, **options))

    def wait_serving(self, condition, what):
        def look():
            for number, process in enumerate(self.processes):
                if process.poll() is not None:
                    with open(os.path.join(self.folder, f"log-{number}"), encoding="utf-8", errors="replace") as log:
                        raise NotHere(f"{what} ended at once: {log.read()[-300:]}")
            try:
                return condition()
            except (OSError, ValueError):
                return False
        wait_until(look, f"{what} serves", step=0.1)


class Redis(Servers):
    """One server that syncs its file before it answers."""

    def __init__(self, place, environment=None):
        super().__init__(place)
        self.environment = os.environ | (environment or {})

    @staticmethod
    def program():
        """A recent one if `./dev bench` could get it, or else Debian's."""
        for path in (os.path.join(TOOLS, "redis", "bin", "redis-server"), "/usr/bin/redis-check-rdb"):
            if os.path.exists(path):
                return path
        raise NotHere("redis-tools is not installed")

    @classmethod
    def version(cls):
        return subprocess.run(["redis-server", "--version"], executable=cls.program(), capture_output=True,
                              text=True, check=True).stdout.split("v=")[1].split()[0]

    def start(self):
        if tuple(map(int, self.version().split(".")[:2])) >= (8, 6):
            self.load_options = {"idempotent": "true"}
        self.ports = free_ports(1)
        self.launch(["redis-server", "--port", str(self.ports[0]), "--bind", "127.0.0.1", "--dir", self.folder,
                     "--appendonly", "yes", "--appendfsync", "always", "--save", "",
                     "--auto-aof-rewrite-percentage", "0"], executable=self.program(), env=self.environment)
        self.wait_serving(self.answers, "redis")

    @property
    def address(self):
        return f"127.0.0.1:{self.ports[0]}"

    def answers(self):
        with socket.create_connection(("127.0.0.1", self.ports[0]), 1) as asking:
            asking.sendall(b"PING\r\n")
            return asking.recv(100).startswith(b"+PONG")


class Etcd(Servers):
    """A cluster in which a majority syncs each write."""

    def __init__(self, place, members):
        super().__init__(place)
        self.members = members

    @staticmethod
    def version():
        return subprocess.run([find_program("etcd"), "--version"], capture_output=True, text=True,
                              check=True).stdout.split()[2]

    def start(self):
        program = find_program("etcd")
        all_ports = free_ports(2 * self.members)
        self.ports, peer_ports = all_ports[:self.members], all_ports[self.members:]
        members = ",".join(f"m{node}=http://127.0.0.1:{port}" for node, port in enumerate(peer_ports))
        for node in range(self.members):
            peer = f"http://127.0.0.1:{peer_ports[node]}"
            client = f"http://127.0.0.1:{self.ports[node]}"
            self.launch([program, "--name", f"m{node}", "--data-dir", os.path.join(self.folder, f"m{node}"),
                         "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                         "--listen-client-urls", client, "--advertise-client-urls", client,
                         "--initial-cluster", members, "--initial-cluster-state", "new",
                         "--pre-vote",  # the default since 3.5
                         "--logger", "zap", "--log-level", "error"],
                        env=dict(os.environ, ETCD_UNSUPPORTED_ARCH="arm64"))
        self.wait_serving(lambda: all(self.healthy(port) for port in self.ports), "etcd")

    @staticmethod
    def healthy(port):
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/health", timeout=2) as answer:
            return json.load(answer).get("health") == "true"


class Nats:
    """The server of the NATS tests. A replicated ring starts its own cluster."""

    @staticmethod
    def program():
        fetch = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "nats", "fetch.sh")
        found = subprocess.run([fetch], capture_output=True, text=True, check=False)
        if found.returncode != 0:
            raise NotHere(found.stderr.strip())
        return found.stdout.strip()

    @classmethod
    def version(cls):
        return subprocess.run([cls.program(), "--version"], capture_output=True, text=True,
                              check=True).stdout.split()[1].lstrip("v")
