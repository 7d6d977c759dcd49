"""Runs the commands in docs/reference/audit.md that need no containers. tests/compose/audit_test.sh runs the others."""

import os
import re
import subprocess
import unittest

from tests.docs.common import REPOSITORY, TIMEOUT, throw_away_ring

PAGE = (REPOSITORY / "docs" / "reference" / "audit.md").read_text(encoding="utf-8")
# As in the guide, which guides_test.py runs, but in the format classic, as under Compose.
FIRST_HEAD = """anel sign --new-key example.com/orders --signing-key signing.key
anel sign shared_data --signing-key signing.key --heads heads --until-end
anel verify shared_data --heads heads --public-key signing.key.pub
anel prove 1 shared_data --heads heads > 1.tlog-proof
anel verify --proof 1.tlog-proof --public-key signing.key.pub
"""


class Audit(unittest.TestCase):
    def test_the_commands_work_and_print_what_the_page_shows(self):
        since = re.search(r"^```sh\n(.*?)^```", PAGE.split("## Detect a fork")[1], re.MULTILINE | re.DOTALL)[1]
        ring, folder = throw_away_ring(self, format="classic")
        environment = {"PATH": os.environ["PATH"], "ANEL_NODES": ring.nodes}
        commands = FIRST_HEAD + "cp heads/checkpoint held; anel send later\n" + FIRST_HEAD.splitlines()[1] + "\n" + since
        printed = subprocess.check_output(["sh", "-ec", "anel send 'pay 100 to Ana' more\n" + commands], cwd=folder,
                                          env=environment, text=True, timeout=TIMEOUT)

        def plain(text):
            return re.sub(r"[0-9a-f]{16}|\d+|example\.com/\w+", "_", text)
        for start in "proved:", "heads:":
            self.assertIn(plain(re.search(rf"^{start}[^`]*", PAGE, re.MULTILINE)[0]), plain(printed))


if __name__ == "__main__":
    unittest.main()
