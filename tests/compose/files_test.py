"""What the files of compose/ must say, read without an engine. Needs python3-yaml."""

import pathlib
import unittest

import yaml

FOLDER = pathlib.Path(__file__).resolve().parents[2] / "compose"


def documents(name):
    return list(yaml.safe_load_all((FOLDER / name).read_text(encoding="utf-8")))


class Compose(unittest.TestCase):
    def setUp(self):
        self.ours = {f"{path.name}: {name}": service for path in FOLDER.rglob("*.yml")
                     for name, service in documents(path)[0].get("services", {}).items()
                     if "anel" in service.get("image", "")}
        self.assertGreater(len(self.ours), 20, "the files are read")

    def test_our_image_is_never_pulled(self):
        self.assertEqual([name for name, service in self.ours.items() if service.get("pull_policy") != "build"], [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
