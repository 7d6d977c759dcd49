"""The site builds in mkdocs' strict mode, which fails on a link that leads nowhere, and is whole without the internet."""

import importlib.util
import json
import re
import subprocess
import sys
import unittest
import urllib.parse

from tests.integration.docs.common import REPOSITORY

SITE = REPOSITORY / "build" / "site"


class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run(["./dev", "docs"], cwd=REPOSITORY, check=True)

    def test_all_that_a_page_loads_or_links_to_is_in_the_site(self):
        missing = set()
        for page in set(SITE.rglob("*.html")) - {SITE / "404.html"}:  # which can only have absolute paths
            for tag, link in re.findall(r'<(a|img|link|script)\b[^>]*?\b(?:href|src)="([^"#]+)', page.read_text(encoding="utf-8")):
                if not (tag == "a" and "://" in link) and not (page.parent / urllib.parse.unquote(link)).exists():
                    missing.add((str(page.relative_to(SITE)), link))
        self.assertEqual(missing, set())

    def test_the_search_knows_the_sections_of_the_pages(self):
        index = json.loads((SITE / "search" / "search_index.json").read_text(encoding="utf-8"))
        self.assertIn("docs/start/FIRST-LOG.html#restore", [entry["location"] for entry in index["docs"]])

    def test_each_page_is_in_the_menu(self):
        docs = REPOSITORY / "docs"
        pages = {str(page.relative_to(docs)) for page in docs.rglob("*.md") if page.parent.name != "decisions"}
        listed = re.findall(r"\]\((.+?)\)", (docs / "index.md").read_text(encoding="utf-8"))
        self.assertEqual(pages - set(listed), {"index.md"})


if __name__ == "__main__":
    if not importlib.util.find_spec("mkdocs"):
        print("skipped: mkdocs is not installed", file=sys.stderr)
        sys.exit(77)
    unittest.main()
