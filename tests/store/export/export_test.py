"""`anel export` converts rotated files to rows while tailing the ledger, however often it is killed."""

import json
import os
import re
import shlex

from tests.support.process import TIMEOUT, main, wait_until
from tests.support.reading import FORMATS, ReadingTest, SingleNodeRing, blocked_open, exported, json_rows, run


class Export(ReadingTest):
    def test_exported_csv_and_json_rows_match_anel_read(self):
        for output_format in FORMATS:
            ring = self.enterContext(SingleNodeRing(output_format))
            messages = ["plain", 'a "quoted", one', "ação", "two\nlines"]
            ring.write([message.encode() for message in messages])
            ring.rotate()
            export = ["export", ring.data, ring.rows]
            self.assertEqual(run(*export), (0, b"output.000001.jsonl: 4 rows\n", ""))
            self.assertEqual(run(*export, "--format", "csv"), (0, b"output.000001.csv: 4 rows\n", ""))
            self.assertEqual(run(*export), (0, b"", ""), "they stay")
            rows = exported(ring.rows)
            self.assertEqual([row["message"] for row in rows], messages)
            self.assertEqual(rows, json_rows(self.run_ok("read", ring.data, "--json")))
            self.assertEqual([{key: str(value) for key, value in row.items()} for row in rows],
                             [{key: cell for key, cell in row.items() if cell} for row in exported(ring.rows, "csv")])
            self.assertEqual(sorted(os.listdir(ring.rows)), [".anel-export", "output.000001.csv", "output.000001.jsonl"])
            (ring.rows / "output.000001.csv").unlink()
            self.assertEqual(json.loads(self.run_ok(*export, "--format", "csv", "--json")),
                             {"file": "output.000001.csv", "rows": 4}, "it comes again")
        self.assert_fails(run(*export, "--format", "xml"), 2, "--format")

    def test_export_reports_messages_that_are_not_yet_rotated(self):
        ring = self.filled(1)
        self.assert_fails(run("export", ring.data, ring.rows), 0, r"not exported until output.txt.*anel rotate.*sequences 7 to 8",
                          [b"output.000001.jsonl: 6 rows"])

    def test_export_skips_a_pruned_file_that_was_copied_back(self):
        ring = self.filled(3)
        ring.write([b"x" * 100_000])
        text = ring.file(1).read_bytes()
        run("prune", ring.data, "--retention-bytes", "64k")
        self.assertFalse(ring.file(2).exists())
        ring.file(1).write_bytes(text)
        self.assert_fails(run("export", ring.data, ring.rows), 1, "nothing was exported")

    def test_export_follows_new_files_until_sigterm(self):
        ring = self.filled(1)
        export = self.start("export", ring.data, ring.rows, "--follow")
        self.assertEqual(export.stdout.readline(), b"output.000001.jsonl: 6 rows\n")
        self.assert_fails(run("export", ring.data, ring.rows), 2, "another anel export is using")
        ring.rotate()
        self.assertEqual(export.stdout.readline(), b"output.000002.jsonl: 2 rows\n")
        export.terminate()
        self.assertEqual(export.wait(TIMEOUT), 0)

    def test_killing_export_never_leaves_a_partial_file(self):
        ring = self.enterContext(SingleNodeRing())
        count = 40_000
        self.run_ok("send", "--nodes", ring.addresses(), "--repeat", count, "x" * 80)
        ring.rotate()
        ring.rows.mkdir()
        for _ in range(5):
            before = {*os.listdir(ring.rows), ".anel-export"}
            export = self.start("export", ring.data, ring.rows)
            wait_until(lambda before=before: {*os.listdir(ring.rows)} - before, "it is at work", step=0.001)
            export.kill()
            export.wait()
            for path in ring.rows.glob("*.jsonl"):
                self.assertEqual(path.read_bytes().count(b"\n"), count)
                path.unlink()
        self.run_ok("export", ring.data, ring.rows)
        self.assertEqual([row["sequence"] for row in exported(ring.rows)], list(range(1, count + 1)))
        self.assertEqual(sorted(os.listdir(ring.rows)), [".anel-export", "output.000001.jsonl"])

    def test_export_fails_if_a_signal_stops_it_early(self):
        ring = self.filled(2)
        ring.stop()
        with blocked_open(ring.file(1)) as wait_for_it:
            export = self.start("export", ring.data, ring.rows)
            wait_for_it()
            export.terminate()
        self.assertEqual(export.wait(TIMEOUT), 1)

    def test_export_refuses_a_target_that_does_not_match_the_ledger(self):
        ring = self.filled(1)
        self.run_ok("export", ring.data, ring.rows)
        ring.rotate()
        path = ring.rows / "output.000001.jsonl"
        rows = path.read_bytes()
        for other in rows.replace(b'"sequence":6', b'"sequence":7'), rows.replace(b'"time":"2', b'"time":"1'):
            path.write_bytes(other)
            self.assert_fails(run("export", ring.data, ring.rows), 1, "output.000001.jsonl has rows that")
            self.assertEqual(sorted(os.listdir(ring.rows)), [".anel-export", path.name])
        path.write_bytes(rows)
        self.assertEqual(self.run_ok("export", ring.data, ring.rows), b"output.000002.jsonl: 2 rows\n")


class RecordedOptions(ReadingTest):
    def setUp(self):
        self.ring = self.enterContext(SingleNodeRing("jsonl"))
        self.record = self.ring.rows / ".anel-export"
        self.add_file()

    def add_file(self):
        self.ring.write([b'{"customer":"ana"}', b'{"customer":"bob"}'])
        self.ring.rotate()

    def export(self, *options, target=None, locale="C.UTF-8"):
        return run("export", self.ring.data, target or self.ring.rows, *options, env=os.environ | {"LC_ALL": locale})

    def test_each_option_that_changes_rows_is_refused_and_the_hint_works(self):
        for number, options in enumerate((["--where", "customer=bob"], ["--client", "w*"], ["--exclude-client", "x"], ["--parse-json"],
                                          ["--grep", "it's a \\ "], ["--exclude=-x"], ["--grep", "a", "-i"])):
            full, filtered = self.ring.rows.with_name(f"full{number}"), self.ring.rows.with_name(f"filtered{number}")
            self.assertEqual((self.export(target=full)[0], self.export(*options, target=filtered)[0]), (0, 0), options)
            self.assert_fails(self.export(*options, target=full), 2, "other options: to continue it, leave out --.*new folder")
            refusal = self.export(target=filtered)
            self.assert_fails(refusal, 2, "other options")
            hinted = shlex.split(re.search("to continue it, add (.*); otherwise", refusal[2])[1])
            self.assertEqual(self.export(*hinted, target=filtered), (0, b"", ""), hinted)

    def test_a_refusal_changes_nothing_also_with_follow_or_another_format(self):
        self.export()
        self.add_file()
        before = {path: path.read_bytes() for path in self.ring.rows.iterdir()}
        for options in ["--follow"], ["--format", "csv"], ["--reader", "rows"]:
            self.assert_fails(self.export("--where", "customer=bob", *options), 2, "leave out --where customer=bob")
        self.assertEqual({path: path.read_bytes() for path in self.ring.rows.iterdir()}, before)
        self.assertNotIn(b"rows", self.run_ok("reader", "list", self.ring.data))

    def test_other_spellings_of_a_filter_continue(self):
        self.export("--where", "customer=bob", "--where", "customer=x\ny", "--grep", "BOB", "--grep", "cust", "-i")
        self.add_file()
        self.assertEqual(self.export("-i", "--grep=cust", "--grep", "bob", "--where", "customer=x\ny", "--grep", "Bob",
                                     "--where=customer=bob"), (0, b"output.000002.jsonl: 1 row\n", ""))

    def test_whole_words_need_the_same_kind_of_locale(self):
        self.export("--grep", "bob", "-w")
        self.assert_fails(self.export("--grep", "bob", "-w", locale="C"), 2, r"use -w \(with LC_ALL=C.UTF-8\) instead")
        self.assertEqual(self.export("--grep", "bob", "-w")[0], 0)

    def test_parse_json_applies_only_to_the_json_files(self):
        for options in ["--format", "csv"], ["--parse-json"], ["--format", "csv"], ["--parse-json"]:
            self.assertEqual(self.export(*options)[0], 0, options)
        self.assert_fails(self.export(), 2, "add --parse-json")

    def test_a_folder_without_exported_files_takes_any_options(self):
        self.export()
        (self.ring.rows / "output.000001.jsonl").unlink()
        self.assertEqual(self.export("--grep", "bob"), (0, b"output.000001.jsonl: 1 row\n", ""))
        self.assert_fails(self.export(), 2, "add --grep bob")

    def test_an_export_of_3_0_records_the_first_run_that_fits_its_rows(self):
        self.export("--grep", "ana")
        self.record.unlink()
        self.assert_fails(self.export("--grep", "bob"), 1, "another filter")
        self.assertFalse(self.record.exists())
        self.assert_fails(self.export("--grep", "ana"), 0, "had no record of its filter")
        self.assertEqual(self.export("--grep", "ana"), (0, b"", ""))
        self.assert_fails(self.export(), 2, "add --grep ana")

    def test_a_changed_record_is_refused_and_the_hint_works(self):
        self.export("--grep", "bob")
        text = self.record.read_bytes()
        self.assertRegex(text, rb"\Aanel export 1\njson plain\nfilter --grep bob\ncrc \d+\n\Z")
        self.record.write_bytes(text.replace(b"\n", b"\r\n"))
        self.assertEqual(self.export("--grep", "bob"), (0, b"", ""))
        for changed in b"", text[:-5], text.replace(b"bob", b"ana"), text.replace(b"filter --grep bob\n", b""), b"\xff\xfe\0":
            self.record.write_bytes(changed)
            self.assert_fails(self.export("--grep", "bob"), 2, ".anel-export is damaged.*delete that file")
        self.record.unlink()
        self.assertEqual(self.export("--grep", "bob")[0], 0)
        self.assertEqual(self.record.read_bytes(), text)


if __name__ == "__main__":
    main()
