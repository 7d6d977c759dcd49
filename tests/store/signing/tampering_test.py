"""An attacker modifies the data folder and recomputes every checksum, so that plain `anel verify` passes. Verifying
against the signed heads must detect each change, even if the attacker also deletes or replaces heads."""

import itertools
import pathlib
import shutil
import struct
import subprocess
import uuid

from tests.support.process import TIMEOUT, main, output_bytes
from tests.support.reading import ANEL, FORMATS, change, numbered, run
from tests.support.signing import SigningTest

ENTRY = struct.Struct("<QqQQQIIII")  # of the index; docs/internals/disk-format.md has all layouts
TIME, OFFSET, COUNT, TEXT_BYTES, TEXT_CRC, CRC = 1, 2, 5, 6, 7, 8
SEPARATOR = 56 * b"#" + b"\n"
FORGED = b"Container 0 \nMensagem: pay 900\n"


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
    return crc ^ 0xffffffff


def fix_checksums(ring, edit_entry=lambda entry: None):
    """After a change of the same length in output.000001.txt. Text between two rounds becomes a gap."""
    output = output_bytes(ring.data)
    entries = [list(entry) for entry in ENTRY.iter_unpack(ring.index(1).read_bytes())]
    for round_number, entry in enumerate(entries, 1):
        edit_entry(entry)
        entry[TEXT_CRC], entry[CRC] = crc32c(output[entry[OFFSET]:][:entry[TEXT_BYTES]]), 0
        entry[CRC] = crc32c(ENTRY.pack(*entry) + struct.pack("<Q", round_number))
    ring.index(1).write_bytes(b"".join(ENTRY.pack(*entry) for entry in entries))
    ends = [entry[OFFSET] + entry[TEXT_BYTES] for entry in entries]
    begins = [entry[OFFSET] for entry in entries[1:]] + [ring.file(1).stat().st_size]
    gaps = [struct.pack("<QQII", end, begin, crc32c(output[end:begin]), 0) for end, begin in zip(ends, begins) if end < begin]
    for path in pathlib.Path(ring.data, ".anel", "checkpoint").iterdir():
        checkpoint = bytearray(path.read_bytes())
        checkpoint[120:120 + 24 * struct.unpack_from("<Q", checkpoint, 112)[0]] = b"".join(gaps)
        struct.pack_into("<IQ", checkpoint, 108, crc32c(b"".join(gaps)), len(gaps))
        struct.pack_into("<I", checkpoint, 12, crc32c(checkpoint[16:120]))
        path.write_bytes(checkpoint)


def packed(text):
    return subprocess.check_output(["zstd", "-qc"], input=text)


class Tampering(SigningTest):
    def signed_ring(self, output_format="classic"):
        """Stopped, with 14 messages. Heads are stored after 6 and 12."""
        shutil.rmtree(self.heads, ignore_errors=True)
        ring = self.filled(2, output_format)
        self.sign(ring.data, "--unnamed")
        ring.stop()
        self.assert_passes(ring.data, vouched=[(1, 14)])
        return ring

    def assert_only_heads_find(self, ring, why):
        self.assertIn(b"clean", self.run_ok("verify", ring.data))
        return self.assert_caught(ring.data, why)

    def test_every_changed_message_in_a_rotated_file_is_detected(self):
        for output_format in FORMATS:
            ring = self.signed_ring(output_format)
            true = ring.file(1).read_bytes()
            for message in numbered(1, 6):
                ring.file(1).write_bytes(true.replace(message, b"pay 90000"))
                fix_checksums(ring)
                self.assertIn(b"pay 90000", self.run_ok("read", ring.data))
                self.assertEqual(self.assert_only_heads_find(ring, "sequences 1 to 6: a message was changed"),
                                 {"vouched": [(7, 14)], "differing": [(1, 6)]})
            self.assert_fails(run("prove", 6, ring.data, "--heads", self.heads), 1, "1 to 6, but they have changed")
            printed = run("verify", ring.data, "--heads", self.heads, "--public-key", self.public)[1]
            self.assertNotIn(b"clean", printed)
            self.assertRegex(printed, b"as signed: sequences 7 to 14\n(.*classic.*\n)?NOT AS SIGNED: sequences 1 to 6")

    def test_a_forged_timestamp_in_an_index_is_detected(self):
        ring = self.signed_ring("jsonl")
        index = ring.index(1).read_bytes()
        for has_messages, why in (True, "the ledger places sequence 1 in round"), (False, "search by time"):
            def set_back(entry, has_messages=has_messages):
                entry[TIME] -= 400 * 86400 * 10**6 if bool(entry[COUNT]) == has_messages else 0
            ring.index(1).write_bytes(index)
            fix_checksums(ring, set_back)
            self.assert_only_heads_find(ring, why)

    def test_a_change_inside_an_archive_is_detected(self):
        ring = self.signed_ring()
        change(ring.file(1), b"message 3", b"pay 90000")
        fix_checksums(ring)
        subprocess.run(["zstd", "-q", "--rm", ring.file(1)], check=True)
        self.assert_only_heads_find(ring, "sequences 1 to 6: a message was changed")

    def test_text_hidden_by_a_forged_archive_seek_table_is_detected(self):
        ring = self.filled(0)
        ring.write([2000 * b"x"])
        ring.rotate()
        self.sign(ring.data, "--unnamed")
        text, archive = ring.file(1).read_bytes(), pathlib.Path(f"{ring.file(1)}.zst")
        ring.remove(1)

        def pack(hidden, shift=0):
            front, back = packed(text[:-1]) + hidden, packed(b"\n")
            table = struct.pack("<7IBI", 0x184D2A5E, 25, len(front), len(text) - 1 - shift, len(back), 1 + shift, 2, 0,
                                0x8F92EAB1)
            archive.write_bytes(front + back + table)
        pack(b"")
        self.assert_passes(ring.data, vouched=[(1, 3)])
        pack(packed(b"\n" + FORGED))
        self.assertEqual(subprocess.check_output(["zstdcat", archive]), text + FORGED + b"\n")
        self.assert_caught(ring.data, "output.000001.txt.zst")
        pack(packed(b"\n") + packed(FORGED))
        self.assert_caught(ring.data, "output.000001.txt.zst")
        pack(b"", shift=1)  # zstdcat prints the right text, but a reader that jumps to the second frame does not
        self.assert_caught(ring.data, "output.000001.txt.zst")

    def test_an_extra_output_file_that_readers_would_skip_is_detected(self):
        ring = self.signed_ring()
        true, archive = ring.file(1).read_bytes(), pathlib.Path(f"{ring.file(1)}.zst")
        for path in ring.file(0), ring.file(3), ring.file(4), pathlib.Path(ring.data, "output.0000011.txt"):
            path.write_bytes(FORGED)
            self.assert_caught(ring.data, path.name)
            path.unlink()
        for text in true + FORGED, true.replace(b"message 3", b"pay 90000"):
            archive.write_bytes(packed(text))
            self.assert_only_heads_find(ring, "output.000001.txt.zst differs from the other copy")
        archive.write_bytes(packed(true))
        ring.file(3).hardlink_to(pathlib.Path(ring.data, "output.txt"))  # as in the middle of a rotation
        self.assert_passes(ring.data, vouched=[(1, 14)])
        ring.file(1).write_bytes(true.replace(b"message 3", b"pay 900"))  # readers prefer the archive to a short file
        self.assert_only_heads_find(ring, "output.000001.txt differs from the other copy")

    def test_a_manifest_that_makes_readers_skip_a_file_is_detected(self):
        ring = self.signed_ring()
        path = pathlib.Path(ring.data, ".anel", "manifest.2")
        series = bytearray(path.read_bytes())
        struct.pack_into("<Q", series, 16, 2**40)  # where file 2 begins, so that file 1 seems to have its text too
        struct.pack_into("<I", series, 72, crc32c(series[:72]))
        path.write_bytes(series)
        ring.file(1).write_bytes(ring.file(1).read_bytes() + ring.file(2).read_bytes())
        ring.file(2).write_bytes(FORGED)
        printed = run("verify", ring.data, "--heads", self.heads, "--public-key", self.public)
        self.assertEqual(printed[0], 1)
        self.assertIn(b"NOT AS SIGNED: .anel/manifest is out of order", printed[1])

    def test_a_duplicate_sequence_number_in_an_index_is_detected(self):
        ring = self.signed_ring()
        entries = [list(entry) for entry in ENTRY.iter_unpack(ring.index(1).read_bytes())]
        first, second, _ = [entry for entry in entries if entry[COUNT]]
        entries[entries.index(second) + 1] = [4, *first[1:]]  # a round without messages now has 1 and 2 as 4 and 5
        ring.index(1).write_bytes(b"".join(ENTRY.pack(*entry) for entry in entries))
        fix_checksums(ring)
        self.assert_fails(run("verify", ring.data, "--quiet"), 1, "index/1 is damaged")

    def test_unsigned_text_before_or_after_the_messages_is_reported(self):
        ring = self.signed_ring()
        output = pathlib.Path(ring.data, "output.txt")
        output.write_bytes(output.read_bytes() + FORGED)
        audit = ["verify", ring.data, "--heads", self.heads, "--public-key", self.public]
        code, printed, _ = run(*audit)
        self.assertEqual(code, 1)
        self.assertIn(b"not verified: %d bytes of text after sequence 14\n" % len(FORGED), printed)

        shutil.rmtree(self.heads)
        shutil.rmtree(ring.data)
        output.parent.mkdir()
        output.write_bytes(FORGED)
        self.run_ok("repair", "--adopt", ring.data)
        ring.start()
        ring.write([b"true"])
        self.sign(ring.data, "--unnamed")
        self.assertIn(b"not verified: %d bytes of text before the first message\n" % len(FORGED), self.run_ok(*audit))

    def test_a_restored_and_rewritten_ledger_is_detected(self):
        ring = self.filled(1)
        self.run_ok("backup", ring.data, self.workdir / "backup")
        true = numbered(9, 14)
        ring.write(true)
        self.sign(ring.data, "--unnamed")
        for forged, why in ((true[:2] + true[3:] + [b"later"], "changed, removed or inserted"),
                            (true[:2] + [b"inserted"] + true[2:], "changed, removed or inserted"),
                            (true[::-1], "changed, removed or inserted"),
                            (true[:-1], "truncated: the ledger ends at sequence 13, but is signed up to 14")):
            ring.restore(self.workdir / "backup")
            ring.write(forged)
            ranges = self.assert_only_heads_find(ring, why)
            self.assertEqual((ranges["vouched"], ranges["differing"]), ([(1, 6)], [(7, 14)]))

    def test_a_message_that_the_index_hides_from_readers_is_detected(self):
        ring = self.signed_ring()
        true, index = ring.file(1).read_bytes(), ring.index(1).read_bytes()
        inserted = FORGED.rstrip().ljust(len(SEPARATOR) - 1) + b"\n"
        for sequence, where in (2, "1 to 6"), (6, "7 to 12"):
            def pass_over_it(entry, sequence=sequence):
                if entry[COUNT] and entry[0] == sequence - 1:
                    entry[TEXT_BYTES] -= len(inserted)
            line = b"message %d\n" % sequence
            ring.file(1).write_bytes(true.replace(line + SEPARATOR, line + inserted))
            ring.index(1).write_bytes(index)
            fix_checksums(ring, pass_over_it)
            self.assertNotIn(b"pay 900", self.run_ok("read", ring.data))
            self.assert_only_heads_find(ring, f"{where}: the output has unsigned text before sequence {sequence + 1}")
        ring.index(1).write_bytes(index)
        fix_checksums(ring)
        self.assert_only_heads_find(ring, "1 to 6: .*text of round .* is corrupt")

    def test_a_change_to_text_that_is_still_in_the_journal_is_detected(self):
        ring = self.filled(0)
        ring.nodes[0].kill()
        self.sign(ring.data, "--unnamed")
        change(pathlib.Path(ring.data, "output.txt"), b"message 2", b"pay 90000")
        self.assertEqual(self.assert_caught(ring.data, "sequences 1 to 2: these messages are in the journal"), {"differing": [(1, 2)]})

    def test_a_forged_backup_fails_the_audit_without_a_repair_hint(self):
        ring = self.filled(0)
        self.sign(ring.data, "--unnamed")
        (self.workdir / "boot").write_text(f"{uuid.uuid4()}\n", encoding="ascii")
        elsewhere = ["unshare", "-rm", "sh", "-c", 'mount --bind boot /proc/sys/kernel/random/boot_id && exec "$@"', "-"]
        machines = [[], elsewhere] if subprocess.run([*elsewhere, "true"], cwd=self.workdir, check=False).returncode == 0 else [[]]
        heads = ["--heads", self.heads, "--public-key", self.public]
        edits = {"changed": (lambda text: text.replace(b"message 2", b"pay 90000"), [heads, []]),
                 "cut": (lambda text: text[:-70], [heads]),
                 "inserted": (lambda text: FORGED + text, [heads, []])}
        for name, (edit, audits) in edits.items():
            self.run_ok("backup", ring.data, self.workdir / name)
            output = self.workdir / name / "output.txt"
            output.write_bytes(edit(output.read_bytes()))
            for machine, options in itertools.product(machines, audits):
                done = subprocess.run([*machine, ANEL, "verify", name, *options], cwd=self.workdir, text=True, timeout=TIMEOUT,
                                      stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
                self.assertEqual(done.returncode, 1, done.stdout)
                self.assertIn("keep this folder unchanged", done.stdout)
                self.assertNotRegex(done.stdout, r"crash|power cut|repair|truncate|start a|\bput .* back\b|"
                                                 "restore (it, |these files|an intact|the original|the correct)")

    def test_missing_data_fails_the_audit_even_after_a_repair(self):
        ring = self.signed_ring()
        for path in ring.file(2), ring.index(2):
            aside = shutil.move(path, self.workdir)
            self.assertEqual(self.assert_caught(ring.data, "sequences 7 to 12"),
                             {"vouched": [(1, 6), (13, 14)], "differing": [(7, 12)]})
            shutil.move(aside, path)
        change(ring.file(2), b"message 9", b"message 0")
        self.run_ok("repair", "--adopt", ring.data)
        self.assertIn(b"2 messages cannot be read", self.run_ok("verify", ring.data))
        self.assertEqual(self.assert_caught(ring.data, "sequences 9 to 10 cannot be read")["differing"], [(7, 12)])

    def test_the_audit_reports_removed_old_files_as_unverified(self):
        ring = self.signed_ring()
        ring.remove(1)
        self.assert_passes(ring.data, vouched=[(7, 14)], unvouched=[(1, 6)])
        head, edge = self.head_file(6), self.head_file(6, "frontier")
        unchecked = {"vouched": [(13, 14)], "unvouched": [(1, 6)], "differing": [(7, 12)]}
        shutil.copy(self.head_file(12, "frontier"), edge)
        for damage in (lambda: None), edge.unlink, head.unlink:
            damage()
            self.assertEqual(self.assert_caught(ring.data, f"7 to 12: cannot be checked without {head.name}"), unchecked)
            self.assertNotRegex(run("verify", ring.data, "--heads", self.heads, "--public-key", self.public)[1],
                                b"NOT AS SIGNED|DIFFERS")
        ring.remove(2)
        self.assert_caught(ring.data, "none of the messages that these heads cover", self.head_file(12))

    def test_tampering_with_the_signed_heads_does_not_hide_a_change(self):
        ring = self.signed_ring()
        held = shutil.copy(self.heads / "checkpoint", self.workdir / "held")
        change(ring.file(1), b"message 3", b"pay 90000")
        fix_checksums(ring)
        self.assert_caught(ring.data, "sequences 1 to 14: a message was changed", held)
        self.head_file(6).unlink()
        self.assert_caught(ring.data, "sequences 1 to 12: a message was changed")
        self.head_file(12).write_text(self.head_file(12).read_text().replace("\n12\n", "\n11\n"))
        self.assert_caught(ring.data, "12.head: its signature is invalid")
        shutil.rmtree(self.heads)
        self.heads.mkdir()
        self.assert_caught(ring.data, "heads contains no signed heads")

        self.sign(ring.data, "--unnamed")  # the editor has made the true signer begin anew
        shutil.copy(held, self.heads)
        self.assert_caught(ring.data, "belong to different trees")

        shutil.rmtree(self.heads)
        self.secret = self.workdir / "editor.key"
        self.run_ok("sign", "--new-key", "example.com/orders", "--signing-key", self.secret)
        self.sign(ring.data, "--unnamed")
        self.assert_caught(ring.data, "it is not signed with this key")


if __name__ == "__main__":
    main()
