"""Fills a folder by running a node and its clients in it. record.py archives that folder as a fixture, and the tests
unpack it."""

import contextlib
import json
import os
import pathlib
import struct
import subprocess
import tarfile

HERE = pathlib.Path(__file__).resolve().parent

import anel
from tests.nats.cluster import NatsRing
from tests.support.harness import crc32c, run_captured
from tests.support.process import ANELD, BINARIES, TIMEOUT, Ring, free_ports, wait_until
from tests.support.readers import ANEL

FORMATS = ("classic", "jsonl")
RELEASES = ("2.0", "2.0-final")  # the recordings of today's format, made with the commits 6060f1e8 and 721917b1
FORMAT_8 = ("1.0", "1.1", "1.2", "1.3")
THIS_BOOT = pathlib.Path("/proc/sys/kernel/random/boot_id").read_text(encoding="ascii").strip()

# Every command that takes a data folder, in each way in which it reads or changes one. Only `reset` is missing.
ON_FOLDER = [
    "read data", "read data --reader auditor", "watch data", "export data exported", "mirror data mirrored",
    "status data --page --timeout 0.01", "verify data", "verify data --heads heads --public-key signing.key.pub",
    "sign data --signing-key signing.key --heads heads --until-end", "prove 2 data --heads heads", "repair data",
    "repair data --auto", "repair data --dry-run", "repair data --adopt", "repair data --adopt --accept-loss",
    "backup data copied", "migrate data a b c", "settings data", "settings data --retention-days 1 --yes",
    "prune data --retention-days 1", "doctor data", "key list data", "key new carol data --out carol.key",
    "key remove alice data", "reader list data", "reader remove auditor data",
    "up data --nodes 1 --clients 0 --base-port {port} --http-base-port 0 --pull-port 0", "restore data back",
]


class Workplace:
    """Commands run in `path`, and name its files without a folder."""

    def __init__(self, path):
        self.path = pathlib.Path(path)

    def run(self, command, exit_code=0, input="", **variables):
        """Runs `anel` with these words. @param exit_code  that it must have; None: any"""
        environment = {name: value for name, value in os.environ.items() if not name.startswith("ANEL_")} | variables
        done = run_captured([ANEL, *command.split()], cwd=self.path, env=environment, input=input, text=True)
        assert exit_code in (None, done.returncode), f"anel {command}: {done.returncode}: {done.stdout}{done.stderr}"
        return done

    @contextlib.contextmanager
    def node(self, **settings):
        """A ring of one node on `data`. At the end it is killed."""
        with Ring(BINARIES, 1, folder=str(self.path), settings=settings, feeds=True) as ring:
            ring.wait_healthy()
            yield ring

    def run_node(self, **variables):
        """Runs a node on `data` that is expected to refuse to start."""
        return subprocess.run([ANELD, "--data", "data", "--port", str(free_ports(1)[0])], cwd=self.path, timeout=TIMEOUT,
                              env=os.environ | variables, capture_output=True, text=True, check=False)

    def contents(self, name):
        """Returns the bytes of a file, or of everything in a folder."""
        return {path: path.is_file() and path.read_bytes() for path in [self.path / name, *(self.path / name).rglob("*")]}

    def send_with_key(self, ring, key):
        """Sends a message with an idempotency key, and returns its sequence."""
        return int(self.run(f"send --nodes {ring.addresses()} --key alice.key --sequences --idempotency-key {key} paid-{key}").stdout)

    def ring_on_nats(self, nodes):
        """Node 0 uses `data`. The other nodes start with empty folders."""
        (self.path / "nats").mkdir(exist_ok=True)
        (self.path / "data").mkdir(exist_ok=True)
        ring = NatsRing(BINARIES, nodes, folder=str(self.path / "nats"), settings={"ANEL_FORMAT": ""}, feeds=True)
        ring.data = ring.nodes[0].environment["ANEL_DATA"] = str(self.path / "data")
        return ring

    def append(self, name, *lines):
        with open(self.path / name, "a", encoding="utf-8") as file:
            file.writelines(line + "\n" for line in lines)

    def produce(self, ring, *texts):
        """Sends the next messages of a producer whose state is in a file. @return how many it had sent before"""
        file = self.path / "producer.state"
        with anel.Producer(ring.addresses(), "alice/producer", key_file=self.path / "alice.key", save_state=file.write_text,
                           state=file.read_text() if file.exists() else None) as producer:
            count = producer.resume(TIMEOUT)
            for number, text in enumerate(texts, count + 1):
                producer.post(number, text)
            producer.flush(TIMEOUT)
            file.write_text(producer.progress().state)
        return count

    def follow(self, ring, *lines):
        """Appends lines to a log, and lets `anel send --follow` run until they are in the output."""
        self.append("app.txt", *lines)
        with subprocess.Popen([ANEL, "send", "--nodes", ring.addresses(), "--key", "alice.key", "--id", "alice/app", "--quiet",
                               "--follow", "app.txt", "--state", "follow.state", "--grace-period", str(TIMEOUT)],
                              cwd=self.path) as follower:
            try:
                wait_until(lambda: lines[-1] in self.run("read data --raw").stdout, "the lines of the log are durable")
            finally:
                follower.terminate()
        assert follower.returncode == 0

    def inodes(self):
        return {name: (self.path / name).stat().st_ino for name in ("data/.anel/ledger", "data/output.txt")}

    def extract(self, archive):
        with tarfile.open(archive) as packed:
            packed.extractall(self.path, **({"filter": "tar"} if hasattr(tarfile, "tar_filter") else {}))

    def unpack(self, name, boot="another boot", release=RELEASES[0]):
        """Unpacks a part of the recording, and returns the facts about it."""
        self.extract(HERE / release / f"{name}.tar.gz")
        facts = json.loads((HERE / release / f"{name}.json").read_text())
        self.pass_for_original(facts["inodes"], boot)
        return facts

    def pass_for_original(self, inodes, boot):
        """A node refuses a copy of its folder, which it knows by the inodes of its files. This writes the new ones into
        the headers (docs/internals/disk-format.md), so that the node continues the folder in place, as it does after an upgrade.

        @param inodes  as inodes() gave them in the original   @param boot  in which the segments were written"""
        new = {inodes[name]: inode for name, inode in self.inodes().items()}

        def mend(path, begin, size, inodes_at, crc_at, boot_at=None):
            whole = bytearray(path.read_bytes())
            header = memoryview(whole)[begin:begin + size]
            for at in inodes_at:
                if inode := new.get(struct.unpack_from("<Q", header, at)[0]):
                    struct.pack_into("<QQ", header, at, inode, 0)  # with an unknown time of creation
            if boot_at:
                struct.pack_into("40s", header, boot_at, boot.encode())
            struct.pack_into("<I", header, crc_at, crc32c(header[crc_at + 4:] or header[:crc_at]))
            path.write_bytes(whole)

        ledger = self.path / "data" / ".anel"
        mend(ledger / "ledger", 4096, 344, [32, 48], crc_at=12)
        for segment in ledger.glob("journal/[0-9]*"):
            mend(segment, 4096, 216, [176], crc_at=12, boot_at=40)
        for entry in range(0, (ledger / "manifest.2").stat().st_size, 128):
            mend(ledger / "manifest.2", entry, 76, [40], crc_at=72)
