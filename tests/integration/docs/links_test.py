"""Checks what mkdocs cannot: links to headings, links in pages outside docs/, and file names mentioned in the READMEs."""

import re
import unittest

from tests.integration.docs.common import REPOSITORY

FOLDERS = ("client", "common", "compose", "docs", "findings", "ring", "tests")
LINK = re.compile(r"\]\((?!https?:)([^)#\s]*)(?:#([^)]*))?\)(?:,\s+se(?:ction|ção)\s+(\d+(?:\.\d+)?))?")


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


class Links(unittest.TestCase):
    def test_each_link_points_to_an_existing_target(self):
        pages = [*REPOSITORY.glob("*.md"), *(page for folder in FOLDERS for page in (REPOSITORY / folder).rglob("*.md"))]
        self.assertGreater(len(pages), 10)
        for page in pages:
            with self.subTest(str(page)):
                self.assertEqual(list(broken(page)), [])


if __name__ == "__main__":
    unittest.main()
