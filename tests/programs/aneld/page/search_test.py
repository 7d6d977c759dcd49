"""Tests the search view in a real browser: results, links, long searches, downloads, access tokens and a phone screen."""

import datetime
import importlib.util
import json
import os
import pathlib
import shutil

from tests.support.process import BINARIES, Ring, main, push_text, skip_file, wait_until
from tests.support.reading import ReadingTest, SingleNodeRing, blocked_open, json_rows

if not shutil.which("chromium") or not importlib.util.find_spec("websocket"):
    skip_file("chromium or python3-websocket is not installed")

from tests.programs.aneld.page.browser import Browser, enter_private_network

PICTURES = os.environ.get("ANEL_PICTURES")  # a folder in which screenshots are kept
EVENT = rb'{"user":"Jos\u00e9","order":%d,"card":12345678901234567890,"items":[{"sku":"tea, green"},{}],"outcome":"denied"}'
MARKUP = '<img src="/x" onerror="document.title=1"><b>bold</b> \u202e'.encode()

TRACE = rb'{"why": "\u041e\u043f \ud83d\ude00", "trace": "Error\n\tat C:\\new\u0022,\n\"admin\": true\u202e"}'


def preview(order):
    return (EVENT % order).decode().replace(r"\u00e9", "é")


class SearchView(ReadingTest):
    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(SingleNodeRing("jsonl", http=True))
        cls.ring.write([b"the oldest message"], "sshd")
        cls.ring.write([TRACE, b"\x1b[31mred\xff\n" + b" ".join(b"w%d" % word for word in range(99))], "gateway/app[1]/x7")
        cls.ring.rotate()
        for order in range(60):
            cls.ring.write([EVENT % order, b"health check %d" % order], "orders/eu-1")
        cls.ring.write([MARKUP, b"\xff binary", b"x" * 5000 + b" needle " + b"y" * 5000, b"Failed password for alice from 192.0.2.7"], "sshd")
        cls.browser = cls.enterClassContext(Browser())
        cls.browser.open(cls.ring.link("--search"))
        cls.browser.until("document.getElementById('results')?.children.length > 0", "the tab has the token")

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
        """The text of each element as it appears, with its symbols."""
        return self.browser.ask(f"""[...document.querySelectorAll({json.dumps(selector)})].map(function shown(one) {{
            return one.dataset?.shown ?? one.nodeValue ?? [...one.childNodes].map(shown).join(''); }})""")

    def click(self, selector):
        self.assertTrue(self.browser.ask(f"document.querySelector('{selector}').checkVisibility()"), selector)
        self.browser.ask(f"document.querySelector('{selector}').click()")

    def open_result(self, number):
        self.click(f"details:nth-child({number}) summary")
        self.browser.until("document.querySelector('.whole pre')", "the message is shown")

    def search(self, state, **fields):
        self.browser.ask(f"""document.forms[0].reset();
            for (const [name, value] of Object.entries({json.dumps(fields)})) fields[name][value === true ? 'checked' : 'value'] = value;
            document.forms[0].requestSubmit()""")
        self.wait_for(state)

    def copy(self, selector):
        return self.browser.ask(f"getSelection().selectAllChildren(document.querySelector('{selector}')), String(getSelection())")

    def sequences(self):
        return self.browser.ask("[...document.querySelectorAll('details')].map((one) => Number(one.id.split('_')[1]))")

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
        self.assertEqual(set(self.texts("mark")), {"José"})
        self.browser.ask("document.getElementById('more').focus()")
        self.browser.press("Enter", text="\r")
        self.wait_for("Found 60 messages")
        self.browser.press("Tab")
        self.assertEqual(self.texts(":focus .text"), [preview(9)], "the keyboard continues at the first new result")
        self.assertEqual(self.texts("summary .text"), [preview(order) for order in reversed(range(60))])
        self.browser.ask("setTimeout(() => history.back())")
        self.wait_for("The newest 50")

    def test_all_words_must_occur_and_an_empty_result_says_what_was_searched(self):
        self.open(self.ring.search_url(text=" alice\tFailed "), "Found 1 message")
        self.search("Found 11 messages", text="check 1", phrase=True, sender="orders ")
        self.search("Found 1 message", text="check 1", whole_words=True)
        self.search("Found 2 messages", sender="gateway/app[1]")
        self.search("Found 3 messages", sender="sshd", exclude="needle alice")
        self.search("Found 0 messages with the phrase “Failed alice”, matching case", text="Failed alice", phrase=True)
        self.search("Found 0 messages with “a” and “b”, without “c” or “d”, as whole words, matching case, sent by “order”, "
                    "from 2020-01-01 00:00, up to 2020-01-01 23:59",
                    text="a b", exclude="c d", whole_words=True, sender="order", since="2020-01-01", until="2020-01-01")
        self.look("search-empty")

    def test_fields_select_events_and_a_malformed_condition_is_explained(self):
        self.ring.write([rb'{"by": "Jos\u00e9 Silva", "n": 1}', '{"by":"José Silva","n":2,"note":"a b=c"}'.encode()])
        self.open(self.ring.search_url(where="by=José Silva"), "Found 2 messages")
        self.search("Found 1 message", where="by=José Silva n=1")
        self.search("Found 1 message", where='note="a b=c" n=1 n=2')
        self.search("Found 0 messages where “by” is “José”", where="by=José")
        self.search("Found 1 message", where="by=José Silva n>1")
        self.search("Found 0 messages where “n>2”", where="n>2")
        self.search("Found 0 messages where “By” is", where="By=x", ignore_case=True)
        self.assertRegex("".join(self.texts("#problems")), "does not apply to fields.*has the field By; did you mean by=x\\?$")
        self.open(self.ring.search_url(where="n<>1"), "The search failed")
        self.assertIn("The operators are", self.browser.ask("document.body.innerText"))

    def test_days_and_hours_are_those_of_the_viewer(self):
        first, = json_rows(self.run_ok("read", self.ring.data, "--json", "--count", 1))
        local = datetime.datetime.fromisoformat(first["time"]) - datetime.timedelta(hours=3)
        self.open(self.ring.search_url(where=f"@day={local:%F} @hour={local.hour} @sequence<2"), "Found 1 message")

    def test_all_matches_can_be_counted(self):
        self.open(self.ring.search_url(sender="orders"), "The newest 50 messages")
        self.click("#count")
        self.wait_for("The newest 50 messages of 120")
        self.click("#more")
        self.wait_for("The newest 100 messages of 120")

    def test_going_back_keeps_the_count_and_the_focus_but_not_erased_text(self):
        ring = self.enterContext(SingleNodeRing("jsonl", http=True))
        ring.write([b"other"])
        ring.write([b"secret-%d" % number for number in range(2, 27)])
        self.open(ring.link("--search") + "&text=secret", "Found 25 messages")

        def follow_a_link_and_go_back(meanwhile, state):
            self.browser.ask("at('message_7').open = true")
            self.browser.until("at('message_7').querySelector('a')", "the message is open")
            self.browser.ask("at('message_7').querySelector('a').focus()")
            self.browser.press("Enter", text="\r")
            self.wait_for("Messages around sequence 7")
            meanwhile()
            self.browser.ask("setTimeout(() => history.back())")
            self.wait_for(state)
            self.browser.until("document.activeElement.parentNode.id === 'message_7'", "the focus is on that message")
            self.assertFalse(self.browser.ask("at('more').checkVisibility()"))
        follow_a_link_and_go_back(lambda: None, "Found 25 messages")
        follow_a_link_and_go_back(lambda: self.run_ok("erase", ring.data, "--sequence", 12, "--reason", "test", "--yes"), "Found 24")
        for url in None, ring.search_url(sequence=12):
            if url:
                self.open(url, "Messages around sequence 12")
            self.assertEqual(self.texts("#problems li"), ["Sequence 12 was erased."])
            self.assertNotIn("secret-12", self.browser.ask("document.body.textContent"))

    def test_a_line_that_is_copied_from_the_view_finds_its_message(self):
        for text, options in ("w98", {}), ("w0", {"whole_words": True}), ("needle", {}), ('"order":59', {"phrase": True}), ("admin", {}):
            self.open(self.ring.search_url(text=text), "Found 1 message")
            self.open_result(1)
            if text == "admin":
                self.click(".whole input")
            sequence, = self.sequences()
            for line in self.copy("summary"), *self.copy(".whole pre").splitlines():
                self.search("", text=line, **options)
                self.browser.until("!running", "the search ends")
                self.assertIn(sequence, self.sequences(), line)

    def test_an_opened_message_is_decoded_and_its_text_cannot_pass_for_a_field(self):
        self.open(self.ring.search_url(text="tea, green", sender="orders/*"), "The newest 50")
        self.open_result(2)
        self.assertEqual(self.texts(".whole pre"), [json.dumps(json.loads(EVENT % 58), indent=2, separators=(",", ":"), ensure_ascii=False)])
        self.assertEqual(self.texts(".whole pre mark"), ["tea,", "green"])
        self.open(self.ring.search_url(text="Error u04"), "Found 1 message")  # a match may end inside an escape
        self.open_result(1)
        self.assertEqual(self.texts(".whole pre")[0].splitlines(), [
            "{", '  "why": "Оп \U0001f600",', '  "trace": "Error', "    │ \t" + r'at C:\\new\",', r'    │ \"admin\": true\u202e"', "}"])
        self.look("search-desktop")
        self.click(".whole input")
        self.assertEqual(self.texts(".whole pre"), [TRACE.decode()])

    def test_links_show_a_message_among_all_others_or_among_those_of_its_sender(self):
        for text, link, expected in ("oldest", 2, [127, 126, 125, 124, 1]), ("admin", 2, [3, 2]), ('"order":30', 1, range(74, 53, -1)):
            self.open(self.ring.search_url(text=text), "Found 1 message")
            self.open_result(1)
            whole = self.texts(".whole pre")
            self.click(f".whole a:nth-of-type({link})")
            self.wait_for("Messages around sequence")
            self.browser.until("document.querySelector('.whole pre')", "the message is open")
            self.assertEqual((self.sequences(), self.texts(".whole pre")), (list(expected), whole))
        self.assertEqual(self.browser.ask("location.href"), self.ring.search_url(sequence=64))
        self.look("search-around")
        for button in "#newer", "#more":
            self.click(button)
            self.wait_for("Messages around sequence")
        self.assertEqual(self.sequences(), list(range(124, 3, -1)))
        self.open(self.ring.search_url(sequence=999), "Messages around sequence")
        self.assertIn("Message 999 is not in this node's log", self.texts("#problems")[0])

    def test_a_sender_has_its_own_neighbors_and_not_those_of_the_ids_below_it(self):
        ring = self.enterContext(SingleNodeRing("jsonl", http=True))
        for text in b"first", b"middle", b"last":
            ring.write([text], "orders")
            ring.write([b"other"] * 11, "orders/eu")
        self.open(ring.link("--search") + "&text=middle", "Found 1 message")
        self.open_result(1)
        self.click(".whole a:nth-of-type(2)")
        self.wait_for("Messages around sequence 13, sent by exactly “orders”")
        self.browser.until("!running", "the search ends")
        self.assertEqual(self.texts("summary .text"), ["last", "middle", "first"])

    def test_going_back_returns_to_the_same_place(self):
        place = "JSON.stringify([scrollY, [...document.querySelectorAll('details')].map((one) => [one.id, one.open])])"
        self.open(self.ring.search_url(text="denied"), "The newest 50")
        self.click("#more")
        self.wait_for("Found 60")
        self.open_result(55)
        self.browser.ask("document.querySelector('.whole').scrollIntoView({block: 'center'})")
        before = self.browser.ask(place)
        self.click(".whole a")
        self.wait_for("Messages around sequence")
        self.browser.until("!running", "the search ends")
        self.click("#newer")
        self.browser.until("!running", "the search ends")
        around = self.browser.ask(place)
        self.search("Found 1 message", text="oldest")
        for expected in around, before:
            self.browser.ask("setTimeout(() => history.back())")
            self.browser.until(f"{place} === {json.dumps(expected)}", "the place is the same")

    def test_a_missing_archive_gives_one_warning(self):
        ring = self.enterContext(SingleNodeRing("jsonl", http=True))
        for _ in range(20):
            ring.write([b"x" * 100_000])
        ring.rotate()
        ring.write([b"needle"])
        ring.file(1).unlink()
        self.open(ring.link("--search") + "&text=needle", "Found 1 message, but some may be missing")
        self.assertEqual([text.split(":")[0] for text in self.texts("#problems li")], ["Sequences 1 to 20 cannot be read"])

    def test_a_search_moves_to_another_node_if_its_own_is_frozen_or_dead(self):
        ring = self.enterContext(Ring(BINARIES, 3, http=True))
        ring.wait_healthy()
        push_text(ring, 0, "needle")
        self.open(ring.page_link().replace("/?", "/search?"), "Found 1 message")
        for node, fault in (0, "kill"), (1, "pause"):
            self.browser.until("ring", "the view knows the other nodes")
            getattr(ring.nodes[node], fault)()
            self.search("", text=f"needle {'needle'[:node + 1]}")
            self.browser.until(f"location.port === '{ring.http[node + 1]}' && document.querySelector('mark')", "the next node has searched")
        ring.nodes[2].pause()
        self.search("The search failed", text="needle")
        self.assertEqual(self.texts("#problems li"), ["The node did not respond within 10 s."])
        for node in ring.nodes[1:]:
            node.kill()

    def test_a_period_can_be_a_date_or_the_last_hours(self):
        for hours in 1, 24:
            self.open(self.ring.search_url(text="oldest", until="2020-01-01"), "Found 0 messages")
            self.assertEqual(self.browser.ask("location.href"), self.ring.search_url(text="oldest", until="2020-01-02T02:59Z"))
            before = datetime.datetime.now(datetime.UTC).replace(second=0, microsecond=0)
            self.click(f'[data-hours="{hours}"]')
            self.wait_for("Found 1 message")
            since = datetime.datetime.fromisoformat(self.browser.ask("new URLSearchParams(location.search).get('since')"))
            self.assertTrue(before <= since + datetime.timedelta(hours=hours) <= datetime.datetime.now(datetime.UTC), since)

    def test_a_link_keeps_its_times_in_the_hour_that_is_repeated_in_autumn(self):
        self.browser.call("Emulation.setTimezoneOverride", timezoneId="Europe/Berlin")
        link = self.ring.search_url(since="2020-10-25T00:30Z", until="2020-10-25T01:30Z")
        self.open(link, "Found 0 messages")
        self.click("[type=submit]")
        self.assertEqual(self.browser.ask("location.href"), link)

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
        local_hours = [self.texts("summary time")[0][11:13], self.browser.ask("document.querySelector('[name=since_time]').value || '00'")[:2]]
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
            self.browser.open(ring.link("--page"))
            self.browser.until("/anel status --search.*[(]hidden[)]/s.test(document.body?.innerText)", "the status page hides the text")
            self.look("page-hidden")
            self.open(ring.link("--search") + "&text=hello", "Found 1 message")
            self.assertEqual(self.browser.ask("location.href"), ring.search_url(text="hello"))
            self.click("nav a")
            self.browser.until("document.getElementById('output')?.innerText.includes('hello')", "the status page shows the text")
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
