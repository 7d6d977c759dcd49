"""The Python reader's filters return the same messages as `anel read`, and ANEL_FEEDS selects the feeds."""

import asyncio
import os
import random

import anel
import anel.aio
from tests.support.process import SEED, TIMEOUT, main, wait_until
from tests.support.reading import ReadingTest, SingleNodeRing, blocked_open, change, json_rows, lines, numbered, run
from tests.support.relay import proxied_feed

UNICODE = os.environ | {"LC_ALL": "C.UTF-8"}
WORDS = [*"alice Alice_ são SÃO ς Σ ß ẞ İ i µ 7 ٣ - \" \\ \\n \n \\u00e3 \\u00C3 \\ud83d\\ude00 \\ud83d 😀 \\/ / 10.0.0.7".split(" "), " ", " "]
CLIENTS = ("orders/1", "orders/22", "billing", "a*b")
GLOBS = (*CLIENTS, "orders/*", "*[12]", "[^o]*", "[!b]*", r"a\*b", r"billin\g", "orders/?", "*[[:digit:]]")


def until_idle(reader, end):
    """The sequences of the messages that the reader returns, up to the ledger's end."""
    def has_passed_the_end():
        while message := reader.read(0.005):
            found.append(message.sequence)
        given = reader._tailer.position.given
        return given and given.sequence == end
    found = []
    wait_until(has_passed_the_end, "the reader is at the end", step=0)
    return found


class Python(ReadingTest):
    def test_random_filters_match_anel_read(self):
        def text(most):
            return "".join(dice.choices(WORDS, k=dice.randint(1, most)))

        def some(choose):
            return [choose() for _ in range(dice.choice((0, 0, 1, 2)))]
        dice = random.Random(SEED)
        ring = self.enterContext(SingleNodeRing("jsonl"))
        for client in CLIENTS:
            ring.write([text(9).encode() + dice.choice((b"", b"", b"\xc3")) for _ in range(100)], client)
        for _ in range(80):
            lists = {"grep": [dice.choice((str, str.swapcase))(text(1))], "exclude": some(lambda: text(2)),
                     "client": some(lambda: dice.choice(GLOBS)), "exclude_client": some(lambda: dice.choice(GLOBS))[:1]}
            flags = {"ignore_case": dice.random() < 0.5, "whole_words": dice.random() < 0.5}
            options = [f"--{name.replace('_', '-')}={value}" for name, values in lists.items() for value in values]
            options += ["-i"] * flags["ignore_case"] + ["-w"] * flags["whole_words"]
            wanted = [row["sequence"] for row in json_rows(self.run_ok("read", ring.data, "--json", *options, env=UNICODE))]
            with anel.Reader(ring.feed(0), **lists, **flags, follow=False) as reader:
                self.assertEqual([one.sequence for one in reader], wanted, (options, SEED))

    def test_a_reader_that_does_not_follow_stops_where_the_log_ended(self):
        async def sequences(**options):
            async with anel.aio.Reader(ring.feed(0), follow=False, **options) as reader:
                found = [one.sequence async for one in reader]
                self.assertTrue(reader.at_end and await reader.done())
                return found
        ring = self.filled(2)
        for options, wanted in (({"start": 13}, [13, 14]), ({"start": "end"}, []), ({"start": 99}, []), ({"grep": "absent"}, []),
                                ({"name": "job", "start": 14}, [14]), ({"name": "job"}, [])):
            self.assertEqual(asyncio.run(asyncio.wait_for(sequences(**options), TIMEOUT)), wanted, options)
        for end, grep in (14, ()), (15, "message"):
            with anel.Reader(ring.feed(0), follow=False, grep=grep) as reader:
                reader.read(TIMEOUT)
                ring.write([b"a later message"])
                self.assertEqual([one.sequence for one in reader], list(range(2, end + 1)))

    def test_a_search_does_not_end_at_a_timeout_or_at_the_end_of_another_ring(self):
        ring, empty = self.filled(2), self.enterContext(SingleNodeRing())
        with anel.Reader(empty.feed(0), follow=False) as reader:
            self.assertEqual(list(reader), [])
        with anel.Reader(ring.feed(0), follow=False, grep="message 13") as reader:
            with blocked_open(ring.file(2)):
                self.assertEqual((reader.read(1.5), reader.at_end), (None, False))
            [match] = reader
        with anel.Reader([empty.feed(0), ring.feed(0)], follow=False, start=match.cursor) as reader:
            self.assertEqual([one.sequence for one in reader], [14])

    def test_a_vowel_sign_is_part_of_its_word_in_old_and_new_messages(self):
        ring = self.enterContext(SingleNodeRing())
        with anel.Reader(ring.feed(0), exclude=["कमल", "ด"], whole_words=True) as reader:
            for end in 4, 8:
                ring.write([word.encode() for word in ("कमल", "कमला", "ด", "ดี")])
                self.assertEqual(until_idle(reader, end), [end - 2, end])

    def test_a_follower_gets_its_match_while_a_search_is_stuck(self):
        ring = self.filled(2)
        with anel.Reader(ring.feed(0), start=14, grep="message") as reader:
            self.assertEqual(reader.read(TIMEOUT).sequence, 14)
            with blocked_open(ring.file(2)) as wait_until_opened:
                self.start("read", ring.feed(0), "--grep", "message")
                wait_until_opened()
                ring.write([b"other" * 100_000, b"a new message"])
                self.assertEqual(reader.read(TIMEOUT).payload, b"a new message")

    def test_a_filtered_reader_commits_its_cursor_past_non_matching_messages(self):
        ring = self.filled(2)
        with proxied_feed(ring.feed(0)) as (feed, exchanges), anel.Reader(feed, grep="e 3", name="alerts") as reader:
            self.assertEqual(reader.read(TIMEOUT).payload, b"message 3")
            ring.write([b"other", b"the 3rd", b"another"])
            self.assertEqual((reader.read(TIMEOUT).payload, reader.done(TIMEOUT)), (b"the 3rd", True))
        self.assertEqual(sum(len(response[3]) for _, response in exchanges if response[0] in ("matches", "messages")), 2)
        self.assertRegex(self.run_ok("reader", "list", ring.data), rb"alerts +17 +0")

    def test_a_filtered_reader_returns_earlier_matches_before_reporting_damage(self):
        async def payloads(start):
            async with anel.aio.Reader(ring.feed(0), start=start, grep="message 1") as reader:
                found.append((await reader.read(TIMEOUT)).payload)
                await reader.read(TIMEOUT)
        ring, found = self.filled(2), []
        change(ring.file(1), b"message 3", b"massage 3")
        with self.assertRaisesRegex(anel.Unreadable, "sequences 3 to 4 cannot be read") as raised:
            asyncio.run(payloads("oldest"))
        asyncio.run(payloads(raised.exception.resume))
        self.assertEqual(found, [b"message 1", b"message 10"])

    def test_an_invalid_filter_is_refused_with_a_list_of_valid_values(self):
        for options, error, why in (({"grep": ""}, ValueError, "grep must not contain an empty pattern"),
                                    ({"exclude": [3]}, TypeError, "exclude is .3.; it must be a str or bytes"),
                                    ({"grep": "x" * 4097}, ValueError, "the limit is 32 patterns and 4096 bytes"),
                                    ({"client": ["x"] * 33}, ValueError, "the limit is 32 patterns"),
                                    ({"client": "x", "ignore_case": True}, ValueError, "ignore_case requires grep or exclude")):
            self.assertRaisesRegex(error, why, anel.Reader, "127.0.0.1:1", **options)
        with anel.Reader(self.filled(0).feed(0), client="writer") as reader:
            self.assertRaisesRegex(anel.Unreadable, "requires jsonl", reader.read, TIMEOUT)


class FeedsVariable(ReadingTest):
    def test_command_line_sources_override_the_feeds_variable(self):
        ring = self.filled(0)
        good, bad = (os.environ | {"ANEL_FEEDS": feeds, "ANEL_DATA": "/nonexistent"} for feeds in (ring.feed(0), ring.data))
        for words, environment in (["read"], good), (["watch", "-n", 2, "--count", 2], good), (["read", ring.data], bad):
            self.assertEqual(run(*words, "--raw", env=environment), (0, lines(numbered(1, 2)), ""))
        self.assertEqual(run("read", "--grep", "2", "-B", 1, "--raw", env=good)[1], lines(numbered(1, 2)))
        self.assert_fails(run("read", env=bad), 2, "invalid ANEL_FEEDS '.*': must be .* host:port")


if __name__ == "__main__":
    main()
