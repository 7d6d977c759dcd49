"""What `anel-relay --once` costs, compared with a plain copy that sends each page of rows and then deletes it.

That copy may store a row twice, and keeps none. A time includes the start of the process.
"""

import contextlib
import functools
import os
import pathlib
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile

from tests.bench import rings
from tests.bench.reading import TURNS, seconds_of
from tests.bench.rows import Limit, Row
from tests.docs.shipping_test import fetch_postgresql
from tests.support.harness import wait_until

PLAIN_COPY = """
import sys, anel
nodes, database = sys.argv[1:]
if "://" in database:
    import psycopg
    db = psycopg.connect(database, autocommit=True)
else:
    import sqlite3
    db = sqlite3.connect(database, isolation_level=None)
    db.execute("PRAGMA synchronous = EXTRA")
with anel.Client(nodes) as client:
    while rows := db.execute("SELECT id, body FROM outbox ORDER BY id LIMIT 2000").fetchall():
        for _, body in rows:
            client.post(body)
        client.flush()
        db.execute(f"DELETE FROM outbox WHERE id <= {rows[-1][0]}")
"""
INSERT = """WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < {})
    INSERT INTO outbox (body) SELECT '{{"type":"view","actor":"user' || (n % 977) || '","patient":"p' || (n % 49999)
    || '","path":"/records/' || n || '/notes","ip":"10.0.3.' || (n % 251) || '"}}' FROM numbers"""


@contextlib.contextmanager
def in_sqlite(folder):
    with contextlib.closing(sqlite3.connect(path := f"{folder}/shop.db", isolation_level=None)) as db:
        yield path, db


@contextlib.contextmanager
def in_postgresql(_):
    import psycopg
    # It refuses to run as root, and another user may not reach this repository.
    user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] if os.getuid() == 0 else []
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(shutil.copytree(fetch_postgresql(), folder, symlinks=True, dirs_exist_ok=True))
        root.chmod(0o777)
        programs, = root.glob("usr/lib/postgresql/*/bin")
        subprocess.run([*user, programs / "initdb", "-Uanel", "-Atrust", "-EUTF8", "data"], cwd=root, check=True, capture_output=True)
        url = f"postgresql:///postgres?user=anel&host={root}"

        def connect():
            with contextlib.suppress(psycopg.OperationalError):
                return psycopg.connect(url, autocommit=True)
            return None
        with subprocess.Popen([*user, programs / "postgres", "-D", "data", "-h", "", "-k", root], cwd=root,
                              stderr=subprocess.DEVNULL) as server:
            try:
                with wait_until(connect, "PostgreSQL accepts connections", step=0.1) as db:
                    yield url, db
            finally:
                server.send_signal(signal.SIGQUIT)


def measured(database, place, *_):
    kept = 1000 if place.quick else 1_000_000
    with rings.shared(place, nodes=3) as ring, database(ring.folder) as (name, db):
        commands = {"relay": [sys.executable, "-m", "anel.relay_command", ring.addresses(), name, "--id", "bench", "--once"],
                    "copy": [sys.executable, "-c", PLAIN_COPY, ring.addresses(), name]}
        subprocess.run(commands["relay"], check=True, capture_output=True)

        def timed(kind, rows):
            db.execute(INSERT.format(rows))
            return 1000 * seconds_of(commands[kind])
        runs = [{} for _ in range(TURNS)]
        for age in "new", "old":
            for run in runs:
                run |= {f"{kind}_{age}_{size}_ms": timed(kind, rows) for size, rows in (("few", 100), ("many", kept // 20))
                        for kind in commands}
            if age == "new":
                timed("relay", kept)
                os.sync()
        return runs


def rows():
    def ratio(what, case, at_most):
        return Limit(f"time for {what}, against the copy", lambda run: run[f"relay_{case}_ms"] / run[f"copy_{case}_ms"],
                     at_most=at_most)
    limits = [ratio("100 rows", "new_few", 1.5), ratio("50,000 rows", "new_many", 3),
              ratio("100 rows after a million kept ones", "old_few", 1.5), ratio("50,000 rows after those", "old_many", 3)]
    return [Row(f"relay-{name.lower()}", f"relaying an outbox in {name}", functools.partial(measured, database), limits)
            for name, database in (("SQLite", in_sqlite), ("PostgreSQL", in_postgresql))]
