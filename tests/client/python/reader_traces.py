"""Replays the traces in tests/traces/readers against the Python library."""

import msgpack

from anel.events import CloseLink, OpenLink, Send
from anel.options import Address
from anel.tailer import Asker
from tests.client.python.session_traces import parse

REQUEST = [1, "find", 1, 0, 0]


class ReaderPlayer:
    def __init__(self, nodes=3):
        self.asker = Asker([Address(str(node), 1) for node in range(int(nodes))], self, seed=7)
        self.now, self.links, self.log, self.is_silent = 1000.0, [], [], False
        self.tick()

    def request(self):
        return REQUEST

    def take(self, _):
        self.log.append("got")
        return True

    def refused(self, error):
        self.log.append(f"error {error.code}")

    def play(self, inputs):
        self.log = []
        for words, named in map(parse, inputs.split(",")):
            self.is_silent = words[0] == "silence"
            self.perform(words, int(named.get("link", max(self.links, default=0))))
            self.tick()
        return "; ".join(self.log)

    def perform(self, words, link):
        match words:
            case ["accept"]:
                self.asker.accepted(link)
            case ["drop"]:
                self.asker.failed(link, "gone", self.now)
            case ["answer"]:
                self.asker.answered(link, msgpack.packb([1, "bounds"]), self.now)
            case "reject", code:
                self.asker.answered(link, msgpack.packb([1, "reject", code, "why", 0]), self.now)
            case ["links?"]:
                self.log.append(" ".join(["links", *map(str, self.links)]))
            case _:
                end = self.now + int(words[1]) / 1000 + 1e-6  # a sum of floats must not fall short of a deadline
                while self.now < end:
                    self.now = min(self.now + self.tick() + 1e-9, end)

    def tick(self):
        wait = self.asker.tick(self.now)
        if self.asker.error_text:
            self.log.append("error unreachable")
            self.asker.error_text = ""
        while self.asker.actions:
            match self.asker.actions.pop(0):
                case OpenLink(link, node):
                    self.links.append(link)
                    self.log += [] if self.is_silent else [f"open {node.host}"]
                    self.asker.opened(link, self.now)
                case Send(link, frame) if msgpack.unpackb(frame) == REQUEST:
                    self.log.append(f"ask {link}")
                case CloseLink(link):
                    self.links.remove(link)
        return wait
