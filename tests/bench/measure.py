"""Runs the load generator and other programs, and reads what processes have used."""

import contextlib
import glob
import json
import os
import resource
import shutil
import subprocess
import sys
import tempfile
import time


class Failed(Exception):
    """A run did not come to a figure; the text is what the program said."""


def settle(path, timeout=30):
    """Waits until the disk is done with what was removed: it goes on discarding the blocks of gigabytes for seconds, and
    syncs beside that take several times as long. Where the kernel does not say, or others keep it busy, for no longer."""
    os.sync()
    device = os.stat(path).st_dev
    account = f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat"
    until = time.monotonic() + timeout
    before = None
    while os.path.exists(account) and time.monotonic() < until:
        with open(account, encoding="ascii") as file:
            fields = file.read().split()
        in_flight, discards = fields[8], fields[11:12]  # Documentation/block/stat.rst
        if in_flight == "0" and discards == before:
            return
        before = discards
        time.sleep(1)


class Place:
    """Where the programs are, and where a run stores its data. A `quick` run uses small sizes, and never waits for the disk."""

    def __init__(self, binaries, work, quick=False):
        self.quick = quick
        self.binaries = os.path.abspath(binaries)
        self.work = os.path.abspath(work)
        os.makedirs(self.work, exist_ok=True)

    def program(self, name):
        return os.path.join(self.binaries, name)

    @contextlib.contextmanager
    def folder(self):
        path = tempfile.mkdtemp(prefix="run-", dir=self.work)
        try:
            yield path
        finally:
            shutil.rmtree(path, ignore_errors=True)
            if not self.quick:
                settle(self.work)


def run(arguments, timeout):
    """What a program prints; it is ended when it takes longer than `timeout` seconds."""
    try:
        done = subprocess.run(arguments, capture_output=True, text=True, check=False, timeout=timeout)
    except subprocess.TimeoutExpired:
        raise Failed(f"{' '.join(arguments)}: not within {timeout:.0f} s") from None
    if done.returncode != 0:
        raise Failed(f"{' '.join(arguments)}: exit code {done.returncode}: {done.stderr.strip()[-500:]}")
    return done.stdout


def output_of(arguments, timeout):
    """The JSON that a program prints."""
    return json.loads(run(arguments, timeout))


def flags(options):
    return [part for name, value in options.items() for part in (f"--{name.replace('_', '-')}", str(value))]


def load(place, kind, seconds, ports=(), **options):
    """Runs the load generator once. If the system stalls for the whole run, its rate is 0."""
    if ports:
        options["ports"] = ",".join(str(port) for port in ports)
    timeout = seconds + 180  # it waits up to two minutes for its last acks
    return output_of([place.program("bench_load"), kind, *flags({"seconds": seconds, **options})], timeout)


def warm_up(clients):
    """The seconds that the clients need to connect and to move to the holder."""
    return 0.5 + clients / 200


def script(name, *arguments):
    return output_of([sys.executable, os.path.join(os.path.dirname(__file__), name), *map(str, arguments)], 600)


@contextlib.contextmanager
def started(*command, **options):
    with subprocess.Popen(list(map(str, command)), **options) as process:
        try:
            yield process
        finally:
            process.kill()


def cpu_seconds(pids):
    def of_thread(path):
        with open(path, encoding="ascii") as file:
            return int(file.read().split()[0]) / 1e9
    return sum(of_thread(path) for pid in pids for path in glob.glob(f"/proc/{pid}/task/*/schedstat"))


def children_cpu_seconds():
    """Of the child processes that have ended."""
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def proc_field(pid, file_name, name):
    with open(f"/proc/{pid}/{file_name}", encoding="ascii") as file:
        return next(int(line.split()[1]) for line in file if line.startswith(f"{name}:"))
