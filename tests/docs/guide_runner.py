"""Runs a guide's commands in one shell, as an operator would, and compares their output with the guide.

A block marked `console` shows commands after `$ `, each with its output. A block marked `sh` has only commands.
"""

import re
import subprocess

from tests.docs import tutorial
from tests.support.harness import REPOSITORY, TimedOut, wait_until

# Each of these must work on the installation that the ones before it leave behind.
ORDER = ("systemd", "client-keys", "retention", "backup", "audit", "monitoring", "upgrade")
# This would make the later guides run on an adopted ledger, so guides_test.py follows it separately.
MOVE = "Move the data to another disk"
# These give up soon, or show something a moment after its cause. It does no harm to run them again: that send is refused.
REPEATABLE = ("anel status", "anel doctor", "anel reader list", "anel send --timeout", "anel read 127", "anel verify", "ls ")
# In place, because an editor would replace the file.
EDIT = ("printf 'TO BE EDITED' | dd of=/var/lib/anel/output.txt conv=notrunc status=none oflag=seek_bytes "
        "seek=$(grep -ob 'to be edited' /var/lib/anel/output.txt | cut -d: -f1)")


def page(name):
    return (REPOSITORY / "docs" / "guides" / f"{name}.md").read_text(encoding="utf-8")


def blocks(name):
    """(heading, language, text) of each block of a guide."""
    heading = None
    for title, language, text in re.findall(r"^#+ ([^\n]*)|^```(\w*)\n(.*?)^```", page(name), re.MULTILINE | re.DOTALL):
        heading = title or heading
        if text:
            yield heading, language, text


def sessions(name):
    return [text for _, language, text in blocks(name) if language == "console"]


def plain(line):
    """Without what differs from run to run: keys, names, rounds, sizes, times, and which node has the token."""
    line = re.sub(r"null(?=.*,\d+\]}$)", "0", line)  # of resent messages, the gateway may know only the last sequence
    line = re.sub(r"\+\w{8}\+\S{44}|[0-9a-f]{16,}|\d[\d.]*", "_", " ".join(line.split()))
    line = re.sub(r"(_ [a-z]+)s\b", r"\1", line)  # the plural that goes with a number
    return re.sub(r"(no|yes|parked) _$", "_", line)


def matches(line, shown):
    return line.startswith(shown.removesuffix("...")) if shown.endswith(" ...") else line == shown


class Player:
    """A context manager. `options` are those of the shell's Popen."""

    def __init__(self, **options):
        self.shell = subprocess.Popen(["bash"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                      text=True, **options)

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.shell.__exit__(*error)

    def run(self, command):
        """@return its output and its exit code"""
        output, _, code = tutorial.typed(self.shell, f"{command}\nprintf '\\n%s\\n' $?\n").removesuffix("\n").rpartition("\n")
        return output, int(code)

    def fault_of(self, command, shown):
        """Runs it. A page may leave lines out, and so may this machine add some, such as a warning of its disk."""
        output, code = self.run(command)
        expected = re.search(r"# exit code (\d)$", command)
        printed = map(plain, output.splitlines())
        # In this order, because any() uses the lines up.
        has_lines = all(any(matches(line, plain(wanted)) for line in printed) for wanted in shown if wanted != "...")
        return None if has_lines and code == (int(expected[1]) if expected else 0) else f"$ {command}\n{output}(exit code {code})"

    def check(self, command, shown=()):
        if command.startswith(REPEATABLE):
            try:
                wait_until(lambda: not self.fault_of(command, shown), command, step=0.1)
                return
            except TimedOut:
                pass  # the next line shows what it prints
        if fault := self.fault_of(command, shown):
            raise AssertionError(fault)

    def play(self, *texts):
        """Plays blocks that are marked `console`."""
        assert texts
        for step in re.split(r"^\$ ", "".join(texts), flags=re.MULTILINE)[1:]:
            command, *shown = step.splitlines()
            self.check(command, shown)

    def apply(self, language, text):
        """A block of another kind. Only a player that has the package can follow those."""

    def follow(self, name):
        """Follows one guide of ORDER from top to bottom, and checks that it leaves a healthy ring."""
        for heading, language, text in blocks(name):
            if heading == MOVE:
                continue
            if (name, heading) == ("backup", "Restore") and "anel restore" in text:
                self.play("$ anel send 'sent after the backup'\n", text)
            elif (name, heading) == ("backup", "Repair"):
                stop, repair = text.split("\n", 1)
                self.play(f"$ anel send 'to be edited'\n{stop}\n$ {EDIT}\n", repair, "$ anel read --raw\nhello, ring\nto be edited\n")
            elif language == "console":
                self.play(text)
            else:
                self.apply(language, text)
        self.play("$ anel status\nring: healthy\n")

    def follow_production(self):
        """Follows that guide on a new installation. Its restore loses a signed message, and the signer and the backup go on."""
        setup, demo, status, audit, restore = sessions("production")
        keys = "cat shop.key_secret /etc/anel-signer/signing.key"
        self.play(setup, demo, f"$ {keys} > keys\n", re.search(r"(?m)^\$ anel setup .*\n", setup)[0],
                  f"shop already has a key, which stays\n$ {keys} | cmp - keys\n")
        # The timer must not back up the message that is to be lost.
        self.play("$ systemctl stop anel-backup.timer\n$ anel prove 2 --timeout 30\n$ systemctl start anel-backup\n", status, audit,
                  "$ anel send --key shop.key_secret lost\n$ anel prove 3 --timeout 30\n$ cp /var/lib/anel-signer/heads/checkpoint held\n",
                  restore, "$ anel send --key shop.key_secret later\n$ anel prove 3 --timeout 30\n")
        withdrawn = "withdrawn: sequence 3, restored on ...\nclean: output and ledger agree\n"
        self.play(f"$ anel verify\n{withdrawn}$ systemctl start anel-backup\n$ anel verify /var/backups/anel\n{withdrawn}",
                  "$ anel read /var/backups/anel --raw\nthe first message\nfrom the demo\nlater\n",
                  "$ anel read /var/lib/anel/earlier.1 --raw\nlost\n", status,
                  "$ cp -rL /var/lib/anel-signer/heads audited && cp held audited\n",
                  "$ anel verify --heads audited    # exit code 1\nWITHDRAWN: ...\n")
