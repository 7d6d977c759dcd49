"""Runs the linters on each file that version 2.0 did not have, and the type checkers on those outside tests/.

Exit codes: 0 no findings, 1 findings, 2 usage.
"""

import argparse
import collections
import concurrent.futures
import os
import pathlib
import sys

from tests import lint
from tests.lint import ROOT
from tests.new_code import linters, old_files

CHECKS = {"c++": linters.for_cpp, "python": linters.for_python, "shell": linters.for_shell, "javascript": linters.for_javascript}
SUFFIXES = {"c++": ".c .h .cpp .hpp", "python": ".py .pyi", "shell": ".sh .bash", "javascript": ".js .mjs .cjs .ts"}
INTERPRETERS = {"python3": "python", "python": "python", "sh": "shell", "bash": "shell", "node": "javascript"}


def language_of(file: pathlib.Path) -> str | None:
    """The suffix tells the language, or else the interpreter that the first line names."""
    for language, suffixes in SUFFIXES.items():
        if file.suffix in suffixes.split():
            return language
    with file.open(errors="replace") as opened:
        line = opened.readline(200)
    words = line.replace("/", " ").split() if line.startswith("#!") else []
    return next((INTERPRETERS[word] for word in words if word in INTERPRETERS), None)


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev lint-new", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("paths", nargs="*", metavar="PATH", help="only the new files at or below these paths")
    called_in = pathlib.Path(os.environ.get("DEV_CALLED_IN", ""))
    paths = [(called_in / path).resolve() for path in parser.parse_args().paths] or [ROOT]
    for path in paths:
        if not path.exists() or not path.is_relative_to(ROOT):
            parser.error(f"{path} is not a file or folder of this repository")
    if (listed := lint.git("ls-files", "-z", "--cached", "--others", "--exclude-standard")) is None:
        parser.error(f"{ROOT} is not a git clone, so its files are not known")
    names = {name for name in listed.split("\0") if (ROOT / name).is_file()}

    old = old_files.read()
    if faults := old_files.faults(old, names):
        print(*(f"{old_files.LIST.relative_to(ROOT)}: {fault}" for fault in faults), sep="\n")
        return 1
    new = collections.defaultdict(list)
    for file in sorted(ROOT / name for name in names - set(old.values())):
        if any(map(file.is_relative_to, paths)) and (language := language_of(file)):
            new[language].append(file)
    print("== new files:", ", ".join(f"{len(new.get(language, []))} in {language}" for language in CHECKS), flush=True)

    commands = [command for language, files in new.items() for command in CHECKS[language](files)]
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        failed = [text for text in pool.map(linters.Command.findings, commands) if text]
    print(*failed, f"== {len(failed)} of {len(commands)} checks of new files failed", sep="\n")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
