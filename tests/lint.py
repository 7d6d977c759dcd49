"""Compiles each C++ file separately, and runs clang-tidy on the product's sources.

The usual build compiles neighbouring files together, with precompiled headers, so it hides missing includes.

Exit codes: 0 no findings, 1 findings, 2 usage.
"""

import argparse
import collections
import concurrent.futures
import functools
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
from dataclasses import dataclass

ROOT = pathlib.Path(__file__).resolve().parents[1]
BUILD = ROOT / "build/lint"
# These checks came after clang-tidy 19, and apply only to new files.
LATER_CHECKS = """bitwise-pointer-cast capturing-this-in-member-variable command-processor copy-constructor-mutates-argument
    default-operator-new-on-overaligned-type derived-method-shadowing-base-method exception-copy-constructor-throws
    float-loop-counter incorrect-enable-shared-from-this invalid-enum-default-initialization misleading-setter-of-reference
    nondeterministic-pointer-iteration-order raw-memory-call-on-non-trivial-type std-namespace-modification
    tagged-union-member-count throwing-static-initialization unchecked-string-to-number-conversion
    unintended-char-ostream-output""".split()


def git(*words, root=ROOT):
    """@return its output, or None if it failed"""
    # Root may be checking another user's clone.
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


@functools.cache
def included_by(file):
    """The project's files that this one includes directly."""
    names = re.findall(r'^#include ["<](.*pp)[">]', file.read_text(encoding="utf-8"), re.MULTILINE)
    folders = ROOT, ROOT / "client/include", ROOT / "common/include"
    return {(folder / name).resolve() for name in names for folder in folders if (folder / name).exists()}


@functools.cache
def reached_from(file):
    return {file}.union(*map(reached_from, included_by(file)))


def sources_of(unit):
    """Tests are compiled in groups even here, through generated files."""
    return included_by(unit) if BUILD in unit.parents else {unit}


def is_product(file):
    return file.relative_to(ROOT).parts[0] in ("common", "client", "ring", "store", "programs")


def units_to_compile(units, changed, lost_includes):
    """Those that contain or directly include a changed file, and all that may have relied on an include that is gone."""
    return {unit for unit in units if reached_from(unit) & lost_includes
            or any(changed & {source, *included_by(source)} for source in sources_of(unit))}


def cover(units, files):
    """A few units that together reach all these files. A header is checked through one source file that includes it."""
    chosen = files & set(units)
    for file in sorted(files):
        if not any(file in reached_from(unit) for unit in chosen):
            users = [unit for unit in units if file in reached_from(unit)]
            chosen.update(sorted(users, key=lambda unit: (len(reached_from(unit)), unit))[:1])
    return chosen


@functools.cache
def clang_tidy():
    """The start of its command. Without help it would read the standard library of the system's older compiler."""
    libgcc = subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True)
    return "clang-tidy-22", "--quiet", f"--extra-arg=--gcc-install-dir={os.path.dirname(libgcc)}"


def tidy_commands(units, compilers):
    """One for each target. clang-tidy spends most of its time in the headers of libraries, so it gets the files together."""
    targets = collections.defaultdict(list)
    for unit in sorted(units):
        targets[re.search(r"CMakeFiles/([^/]+)\.dir/", " ".join(compilers[unit]))[1]].append(unit)
    for target, files in sorted(targets.items(), key=lambda one: -len(one[1])):
        joined, words = BUILD / f"lint_{target}.cpp", compilers[files[0]]
        joined.write_text("".join(f'#include "{file}"  // NOLINT\n' for file in files), encoding="utf-8")
        yield [*clang_tidy(), "--checks=" + ",".join(f"-bugprone-{name}" for name in LATER_CHECKS), joined, "--", *words[1:words.index("-o")]]


def code_in(text):
    """The words of a C++ file without its comments, except those that are meant for clang-tidy."""
    return re.sub(r"(?m)(?:^|  )//(?!.*NOLINT).*", "", text).split()


def has_new_code(path, base):
    file = ROOT / path
    return (file.suffix in (".cpp", ".hpp") and file.exists()
            and code_in(file.read_text(encoding="utf-8")) != code_in(git("show", f"{base}:{path}") or ""))


def commands_for(change):
    """@param change  None: check every file"""
    entries = json.loads((BUILD / "compile_commands.json").read_text(encoding="utf-8"))
    compilers = {pathlib.Path(one["file"]): shlex.split(one["command"]) for one in reversed(entries) if os.path.exists(one["file"])}
    compiled, tidied = set(compilers), set(filter(is_product, compilers))
    if change:
        changed = {ROOT / path for path in change.paths if has_new_code(path, change.base)}
        for unit in list(compilers):  # a changed test is also compiled without its group
            for source in sources_of(unit) & changed:
                compilers.setdefault(source, [source if word == str(unit) else word for word in compilers[unit]])
        lost_includes = {file for file in changed
                         if file.suffix == ".hpp" and "\n-#include" in git("diff", change.base, "--", file)}
        compiled = cover(compilers, changed) | units_to_compile(compilers, changed, lost_includes)
        if ".clang-tidy" not in change.paths:
            tidied = cover(tidied, changed)
    print(f"== files to compile: {len(compiled)}, for clang-tidy: {len(tidied)}", flush=True)
    return [*tidy_commands(tidied, compilers), *([*compilers[unit], "-fsyntax-only"] for unit in sorted(compiled))]


def passes(command):
    done = subprocess.run(command, cwd=BUILD, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        print(done.stdout + done.stderr, flush=True)
    return done.returncode == 0


def main():
    parser = argparse.ArgumentParser(prog="./dev lint", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("base", nargs="?", metavar="BASE", help="only what has changed since this commit")
    options = parser.parse_args()
    change = None
    if options.base and not (change := change_since(options.base)):
        parser.error(f"'{options.base}' is not a commit or branch of this repository")
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return 0 if all(list(pool.map(passes, commands_for(change)))) else 1


if __name__ == "__main__":
    sys.exit(main())
