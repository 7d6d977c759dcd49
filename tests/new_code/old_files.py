"""The list of the files that version 2.0 had, which get no new check."""

import pathlib

from tests import lint

LIST = pathlib.Path(__file__).with_suffix(".txt")
COMMIT = "721917b1"
LINES_MAX = 1325  # this is all that a shallow checkout can check; lower it when the list shrinks


def read() -> dict[str, str]:
    """Maps the path that each file had in COMMIT to its path today."""
    lines = [line.split(" -> ") for line in LIST.read_text(encoding="utf-8").splitlines() if not line.startswith("#")]
    return {line[0]: line[-1] for line in lines}


def faults(old: dict[str, str], names: set[str]) -> list[str]:
    """Finds lines that must go. `names` are all files of the checkout."""
    found = [f"{now} does not exist; delete its line, or write '{then} -> NEW_PATH' if it has moved"
             for then, now in old.items() if now not in names]
    found += [f"{now} is new, because {then} has not moved" for then, now in old.items() if then != now and then in names]
    if tree := lint.git("ls-tree", "-r", "-z", "--name-only", COMMIT):
        found += [f"{name} is new, because commit {COMMIT} does not have it" for name in sorted(old.keys() - tree.split("\0"))]
    if len(old) > LINES_MAX:
        found.append(f"the list may only shrink, but it has more than {LINES_MAX} files")
    return found
