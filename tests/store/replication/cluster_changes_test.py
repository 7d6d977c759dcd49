"""Grows a cluster and replaces a server as the guide says. The ring is healthy only once it would survive a server's loss."""

import json
import re

from tests.nats.cluster import NatsRing, find_server
from tests.store.replication.error_hints_test import wait_green
from tests.store.replication.gray_failures_test import GrayTest, wait_status
from tests.nats.judge import finish
from tests.support.harness import REPOSITORY
from tests.support.process import BINARIES, main, wait_until

GUIDE = (REPOSITORY / "docs/guides/multiple-machines.md").read_text(encoding="utf-8").split("## Add or replace a server")[1]
SCALE_LOG, SCALE_KEYS, REMOVE = re.findall(r"(?m)^ *(nats .*)", GUIDE)
SYSTEM_ACCOUNT = "accounts { $SYS { users: [{user: system, password: system}] } }"


class ChangingRing(NatsRing):
    def make_cluster(self):
        cluster = super().make_cluster()
        cluster.reconfigure(more=SYSTEM_ACCOUNT)
        return cluster

    def add_server(self):
        hosts = self.nats.hosts
        hosts.append(hosts[0][:-1] + str(len(hosts) + 1))
        self.nats.add_server(more=SYSTEM_ACCOUNT).start()
        wait_until(lambda: self.nats.page(self.nats.servers[-1], "healthz").get("status") == "ok", "the server has joined", 0.2)

    def run_tool(self, command):
        """Debian and conda-forge lack the `nats` tool, so this sends the command's request."""
        def request():
            match command.split():
                case "nats", "stream", "edit", stream, "--replicas", count:
                    config = self.nats.request(f"$JS.API.STREAM.INFO.{stream}").get("config", {}) | {"num_replicas": int(count)}
                    return "config" in self.nats.request(f"$JS.API.STREAM.UPDATE.{stream}", json.dumps(config).encode())
                case "nats", "server", "cluster", "peer-remove", name:
                    answer = self.nats.request("$JS.API.SERVER.REMOVE", json.dumps({"peer": name}).encode(),
                                               login={"user": "system", "pass": "system"})
                    return answer.get("success") or "not a member" in str(answer)  # an earlier response may have been lost
            raise ValueError(command)
        wait_until(request, command, 0.5)

    def restart_with_current_servers(self):
        servers = ",".join(f"{self.nats.hosts[server.id]}:4222" for server in self.nats.servers if server.running)
        for node in self.nodes:
            node.stop()
            node.environment["ANEL_LEDGER"] = f"nats://{servers}/orders"
            node.start()
            self.wait_healthy()
        wait_green(self)


class Changes(GrayTest):
    def check_survives(self, ring, load, *servers):
        for server in servers:
            ring.nats.servers[server].kill()
        ring.nodes[1].kill()
        ring.nodes[1].start()  # it needs the key stream too
        finish(self, ring, load)

    def test_five_servers_survive_the_loss_of_two(self):
        ring = ChangingRing(BINARIES)
        load = self.start(ring)
        for _ in range(2):
            ring.add_server()
        ring.run_tool(SCALE_LOG)
        wait_status(ring, "the key stream has fewer replicas.* run " + SCALE_KEYS)
        ring.run_tool(SCALE_KEYS)
        ring.restart_with_current_servers()
        self.check_survives(ring, load, 0, 1)

    def test_a_replaced_server_is_reported_until_the_nodes_know_its_successor(self):
        ring = ChangingRing(BINARIES)
        load = self.start(ring)
        ring.add_server()
        ring.nats.servers[2].stop()
        ring.run_tool(REMOVE.removesuffix("a") + "s2")
        wait_status(ring, f"the server at {ring.nats.hosts[2]}:4222 does not answer.* update ANEL_LEDGER")
        ring.restart_with_current_servers()
        self.check_survives(ring, load, 0)


if __name__ == "__main__":
    find_server()
    main()
