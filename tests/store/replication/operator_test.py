"""Runs random operator actions on a ring that was migrated from one folder to three machines (see
verification/chaos/campaign.py).

ANEL_TURNS: so many faults (13: each kind once) in an order from ANEL_SEED.
"""

import json
import os
import unittest
import urllib.request

from tests.nats.cluster import NatsRing, find_server
from tests.support.process import BINARIES, SEED, Ring, main, wait_until
from tests.chaos.campaign import Campaign, folder_of, freeze, output_of, settings_for
from tests.chaos.history import WentBack
from tests.chaos.snapshot import Snapshot, empty


class MigratedRing(NatsRing):
    """Its nodes have run on the one folder `source` before."""

    def start(self):
        self.source = os.path.join(self.folder, "source")
        os.mkdir(self.source)
        for node in self.nodes:
            node.environment["ANEL_DATA"] = self.source
        Ring.start(self)
        self.wait_healthy()
        self.stop()
        for node in self.nodes:
            node.environment["ANEL_DATA"] = self.data_of(node.id)
        moved = self.anel("migrate", self.source, *map(folder_of, self.nodes))
        assert moved.returncode == 0, moved.stderr
        super().start()


class Machines(Campaign):
    KINDS = ("crash", "take_snapshot", "put_back_one_machine", "put_back_all", "put_back_all_but_a_folder",
             "put_back_under_sleeper", "put_back_servers", "replace_machine", "backup", "restore", "start_backup",
             "start_old_folder", "foreign_ring")

    def __init__(self, ring, seed):
        super().__init__(ring, seed)
        self.nats = ring.nats
        self.servers = ring.nats.servers
        self.name = "orders"
        self.snapshots = {}  # of the folder of each node and each server, all taken at one moment
        self.kept = []

    # --- the servers --------------------------------------------------------------------------------
    def store_of(self, server):
        return os.path.join(self.ring.folder, f"server_{server.id}")

    def end_of_log_at(self, host):
        """None: this server is not ready."""
        try:
            urllib.request.urlopen(f"http://{host}:8222/healthz", timeout=1).close()
            with urllib.request.urlopen(f"http://{host}:8222/jsz?streams=1", timeout=1) as answer:
                accounts = json.load(answer).get("account_details") or []
        except OSError:
            return None
        streams = [stream for account in accounts for stream in account.get("stream_detail") or []]
        return next((stream["state"]["last_seq"] for stream in streams if stream["name"] == f"ANEL_{self.name}"), None)

    def wait_servers(self):
        """An operator takes a server away only while the others have everything."""
        def are_level():
            ends = set(map(self.end_of_log_at, self.nats.hosts))
            return len(ends) == 1 and None not in ends
        wait_until(are_level, "all servers have the whole log", step=0.1)

    # --- snapshots ----------------------------------------------------------------------------------
    def take_snapshot(self):
        self.ring.stop()
        self.wait_servers()
        freeze(self.servers)
        self.snapshots = {node: Snapshot(folder_of(node), self.ring.folder) for node in self.nodes}
        self.snapshots |= {server: Snapshot(self.store_of(server), self.ring.folder) for server in self.servers}
        for server in self.servers:
            server.resume()
        self.start(self.nodes)

    def need_snapshot(self):
        if not self.snapshots:
            self.take_snapshot()
            self.settle()
        self.wait_servers()

    def put_back(self, nodes, servers):
        self.stop(nodes + servers)
        for one in nodes + servers:
            self.snapshots[one].put_back()

    def put_back_one_machine(self):
        self.need_snapshot()
        node = self.chance.choice(self.nodes)
        server = self.chance.choice([[], [self.servers[node.id]]])
        self.library.push()
        self.put_back([node], server)
        self.swapped(folder_of(node))
        self.start([*server, node])

    def put_back_ring(self, nodes):
        """All servers, and these nodes, which then continue."""
        self.put_back(nodes, self.servers)
        self.events.append(WentBack(max((output_of(folder_of(node)) for node in nodes), key=len)))
        for node in nodes:
            self.swapped(folder_of(node))
        self.while_down()
        self.nats.start()
        self.start(nodes)
        self.ring.wait_healthy([node.id for node in nodes])
        if self.chance.random() < 0.5:
            self.traffic(nodes)

    def put_back_all(self):
        self.need_snapshot()
        self.put_back_ring(self.nodes)

    def put_back_all_but_a_folder(self):
        self.need_snapshot()
        left, *others = self.chance.sample(self.nodes, len(self.nodes))
        self.stop([left])
        self.put_back_ring(others)
        self.stale.add(left)
        left.start()

    def put_back_under_sleeper(self):
        self.need_snapshot()
        sleeper, *others = self.chance.sample(self.nodes, len(self.nodes))
        freeze([sleeper])
        self.put_back_ring(others)
        self.stale.add(sleeper)
        self.plain.ask([sleeper], meanwhile=sleeper.resume)

    def put_back_servers(self):
        """Under running nodes. The folders have everything, so no message may be lost."""
        self.need_snapshot()
        self.ring.may_exit(12, 15)
        self.put_back([], self.servers)
        self.nats.start()
        wait_until(lambda: self.plain.ask(self.nodes) or not all(node.running for node in self.nodes),
                   "a node ends", step=0.2)
        line = self.last_line(next(node for node in self.nodes if not node.running), is_stale=True)
        assert "keep this node's folder" in line, line
        self.ring.stop()
        self.begin_new_log(max(map(folder_of, self.nodes), key=lambda folder: len(output_of(folder))))

    # --- backups and other folders ------------------------------------------------------------------
    def begin_new_log(self, source):
        """reference/machines.md, "If the servers lose the log"."""
        self.events.append(WentBack(output_of(source), is_adopted=True))
        self.while_down()
        copies = [self.new_name("copy") for _ in self.nodes]
        self.run_ok("migrate", source, *copies)
        self.nats.remove_stream(f"ANEL_{self.name}")
        self.name = os.path.basename(self.new_name("orders"))
        self.snapshots, self.kept = {}, []
        for node, copy in zip(self.nodes, copies):
            os.rename(folder_of(node), self.new_name("old"))
            self.copy(copy, folder_of(node))
            self.swapped(folder_of(node))
            node.environment["ANEL_LEDGER"] = f"{self.nats.address_at(node.id)}/{self.name}"
        self.start(self.nodes)

    def restore(self):
        """Nothing is left but a backup."""
        source = self.new_name("restored")
        self.copy(self.some_backup(), source)
        self.stop(self.nodes)
        self.begin_new_log(source)

    def replace_machine(self):
        self.wait_servers()
        node, donor = self.chance.sample(self.nodes, 2)
        server = self.servers[node.id]
        self.library.push()
        self.stop([node, server])
        empty(self.store_of(server))
        empty(folder_of(node))
        if self.chance.random() < 0.5:
            self.run_ok("backup", folder_of(donor), folder_of(node))
        else:
            self.stale.add(node)  # the log may not reach back to the first message
        self.swapped(folder_of(node))
        self.start([server, node])

    def give_up_folder(self, node, line):
        kept = super().give_up_folder(node, line)
        if kept:  # as a copy, because putting a snapshot back rewrites the very files that the folder had
            self.kept.append(self.new_name("kept"))
            self.copy(kept, self.kept[-1])
        return kept

    def start_old_folder(self):
        """The one that the ring has moved from, and then in place of a node's: one that was kept, or a backup."""
        node = self.chance.choice(self.nodes)
        settings = self.chance.choice([{}, {"ANEL_LEDGER": node.environment["ANEL_LEDGER"]}])
        self.start_in_vain(self.ring.source, **settings)
        self.settle()
        old = self.chance.choice(self.kept) if self.kept else self.some_backup()
        self.stop([node])
        empty(folder_of(node))
        self.copy(old, folder_of(node))
        self.swapped(folder_of(node))
        self.stale.add(node)
        node.start()


class Operator(unittest.TestCase):
    def test_all_guarantees_hold_under_random_operator_actions(self):
        print(f"the operator on three machines: seed {SEED}", flush=True)
        with MigratedRing(BINARIES, settings=settings_for(SEED), feeds=True) as ring:
            campaign = Machines(ring, SEED)
            campaign.run(campaign.deal(int(os.environ.get("ANEL_TURNS", len(Machines.KINDS)))))


if __name__ == "__main__":
    find_server()
    main()
