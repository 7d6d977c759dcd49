"""`anel repair --adopt` opens the folders of formats 1 to 8. Every other program changes nothing, and names that command.

releases_test.py shows that the clients of format 8 continue, and tests/store/repair/rebuild_test.py has damaged text."""

import itertools
import json
import pathlib
import re
import shutil
import struct
import subprocess
import tempfile
import unittest

from tests.compatibility.record_early import PAYLOADS
from tests.compatibility.scenario import FORMAT_8, FORMATS, HERE, ON_FOLDER, Workplace
from tests.nats.cluster import NatsCluster
from tests.support.harness import crc32c
from tests.support.process import TIMEOUT, free_ports, wait_until
from tests.support.readers import ANEL
from tests.support.reading import json_rows, payload_of

HEADER = slice(4096, 4096 + 344)  # of `.anel/ledger`; see docs/internals/disk-format.md
VERSION, CRC, FORMAT = 8, 12, 24
EARLY = range(1, 8)


class WithLedger(unittest.TestCase):
    def begin(self, version, recording="jsonl"):
        """Unpacks a release, or the early format with this number. Returns the payloads that `data` has."""
        self.workplace = Workplace(self.enterContext(tempfile.TemporaryDirectory()))
        self.path = self.workplace.path
        if version not in EARLY:
            return [message[:-1].encode() for message in self.workplace.unpack(recording, release=version)["messages"]]
        self.workplace.extract(HERE / "early" / f"{version}-{recording}.tar.gz")
        return PAYLOADS

    def rows(self, *options):
        return json_rows(self.workplace.run(" ".join(["read data --json", *options])).stdout.encode())

    def check_refusal(self, done, hint):
        said = done.stdout + done.stderr
        self.assertNotEqual(done.returncode, 0, done.args)
        self.assertRegex(said, f"older version of Anel.*{hint}", done.args)
        self.assertEqual(said.count("older version"), 1, done.args)
        self.assertNotRegex(said, r"(?i)damage|corrupt|differs", done.args)

    def check_is_refused(self, run, folder="data", hint=r"anel repair --adopt \S*data"):
        before = self.workplace.contents(folder)
        done = run()
        self.check_refusal(done, hint)
        self.assertEqual(self.workplace.contents(folder), before, done.args)

    def check_continues(self, payloads):
        self.workplace.run("verify data")
        key = "--key alice.key" * (self.path / "alice.key").exists()
        with self.workplace.node() as ring:
            self.assertEqual(self.workplace.run(f"send --nodes {ring.addresses()} {key} --sequences anew").stdout, f"{len(payloads) + 1}\n")
        self.assertEqual(list(map(payload_of, self.rows())), [*payloads, b"anew"])


class Folders(WithLedger):
    def test_the_node_and_every_other_command_refuse_an_old_folder(self):
        for version in 1, 7, "1.3":
            self.begin(version)
            self.check_is_refused(self.workplace.run_node)
            for command in ON_FOLDER if version == "1.3" else ["read data", "verify data", "repair data", "restore data back"]:
                if not re.search("--adopt|^restore" if version == "1.3" else "--adopt", command):
                    self.check_is_refused(lambda: self.workplace.run(command.format(port=free_ports(1)[0]), exit_code=None))

    def test_an_old_backup_names_anel_restore(self):
        self.begin("1.3")
        self.workplace.run("repair --adopt data")
        for command in "backup --update data backup", "verify backup", "read backup", "repair data --from backup":
            self.check_is_refused(lambda: self.workplace.run(command, exit_code=None), "backup", r"anel restore \S*backup NEW_FOLDER")

    def test_each_format_opens_with_all_its_messages(self):
        for version, recording in itertools.product([*EARLY, *FORMAT_8], FORMATS):
            with self.subTest(version=version, recording=recording):
                payloads = self.begin(version, recording)
                self.check_is_refused(self.workplace.run_node)
                before = self.workplace.contents("data")
                self.assertRegex(self.workplace.run("repair --adopt --dry-run data").stdout, "would be (rebuilt|migrated)")
                self.assertEqual(self.workplace.contents("data"), before)
                said = self.workplace.run("repair --adopt data").stdout
                has_keys = (self.path / "alice.key").exists()
                self.assertEqual(("only in the old ledger's journal" in said, "NO KEYS" in said), (version in EARLY, not has_keys))
                self.assertEqual((self.path / "data/.anel.old-1/ledger").exists(), version in EARLY)
                for row in self.rows() + self.rows("--parse-json"):
                    self.assertEqual(list(row)[:4], ["sequence", "round", "time", "node"])
                self.check_continues(payloads)
                self.assertEqual((self.path / "data/output.txt").read_text().startswith("{"), recording == "jsonl")

    def test_a_rebuild_keeps_keys_and_named_readers(self):
        self.begin(7)
        self.workplace.run("repair --adopt data")
        self.assertEqual(list(map(payload_of, self.rows("--reader auditor"))), PAYLOADS[2:])
        with self.workplace.node() as ring:
            self.assertNotEqual(self.workplace.run(f"send --nodes {ring.addresses()} --timeout 1 stranger", None).returncode, 0)

    def test_a_rebuild_keeps_the_settings_of_late_format_7(self):
        """They were added after the recording, with the version 1 and today's layout."""
        self.begin("2.0")
        settings = bytearray((self.path / "data/.anel/settings").read_bytes())
        settings[VERSION] = 1
        self.begin(7)
        (self.path / "data/.anel/settings").write_bytes(settings)
        self.assertNotIn("no settings", self.workplace.run("repair --adopt data").stdout)
        self.assertRegex(self.workplace.run("settings data").stdout, "zstd")

    def test_classic_text_is_not_renumbered_if_the_old_ledger_has_rotated(self):
        self.begin(7, "classic")
        for path in self.path.glob("data/output.0*"):
            path.unlink()
        self.assertIn("--first-sequence", self.workplace.run("repair --adopt data", 2).stderr)

    def test_format_8_is_migrated_with_its_journal_and_its_idempotency_keys(self):
        """Its ledger file got version 9 with the first key. No recording has one, so this changes the headers of 2.0."""
        payloads = self.begin("2.0")
        ledger = self.path / "data/.anel/ledger"
        whole = bytearray(ledger.read_bytes())
        header = memoryview(whole)[HEADER]
        header[FORMAT] %= 2
        struct.pack_into("<I", header, CRC, crc32c(header[CRC + 4:]))
        ledger.write_bytes(whole)
        for segment in ledger.parent.glob("journal/[0-9]*"):
            with open(segment, "r+b") as file:
                file.seek(HEADER.start + VERSION)
                file.write(b"\x08")
        (self.path / "data/output.txt").write_bytes(b"")  # as after a power cut
        self.check_is_refused(self.workplace.run_node)
        self.workplace.run("repair --adopt data")
        with self.workplace.node() as ring:
            self.assertEqual(self.workplace.send_with_key(ring, "recent"), payloads.index(b"paid-recent") + 1)
        self.check_continues(payloads)

    def test_reset_clears_an_old_folder_or_replica(self):
        for recording in "jsonl", "nats":
            self.begin("1.3", recording)
            self.workplace.run("reset --yes data")
            self.assertEqual(list((self.path / "data").iterdir()), [])

    def test_a_flipped_bit_does_not_make_a_ledger_look_older(self):
        for version, field, bit in ("2.0", VERSION, 1), ("2.0", FORMAT, 2), ("2.0", VERSION, 8), ("1.3", VERSION, 8), ("1.3", CRC, 1):
            payloads = self.begin(version)
            ledger = self.path / "data/.anel/ledger"
            whole = bytearray(ledger.read_bytes())
            whole[HEADER.start + field] ^= bit
            ledger.write_bytes(whole)
            if version == "2.0":
                self.assertRegex(self.workplace.run_node().stderr, "is damaged.*--accept-loss")
            self.assertNotIn("rebuilt:", self.workplace.run("repair --adopt --accept-loss data").stdout)
            self.check_continues(payloads)


class Killed(WithLedger):
    def test_an_adoption_can_be_killed_at_any_write(self):
        for version, call in itertools.product([7, "1.2", "text"], ["fsync", "fdatasync", "/^rename", "linkat", "pwritev"]):
            for number in itertools.count(1):
                payloads = self.begin("2.0" if version == "text" else version)
                if version == "text":
                    shutil.rmtree(self.path / "data/.anel")
                    (self.path / "alice.key").unlink()
                done = subprocess.run(["strace", "-o", "/dev/null", f"--trace={call}", f"--inject={call}:signal=KILL:when={number}",
                                       ANEL, "repair", "--adopt", "data"], cwd=self.path, timeout=TIMEOUT, check=False,
                                      capture_output=True)
                self.workplace.run("repair --adopt data")
                self.workplace.run("verify data")
                self.assertEqual(list(map(payload_of, self.rows())), payloads, (version, call, number))
                self.assertEqual((self.path / "data/.anel/clients/alice.key").exists(), version != "text")
                if done.returncode == 0:
                    break
                self.assertEqual(done.returncode, -9, done.stderr)


class Streams(WithLedger):
    def test_an_old_ring_on_nats_returns_through_one_of_its_folders(self):
        payloads = self.begin("1.3", "nats")
        self.nats = NatsCluster(str(self.path / "nats"))
        self.addCleanup(self.nats.stop)
        self.nats.start()
        variables = {"ANEL_LEDGER": self.nats.address + "/orders", "ANEL_BIND": "127.0.0.1"}
        before = self.stream()
        self.check_is_refused(lambda: self.workplace.run_node(**variables))
        (self.path / "data").rename(self.path / "old")
        (self.path / "data").mkdir()
        for done in self.workplace.run_node(**variables), self.workplace.run("doctor data", None, **variables):
            self.check_refusal(done, "anel repair --adopt.*anel migrate.*change the name at the end of ANEL_LEDGER")
        self.assertEqual(self.stream(), before)
        shutil.rmtree(self.path / "data")
        self.assertIn("becomes a standalone ring", self.workplace.run("repair --adopt old").stdout)
        self.workplace.run("migrate old data other")
        key = "--key alice.key" * pathlib.Path(self.path, "alice.key").exists()
        with self.workplace.node(**variables | {"ANEL_LEDGER": self.nats.address + "/anew"}) as ring:
            self.assertEqual(self.workplace.run(f"send --nodes {ring.addresses()} {key} --sequences anew").stdout, f"{len(payloads) + 1}\n")
            wait_until(lambda: list(map(payload_of, self.rows())) == [*payloads, b"anew"], "the replica has all messages")

    def stream(self):
        def info():
            self.nats.wait_leader("ANEL_orders")
            answer = self.nats.request("$JS.API.STREAM.INFO.ANEL_orders")
            return "config" in answer and json.dumps([answer["config"], answer["state"]["last_seq"]])
        return wait_until(info, "the stream answers")


if __name__ == "__main__":
    unittest.main()
