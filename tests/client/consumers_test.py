"""The readers of Python, asyncio and C++ follow the traces in tests/traces/consumers."""

import subprocess
import unittest
from datetime import datetime, timezone

import msgpack
import zmq

import anel
from tests.client.consumer_traces import check_trace
from tests.support.harness import BINARIES, TIMEOUT
from tests.support.library_readers import READERS, AsyncioReader
from tests.support.ring import Ring, push_text


def one_node():
    return Ring(BINARIES, 1, feeds=True)


class Traces(unittest.TestCase):
    def test_names(self):
        check_trace(self, "names", one_node, READERS)

    def test_restores(self):
        check_trace(self, "restores", one_node, READERS)

    def test_folders(self):
        check_trace(self, "folders", one_node, READERS)


class Starts(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(one_node())
        self.ring.wait_healthy()
        for text in "one", "two":
            push_text(self.ring, 0, text)

    def first_read(self, kind, feed, **options):
        reader = kind(feed, name=kind.__name__, **options)
        self.addCleanup(reader.close)
        sequence = reader.read(TIMEOUT).sequence
        self.assertTrue(reader.done(TIMEOUT))
        return sequence

    def test_a_time_applies_only_to_a_new_name(self):
        start = datetime(2000, 1, 1, tzinfo=timezone.utc)
        for kind in READERS:
            self.assertEqual([self.first_read(kind, self.ring.feed(0), start=start) for _ in "ab"], [1, 2], kind)

    def test_closing_reports_a_takeover_that_no_call_has_seen(self):
        for kind in anel.Reader, AsyncioReader:
            first = kind(self.ring.feed(0), name=kind.__name__)
            first.read(TIMEOUT)
            self.first_read(kind, self.ring.feed(0))
            self.assertRaisesRegex(anel.Unreadable, "another reader has taken over the name", first.close)
            first.close()
        driver = [f"{BINARIES}/reader_driver", self.ring.feed(0), "committed", "", "", "Reader"]
        with subprocess.Popen(driver, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as first:
            print(TIMEOUT * 1000, file=first.stdin, flush=True)
            self.assertIn("message", first.stdout.readline() + first.stdout.readline())
            self.first_read(anel.Reader, self.ring.feed(0))
            self.assertIn("another reader has taken over the name", first.communicate()[1])

    def test_a_command_reports_a_takeover_when_it_is_stopped_and_when_it_goes_on(self):
        for stops in True, False:
            command = [f"{BINARIES}/anel", "watch", self.ring.feed(0), "--reader", f"sink-{stops}", "--raw", "--exec", "cat"]
            with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as first:
                first.stdout.readline()
                self.ring.anel("read", self.ring.data, "--reader", f"sink-{stops}").check_returncode()
                first.terminate() if stops else push_text(self.ring, 0, "three")
                self.assertIn("another reader has taken over the name", first.communicate(timeout=TIMEOUT)[1])
                self.assertEqual(first.returncode, 1)

    def test_a_late_commit_of_the_previous_process_moves_nothing_and_stops_nobody(self):
        with zmq.Context() as context, context.socket(zmq.REQ) as previous:
            previous.connect(self.ring.feed(0))

            def commit(sequence):
                previous.send(msgpack.packb([1, "commit", "Reader", f":{sequence}:", 1, 0, 7]))
                return msgpack.unpackb(previous.recv())[2].split(":")[1]
            self.assertEqual(commit(0), "0")
            with anel.Reader(self.ring.feed(0), name="Reader") as reader:
                reader.read(TIMEOUT)
                self.assertEqual(commit(2), "0")
                self.assertTrue(reader.done(TIMEOUT))


if __name__ == "__main__":
    unittest.main()
