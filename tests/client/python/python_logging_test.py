"""Tests `anel.logging.Handler` under gunicorn and multiprocessing, and while the ring is down or losing nodes."""

import importlib.util
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
import urllib.request

import anel.logging
from tests.support.harness import BINARIES, REPOSITORY, TIMEOUT
from tests.support.ports import free_ports
from tests.support.pieces import joined_pieces
from tests.support.ring import Ring, wait_until

PACKAGE = REPOSITORY / "client" / "python"
HEAD = """
import logging, logging.config, os, sys
def configure(**arguments):
    handler = {"class": "anel.logging.Handler", "nodes": os.environ["NODES"], "timeout": 60, **arguments}
    logging.config.dictConfig({"version": 1, "disable_existing_loggers": False, "handlers": {"ring": handler},
                               "root": {"level": "INFO", "handlers": ["ring"]}})
"""


def numbered(name, count):
    return [f"{name} {number}" for number in range(count)]


def example_with(word):
    pages = "".join((REPOSITORY / "docs" / folder / "python.md").read_text(encoding="utf-8") for folder in ("guides", "reference"))
    blocks = re.findall(r"^```python\n(.*?)^```", pages, re.M | re.S)
    return next(block for block in blocks if word in block)


class Programs(unittest.TestCase):
    def new_ring(self, nodes=1):
        """It is not started yet."""
        self.ring = Ring(BINARIES, nodes=nodes)
        self.addCleanup(self.ring.__exit__, None, None, None)
        return self.ring

    def start(self, code, *arguments):
        """Writes `program.py`, and runs Python beside it with these arguments; without any, it runs the program."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="anel-logging-")))
        (folder / "program.py").write_text(HEAD + code)
        self.errors = folder / "errors"
        # Python 3.12 and later call each fork of a process with threads deprecated.
        command = [sys.executable, "-W", "ignore::DeprecationWarning", *(arguments or ["program.py"])]
        environment = dict(os.environ, PYTHONPATH=str(PACKAGE), NODES=self.ring.addresses())
        with self.errors.open("w") as errors:
            program = subprocess.Popen(command, env=environment, cwd=folder, stdin=subprocess.PIPE,
                                       stdout=subprocess.PIPE, stderr=errors, text=True)
        self.enterContext(program)
        self.addCleanup(program.kill)
        return program

    def finish(self, program):
        """@return its standard output, and the lines of its standard error without the handler's name."""
        out = program.communicate(timeout=TIMEOUT)[0]
        self.assertEqual(program.returncode, 0, self.errors.read_text())
        return out, re.sub(r"anel\.logging, process \d+: ", "", self.errors.read_text()).splitlines()

    def run_quietly(self, code):
        self.assertEqual(self.finish(self.start(code)), ("", []))

    def written(self, prefix=""):
        return [one.decode() for one in self.ring.output().messages if one.startswith(prefix.encode())]


class WithARing(Programs):
    def setUp(self):
        self.new_ring().start()
        self.ring.wait_healthy()

    def test_each_process_logs_under_its_own_client_id(self):
        self.new_ring().nodes[0].environment["ANEL_FORMAT"] = "jsonl"
        self.ring.start()
        self.run_quietly("""
configure(client_id="orders")
logging.info("parent")
if os.fork() == 0:
    logging.info("child")
    os._exit(0)
os.wait()
logging.info("parent again")
""")
        self.assertEqual(self.ring.anel("read", self.ring.data, "--raw", "--client", "orders/*").stdout.splitlines(),
                         ["parent", "child", "parent again"])

    def test_the_example_of_the_guide_runs(self):
        self.run_quietly(example_with("dictConfig").replace("127.0.0.1:5001..5003", self.ring.addresses()))
        self.assertRegex("".join(self.written()), r"^[-\d]+ [:,\d]+ \d+ INFO the kettle is on$")

    def test_a_record_survives_an_abrupt_exit_once_its_logging_call_returns(self):
        self.run_quietly("""
configure()
logging.info("odd \\ud800")
logging.error("failed", exc_info=ValueError("why"))
os._exit(0)
""")
        self.assertEqual(self.written(), [r"odd \\ud800", r"failed\nValueError: why"])

    def test_records_logged_by_exit_hooks_are_delivered(self):
        self.run_quietly("""
import atexit
atexit.register(logging.info, "record 5000")
configure(wait=False, options={"window_messages": 1000})
for number in range(5000):
    logging.info("record %d", number)
""")
        self.assertEqual(self.written(), numbered("record", 5001))

    def test_the_documented_sigterm_handler_loses_no_record(self):
        program = self.start(example_with("SIGTERM") + """
configure(wait=False)
for number in range(2000):
    logging.info("record %d", number)
signal.raise_signal(signal.SIGTERM)
""")
        self.assertEqual((program.wait(TIMEOUT), self.errors.read_text()), (143, ""))
        self.assertEqual(self.written(), numbered("record", 2000))

    def test_logging_or_sending_from_a_destructor_at_shutdown_does_not_hang(self):
        out, errors = self.finish(self.start("""
import anel
class Late:
    def __del__(self):
        logging.info("late")
        try:
            self.client.send("late")
        except anel.Closed:
            self.client.close()
            os.write(1, b"closed")
configure()
late = Late()
late.client = anel.Client(os.environ["NODES"])
late.client.send("in time")
"""))
        self.assertEqual((out, self.written()), ("closed", ["in time"]))
        self.assertEqual(errors, ["could not deliver 1 record, which was logged while Python was shutting down: late"])

    def test_the_handler_keeps_working_after_logging_is_reconfigured(self):
        self.run_quietly("""
configure(wait=False)
logging.info("record 0")
logging.config.dictConfig({"version": 1})
for number in range(1, 1000):
    logging.info("record %d", number)
""")
        self.assertEqual(self.written(), numbered("record", 1000))

    def test_the_handler_never_sends_its_own_errors_to_the_ring(self):
        self.ring.stop()
        program = self.start("""
class Logged:
    write, flush = staticmethod(logging.error), staticmethod(str)
configure(wait=False, when_away="drop", timeout=0.2, options={"window_messages": 1})
sys.stderr = Logged()
for text in ("kept", "dropped", "dropped"):
    logging.info(text)
print(flush=True)
sys.stdin.read()
""")
        program.stdout.readline()
        self.ring.start()
        wait_until(lambda: "the ring is back" in self.errors.read_text(), "it says so")
        self.assertRegex(self.finish(program)[1][-1], "^could not deliver 2 records; the last reason was would_block")
        self.assertEqual(self.written(), ["kept"])

    def test_a_long_record_is_stored_in_pieces(self):
        records = ["first", "é" * 1_200_000, "[anel piece start>0] imitation", "[anel piece " + "x" * 2**20, "y" * 2**20, "last"]
        for wait in True, False:
            self.run_quietly(f"configure(wait={wait})\nfor record in {ascii(records)}: logging.info('%s', record)")
        self.assertEqual([whole.decode() for whole in joined_pieces(self.ring.output().messages)], records * 2)
        self.assertEqual(len(self.written()), 18)

    def test_the_handler_replaces_a_closed_client(self):
        _, errors = self.finish(self.start("""
import anel
configure()
logging.info("first")
with anel.Client(os.environ["NODES"], logging.root.handlers[0]._forwarder.client_id) as thief:
    thief.send("thief")
    logging.info("refused")
    logging.info("last")
"""))
        self.assertRegex(errors[-1], "^could not deliver 1 record; the last reason was conflict")
        self.assertEqual(self.written(), ["first", "thief", "last"])

    def test_multiprocessing_children_deliver_all_records(self):
        methods = ("fork", "spawn", "forkserver")
        self.run_quietly(f"""
import multiprocessing, threading
configure(wait=False)
logging.info("imported")

def work(name, count):
    for number in range(count):
        logging.info("%s %d", name, number)

def work_and_leave_a_thread(name):
    work(name + " child", 2000)
    threading.Thread(target=lambda: (threading.main_thread().join(), work(name + " thread", 3))).start()

if __name__ == "__main__":
    for method in {methods}:
        context = multiprocessing.get_context(method)
        work("parent", 1)  # perhaps under way while it forks
        child = context.Process(target=work_and_leave_a_thread, args=[method])
        child.start()
        with context.Pool(1) as pool:
            pool.apply(work, (method + " pool", 50))
        child.join()
""")
        self.assertEqual(self.written("parent"), ["parent 0"] * 3)
        for method in methods:
            for kind, count in (("child", 2000), ("thread", 3), ("pool", 50)):
                self.assertEqual(self.written(f"{method} {kind}"), numbered(f"{method} {kind}", count))

    def serve(self, name, *options, first=""):
        """Ends gunicorn once both workers have served. @return how often the application was loaded."""
        address = f"127.0.0.1:{free_ports(1)[0]}"
        server = self.start(f"""{first}
configure(wait=False)
logging.info("{name} loaded")

def application(request, respond):
    for number in range(200):
        logging.info("{name} %s %d", request["PATH_INFO"], number)
    respond("200 OK", [])
    return [b"%d" % os.getpid()]
""", "-m", "gunicorn", "--bind", address, "--workers", "2", *options, "program:application")
        self.addCleanup(lambda: (server.terminate(), server.wait(TIMEOUT)))  # a kill would leave its workers
        wait_until(lambda: "Listening at" in self.errors.read_text() or server.poll(), "gunicorn listens")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        served_by = []

        def ask():
            served_by.append(opener.open(f"http://{address}/{len(served_by)}", timeout=TIMEOUT).read())
            return len(set(served_by)) == 2
        wait_until(ask, "both workers have served")
        server.terminate()
        self.assertEqual([line for line in self.finish(server)[1] if not re.search(r"\[(INFO|WARNING)\]", line)], [],
                         self.errors.read_text())
        by_request = sorted(self.written(f"{name} /"), key=lambda text: int(text.split()[1][1:]))
        wanted = [one for path in range(len(served_by)) for one in numbered(f"{name} /{path}", 200)]
        self.assertEqual(by_request, wanted)
        return len(self.written(f"{name} loaded"))

    @unittest.skipUnless(importlib.util.find_spec("gunicorn"), "python3-gunicorn is not installed")
    def test_gunicorn_workers_deliver_all_records_with_and_without_preload(self):
        self.assertEqual(self.serve("plain"), 2)
        self.assertEqual(self.serve("preloaded", "--preload"), 1)
        patch = "from gevent import monkey; monkey.patch_all()"
        self.assertEqual(self.serve("greenlets", "--preload", "--worker-class", "gevent", first=patch), 1)


class WhileTheRingIsDown(Programs):
    def setUp(self):
        self.new_ring()

    def test_the_number_of_undelivered_records_is_reported_at_exit(self):
        for wait in (True, False):
            with self.subTest(wait=wait):
                _, errors = self.finish(self.start(f"""
configure(wait={wait}, when_away="drop", timeout=0.2, options={{"window_messages": 10}})
for number in range(2000):  # it would take minutes if each of them waited
    logging.info("record")
"""))
                self.assertEqual([line.split(":")[0] for line in errors], [
                    "the ring is unavailable, so records are buffered in memory", "records are being lost",
                    "could not deliver 2000 records; the last reason was closed"])

    def test_buffered_records_are_delivered_when_the_ring_returns(self):
        program = self.start("""
configure(when_away="drop", timeout=0.2, options={"window_messages": 10})
for number in range(15):
    logging.info("record %d", number)
print(flush=True)
sys.stdin.read()
""")
        program.stdout.readline()
        self.ring.start()
        wait_until(lambda: "the ring is back; 5 records lost so far" in self.errors.read_text(), "it says so")
        self.assertRegex(self.finish(program)[1][-1], "^could not deliver 5 records; the last reason was would_block")
        self.assertEqual(self.written(), numbered("record", 10))

    def test_a_record_from_before_the_first_connection_is_cut_to_the_limit_of_the_ring(self):
        program = self.start("""
configure(wait=False)
for record in "first", "x" * 5000, "last":
    logging.info(record)
print(flush=True)
""")
        program.stdout.readline()
        self.ring.nodes[0].environment["ANEL_MESSAGE_BYTES"] = "2KiB"
        self.ring.start()
        self.assertEqual(self.finish(program)[1], [])
        self.assertEqual(joined_pieces(self.ring.output().messages), [b"first", b"x" * 5000, b"last"])

    def test_by_default_exit_does_not_wait_forever(self):
        _, errors = self.finish(self.start("""
import atexit
configure(wait=False, timeout=0.2, options={"window_messages": 2})
logging.info("record")
atexit.register(lambda: [logging.info("last words") for _ in range(3)])
"""))
        self.assertRegex(errors[-1], r"^could not deliver \d records?; ")

    def test_the_block_policy_waits_until_the_ring_is_back(self):
        program = self.start("""
configure(timeout=0.01)
logging.info("record")
os._exit(0)
""")
        wait_until(lambda: "the ring is unavailable" in self.errors.read_text(), "it says why it waits")
        self.ring.start()
        self.assertEqual((self.finish(program)[1][1:], self.written()),
                         (["the ring is back; 0 records lost so far"], ["record"]))

    def test_an_outage_is_reported_even_if_no_logging_call_is_waiting(self):
        self.start("""
configure(wait=False, timeout=0.01)
logging.info("record")
sys.stdin.read()
""")
        wait_until(lambda: "the ring is unavailable" in self.errors.read_text(), "it says so")

    def test_the_raise_policy_raises_an_exception_in_the_logging_call(self):
        out, errors = self.finish(self.start("""
configure(when_away="raise", timeout=0.05, options={"window_messages": 1})
for _ in range(2):
    try:
        logging.info("record")
    except Exception as error:
        print(type(error).__name__)
"""))
        self.assertEqual(out.split(), ["TimeoutError", "Refused"])
        self.assertRegex(errors[-1], "^could not deliver 2 records")

    def test_a_wrong_argument_is_refused_before_the_first_record(self):
        for name, value in (("when_away", "wait"), ("client_id", ""), ("client_id", 60 * "x"), ("wait", "no"),
                            ("timeout", 0), ("timeout", None),
                            ("key_file", "missing"), ("options", {"window_bytes": 0}), ("nodes", "nowhere")):
            with self.subTest(name), self.assertRaises(ValueError):
                anel.logging.Handler(**{"nodes": "127.0.0.1:5001", name: value})


class UnderFaults(Programs):
    def test_each_record_is_written_once_while_nodes_and_the_program_are_killed(self):
        ring = self.new_ring(nodes=3)
        ring.start()
        ring.wait_healthy()
        program = self.start("""
import itertools
configure()
for number in itertools.count():
    logging.info("record %d", number)
    os.write(2, b".")
""")

        def logged():
            return self.errors.stat().st_size
        for node in ring.nodes:
            for fault in (node.kill, node.start):
                goal = logged() + 20
                wait_until(lambda: logged() >= goal, "the program goes on")
                fault()
        program.kill()
        program.wait()
        ring.wait_healthy()
        written = self.written()
        self.assertEqual(set(self.errors.read_text()), {"."})
        self.assertIn(written, [numbered("record", logged()), numbered("record", logged() + 1)])


if __name__ == "__main__":
    unittest.main()
