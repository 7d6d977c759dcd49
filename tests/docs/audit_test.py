"""The commands of docs/AUDIT.md without containers work. tests/compose/audit_test.sh runs the others."""

import os
import pathlib
import re
import subprocess
import unittest

from common import BINARIES, TIMEOUT, REPOSITORY

from ring import Ring  # after common, which says where it is

PAGE = (REPOSITORY / "docs" / "AUDIT.md").read_text(encoding="utf-8")


class Audit(unittest.TestCase):
    def test_the_commands_work_and_print_what_the_page_shows(self):
        commands, since = re.findall(r"^```sh\n(.*?)^```", PAGE.split("## Without containers")[1].split("## A witness")[0], re.MULTILINE | re.DOTALL)
        ring = self.enterContext(Ring(BINARIES, nodes=1))
        ring.wait_healthy()
        pathlib.Path(ring.folder, "shared_data").symlink_to(ring.data)
        environment = {"PATH": f"{BINARIES}:{os.environ['PATH']}", "ANEL_NODES": ring.addresses()}
        commands += "cp heads/checkpoint held; anel send later\n" + commands.splitlines()[1] + "\n" + since
        printed = subprocess.check_output(["sh", "-ec", "anel send 'pay 100 to Ana' more\n" + commands], cwd=ring.folder,
                                          env=environment, text=True, timeout=TIMEOUT)

        def plain(text):
            return re.sub(r"[0-9a-f]{16}|\d+|example\.com/\w+", "_", text)
        for start in "proved:", "heads:":
            self.assertIn(plain(re.search(rf"^{start}[^`]*", PAGE, re.MULTILINE)[0]), plain(printed))


if __name__ == "__main__":
    unittest.main()
