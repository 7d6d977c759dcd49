"""Lends an idle client's link to callers of `send`, which saves two thread switches per message.

Callers never touch the session, because an exception from a signal handler could leave it inconsistent. They only send
one message and read its ack. Any other reply, a timeout or an exception is handed back to the client's thread.
"""

from __future__ import annotations

import queue
import threading
from contextlib import suppress
from time import monotonic
from typing import Callable

from . import wire
from .events import Disconnected, Relink, Returned, Terms, Tick
from .link import Link, decoded
from .outcome import Durable, Outcome

TIMEOUT = 0.01  # seconds that a caller waits for its ack before the client's thread takes over
Sent = tuple[bytes, "queue.SimpleQueue[Outcome]"]  # an encoded message, and the queue for its outcome
# Tick means that no reply has arrived yet. Relink means that the caller was interrupted, so the link's state is
# unknown.
Answer = wire.Reply | Disconnected | Tick | Relink
_INTERRUPTED = Relink()


class Loan:
    """A link that callers may use directly. Invariants:

    1. While `sent` is set, its caller owns the link until handing it back.
    2. `sent` uses the client sequence that follows `_ack`, or the request number of the terms. Neither changes after `recall`.
    3. No function is called while the lock is held, so no signal handler can run there.
    """

    def __init__(self, link: Link, terms: Terms, wake: Callable[[], None]) -> None:
        """`wake` prompts the client's thread to recall the loan."""
        self._link = link
        self._terms = terms
        self._wake = wake
        self._lock = threading.RLock()  # unlike a Lock, an RLock can only be released by its owner
        self.sent: Sent | None = None
        self._caller = 0  # the id of the thread that last set `sent`
        self._ack: wire.Ack | None = None  # the last ack that a caller has read
        self._keyed_ack: wire.KeyedAck | None = None  # of those that callers have read, the one with the highest sequence
        self._answer: Answer | None = None  # set when the link is handed back
        self._handed_back: queue.SimpleQueue[None] = queue.SimpleQueue()
        self._is_recalled = False
        self.is_written_off = False  # the link was not returned in time, so its caller must close it

    def send(self, sent: Sent) -> bool:
        """Sends from the calling thread. Returns True if the message was accepted; its queue then gets the outcome."""
        if len(sent[0]) > self._terms.packed_bytes_max or monotonic() >= self._terms.until:
            return False
        caller = threading.get_ident()
        try:
            with self._lock:
                if self._is_recalled or self.sent is not None:
                    return False
                self.sent, self._caller = sent, caller
            self._exchange(sent)
            return True
        except BaseException:
            # Python 3.14 can raise after `with` has taken the lock and before the block begins (CPython issue 148874).
            try:
                self._lock.release()
            except RuntimeError:
                pass  # the usual case: this thread does not hold it
            self._hand_back(sent, _INTERRUPTED)
            raise

    def record_call(self) -> None:
        """Records that a call needs the client's thread.

        If the call comes from a signal handler that interrupted the borrower, the link cannot be returned until the
        handler finishes, so `recall` must not wait for it.
        """
        if self.sent is not None and self._caller == threading.get_ident():
            self._handed_back.put(None)

    def recall(self, timeout: float) -> tuple[Returned, Answer]:
        """Takes the link back for the client's thread, and returns two events to pass to the session in order.

        Waits up to `timeout` seconds for the borrower, which may be stuck in a long-running signal handler.
        """
        with self._lock:
            self._is_recalled = True
        if self.sent is None:
            return Returned(self._ack, None, self._keyed_ack), Tick()
        with suppress(queue.Empty):
            self._handed_back.get(timeout=timeout)
        with self._lock:
            answer = self._answer
            self.is_written_off = answer is None
        return Returned(self._ack, self.sent, self._keyed_ack), _INTERRUPTED if answer is None else answer

    def _exchange(self, sent: Sent) -> None:
        terms, (message, told) = self._terms, sent
        ack, keyed_ack = self._ack, self._keyed_ack
        if isinstance(message, wire.KeyedMessage):
            answer = self._ask(wire.keyed_push(terms.client_id, terms.request, message))
            if not isinstance(answer, wire.KeyedAck) or answer[:2] != (terms.client_id, [terms.request]):
                return self._hand_back(sent, answer)
            sequence = answer.sequences[0]
            if keyed_ack is None or sequence > keyed_ack.sequences[0]:  # the ack of a repeat names an older message
                keyed_ack = answer
        else:
            number = 1 + (terms.acked if ack is None else ack.last)
            answer = self._ask(wire.push(terms.client_id, terms.instance, number, [message]))
            if not isinstance(answer, wire.Ack) or answer[:2] != (terms.client_id, number):
                return self._hand_back(sent, answer)
            terms.redirect.acked(answer.holder, terms.node, monotonic())
            sequence, ack = answer.sequence, answer
        with self._lock:
            is_done = not self._is_recalled and terms.redirect.target is None  # only the session can redirect
            if is_done:
                self._ack, self._keyed_ack, self.sent = ack, keyed_ack, None
        return told.put(Durable(sequence, answer.round)) if is_done else self._hand_back(sent, answer)

    def _ask(self, request: bytes) -> Answer:
        self._link.send(request)
        frame = self._link.next_frame(TIMEOUT)
        return Tick() if frame is None else decoded(frame)

    def _hand_back(self, sent: Sent, answer: Answer) -> None:
        with self._lock:
            if self.sent is not sent:
                return
            self._answer, is_awaited = answer, self._is_recalled
        if self.is_written_off:
            self._link.close()
        self._handed_back.put(None)
        if not is_awaited:  # an unnecessary wakeup would recall the next loan too, and so on indefinitely
            self._wake()
