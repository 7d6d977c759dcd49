"""Follows docs/start/exercises.md. `Edits` only checks that the page still fits the source; `Results` builds and runs it."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.docs import tutorial
from tests.docs.common import REPOSITORY, need_default_ports

PAGE = "exercises.md"


class Edits(unittest.TestCase):
    def test_each_edit_applies_to_the_source(self):
        edits = [code for language, code, _ in tutorial.steps(PAGE) if language == "diff"]
        self.assertGreaterEqual(len(edits), 3)
        for edit in edits:
            path, text = tutorial.edited(edit, REPOSITORY)
            self.assertNotEqual(text, path.read_text(encoding="utf-8"))


class Results(unittest.TestCase):
    def test_each_command_prints_what_the_page_shows(self):
        """The exercises edit the source, so they get a repository of their own."""
        need_default_ports()
        clone = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "anel")
        shutil.copytree(REPOSITORY, clone, symlinks=True,
                        ignore=lambda folder, _: (".git", "build", "shared_data") if folder == str(REPOSITORY) else ())
        subprocess.run("git init -q && git add -A && git -c user.name=test -c user.email=test@example.org commit -q --no-gpg-sign -m sources",
                       shell=True, cwd=clone, check=True)
        tutorial.follow(PAGE, ["bash"], pipefail=False, cwd=clone)
        subprocess.run(["git", "diff", "--exit-code"], cwd=clone, check=True)


if __name__ == "__main__":
    unittest.main()
