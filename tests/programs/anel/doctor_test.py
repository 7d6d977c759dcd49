"""Tests the output of `anel doctor` before a node starts, next to a running ring, and when something prevents a start."""

import json
import os
import re
import socket
import subprocess
import tempfile

from tests.support.process import BINARIES, TIMEOUT, Ring, free_ports, is_stopped, main, unittest, wait_until
from tests.support.zmtp import Raw

ANEL = os.path.join(BINARIES, "anel")


class Doctor(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory(prefix="anel-doctor-")
        self.addCleanup(self.folder.cleanup)
        self.ports = free_ports(3)

    def ask(self, *arguments, **environment):
        """(exit code, {what: finding}, findings) of node 0, unless told otherwise."""
        clean = {key: value for key, value in os.environ.items() if not key.startswith("ANEL_")}
        settings = {"ID": "0", "PORT": str(self.ports[0]), "CLUSTER_PORT": str(self.ports[1]),
                    "ANEL_DATA": self.folder.name}
        # Of nodes that are not there it always waits for all of that.
        timeout = [] if "--timeout" in arguments else ["--timeout", "0.5"]
        done = subprocess.run([ANEL, "doctor", "--json", *timeout, *arguments],
                              env={**clean, **settings, **environment}, capture_output=True, text=True, timeout=120, check=False)
        self.assertNotIn(done.returncode, (-6, -11), done.stderr)
        told = json.loads(done.stdout)
        # Some machines run tests on a disk that a power cut would harm. power_cut_risk_test.py is about that line.
        if [one["what"] for one in told["findings"] if one["level"] != "ok"] == ["power cut"]:
            self.assertEqual((done.returncode, told["worst"]), (1, "warn"))
            done.returncode, told["worst"] = 0, "ok"
        return done.returncode, {one["what"]: one for one in told["findings"]}, told

    def assert_finding(self, finding, level, *words):
        self.assertEqual(finding["level"], level, finding)
        for word in words:
            self.assertIn(word, finding["text"] + finding["where"])

    def test_doctor_never_shows_a_password_in_the_ledger_url(self):
        for server in ("127.0.0.1:1", "no host:no port"):
            told = json.dumps(self.ask(ANEL_LEDGER=f"nats://me:secret@{server}/orders")[2])
            self.assertNotIn("secret", told)
            self.assertIn(f"nats://***@{server}/orders", told)

    def test_doctor_passes_before_the_first_start_and_leaves_no_file_behind(self):
        code, found, told = self.ask()
        for what in ("space", "file system", "ledger", "client port", "cluster port"):
            self.assert_finding(found[what], "ok")
        self.assert_finding(found["client port"], "ok", "free", f"localhost:{self.ports[0]}")
        self.assert_finding(found["ledger"], "ok", "none yet")
        self.assertEqual((code, told["worst"]), (0, "ok"))
        self.assertEqual(os.listdir(self.folder.name), [], "it left something behind")

    def test_doctor_reports_the_type_owner_and_mode_of_the_volume(self):
        os.chmod(self.folder.name, 0o750)
        volume = self.ask()[1]["volume"]
        self.assertEqual(volume["level"], "ok")
        self.assertRegex(volume["text"], rf"^\w[\w ]*, owner uid {os.geteuid()}, mode 750$")
        with tempfile.TemporaryDirectory(prefix="anel-doctor-", dir="/dev/shm") as in_memory:
            self.assert_finding(self.ask(in_memory)[1]["volume"], "ok", "tmpfs, owner uid")

    def test_doctor_warns_of_too_few_link_ports(self):
        code, found, _ = self.ask(ANEL_LINK_PORTS="6100-6106")
        self.assert_finding(found["link ports"], "warn", "6100-6106", "widen ANEL_LINK_PORTS to at least 8 ports")
        self.assertEqual(code, 1)
        code, found, _ = self.ask(ANEL_LINK_PORTS="6100-6107")
        self.assertNotIn("link ports", found)
        self.assertEqual(code, 0)

    def test_doctor_reports_the_state_of_each_node_of_a_running_ring(self):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            environment = {key: value for key, value in ring.nodes[1].environment.items()
                           if key in ("ID", "PORT", "CLUSTER_PORT") or key.startswith("ANEL_")}
            code, found, told = self.ask("--timeout", str(TIMEOUT), "--nodes", ring.addresses(), **environment)
            self.assert_finding(found["client port"], "ok", "node 1 is using it")
            self.assert_finding(found["cluster port"], "ok", "node 1 is using it")
            self.assert_finding(found["node 0"], "ok", "operational")
            self.assert_finding(found["node 2"], "ok", "operational")
            self.assert_finding(found["versions"], "ok")
            self.assert_finding(found["client keys"], "ok", "not needed")
            self.assertEqual([one["text"] for one in told["findings"] if one["what"] == "clients"],
                             [f"node {node} takes messages" for node in range(3)])
            self.assertEqual(code, 0)
            _, found, _ = self.ask(ANEL_BIND="*", **environment)
            self.assert_finding(found["client keys"], "warn", "clients on other machines are refused")
            _, found, _ = self.ask(ANEL_BIND="*", ANEL_ALLOW_ANONYMOUS="on", **environment)
            self.assert_finding(found["client keys"], "warn", "anyone who can reach the client port can write")
            ring.nodes[2].kill()
            ring.nodes[0].pause()
            wait_until(lambda: is_stopped(ring.nodes[0]), "node 0 is stopped")
            code, found, _ = self.ask("--timeout", "0.5", **environment)
            self.assertNotIn("node 2", found)
            self.assert_finding(found["node 0"], "fail", "does not answer", "paused")
            self.assertEqual(code, 3)

    def test_the_probe_of_a_cluster_port_causes_no_warning(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            node, = ring.nodes
            _, found, _ = self.ask("--timeout", str(TIMEOUT), ANEL_DATA=ring.data)
            self.assert_finding(found["node 0"], "ok", "operational")
            # The node logs in order, so a warning about the probe would precede this one.
            with Raw(int(node.environment["CLUSTER_PORT"])):
                wait_until(lambda: "refused " in ring.log_tail(0), "the node rejects a stranger")
            self.assertNotIn("on the cluster port", ring.log_tail(0))

    def test_doctor_fails_on_an_invalid_address_in_a_registration(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            ring.nodes[0].pause()  # so that it cannot rewrite its registration
            wait_until(lambda: is_stopped(ring.nodes[0]), "node 0 is stopped")
            with open(os.path.join(ring.data, ".anel", "nodes", "0"), "r+", encoding="ascii") as file:
                registration = file.read()
                file.seek(0)
                file.write(re.sub(r"(?m)^(clients .*):", r"\1;", registration))
            code, found, _ = self.ask(ANEL_DATA=ring.data)
            self.assert_finding(found["node 0"], "fail", f";{ring.nodes[0].port}", "host:port")
            self.assertEqual(code, 3)

    def test_doctor_fails_on_a_port_that_another_program_uses(self):
        with socket.create_server(("127.0.0.1", self.ports[0])):
            code, found, _ = self.ask("--timeout", "0.3")
        self.assert_finding(found["client port"], "fail", "Address already in use", "ss -ltnp")
        self.assertEqual(code, 3)

    def test_doctor_warns_if_fewer_nodes_are_running_than_expected(self):
        code, found, _ = self.ask(ANEL_NODES_EXPECTED="2")
        self.assert_finding(found["nodes"], "warn", "0 of 2 running", "a different data folder")
        self.assertEqual(code, 1)

    def test_doctor_gets_the_expected_node_count_from_the_nodes(self):
        with Ring(BINARIES, nodes=1, settings={"ANEL_NODES_EXPECTED": "3"}) as ring:
            def found():
                return self.ask("--timeout", str(TIMEOUT), ANEL_DATA=ring.data)[1]
            wait_until(lambda: found().get("node 0", {}).get("level") == "ok", "the node answers")
            self.assert_finding(found()["nodes"], "warn", "1 of 3 running")

    def test_doctor_fails_on_an_advertised_name_that_does_not_resolve(self):
        _, found, _ = self.ask(ANEL_ADVERTISE="no-such.invalid")
        self.assert_finding(found["own name"], "fail", "no-such.invalid", "ANEL_ADVERTISE")

    def test_doctor_fails_on_a_missing_or_foreign_data_folder(self):
        code, found, _ = self.ask(os.path.join(self.folder.name, "gone"))
        self.assert_finding(found["volume"], "fail", "is missing", "gone")
        self.assertEqual(code, 3)
        output = os.path.join(self.folder.name, "output.txt")
        with open(output, "w", encoding="ascii") as file:
            file.write("mine\n")
        _, found, _ = self.ask()
        self.assert_finding(found["ledger"], "fail", "5 bytes", "anel repair --adopt")
        subprocess.run([ANEL, "repair", "--adopt", self.folder.name], capture_output=True, timeout=60, check=True)
        _, found, _ = self.ask()
        self.assert_finding(found["ledger"], "ok")

    def test_doctor_fails_if_the_output_was_modified_or_moved(self):
        with Ring(BINARIES, nodes=1, folder=self.folder.name) as ring:
            ring.wait_healthy()
            self.assertEqual(ring.anel("send", "x").returncode, 0)
            ring.stop()
            _, found, _ = self.ask(ring.data)
            self.assert_finding(found["ledger"], "ok", "intact")
            output = os.path.join(ring.data, "output.txt")
            size = os.path.getsize(output)
            with open(output, "ab") as file:
                file.write(b"Container 0 \nMensagem: forged\n")
            self.assert_finding(self.ask(ring.data)[1]["ledger"], "fail", "match no journal record", "start a node")
            os.truncate(output, size)
            with open(output, "ab") as file:
                file.write(b"a note\n")
            self.assert_finding(self.ask(ring.data)[1]["ledger"], "fail", "the ring did not write them", "anel repair /")
            self.assertEqual(ring.anel("verify", ring.data).returncode, 1)
            os.rename(output, output + ".old")
            _, found, _ = self.ask(ring.data)
            self.assert_finding(found["ledger"], "fail", "output.txt is missing")

    def test_doctor_warns_of_a_clock_that_was_set_back(self):
        path = os.path.join(self.folder.name, "output.txt")
        with open(path, "wb"):
            pass
        later = os.stat(path).st_mtime + 3600
        os.utime(path, (later, later))
        _, found, _ = self.ask()
        self.assert_finding(found["clock"], "warn", "behind the last change", "timedatectl")

    def test_doctor_prints_one_line_for_each_finding(self):
        done = subprocess.run([ANEL, "doctor", "--port", str(self.ports[0]), "--cluster-port", str(self.ports[1]),
                               self.folder.name], capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, done.stdout.count("warn  power cut"), done.stdout + done.stderr)
        for line in done.stdout.splitlines():
            self.assertRegex(line, r"^(ok  |warn|fail)  [a-z0-9 ]+ \S.*: .+$")
        for wrong, words in ((["--port", "x"], "must be "), (["--nodes", "x"], "host:port"), (["--timeout", "0"], "must be")):
            done = subprocess.run([ANEL, "doctor", *wrong], capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 2, wrong)
            self.assertIn(words, done.stderr)
            self.assertEqual(len(done.stderr.splitlines()), 1)


if __name__ == "__main__":
    main()
