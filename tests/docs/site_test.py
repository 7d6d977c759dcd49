"""The documentation site builds in mkdocs' strict mode, which fails on a broken link. It also works offline in a real
browser."""

import functools
import http.server
import importlib.util
import json
import re
import shutil
import subprocess
import threading
import unittest
import urllib.parse

from tests.docs.common import REPOSITORY
from tests.support.process import skip_file

if not shutil.which("chromium") or not all(map(importlib.util.find_spec, ("mkdocs", "pymdownx", "websocket"))):
    skip_file("needs ./dev install docs page")

from tests.programs.aneld.page.browser import Browser, enter_private_network

SITE = REPOSITORY / "build" / "site"


def setUpModule():
    subprocess.run(["./dev", "docs"], cwd=REPOSITORY, check=True)


class Site(unittest.TestCase):
    def test_the_site_contains_every_resource_and_link_target(self):
        missing = set()
        for page in set(SITE.rglob("*.html")) - {SITE / "404.html"}:  # which can only have absolute paths
            for tag, link in re.findall(r'<(a|img|link|script)\b[^>]*?\b(?:href|src)="([^"#]+)', page.read_text(encoding="utf-8")):
                if not (tag == "a" and "://" in link) and not (page.parent / urllib.parse.unquote(link)).exists():
                    missing.add((str(page.relative_to(SITE)), link))
        self.assertEqual(missing, set())

    def test_the_search_index_includes_page_sections(self):
        index = json.loads((SITE / "search" / "search_index.json").read_text(encoding="utf-8"))
        self.assertIn("docs/start/first-log.html#restore", [entry["location"] for entry in index["docs"]])

    def test_the_internals_are_published_but_excluded_from_the_search(self):
        self.assertTrue(list(SITE.glob("docs/internals/decisions/0*.html")))
        index = json.loads((SITE / "search" / "search_index.json").read_text(encoding="utf-8"))
        self.assertEqual([entry["location"] for entry in index["docs"] if "internals/" in entry["location"]], [])

    def test_the_indexes_of_the_internals_are_complete(self):
        for folder in REPOSITORY / "docs/internals", REPOSITORY / "docs/internals/decisions":
            listed = re.findall(r"\]\(([\w-]+\.md)\)", (folder / "index.md").read_text(encoding="utf-8"))
            self.assertCountEqual([*listed, "index.md"], [page.name for page in folder.glob("*.md")])

    def test_the_menu_has_each_page_for_users_once_and_one_link_to_the_internals(self):
        docs = REPOSITORY / "docs"
        pages = {str(page.relative_to(docs)) for page in docs.rglob("*.md") if "internals" not in page.relative_to(docs).parts}
        listed = re.findall(r'href="docs/([^"]+)\.html" class="md-nav__link"', (SITE / "index.html").read_text("utf-8"))
        self.assertCountEqual([f"{page}.md" for page in listed], [*pages, "internals/index.md"])

    def test_the_menu_starts_with_a_path_for_each_reader_and_ends_with_what_is_optional(self):
        sections = re.findall(r"(?m)^## (.*)", (REPOSITORY / "docs" / "index.md").read_text(encoding="utf-8"))
        self.assertEqual(sections[:3], ["For students", "For application developers", "For operators"])
        self.assertEqual(sections[-2:], ["Optional features", "For contributors"])


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class InABrowser(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(QuietHandler, directory=SITE))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.addClassCleanup(server.server_close)
        cls.addClassCleanup(server.shutdown)
        cls.origin = f"http://127.0.0.1:{server.server_port}/"
        cls.browser = cls.enterClassContext(Browser())

    def setUp(self):
        self.browser.screen(1280, 800)
        self.browser.prefer(color_scheme="light", reduced_motion="reduce")

    def tearDown(self):
        self.assertIn(self.origin + "docs/theme/site.css", self.browser.requests)
        self.assertEqual([url for url in self.browser.requests if not url.startswith((self.origin, "data:"))], [])
        self.assertEqual(self.browser.complaints, [])

    def open(self, page):
        self.browser.ask("window.previous = true")
        self.browser.open(self.origin + page)
        self.browser.until("!window.previous && document.readyState === 'complete' && document.querySelector('html.js')",
                           f"{page} has loaded")

    def style(self, selector, name):
        return self.browser.ask(f"getComputedStyle(document.querySelector('{selector}')).{name}")

    def test_the_search_finds_a_page(self):
        self.open("index.html?q=backup")
        self.browser.until("document.querySelector('.md-search-result a[href*=\"guides/backup.html\"]')", "it is found")

    def test_the_navigation_is_beside_the_text(self):
        self.open("docs/guides/client-keys.html")
        self.assertTrue(self.browser.ask("""
            const link = document.querySelector('.md-nav--primary a[href="retention.html"]').getBoundingClientRect();
            link.left >= 0 && link.width > 0 && link.right <= document.querySelector('article').getBoundingClientRect().left"""))

    def test_dark_mode_follows_the_system_and_has_a_switch(self):
        self.addCleanup(self.browser.ask, "localStorage.clear()")
        self.browser.prefer(color_scheme="dark")
        self.open("index.html")
        self.browser.ask("localStorage.clear()")  # the theme remembers the mode of the first visit
        self.open("index.html")
        self.browser.until("document.body.dataset.mdColorScheme === 'slate'", "the page is dark")
        self.browser.ask("document.querySelector('label[title=\"Switch to light mode\"]').click()")
        self.browser.until("getComputedStyle(document.body).backgroundColor === 'rgb(255, 255, 255)'", "the page is light")

    def test_the_copy_button_copies_commands_without_their_output(self):
        source = (REPOSITORY / "docs/guides/client-keys.md").read_text(encoding="utf-8")
        block = re.search(r"```console\n(.*?)```", source, re.DOTALL).group(1)
        self.open("docs/start/first-log.html")
        self.assertNotEqual(self.style(".highlight code", "backgroundColor"), self.style(".printed code", "backgroundColor"))
        self.open("docs/guides/client-keys.html")
        self.assertNotEqual(self.style(".session .command", "color"), self.style(".session .output", "color"))
        self.browser.until("document.querySelector('.session button')", "there is a copy button")
        # The button selects its text in a hidden field, and then asks the browser to copy the selection.
        copied = self.browser.ask("""document.execCommand = () => window.copied = document.querySelector('textarea').value;
            document.querySelector('.session button').click(); copied""")
        self.assertEqual(copied.strip(), "\n".join(re.findall(r"(?m)^ *\$ ((?:.*\\\n)*.*)", block)))

    def test_tables_fit_the_page_without_squeezing_their_description_column(self):
        widest = [page for page in (SITE / "docs/reference").glob("*.html") if re.search(r"(<th>.*\n){4}", page.read_text("utf-8"))]
        for page in widest:
            self.open(str(page.relative_to(SITE)))
            self.assertEqual(self.browser.ask("""[...document.querySelectorAll('table')].filter((table) =>
                table.offsetWidth > document.querySelector('article').offsetWidth + 1).length"""), 0, page)
        self.open("docs/reference/settings.html")
        *_, meaning, values = self.browser.ask("[...document.querySelector('tr').cells].map((cell) => cell.offsetWidth)")
        self.assertGreater(meaning, 200)
        self.assertLess(values, 1.5 * meaning)

    def test_a_page_fits_on_a_phone(self):
        self.browser.screen(360, 800, phone=True)
        for page in ("index.html", "docs/reference/settings.html"):
            self.open(page)
            self.assertLessEqual(self.browser.ask("document.documentElement.scrollWidth"), 360, page)


if __name__ == "__main__":
    enter_private_network()
    unittest.main()
