"""The clients and readers that run during an operator campaign. Each records its replies in the run's event log."""

import json
import logging
import os

import zmq

import anel
from tests.support.process import TIMEOUT, wait_until
from tests.chaos.history import Exited, Outcome, Read, Warned

logging.getLogger("anel").addHandler(logging.NullHandler())  # the events have its warnings


class Witness:
    def __init__(self, name, ring, events):
        self.name = name
        self.ring = ring
        self.events = events
        self.count = 0

    def next_text(self):
        self.count += 1
        return f"{self.name} {self.count}"

    @property
    def feeds(self):
        return [f"127.0.0.1:{node.environment['ANEL_FEED_PORT']}" for node in self.ring.nodes]


class Library(Witness):
    """One client of the Python library, which lives through the whole run."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.client = anel.Client(self.ring.addresses(), self.name)
        self.futures = {}
        self.losses = 0

    def push(self):
        text = self.next_text()
        self.futures[text] = self.client.push(text)

    def collect(self):
        """Waits for the outcomes of all that was pushed. @return whether the last one is an ack."""
        wait_until(lambda: all(future.done() for future in self.futures.values()), f"{self.name} has its outcomes")
        losses = len(self.client.losses)
        self.events += [Warned(self.name)] * (losses - self.losses)
        self.losses = losses
        for text, future in self.futures.items():
            if future.exception() is None:
                self.events.append(Outcome(text, "acked", future.result().sequence))
            else:
                is_refused = isinstance(future.exception(), anel.Refused)
                self.events.append(Outcome(text, "refused" if is_refused else "unknown"))
        self.futures.clear()
        return self.events[-1].told == "acked"

    def send(self):
        """What was in flight at a loss may stay unknown, but the next message must get through."""
        for _ in range(2):
            self.push()
            if self.collect():
                return
        raise AssertionError(f"{self.name} does not go on: {self.events[-1]}")

    def close(self):
        try:
            self.client.close(timeout=1)
        except (anel.Error, TimeoutError):
            pass  # it repeats what the events have, or the run has failed


class Resuming(Witness):
    """`anel send --resume` of a file that gets one more line before each run."""

    def anel(self, *options):
        path = os.path.join(self.ring.folder, self.name)
        return self.ring.anel("send", "--id", self.name, "--resume", "--file", f"{path}.lines", "--state", f"{path}.state",
                              "--json", *options)

    def run(self, *options):
        """@return the exit code, or None after a loss."""
        text = self.next_text()
        with open(os.path.join(self.ring.folder, f"{self.name}.lines"), "a", encoding="utf-8") as file:
            print(text, file=file)
        done = self.anel(*options)
        said = json.loads(done.stdout or "{}")
        is_acked = said.get("last_line") == self.count
        self.events.append(Outcome(text, "acked", said["last_sequence"]) if is_acked else Outcome(text, "unknown"))
        self.events.append(Exited(self.name, done.returncode, is_acked))
        self.said = done.stderr
        return None if "lost: " in done.stderr else done.returncode

    def leave_one(self):
        """While the ring is down. The next run sends it."""
        self.run("--timeout", "1")

    def send(self, first_node, nodes):
        """nodes: those of the true ring. After a loss the operator names them, and the line at which to go on."""
        timeout = ("--timeout", str(TIMEOUT - 10))
        code = self.run("--first-node", str(first_node), *timeout)
        if code is None:
            self.events.append(Warned(self.name))
            assert self.anel("--restart-at", str(self.count + 1)).returncode == 0
            code = self.run("--nodes", ",".join(self.ring.address(node.id) for node in nodes), *timeout)
        assert code == 0, f"{self.name} is stuck: {self.said}"


class PlainText(Witness):
    """It shows no cursor and asks one node only, so nothing but that node's own checks stands before an ack."""

    def ask(self, nodes, meanwhile=lambda: None):
        """Gives each node a message, and waits until one of them has answered or ended."""
        sockets = {}
        for node in nodes:
            socket = self.ring.context.socket(zmq.DEALER)
            socket.linger = 0
            socket.connect(f"tcp://127.0.0.1:{node.port}")
            self.count += 1
            text = f"{self.name}-{self.count} 1"  # each is a client of its own
            socket.send(text.encode())
            sockets[text] = socket
        meanwhile()
        wait_until(lambda: any(socket.poll(0) for socket in sockets.values())
                   or not all(node.running for node in nodes), "a node answers or ends")
        for text, socket in sockets.items():
            with socket:
                word, *rest = socket.recv().split() if socket.poll(0) else [b""]
                self.events.append(Outcome(text, "acked", int(rest[0])) if word == b"OK" else Outcome(text, "unknown"))


class FeedReader(Witness):
    """One reader of the Python library, which stays connected. If its cursor is gone, a new one begins."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.reader = anel.Reader(self.feeds)
        self.last = None

    def read_up_to(self, text):
        wait_until(lambda: self.last == text or self.read_one(), f"{self.name} gets {text!r}", step=0)

    def read_one(self):
        try:
            if message := self.reader.read(timeout=1):
                self.last = message.payload.decode()
                self.events.append(Read(self.name, message.sequence, self.last))
        except anel.Unreadable as error:
            assert error.code in ("other_ledger", "other_history"), f"{self.name}: {error.text}"
            self.events.append(Warned(self.name))
            self.reader.close()
            self.reader = anel.Reader(self.feeds)

    def close(self):
        self.reader.close()


class CursorReader(Witness):
    """`anel read --cursor-file`. If its cursor is gone, it begins at the start."""

    def read(self, sources):
        cursor = os.path.join(self.ring.folder, f"{self.name}.cursor")
        done = self.ring.anel("read", "--cursor-file", cursor, "--json", *sources)
        rows = map(json.loads, done.stdout.splitlines())
        self.events += [Read(self.name, row["sequence"], row["message"]) for row in rows]
        if done.returncode != 0:
            assert done.returncode == 1 and os.path.exists(cursor), f"{self.name}: {done.stderr}"
            self.events.append(Warned(self.name))
            os.remove(cursor)
            self.read(sources)
