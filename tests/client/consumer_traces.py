"""Plays the traces in tests/traces/consumers on a real ring. The README there explains their syntax."""

import contextlib
import json
import os
import shutil
import struct
import subprocess

import anel
from tests.client.python.session_traces import parse, played
from tests.support.harness import REPOSITORY, TIMEOUT, wait_until
from tests.support.load import numbers_in


class Consumer:
    """One library's reader, and what its program has saved."""

    def __init__(self, kind, feeds):
        self.kind, self.feeds, self.name = kind, feeds, kind.__name__
        self.reader = self.last = self.saved = None

    def open(self, is_named, start):
        self.close()
        start = self.saved if start == "saved" else int(start) if start and start.isdigit() else start
        self.reader = self.kind(self.feeds, start=start, name=self.name if is_named else None)

    def read(self, count):
        try:
            messages = [self.reader.read(TIMEOUT) for _ in range(count)]
        except anel.Unreadable as error:
            assert f"go on at sequence {error.resume or ''}" in str(error) or error.code in ("removed", "name_refused"), error
            return f"{error.code} {error.resume}"
        self.last = messages[-1].cursor
        return " ".join(str(message.sequence) for message in messages)

    def close(self):
        if self.reader:
            self.reader.close()
        self.reader = None


class Player:
    """Performs each input with a reader of every kind, and shows their output once if they agree."""

    def __init__(self, ring, kinds, stack):
        self.ring = stack.enter_context(ring)
        ring.wait_healthy()
        self.consumers = [stack.enter_context(contextlib.closing(Consumer(kind, ",".join(ring.feeds())))) for kind in kinds]
        self.backup = os.path.join(ring.folder, "backup")

    def play(self, inputs):
        outputs = []
        for words, settings in map(parse, inputs.split(",")):
            if (output := self.operate(words)) is NotImplemented:
                output = " or ".join(sorted({self.consume(one, words, settings) or "" for one in self.consumers}))
            outputs.append(output)
        return "; ".join(filter(None, outputs))

    def consume(self, one, words, settings):
        match words:
            case "open", *named:
                one.open(named, settings.get("start"))
            case "read", count:
                return one.read(int(count))
            case ["save"]:
                one.saved = one.last
            case ["done"]:
                try:
                    assert one.reader.done(TIMEOUT)
                except anel.Unreadable as error:
                    assert "another reader has taken over" in str(error), error
                    return f"{error.code} {error.resume}"
            case "second", last:
                self.anel("read", self.ring.data, "--reader", one.name, "--sequence", f"1..{last}" if int(last) else "1..",
                          "--count", last)
                return str(self.position(one.name))
            case ["backlog?"]:
                return self.anel("read", self.ring.feed(0), "--reader", one.name, "-c").strip()
            case ["name?"]:
                return str(self.position(one.name))
            case "name", sequence:
                wait_until(lambda: one.reader.read(0.05) is None and self.position(one.name) == int(sequence), "it commits")
                return sequence
            case "commit", sequence:
                with open(os.path.join(self.ring.data, ".anel", "readers", one.name), "r+b") as file:
                    file.write(struct.pack("=Q", int(sequence)))
            case _:
                raise ValueError(words)
        return None

    def operate(self, words):
        ring = self.ring
        match words:
            case "send", count:
                for _ in range(int(count)):
                    sequence = int(self.anel("send", "--nodes", ring.addresses(), "--sequences", "x" * 40_000))
                for feed in ring.feeds():
                    self.anel("watch", feed, "--sequence", sequence, "-c")
            case ["rotate"]:
                self.anel("rotate", "--nodes", ring.addresses())
                wait_until(lambda: len(numbers_in(ring, "journal")) == 1, "the journal is trimmed")
            case ["prune"]:
                ring.anel("prune", ring.data, "--retention-bytes", "64KiB")
                return self.anel("read", ring.data, "--position").split()[0]
            case ["backup"]:
                shutil.rmtree(self.backup, ignore_errors=True)
                self.anel("backup", ring.data, self.backup)
            case ["restore"]:
                ring.restore(self.backup)
                ring.wait_healthy()
            case ["adopt" | "move" as verb]:
                ring.stop()
                if verb == "move":
                    old = shutil.move(ring.data, os.path.join(ring.folder, "old"))
                    subprocess.run(["cp", "-a", old, ring.data], check=True)
                self.anel("repair", "--adopt", ring.data)
                ring.start()
                ring.wait_healthy()
            case _:
                return NotImplemented
        return None

    def anel(self, *words):
        done = self.ring.anel(*map(str, words))
        assert done.returncode == 0, done
        return done.stdout

    def position(self, name):
        readers = json.loads(self.anel("reader", "list", self.ring.data, "--json"))["readers"]
        return next((one["sequence"] for one in readers if one["name"] == name), None)


def check_trace(test, name, make_ring, kinds):
    wanted = (REPOSITORY / "tests" / "traces" / "consumers" / f"{name}.trace").read_text(encoding="utf-8")
    with contextlib.ExitStack() as stack:
        def begin_case():
            stack.close()
            return Player(make_ring(), kinds, stack)
        test.maxDiff = None
        test.assertEqual(wanted, "".join(played(wanted, begin_case)))
