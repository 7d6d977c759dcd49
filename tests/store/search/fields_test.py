"""`--where`, `--csv` and `--count-by` agree with an independent JSON parser, through every interface."""

import base64
import collections
import csv
import io
import json
import os
import pathlib
import random
import re
import urllib.parse
from unittest import mock

import anel
from tests.support import fields
from tests.support.fields import PATHS, bytes_of, csv_rows, scalars_of, values_of
from tests.support.process import SEED, main, wait_until
from tests.support.reading import FORMATS, ReadingTest, SingleNodeRing, exported, json_rows, lines, payload_of, run
from tests.support.relay import proxied_feed

EVENTS = [b'{"actor":"u123","type":"refund","order":{"id":7},"cents":-450}', b'{"actor": "u1234", "type": "refund"}',
          rb'{"actor": "\u0075123", "type": "=login", "tags": ["a", 1]}', b"actor=u123", b'{"by":{"actor":"u123"}}']


class AwkwardEvents(ReadingTest):
    def stored(self, output_format):
        """Two indexed archives and output.txt. Most rounds are small, so that neighbors do not help the prefilter."""
        self.random = random.Random(SEED)
        self.payloads = []
        ring = self.enterContext(SingleNodeRing(output_format, ANEL_COMPRESS="zstd"))
        for file in range(3):
            for size in 1, 1, 2, 5, 150:
                self.payloads += [fields.awkward_payload(self.random) for _ in range(size)]
                ring.write(self.payloads[-size:])
            if file < 2:
                ring.rotate()
        wait_until(lambda: len(list(pathlib.Path(ring.data).glob(".anel/words2/[0-9]"))) == 2, "both archives have an index")
        return ring

    def some_conditions(self):
        values = [bytes_of(text) for text in fields.STRINGS + fields.LITERALS if "\0" not in text]
        paths = self.random.sample(PATHS[:3] + PATHS, self.random.choice([1, 1, 1, 2]))
        return {path: self.random.sample(values, self.random.choice([1, 1, 9])) for path in paths}

    def check_conditions(self, ring):
        found = 0
        for _ in range(40):
            where = self.some_conditions()
            expected = [payload for payload in self.payloads if all(scalars_of(payload, path) & {*where[path]} for path in where)]
            words = [f"--where={path}={os.fsdecode(value)}" for path in where for value in where[path]]
            code, printed, hint = self.run_on_sources(ring, "--raw", *words)
            self.assertEqual((code, printed, hint if expected else ""), (0, lines(expected), ""), where)
            with anel.Reader(ring.feed(0), where=where, follow=False) as reader:
                self.assertEqual([message.payload for message in reader], expected, where)
            found += len(expected)
        self.assertGreater(found, 100)

    def check_comparisons(self, ring):
        found = 0
        operands = [text for text in fields.STRINGS if re.fullmatch("[^\0\ud800]+", text)] + 2 * [*fields.LITERALS, "0", "+042", ".5"]
        for _ in range(40):
            where = [(self.random.choice(PATHS[:3] + PATHS), self.random.choice(["!=", *fields.ORDERS]), self.random.choice(operands))
                     for _ in range(self.random.choice([1, 1, 2]))]
            expected = [payload for payload in self.payloads if all(fields.compares(payload, *one) for one in where)]
            words = [f"--where={path}{symbol}" + re.sub("^[=>\"' ]", r"\\\g<0>", operand) for path, symbol, operand in where]
            self.assertEqual(self.run_on_sources(ring, "--raw", *words)[:2], (0, lines(expected)), where)
            found += len(expected)
        self.assertGreater(found, 300)

    def check_counts(self, ring, path):
        expected = collections.Counter(value for payload in self.payloads for value in scalars_of(payload, path) or [None])
        rows = json_rows(self.run_on_sources(ring, "--count-by", path, "--json")[1])
        values = [base64.b64decode(row["value_base64"]) if "value_base64" in row else row["value"] and row["value"].encode()
                  for row in rows]
        self.assertEqual({b"" if value == "" else value: row["messages"] for value, row in zip(values, rows)}, expected)
        self.assertEqual([row["messages"] for row in rows], sorted(expected.values(), reverse=True))
        self.assertEqual(csv_rows(self.run_ok("read", ring.data, "--count-by", path, "--csv"))[1:],
                         [[value or b"", b"%d" % row["messages"], b"%d" % row["bytes"]] for value, row in zip(values, rows)])

    def check_csv(self, ring):
        printed = self.run_on_sources(ring, "--csv", ",".join(PATHS))[1]
        for row in csv.reader(io.StringIO(printed.decode(), newline="")):
            self.assertEqual([cell for cell in row if re.search(r'(^|[;\t\r\n])[ "]*([=+@]|-\D)', cell)], [])
        header, *rows = csv_rows(printed)
        self.assertEqual(header, [path.encode() for path in PATHS])
        for payload, row in zip(self.payloads, rows, strict=True):
            for path, cell in zip(PATHS, row, strict=True):
                values = values_of(payload, path)
                if len(values) == 1 and isinstance(values[0], str):
                    self.assertEqual(cell, bytes_of(values[0]), (payload, path))
                else:
                    listed = cell if len(values) > 1 else b"[%s]" % cell
                    self.assertEqual(values_of(b'{"cell":%s}' % listed, "cell"), values, (payload, path))

    def test_conditions_counts_and_rows_agree_with_pythons_parser(self):
        for output_format in FORMATS:
            with self.subTest(output_format):
                ring = self.stored(output_format)
                self.check_conditions(ring)
                self.check_comparisons(ring)
                self.check_csv(ring)
                for path in PATHS[:4]:
                    self.check_counts(ring, path)


class Commands(ReadingTest):
    def setUp(self):
        self.ring = self.enterContext(SingleNodeRing("jsonl", http=True))
        self.ring.write(EVENTS[:2], "orders/eu")
        self.ring.rotate()
        self.ring.write(EVENTS[2:], "orders")

    def read(self, *options):
        return self.run_ok("read", self.ring.data, *options).decode()

    def test_conditions_combine_with_the_other_filters(self):
        for options, expected in (([], [0, 2]), (["--client", "orders/eu"], [0]), (["--exclude", "refund"], [2]), (["-n", 1], [2]),
                                  (["--sequence", "2.."], [2]), (["--since", "1h", "--count", 1], [0]), (["-A", 1], [0, 1, 2, 3]),
                                  (["--where", "actor=u1234", "--where", "type=refund"], [0, 1])):
            self.assert_reads(self.ring, ["--where", "actor=u123", *options], [EVENTS[index] for index in expected])

    def test_watch_prints_new_matches_from_a_folder_and_from_a_feed(self):
        watchers = [self.start("watch", source, "--from", "start", "--where", "type=late", "--count", 1, "--csv", "n")
                    for source in self.ring.sources()]
        for watcher in watchers:
            self.assertEqual(watcher.stdout.readline(), b'"n"\n')
        self.ring.write([b'{"type":"later","n":1}', b'{"type": "late", "n": 2}'])
        self.assertEqual([watcher.stdout.read() for watcher in watchers], [b"2\n", b"2\n"])

    def test_the_node_filters(self):
        with proxied_feed(self.ring.feed(0)) as (feed, exchanges):
            self.assertEqual(self.run_ok("read", feed, "--where", "actor=u1234", "--raw"), lines(EVENTS[1:2]))
            self.assertEqual(self.run_ok("read", feed, "--where", "cents<0", "--raw"), lines(EVENTS[:1]))
        kinds = {response[0] for _, response in exchanges if response[0] in ("batch", "matches") and response[3]}
        self.assertEqual(kinds, {"matches"})

    def test_a_filter_that_the_node_refuses_is_an_error(self):
        refusal = ["reject", "malformed", "this node lacks the locale C.UTF-8", 0]
        with proxied_feed(self.ring.feed(0), lambda request: request[0] == "search" and refusal) as (feed, _):
            self.assert_fails(run("read", feed, "--where", "actor=u1234", "--raw"), 2, refusal[2])

    def test_the_search_view_takes_conditions(self):
        def ask(*conditions):
            query = urllib.parse.urlencode([("where", condition) for condition in conditions])
            return self.ring.get(f"/search/results?{query}", headers={"Authorization": f"Bearer {self.ring.search_token()}"})
        messages = json.loads(ask("actor=u123", "order.id=7")[2])["messages"]
        self.assertEqual([json.loads(message["line"])["sequence"] for message in messages], [1])
        self.assertEqual(ask("actor!==u123")[0], 400)

    def test_csv_has_the_rings_fields_and_keeps_numbers_bare(self):
        self.enterContext(mock.patch.dict(os.environ, TZ="UTC"))
        times = [row["time"] for row in json_rows(self.read("--json").encode())]
        self.assertEqual(self.read("--where", "actor=u123", "--csv",
                                   "@sequence, @time,@day,@client,@sender,type,cents,tags").split("\n"),
                         ['"\'@sequence","\'@time","\'@day","\'@client","\'@sender","type","cents","tags"',
                          f'1,"{times[0]}","{times[0][:10]}","orders/eu","orders","refund",-450,',
                          f'3,"{times[2]}","{times[2][:10]}","orders","orders","\'=login",,"[""a"",1]"', ""])
        self.assertEqual(self.read("--where", "actor=nobody", "--csv", "type"), '"type"\n')

    def test_counts_show_who_fills_the_disk(self):
        sizes = list(map(len, self.read().encode().splitlines(keepends=True)))
        self.assertEqual(self.read("--count-by", "@sender").split(), ["MESSAGES", "BYTES", "@sender", "5", str(sum(sizes)), "orders"])
        self.assertEqual([line.split()[::2] for line in self.read("--count-by", "actor").splitlines()[1:]],
                         [["2", "u123"], ["2", "(none)"], ["1", "u1234"]])
        self.assertEqual(self.read("--csv", "--count-by", "order.id", "--where", "type=refund"),
                         f'"order.id","messages","bytes"\n7,1,{sizes[0]}\n,1,{sizes[1]}\n')

    def test_an_export_has_only_matches_and_goes_on_with_the_same_filter(self):
        for output in "jsonl", "csv":
            export = ["export", self.ring.data, self.ring.rows.with_name(output), "--format", output]
            self.run_ok(*export, "--where", "order.id=7")
            self.ring.write([b"no event"])
            self.ring.rotate()
            self.run_ok(*export, "--where", "order.id=7")
            self.assertEqual(self.run_ok(*export, "--where", "order.id=7"), b"")
            self.assertEqual(list(map(payload_of, exported(export[2], output))), EVENTS[:1])
            self.assert_fails(run(*export, "--where", "order.id=8"), 2, "use --where order.id=7 instead of --where order.id=8")

    def test_a_malformed_option_gets_one_line_whose_hint_works(self):
        for options, why in ((["--where", "actor"], "FIELD=VALUE"), (["--where", "=x"], "one or more names"),
                             (["--where", "a..b=x"], "one or more names"), (["--where", "a<>x"], "the operators are"),
                             (["--where", 'a!="x"'], "no quotation marks"), (["--where", "a = x"], "no spaces"),
                             (["--where", "a~=x"], "use --grep"), (["--where", "a> 5"], "no space"), (["--where", "a>"], "missing"),
                             (["--where", "a>80,000"], "separators"), (["--where", "@day<yesterday"], "--during"),
                             (["--where", "@day=2026-12"], "--during"), (["--where", "@hour>=9:00"], "whole number"),
                             (["--where", "@time>2026-12-26 14:00"], "--since"), (["--where", "@timestamp=1"], "write @@timestamp"),
                             (["--csv"], "needs a list of fields"), (["--csv", "a,,b"], "one or more names"),
                             (["--csv", "@clinet"], "the ring's fields are"), (["--count-by", "a,b"], "one field"),
                             (["--count-by", "a", "--csv", "a"], "takes no fields"),
                             (["--csv", "a", "--json"], "cannot be used with")):
            self.assert_fails(run("read", self.ring.data, *options), 2, why)
        self.ring.write([b'{"@timestamp":1}'])
        self.assertEqual(self.read("--where", "@@timestamp=1", "-c"), "1\n")
        classic = self.filled(0)
        for option in "--csv", "--count-by":
            self.assert_fails(run("read", classic.data, option, "@sender"), 2, "does not record client ids")

    def test_pythons_reader_takes_json_values_and_refuses_what_could_find_nothing(self):
        with anel.Reader(self.ring.feed(0), where={"order.id": [7, None, True]}, grep="refund", follow=False) as reader:
            self.assertEqual([message.payload for message in reader], EVENTS[:1])
        for error, where in (TypeError, "a=1"), (TypeError, {"a": {"b": 1}}), (ValueError, {"a": []}), (ValueError, {"@time": 1}):
            self.assertRaises(error, anel.Reader, self.ring.feed(0), where=where)


if __name__ == "__main__":
    main()
