"""Tests the status page of a five-node ring in a real browser, including keyboard navigation, dark mode and a phone screen."""

import collections
import contextlib
import importlib.util
import json
import os
import re
import shutil
import time
import unittest

from tests.support.process import BINARIES, Ring, main, push_text, skip_file, wait_until
from tests.support.ring import Dealer

if not shutil.which("chromium") or not importlib.util.find_spec("websocket"):
    skip_file("chromium or python3-websocket is not installed")

from tests.programs.aneld.page.browser import Browser, enter_private_network

PICTURES = os.environ.get("ANEL_PICTURES")  # a folder: what the page looks like is kept there
WARNINGS = "document.getElementById('warnings').textContent"
VIEWS = "document.getElementById('hops')?.textContent"


class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ring = Ring(BINARIES, 5, http=True)
        cls.addClassCleanup(lambda: cls.ring.__exit__(None, None, None))
        cls.ring.start()
        cls.ring.wait_healthy()
        cls.browser = Browser()
        cls.addClassCleanup(cls.browser.close)
        cls.until = cls.browser.until

    def setUp(self):
        self.browser.complaints.clear()
        self.browser.screen(1200, 900)
        self.browser.prefer(color_scheme="light", reduced_motion="no-preference")
        self.open(1)

    def tearDown(self):
        # A node answers 503 while its loop waits for a slow disk, and the browser logs that by itself.
        complaints = [text for text in self.browser.complaints if not re.search(r"status of 503 .*/picture$", text)]
        self.assertEqual(complaints, [], "the page complains")

    def open(self, node):
        self.browser.open(self.ring.page_link(node))
        self.until("document.querySelectorAll('#members .member').length === 5", "the ring is drawn")

    def focus_moves_on(self):
        """By one Tab. @return whether it is within the page; behind the last element it is the browser's own."""
        self.browser.press("Tab")
        return self.browser.ask("document.activeElement !== document.body")

    def look(self, name):
        if PICTURES:
            self.browser.picture(os.path.join(PICTURES, name + ".png"))

    def test_the_page_shows_the_lag_of_each_named_reader(self):
        self.assertEqual(self.ring.anel("read", self.ring.data, "--reader", "billing").returncode, 0)
        push_text(self.ring, 0, "not read yet")
        cells = "[...document.querySelectorAll('#readers tbody tr > *')].map((cell) => cell.textContent).join(' ')"
        self.until(f"/^billing data folder [0-9,]+ 1$/.test({cells}) && !document.getElementById('named').hidden",
                   "the reader is shown")
        self.ring.anel("reader", "remove", "billing", self.ring.data)
        self.until("document.getElementById('named').hidden", "the table is gone")

    def test_a_pushed_message_appears_and_is_always_rendered_as_text(self):
        push_text(self.ring, 3, "<img src=x onerror=alert(1)> & more")
        self.until("document.getElementById('output').innerText.includes('<img src=x onerror=alert(1)> & more')",
                   "the message is among the last lines")
        self.assertEqual(self.browser.ask("document.images.length"), 0)
        self.until("document.querySelector('#charts .line_1').getAttribute('d') !== ''", "messages per second are drawn")
        latency = "/ms/.test(document.querySelectorAll('.chart .value')[1].innerText)"  # of the last seconds only
        wait_until(lambda: push_text(self.ring, 3, "timed") and self.browser.ask(latency), "the ack latency is shown", step=0.5)
        self.until("document.getElementById('health').innerText === 'healthy'", "the ring is healthy")
        self.until("/nodes 0, 1, 2, 3, and 4/.test(document.getElementById('picture_text').textContent)", "all nodes are named")
        self.look("light")

    def test_the_output_panel_shortens_a_long_line_and_mentions_rotated_files(self):
        push_text(self.ring, 0, "begin " + "x" * 24_000)
        self.until("/begin x+…/.test(at('output').textContent)", "the line is shortened")
        self.assertEqual(self.ring.anel("rotate").returncode, 0)
        self.until("at('output').textContent === 'Earlier messages are in rotated files, up to output.000001.txt.'", "the panel says so")

    def test_the_page_shows_the_votes_and_bids_of_an_open_round(self):
        """A lap is over long before a picture of it is made, so the page is given one that shows it half way."""
        self.until("shown?.ring.parked && shown.ring.alive.length === 5 && (window.rest = shown)",
                   "a picture of the complete ring at rest")
        self.browser.ask("""document.getElementById('pause').click();
            window.half_way = {candidate: 2, votes: [3, 4, 0], bids: [{node: 3, frames: 7, earliest: "42"}, {node: 0, frames: 150}]};
            window.drawn = (open, silent, holder) => {
                const nodes = rest.picture.nodes.map((node) => node.id === silent ? {id: node.id, answers: false} :
                    {...node, status: {...node.status, holder: node.id === holder, parked: node.id === holder}});
                draw({...rest.picture, nodes, token: {epoch: rest.ring.epoch, hop: 1, open}});
                const all = (kind) => [...document.querySelectorAll('#members .' + kind)];
                const at = (kind) => all(kind).map((badge) => badge.closest('.member').dataset.node).join();
                return {voted: at('badge_vote'), ticks: at('tick'), bid: at('badge_bid'),
                        texts: all('bid_text').map((one) => one.textContent).join(),
                        fills: all('badge_vote, .badge_bid').map((one) => getComputedStyle(one).fill)};
            }; 0""")
        seen = self.browser.ask("drawn(half_way)")
        self.assertEqual((seen["voted"], seen["ticks"]), ("0,3,4", "0,3,4"))
        self.assertEqual((seen["bid"], seen["texts"]), ("0,3", "99+,7"))
        self.assertEqual(len({*seen["fills"], "rgb(0, 0, 0)"}), 3, "a vote and a bid have a colour each")
        self.assertEqual(self.browser.ask("document.querySelector('.halo').parentNode.dataset.node"), "2")
        self.assertEqual(self.browser.ask("[...at('ballots').rows].map((row) => [...row.cells].map((cell) => cell.textContent).join())"),
                         ["0,150,–,for node 2", "1,–,–,–", "2,–,–,candidate", "3,7,42,for node 2", "4,–,–,for node 2"])
        self.look("open")
        # Who is gone has neither, whatever the token says of it; nor has anybody once the round is closed.
        seen = self.browser.ask("drawn(half_way, 3)")
        self.assertEqual((seen["voted"], seen["bid"], seen["texts"]), ("0,4", "0", "99+"))
        seen = self.browser.ask("drawn(null)")
        self.assertEqual((seen["voted"], seen["bid"]), ("", ""))
        # A token that rests has nothing under way: its round is open for whoever comes next.
        seen = self.browser.ask("drawn(half_way, null, 2)")
        self.assertEqual((seen["voted"], seen["bid"]), ("", ""))

    def test_the_page_shows_the_average_length_of_a_fluctuating_queue(self):
        shown = self.browser.ask("""points.length = 0;
            for (let half = 0; half < 40; ++half) keepPoint({t: half * 500, queue: half % 2 ? 0 : 4});
            drawCharts();
            document.querySelectorAll('.chart .value')[4].innerText""")
        self.assertEqual(shown, "2")

    def test_a_killed_node_turns_grey_and_comes_back(self):
        gone = "document.querySelector('#members .member.gone[data-node=\"2\"]')"
        self.until(f"!{gone}", "node 2 is there")
        self.ring.nodes[2].kill()
        self.until(gone, "node 2 is grey")
        self.until("document.querySelector('#nodes tr.gone[data-node=\"2\"]')", "and in the table")
        self.until("document.getElementById('health').innerText === '4 of 5 nodes'", "the ring lacks a node")
        self.until("document.querySelectorAll('#arcs path').length === 4", "the ring goes on without it")
        self.until(f"/Node 2 is not responding. At .*node 2 was dropped because its connection was lost/.test({WARNINGS})",
                   "the page says what happened")
        self.look("gone")
        self.ring.nodes[2].start()
        self.until(f"!{gone} && document.querySelectorAll('#arcs path').length === 5", "node 2 is back")
        self.until(f"/Node 2 is dead.*node 2 joined/.test({VIEWS})", "the reason is told")

    def test_a_frozen_node_is_shown_as_dropped(self):
        with Ring(BINARIES, 3, settings={"ANEL_SILENCE_MS": "0"}, http=True) as ring:  # the shared ring would wait for it
            ring.wait_healthy()
            self.browser.open(f"http://127.0.0.1:{ring.http[1]}/")
            ring.nodes[0].pause()
            push_text(ring, 1, "needs the token")
            self.until(f"/node 0 was dropped because/i.test({VIEWS})", "the frozen node is named")
            self.open(1)

    def test_a_cleanly_stopped_node_is_not_shown_as_dropped(self):
        self.until("document.title === 'Anel: healthy'", "the ring is complete")
        self.ring.nodes[4].stop()
        try:
            self.until("document.getElementById('health').innerText === '4 of 5 nodes'", "the ring lacks a node")
            self.until(f"/node 4 left gracefully/i.test({VIEWS})", "the stopped node is named")
        finally:
            self.ring.nodes[4].start()
        self.until("document.title === 'Anel: healthy'", "it is back")

    def test_the_page_shows_each_warning_once(self):
        self.until("document.title === 'Anel: healthy' && (window.rest = latest)", "a picture of the complete ring")
        self.browser.ask("""
            window.report = (ids, fields) => fetchPicture = async () => ({...rest, nodes: rest.nodes.map((node) => ({...node,
                status: {...node.status, power_cut_risk: null, ...(ids.includes(node.id) ? fields : {})}}))}); 0""")
        for ids, fields, text, health in (
                ([0, 1], "power_cut_risk: 'a power cut can lose <b>'", "Nodes 0 and 1: a power cut can lose <b>", "healthy"),
                ([2, 3, 4], "warnings: ['the disk is almost full']", "Nodes 2, 3, and 4: the disk is almost full", "degraded"),
                ([4], "open_to_network: true",
                 "Node 4: anyone on the network can write, because ANEL_ALLOW_ANONYMOUS is on; create a key with anel key new", "healthy"),
                ([3], "refuses_because: 'no space'", "Node 3: not accepting messages: no space", "degraded"),
                ([2], "time_ms: rest.point.t - 3600000", "Node 2: the clock differs from node 1's by 1 h 0 m", "degraded"),
                ([], "", "", "healthy")):
            self.browser.ask(f"report({ids}, {{{fields}}}); 0")
            self.until(f"{WARNINGS} === {json.dumps(text)} && document.title === 'Anel: {health}' && "
                       f"document.getElementById('warned').hidden === {json.dumps(not text)}", "the warning is shown")

    def test_chart_axis_labels_line_up_with_the_plotted_values(self):
        seen = self.browser.ask("""points.length = 0;
            for (let t = 0; t <= 120000; t += 10000) keepPoint({t, queue: 0, messages: t == 0 ? 35000 : 20000, lap: 1500});
            drawCharts();
            const [rate, , lap] = document.querySelectorAll('.chart');
            const labels = (chart, axis) => [...chart.querySelectorAll(axis + ' > *')].map((one) => one.innerText);
            ({rate: labels(rate, '.y_axis'), lap: labels(lap, '.y_axis'), time: labels(rate, '.x_axis'),
              offset: rate.querySelector('.line_1').getBoundingClientRect().bottom -
                      rate.querySelectorAll('.y_axis > *')[1].getBoundingClientRect().top})""")
        self.assertLess(abs(seen.pop("offset")), 2, "the line at 20,000 is level with its label")
        self.assertEqual(seen, {"rate": ["40K", "20K", "0"], "lap": ["2 s", "1 s", "0"],
                                "time": ["2 min ago", "1 min ago", "now"]})

    def forget_lost_connections(self):
        """The browser's own word for them is no complaint of the page."""
        self.browser.complaints[:] = [text for text in self.browser.complaints if "net::ERR_" not in text]

    def test_the_page_fails_over_when_its_node_is_killed(self):
        self.ring.nodes[1].kill()
        others = [str(port) for node, port in enumerate(self.ring.http) if node != 1]
        self.until(f"{others}.includes(location.port) && document.getElementById('health')?.innerText === '4 of 5 nodes'",
                   "another node serves the page")
        self.until("!document.getElementById('output').hidden && location.hash === ''", "the page still shows text")
        self.ring.nodes[1].start()
        self.until("document.getElementById('health').innerText === 'healthy'", "the ring is whole again")
        self.forget_lost_connections()

    def test_the_page_is_marked_stale_while_no_node_is_running(self):
        self.until("document.title === 'Anel: healthy'", "the ring is complete")
        # The title matters most in a background tab, and pausing must not freeze it.
        self.browser.ask("Object.defineProperty(document, 'hidden', {value: true}); document.getElementById('pause').click()")
        for node in 0, 2, 3, 4, 1:
            self.ring.nodes[node].kill()
        self.until("/Cannot reach node 1.*The data below is from/.test(document.getElementById('notice').innerText) && "
                   "document.getElementById('health').innerText === 'unreachable' && "
                   "document.title === 'Anel: unreachable'", "the page says that it is stale")
        self.look("stale")
        self.ring.start()
        self.until("document.getElementById('notice')?.hidden && "
                   "document.getElementById('health')?.innerText === 'healthy'", "the page goes on by itself")
        self.forget_lost_connections()

    def test_everything_is_reachable_by_keyboard_and_the_focus_is_visible(self):
        reached = []
        while self.focus_moves_on():
            reached.append(self.browser.ask("document.activeElement.id || document.activeElement.className || "
                                            "document.activeElement.getAttribute('href')"))
            self.assertNotIn(self.browser.ask("getComputedStyle(document.activeElement).outlineStyle"), ("none", ""),
                             reached[-1])
            self.assertLess(len(reached), 50, reached)
        self.assertEqual(reached, ["skip", "search", "epoch_back", "back", "forward", "pause", "hops", "output", "scroll",
                                   "status", "metrics", "readyz"])
        self.browser.ask("document.getElementById('pause').focus()")
        self.browser.press(" ", "Space", " ")
        self.assertEqual(self.browser.ask("document.getElementById('pause').textContent"), "Resume")
        push_text(self.ring, 0, "while it pauses")
        time.sleep(1.5)  # three pictures: that nothing happens can only be waited for
        self.assertNotIn("while it pauses", self.browser.ask("document.getElementById('output').innerText"))
        self.browser.press(" ", "Space", " ")
        self.until("document.getElementById('output').innerText.includes('while it pauses')", "it goes on")

    def test_the_diagram_and_the_table_agree_on_the_token_holder(self):
        self.until("shown?.ring.parked && shown.ring.alive.length === 5 && (window.rest = shown)", "the ring is idle")
        self.browser.ask("""document.getElementById('pause').click();
            window.drawn = (holders, parked, seen_by, hop) => {
                const nodes = rest.picture.nodes.map((node) => ({...node, status: {...node.status, state: 'operational',
                    epoch: 999, members: rest.ring.members, holder: holders.includes(node.id), parked}}));
                draw({...rest.picture, nodes, token: {epoch: 999, hop, seen_by, open: null}});
                const all = (selector) => [...document.querySelectorAll(selector)];
                const centre = (one) => { const box = one.getBoundingClientRect(); return [box.x + box.width / 2, box.y + box.height / 2]; };
                const [x, y] = centre(at('token'));
                const delay = (arc) => arc.getAnimations()[0]?.effect.getTiming().delay;
                return [all('.member .body').map(centre).findIndex(([a, b]) => Math.hypot(a - x, b - y) < 50),
                        all('#nodes tbody tr').map((row) => row.cells[2].textContent).join(),
                        at('picture_text').textContent.match(/The token (.*?node \\d)/)[1],
                        all('.arc').filter((arc) => delay(arc) != null).sort((a, b) => delay(a) - delay(b))
                            .map((arc) => all('.arc').indexOf(arc))];
            }; 0""")
        # The last item lists the animated links, each by the node where it starts.
        for arguments, expected in (("[4], true, 4, 4", [4, ",,,,parked here", "is parked at node 4", []]),
                                    ("[4], false, 4, 4", [4, ",,,,here", "is at node 4", []]),
                                    ("[0, 1], false, 1, 6", [1, ",here,,,", "is at node 1", [4, 0]]),
                                    ("[], false, 2, 98", [2, ",,last seen here,,", "was last seen at node 2", [2, 3, 4, 0, 1]])):
            self.assertEqual(self.browser.ask(f"drawn({arguments})"), expected)
        self.browser.prefer(reduced_motion="reduce")
        self.assertEqual(self.browser.ask("drawn([3], false, 3, 103)"), [3, ",,,here,", "is at node 3", []])

    def test_the_last_round_on_the_page_matches_the_ledger(self):
        """The hop delay usually puts all messages in one round, but the expectations come from whatever was written."""
        for output_format, each in ("classic", 1), ("jsonl", 4):
            settings = {"ANEL_FORMAT": output_format, "ANEL_HOP_DELAY_MS": "100"}
            with self.subTest(output_format), Ring(BINARIES, 3, settings=settings, http=True) as ring:
                ring.wait_healthy()
                self.browser.open(ring.page_link(1))
                self.until("document.querySelectorAll('.member').length === 3 && !at('last_none').hidden", "there is no round")
                with contextlib.ExitStack() as stack:
                    clients = [stack.enter_context(Dealer(ring, node, f"client {node}", 1)) for node in range(3)]
                    for client in clients:
                        client.hello()
                    for client, offset in zip(clients, (3, 1, 2)):
                        client.push(1, [[2**60 + 10 * number + offset, f"<b>olá {number}{offset}".encode()] for number in range(each)])
                    for client in clients:
                        client.receive_ack(each)
                self.check_last_round(ring)
                for node in range(3):
                    self.check_writer(ring, node)
                self.open(1)

    def check_last_round(self, ring):
        stored = [json.loads(line) for line in ring.anel("read", ring.data, "--json").stdout.splitlines()]
        last = [row for row in stored if row["round"] == stored[-1]["round"]]
        self.until(f"at('last_number').textContent === 'round {last[0]['round']}'", "the round is shown")
        self.assertEqual(self.browser.ask("[...at('last_messages').rows].map((row) => [...row.cells].map((cell) => cell.textContent))"),
                         [[str(row["sequence"]), f"node {row['node']}", *([str(row["timestamp"])] if "timestamp" in row else []),
                           row["message"]] for row in last[:10]])
        bids = re.findall(r"Node (\d) added (\d+)", self.browser.ask("at('last_bids').textContent"))
        self.assertEqual({int(node): int(count) for node, count in bids}, collections.Counter(row["node"] for row in last))
        self.assertEqual(self.browser.ask("at('last_more').textContent"), f"and {len(last) - 10} more" if len(last) > 10 else "")
        for name, width, phone in ("phone", 360, True), ("screen", 1200, False):
            self.browser.screen(width, 800, phone)
            self.assertLessEqual(self.browser.ask("document.documentElement.scrollWidth"), width)
            self.look(f"round-{name}")

    def check_writer(self, ring, via):
        def written():
            return [ring.metrics(node.id)["anel_messages_decided_total"] for node in ring.nodes]
        before = written()
        push_text(ring, via, f"via {via}")
        writer, = (node for node, count in enumerate(written()) if count > before[node])
        self.until(f"at('last_messages').textContent.endsWith('via {via}') && "
                   f"at('last_writer').textContent === '2. Node {writer}, the winner of the vote, wrote it'", "the writer is named")

    def test_the_page_is_readable_in_both_themes_on_desktop_and_phone(self):
        grounds = set()
        for scheme in ("light", "dark"):
            self.browser.prefer(color_scheme=scheme)
            for name, width, phone in (("screen", 1200, False), ("phone", 360, True)):
                self.browser.screen(width, 800, phone)
                wide = self.browser.ask("document.documentElement.scrollWidth")
                self.assertLessEqual(wide, width, "nothing stands out of the page at its side")
                self.look(f"{scheme}-{name}")
            ground, ink, quiet = (self.browser.ask(f"getComputedStyle(document.querySelector('{element}')).{what}")
                                  for element, what in (("section", "backgroundColor"), ("body", "color"),
                                                        (".quiet", "color")))
            self.assertGreater(contrast(ground, ink), 7)
            self.assertGreater(contrast(ground, quiet), 4.5)
            grounds.add(ground)
        self.assertEqual(len(grounds), 2, "dark is not light")

    def test_every_element_has_an_accessible_name_where_one_is_allowed(self):
        self.assertEqual(self.browser.ask("document.documentElement.lang"), "en")
        nameless = self.browser.ask("""[...document.querySelectorAll('svg, button, a, [tabindex], table, section')]
            .filter((one) => !(one.getAttribute('aria-label') || one.getAttribute('aria-labelledby') ||
                               one.textContent.trim())).map((one) => one.outerHTML)""")
        self.assertEqual(nameless, [])
        self.until("/now .*, peak/.test(document.querySelector('.chart svg').getAttribute('aria-label'))",
                   "a chart shows its metrics")


def contrast(one, other):
    """Of two colours as computed styles have them, by the WCAG."""
    def light(colour):
        parts = [int(part) / 255 for part in colour[colour.index("(") + 1:-1].split(",")[:3]]
        red, green, blue = [part / 12.92 if part <= 0.04045 else ((part + 0.055) / 1.055) ** 2.4 for part in parts]
        return 0.2126 * red + 0.7152 * green + 0.0722 * blue
    bright, dark = sorted((light(one), light(other)), reverse=True)
    return (bright + 0.05) / (dark + 0.05)


if __name__ == "__main__":
    enter_private_network()
    main()
