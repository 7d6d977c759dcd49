"""A ring on three machines loses no message when its nodes or its NATS servers fail."""

import glob
import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
import urllib.request

from tests.nats.cluster import NatsCluster, NatsRing, find_server
from tests.nats.judge import fail_at_random, finish
from tests.support.load import Load, Pusher
from tests.support.process import (BINARIES, FAST_MODE, TIMEOUT, Ring, file_bytes, free_ports, is_stopped, main,
                                   output_bytes, push_text, report_figure, wait_until)
from tests.support.status_page import wait_picture


def ask_doctor(environment, *arguments):
    return subprocess.run([os.path.join(BINARIES, "anel"), "doctor", *arguments], env=environment, capture_output=True,
                          text=True, timeout=60, check=False).stdout


class NatsTest(unittest.TestCase):
    def epoch(self, ring):
        return max(answer["epoch"] for answer in (ring.status(node.id) for node in ring.nodes) if answer)

    def refused_start(self, environment, code):
        """What a node says that ends with this code instead of starting."""
        ended = subprocess.run([os.path.join(BINARIES, "aneld")], env=environment, capture_output=True, text=True,
                               timeout=TIMEOUT, check=False)
        self.assertEqual(ended.returncode, code, ended.stderr)
        return ended.stderr

    def refusal_of(self, nats, folder):
        """Why a node does not start on this NATS cluster. The doctor must say the same."""
        environment = dict(os.environ, ANEL_DATA=folder, ANEL_LEDGER=nats.address + "/orders")
        try:
            nats.start()
            refusal = self.refused_start(environment, 2).splitlines()[-1].removeprefix("aneld: ")
            self.assertRegex(ask_doctor(environment), r"(?m)^fail +ledger .*" + re.escape(refusal))
        finally:
            nats.stop()
        return refusal

    # Regression: the node writes a checkpoint of the round before, with sessions that already have the lost round.
    def test_a_node_recovers_after_its_disk_loses_the_current_round(self):
        ring = NatsRing(BINARIES)
        victim = ring.nodes[2]
        victim.environment["ANEL_FAIL_POINTS"] = "output.written=stop"
        with ring:
            ring.wait_healthy()
            push_text(ring, 0, "forgotten")
            wait_until(lambda: is_stopped(victim), "node 2 has written the text")
            [segment] = glob.glob(os.path.join(ring.data_of(2), ".anel/journal/[0-9]*"))
            with open(segment, "r+b") as file:
                file.write(bytes(16))  # the page of the words is read from the disk again
            victim.resume()
            self.assertEqual(victim.process.wait(TIMEOUT), 10)
            self.assertIn("before it was synced", ring.log_tail(2))
            del victim.environment["ANEL_FAIL_POINTS"]
            victim.start()
            ring.wait_healthy()
            push_text(ring, 2, "after the restart")
            ring.wait_same(2)
            self.assertEqual(ring.anel("verify", ring.data_of(2)).returncode, 0)

    def test_no_message_is_lost_when_the_holder_or_all_nodes_are_killed(self):
        self.check_killed_nodes({})

    def test_no_message_is_lost_when_the_holder_or_all_nodes_are_killed_in_fast_mode(self):
        self.check_killed_nodes(FAST_MODE)

    def check_killed_nodes(self, settings):
        with NatsRing(BINARIES, settings=settings) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2])
            load.wait_acks()
            for _ in range(3):
                victim = ring.nodes[ring.holder() or 0]
                victim.kill()
                load.wait_acks()
                victim.start()
                ring.wait_healthy()
                load.wait_acks()
            for node in ring.nodes:
                node.kill()
            for node in ring.nodes:
                node.start()
            load.wait_acks()
            finish(self, ring, load)

    def test_the_ring_continues_after_nats_loses_its_leader(self):
        """One pause and no change of views, although NATS elects a leader for seconds."""
        with NatsRing(BINARIES) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2])
            load.wait_acks()
            before = self.epoch(ring)
            leader = ring.nats.wait_leader("ANEL_orders")
            leader.kill()
            load.wait_acks()
            leader.start()
            load.wait_acks()
            report_figure("view changes while the servers elect a leader", self.epoch(ring) - before)
            leader = ring.nats.wait_leader("ANEL_orders")
            leader.pause()
            load.wait_acks()
            leader.resume()
            load.wait_acks()
            self.assertTrue(any("ledger_away" in pusher.rejects for pusher in load.pushers))
            finish(self, ring, load)

    def test_a_replaced_machine_catches_up_from_an_empty_folder_or_from_a_backup(self):
        """A node with an empty folder reads everything from the log, and one with a backup the rest."""
        with NatsRing(BINARIES) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2])
            load.wait_acks()
            ring.nodes[2].kill()
            shutil.rmtree(ring.data_of(2))
            os.makedirs(ring.data_of(2))
            ring.nodes[2].start()
            load.wait_acks()
            ring.nodes[1].kill()
            shutil.rmtree(ring.data_of(1))
            backup = ring.anel("backup", ring.data_of(0), ring.data_of(1))
            self.assertEqual(backup.returncode, 0, backup.stderr)
            ring.nodes[1].start()
            load.wait_acks()
            finish(self, ring, load)

    def test_a_ring_moves_from_one_machine_to_three(self):
        """It is stopped under load. Its clients go on with the same sessions, and send again what was not acked."""
        with Ring(BINARIES, nodes=3) as old, Load(old) as load:
            old.wait_healthy()
            load.start_everywhere([0, 1, 2])
            load.wait_acks()
            ring = NatsRing(BINARIES)
            copies = [os.path.join(old.folder, f"for-{node.id}") for node in ring.nodes]
            early = old.anel("migrate", old.data, *copies)
            self.assertEqual(early.returncode, 2)
            self.assertIn("stop all nodes first", early.stderr)
            self.assertEqual(old.stop(), [0, 0, 0])
            self.assertEqual(old.anel("migrate", old.data, *copies, old.folder).returncode, 2)  # which is not empty
            copied = old.anel("migrate", old.data, *copies)
            self.assertEqual(copied.returncode, 0, copied.stderr)
            self.assertIn("was moved by anel migrate", self.refused_start(old.nodes[0].environment, 12))
            for node, copy in zip(ring.nodes, copies):
                subprocess.run(["cp", "-aT", copy, ring.data_of(node.id)], check=True)
            clients = load.pushers
        with ring, Load(ring) as load:
            for before in clients:
                client = Pusher(ring, before.client_id, before.nodes)
                client.instance, client.sent, client.acked = before.instance, before.sent, before.acked
                load.pushers.append(client)
                client.start()
            ring.wait_healthy()
            load.wait_acks()
            finish(self, ring, load)

    def test_a_data_folder_from_another_ledger_is_refused(self):
        with NatsRing(BINARIES) as ring:
            ring.wait_healthy()
            push_text(ring, 0, "one")
            ring.wait_same(1)
            ring.nodes[2].kill()
            shutil.rmtree(ring.data_of(2))
            os.makedirs(ring.data_of(2))
            node = ring.nodes[2]
            orders = node.environment["ANEL_LEDGER"]
            node.environment["ANEL_LEDGER"] = orders.replace("/orders", "/others")
            node.start()
            wait_until(lambda: ring.status(2), "it has a ledger of its own")
            node.kill()
            node.environment["ANEL_LEDGER"] = orders
            self.assertIn("is a copy of another ledger", self.refused_start(node.environment, 12))

    def test_a_lost_stream_is_recreated_only_on_request(self):
        """As docs/reference/machines.md tells. A node with a misspelt name, or without one, is refused in the same way."""
        with NatsRing(BINARIES) as ring:
            ring.wait_healthy()
            ring.wait_same(push_text(ring, 0, "before"))
            self.assertEqual(ring.stop(), [0, 0, 0])
            for node in ring.nodes:
                node.environment["ANEL_LEDGER"] += "-2"
            first = ring.nodes[0]
            without = {name: value for name, value in first.environment.items() if name != "ANEL_LEDGER"}
            self.assertIn("have no ledger orders-2", self.refused_start(first.environment, 2))
            self.assertIn("set ANEL_LEDGER", self.refused_start(without, 12))
            self.assertRegex(ask_doctor(without), r"(?m)^fail +ledger .*set ANEL_LEDGER")
            kept = shutil.move(ring.data_of(0), os.path.join(ring.folder, "kept"))
            for node in ring.nodes[1:]:
                shutil.rmtree(ring.data_of(node.id))
            copied = ring.anel("migrate", kept, *(ring.data_of(node.id) for node in ring.nodes))
            self.assertEqual(copied.returncode, 0, copied.stderr)
            ring.nodes[1].start()
            wait_until(lambda: "no ledger orders-2 yet" in ring.log_tail(1), "the second copy waits")
            for node in ring.nodes[::2]:
                node.start()
            ring.wait_healthy()
            ring.wait_same(push_text(ring, 1, "after"))
            self.assertEqual(ring.output().messages[0], b"before")

    def test_a_new_node_waits_while_running_nodes_have_lost_their_stream(self):
        with NatsRing(BINARIES, nodes=2) as ring:
            old, new = ring.nodes
            ring.wait_healthy()
            ring.wait_same(push_text(ring, 0, "before"))
            new.kill()
            shutil.rmtree(ring.data_of(1))
            os.mkdir(ring.data_of(1))
            ring.nats.remove_stream("ANEL_orders")
            new.start()
            wait_until(lambda: "nodes that used it are still running" in ring.log_tail(1), "the new node waits")
            self.assertEqual(os.listdir(ring.data_of(1)), [])
            old.pause()
            ring.wait_healthy([1])
            epoch = ring.status(1)["epoch"]
            old.resume()
            self.assertEqual(old.process.wait(TIMEOUT), 12)
            self.assertRegex(ring.log_tail(0), "another ledger.*If the servers lose the log")
            self.assertEqual(ring.status(1)["epoch"], epoch)

    def test_a_node_catches_up_after_its_folder_is_rolled_back(self):
        with NatsRing(BINARIES, nodes=1) as ring:
            node, = ring.nodes
            snapshot = os.path.join(ring.folder, "snapshot")
            ring.wait_healthy()
            ring.wait_same(push_text(ring, 0, "first"))
            shutil.copytree(ring.data, snapshot)
            ring.wait_same(push_text(ring, 0, "second"))
            node.pause()
            subprocess.run(["cp", "-rT", snapshot, ring.data], check=True)
            node.resume()
            with Load(ring) as load:  # it may have been paused before it knew of the round, and then only a write shows the loss
                load.start("writer", [0])
                self.assertEqual(node.process.wait(TIMEOUT), 12)
            self.assertIn("was rolled back to an earlier state", ring.log_tail(0))
            node.start()
            ring.wait_healthy()
            ring.wait_same(2)

    def test_every_reader_works_on_each_machine(self):
        """New files of the output begin at the same byte; the feed, exports and `anel verify` say the same everywhere."""
        ring = NatsRing(BINARIES, settings={"ANEL_FORMAT": "jsonl", "ANEL_OUTPUT_BYTES": "2000",
                                            "ANEL_OUTPUT_SECONDS_MIN": "0"}, feeds=True)
        with ring:
            ring.wait_healthy()
            ring.wait_same(max(push_text(ring, number % 3, f"message {number}") for number in range(40)))
            files = [{name: file_bytes(os.path.join(ring.data_of(node.id), name))
                      for name in os.listdir(ring.data_of(node.id)) if name.startswith("output")} for node in ring.nodes]
            self.assertGreater(len(files[0]), 2)
            self.assertEqual(files[0], files[1])
            self.assertEqual(files[0], files[2])
            for node in ring.nodes:
                port = ring.feed_port(node.id)
                text = output_bytes(ring.data_of(node.id)).decode()
                wait_until(lambda: ring.anel("read", f"127.0.0.1:{port}").stdout == text,
                           "the feed has all that is in the file")
                for command in ("verify", "export"):
                    target = [os.path.join(ring.folder, f"rows_{node.id}")] if command == "export" else []
                    done = ring.anel(command, ring.data_of(node.id), *target)
                    self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
                copied = ring.anel("backup", ring.data_of(node.id), os.path.join(ring.folder, f"backup_{node.id}"))
                self.assertEqual(copied.returncode, 0, copied.stderr)
            rows = [[file_bytes(path) for path in sorted(glob.glob(os.path.join(ring.folder, f"rows_{node.id}", "*")))]
                    for node in ring.nodes]
            self.assertGreater(len(rows[0]), 1)
            self.assertEqual(rows, [rows[0]] * 3)

    def test_tail_sees_new_messages_on_a_machine_without_clients(self):
        with NatsRing(BINARIES) as ring, open(os.path.join(ring.folder, "seen"), "wb") as seen:
            ring.wait_healthy()
            tail = subprocess.Popen(["tail", "-n", "+1", "-F", os.path.join(ring.data_of(2), "output.txt")], stdout=seen)
            self.addCleanup(tail.wait)
            self.addCleanup(tail.kill)
            for number in range(3):
                ring.wait_same(push_text(ring, 0, f"message {number}"))
                wait_until(lambda: file_bytes(seen.name) == output_bytes(ring.data), "tail has shown all")

    def test_nodes_agree_on_automatically_assigned_ids(self):
        ring = NatsRing(BINARIES)
        for node in ring.nodes:
            del node.environment["ID"]
        with ring:
            def ids():
                answers = [ring.status(node.id) for node in ring.nodes]
                return sorted(answer["node"] for answer in answers if answer and len(answer["members"]) == 3)
            wait_until(lambda: ids() == [0, 1, 2], "one ring of nodes 0, 1 and 2")
            doctor = ask_doctor(ring.nodes[0].environment, ring.data_of(0))
            self.assertRegex(doctor, r"(?m)^ok +ledger .*sync before acknowledging$")

    def test_anel_doctor_predicts_whether_a_node_would_accept_a_folder(self):
        with Ring(BINARIES, nodes=1) as other, NatsRing(BINARIES, nodes=1) as ring:
            for one in other, ring:
                one.wait_healthy()
                one.nodes[0].stop()

            def doctor(folder, name):
                return ask_doctor(dict(ring.nodes[0].environment, ANEL_LEDGER=f"{ring.nats.address}/{name}"), folder)

            copy, first, second = (os.path.join(ring.folder, name) for name in ("copy", "first", "second"))
            shutil.copytree(ring.data, copy)
            self.assertRegex(told := doctor(copy, "orders"), r"(?m)^ok +ledger .*a copy; the node will adopt it")
            self.assertNotRegex(told, r"(?m)^fail")
            with open(os.path.join(copy, "output.txt"), "ab") as output:
                output.write(b"a line by hand\n")
            self.assertRegex(doctor(copy, "orders"), r"(?m)^fail +ledger ")
            shutil.rmtree(os.path.join(copy, ".anel", "journal"))
            os.mkdir(os.path.join(copy, ".anel", "journal"))
            started = self.refused_start({**ring.nodes[0].environment, "ANEL_DATA": copy}, 12)
            for told in (doctor(copy, "orders"), started):
                self.assertIn("a backup of another machine's folder", told)
                self.assertNotIn("--adopt", told)
            self.assertRegex(doctor(ring.data, "typo"), r"(?m)^fail +ledger .*no ledger typo.*check the name")
            self.assertRegex(doctor(other.data, "orders"), r"(?m)^fail +ledger .*a copy of another ledger")
            self.assertRegex(doctor(other.data, "new"), r"(?m)^fail +ledger .*belongs to a standalone ring")
            other.anel("migrate", other.data, first, second).check_returncode()
            self.assertRegex(doctor(first, "new"), r"(?m)^ok +ledger +nats")
            self.assertRegex(doctor(second, "new"), r"(?m)^warn +ledger .*a node here will wait")

    def test_the_status_page_shows_the_nodes_of_all_machines(self):
        ring = NatsRing(BINARIES, settings={"ANEL_NODES_EXPECTED": "3"})
        port, = free_ports(1)
        ring.nodes[0].environment["ANEL_HTTP_PORT"] = str(port)

        def shows(*answers):
            return lambda picture: [(node["id"], node["answers"]) for node in picture["nodes"]] == list(enumerate(answers))
        with ring:
            ring.wait_healthy()
            wait_picture(port, shows(True, True, True), "all three nodes are shown")
            ring.nodes[1].kill()
            wait_picture(port, shows(True, False, True), "node 1 is missed")

    def test_each_machine_prints_only_the_links_that_its_token_opens(self):
        with NatsRing(BINARIES, settings={"ANEL_READ_ACCESS": "restricted", "ANEL_HTTP_BIND": "127.0.0.2"}, http=True) as ring:
            ring.wait_healthy()
            for node, option in enumerate(("--search", "--page", "--search")):
                told = ring.anel("status", option, ring.data_of(node), "--timeout", TIMEOUT)
                link, = told.stdout.split()
                self.assertIn(f":{ring.http[node]}/", link)
                urllib.request.build_opener(urllib.request.HTTPCookieProcessor()).open(link, timeout=TIMEOUT).close()
                self.assertEqual((told.returncode, told.stderr.count("run this command on its machine")), (0, 2))

    def test_a_nats_server_that_does_not_sync_writes_is_refused(self):
        with tempfile.TemporaryDirectory(prefix="anel-nats-") as folder:
            self.assertIn("set sync_interval: always", self.refusal_of(NatsCluster(folder, count=1, sync='"2m"'), folder))

    def test_an_outdated_nats_server_is_refused(self):
        """That of this release of Debian, which `./dev test full` unpacks."""
        program = os.path.join(BINARIES, "..", "..", "tools", "usr", "sbin", "nats-server")
        version = os.path.exists(program) and subprocess.check_output([program, "-v"], text=True).split(" v")[1].strip()
        if not version or int(version.split(".")[1]) >= 14:
            self.skipTest("no old server is at hand")
        with tempfile.TemporaryDirectory(prefix="anel-nats-") as folder:
            nats = NatsCluster(folder, count=1)
            nats.servers[0].command = [program, "--jetstream", "--store_dir", folder, "--addr", nats.hosts[0],
                                         "--http_port", "8222"]
            self.assertIn(f"runs nats-server {version}: use 2.14 or newer", self.refusal_of(nats, folder))

    def test_one_address_gives_three_replicas_and_fewer_are_reported(self):
        with NatsRing(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            node = ring.nodes[0]
            node.kill()
            shutil.rmtree(ring.data)
            os.mkdir(ring.data)

            def refusal(address):
                return self.refused_start(dict(node.environment, ANEL_LEDGER=address), 2)

            one_server = f"nats://{ring.nats.hosts[0]}:4222/small"
            node.environment["ANEL_LEDGER"] = one_server + "?unchecked"
            node.start()
            ring.wait_healthy()
            for stream in "ANELKEYS_small", "ANEL_small":
                config = wait_until(lambda: ring.nats.request(f"$JS.API.STREAM.INFO.{stream}").get("config"), "the stream exists")
                self.assertEqual(config["num_replicas"], 3)
            for replicas in 1, 3, 1:
                edited = json.dumps(config | {"num_replicas": replicas}).encode()
                wait_until(lambda: "config" in ring.nats.request("$JS.API.STREAM.UPDATE.ANEL_small", edited), "the stream is edited")
                wait_until(lambda: ("nats stream edit ANEL_small --replicas 3" in str(ring.status(0)["warnings"])) == (replicas == 1),
                           "the status follows", 0.2)
            node.kill()
            self.assertIn("has too few replicas (1)", refusal(ring.nats.address + "/small"))
            ring.nats.servers[2].stop()
            shutil.rmtree(ring.data)
            os.mkdir(ring.data)
            wait_until(lambda: re.search(rf"(?m)^warn +ledger .*the server at {ring.nats.hosts[2]}:4222 does not answer",
                                         ask_doctor(dict(node.environment, ANEL_LEDGER=ring.nats.address + "/orders"))),
                       "the doctor names the server that is down")

    def test_no_message_is_lost_when_everything_fails_at_random(self):
        """A short slice of `./dev chaos --nats`."""
        with NatsRing(BINARIES) as ring:
            fail_at_random(self, ring)


if __name__ == "__main__":
    find_server()
    main()
