"""The link of an idle client, lent to the callers of `send`. That saves each message two changes of thread.

A caller never touches the session, because the exception of a signal handler could leave it half changed. It only sends
the next message and reads its ack. All else goes back to the client's thread: another answer, none, or an exception.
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

TIMEOUT = 0.01  # s that a caller waits for its ack, before the client's thread does it
Sent = tuple[bytes, "queue.SimpleQueue[Outcome]"]  # a packed message, and where its caller waits for the outcome
# Tick: no answer has come yet. Relink: nobody knows what was sent and read.
Answer = wire.Reply | Disconnected | Tick | Relink
_INTERRUPTED = Relink()


class Loan:
    """Its invariants:

    1. While there is a `sent`, the link belongs to that caller, until it hands the link back.
    2. `sent` has the client sequence after `_ack`. Neither changes after the recall.
    3. No function is called under the lock, so no signal handler runs there.
    """

    def __init__(self, link: Link, terms: Terms, wake: Callable[[], None]) -> None:
        """wake: makes the client's thread recall the loan."""
        self._link = link
        self._terms = terms
        self._wake = wake
        self._lock = threading.RLock()  # because only its owner can release this kind
        self.sent: Sent | None = None
        self._caller = 0  # the thread of the last `sent`
        self._ack: wire.Ack | None = None  # the last one that a caller has read
        self._answer: Answer | None = None  # None: the link was not handed back
        self._handed_back: queue.SimpleQueue[None] = queue.SimpleQueue()
        self._is_recalled = False
        self.is_written_off = False  # the link was not back in time, so its caller closes it

    def send(self, sent: Sent) -> bool:
        """For callers. @return whether the message was accepted; then its outcome is in its queue, or will come."""
        if len(sent[0]) > self._terms.packed_bytes_max:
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
        """Records that a call needs the client's thread. If a signal handler has interrupted the caller to make it,
        the link cannot come back until the handler returns, so a recall must not wait.
        """
        if self.sent is not None and self._caller == threading.get_ident():
            self._handed_back.put(None)

    def recall(self, timeout: float) -> tuple[Returned, Answer]:
        """For the client's thread. @return what the session must be told, in this order.

        A caller gets `timeout` seconds to hand the link back. It may be unable to: a signal handler that has
        interrupted it may run for long.
        """
        with self._lock:
            self._is_recalled = True
        if self.sent is None:
            return Returned(self._ack, None), Tick()
        with suppress(queue.Empty):
            self._handed_back.get(timeout=timeout)
        with self._lock:
            answer = self._answer
            self.is_written_off = answer is None
        return Returned(self._ack, self.sent), _INTERRUPTED if answer is None else answer

    def _exchange(self, sent: Sent) -> None:
        terms, (message, told) = self._terms, sent
        acked = terms.acked if self._ack is None else self._ack.last
        self._link.send(wire.push(terms.client_id, terms.instance, acked + 1, [message]))
        frame = self._link.next_frame(TIMEOUT)
        answer = Tick() if frame is None else decoded(frame)
        if isinstance(answer, wire.Ack) and answer.last == acked + 1 and answer.client_id == terms.client_id:
            terms.redirect.acked(answer.holder, terms.node, monotonic())
            with self._lock:
                is_done = not self._is_recalled and terms.redirect.target is None  # a move is the session's work
                if is_done:
                    self._ack, self.sent = answer, None
            if is_done:
                told.put(Durable(answer.sequence, answer.round))
                return
        self._hand_back(sent, answer)

    def _hand_back(self, sent: Sent, answer: Answer) -> None:
        with self._lock:
            if self.sent is not sent:
                return
            self._answer, is_awaited = answer, self._is_recalled
        if self.is_written_off:
            self._link.close()
        self._handed_back.put(None)
        if not is_awaited:  # a needless wake would recall the next loan, whose caller would wake again
            self._wake()
