"""What all tests in Python share: where the programs are, how a test waits, and how it says that it cannot run."""

import functools
import itertools
import os
import pathlib
import re
import subprocess
import sys
import time

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
BINARIES = os.path.abspath(os.environ.get("ANEL_BIN", REPOSITORY / "build" / "release" / "bin"))
SEED = int(os.environ.get("ANEL_SEED", "1"))
# Seconds that a test waits for something that must happen. It only ends a hang: no machine is meant to be this slow.
TIMEOUT = 120


class TimedOut(AssertionError):
    """A condition did not come true in time."""


def wait_until(condition, what, step=0.01):
    """Gives back the first true value of condition(), asked every `step` seconds; what: a sentence for the failure."""
    deadline = time.monotonic() + TIMEOUT
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > deadline:
            raise TimedOut(f"not within {TIMEOUT} s: {what}")
        time.sleep(step)


def try_until(attempt, what, seconds=1):
    """As wait_until(), for attempt(seconds) that gives up by itself. Each gets twice the time of the one before, because
    on a busy machine a short one may never get an answer."""
    times = (min(seconds * 2**number, TIMEOUT // 2) for number in itertools.count())
    return wait_until(lambda: attempt(next(times)), what)


@functools.cache
def sanitizer():
    """The sanitizer that the programs were built with: "asan", "tsan" or None."""
    program = pathlib.Path(BINARIES, "aneld").read_bytes()
    return next((name for name in ("asan", "tsan") if f"__{name}_init".encode() in program), None)


def _check_figure(what, value, limit, enforced):
    print(f"figure: {what}: {value:.3g}, at most {limit:.3g}", file=sys.stderr)
    if enforced and value > limit:
        raise AssertionError(f"{what}: {value:.3g} is more than {limit:.3g}")


def check_memory(what, mib, limit):
    """Fails above the limit, except under a sanitizer, whose own memory would be counted."""
    _check_figure(what, mib, limit, enforced=not sanitizer())


def check_timing(what, value, limit):
    """For a figure that depends on the machine's load. It fails above the limit only in the `limits` part of `release`,
    which runs one test at a time. Register the test as TIMED."""
    _check_figure(what, value, limit, enforced="ANEL_LIMITS" in os.environ)


@functools.cache
def crc32c_of_byte(value):
    for _ in range(8):
        value = value >> 1 ^ (0x82f63b78 if value & 1 else 0)
    return value


def crc32c(data):
    """The checksum of the ledger's files."""
    crc = 0xffffffff
    for byte in data:
        crc = crc32c_of_byte((crc ^ byte) & 255) ^ crc >> 8
    return crc ^ 0xffffffff


def anel_commands():
    """The names that `anel --help` lists."""
    text = subprocess.check_output([os.path.join(BINARIES, "anel"), "--help"], text=True, timeout=TIMEOUT)
    return re.findall(r"^  ([a-z]+)  ", text.split("\nExamples:")[0], re.MULTILINE)


def skip_file(why):
    """Ends this program, so that all its tests count as skipped."""
    print(f"skipped: {why}")
    sys.exit(77)


def enter_namespaces(*flags):
    """Starts this program once more under `unshare FLAGS`, so that what it mounts or connects ends with it. Or skips it.
    With --net, loopback is brought up."""
    if "ANEL_TEST_IN_NAMESPACES" in os.environ:
        if "--net" in flags:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        return
    trial = subprocess.run(["unshare", *flags, "true"], capture_output=True, check=False)
    if trial.returncode != 0:
        skip_file("only root can make namespaces" if os.geteuid() != 0 else "this machine lets nobody make namespaces")
    os.environ["ANEL_TEST_IN_NAMESPACES"] = "1"
    os.execvp("unshare", ["unshare", *flags, *sys.orig_argv])
