"""On a file system without locks, the sender and the signer stop, and the other commands with a state warn once."""

from tests.support.harness import run_captured
from tests.support.process import main, wait_until
from tests.support.readers import ANEL
from tests.support.signing import SigningTest
from tests.support.watched_process import Watched

WITHOUT_LOCKS = ["strace", "-fo", "/dev/null", "--trace=flock", "--inject=flock:error=ENOLCK", ANEL]


class WithoutLocks(SigningTest):
    def check(self, words, code, hint):
        done = run_captured([*WITHOUT_LOCKS, *map(str, words)], text=True, input="line\n")
        self.assertEqual((done.returncode, done.stderr.count(f"cannot be locked: No locks available; {hint}")), (code, 1), done.stderr)

    def test_the_sender_and_the_signer_stop(self):
        ring = self.filled(0)
        self.check(["send", "--nodes", ring.addresses(), "--resume", "--id", "a", "--state", self.workdir / "state", "-"], 2, "use a")
        self.check([*self.signing(ring.data), "--until-end"], 2, "use a")
        self.assertEqual((self.run_ok("read", ring.data, "-c"), self.signed()), (b"2\n", 0))

    def test_readers_and_exports_warn(self):
        ring = self.filled(1)
        for _ in "a new state", "an existing one":
            self.check(["read", ring.data, "--cursor-file", self.workdir / "cursor"], 0, "make sure")
            self.check(["export", ring.data, ring.rows], 0, "make sure")

    def test_a_mirror_warns(self):
        ring, target = self.filled(1), self.workdir / "mirror"
        with open(self.workdir / "errors", "w+", encoding="utf-8") as errors:
            # With -D, the process that we start is the mirror itself.
            with Watched([WITHOUT_LOCKS[0], "-D", *WITHOUT_LOCKS[1:], "mirror", ring.data, target], stderr=errors):
                wait_until((target / "output.000001.txt").exists, "the mirror has a file")
            errors.seek(0)
            self.assertIn("cannot be locked", errors.read())


if __name__ == "__main__":
    main()
