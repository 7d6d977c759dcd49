"""Tests how the benchmarks judge their limits and write the pages, with made-up results."""

import contextlib
import io
import pathlib
import re
import tempfile
import types
import unittest
import unittest.mock

from tests.bench import bench, measure, page, pauses, scenarios
from tests.bench.rows import Limit, Row, pair
from tests.support.harness import REPOSITORY


class MadeUp(page.Results):
    """Every figure is the same. It records which rows were asked for."""

    def __init__(self):
        super().__init__({"machine": {"Run": "today"}})
        self.asked = set()

    def values(self, row, path):
        self.asked.add(row)
        return [1_234_567]


def text_of(name):
    return (REPOSITORY / name).read_text(encoding="utf-8")


def without_blocks(text):
    return re.sub(r"(?s)<!-- bench:.*?<!-- /bench:", "", text)


def failing(*_):
    raise measure.Failed("no figure")


class Limits(unittest.TestCase):
    def fails(self, runs, *limits):
        with contextlib.redirect_stdout(io.StringIO()):
            return bool(bench.check_limits([Row("row", "", runs, limits)], types.SimpleNamespace(quick=False)))

    def test_a_missed_limit_fails_the_run(self):
        def runs(*_):
            return [{"ms": ms} for ms in (1, 5, 90)]
        self.assertFalse(self.fails(runs, Limit("", "ms", at_least=5), Limit("", "ms", at_most=5)))
        self.assertTrue(self.fails(runs, Limit("", "ms", at_least=6), Limit("", "ms", at_most=5)))
        self.assertTrue(self.fails(runs, Limit("", "ms", at_most=0)))
        self.assertTrue(self.fails(runs, Limit("", "ms", at_most=89, of=max)))

    def test_a_row_that_cannot_be_measured_fails_the_run(self):
        self.assertTrue(self.fails(failing, Limit("", "ms", at_most=5)))

    def test_a_pair_is_judged_by_the_median_of_its_ratios(self):
        runs = [{"ours": {"messages_per_second": ours}, "theirs": {"messages_per_second": theirs}}
                for ours, theirs in ((1, 10), (80, 100), (9, 1))]
        self.assertEqual(pair("", "", None, None, at_least=1).limits[0].value(runs), 0.8)

    def test_every_row_is_shown_or_has_a_limit(self):
        self.assertEqual({row.name for row in bench.all_rows() if not row.limits} - set(page.ROWS), set())

    def test_every_figure_that_a_test_reports_has_a_limit(self):
        reported = {(str(file.relative_to(REPOSITORY)), what) for file in REPOSITORY.glob("tests/**/*_test.py")
                    for what in re.findall(r'report_figure\("(.*?)"', file.read_text(encoding="utf-8"))}
        self.assertEqual(reported, {(one.file, what) for one in scenarios.SCENARIOS for what in one.at_most})

    def test_every_scenario_selects_a_test_case(self):
        for one in scenarios.SCENARIOS:
            for word in one.cases:
                self.assertRegex(text_of(one.file), rf"def test_\w*{word}", one.name)

    def test_a_scenario_fails_if_a_figure_is_too_high_or_missing_or_its_test_fails(self):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "made_up_test.py")

        def fails(code):
            file.write_text(f"from tests.support.harness import *\n{code}", encoding="utf-8")
            row = scenarios.Scenario("row", str(file), [], {"seconds": 5}).row()
            return self.fails(row.runs, *row.limits)
        self.assertFalse(fails("report_figure('seconds', 5)"))
        self.assertTrue(fails("for value in 1, 6, 1: report_figure('seconds', value)"))
        self.assertTrue(fails("report_figure('minutes', 1)"))
        self.assertTrue(fails("report_figure('seconds', 1); sys.exit(1)"))


class Pages(unittest.TestCase):
    def test_a_plain_run_measures_exactly_what_the_pages_show(self):
        page.blocks(results := MadeUp())
        self.assertEqual(results.asked, {row.name for row in bench.chosen(types.SimpleNamespace(limits=False, only=None))})

    def test_all_blocks_are_rewritten_and_nothing_else(self):
        for name, blocks in page.blocks(MadeUp()).items():
            before = text_of(name)
            after = page.rewritten(before, blocks)
            self.assertEqual(set(re.findall(r"<!-- bench:(\w+) -->", before)), set(blocks))
            self.assertIn("1.230.000" if "pt-BR" in name else "1,230,000", after)
            self.assertEqual(without_blocks(after), without_blocks(before))
            self.assertEqual(page.rewritten(after, blocks), after)

    def test_the_pause_after_a_kill_has_one_bound_and_the_published_figure_keeps_it(self):
        bound = 1000 * float(re.search(r"nodes are killed.*\| ([\d.]+) s", text_of("docs/internals/design.md"))[1])
        limits = [limit.at_most for row in pauses.rows() if row.name in ("pause-kill", "pause-all-but-one") for limit in row.limits]
        self.assertEqual(limits, [bound, bound])
        measured, stated = re.search(r"(\S+) ms when the holder is killed \(target: (\d+) ms", text_of("README.md")).groups()
        self.assertEqual(int(stated), bound)
        self.assertLessEqual(float(measured), bound)

    def test_the_readme_starts_with_the_table_and_then_describes_the_disk(self):
        results = MadeUp()
        results.values = lambda row, path: [250 if (row, *path) == ("equal-1-1", "flock", "latency", "p50_us") else 1]
        self.assertRegex(page.blocks(results)["README.md"]["readme"], r"(?s)\A\n\| clients .*SQLite.*\|\n\n[^|]* 0\.25 ms per sync")

    def test_a_page_without_markers_is_refused(self):
        with self.assertRaisesRegex(ValueError, "machine"):
            page.rewritten("no markers", {"machine": "text"})

    def test_an_incomplete_run_writes_no_page(self):
        rows = [Row("first", "", lambda *_: [{}]), Row("second", "", failing)]
        with unittest.mock.patch.object(bench, "machine") as machine, unittest.mock.patch.object(page, "write") as write, \
                contextlib.redirect_stdout(io.StringIO()):
            machine.unfit.return_value = None
            self.assertIn("unchanged", bench.measure_page(rows, types.SimpleNamespace(quick=False)))
        write.assert_not_called()

    def test_the_best_median_is_bold_whoever_has_it(self):
        runs = [{"ours": {"ms": ours}, "theirs": {"ms": 2}} for ours in (1, 3, 4)]
        results = page.Results({"machine": {}, "row": runs})
        self.assertEqual(results.compared("row", ("ours", "theirs"), ("ms",), min), ["3 (1–4)", "**2**"])

    def test_the_page_and_the_notes_stay_short(self):
        self.assertLessEqual(len(text_of("docs/reference/performance.md").split()), 2000)
        self.assertLessEqual(len(text_of("tests/bench/README.md").split()), 900)


if __name__ == "__main__":
    unittest.main()
