"""Damages each kind of file in a data folder and in a backup, and checks that following Anel's hint repairs it.

ANEL_SAMPLE=N tries every N-th case, and ANEL_TURNS sets how many random bits of each file are flipped.
"""

import fnmatch
import json
import os
import pathlib
import random
import re
import shutil
import struct
import subprocess
import tempfile
import unittest

from tests.support.process import BINARIES, REPOSITORY, SEED, TIMEOUT, Ring, main, wait_until
from tests.support.zmtp import speaks_curve

# Every file of the data folder and of the backup must match one of these.
DAMAGED = """output.txt output.*.txt output.*.txt.zst .anel/ledger .anel/settings .anel/journal/* .anel/spare/*
    .anel/checkpoint/* .anel/index/* .anel/words2/* .anel/manifest.* .anel/readers/* .anel/lock .anel/nodes/*
    .anel/server.key_secret .anel/server.key .anel/status.key .anel/page.token .anel/clients/* .anel/backup
    .anel/search.token .anel/last-backup .anel/verified .anel/tail/* .anel/removed/* .anel.discarded/* .anel/copies
    .anel/source .last-check""".split()
# So must every file in the reference, unless it is listed here.
NOT_DAMAGED = {
    "exists only while a command runs, or after one was interrupted":
        ".output.<number>.<random> .<kind>.<random>.new .anel.update .anel.replaced .output.update "
        ".anel.new .unfinished .restoring .anel-rotate.<key>",
    "is never read, or only by a reader that checks it": ".keep .anel.old-1 .anel-mirror .anel-export",
    "is written only by the off-site script, and holds no messages": ".anel/last-upload .anel/offsite-damaged .offsite",
    "only makes an erasure fail, and holds no messages": ".anel/offsite-erased",
    "exists only after an erasure, and the tests in store/erase damage it": ".anel/erased .anel/erasing .anel/erasure-records",
    "is only shown as a warning": ".anel/backup-failures/<name> .anel.healed",
    "has only a time, like .last-check": ".anel/last-audit .last-audit",
    "is empty, and only a restore reads it": ".anel/opened",
    "can only let retention delete a file that is due": ".anel/may-remove",
    "belongs to a ring on several machines": ".anel/replica .anel/new-rotation .anel/founder .anel/newcomer .anel/moved "
                                             ".anel/keys .anel/key_changes/<time>.key",
}
VERSION_FIELDS = {".anel/ledger": 4104, ".anel/journal/*": 4104, ".anel/checkpoint/*": 8, ".anel/settings": 8}
RECORD_HEADER_BYTES, INDEX_ENTRY_BYTES = 96, 56
NEWEST_FILE = 5  # the number of output.txt


def files_in(folder):
    return {str(path.relative_to(folder)): path.read_bytes() for path in sorted(folder.rglob("*")) if path.is_file()}


def records_in(segment):
    """(offset, length, sequences) of each record."""
    offset, previous = 8192, None
    while segment[offset:offset + 4] == b"ANLR":
        length, number, first, count = struct.unpack_from("<4Q", segment, offset + 8)
        if previous not in (None, number - 1):
            return  # left over in a reused file
        yield offset, length, range(first, first + count)
        offset, previous = offset + length, number


def damages_of(name, content, older):
    """{description: the damaged content, or None if the file is deleted}"""
    chance = random.Random(f"{SEED} {name}")
    regions = [range(len(content))] * int(os.environ.get("ANEL_TURNS", 1))
    if fnmatch.fnmatch(name, ".anel/journal/*") and (records := [one for one in records_in(content) if one[2]]):
        offset, length, _ = records[len(records) // 2]
        regions += [range(16), range(4096, 4312), range(offset, offset + RECORD_HEADER_BYTES),
                    range(offset + RECORD_HEADER_BYTES, offset + RECORD_HEADER_BYTES + 40),
                    range(offset + length - 40, offset + length)]
    # A damaged version looks like a newer release, and has a test of its own.
    version = next((at for pattern, at in VERSION_FIELDS.items() if fnmatch.fnmatch(name, pattern)), None)
    damages = {"deleted": None, "truncated": content[:len(content.rstrip(b"\0")) * 2 // 3]}
    for region in regions:
        if candidates := [at for at in region if content[at] and at != version]:
            at, bit = chance.choice(candidates), chance.randrange(8)
            damages[f"bit {bit} of byte {at} flipped"] = flipped(content, at, bit)
    if older is not None:
        damages["replaced by an older copy"] = older
    return {what: damaged for what, damaged in damages.items() if damaged != content}


def flipped(content, at, bit=0):
    return content[:at] + bytes([content[at] ^ 1 << bit]) + content[at + 1:]


class WithHistory(unittest.TestCase):
    """A stopped ring with keys, a named reader, deleted, compressed and rotated files, and two backups."""

    FORMAT = "jsonl"

    def setUp(self):
        settings = {"ANEL_COMPRESS": "zstd", "ANEL_FORMAT": self.FORMAT}
        self.ring = self.enterContext(Ring(BINARIES, nodes=1, settings=settings, http=True, feeds=True))
        self.node, self.top, self.data = self.ring.nodes[0], pathlib.Path(self.ring.folder), pathlib.Path(self.ring.data)
        self.acked = {}
        self.ring.wait_healthy()
        del self.node.environment["ANEL_COMPRESS"], self.node.environment["ANEL_FORMAT"]
        self.write_history()
        self.node.stop()
        # A node recognizes its files by their inodes, so each case starts from hard links to the originals.
        self.original = files_in(self.data)
        shutil.copytree(self.data, self.top / "links", copy_function=os.link)

    def write_history(self):
        for name in ("alice", "carol", "mallory", "rotate"):
            self.ring.anel_key("new", name)
        self.ring.wait_needs_keys(0)
        self.ring.wait_healthy()
        self.send(size=100_000)
        self.fill_file(1)
        self.run_ok("prune", self.data, "--retention-bytes", "64KiB")
        self.acked.clear()
        self.fill_file(2)
        self.run_ok("read", self.data, "--reader", "billing", "--count", 2)
        self.send()
        self.run_ok("backup", self.data, "older")
        self.ring.anel_key("remove", "carol")
        os.remove(self.ring.key_file("carol"))
        self.ring.anel_key("new", "carol")
        self.fill_file(3)
        self.run_ok("settings", self.data, "--compress", "off", "--retention-days", 30)
        self.run_ok("read", self.data, "--reader", "billing", "--count", 2)
        self.node.stop()
        with open(self.data / "output.txt", "ab") as output:
            output.write(b'{"sequence":' if self.FORMAT == "jsonl" else b"Container 0")
        self.restart()
        self.fill_file(4, compressed=False)
        self.restart(ANEL_SEGMENT_BYTES="65536")
        self.send(size=12_000)
        wait_until(lambda: list(self.data.glob(".anel/tail/[0-9]*")), "a checkpoint ends within output.txt")
        self.restart()
        self.send()
        self.send()
        self.run_ok("backup", "--update", "--verify", self.data, "backup")
        self.backed_up = dict(self.acked)
        self.ring.anel_key("remove", "mallory")
        self.run_ok("read", self.data, "--reader", "billing", "--count", 2)
        self.send()
        self.send()

    def restart(self, **settings):
        self.node.stop()
        usual, self.node.environment = self.node.environment, self.node.environment | settings
        self.node.start()
        self.node.environment = usual
        self.ring.wait_healthy()

    def anel(self, *words, **options):
        return self.ring.anel(*words, cwd=self.top, **options)

    def run_ok(self, *words, **options):
        done = self.anel(*words, **options)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def send(self, size=40):
        lines = [os.urandom(size // 2).hex() for _ in range(3)]
        sequences = self.run_ok("send", "--key", self.ring.key_file("alice"), "--timeout", TIMEOUT, "--sequences", *lines)
        self.acked.update(zip(map(int, sequences.split()), lines))

    def fill_file(self, number, compressed=True):
        self.send()
        self.send()
        self.run_ok("rotate", "--key", self.ring.key_file("rotate"), "--timeout", TIMEOUT)
        done = f".anel/words2/{number}" if compressed else f".anel/index/{number + 1}"
        wait_until((self.data / done).exists, f"{done} exists")

    def reset(self):
        shutil.rmtree(self.data)
        shutil.copytree(self.top / "links", self.data, copy_function=os.link)
        for name, content in self.original.items():
            (self.data / name).write_bytes(content)

    def segment_with(self, sequence, folder=None):
        return next(path for path in ((folder or self.data) / ".anel/journal").iterdir()
                    if any(sequence in record[2] for record in records_in(path.read_bytes())))

    # --- following advice ---------------------------------------------------------------------------
    def complaint(self):
        """Starts the node if necessary. @return what it, `anel verify` or the named reader finds wrong"""
        was_running = self.node.running
        if not was_running:
            open(self.node.log, "wb").close()
            self.node.start()
            self.ring.may_exit(11, 12)
        wait_until(lambda: not self.node.running or re.search(r"epoch \d+: nodes", self.log()), "the node starts")
        if not self.node.running:
            return self.log().splitlines()[-1]
        # If the node was already running, its warnings may be about damage that the previous hint has repaired.
        if not was_running and (warnings := re.findall(r" W .*(?:\.key|\.token|/settings).*", self.log())):
            self.node.stop()
            return warnings[0]
        for command in (("verify", self.data), ("settings", self.data)):
            if (done := self.anel(*command)).returncode != 0:
                return done.stderr
        return None

    def log(self):
        return pathlib.Path(self.node.log).read_text(errors="replace")

    def run_hint(self, text, backup, which=0):
        """Runs one of the commands in a message. @return its output if it failed"""
        found = re.findall(r"\b(?:anel (?:repair|reader)|rm|cp) [^,;\n]*/data\b[^,;()\n]*", text)
        self.assertTrue(found, f"no command in: {text}")
        if not backup and "leave out --from" in text:
            found[which] = found[which].replace(" --from BACKUP", "")
        if "stop all nodes" in text:
            self.node.stop()
        done = subprocess.run(found[which].replace("BACKUP", str(backup)), shell=True, cwd=tempfile.mkdtemp(dir=self.top),
                              env=os.environ | {"PATH": f"{BINARIES}:{os.environ['PATH']}"}, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, errors="replace", timeout=TIMEOUT, check=False)
        self.transcript += f"{text}\n$ {found[which]}\n{done.stdout}"
        return done.stdout if done.returncode != 0 else None

    def follow_advice(self, backup):
        self.transcript = ""
        for _ in range(4):
            if not (text := self.complaint()):
                return
            if failure := self.run_hint(text, backup):
                self.assertIsNone(self.run_hint("stop all nodes; " + failure, backup, which=-1), self.transcript)
        self.fail(f"the advice does not lead anywhere:\n{self.transcript}")

    # --- what must hold afterwards ------------------------------------------------------------------
    def served(self):
        """A read goes on after an accepted loss. At any other gap, it stops and says how to go on."""
        served, start = {}, []
        while True:
            done = self.anel("read", self.data, "--json", *start)
            served |= {row["sequence"]: row["message"] for row in map(json.loads, done.stdout.splitlines())}
            if not (hint := re.search(r"not there.*(--sequence) (\d+\.\.)", done.stderr)):
                return served
            start = hint.groups()

    def all_text(self):
        """The text of the output and of all copies that were put aside, but not of the journal."""
        files = [path for path in (*self.data.glob("output*"), *self.data.glob(".anel.discarded/*"))]
        return b"".join(subprocess.run(["zstd", "-dcf", path], capture_output=True, check=False).stdout for path in files)

    def cursor(self, folder=None):
        path = (folder or self.data) / ".anel/readers/billing"
        return int.from_bytes(path.read_bytes()[:8], "little") if path.exists() else None

    def check_ring(self, acked, unvouched):
        served = self.served()
        self.assertEqual(served, {sequence: acked.get(sequence) for sequence in served})
        self.assertEqual(set(acked) - set(served) - set(unvouched), set(), self.transcript)
        self.assertTrue(speaks_curve(self.node.port), "the ring is open to everyone")
        sequence = int(self.run_ok("send", "--key", self.ring.key_file("alice"), "--timeout", TIMEOUT, "--sequences", "new"))
        self.assertGreater(sequence, max(acked), "a sequence was used again")
        self.node.stop()


def messages_in_changed_records(before, after):
    return {sequence for offset, _, sequences in records_in(before) for sequence in sequences
            if before[offset:offset + RECORD_HEADER_BYTES] != (after or b"")[offset:offset + RECORD_HEADER_BYTES]}


def messages_in_index(index, is_affected):
    """@param is_affected  gets an entry's offset in the index, and the offset and length of its text in its file"""
    entries = list(struct.iter_unpack("<QqQQQIIII", index))
    return {sequence for number, (first, _, text, _, _, count, length, _, _) in enumerate(entries)
            if is_affected(number * INDEX_ENTRY_BYTES, text - entries[0][2], length)
            for sequence in range(first, first + count)}


def unvouched_by(name, files, after):
    """The messages that no intact record or index entry describes any more, or whose text is damaged."""
    before = files[name]

    def differs(at, length):
        return before[at:at + length] != (after or b"")[at:at + length]
    if name.startswith(".anel/journal/"):
        return messages_in_changed_records(before, after)
    if re.fullmatch(r"\.anel/index/\d+", name):
        return messages_in_index(before, lambda entry, *_: differs(entry, INDEX_ENTRY_BYTES))
    if output := re.fullmatch(r"output(?:\.0*(\d+))?\.txt(\.zst)?", name):
        index = files[f".anel/index/{output[1] or NEWEST_FILE}"]
        return messages_in_index(index, lambda _, text, length: output[2] or differs(text, length))
    return set()


class EveryFile(WithHistory):
    def cases(self, files):
        """(name, damaged content) in a subtest each."""
        older = files_in(self.top / "older")
        self.assertEqual([name for name in files if not any(fnmatch.fnmatch(name, kind) for kind in DAMAGED)], [])
        # The test itself needs alice's key.
        cases = [(name, what, damaged) for name, content in files.items() if not name.endswith(("alice.key", "rotate.key"))
                 for what, damaged in damages_of(name, content, older.get(name)).items()]
        sample = int(os.environ.get("ANEL_SAMPLE", 1))
        return random.Random(SEED).sample(cases, len(cases) // sample)

    @staticmethod
    def damage(path, content):
        path.unlink() if content is None else path.write_bytes(content)

    def check_text_is_kept(self, name, acked):
        if not name.startswith("output."):
            text = self.all_text()
            self.assertEqual([sequence for sequence, message in acked.items() if message.encode() not in text], [])

    def test_the_hints_repair_each_damaged_file_in_the_data_folder(self):
        settings = self.run_ok("settings", self.data, "--json")
        for name, what, damaged in self.cases(self.original):
            with self.subTest(f"{name} {what}"):
                self.node.stop()
                self.reset()
                self.damage(self.data / name, damaged)
                cursor, keys = self.cursor(), files_in(self.data / ".anel/clients")
                self.follow_advice(self.top / "backup")
                self.assertLessEqual(self.cursor() or 0, cursor or 0)
                self.assertEqual(self.cursor() is None, cursor is None)
                backed_up_keys = [*files_in(self.top / "backup/.anel/clients").values(),
                                  *files_in(self.top / "older/.anel/clients").values()]
                for key in files_in(self.data / ".anel/clients").values():
                    self.assertTrue(key in keys.values() or key not in backed_up_keys, "a key was revived")
                if name != ".anel/settings":
                    self.assertEqual(self.run_ok("settings", self.data, "--json"), settings)
                self.check_text_is_kept(name, self.acked)
                # The backup has all rotated files. However, an operator may delete the oldest one, so nothing objects.
                is_irreplaceable = name.startswith(".anel/journal/") or (name, damaged) == ("output.000002.txt.zst", None)
                self.check_ring(self.acked, unvouched_by(name, self.original, damaged) if is_irreplaceable else ())

    def test_the_hints_repair_each_damaged_file_in_the_backup(self):
        backup, files = self.top / "damaged", files_in(self.top / "backup")
        cursor = self.cursor(self.top / "backup")
        for name, what, damaged in self.cases(files):
            with self.subTest(f"{name} {what}"):
                self.node.stop()
                for folder in (backup, self.data):
                    shutil.rmtree(folder, ignore_errors=True)
                shutil.copytree(self.top / "backup", backup)
                self.damage(backup / name, damaged)
                done = self.anel("restore", backup, self.data)
                if "use anel repair --adopt instead" in done.stderr:
                    shutil.copytree(backup, self.data, dirs_exist_ok=True)
                    self.run_ok("repair", "--adopt", self.data)
                elif done.returncode != 0:
                    self.assertIn("--accept-loss", done.stderr)
                    self.assertIn("accepted: ", self.run_ok("restore", backup, self.data, "--accept-loss"))
                else:
                    self.assertEqual(self.served(), self.backed_up)
                self.follow_advice(self.top / "older")
                self.assertLessEqual(self.cursor(), cursor)
                self.check_text_is_kept(name, self.backed_up)
                self.check_ring(self.backed_up, unvouched_by(name, files, damaged))


class EveryFileInClassic(EveryFile):
    FORMAT = "classic"


class Journal(WithHistory):
    def test_these_tests_cover_every_documented_ledger_file(self):
        table = (REPOSITORY / "docs/internals/disk-format.md").read_text().split("\n## `.anel/ledger`")[0]
        paths = {path for cell in re.findall(r"(?m)^\| (`(?:\.|output).*?) \|", table) for path in re.findall("`(.*?)`", cell)}
        self.assertGreater(len(paths), len(DAMAGED))
        paths -= set(" ".join(NOT_DAMAGED.values()).split())
        self.assertEqual([path for path in paths if not any(fnmatch.fnmatch(path, kind) for kind in DAMAGED)], [])
        files = [*self.original, *files_in(self.top / "backup")]
        self.assertEqual([kind for kind in DAMAGED if not fnmatch.filter(files, kind)], [])

    def test_a_damaged_journal_record_is_rebuilt_without_changing_the_ledger(self):
        last = max(self.acked)
        segment = self.segment_with(last)
        content = segment.read_bytes()
        segment.write_bytes(flipped(content, content.index(self.acked[last].encode())))
        self.assertIn("cannot be read back", self.complaint())
        before = files_in(self.data)
        self.assertIn("would be rebuilt from the output", self.run_ok("repair", "--dry-run", self.data))
        self.assertIn('"first_step": "repair_records"', self.run_ok("repair", "--dry-run", "--json", self.data))
        self.assertEqual(files_in(self.data), before)
        self.assertIn("was rebuilt from the output", self.run_ok("repair", self.data))
        self.assertEqual(files_in(self.data / ".anel/journal")[segment.name], content)

    def test_a_stale_segment_copied_from_a_backup_is_refused(self):
        segment = self.segment_with(max(self.acked))
        shutil.copyfile(self.top / "backup/.anel/journal" / segment.name, segment)
        output = (self.data / "output.txt").read_bytes()
        self.assertIn("comes from a backup", self.complaint())
        for refused in (("verify",), ("repair",), ("repair", "--adopt")):
            self.assertIn("--accept-loss", self.anel(*refused, self.data).stderr)
        newer = f"sequences {max(self.backed_up) + 1} to {max(self.acked)}"
        self.assertIn(newer, self.run_ok("repair", "--adopt", "--accept-loss", "--dry-run", self.data))
        self.follow_advice(self.top / "backup")
        self.assertIn(newer, self.transcript)
        self.assertEqual((self.data / "output.txt").read_bytes(), output)
        self.assertIn(f"{newer} cannot be read", self.anel("read", self.data).stderr)
        self.check_ring(self.acked, set(self.acked) - set(self.backed_up))

    def test_damage_to_the_last_manifest_entry_of_a_backup_loses_no_message(self):
        manifest = self.top / "backup/.anel/manifest.2"
        manifest.write_bytes(flipped(manifest.read_bytes(), (NEWEST_FILE - 2) * 128))
        shutil.rmtree(self.data)
        self.run_ok("restore", self.top / "backup", self.data, "--accept-loss")
        self.assertEqual(self.served(), self.backed_up)

    def test_verify_reports_damaged_settings(self):
        (self.data / ".anel/settings").write_bytes(bytes(len(self.original[".anel/settings"])))
        self.assertIn("settings is damaged", self.anel("verify", self.data).stderr)

    def test_an_exact_copy_of_a_segment_is_accepted(self):
        segment = self.segment_with(max(self.acked))
        content = segment.read_bytes()
        segment.unlink()
        self.assertIn("move it back", self.complaint())
        segment.write_bytes(content)
        self.follow_advice(self.top / "backup")
        self.assertEqual(self.transcript, "")
        self.check_ring(self.acked, ())

    def test_text_lost_from_a_truncated_journal_is_saved_in_a_separate_file(self):
        segment = self.segment_with(max(self.acked))
        content = segment.read_bytes()
        offset = next(offset for offset, _, sequences in records_in(content) if max(self.acked) in sequences)
        segment.write_bytes(bytes(4096) + content[4096:offset])
        (self.data / "output.txt").chmod(0o640)
        self.assertIsNone(self.complaint())
        saved = pathlib.Path(re.search(r"saved in (\S+\.txt)", self.log())[1])
        self.assertIn(self.acked[max(self.acked)].encode(), saved.read_bytes())
        self.assertEqual(saved.stat().st_mode & 0o777, 0o640)
        self.assertIn(str(saved.parent), self.run_ok("verify", self.data))
        for reader in (self.data / ".anel/readers").iterdir():
            self.run_ok("reader", "remove", reader.name, self.data)
        self.send(size=100_000)
        self.fill_file(NEWEST_FILE, compressed=False)
        wait_until(lambda: self.anel("prune", self.data, "--retention-bytes", "64KiB").returncode == 0
                   and not (self.data / "output.000005.txt").exists(), "the file is deleted")
        self.assertEqual(list(saved.parent.iterdir()), [])

    def test_recovering_a_missing_ledger_never_disables_authentication_in_silence(self):
        for path in (*self.data.glob("output.0*"), self.data / ".anel/ledger"):
            path.unlink()
        advice = self.complaint()
        shutil.rmtree(self.data / ".anel")
        self.transcript = ""
        self.assertIsNone(self.run_hint(advice, None))
        self.assertIn("the ring has NO KEYS", self.transcript)

    def test_a_sender_that_lost_its_session_sends_no_duplicates(self):
        source = self.top / "lines"
        send = ("send", "--key", self.ring.key_file("alice"), "--id", "alice", "--resume", "--file", source, "--state", "state",
                "--timeout", TIMEOUT)
        self.restart()
        source.write_text("one\ntwo\n")
        self.run_ok(*send)
        self.node.stop()
        next((self.data / ".anel/checkpoint").iterdir()).unlink()
        self.follow_advice(self.top / "backup")
        self.assertIn("sessions are lost", self.transcript)
        source.write_text("one\ntwo\nthree\n")
        self.assertIn("--restart-at acked", self.anel(*send).stderr)
        self.run_ok(*send, "--restart-at", "acked")
        self.run_ok(*send)
        self.assertEqual(list(self.served().values()), [*self.acked.values(), "one", "two", "three"])

    def test_the_documented_steps_fix_a_damaged_version_field(self):
        for path in (self.data / ".anel/ledger", self.segment_with(max(self.acked))):
            self.reset()
            path.write_bytes(flipped(path.read_bytes(), 4105))
            self.assertIn("newer", self.anel("verify", self.data).stderr)
            if path.name == "ledger":
                path.unlink()
            self.run_ok("repair", "--adopt", "--accept-loss", self.data)
            self.follow_advice(self.top / "backup")
            self.check_ring(self.acked, ())


if __name__ == "__main__":
    main()
