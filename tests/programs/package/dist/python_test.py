"""The wheel and the sdist are ready for PyPI, and work on both the oldest supported Python and the newest one on
conda-forge."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
import zipfile

from tests.programs.package.dist.artefacts import artefact, extract
from tests.support.harness import BINARIES, REPOSITORY, skip_file
from tests.support.ring import Ring

TOOLS = REPOSITORY / "build" / "tools"
PACKAGES = {
    "oldest": ["python=3.11", "pyzmq", "msgpack-python", "pip", "twine", "python-build", "setuptools>=84"],
    "with-pyzmq": ["python", "pyzmq"],  # the newest Python for which there is pyzmq
    "newest": ["python"],
}

PROGRAM = """
import asyncio, importlib.metadata, sys
import anel, anel.aio, anel.logging

assert anel.__version__ == importlib.metadata.version("anel")
nodes = sys.argv[1]
with anel.Client(nodes) as client:
    client.send("sent")
    for number in range(1000):
        client.post(str(number))

async def send():
    async with anel.aio.Client(nodes) as client:
        await client.send("by asyncio")
asyncio.run(send())
print(anel.__file__, sys.version)
"""


def python(name):
    return TOOLS / f"python-{name}" / "bin" / "python"


def site_of(name):
    return next((TOOLS / f"python-{name}").glob("lib/python3.??/site-packages"))


class Package(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.wheel, self.sdist = artefact("anel-*.whl"), artefact("anel-*[0-9].[0-9].tar.gz")

    def run_here(self, *command):
        installed_only = dict(os.environ, PYTHONPATH=str(REPOSITORY))  # without client/python
        done = subprocess.run(command, cwd=self.folder, env=installed_only, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout

    def environment(self, name, package):
        """A virtual environment with the package. pyzmq has one build for all Pythons from 3.12 on, and msgpack falls
        back to pure Python, so the newest Python can borrow both. @return its Python"""
        self.run_here(python(name), "-m", "venv", "--without-pip", name)
        [site] = (self.folder / name).glob("lib/*/site-packages")
        (site / "zmq").symlink_to(site_of("oldest" if name == "oldest" else "with-pyzmq") / "zmq")
        (site / "msgpack").symlink_to(site_of("oldest") / "msgpack")
        program = self.folder / name / "bin" / "python"
        self.run_here(python("oldest"), "-m", "pip", "--python", program, "install", "--no-index", "--no-deps", package)
        return program

    def check_sends(self, program):
        with Ring(BINARIES, nodes=1) as ring:
            printed = self.run_here(program, "-X", "dev", "-W", "error", "-c", PROGRAM, ring.addresses())
            self.assertEqual(ring.output().messages, [b"sent", *(b"%d" % number for number in range(1000)), b"by asyncio"])
        self.assertTrue(printed.startswith(str(program.parents[1])), printed)
        print(printed.split(" ", 1)[1], file=sys.stderr)

    def test_twine_check_passes(self):
        self.run_here(python("oldest"), "-m", "twine", "check", "--strict", self.wheel, self.sdist)

    def test_the_wheel_includes_its_licence_and_has_no_broken_links(self):
        with zipfile.ZipFile(self.wheel) as wheel:
            files = {os.path.basename(name): wheel.read(name).decode() for name in wheel.namelist()}
        self.assertEqual(files["LICENSE"], (REPOSITORY / "LICENSE").read_text(encoding="utf-8"))
        self.assertRegex(files["METADATA"], "(?m)^License: Apache-2.0$")
        self.assertNotIn("](", files["METADATA"])

    def test_the_wheel_works_on_each_python_version(self):
        for name in PACKAGES:
            with self.subTest(name):
                self.check_sends(self.environment(name, self.wheel))

    def test_the_latest_setuptools_builds_the_sdist_without_deprecation_warnings(self):
        extract(self.sdist, self.folder)
        [source] = self.folder.glob("anel-*")
        printed = self.run_here(python("oldest"), "-m", "build", "--wheel", "--no-isolation", source)
        self.assertNotRegex(printed, "(?i)deprecat")
        self.check_sends(self.environment("oldest", *source.glob("dist/*.whl")))

    def test_the_client_tests_pass_on_the_newest_python(self):
        program = self.environment("newest", self.wheel)
        for name in "client", "logging", "program":
            self.run_here(program, REPOSITORY / "tests/client/python" / f"python_{name}_test.py")


if __name__ == "__main__":
    for environment, packages in PACKAGES.items():
        if not python(environment).exists() and (not shutil.which("micromamba") or subprocess.run(
                ["micromamba", "create", "-qy", "-p", python(environment).parents[1], "-c", "conda-forge", *packages],
                check=False).returncode != 0):
            skip_file("the Pythons cannot be had with micromamba")
    unittest.main()
