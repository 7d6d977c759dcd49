"""The figures' way into the page, from made-up results: verdicts, ratios, tables."""

import os
import re
import unittest

from tests.bench import musts, page, reading, rows, tables, waiting
from tests.bench.results import Results

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")


def made_up(rate):
    """Every row measured, each at the same rate."""
    results = Results()
    latency = {"p50_us": 300, "p99_us": 900, "max_us": 2000, "distribution": [[0.5, 300], [0.99, 900], [1.0, 2000]]}
    figures = {"messages_per_second": rate, "megabytes_per_second": rate / 1e4, "client_at_node_0": latency,
               "client_at_another_node": latency, "client_where_the_token_never_rests": latency, "latency": latency,
               "percent_of_a_core": 0.5, "written_bytes": 0, "switches_per_second": 10, "largest_node_mib": 12.5}
    for row in rows.anel_rows() + rows.peer_rows() + rows.sweep_rows(False):
        results.put(row.name, [figures] * 3)
    return results


def text_of_page(path="docs/internals/PERFORMANCE.md"):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


class Musts(unittest.TestCase):
    def verdicts(self, results):
        return {must.what: must.verdict for must in musts.all_musts(results)}

    def test_a_target_that_is_reached_passes_and_one_that_is_missed_fails(self):
        self.assertEqual(self.verdicts(made_up(1_000_000))["100 B messages"], "PASS")
        self.assertEqual(self.verdicts(made_up(999_999))["100 B messages"], "FAIL")

    def test_a_figure_above_its_upper_limit_fails(self):
        results = made_up(1_000_000)
        self.assertEqual(self.verdicts(results)["idle ring, all nodes"], "PASS")
        results.put("anel-idle", [{"percent_of_a_core": 1.5, "written_bytes": 4096, "largest_node_mib": 33}])
        self.assertEqual(self.verdicts(results)["idle ring, all nodes"], "FAIL")
        self.assertEqual(self.verdicts(results)["idle ring, written to disk in the run"], "FAIL")
        self.assertEqual(self.verdicts(results)["idle ring, largest node"], "FAIL")

    def test_a_ratio_is_that_of_medians(self):
        results = made_up(1_000_000)
        results.put("pipeline-100", [{"messages_per_second": rate} for rate in (1, 4_100_000, 9_000_000)])
        self.assertEqual(self.verdicts(results)["100 B against the plain pipeline"], "FAIL")
        results.put("pipeline-100", [{"messages_per_second": rate} for rate in (1, 3_900_000, 9_000_000)])
        self.assertEqual(self.verdicts(results)["100 B against the plain pipeline"], "PASS")

    def test_a_reader_that_is_slow_or_grows_in_one_format_fails_just_that_row(self):
        def failing(**changed):
            small = {"by_sequence_ms": 10, "by_time_ms": 10, "reader_mib": 12}
            good = {**small, "tenth": small, "gigabytes": 1, "grep_ms": 330, "cat_mb_s": 1000, "text_mb_s": 500,
                    "raw_mb_s": 350, "json_mb_s": 175, "csv_mb_s": 70}
            results = made_up(1000)
            for row, figures in zip(reading.rows(1), (good, good | changed)):
                results.put(row.name, [figures])
            return [line.split("|")[1].strip() for line in tables.reading_table(results).split("\n") if "FAIL" in line]
        self.assertEqual(failing(), [])
        self.assertEqual(failing(by_time_ms=12), ["by time, % of the time of grep"])
        self.assertEqual(failing(text_mb_s=499), ["all text, times the time of cat"])
        self.assertEqual(failing(raw_mb_s=349), ["`anel read --raw`, MB/s"])
        self.assertEqual(failing(reader_mib=21), ["memory, MiB more than at a tenth of the size"])

    def test_a_pair_is_judged_by_the_median_of_its_ratios_with_a_tenth_for_their_scatter(self):
        def line(*ratios):
            results = made_up(1000)
            results.put("wait-library-5", [{"ours": 1, "theirs": 1, "ratio": ratio} for ratio in ratios])
            return next(line for line in tables.pair_table(results, waiting.PAIRS).split("\n") if "| 5 clients" in line)
        self.assertIn("PASS", line(0.1, 0.73, 0.74))
        self.assertIn("FAIL", line(0.7, 0.71, 9))

    def test_a_target_that_was_not_measured_neither_passes_nor_fails(self):
        empty = Results()
        self.assertEqual(set(self.verdicts(empty).values()), {"not measured"})


class Page(unittest.TestCase):
    def test_the_pages_have_a_place_for_every_table_and_keep_the_rest(self):
        pages = map(text_of_page, ("docs/internals/PERFORMANCE.md", "tests/bench/README.md"))
        for before, made in zip(pages, page.split(tables.all_tables(made_up(1_234_567)))):
            self.assertEqual(set(re.findall(r"<!-- bench:(\w+) -->", before)), set(made))
            after = page.rewritten(before, made)
            self.assertIn("1,234,567", after)
            self.assertEqual(page.rewritten(after, made), after)
            outside = [line for line in before.split("\n") if line and line[0] not in "|"]
            self.assertEqual(outside, [line for line in after.split("\n") if line and line[0] not in "|"])

    def test_a_large_ratio_is_written_without_an_exponent(self):
        results = made_up(1_540_000)
        results.put("nats-100", [{"messages_per_second": 1000}])
        self.assertIn(" 1,540 x ", tables.peer_table(results))

    def test_a_page_without_a_place_is_refused(self):
        with self.assertRaisesRegex(page.NoMarkers, "machine"):
            page.rewritten("no markers", {"machine": "table"})

    def test_a_peer_that_is_not_here_leaves_a_gap(self):
        results = made_up(1000)
        results.put_absent("nats-100", "nats-server is not installed")
        self.assertIn("not here", next(line for line in tables.peer_table(results).split("\n") if "NATS" in line))


if __name__ == "__main__":
    unittest.main()
