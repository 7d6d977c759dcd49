"""Runs a command without /proc, as in a bare chroot. Needs root."""

import os
import subprocess
import tempfile
import unittest

from tests.support.process import TIMEOUT, enter_namespaces, main
from tests.support.readers import ANEL


class NoProc(unittest.TestCase):
    def test_a_command_asks_for_proc_and_works_once_it_is_mounted(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        script = 'mount -t tmpfs none /proc; "$@"; echo "exit code $?" >&2; mount -t proc proc /proc && "$@"'
        done = subprocess.run(["unshare", "--mount", "sh", "-c", script, "sh", ANEL, "sign", "--new-key", "example.org/log",
                               "--signing-key", "key"], cwd=folder, capture_output=True, text=True, timeout=TIMEOUT, check=True)
        self.assertIn("anel sign: Anel reaches its files through /proc, which is missing: mount /proc\nexit code 1\n", done.stderr)
        self.assertIn("key", os.listdir(folder))


if __name__ == "__main__":
    enter_namespaces("--mount")
    main()
