"""The long run of `./dev chaos --soak MINUTES`: a ring with client keys, rotation, retention, backups, erasures and the gateway, under
light load and restarts. It judges every message, and fails if a process or the data folder keeps growing.

Node 0 and the gateway are never restarted, so they would show a leak. Retention deletes the old files, so the messages are
read from the backup, which keeps them.
"""

import itertools
import json
import os
import pathlib
import random
import statistics
import subprocess
import time

import zmq
import zmq.auth

import anel
from tests.support.erasure import files_with
from tests.support.gateway import Gateway
from tests.support.process import BINARIES, FAST_FAILOVER, TIMEOUT, TIMEOUT_MS, Ring, wait_until
from tests.support.ring import SEPARATOR
from tests.chaos.clients import AckTimes, KeyedClient, TextClient
from tests.chaos.judge import Judge

NODES = 3
KEY = "writer"
SECRET = b"hunter2-secret"
SETTINGS = FAST_FAILOVER | {"ANEL_FORMAT": "jsonl", "ANEL_SEGMENT_BYTES": "262144"}
ROTATION = ["--output-seconds", "3", "--compress", "zstd"]
RETENTION = ["--retention-bytes", "256KiB"]  # about half a minute of the load
TABLE_SIZE = 100_000  # idempotency keys
# How much each figure may grow without being a leak, beside a tenth of its value.
SLACK = {"heap in KiB": 1024, "descriptors": 4, "threads": 1, "files": 20}


def keeps_growing(samples, slack):
    """Ignores the first quarter of the samples, in which caches and retention fill up, and compares the other three."""
    quarter = len(samples) // 4
    first, second, third = (statistics.median(samples[part * quarter:(part + 1) * quarter]) for part in (1, 2, 3))
    return first < second < third and third > 1.1 * first + slack


def figures_of(pid):
    status = dict(line.split(":", 1) for line in pathlib.Path(f"/proc/{pid}/status").read_text(encoding="utf-8").splitlines())
    return {"heap in KiB": int(status["RssAnon"].split()[0]), "descriptors": len(os.listdir(f"/proc/{pid}/fd")),
            "threads": int(status["Threads"])}


def text_of(backup):
    files = {path.name.removesuffix(".zst"): path for path in pathlib.Path(backup).glob("output*.txt*")}
    # Digits sort before letters, so output.txt comes last.
    return b"".join(subprocess.check_output(["zstd", "-dc", path]) if path.suffix == ".zst" else path.read_bytes()
                    for _, path in sorted(files.items()))


def as_classic(rows):
    """Returns the text in the format that the judge reads. Erased lines and their records come from the client `erasure`."""
    def entry(row):
        is_erasure = "erased" in row or "anel_erased" in row.get("json", {})
        text = f"erasure {row['sequence']} " if is_erasure else row["message"]
        return f"Container {row.get('node', 0)} \nMensagem: {text}\n".encode()
    return b"".join(b"".join(map(entry, members)) + SEPARATOR + b"\n" for _, members in itertools.groupby(rows, lambda row: row["round"]))


class WithKey:
    def secure(self, socket):
        socket.curve_serverkey = self.ring.status_keys()[0]
        socket.curve_publickey, socket.curve_secretkey = zmq.auth.load_certificate(self.ring.key_file(KEY))


class Texts(WithKey, TextClient):
    PAUSE_S = 0.2


class KeyedTexts(WithKey, KeyedClient):
    PAUSE_S = 0.2


class Filler(WithKey, TextClient):
    """Fills the table of idempotency keys, which would otherwise grow for hours."""

    def work(self):
        with self.ring.context.socket(zmq.DEALER) as socket:
            socket.linger, socket.rcvtimeo = 0, TIMEOUT_MS
            self.secure(socket)
            socket.connect(self.ring.address(0))
            while self.asked < TABLE_SIZE:
                numbers = range(self.asked + 1, self.asked + 501)
                for number in numbers:
                    socket.send_multipart([b"key=%d time=%d" % (number, number), b"%s %d " % (self.client_id.encode(), number)])
                self.certain |= {number: int(socket.recv().removeprefix(b"OK ")) for number in numbers}
                self.asked = numbers[-1]


class ShortSessions(TextClient):
    """Opens a new session for every few messages, as jobs do."""

    def work(self):
        while not self.ending and not self.aborted:
            with anel.Client(self.ring.addresses(), key_file=self.ring.key_file(KEY)) as client:
                for _ in range(10):
                    self.asked += 1
                    self.certain[self.asked] = client.send(f"{self.client_id} {self.asked} ", timeout=TIMEOUT).sequence
                    time.sleep(0.2)


class Posts(KeyedClient):
    """Sends its requests and their repeats through the gateway."""

    def __init__(self, gateway, *arguments):
        super().__init__(*arguments)
        self.gateway = gateway

    def work(self):
        while not self.ending and not self.aborted:
            self.ask(None)
            time.sleep(0.2)

    def request(self, _, options, text):
        return self.gateway.post("/message", text, {"Idempotency-Key": options.decode()})[0]


class Soak:
    def __init__(self, ring, gateway, seed):
        self.ring, self.gateway, self.random = ring, gateway, random.Random(seed)
        self.backup = os.path.join(ring.folder, "backup")
        acks = AckTimes()
        self.filler = Filler(ring, "filler", seed, acks)
        self.clients = [Texts(ring, "text", seed, acks), KeyedTexts(ring, "keyed", seed, acks),
                        ShortSessions(ring, "session", seed, acks), Posts(gateway, ring, "http", seed, acks)]
        self.samples = {}  # (whose, figure) -> one value for each turn
        self.erased = []  # sequences

    def anel(self, *arguments):
        done = self.ring.anel(*arguments)
        assert done.returncode == 0, f"anel {arguments[0]}: {done.stdout}{done.stderr}"
        return done.stdout

    def back_up(self):
        self.anel("backup", "--update", self.ring.data, self.backup)

    def run(self, minutes):
        """Returns what is wrong, as a list of sentences."""
        self.filler.work()
        self.back_up()
        self.anel("settings", self.ring.data, "--yes", *ROTATION, *RETENTION)
        try:
            for client in self.clients:
                client.start()
            until, turns = time.monotonic() + 60 * minutes, 0
            while time.monotonic() < until or turns < 4:
                self.turn()
                turns += 1
        finally:
            for client in self.clients:
                client.ending = True
            for client in self.clients:
                client.join(TIMEOUT)
        self.raise_errors()
        self.anel("backup", "--update", "--verify", self.ring.data, self.backup)
        self.anel("verify", self.ring.data)
        print(f"soak: {turns} faults, {self.ring.status(0)['epoch']} epochs", flush=True)
        return self.judge_messages() + self.judge_growth()

    def turn(self):
        """One node leaves, dies or freezes, and comes back. Then each client stores some messages, and a secret is erased."""
        with anel.Client(self.ring.addresses(), key_file=self.ring.key_file(KEY)) as client:
            secret = client.send(SECRET, idempotency_key=f"secret {len(self.erased)}", timeout=TIMEOUT).sequence
        node = self.random.choice(self.ring.nodes)
        faults = [(node.pause, node.resume)] + [(node.stop, node.start), (node.kill, node.start)] * (node.id != 0)
        fail, recover = self.random.choice(faults)
        fail()
        self.wait_acks(3)
        recover()
        self.ring.wait_healthy()
        self.wait_acks(30)
        self.back_up()
        self.anel("erase", self.ring.data, "--sequence", str(secret), "--reason", "soak", "--also", self.backup,
                  "--key", self.ring.key_file(KEY), "--yes")
        self.erased.append(secret)
        assert not (found := files_with(SECRET, self.ring.data)), f"an erased text is in {found}"
        files = sum(len(names) for _, _, names in os.walk(self.ring.data))
        for whose, figures in (("node 0", figures_of(self.ring.nodes[0].pid)), ("the gateway", figures_of(self.gateway.pid)),
                               ("the data folder", {"files": files})):
            for figure, value in figures.items():
                self.samples.setdefault((whose, figure), []).append(value)

    def raise_errors(self):
        for client in self.clients:
            if client.error is not None:
                raise client.error

    def wait_acks(self, more):
        targets = {client: client.acked + more for client in self.clients}
        wait_until(lambda: self.raise_errors() or all(client.acked >= target for client, target in targets.items()),
                   f"each client gets {more} more acks", step=0.1)

    def judge_messages(self):
        rows = list(map(json.loads, filter(bytes.strip, text_of(self.backup).splitlines())))
        judge = Judge(as_classic(rows), NODES)
        judge.take("erasure", None)
        judge.expect([row["sequence"] for row in rows if "erased" in row] == self.erased, "erasures", "other messages were erased")
        for path in files_with(SECRET, self.ring.data, self.backup):
            judge.expect(False, "erasures", f"an erased text is in {path}")
        for client in self.filler, *self.clients:
            judge.judge_text(client)
        print(f"soak: {len(judge.messages)} messages", flush=True)
        return judge.findings()

    def judge_growth(self):
        findings = []
        for (whose, figure), values in self.samples.items():
            course = " ".join(str(values[len(values) * part // 8]) for part in range(8))
            print(f"soak: {whose}, {figure}: {course} {values[-1]}", flush=True)
            if keeps_growing(values, SLACK[figure]):
                findings.append(f"{whose} keeps growing: {figure}")
        return findings


def run(seed, minutes, mode):
    with Ring(BINARIES, nodes=NODES, settings=SETTINGS | {"ANEL_MODE": mode}) as ring:
        ring.wait_healthy()
        ring.anel_key("new", KEY)
        for node in range(NODES):
            ring.wait_needs_keys(node)
        with Gateway(ring, "--allow-anonymous", "--key", ring.key_file(KEY)) as gateway:
            findings = Soak(ring, gateway, seed).run(minutes)
        if findings:
            raise AssertionError("the long run has shown faults:\n  " + "\n  ".join(findings))
