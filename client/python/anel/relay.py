"""Moves the rows of an outbox table to a ring, each exactly once, also across restores (docs/guides/outbox.md)."""

from __future__ import annotations

import time
from dataclasses import dataclass
from itertools import islice
from typing import Callable, Iterable

from .outbox import PAGE_ROWS, Outbox, Row
from .outcome import Error, Refused, ResumeError
from .plural import plural
from .producer import Producer
from .producer_state import ProducerState, parse_state
from .shell import packed
from .wire import MESSAGE_OVERHEAD, ClientCursor

POLL_INTERVAL = 0.1  # seconds
EXPIRE_INTERVAL = 60.0
OUT_OF_STEP = ("conflict", "other_history", "session_retired", "state_stale")  # the codes that a restore can cause


class InDoubt(Exception):
    """Only `--after-restore` can find out which of the unrelayed rows the ring has."""


@dataclass
class Settings:
    nodes: str
    client_id: str
    key_file: str | None
    keep_seconds: float
    timeout: float | None  # for each answer of the ring
    once: bool
    warn: Callable[[str], object]


class Relay:
    """A row's number is its client sequence plus an offset, which changes only with the session. So the ring's count tells
    which rows it has."""

    def __init__(self, outbox: Outbox, settings: Settings) -> None:
        """The caller must hold the outbox's lock."""
        self._outbox, self._settings = outbox, settings
        self._expire_at = 0.0
        self.missing = 0  # how many messages the ring has lost that were no longer kept
        outbox.load()

    def run(self) -> None:
        """Returns only with `once`. Raises InDoubt, TimeoutError, anel.Error, or like Outbox."""
        has_run = False
        while True:
            try:
                with self._producer(self._outbox.state, self._save) as producer:
                    producer.resume(self._settings.timeout)
                    has_run = True
                    if self._send_numbered(producer):
                        return self._send_new(producer)
            except ResumeError as error:
                # A conflict that interrupts a running relay comes from another program, and not from a restore.
                if error.code not in OUT_OF_STEP or has_run and error.code == "conflict":
                    raise
                if error.code == "state_stale" and not parse_state(self._outbox.state).is_stale:
                    raise InDoubt("the ring has other messages in the place of the rows that were being sent") from None
                self._realign(error.code)
                has_run = False
            except Error as error:
                if error.code not in OUT_OF_STEP:
                    raise

    def settle_doubt(self) -> None:
        """Looks for the unrelayed rows in the log, and counts those that it finds as sent."""
        with self._producer(self._outbox.state, lambda _: None) as producer:
            try:
                producer.resume(self._settings.timeout)
                code = "conflict"  # this run has just taken the session over
            except ResumeError as error:
                if error.code not in OUT_OF_STEP:
                    raise
                code = error.code
            except TimeoutError:
                if producer.last_error is None or producer.last_error.code != "other_ledger":
                    raise
                code = "other_ledger"
        self._realign(code, searches=True)

    def _save(self, state: str) -> None:
        """A stale state would replace the position at which settle_doubt() starts."""
        if not parse_state(state).is_stale:
            self._outbox.save(state)

    def _producer(self, state: str, save: Callable[[str], object]) -> Producer:
        settings = self._settings
        return Producer(settings.nodes, settings.client_id, state=state, save_state=save, key_file=settings.key_file)

    # --- sending ----------------------------------------------------------------------------------------
    def _post(self, producer: Producer, rows: list[Row]) -> None:
        timeout = self._settings.timeout
        for row in rows:
            assert row.number is not None
            try:
                producer.post(row.number, row.body, timeout=timeout)
            except Refused as error:
                if error.code != "too_large":
                    raise
                producer.post(row.number, self._reject(row), timeout=timeout)
        producer.flush(timeout)

    def _reject(self, row: Row) -> str:
        self._settings.warn(f"row {row.id} is too large for a message, so it was moved to outbox_rejected")
        return self._outbox.reject(row)

    def _send_numbered(self, producer: Producer) -> bool:
        """Sends the rows that an earlier run has numbered. Returns False if the producer has to start again."""
        outbox = self._outbox
        highest = max(outbox.highest("outbox"), outbox.highest("outbox_sent"))
        while rows := outbox.numbered_after(producer.progress().count):
            self._post(producer, rows)
            count, _, state = producer.progress()
            outbox.advance(state, count)
        stored = producer._state_in_ring()
        if stored.durable <= highest:
            return True
        outbox.advance(outbox.state, highest)
        ahead = f"the ring has {plural(stored.durable - highest, 'message')} that the database does not know, as after its restore"
        if outbox.has_rows():
            raise InDoubt(ahead)
        self._settings.warn(f"{ahead}; going on after them")
        outbox.save(str(stored), stored.durable)
        return False

    def _send_new(self, producer: Producer) -> None:
        outbox, once = self._outbox, self._settings.once
        is_last_page = False
        while True:
            count, _, state = producer.progress()
            is_due = outbox.has_rows() or count != outbox.sent
            numbered = outbox.advance(state, count, numbers_more=not is_last_page) if is_due else 0
            while producer.progress().count < count + numbered:
                self._post(producer, outbox.numbered_after(producer.progress().count))
                outbox.has_rows()  # a restored table would never deliver the rest
            is_last_page = once and numbered < PAGE_ROWS
            if once and not numbered:
                while outbox.expire(self._settings.keep_seconds):
                    pass
                return
            if time.monotonic() >= self._expire_at and not outbox.expire(self._settings.keep_seconds):
                self._expire_at = time.monotonic() + EXPIRE_INTERVAL
            if not numbered:
                producer.flush(self._settings.timeout)  # raises if the ring was restored
                time.sleep(POLL_INTERVAL if time.monotonic() < self._expire_at else 0)

    # --- after a restore --------------------------------------------------------------------------------
    def _realign(self, code: str, *, searches: bool = False) -> None:
        """Takes the session over, and saves a state from which a producer can resume. `code` says why it could not."""
        outbox, old = self._outbox, parse_state(self._outbox.state)
        is_restored = code in ("other_history", "other_ledger")
        if code == "conflict" and not old.instance and not searches:
            raise InDoubt("another program or database has sent messages under this client id; choose another --id, or go on here")
        if not is_restored and code != "conflict":
            self._require_no_doubt(searches)
        cursor = ClientCursor() if code == "other_ledger" else ClientCursor(old.cursor.ledger)
        reset = ProducerState(is_reset=True, cursor=cursor, former_ledgers=old.former_ledgers)
        with self._producer(str(reset), lambda _: None) as owner:
            owner.resume(self._settings.timeout)
            new = parse_state(owner.progress().state)
            sent = outbox.highest("outbox_sent")
            is_counted = is_restored or code == "conflict" and bool(old.instance) and new.last >= old.last
            stored = 0 if code == "other_ledger" else old.durable + new.last - old.last if is_counted else sent
            if is_restored and stored > 0 and old.durable != old.last:
                stored = self._confirm(owner, stored)
            before = new._replace(durable=old.durable, last=old.last, session_epoch=0, cursor=(new if is_restored else old).cursor)
            if stored < sent:
                self._rewind(new._replace(durable=max(stored, 0)), sent - stored)
            elif searches:
                found, _ = self._search(owner, before._replace(session_epoch=0 if is_restored else old.session_epoch),
                                        islice(outbox.unrelayed(), stored - sent if is_counted else None))
                self._settings.warn(f"the ring already has {plural(len(found), 'row')} of the outbox; sending the others")
                stored = max(stored, sent + len(found))
                outbox.skip(str(new._replace(durable=stored)), stored, found)
            elif is_counted:
                outbox.save(str(before))
            else:
                self._require_no_doubt(searches)
                outbox.save(str(new._replace(durable=sent)), sent)

    def _confirm(self, owner: Producer, stored: int) -> int:
        """Lowers the count to what the log has, because the restore may have brought back a session with another offset."""
        _, missing = self._search(owner, ProducerState(), self._outbox.kept(stored))
        return missing.number - 1 if missing and missing.number else stored

    def _require_no_doubt(self, searches: bool) -> None:
        if not searches and self._outbox.has_rows():
            raise InDoubt("the ring no longer knows how many rows it has from this database")

    def _rewind(self, state: ProducerState, lost: int) -> None:
        kept = self._outbox.rewind(str(state), state.durable)
        self.missing += lost - kept
        text = f"the ring has lost {plural(lost, 'message')}, as after its restore; sending {plural(kept, 'row')} again"
        if kept < lost:
            text += f". The other {plural(lost - kept, 'message')} cannot be sent again, because outbox_sent lacks them"
        self._settings.warn(text)

    def _search(self, owner: Producer, state: ProducerState, rows: Iterable[Row]) -> tuple[list[int], Row | None]:
        """Returns the ids of the rows that the log has in this order after `state`, and the first other row, without its body."""
        search = owner._search_after(state)
        asked: list[Row] = []
        try:
            for row in rows:
                if search.differs:
                    break
                message = packed(row.body, 0)
                search.add(message if owner._fits(len(message) - MESSAGE_OVERHEAD) else packed(self._reject(row), 0))
                asked.append(row._replace(body=""))
                if search.is_full:
                    search.run(self._settings.timeout)
            search.run(self._settings.timeout)
        finally:
            search.close()
        return [row.id for row in asked[:search.passed]], asked[search.passed] if search.differs else None
