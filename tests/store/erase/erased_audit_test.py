"""Both auditors of an excerpt list erased messages, and fail for one that no signed record names."""

import base64
import hashlib
import subprocess
import sys

from tests.store.erase import erase_test
from tests.support.process import REPOSITORY, main, wait_until
from tests.support.reading import run


class Excerpts(erase_test.WithSecrets):
    def setUp(self):
        super().setUp()
        self.erase_ok()
        wait_until(lambda: not list(self.data.glob("output.0*.txt")), "all files are archives")
        self.sign(self.data, "--unnamed")
        self.excerpt = self.workdir / "excerpt"

    def audits(self, *options):
        script = subprocess.run([sys.executable, REPOSITORY / "client/example/verify_excerpt.py", self.excerpt, self.excerpt / "heads",
                                 f"{self.secret}.pub", *options], capture_output=True, check=False)
        return [run("verify", self.excerpt, "--heads", self.excerpt / "heads", "--public-key", self.public, *options),
                (script.returncode, script.stdout, script.stderr.decode())]

    def test_recorded_erasures_are_listed_and_a_forged_one_fails(self):
        self.run_ok("export", self.data, self.excerpt, "--heads", self.heads)
        for code, printed, errors in self.audits():
            self.assertEqual(code, 0, errors)
            self.assertRegex(printed, rb"erased: sequences? .*12, as recorded in sequence 13")
        subprocess.run(["zstd", "-qd", "--rm", self.excerpt / "output.000001.txt.zst"], check=True)
        first, *rest = (self.excerpt / "output.000001.txt").read_bytes().splitlines(keepends=True)
        leaf = base64.b64encode(hashlib.sha256(b"\0" + first).digest())
        forged = first.partition(b'"node"')[0] + b'"erased":"%sDDDDDDDDDD"}\n' % leaf
        (self.excerpt / "output.000001.txt").write_bytes(b"".join([forged, *rest]))
        for code, _, errors in self.audits():
            self.assertEqual(code, 1)
            self.assertRegex(errors, r"erased without a signed record: sequences? 1\b")

    def test_an_excerpt_that_ends_before_the_record_needs_consent(self):
        until = self.run_ok("read", self.data, "--sequence", 4, "--csv", "@time").decode().split('"')[3]
        self.assertIn(b"--allow-erased", self.run_ok("export", self.data, self.excerpt, "--heads", self.heads, "--until", until))
        self.assertEqual([code for code, _, _ in self.audits()], [1, 1])
        for code, printed, _ in self.audits("--allow-erased"):
            self.assertEqual(code, 0)
            self.assertRegex(printed, rb"not verified: erased without a signed record: sequences? 3")


if __name__ == "__main__":
    main()
