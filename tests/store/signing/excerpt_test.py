"""`anel export --heads` exports a range of files with their signed heads, which can be verified without the ledger."""

import pathlib
import re
import shutil
import subprocess
import sys

from tests.support.process import REPOSITORY, TIMEOUT, main, wait_until
from tests.support.reading import change, json_rows, lines, numbered, remove_on_purpose, run
from tests.support.signing import SigningTest


class WithExcerpt(SigningTest):
    """Files 1 to 5 have six messages each, and output.txt has 31 and 32. The excerpt has files 2 to 4."""

    def setUp(self):
        super().setUp()
        self.ring = self.filled(5, "jsonl", ANEL_COMPRESS="zstd")
        wait_until(lambda: not list(pathlib.Path(self.ring.data).glob("output.0*.txt")), "all files are archives")
        self.ring.stop()
        subprocess.run(["zstd", "-qd", "--rm", f"{self.ring.file(3)}.zst"], check=True, timeout=TIMEOUT)
        self.sign(self.ring.data, "--unnamed")
        self.times = {row["sequence"]: row["time"] for row in json_rows(self.run_ok("read", self.ring.data, "--json"))}
        self.excerpt = self.workdir / "excerpt"
        self.said = self.run_ok(*self.exporting(self.excerpt, "--since", self.times[9], "--until", self.times[20])).decode()

    def exporting(self, target, *options):
        return ["export", self.ring.data, target, "--heads", self.heads, *options]

    def verify(self, folder):
        return run("verify", folder, "--heads", folder / "heads", "--public-key", self.public)


class Excerpts(WithExcerpt):
    def test_an_exported_excerpt_can_be_verified_without_the_ledger(self):
        self.assertIn(f"copied: 3 files, sequences 7 to 24, from {self.times[7]} to {self.times[24]}\n", self.said)
        self.assertEqual({path.name for path in self.excerpt.rglob("*") if path.is_file()},
                         {"output.000002.txt.zst", "output.000003.txt", "output.000004.txt.zst", "checkpoint",
                          *(f"{last:020}.{kind}" for last in (6, 12, 18, 24) for kind in ("head", "frontier"))})
        selections = ([], ["-n", 3], ["--grep", "message 1", "-n", 2], ["--grep", "message 13", "-C", 1])
        period = ["--since", self.times[7], "--until", self.times[24]]
        expected = [self.run_ok("read", self.ring.data, *period, *options) for options in selections]
        selections += (["--since", self.times[11], "--until", self.times[15], "--json"],)
        expected.append(self.run_ok("read", self.ring.data, *selections[-1]))
        shutil.rmtree(self.ring.data)
        hint = re.search(r"To audit: anel (.*) KEY", self.said)[1].split()
        self.assertTrue(self.run_ok(*hint, self.public).endswith(b"this excerpt proves sequences 7 to 24, with none missing\n"))
        self.assert_passes(self.excerpt, self.excerpt / "heads", vouched=[(7, 24)], unvouched=[(1, 6)])
        self.assertEqual([self.run_ok("read", self.excerpt, *options) for options in selections], expected)
        for sequence in 7, 16, 24:
            self.assertIn(b'"message %d"' % sequence, self.proved(sequence, self.excerpt, self.excerpt / "heads"))
        self.assert_fails(run("verify", self.excerpt), 2, "only an audit can check them: no public key was found: specify --public-key")
        self.assert_fails(run("read", self.excerpt, "--reader", "hold"), 1, "omit --reader")
        self.assert_fails(run("read", self.excerpt, "--sequence", "5.."), 1, "sequences 5 to 6 cannot be read")
        (self.excerpt / "output.000003.txt").unlink()
        self.assert_fails(run("read", self.excerpt, "--raw"), 1, "sequences 13 to 18 cannot be read", numbered(7, 12))
        self.assertEqual(self.run_ok("read", self.excerpt, "--raw", "--sequence", "19.."), lines(numbered(19, 24)))
        self.assertEqual(self.assert_caught(self.excerpt, "lack sequences 13 to 18", self.excerpt / "heads"),
                         {"vouched": [(7, 12), (19, 24)], "unvouched": [(1, 6)], "differing": [(13, 18)]})

    def test_read_suggests_no_position_if_it_knows_none(self):
        (self.excerpt / "output.000003.txt").write_text("{not a message}\n")
        self.assert_fails(run("read", self.excerpt), 1, "out-of-order line at its start$")

    def test_export_reports_files_that_it_cannot_copy(self):
        self.assert_fails(run(*self.exporting(self.excerpt)), 2, "is not empty")
        self.assert_fails(run(*self.exporting(self.workdir / "none", "--until", "2001-01-01")), 1, "no messages in this period")
        self.assert_fails(run(*self.exporting(self.workdir / "none", "--since", "soon")), 2, "invalid --since 'soon': must be")
        code, out, said = run(*self.exporting(self.workdir / "open", "--until", self.times[32]))
        self.assertEqual((code, b"sequences 1 to 30," in out), (1, True))
        self.assertIn("rotated (anel rotate): sequences 31 to 32", said)
        self.ring.start()
        self.ring.write(numbered(33, 33))
        self.ring.rotate()
        self.ring.stop()
        self.assert_fails(run(*self.exporting(self.workdir / "all")), 1, "let anel sign catch up")
        self.sign(self.ring.data, "--unnamed")
        self.run_ok(*self.exporting(self.workdir / "all"))
        self.assert_passes(self.workdir / "all", self.workdir / "all/heads", vouched=[(1, 33)])

        self.run_ok("backup", self.ring.data, self.workdir / "backup")
        remove_on_purpose(f"{self.ring.file(1)}.zst")
        self.assertIn("export them from a backup", run(*self.exporting(self.workdir / "late", "--since", "2001-01-01"))[2])
        backup = ["export", self.workdir / "backup", "--heads", self.heads, "--since", "2001-01-01"]
        self.assertIn(b"sequences 1 to 33,", self.run_ok(*backup, self.workdir / "early"))
        change(next((self.workdir / "backup").glob("output.000003*")), b"", b"x")  # its first byte
        self.assertRegex(run(*backup, self.workdir / "damaged")[2], "do not match their signed heads")


class Classic(SigningTest):
    def test_export_refuses_an_excerpt_in_the_classic_format(self):
        ring = self.filled(1)
        self.sign(ring.data, "--unnamed")
        self.assert_fails(run("export", ring.data, self.workdir / "out", "--heads", self.heads), 2, "classic.*requires jsonl")
        shutil.copy(ring.file(1), self.workdir)
        for words in ["read"], ["verify", "--heads", self.heads, "--public-key", self.public]:
            self.assert_fails(run(*words, self.workdir), 2, "classic format.*specify the data folder")


def edited(edit):
    """A forgery that changes the list of lines in file 3."""
    def forge(folder):
        path = folder / "output.000003.txt"
        path.write_bytes(b"".join(edit(path.read_bytes().splitlines(keepends=True))))
    return forge


def removed(*patterns):
    return lambda folder: [path.unlink() for pattern in patterns for path in folder.rglob(pattern)]


def rewritten(pattern, edit):
    return lambda folder: [path.write_bytes(edit(path.read_bytes())) for path in folder.rglob(pattern)]


def shell(line):
    return lambda folder: subprocess.run(line, shell=True, cwd=folder, check=True, timeout=TIMEOUT)


def both(*forgeries):
    return lambda folder: [forge(folder) for forge in forgeries]


CHANGED, UNKNOWN, BAD = "NOT AS SIGNED", "COULD NOT BE CHECKED", "BAD HEAD"
FORGED = edited(lambda rows: [row.replace(b"message 15", b"message 51") for row in rows])
ONLY_FILE_3 = removed("output.000002*", "output.000004*")
# The verdict is a label, or the range that is proven.
FORGERIES = {
    "nothing": (both(), "7 to 24"),
    "filler": (edited(lambda rows: [rows[0], b"   \n", *rows[1:]]), "7 to 24"),
    "fewer files": (both(ONLY_FILE_3, removed("*06.*", "*24.*", "checkpoint")), "13 to 18"),
    "a lost first file": (removed("output.000002*"), UNKNOWN),
    "a lost last file": (removed("output.000004*"), UNKNOWN),
    "an unpacked twin": (shell("unzstd -q output.000002.txt.zst"), "7 to 24"),
    "a forged twin": (shell("sed s/message/massage/ output.000003.txt | zstd > output.000003.txt.zst"), CHANGED),
    "a file with a similar name": (shell("echo pay 900 | zstd > output.000003a.txt.zst"), CHANGED),
    "fewer heads": (removed("*12.*", "*18.*"), "7 to 24"),
    "a changed line": (FORGED, CHANGED),
    "a changed line without its head": (both(FORGED, removed("*18.*")), CHANGED),
    "a changed line without any later head": (both(FORGED, ONLY_FILE_3, removed("*18.*")), UNKNOWN),
    "a removed line": (edited(lambda rows: rows[:2] + rows[3:]), CHANGED),
    "a repeated line": (edited(lambda rows: rows[:3] + rows[2:]), CHANGED),
    "swapped lines": (edited(lambda rows: [rows[1], rows[0], *rows[2:]]), CHANGED),
    "inserted text": (edited(lambda rows: [*rows, b"pay 900\n"]), CHANGED),
    "Windows line ends": (edited(lambda rows: [row.replace(b"\n", b"\r\n") for row in rows]), CHANGED),
    "a removed file": (removed("output.000003*"), CHANGED),
    "a second copy of a file": (lambda folder: shutil.copy(folder / "output.000003.txt", folder / "output.3.txt"), CHANGED),
    "a cut start": (both(ONLY_FILE_3, edited(lambda rows: rows[1:])), UNKNOWN),
    "a cut end": (both(ONLY_FILE_3, edited(lambda rows: rows[:-1])), UNKNOWN),
    "an appended message": (both(ONLY_FILE_3, edited(lambda rows: [*rows, rows[-1].replace(b":18,", b":19,", 1)])), UNKNOWN),
    "a cut archive": (rewritten("output.000002*", lambda data: data[:60]), UNKNOWN),
    "bytes after an archive": (rewritten("output.000004*", lambda data: data + b"pay 900\n"), UNKNOWN),
    "no first frontier": (removed("*06.frontier"), UNKNOWN),
    "no first head": (removed("*06.head"), UNKNOWN),
    "another first frontier": (rewritten("*06.frontier", lambda text: b"".join(text.splitlines(True)[::-1])), UNKNOWN),
    "a changed head": (rewritten("*18.head", lambda text: text.replace(b"\n18\n", b"\n17\n")), BAD),
    "no heads": (removed("*.head", "checkpoint"), BAD),
}


class Forgeries(WithExcerpt):
    def verdicts(self, folder):
        """What anel verify and the script say."""
        script = subprocess.run([sys.executable, REPOSITORY / "client/example/verify_excerpt.py", folder, folder / "heads",
                                 f"{self.secret}.pub"], capture_output=True, text=True, timeout=TIMEOUT, check=False)
        code, out, _ = self.verify(folder)
        return [(status, set(re.findall(rf"(?m)^(?:{CHANGED}|{UNKNOWN}|{BAD})|(?<=proves sequences )\d+ to \d+", text)))
                for status, text in ((code, out.decode()), (script.returncode, script.stdout + script.stderr))]

    def test_a_saved_head_outside_the_excerpt_needs_a_consistency_proof(self):
        removed("output.000002*", "*06.*")(self.excerpt)
        for name, head in ("later", self.heads / "checkpoint"), ("earlier", self.head_file(6)):
            shutil.copy(head, self.excerpt / "heads" / name)
            self.assertEqual(self.verdicts(self.excerpt), 2 * [(1, {UNKNOWN})])
            hint = re.search(r"anel prove FOLDER --heads HEADS (--from \S+) (--to \S+), and save the output as (\S+)",
                             self.verify(self.excerpt)[2])
            prove = "prove", self.ring.data, "--heads", self.heads, *hint[1].split()
            pathlib.Path(hint[3]).write_bytes(self.run_ok(*prove, "--to", self.head_file(30)))  # for another head
            self.assertEqual(self.verdicts(self.excerpt), 2 * [(1, {UNKNOWN})])
            pathlib.Path(hint[3]).write_bytes(self.run_ok(*prove, *hint[2].split()))
            self.assertEqual(self.verdicts(self.excerpt), 2 * [(0, {"13 to 24"})])

    def test_a_rotten_archive_in_a_data_folder_is_not_called_a_forgery(self):
        rewritten("output.000002*", lambda data: data[:60])(pathlib.Path(self.ring.data))
        out = run("verify", self.ring.data, "--heads", self.heads, "--public-key", self.public)[1].decode()
        self.assertEqual((UNKNOWN in out, CHANGED in out), (True, False), out)

    def test_anel_verify_and_the_standalone_audit_script_agree(self):
        for name, (forge, verdict) in FORGERIES.items():
            with self.subTest(name):
                folder = shutil.copytree(self.excerpt, self.workdir / name)
                forge(folder)
                self.assertEqual(self.verdicts(folder), 2 * [(0 if verdict[0].isdigit() else 1, {verdict})])

        genuine, self.secret = self.secret, self.workdir / "forger.key"  # another key with the same name
        self.run_ok("sign", "--new-key", "example.com/orders", "--signing-key", self.secret)
        shutil.rmtree(self.excerpt / "heads")
        self.sign(self.ring.data, "--unnamed", heads=self.excerpt / "heads")
        self.secret = genuine
        self.assertEqual(self.verdicts(self.excerpt), 2 * [(1, {BAD})])


if __name__ == "__main__":
    main()
