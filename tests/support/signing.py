"""What the tests of signed heads share: a key, the commands with it, and the tree of RFC 6962 once more."""

import base64
import hashlib
import json
import pathlib
import re
import tempfile

from tests.support.reading import ReadingTest, run


def leaves_of(text):
    """Of what `anel read` prints."""
    return re.findall(rb"^(?:Container \d+ \nMensagem: |\{).*\n", text, re.MULTILINE)


def root_of(leaves):
    if len(leaves) == 1:
        return hashlib.sha256(b"\0" + leaves[0]).digest()
    left = 1 << (len(leaves) - 1).bit_length() - 1
    return hashlib.sha256(b"\1" + root_of(leaves[:left]) + root_of(leaves[left:])).digest()


def head_in(path):
    """(origin, size, root)"""
    origin, size, root, *_ = pathlib.Path(path).read_text(encoding="utf-8").split("\n")
    return origin, int(size), base64.b64decode(root)


class SigningTest(ReadingTest):
    def setUp(self):
        self.desk = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="anel-signer-")))
        self.heads, self.secret = self.desk / "heads", self.desk / "signing.key"
        self.public = self.must("sign", "--new-key", "example.com/orders", "--signing-key", self.secret).decode().strip()

    def signing(self, where, heads=None):
        return ["sign", where, "--signing-key", self.secret, "--heads", heads or self.heads]

    def sign(self, where, *options, heads=None):
        return self.must(*self.signing(where, heads), "--until-end", *options)

    def signed(self):
        """How many messages the newest head covers."""
        return head_in(self.heads / "checkpoint")[1] if (self.heads / "checkpoint").exists() else 0

    def kept(self, last, suffix="head"):
        path, = self.heads.glob(f"*/{last:020}.{suffix}")
        return path

    def audit(self, data, heads=None):
        """@return (exit code, {"vouched": [(first, last), ...], ...} without empty lists, standard error)"""
        code, out, said = run("verify", data, "--heads", heads or self.heads, "--public-key", self.public, "--json")
        report = json.loads(out)
        self.assertEqual(report["clean"], code == 0)
        return code, {kind: [(one["first_sequence"], one["last_sequence"]) for one in report["heads"][kind]]
                      for kind in ("vouched", "unvouched", "differing") if report["heads"][kind]}, said

    def assert_passes(self, data, heads=None, **ranges):
        self.assertEqual(self.audit(data, heads), (0, ranges, ""))

    def assert_caught(self, data, why, heads=None):
        """@return the ranges"""
        code, ranges, said = self.audit(data, heads)
        self.assertEqual(code, 1, ranges)
        self.assertRegex(said, rf"\Aanel verify: [^\n]*{why}[^\n]*\n\Z")
        return ranges

    def proved(self, sequence, where, heads=None):
        """The text of the message, as the check of its proof gives it."""
        proof = self.must("prove", sequence, where, "--heads", heads or self.heads)
        checked = json.loads(self.must("verify", "--proof", "-", "--public-key", self.public, "--json", input=proof))
        self.assertEqual(checked["sequence"], sequence)
        return checked["leaf"].encode()
