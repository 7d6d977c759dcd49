"""docs/OPERATIONS.md has each alarm, and systemd agrees with its exit codes."""

import re
import unittest

from common import REPOSITORY


def read(*path):
    return (REPOSITORY.joinpath(*path)).read_text(encoding="utf-8")


class Operations(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.page = read("docs", "OPERATIONS.md")

    def section(self, title):
        self.assertIn(title, self.page)
        return self.page.split(title)[1].split("\n## ")[0]

    def test_systemd_starts_a_node_again_whose_servers_were_late(self):
        code = re.search(r"\| (\d+) \| the servers of `ANEL_LEDGER`", self.section("## 8. Exit codes")).group(1)
        final = re.search(r"RestartPreventExitStatus=(.*)", read("ring", "package", "debian", "aneld@.service")).group(1)
        self.assertNotIn(code, final.split())

    def test_each_alarm_says_what_to_do(self):
        alarms = read("compose", "observe", "alarms.yml")
        told = self.section("### Alarms").split("\n**")[0]
        rows = [row for row in told.splitlines() if row.startswith("| ") and "---" not in row][1:]
        named = [name for row in rows for name in re.findall(r"`(Anel\w+)`", row)]
        self.assertEqual(sorted(named), sorted(re.findall(r"- alert: (\w+)", alarms)))
        for row in rows:
            self.assertTrue(all(cell.strip() for cell in row.strip("|").split("|")), row)


if __name__ == "__main__":
    unittest.main()
