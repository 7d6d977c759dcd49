"""Each recipe whose programs Debian packages delivers 30,000 events exactly once, although the ring is down for two minutes.

That is longer than the default timeouts of these programs, and more than their default queues hold. All recipes share one outage.
The `docker logs` recipes are left out, because they need a Docker engine.
"""

import collections
import concurrent.futures
import contextlib
import functools
import http.client
import json
import os
import re
import sqlite3
import subprocess
import sys
import threading
import time
import unittest

from tests.docs import guide_runner
from tests.docs.recipes_test import RELEASE, Syslog, SystemDaemons, libraries_in
from tests.docs.shipping_test import TOKEN, Shipping, WithPostgreSQL, is_listening, recipe
from tests.store.read.forward_test import Receiver
from tests.support.harness import REPOSITORY, TIMEOUT, TimedOut, wait_until
from tests.support.kubernetes import from_debian
from tests.support.process import free_ports
from tests.support.watched_process import Watched

OUTAGE_SECONDS = 120
EVENTS = 30_000  # for each recipe, in addition to event 0, which shows that it works before the outage
EVENT = re.compile(r"(\w+)-event-(\d+)")
CLIENTS = guide_runner.page("other-languages")
FOR_EACH_LINE = "\nfor line in open(0):\n    %s(line.strip())\n"


def events(name, numbers):
    return [f"{name}-event-{number}" for number in numbers]


def text_of(lines):
    return "".join(f"{line}\n" for line in lines).encode()


def append_to(path):
    def produce(lines):
        with open(path, "ab") as file:
            file.write(text_of(lines))
    return produce


class Outage(SystemDaemons, Syslog, Shipping, WithPostgreSQL):
    """The methods that start sources return a function for each, by name. It hands lines to the program, and may block."""

    settings = {"ANEL_FORMAT": "jsonl"}

    def shell(self, command, **options):
        return self.start("bash", "-c", command, popen=Watched, **options)

    def feed(self, *command):
        """Starts a program that logs the lines of its standard input."""
        pipe = self.start(*command, stdin=subprocess.PIPE, popen=Watched).stdin

        def produce(lines):
            for line in lines:
                pipe.write(text_of([line]))
        return produce

    def start_files_and_loggers(self):
        (self.folder / "jobs" / "7").mkdir(parents=True)
        sources = {name: append_to(self.folder / path)
                   for name, path in [("log_file", "app/app.log"), ("many_logs", "jobs/7/out.log"), ("cron", "orders.csv")]}
        for create in sources.values():
            create([])
        sources.update(journald=self.start_journald(), rsyslog=self.start_rsyslog(self.blocks("rsyslog")[0], "rsyslog"),
                       syslog_ng=self.start_syslog_ng(self.blocks("syslog-ng")[0], "syslog-ng"),
                       child=self.feed("bash", "-c", self.blocks("A child process")[0]),
                       logging=self.feed(sys.executable, "-c", self.blocks("Python's logging")[0] + FOR_EACH_LINE % "logging.info"))
        self.start_cron()
        for heading in "A log file", "Many logs", "journald", "rsyslog", "syslog-ng":
            self.shell(next(block for block in self.blocks(heading) if "anel send" in block))
        return sources

    def start_push_loggers(self):
        port, = free_ports(1)
        address = f"tcp://127.0.0.1:{port}"
        self.shell(f"anel send --pull {port}")
        root = from_debian(f"omczmq-{RELEASE}", RELEASE, "^rsyslog(-czmq)?$")
        action = re.search(r'`(action\(type="omczmq".*?)`', CLIENTS)[1].replace("5555", str(port))
        pyzmq = (f"import logging, zmq.log.handlers\npush = zmq.Context.instance().socket(zmq.PUSH)\npush.connect('{address}')\n"
                 "logging.root.addHandler(zmq.log.handlers.PUBHandler(push))")
        logbook = f"import logbook.queues\nlogbook.queues.ZeroMQHandler('{address}', multi=True).push_application()"
        perl = f"$out = Message::Passing::Output::ZeroMQ->new(connect => '{address}', socket_type => 'PUSH'); $out->consume($_) while <>"
        return {"omczmq": self.start_rsyslog(f'module(load="omczmq")\n{action}', "omczmq", root / "usr/sbin/rsyslogd"),
                "pyzmq": self.feed(sys.executable, "-c", pyzmq + FOR_EACH_LINE % "logging.warning"),
                "logbook": self.feed(sys.executable, "-c", logbook + FOR_EACH_LINE % "logbook.info"),
                "message_passing": self.feed("perl", "-MMessage::Passing::Output::ZeroMQ", "-e", perl),
                "uwsgi": self.start_uwsgi(re.search(r"`(--logger zeromq:.*?)`", CLIENTS)[1].replace("5555", str(port)))}

    def start_uwsgi(self, options):
        root, (port,) = from_debian(f"uwsgi-{RELEASE}", RELEASE, "uwsgi-core", "^libyajl2$", "^libpcre3$|^libpcre2-8-0$"), free_ports(1)
        self.start("env", f"LD_LIBRARY_PATH={libraries_in(root)}", root / "usr/bin/uwsgi-core", "--plugins-dir", root / "usr/lib/uwsgi/plugins",
                   "--plugin", "logzmq", "--master", "--http-socket", f"127.0.0.1:{port}",
                   "--route-run", "log:${PATH_INFO}", "--route-run", "return:200", *options.split())
        wait_until(lambda: is_listening(port), "uWSGI listens")

        def produce(lines):  # it logs the path of each request
            for line in lines:
                with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
                    connection.request("GET", f"/{line}")
                    connection.getresponse().read()
        return produce

    def start_http_senders(self, steady, killed):
        """A proxy must wait for the `steady` gateway, so curl may not retry there. The direct senders must retry the `killed` one."""
        (self.folder / "post.go").write_text(recipe("http", "Post from Go").replace(TOKEN, "TOKEN"))
        subprocess.run(["go", "build", "post.go"], cwd=self.folder, check=True,
                       env=os.environ | {"CGO_ENABLED": "0", "GOCACHE": str(REPOSITORY / "build" / "tools" / "go-cache")})
        curl = recipe("http", "Retry safely").replace(TOKEN, "TOKEN")

        def post(command, port, lines):
            for begin in range(0, len(lines), 1000):
                subprocess.run(["sh", "-c", command], input=text_of(lines[begin:begin + 1000]), capture_output=True, check=True, cwd=self.folder,
                               env=self.environment | {"GATEWAY": f"http://127.0.0.1:{port}", "TOKEN": TOKEN, "no_proxy": "*"},
                               timeout=OUTAGE_SECONDS + 2 * TIMEOUT)
        once = re.sub(r"--retry \d+", "--retry 0", curl)
        return {"curl": functools.partial(post, curl, killed.port), "go": functools.partial(post, "exec ./post", killed.port),
                "nginx": functools.partial(post, once, self.start_proxy("nginx", steady)),
                "haproxy": functools.partial(post, once, self.start_proxy("HAProxy", steady))}

    def psql(self, database, script):
        return subprocess.run(["psql", "-XAtq", "-vON_ERROR_STOP=1", database], input=script, env=self.environment, text=True,
                              capture_output=True, check=False)

    def sqlite(self, file):
        return contextlib.closing(sqlite3.connect(self.folder / file, isolation_level=None, timeout=TIMEOUT))

    def start_outboxes(self):
        def in_sqlite(script):
            with self.sqlite("shop.db") as database:
                database.executescript(script)

        def in_postgresql(script):
            self.psql("postgres", script).check_returncode()

        def insert(run, lines):
            run("INSERT INTO outbox (body) VALUES " + ", ".join(f"('{line}')" for line in lines))
        for name, database in ("outbox_sqlite", "shop.db"), ("outbox_postgresql", "postgresql:///postgres"):
            relay = sys.executable, "-m", "anel.relay_command", self.ring.addresses(), database, "--id", name
            self.assertEqual(self.start(*relay, "--once", cwd=self.folder).wait(TIMEOUT), 0)  # creates the tables
            self.start(*relay, cwd=self.folder, popen=Watched)
        return {"outbox_sqlite": functools.partial(insert, in_sqlite), "outbox_postgresql": functools.partial(insert, in_postgresql)}

    def start_sinks(self):
        """Forwards the messages of the client `shop`. Returns a function for each sink that lists the rows that it has."""
        self.are_sinks_up = True
        receiver = self.enterContext(Receiver(lambda: 200 if self.are_sinks_up else 503, json.loads))
        self.addCleanup(receiver.shutdown)
        self.psql("postgres", "CREATE DATABASE sink").check_returncode()
        command = next(guide_runner.blocks("forwarding"))[2].strip()
        for heading in "HTTP", "SQLite", "PostgreSQL":
            (self.folder / f"{heading}.sh").write_text(recipe("forwarding", heading))
            self.shell(f"PGDATABASE=sink SIEM_URL=http://127.0.0.1:{receiver.server_port}/ no_proxy='*' "
                       f"{command.replace('sink', heading)} --client shop {self.ring.data}", cwd=self.folder)
        query = "SELECT event FROM events"
        return {"HTTP": lambda: [payload.decode() for payload in list(receiver.rows.values())],
                "SQLite": lambda: subprocess.run(["sqlite3", self.folder / "events.db", query], text=True, capture_output=True,
                                                 check=False).stdout.splitlines(),
                "PostgreSQL": lambda: self.psql("sink", query).stdout.splitlines()}

    @contextlib.contextmanager
    def sinks_down(self):
        self.are_sinks_up = False
        self.psql("postgres", "ALTER DATABASE sink ALLOW_CONNECTIONS false").check_returncode()
        with self.sqlite("events.db") as database:
            database.execute("BEGIN EXCLUSIVE")
            yield
        self.psql("postgres", "ALTER DATABASE sink ALLOW_CONNECTIONS true").check_returncode()
        self.are_sinks_up = True

    def watch_the_ledger(self):
        """Returns the numbers of each source's stored events, in the ledger's order. A thread keeps them up to date."""
        stored, output = collections.defaultdict(list), self.shell(f"anel watch {self.ring.data} --from start --raw", stdout=subprocess.PIPE).stdout

        def collect():
            for line in open(output.fileno(), encoding="utf-8", closefd=False):
                if found := EVENT.search(line):
                    stored[found[1]].append(int(found[2]))
        threading.Thread(target=collect, daemon=True).start()
        return stored

    def send_for_the_sinks(self, numbers):
        subprocess.run(["anel", "send", "--id", "shop", "--quiet", "-"], input=text_of(events("shop", numbers)), env=self.environment, check=True)

    def wait_for_events(self, counts, wanted):
        """Waits until each of `counts()` has reached `wanted`, or until none has changed for a long time."""
        with contextlib.suppress(TimedOut):
            while min((before := counts()).values()) < wanted:
                wait_until(lambda: time.sleep(2) or counts() != before, "more events arrive")  # counting is expensive
        self.assertEqual({name: count for name, count in counts().items() if count < wanted}, {}, self.errors.read_text()[-4000:])

    def test_each_recipe_delivers_each_event_once(self):
        self.environment["PYTHONPATH"] = str(REPOSITORY / "client" / "python")
        self.start_postgresql()
        wait_until(lambda: self.psql("postgres", "").returncode == 0, "PostgreSQL accepts connections", step=0.1)
        steady, killed = self.start_gateway(), self.start_gateway()
        sources = self.start_files_and_loggers() | self.start_push_loggers() | self.start_http_senders(steady, killed) | self.start_outboxes()
        sinks, stored = self.start_sinks(), self.watch_the_ledger()

        def counts():
            return {name: len(stored[name]) for name in sources} | {name: len(rows()) for name, rows in sinks.items()}
        for name, produce in sources.items():
            produce(events(name, [0]))
        self.send_for_the_sinks([0])
        self.wait_for_events(counts, 1)

        pool, numbers = concurrent.futures.ThreadPoolExecutor(len(sources)), range(1, EVENTS + 1)
        with self.sinks_down():
            self.send_for_the_sinks(numbers)
            for node in self.ring.nodes:
                node.kill()
            ends_at = time.monotonic() + OUTAGE_SECONDS
            producers = [pool.submit(produce, events(name, numbers)) for name, produce in sources.items()]
            killed.wait_for_metric("held_requests", 2, {"Authorization": f"Bearer {TOKEN}"})
            killed.kill()
            time.sleep(max(0, ends_at - time.monotonic()))
            killed.start()
            self.ring.start()
        self.wait_for_events(counts, EVENTS + 1)
        for producer in producers:
            producer.result(TIMEOUT)

        delivered = {name: stored[name] for name in sources}
        delivered |= {name: sorted(int(EVENT.search(row)[2]) for row in rows()) for name, rows in sinks.items()}
        self.assertEqual({name: len(found) for name, found in delivered.items() if found != [0, *numbers]}, {})


if __name__ == "__main__":
    unittest.main()
