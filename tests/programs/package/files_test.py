"""Static checks of the Debian package's files, which run without installing it."""

import json
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from tests.support.harness import REPOSITORY

FOLDER = REPOSITORY / "programs" / "package" / "debian"


class Settings(unittest.TestCase):
    def test_the_expected_node_count_matches_the_packaged_node_settings(self):
        nodes = list(FOLDER.glob("aneld-*.env"))
        expected = re.findall(r"(?m)^ANEL_NODES_EXPECTED=(.*)$", (FOLDER / "aneld.env").read_text(encoding="utf-8"))
        self.assertEqual(expected, [str(len(nodes))])

    def test_the_nodes_have_the_same_ports_as_those_of_the_demo(self):
        for node in range(3):
            lines = (FOLDER / f"aneld-{node}.env").read_text(encoding="utf-8").splitlines()
            self.assertLessEqual({f"PORT={5001 + node}", f"ANEL_FEED_PORT={7001 + node}"}, set(lines))


class Version(unittest.TestCase):
    def test_the_clients_have_the_same_version_as_the_programs(self):
        root = FOLDER.parents[2]
        programs = re.search(r"project\(anel VERSION (\S+)", (root / "CMakeLists.txt").read_text(encoding="utf-8"))[1]
        client = (root / "client/python/anel/__init__.py").read_text(encoding="utf-8")
        self.assertEqual(re.findall(r'(?m)^__version__ = "(.*)"', client), [programs])
        self.assertEqual(json.loads((root / "client/node/package.json").read_bytes())["version"], programs)


class NodeModule(unittest.TestCase):
    """npm installs a git URL only from the top of the repository, and packs no symbolic link. So two files exist twice."""

    def test_both_manifests_describe_the_same_module(self):
        top = (REPOSITORY / "package.json").read_text(encoding="utf-8")
        self.assertEqual(top.replace("client/node/", ""), (REPOSITORY / "client/node/package.json").read_text(encoding="utf-8"))

    def test_the_licence_is_that_of_the_project(self):
        self.assertEqual((REPOSITORY / "client/node/LICENSE").read_bytes(), (REPOSITORY / "LICENSE").read_bytes())


class Upgrade(unittest.TestCase):
    def advice_after(self, version):
        """Runs postinst with stubs for all commands that could change this machine."""
        stubs = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "getent", "adduser", "install", "chown", "chmod", "systemctl":
            (stubs / name).symlink_to(shutil.which("true"))
        (stubs / "dpkg").symlink_to(shutil.which("dpkg") or self.skipTest("dpkg is not installed"))
        return subprocess.check_output(["/bin/sh", FOLDER / "postinst", "configure", version], env={"PATH": stubs}, text=True)

    def test_only_an_upgrade_from_before_3_0_stops_all_nodes(self):
        for version in "2.0.0", "2.10.1":
            self.assertIn("stop all nodes", self.advice_after(version))
        for version in "3.0.0", "3.1.0", "10.0.0":
            self.assertRegex(self.advice_after(version), r"\Aanel: .*one at a time.*\n\Z")


if __name__ == "__main__":
    unittest.main()
