"""Tracks pending messages and assigns their client sequences. This module performs no I/O."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from itertools import accumulate, islice, repeat
from typing import Any, Iterator, Sequence

from . import wire
from .outcome import Durable, Outcome


class Batch:
    """The messages of one push. `first` is the first message's client sequence, or 0 until the batch is numbered."""

    __slots__ = ("first", "messages", "tokens", "size", "sent_before", "keyed_before")

    def __init__(self) -> None:
        self.first = 0
        self.messages: list[bytes] = []  # already encoded
        self.tokens: list[Any] = []  # the caller's handle for each message
        self.size = 0  # total size of the encoded messages
        self.sent_before = False  # it was sent over an earlier link, so another node may have it
        self.keyed_before = 0  # the request number of the last keyed message that is older than this batch

    @property
    def last(self) -> int:
        return self.first + len(self.messages) - 1

    @property
    def frame_bytes(self) -> int:
        return self.size + wire.PUSH_OVERHEAD

    def split_after(self, count: int) -> Batch:
        """Keeps the first `count` messages, and returns the others."""
        tail = Batch()
        tail.first = self.first + count if self.first else 0
        tail.sent_before, tail.keyed_before = self.sent_before, self.keyed_before
        tail.messages, tail.tokens = self.messages[count:], self.tokens[count:]
        tail.size = sum(map(len, tail.messages))
        del self.messages[count:], self.tokens[count:]
        self.size -= tail.size
        return tail


class Keyed:
    """A message with an idempotency key. Any node answers a repeat as it answered the original, so it needs no number."""

    __slots__ = ("message", "token", "was_sent")

    def __init__(self, message: wire.KeyedMessage, token: Any) -> None:
        self.message = message
        self.token = token
        self.was_sent = False  # on any link, so it may be stored


class Settled:
    """Reports the outcome for each token. The outcomes are either all Durable or all the same error."""

    __slots__ = ("tokens", "outcomes")

    def __init__(self, tokens: list[Any], outcomes: list[Outcome]) -> None:
        self.tokens = tokens
        self.outcomes = outcomes


class Backlog:
    """The pending messages of one client instance. Invariants:

    1. `batches` is in push order. Numbered batches come first, and their client sequences have no gaps.
    2. Once sent, a client sequence always refers to the same message, unless the only node that received it rejected it
       permanently.
    3. The outcome of each message is reported exactly once.
    """

    def __init__(self) -> None:
        self.batches: list[Batch] = []
        self.open = Batch()  # the batch that is being filled, which follows everything in `batches`
        self.numbered = 0  # how many of `batches` have client sequences
        self.next = 0  # index of the next batch to send over this link
        self.skipped = 0  # the batches before this index are written, and only wait for an ack
        self.sent = 0  # the highest client sequence that was ever sent
        self.acked = 0
        self.assigned = 0  # the last client sequence assigned to a message
        self.in_flight_bytes = 0  # size of the frames of the batches from `skipped` to `next`
        self.keyed: dict[int, Keyed] = {}  # by request number, oldest first; these are not part of any batch
        self.keyed_in_flight: set[int] = set()  # the requests that were sent over this link
        self.requests = 0  # the last request number that was used
        self.messages = 0  # the number of pending messages, including the keyed ones
        self.bytes = 0

    # --- new messages ---------------------------------------------------------------------------------
    def extend(self, messages: Sequence[bytes], tokens: Sequence[Any], batch_messages: int, batch_bytes: int) -> None:
        """Adds encoded messages, sealing each batch as it fills up. An oversized message gets its own batch."""
        sizes = list(accumulate(map(len, messages), initial=0))  # prefix sums of the message sizes
        at = 0
        while at < len(messages):
            batch = self.open
            end = bisect_right(sizes, sizes[at] + batch_bytes - batch.frame_bytes) - 1
            end = max(min(end, at + batch_messages - len(batch.messages)), at if batch.messages else at + 1)
            batch.messages += messages[at:end]
            batch.tokens += tokens[at:end]
            batch.size += sizes[end] - sizes[at]
            if end < len(messages) or len(batch.messages) >= batch_messages:
                self.seal()
            at = end
        self.messages += len(messages)
        self.bytes += sizes[-1]

    def add_keyed(self, message: wire.KeyedMessage, token: Any) -> None:
        if self.open.messages:
            self.seal()  # so that each batch is either older or newer than this message
        self.requests += 1
        self.keyed[self.requests] = Keyed(message, token)
        self.messages += 1
        self.bytes += len(message)

    def seal(self) -> None:
        """Closes the open batch and begins a new one."""
        self.open.keyed_before = self.requests
        self.batches.append(self.open)
        self.open = Batch()

    def number_next(self) -> Batch:
        """Returns the next batch to send, assigning its client sequences if necessary."""
        batch = self.batches[self.next]
        if not batch.first:
            batch.first = self.assigned + 1
            self.assigned = batch.last
            self.sent = max(self.sent, self.assigned)
            self.numbered += 1
        return batch

    def sent_next(self) -> None:
        self.in_flight_bytes += self.batches[self.next].frame_bytes
        self.next += 1

    def skip_numbers(self, last: int) -> None:
        """Skips the client sequences up to `last`, which were sent without the backlog. The backlog must be empty."""
        self.assigned = last
        self.sent = max(self.sent, last)

    def add_sent(self, message: bytes, token: Any) -> None:
        """Adds a message that was already sent with the next client sequence or request number. The backlog must be empty."""
        if isinstance(message, wire.KeyedMessage):
            self.add_keyed(message, token)
            self.keyed[self.requests].was_sent = True
            self.keyed_in_flight.add(self.requests)
            return
        self.extend([message], [token], batch_messages=1, batch_bytes=0)
        self.number_next()
        self.sent_next()

    # --- indexes --------------------------------------------------------------------------------------
    def oldest_tokens(self) -> list[Any]:
        """Returns the tokens of the oldest message in a batch and of the oldest keyed message, if there are any."""
        batch = self.batches[0] if self.batches else self.open
        return batch.tokens[:1] + [keyed.token for keyed in islice(self.keyed.values(), 1)]

    def oldest_is_keyed(self) -> bool:
        """Returns whether a keyed message has waited longer than the first batch. False if either is missing."""
        return bool(self.keyed and self.batches) and next(iter(self.keyed)) <= self.batches[0].keyed_before

    def has_sent_keyed(self) -> bool:
        """Keyed messages are sent oldest first, so only the oldest needs to be checked."""
        return bool(self.keyed) and next(iter(self.keyed.values())).was_sent

    def find(self, sequence: int) -> int | None:
        """Returns the index of the batch that contains this client sequence, or None."""
        if sequence == 0 or not self.acked < sequence <= self.assigned:
            return None
        return bisect_right(self.batches, sequence, 0, self.numbered, key=lambda batch: batch.first) - 1

    def cut_before(self, sequence: int) -> None:
        """Splits a batch if necessary, so that `sequence` starts a batch. Unknown sequences are ignored."""
        index = self.find(sequence)
        if index is not None and self.batches[index].first != sequence:
            self.cut(index, sequence - self.batches[index].first)

    def cut(self, index: int, count: int) -> None:
        """Splits the batch at `index` after `count` messages."""
        batch = self.batches[index]
        self.batches.insert(index + 1, batch.split_after(count))
        self.numbered += 1 if batch.first else 0
        self.next += 1 if index < self.next else 0
        self.skipped += 1 if index < self.skipped else 0
        self._recount_in_flight()

    def resend_from(self, sequence: int) -> None:
        """Resumes sending at this client sequence.

        If the sequence has not been assigned yet, sending resumes at the first unsent batch.
        """
        self.cut_before(sequence)
        index = self.find(sequence)
        self.next = self.numbered if index is None else index
        self.skipped = min(self.skipped, self.next)
        self._recount_in_flight()

    def skip_to_next(self) -> None:
        """Marks all batches before `next` as written and waiting only for an ack."""
        self.skipped = self.next
        self.in_flight_bytes = 0

    def take_back(self, sequence: int) -> None:
        """Marks the messages from this client sequence on as never sent."""
        if self.find(sequence) is not None:
            self.resend_from(sequence)
            self.assigned = sequence - 1
            for batch in self.batches[self.next :]:
                batch.first, batch.sent_before = 0, False
            self.numbered = self.next

    def renew(self) -> None:
        """Resets the numbering for a new instance. All pending messages must be unnumbered."""
        assert self.numbered == 0
        self.sent = self.acked = self.assigned = 0

    def leave_link(self) -> None:
        """Prepares to resend everything to another node. The old node may still write the messages that it received."""
        for batch in self.batches[: self.numbered]:
            batch.sent_before = True
        self.next = self.skipped = self.in_flight_bytes = 0
        self.keyed_in_flight.clear()

    def _recount_in_flight(self) -> None:
        self.in_flight_bytes = sum(batch.frame_bytes for batch in self.batches[self.skipped : self.next])

    # --- outcomes -------------------------------------------------------------------------------------
    def settle_acked(self, last: int, outcomes: Iterator[Durable]) -> list[Settled]:
        """Removes the messages up to `last`. `outcomes` must yield one Durable for each of them."""
        self.cut_before(last + 1)
        count = bisect_left(self.batches, last + 1, 0, self.numbered, key=lambda batch: batch.first)
        done = self._remove(0, count, outcomes)
        self.acked = last
        return done

    def refuse(self, index: int, outcome: Outcome) -> list[Settled]:
        """Removes a permanently rejected message, and reuses its client sequence for the next message.

        This is safe because no other node has seen this sequence or any later one (`sent_before` is false).
        """
        assert not self.batches[index].sent_before and len(self.batches[index].messages) == 1
        if index < self.numbered:
            self.take_back(self.batches[index].first)
        return self._remove(index, 1, repeat(outcome))

    def refuse_one(self, sequence: int, outcome: Outcome) -> list[Settled]:
        """Like refuse(), but takes the client sequence of a pending message."""
        self.cut_before(sequence)
        self.cut_before(sequence + 1)
        index = self.find(sequence)
        assert index is not None
        return self.refuse(index, outcome)

    def settle_sent(self, outcome: Outcome) -> list[Settled]:
        """Removes the messages that have client sequences."""
        return self._remove(0, self.numbered, repeat(outcome))

    def settle_keyed(self, requests: Sequence[int], outcomes: list[Outcome]) -> Settled:
        gone = list(map(self.keyed.pop, requests))
        self.keyed_in_flight.difference_update(requests)
        self.messages -= len(gone)
        self.bytes -= sum([len(keyed.message) for keyed in gone])
        return Settled([keyed.token for keyed in gone], outcomes)

    def settle_sent_keyed(self, outcome: Outcome) -> list[Settled]:
        """Removes the keyed messages that a node may have received."""
        return [self.settle_keyed([request], [outcome]) for request, keyed in list(self.keyed.items()) if keyed.was_sent]

    def settle_all(self, sent: Outcome, unsent: Outcome) -> list[Settled]:
        if self.open.messages:
            self.seal()
        settled = self.settle_sent(sent) + self.settle_sent_keyed(sent)
        settled += [self.settle_keyed([request], [unsent]) for request in list(self.keyed)]
        return settled + self._remove(0, len(self.batches), repeat(unsent))

    def _remove(self, index: int, count: int, outcomes: Iterator[Outcome]) -> list[Settled]:
        gone = self.batches[index : index + count]
        del self.batches[index : index + count]
        self.numbered -= sum(1 for batch in gone if batch.first)
        self.next -= min(count, max(0, self.next - index))
        self.skipped -= min(count, max(0, self.skipped - index))
        self._recount_in_flight()
        self.messages -= sum(len(batch.messages) for batch in gone)
        self.bytes -= sum(batch.size for batch in gone)
        return [Settled(batch.tokens, list(islice(outcomes, len(batch.tokens)))) for batch in gone]
