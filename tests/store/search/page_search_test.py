"""Tests the search endpoint of the status page. It returns the same results as `anel read`, and only to authorized readers."""

import concurrent.futures
import datetime
import glob
import json
import os
import random
import urllib.parse
import urllib.request

from tests.support.process import SEED, TIMEOUT, main, output_bytes, wait_until
from tests.support.reading import FORMATS, ReadingTest, SingleNodeRing, blocked_open, change, json_rows, numbered

ELSEWHERE = {"X-Forwarded-For": "192.0.2.1"}


def with_token(ring):
    return {"Authorization": f"Bearer {ring.search_token()}"}


def steps(ring, limit=50, **query):
    while True:
        status, _, body = ring.get("/search/results?" + urllib.parse.urlencode(query | {"limit": limit}), headers=with_token(ring))
        assert status == 200, body
        step = json.loads(body)
        yield step
        if step["after"] >= step["last"] if "after" in query else step["before"] <= step["first"]:
            return
        query |= {name: step[name] for name in ("before", "after") if name in step}


def lines_of(all_steps):
    """Oldest first."""
    return "".join(reversed([message["line"] for step in all_steps for message in step["messages"]])).encode()


def sequences_of(all_steps):
    return [json.loads(message["line"])["sequence"] for step in all_steps for message in step["messages"]]


def warnings_of(all_steps):
    return list({subject: text for step in all_steps for subject, text in step["warnings"].items()}.values())


def bearer(link):
    return {"Authorization": "Bearer " + link.partition("?token=")[2]}


class Results(ReadingTest):
    def test_random_searches_match_anel_read(self):
        for output_format in FORMATS:
            dice = random.Random(f"{SEED} {output_format}")
            words = [b"alice ", b"ALICE", b"order-17 ", b'"Jos\\u00e9"', b"a+b&c=%", b"\n", b"\xff", b"." * 30_000]
            ring = self.enterContext(SingleNodeRing(output_format, http=True, ANEL_COMPRESS="zstd"))
            for number in range(1, 31):
                ring.write([b"".join(dice.choices(words, k=dice.randrange(4))) for _ in range(dice.randrange(1, 12))], f"shop/{number % 3}")
                if number % 12 == 0:
                    ring.rotate()
            times = [row["time"] for row in json_rows(self.run_ok("read", ring.data, "--json"))]
            for _ in range(25):
                query = {"text": dice.choice(("alice", "José", "e order-17 ", "a+b&c=%", "", "nothing")),
                         "exclude": dice.choice(("", "", "ALICE  order")),
                         "sender": dice.choice(("", "", "shop/1", "*[02]", "shop", "sho")) * (output_format == "jsonl")}
                query = {name: value for name, value in query.items() if value}
                query |= {name: 1 for name in ("phrase", "ignore_case", "whole_words") if "text" in query and dice.random() < 0.4}
                options = [f"--grep={text}" for text in ([query["text"]] if "phrase" in query else query.get("text", "").split())]
                options += [f"--exclude={word}" for word in query.get("exclude", "").split()]
                options += [f"--client={query['sender']}{below}" for below in ("", "/*") if "sender" in query]
                options += [option for name, option in (("ignore_case", "-i"), ("whole_words", "-w")) if name in query]
                for name, time in zip(("since", "until"), sorted(dice.sample(times, 2))):
                    if dice.random() < 0.3:
                        query[name] = round(datetime.datetime.fromisoformat(time).timestamp() * 1e6)
                        options += [f"--{name}", time]
                found = list(steps(ring, dice.choice((7, 1000)), **query))
                self.assertEqual(lines_of(found), self.run_ok("read", ring.data, "--json", *options), (query, SEED))
                self.assertLess(max(len(lines_of([step])) for step in found), 256 * 1024 + 130_000)
                after = dice.randrange(1, len(times) + 1)
                self.assertEqual(sequences_of(steps(ring, 7, after=after, **query)),
                                 [one for one in reversed(sequences_of(found)) if one > after], (query, after, SEED))

    def test_a_search_for_a_whole_word_does_not_read_what_the_index_rules_out(self):
        ring = self.enterContext(SingleNodeRing("jsonl", http=True, ANEL_COMPRESS="zstd"))
        dice = random.Random(1)  # other data could cause a false positive in the index
        ring.write([b"order ORD7788123"])
        ring.rotate()
        for _ in range(40):
            ring.write([dice.randbytes(20_000).hex().encode()])
        ring.rotate()
        wait_until(lambda: os.path.exists(f"{ring.data}/.anel/words2/2") and not ring.file(2).exists(), "the archive is indexed")
        with open(f"{ring.file(2)}.zst", "r+b") as archive:  # a search that reads this reports damage
            archive.seek(1000)
            archive.write(bytes(os.path.getsize(archive.name) - 20_000))
        for options in {"whole_words": 1}, {}:
            found = list(steps(ring, text="ORD7788123", **options))
            self.assertEqual((sequences_of(found), any(step["warnings"] for step in found)), ([1], not options))

    def test_highlights_cover_the_escape_sequences_in_a_match(self):
        ring = self.enterContext(SingleNodeRing("jsonl", http=True))
        ring.write([rb'"Jos\u00e9" ' + "JOSÉ".encode()])
        self.assertEqual(next(steps(ring, text="josé", ignore_case=1))["messages"][0]["marks"], [[1, 10], [12, 17]])

    def test_a_search_reports_gaps_and_continues_past_them(self):
        ring = self.enterContext(SingleNodeRing("jsonl", http=True))
        ring.fill(4)
        ring.remove(1)
        ring.file(3).unlink()
        change(ring.file(4), b"message 21", b"massage 21")
        found = list(steps(ring, text="message", since=1))
        self.assertEqual([row["sequence"] for row in json_rows(lines_of(found))], [*range(7, 13), 19, 20, *range(23, 27)])
        self.assertEqual(sequences_of(steps(ring, after=1)), sequences_of(found)[::-1])
        self.assertCountEqual([warning.split(":")[0] for warning in warnings_of(found)], [
            "the log starts at sequence 7; older messages were removed", "sequences 13 to 18 cannot be read", "sequences 21 to 22 cannot be read"])

    def test_missing_archives_give_one_warning_however_large_they_are(self):
        ring = self.enterContext(SingleNodeRing("jsonl", http=True, ANEL_COMPRESS="zstd"))
        for _ in range(4):
            for _ in range(20):
                ring.write([b"needle", b"x" * 100_000])
            ring.rotate()
        wait_until(lambda: len(glob.glob(f"{ring.data}/.anel/words2/*")) == 4 and not ring.file(4).exists(), "the archives are indexed")
        for number, missing in (3, "81 to 120"), (2, "41 to 120"), (1, "1 to 120"):
            os.remove(f"{ring.file(number)}.zst")
            for query in {"text": "needle"}, {"text": "absent", "whole_words": 1}:
                found = warnings_of(steps(ring, **query))
                self.assertEqual([warning.split(":")[0] for warning in found], [f"sequences {missing} cannot be read"], query)

    def test_an_exact_sender_leaves_out_the_ids_below_it(self):
        ring = self.enterContext(SingleNodeRing("jsonl", http=True))
        for sender in "orders", "orders/eu", "orders/", "orders":
            ring.write([b"paid"], sender)
        self.assertEqual(sequences_of(steps(ring, sender="orders")), [4, 3, 2, 1])
        for sender, expected in ("orders", [4, 1]), ("orders/", [3]), ("orders/eu", [2]):
            self.assertEqual(sequences_of(steps(ring, sender=sender, exact_sender=1)), expected)

    def test_a_bad_query_gets_a_one_line_error(self):
        ring = self.enterContext(SingleNodeRing("classic", http=True))
        self.assertEqual(lines_of(steps(ring)), b"")
        for query, why in (("text=%zz", "invalid parameter; use text"), ("limit=0", "a positive number"), ("text=", "an empty pattern"),
                           ("since=2&until=1", "ends before it starts"), ("text=" + "x" * 4097, "the limit is 4096"), ("sender=a", "requires jsonl")):
            status, _, body = ring.get("/search/results?" + query, headers=with_token(ring))
            self.assertEqual((status, why in body, body.count("\n")), (400, True, 1), body)

    def test_results_and_thus_downloads_skip_erased_messages(self):
        ring = self.enterContext(SingleNodeRing("jsonl", http=True))
        for _ in range(2):
            ring.write(numbered(1, 3))
        self.run_ok("erase", ring.data, "--sequence", "1,5", "--reason", "a message", "--yes")
        for query in {}, {"text": "e"}, {"exclude": "nothing"}:
            self.assertEqual(lines_of(steps(ring, **query)), self.run_ok("read", ring.data, "--json"))
            self.assertEqual(sorted(sequences_of(steps(ring, **query))), [2, 3, 4, 6, 7])

    def test_stuck_searches_block_neither_other_visitors_nor_health_checks_nor_the_feed(self):
        ring = self.enterContext(SingleNodeRing("jsonl", http=True))
        ring.fill(2)
        token = bearer(ring.link("--search"))
        with concurrent.futures.ThreadPoolExecutor(40) as pool, blocked_open(ring.file(2)) as wait_until_opened:
            def search(visitor):
                return pool.submit(ring.get, "/search/results?limit=50", headers=token | {"X-Forwarded-For": visitor})
            first = search("192.0.2.1")
            wait_until_opened()
            greedy = [search(f"198.51.100.{forged}, 192.0.2.1") for forged in range(10)]
            wait_until(lambda: sum(one.done() for one in greedy) == 7, "one visitor has only three waiting searches")
            others = [search(f"192.0.2.{visitor}") for visitor in range(2, 12)]
            wait_until(lambda: any(one.done() for one in others), "one address has only half of the queue")
            wait_until(lambda: ring.get("/readyz")[0] == 200, "the node is ready")
            self.assertEqual(self.run_ok("read", ring.feed(0), "--grep", "e 14", "--sequence", 14, "--raw"), b"message 14\n")
        self.assertCountEqual([one.result(TIMEOUT)[0] for one in (first, *others)], [200] * 10 + [503])


class Access(ReadingTest):
    def statuses(self, ring, headers=None):
        return {ring.get("/search/results?text=very-secret", headers=headers)[0]}

    def sees_text(self, ring, headers):
        """Whether the status page shows the newest message, in the last round, the tail of the output and a single round."""
        def picture():
            status, _, body = ring.get("/picture", headers=headers)
            return status == 200 and json.loads(body)["last_round"] and body
        bodies = wait_until(picture, "the page has the last round") + ring.get("/round/1", headers=headers)[2]
        return {0: False, 4: True}[bodies.count("salary")]

    def test_only_the_search_token_shows_message_text(self):
        for settings in {}, {"ANEL_READ_ACCESS": "restricted"}, {"ANEL_HTTP_SEARCH": "off"}:
            with SingleNodeRing("jsonl", http=True, **settings) as ring:
                ring.write([b"salary"])
                wait_until(lambda ring=ring: b"salary" in output_bytes(ring.data), "the text is written")
                page, search = (ELSEWHERE | bearer(ring.link(option)) for option in ("--page", "--search"))
                self.assertEqual([self.sees_text(ring, headers) for headers in (search, page)], [True, False], settings)
                if not settings:
                    self.assertFalse(self.sees_text(ring, {}))

    def test_no_cookie_holds_the_search_token_or_counts_as_it(self):
        ring = self.enterContext(SingleNodeRing("jsonl", http=True, ANEL_READ_ACCESS="restricted"))
        cookies = urllib.request.HTTPCookieProcessor()
        with urllib.request.build_opener(cookies).open(ring.link("--search"), timeout=TIMEOUT) as view:
            self.assertIn("<title>Anel: search", view.read().decode())
        [cookie] = cookies.cookiejar
        self.assertNotIn(ring.search_token(), cookie.value)
        for value in cookie.value, ring.search_token():
            self.assertEqual(self.statuses(ring, {"Cookie": f"{cookie.name}={value}"}), {401})

    def test_a_search_requires_the_search_token(self):
        ring = self.enterContext(SingleNodeRing("jsonl", http=True, ANEL_LOG="debug"))
        page, search = bearer(ring.link("--page")), bearer(ring.link("--search"))
        self.assertEqual([self.statuses(ring, headers) for headers in ({}, page, search, ELSEWHERE | search)], [{401}, {401}, {200}, {200}])
        self.assertEqual(self.statuses(ring, search | {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "cors"}), {403})
        self.assertIn("run anel status --search", ring.get("/search/results")[2])
        ring.stop()
        log = ring.log_tail(0, 10**6)
        self.assertEqual((log.count("search by address 127.0.0.1 at the status page"), "very-secret" in log), (1, False))
        self.run_ok("backup", ring.data, f"{ring.folder}/backup")
        self.assertFalse(os.path.exists(f"{ring.folder}/backup/.anel/search.token"))
        os.remove(f"{ring.data}/.anel/search.token")
        ring.start()
        self.assertEqual([self.statuses(ring, headers) for headers in ({}, search, bearer(ring.link("--search")))], [{401}, {401}, {200}])

    def test_a_page_with_restricted_access_requires_the_search_token(self):
        ring = self.enterContext(SingleNodeRing("jsonl", http=True, ANEL_READ_ACCESS="restricted"))
        self.assertEqual([self.statuses(ring, bearer(ring.link(option))) for option in ("--page", "--search")], [{401}, {200}])

    def test_a_setting_disables_the_search_view(self):
        for setting, status in ("on", 200), ("off", 404):
            with SingleNodeRing("jsonl", http=True, ANEL_HTTP_SEARCH=setting) as ring:
                self.assertEqual((self.statuses(ring, with_token(ring)), 'href="search"' in ring.get("/")[2]), ({status}, setting == "on"))
                self.assertEqual("ANEL_HTTP_SEARCH is off" in ring.get("/search")[2], setting == "off")


if __name__ == "__main__":
    main()
