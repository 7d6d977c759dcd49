"""The sending half of a session: its link, timeouts and fail-over, the hello, and the window of pushes.

Pure: no socket, clock, thread or randomness. The other half, in session.py, handles the answers.
"""

from __future__ import annotations

from typing import Callable, Sequence

from . import wire
from .ack_times import AckTimes
from .backlog import Backlog, Batch
from .connect_timeout import ConnectTimeout
from .events import Action, Claim, CloseLink, Ended, OpenLink, Send, State
from .history import History
from .options import Address, Options
from .outcome import Closed, Error, Refused, Unknown
from .route import Route

PAUSE_DOUBLINGS_MAX = 2


class SessionLink:
    """Holds the state of a session, and collects its actions. Times are seconds of a monotonic clock."""

    def __init__(
        self,
        client_id: str,
        new_instance: Callable[[], int],
        nodes: Sequence[Address],
        options: Options = Options(),
        claim: Claim | None = None,
    ) -> None:
        """new_instance: makes a random one, for this session and for each one that replaces a retired one."""
        self.client_id = client_id
        self.instance = claim.instance if claim else new_instance()
        self._claim = claim
        self._was_welcomed = False  # only with a claim
        self._new_instance = new_instance
        self.options = options
        self.timing = options.timing
        self._ack_times = AckTimes(self.timing)
        self._connect_timeout = ConnectTimeout(self.timing.connect_timeout)
        self._connecting_since = 0.0
        self._timed = 0  # the client sequence whose ack is the next that `_ack_times` gets; 0: none
        self._timed_since = 0.0
        self._resent = 0  # acks up to here may answer an earlier push, so they are not timed (Karn's algorithm)
        self._probe_deadline = 0.0  # for sending a probe, or for the answer to it
        self._is_probing = False
        self._route = Route(nodes, options)
        self._redirect = self._route.redirect
        known, former_ledgers = (claim.cursor, claim.former_ledgers) if claim else (wire.ClientCursor(), frozenset())
        self._history = History(self._route, known, former_ledgers)
        self.state = State.WAITING
        self.backlog = Backlog()
        if claim and claim.is_probe:
            self.backlog.sent = 1  # no node creates a session, or takes one over, for a hello that has pushed something
        self.limits = wire.Limits()  # those of the present node
        self._session_epoch = claim.session_epoch if claim else 0  # as the welcome reported it; 0 if unknown
        self._late = ""  # the error text for when the link does not come up in time
        self.reason = ""  # why there is no progress, for people
        self.reason_code = "closed"  # the code that a node gave with it
        self._reason_at = 0  # what `failures_in_row` was then
        self._message_bytes = options.message_bytes
        self._batch_bytes = options.batch_bytes
        self._said_hello = False
        self._leave_requested = False
        self.has_ended = False  # the state is ENDED; each push checks this, and an enum lookup is slow
        self._hellos_in_row = 0  # hellos on this link since the last ack
        self._final_refusals = 0  # of messages that another node may have, since the last ack
        self._pause_until = 0.0
        self._answer_deadline = 0.0
        self._progress_deadline = 0.0
        self.refusal: Error = Closed("closed", "the client was closed")  # for pushes after the end
        self._actions: list[Action] = []

    @property
    def node(self) -> Address:
        """The node that the session is connected to, or is trying to reach."""
        return self._route.node

    def next_wakeup(self) -> float | None:
        """When a Tick is due at the latest; None: only another event can change anything."""
        match self.state:
            case State.WAITING:
                return self._pause_until
            case State.CONNECTING:
                return self._answer_deadline
            case State.GREETING | State.LEAVING:
                return min(self._probe_deadline, self._answer_deadline)
            case State.PAUSED:
                return min(self._pause_until, self._progress_deadline)
            case State.PUSHING if self.backlog.next > 0:
                return min(self._probe_deadline, self._answer_deadline, self._progress_deadline)
        return None

    # --- the link ---------------------------------------------------------------------------------------
    def _tick(self, now: float) -> None:
        is_overdue = now >= min(self._probe_deadline, self._answer_deadline)
        match self.state:
            case State.WAITING if now >= self._pause_until:
                self._open_link(now)
            case State.CONNECTING if now >= self._answer_deadline:
                self._fail_over(self._late, now)
            case State.GREETING | State.LEAVING if is_overdue:
                self._probe_or_leave(now)
            case State.PAUSED if now >= self._progress_deadline:
                self._fail_over("busy for too long", now)
            case State.PAUSED if now >= self._pause_until:
                self.state = State.PUSHING
                self._expect_answer(now)
                self._send_pending(now)
            case State.PUSHING if self.backlog.next > 0 and is_overdue:
                self._probe_or_leave(now)
            case State.PUSHING if self.backlog.next > 0 and now >= self._progress_deadline:
                self._fail_over("no ack in time", now)
            case State.PUSHING:
                self._send_pending(now)

    def _open_link(self, now: float) -> None:
        self.state = State.CONNECTING
        self._hellos_in_row = 0
        self._timed = 0
        self._redirect.start_over()
        self._actions.append(OpenLink(self.node))

    def _relink(self, why: str, now: float) -> None:
        self._actions.append(CloseLink(why))
        self.backlog.leave_link()
        self._open_link(now)

    def _renew_instance(self, now: float) -> None:
        self.instance = self._new_instance()
        self.backlog.renew()
        self._session_epoch = 0
        # It gets a new link, so that a late answer to the old session cannot reach the new one.
        self._actions.append(CloseLink("a new session begins"))
        self._open_link(now)

    def _probe_or_leave(self, now: float) -> None:
        """The answer is overdue. The probe is `nodes`, which a node answers without the ring."""
        if self._is_probing or now >= self._answer_deadline:
            self._ack_times.timed_out()
            self._fail_over("no answer in time", now)
        else:
            self._probe_deadline, self._is_probing = now + self._ack_times.timing.probe_timeout, True
            self._actions.append(Send(wire.ask_nodes()))

    def _record_error(self, reason: str, code: str) -> None:
        """A node's refusal says more than a failure to reach the others, so it is kept until that node's next turn."""
        outdated = self._route.failures_in_row >= self._reason_at + len(self._route.nodes)
        if code != "closed" or self.reason_code == "closed" or outdated:
            text = f"{reason} (at {self.node})"
            self.reason, self.reason_code, self._reason_at = text, code, self._route.failures_in_row

    def _clear_error(self) -> None:
        self.reason, self.reason_code = "", "closed"

    def _fail_over(self, why: str, now: float, code: str = "closed") -> None:
        """Moves to the next node: at once until every node has been tried, and after a growing pause from then on."""
        self._record_error(why, code)
        if self.state is State.CONNECTING:
            self._connect_timeout.failed()
        self._actions.append(CloseLink(why))
        self.backlog.leave_link()
        laps = self._route.fail_over()
        self.state = State.WAITING
        self._pause_until = now
        if laps > 0:
            self._pause_until += self.timing.retry_pause * 2 ** min(laps - 1, PAUSE_DOUBLINGS_MAX)
        else:
            self._open_link(now)

    def _retry_elsewhere(self, error: Error, now: float) -> None:
        """Another node may have taken the message, so its number cannot be given to another message."""
        self._final_refusals += 1
        if self._final_refusals > 2 * len(self._route.nodes):
            self._end(Unknown(error.code, error.text), error)
        else:
            self._fail_over(error.text, now, error.code)

    def _redirect_to_holder(self, now: float) -> bool:
        """Goes to the holder if that is due, a message waits, and none is in flight. @return whether it did."""
        if self.backlog.messages == 0:
            return False
        self._redirect.on_busy(now)
        if self.backlog.numbered > 0 or not self._route.redirect_to_holder(now):
            return False
        self._relink("the client redirects to the holder", now)
        return True

    def _expect_connection(self, now: float) -> None:
        nodes = len(self._route.nodes)
        self._connecting_since = now
        self._answer_deadline = now + self._connect_timeout.get(nodes, self._route.failures_in_row // nodes)

    def _on_connected(self, now: float) -> None:
        took = min(now, self._answer_deadline) - self._connecting_since  # if it was more, this process was paused
        self._connect_timeout.connected(took)
        self._ack_times.connected(took)
        self._actions.append(Send(wire.ask_nodes()))  # it is answered before the hello
        self._greet(now)

    def _expect_answer(self, now: float) -> None:
        self._answer_deadline = now + self._ack_times.timing.answer_timeout
        self._expect_sign_of_life(now)

    def _expect_sign_of_life(self, now: float) -> None:
        self._probe_deadline, self._is_probing = now + self._ack_times.timing.probe_after, False

    def _expect_progress(self, now: float) -> None:
        self._progress_deadline = now + self._ack_times.timing.progress_timeout

    def _end(self, sent: Error, unsent: Error) -> None:
        self.state = State.ENDED
        self.reason, self.reason_code = unsent.text, unsent.code
        self.refusal = unsent
        self.has_ended = True
        self._actions.append(CloseLink(str(unsent)))
        self._actions += self.backlog.settle_all(sent, unsent)
        self._actions.append(Ended())

    # --- what is sent -----------------------------------------------------------------------------------
    def _greet(self, now: float) -> None:
        self.state = State.GREETING
        self._said_hello = True
        self._hellos_in_row += 1
        self._expect_answer(now)
        known = self._history.known
        hello = wire.hello(self.client_id, self.instance, self.backlog.sent, self._session_epoch_to_name(), known)
        self._actions.append(Send(hello))

    def _session_epoch_to_name(self) -> int:
        """What was pushed may be written in that session. In another one it would be written a second time."""
        return self._session_epoch if self.backlog.sent > 0 else 0

    def _set_limits(self, limits: wire.Limits) -> None:
        self.limits = limits
        self._message_bytes = min(self.options.message_bytes, limits.max_message_bytes)
        self._batch_bytes = min(self.options.batch_bytes, limits.max_batch_bytes)

    def _window_open(self) -> bool:
        backlog = self.backlog
        # New messages wait for a move to the holder, because one that is sent again may not learn its ledger sequence.
        if self._redirect.target is not None and 0 < backlog.numbered <= backlog.next:
            return False
        size = backlog.in_flight_bytes + backlog.batches[backlog.next].frame_bytes
        return backlog.in_flight_bytes == 0 or size <= self.limits.window_bytes

    def _why_too_large(self, batch: Batch) -> str:
        """Why the batch is too large for this node; empty if it fits.

        The node must not be left to find that out. For example, it refuses 1 and 2. After the first reject the later
        messages get new numbers, and the second reject would be applied to the message that has number 2 by then.
        """
        if batch.frame_bytes > self.limits.max_batch_bytes:
            return f"the node takes frames of at most {self.limits.max_batch_bytes} bytes"
        size, allowed = max(map(len, batch.messages)) - wire.MESSAGE_OVERHEAD, self.limits.max_message_bytes
        return f"the message has {size} bytes; the limit is {allowed}" if size > allowed else ""

    def _send_pending(self, now: float) -> None:
        backlog = self.backlog
        if self.state is not State.PUSHING or self._redirect_to_holder(now):
            return
        # Resending is not progress, so the progress timeout restarts here only if no message was sent before.
        if backlog.numbered == 0:
            self._expect_progress(now)
        if backlog.next == 0:
            self._expect_answer(now)
        while True:
            # If nothing is in flight, the open batch goes at once. Otherwise it waits until it is full, or for an ack.
            if backlog.next == 0 and not backlog.batches and backlog.open.messages:
                backlog.seal()
            if backlog.next == len(backlog.batches) or not self._window_open():
                break
            batch = backlog.batches[backlog.next]
            too_large = self._why_too_large(batch)
            if not too_large:
                batch = backlog.number_next()
                self._actions.append(Send(wire.push(self.client_id, self.instance, batch.first, batch.messages)))
                backlog.sent_next()
            elif len(batch.messages) > 1:
                backlog.cut(backlog.next, len(batch.messages) // 2)
            else:
                error = Refused("too_large", too_large)
                if batch.sent_before:
                    self._retry_elsewhere(error, now)
                    return
                if self._claim:
                    self._end(Unknown(error.code, error.text), error)
                    return
                self._actions += backlog.refuse(backlog.next, error)
        if not self._timed and backlog.next > 0 and backlog.assigned > self._resent:
            self._timed, self._timed_since = backlog.assigned, now
        if self._leave_requested and backlog.messages == 0:
            self.state = State.LEAVING
            self._expect_answer(now)
            self._actions.append(Send(wire.bye(self.client_id, self.instance)))
