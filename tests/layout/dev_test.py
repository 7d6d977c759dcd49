"""`./dev` installs only what it needs, never from within a test, and tells a newcomer what to expect."""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from tests.support.harness import REPOSITORY


def dev(*words, **variables):
    return subprocess.run([REPOSITORY / "dev", *words], env=os.environ | variables, capture_output=True, text=True, check=False)


class Dev(unittest.TestCase):
    def copy_of_dev(self):
        """Returns a folder that has only the script, its list of packages, and the presets."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "programs/package").mkdir(parents=True)
        for name in "dev", "programs/package/dependencies.txt", "CMakePresets.json":
            shutil.copy(REPOSITORY / name, folder / name)
        return folder

    def test_up_says_that_the_build_takes_minutes_and_shows_the_elapsed_time(self):
        folder = self.copy_of_dev()
        (folder / "CMakeLists.txt").write_text("""cmake_minimum_required(VERSION 4.4)
            project(tiny NONE)
            add_custom_target(aneld COMMAND mkdir -p bin COMMENT "one step")
            add_custom_target(anel COMMAND ln -s /bin/echo bin/anel DEPENDS aneld COMMENT "another step")
            """)
        said = subprocess.check_output([folder / "dev", "up"], text=True)
        self.assertRegex(said, r"(?s)takes a few minutes.*\[1/2, [\d.]+ s\] one step\n\[2/2, [\d.]+ s\] another step\nup\n")

    def bare_debian(self):
        """Returns a copy of the script, and an environment in which no package is installed."""
        folder = self.copy_of_dev()
        for name in "dpkg-query", "apt-get":
            (folder / name).symlink_to(shutil.which("false"))
        return folder, os.environ | {"PATH": f"{folder}:{os.environ['PATH']}", "DEV_NO_INSTALL": "1", "CONDA_PREFIX": ""}

    def test_up_builds_without_nats_but_does_not_undo_a_complete_build(self):
        folder = self.copy_of_dev()
        (folder / "CMakeLists.txt").write_text("""cmake_minimum_required(VERSION 4.4)
            project(tiny NONE)
            set(ANEL_NATS AUTO CACHE STRING "")
            add_custom_target(aneld COMMAND mkdir -p bin COMMENT "NATS is ${ANEL_NATS}")
            add_custom_target(anel COMMAND ln -sf /bin/echo bin/anel DEPENDS aneld)
            """)
        for _ in range(2):
            self.assertIn("NATS is OFF", subprocess.check_output([folder / "dev", "up"], text=True))
        subprocess.run([folder / "dev", "configure", "release"], check=True)
        self.assertIn("NATS is AUTO", subprocess.check_output([folder / "dev", "up"], text=True))

    def test_six_verbs_are_shown_and_the_others_on_request(self):
        self.assertEqual(re.findall(r"(?m)^  ([a-z-]+)", dev().stdout), ["up", "test", "build", "compose", "package", "clean"])
        self.assertIn("./dev --all", dev().stdout)
        self.assertIn("  mutants ", dev("--all").stdout)

    def test_help_installs_builds_and_deletes_nothing(self):
        folder, bare = self.bare_debian()
        (folder / "build").mkdir()
        before = set(folder.rglob("*"))
        verbs = re.findall(r"(?m)^  ([a-z-]+)", dev("--all").stdout)
        self.assertLessEqual({"up", "test", "clean", "lint-new"}, set(verbs))
        for words in [[verb, "--help"] for verb in verbs] + [["test", "full", "-h"], ["compose", "up", "--help"]]:
            done = subprocess.run([folder / "dev", *words], env=bare, capture_output=True, text=True, check=False)
            self.assertEqual((done.returncode, done.stderr), (0, ""), words)
            self.assertRegex(done.stdout, rf"\Ausage: \./dev {words[0]} ")
        self.assertEqual(set(folder.rglob("*")), before)

    def test_only_the_plain_first_tier_does_without_libnats(self):
        folder, bare = self.bare_debian()
        for words in [], ["--strict"], ["full"], ["release"], ["store.replication.failover"]:
            done = subprocess.run([folder / "dev", "test", *words], env=bare, capture_output=True, text=True, check=False)
            self.assertIn("libzmq3-dev", done.stderr)
            self.assertEqual("libnats-dev" in done.stderr, bool(words), words)

    def test_building_the_programs_needs_no_test_packages(self):
        self.assertNotRegex(dev("packages", "build").stdout, "boost-test|boost-context|python")

    def test_the_demo_needs_nothing_for_nats(self):
        demo, everything = (set(dev("packages", name).stdout.split()) for name in ("demo", "build"))
        self.assertEqual(demo ^ everything, {"libnats-dev"})
        self.assertIn("libnats-dev", everything)

    def test_a_tool_that_is_too_old_is_named_with_the_release_that_serves(self):
        folder, bare = self.bare_debian()
        for name in "bash", "dirname", "readlink", "awk", "tr", "sort", "sed":
            (folder / name).symlink_to(shutil.which(name))
        for versions, missing in ((("c++ (Debian 14.2.0-19) 14.2.0", "cmake version 4.3.4", "v20.19.2"), "g++ 16, cmake 4.4, node 26"),
                                  (("c++ (GCC) 16.1.1 20260501 (Red Hat 16.1.1-1)", "cmake version 4.10.0", "v9.1.0"), "node 26"),
                                  (("c++ (conda-forge gcc 17.1.0-1) 17.1.0", "cmake version 3.31.6", "v26.0.0"), "cmake 4.4")):
            for name, version in zip(("c++", "cmake", "node"), versions):
                (folder / name).write_text(f"#!/bin/sh\necho '{version}'\necho 'Copyright 99.9'\n")
                (folder / name).chmod(0o755)
            done = subprocess.run([folder / "dev", "install", "g++", "cmake", "node"], capture_output=True, text=True, check=False,
                                  env=bare | {"PATH": str(folder), "DEV_NO_INSTALL": "", "CXX": ""})
            self.assertEqual(done.returncode, 2)
            self.assertRegex(done.stderr, rf"\Adev: not installed, or too old: {re.escape(missing)}\. .*micromamba.*\n\Z")

    def test_a_test_cannot_install_a_package(self):
        done = dev("install", "no-such-package", DEV_NO_INSTALL="1", CONDA_PREFIX="")
        self.assertEqual((done.returncode, done.stdout), (77 if shutil.which("apt-get") and shutil.which("dpkg-query") else 0, ""))

    def test_without_dpkg_dev_continues_and_lists_only_what_is_missing(self):
        path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "bash", "dirname", "readlink", "awk", "tr", "sort", "cmake":
            (path / name).symlink_to(shutil.which(name))
        for name, program in ("python3", sys.executable), ("c++", shutil.which("c++")):  # they find their files by their own paths
            (path / name).write_text(f'#!/bin/sh\nPATH="{os.environ["PATH"]}" exec "{program}" "$@"\n')
            (path / name).chmod(0o755)
        done = dev("install", "g++", "cmake", "python3-zmq", "jq", "ninja-build", PATH=str(path))
        self.assertEqual(done.returncode, 0)
        self.assertRegex(done.stderr, r"\Adev: not found .*: jq ninja-build\n.*environment.yml")


if __name__ == "__main__":
    unittest.main()
