"""Tests the status page's space-time diagram in a real browser, against what real nodes did."""

import importlib.util
import json
import re
import shutil
import unittest

from tests.support.process import BINARIES, Ring, file_bytes, main, push_text, skip_file, wait_until
from tests.support.ring import FAST_FAILOVER, FAST_MODE, Dealer

if not shutil.which("chromium") or not importlib.util.find_spec("websocket"):
    skip_file("chromium or python3-websocket is not installed")

from tests.programs.aneld.page.browser import Browser, enter_private_network

SENTENCES = "[...document.querySelectorAll('#hops .sentence')].map((one) => one.textContent).join('\\n')"


class Diagram(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(Browser())
        cls.ask = cls.browser.ask

    def start(self, nodes, **settings):
        self.ring = self.enterContext(Ring(BINARIES, nodes, settings=settings, http=True))
        self.addCleanup(self.browser.open, "about:blank")
        self.ring.wait_healthy()
        self.browser.screen(1200, 1200)
        self.browser.open(f"http://127.0.0.1:{self.ring.http[0]}/")
        self.wait_shown("begins with a new token")

    def tearDown(self):
        self.assertEqual([text for text in self.browser.complaints if "Failed to load resource" not in text], [])

    def wait_shown(self, pattern):
        self.browser.until(f"new RegExp({json.dumps(pattern)}, 's').test({SENTENCES})", "the diagram shows it")

    def click(self, element):
        box = self.ask(f"{element}.scrollIntoView({{block: 'nearest'}}), {element}.getBoundingClientRect().toJSON()")
        for kind in "mousePressed", "mouseReleased":
            self.browser.call("Input.dispatchMouseEvent", type=kind, x=box["x"] + 9, y=box["y"] + 9, button="left", clickCount=1)

    def click_row(self, words):
        self.ask("paused || at('pause').click()")
        self.click(f"[...at('hops').children].findLast((row) => row.textContent.includes('{words}'))")

    def step(self):
        """Returns the selected sentence, the holder in the ring, and the votes in the table."""
        return self.ask("""[document.querySelector('[aria-current] .sentence').textContent,
            document.querySelector('.member.holder')?.dataset.node, [...at('ballots').rows].map((row) => row.cells[3].textContent)]""")

    def elect(self, *timestamps):
        """Sends a message to each node, again and again until one round has them all."""
        clients = [self.enterContext(Dealer(self.ring, node, f"{timestamps[0]}-{node}", 1)) for node in range(len(timestamps))]
        for client in clients:
            client.hello()
        numbers = iter(range(1, 1000))

        def is_one_round():
            number = next(numbers)
            for client, timestamp in zip(clients, timestamps):
                client.push(number, [[timestamp, b"bid"]])
            for client in clients:
                client.receive_ack(number)
            return len(self.ring.output().rounds[-1]) == len(clients)
        wait_until(is_one_round, "all nodes bid in one round")

    def test_a_click_a_key_and_a_button_step_through_a_vote(self):
        self.start(3, ANEL_HOP_DELAY_MS="200")
        self.elect(100, 99, 2**62)
        self.wait_shown("Node 1 wins the vote, and writes 3 messages")
        first = [f"Node 2 votes for node 1: 99 is earlier than {2**62}", "2", ["–", "candidate", "for node 1"]]
        second = ["Node 0 votes for node 1: 99 is earlier than 100", "0", ["for node 1", "candidate", "for node 1"]]
        self.click_row("writes 3 messages")
        self.assertEqual(self.step()[1:], ["1", second[2]])
        self.click("at('back')")
        self.assertEqual(self.step(), second)
        for key, expected in ("ArrowLeft", first), ("ArrowRight", second), ("ArrowUp", first):
            self.browser.press(key)
            self.assertEqual(self.step(), expected)
        self.elect(7, 7, 7)
        self.wait_shown("Node 2 votes for node 0: both have 7, and the lower id wins\nNode 0 wins")
        self.assertEqual(self.step(), first, "new hops do not disturb a paused page")
        self.click("at('forward')")
        self.assertEqual(self.step(), second)

        self.browser.screen(360, 800, phone=True)
        self.assertEqual(self.ask("document.documentElement.scrollWidth"), 360)
        self.assertEqual(self.ask("new Set([...document.querySelectorAll('#vote thead th')].map((one) => one.offsetTop)).size"), 1)
        self.assertEqual(self.ask("""[...document.querySelectorAll('#hops, #vote th, #vote td:last-child')]
            .filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.textContent)"""), [])
        self.click("at('pause')")
        self.browser.until("!document.querySelector('[aria-current]') && /messages/.test(at('centre_2').textContent)", "it is live")

    def test_a_step_shows_its_own_round_and_on_a_phone_the_whole_timestamps(self):
        self.start(3, ANEL_HOP_DELAY_MS="200")
        self.browser.open(self.ring.page_link())
        self.browser.screen(360, 800, phone=True)
        self.elect(1799150123456789, 1799150123456788, 2**62)
        self.wait_shown("Node 1 wins the vote, and writes 3 messages")
        lines = file_bytes(f"{self.ring.data}/output.txt").decode().splitlines()[-7:]
        number = json.loads(self.ring.anel("read", self.ring.data, "--json", "-n", "1").stdout)["round"]
        push_text(self.ring, 0, "a later round")
        self.browser.until("at('output').textContent.includes('a later round')", "the page shows the newest lines")
        self.click_row("writes 3 messages")
        for _ in range(3):
            self.browser.until(f"at('output').textContent === {json.dumps(''.join(lines))}", "the round's lines are shown")
            self.assertEqual(self.ask("at('last_number').textContent"), f"round {number}")
            self.assertIn("1799150123456788", self.ask("at('ballots').textContent"))
            self.assertEqual(self.ask("[...at('ballots').querySelectorAll('td')].filter((one) => one.scrollWidth > one.clientWidth).length"), 0)
            self.click("at('back')")
        self.click("at('pause')")
        self.browser.until("at('output').textContent.includes('a later round')", "the page is live again")

    def test_a_pause_during_a_vote_gets_its_round_and_marks_the_rest_as_old(self):
        self.start(3, ANEL_HOP_DELAY_MS="400")
        self.browser.open(self.ring.page_link())
        self.browser.until("window.pauseAt && !location.hash && shown && at('output').hidden === false", "the page has the token")
        self.ask("""window.usual = drawDiagram; drawDiagram = (isPaused) => {
            usual(isPaused);
            if (!paused && isOpenVote(diagram.rows.at(-1))) at('pause').click();
        }; 0""")

        def has_paused():
            push_text(self.ring, 0, r'{"name":"Jo\u00e3o","path":"\\u00e3","flip":"\u202e"}')
            return self.ask("paused")
        wait_until(has_paused, "the page pauses during a vote")
        self.browser.until("at('output').textContent.includes('flip')", "the round's lines are shown")
        self.assertIn(r'{"name":"João","path":"\\u00e3","flip":"\u202e"}', self.ask("at('last_messages').textContent"))
        self.assertIn("paused, as of", self.ask("at('nodes_title').textContent"))
        self.ask("drawDiagram = usual; at('pause').click()")
        self.assertNotIn("paused", self.ask("at('nodes_title').textContent"))

    def test_no_step_near_a_gap_shows_an_older_round(self):
        self.start(3, ANEL_TOKEN_TIMEOUT_MS="3000", **FAST_FAILOVER)
        for node in 1, 0:
            push_text(self.ring, node, f"written by node {node}")
        self.wait_shown("writes 1 message as round 2")
        self.ring.nodes[0].pause()
        push_text(self.ring, 1, "after the freeze")
        self.browser.until(f"location.port === '{self.ring.http[1]}'", "node 1 serves the page")
        self.wait_shown("as round 1\n.*no record.*Node 0 is frozen.*writes 1 message")
        rounds = self.ask("""diagram.rows.filter((row) => ['missed', 'silent', 'epoch'].includes(row.kind))
            .map((row) => (stepTo(row), at('output_bytes').textContent))""")
        self.assertEqual(set(rounds), {""})

    def test_a_node_that_was_frozen_does_not_rewrite_what_it_missed(self):
        self.start(5, ANEL_TOKEN_TIMEOUT_MS="3000", **FAST_FAILOVER)
        self.ring.nodes[1].pause()
        push_text(self.ring, 0, "needs the token")
        self.ring.wait_healthy([0, 2, 3, 4])
        self.ring.nodes[3].kill()
        self.ring.wait_healthy([0, 2, 4])
        self.ring.nodes[1].resume()
        self.ring.wait_healthy([0, 1, 2, 4])
        story = "Node 3 is dead[^\n]*\nEpoch[^\n]*\n([^E][^\n]*\n)*Epoch [^\n]*: node 1 joined"
        self.wait_shown(story)
        self.ring.nodes[0].kill()
        self.browser.until(f"location.port === '{self.ring.http[1]}'", "node 1 serves the page")
        self.wait_shown(story + ".*Node 0 is dead")
        self.assertNotIn("node 3 was dropped", file_bytes(self.ring.nodes[1].log).decode())

    def test_laps_without_a_vote_are_folded_until_they_are_selected(self):
        self.start(4, ANEL_HOP_DELAY_MS="20")
        push_text(self.ring, 1, "hello")
        self.wait_shown(r"writes 1 message as round 1\n4 hops pass on the result of round 1")
        with Dealer(self.ring, 2, "silent", 1) as client:
            client.hello()  # opening a session takes a round without messages
        self.wait_shown(r"\d hops without messages\nNode \d wins the vote, and writes round 2, without messages")
        self.assertEqual(self.ask("[...at('hops').querySelectorAll('.hop.idle')].filter((row) => /the candidate/.test(row.textContent))"), [])
        self.click_row("result of round 1")
        self.assertEqual(self.step()[0], "Node 1 passes on the result of round 1")
        self.assertRegex(self.ask(SENTENCES), r"(\nNode \d passes on the result of round 1){4}")
        self.assertEqual(self.ask("at('pause').textContent"), "Resume")
        self.click("at('pause')")
        self.assertEqual(self.ask("at('pause').textContent"), "Pause")
        self.assertIn("4 hops pass on the result of round 1", self.ask(SENTENCES))

    def test_a_large_bid_that_its_node_keeps_is_shown_like_any_other(self):
        self.start(3)
        push_text(self.ring, 1, "x" * 100_000)
        self.wait_shown(r"Node 1 stands as the candidate, with \d+\nNode 2 votes for node 1[^\n]*\nNode 0 votes for node 1[^\n]*\n"
                        "Node 1 wins the vote, and writes 1 message")
        self.click_row("writes 1 message")
        self.assertEqual(self.ask("[...at('ballots').rows].map((row) => row.cells[1].textContent)"), ["–", "1", "–"])

    def test_every_hop_is_drawn_in_order_or_marked_as_missed(self):
        self.start(3, ANEL_LOG="debug")

        def push(count):
            for _ in range(count):
                push_text(self.ring, 1, "hello")
            return f"writes 1 message as round {self.ring.status(1)['round']}\\b"
        self.wait_shown(first := push(1))
        self.ask("window.usual = fetchPicture; fetchPicture = async () => null; 0")  # as in a tab that sleeps
        last = push(60)
        self.ask("fetchPicture = usual; 0")
        self.wait_shown(first + ".*This page has no record of \\d+ hops.*" + last)
        rows = self.ask("diagram.rows.slice(diagram.rows.findLastIndex((row) => row.kind === 'epoch'))")
        self.browser.open("about:blank")
        self.ring.stop()
        logs = "".join(file_bytes(node.log).decode() for node in self.ring.nodes)
        hop = 1
        for row in rows:
            if row["kind"] == "missed":
                hop += int(re.match(r"(\d+) hop", row["what"])[1])
            elif row["kind"] == "hop":
                hop += 1
                self.assertEqual(row["hop"], hop)
                self.assertIn(f"hop {hop}: node {row['node']} ", logs)
        self.assertGreater(hop, 180)

    def test_a_kill_a_stop_and_a_freeze_are_told_apart(self):
        self.start(4, ANEL_TOKEN_TIMEOUT_MS="3000", **FAST_FAILOVER)  # so that a busy machine drops no node
        for node, fault, sentence in (3, "kill", "is dead"), (2, "stop", "leaves the ring"), (1, "pause", "is frozen"):
            self.ring.wait_healthy(range(node + 1))
            getattr(self.ring.nodes[node], fault)()
            push_text(self.ring, 0, "needs the token")
            self.wait_shown(f"Node {node} {sentence}[^\n]*\nEpoch")
        self.browser.screen(360, 800, phone=True)
        push_text(self.ring, 0, "one more row")
        self.browser.until("at('hops').scrollHeight - at('hops').scrollTop < at('hops').clientHeight + 2", "the list follows the ring")
        self.click("at('epoch_back')")
        self.assertRegex(self.step()[0], r"^Epoch \d+ begins with a new token")
        self.click_row("Node 3 is dead")
        self.assertTrue(self.ask("Boolean(document.querySelector('.member.gone[data-node=\"3\"]'))"))

    def test_a_fenced_write_is_shown_before_the_next_epoch_of_its_node(self):
        self.start(2, **FAST_FAILOVER)
        sleeper, other = self.ring.nodes
        other.stop()
        push_text(self.ring, 0, "node 0 has the token")
        self.ring.wait_healthy([0])
        epoch = self.ring.status(0)["epoch"]
        self.browser.open("about:blank")
        sleeper.pause()
        other.start()
        push_text(self.ring, 1, "node 1 has a new token")
        other.stop()
        sleeper.resume()
        push_text(self.ring, 0, "node 0 tries its old token")
        self.browser.open(f"http://127.0.0.1:{self.ring.http[0]}/")
        self.wait_shown(f"Node 0 is fenced: it cannot write with the old token of epoch {epoch}\nEpoch .*Node 0 writes 1 message")
        self.assertEqual(self.ask("at('hops').querySelector('.fenced').className"), "fenced")

    def test_a_fast_ring_claims_no_election_and_a_new_ledger_clears_the_diagram(self):
        self.start(2, **FAST_MODE)
        push_text(self.ring, 1, "hello")
        self.wait_shown(r"Node \d writes 1 message")
        self.ring.nodes[1].stop()
        self.ring.nodes[0].stop()
        self.ring.anel("reset", "--yes", self.ring.data)
        self.ring.nodes[0].start()
        self.wait_shown("^Epoch 1 begins[^\n]*$")


if __name__ == "__main__":
    enter_private_network()
    main()
