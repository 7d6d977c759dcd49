"""What the tests of `anel read`, `watch` and `export` share: a ring with known rounds, and checks of results."""

import base64
import contextlib
import csv
import fcntl
import glob
import itertools
import json
import os
import pathlib
import signal
import subprocess
import unittest
import urllib.parse

from tests.support.load import numbers_in
from tests.support.process import BINARIES, TIMEOUT, Dealer, Ring, wait_until
from tests.support.readers import ANEL
from tests.support.watched_process import Watched

FORMATS = ("classic", "jsonl")
csv.field_size_limit(2**30)


def run(*words, **options):
    """Runs `anel`. @return (exit code, standard output as bytes, standard error as text)"""
    done = subprocess.run([ANEL, *map(str, words)], timeout=TIMEOUT, check=False, stderr=subprocess.PIPE,
                          **{"stdout": subprocess.PIPE} | options)
    return done.returncode, done.stdout, done.stderr.decode()


def numbered(first, last):
    """The messages that KnownRing.fill() gives these sequences."""
    return [b"message %d" % sequence for sequence in range(first, last + 1)]


def lines(messages):
    return b"".join(message + b"\n" for message in messages)


def payload_of(row):
    """Of a row of JSON or CSV."""
    encoded = row.get("message_base64")
    return base64.b64decode(encoded, validate=True) if encoded else row["message"].encode()


def json_rows(text):
    return [json.loads(line) for line in text.decode().split("\n")[:-1]]


def rows_in(path):
    """Of an exported file."""
    if path.suffix == ".jsonl":
        return json_rows(path.read_bytes())
    with open(path, encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


def exported(target, suffix="jsonl"):
    """The rows of all files in a target of `anel export`."""
    return [row for path in sorted(pathlib.Path(target).glob(f"*.{suffix}")) for row in rows_in(path)]


def change(path, old, new):
    """Writes over the first `old` in this file, which stays the same file."""
    with open(path, "r+b") as file:
        file.seek(file.read().index(old))
        file.write(new)


@contextlib.contextmanager
def held_at_open(path):
    """A lease makes other processes wait when they open this file. Gives a function that waits for the first one."""
    signal.signal(signal.SIGIO, signal.SIG_IGN)
    with open(path, "rb") as file:
        def lease():
            with contextlib.suppress(BlockingIOError):
                return fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK) == 0
        wait_until(lease, f"nobody else has {path} open")
        yield lambda: wait_until(lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) != fcntl.F_WRLCK, f"{path} is opened")


class KnownRing(Ring):
    """One node, for which the test decides what each round and each file has."""

    instances = itertools.count(1)

    def __init__(self, output_format="classic", http=False, **settings):
        super().__init__(BINARIES, 1, settings={"ANEL_FORMAT": output_format} | settings, feeds=True, http=http)
        self.rows = pathlib.Path(self.folder, "rows")

    def start(self):
        super().start()
        self.wait_healthy()

    def places(self):
        """Where a reader can read."""
        return [self.data, self.feed(0)] if self.nodes[0].running else [self.data]

    def file(self, number):
        return pathlib.Path(self.data, f"output.{number:06}.txt")

    def index(self, number):
        return pathlib.Path(self.data, ".anel", "index", str(number))

    def search_url(self, **query):
        return f"http://127.0.0.1:{self.http[0]}/search?{urllib.parse.urlencode(query)}"

    def link(self, option):
        """Returns the URL that `anel status --page` or `--search` prints."""
        done = self.anel("status", option, self.data)
        assert done.returncode == 0, done
        return done.stdout.strip()

    def write(self, messages, client_id="writer"):
        """These messages in one round."""
        with Dealer(self, 0, client_id, next(self.instances)) as client:
            known = client.hello()[2]
            client.push(known + 1, [[0, message] for message in messages])
            client.receive_ack(known + len(messages))

    def rotate(self):
        """Rotates output.txt, and waits until the journal no longer has its rounds."""
        done = self.anel("rotate")
        assert done.returncode == 0, done
        wait_until(lambda: len(numbers_in(self, "journal")) == 1, "the journal is trimmed")

    def fill(self, files):
        """Rounds of two messages, three in each of so many rotated files, and one in output.txt. So file 1 has the
        sequences 1 to 6, and file 2 has 7 to 12."""
        for last in range(2, 6 * files + 3, 2):
            self.write(numbered(last - 1, last))
            if last % 6 == 0:
                self.rotate()
        # With compression, each may already be an archive, or have one beside it.
        assert len({name.removesuffix(".zst") for name in glob.glob(os.path.join(self.data, "output.0*.txt*"))}) == files


class ReadingTest(unittest.TestCase):
    def filled(self, files, output_format="classic", **settings):
        """A running ring, which ends with the test."""
        ring = self.enterContext(KnownRing(output_format, **settings))
        ring.fill(files)
        return ring

    def must(self, *words, **options):
        """Runs `anel`, which has to succeed. @return its standard output"""
        code, out, said = run(*words, **options)
        self.assertEqual(code, 0, (words, out[-1000:], said))
        return out

    def start(self, *words, **options):
        """Starts `anel`, which ends with the test. Unless it forwards, it may finish before that."""
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        process = self.enterContext(Watched([ANEL, *map(str, words)], **pipes | options))
        return process if "--exec" in words else process.may_exit(0)

    def everywhere(self, ring, *options, command="read"):
        """What the command gives, which must be the same from the folder and from the feed."""
        first, *others = [run(command, where, *options) for where in ring.places()]
        for other in others:
            self.assertEqual(other, first, options)
        return first

    def assert_reads(self, ring, options, messages, command="read"):
        self.assertEqual(self.everywhere(ring, "--raw", *options, command=command), (0, lines(messages), ""), options)

    def assert_fails(self, result, code, pattern, messages=()):
        """The command printed these messages, and then one line about what went wrong."""
        self.assertEqual(result[:2], (code, lines(messages)), result[2])
        self.assertRegex(result[2], rf"\Aanel[^\n]*{pattern}[^\n]*\n\Z")
