"""A report has the selected messages and nothing else, and `anel verify` notices any change to it, without the log."""

import base64
import json
import re
import shutil

from tests.support.process import main
from tests.support.reading import SingleNodeRing, change, run
from tests.support.signing import SigningTest

WHERE = ["--where", "actor=u1"]
COLUMNS = ["--csv", "@time,@client,note,cents"]
MATCHES = range(1, 26, 3)


def split(proofs):
    return re.split(rb"(?m)^(?=c2sp.org/tlog-proof)", proofs)[1:]


class Reports(SigningTest):
    def setUp(self):
        """Two rotated files have ten events each, and output.txt has five."""
        super().setUp()
        self.ring = self.enterContext(SingleNodeRing("jsonl"))
        for first in range(1, 26, 5):
            self.ring.write([json.dumps({"actor": f"u{n % 3}", "note": f"=José\n{n}", "cents": 100 + n}).encode()
                             for n in range(first, first + 5)])
            if first % 10 == 6:
                self.ring.rotate()
        self.sign(self.ring.data, "--unnamed")
        self.report = self.workdir / "report"
        self.said = self.run_ok(*self.exporting(self.report, *WHERE, *COLUMNS)).decode()
        self.rows, self.proofs = (self.report / "rows.csv").read_bytes(), (self.report / "proofs").read_bytes()

    def exporting(self, target, *options):
        return ["export", self.ring.data, target, "--heads", self.heads, *options]

    def verify(self, *options, rows=None, proofs=None):
        (self.report / "rows.csv").write_bytes(self.rows if rows is None else rows)
        (self.report / "proofs").write_bytes(self.proofs if proofs is None else proofs)
        return run("verify", self.report, "--public-key", self.public, *options)

    def test_no_other_rows_can_be_exported_into_a_report_or_an_excerpt(self):
        excerpt = self.workdir / "excerpt"
        self.run_ok(*self.exporting(excerpt))
        for target in self.report, excerpt:
            self.assert_fails(run("export", self.ring.data, target), 2, "is an excerpt or a report")
            self.assertEqual(list(target.glob("*.jsonl")), [])

    def test_a_report_is_the_rows_of_read_and_the_proofs_of_prove(self):
        self.assertCountEqual([path.name for path in self.report.iterdir()], ["rows.csv", "proofs"])
        self.assertEqual(self.rows, self.run_ok("read", self.ring.data, *WHERE, *COLUMNS))
        self.assertEqual(split(self.proofs), [self.run_ok("prove", n, self.ring.data, "--heads", self.heads) for n in MATCHES])

    def test_it_is_verified_without_the_log_and_says_what_it_cannot_prove(self):
        self.ring.stop()
        shutil.rmtree(self.ring.data)
        shutil.rmtree(self.heads)
        checked = self.run_ok(*re.search(r"To check it: anel (.*) KEY", self.said)[1].split(), self.public).decode()
        self.assertIn("signed the messages of 9 rows in rows.csv, between sequences 1 and 25", checked)
        for text in self.said, checked:
            self.assertRegex(text, "cannot prove that no other message matches.*\n.*disclose whole messages")
        self.assertEqual(json.loads(self.verify("--json")[1])["rows"], 9)
        self.assert_fails(run("verify", self.report), 2, "no public key was found: specify --public-key")

    def test_files_that_mail_or_git_has_converted_still_pass(self):
        for saved in (lambda text: b"\xef\xbb\xbf" + text.replace(b"\n", b"\r\n"), bytes.rstrip, lambda text: text + b"\n\n"):
            self.assertEqual(self.verify(rows=saved(self.rows), proofs=saved(self.proofs))[::2], (0, ""))

    def test_any_change_to_the_rows_fails(self):
        last = self.rows[self.rows.rindex(b'\n"20') + 1:]
        for rows, why in ((self.rows.replace(b",104\n", b",105\n"), "row 2 of rows.csv is not what was signed as sequence 4"),
                          (self.rows.replace(b",125\n", b",1250\n"), "row 9 of"),
                          (self.rows + last, "row 10 of rows.csv has no proof"),
                          (self.rows.removesuffix(last), "row 9 of"), (self.rows.replace(b'"cents"', b'"euros"'), "row 1 of"),
                          (self.rows.replace(b'"', b""), "the header"), (b"", "the header")):
            self.assert_fails(self.verify(rows=rows), 1, why)
        (self.report / "rows.csv").unlink()
        self.assert_fails(run("verify", self.report, "--public-key", self.public), 1, "rows.csv is missing")

    def test_any_change_to_the_proofs_fails(self):
        first, second, *rest = split(self.proofs)
        extra = re.search(rb"extra (.*)", second)[1]
        forged = second.replace(extra, base64.b64encode(base64.b64decode(extra).replace(b"104", b"105")))
        self.sign(self.ring.data, "--unnamed", heads=self.workdir / "other")
        foreign = self.run_ok("prove", 4, self.ring.data, "--heads", self.workdir / "other")
        for proofs, why in (([first, forged, *rest], "proof 2: its message does not match"), ([first, first], "repeated"),
                            ([first, foreign, *rest], "proof 2: it belongs to another tree"), ([], "proof 1"),
                            ([first, second], "row 3 of rows.csv has no proof")):
            self.assert_fails(self.verify(proofs=b"".join(proofs)), 1, why)
        other_key = self.run_ok("sign", "--new-key", "example.com/orders", "--signing-key", self.workdir / "other.key")
        self.public = other_key.decode().strip()
        self.assert_fails(self.verify(), 1, "proof 1")

    def test_the_default_columns_have_the_fields_of_the_conditions(self):
        self.run_ok(*self.exporting(self.workdir / "plain", *WHERE, "--grep", "122", "--since", "1h"))
        self.assertRegex((self.workdir / "plain/rows.csv").read_text(encoding="utf-8"),
                         '^"\'@sequence","\'@time","\'@client","actor"\n22,"[^"]*","writer","u1"\n$')

    def test_a_failed_export_leaves_nothing_and_can_be_repeated(self):
        target = self.workdir / "second"
        self.assert_fails(run(*self.exporting(self.report, *WHERE)), 2, "is not empty")
        self.assert_fails(run(*self.exporting(target, "--where", "actor=nobody")), 1, "no message matches")
        self.ring.write([b'{"actor":"u1"}'])
        self.assert_fails(run(*self.exporting(target, *WHERE)), 1, "covers sequence 26.* anel sign has not reached it yet")
        self.sign(self.ring.data, "--unnamed")
        change(self.ring.file(2), b'"cents": 112', b'"cents": 999')
        self.assertEqual(run(*self.exporting(target, *WHERE))[0], 1)
        self.assertEqual(list(target.iterdir()), [])
        change(self.ring.file(2), b'"cents": 999', b'"cents": 112')
        self.assertIn(b"reported: 10 messages", self.run_ok(*self.exporting(target, *WHERE)))

    def test_heads_of_another_log_or_a_classic_log_make_no_report(self):
        for output_format, code, why in ("jsonl", 1, "not as they were signed"), ("classic", 2, "requires the jsonl format"):
            self.ring = self.filled(2, output_format)
            self.assert_fails(run(*self.exporting(self.workdir / output_format, "--grep", "message 3")), code, why)


if __name__ == "__main__":
    main()
