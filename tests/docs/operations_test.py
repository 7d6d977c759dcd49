"""docs/OPERATIONS.md has each exit code and alarm. Usage: operations_test.py REPOSITORY"""

import pathlib
import re
import sys
import unittest

REPOSITORY = pathlib.Path(sys.argv[1])


def read(*path):
    return (REPOSITORY.joinpath(*path)).read_text(encoding="utf-8")


class Operations(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.page = read("docs", "OPERATIONS.md")

    def section(self, title):
        self.assertIn(title, self.page)
        return self.page.split(title)[1].split("\n## ")[0]

    def test_each_exit_code_of_a_node_has_a_row(self):
        ending = read("common", "ending.hpp")
        codes = set(re.findall(r"return (\d+);", ending)) | set(re.findall(r"exit_\w+ = (\d+);", ending))
        self.assertGreaterEqual(len(codes), 6)
        rows = set(re.findall(r"^\| .*?\| (\d+) \|", self.section("## 8. Exit codes"), re.MULTILINE))
        self.assertLessEqual(codes, rows)

    def test_systemd_starts_a_node_again_whose_servers_were_late(self):
        code = re.search(r"ErrorCode::unreachable:.*?return (\d+);", read("common", "ending.hpp"), re.DOTALL).group(1)
        final = re.search(r"RestartPreventExitStatus=(.*)", read("ring", "package", "debian", "aneld@.service")).group(1)
        self.assertNotIn(code, final.split())

    def test_each_reject_code_is_told(self):
        kinds = re.search(r"enum class RejectCode \{(.*?)\};", read("common", "client_protocol.hpp"), re.DOTALL).group(1)
        codes = re.findall(r"^ +(\w+),", kinds, re.MULTILINE)
        self.assertGreater(len(codes), 8)
        table = read("docs", "PROTOCOL.md").split("## 1.8 Reject codes")[1].split("\n## ")[0]
        self.assertEqual(set(codes), set(re.findall(r"^\| `(\w+)`", table, re.MULTILINE)))

    def test_each_alarm_says_what_to_do(self):
        alarms = read("compose", "observe", "alarms.yml")
        told = self.section("### Alarms").split("\n**")[0]
        rows = [row for row in told.splitlines() if row.startswith("| ") and "---" not in row][1:]
        named = [name for row in rows for name in re.findall(r"`(Anel\w+)`", row)]
        self.assertEqual(sorted(named), sorted(re.findall(r"- alert: (\w+)", alarms)))
        for row in rows:
            self.assertTrue(all(cell.strip() for cell in row.strip("|").split("|")), row)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
