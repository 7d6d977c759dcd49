"""Builds and runs the tests of a tier, and reports the results. See docs/internals/testing.md.

  ./dev test            everything that proves the ring on one machine
  ./dev test full       that, each real part once, lint, and the unit tests and hostile input with sanitizers
  ./dev test release    that, the other Debian, sanitizers, models, mutants, fuzzers and campaigns; see --part

Names after the tier choose tests: `store` is all tests in tests/store, `programs.aneld.lifecycle` is one test,
`asan:ring.core.unit` is one with the address sanitizer, and `asan:` is all of those.
A path chooses the tests in a test file or folder. Those of a source, such as store/erase, are at the same path below tests/.
A test that is named runs whatever its tier is. Only what the chosen tests need is installed and built.

Exit codes: 0 no test failed, 1 a test or the build failed, or --strict met a skip, 2 usage, 130 interrupted.
"""

import argparse
import contextlib
import ctypes
import datetime
import fnmatch
import itertools
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import xml.etree.ElementTree as xml
from dataclasses import dataclass

ROOT = pathlib.Path(__file__).resolve().parents[1]
BUILD = ROOT / "build"
ALLOWED_SKIPS = ROOT / "tests" / "allowed_skips.txt"
LEFT_BEHIND = BUILD / "failed"  # the folders of tests that failed
TIERS = ["quick", "full", "release"]  # each adds the tests with its label
ALL_TIERS = ["-C", "AllTiers"]  # without this, ctest has only the tiers up to ANEL_TIER
# The ways to run a test, by the prefix of its name, and the preset that each builds.
PRESETS = {"": "release", "asan:": "asan", "tsan:": "tsan"}
# What `full` adds, in parts. .ci/run runs the first two, and the others are jobs of .github/workflows/ci.yml.
FULL_PARTS = {
    "asan": ["asan:"],
    "smoke": ["chaos.processes", "client.node", "client.producer_Python", "client.python.python_faults", "client.reader",
              "compatibility.releases", "compose.demo", "layout.layering", "new_code.planted", "programs.aneld.page.browser",
              "programs.aneld.page.token", "programs.package.install.git_url", "store.keys.local_users",
              "store.keys.other_machine", "store.replication.failover", "store.replication.logins"],
    "tsan": ["tsan:"],
    "lint": ["layout.lint", "layout.style"],
    "others": [],  # all tests that no other part names
}
# What `release` adds, in parts that are meant to take half an hour at most on two cores.
PARTS = {
    "compose": ["compose.audit", "compose.sidecars", "compose.campaign", "compose.share", "compose.secure",
                "compose.three_machines", "compose.quick_start.classic_store"],
    "images": ["compose.quick_start.from_sources"],
    "kubernetes": ["compose.kubernetes"],
    "nats": ["store.replication", "store.keys"],
    "power": ["ring.ledger.kernels"],
    "chaos": ["chaos", "ring.ledger.unit", "ring.ledger.fencing", "store.backup", "store.repair",
              "simulation.many_large_rings", "simulation.more_months_of_one_epoch", "simulation.only_faults"],
    **{f"simulation-{number}": [f"simulation.campaign.{number}"] for number in (1, 2)},
    **{f"mutants-{number}": [f"mutants.all.{number}"] for number in (1, 2, 3, 4, 5)},
    "model": ["ring.model"],
    "fuzz": ["fuzz"],
    "programs": ["programs.package.systemd", "client", "store.signing", "docs", "bench", "compatibility"],
    "newest": ["programs.package.install"],
    "other-debian": ["programs.package.systems.other_debian"],
    "conda": ["programs.package.systems.conda"],
    "dist": ["programs.package.dist"],
    "asan": ["asan:"],
    "tsan": ["tsan:"],
}
FOR_TESTS = ("ANEL_SEED", "ANEL_TURNS", "ANEL_WERROR", "ANEL_ENGINE_DIR", "ANEL_REWRITE", "ANEL_POWER_CUT_SAMPLES")


@dataclass
class Result:
    name: str
    verdict: str  # passed, failed or skipped
    seconds: float
    output: str

    def skips(self):
        """(what, why) of this test, or of those of its cases that were skipped."""
        said = re.findall(r"^skipped: (.*)", self.output, re.MULTILINE)
        if self.verdict == "skipped":
            return [(self.name, said[0] if said else "it does not say why")]
        cases = [line.split(": ", 1) for line in said]  # of Boost.Test
        cases += re.findall(r"^ *(\w+) \(.*(?:\n(?! *\w+ \().*)?\.\.\. skipped ['\"](.*)['\"]$", self.output, re.MULTILINE)
        return [(f"{self.name}, {case[0]}", case[-1]) for case in cases]

    def failed_case(self):
        """The first one, as unittest or Boost.Test names it; empty: neither does."""
        found = re.search(r'^(?:FAIL|ERROR): (\w+)|error: in "([^"]+)"', self.output, re.MULTILINE)
        return found[found.lastindex] if found else ""

    def first_error(self):
        """The line in which unittest or Boost.Test says what went wrong, or else the last line."""
        found = re.search(r'^\w*Error: .*|^.*error: in ".*', self.output, re.MULTILINE)
        return (found[0] if found else self.output.strip().rpartition("\n")[2])[:300]


def dev(*words):
    if subprocess.run([ROOT / "dev", *words], check=False).returncode != 0:
        sys.exit(f"dev test: no test was run, because this failed: ./dev {' '.join(words)}")


def prefix_of(name):
    return name[:name.find(":") + 1]


def is_chosen(test, names):
    return not names or any(test == name or test.startswith(name if name.endswith(":") else name + ".") for name in names)


def labels_of(test):
    return {label for one in test.get("properties", []) if one["name"] == "LABELS" for label in one["value"]}


def tests_of(prefix, folder=None):
    """{name: labels} of all tests with this prefix. @param folder  the build folder, if it is not the preset's"""
    listed = json.loads(subprocess.check_output(["ctest", "--test-dir", folder or BUILD / PRESETS[prefix], *ALL_TIERS,
                                                 "--show-only=json-v1"]))
    return {prefix + test["name"]: labels_of(test) for test in listed["tests"] if labels_of(test)}


def select(known, names, tiers, is_strict):
    """The tests of these tiers that the names ask for. Unless `is_strict`, a full name counts in any tier, and a folder
    that has no test in these tiers gives those of its first tier. @return {name: labels}"""
    chosen = {test for test, labels in known.items() if tiers & labels and is_chosen(test, names)}
    for name in [] if is_strict else names:
        chosen |= {name} & known.keys()
        for tier in TIERS:
            if not any(is_chosen(test, [name]) for test in chosen):
                chosen |= {test for test, labels in known.items() if tier in labels and is_chosen(test, [name])}
    return {test: labels for test, labels in known.items() if test in chosen}


def name_of_folder(known, path):
    """The name of the tests at this path below tests/, or else of those in the nearest folder above it."""
    names = (".".join(path.parts[:length]) for length in range(len(path.parts), 0, -1))
    return next((name for name in names if any(test.startswith(name + ".") for test in known)), None)


def folders_of_store_in(path):
    """The folders of store/ that the sources at this path include. A command is tested with the code that does its work."""
    sources = (ROOT / path).rglob("*.[ch]pp") if (ROOT / path).is_dir() else [ROOT / path]
    return {pathlib.Path(folder) for source in sources
            for folder in re.findall(r'#include "(store/\w+)/', source.read_text(encoding="utf-8", errors="replace"))}


def tests_of_path(known, path, tiers):
    """The names of the tests in a test file or folder, or of those that cover a source file or folder. Only the closest
    tests of a source run whatever their tier is. @param path  relative to the repository's root"""
    if str(path) in known:
        return [str(path)]
    if scripts := {test: labels for test, labels in known.items() if f"runs={path}" in labels}:
        lowest = next(tier for tier in TIERS if any(tier in labels for labels in scripts.values()))
        return [test for test, labels in scripts.items() if labels & {lowest, *tiers}]
    closest = name_of_folder(known, path.relative_to("tests") if path.is_relative_to("tests") else path)
    if not closest:
        return []
    used = folders_of_store_in(path) if path.is_relative_to("programs") else []
    names = [closest, *(name_of_folder(known, folder) for folder in used)]
    return list(select(known, [closest], tiers, is_strict=False) | select(known, names, tiers, is_strict=True))


def path_of(name):
    """Finds a file or folder from the caller's folder or from the repository's root. Returns its path relative to the
    root, or None if it does not exist."""
    path = pathlib.Path(os.environ.get("DEV_CALLED_IN", ""), name)
    path = (path if path.exists() else ROOT / name).resolve()
    return pathlib.Path(os.path.relpath(path, ROOT)) if path.exists() else None


def refuse(text):
    print(f"dev test: {text}", file=sys.stderr)
    sys.exit(2)


def choose(options):
    """@return {name: labels} of the tests that the tier and the names ask for"""
    tiers = {options.tier} if options.rest else set(TIERS[:TIERS.index(options.tier) + 1])
    named = set(map(prefix_of, options.names)) or ({""} if options.tier == "quick" else PRESETS)
    prefixes = [prefix for prefix in PRESETS if prefix in named]
    for preset in {PRESETS[prefix] for prefix in prefixes}:
        dev("configure", preset)
    known = {test: labels for prefix in prefixes for test, labels in tests_of(prefix).items()}
    if not known:
        sys.exit("dev test: the tests need Boost.Test and Boost.Context, and CMake did not find both")
    chosen = {} if options.names else select(known, [], tiers, is_strict=options.rest)
    for name in options.names:
        # A word such as `docs` may be both a name and a path, and then counts as a name.
        if path := not any(is_chosen(test, [name]) for test in known) and path_of(name):
            found = tests_of_path(known, path, tiers)
            if not found:
                refuse(f"{name} has no tests; give a test file, or a source file or folder such as ring/ledger")
        elif not (found := select(known, [name], tiers, is_strict=options.rest)):
            where = "this tier adds no test" if options.rest else "there is no test or path"
            refuse(f"{where} '{name}'; ./dev test release --list names all tests")
        chosen |= dict.fromkeys(found)
    return {test: labels for test, labels in known.items() if test in chosen}


def without_named_parts(chosen):
    """Leaves the tests of the part `others`. @return {name: labels}"""
    named = [name for names in FULL_PARTS.values() for name in names]
    return {test: labels for test, labels in chosen.items() if not is_chosen(test, named)}


def part_of_day(day):
    """The parts of `release` take turns, one each day."""
    return list(PARTS)[day.toordinal() % len(PARTS)]


def needs(kind, tests):
    """The values of the labels KIND=VALUE of these tests."""
    return sorted({label.partition("=")[2] for labels in tests.values() for label in labels if label.startswith(f"{kind}=")})


def build(chosen):
    """Installs the packages that these tests need, and builds the programs that they run."""
    dev("install", "--for-tests", *needs("packages", chosen))
    for preset in dict.fromkeys(PRESETS.values()):
        if targets := needs("target", {test: labels for test, labels in chosen.items() if PRESETS[prefix_of(test)] == preset}):
            dev("compile", preset, *targets)


def unexpected_skips(results, allowed):
    """A failed Result for each skip whose line, "TEST: REASON", matches no pattern of `allowed`."""
    patterns = [line for line in allowed.splitlines() if line and not line.startswith("#")]
    return [Result(result.name, "failed", 0, f"FAIL: unexpected_skip of {what}: {why}")
            for result in results for what, why in result.skips()
            if not any(fnmatch.fnmatchcase(f"{what}: {why}", pattern) for pattern in patterns)]


def sanitizer_reports(folder, preset):
    """What the sanitizer of `preset` has found, one text for each process.

    A test may kill a process during the search for leaks at its exit. The log is then empty, or says only that the
    search has lost its threads (seen with GCC 12). That is no finding.
    """
    logs = (path.read_text(errors="replace") for path in pathlib.Path(folder).glob(f"{preset}.*"))
    return [log for log in logs if not re.fullmatch(r"(==\d+==Unable to get registers from thread \d+\.\n)*", log)]


def environment_for(folder):
    """That of the caller, without what would send a test to somebody's ring or to a proxy."""
    environment = {name: value for name, value in os.environ.items()
                   if name in FOR_TESTS or not name.startswith("ANEL_") and name not in ("ID", "PORT", "CLUSTER_PORT")}
    environment["no_proxy"] = ",".join(filter(None, [os.environ.get("no_proxy"), "127.0.0.1,localhost,::1"]))
    # Undefined behaviour is a trap, and the address sanitizer says where it was.
    environment.update(TMPDIR=folder, BOOST_TEST_COLOR_OUTPUT="no",
                       ASAN_OPTIONS=f"log_path={folder}/asan:handle_sigill=1:handle_sigtrap=1",
                       TSAN_OPTIONS=f"log_path={folder}/tsan:suppressions={ROOT}/tests/tsan.supp:atexit_sleep_ms=0")
    return environment


def run_ctest(prefix, tests, options, folder):
    """Shows a line for each test that ends, and the output of one that fails. @return the Results"""
    preset, environment = PRESETS[prefix], environment_for(folder)
    is_long = any("release" in labels for labels in tests.values())
    report = BUILD / preset / "report.xml"
    report.unlink(missing_ok=True)
    # Tests of processes wait for most of their time, so more run at once than there are processors. Under the thread
    # sanitizer they are CPU-bound: each client loads its symbols to match a suppression, which blocks its first request
    # for 0.4 s of processor time. On an overloaded machine, that exceeds the timeout of `anel read`.
    processors = len(os.sched_getaffinity(0))
    at_once = processors if prefix == "tsan:" else 2 * processors
    names = "|".join(re.escape(test.removeprefix(prefix)) for test in tests)
    command = ["ctest", "--test-dir", BUILD / preset, *ALL_TIERS, "--tests-regex", f"^({names})$", "--parallel", str(at_once),
               "--timeout", str(6 * 3600 if is_long else 2400), "--output-junit", report, "--output-on-failure",
               "--test-output-size-passed", "1000000", "--test-output-size-failed", "1000000"]
    if options.repeat:
        command += ["--repeat", f"until-fail:{options.repeat}"]
    print(f"== running {len(tests)} tests of {preset}", flush=True)
    with subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace") as ctest:
        try:
            for line in ctest.stdout:
                if re.match(r"\d+% tests passed", line):
                    break  # the closing lines are ours
                if not re.match(r" +Start +\d+: |Internal ctest |Test project ", line):
                    print(re.sub(r"^( *\d+/\d+| +) Test +#\d+: ", rf"\1 {prefix}", line), end="", flush=True)
            ctest.communicate()
        finally:
            ctest.terminate()
    return [result_of(case, prefix) for case in xml.parse(report).iter("testcase")]


def result_of(case, prefix):
    # ctest also says "not run" of a test whose program is missing, and that is a failure.
    skipped = any(one.get("message") == "SKIP_RETURN_CODE=77" for one in case.iter("skipped"))
    verdict = "passed" if case.get("status") == "run" else "skipped" if skipped else "failed"
    return Result(prefix + case.get("name"), verdict, float(case.get("time")), case.findtext("system-out") or "")


def reap(*_):
    """As process 1 does: until then a child that has ended still counts as a process."""
    with contextlib.suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass


def end_children():
    """Ends what tests have left running. They get some seconds to take down what they have started themselves."""
    kill_at, told = time.monotonic() + 40, set()
    while children := list(map(int, pathlib.Path(f"/proc/self/task/{os.getpid()}/children").read_text().split())):
        for child in children:
            with contextlib.suppress(ProcessLookupError):
                if child not in told:
                    told.add(child)
                    os.kill(child, signal.SIGTERM)
                    os.kill(child, signal.SIGCONT)
                elif time.monotonic() > kill_at:
                    os.kill(child, signal.SIGKILL)
        time.sleep(0.02)


@contextlib.contextmanager
def nothing_left_behind():
    """Gives a folder for temporary files. Afterwards it is gone, and so is every process that was started meanwhile."""
    ctypes.CDLL(None).prctl(36, 1)  # PR_SET_CHILD_SUBREAPER: a process whose parent has ended becomes our child
    signal.signal(signal.SIGCHLD, reap)
    folder = tempfile.mkdtemp(prefix="anel-test-")
    os.chmod(folder, 0o755)  # some tests become another user
    try:
        yield folder
    finally:
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.SIG_IGN)
        end_children()
        subprocess.run(["rm", "-rf", "--one-file-system", folder], check=False)


def start_load():
    """Keeps every processor busy, until this process ends."""
    for _ in range(2 * len(os.sched_getaffinity(0))):
        subprocess.Popen([sys.executable, "-c", f"import os\nwhile os.getppid() == {os.getpid()}: pass"], stderr=subprocess.DEVNULL)


def close(results, tier, seconds):
    """Prints the closing lines."""
    print("== the slowest")
    for result in sorted(results, key=lambda one: -one.seconds)[:10]:
        print(f"{result.seconds:7.1f} s  {result.name}")
    if skips := [skip for result in results for skip in result.skips()]:
        print("== skipped")
        for what, why in dict.fromkeys(skips):
            print(f"  {what}: {why}")
    if failed := [result for result in results if result.verdict == "failed"]:
        print(f"== failed; their folders are in {LEFT_BEHIND.relative_to(ROOT)}, and each command runs one again")
        seed = f"ANEL_SEED={os.environ['ANEL_SEED']} " if "ANEL_SEED" in os.environ else ""
        verb = "test" if PRESETS[""] == "release" else f"test --preset {PRESETS['']}"
        for result in failed:
            case = result.failed_case()
            print(f"  {seed}./dev {verb} {result.name}" + (f"    # {case}" if case else ""))
            print(f"      {result.first_error()}")
    print(f"== {tier}, after {int(seconds) // 60} min {int(seconds) % 60} s")
    print(", ".join(f"{sum(one.verdict == word for one in results)} {word}" for word in ("passed", "failed", "skipped")))


def parse():
    parser = argparse.ArgumentParser(prog="./dev test", usage="./dev test [full|release] [NAME|PATH...] [OPTIONS]",
                                     description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", help=argparse.SUPPRESS)
    parser.add_argument("--rest", action="store_true", help="only what this tier adds to the one before")
    parser.add_argument("--list", action="store_true", help="prints the names of the tests")
    parser.add_argument("--part", metavar="NAME",
                        help=f"one part of what `full` adds ({', '.join(FULL_PARTS)}), or of what `release` adds "
                             f"({', '.join(PARTS)}; `nightly` is another one of these each day)")
    parser.add_argument("--strict", action="store_true", default=os.environ.get("ANEL_FAIL_ON_SKIP") == "1",
                        help="a skip fails, unless tests/allowed_skips.txt has it; ANEL_FAIL_ON_SKIP=1 does the same")
    parser.add_argument("--repeat", type=int, metavar="N", help="runs the named tests N times under CPU load, or until they fail")
    parser.add_argument("--preset", choices=["release", "dev"], default="release",
                        help="dev: a debug build, file by file, in which a changed line recompiles one file")
    options = parser.parse_intermixed_args()
    PRESETS[""] = options.preset
    options.tier = options.names.pop(0) if options.names and options.names[0] in TIERS else "quick"
    if options.part:
        options.tier, parts = ("full", FULL_PARTS) if options.tier == "full" else ("release", PARTS)
        if (options.tier, options.part) == ("release", "nightly"):
            options.part = part_of_day(datetime.date.today())
            print(f"== today's part is {options.part}", file=sys.stderr)
        if options.part not in parts:
            parser.error(f"`{options.tier}` has no part '{options.part}'; its parts are {', '.join(parts)}")
        options.rest, options.names = True, parts[options.part]
    if options.repeat is not None and (options.repeat < 1 or not options.names):
        parser.error("--repeat needs a count of 1 or more and the name of a test, as in: --repeat 20 programs.aneld.lifecycle")
    return options


def main():
    begun, options = time.monotonic(), parse()
    chosen = choose(options)
    if options.part == "others":
        chosen = without_named_parts(chosen)
    if options.list:
        print(*chosen, sep="\n")
        return 0
    build(chosen)
    if options.tier == "release":  # the other tiers have fixed seeds
        print(f"== ANEL_SEED={os.environ.setdefault('ANEL_SEED', str(random.randrange(2**31)))}")
    shutil.rmtree(LEFT_BEHIND, ignore_errors=True)
    with nothing_left_behind() as folder:
        if options.repeat:
            start_load()
        results = [result for prefix, tests in itertools.groupby(chosen, prefix_of)
                   for result in run_ctest(prefix, {test: chosen[test] for test in tests}, options, folder)]
        # Exit codes do not show all that a sanitizer finds: a test may kill a node, or expect a command to fail.
        for preset in "asan", "tsan":
            if reports := sanitizer_reports(folder, preset):
                print(*reports, sep="\n")
                results.append(Result(f"{preset}:", "failed", 0, ""))
        if options.strict:
            results += unexpected_skips(results, ALLOWED_SKIPS.read_text(encoding="utf-8"))
        has_failed = any(result.verdict == "failed" for result in results)
        if has_failed:
            subprocess.run(["cp", "-a", "--one-file-system", folder, LEFT_BEHIND], check=False)
    close(results, options.tier, time.monotonic() - begun)
    return 1 if has_failed else 0


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        print("dev test: interrupted", file=sys.stderr)
        sys.exit(130)
