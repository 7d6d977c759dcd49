"""The CPU time that commands and nodes take for a log of events, against the usual tool for each job."""

import glob
import os
import pathlib
import re
import shutil
import subprocess

from tests.bench import events, measure, peers, rings
from tests.bench.rows import Row

FILES, EVENTS_OF_A_FILE = 10, 15_000
RARE_NAMES = '{"name":"Luís Simões"}\n{"name":"李明"}\n'.encode()
UTF8 = os.environ | {"LC_ALL": "C.UTF-8"}
SQLITE_IMPORT = ("PRAGMA journal_mode=WAL", "PRAGMA synchronous=FULL", "CREATE TABLE IF NOT EXISTS log(event)", ".mode ascii",
                 r'.separator "\037" "\n"')


def cost(*command, servers=(), times=1):
    """Returns a function that measures it. The output goes into a pipe, whose reader is not counted."""
    def seconds():
        with subprocess.Popen(["wc", "-c"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as drain:
            before = measure.children_cpu_seconds() + measure.cpu_seconds(servers)
            for _ in range(times):
                if code := subprocess.call(command, stdout=drain.stdin, env=UTF8):
                    raise measure.Failed(f"{' '.join(command)}: exit code {code}")
            return (measure.children_cpu_seconds() + measure.cpu_seconds(servers) - before) / times
    return seconds


def measured(place, turns, _):
    count, program = EVENTS_OF_A_FILE // (50 if place.quick else 1), place.program("anel")
    with (place.folder() as folder, peers.Redis(place) as redis, rings.shared(place, 3, events.SETTINGS) as writing,
          rings.shared(place, 1, events.SETTINGS) as plain, rings.shared(place, 1, events.SETTINGS, feeds=True) as small,
          rings.shared(place, 1, events.SETTINGS | {"ANEL_COMPRESS": "zstd"}, feeds=True) as packed):
        source, stopped = pathlib.Path(folder, "events"), os.path.join(folder, "stopped")
        days = [events.events_of(place, day, count) for day in range(FILES)]
        days[3] += RARE_NAMES
        for day, text in enumerate(days):
            for ring in (plain, packed) if day else (plain, packed, small):
                events.send(place, ring, text, f"service-{day % 5}")
            events.rotate(place, packed)
        events.wait_for_indexes(packed, FILES)
        source.write_bytes(b"".join(days))
        measure.run([program, "backup", packed.data, f"{folder}/backup"], 600)
        measure.run([program, "restore", f"{folder}/backup", stopped], 600)
        output, archives = f"{plain.data}/output.txt", sorted(glob.glob(f"{packed.data}/*.zst"))
        user = max(re.findall(r"u\d{7}", days[0].decode()))  # a rare one
        read = program, "read"

        pairs = {}  # without -w, these searches cannot use the index
        for name, options in ("word", [user]), ("accent", ["Luís Simões"]), ("any case", ["LUÍS SIMÕES", "-i"]), ("no ascii", ["李明"]):
            pairs[f"{name} plain"] = cost(*read, plain.data, "--grep", *options), cost("rg", "-F", *options, output)
            pairs[f"{name} archived"] = cost(*read, packed.data, "--grep", *options), cost("rg", "-zF", *options, *archives)
        counted = cost(*read, rings.feed_of(packed), "-c", servers=rings.pids_of(packed), times=20)
        pairs |= {
            "count": (counted, cost("redis-cli", "-p", str(redis.ports[0]), "XLEN", "log", times=20,
                                    servers=[process.pid for process in redis.processes])),
            "count growth": (counted, cost(*read, rings.feed_of(small), "-c", servers=rings.pids_of(small), times=20)),
            "parse json": (cost(*read, plain.data, "--parse-json"), cost("cat", output)),
            "short": (cost(*read, plain.data, "--short"), cost("cat", output)),
            "repair": (cost(program, "repair", "--dry-run", stopped), cost("zstd", "-qt", *archives)),
            "send": (cost(program, "send", "--quiet", "--nodes", writing.addresses(), "--file", str(source),
                          servers=rings.pids_of(writing)),
                     cost("sqlite3", f"{folder}/log.db", *SQLITE_IMPORT, f".import {source} log"))}
        runs = [{name: one() / other() for name, (one, other) in pairs.items()} for _ in range(turns + 1)]
        return [run | {"archive": archiving(place, packed, day, source)} for run, day in zip(runs[1:], days)]


def archiving(place, ring, text, scratch):
    """Compressing and indexing one file, against `zstd -3`."""
    events.send(place, ring, text, "service")
    shutil.copy(f"{ring.data}/output.txt", scratch)
    indexes, before = len(events.word_indexes(ring)), measure.cpu_seconds(rings.pids_of(ring))
    events.rotate(place, ring)
    events.wait_for_indexes(ring, indexes + 1)
    return (measure.cpu_seconds(rings.pids_of(ring)) - before) / cost("zstd", "-3", "-c", str(scratch))()


def rows():
    searches = (("a word", "word"), ("an accented name", "accent"), ("the same with `-i`", "any case"),
                ("a name without ASCII", "no ascii"))
    return [Row("cpu-commands", "commands on 150,000 JSON events, in CPU time", measured,
                events.at_most(*((f"{what} in a plain file, against ripgrep", f"{key} plain", 3.5) for what, key in searches),
                               *((f"{what} in archives, against `rg -z`", f"{key} archived", 0.9) for what, key in searches),
                               ("`-c` through a feed, against `XLEN`", "count", 3.5),
                               ("the same, against a tenth of the log", "count growth", 1.2),
                               ("`--parse-json`, against `cat`", "parse json", 8), ("`--short`, against `cat`", "short", 10),
                               ("`repair --dry-run`, against `zstd -t`", "repair", 1.2),
                               ("`anel send --file` and three nodes, against SQLite's import", "send", 1),
                               ("compressing and indexing, against `zstd -3`", "archive", 2.4)), turns=7)]
