"""`anel export` converts rotated files to rows while tailing the ledger, however often it is killed."""

import json
import os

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
            self.assertEqual(sorted(os.listdir(ring.rows)), ["output.000001.csv", "output.000001.jsonl"])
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
            export = self.start("export", ring.data, ring.rows)
            wait_until(lambda: os.listdir(ring.rows), "it is at work", step=0.001)
            export.kill()
            export.wait()
            for path in ring.rows.glob("*.jsonl"):
                self.assertEqual(path.read_bytes().count(b"\n"), count)
                path.unlink()
        self.run_ok("export", ring.data, ring.rows)
        self.assertEqual([row["sequence"] for row in exported(ring.rows)], list(range(1, count + 1)))
        self.assertEqual(os.listdir(ring.rows), ["output.000001.jsonl"])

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
            self.assertEqual(os.listdir(ring.rows), [path.name])
        path.write_bytes(rows)
        self.assertEqual(self.run_ok("export", ring.data, ring.rows), b"output.000002.jsonl: 2 rows\n")


if __name__ == "__main__":
    main()
