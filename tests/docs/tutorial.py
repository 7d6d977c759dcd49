"""Runs a tutorial's commands in one shell, and compares their output with the page.

    tutorial.py PAGE SHELL...       for example: tutorial.py first-log.md docker exec -i NAME bash

PAGE ends before a section "Without Docker"; PAGE#without-docker is that section.
A block marked `sh` or `python` is run. A block marked `text` after it is its standard output.
A block marked `diff` names a file, and replaces each `-` line in it with the `+` line that follows.
"""

import pathlib
import re
import subprocess
import sys
import tempfile
import time

from tests.support.harness import REPOSITORY
from tests.support.watched_process import SHELL_REPORTS_CRASH

DOCS = REPOSITORY / "docs" / "start"
TIMEOUT = 120  # only ends a hang

# What differs from run to run. In the assignment that is every number, and the row in which the token is parked.
VARIES = {
    "first-log.md": r'in \d+ m?s$|round"?[ :]\d+|\d+ (round|segment|byte)s?|"time":"[^"]+"|"timestamp":\d+',
    "assignment.md": r"(?<=token=)\w+|(?<=^Stored 1 message).*|(?<= message)s?$|\d+|\b(parked|no)(?= +\d+$)",
    "exercises.md": r"(?<=byte )\d+",
}
# This depends on the disk of the machine, so the pages leave it out.
UNSAFE_DISK = re.compile(r"^warning: .* a power cut can lose acked messages.*\n", re.MULTILINE)
# These only look at the ring. They are typed again until it has come that far, as a person would do.
LOOKS = ("tail ", "anel status", "docker compose logs rounds")
# `wait` has the exit code of the process that SIGKILL or SIGTERM has ended.
REPORT_FAILURES = """trap '[[ "$? $BASH_COMMAND" =~ ^(137|143)\\ wait ]] || echo "FAILED: $BASH_COMMAND"' ERR\n"""
END = "-- end of the block --\n"


def steps(page):
    """[(language, code, the output that is shown or None)]"""
    name, _, section = page.partition("#")
    text = (DOCS / name).read_text(encoding="utf-8").split("\n## Without Docker\n")[bool(section)]
    blocks = re.findall(r"^```(\w+)\n(.*?)^```", text, re.MULTILINE | re.DOTALL)
    return [(language, code, shown if following == "text" else None)
            for (language, code), (following, shown) in zip(blocks, [*blocks[1:], (None, None)]) if language != "text"]


def edited(diff, folder):
    """Returns the path of the file that a `diff` block names, and its text after the edit."""
    path = pathlib.Path(folder, re.match(r"--- (.*)", diff)[1])
    text = path.read_text(encoding="utf-8")
    for old, new in re.findall(r"\n-(.*)\n\+(.*)", diff):
        if text.count(f"\n{old}\n") != 1:
            raise AssertionError(f"{path} must have this line exactly once:\n{old}")
        text = text.replace(f"\n{old}\n", f"\n{new}\n")
    return path, text


def constant_part(page, output):
    varies = VARIES[page.partition("#")[0]]
    return [line.split() for line in re.sub(varies, "*", UNSAFE_DISK.sub("", output), flags=re.MULTILINE).splitlines()]


def typed(shell, commands):
    """What the commands print. They get no input, or they would read the next block."""
    shell.stdin.write(f"{{\n{commands}}} </dev/null\necho '{END.strip()}'\n")
    shell.stdin.flush()
    output = ""
    while (line := shell.stdout.readline()) != END:
        if not line:
            raise AssertionError(f"the shell has ended in:\n{commands}")
        output += line
    return output


def check(page, shell, commands, shown):
    if commands.startswith(LOOKS):
        deadline = time.monotonic() + TIMEOUT
        while (constant_part(page, output := typed(shell, f"{commands.strip()} || true\n")) != constant_part(page, shown)
               and time.monotonic() < deadline):
            time.sleep(0.2)
    else:
        output = typed(shell, commands)
    print(f"$ {commands}{output}", flush=True)
    if "FAILED: " in output or (shown is not None and constant_part(page, output) != constant_part(page, shown)):
        raise AssertionError(f"{page}:\n{commands}printed:\n{output}but the page shows:\n{shown or ''}")


def follow(page, shell_command, pipefail=True, **options):
    """`pipefail` is false for a page that shows the output of commands that are meant to fail."""
    with tempfile.TemporaryFile("w+", errors="replace") as errors:
        try:
            with subprocess.Popen(shell_command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True,
                                  **options) as shell:
                typed(shell, "set -o pipefail\n" * pipefail + REPORT_FAILURES + "trap 'jobs -p | xargs -r kill; wait' EXIT\n")
                typed(shell, f'python3() {{ {sys.executable} "$@"; }}\n')  # the one that has pyzmq
                for language, code, shown in steps(page):
                    if language == "diff":
                        path, text = edited(code, options["cwd"])
                        path.write_text(text, encoding="utf-8")
                        continue
                    check(page, shell, f"{sys.executable} <<'END'\n{code}END\n" if language == "python" else code, shown)
        finally:
            errors.seek(0)
            sys.stderr.write(said := errors.read())
    if crash := re.search(SHELL_REPORTS_CRASH, said):
        raise AssertionError(f"{page}: process {crash[0]}")


if __name__ == "__main__":
    follow(sys.argv[1], sys.argv[2:])
