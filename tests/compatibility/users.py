"""Clients and readers that keep a ring busy during a rolling upgrade."""

import contextlib
import pathlib
import threading

import anel
from tests.support.process import TIMEOUT, wait_until
from tests.support.readers import ANEL, ReaderProcess


class Users(contextlib.ExitStack):
    """A writer and a reader of each library, who are busy all the time. The command `anel` uses the one in C++."""

    def __init__(self, ring, feeds):
        super().__init__()
        self.ring, self.feeds = ring, ",".join(feeds)
        self.log = pathlib.Path(ring.folder, "lines.log")
        self.sent = 0
        self.read = []  # by the reader in Python
        self.is_writing = self.is_reading = True

    def __enter__(self):
        self.log.touch()
        self.start_commands()
        self.writer, reader = (threading.Thread(target=work, daemon=True) for work in (self.write, self.keep_reading))
        self.writer.start()
        reader.start()
        self.callback(reader.join, TIMEOUT)
        self.callback(self.__dict__.update, is_writing=False, is_reading=False)
        return self

    def start_commands(self):
        self.enter_context(ReaderProcess(self.ring, "send", ANEL, "send", "--nodes", self.ring.addresses(), "--id", "c++",
                                         "--follow", self.log, "--state", self.log.with_name("state")))
        self.watcher = self.enter_context(ReaderProcess(self.ring, "watch", ANEL, "watch", self.feeds, "--from", "start", "--raw"))

    def watched(self):
        return self.watcher.bytes.splitlines()

    def write(self):
        with anel.Client(self.ring.addresses(), "python") as client, self.log.open("ab", buffering=0) as log:
            while self.is_writing:
                log.write(b"c++ %d\n" % self.sent)
                client.send(b"python %d" % self.sent, timeout=TIMEOUT)
                self.sent += 1

    def keep_reading(self):
        with anel.Reader(self.feeds) as reader:
            while self.is_reading:
                if message := reader.read(timeout=0.1):
                    self.read.append(message.payload)

    def counts(self):
        seen = (self.read[:], self.watched())
        return [sum(line.startswith(writer) for line in lines) for lines in seen for writer in (b"c++", b"python")]

    def wait_progress(self):
        wanted = self.sent + 5
        wait_until(lambda: min(self.counts()) > wanted, "both readers get new messages of both writers", step=0.05)

    def finish(self, test):
        self.is_writing = False
        self.writer.join(TIMEOUT)
        wait_until(lambda: min(self.counts()) >= self.sent, "both readers have all messages")
        for writer in (b"c++", b"python"):
            test.assertEqual([line for line in self.read if line.startswith(writer)],
                             [b"%s %d" % (writer, number) for number in range(self.sent)])
        test.assertEqual(self.watched(), self.read)
