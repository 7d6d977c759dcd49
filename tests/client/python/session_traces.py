"""Replays the traces in tests/traces/sessions against the Python library. The README there explains their syntax."""

import msgpack

from anel import Durable, Lost, Refused, wire
from anel.backlog import Settled
from anel.events import Abandon, Accepted, Claim, Connected, Disconnected, Ended, Leave, OpenLink, Send, Tick, Welcomed
from tests.client.python.session_fixture import World  # first: it says where the package is

CURSOR = wire.ClientCursor(5, 90, f"{190:016x}")
CLAIMS = {None: None, "probe": Claim(True, 42, 3, CURSOR), "take_over": Claim(False, 42, 0, CURSOR),
          "compare": Claim(True, 42, 0, CURSOR, comparison=wire.compare("tea", (3, 90, 120, 8, 10), [wire.message(0, b"a")]))}
ROUTINE = ("open", "hello", "push", "durable")


def parse(text):
    """@return the words of an input, and its settings of the form name=value."""
    words = text.split()
    return [word for word in words if "=" not in word], dict(word.split("=") for word in words if "=" in word)


def shown(payload):
    return f"{payload[:1].decode()}*{len(payload)}" if len(payload) > 9 else payload.decode()


def after(cursor=""):
    ledger, sequence, digest = (cursor or "0:0:").split(":")
    return "" if sequence == "0" else f" after={int(ledger, 16)}:{sequence}:{int(digest or '0', 16)}"


class Player(World):
    def __init__(self, nodes=3, claim=None, batch=4, window=64, message_bytes=2**20, stay=0, ephemeral=0, claim_at_start=1):
        super().__init__(int(nodes), CLAIMS[claim], bool(int(claim_at_start)), batch_messages=int(batch), window_messages=int(window),
                         message_bytes=int(message_bytes), stay=bool(stay), ephemeral=bool(ephemeral))
        self.ring = {"ledger": 5, "session_epoch": 3, "living": ""}
        self.acked, self.log = 0, []
        self.requests = {}  # the numbers of the keyed pushes, by the names of their messages
        self.tick()

    def play(self, inputs):
        times, _, inputs = inputs.rpartition(":")
        self.log = []
        for _ in range(int(times or 1)):
            self.log = [one for one in self.log if not one.startswith(ROUTINE)]
            for (verb, *words), named in map(parse, inputs.split(",")):
                self.ring |= {name: named.pop(name) for name in self.ring if name in named}
                self.perform(verb, words, named)
        return "; ".join(self.log)

    def perform(self, verb, words, named):
        session = self.session
        connects = verb in ("connect", "meet")
        link = int(named.pop("link", self.newest_link if connects or verb == "accept" else 0))
        if connects:
            self.unlogged(Connected(), link)
        if connects or verb in ("nodes", "welcome"):
            self.step(wire.Nodes(int(self.ring["ledger"]), [f"{node}:1" for node in self.ring["living"].split("/")]), link)
        match verb, *words:
            case "welcome" | "meet", last:
                sequence = int(named.pop("sequence")) if "sequence" in named else None
                limits = {name if name == "window_bytes" else f"max_{name}": int(named[name]) for name in named}
                last = self.acked if last == "all" else int(last)
                self.step(wire.Welcome("tea", last, 0, wire.Limits(**limits), int(self.ring["session_epoch"]), sequence), link)
            case "push" | "send" | "keyed" | "send_keyed", *_:
                self.add(words, verb)
            case "wait", milliseconds:
                self.tick(int(milliseconds) / 1000 + 1e-9)  # a sum of floats must not fall short of a deadline
            case "ack", last:
                self.acknowledge(self.acked + 1 if last == "next" else int(last), **named)
            case "keyed_ack", *acks:
                sequences = list(map(int, acks[1::2]))
                self.step(wire.KeyedAck("tea", [self.requests[name] for name in acks[::2]], sequences, 9, f"{100 + sequences[0]:016x}"))
            case "keyed_reject", name, code:
                self.step(wire.KeyedReject("tea", self.requests[name], code, "why"))
            case "compared", *numbers:
                self.step(wire.decode(msgpack.packb([1, "compared", "tea", *map(int, numbers)])))
            case ["compared?"]:
                self.log.append(" ".join(str(int(field)) for field in found[1:]) if (found := session.snapshot.compared) else "none")
            case ["sequence?"]:
                self.log.append(str(session.snapshot.welcome_sequence or "none"))
            case ["ledger?"]:
                self.log.append(str(session.snapshot.ledger))
            case "busy", first, milliseconds:
                self.busy(int(first), int(milliseconds))
            case "reject", sequence, code:
                self.step(wire.decode(msgpack.packb([1, "reject", "tea", int(sequence), code, "why"])))
            case ["accept" | "drop" | "leave" | "byed" | "give_up"]:
                self.step({"accept": Accepted(), "drop": Disconnected("gone"), "leave": Leave(),
                           "byed": wire.ByeReply("tea"), "give_up": Abandon(session.reason_code, "gave up")}[verb], link)
            case "silence", milliseconds:
                end = self.now + int(milliseconds) / 1000
                while self.now < end:
                    self.now = min(session.next_wakeup() or end, end) + 1e-9
                    self.unlogged(Tick())
            case ["links?"]:
                self.log.append(" ".join(["links", *map(str, self.links)]))
            case ["capacity?"]:
                self.log.append("yes" if session.has_capacity() else "no")
            case ["error?"]:
                self.log.append(session.reason_code.replace("closed", "unreachable") if session.reason else "none")
            case "says?", word:
                self.log.append("yes" if word in session.error_text else "no")
            case ["count?"]:
                self.log.append(f"{session.snapshot.durable}{after(str(session.snapshot.cursor))}")
            case ["wakeup?"]:
                due = session.next_wakeup()
                self.log.append("never" if due is None else f"in {round((due - self.now) * 1000)}")
            case _:
                assert verb in ("connect", "nodes"), verb

    def unlogged(self, event, link=0):
        log = self.log.copy()
        self.step(event, link)
        self.log = log

    def add(self, words, verb):
        for word in words:
            payload = (word[0] * int(word[2:]) if word[1:2] == "*" else word).encode()
            message = wire.message(1, payload)
            if verb.endswith("keyed"):
                message = wire.KeyedMessage(message)
                message.key = b"key"
            try:
                self.session.check(len(payload))
                self.session.push([message], [(shown(payload), object())], verb.startswith("send"))
            except Refused as refused:
                self.log.append(f"not taken {refused.code}")
        if self.session.wants_step():
            self.tick()

    def acknowledge(self, last, after=0, runs=None, holder=None, client="tea"):
        self.now += int(after) / 1000 + 1e-9
        self.acked = last
        runs = [101, last] if runs is None else [] if runs == "none" else list(map(int, runs.split("/")))
        self.step(wire.Ack(client, last, 100 + last, 9, runs, f"{200 + last:016x}", f"{holder}:1" if holder else ""))

    def record(self, action):
        super().record(action)
        match action:
            case OpenLink(_, node):
                self.log.append(f"open {node.host}")
            case Send(_, frame):
                self.record_request(msgpack.unpackb(frame)[1:])
            case Settled():
                for (name, _), outcome in zip(action.tokens, action.outcomes):
                    self.record_outcome(name, outcome)
            case Lost():
                self.log.append(f"lost {action.first or 0}..{action.last}")
            case Welcomed() | Ended():
                self.log.append("end" if isinstance(action, Ended) else "welcomed")

    def record_request(self, request):
        assert request[0] in ("keyed_push", "keyed_batch", "compare") or request[1:3] in ([], ["tea", self.session.instance])
        match request:
            case "keyed_push", *_:
                self.record_request(["keyed_batch", "tea", [[1, *request]]])
            case "keyed_batch", "tea", pushes:
                assert all(push[:3] == [1, "keyed_push", "tea"] for push in pushes)
                numbers = {shown(payload): number for _, _, _, number, *_, [[_, payload]] in pushes}
                self.requests |= numbers
                self.log.append(" ".join(["keyed", *numbers]))
            case "hello", _, instance, sent, *more:
                self.log.append(f"hello {instance} sent={sent} session_epoch={more[0] if more else 0}{after(*more[1:2])}")
                self.log[-1] += " ephemeral" * (more[2:] == [{"ephemeral": 1}])
            case "push", _, _, first, messages:
                self.log.append(" ".join([f"push {first}", *(shown(payload) for _, payload in messages)]))
            case "compare", "tea", *positions, messages:
                self.log.append(" ".join(["compare", *map(str, positions), *(shown(payload) for _, payload in messages)]))
            case "nodes", *_:
                self.log.append("probe")
            case "bye", *_:
                self.log.append("bye")

    def record_outcome(self, name, outcome):
        if isinstance(outcome, Durable):
            kind, name = "durable ", f"{name}={outcome.sequence or '?'}"
        else:
            kind = f"{'refused' if isinstance(outcome, Refused) else 'unknown'} {outcome.code} "
        if self.log and self.log[-1].startswith(kind):
            self.log[-1] += f" {name}"
        else:
            self.log.append(kind + name)


def played(text, kind):
    """The trace, with what this library does after each arrow."""
    for line in text.splitlines():
        if line.startswith("case "):
            player = kind(**parse(line)[1])
        elif line and not line.startswith("#"):
            inputs = line.partition("->")[0].strip()
            line = f"{inputs:<39} -> {actions}" if (actions := player.play(inputs)) else inputs
        yield line + "\n"
