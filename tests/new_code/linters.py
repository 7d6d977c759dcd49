"""The commands that check the new files of each language. None of them reports anything about an old file."""

import collections
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass

from tests import lint
from tests.lint import ROOT

HERE = pathlib.Path(__file__).resolve().parent
NODE_PROJECT = ROOT / "build/node/lint"
NODE_TOOLS = {"eslint": "10.17.0", "@eslint/js": "10.0.1", "globals": "17.16.0", "typescript": "7.1.2", "@types/node": "26.6.13"}


@dataclass
class Command:
    words: list[str | pathlib.Path]
    folder: pathlib.Path = ROOT
    ignored: str | None = None  # a pattern for findings in other files, if the tool cannot leave those out

    def findings(self) -> str:
        """Runs the command. Returns an empty text if it has found nothing."""
        done = subprocess.run(self.words, cwd=self.folder, capture_output=True, text=True, errors="replace", check=False)
        printed = done.stdout + done.stderr
        rest = re.sub(self.ignored, "", printed) if self.ignored else printed
        if done.returncode == 0 or printed and not rest:
            return ""
        return f"== {pathlib.Path(self.words[0]).name} exited with status {done.returncode}\n{rest}"


def sources_among(files: list[pathlib.Path]) -> list[pathlib.Path]:
    """Tests need no type annotations."""
    return [file for file in files if not file.is_relative_to(ROOT / "tests")]


def for_cpp(files: list[pathlib.Path]) -> Iterator[Command]:
    """The files of one target are checked together, because clang-tidy spends most of its time in the headers of libraries.
    A file that no target builds is checked alone, with the flags of its nearest neighbour."""
    entries = json.loads((lint.BUILD / "compile_commands.json").read_text(encoding="utf-8"))
    compilers = {source: shlex.split(entry["command"]) for entry in reversed(entries) if os.path.exists(entry["file"])
                 for source in sorted(lint.sources_of(pathlib.Path(entry["file"]))) if source.suffix == ".cpp"}
    groups = collections.defaultdict(list)
    for file in files:
        users = [unit for unit in compilers if file in lint.reached_from(unit)]
        words = compilers[max(users or compilers, key=lambda unit: len(os.path.commonprefix([unit, file])))]
        flags = ["-xc", f"-I{ROOT}"] if file.suffix == ".c" else words[1:words.index("-o")]
        target = words[words.index("-o") + 1].partition(".dir/")[0]
        groups[target if users else file, *flags].append(file)
    for number, ((_, *flags), members) in enumerate(groups.items()):
        joined = lint.BUILD / f"new_{number}.cpp"
        joined.write_text("".join(f'#include "{file}"  // NOLINT\n' for file in members), encoding="utf-8")
        only = "|".join(re.escape(f"/{file.relative_to(ROOT)}") for file in members)
        yield Command([*lint.clang_tidy(), f"--header-filter=({only})$", joined, "--", *flags], lint.BUILD)


def for_python(files: list[pathlib.Path]) -> Iterator[Command]:
    yield Command(["flake8", "--isolated", "--max-line-length=135", *files])
    folders = collections.defaultdict(list)  # scripts in different folders may have the same module name
    for file in sources_among(files):
        folders[file.parent].append(file)
    for members in folders.values():
        yield Command([sys.executable, "-m", "mypy", "--config-file=client/python/pyproject.toml", "--follow-imports=silent",
                       "--scripts-are-modules", f"--cache-dir={os.devnull}", *members])


def for_shell(files: list[pathlib.Path]) -> Iterator[Command]:
    yield Command(["shellcheck", "--external-sources", "--source-path=SCRIPTDIR", *files])


def for_javascript(files: list[pathlib.Path]) -> Iterator[Command]:
    """Works on a copy below the tools' own project, where the scripts find the modules that they import."""
    tree = NODE_PROJECT / "tree"
    shutil.rmtree(tree, ignore_errors=True)
    for folder in {file.parent for file in files}:
        shutil.copytree(folder, tree / folder.relative_to(ROOT), dirs_exist_ok=True, ignore=shutil.ignore_patterns("build", ".git"))
    shutil.copytree(ROOT / "client/node", tree / "client/node", dirs_exist_ok=True)
    shutil.copy(HERE / "eslint.config.js", tree)
    needed = json.loads((ROOT / "package.json").read_bytes())["dependencies"]
    versions = NODE_TOOLS | {name: version.lstrip("^") for name, version in needed.items()}
    (NODE_PROJECT / "package.json").write_text(json.dumps({"type": "module", "dependencies": versions}), encoding="utf-8")
    subprocess.run(["npm", "install", "--silent", "--ignore-scripts", "--no-audit", "--no-package-lock", "--prefer-offline",
                    f"--cache={NODE_PROJECT.parent / 'cache'}"], cwd=NODE_PROJECT, check=True)

    tools = NODE_PROJECT / "node_modules/.bin"
    if scripts := [file.relative_to(ROOT) for file in files if file.suffix != ".ts"]:
        yield Command([tools / "eslint", "--max-warnings=0", *scripts], tree)
    if sources := [file.relative_to(ROOT) for file in sources_among(files) if file.suffix]:
        new = "|".join(re.escape(str(file)) for file in sources)
        yield Command([tools / "tsc", "--allowJs", "--checkJs", "--strict", "--noEmit", "--target", "esnext", "--module", "nodenext",
                       *sources], tree, ignored=rf"(?m)^(?!(?:{new})\()\S+\(\d+,\d+\): .*\n(?: .*\n)*")
