"""Plain CMake builds the same targets as `./dev`, plain CTest runs the first tier, and the `dev` preset compiles each
file separately."""

import json
import pathlib
import re
import subprocess
import tempfile
import unittest

from tests import run
from tests.support.harness import REPOSITORY


class Build(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def cmake(self, *options):
        return subprocess.run(["cmake", "-B", self.folder, *options], cwd=REPOSITORY, capture_output=True, text=True, check=False)

    def commands_for(self, *targets):
        return subprocess.check_output(["ninja", "-C", self.folder, "-t", "commands", *targets], text=True)

    def configure(self, *options):
        """@return the commands of the compiler"""
        self.cmake(*options).check_returncode()
        return {one["command"] for one in json.loads((self.folder / "compile_commands.json").read_text(encoding="utf-8"))}

    def labels(self):
        listed = json.loads(subprocess.check_output(["ctest", "--test-dir", self.folder, "--show-only=json-v1"]))
        return set().union(*map(run.labels_of, listed["tests"]))

    def test_the_release_preset_and_plain_cmake_use_identical_compiler_commands(self):
        plain = self.configure("-G", "Ninja")
        self.assertEqual(plain ^ self.configure("--preset", "release"), set())
        core, = (command for command in plain if "ring_core.dir/Unity" in command)
        self.assertEqual(re.findall(r" (-O\S*)", core), ["-O2"])

    def test_the_default_target_builds_exactly_the_test_programs_that_ctest_runs(self):
        for tier in "quick", "full":
            self.configure("-G", "Ninja", f"-DANEL_TIER={tier}")
            labels = self.labels()
            self.assertEqual(labels & {*run.TIERS, "none"}, {"quick", tier})
            needed = run.needs("target", {"all": labels})
            built, wanted = (set(self.commands_for(*targets).splitlines()) for targets in (["all"], needed))
            self.assertEqual(built ^ wanted, set())

    def test_the_programs_build_without_the_test_libraries(self):
        self.configure("-G", "Ninja", "-DCMAKE_DISABLE_FIND_PACKAGE_boost_context=ON")
        done = subprocess.run(["ctest", "--test-dir", self.folder, "--output-on-failure"], capture_output=True, text=True, check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("Boost.Context", done.stdout)

    def test_without_nats_none_of_its_code_is_compiled_and_adding_it_recompiles_nothing(self):
        self.configure("--preset", "dev", "-DANEL_NATS=OFF")
        without = set(re.findall(r"(?m)^.* -c \S+$", self.commands_for("programs")))
        self.assertEqual([line for line in without if re.search(r"/(nats|replication/(log|shared))/|libnats", line)], [])
        self.configure("--preset", "dev", "-DANEL_NATS=ON")
        gone = without - set(self.commands_for("programs").splitlines())
        self.assertEqual([line.rpartition("/")[2] for line in gone], ["no_nats.cpp"] * 2)

    def test_nats_is_skipped_without_its_library_unless_it_is_required(self):
        self.assertIn("Skipping NATS", self.cmake("-G", "Ninja", "-DNATS_LIBRARY=").stdout)
        self.assertIn("no_nats", self.commands_for("aneld"))
        done = self.cmake("-DANEL_NATS=ON")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("needs libnats", done.stderr)

    def test_the_example_is_built_only_from_ring_and_common(self):
        self.configure("--preset", "dev")
        sources = re.findall(rf"(?m)-c {re.escape(str(REPOSITORY))}/(\w+)/\S+$", self.commands_for("small_node"))
        self.assertEqual(set(sources), {"ring", "common"})
        self.assertNotIn("small_node", self.commands_for("aneld", "anel"))

    def test_the_textbook_ring_is_compiled_alone(self):
        self.configure("--preset", "release")
        self.assertRegex(self.commands_for("aneld"), r"(?m)-c \S+/ring/core/token/strict_ring.cpp$")

    def test_the_dev_preset_compiles_each_file_separately(self):
        self.assertEqual([command for command in self.configure("--preset", "dev") if "/Unity/" in command], [])


if __name__ == "__main__":
    unittest.main()
