"""All kinds of clients and readers recover within seconds after an outage, and no message is lost or duplicated."""

import contextlib
import ctypes
import functools
import itertools
import logging
import os
import resource
import subprocess
import tempfile
import threading
import time
import unittest

import anel
from tests.support.gateway import Gateway
from tests.support.process import BINARIES, FAST_FAILOVER, TIMEOUT, Ring, enter_namespaces, main, report_figure, wait_until
from tests.support.readers import ANEL

USERS = 20  # before the outage, and as many again that start during it
PAUSE = 0.2  # s between two messages of a sender


def run(*command):
    subprocess.run(command, check=True, timeout=TIMEOUT)


@contextlib.contextmanager
def started(*words):
    with subprocess.Popen([ANEL, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                          text=True, bufsize=1) as process:
        try:
            yield process
        finally:
            process.kill()


class User(threading.Thread):
    """Each kind is a generator that yields whenever it has been served."""

    def __init__(self, ring, number):
        super().__init__(daemon=True)
        first = number % len(ring.nodes)
        order = ring.nodes[first:] + ring.nodes[:first]
        self.nodes, self.feeds = (",".join(f"127.0.0.1:{node.environment[port]}" for node in order)
                                  for port in ("PORT", "ANEL_FEED_PORT"))
        self.ring, self.number, self.sent, self.read, self.served_at, self.is_active = ring, number, [], [], [], True
        self.kind = (self.python, self.command, self.gateway, self.python_reader, self.command_reader)[number % 5]
        self.start()

    def run(self):
        with contextlib.closing(self.kind()) as steps:
            for _ in itertools.takewhile(lambda _: self.is_active, steps):
                self.served_at.append(time.monotonic())

    def texts(self):
        for count in itertools.count():
            self.sent.append(f"{self.number} {count}")
            yield self.sent[-1]
            time.sleep(PAUSE)

    def python(self):
        with anel.Client(self.nodes) as client:
            yield from map(client.send, self.texts())

    def command(self):
        with started("send", "--nodes", self.nodes, "--sequences", "--timeout", "1000", "-") as sender:
            for text in self.texts():
                print(text, file=sender.stdin)
                yield int(sender.stdout.readline())

    def gateway(self):
        with Gateway(self.ring) as gateway:
            yield from (gateway.post("/message", text) for text in self.texts())

    def python_reader(self):
        with anel.Reader(self.feeds) as reader:
            yield from (self.read.append(message.payload.decode()) for message in reader)

    def command_reader(self):
        with started("watch", self.feeds, "--raw", "--sequence", "1..") as reader:
            yield from (self.read.append(line[:-1]) for line in reader.stdout)

    def wait_after(self, since):
        wait_until(lambda: self.served_at and self.served_at[-1] > since, f"{self.kind.__name__} {self.number} is served")
        return next(at for at in self.served_at if at > since) - since


@contextlib.contextmanager
def frozen(nodes):
    for node in nodes:
        node.pause()
    yield
    for node in nodes:
        node.resume()


@contextlib.contextmanager
def loop_stalled(nodes):
    """Holds only the main thread, as a blocking call would. libzmq still accepts connections."""
    ptrace, (seize, interrupt, detach), (node,) = ctypes.CDLL(None).ptrace, (0x4206, 0x4207, 17), nodes
    assert ptrace(seize, node.pid, None, None) == 0 == ptrace(interrupt, node.pid, None, None)
    os.waitpid(node.pid, 0)
    yield
    ptrace(detach, node.pid, None, None)


@contextlib.contextmanager
def file_system_frozen(folder, _):
    run("fsfreeze", "--freeze", folder)
    try:
        yield
    finally:
        run("fsfreeze", "--unfreeze", folder)


@contextlib.contextmanager
def unreachable(nodes):
    rules = [("INPUT", "-p", "tcp", side, node.environment[port], "-j", "DROP")
             for node in nodes for port in ("PORT", "ANEL_FEED_PORT") for side in ("--sport", "--dport")]
    for rule in rules:
        run("iptables", "-A", *rule)
    yield
    for rule in rules:
        run("iptables", "-D", *rule)


class Outages(unittest.TestCase):
    def check(self, outage, seconds, nodes=3, staying_away=0, **settings):
        def seconds_until_all_are_served(in_flight=0):
            since = time.monotonic() + in_flight
            return in_flight + max(user.wait_after(since) for user in users)

        with Ring(BINARIES, nodes=nodes, settings=FAST_FAILOVER | settings, feeds=True) as ring, contextlib.ExitStack() as lasting:
            ring.data = settings.get("ANEL_DATA", ring.data)
            users = [User(ring, number) for number in range(USERS)]
            for user in users:
                user.wait_after(0)
            if staying_away:
                lasting.enter_context(outage(ring.nodes[:staying_away]))
            with outage(ring.nodes[staying_away:]):
                for number in range(USERS, 2 * USERS):
                    users.append(User(ring, number))
                    time.sleep(seconds / USERS)
            report_figure("seconds after the outage", seconds_until_all_are_served())
            if nodes > 1:
                time.sleep(10)
                with frozen([ring.nodes[1]]):
                    report_figure("seconds after the next freeze", seconds_until_all_are_served(in_flight=PAUSE))
            for user in sorted(users, key=lambda one: bool(one.sent)):  # a reader stops only when it gets a message
                user.is_active = False
                user.join(TIMEOUT)
            written = [message.decode() for message in ring.output().messages]
            for user in users:
                self.assertEqual([text for text in written if text.startswith(f"{user.number} ")], user.sent)
                self.assertEqual(user.read, written[:len(user.read)])

    def test_clients_recover_after_all_nodes_freeze(self):
        self.check(frozen, 30)

    def test_clients_recover_while_one_node_stays_frozen(self):
        self.check(frozen, 40, staying_away=1)

    def test_clients_recover_after_the_event_loop_of_a_single_node_stalls(self):
        self.check(loop_stalled, 30, nodes=1)

    def test_clients_recover_after_packets_are_dropped(self):
        self.check(unreachable, 100, staying_away=1)

    def test_clients_recover_after_the_file_system_freezes(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        run("mkfs.ext4", "-q", f"{folder}/image", "2G")
        run("mount", "--mkdir", f"{folder}/image", f"{folder}/disk")
        self.addCleanup(run, "umount", f"{folder}/disk")
        os.mkdir(f"{folder}/disk/data")
        self.check(functools.partial(file_system_frozen, f"{folder}/disk"), 30, ANEL_DATA=f"{folder}/disk/data")


if __name__ == "__main__":
    enter_namespaces("--net", "--mount")
    logging.getLogger("anel").disabled = True
    resource.setrlimit(resource.RLIMIT_NOFILE, 2 * resource.getrlimit(resource.RLIMIT_NOFILE)[1:])
    main()
