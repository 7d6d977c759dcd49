"""A ring whose nodes have HTTP ports, and one who looks at it: for the tests of what people and machines see."""

import json
import urllib.request

from common import BINARIES, PATIENCE, wait_until
from ring import HttpRing as RingWithHttp


class HttpRing(RingWithHttp):
    def __init__(self, nodes, **settings):
        super().__init__(BINARIES, nodes=nodes, settings=settings)


class Viewer:
    """One that looks at the stream of a node."""

    def __init__(self, ring, node=0):
        self.answer = urllib.request.urlopen(f"http://127.0.0.1:{ring.http[node]}/events", timeout=PATIENCE)

    def next(self, kind="picture"):
        """The data of the next event of this kind."""
        name = None
        for line in self.answer:
            line = line.decode().rstrip("\n")
            if line.startswith("event: "):
                name = line.removeprefix("event: ")
            if line.startswith("data: ") and name == kind:
                return json.loads(line.removeprefix("data: "))
        raise AssertionError("the stream ended")

    def until(self, condition, what):
        return wait_until(lambda: (lambda seen: seen if condition(seen) else None)(self.next()), what)

    def close(self):
        self.answer.close()
