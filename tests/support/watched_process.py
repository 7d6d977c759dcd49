"""Makes a test fail when one of its processes crashes. Without this, failover would hide a crashed node."""

import atexit
import os
import signal
import subprocess
import sys
import threading

# The message that bash prints when one of its jobs crashes.
SHELL_REPORTS_CRASH = r"\d+ (Aborted|Segmentation fault|Bus error|Illegal instruction|Floating point exception)"

_unchecked = set()


class Watched(subprocess.Popen):
    """A process that may exit only in a way that the test expects. There are three such ways:

    - The test sends it SIGKILL, or a signal that stops it gracefully.
    - The test collects its exit code with wait() or communicate(). Being killed by a signal still counts as a crash.
    - The test declares the allowed exit codes with may_exit().

    At the end of a `with` block, the process is killed and checked. All other processes are checked when the test exits.
    """

    def __init__(self, command, name=None, **options):
        self.name = name or " ".join(map(str, command))
        self.allowed = set()
        self.parent = os.getpid()
        super().__init__(command, **options)
        _unchecked.add(self)

    def may_exit(self, *codes):
        self.allowed.update(codes)
        return self

    def send_signal(self, sig):
        if self.poll() is None and sig == signal.SIGKILL:
            self.may_exit(-sig)
        elif self.poll() is None and sig in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            self.may_exit(0, -sig)  # -sig, because the process may not have installed its signal handlers yet
        super().send_signal(sig)

    def wait(self, timeout=None):
        if (code := super().wait(timeout)) >= 0:
            self.may_exit(code)
        return code

    def __exit__(self, *error):
        self.kill()
        reap(self)
        try:
            check_exits([self])
        finally:
            super().__exit__(*error)


def reap(process, timeout=None):
    """Waits for the process and returns its exit code, without marking that code as expected."""
    return subprocess.Popen.wait(process, timeout)


def check_exits(processes):
    """Fails if any of these processes has exited unexpectedly. Each is reported only once."""
    ended = [process for process in processes if process in _unchecked and process.poll() is not None]
    if threading.current_thread() is threading.main_thread():  # an exception in another thread would not fail the test
        _unchecked.difference_update(ended)
    faults = [f"{process.name} {_ending(process.returncode)}, which the test did not ask for"
              for process in ended if process.returncode not in process.allowed]
    if faults:
        raise AssertionError("; ".join(faults))


def _ending(code):
    return f"exited with {code}" if code >= 0 else f"was killed by signal {-code} ({signal.strsignal(-code)})"


@atexit.register
def _check_the_rest():
    try:
        check_exits([process for process in _unchecked if process.parent == os.getpid()])
    except AssertionError as error:
        sys.stdout.flush()
        print(f"AssertionError: {error}", file=sys.stderr, flush=True)
        os._exit(1)  # an exit handler has no other way to change the exit code
