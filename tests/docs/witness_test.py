"""Runs the witness recipe in docs/reference/audit.md with litewitness, which must cosign three consecutive heads and
reject a fork."""

import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import unittest

from tests.docs.common import BINARIES, REPOSITORY, TIMEOUT
from tests.support.harness import wait_until  # after common, which says where they are
from tests.support.ports import free_ports
from tests.support.ring import Ring

PAGE = (REPOSITORY / "docs" / "reference" / "audit.md").read_text(encoding="utf-8")


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Witness(unittest.TestCase):
    def shell(self, commands, check=True):
        done = subprocess.run(["sh", "-ec", commands], cwd=self.folder, env=self.environment, text=True, timeout=TIMEOUT,
                              capture_output=True, check=False)
        self.assertTrue(done.returncode == 0 or not check, done)
        return done

    def test_the_witness_cosigns_three_heads_and_rejects_a_fork(self):
        port, = free_ports(1)
        section = PAGE.split("## A witness")[1].replace("7380", str(port))
        serve, ask = re.findall(r"^```sh\n(.*?)^```", section, re.MULTILINE | re.DOTALL)
        ring = self.enterContext(Ring(BINARIES, nodes=1))
        ring.wait_healthy()
        self.folder = pathlib.Path(ring.folder)
        (self.folder / "shared_data").symlink_to(ring.data)
        self.environment = {"PATH": f"{BINARIES}:{PROGRAMS}:{os.environ['PATH']}", "ANEL_NODES": ring.addresses()}
        sign = "anel sign shared_data --signing-key signing.key --heads heads --until-end\n"
        self.shell("anel sign --new-key example.com/orders --signing-key signing.key; anel send first\n" + sign)
        witness = self.enterContext(subprocess.Popen(["sh", "-ec", serve], cwd=self.folder, env=self.environment,
                                                     start_new_session=True))
        self.addCleanup(os.killpg, witness.pid, signal.SIGTERM)
        wait_until(lambda: is_listening(port), "the witness listens")

        def cosigned(messages):
            self.shell(f"anel send {messages}\n" + sign + ask)
            head = (self.folder / "cosigned").read_text(encoding="utf-8")
            self.assertEqual(re.findall(r"^— (\S+)", head, re.MULTILINE), ["example.com/orders", "example.com/witness"])
            return head
        cosigned("second")
        self.shell("cp -a heads heads.old; anel backup shared_data old")
        cosigned("'pay 100'")
        true = cosigned("fourth fifth")
        self.shell("cp cosigned heads/held; anel verify shared_data --heads heads --public-key signing.key.pub")

        ring.restore(self.folder / "old")
        ring.wait_healthy()
        shutil.rmtree(self.folder / "heads")
        self.shell("mv heads.old heads; anel send 'pay 900' fourth fifth sixth\n" + sign)
        self.assertIn("different histories", self.shell(ask, check=False).stderr)
        # The owner of the key need not use our check.
        for size, refusal in (5, "422"), (2, "409"):
            forged = re.sub(r"--from \S+", f"--from {size}", ask)
            self.assertIn(refusal, self.shell(forged, check=False).stderr)
        self.assertEqual((self.folder / "cosigned").read_text(encoding="utf-8"), true)


if __name__ == "__main__":
    fetched = subprocess.run([REPOSITORY / "tests/nats/fetch.sh", "torchwood"], stdout=subprocess.PIPE, text=True, check=False)
    if fetched.returncode != 0:
        sys.exit(fetched.returncode)
    PROGRAMS = os.path.dirname(fetched.stdout.strip())
    unittest.main()
