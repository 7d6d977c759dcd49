"""The sources are formatted, the Python package passes mypy, and the library's headers are documented."""

import re
import subprocess
import tempfile
import unittest

from tests.support.harness import REPOSITORY

DECLARATION = re.compile(r"(struct|class|enum class|using|\[\[nodiscard\]\] .*\() ?[a-zA-Z]")


class Style(unittest.TestCase):
    def check(self, command, folder, hint):
        done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, f"{hint}\n{done.stdout}{done.stderr[:5000]}")

    def test_the_sources_are_formatted(self):
        files = [path for folder in ("common", "ring", "store", "programs", "client", "tests") for path in (REPOSITORY / folder).rglob("*.[ch]pp")]
        self.assertGreater(len(files), 300)
        self.check(["clang-format-22", "--dry-run", "-Werror", *files], REPOSITORY, "run ./dev format")

    def test_the_python_package_passes_the_type_checker(self):
        cache = self.enterContext(tempfile.TemporaryDirectory())
        self.check(["/usr/bin/python3", "-I", "-m", "mypy", "--cache-dir", cache], REPOSITORY / "client/python", "mypy")

    def test_each_declaration_of_a_public_header_has_a_comment(self):
        """Above it, beside it, or on its group."""
        headers = list(REPOSITORY.glob("*/include/anel/*.hpp"))
        self.assertTrue(headers)
        for header in headers:
            lines = header.read_text(encoding="utf-8").splitlines()
            bare = [line for above, line in zip(lines, lines[1:])
                    if DECLARATION.match(line) and "///" not in line and not re.match(r" *(///|template|using)", above)]
            self.assertEqual(bare, [], header.name)


if __name__ == "__main__":
    unittest.main()
