"""What a client says to nodes, and when: hello, window, resending and fail-over.

Pure: no socket, clock, thread or randomness. A shell (shell.py) gives it events, and does what the actions say.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Any, Callable, Iterator, Sequence

from . import wire
from .events import Abandon, Action, CloseLink, Connected, Disconnected, Ended, Event, Leave, Opening, OpenLink
from .events import Relink, Returned, Send, State, Terms, Tick
from .following import Following
from .options import Address, Options, Timing, parse_address
from .outbox import Batch, Outbox
from .outcome import Closed, Error, Lost, Refused, Unknown, durables

PAUSE_DOUBLINGS_MAX = 2
HELLOS_IN_ROW_MAX = 3
PATIENCE_DOUBLINGS_MAX = 5
SLOW_LINK_BYTES = 16 * 1024  # even a slow link carries this much in the usual time
BUSY = "the node takes no more messages for now"
ADVICE = {  # what people can do about refusals that are not final
    "disk_full": "make room on the disk of the data folder",
    "ledger_away": "check the servers that ANEL_LEDGER names on the nodes",
    "no_ring": "anel status and anel doctor say why the node cannot reach the others",
    "other_ledger": "check the addresses, and that your ring runs; only a new client goes to another ring",
    "too_many_sessions": "wait, or raise ANEL_SESSIONS on all nodes",
}


def _readable(nodes: Sequence[str]) -> Iterator[tuple[str, Address]]:
    for node in nodes:
        with suppress(ValueError):
            yield node, parse_address(node)


class Session:
    """One client id and instance, which speaks to one node at a time. Times are seconds of a monotonic clock."""

    def __init__(
        self,
        client_id: str,
        new_instance: Callable[[], int],
        nodes: Sequence[Address],
        options: Options = Options(),
    ) -> None:
        """new_instance: makes a random one, for this session and for each one that replaces a retired one."""
        self.client_id = client_id
        self.instance = new_instance()
        self._new_instance = new_instance
        self.options = options
        self.timing = options.timing
        self.link_timing = self.timing  # for answers and heartbeats on the present link
        self._stalls = 0  # links since the last ack that may have been too slow for what was in flight
        self._timed = 0  # the client sequence whose ack tells how fast this link is
        self._timed_since = 0.0
        self._slow_until = 0.0
        self._named = list(nodes)
        self._nodes = list(nodes)  # named and learned nodes, in the order in which they are tried
        self._place = options.first_node % len(nodes)  # in that list
        self._following = Following(self._named)
        self._ledger = 0  # the ledger of the last node of this ring; 0 until a node has reported it
        self._known = wire.Place()  # after the last message that was acked
        self._living: Sequence[str] = ()  # the nodes that the last node of this ring has reported
        self._former_ledgers: set[int] = set()  # it has left these for another one, and never goes back
        self._doubt: tuple[float, int] | None = None  # the time and _failures_in_row when a node first lacked _known
        self._lacking: set[Address] = set()  # the nodes that have said that they lack it, or are of another ring
        self.state = State.WAITING
        self.outbox = Outbox()
        self.limits = wire.Limits()  # those of the present node
        self._birth = 0  # of the session, as its welcome reported it; 0 until the first welcome
        self._late = ""  # the error text for when the link does not come up in time
        self.reason = ""  # why there is no progress, for people
        self.reason_code = "closed"  # the code that a node gave with it
        self._reason_at = 0  # what _failures_in_row was then
        self._message_bytes = options.message_bytes
        self._batch_bytes = options.batch_bytes
        self._said_hello = False
        self._leave_requested = False
        self.has_ended = False  # the state is ENDED; each push asks, and to look up a State is slow
        self._failures_in_row = 0  # links in a row without an ack, or a welcome with nothing left to do
        self._hellos_in_row = 0  # hellos on this link since the last ack
        self._final_refusals = 0  # of messages that another node may have, since the last ack
        self._pause_until = 0.0
        self._answer_deadline = 0.0
        self._progress_deadline = 0.0
        self.refusal: Error = Closed("closed", "the client was closed")  # for pushes after the end
        self._actions: list[Action] = []

    # --- for the shell --------------------------------------------------------------------------------
    def push(self, messages: Sequence[bytes], tokens: Sequence[Any]) -> None:
        """Adds messages that have passed `check`, packed by `wire.message`. There must be room for them.

        The outcome of each comes in a Settled with its token. If `wants_step()` is true after it, step with Tick.
        @raise Refused: why the session ended.
        """
        self.check(0)
        self.outbox.extend(messages, tokens, self.options.batch_messages, self._batch_bytes)

    @property
    def trouble(self) -> str:
        """Why there is no progress; empty if all is well."""
        return self.reason if self.reason_code == "closed" else f"{self.reason_code}: {self.reason}"

    def check(self, size: int) -> None:
        """Called on any thread. @raise Refused: a message of `size` bytes is `too_large`, or why the session ended."""
        # The size is checked before the message gets a number, so a message that is refused leaves no gap.
        if size > self._message_bytes:
            raise Refused("too_large", f"the message has {size} bytes; the limit is {self._message_bytes}")
        if self.has_ended or self._leave_requested:
            raise self.refusal.again()

    @property
    def node(self) -> Address:
        """The node that the session is connected to, or is trying to reach."""
        return self._nodes[self._place]

    def has_room(self) -> bool:
        return self.outbox.messages < self.options.window_messages and self.outbox.bytes < self.options.window_bytes

    def wants_step(self) -> bool:
        """Whether something can go out now, so that a step is due."""
        if self.outbox.next < len(self.outbox.batches):
            return self.state is State.PUSHING and self._window_open()
        return self.is_idle() and bool(self.outbox.open.messages)

    def is_idle(self) -> bool:
        """Whether no message is in flight, so that a new one would go out at once."""
        return self.state is State.PUSHING and self.outbox.next == 0

    def terms(self) -> Terms | None:
        """None: the session has work, or must see the next ack itself."""
        if not self.is_idle() or self.outbox.messages or self._leave_requested:
            return None
        if self.link_timing != self.timing or self._following.target is not None:
            return None
        packed_bytes_max = min(self._message_bytes + wire.MESSAGE_OVERHEAD, self._batch_bytes - wire.PUSH_OVERHEAD)
        return Terms(self.client_id, self.instance, self.outbox.acked, packed_bytes_max, self.node, self._following)

    def next_wakeup(self) -> float | None:
        """When a Tick is due at the latest; None: only another event can change anything."""
        match self.state:
            case State.WAITING:
                return self._pause_until
            case State.CONNECTING | State.GREETING | State.LEAVING:
                return self._answer_deadline
            case State.PAUSED:
                return min(self._pause_until, self._progress_deadline)
            case State.PUSHING if self.outbox.next > 0:
                return min(self._answer_deadline, self._progress_deadline)
        return None

    def step(self, event: Event, now: float) -> list[Action]:
        """Handles one event. @return what the shell must do, in this order."""
        if self.state is State.ENDED:
            return []
        match event:
            case Tick():
                self._tick(now)
            case Opening(late):
                if self.state is State.CONNECTING:
                    self._late = late
                    self._answer_deadline = now + self.timing.connect_timeout
            case Connected():
                if self.state is State.CONNECTING:
                    self._actions.append(Send(wire.ask_nodes()))  # it is answered before the hello
                    self._greet(now)
            case Disconnected() if self.state is State.WAITING:
                pass
            case Disconnected(why, wrong_way):
                if wrong_way:
                    self._fail_over(why, now, "handshake")
                else:
                    self._lose_link(why, now)
            case Leave():
                self._leave_requested = True
                if self._said_hello:
                    self._send_pending(now)
                elif self.outbox.messages == 0:
                    self._end(self.refusal, self.refusal)  # the ring has never heard of this client
            case Abandon(code, why):
                self._end(Unknown(code, why), Closed(code, why))
            case Returned():
                self._on_returned(event, now)
            case Relink(why):
                if self.state is State.PUSHING:
                    self._relink(why, now)
            case _:
                if self.state not in (State.WAITING, State.CONNECTING):
                    self._on_reply(event, now)
        actions, self._actions = self._actions, []
        return actions

    # --- the link -------------------------------------------------------------------------------------
    def _tick(self, now: float) -> None:
        match self.state:
            case State.WAITING if now >= self._pause_until:
                self._open_link(now)
            case State.CONNECTING if now >= self._answer_deadline:
                self._fail_over(self._late, now)
            case State.GREETING | State.LEAVING if now >= self._answer_deadline:
                self._fail_over("no answer in time", now)
            case State.PAUSED if now >= self._progress_deadline:
                self._fail_over("busy for too long", now)
            case State.PAUSED if now >= self._pause_until:
                self.state = State.PUSHING
                self._expect_answer(now)
                self._send_pending(now)
            case State.PUSHING if self.outbox.next > 0 and now >= self._answer_deadline:
                self._lose_link("no answer in time", now)
            case State.PUSHING if self.outbox.next > 0 and now >= self._progress_deadline:
                self._fail_over("no ack in time", now)
            case State.PUSHING:
                self._send_pending(now)

    def _open_link(self, now: float) -> None:
        self.state = State.CONNECTING
        self._hellos_in_row = 0
        self._timed = 0
        self._following.start_over()
        doublings = min(max(self._stalls - 1, 0), PATIENCE_DOUBLINGS_MAX)
        self.link_timing = Timing(self.timing.answer_timeout * 2**doublings)
        self._actions.append(OpenLink(self.node))

    def _relink(self, why: str, now: float) -> None:
        self._actions.append(CloseLink(why))
        self.outbox.leave_link()
        self._open_link(now)

    def _lose_link(self, why: str, now: float) -> None:
        """The node is silent or gone. Or the link is slow, and the heartbeats are queued after a large frame.

        So from the second time on, each new link gets twice the time. For example, 1 MB needs 0.8 s at 10 Mbit/s. Its
        heartbeats get 0.25 s, 0.25 s again, 0.5 s, and then 1 s. The time grows only as far as the size can explain it.
        """
        if self.outbox.in_flight_bytes > SLOW_LINK_BYTES << self._stalls:
            self._stalls += 1
        self._fail_over(why, now)

    def _proves_fast(self, now: float) -> bool:
        """Whether a link that got more time no longer needs it.

        That is so if everything that was in flight at one moment was acked within the usual time for a heartbeat. Small
        messages are quick on a slow link too, so a late ack counts for a while.
        """
        if self.link_timing == self.timing or self.state is not State.PUSHING or self.outbox.acked < self._timed:
            return False
        if now - self._timed_since > self.timing.heartbeat_timeout:
            self._slow_until = now + self.link_timing.progress_timeout
        return now >= self._slow_until

    def _note_trouble(self, reason: str, code: str) -> None:
        """A node's refusal says more than a failure to reach the others, so it is kept until that node's next turn."""
        outdated = self._failures_in_row >= self._reason_at + len(self._nodes)
        if code != "closed" or self.reason_code == "closed" or outdated:
            self.reason, self.reason_code, self._reason_at = reason, code, self._failures_in_row

    def _no_trouble(self) -> None:
        self.reason, self.reason_code = "", "closed"

    def _fail_over(self, why: str, now: float, code: str = "closed") -> None:
        """Moves to the next node: at once until every node has been tried, and after a growing pause from then on.

        A client that could not follow the holder returns to the node that it came from.
        """
        self._note_trouble(why, code)
        self._actions.append(CloseLink(why))
        self.outbox.leave_link()
        back = self._following.way_back(self.node)
        self._place = self._nodes.index(back) if back in self._nodes else (self._place + 1) % len(self._nodes)
        self._failures_in_row += 1
        self.state = State.WAITING
        self._pause_until = now
        laps = self._failures_in_row // len(self._nodes)
        if laps > 0:
            self._pause_until += self.timing.retry_pause * 2 ** min(laps - 1, PAUSE_DOUBLINGS_MAX)
        else:
            self._open_link(now)

    def _follow_holder(self, now: float) -> bool:
        """Goes to the holder if that is due, a message waits, and none is in flight. @return whether it did."""
        if self.outbox.messages == 0:
            return False
        self._following.works(now)
        target = self._following.target
        if target is None or self.outbox.numbered > 0 or target not in self._nodes:
            return False
        self._following.leaves(self.node, now)
        self._place = self._nodes.index(target)
        self._relink("the client follows the holder", now)
        return True

    def _greet(self, now: float) -> None:
        self.state = State.GREETING
        self._said_hello = True
        self._hellos_in_row += 1
        self._expect_answer(now)
        hello = wire.hello(self.client_id, self.instance, self.outbox.sent, self._birth_to_name(), self._known)
        self._actions.append(Send(hello))

    def _birth_to_name(self) -> int:
        """What was pushed may be written in that session. In another one it would be written a second time."""
        return self._birth if self.outbox.sent > 0 else 0

    def _expect_answer(self, now: float) -> None:
        self._answer_deadline = now + self.link_timing.answer_timeout

    def _expect_progress(self, now: float) -> None:
        self._progress_deadline = now + self.link_timing.progress_timeout

    def _window_open(self) -> bool:
        outbox = self.outbox
        # New messages wait for a move to the holder, because one that is sent again may not learn its ledger sequence.
        if self._following.target is not None and 0 < outbox.numbered <= outbox.next:
            return False
        size = outbox.in_flight_bytes + outbox.batches[outbox.next].frame_bytes
        return outbox.in_flight_bytes == 0 or size <= self.limits.window_bytes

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
        outbox = self.outbox
        if self.state is not State.PUSHING or self._follow_holder(now):
            return
        # Resending is not progress, so the progress time-out restarts here only if no message was sent before.
        if outbox.numbered == 0:
            self._expect_progress(now)
        if outbox.next == 0:
            self._expect_answer(now)
        while True:
            # If nothing is in flight, the open batch goes at once. Otherwise it waits until it is full, or for an ack.
            if outbox.next == 0 and not outbox.batches and outbox.open.messages:
                outbox.seal()
            if outbox.next == len(outbox.batches) or not self._window_open():
                break
            batch = outbox.batches[outbox.next]
            too_large = self._why_too_large(batch)
            if not too_large:
                batch = outbox.number_next()
                self._actions.append(Send(wire.push(self.client_id, self.instance, batch.first, batch.messages)))
                outbox.sent_next()
            elif len(batch.messages) > 1:
                outbox.cut(outbox.next, len(batch.messages) // 2)
            else:
                error = Refused("too_large", too_large)
                if batch.sent_before:
                    self._retry_elsewhere(error, now)
                    return
                self._actions += outbox.refuse(outbox.next, error)
        if self._timed <= outbox.acked:
            self._timed, self._timed_since = outbox.assigned, now
        if self._leave_requested and outbox.messages == 0:
            self.state = State.LEAVING
            self._expect_answer(now)
            self._actions.append(Send(wire.bye(self.client_id, self.instance)))

    # --- answers --------------------------------------------------------------------------------------
    def _on_reply(self, reply: wire.Reply, now: float) -> None:
        # The client id is empty if the node could not read it. Another id is that of an earlier client at this address.
        if not isinstance(reply, (wire.Nodes, wire.Other)) and reply.client_id not in ("", self.client_id):
            return
        match reply:
            case wire.Ack():
                self._on_ack(reply, now)
            case wire.Welcome():
                if self.state is State.GREETING:
                    self._on_welcome(reply, now)
            case wire.Nodes():
                self._on_nodes(reply, now)
            case wire.Busy():
                self._on_busy(reply, now)
            case wire.Reject():
                self._on_reject(reply, now)
            case wire.Byed():
                if self.state is State.LEAVING:
                    self._end(self.refusal, self.refusal)

    def _set_limits(self, limits: wire.Limits) -> None:
        self.limits = limits
        self._message_bytes = min(self.options.message_bytes, limits.max_message_bytes)
        self._batch_bytes = min(self.options.batch_bytes, limits.max_batch_bytes)

    def _learn_nodes(self, living: Sequence[str]) -> None:
        """Adds the nodes that a node reports, so that a client with one address survives the loss of that node.

        Learned nodes may be unreachable, so a named node gets another turn between any two of them. With node a named,
        and b, c and d learned, the order is a, b, a, c, a, d.
        """
        present = self.node
        self._nodes = list(self._named)
        addresses = dict(_readable(living))
        self._following.nodes_are({} if self.options.stay else addresses)
        learned = [node for node in addresses.values() if node not in self._named]
        for count, node in enumerate(learned):
            self._nodes += [self._named[(count - 1) % len(self._named)], node] if count else [node]
        if self._place >= len(self._nodes) or self._nodes[self._place] != present:
            if present not in self._nodes:
                self._nodes.append(present)
            self._place = self._nodes.index(present)

    def _on_nodes(self, ring: wire.Nodes, now: float) -> None:
        """Any address may lead to a node of another ring, where this client's messages must not go.

        For example, a node of ours has stopped, and a stranger has taken its port. Or the client reaches its node
        through a tunnel, and that node calls itself 127.0.0.1:5000, which on the client's machine is a ring of its own.
        """
        if not self._known.ledger:
            self._known = wire.Place(ring.ledger)
        is_former = ring.ledger in self._former_ledgers
        if self._known.is_related(ring.ledger) and not is_former:
            self._ledger, self._living = ring.ledger, ring.nodes
            # An adopted copy beside the true ring must not make the client forget the nodes of that ring.
            if self._ledger == self._known.ledger:
                self._learn_nodes(self._living)
            return
        what = "runs on a folder from before a restore" if is_former else "is a node of another ring"
        ledgers = f"it has ledger {ring.ledger:016x}, and this client {self._known.ledger:016x}"
        self._pass_over(f"{self.node} {what}: {ledgers}", now)

    def _follow_ledger(self) -> None:
        """Makes the ledger of this node the client's own, if `anel repair --adopt` has begun it."""
        if self._ledger != self._known.ledger:
            self._former_ledgers.add(self._known.ledger)
            self._known = self._known._replace(ledger=self._ledger)
            self._learn_nodes(self._living)

    def _pass_over(self, text: str, now: float) -> None:
        """Leaves a node at which the client cannot continue, however long it waits."""
        self._lacking.add(self.node)
        self._fail_over(f"{text}; {ADVICE['other_ledger']}", now, "other_ledger")

    def _forget_doubt(self) -> None:
        """A node has the place, or may have it. So what the others have said before counts no longer."""
        self._doubt = None
        self._lacking.clear()

    def _on_welcome(self, welcome: wire.Welcome, now: float) -> None:
        self._following.arrived()
        self._set_limits(welcome.limits)
        outbox = self.outbox
        if self._birth_to_name() not in (0, welcome.birth):
            text = "what was sent belongs to a session that has ended"
            self._lose_session(wire.Reject(self.client_id, 0, "session_retired", text), now)
            return
        self._birth = welcome.birth
        if outbox.sent == 0:
            # The session is new, or was taken over from another instance. Our numbers follow those that it has.
            outbox.acked = outbox.assigned = welcome.last
        elif welcome.last > outbox.assigned:
            text = f"the session has messages up to {welcome.last}, this client sent no more than {outbox.assigned}"
            self._end(Unknown("conflict", text), Refused("conflict", text))
            return
        elif welcome.last < outbox.acked:  # the node could not check the place, because its index is damaged there
            gone = outbox.acked - welcome.last
            self._lose_history(f"the last {gone} messages that were acked are no longer in the ledger", None, now)
            return
        self._follow_ledger()
        self._forget_doubt()
        # A welcome is not an ack. The last message that is written is sent again, in a batch of its own, and its ack
        # covers all before it. For example, 1 to 9 were sent, and the welcome says 6: 6 goes out again, alone, and 7 to
        # 9 follow.
        if welcome.last > outbox.acked:
            outbox.cut_before(welcome.last + 1)
            outbox.resend_from(welcome.last)
        else:
            outbox.resend_from(welcome.last + 1)
        outbox.skip_to_next()
        self._no_trouble()
        if outbox.messages == 0:
            self._failures_in_row = 0
        self.state = State.PUSHING
        self._expect_answer(now)
        self._expect_progress(now)
        self._send_pending(now)

    def _on_ack(self, ack: wire.Ack, now: float) -> None:
        if not self.outbox.acked < ack.last <= self.outbox.assigned:
            return
        outcomes = durables(ack.sequences_after(self.outbox.acked), ack.round)
        self._actions += self.outbox.settle_acked(ack.last, outcomes)
        self._known = wire.Place(self._ledger, ack.sequence, ack.hash)
        self._failures_in_row = 0
        self._hellos_in_row = 0
        self._final_refusals = 0
        self._stalls = 0
        self._no_trouble()
        self._following.acked(ack.holder, self.node, now)
        if self.outbox.messages == 0:
            self._following.pauses(now)
        if self._proves_fast(now):  # only a new socket can have another time for heartbeats
            self._relink("the link is not slow", now)
            return
        self._expect_answer(now)
        self._expect_progress(now)
        self._send_pending(now)

    def _on_returned(self, returned: Returned, now: float) -> None:
        if returned.ack is not None:
            self.outbox.skip_numbers(returned.ack.last)
        if returned.sent is not None:
            self.outbox.add_sent(*returned.sent)
            self._following.works(now)
            self._expect_answer(now)
            self._expect_progress(now)
        if returned.ack is not None:
            self._on_ack(returned.ack._replace(holder=""), now)  # its caller has counted the hint

    def _on_busy(self, busy: wire.Busy, now: float) -> None:
        if self.state in (State.GREETING, State.LEAVING):
            self._forget_doubt()
            self._fail_over(BUSY, now, "busy")
        elif self.outbox.find(busy.first) is not None:
            self.outbox.resend_from(busy.first)
            asked = min(max(busy.retry_after_ms, 1) / 1000, self.timing.answer_timeout)
            self._pause_until = now + asked
            self.state = State.PAUSED
            self._note_trouble(BUSY, "busy")

    def _on_reject(self, reject: wire.Reject, now: float) -> None:
        code, text = reject.code, reject.text
        if code in ("too_large", "malformed"):
            self._on_refused_batch(reject, now)
        elif code == "session_retired" and self._leave_requested and self.outbox.messages == 0:
            self._end(self.refusal, self.refusal)  # the ring has decided the bye, or needs none
        elif code in ("conflict", "session_retired"):
            self._lose_session(reject, now)
        elif code == "other_history":
            self._lose_history(text, reject.sequence or None, now)
        elif code == "other_ledger":
            self._pass_over(text, now)
        elif code == "wrong_name":
            self._end(Unknown(code, text), Refused(code, text))
        elif code in ("gap", "hello_first"):
            # With a sequence it answers a batch from before the hello, whose own answer is still to come. Without one,
            # it answers the hello.
            if self.state is State.GREETING and reject.sequence != 0:
                return
            if self._hellos_in_row >= HELLOS_IN_ROW_MAX:
                self._fail_over(text, now, code)
            else:
                self._greet(now)
        else:  # a code that is not known here is not final, either
            self._forget_doubt()
            self._fail_over("; ".join(filter(None, [text, ADVICE.get(code)])), now, code)

    def _lose_session(self, reject: wire.Reject, now: float) -> None:
        """After a retired session a new one begins, unless a message of the old one may have been written."""
        self.outbox.take_back(reject.sequence)  # from there on nothing was written, and never will be
        if reject.code == "conflict" and self.outbox.sent == 0:
            # Another instance said its first hello in the same round, and won. Its process may be dead.
            self._fail_over(reject.text, now, reject.code)
        elif reject.code == "session_retired" and self.outbox.numbered == 0:
            self._renew_instance(now)
        else:
            self._end(Unknown(reject.code, reject.text), Refused(reject.code, reject.text))

    def _lose_history(self, text: str, first: int | None, now: float) -> None:
        """This node lacks messages that were acked. It may be an old copy beside the true ring, so all are asked first.

        Silence is no answer: the true ring may be restarting. But a machine may also be dead for good, so the client
        waits for a named node only up to the loss time-out.

        Then the user is told, and a new instance begins, so that no new message is taken for a repeat of a lost one.
        """
        code = "other_history"
        since, at = self._doubt = self._doubt or (now, self._failures_in_row)
        self._lacking.add(self.node)
        all_tried = self._failures_in_row + 1 >= at + len(self._nodes)
        if not all_tried or (not self._lacking.issuperset(self._named) and now < since + self.timing.loss_timeout):
            self._fail_over(text, now, code)
            return
        self._actions.append(Lost(code, text, first, self._known.sequence))
        self._follow_ledger()
        # What is left of its messages is still shown, if only without a hash, because an older backup may come next.
        self._known = wire.Place(self._ledger, first - 1 if first else 0)
        self._forget_doubt()
        self._no_trouble()
        self._actions += self.outbox.settle_sent(Unknown(code, text))
        self._renew_instance(now)

    def _renew_instance(self, now: float) -> None:
        self.instance = self._new_instance()
        self.outbox.renew()
        self._birth = 0
        # It gets a new link, so that a late answer to the old session cannot reach the new one.
        self._actions.append(CloseLink("a new session begins"))
        self._open_link(now)

    def _on_refused_batch(self, reject: wire.Reject, now: float) -> None:
        """The refusal is final for one message. Halves its batch until it is found, so that the others survive."""
        error = Refused(reject.code, reject.text)
        if self.state is State.GREETING and reject.sequence == 0:
            self._end(Unknown(reject.code, reject.text), error)  # the hello itself is refused, as any node would do
            return
        outbox = self.outbox
        place = outbox.find(reject.sequence)
        if place is None or outbox.batches[place].sent_before:
            self._retry_elsewhere(error, now)
            return
        first = outbox.batches[place].first
        if first == reject.sequence and len(outbox.batches[place].messages) > 1:
            outbox.cut(place, len(outbox.batches[place].messages) // 2)
        else:
            self._actions += outbox.refuse_one(reject.sequence, error)
        outbox.resend_from(first)
        self._send_pending(now)

    def _retry_elsewhere(self, error: Error, now: float) -> None:
        """Another node may have taken the message, so its number cannot be given to another message."""
        self._final_refusals += 1
        if self._final_refusals > 2 * len(self._nodes):
            self._end(Unknown(error.code, error.text), error)
        else:
            self._fail_over(error.text, now, error.code)

    def _end(self, sent: Error, unsent: Error) -> None:
        self.state = State.ENDED
        self.reason, self.reason_code = unsent.text, unsent.code
        self.refusal = unsent
        self.has_ended = True
        self._actions.append(CloseLink(str(unsent)))
        self._actions += self.outbox.settle_all(sent, unsent)
        self._actions.append(Ended())
