"""Checks what mkdocs cannot: links to headings, links in pages outside docs/, and file names mentioned in the READMEs."""

import re
import unittest

from tests.docs.common import REPOSITORY

FOLDERS = ("client", "common", "compose", "docs", "ring", "store", "programs", "tests")
LINK = re.compile(r"\]\((?!https?:)([^)#\s]*)(?:#([^)]*))?\)(?:,\s+se(?:ction|ção)\s+(\d+(?:\.\d+)?))?")

# Only the suffixes of source files count, which excludes files that are created at run time, such as output.txt.
SOURCE_FILE = re.compile(r"`((?:\w[\w.-]*/)*\w[\w.-]*\.(?:c|cmake|cpp|go|h|hpp|js|md|pml|py|sh|toml|trace|ya?ml))`")


def headings(page):
    """The text of all headings outside of code."""
    text = re.sub(r"^```.*?^```", "", page.read_text(encoding="utf-8"), flags=re.MULTILINE | re.DOTALL)
    return re.findall(r"^#+ (.*)$", text, re.MULTILINE)


def anchor(heading):
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def broken(page):
    text = re.sub(r"^```.*?^```", "", page.read_text(encoding="utf-8"), flags=re.MULTILINE | re.DOTALL)
    for path, name, section in LINK.findall(text):
        target = page.parent / path if path else page
        if not target.exists():
            if not page.is_relative_to(REPOSITORY / "docs"):
                yield path
        elif name and name not in map(anchor, headings(target)):
            yield f"{path}#{name}"
        elif section and not any(re.match(rf"{re.escape(section)}\.? ", heading) for heading in headings(target)):
            yield f"{path}, section {section}"


def source_files():
    return [*REPOSITORY.glob("*"), *(path for folder in FOLDERS for path in (REPOSITORY / folder).rglob("*"))]


def missing_files(text, files):
    """Returns the file names in this text that match the end of no path in `files`. NAME is a placeholder."""
    paths = "".join(f"{path}\n" for path in files)
    return [name for name in SOURCE_FILE.findall(text) if f"/{name}\n" not in paths and "NAME" not in name]


class Links(unittest.TestCase):
    def test_each_link_points_to_an_existing_target(self):
        pages = [*REPOSITORY.glob("*.md"), *(page for folder in FOLDERS for page in (REPOSITORY / folder).rglob("*.md"))]
        self.assertGreater(len(pages), 10)
        for page in pages:
            with self.subTest(str(page)):
                self.assertEqual(list(broken(page)), [])

    def test_each_file_named_in_a_readme_or_the_contributing_guide_exists(self):
        files = source_files()
        pages = [path for path in files if path.name == "CONTRIBUTING.md" or path.match("README*.md")]
        self.assertGreater(len(pages), 10)
        for page in pages:
            with self.subTest(str(page)):
                self.assertEqual(missing_files(page.read_text(encoding="utf-8"), files), [])

    def test_the_link_check_detects_a_missing_file_by_name_or_by_path(self):
        text = "`links_test.py`, `docs/links_test.py`, `output.txt`, `inks_test.py` and `ring/links_test.py`"
        self.assertEqual(missing_files(text, source_files()), ["inks_test.py", "ring/links_test.py"])


if __name__ == "__main__":
    unittest.main()
