"""The output is rotated while nodes are killed, paused at fail points and restarted. Readers of the files and of the feed
must receive each byte once."""

import glob
import itertools
import json
import os
import signal
import unittest

from tests.support.load import Load, arm, check, read_output, verify
from tests.support.process import BINARIES, FAST_FAILOVER, Output, Ring, file_bytes, is_stopped, main, push_text, wait_until
from tests.support.readers import ANEL, ReaderProcess

# Where a holder or whoever enters the new file may stand: before, in and behind everything that gives it its name.
PLACES = ("output.prepared", "rotate.sealed", "grant.before_link", "grant.linked", "manifest.write", "output.before_rename",
          "output.renamed")


def finished(ring):
    return sorted(glob.glob(os.path.join(ring.data, "output.0*.txt")))


def rotating_ring(nodes=3, **settings):
    short_files = {"ANEL_OUTPUT_BYTES": "20000", "ANEL_OUTPUT_SECONDS_MIN": "0"}
    return Ring(BINARIES, nodes, settings=FAST_FAILOVER | short_files | settings, feeds=True)


class Readers:
    """Everybody who may tail the output, from its first byte on."""

    def __init__(self, ring):
        # Debian's tail; a short interval, because it looks for another file only between two of them where it has no
        # events.
        self.tail = ReaderProcess(ring, "tail", "tail", "-n", "+1", "-s", "0.05", "-F", os.path.join(ring.data, "output.txt"))
        self.watch = ReaderProcess(ring, "watch", ANEL, "watch", ring.data, "--from", "start")
        self.sleeper = ReaderProcess(ring, "sleeper", ANEL, "watch", ring.data, "--from", "start")
        self.feed = ReaderProcess(ring, "feed", ANEL, "watch", *ring.feeds(), "--from", "start")
        self.all = (self.tail, self.watch, self.sleeper, self.feed)
        self.ring = ring

    def keep_up(self):
        """Whether tail is less than a quarter of a file behind. Files of these rings have no least age, and at full speed
        one has its name for 5 ms, in which tail may not get a processor."""
        files = map(os.stat, [os.path.join(self.ring.data, "output.txt"), *finished(self.ring)])
        written = sum({file.st_ino: file.st_size for file in files}.values())  # one may have two names
        return written - os.path.getsize(self.tail.path) < 5000

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for one in self.all:
            one.__exit__()

    def check(self, test, output):
        self.sleeper.process.send_signal(signal.SIGCONT)
        for one in self.all:
            one.check(test, output)


def messages_of(path):
    """Of JSON lines, those that are whole."""
    # In one read: line by line, the rest of a line that was half written would come as a line of its own.
    return [json.loads(line)["message"] for line in file_bytes(path).split(b"\n")[:-1]]


class Makers:
    """Who makes something else of each message: JSON lines, and rows of rotated files."""

    keep_up = None  # they need not

    def __init__(self, ring):
        self.ring = ring
        self.lines = ReaderProcess(ring, "lines", ANEL, "watch", ring.data, "--from", "start", "--json")
        self.sleeper = ReaderProcess(ring, "sleeper", ANEL, "watch", *ring.feeds(), "--from", "start", "--json")
        self.rows = os.path.join(ring.folder, "rows")
        self.export = ReaderProcess(ring, "export", ANEL, "export", ring.data, self.rows, "--follow")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for one in (self.lines, self.sleeper, self.export):
            one.__exit__()

    def check(self, test, output):
        self.sleeper.process.send_signal(signal.SIGCONT)
        messages = [text.decode() for text in Output(output).messages]
        for one in (self.lines, self.sleeper):
            wait_until(lambda one=one: len(messages_of(one.path)) >= len(messages), f"{one.path} has each message")
            test.assertEqual(messages_of(one.path), messages)
        check_rows(test, self.ring, self.rows)
        test.assertIsNone(self.export.process.poll(), self.export.errors)


def check_rows(test, ring, rows):
    """There is a file of rows for each rotated one, with its messages once and in their order."""
    newest = os.path.join(ring.data, "output.txt")
    for file in finished(ring):
        if os.path.samefile(file, newest):
            continue  # it is about to lose the name
        path = os.path.join(rows, os.path.basename(file).replace(".txt", ".jsonl"))
        wait_until(lambda path=path: os.path.exists(path), f"{path} is exported")
        with open(file, "rb") as written:
            test.assertEqual(messages_of(path), [text.decode() for text in Output(written.read()).messages])


class Rotation(unittest.TestCase):
    def test_file_and_feed_readers_get_every_byte_once_through_kills_and_pauses(self):
        self.kills_and_pauses(Readers)

    def test_readers_and_export_get_each_message_once_despite_kills_and_pauses(self):
        self.kills_and_pauses(Makers)

    def kills_and_pauses(self, kind):
        with rotating_ring() as ring, Load(ring) as load:
            ring.wait_healthy()
            with kind(ring) as readers:
                load.start_everywhere([0, 1, 2], batch=5, filler=100, may_push=readers.keep_up)
                load.wait_acks(20)
                readers.sleeper.process.send_signal(signal.SIGSTOP)
                for turn in range(3):
                    node = ring.nodes[turn]
                    node.kill()
                    load.wait_acks(30)
                    node.start()
                    ring.wait_healthy()
                    node.pause()
                    load.wait_acks(30)
                    node.resume()
                    ring.wait_healthy()
                load.finish()
                output = read_output(ring)
                self.assertGreater(len(finished(ring)), 3)
                readers.check(self, output)
            check(self, ring, load)
            for file in finished(ring):
                self.assertLessEqual(os.path.getsize(file), 20000)
                self.assertGreater(os.path.getsize(file), 10000)

    def test_a_node_frozen_at_any_point_of_a_rotation_does_no_harm(self):
        for place in PLACES:
            with self.subTest(place=place):
                self.one_place(place, "stop")

    def test_a_node_that_dies_at_any_point_of_a_rotation_does_no_harm(self):
        for place in PLACES:
            with self.subTest(place=place):
                self.one_place(place, "exit")

    def one_place(self, place, action):
        with rotating_ring() as ring, Load(ring) as load:
            ring.wait_healthy()
            with Readers(ring) as readers:
                load.start_everywhere([0, 1, 2], batch=5, filler=100, may_push=readers.keep_up)
                load.wait_acks(10)
                node = ring.nodes[0]
                # The first pass of a grant's points is the grant; a later one is a rotation, or another's new file.
                arm(ring, 0, f"{place}={action}@{2 if place.startswith('grant') else 1}")
                def reached():
                    return is_stopped(node) if action == "stop" else not node.running
                wait_until(lambda: reached() or ring.is_healthy(), "it joins")
                # Who opens the rounds begins the new files: where that is another, a new epoch decides anew who it is.
                others = itertools.cycle(ring.nodes[1:])

                def begin_another_epoch():
                    other = next(others)
                    other.kill()
                    files = len(finished(ring))
                    wait_until(lambda: reached() or len(finished(ring)) >= files + 2, "an epoch goes on in new files")
                    other.start()
                    wait_until(lambda: reached() or ring.is_healthy(), "the other one joins")
                wait_until(lambda: reached() or begin_another_epoch(), f"node 0 comes to {place}")
                before = len(finished(ring))
                load.wait_acks(20)
                wait_until(lambda: len(finished(ring)) >= before + 2, "the others went on in two more files")
                if action == "stop":
                    node.environment.pop("ANEL_FAIL_POINTS")
                    node.resume()
                else:
                    arm(ring, 0, "")
                ring.wait_healthy()
                load.wait_acks(10)
                load.finish()
                readers.check(self, read_output(ring))
            check(self, ring, load)

    def test_rotated_files_are_exported_while_the_ring_runs(self):
        with rotating_ring(nodes=1, ANEL_OUTPUT_BYTES="2000") as ring:
            ring.wait_healthy()
            rows = os.path.join(ring.folder, "rows")
            with ReaderProcess(ring, "export", ANEL, "export", ring.data, rows, "--follow"):
                for number in range(20):
                    push_text(ring, 0, f"message {number} " + "x" * 300)
                files = finished(ring)
                self.assertGreater(len(files), 2)
                names = [os.path.basename(file).replace(".txt", ".jsonl") for file in files]
                wait_until(lambda: os.path.isdir(rows) and set(names) <= set(os.listdir(rows)), "all are exported")
            for file, name in zip(files, names):
                with open(file, encoding="utf-8") as lines:
                    written = [line.rstrip("\n")[len("Mensagem: "):] for line in lines if line.startswith("Mensagem")]
                with open(os.path.join(rows, name), encoding="utf-8") as lines:
                    self.assertEqual([json.loads(line)["message"] for line in lines], written)

    def test_removed_and_modified_files_are_reported(self):
        with rotating_ring(nodes=1, ANEL_OUTPUT_BYTES="2000") as ring:
            ring.wait_healthy()
            for number in range(30):
                push_text(ring, 0, f"message {number} " + "x" * 300)
            output = read_output(ring)
            self.assertEqual(ring.anel("read", ring.data).stdout.encode(), output)
            first = finished(ring)[0]
            gone = os.path.getsize(first)
            os.remove(first)
            wait_until(lambda: ring.anel("prune", ring.data).returncode == 0, "a checkpoint covers the file")
            verify(self, ring)
            self.assertIn(f"removed: the 1 oldest, with output from byte 0 to {gone}",
                          ring.anel("verify", ring.data).stdout)
            for where in (ring.data, ring.feeds()[0]):
                rest = ring.anel("read", where)
                self.assertEqual((rest.returncode, rest.stdout.encode()), (0, output[gone:]), rest.stderr)
            ring.nodes[0].stop()
            ring.nodes[0].start()
            ring.wait_healthy()
            push_text(ring, 0, "behind")
            verify(self, ring)
            os.remove(finished(ring)[2])
            differs = ring.anel("verify", ring.data)
            self.assertEqual(differs.returncode, 1)
            self.assertIn("is missing, although older and newer files exist", differs.stderr)
            self.check_read_fails(ring, "is not there")
            os.remove(unreadable := finished(ring)[1])
            os.mkdir(unreadable)
            self.check_read_fails(ring, "(Is a directory|cannot be read)")

    def check_read_fails(self, ring, why):
        for options in [], ["-n", "99"]:
            short = ring.anel("read", ring.data, *options)
            self.assertEqual(short.returncode, 1)
            self.assertRegex(short.stderr, rf"^anel read: .*{why}.*\n$")

    def test_anel_watch_closes_the_files_that_it_has_read(self):
        with rotating_ring(nodes=1, ANEL_OUTPUT_BYTES="2000") as ring:
            ring.wait_healthy()
            while len(finished(ring)) < 2:
                push_text(ring, 0, "x" * 1000)
            with ReaderProcess(ring, "watch", ANEL, "watch", ring.data, "--from", "start") as watch:
                wait_until(lambda: watch.bytes == read_output(ring), "all is shown")

                def is_closed():
                    try:
                        return not any(os.path.samefile(link, finished(ring)[0])
                                       for link in glob.glob(f"/proc/{watch.process.pid}/fd/*"))
                    except FileNotFoundError:  # one was closed just now
                        return False
                wait_until(is_closed, "the first file is closed")


if __name__ == "__main__":
    main()
