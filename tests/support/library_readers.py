"""The three readers of the libraries, all with the face of `anel.Reader`, so that one test can be put to each."""

import asyncio
import base64
import json
import os
import subprocess
from datetime import datetime, timedelta, timezone

import anel
import anel.aio
from tests.support.harness import BINARIES

EPOCH = datetime.fromtimestamp(0, timezone.utc)
MICROSECOND = timedelta(microseconds=1)


class TextReader(anel.Reader):
    """Parses the text of the output, as a reader does at a node before 1.2."""

    def __init__(self, feeds, **options):
        super().__init__(feeds, **options)
        self._tailer._connected = lambda _: None


class AsyncioReader:
    def __init__(self, feeds, **options):
        self.reader = anel.aio.Reader(feeds, **options)
        self.close = self.reader.close

    @property
    def last_error(self):
        return self.reader.last_error

    def read(self, timeout):
        return asyncio.run(self.reader.read(timeout))

    def done(self, timeout):
        return asyncio.run(self.reader.done(timeout))


class CppReader:
    """Runs reader_driver.cpp."""

    def __init__(self, feeds, start="oldest", key=None, name=None):
        if isinstance(start, datetime):
            words = ["time", (start - EPOCH) // MICROSECOND]
        else:
            words = ["sequence" if isinstance(start, int) else start if start in ("oldest", "end") else "cursor", start]
        command = [os.path.join(BINARIES, "reader_driver"), feeds, *words, key or "", name or ""]
        self.program = subprocess.Popen(map(str, command), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.last_error = None
        if why := self.program.stdout.readline().strip():
            self.close()
            raise ValueError(why)

    def close(self):
        self.program.kill()
        self.program.communicate()

    def ask(self, timeout):
        print(round(timeout * 1000), file=self.program.stdin, flush=True)
        told = json.loads(self.program.stdout.readline())
        if "unreadable" in told:
            raise anel.Unreadable(*told["unreadable"])
        self.last_error = told["error_text"] or None
        return told

    def done(self, timeout):
        return self.ask(-timeout)["done"]

    def read(self, timeout):
        told = self.ask(timeout)
        if "message" not in told:
            return None
        sequence, number, wall_us, container, payload, cursor, client_id, *numbers = told["message"]
        sender = [base64.b64decode(client_id).decode(errors="surrogateescape"), *numbers] if client_id else []
        return anel.Message(sequence, number, EPOCH + wall_us * MICROSECOND, container, base64.b64decode(payload),
                            cursor, *sender)


READERS = (anel.Reader, AsyncioReader, CppReader)
