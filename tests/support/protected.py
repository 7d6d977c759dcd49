"""A log with a backup and a signer in their default places, for the tests of what happens to it over time."""

import os
import pathlib
import subprocess

from tests.support.process import BINARIES
from tests.support.readers import ANEL
from tests.support.reading import ReadingTest, SingleNodeRing, run


class ProtectedTest(ReadingTest):
    """The ring runs, and has no messages yet."""

    def setUp(self):
        self.ring = self.enterContext(SingleNodeRing("jsonl"))
        self.top, self.data = pathlib.Path(self.ring.folder), pathlib.Path(self.ring.data)
        self.backup, self.signer = self.top / "backup", pathlib.Path(f"{self.data}-signer")
        self.heads = self.signer / "heads"

    def say(self, *words, code=0, **options):
        """Runs `anel`, checks its exit code, and returns all that it has printed."""
        got, printed, errors = run(*words, **{"cwd": self.top} | options)
        self.assertEqual(got, code, (words, printed[-2000:], errors))
        return printed.decode() + errors

    def write(self, *texts):
        for text in texts:
            self.ring.write([text.encode()])

    def texts(self, folder=None):
        return self.run_ok("read", folder or self.data, "--raw").decode().splitlines()

    def update(self, *options, **more):
        return self.say("backup", "--update", self.data, self.backup, *options, **more)

    def daily(self, name="monday"):
        self.say("backup", self.data, self.top / name)
        return self.top / name

    def sign(self, **more):
        if not (self.signer / "signing.key").exists():
            self.say("sign", self.data, "--new-key", "clinic.example")
        return self.say("sign", self.data, "--until-end", **more)

    def restore(self, backup=None, *options, **more):
        """Leaves the ring stopped."""
        self.ring.stop()
        return self.say("restore", backup or self.backup, self.data, "--yes", *options, **more)

    def erase(self, *selection, **more):
        return self.say("erase", self.data, *selection, "--reason", "request 55", "--yes", **more)

    def days_ago(self, days):
        """Returns an environment in which the clock is set back. The test needs `stepped_clock`."""
        file = self.top / f"clock-{days}"
        file.touch()
        os.truncate(file, days * 86_400)
        return {"LD_PRELOAD": os.path.join(BINARIES, "stepped_clock.so"), "CLOCK_FILE": str(file)}


def killed_at(call, number, *words):
    """Kills `anel` just before it makes this system call that often. Returns False if it has succeeded without doing so."""
    done = subprocess.run(["strace", "-o", "/dev/null", f"--trace={call}", f"--inject={call}:signal=KILL:when={number}", ANEL,
                           *map(str, words)], capture_output=True, check=False)
    assert done.returncode in (0, -9), done.stderr
    return done.returncode != 0
