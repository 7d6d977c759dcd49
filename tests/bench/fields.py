"""`--where` and `--count-by` against DuckDB, and a report against signing, in CPU time.

The events are a shop's. Half of them have Python's spacing and escapes. Both sides must find the same numbers.
"""

import json
import os
import random
import shutil

from tests.bench import events, measure, peers, reading, rings
from tests.bench.rows import Row
from tests.support.kubernetes import from_conda

FILES, EVENTS_OF_A_FILE = 10, 48_000  # about 200 MB of output
NAMES = ["José Conceição", "Anna Müller", "Li Wei", "Zoë O'Neil", "João \"Jota\" Sá", "Chris Miller"]
TYPES = ["view"] * 5 + ["order", "order", "login", "refund", "review"]


def shop_events(file, count):
    chance = random.Random(file)
    for number in range(count):
        event = {"type": chance.choice(TYPES), "actor": f"u{chance.randrange(50_000):07}", "name": chance.choice(NAMES),
                 "shop": f"s{chance.randrange(480):04}", "order": {"id": chance.randrange(10**9), "cents": chance.randrange(10**5)},
                 "items": [{"sku": f"{chance.getrandbits(32):08x}", "count": chance.randrange(1, 4)}
                           for _ in range(chance.randrange(6))],
                 "path": f"/products/{chance.randrange(10**5)}"}
        written = json.dumps(event) if number % 2 else json.dumps(event, separators=(",", ":"), ensure_ascii=False)
        yield written.encode() + b"\n"


def cpu_and_output(*command):
    before = measure.children_cpu_seconds()
    printed = measure.run(command, reading.TIMEOUT)
    return measure.children_cpu_seconds() - before, printed


def against_duckdb(place, duckdb, ring, field, value=None, symbol="="):
    files = f"{ring.data}/output.0*"
    table = f"read_ndjson('{files}', columns={{json: 'STRUCT({field} VARCHAR)'}})"
    if symbol == ">":
        table = f"read_ndjson('{files}', columns={{json: 'STRUCT(\"order\" STRUCT(cents BIGINT))'}})"
    query = (f"SELECT count(*) FROM {table} WHERE json.{field} {symbol} '{value}'" if value else
             f"SELECT count(*) AS n FROM {table} GROUP BY json.{field} ORDER BY n DESC")
    options = ["--where", f"{field}{symbol}{value}", "-c"] if value else ["--count-by", field]
    ours, found = cpu_and_output(place.program("anel"), "read", ring.data, *options)
    theirs, expected = cpu_and_output(duckdb, "-csv", "-noheader", "-c", query)
    if [line.split()[0] for line in found.splitlines() if line.split()[0].isdigit()] != expected.split():
        raise measure.Failed(f"{' '.join(options)} found {found!r}, and DuckDB {expected!r}")
    return ours / theirs


def report_against_signing(place, ring):
    """One shop has about 1,000 events."""
    program = place.program("anel")
    key, heads, report = (os.path.join(ring.folder, name) for name in ("signing.key", "heads", "report"))
    if not os.path.exists(key):
        measure.run([program, "sign", "--new-key", "bench", "--signing-key", key], reading.TIMEOUT)
    for folder in heads, report:
        shutil.rmtree(folder, ignore_errors=True)
    signing, _ = cpu_and_output(program, "sign", ring.data, "--signing-key", key, "--heads", heads, "--until-end", "--unnamed")
    export, _ = cpu_and_output(program, "export", ring.data, report, "--heads", heads, "--where", "shop=s0007", "--csv", "@time,type")
    measure.run([program, "verify", report, "--public-key", key + ".pub"], reading.TIMEOUT)
    return export / signing


def measured(place, turns):
    if not shutil.which("micromamba"):
        raise peers.NotHere("DuckDB needs micromamba")
    duckdb = str(from_conda("duckdb", "duckdb-cli=1.5.1") / "duckdb")
    compressing = events.SETTINGS | {"ANEL_COMPRESS": "zstd"}
    with rings.shared(place, 1, events.SETTINGS) as plain, rings.shared(place, 1, compressing) as packed:
        for file in range(FILES):
            text = b"".join(shop_events(file, EVENTS_OF_A_FILE // (50 if place.quick else 1)))
            for ring in plain, packed:
                events.send(place, ring, text, f"service-{file % 5}")
                events.rotate(place, ring)
        events.wait_for_indexes(packed, FILES)
        rare = json.loads(text.splitlines()[0])["actor"]
        tasks = {"rare": ("actor", rare), "half": ("type", "view"), "count": ("type",),
                 "number": ("order.cents", "80000", ">"), "text": ("type", "view", "!=")}

        def turn():
            return {f"{name} {kind}": against_duckdb(place, duckdb, ring, *task) for name, task in tasks.items()
                    for kind, ring in (("plain", plain), ("archived", packed))} | {"report": report_against_signing(place, plain)}
        turn()  # fills the page cache
        return [turn() for _ in range(turns)]


def rows():
    return [Row("fields", "selecting and counting 200 MB of events by field, in CPU time",
                lambda place, turns, _: measured(place, turns),
                events.at_most(("one rare value in plain files, against DuckDB", "rare plain", 0.15),
                               ("the same in archives", "rare archived", 0.05),
                               ("a value that half of the events have, in plain files", "half plain", 0.5),
                               ("the same in archives", "half archived", 0.5),
                               ("a comparison of numbers in plain files", "number plain", 0.5),
                               ("the same in archives", "number archived", 0.5),
                               ("`!=` in plain files", "text plain", 0.5), ("the same in archives", "text archived", 0.5),
                               ("`--count-by` in plain files", "count plain", 0.4), ("the same in archives", "count archived", 0.4),
                               ("a report of 1,000 messages, against signing the log", "report", 3)), turns=5)]
