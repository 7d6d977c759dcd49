"""Helpers for testing `anel read`, `watch` and `export`: a ring with predictable contents, and assertions on the output."""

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

from tests.support.harness import run_captured
from tests.support.load import numbers_in
from tests.support.process import BINARIES, TIMEOUT, Dealer, Ring, wait_until
from tests.support.readers import ANEL
from tests.support.watched_process import Watched

FORMATS = ("classic", "jsonl")
csv.field_size_limit(2**30)


def run(*words, **options):
    """Runs `anel`. Returns its exit code, its standard output as bytes, and its standard error as text."""
    done = run_captured([ANEL, *map(str, words)], **options)
    return done.returncode, done.stdout, done.stderr.decode()


def numbered(first, last):
    """Returns the messages to which SingleNodeRing.fill() gives these sequence numbers."""
    return [b"message %d" % sequence for sequence in range(first, last + 1)]


def lines(messages):
    return b"".join(message + b"\n" for message in messages)


class JsonRow(dict):
    """A parsed row that keeps its text, which has the exact bytes of a JSON event."""

    def __init__(self, line):
        super().__init__(json.loads(line))
        self.line = line


def payload_of(row):
    """Returns the message in a JSON or CSV row, as bytes."""
    if "json" in row and "message" not in row:
        rest = row.line.partition(',"json":')[2]
        return rest[:json.JSONDecoder().raw_decode(rest)[1]].encode()
    encoded = row.get("message_base64")
    return base64.b64decode(encoded.removeprefix("'"), validate=True) if encoded else row["message"].encode()


def json_rows(text):
    return [JsonRow(line) for line in text.decode().split("\n")[:-1]]


def rows_in(path):
    """Returns the rows of an exported file."""
    if path.suffix == ".jsonl":
        return json_rows(path.read_bytes())
    with open(path, encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


def exported(target, suffix="jsonl"):
    """Returns the rows of all files in a target folder of `anel export`."""
    return [row for path in sorted(pathlib.Path(target).glob(f"*.{suffix}")) for row in rows_in(path)]


def remove_on_purpose(path):
    path = pathlib.Path(path)
    (path.parent / ".anel/removed" / path.name.split(".")[1].lstrip("0")).touch()
    path.unlink()


def change(path, old, new):
    """Overwrites the first occurrence of `old` in place, so that the file keeps its inode."""
    with open(path, "r+b") as file:
        file.seek(file.read().index(old))
        file.write(new)


@contextlib.contextmanager
def blocked_open(path):
    """Takes a lease on the file, so that other processes block when they open it. Yields a function that waits until one
    does."""
    signal.signal(signal.SIGIO, signal.SIG_IGN)
    with open(path, "rb") as file:
        def lease():
            with contextlib.suppress(BlockingIOError):
                return fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK) == 0
        wait_until(lease, f"nobody else has {path} open")
        yield lambda: wait_until(lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) != fcntl.F_WRLCK, f"{path} is opened")


class SingleNodeRing(Ring):
    """A ring of one node with a feed. The test controls which messages go into each round and each file."""

    instances = itertools.count(1)

    def __init__(self, output_format="classic", http=False, **settings):
        super().__init__(BINARIES, 1, settings={"ANEL_FORMAT": output_format} | settings, feeds=True, http=http)
        self.rows = pathlib.Path(self.folder, "rows")

    def start(self):
        super().start()
        self.wait_healthy()

    def sources(self):
        """Returns the sources that a reader can use: the data folder, and the feed if the node is running."""
        return [self.data, self.feed(0)] if self.nodes[0].running else [self.data]

    def file(self, number):
        return pathlib.Path(self.data, f"output.{number:06}.txt")

    def remove(self, number):
        """Deletes a rotated file as retention begins to: after recording that, and with its index still there."""
        remove_on_purpose(self.file(number))

    def index(self, number):
        return pathlib.Path(self.data, ".anel", "index", str(number))

    def search_url(self, **query):
        return f"http://127.0.0.1:{self.http[0]}/search?{urllib.parse.urlencode(query)}"

    def link(self, option):
        """Returns the URL that `anel status --page` or `--search` prints."""
        done = self.anel("status", option, self.data, "--timeout", TIMEOUT)
        assert done.returncode == 0, done
        return done.stdout.strip()

    def write(self, messages, client_id="writer"):
        """Writes these messages in a single round."""
        with Dealer(self, 0, client_id, next(self.instances)) as client:
            acked = client.hello()[2]
            client.push(acked + 1, [[0, message] for message in messages])
            client.receive_ack(acked + len(messages))

    def rotate(self):
        """Rotates output.txt, and waits until its rounds have been trimmed from the journal."""
        done = self.anel("rotate")
        assert done.returncode == 0, done
        wait_until(lambda: len(numbers_in(self, "journal")) == 1, "the journal is trimmed")

    def fill(self, files):
        """Creates this many rotated files with three rounds each, and leaves one more round in output.txt. Each round has
        two messages, so file 1 holds sequences 1 to 6, and file 2 holds 7 to 12."""
        for last in range(2, 6 * files + 3, 2):
            self.write(numbered(last - 1, last))
            if last % 6 == 0:
                self.rotate()
        # With compression, a file may exist as text, as an archive, or as both.
        assert len({name.removesuffix(".zst") for name in glob.glob(os.path.join(self.data, "output.0*.txt*"))}) == files


class ReadingTest(unittest.TestCase):
    def filled(self, files, output_format="classic", **settings):
        """Returns a running ring with this many rotated files. It is stopped when the test ends."""
        ring = self.enterContext(SingleNodeRing(output_format, **settings))
        ring.fill(files)
        return ring

    def run_ok(self, *words, **options):
        """Runs `anel`, checks that it succeeds, and returns its standard output."""
        code, out, errors = run(*words, **options)
        self.assertEqual(code, 0, (words, out[-1000:], errors))
        return out

    def start(self, *words, **options):
        """Starts `anel` in the background until the test ends. It may exit earlier with status 0, unless it runs with
        --exec."""
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        process = self.enterContext(Watched([ANEL, *map(str, words)], **pipes | options))
        return process if "--exec" in words else process.may_exit(0)

    def run_on_sources(self, ring, *options, command="read"):
        """Runs the command on both the data folder and the feed, checks that the results are equal, and returns the result."""
        first, *others = [run(command, where, *options) for where in ring.sources()]
        for other in others:
            self.assertEqual(other, first, options)
        return first

    def assert_reads(self, ring, options, messages, command="read"):
        self.assertEqual(self.run_on_sources(ring, "--raw", *options, command=command), (0, lines(messages), ""), options)

    def assert_fails(self, result, code, pattern, messages=()):
        """Checks that the command printed these messages and then failed with a one-line error."""
        self.assertEqual(result[:2], (code, lines(messages)), result[2])
        self.assertRegex(result[2], rf"\Aanel[^\n]*{pattern}[^\n]*\n\Z")
