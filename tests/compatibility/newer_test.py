"""Data written by a later release is reported as too new, with both version numbers. It is never modified, and no hint
would destroy it."""

import ctypes
import json
import shutil
import struct
import subprocess
import tempfile
import unittest
import zlib

from tests.compatibility.scenario import ANEL, ON_FOLDER, Workplace
from tests.support.harness import anel_commands
from tests.support.process import TIMEOUT, free_ports

WITHOUT_FOLDER = {"send", "gateway", "demo", "rotate", "completion", "help"}


def xxh3(data):
    function = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    function.restype = ctypes.c_uint64
    return function(data, ctypes.c_size_t(len(data)))


class Newer(unittest.TestCase):
    def setUp(self):
        self.workplace = Workplace(self.enterContext(tempfile.TemporaryDirectory()))
        self.workplace.unpack("jsonl")
        self.path = self.workplace.path

    def raise_version(self, file, header):
        with open(file, "r+b") as opened:
            opened.seek(header + 8)
            opened.write(struct.pack("<I", 99))
            opened.truncate(header + 32)  # a later header may be shorter

    def check(self, run, untouched, what):
        before = self.workplace.contents(untouched)
        done = run()
        said = done.stdout + done.stderr
        self.assertNotEqual(done.returncode, 0, what)
        self.assertRegex(said, r"newer .*version 99, and this \w+ reads up to \d+", what)
        self.assertNotRegex(said, r"(?i)damaged|differs|remove |move |repair |reset |restore(?!:)|put .* back|empty folder", what)
        self.assertEqual(self.workplace.contents(untouched), before, what)

    def check_command(self, command, untouched):
        self.check(lambda: self.workplace.run(command, exit_code=None), untouched, command)

    def test_the_node_and_every_command_refuse_a_newer_data_folder(self):
        commands = [*ON_FOLDER, "erase data --sequence 1 --reason test --yes", "reset data --yes", "setup data --client new --yes"]
        self.assertEqual({command.split()[0] for command in commands} | WITHOUT_FOLDER, set(anel_commands()))
        self.raise_version(self.path / "data/.anel/ledger", 4096)
        self.check(self.workplace.run_node, "data", "aneld")
        for command in commands:
            self.check_command(command.format(port=free_ports(1)[0]), "data")

    def test_a_running_reader_stops_when_the_ledger_is_replaced_by_a_newer_one(self):
        with subprocess.Popen([ANEL, "watch", "data", "-n", "1"], cwd=self.path, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, text=True) as watch:
            try:
                watch.stdout.readline()
                ledger = self.path / "data/.anel/ledger"
                self.raise_version(shutil.copy(ledger, self.path / "next"), 4096)
                (self.path / "next").rename(ledger)
                self.assertIn("is newer than this program", watch.communicate(timeout=TIMEOUT)[1])
            finally:
                watch.kill()

    def test_a_newer_segment_or_checkpoint_is_refused(self):
        for pattern, header in (("journal/*", 4096), ("checkpoint/*", 0)):
            file = max((self.path / "data/.anel").glob(pattern), key=lambda path: int(path.name))
            original = file.read_bytes()
            self.raise_version(file, header)
            self.check(self.workplace.run_node, "data", f"aneld with {pattern}")
            for command in ("read data", "verify data", "repair data", "repair data --adopt", "backup data copied"):
                self.check_command(command, "data")
            file.write_bytes(original)

    def test_a_newer_signer_state_is_refused(self):
        state = self.path / "heads/signer.state"
        state.write_text(state.read_text().replace("anel signer 1\n", "anel signer 99\nmore\n"))
        self.check_command("sign data --signing-key signing.key --heads heads --until-end", "heads")

    def test_a_newer_sender_or_producer_state_is_refused(self):
        state = json.loads((self.path / "send.state").read_text().splitlines()[-1].rpartition(" ")[0])
        producer = f"99 more {zlib.crc32(b'99 more')}"
        for change in ({"version": 99}, {"producer": producer}):
            line = json.dumps(state | change)
            (self.path / "send.state").write_text(f"{line} {xxh3(line.encode()):016x}\n")
            for more in ("", "--restart-at 1", "--restart-at acked"):
                self.check_command(f"send --id alice/lines --resume --file lines.txt --state send.state {more}", "send.state")

    def test_a_newer_mirror_state_is_refused(self):
        (self.path / "mirrored").mkdir()
        self.workplace.append("mirrored/.anel-mirror", "anel mirror 99", "more")
        self.workplace.append("mirrored/output.txt", "text")
        self.check_command("mirror data mirrored", "mirrored")

    def test_a_newer_export_record_is_refused(self):
        (self.path / "exported").mkdir()
        self.workplace.append("exported/.anel-export", "anel export 99", "more")
        self.check_command("export data exported", "exported")

    def test_a_newer_key_list_is_refused(self):
        self.workplace.append("data/.anel/replica")
        self.workplace.append("data/.anel/keys", "anel keys 99", "more", "end")
        for command in ("key new carol data --out carol.key", "key remove alice data"):
            self.check_command(command, "data")


if __name__ == "__main__":
    unittest.main()
