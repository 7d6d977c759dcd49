"""Runs `anel-relay` with kills, a standby and restores. The argument selects the database: SQLite, PostgreSQL or Network."""

import contextlib
import importlib.util
import itertools
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import sqlite3
import subprocess
import sys
import unittest

from tests.docs.recipes_test import Recipe
from tests.docs.shipping_test import WithPostgreSQL, fetch_postgresql
from tests.support.harness import BINARIES, REPOSITORY, TIMEOUT, enter_namespaces, skip_file, wait_until
from tests.support.ring import Ring, end_session

TOO_LARGE = "é" * 3000  # exceeds the limit in bytes, but not in characters
RELAY = ("-m", "anel.relay_command")
# Runs the relay, and kills it before the write to the database or the call of the producer that the first argument counts.
KILL_AT_STEP = """
import os, signal, sys
from anel import Producer, outbox, relay_command
left = int(sys.argv.pop(1))
def counting(function):
    def step(*arguments, **options):
        global left
        if not (left := left - 1):
            os.kill(os.getpid(), signal.SIGKILL)
        return function(*arguments, **options)
    return step
outbox.Outbox._run, Producer.flush, Producer.resume = map(counting, (outbox.Outbox._run, Producer.flush, Producer.resume))
sys.exit(relay_command.main())
"""


class Outbox:
    """Subclasses provide `database` (the relay's argument), `db` (a connection), and is_waiting_for_lock()."""

    settings = {"ANEL_MESSAGE_BYTES": "4096"}
    numbers = itertools.count()

    def relay(self, *flags, program=RELAY):
        # The relay starts often, so let it cache its bytecode.
        self.environment.update(PYTHONDONTWRITEBYTECODE="", PYTHONPYCACHEPREFIX=str(self.folder / "bytecode"))
        return self.start(sys.executable, *program, self.ring.addresses(), self.database, "--id", "orders", *flags, cwd=self.folder)

    def once(self, *flags, code=0):
        self.errors.write_text("")
        self.assertEqual(self.relay("--once", *flags).wait(TIMEOUT), code, self.errors.read_text())
        if code == 0:
            self.assertEqual(self.stored(), self.expected)
        return self.errors.read_text()

    def rows(self, query):
        return self.db.execute(query).fetchall()

    def insert(self, count=3):
        """Commits ordinary rows, a gap in the ids, and an oversized row."""
        bodies = [f"order {next(self.numbers)}" for _ in range(count)]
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
        wait_until(lambda: len(self.stored()) >= len(self.expected), "the last row is in the output")
        self.assertEqual(self.stored(), self.expected)

    def back_up_ring(self):
        shutil.rmtree(self.folder / "backup", ignore_errors=True)
        self.ring.anel("backup", self.ring.data, self.folder / "backup").check_returncode()

    def restore_ring(self):
        self.ring.restore(self.folder / "backup")
        self.ring.wait_healthy()

    def follow_the_hint(self, said):
        name, *words = shlex.split(said.rpartition("start the relay again: ")[2])
        self.assertEqual((name, self.start(sys.executable, *RELAY, *words).wait(TIMEOUT)), ("anel-relay", 0), self.errors.read_text())
        self.assertEqual(self.stored(), self.expected)

    def kill_at_each_step(self, prepare, *flags):
        for step in itertools.count(1):
            prepare()
            code = self.relay("--once", *flags, program=("-c", KILL_AT_STEP, str(step))).wait(TIMEOUT)
            self.assertIn(code, (0, -signal.SIGKILL), self.errors.read_text())
            self.once(*flags)
            if code == 0:
                return self.assertGreater(step, 10)

    def test_each_row_is_stored_exactly_once(self):
        self.assertIn("created outbox, outbox_rejected, outbox_relay, outbox_sent", self.once())
        self.kill_at_each_step(self.insert)
        self.kill_nodes_and_fail_over_to_a_second_relay()
        self.commit_out_of_order()
        self.assertEqual(self.rows("SELECT id, body FROM outbox_rejected ORDER BY id"),
                         [(json.loads(text)["outbox_rejected"], TOO_LARGE) for text in self.expected if text[0] == "{"])
        self.assertEqual([body for body, in self.rows("SELECT body FROM outbox_sent ORDER BY number")], self.expected)

    def test_it_takes_over_from_the_relay_of_the_earlier_guide(self):
        guide = subprocess.run(["git", "show", "9479cf50:docs/guides/outbox.md"], cwd=REPOSITORY, capture_output=True, text=True, check=False)
        if guide.returncode != 0:
            self.skipTest("this checkout lacks the earlier guide")
        code = dict(re.findall(r"(?s)```(\w+)\n(.*?)```", guide.stdout))
        self.create(code["sql"])
        stalls = "sql('SELECT 1 FROM outbox WHERE body = ?', 'order in flight').fetchall() and time.sleep(600)"
        (self.folder / "relay.py").write_text(code["python"].replace("producer.flush()", f"producer.flush(); {stalls}"))
        earlier = self.start(sys.executable, "relay.py", self.ring.addresses(), "orders", self.database, cwd=self.folder)
        self.insert()
        self.check_delivery(earlier)
        self.db.execute("INSERT INTO outbox (body) VALUES ('order in flight')")
        self.expected.append("order in flight")
        wait_until(lambda: self.stored() == self.expected, "the row is in flight")
        self.insert()
        relay = self.relay()
        wait_until(lambda: self.is_waiting_for_lock(relay), "the new relay waits", step=0.05)
        self.assertIn("another relay is running", self.once("--timeout", "0", code=1))
        self.kill(earlier)
        self.check_delivery(relay)
        self.once()

    def test_a_restored_ring_gets_the_lost_rows_again(self):
        self.back_up_ring()
        self.once()
        self.insert()
        self.once()
        self.restore_ring()
        self.assertIn("the ring has lost 4 messages, as after its restore; sending 4 rows again", self.once())
        self.back_up_ring()
        relay = self.relay()
        for count in 0, 2500, 3:
            self.insert(count)
            self.check_delivery(relay)
            self.restore_ring()
            self.check_delivery(relay)
        self.kill(relay)
        self.back_up_ring()
        self.once()
        self.restore_ring()
        self.assertEqual(self.once(), "")

    def test_a_kill_while_it_sends_lost_rows_again_doubles_none(self):
        self.once()

        def lose_rows():
            self.back_up_ring()
            self.insert()
            self.once()
            self.restore_ring()
        self.kill_at_each_step(lose_rows)

    def test_rows_expire_and_their_loss_is_then_reported(self):
        self.once()
        self.back_up_ring()
        self.insert()
        self.once()
        self.db.execute("UPDATE outbox_sent SET sent_at = sent_at - 8 * 86400 WHERE number <= 2")
        self.once("--keep-days", "9")
        self.assertEqual(self.rows("SELECT count(*) FROM outbox_sent"), [(4,)])
        self.once()
        self.restore_ring()
        self.assertIn("The other 2 messages cannot be sent again", self.once(code=3))
        del self.expected[:2]
        self.once()
        self.restore_ring()
        self.once()
        self.once("--keep-days", "0")
        self.assertEqual(self.rows("SELECT count(*) FROM outbox_sent"), [(0,)])

    def test_a_restored_database_without_unrelayed_rows_goes_on(self):
        self.once()
        self.back_up_ring()
        for restarts in False, True:
            relay = self.relay()
            self.insert()
            self.check_delivery(relay)
            self.back_up_database()
            if restarts:
                self.kill(relay)
                relay = self.relay()
            self.insert()
            self.check_delivery(relay)
            self.kill(relay)
            self.restore_database()
            self.assertIn("the ring has 4 messages that the database does not know", self.once())
        self.insert()
        self.once()
        self.restore_ring()
        self.assertIn("The other 8 messages cannot be sent again", self.once(code=3))
        self.assertEqual(self.stored(), [*self.expected[:4], *self.expected[8:12], *self.expected[16:]])

    def lose_relayed_rows_of_the_database(self):
        """The backup has unrelayed rows that have since reached the ring, and more rows arrive before the relay starts."""
        self.insert()
        self.back_up_database()
        self.db.execute("INSERT INTO outbox (id, body) VALUES (-1, 'low id, late commit')")
        self.expected.insert(-4, "low id, late commit")
        self.insert()
        self.once()
        self.restore_database()
        self.insert(10)

    def test_a_restored_database_with_unrelayed_rows_names_one_command(self):
        self.once()
        self.lose_relayed_rows_of_the_database()
        for _ in range(2):
            said = self.once(code=3)
        self.follow_the_hint(said)
        self.insert()
        self.assertNotIn("the ring", self.once())

    def test_a_kill_during_that_command_doubles_no_row(self):
        self.once()
        self.kill_at_each_step(self.lose_relayed_rows_of_the_database, "--after-restore")

    def test_a_running_relay_notices_that_its_database_was_restored(self):
        self.once()
        relay = self.relay()
        self.insert()
        self.check_delivery(relay)
        self.back_up_database()
        self.insert()
        self.check_delivery(relay)
        self.restore_database()
        wait_until(lambda: "going on after them" in self.errors.read_text(), "the relay goes on")
        self.insert()
        self.check_delivery(relay)

    def test_an_ended_session_or_a_used_id_never_doubles_a_row(self):
        self.ring.anel("send", "--nodes", self.ring.addresses(), "--id", "orders", "earlier").check_returncode()
        self.expected.append("earlier")
        self.follow_the_hint(self.once(code=3))
        end_session(self.ring, "orders")
        self.once()
        end_session(self.ring, "orders")
        self.insert()
        self.follow_the_hint(self.once(code=3))

    def test_a_ring_that_is_restored_to_an_earlier_session_gets_the_lost_rows(self):
        self.once()
        self.insert(5)
        self.once()
        self.back_up_ring()
        end_session(self.ring, "orders")
        self.once()
        self.insert()
        self.once()
        self.restore_ring()
        self.assertIn("sending 4 rows again", self.once())

    def test_rows_that_the_command_has_found_are_not_doubled_by_a_restore_of_the_ring(self):
        self.once()
        self.insert()
        self.back_up_database()
        self.once()
        self.back_up_ring()
        self.insert()
        self.once()
        self.restore_database()
        self.once("--after-restore")
        self.restore_ring()
        self.assertIn("4 messages cannot be sent again", self.once(code=3))
        self.assertEqual(self.stored(), self.expected[:4])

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


class SQLite(Outbox, Recipe):
    def setUp(self):
        super().setUp()
        self.database = self.folder / "shop.db"
        self.connect()

    def connect(self):
        self.db = self.enterContext(contextlib.closing(sqlite3.connect(self.database, isolation_level=None, timeout=TIMEOUT)))

    def create(self, schema):
        self.db.executescript(schema.replace("BIGSERIAL PRIMARY KEY", "INTEGER PRIMARY KEY AUTOINCREMENT"))

    def back_up_database(self):
        self.db.execute("VACUUM INTO ?", (str(self.folder / "backup.db"),))

    def restore_database(self):
        self.db.close()
        pathlib.Path(f"{self.database}-journal").unlink(missing_ok=True)
        os.replace(self.folder / "backup.db", self.database)
        self.connect()

    def test_a_row_with_invalid_utf_8_is_sent_unchanged(self):
        self.once()
        bodies = [b"before", "José".encode("latin-1"), b"after"]
        self.db.executemany("INSERT INTO outbox (body) VALUES (CAST(? AS TEXT))", zip(bodies))
        self.expected = ["before", r"Jos\xe9", "after"]
        self.once()

    def test_the_command_doubles_no_row_after_an_erased_one(self):
        self.ring = self.enterContext(Ring(BINARIES, 1, settings=self.settings | {"ANEL_FORMAT": "jsonl"}))
        self.stored = lambda: self.ring.anel("read", self.ring.data, "--raw", "--exclude", "anel_erased").stdout.splitlines()
        self.once()
        self.insert()
        self.back_up_database()
        self.once()
        self.ring.anel("erase", self.ring.data, "--sequence", 2, "--reason", "test", "--yes").check_returncode()
        self.restore_database()
        del self.expected[1]
        self.once("--after-restore")

    def test_a_mistake_gets_one_line(self):
        (self.folder / "notes.txt").write_text("not a database\n" * 100)
        for self.database, flags, code, text in (
                (self.database, ["--keep-days", "-1"], 2, "must be a number"), (self.database, ["--key", "nothing"], 2, "nothing"),
                ("mysql://shop", [], 2, "postgresql:// URL"), (self.folder / "notes.txt", [], 1, "not a database"),
                (self.folder / "no" / "shop.db", [], 1, "unable to open")):
            self.assertRegex(self.once(*flags, code=code), f"^anel-relay: .*{text}.*\n$")
        self.database = self.folder / "shop.db"
        self.ring.stop()
        self.assertIn("the ring has not answered", self.once("--timeout", ".2", code=1))

    def test_the_command_moves_the_kept_rows_to_a_new_ring(self):
        self.once()
        self.insert()
        self.once()
        self.ring.stop()
        shutil.rmtree(self.ring.data)
        os.mkdir(self.ring.data)
        self.ring.start()
        self.ring.wait_healthy()
        self.once("--after-restore", "--timeout", "3")

    def is_waiting_for_lock(self, relay):
        return re.search(rf"-> FLOCK +ADVISORY +WRITE {relay.pid} ", pathlib.Path("/proc/locks").read_text())


class PostgreSQL(Outbox, WithPostgreSQL):
    HOST = ""

    def setUp(self):
        super().setUp()
        self.start_postgresql(self.HOST)
        self.database = f"postgresql:///postgres?user=anel&host={self.environment['PGHOST']}"
        self.db = self.enterContext(wait_until(self.connect, "PostgreSQL accepts connections", step=0.1))

    def create(self, schema):
        self.db.execute(schema)

    def back_up_database(self):
        subprocess.run(["pg_dump", "--clean", "--file", self.folder / "dump.sql"], env=self.environment, check=True)

    def restore_database(self):
        subprocess.run(["psql", "-q1", "-v", "ON_ERROR_STOP=1", "--file", self.folder / "dump.sql"], env=self.environment, check=True,
                       stdout=subprocess.DEVNULL)

    def connect(self):
        import psycopg  # the SQLite test does not need it
        with contextlib.suppress(psycopg.OperationalError):
            return psycopg.connect(self.database, autocommit=True, prepare_threshold=None)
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
        self.once()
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
