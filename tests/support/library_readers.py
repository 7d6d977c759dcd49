"""Wraps the Python, asyncio and C++ readers in the interface of `anel.Reader`, so that the same test can run on all three."""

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
    """Controls the C++ reader through the program in reader_driver.cpp."""

    def __init__(self, feeds, start=None, key_file=None, name=None):
        if isinstance(start, datetime):
            words = ["time", (start - EPOCH) // MICROSECOND]
        elif start is None:
            words = ["committed", ""]
        else:
            words = ["sequence" if isinstance(start, int) else start if start in ("oldest", "end") else "cursor", start]
        command = [os.path.join(BINARIES, "reader_driver"), feeds, *words, key_file or "", name or ""]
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
        reply = json.loads(self.program.stdout.readline())
        if "unreadable" in reply:
            raise anel.Unreadable(*reply["unreadable"])
        self.last_error = reply["error_text"] or None
        return reply

    def done(self, timeout):
        return self.ask(-timeout)["done"]

    def read(self, timeout):
        reply = self.ask(timeout)
        if "message" not in reply:
            return None
        sequence, number, wall_us, container, payload, cursor, client_id, *numbers = reply["message"]
        sender = [base64.b64decode(client_id).decode(errors="surrogateescape"), *numbers] if client_id else []
        return anel.Message(sequence, number, EPOCH + wall_us * MICROSECOND, container, base64.b64decode(payload),
                            cursor, *sender)


READERS = (anel.Reader, AsyncioReader, CppReader)
