"""`program | anel send -` survives an outage, and times out only after the program has closed the pipe."""

import contextlib
import os
import pathlib
import subprocess
import threading
import unittest

from tests.support.process import BINARIES, TIMEOUT, Ring, main, wait_until
from tests.support.readers import ANEL

LINES = b"".join(b"%09d\n" % number for number in range(400_000))  # more than the window and the pipe hold


class Pipes(unittest.TestCase):
    def pipe_into_send(self, name, *options):
        errors = pathlib.Path(self.ring.folder, name)
        with errors.open("wb") as file:
            sender = subprocess.Popen([ANEL, "send", "--nodes", self.ring.addresses(), "--id", name, *options, "-"],
                                      stdin=subprocess.PIPE, stdout=file, stderr=file, bufsize=0)
        self.enterContext(sender)
        self.addCleanup(sender.kill)
        sender.said = errors.read_text
        return sender

    def test_the_default_timeout_starts_when_the_pipe_is_closed(self):
        self.ring = self.enterContext(Ring(BINARIES, nodes=1))
        self.ring.stop()
        waiting = [self.pipe_into_send("plain"), self.pipe_into_send("resumed", "--resume", "--state", self.ring.folder + "/state")]
        for sender in waiting:
            threading.Thread(target=lambda pipe: (pipe.write(LINES), pipe.close()), args=[sender.stdin], daemon=True).start()
        limited, closed = self.pipe_into_send("limited", "--timeout", "1"), self.pipe_into_send("closed")
        with contextlib.suppress(BrokenPipeError):
            limited.stdin.write(LINES)
        os.set_blocking(closed.stdin.fileno(), False)
        wait_until(lambda: closed.stdin.write(b"x\n" * 2000) is None, "the pipe is full", step=0.001)
        closed.stdin.close()

        self.assertEqual((limited.wait(TIMEOUT), closed.wait(TIMEOUT)), (1, 1))
        for sender in waiting:
            wait_until(lambda: "waiting for as long as the input is open" in sender.said(), "the sender warns", step=0.1)
        self.ring.start()
        self.assertEqual([sender.wait(TIMEOUT) for sender in waiting], [0, 0])
        self.assertEqual(self.ring.anel("read", self.ring.data, "-c").stdout, "800000\n")


if __name__ == "__main__":
    main()
