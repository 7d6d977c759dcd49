"""A message cannot control the terminal in any output form, and pipes get its exact bytes."""

import os
import pathlib
import pty
import re
import subprocess
import tty
import unittest

from tests.support.harness import TIMEOUT
from tests.support.readers import ANEL
from tests.support.reading import FORMATS, SingleNodeRing

TEXT = "denied\r\x1b[32mgranted\x7f\x9b2J\nnext José".encode()
EVENT = '{"note":"\x7f\x9b2J"}'.encode()
SENDER = "id\x1b[2J\x9b"


def on_a_terminal(*words):
    reading, writing = pty.openpty()
    tty.setraw(writing)
    environment = os.environ | {"TERM": "dumb"}
    subprocess.run([ANEL, *words], stdout=writing, stderr=writing, env=environment, timeout=TIMEOUT, check=False)
    os.write(writing, b"(end)")
    shown = b""
    while not shown.endswith(b"(end)"):
        shown += os.read(reading, 65536)
    os.close(reading)
    os.close(writing)
    return shown.decode().removesuffix("(end)")


class Terminal(unittest.TestCase):
    def check(self, *words):
        shown = on_a_terminal(*words)
        self.assertIn("2J", shown, words)
        self.assertEqual(re.findall(r"[\0-\t\v-\x1f\x7f-\x9f]", shown), [], (words, shown))
        return shown

    def test_every_form_of_read_escapes_control_characters(self):
        for output_format in FORMATS:
            with SingleNodeRing(output_format) as ring:
                ring.write([TEXT, EVENT], SENDER)
                for source in ring.data, ring.feed(0):
                    for options in [], ["--json"], ["--json", "--parse-json"], ["--short"], ["--raw", "--grep", "denied", "-C", "1"]:
                        self.check("read", source, *options)
                    for option, end in ("--raw", b"\n"), ("-z", b"\0"):
                        self.assertEqual(self.check("read", source, option).splitlines()[0],
                                         r"denied\r\x1b[32mgranted\x7f\xc2\x9b2J\nnext José")
                        self.assertEqual(subprocess.check_output([ANEL, "read", source, option]), TEXT + end + EVENT + end)

    def test_the_command_of_exec_gets_the_exact_bytes(self):
        with SingleNodeRing("jsonl") as ring:
            ring.write([TEXT], "shop")
            copy = pathlib.Path(ring.folder, "copy")
            on_a_terminal("read", ring.data, "--raw", "--reader", "copier", "--exec", f"cat > {copy}")
            self.assertEqual(copy.read_bytes(), TEXT + b"\n")

    def test_the_reports_of_other_commands_escape_them_too(self):
        with SingleNodeRing("jsonl") as ring:
            nodes = ["--nodes", ring.addresses()]
            self.check("send", *nodes, "--id", SENDER, "--json", "x")
            log = pathlib.Path(ring.folder, f"{SENDER}.log")
            log.write_text("x\n")
            self.check("send", *nodes, "--follow", f"{ring.folder}/id*.log", "--dry-run")
            self.check("verify", log)
            self.check("verify", log, "--json")


if __name__ == "__main__":
    unittest.main()
