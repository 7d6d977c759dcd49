"""Tests the Python client's API, both against a real ring and with no ring running."""

import asyncio
import concurrent.futures
import math
import os
import re
import subprocess
import sys
import threading
import time
import unittest
from unittest import mock

import anel
import anel.aio
from tests.support.harness import BINARIES, REPOSITORY
from tests.support.ports import free_ports
from tests.support.ring import Dealer, Ring, wait_until

PACKAGE = REPOSITORY / "client" / "python"


class OnOneRing(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ring = Ring(BINARIES, nodes=3)
        cls.ring.start()
        cls.addClassCleanup(cls.ring.__exit__, None, None, None)
        cls.ring.wait_healthy()

    def times_in_output(self, text):
        return self.ring.output().messages.count(text.encode())

    def told_to_a_late_hello(self, client_id, instance):
        with Dealer(self.ring, 2, client_id, instance) as late:
            return late.hello(sent=1)

    def test_a_with_block_flushes_the_messages_and_closes_the_session(self):
        with anel.Client(self.ring.addresses(), "sync") as client:
            durable = client.send("sync one", timeout=20)
            self.assertEqual(self.ring.output().messages[durable.sequence - 1], b"sync one")
            futures = [client.push(b"sync %d" % number, number) for number in range(1000)]
            client.flush(20)
            self.assertEqual({future.done() for future in futures}, {True})
        self.assertEqual(self.told_to_a_late_hello("sync", client.instance)[3], "session_retired")
        with self.assertRaises(anel.Closed):
            client.push("late")
        client.close()

    def test_an_async_with_block_flushes_the_messages_and_closes_the_session(self):
        async def body():
            async with anel.aio.Client(self.ring.addresses(), "aio") as client:
                durable = await client.send("aio one")
                self.assertEqual(self.ring.output().messages[durable.sequence - 1], b"aio one")
                given_up = await client.push("aio cancelled")
                given_up.cancel()
                await asyncio.gather(*(client.send(f"aio {number}") for number in range(300)))
                await client.flush()
            with self.assertRaises(anel.Closed):
                await client.send("late")
            await client.close()
            return client.instance
        instance = asyncio.run(asyncio.wait_for(body(), 30))
        self.assertEqual(self.told_to_a_late_hello("aio", instance)[3], "session_retired")
        self.assertEqual(self.times_in_output("aio cancelled"), 1)

    def test_pushes_from_several_tasks_are_written_in_call_order(self):
        async def push(client, called):
            for _ in range(30):
                called.append(f"{client.client_id} {len(called)}".encode())
                await client.push(called[-1])

        async def body(window, called):
            async with anel.aio.Client(self.ring.addresses(), options=anel.Options(window_messages=window)) as client:
                others = asyncio.gather(*(push(client, called) for _ in range(4)))
                await push(client, called)  # its first call lets the loop run, and then the others begin
                await others
                await client.flush()
        for window in (3, 1000):
            with self.subTest(window):
                called = []
                asyncio.run(asyncio.wait_for(body(window, called), 60))
                self.assertEqual([one for one in self.ring.output().messages if one in called], called)

    def test_flush_and_close_return_while_another_task_is_sending(self):
        async def send(client):
            with self.assertRaises(anel.Closed):
                for _ in range(100):
                    await client.send("again and again")

        async def body():
            client = anel.aio.Client(self.ring.addresses())
            sender = asyncio.create_task(send(client))
            await client.send("before the flush")
            future = await client.push("flushed")
            await client.flush()
            self.assertEqual((future.done(), sender.done()), (True, False))
            await client.close(None)
            await sender
        asyncio.run(asyncio.wait_for(body(), 60))

    def test_close_waits_for_blocked_pushes_and_refuses_new_ones(self):
        async def body():
            client = anel.aio.Client(self.ring.addresses(), options=anel.Options(window_messages=2))
            calls = [*(client.send("early") for _ in range(3)), client.close(None), client.send("late")]
            return await asyncio.gather(*calls, return_exceptions=True)
        self.assertEqual([type(one) for one in asyncio.run(asyncio.wait_for(body(), 60))],
                         [anel.Durable] * 3 + [type(None), anel.Closed])

    def test_a_reply_delayed_by_a_busy_event_loop_does_not_time_out(self):
        async def body():
            async with anel.aio.Client(self.ring.addresses(), options=anel.Options(answer_timeout=600)) as client:
                await client.send("before the work")
                future = await client.push("during the work")
                with mock.patch.object(client._links, "receive", list):
                    client._pump()  # sends, and reads nothing
                wait_until(client._links.is_ready, "the ack has come")
                with mock.patch("anel.shell.monotonic", lambda: time.monotonic() + 601):
                    client._pump()
                self.assertEqual((future.done(), client.last_error), (True, None))
        asyncio.run(body())

    def test_the_examples_in_the_guide_run(self):
        guide = (REPOSITORY / "docs" / "guides" / "python.md").read_text(encoding="utf-8")
        # python_logging_test.py and reader_test.py run the others.
        examples = re.findall(r"^```python\n([^`]*)```\n\n```text\n([^`]*)```", guide, re.M)
        self.assertEqual(len(examples), 4)
        with anel.Client(self.ring.addresses()) as client:
            before = client.send("before the examples").sequence
        for block, shown in examples:
            code = block.replace('"127.0.0.1:5001..5003"', repr(self.ring.addresses()))
            self.assertNotIn(":5001.", code)
            done = subprocess.run([sys.executable, "-c", code], env=dict(os.environ, PYTHONPATH=str(PACKAGE)),
                                  timeout=60, capture_output=True, text=True, check=False)
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            self.assertIn(done.stdout, (f"{before + int(shown)}\n", "None\n"))  # None: it had to be sent again
        self.assertEqual([self.times_in_output(f"{word} 999") for word in ("message", "posted", "task")], [1, 1, 1])
        self.assertEqual(self.times_in_output("order 17 paid"), 1)

    def test_post_push_and_send_calls_are_written_in_call_order(self):
        async def body():
            async with anel.aio.Client(self.ring.addresses(), options=anel.Options(window_messages=5)) as client:
                for number in range(300, 330):
                    await (client.post, client.push, client.send)[number % 3](f"mixed {number}")
        with anel.Client(self.ring.addresses(), options=anel.Options(window_messages=5)) as client:
            calls = [client.post] * 7 + [client.send] * 3 + [client.push, client.send, client.post]
            for number in range(300):
                calls[number % len(calls)](f"mixed {number}")
        asyncio.run(asyncio.wait_for(body(), 60))
        self.assertEqual([one for one in self.ring.output().messages if one.startswith(b"mixed ")],
                         [b"mixed %d" % number for number in range(330)])

    def test_a_huge_timeout_means_no_limit(self):
        for number, huge in enumerate((math.inf, 1e300, 10**400)):
            options = anel.Options(answer_timeout=huge, window_messages=1)
            client = anel.Client(self.ring.addresses(), options=options)
            client.send("huge", timeout=huge)
            client.post("huge", timeout=huge)
            client.push("huge", timeout=huge)
            client.flush(huge)
            client.close(huge)
            with anel.Producer(self.ring.addresses(), f"huge {number}", state=None, save_state=len) as producer:
                producer.post(producer.resume(huge) + 1, "huge", timeout=huge)
                producer.flush(huge)

            async def body(huge=huge, options=options):
                client = anel.aio.Client(self.ring.addresses(), options=options)
                await client.push("huge")
                await client.close(huge)
            asyncio.run(body())
        self.assertEqual(self.ring.output().messages.count(b"huge"), 15)

    def test_a_non_numeric_timeout_is_refused_before_the_message_is_accepted(self):
        with anel.Client(self.ring.addresses()) as client:
            for bad, error in ((math.nan, ValueError), ("3", TypeError)):
                for call in client.send, client.post, client.push:
                    self.assertRaises(error, call, "never", timeout=bad)
                for call in client.flush, client.close, anel.Reader("127.0.0.1:1").read:
                    self.assertRaises(error, call, bad)
            client.send("still open")
        self.assertNotIn(b"never", self.ring.output().messages)

    def test_a_single_send_needs_no_background_thread(self):
        with mock.patch("anel.loan.TIMEOUT", 60), anel.Client(self.ring.addresses()) as client:
            wait_until(lambda: client.send("until it is lent") and client._loan, "the link is lent")
            with mock.patch.object(client, "_pump") as pump:
                sequences = [client.send(f"lone {number}").sequence for number in range(3)]
            pump.assert_not_called()
        messages = self.ring.output().messages
        self.assertEqual([messages[sequence - 1] for sequence in sequences], [b"lone 0", b"lone 1", b"lone 2"])

    def test_concurrent_threads_each_get_their_own_send_and_flush_results(self):
        def send(name):
            for number in range(100):
                yield client.send(f"{name} {number}", timeout=60).sequence, f"{name} {number}".encode()
                if number % 9 == 0:
                    client.flush(60)
        with anel.Client(self.ring.addresses()) as client, concurrent.futures.ThreadPoolExecutor() as pool:
            told = sum(pool.map(list, [send("left"), send("right")]), [])
        written = [one for one in enumerate(self.ring.output().messages, 1) if one[1].startswith((b"left", b"right"))]
        self.assertEqual(sorted(text for _, text in told), sorted(text for _, text in written))
        self.assertLessEqual({one for one in told if one[0] is not None}, set(written))

    def test_closing_without_bye_keeps_the_session_open(self):
        client = anel.Client(self.ring.addresses(), "kept")
        client.send("kept", timeout=20)
        client.close(bye=False)
        self.assertEqual(self.told_to_a_late_hello("kept", client.instance)[:3], ["welcome", "kept", 1])

    def test_a_client_that_loses_its_client_id_is_notified(self):
        with self.assertRaises(anel.Refused) as raised:
            with anel.Client(self.ring.addresses(), "shared") as first:
                first.send("shared 1", timeout=20)
                with anel.Client(self.ring.addresses(), "shared", options=anel.Options(first_node=1)) as second:
                    second.send("shared 2", timeout=20)
                    future = first.push("shared 3")
                    self.assertEqual(future.exception(20).code, "conflict")
                    with self.assertRaises(anel.Refused) as refused:
                        first.push("shared 4")
                    self.assertEqual(refused.exception.code, "conflict")
        self.assertEqual(raised.exception.code, "conflict")  # also told by the end of the block
        self.assertEqual(self.times_in_output("shared 3"), 0)

    def test_a_host_name_is_resolved(self):
        with anel.Client(f"localhost:{self.ring.nodes[0].port}") as client:
            client.send("by name", timeout=20)
        self.assertEqual(self.times_in_output("by name"), 1)

    def test_a_callback_may_push_but_may_not_block(self):
        told = []

        def callback(_):
            try:
                told.append(client.push("from a callback"))
                client.send("never")
            except RuntimeError as error:
                told.append(error)
        # The client's thread begins late, because the callback of a future that is done would run on this thread.
        has_callback = threading.Event()

        class Late(anel.Client):
            def _run(self):
                has_callback.wait(60)
                super()._run()
        # The window is as good as empty when the callback of the only message runs.
        with Late(self.ring.addresses(), options=anel.Options(window_messages=1)) as client:
            client.push("first").add_done_callback(callback)
            has_callback.set()
            wait_until(lambda: len(told) == 2, "the callback ran")
            told[0].result(20)
        self.assertIn("callback", str(told[1]))
        self.assertEqual(self.times_in_output("from a callback"), 1)

    def test_each_thread_keeps_its_message_order_when_threads_push_concurrently(self):
        with anel.Client(self.ring.addresses(), options=anel.Options(window_messages=100)) as client:
            def push(name):
                for number in range(500):
                    client.push(f"{name} {number}")
            threads = [threading.Thread(target=push, args=(f"thread-{one}",)) for one in range(3)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
        messages = [one.decode() for one in self.ring.output().messages]
        for one in range(3):
            self.assertEqual([text for text in messages if text.startswith(f"thread-{one} ")],
                             [f"thread-{one} {number}" for number in range(500)])


class WithSmallLimits(unittest.TestCase):
    """Nodes that take less than clients may know before the first welcome, and cut connections that bring more."""

    def test_an_oversized_message_is_refused_without_blocking_later_messages(self):
        with Ring(BINARIES, nodes=1, settings={"ANEL_MESSAGE_BYTES": "1KiB"}) as ring:
            with anel.Client(ring.addresses()) as client:
                futures = [client.push(text) for text in ("before", "x" * 9000, "y" * 1500, "behind")]
                codes = [getattr(future.exception(20), "code", None) for future in futures]
                self.assertEqual(codes, [None, "too_large", "too_large", None])
                with self.assertRaises(anel.Refused):
                    client.flush()
            self.assertEqual(ring.output().messages, [b"before", b"behind"])
            sent = ring.anel("send", "-", input="before\n" + "x" * 9000 + "\nbehind\n")
            self.assertNotEqual(sent.returncode, 0)
            self.assertIn("too_large", sent.stderr)
            self.assertEqual(ring.output().messages[2:], [b"before", b"behind"])

    def test_the_failure_of_a_posted_message_is_reported(self):
        texts = ("before", "x" * 1500, "y" * 1500, "behind")

        async def body():
            client = anel.aio.Client(ring.addresses())
            for text in texts:
                await client.post(text)
            ring.start()
            with self.assertRaisesRegex(anel.Refused, "too_large"):
                await client.close(60)
            return client.failed
        ring = Ring(BINARIES, nodes=1, settings={"ANEL_MESSAGE_BYTES": "1KiB"})
        self.addCleanup(ring.__exit__, None, None, None)
        with self.assertLogs("anel") as logs:
            client = anel.Client(ring.addresses())
            for text in texts:  # no node has told its limit yet
                client.post(text)
            ring.start()
            self.assertRaisesRegex(anel.Refused, "too_large", client.close, 60)
            ring.stop()
            self.assertEqual((client.failed, asyncio.run(body())), (2, 2))
        self.assertEqual(["posted messages have failed: too_large" in line for line in logs.output], [True, True])
        self.assertEqual(ring.output().messages, [b"before", b"behind"] * 2)


class WithoutARing(unittest.TestCase):
    def setUp(self):
        self.nodes = f"127.0.0.1:{free_ports(1)[0]}"

    def test_the_client_keeps_retrying_after_a_blocking_call_times_out(self):
        client = anel.Client(self.nodes, options=anel.Options(window_messages=2))
        with self.assertRaisesRegex(TimeoutError, "no ack after 0.05 s"):
            client.send("one", timeout=0.05)
        future = client.push("two")
        with self.assertRaises(anel.Refused) as full:
            client.push("three", timeout=0.05)
        self.assertEqual(full.exception.code, "would_block")
        with self.assertRaisesRegex(TimeoutError, "2 messages"):
            client.flush(timeout=0.05)
        wait_until(lambda: "refused" in str(client.last_error), "the client says what is wrong")
        with self.assertRaises(anel.Closed):
            client.close(timeout=0.05)
        self.assertIsInstance(future.exception(0), anel.Closed)

    def test_close_fails_a_pending_message_after_an_asyncio_call_times_out(self):
        async def body():
            client = anel.aio.Client(self.nodes, options=anel.Options(window_messages=1))
            future = await client.push("one")
            for waiting in (client.push("two"), client.flush()):
                with self.assertRaises(TimeoutError):
                    await asyncio.wait_for(waiting, 0.05)
            with self.assertRaises(anel.Closed):
                await client.close(timeout=0.05)
            with self.assertRaises(anel.Closed):
                await future
        asyncio.run(body())

    def test_all_waiting_threads_are_notified_of_a_lost_message(self):
        client = anel.Client(self.nodes)
        client.push("lost")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            flush = pool.submit(client.flush, 60)
            wait_until(lambda: client._waiters, "the flush waits")
            self.assertRaises(anel.Closed, client.close, 0)
            self.assertRaises(anel.Closed, flush.result)
        client.close()

    def test_all_waiting_tasks_are_notified_of_a_lost_message(self):
        async def body():
            client = anel.aio.Client(self.nodes)
            future = await client.push("lost")
            return await asyncio.gather(future, client.flush(), client.flush(), client.close(0), return_exceptions=True)
        self.assertEqual([type(one) for one in asyncio.run(body())], [anel.Closed] * 4)

    def test_small_messages_leave_room_in_the_send_window_for_a_large_message(self):
        with mock.patch.object(anel.Client, "_take_fresh"):  # as when its thread has not had its turn
            client = anel.Client(self.nodes, options=anel.Options(window_bytes=1500))
            for text in ["small"] * 10 + ["x" * 1000] * 2:
                client.push(text, timeout=0)
            self.assertRaisesRegex(anel.Refused, "would_block", client.push, "x" * 1000, timeout=0)
            self.assertRaises(anel.Closed, client.close, 0)

    def test_flush_raises_for_a_message_that_close_is_abandoning(self):
        told = []
        with mock.patch.object(anel.Client, "_take_fresh"), concurrent.futures.ThreadPoolExecutor() as pool:
            client = anel.Client(self.nodes)
            client.push("lost").add_done_callback(lambda _: told.append(pool.submit(client.flush, 20).exception()))
            self.assertRaises(anel.Closed, client.close, 0)
        self.assertIsInstance(told[0], anel.Closed)

    def test_an_unsendable_message_is_refused_immediately(self):
        with anel.Client(self.nodes) as client:
            for bad in (5, None, ["a"]):
                with self.subTest(bad), self.assertRaises(TypeError):
                    client.push(bad)
            for time_, error in ((1.5, TypeError), (2**63, ValueError)):
                with self.subTest(time_), self.assertRaises(error):
                    client.push("a", time_)
            with self.assertRaises(UnicodeEncodeError):
                client.push("\ud800")
            with self.assertRaises(anel.Refused) as raised:
                client.push("x" * (1024 * 1024 + 1))
            self.assertEqual(raised.exception.code, "too_large")
            self.assertEqual(client.unsettled, 0)  # so the end of the block has nothing to wait for
        for client_id in ("", "x" * 65, "anon:1"):
            with self.subTest(client_id), self.assertRaises(ValueError):
                anel.Client(self.nodes, client_id)


class WithASlowNameServer(unittest.TestCase):
    def check(self, reader, read_briefly):
        """Reads end while the look-up goes on, and a later one gets its answer."""
        may_answer = threading.Event()
        answers = ["the first answer"]

        def look_up(*_, **__):
            answer = answers.pop() if answers else "a later answer"
            may_answer.wait(20)
            raise OSError(answer)
        with mock.patch("socket.getaddrinfo", look_up):
            wait_until(lambda: read_briefly() or not answers, "the look-up has begun")
            self.assertIsNone(reader.last_error)
            may_answer.set()
            wait_until(lambda: read_briefly() or reader.last_error, "the reader has an answer")
        self.assertIn("the first answer", reader.last_error.text)

    def test_a_reader_respects_its_timeout(self):
        reader = anel.Reader("slow.invalid:7000")
        self.check(reader, lambda: reader.read(0))

    def test_a_cancelled_read_does_not_discard_a_pending_dns_lookup(self):
        async def read():
            with self.assertRaises(TimeoutError):
                await asyncio.wait_for(reader.read(), 0.01)
        reader = anel.aio.Reader("slow.invalid:7000")
        with asyncio.Runner() as runner:
            self.check(reader, lambda: runner.run(read()))


if __name__ == "__main__":
    unittest.main()
