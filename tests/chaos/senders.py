"""Runs `anel send --follow` repeatedly. Each run is killed or stopped gracefully, and the next one resumes where it left
off."""

import json
import os
import pathlib
import signal
import subprocess
import time

from tests.support.harness import TIMEOUT
from tests.chaos.client import Client
from tests.chaos.payloads import payload


class Sender(Client):
    def __init__(self, ring, client_id, seed, ack_times):
        super().__init__(ring, client_id, seed, ack_times)
        self.home = pathlib.Path(ring.folder, client_id)
        self.home.mkdir()
        self.timestamp = self.chance.randint(0, 1000)  # of all its lines, because any run may be the one that sends a line
        self.made = 0
        self.acked = 0
        self.acks = []      # (number of the message, ledger sequence, None for the round)
        self.process = None
        self.dying = 0.0

    @property
    def done(self):
        return not self.is_alive()

    def kill(self, seconds):
        """kill -9 of the run that is under way; the next begins after so long. @return whether there was one."""
        process = self.process
        if process is None or process.poll() is not None:
            return False
        self.dying = seconds
        process.kill()
        return True

    def work(self):
        while not self.aborted:
            # What a killed run has not sent goes out with the next one, so the last must not be killed.
            ending = self.ending
            if self.one_run() and ending:
                return

    def clear_up(self):
        if self.process is not None and self.process.poll() is None:
            self.process.kill()

    def one_run(self):
        """@return whether it was not killed."""
        command = [os.path.join(self.ring.binaries, "anel"), "send", "--id", self.client_id, "--json",
                   "--follow", self.home / "lines", "--state", self.home / "state", "--timestamp", str(self.timestamp),
                   "--nodes", self.ring.addresses(), "--first-node", str(self.chance.randrange(len(self.ring.nodes))),
                   "--grace-period", str(TIMEOUT)]
        with open(os.path.join(self.ring.folder, f"{self.client_id}.log"), "ab") as log:
            self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log)
        self.feed(1 if self.ending else self.chance.randint(1, 400))
        while self.process.poll() is None and not self.aborted and self.durable() < self.made:
            time.sleep(0.02)
        self.process.terminate()
        said = self.process.communicate()[0]
        if self.process.returncode == -signal.SIGKILL or self.aborted:
            self.deaths += 1
            time.sleep(self.dying)
            return False
        assert self.process.returncode == 0, f"{self.client_id}: anel send ended with {self.process.returncode}: {said}"
        summary = json.loads(said)
        self.acked = summary["last_line"]
        self.acks.append((self.made, summary["last_sequence"], None))
        self.ack_times.note()
        return True

    def feed(self, count):
        """Some lines at a time, so that a run lasts through faults."""
        first, self.made = self.made + 1, self.made + count
        with open(self.home / "lines", "ab", buffering=0) as file:
            for begin in range(first, self.made + 1, 16):
                numbers = range(begin, min(begin + 16, self.made + 1))
                file.write(b"".join(payload(self.client_id, number, one_line=True) + b"\n" for number in numbers))
                time.sleep(0.0 if self.ending else 0.03)

    def durable(self):
        """How many lines the state file knows as acked."""
        path = self.home / "state"
        lines = path.read_bytes().split(b"\n")[:-1] if path.exists() else []
        return json.loads(lines[-1].rpartition(b" ")[0])["durable"] if lines else 0
