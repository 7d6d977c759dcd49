"""The reader's side of the feed protocol (docs/reference/protocol.md, part 3). This module performs no I/O."""

from __future__ import annotations

import json
import math
import re
import secrets
from collections import deque
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from itertools import islice
from operator import itemgetter
from typing import Any, Collection, Iterable, Mapping, NamedTuple, Protocol, Union

import msgpack

from .adaptive_timeout import AdaptiveTimeout
from .dialer import Dialer
from .events import CloseLink, OpenLink, Send
from .messages import Message, from_columns, from_rows
from .options import Address, Timing
from .outcome import Unreadable
from .wire import unpack

Start = Union[str, int, datetime]  # "oldest", "end", a cursor, a sequence number or a time
Patterns = Union[str, bytes, Iterable[Union[str, bytes]]]  # one pattern, or several
Value = Union[str, bytes, int, float, None]
Conditions = Mapping[str, Union[Value, Collection[Value]]]  # for each field, one value or several

VERSION = 1
HEARTBEAT = 1.0  # seconds; a live node responds within this time
TIMEOUT_MIN, TIMEOUT_MAX = 2 * HEARTBEAT, 60 * HEARTBEAT  # how long to wait before also trying other nodes
UNREACHABLE_AFTER = 3 * HEARTBEAT  # a silent feed counts as unreachable after this, but its link stays open
EMPTY_ANSWERS_MAX = 5  # each takes one heartbeat interval
BATCH_BYTES = 1024 * 1024  # a node starts with less; parsing more at once would only cost memory
PATTERNS_MAX, PATTERN_BYTES_MAX = 32, 4096
FINAL = ("malformed", "other_ledger", "other_history", "name_refused", "needs_key", "removed", "damaged")

_EVENT_FIELD = re.compile(r"(@@|(?!@))[^.]+(\.[^.]+)*")
_ENDLESS = 2**63 - 1  # the last sequence of a search
_BY_COLUMN = 1  # makes a `fetch` return columns, which are cheaper to decode than rows
_HEADER_BYTES = 128  # enough for the fields that precede the rows of a response
_EPOCH = datetime.fromtimestamp(0, timezone.utc)
_MICROSECOND = timedelta(microseconds=1)
_CURSOR = re.compile(r"([0-9a-f]{16}|):([0-9]{1,18}):([0-9a-f]{16}|)")


class Filter(NamedTuple):
    """The fields of a `search` request that select messages."""

    before_options: list[Any]
    where: list[tuple[bytes, bytes]]


class NewerFormat(ValueError):
    """The output has a format that only a later release can read."""


class Cursor(NamedTuple):
    """The position after a message. An empty ledger or hash matches any value."""

    ledger: str
    sequence: int
    hash: str = ""

    @staticmethod
    def parse(text: str) -> Cursor:
        found = _CURSOR.fullmatch(text.lower())
        if not found:
            raise ValueError(f"'{text}' is not a valid message cursor")
        return Cursor(found[1].replace("0" * 16, ""), int(found[2]), found[3])

    def __str__(self) -> str:
        return f"{self.ledger}:{self.sequence}:{self.hash}"


def filter_fields(ignore_case: bool, whole_words: bool, where: Conditions | None, **lists: Patterns) -> Filter | None:
    """Returns the filter of a `search` request, or None without patterns. Raises TypeError or ValueError if it is invalid."""
    checked = {name: _patterns(name, given) for name, given in lists.items()}
    pairs = _conditions({} if where is None else where)
    sizes = [len(pattern) for one in checked.values() for pattern in one] + [len(field + value) for field, value in pairs]
    if len(sizes) > PATTERNS_MAX or sum(sizes) > PATTERN_BYTES_MAX:
        raise ValueError(f"the filter is too large; the limit is {PATTERNS_MAX} patterns and {PATTERN_BYTES_MAX} bytes in total")
    if (ignore_case or whole_words) and not checked["grep"] + checked["exclude"]:
        raise ValueError(f"{'ignore_case' if ignore_case else 'whole_words'} requires grep or exclude")
    flags = [int(bool(flag)) for flag in (ignore_case, whole_words, whole_words)]
    return Filter([*checked.values(), *flags], pairs) if sizes else None


def _conditions(where: Any) -> list[tuple[bytes, bytes]]:
    if not isinstance(where, Mapping):
        raise TypeError(f"where is {where!r}; it must be a dict such as {{'actor.id': 'u123'}}")
    pairs = []
    for field, given in where.items():
        if not isinstance(field, str) or not _EVENT_FIELD.fullmatch(field):
            raise ValueError(f"where has the field {field!r}; it must be an event's field, such as 'actor.id', "
                             "or '@@timestamp' for the key '@timestamp'")
        values = list(given) if isinstance(given, (list, tuple, set, frozenset)) else [given]
        if not values:
            raise ValueError(f"where has no value for {field!r}")
        if not all(one is None or isinstance(one, (str, bytes, int, float)) for one in values):
            raise TypeError(f"where has {given!r} for {field!r}; a value is a string, a number, a bool or None")
        texts = [one if isinstance(one, (str, bytes)) else json.dumps(one) for one in values]
        pairs += [(_bytes_of(field), _bytes_of(text)) for text in texts]
    return pairs


def _bytes_of(text: str | bytes) -> bytes:
    return text.encode(errors="surrogateescape") if isinstance(text, str) else text


def _patterns(name: str, given: Any) -> list[bytes]:
    several: list[Any] = list(given) if isinstance(given, Iterable) and not isinstance(given, (str, bytes)) else [given]
    if not all(isinstance(one, (str, bytes)) for one in several):
        raise TypeError(f"{name} is {given!r}; it must be a str or bytes, or a list of them")
    if not all(several):
        raise ValueError(f"{name} must not contain an empty pattern")
    return list(map(_bytes_of, several))


class Position:
    """Tracks a reader's position. It looks up the starting cursor, has a node verify it, and reads from there."""

    def __init__(self, start: Start, only: Filter | None = None, *, follow: bool = True, is_named: bool = False) -> None:
        """Raises ValueError or TypeError if `start` is invalid."""
        self.only = only  # from filter_fields()
        self.follow = follow
        self._is_named = is_named
        self.stop_after = _ENDLESS if follow else None  # the last sequence to return; None until a node has reported it
        self._follows = False  # the reader has reached the end of the log once
        self._start = start
        self._since: datetime | None = None
        self._cursor: Cursor | None = None  # None until the start has been looked up
        self._knows_format = False  # a node has confirmed that this reader can parse the output format
        self.begun: Cursor | None = None  # the starting cursor, once a node has verified it
        self._last: Message | None = None  # the last message returned by next()
        self._empty_answers = 0  # consecutive empty responses
        self._wants_oldest = start == "oldest"  # start at the oldest message; cleared once one arrives
        self._removed: Unreadable | None = None  # held back while we look up the new oldest message
        self.received: deque[Message] = deque()
        if isinstance(start, datetime):
            self._since = max(start.astimezone(timezone.utc), _EPOCH + _MICROSECOND)
        elif isinstance(start, str):
            self._cursor = None if start in ("oldest", "end") else Cursor.parse(start)
        elif not isinstance(start, int):
            raise TypeError(f"start is {start!r}; it must be 'oldest', 'end', a sequence, a datetime or a cursor")
        elif not 1 <= start < 10**18:
            raise ValueError(f"start is {start}, but sequence numbers start at 1")

    def next(self) -> Message | None:
        """Returns the next buffered message, or None if more must be fetched."""
        if self.received:
            message = self.received.popleft()
            self._last = message
            return message
        return None

    @property
    def at_end(self) -> bool:
        if self.received or not self.begun or self._cursor is None or self.stop_after is None:
            return False
        return self._cursor.sequence >= self.stop_after

    @property
    def given(self) -> Cursor | None:
        """The position after the last message that was returned or filtered out, or None until the start has been verified."""
        if self.only and self.begun and not self.received:
            return self._cursor
        return Cursor.parse(self._last.cursor) if self._last else self.begun

    def request(self) -> list[Any]:
        if not self._knows_format or self._removed:
            return [VERSION, "find", (self._since - _EPOCH) // _MICROSECOND if self._since else 0, 0, 0]
        if self.only and self.begun:
            return [VERSION, "search", str(self._cursor), self.stop_after or _ENDLESS, *self.only.before_options,
                    int(self._follows), 1, self.only.where]
        return [VERSION, "fetch", str(self._cursor), *([BATCH_BYTES, _BY_COLUMN] if self.begun else [0])]

    def take(self, answer: Any) -> bool:
        """Handles the response to request().

        @return False if another node should be tried, because this one is behind or has had nothing new for a while.
        @raise ValueError, OverflowError: the response is invalid. The position is unchanged.
        @raise Unreadable: the next messages have been removed.
        """
        asked = self.request()[1]
        match answer:
            case [1, "bounds", _, str(), *_] if answer[3] not in ("classic", "jsonl"):
                raise NewerFormat
            case [1, "bounds", str(ledger), _, int(oldest), int(end), int(first), _, _, _, *_] if asked == "find":
                self._take_bounds(ledger, oldest, end, first)
                return True
            case [1, "messages", str(after), int(end), list(rows), *_] if asked != "find":
                return self._take_messages(Cursor.parse(after), end, from_rows(rows))
            case [1, "columns", str(after), int(end), list(columns), *_] if asked == "fetch":
                last = Cursor.parse(after)
                return self._take_messages(last, end, from_columns(columns, last.sequence))
        raise ValueError("the response does not match the request")

    def refused(self, error: Unreadable) -> None:
        """Called with a permanent error after all nodes have failed. Raises it unless the reader can recover."""
        if error.code == "removed" and self._wants_oldest and not self._removed:
            self._removed = error
        elif error.code == "other_ledger" and self._cursor and self._cursor.ledger and error.resume == self._cursor.sequence + 1:
            # A restore or an adoption has kept the history up to here, but the log may now end elsewhere.
            self._cursor = self._cursor._replace(ledger="")
            self._knows_format, self.stop_after = False, _ENDLESS if self.follow else None
        else:
            raise error

    def _take_bounds(self, ledger: str, oldest: int, end: int, first: int) -> None:
        if self._cursor is None:
            if isinstance(self._start, int):
                first = self._start
            elif isinstance(self._start, str):
                first = oldest if self._start == "oldest" else end + 1
            self._cursor = Cursor.parse(f"{ledger}:{first - 1}:")
        elif self._removed:
            removed, self._removed = self._removed, None
            if oldest <= self._cursor.sequence + 1:
                raise removed  # older messages still exist, so this is a gap in the ledger
            self._cursor = Cursor(self._cursor.ledger, oldest - 1)
        self._knows_format = True
        # Only `find` reports the true end. A replica that is behind rejects it, but answers other requests.
        if self.stop_after is None and self._cursor.ledger in ("", ledger):
            self.stop_after = end
        self._follows = self._cursor.sequence >= end

    def _take_messages(self, after: Cursor, end: int, messages: list[Message]) -> bool:
        assert self._cursor is not None
        sequences = list(map(itemgetter(0), messages))
        expected = range(self._cursor.sequence + 1, after.sequence + 1)
        if self.only:
            has_gap = after.sequence < self._cursor.sequence or sequences != sorted({one for one in sequences if one in expected})
        else:
            has_gap = after.sequence - self._cursor.sequence != len(sequences) or sequences != list(expected)
        if has_gap or self._cursor.ledger not in ("", after.ledger):
            raise ValueError("the response does not start at the cursor")
        if None in map(itemgetter(Message._fields.index("node")), messages):
            messages = [one for one in messages if one.node is not None]  # the others were erased
        # A wrong clock can put later messages before the start. A name must not pass them.
        since = None if self._is_named else self._since
        received = deque(messages if since is None else (one for one in messages if one.time >= since))
        if self.stop_after is None:
            self._knows_format = False  # a node of another ring answered `find`, so ask again
        elif after.sequence > self.stop_after:
            received = deque(one for one in received if one.sequence <= self.stop_after)
        # Update the cursor last, so that Ctrl-C during parsing cannot skip messages.
        self._cursor, self.received, self.begun = after, received, self.begun or after
        self._wants_oldest = self._wants_oldest and not sequences and not (self._follows and expected)
        self._follows = self._follows or after.sequence >= end
        self._empty_answers = 0 if expected else (self._empty_answers + 1) % EMPTY_ANSWERS_MAX
        return end >= after.sequence and bool(expected or self._empty_answers)


def _next_fetch(frame: bytes) -> list[Any] | None:
    """Returns the request that follows this response if the node has more messages. Only the header is unpacked."""
    header = msgpack.Unpacker(read_size=_HEADER_BYTES)
    header.feed(frame[:_HEADER_BYTES])
    with suppress(ValueError, TypeError, msgpack.UnpackException):
        header.read_array_header()
        match list(islice(header, 4)):
            case [1, "messages" | "columns", str(after), int(end)] if Cursor.parse(after).sequence < end:
                return [VERSION, "fetch", after, BATCH_BYTES, _BY_COLUMN]
    return None


class Questions(Protocol):
    """Builds feed requests and handles their responses. See Position for a description of each method."""

    def request(self) -> list[Any]: ...
    def take(self, answer: Any) -> bool: ...
    def refused(self, error: Unreadable) -> None: ...


class Asker:
    """Sends one request at a time to one node, and fails over on errors.

    While a node is unresponsive, other connections are tried in parallel (dialer.py). An error is only raised after
    every node has been tried, because one replica may have files that another has lost.
    """

    def __init__(self, feeds: list[Address], questions: Questions, seed: int | None = None) -> None:
        """`seed` controls the jitter, and is random by default."""
        self._questions = questions
        self.error_text = ""
        self.actions: list[OpenLink | CloseLink | Send] = []  # for the caller to perform and remove
        self._dialer = Dialer(feeds, 0, Timing(), seed or secrets.randbits(31), self.actions.append)
        self._asked: tuple[int, float] | None = None  # the link and send time of the outstanding request
        self._ahead: int | None = None  # the link on which read_ahead() has already sent the next request
        self._timeout = AdaptiveTimeout(TIMEOUT_MIN, TIMEOUT_MAX)
        self._awaited: dict[int, float] = {}  # the send time of each link's request, until it completes or times out
        self._failed: set[Address] = set()  # the feeds that have failed in the current pass
        self._refusal: Unreadable | None = None  # the first permanent error in the current pass

    @property
    def address(self) -> Address:
        return self._dialer.node

    @property
    def _asked_at(self) -> float | None:
        """When the outstanding request was sent on the chosen link, or None."""
        return self._asked[1] if self._asked and self._asked[0] == self._dialer.link else None

    def tick(self, now: float) -> float:
        """Sends the request unless it is already in flight, and handles timeouts.

        Returns the number of seconds until the next tick. May raise Unreadable.
        """
        for link in list(self._awaited):
            if link not in self._dialer.attempts:
                del self._awaited[link]
            elif now >= self._unreachable_at(link):
                del self._awaited[link]
                if link != self._dialer.link and now >= self._dials_from():
                    self._awaited[link] = now  # the dialer may reuse this attempt in the next pass
                self._record_failure(self._dialer.attempts[link].node, "no response")
        self._await_read_ahead(now)
        if self._dialer.link and self._asked_at is None:
            self._asked = self._dialer.link, now
            self._send(self._dialer.link, self._questions.request(), now)
        if (due := self._dials_from()) <= now:
            self._dial(now)
            due = self._dialer.due
        return min([due, *map(self._unreachable_at, self._awaited)]) - now

    def accepted(self, link: int) -> None:
        self._dialer.attempts[link].is_accepted = True

    def opened(self, link: int, now: float) -> None:
        """Tests a new link with the cheapest request. The real one might return a lot of data or register a name."""
        self._send(link, [VERSION, "find", 0, 0, 0], now)

    def read_ahead(self, link: int, frame: bytes, now: float) -> None:
        """Call this before answered(), so that the node prepares the next batch while this one is being processed."""
        self._await_read_ahead(now)
        if link == self._dialer.link and self._asked_at is not None and (request := self._request_after(frame)):
            self._ahead = link
            self.actions.append(Send(link, msgpack.packb(request)))

    def answered(self, link: int, frame: bytes, now: float) -> bool:
        """Handles a frame, and returns whether it was the response to the current request. May raise Unreadable."""
        asked_at, is_new = self._asked_at, link != self._dialer.link
        if is_new and now < self._dials_from():
            self._dialer.failed(link, now)
            return False
        self._dialer.choose(link)
        self._asked = None
        self._awaited.pop(link, None)
        if asked_at is None:
            return False
        if is_new:
            self._timeout.grow()  # the old link may just have been slow
            return False
        self._timeout.answered_in(now - asked_at)
        if (why := self._take(frame, now)) is not None:
            self.failed(link, why, now)
        return True

    def failed(self, link: int, why: str, now: float) -> None:
        """Closes a failed link. May raise Unreadable once every node has failed."""
        feed = self._dialer.attempts[link].node
        self._dialer.failed(link, now)
        self._record_failure(feed, why)

    def disconnect(self) -> None:
        """Closes all links. Any outstanding request is resent after reconnecting."""
        self._dialer.close_all()

    def _request_after(self, frame: bytes) -> list[Any] | None:
        """Returns the request that will follow this response, if its beginning shows that."""
        return None

    def _await_read_ahead(self, now: float) -> None:
        """The timeout starts only when the reader needs the response, so that a slow consumer is not blamed on the node."""
        link, self._ahead = self._ahead, None
        if link and link == self._dialer.link:
            self._asked, self._awaited[link] = (link, now), now

    def _dial(self, now: float) -> None:
        """A feed counts as unreachable if the dialer gives up the only link on which we were waiting for it."""
        feeds = {link: attempt.node for link, attempt in self._dialer.attempts.items() if link in self._awaited}
        self._dialer.dial(now)
        self._awaited = {link: since for link, since in self._awaited.items() if link in self._dialer.attempts}
        for feed in set(feeds.values()) - {feeds[link] for link in self._awaited}:
            self._record_failure(feed, "no response")

    def _unreachable_at(self, link: int) -> float:
        """For the chosen link, this gives a new one time to show that the feed is alive and only the request is slow."""
        allowed = self._timeout.seconds + HEARTBEAT if link == self._dialer.link else UNREACHABLE_AFTER
        return self._awaited[link] + allowed

    def _dials_from(self) -> float:
        if not self._dialer.link:
            return 0
        return math.inf if self._asked_at is None else self._asked_at + self._timeout.seconds

    def _send(self, link: int, request: list[Any], now: float) -> None:
        self._awaited[link] = now
        self.actions.append(Send(link, msgpack.packb(request)))

    def _take(self, frame: bytes, now: float) -> str | None:
        """Handles a response. Returns an error message, or None on success."""
        try:
            match unpack(frame, "replace"):
                case [1, "reject", str(code), str(text), int(resume), *_]:
                    # A feed of another ring knows nothing about our cursor.
                    is_foreign = self._refusal and self._refusal.code == "other_ledger" and not self._refusal.resume
                    if code in FINAL and (not self._refusal or is_foreign):
                        self._refusal = Unreadable(code, text, resume or None)
                    return text
                case [1, "reject", str(), int(), *_]:
                    return "this is a client port; readers need the node's ANEL_FEED_PORT"
                case answer:
                    is_current = self._questions.take(answer)
        except NewerFormat:
            return "the output format is newer than this reader supports"
        except (ValueError, TypeError, OverflowError, msgpack.UnpackException):
            return "invalid feed response; is this the node's ANEL_FEED_PORT?"
        self._failed, self._refusal, self.error_text = set(), None, ""
        self._dialer.reset_backoff()
        self._dialer.close_others()
        if not is_current and len(self._dialer.nodes) > 1:
            self._dialer.failed(self._dialer.link, now)  # this node may be partitioned from the others
        return None

    def _record_failure(self, feed: Address, why: str) -> None:
        self._failed.add(feed)
        if not self._failed.issuperset(self._dialer.nodes):
            return
        refusal, self._refusal, self._failed = self._refusal, None, set()
        if refusal:
            self.disconnect()  # the next request should not be delayed by backoff
            self._dialer.reset_backoff()
            self._questions.refused(refusal)
        else:
            self.error_text = f"no node is responding; last error: {feed}: {why}"


class Tailer(Asker):
    """Fetches messages from the feeds."""

    def __init__(self, feeds: list[Address], start: Start, only: Filter | None = None, *, follow: bool = True,
                 is_named: bool = False) -> None:
        self.position = Position(start, only, follow=follow, is_named=is_named)
        super().__init__(feeds, self.position)

    def resume(self, cursor: Cursor) -> None:
        """Starts at `cursor`. Must be called before the first request."""
        self._questions = self.position = Position(str(cursor), self.position.only, follow=self.position.follow)

    def _request_after(self, frame: bytes) -> list[Any] | None:
        is_fetching = not self.position.only and self.position.stop_after is not None
        return _next_fetch(frame) if is_fetching else None
