"""Tests the C++ and Python producers through the examples that send the rows of a SQLite table.

Usage: producer_test.py Python|C++ [unittest arguments]. The one in C++ is built against an installation.
"""

import contextlib
import itertools
import os
import pathlib
import sqlite3
import subprocess
import sys
import tempfile
import unittest
import zlib

import anel
from tests.support.harness import BINARIES, REPOSITORY, TIMEOUT, skip_file
from tests.support.ring import Dealer, Ring, wait_until

LANGUAGE = sys.argv.pop(1)
EXAMPLE = REPOSITORY / "client" / "example"
IN_PYTHON = [sys.executable, EXAMPLE / "send_rows.py"]


def build(folder):
    subprocess.run(["cmake", "--install", pathlib.Path(BINARIES).parent, "--prefix", folder, "--component", "development"],
                   check=True, capture_output=True)
    found = dict(os.environ, PKG_CONFIG_PATH=str(next(folder.rglob("anel.pc")).parent))
    flags = subprocess.check_output(["pkg-config", "--cflags", "--libs", "anel", "sqlite3"], env=found, text=True)
    subprocess.run(["g++", "-std=c++23", "-Wall", "-Wextra", "-Werror", EXAMPLE / "send_rows.cpp", "-o", folder / "rows",
                    *flags.split()], check=True)
    return [folder / "rows"]


def errors_of(sender):
    """Waits for it to end. A client may warn that the ring is slow, which is no error."""
    return [line for line in sender.communicate(timeout=TIMEOUT)[1].splitlines() if not line.endswith("; still trying")]


class Rows(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.program = build(folder) if LANGUAGE == "C++" else IN_PYTHON

    def setUp(self, nodes=1):
        self.ring = self.enterContext(Ring(BINARIES, nodes=nodes))
        self.ring.wait_healthy()
        self.path = os.path.join(self.ring.folder, "rows.db")
        self.database = self.enterContext(contextlib.closing(sqlite3.connect(self.path)))
        self.sql("CREATE TABLE events(id INTEGER PRIMARY KEY, body TEXT)")
        self.rows = []

    def sql(self, statement, *values):
        with self.database:
            return self.database.execute(statement, values).fetchall()

    def insert(self, count):
        new = [f"row {len(self.rows) + number}" for number in range(1, count + 1)]
        with self.database:
            self.database.executemany("INSERT INTO events(body) VALUES (?)", zip(new))
        self.rows += map(str.encode, new)

    def state(self):
        return self.sql("SELECT state FROM anel")[0][0]

    def store(self, state):
        self.sql("UPDATE anel SET state = ?", state)

    def start(self, program=None):
        sender = subprocess.Popen([*(program or self.program), self.ring.addresses(), "tea", self.path], text=True,
                                  stderr=subprocess.PIPE, env=dict(os.environ, PYTHONPATH=REPOSITORY / "client" / "python"))
        self.enterContext(sender)
        self.addCleanup(sender.kill)
        return sender

    def send(self, new_rows=0):
        self.insert(new_rows)
        sender = self.start()
        self.assertEqual((errors_of(sender), sender.returncode), ([], 0))
        self.assertTrue(self.ring.output().messages == self.rows)

    def fails_with(self, code):
        before = self.ring.output().messages
        sender = self.start()
        self.assertRegex(sender.communicate(timeout=TIMEOUT)[1], code if ":" in code else f"{code}: ")
        self.assertEqual((sender.returncode, self.ring.output().messages), (1, before))

    def test_the_example_exits_if_its_key_forbids_its_client_id(self):
        key = os.path.join(self.ring.folder, "key")
        self.assertEqual(self.ring.anel("key", "new", "tea", self.ring.data, "--out", key).returncode, 0)
        self.insert(1)
        for client_id, status in ("coffee", 1), ("tea", 0):
            done = subprocess.run([*self.program, self.ring.addresses(), client_id, self.path], capture_output=True,
                                  env=dict(os.environ, ANEL_KEY=key), timeout=TIMEOUT, check=False)
            self.assertEqual((done.returncode, b"wrong_name" in done.stderr), (status, status == 1), done.stderr)
        self.assertEqual(self.ring.output().messages, [b"row 1"])

    def test_each_row_is_written_once_despite_sender_and_node_kills(self):
        self.setUp(nodes=3)
        output = pathlib.Path(self.ring.data, "output.txt")
        for turn, program in zip(range(6), itertools.cycle([self.program, self.program, IN_PYTHON])):
            self.insert(40_000)
            size = output.stat().st_size
            sender = self.start(program)
            wait_until(lambda: output.stat().st_size > size or sender.poll(), "some rows are written", step=0.001)
            sender.kill()
            self.assertEqual(errors_of(sender), [])
            if turn in (1, 3):
                self.ring.nodes[turn // 2].kill()
        self.send()

    def test_a_crash_while_saving_state_does_not_block_the_next_run(self):
        self.send(1)
        for dies_at, is_stored in itertools.product((1, 2), (False, True)):
            saves = itertools.count(1)

            def save(state):
                dies = next(saves) == dies_at
                if is_stored or not dies:
                    self.store(state)
                if dies:
                    raise OSError("killed")
            with anel.Producer(self.ring.addresses(), "tea", state=self.state(), save_state=save) as producer:
                self.assertRaises(OSError, producer.resume, TIMEOUT)
                self.assertRaises(anel.Closed, producer.post, len(self.rows) + 1, "never")
            self.send(1)

    def test_an_expired_session_is_an_error_until_the_user_chooses_where_to_resume(self):
        self.send(2)
        with Dealer(self.ring, 0, "tea", 5) as other:
            other.hello()
            self.fails_with("conflict")
            other.send("bye", "tea", 5)
            self.assertEqual(other.receive()[0], "bye")
        self.insert(1)
        self.fails_with("session_retired")
        self.store(anel.Producer.state_at(2))
        self.send()
        self.send(1)

    def test_a_producer_reports_a_restored_ring_on_every_run(self):
        self.send(2)
        backup = os.path.join(self.ring.folder, "backup")
        self.assertEqual(self.ring.anel("backup", self.ring.data, backup).returncode, 0)
        self.send(2)
        self.ring.restore(backup)
        for _ in range(2):
            self.fails_with("other_history")
        self.store(anel.Producer.state_at(2))
        self.send()

    def test_an_unusable_state_file_is_an_error_without_side_effects(self):
        self.send(1)
        old = self.state()
        self.send(1)
        true, newer = self.state(), "2 more to come"
        for state, code in (("", "conflict"), (old, "conflict"), (true.replace(" 2 ", " 1 ", 1), "state_damaged"),
                            (true[:-1], "state_damaged"), (f"{newer} {zlib.crc32(newer.encode())}", "state_newer")):
            self.store(state)
            self.fails_with(code)
        self.store(true)
        self.send(1)

    def test_a_restored_database_causes_an_error_until_the_user_chooses_where_to_resume(self):
        self.insert(3)
        self.sql("CREATE TABLE anel(name TEXT PRIMARY KEY, state TEXT)")
        with anel.Producer(self.ring.addresses(), "tea", state=None, save_state=lambda _: None) as producer:
            producer.resume(TIMEOUT)
            self.sql("INSERT INTO anel VALUES ('tea', ?)", producer.progress().state)
            for number, row in enumerate(self.rows, 1):
                producer.post(number, row)
            producer.flush(TIMEOUT)
        self.sql("DELETE FROM events WHERE id > 1")
        self.fails_with("state_stale")
        self.insert(3)
        for self.program in (self.program, IN_PYTHON):
            self.fails_with("state_stale")
        self.store(anel.Producer.state_at(1))
        self.send()
        self.send(1)

    def test_a_restored_database_that_has_grown_back_is_detected_by_its_content(self):
        self.insert(40_000)
        self.sql("CREATE TABLE anel(name TEXT PRIMARY KEY, state TEXT)")
        with anel.Producer(self.ring.addresses(), "tea", state=None, save_state=lambda _: None) as producer:
            producer.resume(TIMEOUT)
            self.sql("INSERT INTO anel VALUES ('tea', ?)", producer.progress().state)
            for number, row in enumerate(self.rows, 1):
                producer.post(number, row)
        for body in "upper(body)", "lower(body)":  # the error stays
            self.sql(f"UPDATE events SET body = {body} WHERE id = 39999")
            self.fails_with(r"state_stale: message 39999 .*state_at\(39998\)")
        self.store(anel.Producer.state_at(40_000))
        self.send(1)

    def test_a_restore_from_before_the_last_start_is_named_as_one(self):
        self.send(2)
        backup = os.path.join(self.ring.folder, "backup")
        self.assertEqual(self.ring.anel("backup", self.ring.data, backup).returncode, 0)
        self.send()
        self.ring.restore(backup)
        self.fails_with("other_history")

    def test_a_rolled_back_database_is_detected_even_while_the_ring_is_down(self):
        self.send(2)
        self.ring.stop()
        self.sql("DELETE FROM events WHERE id = 2")
        self.fails_with("state_stale")
        self.insert(2)
        self.fails_with("state_stale")

    def test_an_out_of_order_message_number_is_refused(self):
        self.send(1)
        self.sql("INSERT INTO events VALUES (3, 'after a gap')")
        self.fails_with("out_of_order")


if __name__ == "__main__":
    if LANGUAGE == "C++" and subprocess.call(["pkg-config", "--exists", "sqlite3"]) != 0:
        skip_file("not installed: libsqlite3-dev")
    unittest.main()
