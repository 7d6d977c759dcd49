"""A ledger keeps its format version for life, and with it the way in which it stores JSON events."""

import pathlib
import shutil
import struct
import subprocess
import tempfile
import unittest

from tests.integration.compatibility.scenario import ANEL, FORMATS, Workplace
from tests.support.process import TIMEOUT, wait_until
from tests.support.ring import output_bytes

EVENT = '{"verb":"create"}'
AS_STRING, AS_OBJECT = rb',"message":"{\"verb\":\"create\"}"}', b',"json":{"verb":"create"}}'


def versions_in(data):
    """Returns the versions in the headers of the ledger file and the segments."""
    ledger = pathlib.Path(data, ".anel")
    return {struct.unpack_from("<I", path.read_bytes(), 4104)[0] for path in [ledger / "ledger", *ledger.glob("journal/[0-9]*")]}


class WithLedger(unittest.TestCase):
    def begin(self, recording=None):
        self.workplace = Workplace(self.enterContext(tempfile.TemporaryDirectory()))
        self.data, self.key = self.workplace.path / "data", "--key alice.key" if recording else ""
        if recording:
            self.workplace.unpack(recording)

    def send(self, address):
        self.workplace.run(f"send --nodes {address} --timeout {TIMEOUT} {self.key} {EVENT}")


class Folders(WithLedger):
    def check(self, output_format, version):
        with self.workplace.node(ANEL_FORMAT=output_format) as ring:
            self.send(ring.addresses())
            self.assertEqual(ring.stop(), [0])
            self.assertNotIn("ANEL_FORMAT", ring.log_tail(0, 100))
        self.assertEqual(versions_in(self.data), {version})
        wanted = f"Mensagem: {EVENT}".encode() if output_format == "classic" else {8: AS_STRING, 9: AS_OBJECT}[version]
        self.assertIn(wanted, self.workplace.run(f"read data --grep {EVENT} -n 1").stdout.encode())

    def test_a_new_ledger_has_the_new_version(self):
        for output_format in FORMATS:
            self.begin()
            self.check(output_format, 9)

    def test_an_old_ledger_keeps_its_lines_through_restores_and_repairs(self):
        for output_format in FORMATS:
            self.begin(output_format)
            self.check(output_format, 8)
            shutil.rmtree(self.data)
            self.workplace.run("restore backup data")
            self.check(output_format, 8)
            for lost in ["ledger"], ["ledger", "journal/*"]:
                for path in [path for pattern in lost for path in self.data.glob(f".anel/{pattern}")]:
                    path.unlink()
                self.workplace.run("repair --adopt --accept-loss data")
                self.check(output_format, 8)

    def test_a_bit_that_flips_the_version_of_a_segment_to_the_new_one_is_reported_as_damage(self):
        self.begin("jsonl")
        with open(max(self.data.glob(".anel/journal/[0-9]*")), "r+b") as file:
            file.seek(4104)
            file.write(b"\x09")
        done = self.workplace.run("verify data", exit_code=None)
        self.assertRegex(done.stdout + done.stderr, r"(?s)is damaged.*--accept-loss")
        self.workplace.run("repair --adopt --accept-loss data")
        self.check("jsonl", 8)

    def test_an_idempotency_key_makes_older_programs_refuse_an_old_ledger(self):
        def send_with_key():
            with self.workplace.node(ANEL_FORMAT="jsonl") as ring:
                sent = self.workplace.run(f"send --nodes {ring.addresses()} --timeout {TIMEOUT} {self.key} --sequences --idempotency-key 1 {EVENT}")
                self.assertEqual(ring.stop(), [0])
            self.assertEqual((self.data / ".anel/ledger").read_bytes()[4104], 9)
            self.assertEqual(self.workplace.run(f"read data --grep {EVENT} -n 9").stdout.encode().count(AS_STRING), 1)
            return sent.stdout
        self.begin("jsonl")
        sequence = send_with_key()
        self.workplace.run("backup data with-key")
        shutil.rmtree(self.data)
        self.workplace.run("restore with-key data")
        self.assertEqual(send_with_key(), sequence)

    def test_an_old_ledger_gets_no_idempotency_key_before_its_new_version(self):
        self.begin("jsonl")
        with self.workplace.node(ANEL_FORMAT="jsonl", ANEL_FAIL_POINTS="ledger.version=exit") as ring:
            send = f"send --nodes {ring.addresses()} {self.key} --idempotency-key 1 keyed"
            with subprocess.Popen([ANEL, *send.split()], cwd=self.workplace.path, stderr=subprocess.DEVNULL) as sender:
                try:
                    self.assertEqual(ring.nodes[0].process.wait(TIMEOUT), 77)
                finally:
                    sender.kill()
        self.check("jsonl", 8)
        self.assertNotIn("keyed", self.workplace.run("read data").stdout)


class Replicas(WithLedger):
    def check(self, ring, ending, version, layout):
        ring.wait_healthy()
        for address in ring.addresses().split(","):
            self.send(address)
        folders = [node.environment["ANEL_DATA"] for node in ring.nodes]
        wait_until(lambda: all(pathlib.Path(one, "output.txt").read_bytes().count(ending) == 2 for one in folders),
                   "each replica has both events")
        self.assertRegex(ring.nats.request("$JS.API.STREAM.INFO.ANEL_orders")["config"]["description"], f"layout {layout}$")
        self.assertEqual(ring.stop(), [0, 0])
        self.assertEqual(*map(output_bytes, folders))
        self.assertEqual(list(map(versions_in, folders)), [{version}] * 2)

    def test_a_new_stream_has_the_new_version(self):
        self.begin()
        ring = self.workplace.ring_on_nats(2)
        for node in ring.nodes:
            node.environment["ANEL_FORMAT"] = "jsonl"
        with ring:
            self.check(ring, AS_OBJECT, version=9, layout=6)

    def test_an_old_ledger_keeps_its_lines_after_a_migration(self):
        self.begin("jsonl")
        ring = self.workplace.ring_on_nats(2)
        self.workplace.run("migrate data copy0 copy1")
        for node in ring.nodes:
            node.environment["ANEL_DATA"] = str(self.workplace.path / f"copy{node.id}")
        ring.data = ring.nodes[0].environment["ANEL_DATA"]
        with ring:
            self.check(ring, AS_STRING, version=8, layout=5)


if __name__ == "__main__":
    unittest.main()
