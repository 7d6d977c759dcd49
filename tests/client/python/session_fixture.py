"""Fixtures for testing the Python client's session: a wrapper that records its actions, and a minimal fake ring."""

import itertools

import msgpack

from anel import Options, wire
from anel.backlog import Settled
from anel.events import CloseLink, Connected, Disconnected, OpenLink, Send, State, Tick
from anel.options import Address
from anel.session import Session


class World:
    """Records what the shell would have to do. Node N has the address "N:1". A message's token is its own text."""

    def __init__(self, nodes=3, claim=None, claim_at_start=True, **options):
        self.now = 1000.0
        options = Options(**{"batch_messages": 4, "window_messages": 64, **options})
        named = [Address(str(node), 1) for node in range(nodes)]
        self.session = Session("tea", itertools.count(7).__next__, named, options, claim, claim_at_start)
        self.opened, self.hellos, self.pushes, self.outcomes = [], [], [], {}
        self.links = []  # the open ones

    @property
    def newest_link(self):
        return max(self.links, default=0)

    def step(self, event, link=0):
        """link: by default the chosen one, or else the newest."""
        for action in self.session.step(event, self.now, link or self.session.link or self.newest_link):
            self.record(action)

    def connect(self):
        """The newest link comes up and answers."""
        self.step(Connected(), self.newest_link)
        self.step(wire.Nodes(5, []), self.newest_link)

    def record(self, action):
        match action:
            case OpenLink(link, node):
                self.links.append(link)
                self.opened.append(int(node.host))
            case CloseLink(link):
                self.links.remove(link)
            case Send(link, frame):
                assert link in self.links
                match msgpack.unpackb(frame):
                    case [1, "hello", _, _, sent, *_]:
                        self.hellos.append(sent)
                    case [1, "push", _, _, first, messages]:
                        self.pushes.append((first, [payload.decode() for _, payload in messages]))
            case Settled():
                for token, outcome in zip(action.tokens, action.outcomes, strict=True):
                    assert token not in self.outcomes, f"settled twice: {token}"
                    self.outcomes[token] = outcome

    def tick(self, seconds=0.0):
        self.now += seconds
        self.step(Tick())

    def push(self, *texts):
        self.session.push([wire.message(1, text.encode()) for text in texts], texts)
        if self.session.wants_step():
            self.tick()

    def ack(self, last):
        self.step(wire.Ack("tea", last, 100 + last, 9))

    def reject(self, sequence, code):
        self.step(wire.Reject("tea", sequence, code, "why"))

    def busy(self, first, milliseconds):
        self.step(wire.Busy("tea", first, milliseconds))

    def welcome(self, last=0, **limits):
        self.step(wire.Welcome("tea", last, 0, wire.Limits(**limits), 3))

    def meet(self, last=0, **limits):
        """The next link works, and its node welcomes the client."""
        self.tick()
        self.connect()
        self.welcome(last, **limits)
        return self


class FakeRing:
    """A ring in a few lines: it takes batches in order, loses connections, and answers now and then."""

    def __init__(self, world, dice):
        self.world = world
        self.dice = dice
        self.written = []
        self.taken = 0  # pushes of the world that were looked at
        self.deaf = False  # after a refusal, until the expected sequence comes
        self.begun = 0  # messages that stood there when the session began
        self.acked = 0
        self.seen = 0  # highest client sequence that was sent before the last hello
        self.instance = None  # the last one that pushed

    def turn(self):
        world = self.world
        if not world.links:
            world.tick(0.5)
        if world.newest_link != world.session.link:
            if self.dice(4):
                world.step(Disconnected("refused"), world.newest_link)
            else:
                world.connect()
        elif world.session.state is State.GREETING:
            self.taken, self.deaf = len(world.pushes), False
            if self.dice(5):
                world.reject(0, "no_ring")
                return
            if world.hellos[-1] == 0:
                assert world.session.instance != self.instance, "it has pushed, and says that it has not"
                self.begun, self.seen = len(self.written), 0
            self.seen = max(self.seen, world.hellos[-1])
            world.welcome(len(self.written) - self.begun)
        elif self.take():
            due = world.session.next_wakeup() or world.now
            world.tick(max(3, due - world.now) if self.dice(3) else 0.02)

    def take(self):
        """@return false when something else than an ack was said."""
        while self.taken < len(self.world.pushes):
            first, texts = self.world.pushes[self.taken]
            self.taken += 1
            self.instance = self.world.session.instance
            expected = len(self.written) - self.begun + 1
            if self.acked == len(self.written) and first == expected > self.seen and self.dice(9):
                self.world.reject(first, "session_retired")
                return False
            if first > expected or self.deaf and first != expected:
                continue
            self.deaf = self.dice(6)
            if self.deaf:
                self.world.busy(first, 10)
                return False
            self.written += texts[max(0, expected - first):]
            place = self.begun + first - 1
            assert self.written[place:place + len(texts)] == texts, "a number was given to another message"
            if self.dice(7):
                self.world.step(Disconnected("gone"))
                return False
            if self.dice(2):
                self.acked = len(self.written)
                self.world.ack(self.acked - self.begun)
        return True
