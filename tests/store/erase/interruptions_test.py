"""An erasure can be killed at any step, and works beside faults, retention and backups."""

import concurrent.futures
import itertools
import os
import shutil
import subprocess

from tests.support.erasure import files_with
from tests.support.process import BINARIES, FAST_FAILOVER, Ring, main
from tests.support.readers import ANEL
from tests.support.reading import ReadingTest, run
from tests.support.ring import request_text


class Interruptions(ReadingTest):
    def setUp(self):
        settings = FAST_FAILOVER | {"ANEL_FORMAT": "jsonl", "ANEL_COMPRESS": "zstd"}
        self.ring = self.enterContext(Ring(BINARIES, 3, settings=settings))
        self.ring.wait_healthy()
        self.backup = os.path.join(self.ring.folder, "backup")
        self.daily = os.path.join(self.ring.folder, "daily")
        self.numbers = itertools.count(1000)

    def new_secret(self):
        secret = f"secret-{next(self.numbers)}-end"
        request_text(self.ring, 0, secret.encode())
        return secret

    def erasing(self, secret, *options):
        return ["erase", self.ring.data, "--grep", secret, "--reason", "test", "--yes", *options]

    def assert_gone(self, secret):
        self.assertEqual(files_with(secret.encode(), self.ring.data, self.backup, self.daily), [])
        self.run_ok("verify", self.ring.data)

    def test_a_second_run_finishes_one_that_was_killed_at_any_step(self):
        for calls in "fsync", "unlinkat", "renameat,renameat2":
            for step in itertools.count(1):
                secret = self.new_secret()
                self.run_ok("backup", "--update", self.ring.data, self.backup)
                shutil.rmtree(self.daily, ignore_errors=True)
                self.run_ok("backup", self.ring.data, self.daily)
                erase = self.erasing(secret)
                first = subprocess.run(["strace", "-qo", os.devnull, "-e", f"trace={calls}", "-e",
                                        f"inject={calls}:signal=KILL:when={step}",
                                        ANEL, *erase], capture_output=True, check=False)
                with self.subTest(calls=calls, step=step):
                    self.run_ok(*erase)
                    self.assert_gone(secret)
                    self.run_ok("verify", self.daily)
                # Each turn adds a file, and each file adds steps, so without this the loop would never reach the last one.
                for folder in self.ring.data, self.backup:
                    run("prune", folder, "--retention-bytes", "64KiB")  # may leave a file that awaits compression
                if first.returncode == 0:
                    self.assertGreater(step, 3)
                    break
        self.run_ok("backup", "--update", "--verify", self.ring.data, self.backup)

    def test_another_erasure_finishes_an_interrupted_one_first(self):
        first, second = self.new_secret(), self.new_secret()
        subprocess.run(["strace", "-qo", os.devnull, "-P", f"{self.ring.data}/.anel/journal", "-e",
                        "inject=fsync:signal=KILL", ANEL, *self.erasing(first)], capture_output=True, check=False)
        self.assertRegex(run("verify", self.ring.data)[2], "erasure of sequence 1 is not finished")
        self.assertIn(b"finished an interrupted erasure of 1 message", self.run_ok(*self.erasing(second)))
        self.assert_gone(first)

    def test_it_works_beside_a_frozen_or_killed_holder(self):
        for fail, recover in ("pause", "resume"), ("kill", "start"):
            secret = self.new_secret()
            holder = self.ring.nodes[self.ring.holder()]
            getattr(holder, fail)()
            self.run_ok(*self.erasing(secret))
            self.assert_gone(secret)
            getattr(holder, recover)()
            self.ring.wait_healthy()
            self.new_secret()
            self.assert_gone(secret)

    def test_it_works_beside_updates_and_retention(self):
        self.run_ok("backup", "--update", self.ring.data, self.backup)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for _ in range(8):
                secret = self.new_secret()
                request_text(self.ring, 0, os.urandom(40_000).hex().encode())
                self.run_ok("rotate", self.ring.data)
                others = [pool.submit(run, "backup", "--update", self.ring.data, self.backup),
                          pool.submit(run, "prune", self.ring.data, "--retention-bytes", "64KiB")]
                self.run_ok(*self.erasing(secret, "--also", self.backup))
                concurrent.futures.wait(others)
                self.assert_gone(secret)
        self.run_ok("backup", "--update", "--verify", self.ring.data, self.backup)


if __name__ == "__main__":
    main()
