"""`./dev lint-new` finds a mistake in a new file of each language, and leaves old files alone."""

import pathlib
import re
import subprocess
import tempfile
import unittest

from tests.support.checkout import commit_a_copy
from tests.support.harness import REPOSITORY
from tests.new_code import old_files

# The text of each file, and what the linter says about it.
LINT = {
    "mistake.cpp": ("double half(int count) { return 1.0 * (count / 2); }\n", "bugprone-integer-division"),
    "mistake.hpp": ("int count = 0;\n", "misc-definitions-in-headers"),
    "mistake.c": ("double half(int count) { return 1.0 * (count / 2); }\n", "bugprone-integer-division"),
    "mistake.py": ("import os\n", "F401"),
    "mistake.sh": ("#!/bin/sh\nrm $1\n", "SC2086"),
    "script": ("#!/usr/bin/env bash\ncd /tmp\n", "SC2164"),
    "mistake.js": ("console.log(missing);\n", "no-undef"),
}
TYPES = {
    "untyped.py": ("def half(count):\n    return count / 2\n", "no-untyped-def"),
    "untyped.js": ("export const half = (count) => count / 2;\n", "TS7006"),
}
# These use old files, which would not pass the checks.
CLEAN = {
    "clean.cpp": '#include "common/text/lines.hpp"\n\nint one() { return 1; }\n',
    "clean.py": "import anel\n\nprint(anel.__version__)\n",
    "clean.sh": "#!/bin/bash\n. tests/compose/engine.sh\n",
    "clean.js": 'export * from "../../client/node/link.js";\n',
}


class Planted(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = commit_a_copy(pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()), "anel"))
        (cache := REPOSITORY / "build/node/cache").mkdir(parents=True, exist_ok=True)
        (cls.root / "build/node").mkdir(parents=True)
        (cls.root / "build/node/cache").symlink_to(cache)
        cls.list = cls.root / old_files.LIST.relative_to(REPOSITORY)

    def plant(self, folder, files):
        (self.root / folder).mkdir()
        for name, text in files.items():
            (self.root / folder / name).write_text(text)

    def lint(self, status, *paths):
        done = subprocess.run(["./dev", "lint-new", *paths], cwd=self.root, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def change_list(self, old, new):
        text = self.list.read_text()
        self.addCleanup(self.list.write_text, text)
        self.list.write_text(text.replace(old, new, 1))

    def test_each_mistake_is_found_and_only_sources_need_types(self):
        for folder in "client/planted", "tests/planted":
            self.plant(folder, {name: text for name, (text, _) in (LINT | TYPES).items()})
        printed = self.lint(1, "client/planted", "tests/planted")
        for folder, files in ("client", LINT | TYPES), ("tests", LINT):
            for name, (_, finding) in files.items():
                self.assertRegex(printed, rf"{folder}/planted/{re.escape(name)}\b(.*\n){{0,2}}.*{finding}")
        self.assertNotIn("tests/planted/untyped", printed)

    def test_clean_files_pass_although_they_use_old_ones(self):
        self.plant("client/clean", CLEAN)
        self.assertIn("1 in c++, 1 in python, 1 in shell, 1 in javascript", self.lint(0, "client/clean"))

    def test_a_moved_file_stays_old_once_its_line_says_so(self):
        old, new = "client/node/link.js", "client/node/moved.js"
        (self.root / old).rename(self.root / new)
        self.addCleanup((self.root / new).rename, self.root / old)
        self.assertIn(f"write '{old} -> NEW_PATH'", self.lint(1, new))
        self.change_list(old, f"{old} -> {new}")
        self.assertIn("0 in javascript", self.lint(0, new))

    def test_the_list_cannot_grow_even_without_the_history(self):
        self.plant("client/hidden", {"mistake.py": "import os\n"})
        self.assertEqual(len(old_files.read()), old_files.LINES_MAX, "lower LINES_MAX")
        self.change_list("\ndev\n", "\ndev\nclient/hidden/mistake.py\n")
        self.assertIn("may only shrink", self.lint(1, "client/hidden"))

    def test_a_new_file_cannot_take_the_line_of_a_file_that_still_exists(self):
        self.assertRegex(*old_files.faults({"dev": "copy"}, {"dev", "copy"}), "copy is new")


if __name__ == "__main__":
    unittest.main()
