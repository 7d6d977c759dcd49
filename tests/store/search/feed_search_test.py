"""Tests server-side search through a feed: how much data is transferred, who may search, and how searches are queued."""

import contextlib
import os

from tests.support.process import BINARIES, Ring, main, wait_until
from tests.support.reading import ReadingTest, SingleNodeRing, blocked_open, lines, numbered, run
from tests.support.relay import feed_client, proxied_feed

ANSWER_BYTES = 256 * 1024


def search(cursor=":0:", last=2**62, grep=(), exclude=(), client=(), exclude_client=()):
    return "search", cursor, last, grep, exclude, client, exclude_client, 0, 0, 0


def kinds(exchanges):
    return {request[0] for request, _ in exchanges}


def texts(exchanges):
    """The text of the messages in each response that may have some."""
    return [b"".join(part[5] for part in response[3]) for _, response in exchanges if response[0] in ("batch", "matches")]


class Traffic(ReadingTest):
    def test_only_matching_messages_cross_the_network(self):
        ring = self.filled(3, "jsonl")
        for options in [], ["-n", 5]:
            with proxied_feed(ring.feed(0)) as (feed, exchanges):
                self.assertEqual(self.run_ok("read", feed, "--raw", "--grep", "message 2", *options), b"message 2\nmessage 20\n")
            self.assertEqual(b"".join(texts(exchanges)).count(b"\n"), 2)
            steps = [(int(request[1].split(":")[1]), int(response[1].split(":")[1])) for request, response in exchanges if request[0] == "search"]
            self.assertEqual(sum(end - begin for begin, end in steps), 20, steps)

    def test_a_large_round_is_split_into_bounded_responses(self):
        ring = self.enterContext(SingleNodeRing())
        messages = [b"%s %d %s" % ((b"even", b"odd")[number % 2], number, b"." * 10_000) for number in range(200)]
        ring.write(messages)
        ring.write([b"odd and late"])
        with proxied_feed(ring.feed(0)) as (feed, exchanges):
            self.assertEqual(self.run_ok("read", feed, "--raw", "--grep", "odd", "--rounds", 1), lines(messages[1::2]))
        self.assertLess(max(map(len, texts(exchanges))), ANSWER_BYTES + 10_100)

    def test_a_search_fails_over(self):
        def leaves_after_one_step(request):
            return "search" in kinds(first) and ["reject", "shutting_down", "this node is leaving", 0]
        ring = self.enterContext(SingleNodeRing())
        messages = [b"%s %d %s" % ((b"even", b"odd")[number % 2], number, b"." * 100_000) for number in range(14)]
        ring.write(messages)
        with proxied_feed(ring.feed(0), leaves_after_one_step) as (one, first), proxied_feed(ring.feed(0)) as (other, second):
            self.assertEqual(self.run_ok("read", one, other, "--raw", "--grep", "odd"), lines(messages[1::2]))
        self.assertEqual([b"odd 1 " in b"".join(texts(exchanges)) for exchanges in (first, second)], [True, False])
        self.assertIn(b"odd", b"".join(texts(second)))

    def test_a_search_leaves_a_replica_that_lags(self):
        ring = self.filled(1)
        with proxied_feed(ring.feed(0), lambda request: request[0] == "search" and ["matches", request[1], 0, []]) as (feed, _):
            self.assertEqual(self.run_ok("read", feed, ring.feed(0), "--raw", "--grep", "e 7"), b"message 7\n")

    def test_a_follower_is_sent_only_matches_and_stops_at_its_last_sequence(self):
        ring = self.filled(0)
        with proxied_feed(ring.feed(0)) as (feed, exchanges):
            watch = self.start("watch", feed, "--sequence", "2..5", "--grep", "message", "--raw")
            self.assertEqual(watch.stdout.readline(), b"message 2\n")
            ring.write([b"other", b"message 4", b"other", b"message 6"])
            self.assertEqual((watch.stdout.read(), watch.wait()), (b"message 4\n", 0))
        self.assertEqual(b"".join(texts(exchanges)).count(b"Mensagem"), 2)

    def test_a_search_response_that_moves_the_cursor_backward_is_an_error(self):
        ring = self.filled(1)
        with proxied_feed(ring.feed(0), lambda request: request[0] == "search" and ["matches", ":1:", 8, []]) as (feed, _):
            self.assert_fails(run("read", feed, "--sequence", "5..", "--grep", "e 7"), 1, "the response does not match the request")

    def test_the_signer_reads_every_message_without_searching(self):
        ring = self.filled(1, "jsonl")
        key = f"{ring.folder}/signing.key"
        self.run_ok("sign", "--new-key", "example.com/log", "--signing-key", key)
        with proxied_feed(ring.feed(0)) as (feed, exchanges):
            self.run_ok("sign", feed, "--signing-key", key, "--heads", f"{ring.folder}/heads", "--until-end")
        self.assertEqual((b"".join(texts(exchanges)).count(b"\n"), "search" in kinds(exchanges)), (8, False))


class Requests(ReadingTest):
    def test_a_bad_filter_gets_a_one_line_error(self):
        ring = self.filled(0)
        with feed_client(ring.feed(0)) as ask:
            for request, why in (
                    (search(grep=[""]), "the filter has an empty pattern"),
                    (search(grep=["x" * 4000], exclude=["y" * 97]), "the filter has 4097 bytes of patterns; the limit is 4096"),
                    (search(grep=["x"] * 20, exclude=["y"] * 13), "the filter has 33 patterns; the limit is 32"),
                    (search(grep="x"), "grep .* an array of up to 32 strings"),
                    (search(exclude=[7]), "an element of exclude .* a string"),
                    (search(client=["a\0b"]), r"a client pattern with a NUL byte; use \? to match"),
                    (search(client=["a"]), "filtering by client requires jsonl"),
                    (search()[:-1], "search must have 9, 11 or 12 fields .cursor, last, .* but has 8")):
                kind, code, text, _ = ask(*request)
                self.assertEqual((kind, code), ("reject", "malformed"))
                self.assertRegex(text, why)
            self.assertEqual(ask(*search(grep=["x" * 4096]))[2:], [2, []])

    def test_filters_work_with_nul_bytes_and_at_any_size(self):
        ring = self.enterContext(SingleNodeRing("jsonl"))
        ring.write([b"x" * 70_000, b"other"], "a\0b")
        self.assert_reads(ring, ["--client", "a?b", "--grep", "other"], [b"other"])
        self.assert_reads(ring, ["--grep", "x" * 70_000], [b"x" * 70_000])

    def test_a_stuck_search_blocks_neither_writers_nor_other_readers(self):
        ring = self.filled(2)
        with contextlib.ExitStack() as stack:
            feed, exchanges = stack.enter_context(proxied_feed(ring.feed(0)))
            watch = self.start("watch", ring.feed(0), "--sequence", "14..", "--grep", "message", "--raw", "--count", 2)
            self.assertEqual(watch.stdout.readline(), b"message 14\n")
            with blocked_open(ring.file(2)) as wait_until_opened:
                reader = self.start("read", feed, "--raw", "--grep", "message", "--sequence", "1..12")
                wait_until_opened()
                ring.write([b"a new message"])
                self.assertEqual(watch.stdout.readline(), b"a new message\n")
                wait_until(lambda: any(response[:2] == ["matches", request[1]] for request, response in exchanges), "the node responds without progress")
                niceness = [os.getpriority(os.PRIO_PROCESS, int(task)) for task in os.listdir(f"/proc/{ring.nodes[0].pid}/task")]
                self.assertGreaterEqual(sum(one >= 10 for one in niceness), 2, "the threads of retention and of searches")
            self.assertEqual((reader.stdout.read(), reader.wait()), (lines(numbered(1, 12)), 0))


class Access(ReadingTest):
    def test_searching_needs_read_permission(self):
        ring = self.enterContext(Ring(BINARIES, 1, settings={"ANEL_READ_ACCESS": "restricted", "ANEL_LOG": "debug"}, feeds=True))
        ring.wait_healthy()
        with feed_client(ring.feed(0)) as ask:
            self.assertRegex(ask(*search(grep=["x"]))[2], "this feed needs a key")
        ring.anel_key("new", "shop", "--rights", "push")
        ring.anel_key("new", "support", "--rights", "read")
        ring.wait_served("shop")

        def searched(name):
            return run("read", ring.feed(0), "--key", ring.key_file(name), "--exclude", "very-secret", "-n", 1, "--raw")[:2]
        wait_until(lambda: searched("support") == (0, b"in\n"), "the feed knows the key")
        self.assertEqual([searched(name) for name in ("support", "shop")], [(0, b"in\n"), (4, b"")])
        ring.stop()
        log = ring.log_tail(0, 10**6)
        self.assertEqual((log.count("search by "), "search by key support at the feed" in log, "very-secret" in log), (1, True, False))


if __name__ == "__main__":
    main()
