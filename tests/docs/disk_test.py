"""Checks the file formats in docs/internals/disk-format.md by using its tables to parse a freshly written ledger."""

import os
import pathlib
import re
import struct
import subprocess
import tempfile
import unittest

from tests.docs.common import BINARIES, REPOSITORY, free_ports, wait_until
from tests.support.harness import crc32c

PAGE = (REPOSITORY / "docs" / "internals" / "disk-format.md").read_text(encoding="utf-8")
PAGE_BYTES, RECORDS = 4096, 8192


def fields(heading):
    """[(byte, size, name)] of the table under a heading."""
    table = PAGE.split(f"\n### {heading}\n")[1].split("\n#")[0]
    rows = re.findall(r"^\| (\d+) \| (\d+) \| (\w+) \|", table, re.MULTILINE)
    return [(int(at), int(size), name) for at, size, name in rows]


def read(heading, data, at=0):
    """{field: its number, or its bytes}, as the table says."""
    return {name: int.from_bytes(data[at + byte:at + byte + size], "little") if size <= 8 and name != "magic"
            else data[at + byte:at + byte + size] for byte, size, name in fields(heading)}


class Disk(unittest.TestCase):
    def check_header(self, heading, data, at, magic):
        header = read(heading, data, at)
        self.assertEqual(header["magic"], magic)
        begin, size, _ = next(field for field in fields(heading) if field[2] == "crc")
        end = sum(fields(heading)[-1][:2])
        self.assertEqual(header["crc"], crc32c(data[at + begin + size:at + end]), heading)
        return header

    def check_segment(self, data, output):
        """Reads all that is decided and compares it with the output. @return its header"""
        header = self.check_header("Segment header", data, PAGE_BYTES, b"ANELSEG\n")
        decided, durable = struct.unpack_from("<QQ", data)
        self.assertGreaterEqual(decided & ~(1 << 63), durable)
        at, end = RECORDS, header["base_offset"]
        for slot in range(decided & ~(1 << 63)):
            self.assertTrue(header["life"] or not read("Record header", data, at)["tag"])
            record = self.check_header("Record header", data[at:at + 92] + bytes(4), 0, b"ANLR")
            self.assertEqual((record["round"], record["output_offset"]), (header["base_round"] + slot + 1, end))
            text = data[at + 96 + record["changes_bytes"]:][:record["text_bytes"]]
            self.assertEqual((crc32c(text), output[end:end + len(text)]), (record["text_crc"], text))
            at += record["length"]
            end += len(text)
        return header

    def check_index(self, data, text):
        """Of the first file of the output, which has one message."""
        size, end, sequence = sum(fields("Index entry")[-1][:2]), 0, 1
        for number, at in enumerate(range(0, len(data), size), 1):
            entry = read("Index entry", data, at)
            self.assertEqual(entry["crc"], crc32c(data[at:at + size - 4] + bytes(4) + number.to_bytes(8, "little")))
            self.assertEqual((entry["first"], entry["output_offset"], entry["rising_from"]), (sequence, end, 0))
            self.assertEqual(entry["text_crc"], crc32c(text[end:end + entry["text_bytes"]]))
            end += entry["text_bytes"]
            sequence += entry["count"]
        self.assertEqual((end, sequence), (len(text), 2))

    def test_the_format_tables_leave_no_byte_undocumented(self):
        headings = re.findall(r"^### (\w+ (?:header|entry))$", PAGE, re.MULTILINE)
        self.assertEqual(len(headings), 6)
        for heading in headings:
            end = 0
            for byte, size, name in fields(heading):
                self.assertEqual(byte, end, f"{heading}: {name}")
                end += size

    def test_a_new_ledger_matches_the_documented_format(self):
        with tempfile.TemporaryDirectory() as folder:
            # Every round begins a new file of the output and makes a checkpoint.
            port, = free_ports(1)
            node = subprocess.Popen([BINARIES / "aneld", "--port", str(port), "--data", folder],
                                    env={**os.environ, "ANEL_OUTPUT_BYTES": "1", "ANEL_OUTPUT_SECONDS_MIN": "0",
                                         "ANEL_LOG": "warn"})
            self.addCleanup(node.kill)
            for text in "abc":
                subprocess.run([BINARIES / "anel", "send", "--quiet", "--nodes", f"127.0.0.1:{port}", "-"], input=text,
                               text=True, check=True, timeout=60)
            checkpoints = pathlib.Path(folder, ".anel", "checkpoint")
            wait_until(lambda: any(checkpoints.glob("[0-9]*")), "there is a checkpoint")
            node.terminate()
            self.assertEqual(node.wait(30), 0)
            anel = pathlib.Path(folder, ".anel")
            output = b"".join(path.read_bytes() for path in [*sorted(pathlib.Path(folder).glob("output.0*.txt")),
                                                             pathlib.Path(folder, "output.txt")])
            ledger = self.check_header("Ledger header", (anel / "ledger").read_bytes(), PAGE_BYTES, b"ANELLED\n")
            self.assertEqual(ledger["own_inode"], (anel / "ledger").stat().st_ino)
            for path in (anel / "journal").iterdir():
                header = self.check_segment(path.read_bytes(), output)
                self.assertEqual((header["number"], header["ledger"]), (int(path.name), ledger["id"]))
            path = max(checkpoints.iterdir(), key=lambda one: int(one.name))
            checkpoint = self.check_header("Checkpoint header", path.read_bytes(), 0, b"ANELCHK\n")
            body = path.read_bytes()[sum(fields("Checkpoint header")[-1][:2]):]
            self.assertEqual((len(body), crc32c(body)), (checkpoint["body_bytes"], checkpoint["body_crc"]))
            entry = read("Manifest entry", (anel / "manifest.2").read_bytes())
            self.assertEqual(entry["crc"], crc32c(entry["file"]))
            self.assertEqual(struct.unpack_from("<Q", entry["file"])[0], 2)
            self.check_index((anel / "index" / "1").read_bytes(), (anel.parent / "output.000001.txt").read_bytes())


if __name__ == "__main__":
    unittest.main()
