"""Installs each client library from a git URL, as docs/start/install.md says, and stores and reads a message with it."""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from tests.support.checkout import commit_a_copy
from tests.support.harness import BINARIES, REPOSITORY
from tests.support.ring import Ring

GUIDE = (REPOSITORY / "docs/start/install.md").read_text(encoding="utf-8").partition("## Client libraries from git")[2]
PIP, NPM, CMAKE = re.findall(r"(?s)```\w+\n(.*?)```", GUIDE)[:3]

# Each program takes the addresses of a node and of its feed.
PYTHON = """
import sys, anel
assert anel.__file__.startswith(sys.prefix), anel.__file__
with anel.Client(sys.argv[1]) as client, anel.Reader(sys.argv[2], start="oldest") as reader:
    client.send("from git")
    print(next(iter(reader)).payload.decode())
"""
JAVASCRIPT = """
import { Client, Reader } from "anel";
const client = new Client(process.argv[2]);
await client.send("from git");
await client.close();
for await (const message of new Reader(process.argv[3])) {
  console.log(String(message.payload));
  break;
}
"""


class GitUrl(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.clone = commit_a_copy(pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()), "anel"))

    def setUp(self):
        self.project = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
        self.ring = self.enterContext(Ring(BINARIES, nodes=1, feeds=True))
        self.ring.wait_healthy()

    def shell(self, command):
        done = subprocess.run(command.replace("/path/to/anel", str(self.clone)), shell=True, cwd=self.project, env=self.environment,
                              capture_output=True, text=True, timeout=900, check=False)
        self.assertEqual(done.returncode, 0, f"{command}\n{done.stdout}\n{done.stderr}")
        return done.stdout

    def check(self, command):
        self.assertEqual(self.shell(f"{command} {self.ring.addresses()} {self.ring.feed(0)}"), "from git\n")
        self.assertEqual(self.ring.output().messages, [b"from git"])

    def test_pip(self):
        # The dependencies and setuptools are the system's, so that the test needs no package index.
        self.environment |= {"PIP_NO_INDEX": "1", "PIP_NO_BUILD_ISOLATION": "0", "PIP_NO_CACHE_DIR": "1"}
        self.shell(f"{sys.executable} -m venv --system-site-packages --without-pip venv")
        self.shell(f"venv/bin/python -m {PIP}")
        (self.project / "app.py").write_text(PYTHON)
        self.check("venv/bin/python app.py")

    def test_npm(self):
        self.environment |= {"npm_config_cache": str(REPOSITORY / "build/node/cache"), "npm_config_prefer_offline": "true",
                             "npm_config_audit": "false"}
        (self.project / "package.json").write_text('{"type": "module"}')
        self.shell(NPM)
        installed = {path.name for path in (self.project / "node_modules/anel").iterdir()}
        self.assertEqual({name for name in installed if "README" not in name}, {"LICENSE", "client", "package.json"})
        (self.project / "app.js").write_text(JAVASCRIPT)
        self.check("node app.js")

    def test_the_tarball_of_npm_pack_has_the_licence(self):
        self.assertIn("package/LICENSE", self.shell('tar -tf "$(npm pack --silent /path/to/anel/client/node)"').split())

    def test_cmake(self):
        for name in "push.cpp", "read.cpp":
            shutil.copy(REPOSITORY / "client/example" / name, self.project)
        (self.project / "CMakeLists.txt").write_text(
            "cmake_minimum_required(VERSION 3.25)\nproject(app CXX)\nadd_executable(app push.cpp)\n"
            + CMAKE.replace("/path/to/anel", str(self.clone))
            + "add_executable(read read.cpp)\ntarget_link_libraries(read PRIVATE anel::client)\n")
        self.shell("cmake -G Ninja -B build -DCMAKE_UNITY_BUILD=ON && cmake --build build")
        self.shell(f"echo from git | build/app {self.ring.addresses()} tea")
        with subprocess.Popen([self.project / "build/read", self.ring.feed(0), "1"], stdout=subprocess.PIPE) as reader:
            line = reader.stdout.readline()
            reader.kill()
        self.assertEqual(line, b"1 from git\n")


if __name__ == "__main__":
    unittest.main()
