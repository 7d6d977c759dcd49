"""A ring of real aneld processes on loopback, for tests: start, stop, kill, pause; wait by condition.

    with Ring(binaries) as ring:          # five nodes, a folder of its own
        ring.wait_healthy()
        ...
        ring.output().messages            # output.txt by a parser of its own

A node that ends in a way that the test did not ask for fails the test when the block ends (watched_process.py).
"""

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

from tests.support.harness import TIMEOUT, TimedOut, try_until, wait_until
from tests.support.ports import free_ports
from tests.support.watched_process import Watched, check_exits, reap
from tests.support.zmtp import speaks_curve

TIMEOUT_MS = TIMEOUT * 1000
SEPARATOR = b"#" * 56
# A ring of a test bears any silence, so that a node which gets no processor causes no view change. A test that wants the
# others to go on without a frozen node gives it these settings, and must then expect a view change at any moment.
IMPATIENT = {"ANEL_SILENCE_MS": "0"}


def is_stopped(program):
    """SIGSTOP has taken effect on `program.process`; one that is gone, killed by another fault say, is not stopped."""
    try:
        with open(f"/proc/{program.process.pid}/stat", encoding="ascii") as file:
            return file.read().rsplit(")", 1)[1].split()[0] == "T"
    except (FileNotFoundError, ProcessLookupError):
        return False


def output_bytes(data):
    """All files of the output of a data folder, joined; none: there is no output.txt."""
    newest = os.path.join(data, "output.txt")
    while True:
        finished = sorted(glob.glob(os.path.join(data, "output.0*.txt")))
        try:
            with open(newest, "rb") as file:
                last = file.fileno()
                joined = b"".join(open_bytes(name) for name in finished
                                  if not os.path.samestat(os.stat(name), os.fstat(last)))
                joined += file.read()
        except FileNotFoundError:
            return None
        if finished == sorted(glob.glob(os.path.join(data, "output.0*.txt"))):
            return joined


def open_bytes(name):
    with open(name, "rb") as file:
        return file.read()


class Output:
    """output.txt in the classic format: rounds of (node, payload bytes as they stand in the file)."""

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
                break  # being written
            line = data[at:end]
            if line == SEPARATOR:
                if not current:
                    raise AssertionError(f"an empty round at byte {at}")
                self.rounds.append(current)
                current = []
            elif line.startswith(b"Container ") and data.find(b"\n", end + 1) < 0:
                break  # the second half is being written
            elif line.strip(b" "):
                raise AssertionError(f"no line of the format at byte {at}: {line[:80]!r}")
            at = end + 1
        self.unfinished = current

    @property
    def messages(self):
        """All messages of complete rounds, in order."""
        return [payload for one in self.rounds for _, payload in one]


class Node:
    def __init__(self, identity, program, environment, log):
        self.id = identity
        self.command = [program]
        self.environment = environment
        self.log = log
        self.process = None
        self.processes = []  # one for each start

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
        """None: it runs, or was never started."""
        return None if self.process is None else self.process.poll()

    def start(self):
        assert not self.running, f"node {self.id} runs already"
        command = self.command
        if "ANEL_FAIL_POINTS" in self.environment:  # what people run has no such points
            command = [os.path.join(os.path.dirname(command[0]), "failing_aneld"), *command[1:]]
        with open(self.log, "ab") as log:
            self.process = self.spawn(command, env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.processes.append(self.process)
        if "=exit" in self.environment.get("ANEL_FAIL_POINTS", ""):
            self.may_exit(77)

    def spawn(self, command, **options):
        return Watched(command, f"node {self.id}", **options)

    def may_exit(self, *codes):
        """Until its next start, the node may exit with one of these codes."""
        self.process.may_exit(*codes)

    def signal(self, number):
        if self.running:
            self.process.send_signal(number)

    def kill(self):
        """kill -9."""
        self.signal(signal.SIGKILL)
        reap(self.process)

    def pause(self):
        self.signal(signal.SIGSTOP)

    def resume(self):
        self.signal(signal.SIGCONT)

    def stop(self):
        """SIGTERM. @return the exit code; a node that does not end in time is killed and the test fails."""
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

    settings: environment variables for every node, such as {"ANEL_LINGER_MS": "50"}. None unsets one of DEFAULTS.
    host:     the address at which the test connects to the nodes.
    feeds:    gives each node a feed port.
    http:     gives each node an HTTP port, and sets ANEL_NODES_EXPECTED so that a missing node is reported.
    keys:     the names of client keys to create at the start. Each is used to send one message.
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
            # What the caller's shell has set for another ring must not reach this one.
            clean = {key: value for key, value in os.environ.items() if not key.startswith("ANEL_")}
            environment = dict(clean, ID=str(node), PORT=str(ports[node]), CLUSTER_PORT=str(ports[nodes + node]),
                               ANEL_DATA=self.data)
            if feeds:
                environment["ANEL_FEED_PORT"] = str(*free_ports(1))
            if http:
                environment.update(ANEL_HTTP_PORT=str(self.http[node]), ANEL_NODES_EXPECTED=str(nodes))
            environment.update({key: value for key, value in (self.DEFAULTS | (settings or {})).items() if value is not None})
            log = os.path.join(self.folder, f"node_{node}.log")
            self.nodes.append(Node(node, os.path.join(self.binaries, "aneld"), environment, log))
        self.context = zmq.Context()

    # --- life ---------------------------------------------------------------------------------------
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
        """Until its next start, each node may exit with one of these codes."""
        for node in self.nodes:
            node.may_exit(*codes)

    def start(self):
        for node in self.nodes:
            node.start()

    def stop(self):
        """SIGTERM to all at once. @return the exit codes in order of ids."""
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
        """For `anel --nodes`."""
        return ",".join(f"{self.host}:{node.port}" for node in self.nodes)

    def status(self, node, seconds=TIMEOUT):
        """The node's status as a dict. None: the node has ended or is stopped, or has not answered in time."""
        deadline = time.monotonic() + seconds
        while True:
            keys = self.status_keys()
            with self.context.socket(zmq.DEALER) as asking:
                asking.linger, asking.reconnect_ivl = 0, 10
                if keys:
                    asking.curve_serverkey, asking.curve_publickey, asking.curve_secretkey = keys
                asking.connect(self.address(node))
                # It asks again and again, because a node may close a connection. A socket that was refused takes no more.
                while keys == self.status_keys():
                    try:
                        asking.send(msgpack.packb([1, "status"]), zmq.NOBLOCK)
                    except zmq.Again:
                        keys = None
                    if asking.poll(200):
                        return json.loads(msgpack.unpackb(asking.recv())[2])
                    if not self.nodes[node].can_answer or time.monotonic() > deadline:
                        return None

    def status_keys(self):
        """The nodes' public key, and the pair that may ask for the status. Empty: the ring has no keys."""
        server, own, clients = (os.path.join(self.data, ".anel", name) for name in ("server.key", "status.key", "clients"))
        if not all(map(os.path.exists, (server, own, clients))):
            return ()
        return zmq.auth.load_certificate(server)[0], *zmq.auth.load_certificate(own)

    def is_healthy(self, nodes=None):
        """These nodes (default: all) are in one view, which has just them as members, and take pushes."""
        wanted = list(range(len(self.nodes))) if nodes is None else sorted(nodes)
        answers = [self.status(node) for node in wanted]
        return all(answer and answer.get("state") == "operational" and answer.get("taking_pushes")
                   and sorted(answer.get("members", [])) == wanted for answer in answers) \
            and len({answer.get("epoch") for answer in answers}) == 1

    def wait_healthy(self, nodes=None):
        def look():
            for node in self.nodes if nodes is None else [self.nodes[one] for one in nodes]:
                if not node.running:
                    raise AssertionError(f"node {node.id} ended with {node.exit_code}:\n{self.log_tail(node.id)}")
            return self.is_healthy(nodes)
        wait_until(look, f"nodes {nodes or 'all'} are one healthy ring")

    def holder(self):
        """The id of the node that holds the token now. None: it is on its way, or at a node that does not answer at once."""
        for node in self.nodes:
            answer = self.status(node.id, 0.3) if node.running else None
            if answer and answer.get("holder"):
                return node.id
        return None

    def output(self):
        return Output(output_bytes(self.data) or b"")

    def anel(self, *arguments, **options):
        """Runs the `anel` program; gives back what subprocess.run does."""
        environment = dict(os.environ, ANEL_NODES=self.addresses())
        return subprocess.run([os.path.join(self.binaries, "anel"), *map(str, arguments)], env=environment,
                              timeout=TIMEOUT, capture_output=True, text=True, check=False, **options)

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
        return f"{self.address(node).rpartition(':')[0]}:{self.feed_port(node)}"

    def feeds(self):
        return [self.feed(node.id) for node in self.nodes if "ANEL_FEED_PORT" in node.environment]

    # --- with HTTP ----------------------------------------------------------------------------------
    def get(self, path, node=0, method="GET", headers=None):
        """(status, headers, body) of an answer, whatever its status."""
        request = urllib.request.Request(f"http://127.0.0.1:{self.http[node]}{path}", method=method, headers=headers or {})
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT) as answer:
                return answer.status, answer.headers, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.headers, error.read().decode()

    def metrics(self, node=0):
        """{name with labels: value} of every sample."""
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
    """One plain text message, sent again only if it was refused. @return the ledger sequence."""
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


def end_session(ring, client_id):
    """Ends the session of a client that does not notice, as if that had been retired: another instance takes it over and
    says bye."""
    with Dealer(ring, 0, client_id, 7) as other:
        reply = other.hello()
        assert reply[0] == "welcome", reply
        other.send("bye", client_id, 7)
        reply = other.receive()
        assert reply == ["bye", client_id], reply


class Dealer:
    """A client of the msgpack protocol that does nothing by itself."""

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
        """[kind, fields...] of the next reply."""
        if not self.socket.poll(int(seconds * 1000)):
            raise TimedOut(f"no reply within {seconds} s")
        version, *rest = msgpack.unpackb(self.socket.recv())
        assert version == 1, version
        return rest

    def hello(self, sent=0):
        """Until the ring answers with something else than a transient error. @return that reply."""
        deadline = time.monotonic() + TIMEOUT
        while True:
            self.send("hello", self.client_id, self.instance, sent)
            reply = self.receive()
            while reply[0] == "ack":  # of what this client pushed earlier
                reply = self.receive()
            passes = ("no_ring", "busy", "hello_first")  # the last: its session changed while the hello waited
            if reply[0] != "reject" or reply[3] not in passes or time.monotonic() > deadline:
                return reply
            time.sleep(0.1)

    def push(self, first, messages):
        self.send("push", self.client_id, self.instance, first, messages)

    def receive_ack(self, last, seconds=TIMEOUT):
        """Acks are cumulative: waits for one that covers `last`."""
        while True:
            reply = self.receive(seconds)
            assert reply[0] == "ack" and reply[1] == self.client_id, reply
            if reply[2] >= last:
                return reply
