"""What the settings in the Debian package must say, read without installing it."""

import pathlib
import re
import unittest

FOLDER = pathlib.Path(__file__).resolve().parents[2] / "ring" / "package" / "debian"


class Settings(unittest.TestCase):
    def test_the_nodes_expect_as_many_nodes_as_the_package_has_settings_for(self):
        nodes = list(FOLDER.glob("aneld-*.env"))
        expected = re.findall(r"(?m)^ANEL_NODES_EXPECTED=(.*)$", (FOLDER / "aneld.env").read_text(encoding="utf-8"))
        self.assertEqual(expected, [str(len(nodes))])


if __name__ == "__main__":
    unittest.main()
