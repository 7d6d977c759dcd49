"""Tests the Python client in programs that are interrupted, fork, run under gevent, or exit without calling `close`."""

import asyncio
import collections
import contextlib
import gc
import importlib.util
import itertools
import os
import subprocess
import sys
import threading
import unittest
from unittest import mock

from tests.support.harness import REPOSITORY

PACKAGE = REPOSITORY / "client" / "python"

import anel
import anel.aio
from anel.link import Link
from tests.support.harness import BINARIES
from tests.support.ports import free_ports
from tests.support.ring import Ring, end_session, wait_until


def run_program(code, *arguments, seconds=60):
    """Runs it as a program of its own. @return exit code, standard output, standard error."""
    # Python 3.12 and later call each fork of a process with threads deprecated.
    command = [sys.executable, "-W", "ignore::DeprecationWarning", "-c", code, *arguments]
    done = subprocess.run(command, env=dict(os.environ, PYTHONPATH=str(PACKAGE)), capture_output=True, text=True,
                          timeout=seconds, check=False)
    return done.returncode, done.stdout, done.stderr


class Interrupt(BaseException):
    """What a signal handler raises."""


def interrupt_at(place, call):
    """Raises in the middle of `call`, where a signal could be handled for the so-manieth time.

    Python handles signals where functions begin and end, but not between the `__enter__` of a lock and its block.
    @return false: the call was over before.
    """
    left = place

    def event(_frame, kind, function):
        nonlocal left
        if kind in ("call", "return") or kind == "c_return" and function.__name__ != "__enter__":
            left -= 1
            if left < 0:
                sys.setprofile(None)
                raise Interrupt
    gc.disable()  # what it calls would only print the exception
    try:
        sys.setprofile(event)
        call()
        return left < 0
    except Interrupt:
        return True
    except RuntimeError as error:  # Condition.wait of the standard library says so instead
        if isinstance(error.__context__, Interrupt):
            return True
        raise
    finally:
        sys.setprofile(None)
        gc.enable()


class OnOneRing(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ring = Ring(BINARIES, nodes=1)
        cls.ring.start()
        cls.addClassCleanup(cls.ring.__exit__, None, None, None)
        cls.ring.wait_healthy()

    def times_in_output(self, text):
        return self.ring.output().messages.count(text.encode())

    def test_a_program_that_ends_without_close_keeps_its_messages(self):
        head = """
import asyncio, atexit, multiprocessing, sys, threading
atexit.register(lambda: last_hook())  # runs after that of the library
def last_hook(): pass
import anel, anel.aio
anel.exit_hook.CLOSE_TIMEOUT = anel.client.CLOSE_TIMEOUT = 50
nodes, text = sys.argv[1:]
def post(client=None):
    client = client or anel.Client(nodes)
    for _ in range(1000):
        client.post(text)
async def post_in_loop():
    client = anel.aio.Client(nodes)
    for _ in range(1000):
        await client.push(text)
def producer():
    producer = anel.Producer(nodes, text, state=None, save_state=str)
    producer.resume()
    for number in range(1, 1001):
        producer.post(number, text)
    return producer
"""
        for name, program in {
            "a client": "post()",
            "a thread": "threading.Thread(target=post).start()",
            "a child": "multiprocessing.get_context('fork').Process(target=post).start()",
            "a later exit hook": "client = anel.Client(nodes); last_hook = lambda: post(client)",
            "a closed loop": "asyncio.run(post_in_loop())",
            "a stopped loop": "loop = asyncio.new_event_loop(); loop.run_until_complete(post_in_loop())",
            "a loop on a daemon thread": "loop = asyncio.new_event_loop(); threading.Thread(target=loop.run_forever, daemon=True)"
                                         ".start(); asyncio.run_coroutine_threadsafe(post_in_loop(), loop).result()",
            "a producer": "producer()",
            "a producer's block": "with producer(): pass\nimport os; os._exit(0)",
        }.items():
            with self.subTest(name):
                self.assertEqual(run_program(head + program, self.ring.addresses(), name), (0, "", ""))
                self.assertEqual(self.times_in_output(name), 1000)

    def test_a_client_without_a_ring_does_not_keep_others_from_delivering_at_exit(self):
        _, _, err = run_program("""
import asyncio, sys, anel.aio
anel.exit_hook.CLOSE_TIMEOUT = 50
async def main():
    await anel.aio.Client(sys.argv[1]).post("beside a dead ring")
asyncio.run(main())
class Hopeless:
    def _wait_at_exit(self, timeout):
        assert timeout <= 25 or len(anel.exit_hook._clients) == 1
    def _report_at_exit(self):
        pass
anel.exit_hook.add(Hopeless())
""", self.ring.addresses())
        self.assertEqual((err, self.times_in_output("beside a dead ring")), ("", 1))

    def test_an_exception_in_a_signal_handler_leaves_the_client_consistent(self):
        client = anel.Client(self.ring.addresses())
        calls = {
            "push": lambda: client.push("interrupted"),
            "post": lambda: client.post("interrupted"),
            "send": lambda: client.send("interrupted", timeout=20),
            "flush": lambda: client.flush(20),
            "result": lambda: client.push("interrupted").result(20),
            "callback": lambda: client.push("interrupted").add_done_callback(str),
        }
        for name, call in calls.items():
            place = 0
            while interrupt_at(place, call):
                with self.subTest(name, place=place):
                    client.push("after it").result(20)
                    client.flush(20)
                place += 1
            self.assertGreater(place, 10, name)
        place = 0
        while interrupt_at(place, client.close):
            client.close(20)
            client = anel.Client(self.ring.addresses())
            client.push("before close")
            place += 1
        self.assertGreater(place, 10, "close")

    def test_an_exception_during_send_causes_no_loss_or_duplicates(self):
        with anel.Client(self.ring.addresses()) as client:
            for place in itertools.count():
                wait_until(lambda: client.send("until it is lent", timeout=20) and client._loan, "the link is lent")
                was_interrupted = interrupt_at(place, lambda: client.send(f"cut at {place}", timeout=20))
                client.send(f"after the cut at {place}", timeout=20)
                if not was_interrupted:
                    break
        self.assertGreater(place, 20)
        counts = collections.Counter(self.ring.output().messages)
        self.assertEqual({counts[b"cut at %d" % one] for one in range(place)}, {0, 1})
        self.assertEqual({counts[b"after the cut at %d" % one] for one in range(place)}, {1})

    def test_an_interrupted_send_releases_the_connection_lock(self):
        def interrupt_with_the_lock(link, frame):
            if threading.current_thread() is not caller:
                return real_send(link, frame)
            client._loan._lock.acquire()
            raise Interrupt

        def call():
            with mock.patch.object(Link, "send", interrupt_with_the_lock), contextlib.suppress(Interrupt):
                client.send("left with the lock")
        real_send = Link.send
        caller = threading.Thread(target=call, daemon=True)  # so that a hang fails the test
        with anel.Client(self.ring.addresses(), options=anel.Options(answer_timeout=800)) as client:
            wait_until(lambda: client.send("until it is lent", timeout=20) and client._loan, "the link is lent")
            caller.start()
            wait_until(lambda: not caller.is_alive(), "the send returns")
            client.send("after the lock", timeout=20)
        self.assertEqual(self.ring.output().messages[-2:], [b"left with the lock", b"after the lock"])

    def test_a_signal_handler_may_send_while_another_send_is_in_progress(self):
        def send_within(link, frame):
            if threading.current_thread() is threading.main_thread():
                client.send("inner", timeout=20)
            real_send(link, frame)
        real_send = Link.send
        patient = anel.Options(answer_timeout=800)  # so that no timeout brings the link back
        with anel.Client(self.ring.addresses(), options=patient) as client:
            wait_until(lambda: client.send("until it is lent", timeout=20) and client._loan, "the link is lent")
            with mock.patch.object(Link, "send", send_within):
                client.send("outer", timeout=20)
            client.send("last", timeout=20)
        self.assertEqual(self.ring.output().messages[-3:], [b"outer", b"inner", b"last"])

    def test_a_cancelled_push_is_not_queued(self):
        async def body():
            taken = cancelled = 0
            async with anel.aio.Client(self.ring.addresses(), options=anel.Options(window_messages=2)) as client:
                for number in range(100):
                    if number % 2:
                        await client.flush()  # then a message goes out at once, else it waits for capacity
                    task = asyncio.create_task(client.push(f"cancelled {number}"))
                    for _ in range(number % 5):
                        await asyncio.sleep(0)
                    task.cancel()
                    try:
                        await task
                        taken += 1
                    except asyncio.CancelledError:
                        cancelled += 1
                await client.flush()
            return taken, cancelled
        taken, cancelled = asyncio.run(asyncio.wait_for(body(), 60))
        self.assertGreater(taken, 0)
        self.assertGreater(cancelled, 0)
        self.assertEqual(sum(one.startswith(b"cancelled ") for one in self.ring.output().messages), taken)

    def test_flush_reports_a_queued_message_whose_send_was_cancelled(self):
        async def body():
            async with anel.aio.Client(self.ring.addresses()) as client:
                await client.send("before it")
                with self.assertRaises(TimeoutError):
                    async with asyncio.timeout(0):
                        await client.send("send cancelled")
                await client.flush()
        asyncio.run(asyncio.wait_for(body(), 60))
        self.assertEqual(self.times_in_output("send cancelled"), 1)

    def test_using_the_client_after_a_fork_fails_only_in_the_child(self):
        code, out, err = run_program("""
import asyncio, os, sys, anel, anel.aio

def in_child(body):
    child = os.fork()
    if child == 0:
        body()
        sys.exit(7)  # with all that a program does at its end
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 7

def refused(call):
    try:
        call()
    except RuntimeError as error:
        assert f"process {os.getppid()} before a fork" in str(error), error
    else:
        sys.exit("no error")

def calls():
    for call in (client.push, client.post, client.send):
        refused(lambda: call("child"))
    for call in (client.flush, client.close):
        refused(call)

def own_client():
    with anel.Client(sys.argv[1]) as own:
        own.send("own client of a child")

def leaves_the_block():
    client.__exit__(None, None, None)

def drops_it():
    global client
    del client

with anel.Client(sys.argv[1]) as client:
    for number, body in enumerate([calls, own_client, leaves_the_block, drops_it]):
        client.push(f"parent {number}")  # perhaps under way while it forks
        in_child(body)
        client.send(f"parent again {number}", timeout=20)

async def main():
    async with anel.aio.Client(sys.argv[1]) as client:
        await client.send("async parent")
        child = os.fork()
        if child == 0:
            for call in (client.push("child"), client.send("child"), client.flush(), client.close()):
                refused(lambda: call.send(None))
            os._exit(7)
        assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 7
        await client.send("async parent again")

asyncio.run(main())
""", self.ring.addresses())
        self.assertEqual((code, out, err), (0, "", ""))
        self.assertEqual(self.times_in_output("child"), 0)
        for text in ("own client of a child", "parent 3", "parent again 3", "async parent again"):
            self.assertEqual(self.times_in_output(text), 1, text)

    def test_the_zeromq_context_of_the_application_does_not_affect_the_client(self):
        self.assertEqual(run_program("""
import sys, anel, zmq
zmq.Context.instance().setsockopt(zmq.MAXMSGSIZE, 1)
with anel.Client(sys.argv[1]) as client:
    client.send("with the defaults of the application")
    zmq.Context.instance().destroy()
    client.send("without its context")
""", self.ring.addresses()), (0, "", ""))

    def test_every_caller_gets_an_error_if_the_thread_dies_and_cannot_close_its_link(self):
        for broken in "_pump", "_wait":
            code, _, err = run_program("""
import sys, time, anel, anel.link
from concurrent.futures import ThreadPoolExecutor
client = anel.Client(sys.argv[1], options=anel.Options(window_messages=3))
client.send("before the thread dies")
anel.link.Link.send = lambda *_: None
calls = [client.push("never sent")]
calls[0].add_done_callback(sys.exit)
with ThreadPoolExecutor(4) as pool:
    calls += [pool.submit(client.send, "never sent") for _ in range(3)] + [pool.submit(client.flush)]
    while not client._waiters:
        time.sleep(0.01)
    anel.link.Link.close = lambda *_: 1 / 0
    setattr(client, sys.argv[2], lambda: 1 / 0)
    client._wake()
for call in calls:
    assert "internal error in the client: ZeroDivisionError" in call.exception().text
client._thread.join()
try:
    client.close(None)
except anel.Error:
    pass
""", self.ring.addresses(), broken)
            self.assertEqual(code, 0, err)

    @unittest.skipUnless(importlib.util.find_spec("gevent"), "python3-gevent is not installed")
    def test_other_greenlets_run_while_the_client_waits_under_gevent(self):
        code, out, err = run_program("""
import sys
from gevent import monkey
monkey.patch_all()
import anel, gevent

turns = 0
def others():
    global turns
    while True:
        turns += 1
        gevent.sleep(0)

gevent.spawn(others)
with anel.Client(sys.argv[1]) as client:
    senders = [gevent.spawn(client.send, f"greenlet {number}", timeout=20) for number in range(10)]
    gevent.joinall(senders, raise_error=True)
    before = turns
    client.push("by gevent").result(20)
    assert turns > before
""", self.ring.addresses())
        self.assertEqual((code, out, err), (0, "", ""))
        self.assertEqual(self.times_in_output("by gevent"), 1)


class WithoutSessions(unittest.TestCase):
    def test_an_idle_client_reconnects_each_time_its_session_ends(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            with anel.Client(ring.addresses(), "idle") as client:
                wanted = []
                for turn in range(3):
                    before = client.instance
                    for text in (f"idle {turn}", f"idle again {turn}"):
                        client.send(text, timeout=20)
                        wanted.append(text.encode())
                    self.assertEqual(client.instance != before, turn > 0)
                    end_session(ring, "idle")
            self.assertEqual(ring.output().messages, wanted)

    def test_the_reason_for_a_failed_session_is_reported(self):
        with Ring(BINARIES, nodes=1, settings={"ANEL_SESSIONS": "1"}) as ring:
            ring.wait_healthy()
            with anel.Client(ring.addresses()) as first:
                first.send("first", timeout=20)
                second = anel.Client(ring.addresses())
                future = second.push("second")
                wait_until(lambda: "too_many_sessions" in str(second.last_error), "the second client is told why")
                with self.assertRaisesRegex(anel.Closed, "^too_many_sessions: gave up: .* raise ANEL_SESSIONS"):
                    second.close(timeout=0)
                self.assertIsInstance(future.exception(0), anel.Closed)


class WithoutARing(unittest.TestCase):
    def setUp(self):
        self.nodes = f"127.0.0.1:{free_ports(1)[0]}"

    def test_a_program_that_exits_without_close_warns_of_unacked_messages(self):
        threads = "import sys, anel; client = anel.Client(sys.argv[1], 'tea'); [client.push('m') for _ in range(3)]"
        loop = """
import asyncio, sys, anel.aio
async def main():
    client = anel.aio.Client(sys.argv[1], "tea")
    for _ in range(3):
        await client.push("m")
asyncio.run(main())
"""
        for name, program in (("threads", threads), ("asyncio", loop)):
            for ending in (0, 5):
                with self.subTest(name, ending=ending):
                    code, _, err = run_program(f"{program}\nanel.exit_hook.CLOSE_TIMEOUT = 0.2\nsys.exit({ending})", self.nodes)
                    self.assertEqual(code, ending)
                    self.assertIn("client 'tea' was not closed: 3 of its messages had no ack", err)
                    self.assertEqual(len(err.splitlines()), 1, err)

    def test_ctrl_c_shortens_the_wait_at_exit(self):
        _, _, err = run_program("""
import sys, anel
anel.exit_hook.CLOSE_TIMEOUT *= 1000  # the test times out if the program waits as long as usual
anel.Client(sys.argv[1], "tea").post("m")
raise KeyboardInterrupt
""", self.nodes)
        self.assertIn("client 'tea' was not closed: 1 of its messages had no ack", err)

    def test_an_interrupted_with_block_exits_promptly_and_reports_lost_messages(self):
        code, _, err = run_program("""
import sys, time, anel.client
anel.client.CLOSE_TIMEOUT *= 1000  # the test times out if the block waits as long as usual
with anel.Client(sys.argv[1]) as client:
    client.push("m")
    while "refused" not in str(client.last_error):
        time.sleep(0.01)
    raise KeyboardInterrupt
""", self.nodes)
        self.assertNotEqual(code, 0)
        self.assertIn("In addition, a message was not acked: closed: gave up: the connection was refused", err)

    def test_an_unresolvable_host_name_is_reported_with_the_reason(self):
        client = anel.Client("no-such-host.invalid:5000")
        client.push("m")
        wait_until(lambda: "no-such-host.invalid" in str(client.last_error), "the client names the host")
        with self.assertRaisesRegex(anel.Closed, "the name 'no-such-host.invalid' "):
            client.close(timeout=0)


if __name__ == "__main__":
    unittest.main()
