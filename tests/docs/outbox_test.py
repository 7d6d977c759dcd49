"""Runs the schema and the relay of docs/guides/outbox.md. The argument selects the database: SQLite, PostgreSQL or Network."""

import contextlib
import importlib.util
import json
import pathlib
import re
import signal
import sqlite3
import subprocess
import sys
import unittest

from tests.docs import guide_runner
from tests.docs.recipes_test import Recipe
from tests.docs.shipping_test import WithPostgreSQL, fetch_postgresql
from tests.support.harness import TIMEOUT, enter_namespaces, skip_file, wait_until

CODE = {language: text for _, language, text in guide_runner.blocks("outbox")}
TOO_LARGE = "é" * 3000  # exceeds the limit in bytes, but not in characters
# Runs relay.py, and kills it when it reaches the line that the first argument specifies.
KILL_AT_LINE = """
import os, signal, sys
line = int(sys.argv.pop(1))
def trace(frame, event, _):
    if frame.f_code.co_filename == "relay.py":
        if event == "line" and frame.f_lineno == line:
            os.kill(os.getpid(), signal.SIGKILL)
        return trace
sys.settrace(trace)
exec(compile(open("relay.py").read(), "relay.py", "exec"), {})
"""


class Outbox:
    """Subclasses provide `database` (the relay's argument), `db` (a connection), and is_waiting_for_lock()."""

    settings = {"ANEL_MESSAGE_BYTES": "4096"}

    def relay(self, *flags, program=("relay.py",)):
        return self.start(sys.executable, *program, self.ring.addresses(), "orders", self.database, *flags, cwd=self.folder)

    def rows(self, query):
        return self.db.execute(query).fetchall()

    def insert(self, count=3):
        """Commits ordinary rows, a gap in the ids, and an oversized row."""
        bodies = [f"order {len(self.expected) + number}" for number in range(count)]
        self.db.execute("BEGIN")
        self.db.execute("INSERT INTO outbox (body) VALUES " + ", ".join(f"('{body}')" for body in ["gap", *bodies]))
        self.db.execute("DELETE FROM outbox WHERE body = 'gap'")
        [(row_id,)] = self.rows(f"INSERT INTO outbox (body) VALUES ('{TOO_LARGE}') RETURNING id")
        self.db.execute("COMMIT")
        self.expected += [*bodies, json.dumps({"outbox_rejected": row_id})]

    def stored(self):
        return [message.decode() for message in self.ring.output().messages]

    def check_delivery(self, relay):
        wait_until(lambda: relay.poll() is not None or not self.rows("SELECT 1 FROM outbox LIMIT 1"), "the outbox is empty", step=0.05)
        self.assertIsNone(relay.poll(), self.errors.read_text())
        wait_until(lambda: self.expected[-1] in self.stored(), "the last row is in the output")
        self.assertEqual(self.stored(), self.expected)

    def test_each_row_is_stored_exactly_once(self):
        (self.folder / "relay.py").write_text(CODE["python"])
        # The relay starts about 20 times, so let it cache its bytecode.
        self.environment.update(PYTHONDONTWRITEBYTECODE="", PYTHONPYCACHEPREFIX=str(self.folder / "bytecode"))
        self.kill_the_relay_before_each_step()
        self.kill_nodes_and_fail_over_to_a_second_relay()
        self.commit_out_of_order()
        self.assertEqual(self.rows("SELECT id, body FROM outbox_rejected ORDER BY id"),
                         [(json.loads(text)["outbox_rejected"], TOO_LARGE) for text in self.expected if text[0] == "{"])
        self.restore_the_database()
        self.restore_the_ring()

    def kill_the_relay_before_each_step(self):
        steps = [number for number, line in enumerate(CODE["python"].splitlines(), 1)
                 if re.match(r' {8,}(sql\("(UPDATE|COMMIT|DELETE)|producer\.)', line)]
        self.assertGreater(len(steps), 5)
        for line in steps:
            self.insert()
            relay = self.relay(program=("-c", KILL_AT_LINE, str(line)))
            self.assertEqual(relay.wait(TIMEOUT), -signal.SIGKILL, self.errors.read_text())

    def kill_nodes_and_fail_over_to_a_second_relay(self):
        relay = self.relay()
        for node in self.ring.nodes:
            self.check_delivery(relay)
            standby = self.relay()
            wait_until(lambda: self.is_waiting_for_lock(standby), "the second relay waits", step=0.05)
            for victim in node, relay:
                before = len(self.expected)
                self.insert(1200)
                wait_until(lambda: len(self.stored()) > before, "the relay is sending")
                victim.kill()
            node.start()
            self.ring.wait_healthy()
            relay = standby
        self.check_delivery(relay)
        self.kill(relay)

    def commit_out_of_order(self):
        """SQLite has only one writer at a time, so this applies only to PostgreSQL."""

    def check_refusal_and_reset(self, cause):
        for _ in range(2):
            self.errors.write_text("")
            self.assertEqual(self.relay().wait(TIMEOUT), 1)
            self.assertRegex(self.errors.read_text(), f"ResumeError: ({cause})")
        self.assertEqual(self.relay("--reset").wait(TIMEOUT), 0, self.errors.read_text())

    def restore_the_database(self):
        """The backup has an unsent row that has since reached the ring, and more rows arrive before the relay starts."""
        relay = self.relay()
        self.insert()
        self.check_delivery(relay)
        [(state, sent)] = self.rows("SELECT state, sent FROM outbox_relay")
        self.insert()
        self.check_delivery(relay)
        self.kill(relay)
        duplicate = self.expected[-2]
        self.db.execute(f"UPDATE outbox_relay SET state = '{state}', sent = {sent}")
        self.db.execute(f"INSERT INTO outbox (body) VALUES ('{duplicate}')")
        self.insert(10)
        self.check_refusal_and_reset("state_stale")
        self.db.execute(f"DELETE FROM outbox WHERE body = '{duplicate}'")

    def restore_the_ring(self):
        relay = self.relay()
        self.check_delivery(relay)
        self.ring.anel("backup", self.ring.data, self.folder / "backup").check_returncode()
        backed_up = len(self.expected)
        self.insert()
        self.check_delivery(relay)
        self.kill(relay)
        self.ring.restore(self.folder / "backup")
        self.ring.wait_healthy()
        self.check_refusal_and_reset("other_history")
        del self.expected[backed_up:]
        self.insert()
        self.check_delivery(self.relay())


class SQLite(Outbox, Recipe):
    def setUp(self):
        super().setUp()
        self.database = self.folder / "shop.db"
        self.db = self.enterContext(contextlib.closing(sqlite3.connect(self.database, isolation_level=None, timeout=TIMEOUT)))
        self.db.executescript(CODE["sql"].replace(*re.search(r"replace `(.*?)` with `(.*?)`", guide_runner.page("outbox")).groups()))

    def test_a_row_with_invalid_utf_8_is_sent_unchanged(self):
        (self.folder / "relay.py").write_text(CODE["python"])
        bodies = [b"before", "José".encode("latin-1"), b"after"]
        self.db.executemany("INSERT INTO outbox (body) VALUES (CAST(? AS TEXT))", zip(bodies))
        relay = self.relay()
        wait_until(lambda: relay.poll() is not None or not self.rows("SELECT 1 FROM outbox"), "the outbox is empty", step=0.05)
        self.assertEqual(self.ring.output().messages, [b"before", rb"Jos\xe9", b"after"])

    def is_waiting_for_lock(self, relay):
        return re.search(rf"-> FLOCK +ADVISORY +WRITE {relay.pid} ", pathlib.Path("/proc/locks").read_text())


class PostgreSQL(Outbox, WithPostgreSQL):
    HOST = ""

    def setUp(self):
        super().setUp()
        self.start_postgresql(self.HOST)
        self.database = f"postgresql:///postgres?user=anel&host={self.environment['PGHOST']}"
        self.db = self.enterContext(wait_until(self.connect, "PostgreSQL accepts connections", step=0.1))
        self.db.execute(CODE["sql"])

    def connect(self):
        import psycopg  # the SQLite test does not need it
        with contextlib.suppress(psycopg.OperationalError):
            return psycopg.connect(self.database, autocommit=True)
        return None

    def is_waiting_for_lock(self, _):
        return self.rows("SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted")

    def commit_out_of_order(self):
        relay = self.relay()
        with self.connect() as slow, slow.transaction():
            slow.execute("INSERT INTO outbox (body) VALUES ('low id, late commit')")
            self.insert()
            self.check_delivery(relay)
        self.expected.append("low id, late commit")
        self.check_delivery(relay)
        self.kill(relay)


class Network(PostgreSQL):
    HOST = "127.0.0.2"

    def test_a_standby_takes_over_from_a_dead_machine(self):
        (self.folder / "relay.py").write_text(CODE["python"])
        local, self.database = self.database, f"postgresql://anel@{self.HOST}/postgres"
        first = self.relay()
        self.insert()
        self.check_delivery(first)
        self.database = local
        standby = self.relay()
        wait_until(lambda: self.is_waiting_for_lock(standby), "the standby waits")
        for direction in "from", "to":  # the server never learns that the connection was closed
            subprocess.run(["ip", "rule", "add", "priority", "0", direction, self.HOST, "blackhole"], check=True)
        subprocess.run("ip rule del priority 0 table local && ip rule add priority 1 table local", shell=True, check=True)
        self.kill(first)
        self.insert()
        self.check_delivery(standby)


if __name__ == "__main__":
    if "SQLite" not in sys.argv and not importlib.util.find_spec("psycopg"):
        skip_file("python3-psycopg is not installed")
    if any(word.startswith("Network") for word in sys.argv):
        fetch_postgresql()
        enter_namespaces("--net")
    unittest.main()
