"""Go's sumdb/note and sumdb/tlog packages accept Anel's keys, signed heads and proofs."""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.support.harness import TIMEOUT, skip_file

HERE = pathlib.Path(__file__).resolve().parent

from tests.support.reading import FORMATS
from tests.support.signing import SigningTest, leaves_of

GOPATH = "/usr/share/gocode"


class Go(SigningTest):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="anel-go-"))
        cls.program = os.path.join(folder, "check_heads")
        offline = {"GO111MODULE": "off", "GOPATH": GOPATH, "GOCACHE": os.path.join(folder, "cache"), "CGO_ENABLED": "0"}
        subprocess.run(["go", "build", "-o", cls.program, HERE / "check_heads.go"], env=os.environ | offline, check=True)

    def go(self, *words):
        return subprocess.run([self.program, *words], capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def check_with_go(self, output_format, first):
        ring = self.filled(2, output_format)
        ring.write([b"", b"two\nlines", b"\xff#", "ação".encode(), b"x" * 300_000])
        shutil.rmtree(self.heads, ignore_errors=True)
        self.sign(ring.feed(0), "--first", first)
        leaves = [leaf.decode() for leaf in leaves_of(self.run_ok("read", ring.data))][first - 1:]
        files = [self.head_file(6), self.head_file(12), self.heads / "checkpoint"]
        for sequence in range(first, 20):
            files.append(self.workdir / f"{sequence}.tlog-proof")
            files[-1].write_bytes(self.run_ok("prove", sequence, ring.data, "--heads", self.heads))
        pairs = [(old, last - first + 1, head) for last, head in zip((6, 12, 19), files) for old in range(1, last - first + 2)]
        for old, size, head in pairs:
            files.append(self.workdir / f"{old} to {size}")
            files[-1].write_bytes(self.run_ok("prove", "--from", old, "--to", head, ring.feed(0), "--heads", self.heads))
        listed = self.workdir / "leaves.json"
        listed.write_text(json.dumps(leaves))
        done = self.go(self.public, listed, *files)
        self.assertEqual(done.stdout.splitlines(), [f"head {last - first + 1}" for last in (6, 12, 19)] +
                         [f"proof {index}" for index in range(20 - first)] +
                         [f"from {old} to {size}" for old, size, _ in pairs], done.stderr)
        listed.write_text(json.dumps(["other\n", *leaves[1:]]))
        self.assertIn("not that of these leaves", self.go(self.public, listed, files[0]).stderr)

    def test_go_accepts_every_signed_head_and_proof(self):
        for output_format in FORMATS:
            self.check_with_go(output_format, first=1)

    def test_anel_sign_accepts_a_key_generated_by_go(self):
        secret, self.public = self.go("new", "example.com/from-go").stdout.split()
        self.secret.write_text(secret + "\n")
        self.check_with_go("classic", first=4)


if __name__ == "__main__":
    if not shutil.which("go") or not os.path.isdir(f"{GOPATH}/src/golang.org/x/mod/sumdb"):
        skip_file("it needs golang-go and golang-golang-x-mod-dev: ./dev install go")
    unittest.main()
