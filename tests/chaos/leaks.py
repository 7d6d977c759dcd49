"""Plants a secret through every entrance and in every size, lets the log go through its life in a seeded order, and erases it.

The operator follows each cure that the command names. After exit code 0, no file may have the secret, and every other
message must still be there.
"""

import contextlib
import json
import pathlib
import random
import re
import shutil
import subprocess

import zmq

import anel
from tests.support.erasure import delete_named, files_with, follow
from tests.support.gateway import Gateway
from tests.support.process import TIMEOUT, free_ports, wait_until
from tests.support.readers import ANEL
from tests.support.reading import SingleNodeRing, change, run
from tests.support.ring import request_text
from tests.support.watched_process import Watched

MESSAGE_BYTES = 2048


class Life:
    def __init__(self, ring, seed, stack):
        self.ring, self.chance, self.stack = ring, random.Random(seed), stack
        self.data = pathlib.Path(ring.data)
        self.copies = pathlib.Path(ring.folder, "copies")
        self.copies.mkdir()
        self.sent = pathlib.Path(ring.folder, "sent.log")
        self.gateway = stack.enter_context(Gateway(ring))
        self.mirror = None
        self.incremental = self.copies / "incremental"
        self.backups = []
        self.count = 0

    def anel(self, *words, **options):
        code, printed, errors = run(*words, **options)
        assert code == 0, f"anel {words}: {errors}"
        return printed

    def new_name(self, word):
        self.count += 1
        return f"{word}-{self.count}"

    # --- entrances: the first ones take only what fits into a message ---------------------------------

    def plain_text(self, event):
        request_text(self.ring, 0, event)

    def keyed(self, event):
        request_text(self.ring, 0, b"key=" + self.new_name("key").encode(), event)

    def library(self, event):
        with anel.Client(self.ring.addresses()) as client:
            client.send(event, timeout=TIMEOUT)

    def argument(self, event):
        self.anel("send", "--nodes", self.ring.addresses(), event.decode())

    def resumed_file(self, event):
        with open(self.sent, "ab") as file:
            file.write(event + b"\n")
        self.anel("send", "--nodes", self.ring.addresses(), "--id", "file", "--resume", "--file", self.sent,
                  "--state", self.sent.with_suffix(".state"))

    def http(self, event):
        self.gateway.post("/lines", event + b"\n")

    def pushed(self, event):
        port, = free_ports(1)
        end = self.new_name("pushed")
        with Watched([ANEL, "send", "--pull", f"127.0.0.1:{port}", "--nodes", self.ring.addresses()]).may_exit(0), \
                zmq.Context() as context, context.socket(zmq.PUSH) as socket:
            socket.connect(f"tcp://127.0.0.1:{port}")
            socket.send(event)
            socket.send(end.encode())
            wait_until(lambda: run("read", self.data, "-c", "-w", "--grep", end)[0] == 0, "the pushed event is stored")

    def plant(self, customer, secret):
        """Each size puts a cut elsewhere, some of them into the secret."""
        sizes = [(entrance, 0) for entrance in (self.plain_text, self.keyed, self.library, self.argument)]
        for entrance in self.resumed_file, self.http, self.pushed:
            sizes += [(entrance, size) for size in (0, MESSAGE_BYTES - self.chance.randrange(60, 160), 3 * MESSAGE_BYTES)]
        for entrance, size in sizes:
            event = json.dumps({"customer": customer, "first": secret, "scan": "x" * size, "last": secret}).encode()
            yield lambda entrance=entrance, event=event: entrance(event)

    # --- the life of a log --------------------------------------------------------------------------

    def innocent(self):
        self.argument(self.new_name("innocent").encode())

    def rotate(self):
        self.innocent()
        self.ring.rotate()

    def prune(self):
        noise = b"".join(self.chance.randbytes(900).hex().encode() + b"\n" for _ in range(80))
        self.anel("send", "--nodes", self.ring.addresses(), "-", input=noise)
        self.rotate()
        run("prune", self.data, "--retention-bytes", "64KiB")  # a hold may keep the files

    def update(self):
        self.anel("backup", "--update", self.data, self.incremental)

    def copy(self):
        self.backups.append(self.copies / self.new_name("daily"))
        self.anel("backup", self.data, self.backups[-1])

    def toggle_mirror(self):
        if self.mirror:
            self.mirror.terminate()
            self.mirror.wait()
            self.mirror = None
            return
        self.mirror = self.stack.enter_context(Watched([ANEL, "mirror", self.data, self.copies / "mirror"], stderr=subprocess.DEVNULL))
        self.mirror.may_exit(0, 1)
        self.innocent()
        newest = self.copies / "mirror/output.txt"
        wait_until(lambda: newest.exists() and f"innocent-{self.count}".encode() in newest.read_bytes(), "the mirror has caught up")

    def damage(self):
        """The repair sets the damaged text aside."""
        self.innocent()
        self.ring.stop()
        change(self.data / "output.txt", f"innocent-{self.count}".encode(), b"INNOCENT")
        self.anel("repair", self.data)
        self.ring.start()

    def restore(self):
        self.copy()
        self.innocent()
        self.ring.stop()
        if self.chance.random() < 0.3:
            shutil.rmtree(self.data)
        self.anel("restore", self.backups[-1], self.data, "--yes")
        self.ring.start()

    # --- the erasure --------------------------------------------------------------------------------

    def innocents(self):
        folders = [self.data, *(path for path in self.copies.iterdir() if path.name != "mirror")]
        folders = [one for folder in folders for one in (folder, *folder.glob("earlier.*")) if (one / ".anel").exists()]
        return {folder: set(re.findall(rb"innocent-\d+", self.anel("read", folder, "--raw"))) for folder in folders}

    def erase(self, selection):
        """Returns once the command has exited with 0."""
        for _ in range(4):
            code, printed, errors = run("erase", self.data, *selection, "--reason", "leak", "--yes")
            if code == 0:
                return printed.decode()
            assert code == 1, errors
            delete_named(errors)
            if "until it has caught up" in errors:
                self.toggle_mirror()
            for command in re.findall("run: (anel .*)", errors):
                follow(command)
        raise AssertionError(f"the cures do not lead to exit code 0: {errors}")

    def leak_and_erase(self):
        customer, secret = self.new_name("customer"), self.new_name("secret") + "-end"
        steps = [*self.plant(customer, secret), self.prune, self.damage, self.restore,
                 *[self.rotate, self.update, self.copy, self.toggle_mirror] * 2]
        for step in self.chance.sample(steps, len(steps)):
            step()
        before = self.innocents()
        self.erase(self.chance.choice([["--where", f"customer={customer}"], ["--grep", secret]]))
        found = files_with(secret.encode(), self.data, self.copies)
        assert not found, f"exit code 0, but {secret} is in {found}"
        for folder, innocents in self.innocents().items():
            assert innocents >= before[folder], f"{folder} has lost {before[folder] - innocents}"
            self.anel("verify", folder)


def judge_erasures(seed, rounds):
    print(f"erasures: seed {seed}", flush=True)
    settings = {"ANEL_MESSAGE_BYTES": str(MESSAGE_BYTES), "ANEL_COMPRESS": ("off", "zstd")[seed % 2]}
    with SingleNodeRing("jsonl", **settings) as ring, contextlib.ExitStack() as stack:
        life = Life(ring, seed, stack)
        for _ in range(rounds):
            life.leak_and_erase()
