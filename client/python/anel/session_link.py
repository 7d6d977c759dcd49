"""The sending side of a session: connections, hellos, flow control, timeouts and failover.

This module performs no I/O. See session.py for the handling of replies.
"""

from __future__ import annotations

import sys
from contextlib import suppress
from math import inf
from typing import Callable, Sequence

from . import wire
from .adaptive_timeout import AdaptiveTimeout
from .backlog import Backlog, Batch
from .dialer import Attempt, Dialer
from .events import Action, Claim, Ended, Send, State
from .history import History
from .options import Address, Options, parse_address
from .outcome import Closed, Error, Refused, Unknown
from .redirect import HolderRedirect
from .regrouping import Regrouping

SECONDS_PER_KIB_MAX = 1 / 16  # probe timeouts allow for networks as slow as 16 KiB/s
# After this many idle seconds, an ephemeral client checks that its session still exists before it sends a message. If
# it found out afterwards, it might not be able to tell whether the message was written.
CONFIRM_AFTER = 60.0
KEYED_IN_FLIGHT_MAX = 4096  # far below the number of unanswered pushes at which a node says `busy`
KEYED_BATCH_BYTES_MAX = 256 * 1024  # a larger push goes in a frame of its own


def too_large_text(size: int, limit: int) -> str:
    return f"the message has {size} bytes; the limit is {limit}"


class SessionLink:
    """Holds a session's state and collects its actions. Times are in seconds on a monotonic clock."""

    def __init__(
        self,
        client_id: str,
        new_instance: Callable[[], int],
        nodes: Sequence[Address],
        options: Options = Options(),
        claim: Claim | None = None,
        claim_at_start: bool = True,
    ) -> None:
        """`new_instance` generates a random instance whenever a new session starts.

        Without `claim` and `claim_at_start`, the first hello waits for the first message.
        """
        self.client_id = client_id
        self.instance = claim.instance if claim else new_instance()
        self._claim = claim
        self._comparison = claim.comparison if claim else b""
        self._is_ephemeral = options.ephemeral and not claim
        self._confirmed_at = 0.0  # when the last welcome or ack arrived
        self._was_welcomed = False  # only tracked if there is a claim
        self._new_instance = new_instance
        self.options = options
        self.timing = options.timing
        self._probe_timeout = AdaptiveTimeout(self.timing.probe_timeout, 256 * self.timing.probe_timeout)
        self._progress_timeout = AdaptiveTimeout(self.timing.progress_timeout, 32 * self.timing.progress_timeout)
        self._keyed_pause = AdaptiveTimeout(self.timing.retry_pause, self.timing.answer_timeout)  # after `busy`
        self._earned = sys.maxsize  # the pushes that may be in flight: `busy` resets this, and each acked one earns one more
        self._waiting_since = 0.0  # when we started waiting for the next welcome, ack or bye
        self._probe_deadline = 0.0  # when to send a probe, or when the outstanding probe times out
        self._probed_at: float | None = None  # when the outstanding probe was sent, if there is one
        self._slowest_probe: float | None = None  # the longest probe round trip since the last ack
        self._ack_times = 0.0, 0.0  # how long the last two acks took
        self._is_silent = False  # a probe timed out, so we are trying other nodes while this link stays open
        self._actions: list[Action] = []
        self._named = list(nodes)
        self._dialer = Dialer(nodes, options.first_node, self.timing, self.instance, self._actions.append)
        self._redirect = HolderRedirect(self._named)
        known, former_ledgers = (claim.cursor, claim.former_ledgers) if claim else (wire.ClientCursor(), frozenset())
        self._history = History(self._dialer, self._learn_nodes, known, former_ledgers)
        self.state = State.CONNECTING
        self.backlog = Backlog()
        self.regrouping = Regrouping()
        if claim and claim.is_probe:
            self.backlog.sent = 1  # pretend to have pushed, so that the hello cannot create or take over a session
        self.limits = wire.Limits()  # the current node's limits
        self._session_epoch = claim.session_epoch if claim else 0  # as the welcome reported it; 0 if unknown
        self.reason = ""  # a description of the error that is blocking progress
        self.reason_code = "closed"  # the error code for `reason`
        self._reason_at = 0  # the dialer's `failed_turns` when `reason` was set
        self.knows_limits = False  # whether a node has reported them yet
        self.message_bytes = options.message_bytes
        self._batch_bytes = options.batch_bytes
        self._said_hello = False
        self._defers_hello = not (claim or claim_at_start)
        self._leave_requested = False
        self.has_ended = False  # caches `state is State.ENDED`, which is too slow to check on every push
        self._hellos_in_row = 0  # hellos on this link since the last ack
        self._closed_to_us: set[Address] = set()  # the nodes that have answered with `needs_key`
        self._was_served = False
        self._final_refusals = 0  # permanent rejections of resent messages since the last ack
        self._pause_until = 0.0
        self._progress_deadline = 0.0
        self.refusal: Error = Closed("closed", "the client was closed")  # raised by pushes once the session has ended

    @property
    def node(self) -> Address:
        """The node that the session is connected to, or is trying to reach."""
        return self._dialer.node

    @property
    def link(self) -> int:
        """The active link, or 0 while connecting."""
        return self._dialer.link

    def next_wakeup(self) -> float | None:
        """Returns when the next Tick is due, or None if no timer is running."""
        if self.has_ended:
            return None
        if self._is_dialing():
            return self._dialer.due
        if self.state is State.PAUSED:
            return min(self._pause_until, self._progress_deadline)
        if self._awaits_answer():
            return min(self._probe_deadline, self._progress_deadline)
        return self.regrouping.until if self.regrouping.awaited else None

    # --- the link ---------------------------------------------------------------------------------------
    def _is_dialing(self) -> bool:
        return self._is_silent or self.state is State.CONNECTING

    def _awaits_answer(self) -> bool:
        if self.state is State.PUSHING:
            return self.backlog.next > 0 or bool(self.backlog.keyed_in_flight)
        return self.state in (State.GREETING, State.LEAVING)

    def _tick(self, now: float) -> None:
        if self.state is State.PAUSED:
            if now >= self._progress_deadline:
                self._fail_over("the node was busy for too long", now)
            elif now >= self._pause_until:
                self.state = State.PUSHING
                self._expect_answer(now)
        elif self._awaits_answer() and not self._is_silent:
            if now >= self._progress_deadline:
                self._progress_timeout.grow()
                self._fail_over("no ack in time" if self.state is State.PUSHING else "no answer in time", now)
            elif now >= self._probe_deadline and self._probed_at is not None:
                self._is_silent = True
            elif now >= self._probe_deadline:
                self._probe(now)
        self._dial(now)
        self._send_pending(now)

    def _dial(self, now: float) -> None:
        if self._is_dialing():
            if late := self._dialer.overdue(now):
                self._record_failure(late, late.timeout_text, "closed")
            self._dialer.dial(now)

    def _probe(self, now: float) -> None:
        """Sends a `nodes` request as a probe, because a node can answer it without involving the ring."""
        backlog = self.backlog
        in_flight = backlog.in_flight_bytes + sum(len(backlog.keyed[one].message) for one in backlog.keyed_in_flight)
        longest = self.timing.answer_timeout + SECONDS_PER_KIB_MAX * (in_flight // 1024)
        self._probed_at, self._probe_deadline = now, now + min(self._probe_timeout.seconds, longest)
        self._send(wire.ask_nodes())

    def _heard_from_node(self, now: float) -> None:
        timing = self.timing
        took = 0.0 if self._probed_at is None else now - self._probed_at
        if self._probed_at is not None:
            self._probed_at, self._slowest_probe = None, max(self._slowest_probe or 0.0, took)
        if self._is_silent:
            self._is_silent = False
            if took <= timing.answer_timeout:  # anything longer was an outage
                self._probe_timeout.grow()
            self._progress_deadline += took
            self._dialer.choose(self.link)
            if self.reason_code == "closed":
                self._clear_error()
        self._probe_deadline = now + self._probe_interval(now)

    def _probe_interval(self, now: float) -> float:
        """To spare an overloaded ring, probes become rarer if its acks are slow, and the longer we wait.

        One slow ack is not enough, because it may have been an outage.
        """
        wanted = max(now - self._waiting_since, 3 * min(self._ack_times), self.timing.probe_after)
        return min(wanted, self.timing.answer_timeout / 2)

    def _leave_link(self) -> None:
        """Resets the per-link state. All unacked messages will be resent."""
        self.state = State.CONNECTING
        self._is_silent = False
        self._hellos_in_row = 0
        self._redirect.start_over()
        self.backlog.leave_link()

    def _reconnect(self, node: Address, now: float) -> None:
        """Closes a healthy link and connects to `node`."""
        self._dialer.close_all()
        self._dialer.turn_to(node)
        self._leave_link()
        self._dial(now)

    def _renew_instance(self, now: float) -> None:
        self.instance = self._new_instance()
        self.backlog.renew()
        self._session_epoch = 0
        self._reconnect(self.node, now)  # so that a late answer to the old session cannot reach the new one

    def _learn_nodes(self, living: Sequence[str]) -> None:
        """Adds discovered nodes to the list, so that a client configured with a single address can still fail over.

        Discovered nodes may be unreachable, so they are interleaved with the configured ones. For example, if a is
        configured and b, c and d are discovered, the order is a, b, a, c, a, d.
        """
        named, nodes, addresses = self._named, list(self._named), {}
        for text in living:
            with suppress(ValueError):
                addresses[text] = parse_address(text)
        self._redirect.set_living_nodes({} if self.options.stay else addresses)
        for count, node in enumerate(one for one in addresses.values() if one not in named):
            nodes += [named[(count - 1) % len(named)], node] if count else [node]
        self._dialer.set_nodes(nodes)

    def _record_error(self, reason: str, code: str, node: Address) -> None:
        """Keeps a rejection until all other nodes have been tried, as it is more useful than a connection error."""
        outdated = self._dialer.failed_turns >= self._reason_at + len(self._dialer.nodes)
        if code != "closed" or self.reason_code == "closed" or outdated:
            self.reason, self.reason_code, self._reason_at = f"{reason} (at {node})", code, self._dialer.failed_turns

    def _clear_error(self) -> None:
        self.reason, self.reason_code = "", "closed"

    def _record_failure(self, attempt: Attempt, why: str, code: str) -> None:
        """Records a failed attempt. If it was a redirect to the holder, the client returns to its previous node."""
        self._record_error(why, code, attempt.node)
        self._dialer.try_next = self._redirect.abort_move(attempt.node)

    def _link_failed(self, link: int, why: str, now: float, code: str) -> None:
        self._record_failure(self._dialer.attempts[link], why, code)
        if link == self.link:
            self._leave_link()
        self._dialer.failed(link, now)
        self._dial(now)

    def _fail_over(self, why: str, now: float, code: str = "closed") -> None:
        self._link_failed(self.link, why, now, code)

    def _retry_elsewhere(self, error: Error, now: float) -> None:
        """Retries a rejected message on other nodes. One may have accepted it, so its number cannot be reused."""
        self._final_refusals += 1
        if self._final_refusals > 2 * len(self._dialer.nodes):
            self._end(Unknown(error.code, error.text), error)
        else:
            self._fail_over(error.text, now, error.code)

    def _redirect_to_holder(self, now: float) -> bool:
        """Reconnects to the holder and returns True if a redirect is due, a message is waiting, and none is in
        flight."""
        if self.backlog.messages == 0 or self.backlog.numbered > 0 or self._redirect.target is None:
            return False
        self._redirect.begin_move(self.node, now)
        self._reconnect(self._redirect.target, now)
        return True

    def _expect_answer(self, now: float) -> None:
        self._waiting_since, self._probed_at = now, None
        self._probe_deadline = now + self._probe_interval(now)

    def _expect_progress(self, now: float) -> None:
        self._progress_deadline = now + self._progress_timeout.seconds

    def _end(self, sent: Error, unsent: Error) -> None:
        self.state = State.ENDED
        self.reason, self.reason_code = unsent.text, unsent.code
        self.refusal = unsent
        self.has_ended = True
        self._dialer.close_all()
        self._actions += self.backlog.settle_all(sent, unsent)
        self._actions.append(Ended())

    # --- what is sent -----------------------------------------------------------------------------------
    def _send(self, frame: bytes) -> None:
        self._actions.append(Send(self._dialer.link, frame))

    def _stand_by(self) -> None:
        """Keeps the link without a session. `_send_pending` sends the hello once there is a message."""
        self.state = State.PUSHING
        self._dialer.close_others()
        self._dialer.reset_backoff()
        self._clear_error()

    def _greet(self, now: float) -> None:
        self.state = State.GREETING
        self._said_hello, self._defers_hello = True, False
        self._hellos_in_row += 1
        self._expect_answer(now)
        self._expect_progress(now)
        self._send(self._comparison or wire.hello(self.client_id, self.instance, self.backlog.sent,
                                                  self._session_epoch_to_name(), self._history.known, self._is_ephemeral))

    def _confirmed_until(self) -> float:
        return self._confirmed_at + CONFIRM_AFTER if self._is_ephemeral else inf

    def _session_epoch_to_name(self) -> int:
        """After a push, hellos must request the same session, because a different one could not detect duplicates."""
        return self._session_epoch if self.backlog.sent > 0 else 0

    def _set_limits(self, limits: wire.Limits) -> None:
        self.limits, self.knows_limits = limits, True
        self.message_bytes = min(self.options.message_bytes, limits.max_message_bytes)
        self._batch_bytes = min(self.options.batch_bytes, limits.max_batch_bytes)

    def _window_open(self) -> bool:
        backlog = self.backlog
        # Hold back new messages during a redirect, because the ack for a resent message may lack its ledger sequence.
        if self._redirect.target is not None and 0 < backlog.numbered <= backlog.next:
            return False
        if backlog.next - backlog.skipped >= max(self._earned, 1):
            return False
        size = backlog.in_flight_bytes + backlog.batches[backlog.next].frame_bytes
        return backlog.in_flight_bytes == 0 or size <= self.limits.window_bytes

    def _why_too_large(self, batch: Batch) -> str:
        """Returns an error message if the batch exceeds the node's limits, or an empty string otherwise.

        We cannot leave this check to the node. Each rejection renumbers the later messages, so a second rejection could
        be attributed to the wrong message.
        """
        if batch.frame_bytes > self.limits.max_batch_bytes:
            return f"the node accepts frames of at most {self.limits.max_batch_bytes} bytes"
        size, allowed = max(map(len, batch.messages)) - wire.MESSAGE_OVERHEAD, self.limits.max_message_bytes
        return too_large_text(size, allowed) if size > allowed else ""

    def _keyed_to_send(self) -> int:
        """Like other messages, they go out at once if none is in flight. Otherwise, they wait for an ack or a full batch."""
        in_flight = len(self.backlog.keyed_in_flight)
        count = min(len(self.backlog.keyed), KEYED_IN_FLIGHT_MAX, self._earned or 1) - in_flight
        return max(count, 0) if count >= self.limits.max_keyed_batch or not (in_flight or self.regrouping.awaited) else 0

    def _send_keyed(self) -> None:
        backlog, allowed = self.backlog, self.limits.max_message_bytes
        if not backlog.keyed or not (left := self._keyed_to_send()):
            return
        batch: list[bytes] = []
        batch_bytes = 0
        too_large = []
        for request, keyed in backlog.keyed.items():
            if request in backlog.keyed_in_flight:
                continue
            if (size := len(keyed.message) - wire.MESSAGE_OVERHEAD) > allowed:
                too_large.append((request, (Unknown if keyed.was_sent else Refused)("too_large", too_large_text(size, allowed))))
                continue
            push = wire.keyed_push(self.client_id, request, keyed.message)
            if batch and (len(batch) >= self.limits.max_keyed_batch or batch_bytes + len(push) > KEYED_BATCH_BYTES_MAX):
                self._send(wire.keyed_batch(self.client_id, batch))
                batch, batch_bytes = [], 0
            batch.append(push)
            batch_bytes += len(push)
            keyed.was_sent = True
            backlog.keyed_in_flight.add(request)
            if not (left := left - 1):
                break
        self._actions += [backlog.settle_keyed([request], [error]) for request, error in too_large]
        if batch:
            self._send(wire.keyed_batch(self.client_id, batch))

    def _send_pending(self, now: float) -> None:
        backlog = self.backlog
        if self.state is not State.PUSHING or self._redirect_to_holder(now):
            return
        if backlog.messages and not backlog.numbered and (self._defers_hello or now >= self._confirmed_until()):
            self._greet(now)
            return
        # Resending is not progress, so the progress timeout restarts here only if no message was sent before.
        if backlog.numbered == 0 and not backlog.has_sent_keyed():
            self._expect_progress(now)
        if backlog.next == 0 and not backlog.keyed_in_flight:
            self._expect_answer(now)
        if backlog.oldest_is_keyed():  # the kind that has waited longer goes first, or a rate limit would starve the other
            self._send_keyed()
        while True:
            # Send the open batch immediately if nothing is in flight. Otherwise, wait until it is full or an ack
            # arrives.
            if not backlog.batches and not self.regrouping.holds(now) and backlog.open.messages:
                backlog.seal()
            if backlog.next == len(backlog.batches) or not self._window_open():
                break
            batch = backlog.batches[backlog.next]
            too_large = self._why_too_large(batch)
            if not too_large:
                batch = backlog.number_next()
                self._send(wire.push(self.client_id, self.instance, batch.first, batch.messages))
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
        self._send_keyed()
        if self._leave_requested and backlog.messages == 0:
            self.state = State.LEAVING
            self._expect_answer(now)
            self._expect_progress(now)
            self._send(wire.bye(self.client_id, self.instance))
