"""Finds the files that have changed since CI last passed, and selects the slow tests that they may affect."""

import fnmatch
import os
import pathlib
import subprocess
from dataclasses import dataclass

ROOT = pathlib.Path(__file__).resolve().parents[1]
ROTATION = 16  # one in this many of the unaffected tests runs anyway
NOT_ROTATED = ("tsan:", "compose.quick_start")  # each needs a build of its own, which costs more than a whole turn
WIDE_FILES = 200  # with more changed files, the tests below and lint together could exceed the time limit of CI
NOT_IF_WIDE = (*NOT_ROTATED, "asan:")
ALWAYS = "compatibility.releases layout.layering layout.changes layout.style layout.lint"
HOSTILE = "asan:process.*"
STORAGE = ("unit.ledger.* asan:unit.ledger* asan:unit.replicated simulation.* kernels.* process.disk_errors process.full_disk "
           "process.lost_volume process.journal process.rotation process.rollback process.stalls process.retention")
RING = "unit.core.* simulation.* chaos.* process.* bench.* nats.* compatibility.*"
CLIENTS = ("interop.* install.* chaos.processes process.slow_link process.dns_changes process.outages "
           "process.client_resources process.reader_filters")
ARCHIVES = "process.archives process.search process.removed_files"
# The tests of `full` that a path selects. The first matching pattern counts, and a path without one selects all tests.
AFFECTED = {
    "ring/package/debian/*offsite*": "package.* docs.offsite",
    "ring/package/*": "package.* compose.quick_start",
    "docs/manual/*": "install.manual package.*",
    "docs/guides/*": "docs.* kubernetes.* interop.* install.client process.gateway_killed",
    "docs/start/*": "docs.* package.* compose.quick_start",
    "docs/reference/*": "docs.site nats.server_settings page.observe page.proxy",
    "README.md": "docs.site compose.quick_start",
    "docs/*": "docs.site docs.explained",
    "*.md": "docs.site",
    "mkdocs.yml": "docs.site",
    "environment.yml": "",
    "findings/*": "",
    ".ci/last-green": "",
    "ring/core/*": f"asan:* {RING}",
    "ring/node/*": f"asan:* {RING} page.* tsan:*",
    "ring/transport/*": f"asan:* {RING} tsan:unit.transport",
    "ring/ledger/output/*": f"{HOSTILE} {STORAGE} {ARCHIVES}",
    "ring/ledger/*thread*": f"{HOSTILE} {STORAGE} tsan:unit.ledger*",
    "ring/ledger/read.*": f"{HOSTILE} {STORAGE} {ARCHIVES}",
    "ring/ledger/*": f"{HOSTILE} {STORAGE}",
    "common/files/*": f"asan:* tsan:* {STORAGE} process.* package.*",
    "ring/services/replicated/*": "asan:* nats.* simulation.* compatibility.* compose.three_machines tsan:unit.replicated",
    "ring/services/status/*": "asan:* page.* process.page_search nats.probes tsan:unit.status",
    "ring/services/*": "asan:* tsan:* unit.* simulation.* process.* nats.* chaos.operator page.proxy interop.reader",
    "ring/tools/*": "asan:* unit.* simulation.* nats.* process.* docs.recipe_* chaos.* install.manual compose.demo",
    "client/tools/*": "asan:* unit.follow* process.* docs.recipe_* chaos.* install.manual compose.demo",
    "client/python/*": f"{CLIENTS} docs.recipe_logging docs.outbox_*",
    "client/node/*": "interop.node",
    "client/example/*": "interop.* install.client",
    "client/*": f"asan:* {CLIENTS} tsan:unit.client",
    "compose/kubernetes/*": "kubernetes.*",
    "compose/observe/*": "page.observe",
    "compose/*": "compose.* package.*",
    "tests/unit/*": "*unit.*",
    "tests/traces/*": "simulation.*",
    "tests/simulation/*": "simulation.* *unit.ledger*",
    "tests/compose/*": "compose.* package.*",
    "tests/nats/*": "nats.* compatibility.*",
    "tests/process/*": "*process.*",
    "tests/bench/*": "bench.* process.stalls dist.speed",
    **{f"{folder.relative_to(ROOT)}/*": f"{folder.name}.*"
       for group in ("integration", "verification") for folder in (ROOT / "tests" / group).iterdir() if folder.is_dir()},
}


def git(*words, root=ROOT):
    """@return its output, or None if it failed"""
    # Root may be testing another user's clone.
    trust = {"GIT_CONFIG_COUNT": "1", "GIT_CONFIG_KEY_0": "safe.directory", "GIT_CONFIG_VALUE_0": str(root)}
    if not (root / ".git").exists():
        return None
    done = subprocess.run(["git", *words], cwd=root, env=os.environ | trust, capture_output=True, text=True, errors="replace",
                          check=False)
    return done.stdout.strip() if done.returncode == 0 else None


@dataclass
class Change:
    base: str  # a commit
    paths: list  # that differ from it, whether committed or not


def change_since(commit, root=ROOT):
    """@return the Change since this branch and that commit diverged, or None if git does not know the commit"""
    if not (base := git("merge-base", "HEAD", commit, root=root)):
        return None
    lists = (git("diff", "-z", "--name-only", "--no-renames", base, root=root),
             git("ls-files", "-z", "--others", "--exclude-standard", root=root))
    return None if None in lists else Change(base, sorted(filter(None, "\0".join(lists).split("\0"))))


def untested_change(root=ROOT):
    """The Change since $ANEL_BASE, or else since the upstream branch. A fresh clone equals its upstream, so it is compared
    with the commit in .ci/last-green. @return None if that cannot be determined"""
    if base := os.environ.get("ANEL_BASE"):
        return change_since(base, root)
    if (unpushed := change_since("@{upstream}", root)) and unpushed.paths:
        return unpushed
    recorded = root / ".ci/last-green"
    return change_since(recorded.read_text(encoding="ascii").strip(), root) if recorded.exists() else None


def row_of(path):
    return next((row for pattern, row in AFFECTED.items() if fnmatch.fnmatchcase(path, pattern)), "*")


def affected(tests, paths):
    return {test for pattern in set(" ".join([ALWAYS, *map(row_of, paths)]).split()) for test in fnmatch.filter(tests, pattern)}


def rotating_share(tests, commit):
    """The tests whose turn it is at this commit."""
    return {test for test in sorted(tests)[int(commit, 16) % ROTATION::ROTATION] if not test.startswith(NOT_ROTATED)}


def select(tests, root=ROOT):
    """@return those of these tests that should run, and a sentence that says why"""
    if not (change := untested_change(root)):
        return set(tests), "cannot tell what changed (ANEL_BASE, upstream branch, .ci/last-green), so nothing is left out"
    needed = affected(tests, change.paths)
    # The two sanitizer builds take over 20 minutes on two cores, which does not fit beside all other tests.
    if is_wide := len(change.paths) > WIDE_FILES or "*" in map(row_of, change.paths):
        needed = {test for test in needed if not test.startswith(NOT_IF_WIDE)}
    advice = f"; too wide for CI, so also run ./dev test full {' '.join(NOT_IF_WIDE)}" * is_wide
    extra = rotating_share(tests, git("rev-parse", "HEAD", root=root)) - needed
    if is_wide:
        extra = {test for test in extra if not test.startswith(NOT_IF_WIDE)}
    return needed | extra, (f"files changed since {change.base[:8]}: {len(change.paths)}; slow tests affected: {len(needed)}, "
                            f"added by rotation: {len(extra)}, left out: {len(tests) - len(needed | extra)}{advice}")
