"""Tests the search view in a real browser: results, links, long searches, downloads, access tokens and a phone screen."""

import importlib.util
import json
import os
import pathlib
import shutil

from tests.support.process import main, skip_file, wait_until
from tests.support.reading import ReadingTest, SingleNodeRing, blocked_open, json_rows

if not shutil.which("chromium") or not importlib.util.find_spec("websocket"):
    skip_file("chromium or python3-websocket is not installed")

from tests.integration.page.browser import Browser, enter_private_network

PICTURES = os.environ.get("ANEL_PICTURES")  # a folder in which screenshots are kept
EVENT = rb'{"user":"Jos\u00e9","order":%d,"card":12345678901234567890,"items":[{"sku":"tea, green"},{}],"outcome":"denied"}'
MARKUP = '<img src="/x" onerror="document.title=1"><b>bold</b> \u202e'.encode()


class SearchView(ReadingTest):
    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(SingleNodeRing("jsonl", http=True))
        cls.ring.write([b"the oldest message"], "sshd")
        cls.ring.rotate()
        for order in range(60):
            cls.ring.write([EVENT % order, b"health check %d" % order], "orders/eu-1")
        cls.ring.write([MARKUP, b"\xff binary", b"x" * 5000 + b" needle " + b"y" * 5000, b"Failed password for alice from 192.0.2.7"], "sshd")
        cls.browser = cls.enterClassContext(Browser())

    def setUp(self):
        self.browser.complaints.clear()
        self.browser.screen(1200, 900)
        self.browser.prefer(color_scheme="light")
        self.browser.call("Emulation.setTimezoneOverride", timezoneId="America/Sao_Paulo")

    def tearDown(self):
        self.assertEqual([text for text in self.browser.complaints if "Failed to load resource" not in text], [])

    def open(self, url, state):
        self.browser.open("about:blank")
        self.browser.until("location.href === 'about:blank'", "the previous page is gone")
        self.browser.open(url)
        self.wait_for(state)

    def wait_for(self, state):
        self.browser.until(f"document.getElementById('state')?.textContent.startsWith({json.dumps(state)})", "the search gets there")

    def texts(self, selector):
        return self.browser.ask(f"[...document.querySelectorAll({json.dumps(selector)})].map((one) => one.textContent)")

    def click(self, selector):
        self.assertTrue(self.browser.ask(f"document.querySelector('{selector}').checkVisibility()"), selector)
        self.browser.ask(f"document.querySelector('{selector}').click()")

    def open_result(self, number):
        self.click(f"details:nth-child({number}) summary")
        self.browser.until("document.querySelectorAll('.whole .line').length === 5", "the neighbors are shown")

    def look(self, name):
        if PICTURES:
            self.browser.picture(os.path.join(PICTURES, name + ".png"), whole=False)

    def test_a_search_shows_the_newest_matches_first_and_can_load_more(self):
        self.open(self.ring.search_url(), "The newest 50")
        self.browser.call("Input.insertText", text="josé")
        self.click("[name=ignore_case]")
        self.browser.press("Enter", text="\r")
        self.browser.until("document.querySelectorAll('mark').length === 50", "the matches are highlighted")
        self.assertEqual(self.browser.ask("location.href"), self.ring.search_url(text="josé", ignore_case=1))
        self.assertEqual(set(self.texts("mark")), {r"Jos\u00e9"})
        self.click("#more")
        self.wait_for("Found 60 messages")
        self.assertEqual(self.texts("summary .text"), [(EVENT % order).decode() for order in reversed(range(60))])
        self.browser.ask("history.back()")
        self.wait_for("The newest 50")

    def test_clicking_a_match_shows_formatted_json_and_nearby_messages(self):
        self.open(self.ring.search_url(text="tea, green", sender="orders/*"), "The newest 50")
        self.open_result(2)
        self.assertEqual(self.texts(".whole pre"), [json.dumps(json.loads(EVENT % 58), indent=2)])
        self.assertEqual(self.texts(".whole pre mark"), ["tea, green"])
        self.assertEqual([text[:36] for text in self.texts(".whole .text")],
                         [text[:36].decode() for text in (EVENT % 59, b"health check 58", EVENT % 58, b"health check 57", EVENT % 57)])
        self.look("search-desktop")

    def test_payloads_are_rendered_as_text_and_long_ones_show_the_match(self):
        self.open(self.ring.search_url(sender="sshd"), "Found 5")
        self.open_result(4)
        self.assertEqual(self.texts(".whole pre"), [MARKUP.decode().replace("\u202e", r"\u202e")])
        self.assertEqual((self.texts("#results img, #results b"), self.texts("summary .text")[2]), ([], "\ufffd binary"))
        self.open(self.ring.search_url(text="needle"), "Found 1 message")
        self.assertRegex(self.texts("summary .text")[0], "^…x{59} needle y+…$")

    def test_a_time_range_in_the_url_is_inclusive_and_in_utc(self):
        time = json_rows(self.run_ok("read", self.ring.data, "--json", "--count", 1))[0]["time"]
        minute = time[:16] + "Z"
        self.open(self.ring.search_url(text="oldest", since=minute, until=minute), "Found 1 message")
        self.assertEqual(self.browser.ask("location.href"), self.ring.search_url(text="oldest", since=minute, until=minute))
        local_hours = [self.texts("summary time")[0][11:13], self.browser.ask("document.querySelector('[name=since]').value")[11:13]]
        self.assertEqual(set(map(int, local_hours)), {(int(time[11:13]) - 3) % 24})
        self.open(self.ring.search_url(until="2020-01-01T00:00Z"), "Found 0 messages")
        self.browser.open(self.ring.search_url(since="soon"))
        self.browser.until("document.getElementById('problems')?.textContent.includes('use a time such as')", "the link is refused")

    def test_the_download_matches_the_output_of_anel_read(self):
        folder = pathlib.Path(self.ring.folder, "downloads")
        self.browser.browser_call("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(folder))
        self.open(self.ring.search_url(text="n"), "The newest 50")
        self.click("#download")
        wait_until((folder / "anel-search.jsonl").exists, "the file is saved")
        self.assertEqual((folder / "anel-search.jsonl").read_bytes(), self.run_ok("read", self.ring.data, "--json", "--grep", "n"))

    def test_a_long_search_can_be_stopped_and_continued(self):
        with blocked_open(self.ring.file(1)) as wait_until_opened:
            self.open(self.ring.search_url(text="oldest"), "Searching: ")
            wait_until_opened()
            self.assertTrue(self.browser.ask("document.getElementById('progress').checkVisibility()"))
            self.look("search-running")
            self.click("#stop")
            self.wait_for("Stopped at ")
        self.click("#more")
        self.wait_for("Found 1 message")

    def test_a_phone_needs_no_sideways_scrolling(self):
        self.browser.screen(360, 740, phone=True)
        self.browser.prefer(color_scheme="dark")
        self.open(self.ring.search_url(text="denied"), "The newest 50")
        self.look("search-phone")
        self.open_result(1)
        self.assertEqual(self.browser.ask("document.documentElement.scrollWidth"), 360)
        self.browser.ask("document.querySelector('details').scrollIntoView()")
        self.look("search-phone-message")

    def test_the_search_pages_of_two_rings_keep_separate_access_tokens(self):
        rings = [self.enterContext(SingleNodeRing("jsonl", http=True)) for _ in range(2)]
        for ring in rings:
            ring.write([b"hello"])
            ring.anel_key("new", "alice")
            wait_until(lambda ring=ring: ring.get("/search")[0] == 401, "the view needs a token")
            self.open(ring.link("--search") + "&text=hello", "Found 1 message")
            self.assertEqual(self.browser.ask("location.href"), ring.search_url(text="hello"))
        for ring in rings:
            self.open(ring.search_url(text="ell", token="wrong"), "Found 1 message")
            self.assertEqual(self.browser.ask("location.href"), ring.search_url(text="ell"))
        rings[1].stop()
        self.click("#download")
        self.wait_for("The search failed: nothing was downloaded")
        self.assertEqual(self.texts("#problems li"), ["Cannot reach the node."])


if __name__ == "__main__":
    enter_private_network()
    main()
