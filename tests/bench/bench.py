"""`./dev bench`: runs the benchmarks, and then either rewrites the pages that show them or checks their limits."""

import argparse
import fnmatch
import json
import os
import sys
import tempfile
import time

from tests.bench import (archives, backups, callers, cpu_clients, cpu_commands, erasures, events, fields, gateway, idle,
                         light_traffic, live_readers, machine, measure, old_ledgers, page, pauses, peers, reading, relay,
                         remote_search, replication, resuming, scenarios, signing, slow_disks, static_build, writing)
from tests.support.harness import BINARIES, REPOSITORY, TimedOut

MODULES = (writing, replication, pauses, idle, live_readers, events, fields, cpu_commands, cpu_clients, reading, archives,
           remote_search, callers, light_traffic, gateway, resuming, relay, signing, backups, erasures, old_ledgers,
           slow_disks, static_build, scenarios)
RESULTS = REPOSITORY / "build" / "bench"


def arguments():
    parser = argparse.ArgumentParser(prog="./dev bench", description="Measures what docs/reference/performance.md shows, and "
                                     "rewrites the figures on that page and in the READMEs.")
    instead = parser.add_mutually_exclusive_group()
    instead.add_argument("--limits", action="store_true", help="check all rows that have a limit instead, and write no page")
    instead.add_argument("--only", metavar="PATTERNS", help="the same for some rows, for example 'callers-*,age'")
    instead.add_argument("--list", action="store_true", help="list all rows with their limits")
    parser.add_argument("--quick", action="store_true", help="run each row briefly to see that it works; this writes no page, "
                        "and a missed limit is not an error")
    parser.add_argument("--folder", default=RESULTS / "work", help="where the systems store their data (build/bench/work)")
    return parser.parse_args()


def all_rows():
    return [row for module in MODULES for row in module.rows()]


def chosen(options):
    if options.limits:
        return [row for row in all_rows() if row.limits]
    patterns = options.only.split(",") if options.only else page.ROWS
    for pattern in patterns:
        if not fnmatch.filter((row.name for row in all_rows()), pattern):
            sys.exit(f"dev bench: no row matches '{pattern}'; --list shows their names")
    return [row for row in all_rows() if any(fnmatch.fnmatch(row.name, pattern) for pattern in patterns)]


def measure_rows(rows, place):
    """Yields each row with its runs, or with None if it failed."""
    for row in rows:
        begun = time.monotonic()
        try:
            runs = row.runs(place, *((1, 0.5) if place.quick else (row.turns, row.seconds)))
        except (measure.Failed, peers.NotHere, TimedOut) as why:
            print(f"{row.name:24} FAILED: {why}", flush=True)
            runs = None
        else:
            print(f"{row.name:24} {time.monotonic() - begun:4.0f} s  {row.title}", flush=True)
        yield row, runs


def check_limits(rows, place):
    failed = []
    for row, runs in measure_rows(rows, place):
        if runs and not row.limits:
            print(json.dumps(runs))
        for limit in row.limits if runs else ():
            print(f"    {'PASS' if limit.holds(runs) else 'MISS'}  {limit}, measured {page.number(limit.value(runs))}", flush=True)
        if not runs or not (place.quick or all(limit.holds(runs) for limit in row.limits)):
            failed.append(row.name)
    return f"FAILED: {', '.join(failed)}" if failed else 0


def measure_page(rows, place):
    if not place.quick and (why := machine.unfit(place, page.PAGES)):
        return f"dev bench: {why}"
    results = {"machine": machine.described(place)}
    for row, runs in measure_rows(rows, place):
        if not runs:
            return "dev bench: the pages are unchanged, because they only show a complete run"
        results[row.name] = runs
    RESULTS.mkdir(parents=True, exist_ok=True)
    (RESULTS / ("quick.json" if place.quick else "results.json")).write_text(json.dumps(results, indent=1), encoding="utf-8")
    print("", *page.performance(page.Results(results)).values(), sep="\n\n")
    if not place.quick:
        page.write(page.Results(results))
        print(f"\nRewrote {', '.join(page.PAGES)}")
    return 0


def main():
    options = arguments()
    if options.list:
        for row in all_rows():
            print(f"{row.name:24} {row.title}", *row.limits, sep=f"\n{'':29}")
        return 0
    place = measure.Place(BINARIES, options.folder, options.quick)
    tempfile.tempdir = os.fspath(place.work)  # so that every system writes to the same file system
    return (check_limits if options.limits or options.only else measure_page)(chosen(options), place)


if __name__ == "__main__":
    sys.exit(main())
