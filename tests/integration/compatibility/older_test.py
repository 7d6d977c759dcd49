"""A ledger from before the first release is refused with one line that says how to start anew. It is never modified, and
never reported as damaged. The tests make such a ledger by changing the headers of the recorded one."""

import json
import shutil
import struct
import tempfile
import unittest

from tests.integration.compatibility.scenario import ON_FOLDER, Workplace
from tests.nats.cluster import NatsCluster
from tests.support.harness import crc32c
from tests.support.process import free_ports, wait_until

HEADER = slice(4096, 4096 + 344)  # of `.anel/ledger`; see docs/internals/disk-format.md
VERSION, CRC, FORMAT = 8, 12, 24


class WithLedger(unittest.TestCase):
    def begin(self, recording):
        self.workplace = Workplace(self.enterContext(tempfile.TemporaryDirectory()))
        self.workplace.unpack(recording)
        self.path = self.workplace.path

    def make_old(self, folder, version=8):
        """@param version  9 for an old ledger that has stored an idempotency key"""
        ledger = self.path / folder / ".anel/ledger"
        whole = bytearray(ledger.read_bytes())
        header = memoryview(whole)[HEADER]
        header[VERSION], header[FORMAT] = version, header[FORMAT] % 2
        struct.pack_into("<I", header, CRC, crc32c(header[CRC + 4:]))
        ledger.write_bytes(whole)
        for segment in ledger.parent.glob("journal/[0-9]*"):
            with open(segment, "r+b") as file:
                file.seek(HEADER.start + VERSION)
                file.write(b"\x08")

    def check_refusal(self, done, start_anew):
        said = done.stdout + done.stderr
        self.assertNotEqual(done.returncode, 0, done.args)
        self.assertRegex(said, f"older version of Anel.*output.txt is still readable.*To start anew, .*{start_anew}", done.args)
        self.assertEqual(said.count("older version"), 1, done.args)
        self.assertNotRegex(said, r"(?i)damage|corrupt|differs|run anel (repair|verify)", done.args)

    def check_folder_is_refused(self, folder, run):
        before = self.workplace.contents(folder)
        done = run()
        self.check_refusal(done, f"anel reset --yes \\S*{folder}")
        self.assertEqual(self.workplace.contents(folder), before, done.args)

    def check_commands(self, folder, commands):
        for command in commands:
            self.check_folder_is_refused(folder, lambda: self.workplace.run(command.format(port=free_ports(1)[0]), exit_code=None))


class Folders(WithLedger):
    def test_the_node_and_every_command_refuse_an_old_folder(self):
        for recording, version in ("classic", 8), ("jsonl", 9):
            self.begin(recording)
            self.make_old("data", version)
            self.check_folder_is_refused("data", self.workplace.run_node)
            self.check_commands("data", ON_FOLDER)

    def test_an_old_backup_is_refused(self):
        self.begin("jsonl")
        self.make_old("backup")
        self.check_commands("backup", ["restore backup restored", "backup --update data backup", "verify backup", "read backup",
                                       "repair data --from backup", "repair data --adopt --accept-loss --from backup"])

    def test_reset_clears_an_old_folder_or_replica(self):
        for recording in "jsonl", "nats":
            self.begin(recording)
            self.make_old("data")
            self.workplace.run("reset --yes data")
            self.assertEqual(list((self.path / "data").iterdir()), [])
            with self.workplace.node() as ring:
                self.assertEqual(self.workplace.run(f"send --nodes {ring.addresses()} --sequences anew").stdout, "1\n")

    def test_the_text_of_an_old_folder_can_be_adopted(self):
        self.begin("jsonl")
        self.make_old("data")
        text = (self.path / "data/output.txt").read_bytes()
        (self.path / "new").mkdir()
        shutil.copy(self.path / "data/output.txt", self.path / "new")
        self.workplace.run("repair --adopt new")
        self.workplace.run("verify new")
        self.assertEqual((self.path / "new/output.txt").read_bytes(), text)

    def test_a_flipped_bit_does_not_make_a_current_ledger_look_old(self):
        for field, bit in (VERSION, 1), (FORMAT, 2):
            self.begin("jsonl")
            ledger = self.path / "data/.anel/ledger"
            whole = bytearray(ledger.read_bytes())
            whole[HEADER.start + field] ^= bit
            ledger.write_bytes(whole)
            self.assertRegex(self.workplace.run_node().stderr, "is damaged.*--accept-loss")
            self.workplace.run("repair --adopt --accept-loss data")
            self.workplace.run("verify data")


class Streams(WithLedger):
    def setUp(self):
        self.begin("nats")
        self.nats = NatsCluster(str(self.path / "nats"))
        self.addCleanup(self.nats.stop)
        self.nats.start()
        self.variables = {"ANEL_LEDGER": self.nats.address + "/orders", "ANEL_BIND": "127.0.0.1"}

    def streams(self):
        def info(name):
            self.nats.wait_leader(name)
            answer = self.nats.request(f"$JS.API.STREAM.INFO.{name}")
            return "config" in answer and (answer["config"], answer["state"]["last_seq"])
        return [wait_until(lambda: info(name), f"{name} answers") for name in ("ANEL_orders", "ANELKEYS_orders")]

    def test_an_old_stream_is_refused_with_an_old_folder_and_with_an_empty_one(self):
        config = self.streams()[0][0]
        config["description"] = config["description"].replace("layout 6", "layout 5")
        wait_until(lambda: "config" in self.nats.request("$JS.API.STREAM.UPDATE.ANEL_orders", json.dumps(config).encode()), "it is updated")
        wait_until(lambda: self.streams()[0][0]["description"].endswith("layout 5"), "the stream has the old layout")
        before = self.streams()
        self.make_old("data")
        self.check_folder_is_refused("data", lambda: self.workplace.run_node(**self.variables))
        self.workplace.run("reset --yes data")
        for done in self.workplace.run_node(**self.variables), self.workplace.run("doctor data", None, **self.variables):
            self.check_refusal(done, "change the name at the end of ANEL_LEDGER")
        self.assertEqual(self.streams(), before)
        with self.workplace.node(**self.variables | {"ANEL_LEDGER": self.nats.address + "/anew"}) as ring:
            self.assertEqual(self.workplace.run(f"send --nodes {ring.addresses()} --sequences anew").stdout, "1\n")


if __name__ == "__main__":
    unittest.main()
