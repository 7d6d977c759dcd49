"""`anel` and `aneld` execute the programs of the optional features from their own folder, or say how to get them."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.support.gateway import Gateway
from tests.support.harness import anel_commands
from tests.support.process import BINARIES, TIMEOUT, Ring, main, push_text

HINT = "run ./dev build in your clone, rebuild the Compose demo with ANEL_BUILD_PROGRAMS=all, or install the complete package"
LEDGER = {"ANEL_LEDGER": "nats://127.0.0.1:1/orders"}
# Each way to ask for an optional feature: the arguments, and the environment.
OPTIONAL = [(words.split(), variables) for words, variables in [
    ("backup data copy", {}), ("restore copy data", {}), ("migrate data copy", {}), ("gateway", {}),
    ("sign --new-key example.org/log --signing-key key", {}), ("prove 1 --heads heads", {}),
    ("verify --public-key key.pub --heads heads", {}), ("export data copy", {}), ("export data copy --heads heads", {}),
    ("send --id rows --resume -", {}),
    ("send --id web --follow app.log", {}), ("send --follow app.log --dry-run", {}), ("doctor data", LEDGER)]]


class OptionalPrograms(unittest.TestCase):
    def setUp(self):
        """Provides what `./dev up` builds, and an empty working directory."""
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.bin, self.cwd = top / "bin", top / "cwd"
        self.bin.mkdir()
        self.cwd.mkdir()
        self.install("anel")
        self.install("aneld")

    def install(self, name):
        return pathlib.Path(shutil.copy(os.path.join(BINARIES, name), self.bin))

    def install_other_version(self, name):
        """Patches how the program describes its commit, which is quicker than building another one."""
        program = self.install(name)
        program.write_bytes(program.read_bytes().replace(b"(commit {})", b"(branch {})"))

    def run_program(self, program, *arguments, **variables):
        return subprocess.run([self.bin / program, *arguments], cwd=self.cwd, env=os.environ | variables,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def assert_refused(self, done, *parts):
        self.assertEqual((done.returncode, done.stdout, len(done.stderr.splitlines())), (2, "", 1), done.stderr)
        for part in *parts, HINT:
            self.assertIn(str(part), done.stderr)
        self.assertEqual(os.listdir(self.cwd), [])

    def test_each_optional_feature_names_its_missing_program_and_changes_nothing(self):
        for arguments, variables in OPTIONAL:
            with self.subTest(arguments):
                self.assert_refused(self.run_program("anel", *arguments, **variables),
                                    f"anel {arguments[0]}: ", self.bin / "anel-extras", "is missing")
        self.assert_refused(self.run_program("aneld", **LEDGER), "ANEL_LEDGER", self.bin / "aneld-nats", "is missing")

    def test_the_ring_runs_without_them_and_a_backup_works_once_its_program_is_there(self):
        with Ring(self.bin, nodes=2) as ring:
            push_text(ring, 0, "plain")
            self.assertEqual(ring.anel("send", "-", input="piped\n").returncode, 0)
            self.assertEqual(ring.anel("read", ring.data, "--raw").stdout, "plain\npiped\n")
            self.assertEqual(ring.anel("verify", ring.data).returncode, 0)
            self.assertIn(HINT, ring.anel("backup", ring.data, self.cwd / "copy").stderr)
            self.install("anel-extras")
            self.assertIn("the copy is complete", ring.anel("backup", ring.data, self.cwd / "copy").stdout)

    def test_help_and_completion_need_no_optional_program(self):
        for arguments in ["--help"], ["completion", "bash"], *([command, "--help"] for command in anel_commands()):
            complete = subprocess.check_output([os.path.join(BINARIES, "anel"), *arguments], text=True, timeout=TIMEOUT)
            self.assertEqual(self.run_program("anel", *arguments).stdout, complete)

    def test_the_help_starts_with_the_ring_and_ends_with_the_optional_commands(self):
        commands = anel_commands()
        self.assertEqual(commands[:3], ["up", "send", "watch"])
        self.assertEqual(commands[-8:], ["gateway", "backup", "restore", "migrate", "export", "erase", "sign", "prove"])

    def test_a_program_in_the_path_or_the_working_directory_is_not_used(self):
        self.assert_refused(self.run_program("anel", "gateway", PATH=BINARIES), "is missing")
        self.assert_refused(self.run_program("aneld", PATH=BINARIES, **LEDGER), "is missing")
        done = subprocess.run([self.bin / "anel", "gateway"], cwd=BINARIES, capture_output=True, text=True, timeout=TIMEOUT,
                              check=False)
        self.assert_refused(done, "is missing")

    def test_a_link_to_anel_finds_the_program_beside_its_target(self):
        (self.bin / "link").symlink_to(os.path.join(BINARIES, "anel"))
        self.assertEqual(self.run_program("link", "sign", "--new-key", "example.org/log", "--signing-key", "key").returncode, 0)

    def test_a_program_that_cannot_be_executed_is_reported(self):
        self.install("anel-extras").chmod(0o644)
        self.assert_refused(self.run_program("anel", "gateway"), "cannot be run (Permission denied)")

    def test_a_program_of_another_version_is_refused(self):
        self.install_other_version("anel-extras")
        self.assert_refused(self.run_program("anel", "backup", "data", "copy"), "anel backup: ", "which has version", "(branch ")
        if os.path.exists(os.path.join(BINARIES, "aneld-nats")):
            self.install_other_version("aneld-nats")
            self.assert_refused(self.run_program("aneld", **LEDGER), "aneld-nats", "which has version", "(branch ")

    def test_a_misspelled_variable_gets_one_warning(self):
        self.install("anel-extras")
        self.assertEqual(self.run_program("anel", "backup", "data", "copy", ANEL_NODE="a").stderr.count("ANEL_NODE is"), 1)

    def test_the_process_keeps_its_id_name_and_arguments(self):
        with Ring(BINARIES, nodes=1) as ring, Gateway(ring) as gateway:
            process = pathlib.Path(f"/proc/{gateway.pid}")
            self.assertEqual((process / "exe").resolve().name, "anel-extras")
            self.assertEqual((process / "comm").read_text(), "anel\n")
            self.assertEqual((process / "cmdline").read_text().split("\0")[:-1], list(map(str, gateway.command)))


if __name__ == "__main__":
    main()
