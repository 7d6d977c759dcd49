"""The relay's tables in SQLite or PostgreSQL (docs/guides/outbox.md). All SQL of the relay is here."""

from __future__ import annotations

import fcntl
import json
import os
import sqlite3
import time
from contextlib import ExitStack, contextmanager
from typing import Any, Iterator, NamedTuple

PAGE_ROWS = 2000
PAGE_BYTES = 16 * 1024 * 1024
TABLES = {
    "outbox": "id {id}, body TEXT NOT NULL, number BIGINT UNIQUE",
    "outbox_rejected": "id BIGINT, body TEXT",
    "outbox_relay": "state TEXT, sent BIGINT",
    "outbox_sent": "number {number} PRIMARY KEY, id BIGINT, body TEXT NOT NULL, sent_at BIGINT NOT NULL",
}


class DatabaseError(Exception):
    """The database cannot be used. The text is one line."""


class Replaced(Exception):
    """The database was restored while the relay ran, so its connection and its lock are out of date."""


class Row(NamedTuple):
    number: int | None
    id: int
    body: str | bytes


class Outbox:
    """`state` is the producer's saved state, and the messages up to `sent` are in the ring. Both are valid after `load`."""

    _types: dict[str, str]
    _length: str  # the SQL function that gives the size of a text
    _errors: type[Exception]
    _db: Any

    def __init__(self) -> None:
        self.state = ""
        self.sent = 0

    def lock(self, *, wait: bool) -> bool:
        """Keeps other relays out until the connection is closed. Returns False if one is running."""
        raise NotImplementedError

    def create_tables(self) -> list[str]:
        """Returns the names of those that were missing."""
        if not self._missing_tables():
            return []
        with self._transaction():
            self._exclude_creators()
            missing = self._missing_tables()
            for name in missing:
                self._run(f"CREATE TABLE {name} ({TABLES[name].format(**self._types)})")
            if "outbox_relay" in missing:
                self._run("INSERT INTO outbox_relay VALUES (NULL, 0)")
        return missing

    def load(self) -> None:
        rows = self._rows("SELECT coalesce(state, ''), sent FROM outbox_relay")
        if len(rows) != 1:
            raise DatabaseError(f"outbox_relay must have one row, but has {len(rows)}")
        [(self.state, self.sent)] = rows

    def has_rows(self) -> bool:
        """Whether any row has yet to be relayed. Raises Replaced."""
        found = self._rows("SELECT coalesce(state, ''), EXISTS (SELECT 1 FROM outbox) FROM outbox_relay")
        if [state for state, _ in found] != [self.state]:
            raise Replaced
        return bool(found[0][1])

    def is_empty(self) -> bool:
        return not self._rows("SELECT 1 FROM outbox LIMIT 1")

    def highest(self, table: str) -> int:
        """Returns the highest number that was sent, or that a row of this table has."""
        return max(self.sent, int(self._rows(f"SELECT coalesce(max(number), 0) FROM {table}")[0][0]))

    def numbered_after(self, count: int) -> list[Row]:
        """Returns the next page of the rows that have a number. Kept rows come first, if the ring has lost them."""
        for table in "outbox_sent", "outbox":
            rows = self._rows(f"""
                SELECT number, id, CAST(body AS TEXT) FROM {table} WHERE number > ? AND number <= (
                    SELECT max(number) FROM (
                        SELECT number, sum(size) OVER (ORDER BY number) - size AS size_before FROM (
                            SELECT number, {self._length}(CAST(body AS TEXT)) AS size
                            FROM {table} WHERE number > ? ORDER BY number LIMIT {PAGE_ROWS}) AS page) AS sums
                    WHERE size_before < {PAGE_BYTES})
                ORDER BY number""", count, count)
            if rows:
                return list(map(Row._make, rows))
        return []

    def unrelayed(self) -> Iterator[Row]:
        """Yields the rows in the order in which a relay sends them."""
        for row_id, in self._rows("SELECT id FROM outbox ORDER BY number IS NULL, number, id"):
            yield from map(Row._make, self._rows("SELECT number, id, CAST(body AS TEXT) FROM outbox WHERE id = ?", row_id))

    def kept(self, last: int) -> Iterator[Row]:
        """Yields the rows of `outbox_sent` up to this number."""
        number, last = 0, min(last, self.highest("outbox_sent"))
        while number < last and (rows := self.numbered_after(number)):
            yield from (row for row in rows if (row.number or 0) <= last)
            number = rows[-1].number or last

    def save(self, state: str, sent: int | None = None) -> None:
        """Raises Replaced unless the table still has the last state that this relay has seen."""
        sent = self.sent if sent is None else sent
        if self._run("UPDATE outbox_relay SET state = ?, sent = ? WHERE coalesce(state, '') = ?", state, sent, self.state) != 1:
            raise Replaced
        self.state, self.sent = state, sent

    def advance(self, state: str, sent: int, *, numbers_more: bool = False) -> int:
        """Saves the progress, and moves the rows up to `sent` to `outbox_sent`.

        numbers_more: also number the next page of new rows, which needs all numbered ones to be sent.
        @return how many rows were numbered.
        """
        with self._transaction():
            self.save(state, sent)
            self._run("INSERT INTO outbox_sent SELECT number, id, body, ? FROM outbox WHERE number <= ?", int(time.time()), sent)
            self._run("DELETE FROM outbox WHERE number <= ?", sent)
            if not numbers_more:
                return 0
            return self._run(f"""
                UPDATE outbox SET number = ? + page.place
                FROM (SELECT id, row_number() OVER (ORDER BY id) AS place
                      FROM (SELECT id FROM outbox ORDER BY id LIMIT {PAGE_ROWS}) AS ids) AS page
                WHERE outbox.id = page.id""", sent)

    def reject(self, row: Row) -> str:
        """Moves the body of an oversized row to `outbox_rejected`, and returns the notice that replaces it."""
        notice = json.dumps({"outbox_rejected": row.id})
        with self._transaction():
            for table, column, value in ("outbox", "id", row.id), ("outbox_sent", "number", row.number):
                self._run(f"INSERT INTO outbox_rejected SELECT id, body FROM {table} WHERE {column} = ?", value)
                self._run(f"UPDATE {table} SET body = ? WHERE {column} = ?", notice, value)
        return notice

    def rewind(self, state: str, stored: int) -> int:
        """Makes the rows after number `stored` due again, and closes the gaps between them. Returns how many are kept."""
        with self._transaction():
            self._run("INSERT INTO outbox_sent SELECT number, id, body, ? FROM outbox WHERE number <= ?", int(time.time()), self.sent)
            self._run("DELETE FROM outbox WHERE number <= ?", self.sent)
            highest = self.highest("outbox_sent")
            kept: int = self._rows("SELECT count(*) FROM outbox_sent WHERE number > ?", stored)[0][0]
            self.save(state, stored)
            if stored + kept < highest:
                self._renumber("outbox_sent", stored, stored)
                self._renumber("outbox", stored, stored + kept)
        return kept

    def skip(self, state: str, sent: int, ids: list[int]) -> None:
        """Keeps these rows, which the ring already has, as the next after those that were kept. The others get new numbers later."""
        with self._transaction():
            first = self.highest("outbox_sent") + 1
            self.save(state, sent)
            for number, row_id in enumerate(ids, first):
                self._run("INSERT INTO outbox_sent SELECT ?, id, body, ? FROM outbox WHERE id = ?", number, int(time.time()), row_id)
                self._run("DELETE FROM outbox WHERE id = ?", row_id)
            self._run("UPDATE outbox SET number = NULL WHERE number IS NOT NULL")

    def expire(self, seconds: float) -> bool:
        """Deletes a page of the oldest kept rows, if they have been kept this long. Returns whether more may be due."""
        return PAGE_ROWS == self._run(f"""
            DELETE FROM outbox_sent WHERE number IN (
                SELECT number FROM (SELECT number, sent_at FROM outbox_sent ORDER BY number LIMIT {PAGE_ROWS}) AS oldest
                WHERE sent_at <= ? AND number <= ?)""", int(max(time.time() - seconds, 0)), self.sent)

    def _renumber(self, table: str, after: int, base: int) -> None:
        """Goes by way of negative numbers, because each row must be unique at every moment."""
        self._run(f"""
            UPDATE {table} SET number = -(? + places.place)
            FROM (SELECT number AS old, row_number() OVER (ORDER BY number) AS place FROM {table} WHERE number > ?) AS places
            WHERE number = places.old""", base, after)
        self._run(f"UPDATE {table} SET number = -number WHERE number < 0")

    def _missing_tables(self) -> list[str]:
        raise NotImplementedError

    def _exclude_creators(self) -> None:
        """Keeps another relay from creating the tables until this transaction ends."""

    def _execute(self, query: str, values: tuple[object, ...]) -> Any:
        return self._db.execute(query, values)

    @contextmanager
    def _reporting(self) -> Iterator[None]:
        try:
            yield
        except (self._errors, OSError) as error:
            raise DatabaseError(" ".join(str(error).split())) from None

    def _run(self, query: str, *values: object) -> int:
        with self._reporting():
            count: int = self._execute(query, values).rowcount
            return count

    def _rows(self, query: str, *values: object) -> list[Any]:
        with self._reporting():
            rows: list[Any] = self._execute(query, values).fetchall()
            return rows

    @contextmanager
    def _transaction(self) -> Iterator[None]:
        """After an exception, the relay closes the connection, which rolls the transaction back."""
        self._run(self._types["begin"])
        yield
        self._run("COMMIT")


def _text_or_bytes(data: bytes) -> str | bytes:
    try:
        return data.decode()
    except UnicodeDecodeError:
        return data


class SQLite(Outbox):
    _types = {"id": "INTEGER PRIMARY KEY AUTOINCREMENT", "number": "INTEGER", "begin": "BEGIN IMMEDIATE"}
    _length = "length"
    _errors = sqlite3.Error

    def __init__(self, path: str, cleanup: ExitStack) -> None:
        super().__init__()
        self._path = path
        with self._reporting():
            self._db = sqlite3.connect(path, isolation_level=None, timeout=60)
            cleanup.callback(self._db.close)
            self._file = os.stat(path)
            self._run("PRAGMA synchronous = EXTRA")
            self._lock = cleanup.enter_context(open(f"{path}.relay-lock", "w", encoding="ascii"))
        self._db.text_factory = _text_or_bytes  # SQLite also stores text that is not UTF-8

    def lock(self, *, wait: bool) -> bool:
        with self._reporting():
            try:
                fcntl.flock(self._lock, fcntl.LOCK_EX | (0 if wait else fcntl.LOCK_NB))
            except BlockingIOError:
                return False
        return True

    def _missing_tables(self) -> list[str]:
        return [name for name in TABLES if not self._rows("SELECT 1 FROM sqlite_master WHERE name = ? COLLATE NOCASE", name)]

    def _execute(self, query: str, values: tuple[object, ...]) -> Any:
        if not os.path.samestat(self._file, os.stat(self._path)):
            raise Replaced
        return super()._execute(query, values)


class PostgreSQL(Outbox):
    _types = {"id": "BIGSERIAL PRIMARY KEY", "number": "BIGINT", "begin": "BEGIN"}
    _length = "octet_length"

    def __init__(self, url: str, cleanup: ExitStack) -> None:
        super().__init__()
        try:
            import psycopg
        except ImportError:
            raise DatabaseError("PostgreSQL needs psycopg 3: install python3-psycopg, or anel[postgresql] with pip") from None
        self._errors = psycopg.Error
        with self._reporting():
            # A prepared plan would keep scanning a table that was small when the plan was made.
            self._db = psycopg.connect(url, autocommit=True, prepare_threshold=None, client_encoding="UTF8")
        cleanup.callback(self._db.close)
        # If this machine dies, the server frees the lock after 20 s.
        for setting in "tcp_keepalives_idle = 5", "tcp_keepalives_interval = 5", "tcp_user_timeout = 20000", "synchronous_commit = on":
            self._run(f"SET {setting}")

    def lock(self, *, wait: bool) -> bool:
        function = "pg_advisory_lock" if wait else "pg_try_advisory_lock"
        return self._rows(f"SELECT {function}('outbox'::regclass::oid::bigint)")[0][0] is not False

    def _missing_tables(self) -> list[str]:
        return [name for name in TABLES if self._rows("SELECT to_regclass(?) IS NULL", name)[0][0]]

    def _exclude_creators(self) -> None:
        self._run("SELECT pg_advisory_xact_lock(hashtext('anel-relay'), 0)")

    def _execute(self, query: str, values: tuple[object, ...]) -> Any:
        return super()._execute(query.replace("?", "%s"), values)


@contextmanager
def connect(database: str) -> Iterator[Outbox]:
    """`database` is a PostgreSQL URL, or the path of a SQLite file. Raises DatabaseError."""
    with ExitStack() as cleanup:
        yield (PostgreSQL if is_postgresql(database) else SQLite)(database, cleanup)


def is_postgresql(database: str) -> bool:
    return database.startswith(("postgresql://", "postgres://"))
