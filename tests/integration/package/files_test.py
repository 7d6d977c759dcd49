"""Static checks of the Debian package's files, which run without installing it."""

import re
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
    def test_the_python_client_has_the_same_version_as_the_programs(self):
        root = FOLDER.parents[2]
        programs = re.search(r"project\(anel VERSION (\S+)", (root / "CMakeLists.txt").read_text(encoding="utf-8"))[1]
        client = (root / "client/python/anel/__init__.py").read_text(encoding="utf-8")
        self.assertEqual(re.findall(r'(?m)^__version__ = "(.*)"', client), [programs])


if __name__ == "__main__":
    unittest.main()
