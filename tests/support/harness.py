"""Basics for every Python test: the paths of the programs, waiting for a condition, checking limits, and skipping."""

import functools
import itertools
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
BINARIES = os.path.abspath(os.environ.get("ANEL_BIN", REPOSITORY / "build" / "release" / "bin"))
GIVEN_SEED = os.environ.pop("ANEL_SEED", None)  # if `anel` inherited it, it would warn about a misspelled ANEL_FEEDS
SEED = int(GIVEN_SEED or 1)
# How long a test waits for an expected event, in seconds. It is generous, because it only has to catch hangs.
TIMEOUT = 120
# The smallest environment for a program under test. Without these variables, a sanitizer would ignore its suppressions, and the
# runner would not see its reports.
BARE_ENV = {name: os.environ[name] for name in ("ASAN_OPTIONS", "TSAN_OPTIONS") if name in os.environ}


class TimedOut(AssertionError):
    """A condition did not become true before the timeout."""


def run_captured(command, **options):
    """Like subprocess.run() with capture_output. Standard output is a file, with which a reader may save its position."""
    with tempfile.TemporaryFile("w+" if options.get("text") else "w+b") as file:
        done = subprocess.run(command, check=False, **{"stdout": file, "stderr": subprocess.PIPE, "timeout": TIMEOUT} | options)
        if "stdout" not in options:
            file.seek(0)
            done.stdout = file.read()
    return done


def wait_until(condition, what, step=0.01):
    """Polls condition() every `step` seconds and returns its first true result. `what` describes the condition in the
    failure message."""
    deadline = time.monotonic() + TIMEOUT
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > deadline:
            raise TimedOut(f"not within {TIMEOUT} s: {what}")
        time.sleep(step)


def try_until(attempt, what, seconds=1):
    """Like wait_until(), for a function attempt(seconds) that has its own timeout. The timeout doubles with each attempt,
    because a short one may never succeed on a busy machine."""
    times = (min(seconds * 2**number, TIMEOUT // 2) for number in itertools.count())
    return wait_until(lambda: attempt(next(times)), what)


@functools.cache
def sanitizer():
    """Returns the sanitizer that the programs were built with: "asan", "tsan" or None."""
    program = pathlib.Path(BINARIES, "aneld").read_bytes()
    return next((name for name in ("asan", "tsan") if f"__{name}_init".encode() in program), None)


def _check_limit(what, value, limit):
    print(f"{what}: {value:.3g}, at most {limit:.3g}", file=sys.stderr)
    if value > limit:
        raise AssertionError(f"{what}: {value:.3g} is more than {limit:.3g}")


def check_memory(what, mib, limit):
    """Fails if memory use exceeds the limit. The limit is not enforced under a sanitizer, which adds memory of its own."""
    if not sanitizer():
        _check_limit(what, mib, limit)


def check_cpu_time(what, seconds, baseline, factor):
    """Fails if CPU time exceeds `factor` times a baseline that the test measured in the same run. Unlike a duration, this
    ratio hardly depends on the machine's speed or load."""
    _check_limit(f"CPU time of {what}, divided by its baseline", seconds / baseline, factor)


def report_figure(what, value):
    """Prints a measurement that depends on the machine's load, so a test must not judge it. Its limit belongs in
    tests/bench/scenarios.py, which runs the test case as a benchmark."""
    print(f"figure: {what}: {value:.6g}", file=sys.stderr)


@functools.cache
def crc32c_of_byte(value):
    for _ in range(8):
        value = value >> 1 ^ (0x82f63b78 if value & 1 else 0)
    return value


def crc32c(data):
    """Computes the checksum that the ledger's files use."""
    crc = 0xffffffff
    for byte in data:
        crc = crc32c_of_byte((crc ^ byte) & 255) ^ crc >> 8
    return crc ^ 0xffffffff


def anel_commands():
    """Returns the subcommands that `anel --help` lists."""
    text = subprocess.check_output([os.path.join(BINARIES, "anel"), "--help"], text=True, timeout=TIMEOUT)
    return re.findall(r"^  ([a-z]+)  ", text.split("\nExamples:")[0], re.MULTILINE)


def skip_file(why):
    """Exits with the status that marks all tests in this file as skipped."""
    print(f"skipped: {why}")
    sys.exit(77)


def enter_namespaces(*flags):
    """Restarts this test under `unshare FLAGS`, so that its mounts and networks disappear when it exits. Skips the test if
    that is not permitted. With --net, it also brings up the loopback interface."""
    if "ANEL_TEST_IN_NAMESPACES" in os.environ:
        if "--net" in flags:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        return
    trial = subprocess.run(["unshare", *flags, "true"], capture_output=True, check=False)
    if trial.returncode != 0:
        skip_file("only root can make namespaces" if os.geteuid() != 0 else "this machine lets nobody make namespaces")
    os.environ["ANEL_TEST_IN_NAMESPACES"] = "1"
    os.execvpe("unshare", ["unshare", *flags, *sys.orig_argv], dict(os.environ, ANEL_SEED=GIVEN_SEED or ""))
