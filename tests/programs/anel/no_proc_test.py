"""Runs a command without /proc, as in a bare chroot. Needs root."""

import os
import subprocess
import tempfile
import unittest

from tests.support.process import TIMEOUT, enter_namespaces, main
from tests.support.readers import ANEL


class NoProc(unittest.TestCase):
    def test_a_command_works_without_proc(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        subprocess.run(["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /proc && "$@"', "sh", ANEL, "sign", "--new-key",
                        "example.org/log", "--signing-key", "key"], cwd=folder, timeout=TIMEOUT, check=True)
        self.assertIn("key", os.listdir(folder))


if __name__ == "__main__":
    enter_namespaces("--mount")
    main()
