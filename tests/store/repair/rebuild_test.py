"""`anel repair --adopt` rebuilds a ledger from output files, and never turns malformed text into a message."""

import codecs
import pathlib
import random
import re
import shlex
import shutil
import subprocess

from tests.support.process import SEED, main
from tests.support.reading import ReadingTest, SingleNodeRing, change, json_rows, numbered, payload_of, run

FORMATS = ("classic", "jsonl")


class Rebuild(ReadingTest):
    def text_of(self, output_format, *more):
        """Returns a stopped ring without `.anel`. Its two rotated files and output.txt have 14 messages, and then `more`."""
        ring = self.filled(2, output_format)
        for message in more:
            ring.write([message], "ação")
        self.before = self.rows(ring)
        ring.stop()
        self.data, self.output = pathlib.Path(ring.data), pathlib.Path(ring.data, "output.txt")
        shutil.rmtree(self.data / ".anel")
        return ring

    def rows(self, ring):
        return json_rows(self.run_ok("read", ring.data, "--json"))

    def adopt(self, *options):
        return self.run_ok("repair", "--adopt", self.data, *options).decode()

    def refusal(self, code, pattern, *options):
        before = {path: path.read_bytes() for path in self.data.iterdir()}
        self.assertEqual(run("repair", "--adopt", "--dry-run", self.data, *options)[0], code)
        result = run("repair", "--adopt", self.data, *options)
        self.assert_fails(result, code, pattern)
        self.assertEqual({path: path.read_bytes() for path in self.data.iterdir()}, before)
        return result[2]

    def served(self):
        """Returns the payloads that a reader gets, by sequence. It must fail if it has passed a gap."""
        code, out, errors = run("read", self.data, "--json")
        found = {row["sequence"]: payload_of(row) for row in json_rows(out)}
        if found and len(found) <= max(found) - min(found):
            self.assertEqual((code, "cannot be read" in errors), (1, True))
        return found

    def test_copied_text_gives_every_message_back_and_the_ring_continues(self):
        awkward = [bytes(range(256)), bytes(range(128)), b"", b" ", b"Container 1 \nMensagem: x", b'{"a":\t[1, "\\u0000"]}', b"#" * 56]
        for output_format in FORMATS:
            ring = self.text_of(output_format, *awkward)
            subprocess.run(["zstd", "-q", "--rm", ring.file(1)], check=True)
            ring.nodes[0].start()
            ring.nodes[0].may_exit(12)
            ring.nodes[0].process.wait()
            self.assertIn(f"anel repair --adopt {self.data}", ring.log_tail(0))
            self.assert_fails(run("read", self.data), 2, f"run anel repair --adopt {self.data}")
            self.assertRegex(self.adopt("--dry-run"), "would be rebuilt: .* has 21 messages")
            self.assertFalse((self.data / ".anel").exists())
            self.assertRegex(self.adopt(), f"(?s)sessions.* are lost.*NO KEYS.*rebuilt: .*{output_format} has 21 messages")
            self.assertEqual([path.name for path in self.data.glob(".*")], [".anel"])
            view = (lambda row: row) if output_format == "jsonl" else (lambda row: (row["sequence"], row["node"], payload_of(row)))
            self.assertEqual(list(map(view, self.rows(ring))), list(map(view, self.before)))
            ring.start()
            ring.write([b"next"])
            ring.rotate()
            self.assert_reads(ring, ["--sequence", "21.."], [awkward[-1], b"next"])
            self.assertIn(b"clean", self.run_ok("verify", self.data))

    def test_signed_heads_still_vouch_for_the_rebuilt_log(self):
        ring = self.filled(2, "jsonl")
        key, heads = pathlib.Path(ring.folder, "key"), pathlib.Path(ring.folder, "heads")
        self.run_ok("sign", "--new-key", "example.com/log", "--signing-key", key)
        self.run_ok("sign", ring.data, "--signing-key", key, "--heads", heads, "--until-end")
        ring.stop()
        shutil.rmtree(pathlib.Path(ring.data, ".anel"))
        self.run_ok("repair", "--adopt", ring.data)
        self.run_ok("verify", ring.data, "--heads", heads, "--public-key", f"{key}.pub")

    def test_the_oldest_files_may_be_missing(self):
        for output_format, gone in ("jsonl", 1), ("jsonl", 2), ("classic", 1):
            ring = self.text_of(output_format)
            for number in range(gone):
                ring.file(number + 1).unlink()
            if output_format == "classic":
                self.refusal(2, "--first-sequence")
            self.adopt(*["--first-sequence", 7] * (output_format == "classic"))
            ring.start()
            ring.write(numbered(15, 15))
            self.assertEqual(self.served(), dict(enumerate(numbered(6 * gone + 1, 15), 6 * gone + 1)))
            self.run_ok("verify", self.data)

    def test_text_whose_order_is_unclear_is_always_refused(self):
        ring = self.text_of("jsonl")
        whole = self.output.read_bytes()
        for text, cause in ((ring.file(1).read_bytes(), "output.txt, byte 0: sequence 1 of round . cannot follow"),
                            (re.sub(rb'"round":\d+', b'"round":99999999999', whole), "cannot follow"),
                            (whole.replace(b"\n", b"\r\n"), "CR LF"), (codecs.BOM_UTF8 + whole, "byte order mark")):
            self.output.write_bytes(text)
            self.refusal(2, cause, "--accept-loss")
        self.output.write_bytes(whole)
        ring.file(2).rename(ring.file(3))
        self.refusal(2, "output.000002.txt is missing", "--accept-loss")

    def test_malformed_text_needs_consent_and_becomes_a_gap(self):
        for output_format in FORMATS:
            ring = self.text_of(output_format)
            change(ring.file(2), numbered(9, 9)[0], bytes(len(numbered(9, 9)[0])))
            self.output.write_bytes(self.output.read_bytes()[:-1])
            hint = self.refusal(1, r"output.000002.txt, byte \d+: this text is not an intact message")
            self.run_ok(*shlex.split(hint.partition("run anel ")[2]))
            ring.start()
            ring.write(numbered(15, 15))
            kept = [*range(1, 9), 11, 12, *[13] * (output_format == "jsonl"), 15]
            self.assertEqual(self.served(), {number: numbered(number, number)[0] for number in kept})

    def test_random_damage_never_changes_a_served_message(self):
        chance = random.Random(SEED)
        self.text_of("jsonl")
        files = {path: path.read_bytes() for path in self.data.iterdir()}
        for _ in range(40):
            shutil.rmtree(self.data)
            self.data.mkdir()
            victim = chance.choice(sorted(files))
            for path, text in files.items():
                at, size = chance.randrange(len(text)), chance.randrange(1, 400)
                path.write_bytes(text[:at] + chance.choice([bytes(size) + text[at + size:], b""]) if path == victim else text)
            self.adopt("--accept-loss")
            self.run_ok("verify", self.data)
            served = self.served()
            self.assertLessEqual(served.items(), dict(enumerate(numbered(1, 14), 1)).items())
            self.assertGreaterEqual(len(served), 8)

    def test_text_without_a_message_stays_before_the_first_one(self):
        ring = self.enterContext(SingleNodeRing())
        ring.stop()
        self.data = pathlib.Path(ring.data)
        shutil.rmtree(self.data / ".anel")
        (self.data / "output.txt").write_text("notes\n")
        self.assertIn("begins after that text", self.adopt())


if __name__ == "__main__":
    main()
