"""Tests each row of the Python guide's table of hosts, by reloading or stopping the real host while the ring is paused."""

import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest

from tests.support.harness import BINARIES, REPOSITORY, TIMEOUT, wait_until
from tests.support.ports import free_ports
from tests.support.ring import Ring

REFERENCE = (REPOSITORY / "docs/reference/python.md").read_text(encoding="utf-8")
RECORDS = 50
PAUSE = 2.5  # seconds that a host gets to exit too early. A slow machine can only make a test easier to pass.
APPLICATION = """
import logging, os, pathlib, anel.logging
logging.root.addHandler(anel.logging.Handler(wait={wait}, timeout={timeout}))
logging.error("loaded")

def work(name):
    pathlib.Path(name).touch()
    for number in range({records}):
        logging.error("%s %d", name, number)
    pathlib.Path(name + ".done").touch()

def wsgi(request, respond):
    work(request["PATH_INFO"][1:])
    respond("200 OK", [])
    return []

async def asgi(scope, receive, send):
    if scope["type"] == "lifespan":
        await receive()
        await send(dict(type="lifespan.startup.complete"))
        await receive()
        logging.shutdown()
        await send(dict(type="lifespan.shutdown.complete"))
    else:
        work(scope["path"][1:])
        await send(dict(type="http.response.start", status=200))
        await send(dict(type="http.response.body"))
"""
WITH_A_CLIENT = """
client = anel.Client()
def work(name):
    client.send(name)
"""


def recommended_waits(host):
    cell = re.search(rf"^\| `?{host}`? \| `?(\w+)", REFERENCE, re.M)[1]
    return ("True", "False") if cell == "either" else (cell,)


class Hosts(unittest.TestCase):
    def prepare(self, wait, code=""):
        """Starts a ring, and writes `app.py` to a new folder."""
        self.ring = self.enterContext(Ring(BINARIES, nodes=1))
        self.ring.wait_healthy()
        self.port = free_ports(1)[0]
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="anel-hosts-")))
        (self.folder / "app.py").write_text(APPLICATION.format(wait=wait, timeout=TIMEOUT, records=RECORDS) + code)

    def start(self, *command):
        def kill_with_workers():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        environment = dict(os.environ, ANEL_NODES=self.ring.addresses(), REDIS=f"redis://127.0.0.1:{self.port}",
                           PYTHONPATH=f"{REPOSITORY}/client/python:{self.folder}")
        process = subprocess.Popen(command, cwd=self.folder, env=environment, stdin=subprocess.DEVNULL, start_new_session=True)
        self.addCleanup(kill_with_workers)
        return process

    def connect(self):
        def attempt():
            with contextlib.suppress(ConnectionRefusedError):
                return socket.create_connection(("127.0.0.1", self.port), TIMEOUT)
        return self.enterContext(wait_until(attempt, "the server listens"))

    def request(self, name):
        self.connect().sendall(f"GET /{name} HTTP/1.0\r\n\r\n".encode())

    def written(self, name):
        return [one.decode() for one in self.ring.output().messages if one.startswith(name.encode())]

    def expect(self, name):
        wait_until((self.folder / f"{name}.done").exists, f"{name} has ended")
        wait_until(lambda: len(self.written(name)) >= RECORDS, f"all records of {name} are stored")
        self.assertEqual(self.written(name), [f"{name} {number}" for number in range(RECORDS)])

    def check(self, host, submit, *, reload=None, stop=None):
        """Interrupts the host in the middle of a job, whose records the ring cannot ack yet."""
        submit("first")
        self.expect("first")
        for name, interrupt in ("reload", reload), ("stop", stop or host.terminate):
            if interrupt is None:
                continue
            loads = len(self.written("loaded"))
            self.ring.nodes[0].pause()
            submit(name)
            wait_until((self.folder / name).exists, "the job has begun")
            interrupt()
            time.sleep(PAUSE)
            self.ring.nodes[0].resume()
            self.expect(name)
            if name == "reload":
                wait_until(lambda: len(self.written("loaded")) > loads, "the application is loaded again")
                submit("again")
                self.expect("again")
        self.assertIn(host.wait(TIMEOUT), (0, -signal.SIGTERM))  # newer versions of uvicorn raise the signal again

    def gunicorn(self, *options):
        return self.start(sys.executable, "-m", "gunicorn", "--bind", f"127.0.0.1:{self.port}", *options)

    def uwsgi(self, *options):
        return self.start("uwsgi_python3", "--master", "--master-fifo", "fifo", "--enable-threads", "--module", "app:wsgi",
                          "--http-socket", f"127.0.0.1:{self.port}", *options)

    def start_redis(self):
        # The package redis-server would start a service, and its program is only another name for this one.
        self.start("bash", "-c", 'exec -a redis-server redis-check-rdb "$@"', "-",
                   "--bind", "127.0.0.1", "--port", str(self.port), "--save", "", "--loglevel", "warning")
        self.connect()

    def run_python(self, code):
        self.assertEqual(self.start(sys.executable, "-c", code).wait(TIMEOUT), 0)

    def test_gunicorn_loses_no_record(self):
        for row, options in ("gunicorn", ["app:wsgi"]), ("uvicorn", ["-k", "uvicorn.workers.UvicornWorker", "app:asgi"]):
            for wait in recommended_waits(row):
                self.prepare(wait)
                host = self.gunicorn(*options)
                self.check(host, self.request, reload=lambda: host.send_signal(signal.SIGHUP))

    def test_uwsgi_loses_no_record_and_its_master_has_no_threads(self):
        for wait in recommended_waits("uWSGI"):
            self.prepare(wait)
            host = self.uwsgi()
            self.request("forked")
            self.expect("forked")
            self.assertEqual((self.written("loaded"), os.listdir(f"/proc/{host.pid}/task")), (["loaded"], [str(host.pid)]))
            tell = (self.folder / "fifo").write_text
            self.check(host, self.request, reload=lambda: tell("r"), stop=lambda: tell("q"))

    def test_a_client_in_a_module_works_with_the_settings_that_the_fork_error_suggests(self):
        for start in lambda: self.uwsgi("--lazy-apps"), lambda: self.gunicorn("app:wsgi"):
            self.prepare(True, WITH_A_CLIENT)
            start()
            self.request("sent")
            wait_until(lambda: self.written("sent"), "the message is stored")

    def test_uvicorn_loses_no_record(self):
        for wait in recommended_waits("uvicorn"):
            self.prepare(wait, "import atexit; atexit.register(os._exit, 0)")  # skip the exit hooks, as newer versions do
            self.check(self.start(sys.executable, "-m", "uvicorn", "--port", str(self.port), "app:asgi"), self.request)

    def test_celery_loses_no_record(self):
        create = "import celery, os; app = celery.Celery(broker=os.environ['REDIS'])\n"
        for wait in recommended_waits("Celery"):
            self.prepare(wait, create + "app.conf.update(worker_hijack_root_logger=False)\napp.task(work)")
            self.start_redis()
            host = self.start(sys.executable, "-m", "celery", "--app", "app", "worker", "--concurrency", "1")
            self.check(host, lambda name: self.run_python(f"{create}app.send_task('app.work', ['{name}'])"))

    def test_rq_loses_no_record(self):
        create = "import os, redis, rq; queue = rq.Queue(connection=redis.from_url(os.environ['REDIS']))\n"
        for wait in recommended_waits("RQ"):
            self.prepare(wait)
            self.start_redis()
            work = "import app; rq.Worker([queue], connection=queue.connection).work(logging_level='ERROR')"
            host = self.start(sys.executable, "-c", create + work)
            self.check(host, lambda name: self.run_python(f"{create}queue.enqueue('app.work', '{name}')"))

    def test_multiprocessing_loses_no_record(self):
        def submit(name):
            connection = self.connect()
            if name == "first":
                connection.recv(1)  # the child must end its session before the ring is paused
        for job in ("child = Process(target=app.work, args=[name]); child.start(); child.join()",
                    "with Pool(1) as pool: pool.apply(app.work, [name])"):
            for wait in recommended_waits("multiprocessing"):
                self.prepare(wait)
                host = self.start(sys.executable, "-c", f"""
import app, socket
from multiprocessing import Pool, Process
server = socket.create_server(("127.0.0.1", {self.port}))
for name in "first", "stop":
    with server.accept()[0]:
        {job}
""")
                self.check(host, submit, stop=lambda: None)


if __name__ == "__main__":
    unittest.main()
