"""Defines the tests that are run against mutants: what each needs built, how it runs, and how to find the failure in its
output."""

import contextlib
import functools
import glob
import os
import re
import resource
import signal
import subprocess
import tempfile
import xml.etree.ElementTree as xml
from dataclasses import dataclass

MEMORY_MAX = 6 << 30  # a mutant may allocate without end; it must not take the machine with it
SEEDS_AT_ONCE = 50
PYTHON_SESSION = "python_session"
# name: (the executables, their arguments, seconds). The ledger's slow suites are a step of their own.
UNITS = {
    "unit_core": (["unit_core"], [], 240),
    "unit_client": (["unit_client", "unit_export", "unit_programs"], [], 120),
    "ledger": (["unit_ledger", "unit_store"], ["--run_test=!crashes:!processes:!power_cuts:!disk_faults"], 240),
    "ledger crash": (["unit_ledger"], ["--run_test=crashes,processes,power_cuts,disk_faults"], 900),
    "replicated": (["unit_replication"], [], 240),
    "signing": (["unit_signing"], [], 120),
    "transport": (["unit_transport"], [], 240),
}


@dataclass
class Result:
    failed: bool
    timed_out: bool = False
    why: str = ""


@dataclass
class Step:
    """One kind of test: one of UNITS, `traces`, `python_session`, `simulate SEEDS`, `narrow_lines`,
    `process FOLDER/NAME`, `chaos SECONDS SEED`."""

    name: str
    targets: list
    seconds: float  # for each of its commands

    @staticmethod
    def named(name):
        kind, _, rest = name.partition(" ")
        if name in UNITS:
            executables, _, seconds = UNITS[name]
            return Step(name, executables, seconds)
        if name == "traces":
            return Step(name, ["trace_runner"], 60)
        if name == PYTHON_SESSION:
            return Step(name, [], 60)
        if name == "narrow_lines" or (kind == "simulate" and rest.isdigit()):
            return Step(name, ["simulate"], 240)
        if kind == "process" and rest:
            return Step(name, ["programs", "failing_aneld"], 300)
        if kind == "chaos" and re.fullmatch(r"\d+ \d+", rest):
            # Its own bounds are those of a busy machine; it ends before.
            return Step(name, ["programs", "failing_aneld"], 600 + int(rest.split()[0]) * 20)
        raise KeyError(f"no test is called '{name}'; there are {', '.join([*UNITS, 'traces', PYTHON_SESSION])}, simulate SEEDS, "
                       "narrow_lines, process FOLDER/NAME, chaos SECONDS SEED")

    def commands(self, binaries, source):
        """The test in small pieces, because the first one that fails is enough. The copy has to be unbroken now."""
        kind, _, rest = self.name.partition(" ")
        if kind == "traces":
            traces = sorted(glob.glob(os.path.join(source, "tests", "traces", "*.trace")))
            return [[os.path.join(binaries, "trace_runner"), trace] for trace in traces]
        if kind == "simulate":
            return [[os.path.join(binaries, "simulate"), "--from", str(first), "--seeds", str(SEEDS_AT_ONCE)]
                    for first in range(1, int(rest) + 1, SEEDS_AT_ONCE)]
        if kind == "narrow_lines":  # the test of the first tier
            return [[os.path.join(binaries, "simulate"), "--seeds", "24", "--nodes", "3..5", "--faults", "narrow"]]
        if kind == "process":
            # As ctest does: this is the python that apt-get gave zmq to.
            return [["/usr/bin/python3", os.path.join(source, "tests", f"{rest}_test.py"), "--failfast"]]
        if self.name == PYTHON_SESSION:
            # -B: a module that was broken and fixed within a second looks unchanged to what is compiled ahead.
            return [["/usr/bin/python3", "-B", os.path.join(source, "tests", "client", "python", name)]
                    for name in ("python_session_test.py", "python_units_test.py")]
        if kind == "chaos":
            seconds, seed = rest.split()
            program = os.path.join(source, "tests", "chaos", "chaos.py")
            return [["/usr/bin/python3", program, "--seconds", seconds, "--seed", seed]]
        executables, extra, _ = UNITS[self.name]
        programs = [os.path.join(binaries, executable) for executable in executables]
        return [[program, "--color_output=no", f"--run_test={case}"] for program in programs for case in _cases_of(program, *extra)]

    def run(self, command, binaries, source):
        with _scratch(in_memory=self.name in UNITS) as folder:
            modules = f"{source}:{source}/client/python"
            return _run(command, self.seconds, dict(os.environ, TMPDIR=folder, ANEL_BIN=binaries, PYTHONPATH=modules))


@contextlib.contextmanager
def _scratch(in_memory):
    """What a failing test keeps to be looked at is of no use here."""
    with tempfile.TemporaryDirectory(prefix="anel-mutants-", dir="/dev/shm" if in_memory else None) as folder:
        os.chmod(folder, 0o755)  # some tests become another user, who has to come in
        yield folder


@functools.cache
def _cases_of(program, *arguments):
    """Runs a program of Boost.Test once. @return its cases, the quickest first"""
    with _scratch(in_memory=True) as folder:
        report = os.path.join(folder, "report.xml")
        result = _run([program, *arguments, f"--logger=HRF,error,stdout:JUNIT,error,{report}"], 1200,
                      dict(os.environ, TMPDIR=folder))
        if result.failed:
            raise SystemExit(f"mutants: the unbroken copy fails already: {os.path.basename(program)}: {result.why}")
        cases = [case for case in xml.parse(report).iter("testcase") if case.find("skipped") is None]
    cases.sort(key=lambda case: float(case.get("time")))
    return [f"{case.get('classname', '')}.{case.get('name')}".lstrip(".").replace(".", "/") for case in cases]


def _limits():
    resource.setrlimit(resource.RLIMIT_AS, (MEMORY_MAX, MEMORY_MAX))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


def _run(command, seconds, environment):
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL, text=True,
                          errors="replace", start_new_session=True, preexec_fn=_limits,
                          env=environment) as process:
        try:
            output, _ = process.communicate(timeout=seconds)
        except BaseException as ended:  # the time is over, or this program was told to end: the test ends with it
            os.killpg(process.pid, signal.SIGKILL)
            process.communicate()
            if not isinstance(ended, subprocess.TimeoutExpired):
                raise
            return Result(failed=True, timed_out=True, why=f"did not end within {seconds:.0f} s")
    if process.returncode == 0:
        return Result(failed=False)
    return Result(failed=True, why=_why(output, process.returncode))


# The first line that matches says best what went wrong: Boost.Test, chaos, the simulator, an assertion, unittest.
REASONS = [r'error: in "([^"]+)"', r"^chaos: FAILED: (?:the output is not what was promised:\s*)?(.*)",
           r"^  (S\d.*|.*)\n  replay:", r"^(too little happened.*)", r"(ANEL_ASSERT.*|.*assertion.*)",
           r"^(?:FAIL|ERROR): (\S+)"]


def _why(output, code):
    for reason in REASONS:
        match = re.search(reason, output, re.MULTILINE)
        if match:
            return match.group(1).strip()[:140]
    lines = [line for line in output.splitlines() if line.strip()]
    return (lines[-1].strip()[:140] if lines else "no word") + f" (exit code {code})"
