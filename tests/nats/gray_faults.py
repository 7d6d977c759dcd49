"""Injects faults that degrade a server or a machine without stopping it. All except the clock fault need root."""

import contextlib
import os
import pathlib
import subprocess

from tests.support.harness import BINARIES, TIMEOUT


@contextlib.contextmanager
def altered_calls(programs, calls, effect):
    """strace works on Go programs too, unlike LD_PRELOAD. effect: for example "delay_exit=1s" or "error=EIO"."""
    command = ["strace", "-fqq", "-o", os.devnull, "-e", f"trace={calls}", "-e", f"inject={calls}:{effect}"]
    tracers = [subprocess.Popen([*command, "-p", str(program.pid)]) for program in programs]
    try:
        yield
        assert all(tracer.poll() is None for tracer in tracers), "strace has ended early"
    finally:
        for tracer in tracers:
            tracer.terminate()
            tracer.wait(TIMEOUT)


def altered_syncs(programs, effect):
    return altered_calls(programs, "fsync,fdatasync,msync", effect)


def slow_syncs(programs, seconds):
    return altered_syncs(programs, f"delay_exit={int(seconds * 1000)}ms")


@contextlib.contextmanager
def cut_routes(ring, machine, peers=None):
    """The server of this machine of a MachineRing loses its peers (default: all), but not its clients."""
    hosts = ", ".join(ring.hosts if peers is None else [ring.hosts[peer] for peer in peers])
    rules = "".join(f"ip saddr {{ {hosts} }} tcp {side} 6222 drop; " for side in ("sport", "dport"))
    subprocess.run(ring.on(machine, "nft", f"table ip cut {{ chain routes {{ type filter hook input priority 0; {rules}}}; }}"),
                   check=True)
    try:
        yield
    finally:
        subprocess.run(ring.on(machine, "nft", "delete table ip cut"), check=True)


class SteppedClock:
    """The wall clock of a ring's nodes. Create it before they start, and register the test with NEEDS stepped_clock."""

    def __init__(self, ring):
        self.file = pathlib.Path(ring.folder, "clock")
        self.file.touch()
        for node in ring.nodes:
            node.environment.update(LD_PRELOAD=os.path.join(BINARIES, "stepped_clock.so"), CLOCK_FILE=str(self.file))

    def step_back_an_hour(self):
        os.truncate(self.file, self.file.stat().st_size + 3600)
