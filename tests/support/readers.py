"""Runs reader commands, such as `anel watch`, in the background."""

import os
import subprocess

from tests.support.process import BINARIES, wait_until
from tests.support.watched_process import Watched

ANEL = os.path.join(BINARIES, "anel")


class ReaderProcess:
    """A reader process whose standard output and standard error are written to files."""

    def __init__(self, ring, name, *command):
        self.path = os.path.join(ring.folder, name)
        with open(self.path, "wb") as out, open(self.path + ".err", "wb") as err:
            self.process = Watched(command, stdout=out, stderr=err, stdin=subprocess.DEVNULL)

    @property
    def bytes(self):
        with open(self.path, "rb") as file:
            return file.read()

    @property
    def errors(self):
        with open(self.path + ".err", encoding="utf-8") as file:
            return file.read()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.__exit__(None, None, None)

    def check(self, test, output):
        wait_until(lambda: len(self.bytes) >= len(output), f"{self.path} has {len(output)} bytes")
        test.assertTrue(self.bytes == output, f"{self.path}: {len(self.bytes)} bytes, {len(output)} were written")
