"""Commands that are given no folder, in a clone on a machine that has the package. Needs root."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.compatibility.scenario import THIS_BOOT, Workplace
from tests.support.harness import run_captured
from tests.support.process import enter_namespaces, main
from tests.support.readers import ANEL

NOBODY = 65534
CHANGES = ["key new carol", "key remove bob", "settings --retention-bytes 1G", "prune --retention-bytes 1G", "reader remove auditor",
           "repair --dry-run", "rotate --timeout 0.01", "send --timeout 0.01 hello",
           "sign --signing-key signing.key --heads heads --until-end"]
READS = ["read", "verify", "key list", "settings", "reader list"]


class DefaultFolder(unittest.TestCase):
    def setUp(self):
        self.package, self.clone = (Workplace(self.enterContext(tempfile.TemporaryDirectory())) for _ in range(2))
        for place in self.package, self.clone:
            place.unpack("jsonl", THIS_BOOT, "2.0-final")
        (self.clone.path / "data").rename(self.clone.path / "shared_data")
        self.production = self.package.path / "data"
        subprocess.run(["mount", "-t", "tmpfs", "none", "/etc"], check=True)
        self.addCleanup(subprocess.run, ["umount", "/etc"], check=True)
        pathlib.Path("/etc/anel").mkdir()
        pathlib.Path("/etc/anel/aneld.env").write_text(f"ANEL_DATA={self.production}\n")

    def contents(self):
        return self.clone.contents("."), self.package.contents(".")

    def check_asks(self, *candidates):
        before = self.contents()
        for command in *CHANGES, "read --reader newcomer", "reset --yes", "gateway", "demo":
            said = self.clone.run(command, exit_code=2).stderr
            self.assertIn(f"more than one log could be meant ({', '.join(candidates)})", said)
            self.assertEqual(said.count("\n"), 1, said)
        self.assertEqual(self.contents(), before)

    def check_uses(self, folder):
        for command in CHANGES:
            self.assertIn(f": using the data folder {folder}\n", self.clone.run(command, exit_code=None).stderr, command)
        self.assertIn("carol", self.clone.run(f"key list {folder}").stdout)

    def test_a_change_asks_which_of_two_logs_is_meant_and_both_answers_work(self):
        self.check_asks("shared_data", str(self.production))
        for command in READS:
            self.assertEqual(self.clone.run(command).stderr, "")
        self.assertEqual(self.clone.run(f"key new carol {self.production}").stderr, "")
        self.assertEqual(self.clone.run("key new dave", ANEL_DATA=str(self.production)).stderr, "")
        self.assertRegex(self.package.run("key list data").stdout, "(?s)carol.*dave")
        self.assertNotRegex(self.clone.run("key list").stdout, "carol|dave")

    def test_a_demo_that_has_never_run_does_not_get_the_first_key(self):
        shutil.rmtree(self.clone.path / "shared_data")
        (self.clone.path / "shared_data").mkdir()
        self.check_asks("shared_data", str(self.production))

    def test_the_current_folder_and_the_folder_of_one_node_are_candidates_too(self):
        (self.clone.path / ".anel").mkdir()
        pathlib.Path("/etc/anel/aneld-1.env").write_text(f"ANEL_DATA={self.package.path / 'backup'}\n")
        self.check_asks("shared_data", ".", str(self.production), str(self.package.path / "backup"))

    def test_the_demo_is_used_and_named_if_the_package_has_no_log(self):
        shutil.rmtree(self.production / ".anel")
        self.check_uses("shared_data")
        self.assertNotIn("using", self.clone.run("send --quiet --timeout 0.01 hello", exit_code=None).stderr)

    def test_the_package_is_used_and_named_outside_a_clone(self):
        shutil.rmtree(self.clone.path / "shared_data")
        self.check_uses(self.production)

    def test_a_user_who_may_not_enter_the_packages_folder_is_asked_only_once_it_has_a_log(self):
        private = pathlib.Path("/etc/anel/data")
        private.mkdir(mode=0o750)
        pathlib.Path("/etc/anel/aneld.env").write_text(f"ANEL_DATA={private}\n")
        self.clone.path.chmod(0o755)
        program = shutil.copy(ANEL, self.clone.path)

        def send():
            command = [program, "send", "--timeout", "0.01", "hello"]
            return run_captured(command, cwd=self.clone.path, user=NOBODY, env={}, text=True).stderr
        self.assertIn("using the data folder shared_data", send())
        (private / ".anel").mkdir()
        self.assertIn("more than one log", send())

    def test_two_paths_to_one_folder_are_one_log(self):
        shutil.rmtree(self.clone.path / "shared_data")
        (self.clone.path / "shared_data").symlink_to(self.production)
        self.check_uses("shared_data")


if __name__ == "__main__":
    enter_namespaces("--mount")
    main()
