"""Helpers for testing signed tree heads: a signing key, the commands that use it, and an independent RFC 6962 Merkle tree."""

import base64
import hashlib
import json
import pathlib
import re
import tempfile

from tests.support.reading import ReadingTest, run


def leaves_of(text):
    """Splits the output of `anel read` into the leaves of the Merkle tree."""
    return re.findall(rb"^(?:Container \d+ \nMensagem: |\{).*\n", text, re.MULTILINE)


def root_of(leaves):
    if len(leaves) == 1:
        return hashlib.sha256(b"\0" + leaves[0]).digest()
    left = 1 << (len(leaves) - 1).bit_length() - 1
    return hashlib.sha256(b"\1" + root_of(leaves[:left]) + root_of(leaves[left:])).digest()


def head_in(path):
    """Returns the origin, tree size and root hash of a signed head."""
    origin, size, root, *_ = pathlib.Path(path).read_text(encoding="utf-8").split("\n")
    return origin, int(size), base64.b64decode(root)


class SigningTest(ReadingTest):
    def setUp(self):
        self.workdir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="anel-signer-")))
        self.heads, self.secret = self.workdir / "heads", self.workdir / "signing.key"
        self.public = self.run_ok("sign", "--new-key", "example.com/orders", "--signing-key", self.secret).decode().strip()

    def signing(self, where, heads=None):
        return ["sign", where, "--signing-key", self.secret, "--heads", heads or self.heads]

    def sign(self, where, *options, heads=None):
        return self.run_ok(*self.signing(where, heads), "--until-end", *options)

    def signed(self):
        """Returns the number of messages that the newest head covers."""
        return head_in(self.heads / "checkpoint")[1] if (self.heads / "checkpoint").exists() else 0

    def head_file(self, last, suffix="head"):
        path, = self.heads.glob(f"*/{last:020}.{suffix}")
        return path

    def audit(self, data, heads=None):
        """Runs `anel verify --heads`. Returns its exit code, the non-empty sequence ranges such as {"vouched": [(first,
        last)]}, and its standard error."""
        code, out, errors = run("verify", data, "--heads", heads or self.heads, "--public-key", self.public, "--json")
        report = json.loads(out)
        self.assertEqual(report["clean"], code == 0)
        return code, {kind: [(one["first_sequence"], one["last_sequence"]) for one in report["heads"][kind]]
                      for kind in ("vouched", "unvouched", "differing") if report["heads"][kind]}, errors

    def assert_passes(self, data, heads=None, **ranges):
        self.assertEqual(self.audit(data, heads), (0, ranges, ""))

    def assert_caught(self, data, why, heads=None):
        """Checks that verification fails for this reason, and returns the sequence ranges that it reports."""
        code, ranges, errors = self.audit(data, heads)
        self.assertEqual(code, 1, ranges)
        self.assertRegex(errors, rf"\Aanel verify: [^\n]*{why}[^\n]*\n\Z")
        return ranges

    def proved(self, sequence, where, heads=None):
        """Creates and verifies an inclusion proof for this message, and returns the text that the proof contains."""
        proof = self.run_ok("prove", sequence, where, "--heads", heads or self.heads)
        checked = json.loads(self.run_ok("verify", "--proof", "-", "--public-key", self.public, "--json", input=proof))
        self.assertEqual(checked["sequence"], sequence)
        return checked["leaf"].encode()
