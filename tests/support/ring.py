"""Runs a ring of real aneld processes on loopback. Tests can start, stop, kill and pause each node.

    with Ring(binaries) as ring:          # five nodes in a temporary folder
        ring.wait_healthy()
        ...
        ring.output().messages            # output.txt, read by an independent parser

If a node exits unexpectedly, the test fails at the end of the block (see watched_process.py).
"""

import contextlib
import glob
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

import msgpack
import zmq
import zmq.auth

from tests.support.harness import TIMEOUT, TimedOut, run_captured, sanitizer, try_until, wait_until
from tests.support.ports import free_ports
from tests.support.watched_process import Watched, check_exits, reap
from tests.support.zmtp import speaks_curve

TIMEOUT_MS = TIMEOUT * 1000
SEPARATOR = b"#" * 56
# By default, a test ring waits ten minutes for a silent node, so that CPU starvation cannot cause a view change. Use these
# settings if the ring must continue without a frozen node. The test must then tolerate a view change at any time.
FAST_FAILOVER = {"ANEL_SILENCE_MS": "0"}
# A test ring runs in the default mode, strict. Use these settings only if the test is about fast mode.
FAST_MODE = {"ANEL_MODE": "fast"}


def is_stopped(program):
    """Returns whether SIGSTOP has taken effect on `program.process`. A process that no longer exists does not count as
    stopped."""
    try:
        with open(f"/proc/{program.process.pid}/stat", encoding="ascii") as file:
            return file.read().rsplit(")", 1)[1].split()[0] == "T"
    except (FileNotFoundError, ProcessLookupError):
        return False


def output_bytes(data):
    """Returns all output files of a data folder concatenated, or None if there is no output.txt."""
    newest = os.path.join(data, "output.txt")
    while True:
        rotated = sorted(glob.glob(os.path.join(data, "output.0*.txt")))
        try:
            with open(newest, "rb") as file:
                last = file.fileno()
                joined = b"".join(file_bytes(name) for name in rotated
                                  if not os.path.samestat(os.stat(name), os.fstat(last)))
                joined += file.read()
        except FileNotFoundError:
            return None
        if rotated == sorted(glob.glob(os.path.join(data, "output.0*.txt"))):
            return joined


def file_bytes(name):
    with open(name, "rb") as file:
        return file.read()


class Output:
    """Parses output.txt in the classic format. Each round is a list of (node id, payload), with the payload still escaped."""

    MESSAGE = re.compile(rb"Container (\d+) \nMensagem: ([^\n]*)\n")

    def __init__(self, data):
        self.rounds = []
        self.bytes = data
        at = 0
        current = []
        while at < len(data):
            found = self.MESSAGE.match(data, at)
            if found:
                current.append((int(found.group(1)), found.group(2)))
                at = found.end()
                continue
            end = data.find(b"\n", at)
            if end < 0:
                break  # this line is still being written
            line = data[at:end]
            if line == SEPARATOR:
                if not current:
                    raise AssertionError(f"an empty round at byte {at}")
                self.rounds.append(current)
                current = []
            elif line.startswith(b"Container ") and data.find(b"\n", end + 1) < 0:
                break  # the message's second line is still being written
            elif line.strip(b" "):
                raise AssertionError(f"no line of the format at byte {at}: {line[:80]!r}")
            at = end + 1
        self.unfinished = current

    @property
    def messages(self):
        """The messages of all complete rounds, in order."""
        return [payload for one in self.rounds for _, payload in one]


class Node:
    def __init__(self, identity, program, environment, log):
        self.id = identity
        self.command = [program]
        self.environment = environment
        self.log = log
        self.process = None
        self.processes = []  # one entry for each time that the node was started

    @property
    def port(self):
        return int(self.environment["PORT"])

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None

    @property
    def can_answer(self):
        return self.running and not is_stopped(self)

    @property
    def pid(self):
        return self.process.pid

    @property
    def exit_code(self):
        """None if the node is running or was never started."""
        return None if self.process is None else self.process.poll()

    def cpu_seconds(self):
        """Returns the CPU time of the main thread, which moves the token and serves the clients."""
        return int(file_bytes(f"/proc/{self.pid}/task/{self.pid}/schedstat").split()[0]) / 1e9

    def thread_names(self):
        """Returns the names of the node's background threads, as `top -H` shows them."""
        names = []
        for task in set(os.listdir(f"/proc/{self.pid}/task")) - {str(self.pid)}:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has just ended
                names.append(file_bytes(f"/proc/{self.pid}/task/{task}/comm").decode().strip())
        return names

    def wait_threads_named(self, *expected):
        """Waits until threads with these names exist, and every background thread has been given its own name."""
        unnamed = 1 if sanitizer() == "tsan" else 0  # the thread sanitizer has a thread of its own
        wait_until(lambda: set(expected) <= set(names := self.thread_names()) and names.count("aneld") == unnamed,
                   "all threads have names")

    def start(self):
        assert not self.running, f"node {self.id} runs already"
        command = self.command
        if "ANEL_FAIL_POINTS" in self.environment:  # the production binary has no fail points
            command = [os.path.join(os.path.dirname(command[0]), "failing_aneld"), *command[1:]]
        # Output parses the classic format, so a new ledger gets that. With ANEL_FORMAT="", the node uses its own default.
        is_new = not os.path.exists(os.path.join(self.environment.get("ANEL_DATA", ""), ".anel", "ledger"))
        environment = ({"ANEL_FORMAT": "classic"} if is_new else {}) | self.environment
        with open(self.log, "ab") as log:
            self.process = self.spawn(command, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.processes.append(self.process)
        if "=exit" in self.environment.get("ANEL_FAIL_POINTS", ""):
            self.may_exit(77)

    def spawn(self, command, **options):
        return Watched(command, f"node {self.id}", **options)

    def may_exit(self, *codes):
        """Allows the node to exit with one of these codes, until it is restarted."""
        self.process.may_exit(*codes)

    def signal(self, number):
        if self.running:
            self.process.send_signal(number)

    def kill(self):
        """Kills the node with SIGKILL."""
        self.signal(signal.SIGKILL)
        reap(self.process)

    def pause(self):
        self.signal(signal.SIGSTOP)

    def resume(self):
        self.signal(signal.SIGCONT)

    def stop(self):
        """Sends SIGTERM and returns the exit code. If the node does not exit in time, it is killed and the test fails."""
        if self.process is None:
            return None
        self.resume()
        self.signal(signal.SIGTERM)
        try:
            return reap(self.process, TIMEOUT)
        except subprocess.TimeoutExpired:
            self.kill()
            raise TimedOut(f"node {self.id} did not end within {TIMEOUT} s of SIGTERM") from None


class Ring:
    """Starts its nodes when the `with` block begins, and kills them when it ends.

    settings: environment variables for every node, such as {"ANEL_FORMAT": "jsonl"}. None unsets one of DEFAULTS.
    host:     the address at which the test connects to the nodes.
    feeds:    gives each node a feed port.
    http:     gives each node an HTTP port, and sets ANEL_NODES_EXPECTED so that a missing node is reported.
    keys:     the names of client keys to create at the start. One message is sent with each key.
    """

    DEFAULTS = {"ANEL_SILENCE_MS": "600000"}

    def __init__(self, binaries, nodes=5, folder=None, settings=None, *, host="127.0.0.1", feeds=False, http=False, keys=()):
        self.binaries = os.path.abspath(binaries)
        self.host = host
        self.initial_keys = keys
        self.http = free_ports(nodes) if http else []
        self.own_folder = folder is None
        self.folder = folder or tempfile.mkdtemp(prefix="anel-ring-")
        self.data = os.path.join(self.folder, "data")
        os.makedirs(self.data, exist_ok=True)
        ports = free_ports(2 * nodes)
        self.nodes = []
        for node in range(nodes):
            # Do not inherit ANEL_* variables from the developer's shell.
            clean = {key: value for key, value in os.environ.items() if not key.startswith("ANEL_")}
            environment = dict(clean, ID=str(node), PORT=str(ports[node]), CLUSTER_PORT=str(ports[nodes + node]),
                               ANEL_DATA=self.data)
            if feeds:
                environment["ANEL_FEED_PORT"] = str(*free_ports(1))
            if http:
                environment.update(ANEL_HTTP_PORT=str(self.http[node]), ANEL_NODES_EXPECTED=str(nodes))
            chosen = self.DEFAULTS | (settings or {})
            environment.update({key: value for key, value in chosen.items() if value is not None})
            log = os.path.join(self.folder, f"node_{node}.log")
            self.nodes.append(Node(node, os.path.join(self.binaries, "aneld"), environment, log))
        self.context = zmq.Context()

    # --- lifecycle ----------------------------------------------------------------------------------
    def __enter__(self):
        try:
            self.start()
            for name in self.initial_keys:
                self.anel_key("new", name)
                self.wait_served(name)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, kind, error, trace):
        for node in self.nodes:
            if node.running:
                node.resume()
                node.kill()
        self.context.destroy(linger=0)
        try:
            check_exits(process for node in self.nodes for process in node.processes)
        except AssertionError:
            self.show_logs()
            raise
        if kind is not None:
            self.show_logs()
        elif self.own_folder:
            shutil.rmtree(self.folder, ignore_errors=True)

    def show_logs(self):
        print(f"\nthe ring's folder is kept: {self.folder}", file=sys.stderr)
        for node in self.nodes:
            print(f"--- node {node.id}, last lines of {node.log}", file=sys.stderr)
            print(self.log_tail(node.id), file=sys.stderr)

    def may_exit(self, *codes):
        """Allows every node to exit with one of these codes, until it is restarted."""
        for node in self.nodes:
            node.may_exit(*codes)

    def start(self):
        for node in self.nodes:
            node.start()

    def stop(self):
        """Sends SIGTERM to all nodes at once. Returns their exit codes, ordered by node id."""
        for node in self.nodes:
            node.resume()
            node.signal(signal.SIGTERM)
        return [node.stop() for node in self.nodes]

    def log_tail(self, node, lines=15):
        try:
            with open(self.nodes[node].log, encoding="utf-8", errors="replace") as file:
                return "".join(file.readlines()[-lines:])
        except OSError:
            return "(no log)"

    # --- checking -----------------------------------------------------------------------------------
    def address(self, node):
        return f"tcp://{self.host}:{self.nodes[node].port}"

    def addresses(self):
        """Returns the nodes' addresses in the format of `anel --nodes`."""
        return ",".join(f"{self.host}:{node.port}" for node in self.nodes)

    def status(self, node, seconds=TIMEOUT):
        """Returns the node's status as a dict, or None if the node has exited, is paused, or does not reply in time."""
        deadline = time.monotonic() + seconds
        while True:
            keys = self.status_keys()
            with self.context.socket(zmq.DEALER) as requester:
                requester.linger, requester.reconnect_ivl = 0, 10
                if keys:
                    requester.curve_serverkey, requester.curve_publickey, requester.curve_secretkey = keys
                requester.connect(self.address(node))
                # Repeat the request, because the node may close the connection. A socket whose handshake failed is unusable.
                while keys == self.status_keys():
                    try:
                        requester.send(msgpack.packb([1, "status"]), zmq.NOBLOCK)
                    except zmq.Again:
                        keys = None
                    if requester.poll(200):
                        return json.loads(msgpack.unpackb(requester.recv())[2])
                    if not self.nodes[node].can_answer or time.monotonic() > deadline:
                        return None

    def status_keys(self):
        """Returns the ring's public key and the key pair for status requests, or an empty tuple if the ring has no keys."""
        server, own, clients = (os.path.join(self.data, ".anel", name) for name in ("server.key", "status.key", "clients"))
        if not all(map(os.path.exists, (server, own, clients))):
            return ()
        return zmq.auth.load_certificate(server)[0], *zmq.auth.load_certificate(own)

    def is_healthy(self, nodes=None):
        """Returns whether exactly these nodes (by default, all) form one view and accept pushes."""
        wanted = list(range(len(self.nodes))) if nodes is None else sorted(nodes)
        answers = [self.status(node) for node in wanted]
        return all(answer and answer.get("state") == "operational" and answer.get("taking_pushes")
                   and sorted(answer.get("members", [])) == wanted for answer in answers) \
            and len({answer.get("epoch") for answer in answers}) == 1

    def wait_healthy(self, nodes=None):
        def healthy():
            for node in self.nodes if nodes is None else [self.nodes[one] for one in nodes]:
                if not node.running:
                    raise AssertionError(f"node {node.id} ended with {node.exit_code}:\n{self.log_tail(node.id)}")
            return self.is_healthy(nodes)
        wait_until(healthy, f"nodes {nodes or 'all'} are one healthy ring")

    def holder(self):
        """Returns the id of the token holder, or None if the token is in transit or its holder does not reply promptly."""
        for node in self.nodes:
            answer = self.status(node.id, 0.3) if node.running else None
            if answer and answer.get("holder"):
                return node.id
        return None

    def output(self):
        return Output(output_bytes(self.data) or b"")

    def anel(self, *arguments, **options):
        """Runs `anel` against this ring, and returns the result of subprocess.run()."""
        environment = dict(os.environ, ANEL_NODES=self.addresses())
        return run_captured([os.path.join(self.binaries, "anel"), *map(str, arguments)], env=environment, text=True, **options)

    def restore(self, backup):
        """Stops the nodes, restores this backup in place of the data folder, and starts them again."""
        self.stop()
        shutil.rmtree(self.data)
        restored = self.anel("restore", backup, self.data)
        assert restored.returncode == 0, restored.stdout + restored.stderr
        self.start()

    # --- with feeds ---------------------------------------------------------------------------------
    def feed_port(self, node):
        return int(self.nodes[node].environment["ANEL_FEED_PORT"])

    def feed(self, node):
        return f"tcp://{self.host}:{self.feed_port(node)}"

    def feeds(self):
        return [self.feed(node.id) for node in self.nodes if "ANEL_FEED_PORT" in node.environment]

    # --- with HTTP ----------------------------------------------------------------------------------
    def get(self, path, node=0, method="GET", headers=None):
        """Returns the status, headers and body of the HTTP response, even for an error status."""
        request = urllib.request.Request(f"http://127.0.0.1:{self.http[node]}{path}", method=method, headers=headers or {})
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT) as answer:
                return answer.status, answer.headers, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.headers, error.read().decode()

    def search_token(self):
        return file_bytes(os.path.join(self.data, ".anel", "search.token")).decode().strip()

    def page_link(self, node=0):
        """Returns a link to the node's status page that also shows the text of messages."""
        return f"http://127.0.0.1:{self.http[node]}/?token={self.search_token()}"

    def metrics(self, node=0):
        """Returns the node's metrics as a dict that maps each name, including its labels, to its value."""
        answer = wait_until(lambda: (one := self.get("/metrics", node))[0] != 503 and one, "the node has time for metrics")
        lines = [line for line in answer[2].splitlines() if not line.startswith("#")]
        return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines)}

    # --- with keys ----------------------------------------------------------------------------------
    def key_file(self, name):
        return os.path.join(self.folder, f"{name}.key_secret")

    def anel_key(self, *arguments):
        done = self.anel("key", *arguments, self.data, cwd=self.folder)
        assert done.returncode == 0, done

    def try_send(self, *arguments, seconds=1):
        """Runs `anel send` with this timeout, and returns everything it printed."""
        done = self.anel("send", "--timeout", str(seconds), "--json", *arguments)
        return done.stdout + done.stderr

    def wait_send_prints(self, text, *arguments):
        """Repeats `anel send` with these arguments until its output contains `text`."""
        try_until(lambda seconds: text in self.try_send(*arguments, seconds=seconds), f"anel send prints {text}")

    def wait_served(self, name):
        """Waits until the ring has stored a message that was sent with this key."""
        self.wait_send_prints('"durable":1', "--key", self.key_file(name), "in")

    def wait_needs_keys(self, node):
        wait_until(lambda: speaks_curve(self.nodes[node].port), f"node {node} needs keys")

    def wait_needs_no_keys(self, node):
        wait_until(lambda: speaks_curve(self.nodes[node].port) is False, f"node {node} needs no keys")
        push_text(self, node, "hello")


def push_text(ring, node, text):
    """Sends one plain-text message, retrying only if the node rejects it. Returns its sequence number in the ledger."""
    def attempt():
        with ring.context.socket(zmq.DEALER) as client:
            client.linger, client.reconnect_ivl = 0, 10
            client.connect(ring.address(node))
            client.send(text if isinstance(text, bytes) else text.encode())
            if not client.poll(TIMEOUT_MS):
                return None
            answer = client.recv().split()
            return int(answer[1]) if answer[0] == b"OK" else None
    return wait_until(attempt, f"node {node} takes a message")


def request_text(ring, node, *frames, key=None):
    """Sends these frames from a new REQ socket, repeats them after temporary errors, and returns the answer.

    key: the name of a client key.
    """
    def attempt():
        with ring.context.socket(zmq.REQ) as client:
            client.linger, client.reconnect_ivl, client.rcvtimeo = 0, 10, TIMEOUT_MS
            if key:
                client.curve_serverkey = ring.status_keys()[0]
                client.curve_publickey, client.curve_secretkey = zmq.auth.load_certificate(ring.key_file(key))
            client.connect(ring.address(node))
            client.send_multipart(frames)
            answer = client.recv_string()
            return answer.split()[1] not in ("no_ring", "unknown", "ledger_away", "busy") and answer
    return wait_until(attempt, f"node {node} answers")


def store_keys(ring, numbers):
    """Stores one message for each number, with that number as its idempotency key."""
    with ring.context.socket(zmq.DEALER) as client:
        client.linger, client.rcvtimeo = 0, TIMEOUT_MS
        client.connect(ring.address(0))
        for start in range(0, len(numbers), 500):
            for number in numbers[start:start + 500]:
                client.send_multipart([b"key=%d time=%d" % (number, number), b"x"])
            for _ in numbers[start:start + 500]:
                assert (answer := client.recv()).startswith(b"OK"), answer


def end_session(ring, client_id):
    """Ends a client's session without its knowledge, as if the session had expired. Another instance takes over the session
    and then sends `bye`."""
    with Dealer(ring, 0, client_id, 7) as other:
        reply = other.hello()
        assert reply[0] == "welcome", reply
        other.send("bye", client_id, 7)
        reply = other.receive()
        assert reply == ["bye", client_id], reply


class Dealer:
    """A low-level client of the msgpack protocol. It never retries a push or fails over."""

    def __init__(self, ring, node, client_id, instance):
        self.socket = ring.context.socket(zmq.DEALER)
        self.socket.linger, self.socket.reconnect_ivl = 0, 10
        self.socket.connect(ring.address(node))
        self.client_id = client_id
        self.instance = instance

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def send(self, kind, *fields):
        self.socket.send(msgpack.packb([1, kind, *fields]))

    def receive(self, seconds=TIMEOUT):
        """Returns the next reply as [kind, fields...]."""
        if not self.socket.poll(int(seconds * 1000)):
            raise TimedOut(f"no reply within {seconds} s")
        version, *rest = msgpack.unpackb(self.socket.recv())
        assert version == 1, version
        return rest

    def hello(self, sent=0):
        """Repeats `hello` until the reply is not a transient error, and returns that reply."""
        deadline = time.monotonic() + TIMEOUT
        while True:
            self.send("hello", self.client_id, self.instance, sent)
            reply = self.receive()
            while reply[0] == "ack":  # skip acks for earlier pushes
                reply = self.receive()
            transient = ("no_ring", "busy", "hello_first")  # hello_first: the session changed while the hello was queued
            if reply[0] != "reject" or reply[3] not in transient or time.monotonic() > deadline:
                return reply
            time.sleep(0.1)

    def push(self, first, messages):
        self.send("push", self.client_id, self.instance, first, messages)

    def receive_ack(self, last, seconds=TIMEOUT):
        """Waits for an ack that covers `last`. Acks are cumulative."""
        while True:
            reply = self.receive(seconds)
            assert reply[0] == "ack" and reply[1] == self.client_id, reply
            if reply[2] >= last:
                return reply
