"""The man pages and shell completions cover every command and option in --help."""

import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from tests.support import harness

BINARIES = pathlib.Path(harness.BINARIES)
BUILT = BINARIES.parent / "docs" / "manual"


def run(*command, **options):
    return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=120, check=True, **options)


def help_of(program, *words):
    return run(BINARIES / program, *words, "--help").stdout


def flags_in(text):
    """Every flag that stands at the head of a line of help."""
    flags = set()
    for head in re.findall(r"^  (-\S+)", text, re.MULTILINE):
        flags.update(head.split(","))
    return flags


COMMANDS = harness.anel_commands()


class Manuals(unittest.TestCase):
    def page(self, name):
        """As people read it; anything that groff has to say about it fails."""
        shown = run("man", "--warnings", "--local-file", BUILT / name, env={"MANWIDTH": "200", "LC_ALL": "C.UTF-8",
                                                                            "PATH": "/usr/bin:/bin"})
        self.assertEqual(shown.stderr, "")
        return re.sub(r".\x08", "", shown.stdout)

    def assert_has(self, page, text):
        """Each flag, and each word of what it means."""
        for flag in flags_in(text):
            self.assertRegex(page, rf"(?m)(^|[ ,]){re.escape(flag)}($|[ ,\[=])")
        shown = "".join(page.split())
        meanings = re.findall(r"^ {2,30}(?:-\S+(?: \S+)*  +)?(\S.*)$", text.split("\n\n", 1)[1], re.MULTILINE)
        self.assertGreaterEqual(len(meanings), len(flags_in(text)) - 1)
        for meaning in meanings:
            self.assertIn("".join(meaning.split()), shown)

    def test_each_man_page_lists_all_options_of_its_command(self):
        page = self.page("anel.1.gz")
        self.assert_has(page, help_of("anel").split("Basic commands:")[0])
        self.assertGreater(len(COMMANDS), 10)
        for command in COMMANDS:
            start = re.search(rf"(?m)^ {{3}}anel {command}( |$)", page)
            self.assertTrue(start, command)
            rest = page[start.end():]
            end = re.search(r"(?m)^( {3}anel [a-z]+|EXIT STATUS)( |$)", rest)
            self.assert_has(rest[:end.start()], help_of("anel", command))

    def test_the_aneld_man_page_lists_all_settings(self):
        page = self.page("aneld.8.gz")
        self.assertGreater(len(flags_in(help_of("aneld"))), 25)
        self.assert_has(page, help_of("aneld"))
        for section in ("NAME", "SYNOPSIS", "OPTIONS", "EXIT STATUS", "FILES", "SEE ALSO"):
            self.assertRegex(page, rf"(?m)^{section}$")

    def test_man_pages_show_the_version(self):
        version = run(BINARIES / "aneld", "--version").stdout.strip()
        self.assertIn(version, self.page("aneld.8.gz"))


class Bash(unittest.TestCase):
    def complete(self, *words):
        """What bash would offer for the last of these words."""
        script = 'source "$1"; shift; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _anel; printf "%s\\n" "${COMPREPLY[@]}"'
        return set(run("bash", "-c", script, "-", BUILT / "completion" / "anel", "anel", *words).stdout.split("\n")) - {""}

    def test_the_bash_completion_file_matches_the_generated_one(self):
        self.assertEqual((BUILT / "completion" / "anel").read_text(), run(BINARIES / "anel", "completion", "bash").stdout)

    def test_bash_completes_every_command_and_every_flag(self):
        self.assertEqual(self.complete(""), set(COMMANDS) | flags_in(help_of("anel")))
        for command in COMMANDS:
            self.assertEqual(self.complete(command, "-"), flags_in(help_of("anel", command)), command)

    def test_bash_completes_values_and_paths(self):
        self.assertEqual(self.complete("export", "--format", ""), {"jsonl", "csv"})
        self.assertEqual(self.complete("watch", "--from", "s"), {"start"})
        self.assertEqual(self.complete("completion", ""), {"bash", "zsh"})
        self.assertEqual(self.complete("help", "se"), {"send", "settings"})
        self.assertIn("/usr", self.complete("verify", "/us"))
        self.assertIn("/usr", self.complete("watch", "/us"))
        self.assertIn("/usr", self.complete("send", "--state", "/us"))
        self.assertEqual(self.complete("send", "--repeat", ""), set())


class Zsh(unittest.TestCase):
    def test_the_zsh_completion_file_matches_the_generated_one(self):
        self.assertEqual((BUILT / "completion" / "_anel").read_text(), run(BINARIES / "anel", "completion", "zsh").stdout)

    def offered(self, *words):
        """What the script hands to zsh's own functions, one word a line."""
        script = ('compdef() { :; }; source "$1"; shift\n'
                  '_describe() { print -l -- "${(@P)2}"; }\n'
                  '_arguments() { if [[ $1 == -C ]]; then if [[ -z $words[2] ]]; then state=command; else state=argument; '
                  'shift words; fi; else print -l -- "$@"; fi; }\n'
                  'words=("$@" ""); _anel')
        return run("zsh", "-fc", script, "-", BUILT / "completion" / "_anel", "anel", *words).stdout

    def test_zsh_completes_every_command_and_every_flag(self):
        self.assertTrue(shutil.which("zsh"), "zsh is not installed")
        self.assertEqual(set(re.findall(r"^([a-z]+):", self.offered(), re.MULTILINE)), set(COMMANDS))
        for command in COMMANDS:
            offered = set(re.findall(r"^(-\S*?)\[", self.offered(command), re.MULTILINE))
            self.assertEqual(offered, flags_in(help_of("anel", command)), command)

    def test_every_zsh_completion_specification_is_well_formed(self):
        """Every specification is read by zsh's own _arguments, which names what it cannot read."""
        for command in COMMANDS:
            for spec in self.offered(command).splitlines()[1:]:
                self.assertRegex(spec, r"^(-{1,2}[a-zA-Z][a-z-]*\[.+\](:.*:.*)?|\*:.*:.*)$")


if __name__ == "__main__":
    unittest.main()
