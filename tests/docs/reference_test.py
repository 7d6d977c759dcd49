"""The pages in docs/reference match the programs, and every page or heading that the sources mention exists.

With ANEL_REWRITE=1 this writes the generated parts of those pages again, from the programs in ANEL_BIN.
"""

import os
import re
import subprocess
import unittest

from tests.docs.common import BINARIES, REPOSITORY, TIMEOUT, wait_until
from tests.support.harness import anel_commands
from tests.support.ring import Ring

REFERENCE = REPOSITORY / "docs" / "reference"
GENERATED = re.compile(r"(?<=docs.reference -->\n).*(?=<!-- /generated -->)", re.DOTALL)


def read(*path):
    return REPOSITORY.joinpath(*path).read_text(encoding="utf-8")


def printed(program, *arguments):
    return subprocess.check_output([BINARIES / program, *arguments], env={}, text=True, timeout=TIMEOUT)


def escaped(text):
    return re.sub(r"[*|\[\]]", r"\\\g<0>", text).replace("<", "&lt;")


def table(head, rows):
    return "".join(f"| {' | '.join(row)} |\n" for row in (head, ["---"] * len(head), *rows))


def helps():
    return {f"anel {name}": printed("anel", name, "--help") for name in anel_commands()}


def option(row):
    """One item of a list."""
    row = re.sub(r"\n +Values: ", ". Values: ", row)
    left, text = (row[:30], row[30:]) if "\n" not in row else row.split("\n")
    tag = r" \[(required|default|env|requires|conflicts with)(?:: (.*?))?\]"
    notes = [escaped(re.sub(tag, "", text).strip())]
    for kind, value in re.findall(tag, text):
        names = ", ".join(f"`{name}`" for name in sorted(value.split()))
        special = {"required": "Required", "default": f"Default: {value}", "env": f"Variable: {names}"}
        notes.append(special.get(kind, f"{kind.capitalize()} {names}"))
    return f"- `{left.strip()}`: {'. '.join(filter(None, notes))}.\n"


def commands():
    parts = []
    for name, text in helps().items():
        purpose, usage, rows, footer = re.fullmatch(r"(.*)\nUsage: (.*)\n\n((?:\w+:\n(?:  .*\n)+\n)+)((?s:.*))", text).groups()
        items = [option(row) for row in re.findall(r"^  \S.*(?:\n {30}.*)*", rows, re.MULTILINE) if "-h,--help" not in row]
        parts.append(f"## {name}\n\n{purpose}.\n\n`{usage}`\n\n{''.join(items)}\n```text\n{footer.strip()}\n```\n")
    return "\n".join(parts)


def settings():
    known = {variable: (default, meaning, allowed) for meaning, allowed, variable, default in
             re.findall(r"# (.*); (.*)\n#?(\w+)=(.*)", printed("aneld", "--data", "FOLDER", "--print-config"))}
    parts = []
    for heading, lines in re.findall(r"^(Settings.*):\n((?:  .*\n)+)", printed("aneld", "--help"), re.MULTILINE):
        rows = []
        for flag, variable in re.findall(r"^  --(\S+)\s+.*\((\w+)\)$", lines, re.MULTILINE):
            default, meaning, allowed = known[variable]
            rows.append([f"`--{flag}`, `{variable}`", default.replace("FOLDER", ""), escaped(meaning), escaped(allowed)])
        parts.append(f"## {heading}\n\n" + table(["flag, variable", "default", "meaning", "values"], rows))
    return "\n".join(parts)


def codes_of(text):
    """[(code, meaning)] of one --help."""
    sentence = re.search(r"Exit codes?: (.*?)\.( |$)", " ".join(text.split()))[1]
    words = re.split(r"(?:^|, )(\d+) ", sentence)
    return list(zip(words[1::2], words[2::2]))


def metrics():
    with Ring(BINARIES, nodes=1, http=True) as ring:
        ring.wait_healthy()
        with open(f"{ring.data}/.anel/last-upload", "w", encoding="ascii") as file:  # as the off-site script does
            file.write("0\n")
        ring.anel("backup", "--update", ring.data, f"{ring.folder}/backup").check_returncode()  # one is there only after that
        ring.anel("read", ring.data, "--reader", "billing").check_returncode()  # some are there only for a named reader
        text = wait_until(lambda: "anel_reader_" in (text := ring.get("/metrics")[2]) and "anel_backup_age" in text and text,
                          "the node sees the reader and the backup")
    found = re.findall(r"^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n\w+(?:\{(?!le=)(\w+)=)?", text, re.MULTILINE)
    assert len(found) == text.count("# TYPE")
    return table(["metric", "type", "meaning"], ([f"`{name}{{{label}}}`" if label else f"`{name}`", kind, escaped(meaning)]
                                                 for name, meaning, kind, label in sorted(found)))


def citations():
    """(file, page, headings) for each page that the code, its settings or its tests name."""
    for folder in "client", "common", "compose", "docs/manual", "ring", "store", "programs", "tests":
        for file in (REPOSITORY / folder).rglob("*"):
            if file.suffix in (".cpp", ".hpp", ".py", ".sh", ".yml", ".env", ".prose", ".service"):
                text = re.sub(r'"\n\s*"', "", file.read_text(encoding="utf-8"))  # a string that has several lines
                for page, rest in re.findall(r"(?<![\w-])((?:guides|internals|reference|start)/[a-z-]+\.md)(?=(.*))", text):
                    quoted = re.findall(r'\\"([A-Z][^"]*)\\"', rest) or re.findall(r'^, "([A-Z][^"]*)"', rest)
                    yield file, page, quoted


class Reference(unittest.TestCase):
    maxDiff = None

    def test_the_generated_sections_match_the_programs(self):
        for name, generate in ("commands", commands), ("settings", settings), ("metrics", metrics):
            file, fresh = REFERENCE / f"{name}.md", f"\n{generate()}\n"
            if os.environ.get("ANEL_REWRITE") == "1":
                file.write_text(GENERATED.sub(lambda _: fresh, read(file)), encoding="utf-8")
            with self.subTest(name):
                self.assertEqual(GENERATED.search(read(file))[0].splitlines(), fresh.splitlines(),
                                 "write it again: ANEL_REWRITE=1 ./dev test docs.reference")

    def test_each_node_exit_code_has_a_documented_remedy(self):
        told = re.findall(r"^\| (\d\d) \|", read(REFERENCE / "exit-codes.md"), re.MULTILINE)
        self.assertEqual(["0", "2", *told], [code for code, _ in codes_of(printed("aneld", "--help"))])

    def test_systemd_restarts_a_node_whose_nats_servers_started_late(self):
        code = re.search(r"\| (\d+) \| .* the servers in `ANEL_LEDGER`", read(REFERENCE / "exit-codes.md")).group(1)
        final = re.search(r"RestartPreventExitStatus=(.*)", read("programs", "package", "debian", "aneld@.service")).group(1)
        self.assertNotIn(code, final.split())

    def test_each_alert_has_a_documented_remedy(self):
        alarms = read("compose", "observe", "alarms.yml")
        told = read(REFERENCE / "alerts.md").split("\n## Alerts")[1].split("\n## ")[0]
        rows = [row for row in told.splitlines() if row.startswith("| ") and "---" not in row][1:]
        named = [name for row in rows for name in re.findall(r"`(Anel\w+)`", row)]
        self.assertEqual(sorted(named), sorted(re.findall(r"- alert: (\w+)", alarms)))
        for row in rows:
            self.assertTrue(all(cell.strip() for cell in row.strip("|").split("|")), row)

    def test_pages_and_headings_mentioned_in_the_code_exist(self):
        checked = 0
        for file, page, quoted in citations():
            with self.subTest(f"{file}: {page}"):
                if not (REPOSITORY / page).exists():
                    headings = {line.strip("#*.: ") for line in read(next((REPOSITORY / "docs").rglob(page))).splitlines()}
                    self.assertEqual(set(quoted) - headings, set())
                    checked += len(quoted)
        self.assertGreater(checked, 5)


if __name__ == "__main__":
    unittest.main()
