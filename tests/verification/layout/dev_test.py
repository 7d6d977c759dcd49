"""`./dev` installs no packages from within a test, and continues if it cannot install them."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from tests.support.harness import REPOSITORY


def dev(*words, **variables):
    return subprocess.run([REPOSITORY / "dev", *words], env=os.environ | variables, capture_output=True, text=True, check=False)


class Dev(unittest.TestCase):
    def test_building_the_programs_needs_no_test_packages(self):
        self.assertNotRegex(dev("packages", "build").stdout, "boost-test|boost-context|python")

    def test_the_demo_needs_nothing_for_nats(self):
        demo, everything = (set(dev("packages", name).stdout.split()) for name in ("demo", "build"))
        self.assertEqual(demo ^ everything, {"libnats-dev"})
        self.assertIn("libnats-dev", everything)

    def test_a_test_cannot_install_a_package(self):
        done = dev("install", "no-such-package", DEV_NO_INSTALL="1", CONDA_PREFIX="")
        self.assertEqual((done.returncode, done.stdout), (77 if shutil.which("apt-get") and shutil.which("dpkg-query") else 0, ""))

    def test_without_dpkg_dev_continues_and_lists_only_what_is_missing(self):
        path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "bash", "dirname", "readlink", "awk", "tr", "cmake":
            (path / name).symlink_to(shutil.which(name))
        for name, program in ("python3", sys.executable), ("c++", shutil.which("c++")):  # they find their files by their own paths
            (path / name).write_text(f'#!/bin/sh\nPATH="{os.environ["PATH"]}" exec "{program}" "$@"\n')
            (path / name).chmod(0o755)
        done = dev("install", "g++", "cmake", "python3-zmq", "jq", "ninja-build", PATH=str(path))
        self.assertEqual(done.returncode, 0)
        self.assertRegex(done.stderr, r"\Adev: not found .*: jq ninja-build\n.*environment.yml")


if __name__ == "__main__":
    unittest.main()
