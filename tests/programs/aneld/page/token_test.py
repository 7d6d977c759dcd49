"""The search token stays with the ring's own pages, in a real browser."""

import http.server
import importlib.util
import shutil
import threading
import unittest
import urllib.request

from tests.support.process import BINARIES, TIMEOUT, Ring, push_text, skip_file, wait_until

if not shutil.which("chromium") or not importlib.util.find_spec("websocket"):
    skip_file("chromium or python3-websocket is not installed")

from tests.programs.aneld.page.browser import Browser, enter_private_network

SHOWS_TEXT = "document.getElementById('output')?.textContent.includes('salary')"


class Token(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, 3, http=True))
        self.ring.wait_healthy()
        push_text(self.ring, 0, "salary 123")
        self.browser = self.enterContext(Browser())

    def other_server(self, port, relay_to):
        """Serves a page of its own, and passes each request for a proof on to a node. Returns the list of its requests."""
        seen = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                seen.append(f"{self.path} {self.headers}")
                body = b"<title>other</title>"
                if self.path.startswith("/proof"):
                    request = urllib.request.Request(f"http://127.0.0.1:{relay_to}{self.path}", headers={"Host": self.headers["Host"]})
                    body = urllib.request.urlopen(request, timeout=TIMEOUT).read()
                self.send_response(200)
                self.send_header("Access-Control-Allow-Origin", "*")
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        return seen

    def test_without_the_link_the_page_says_how_to_get_text(self):
        self.browser.open(f"http://127.0.0.1:{self.ring.http[0]}/")
        self.browser.until("document.getElementById('output_hidden')?.hidden === false", "the page has a hint instead")
        self.browser.open(f"http://127.0.0.1:{self.ring.http[0]}/search?text=salary")
        self.browser.until("document.getElementById('problems')?.textContent.includes('anel status --search')", "the view has a hint")

    def test_a_shared_search_works_in_a_new_tab_and_the_token_outlasts_a_reload(self):
        self.browser.open(self.ring.page_link())
        self.browser.until(SHOWS_TEXT, "the page shows text")
        self.assertNotIn("token", self.browser.ask("location.href"))
        self.browser.ask("document.title = 'old'; location.reload()")
        self.browser.until(f"document.title !== 'old' && {SHOWS_TEXT}", "the page shows text again")
        self.browser.browser_call("Target.createTarget", url=f"http://127.0.0.1:{self.ring.http[0]}/search?text=salary")
        wait_until(lambda: "search by address" in self.ring.log_tail(0), "the new tab has searched")

    def test_a_search_is_repeated_when_another_tab_answers_late(self):
        self.browser.open(f"http://127.0.0.1:{self.ring.http[0]}/search?text=salary")
        self.browser.until("document.getElementById('problems')?.textContent.includes('anel status --search')", "the view has a hint")
        self.browser.ask(f"new BroadcastChannel(TOKEN_KEY).postMessage('{self.ring.search_token()}')")
        self.browser.until("document.getElementById('results').textContent.includes('salary')", "the view shows the result")

    def test_a_refused_search_takes_the_token_that_another_tab_gets_later(self):
        for fragment in "", "#token=outdated":
            with Browser() as browser:
                browser.open(f"http://127.0.0.1:{self.ring.http[0]}/search?text=salary{fragment}")
                browser.until("document.getElementById('problems')?.textContent.includes('anel status --search')", "it is refused")
                browser.browser_call("Target.createTarget", url=self.ring.page_link())
                browser.until("document.getElementById('results').textContent.includes('salary')", "the view shows the result")

    def test_a_ring_with_keys_shows_text_only_with_a_link_also_after_a_failover(self):
        ring = self.enterContext(Ring(BINARIES, 3, http=True, keys=["alice"]))
        ring.wait_healthy()
        ring.wait_send_prints('"durable":1', "--key", ring.key_file("alice"), "salary 456")
        self.browser.open(f"http://127.0.0.1:{ring.http[0]}/")
        self.browser.until("document.getElementById('output_hidden')?.hidden === false", "the page hides the text")
        self.browser.open(ring.page_link())
        self.browser.until(f"{SHOWS_TEXT} && document.title === 'Anel: healthy'", "the page shows all nodes, and text")
        ring.nodes[0].kill()
        self.browser.until(f"location.port === '{ring.http[1]}' && {SHOWS_TEXT}", "another node shows text")

    def test_a_failover_gives_another_server_no_token(self):
        """That server has taken the port of the node that the page tries first."""
        self.browser.open(self.ring.page_link())
        self.browser.until(f"{SHOWS_TEXT} && document.title === 'Anel: healthy'", "the page shows text")
        self.browser.ask("window.setTimeout = (work) => (window.nextPoll = work)")
        self.browser.until("Boolean(window.nextPoll)", "the page has stopped polling")
        for node in self.ring.nodes[:2]:
            node.kill()
        seen = self.other_server(self.ring.http[1], relay_to=self.ring.http[2])
        self.browser.ask("void nextPoll()")
        self.browser.until("document.title === 'other'", "the page has failed over")
        self.assertTrue(any(request.startswith("/proof?") for request in seen))
        reachable = self.browser.ask("JSON.stringify([location.href, document.cookie, sessionStorage, localStorage, window.name])")
        self.assertNotIn(self.ring.search_token(), reachable + "".join(seen))


if __name__ == "__main__":
    enter_private_network()
    unittest.main()
