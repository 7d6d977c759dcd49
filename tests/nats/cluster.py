"""Runs three NATS servers on loopback, and a ring in which each node has its own data folder."""

import json
import os
import signal
import socket
import subprocess
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))

from tests.support.harness import TIMEOUT, skip_file
from tests.support.ring import FAST_FAILOVER, Node, Ring, output_bytes, wait_until

CONFIGURATION = """
server_name: s{number}
listen: "{host}:4222"
{monitoring}: "{host}:8222"
jetstream {{
  store_dir: "{folder}"
  sync_interval: {sync}
  {store}
}}
{more}
"""
CLUSTER = 'cluster {{ name: anel, listen: "{host}:6222", routes: [{routes}] }}\n'


def find_server():
    """The program. If none can be had, the tests are skipped."""
    found = subprocess.run([os.path.join(HERE, "fetch.sh")], stdout=subprocess.PIPE, text=True, check=False)
    if found.returncode == 77:
        skip_file("no nats-server can be had")
    found.check_returncode()
    return found.stdout.strip()


class Server(Node):
    """A NATS server. It is not our program, so the tests do not judge how it ends."""

    def spawn(self, command, **options):
        return subprocess.Popen(command, **options)


class NatsCluster:
    """The servers, which can be killed, paused and started again. hosts: their addresses; none: on loopback."""

    def __init__(self, folder, count=3, sync="always", hosts=None):
        # Loopback has many addresses: as on machines of their own, all servers have the usual ports.
        own = os.getpid()
        self.hosts = hosts or [f"127.{100 + own % 100}.{own // 100 % 250}.{number + 1}" for number in range(count)]
        self.folder = folder
        self.servers = []
        for _ in range(count):
            self.add_server(sync=sync)

    def add_server(self, **settings):
        """Configures a server for the next of `hosts`, without starting it."""
        number = len(self.servers)
        own = os.path.join(self.folder, f"server_{number}")
        os.makedirs(own, exist_ok=True)
        self.configure(number, **settings)
        self.servers.append(Server(number, find_server(), dict(os.environ), own + ".log"))
        self.servers[-1].command += ["-c", own + ".conf"]
        return self.servers[-1]

    def configure(self, number, sync="always", monitoring="http", store="", more=""):
        """Writes the settings of a server. store: a line for its block `jetstream`. more: lines beside that block."""
        own, host = os.path.join(self.folder, f"server_{number}"), self.hosts[number]
        with open(own + ".conf", "w", encoding="ascii") as file:
            file.write(CONFIGURATION.format(number=number, host=host, folder=own, sync=sync, monitoring=monitoring,
                                            store=store, more=more))
            if len(self.hosts) > 1:
                file.write(CLUSTER.format(host=host, routes=", ".join(f'"nats://{one}:6222"' for one in self.hosts)))

    def reconfigure(self, **settings):
        """configure() for all servers. Those that run take the settings at once."""
        for server in self.servers:
            self.configure(server.id, **settings)
            server.signal(signal.SIGHUP)

    def start(self):
        """Until all take clients: a node that finds its own server away stays with another one."""
        for server in self.servers:
            server.start()
        wait_until(lambda: all(map(self._takes_clients, self.hosts)), "the servers take clients")

    @staticmethod
    def _takes_clients(host):
        try:
            socket.create_connection((host, 4222), 1).close()
        except OSError:
            return False
        return True

    @property
    def address(self):
        return self.address_at(0)

    def address_at(self, machine):
        """With the server of this machine first."""
        return "nats://" + ",".join(f"{host}:4222" for host in self.hosts[machine:] + self.hosts[:machine])

    def stop(self):
        for server in self.servers:
            if server.running:
                server.resume()
                server.kill()

    def request(self, subject, body=b"", headers=b"", login=None):
        """What JetStream answers, through the first server. Empty: no answer came."""
        sizes = f"{len(headers)} {len(headers) + len(body)}" if headers else len(body)
        publish = f"{'HPUB' if headers else 'PUB'} {subject} answer {sizes}\r\n".encode() + headers + body
        try:
            with socket.create_connection((self.hosts[0], 4222), 5) as link, link.makefile("rb") as lines:
                options = json.dumps({"verbose": False, "headers": True, **(login or {})})
                link.sendall(f"CONNECT {options}\r\nSUB answer 1\r\n".encode() + publish + b"\r\n")
                return json.loads(next((line for line in lines if line.startswith(b"{")), "{}"))
        except OSError:
            return {}

    def remove_stream(self, stream):
        def is_gone():
            answer = self.request(f"$JS.API.STREAM.DELETE.{stream}")
            return answer.get("success") or answer.get("error", {}).get("code") == 404
        wait_until(is_gone, "the stream is removed", step=0.1)

    def wait_leader(self, stream):
        """The server that leads this stream."""
        return wait_until(lambda: self._leader(stream), "a server leads the stream")

    def make_leader(self, server, stream):
        request = json.dumps({"placement": {"preferred": f"s{server.id}"}}).encode()

        def leads():
            if self.wait_leader(stream) is server:
                return True
            self.request(f"$JS.API.STREAM.LEADER.STEPDOWN.{stream}", request)
            return False
        wait_until(leads, f"server {server.id} leads {stream}", step=0.5)

    def connections(self, server):
        """The ids of the client connections that are in use at this server. A node's probe has only one subscription."""
        with urllib.request.urlopen(f"http://{self.hosts[server.id]}:8222/connz", timeout=TIMEOUT) as answer:
            return {one["cid"] for one in json.load(answer)["connections"] if one["subscriptions"] > 1}

    def _leader(self, stream):
        for server in self.servers:
            name = self.replica(server, stream).get("cluster", {}).get("leader")
            if name:
                return self.servers[int(name[1:])]
        return None

    def page(self, server, path):
        """One of this server's monitoring pages. Empty: it has not answered with 200."""
        try:
            with urllib.request.urlopen(f"http://{self.hosts[server.id]}:8222/{path}", timeout=1) as answer:
                return json.load(answer)
        except OSError:
            return {}

    def replica(self, server, stream):
        """What this server's monitoring page says about its replica of the stream. Empty: nothing."""
        accounts = self.page(server, "jsz?streams=1").get("account_details") or []
        return next((one for account in accounts for one in account.get("stream_detail") or [] if one["name"] == stream), {})


class NatsRing(Ring):
    """`data` is the folder of node 0; see data_of()."""

    DEFAULTS = FAST_FAILOVER
    lists_own_server_first = True  # otherwise all nodes have the same list, as on Kubernetes

    def __init__(self, binaries, nodes=3, settings=None, **options):
        super().__init__(binaries, nodes, settings=settings, **options)
        self.nats = None
        os.rmdir(self.data)
        for node in self.nodes:
            os.makedirs(self.data_of(node.id))
            node.environment.update(ANEL_DATA=self.data_of(node.id), ANEL_BIND="127.0.0.1")
        self.data = self.data_of(0)

    def data_of(self, node):
        return os.path.join(self.folder, f"data_{node}")

    def make_cluster(self):
        return NatsCluster(self.folder)

    def start(self):
        self.nats = self.make_cluster()
        self.nats.start()
        for node in self.nodes:
            node.environment["ANEL_LEDGER"] = self.nats.address_at(node.id if self.lists_own_server_first else 0) + "/orders"
        super().start()

    def __exit__(self, *error):
        if self.nats:
            self.nats.stop()
        super().__exit__(*error)

    def wait_same(self, messages):
        """Until all machines have the same output, with at least so many messages. An ack may come before any has it."""
        def same():
            first, *others = {output_bytes(self.data_of(node.id)) or b"" for node in self.nodes}
            return not others and first.count(b"\n" if first.startswith(b"{") else b"\nMensagem: ") >= messages

        wait_until(same, "all machines have the same output")
