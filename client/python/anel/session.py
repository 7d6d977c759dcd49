"""Handles new messages and replies from nodes. See session_link.py for the sending side.

The session is a pure state machine. The shell (shell.py) feeds it events and performs its actions.
"""

from __future__ import annotations

from typing import Any, Sequence

from . import wire
from .events import Abandon, Accepted, Action, Connected, Disconnected, Event, Leave, LookedUp, LookingUp, Relink
from .events import Returned, Send, SessionState, State, Terms, Tick, Welcomed
from .outcome import Closed, IdempotencyConflict, Lost, Refused, Unknown, durables
from .plural import plural
from .session_link import SessionLink, too_large_text

HELLOS_IN_ROW_MAX = 3
BUSY = "the node is temporarily not accepting messages"
HINTS = {  # advice to append to temporary rejections
    "disk_full": "free some space on the data folder's disk",
    "ledger_away": "check the servers in the nodes' ANEL_LEDGER",
    "no_ring": "anel status and anel doctor show why the node cannot reach the others",
    "other_ledger": "check the addresses and that your ring is running; to switch to another ring, create a new client",
    "too_many_sessions": "wait, or raise ANEL_SESSIONS on all nodes",
}


class Session(SessionLink):
    """The protocol state of one client instance. Times are in seconds on a monotonic clock."""

    snapshot: SessionState | None = None  # only set with a Claim; immutable, so other threads may read it
    _welcome_sequence: int | None = None
    _compared: wire.Compared | None = None

    # --- for the shell ----------------------------------------------------------------------------------
    def push(self, messages: Sequence[bytes], tokens: Sequence[Any], prompt: int = 0) -> None:
        """Adds messages that were validated by `check` and encoded by `wire.message`. The window must have room.

        Each outcome is reported with its token in a Settled action. If `wants_step()` is true afterwards, call `step`
        with Tick. `prompt` is the number of messages that come from prompt callers (regrouping.py).
        @raise Refused: the session has ended.
        """
        self.check(0)
        self.regrouping.added(len(messages), prompt)
        if wire.KeyedMessage in map(type, messages):
            messages, tokens = self._take_keyed(messages, tokens)
        if messages:
            self.backlog.extend(messages, tokens, self.options.batch_messages, self._batch_bytes)

    def _take_keyed(self, messages: Sequence[bytes], tokens: Sequence[Any]) -> tuple[list[bytes], list[Any]]:
        """Adds the messages that have an idempotency key, and returns the others."""
        other_messages, other_tokens = [], []
        for message, token in zip(messages, tokens):
            if isinstance(message, wire.KeyedMessage):
                self.backlog.add_keyed(message, token)
            else:
                other_messages.append(message)
                other_tokens.append(token)
        return other_messages, other_tokens

    @property
    def error_text(self) -> str:
        """The error that is blocking progress, or an empty string."""
        return self.reason if self.reason_code == "closed" else f"{self.reason_code}: {self.reason}"

    def check(self, size: int) -> None:
        """Raises Refused if a message of `size` bytes is too large or the session has ended. Thread-safe."""
        # The size is checked before the message gets a number, so a message that is refused leaves no gap.
        if size > self.message_bytes:
            raise Refused("too_large", too_large_text(size, self.message_bytes))
        if self.has_ended or self._leave_requested:
            raise self.refusal.again()

    def has_capacity(self) -> bool:
        return self.backlog.messages < self.options.window_messages and self.backlog.bytes < self.options.window_bytes

    def wants_step(self) -> bool:
        """Returns whether `step` has something to send now."""
        if self.backlog.keyed and self._keyed_to_send():
            return self.state is State.PUSHING
        if self.backlog.next < len(self.backlog.batches):
            return self.state is State.PUSHING and self._window_open()
        return self.is_idle() and bool(self.backlog.open.messages) and not self.regrouping.awaited

    def is_idle(self) -> bool:
        """Returns whether the session is ready with nothing in flight, so a new message would be sent immediately."""
        return self.state is State.PUSHING and self.backlog.next == 0

    def terms(self) -> Terms | None:
        """Returns the state needed to lend out the link, or None if the session still needs the link."""
        if not self.is_idle() or self.backlog.messages or self._leave_requested:
            return None
        if self._redirect.target is not None:
            return None
        packed_bytes_max = min(self.message_bytes + wire.MESSAGE_OVERHEAD, self._batch_bytes - wire.PUSH_OVERHEAD)
        return Terms(self.client_id, self.instance, self.backlog.acked, packed_bytes_max, self.node, self._redirect,
                     self.backlog.requests + 1, self._confirmed_until())

    def step(self, event: Event, now: float, link: int = 0) -> list[Action]:
        """Handles one event, and returns the actions to perform in order. `link` is the event's source, if any."""
        if self.state is State.ENDED:
            return []
        match event:
            case Tick():
                self._tick(now)
            case Leave():
                self._leave_requested = True
                if self._said_hello:
                    self._send_pending(now)
                elif self.backlog.messages == 0:
                    self._end(self.refusal, self.refusal)  # the ring has never heard of this client
            case Abandon(code, why):
                self._end(Unknown(code, why), Closed(code, why))
            case Returned():
                self._on_returned(event, now)
            case Relink():
                if self.state is State.PUSHING:
                    self._reconnect(self.node, now)
            case _ if link not in self._dialer.attempts:
                pass
            case LookingUp(name):
                self._dialer.attempts[link].timeout_text = f"the name '{name}' was not resolved in time"
            case LookedUp():
                self._dialer.attempts[link].timeout_text = "the connection timed out"
            case Accepted():
                self._dialer.attempts[link].is_accepted = True
            case Connected():
                self._dialer.attempts[link].timeout_text = "no answer in time"
                self._actions.append(Send(link, wire.ask_nodes()))
            case Disconnected(why, wrong_way):
                self._link_failed(link, why, now, "handshake" if wrong_way else "closed")
            case _:
                self._take_reply(link, event, now)
        if self._claim:
            self.snapshot = SessionState(self._was_welcomed, self._session_epoch, self.backlog.acked,
                                         self._history.known, self._history.former_ledgers,
                                         self.refusal if self.has_ended else None, self._history.ledger,
                                         self._welcome_sequence, self._compared)
        actions = self._actions.copy()
        self._actions.clear()
        return actions

    # --- answers ----------------------------------------------------------------------------------------
    def _take_reply(self, link: int, reply: wire.Reply, now: float) -> None:
        """The first link that answers wins the race. Only that one gets a hello."""
        if link == self.link:
            self._heard_from_node(now)
            self._on_reply(reply, now)
        elif not self._is_dialing():
            self._dialer.failed(link, now)
        elif not isinstance(reply, wire.Other):
            if self._is_silent:
                self._probe_timeout.grow()  # the probe may just have been stuck behind a large frame
            self._leave_link()
            self._dialer.choose(link)
            self.state = State.GREETING
            self._on_reply(reply, now)
            if link != self.link:
                return
            if self._defers_hello and self.backlog.messages == 0:
                self._stand_by()
            else:
                self._greet(now)

    def _on_reply(self, reply: wire.Reply, now: float) -> None:
        # The id is empty if the node could not decode it. Ignore replies meant for an earlier client at this address.
        if not isinstance(reply, (wire.Nodes, wire.Other)) and reply.client_id not in ("", self.client_id):
            return
        match reply:
            case wire.Ack():
                self._confirmed_at = now
                self._on_ack(reply, now)
            case wire.KeyedAck():
                self._on_keyed_ack(reply, now)
            case wire.KeyedReject() if reply.request in self.backlog.keyed_in_flight:
                self._on_keyed_reject(reply, now)
            case wire.Welcome():
                if self.state is State.GREETING:
                    self._on_welcome(reply, now)
            case wire.Nodes():
                if why := self._history.why_foreign(reply):
                    self._pass_over(why, now)
            case wire.Busy():
                self._on_busy(reply, now)
            case wire.Reject():
                self._on_reject(reply, now)
            case wire.Compared() if self._comparison:
                self._compared = reply
                self._end(self.refusal, self.refusal)
            case wire.ByeReply():
                if self.state is State.LEAVING:
                    self._end(self.refusal, self.refusal)

    def _on_welcome(self, welcome: wire.Welcome, now: float) -> None:
        self._was_served = True
        self._redirect.arrived()
        self._confirmed_at = now
        self._dialer.close_others()
        self._set_limits(welcome.limits)
        backlog = self.backlog
        if self._session_epoch_to_name() not in (0, welcome.session_epoch):
            text = "the pending messages belong to a session that has ended"
            self._lose_session(wire.Reject(self.client_id, 0, "session_retired", text), now)
            return
        self._session_epoch = welcome.session_epoch
        if backlog.sent == 0 or self._claim and not self._was_welcomed:
            # The session is new or was used by an earlier instance. Continue numbering after its last message.
            backlog.acked = backlog.assigned = welcome.last
        elif welcome.last > backlog.assigned:
            text = f"the session has messages up to {welcome.last}, but this client sent only {backlog.assigned}"
            self._end(Unknown("conflict", text), Refused("conflict", text))
            return
        elif welcome.last < backlog.acked:  # the node missed this loss, because its index is damaged at our cursor
            gone = backlog.acked - welcome.last
            self._lose_history(f"the ledger no longer has the last {plural(gone, 'acked message')}", None, now)
            return
        self._history.switch_ledger()
        self._history.forget_suspected_loss()
        if self._claim and not self._was_welcomed:
            # Include the session epoch in all later hellos, even if nothing has been pushed. Otherwise, we could take
            # the session back from another process, and our numbering would shift.
            self._was_welcomed, backlog.sent = True, max(welcome.last, 1)
            self._welcome_sequence = welcome.sequence
            self._actions.append(Welcomed())
        if self._claim and self._claim.is_probe:
            self._end(self.refusal, self.refusal)
            return
        # A welcome is not an ack, so resend the last written message on its own to get an ack for all earlier ones. For
        # example, if we sent 1 to 9 and the welcome reports 6, we resend 6 alone, followed by 7 to 9.
        if welcome.last > backlog.acked:
            backlog.cut_before(welcome.last + 1)
            backlog.resend_from(welcome.last)
        else:
            backlog.resend_from(welcome.last + 1)
        backlog.skip_to_next()
        # Keep the last rejection while messages are pending. A node with a full disk, for example, accepts the hello
        # but rejects the next push.
        if backlog.messages == 0 or self.reason_code == "closed":
            self._clear_error()
        if backlog.messages == 0:
            self._dialer.reset_backoff()
        self.state = State.PUSHING
        self._expect_answer(now)
        self._expect_progress(now)
        self._send_pending(now)

    def _on_ack(self, ack: wire.Ack, now: float) -> None:
        if not self.backlog.acked < ack.last <= self.backlog.assigned:
            return
        outcomes = durables(ack.sequences_after(self.backlog.acked), ack.round)
        self._actions += self.backlog.settle_acked(ack.last, outcomes)
        self.regrouping.acked(self.backlog.messages, now)
        self._history.acked(ack)
        self._redirect.acked(ack.holder, self.node, now)
        self._made_progress(now)

    def _on_keyed_ack(self, ack: wire.KeyedAck, now: float) -> None:
        in_flight = self.backlog.keyed_in_flight
        acked = {request: sequence for request, sequence in zip(ack.requests, ack.sequences) if request in in_flight}
        if not acked:
            return
        self._actions.append(self.backlog.settle_keyed(list(acked), list(durables(acked.values(), ack.round))))
        self._keyed_pause.answered_in(0)
        self.regrouping.acked(self.backlog.messages, now)
        self._history.acked(ack)
        self._made_progress(now, len(acked))

    def _on_keyed_reject(self, reject: wire.KeyedReject, now: float) -> None:
        code, text = reject.code, reject.text
        self.backlog.keyed_in_flight.remove(reject.request)
        if code in ("conflict", "too_large", "malformed", "wrong_name"):
            error = IdempotencyConflict("idempotency_conflict", text) if code == "conflict" else Refused(code, text)
            self._actions.append(self.backlog.settle_keyed([reject.request], [error]))
            self._made_progress(now)
        elif code != "busy":
            self._fail_over_for(code, text, now)
        elif self.state is State.PUSHING:
            self._pause(self._keyed_pause.seconds, now)
            self._keyed_pause.grow()

    def _made_progress(self, now: float, pushes: int = 1) -> None:
        self._earned += pushes
        self._dialer.reset_backoff()
        self._hellos_in_row = 0
        self._final_refusals = 0
        self._clear_error()
        took = now - self._waiting_since  # without a probe, all we know is that a round trip takes no longer than this
        self._probe_timeout.answered_in(took if self._slowest_probe is None else self._slowest_probe)
        self._progress_timeout.answered_in(took)
        self._ack_times, self._slowest_probe = (self._ack_times[1], took), None
        self._expect_answer(now)
        self._expect_progress(now)
        self._send_pending(now)

    def _on_returned(self, returned: Returned, now: float) -> None:
        if returned.keyed_ack is not None:
            self._history.acked(returned.keyed_ack)
        if returned.ack is not None:
            for timeout in self._probe_timeout, self._progress_timeout:  # acks read during a loan were all fast
                timeout.answered_in(0, answers=returned.ack.last - self.backlog.acked)
            self._waiting_since = now
            self.backlog.skip_numbers(returned.ack.last)
        if returned.sent is not None:
            self.backlog.add_sent(*returned.sent)
            self._expect_answer(now)
            self._expect_progress(now)
        if returned.ack is not None:
            self._on_ack(returned.ack._replace(holder=""), now)  # the loan has already counted this hint

    def _on_busy(self, busy: wire.Busy, now: float) -> None:
        if self.state in (State.GREETING, State.LEAVING):
            self._history.forget_suspected_loss()
            self._fail_over(BUSY, now, "busy")
        elif self.backlog.find(busy.first) is not None:
            self.backlog.resend_from(busy.first)
            self._pause(min(max(busy.retry_after_ms, 1) / 1000, self.timing.answer_timeout), now)

    def _pause(self, seconds: float, now: float) -> None:
        self._pause_until = now + seconds
        self.state, self._earned = State.PAUSED, 0
        self._record_error(BUSY, "busy", self.node)

    def _on_reject(self, reject: wire.Reject, now: float) -> None:
        code, text = reject.code, reject.text
        if code in ("too_large", "malformed"):
            self._on_refused_batch(reject, now)
        elif code == "session_retired" and self._leave_requested and self.backlog.messages == 0:
            self._end(self.refusal, self.refusal)  # the session is already gone, so no bye is needed
        elif code in ("conflict", "session_retired"):
            self._lose_session(reject, now)
        elif code == "other_history":
            self._lose_history(text, reject.sequence or None, now)
        elif code == "other_ledger":
            self._pass_over(text, now)
        elif code == "wrong_name" or code == "needs_key" and self._was_never_served():
            self._end(Unknown(code, text), Refused(code, text))
        elif code in ("gap", "hello_first"):
            # With a sequence, this rejects a batch from before our hello, so keep waiting for the welcome. Without one,
            # it rejects the hello itself.
            if self.state is State.GREETING and reject.sequence != 0:
                return
            if self._hellos_in_row >= HELLOS_IN_ROW_MAX:
                self._fail_over(text, now, code)
            else:
                self._greet(now)
        else:  # unknown codes are also treated as temporary
            self._fail_over_for(code, text, now)

    def _was_never_served(self) -> bool:
        """Notes that this node serves only its own machine. If all do, a new client is set up wrongly, and stops. One
        that was served before keeps its messages, because the operator can undo the change that closed the ring."""
        self._closed_to_us.add(self.node)
        return not self._was_served and self._closed_to_us.issuperset(self._dialer.nodes)

    def _fail_over_for(self, code: str, text: str, now: float) -> None:
        """Handles a temporary rejection."""
        self._history.forget_suspected_loss()
        self._fail_over("; ".join(filter(None, [text, HINTS.get(code)])), now, code)

    def _pass_over(self, text: str, now: float) -> None:
        """Fails over from a node that will never be able to serve this client."""
        self._history.record_lacking()
        self._fail_over(f"{text}; {HINTS['other_ledger']}", now, "other_ledger")

    def _lose_session(self, reject: wire.Reject, now: float) -> None:
        """Handles a lost session. An expired one is replaced if it was ephemeral, or if no outcome is in doubt."""
        self.backlog.take_back(reject.sequence)  # messages from this sequence onward will never be written
        if reject.code == "conflict" and self.backlog.sent == 0:
            # Another instance sent its first hello in the same round and won. Retry, since it may have exited.
            self._fail_over(reject.text, now, reject.code)
        elif reject.code == "session_retired" and (self._is_ephemeral or self.backlog.numbered == 0 and not self._claim):
            self._actions += self.backlog.settle_sent(Unknown(reject.code, reject.text))
            self._renew_instance(now)
        else:
            self._end(Unknown(reject.code, reject.text), Refused(reject.code, reject.text))

    def _lose_history(self, text: str, first: int | None, now: float) -> None:
        """Handles a node that is missing acked messages, and reports the loss once it is confirmed.

        The client then continues as a new instance, so that new messages cannot be mistaken for duplicates of lost
        ones.
        """
        code = "other_history"
        if not self._history.is_lost(now, self.timing.loss_timeout):
            self._fail_over(text, now, code)
            return
        if self._claim:
            self._end(Unknown(code, text), Refused(code, text))
            return
        self._actions.append(Lost(code, text, first, self._history.known.sequence))
        self._history.accept_loss(first)
        self._clear_error()
        unknown = Unknown(code, text)
        self._actions += self.backlog.settle_sent(unknown) + self.backlog.settle_sent_keyed(unknown)
        self._renew_instance(now)

    def _on_refused_batch(self, reject: wire.Reject, now: float) -> None:
        """Bisects a permanently rejected batch to isolate the bad message, so that the others are still delivered."""
        error = Refused(reject.code, reject.text)
        if self._comparison:  # this node may not have been upgraded yet
            self._fail_over(reject.text, now, reject.code)
            return
        if self.state is State.GREETING and reject.sequence == 0 or self._claim:
            # Either the hello is invalid, so every node would reject it, or this is a Producer, which must not skip
            # messages.
            self._end(Unknown(reject.code, reject.text), error)
            return
        backlog = self.backlog
        index = backlog.find(reject.sequence)
        if index is None or backlog.batches[index].sent_before:
            self._retry_elsewhere(error, now)
            return
        first = backlog.batches[index].first
        if first == reject.sequence and len(backlog.batches[index].messages) > 1:
            backlog.cut(index, len(backlog.batches[index].messages) // 2)
        else:
            self._actions += backlog.refuse_one(reject.sequence, error)
        backlog.resend_from(first)
        self._send_pending(now)
