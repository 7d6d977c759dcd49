"""`anel erase` removes the text from every file, and changes nothing else."""

import json
import pathlib
import re
import shutil
import subprocess

import anel
from tests.support.erasure import delete_named, files_with
from tests.support.process import BINARIES, Ring, main, wait_until
from tests.support.reading import SingleNodeRing, change, exported, json_rows, payload_of, run
from tests.support.readers import ANEL
from tests.support.ring import request_text
from tests.support.signing import SigningTest

SECRET = b"hunter2-0123456789"
EVENTS = [json.dumps({"customer": f"c{n % 3}", "note": SECRET.decode() if n % 3 == 0 else f"note {n}"}).encode() for n in range(1, 13)]
KEPT = [event for event in EVENTS if SECRET not in event]
RECORD = b'{"anel_erased":[[3,3],[6,6],[9,9],[12,12]],"reason":"request 55"}'


class WithSecrets(SigningTest):
    """Sequences 3, 6, 9 and 12 have the secret. 1 to 8 are in two indexed archives, and the others in output.txt."""

    def setUp(self):
        super().setUp()
        self.ring = self.enterContext(SingleNodeRing("jsonl", ANEL_COMPRESS="zstd"))
        self.data, self.backup = pathlib.Path(self.ring.data), self.workdir / "backup"
        for first in 0, 4:
            self.ring.write(EVENTS[first:first + 4])
            self.ring.rotate()
        self.ring.write(EVENTS[8:])
        wait_until(lambda: len(list(self.data.glob(".anel/words2/[0-9]"))) == 2, "both archives have an index")

    def erase(self, *options):
        return run("erase", self.data, "--reason", "request 55", *(options or ("--where", "customer=c0", "--yes")))

    def erase_ok(self, *options):
        code, printed, errors = self.erase("--where", "customer=c0", "--yes", *options)
        self.assertEqual((code, errors), (0, ""), printed)
        self.assertEqual(files_with(SECRET, self.data), [])
        return printed.decode()


class Erasing(WithSecrets):
    def test_the_text_is_gone_and_every_reader_skips_it(self):
        cursor = json_rows(self.run_ok("read", self.data, "--sequence", 3, "--json", "--show-cursor"))[0]["cursor"]
        printed = self.erase_ok()
        self.assertIn("erased 4 messages here; recorded as sequence 13\n", printed)
        self.assertRegex(printed, "output.txt was rotated: its other messages are in output.000003.txt")
        self.assertIn("the sender's client id writer stays", printed)
        self.assertRegex(printed, "Out of reach: exports, excerpts, reports.*unlisted copies.*\n.*must still be changed")
        left = [*KEPT, RECORD]
        for options, expected in (([], left), (["-n", 3], left[-3:]), (["--count", 3], left[:3]),
                                  (["--exclude", "note 1"], left[1:6] + left[8:]),
                                  (["--cursor", cursor], left[2:]), (["--grep", "erased", "-B", 2], left[-2:]),
                                  (["--sequence", 3], [])):
            self.assert_reads(self.ring, options, expected)
        self.assertEqual(self.run_on_sources(self.ring, "-c")[:2], (0, b"9\n"))
        self.assertEqual(self.run_on_sources(self.ring, "-c", "--sequence", 3)[:2], (1, b"0\n"))
        for options, extra in (["--short"], 0), (["--parse-json"], 0), (["--csv", "@sequence"], 1), (["--exec", "cat", "--json"], 0):
            self.assertEqual(self.run_on_sources(self.ring, *options)[1].count(b"\n"), len(left) + extra, options)
        self.assertEqual([row["sequence"] for row in json_rows(self.run_ok("read", self.data)) if "erased" in row], [3, 6, 9, 12])
        with anel.Reader(self.ring.feed(0), follow=False) as reader:
            self.assertEqual([message.payload for message in reader], left)
        for options, expected in ([], left), (["-n", 3], left[-3:]), (["--count", 3], left[:3]), (["--exclude", "hunter"], left):
            self.assertEqual(list(map(payload_of, json_rows(self.run_on_sources(self.ring, "--json", *options)[1]))), expected)
        for suffix in "csv", "jsonl":
            printed = b"".join(self.run_ok("export", self.data, self.ring.rows, "--format", suffix) for _ in range(2))
            self.assertEqual(sum(map(int, re.findall(rb": (\d+) row", printed))), len(left))
            self.assertEqual(list(map(payload_of, exported(self.ring.rows, suffix))), left)
        self.run_ok("verify", self.data)
        self.assertIn("nothing to erase", self.erase_ok())

    def test_a_retry_with_its_key_stores_nothing(self):
        for _ in range(2):
            self.assertEqual(request_text(self.ring, 0, b"key=k", b'{"customer":"c0","note":"%s"}' % SECRET), "OK 13")
            self.erase_ok()

    def test_heads_and_the_proofs_of_other_messages_stay_valid(self):
        self.sign(self.data, "--unnamed")
        proof = self.run_ok("prove", 4, self.data, "--heads", self.heads)
        self.erase_ok()
        self.assertEqual(self.run_ok("prove", 4, self.data, "--heads", self.heads), proof)
        self.assert_fails(run("prove", 3, self.data, "--heads", self.heads), 1, "sequence 3 was erased")
        self.assert_caught(self.data, "erased without a signed record: sequences 3, 6, 9, 12.*not yet signed.*let anel sign catch up")
        self.sign(self.data, "--unnamed")
        self.assertIn(b"erased: sequences 3, 6, 9, 12, as recorded in sequence 13\n",
                      self.run_ok("verify", self.data, "--heads", self.heads, "--public-key", self.public))

    def test_a_refusal_or_a_preview_changes_nothing(self):
        before = files_with(SECRET, self.data)
        code, printed, _ = self.erase("--where", "customer=c0")
        self.assertEqual((code, printed.splitlines()[0]), (1, b"would erase 4 messages: sequences 3, 6, 9, 12"))
        self.assertRegex(printed, rb"client id writer stays.*\nOut of reach: exports")
        for options, why in ((["--yes"], "nothing is selected"), (["-n", 1], "-n"), (["--since", "1h"], "every run selects the same"),
                             (["--until", "today"], "every run selects the same"), (["--sequence", "3.."], "N or N..M"),
                             (["--sequence", 3, "--heads", self.heads], "--heads"),
                             (["--sequence", 13], "no sequence 13"), (["--sequence", 3, "--also", self.data], "is not a backup")):
            self.assertRegex(self.erase(*options)[2], why)
            self.assertEqual(self.erase(*options)[0], 2)
        for reason in [], ["--reason", " "]:
            self.assertEqual(run("erase", self.data, "--sequence", 3, "--yes", *reason)[0], 2)
        self.ring.stop()
        self.assert_fails(self.erase(), 1, "no node is running")
        self.assertLessEqual({*before} - {*map(str, self.data.glob(".anel/*/*"))}, {*files_with(SECRET, self.data)})
        self.run_ok("verify", self.data)

    def test_the_record_of_an_erasure_is_never_erased(self):
        self.erase_ok()
        self.assertEqual(self.erase("--sequence", 13, "--yes")[0], 1)
        self.assertEqual(self.erase("--sequence", "1..13", "--yes")[0], 0)
        self.assertEqual(self.run_ok("read", self.data, "--raw").splitlines()[0], RECORD)

    def test_a_mirror_follows_whether_it_is_running_or_not(self):
        running, stopped = self.workdir / "running", self.workdir / "stopped"
        mirrors = [self.start("mirror", self.data, target) for target in (running, stopped)]
        wait_until(lambda: len(files_with(SECRET, running, stopped)) == 6, "both mirrors have the text")
        mirrors[1].terminate()
        mirrors[1].wait()
        code, _, errors = self.erase()
        self.assertEqual((code, errors.count("\n"), files_with(SECRET, running)), (1, 1, []))
        self.start(*re.search("or run anel (mirror .*) until", errors)[1].split())
        wait_until(lambda: not files_with(SECRET, stopped), "the stopped mirror has caught up")
        self.erase_ok()
        expected = self.run_ok("read", self.data)
        for target in running, stopped:
            wait_until(lambda target=target: b"".join(path.read_bytes() for path in sorted(target.glob("output.0*"))) == expected,
                       "it follows")
            self.assertEqual(files_with(SECRET, target), [])

    def test_a_mirror_erases_its_copy_of_a_round_that_it_cannot_check(self):
        target = self.workdir / "mirror"
        mirror = self.start("mirror", self.data, target)
        wait_until(lambda: len(files_with(SECRET, target)) == 3, "the mirror has the text")
        mirror.terminate()
        mirror.wait()
        self.assertEqual(self.erase()[0], 1)
        expected = self.run_ok("read", self.data, "--sequence", "1..4")
        self.ring.stop()
        (self.data / "output.000001.txt.zst").write_bytes(b"")
        self.start("mirror", self.data, target)
        wait_until(lambda: not files_with(SECRET, target), "the text is gone")
        self.assertEqual((target / "output.000001.txt").read_bytes(), expected)

    def test_healing_from_an_older_backup_does_not_bring_it_back(self):
        self.run_ok("backup", self.data, self.workdir / "listed")
        (self.workdir / "listed").rename(self.backup)
        self.run_ok("backup", "--forget-gone", self.data)
        self.erase_ok()
        expected = self.run_ok("read", self.data)
        self.ring.stop()
        for path in self.data.glob("output.000002*"):
            path.unlink()
        self.run_ok("repair", self.data, "--from", self.backup)
        self.assertEqual((self.run_ok("read", self.data), files_with(SECRET, self.data)), (expected, []))

    def test_a_damaged_list_is_reported_and_its_hint_works(self):
        self.erase_ok()
        change(self.data / ".anel/erased", b"3,6", b"4,6")
        self.assertRegex(run("verify", self.data)[2], "erased is damaged.*delete it, and run anel erase again")
        self.assertEqual(self.erase()[0], 1)
        (self.data / ".anel/erased").unlink()
        self.assertEqual(self.erase("--sequence", "3,6,9,12", "--yes")[0], 0)
        self.assertIn("\n3,6,9,12\n", (self.data / ".anel/erased").read_text(encoding="ascii"))

    def test_a_copy_that_a_repair_set_aside_is_named(self):
        self.ring.stop()
        change(self.data / "output.txt", b"c0", b"XX")
        pathlib.Path(shutil.copy(self.data / "output.txt", self.workdir)).rename(self.data / "output.txt")
        self.run_ok("repair", "--adopt", self.data)
        self.ring.start()
        code, _, errors = self.erase()
        self.assertEqual((code, len(delete_named(errors))), (1, 2), errors)
        self.erase_ok()


class Rings(SigningTest):
    def test_a_ring_with_keys_needs_none_but_takes_one(self):
        with Ring(BINARIES, 1, settings={"ANEL_FORMAT": "jsonl"}, keys=["writer"]) as ring:
            ring.wait_healthy()
            for key in [], ["--key", ring.key_file("writer")]:
                self.run_ok("send", "--nodes", ring.addresses(), "--key", ring.key_file("writer"), SECRET.decode())
                self.run_ok("erase", ring.data, "--grep", "hunter2", "--reason", "why", "--yes", *key)
                self.assertEqual(files_with(SECRET, ring.data), [])

    def test_a_new_jsonl_ledger_rotates_at_1_gib_unless_a_setting_says_otherwise(self):
        ring = self.filled(0, "jsonl")
        for options, expected in (([], b"a new file at 1GiB, no retention limit, not compressed"),
                                  (["--compress", "zstd"], b"at 256MiB"), (["--retention-bytes", "80MiB"], b"at 10MiB"),
                                  (["--retention-bytes", 0, "--compress", "off"], b"at 1GiB"),
                                  (["--output-bytes", 0], b"no rotation")):
            self.assertRegex(self.run_ok("settings", ring.data, *options).splitlines()[-1], expected)
        for other in self.filled(0, "classic"), self.filled(0, "jsonl", ANEL_OUTPUT_BYTES="0"):
            self.assertIn(b"no rotation", self.run_ok("settings", other.data))

    def test_a_classic_ledger_refuses_and_its_way_out_works(self):
        old, new = self.filled(0), self.enterContext(SingleNodeRing("jsonl"))
        code, _, errors = run("erase", old.data, "--sequence", 1, "--reason", "why", "--yes")
        self.assertEqual(code, 2)
        copy = re.search(r"with: (anel read .* -)\. Then", errors)[1].replace("anel ", f"{ANEL} ")
        subprocess.run(["bash", "-eo", "pipefail", "-c", copy.replace("TEXT", "'message 1'").replace("NEW_NODES", new.addresses())],
                       check=True, capture_output=True)
        self.assertEqual(self.run_ok("read", new.data, "--raw"), b"message 2\n")


if __name__ == "__main__":
    main()
