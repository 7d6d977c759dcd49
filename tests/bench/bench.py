"""`./dev bench`: Anel and its peers side by side on this machine, in one go.

Every row does the same work: clients on loopback give messages to one ordered log and count those that are durable.
Figures go to build/bench/results.json row by row; from there come the tables and plots of docs/internals/PERFORMANCE.md.
"""

import argparse
import copy
import fnmatch
import itertools
import os
import sys
import time

from tests.bench import (age, archives, backups, callers, equal, events, gateway, longrun, machine, measure, page, pictures,
                         reading, remote_search, retention, rows, sending, signing, steady, tables, waiting, watching)
from tests.bench.common import TimedOut
from tests.bench.results import Results
from tests.bench.servers import NotHere

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
# (runs, seconds) by group.
FULL = {"anel": (3, 10), "lone": (9, 3), "pair": (9, 1), "peer": (3, 3), "sweep": (3, 3), "callers": (3, 1)}
QUICK = {"anel": (1, 1), "lone": (1, 1), "pair": (1, 0.5), "peer": (1, 0.5), "sweep": (1, 0.5), "callers": (1, 0.5)}


class Bench:
    def __init__(self, options):
        # Figures of a moment are nobody's, and other tests keep the disk busy beside them.
        self.place = measure.Place(options.binaries, os.path.join(options.results, "work"), settles=not options.quick)
        self.unpacked = os.path.abspath(options.peers)
        self.results = Results(os.path.join(options.results, "quick.json" if options.quick else "results.json"))
        self.times = QUICK if options.quick else FULL
        self.failed = []

    def with_binaries(self, folder):
        """The same bench, of another build."""
        other = copy.copy(self)
        other.place = copy.copy(self.place)
        other.place.binaries = os.path.abspath(folder)
        return other

    def take_in_turn(self, several):
        """One run of each row, again and again: the speed of a shared machine changes from one minute to the next."""
        count, seconds = self.times[several[0].group]
        if len(several) == 1:
            self.take(several[0], count, seconds, [])
            return
        runs = {row.name: [] for row in several}
        for turn in range(self.times["lone"][0]):
            for row in several[::-1] if turn % 2 else several:  # so that none always comes after the same one
                self.take(row, 1, seconds, runs[row.name])

    def take(self, row, count, seconds, runs):
        begun = time.monotonic()
        try:
            runs += row.runs(self, count, seconds)
        except NotHere as why:
            self.results.put_absent(row.name, str(why))
            print(f"{row.name:24} not here: {why}", flush=True)
            return
        except (measure.Failed, TimedOut) as why:
            self.failed.append(row.name)
            print(f"{row.name:24} FAILED: {why}", flush=True)
            return
        self.results.put(row.name, runs, seconds=seconds)
        rate = self.results.median(row.name, "messages_per_second") if "messages_per_second" in runs[0] else None
        shown = f"{rate:>12,.0f} a second" if rate else ""
        print(f"{row.name:24} {time.monotonic() - begun:5.1f} s {shown:24} {row.title}", flush=True)


def arguments():
    parser = argparse.ArgumentParser(prog="./dev bench", description="Measures Anel and its peers on this machine; "
                                     "`./dev bench KIND` (throughput, latency, ...) measures a ring alone.")
    parser.add_argument("--quick", action="store_true", help="every row for a moment, in about two minutes; "
                        "the figures mean nothing and the page stays as it is")
    parser.add_argument("--long", action="store_true", help="a ledger of 10 GB, a million sessions, 10,000 clients, "
                        "and full load for an hour")
    parser.add_argument("--gigabytes", type=float, default=10, help="--long: size of the ledger (%(default)s)")
    parser.add_argument("--sessions", type=int, default=1_000_000, help="--long: how many (%(default)s)")
    parser.add_argument("--clients", type=int, default=10_000, help="--long: how many (%(default)s)")
    parser.add_argument("--minutes", type=float, default=60, help="--long: of full load (%(default)s)")
    parser.add_argument("--read-gigabytes", type=float, help="size of the output that the rows read-* read, and of the "
                        "source of send-resume (1)")
    parser.add_argument("--only", metavar="NAMES", help="rows whose names match, with commas between: 'anel-*,redis-*'")
    parser.add_argument("--before", metavar="FOLDER", help="the programs of an earlier build: they are measured in turn "
                        "with today's, and a table says how these compare")
    parser.add_argument("--tables", action="store_true", help="measures nothing: tables and plots of what is there")
    parser.add_argument("--list", action="store_true", help="names of all rows")
    for name, default in (("binaries", "build/release/bin"), ("results", "build/bench"), ("peers", "build/tools"),
                          ("page", "docs/internals/PERFORMANCE.md"), ("notebook", "tests/bench/README.md"), ("plots", "docs/plots")):
        parser.add_argument(f"--{name}", default=os.path.join(ROOT, default), help=argparse.SUPPRESS)
    return parser.parse_args()


def all_rows(options, bench):
    if options.long:
        return longrun.rows(options)
    gigabytes = options.read_gigabytes or (0.02 if options.quick else 1)
    earlier = [waiting.fixed_rate(bench.with_binaries(options.before))] if options.before else []
    return [*waiting.rows(), *watching.rows(), *earlier, *rows.anel_rows(), *rows.peer_rows(), *rows.sweep_rows(options.quick),
            *reading.rows(gigabytes), *sending.rows(gigabytes), *retention.rows(), *archives.rows(gigabytes),
            *backups.rows(2 * gigabytes), *age.rows(options.quick), *signing.rows(options.quick), *events.rows(options.quick),
            *gateway.rows(), *steady.rows(), *equal.rows(), *callers.rows(options.quick), *remote_search.rows(options.quick)]


def chosen(options, bench):
    every = all_rows(options, bench)
    if not options.only:
        return every
    patterns = options.only.split(",")
    picked = [row for row in every if any(fnmatch.fnmatch(row.name, pattern) for pattern in patterns)]
    if not picked:
        sys.exit(f"dev bench: no row matches '{options.only}'; --list names them")
    return picked


def main():
    options = arguments()
    bench = Bench(options)
    picked = chosen(options, bench)
    if options.list:
        for row in picked:
            print(f"{row.name:24} {row.title}")
        return 0
    if not options.tables:
        bench.results.all["machine"] = {"about": machine.described(bench.place, bench.unpacked)}
        begun = time.monotonic()
        for _, together in itertools.groupby(picked, lambda row: row.group if row.group == "lone" else row.name):
            several = []
            for row in together:
                if options.before and row.name in rows.COMPARED:
                    several.append(rows.of_earlier(row, bench.with_binaries(options.before)))
                several.append(row)
            bench.take_in_turn(several)
        print(f"{len(picked)} rows in {(time.monotonic() - begun) / 60:.1f} minutes")
    made = tables.all_tables(bench.results)
    for name in ("equal", "waiting", "watching", "lone", "musts", "peers", "reading", "sending", "retention", "backups", "age",
                 "events", "gateway", "steady", "callers", "search", "long" if options.long else "latency"):
        print(f"\n{made[name]}")
    if options.before:
        print(f"\n{tables.before_table(bench.results)}")
    if not options.quick:
        whole = {name: table for name, table in made.items() if tables.is_whole(table)}
        for path, its_tables in zip((options.page, options.notebook), page.split(whole)):
            page.rewrite(path, its_tables)
        pictures.write(bench.results, options.plots)
        print("\ndocs/internals/PERFORMANCE.md, docs/plots and tests/bench/README.md are rewritten")
    if bench.failed:
        print(f"FAILED: {', '.join(bench.failed)}")
    return 1 if bench.failed else 0


if __name__ == "__main__":
    sys.exit(main())
