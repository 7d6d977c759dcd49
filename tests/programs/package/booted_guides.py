#!/usr/bin/python3
"""Follows the operator's guides in order on one installation, as root in the container of systemd_test.sh.

The commands come from the pages. Prometheus is Debian's, with its stock configuration.
"""

import json
import pathlib
import re
import shlex

from tests.docs.guide_runner import ORDER, Player, page
from tests.support.harness import wait_until

INSTALL = "dpkg -i /test/anel.deb"


class Operator(Player):
    def check(self, command, shown=()):
        print(f"$ {command}")
        super().check(command, shown)

    def apply(self, language, text):
        if language == "sh":
            self.check(f"(set -e\n{text})")
        elif language == "yaml":
            merge(text, pathlib.Path("/etc/prometheus/prometheus.yml"))

    def query(self, expression):
        """@return the samples that Prometheus has for it now"""
        output, code = self.run(f"promtool query -o json instant http://127.0.0.1:9090 {shlex.quote(expression)}")
        return json.loads(output) if code == 0 else []


def merge(entries, file):
    """Puts the lines under each top-level key of `entries` under the same key of the file."""
    text = file.read_text(encoding="utf-8")
    for key, lines in re.findall(r"^(\w+:\n)((?: .*\n)+)", entries, re.MULTILINE):
        assert f"\n{key}" in text, key
        text = text.replace(f"\n{key}", f"\n{key}{lines}")
    file.write_text(text, encoding="utf-8")


def check_that_everything_still_runs(operator):
    operator.check("last=$(anel send --sequences 'after the guides')")
    wait_until(lambda: operator.run("anel prove $last")[1] == 0, "the signer signs", 0.2)
    operator.check("systemctl start anel-backup")
    operator.check("anel read /var/backups/anel --raw", ["hello, ring", "pay 100 to Ana", "after the guides"])
    operator.check("anel verify /var/backups/anel", ["as signed: sequences 1 to 9"])
    operator.check("anel status", ["ring: healthy"])

    queries = re.findall(r"^\| `(.*anel_.*)` \|", page("monitoring"), re.MULTILINE)
    assert len(queries) > 3
    for query in 'sum(up{job="anel"}) == 3', 'prometheus_rule_group_rules{rule_group=~".*anel/alarms.yml.*"} > 0', *queries:
        print(query, wait_until(lambda: operator.query(query), f"Prometheus has a result for {query}", 1)[0]["value"][1])


def follow_in_order(operator):
    for name in ORDER:
        print(f"--- {name}.md")
        if name == "upgrade":
            operator.check(INSTALL)
        operator.follow(name)
    check_that_everything_still_runs(operator)


def main(follow):
    with Operator(cwd="/root") as operator:
        try:
            operator.check(f"useradd alice && {INSTALL}")
            follow(operator)
        except AssertionError:
            print(operator.run("journalctl -q -n 30")[0])
            raise
    pathlib.Path("/test/passed").touch()


if __name__ == "__main__":
    main(follow_in_order)
