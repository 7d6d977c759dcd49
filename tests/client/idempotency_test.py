"""`send` with an idempotency key, in Python and C++. node_test.py has the same for Node.js."""

import asyncio
import concurrent.futures
import os
import subprocess
import threading
import unittest

import anel
import anel.aio
from tests.support.harness import BINARIES, TIMEOUT
from tests.support.ring import FAST_FAILOVER, Ring, request_text, wait_until


class Cases:
    """Subclasses provide connect(nodes, key_file), which returns send(key, text). That returns a sequence or an error code."""

    def start(self, nodes=1, **settings):
        ring = self.enterContext(Ring(BINARIES, nodes, settings=settings))
        ring.wait_healthy()
        return ring

    def test_a_repeat_gets_the_original_sequence_and_a_conflict_does_not_stop_the_client(self):
        ring = self.start(2, ANEL_MESSAGE_BYTES="1024")
        one, other = self.connect(ring.address(0)), self.connect(ring.address(1))
        self.assertEqual([one("a", "first"), other("b", "second"), other("a", "first"), one("b", "second")], [1, 2, 1, 2])
        self.assertEqual([one("a", "changed"), one("c", "x" * 1025), one("c", "third")], ["idempotency_conflict", "too_large", 3])
        self.assertEqual([one("", "no key"), one("k" * 256, "long key"), one("k" * 255, "")], ["malformed", "malformed", 4])
        self.assertEqual((request_text(ring, 0, b"key=a", b"first"), request_text(ring, 0, b"key=d", b"text")), ("OK 1", "OK 5"))
        self.assertEqual(one("d", "text"), 5)
        self.assertEqual(ring.output().messages, [b"first", b"second", b"third", b"", b"text"])

    def test_two_workers_store_each_event_once_through_kills_and_freezes(self):
        ring, is_done = self.start(3, ANEL_HOP_DELAY_MS="2", **FAST_FAILOVER), threading.Event()

        def work(send):
            sequences = []
            while not is_done.is_set():
                sequences.append(send(f"event-{len(sequences) + 1}", f"{len(sequences) + 1}"))
            return sequences

        def serving():
            return ring.nodes[wait_until(lambda: ring.output().rounds, "a message is stored")[-1][-1][0]]
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            workers = [pool.submit(work, self.connect(ring.addresses())) for _ in range(2)]
            try:
                for fault, cure in ("kill", "start"), ("pause", "resume"):
                    getattr(node := serving(), fault)()
                    wait_until(lambda: serving() is not node, "another node serves the clients", step=0.1)
                    getattr(node, cure)()
                    ring.wait_healthy()
            finally:
                is_done.set()
        results = [worker.result() for worker in workers]
        self.assertEqual(results, [list(range(1, len(sequences) + 1)) for sequences in results])
        self.assertEqual(ring.output().messages, [b"%d" % sequence for sequence in max(results)])

    def test_a_rate_limit_only_delays_a_message(self):
        ring = self.start()
        ring.anel_key("new", "web", "--rate", "50000")
        ring.wait_needs_keys(0)
        send = self.connect(ring.addresses(), ring.key_file("web"))
        self.assertEqual([send("large", "x" * 80_000), send("small", "throttled")], [1, 2])


def outcome_of(send):
    try:
        return send().sequence
    except ValueError:
        return "malformed"
    except anel.Refused as error:
        assert isinstance(error, anel.IdempotencyConflict) == (error.code == "idempotency_conflict")
        return error.code


def close_expecting_no_conflict(close):
    try:
        close()
    except anel.Refused as error:
        assert error.code == "too_large", error


class Threads(Cases, unittest.TestCase):
    def connect(self, nodes, key_file=None):
        client = anel.Client(nodes, key_file=key_file)
        self.addCleanup(close_expecting_no_conflict, client.close)
        return lambda key, text: outcome_of(lambda: client.send(text, idempotency_key=key, timeout=TIMEOUT))

    def test_many_threads_share_a_client_that_also_sends_without_keys(self):
        ring = self.start()
        with anel.Client(ring.addresses()) as client, concurrent.futures.ThreadPoolExecutor(200) as pool:
            def send(number):
                return client.send(str(number), idempotency_key=str(number) if number % 3 else None, timeout=TIMEOUT).sequence
            sequences = list(pool.map(send, range(600)))
        messages = ring.output().messages
        self.assertEqual(([int(messages[sequence - 1]) for sequence in sequences], len(messages)), (list(range(600)), 600))

    def test_a_repeat_does_not_hide_the_loss_of_later_messages(self):
        ring = self.start()
        backup = os.path.join(ring.folder, "backup")
        client = anel.Client(ring.addresses())
        client.send("kept", idempotency_key="a")
        ring.anel("backup", ring.data, backup).check_returncode()
        self.assertEqual([client.send(text, idempotency_key=key).sequence for key, text in (("b", "lost"), ("a", "kept"))], [2, 1])
        ring.restore(backup)
        self.assertEqual(client.send("new", idempotency_key="c", timeout=TIMEOUT).sequence, 2)
        self.assertRaises(anel.Lost, client.close)

    def test_closing_reports_a_sent_message_as_unknown(self):
        ring = self.start()
        client = anel.Client(ring.addresses(), options=anel.Options(answer_timeout=600))
        client.send("opens the session")
        ring.nodes[0].pause()
        self.assertRaises(TimeoutError, client.send, "in doubt", idempotency_key="a", timeout=0)
        wait_until(lambda: client._session.backlog.keyed_in_flight, "the message is sent")
        self.assertRaises(anel.Unknown, client.close, 0)
        ring.nodes[0].resume()
        self.assertEqual(self.connect(ring.addresses())("a", "in doubt"), 2)


class Asyncio(Cases, unittest.TestCase):
    def connect(self, nodes, key_file=None):
        async def create():
            return anel.aio.Client(nodes, key_file=key_file)
        runner = self.enterContext(asyncio.Runner())
        client = runner.run(create())
        self.addCleanup(close_expecting_no_conflict, lambda: runner.run(client.close()))
        return lambda key, text: outcome_of(lambda: runner.run(asyncio.wait_for(client.send(text, idempotency_key=key), TIMEOUT)))

    def test_flush_waits_for_more_keyed_messages_than_may_be_in_flight(self):
        ring = self.start()

        async def body():
            async with anel.aio.Client(ring.addresses()) as client:
                sends = asyncio.gather(*(client.send(str(number), idempotency_key=str(number)) for number in range(2000)))
                await asyncio.sleep(0)  # lets the tasks start
                await client.flush()
                self.assertEqual(client.unsettled, 0)
                return [durable.sequence for durable in await sends]
        self.assertEqual(sorted(asyncio.run(asyncio.wait_for(body(), TIMEOUT))), list(range(1, 2001)))


class Cpp(Cases, unittest.TestCase):
    def connect(self, nodes, key_file=None):
        program = self.enterContext(subprocess.Popen([f"{BINARIES}/keyed_driver", nodes, *filter(None, [key_file])],
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.addCleanup(program.kill)

        def send(key, text):
            print(key, text, file=program.stdin, flush=True)
            answer = program.stdout.readline().strip()
            return int(answer) if answer.isdigit() else answer
        return send


if __name__ == "__main__":
    unittest.main()
