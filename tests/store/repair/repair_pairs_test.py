"""Damages two files at once, in the data folder, the backup or both, and follows Anel's hints on a disk that fills up.
Afterwards, every message whose text and checksum have each survived somewhere must be served.

ANEL_PAIRS sets how many random pairs each test tries.
"""

import collections
import fnmatch
import json
import os
import random
import re
import shutil
import subprocess
from unittest import mock

from tests.store.repair.repair_hints_test import (WithHistory, damages_of, files_in, messages_in_index, records_in,
                                             unvouched_by)
from tests.support.process import BINARIES, SEED, TIMEOUT, main

KINDS = "output.txt output.0* .anel/index/? .anel/journal/* .anel/checkpoint/* .anel/manifest.* .anel/ledger".split()
OLDEST = "output.000002.txt.zst"


def with_bad_block(content, at):
    """See failing_disk.c."""
    at = min(at, len(content) - 8) // 4096 * 4096
    return (content[:at] + b"BADBLOCK" * 512 + content[at + 4096:])[:len(content)]


def survivors(files, damaged):
    """Returns the sequences whose round still has its text, and those whose round still has its checksum."""
    texts, sums = set(), set()
    for name, before in files.items():
        after = damaged.get(name, before) or b""
        if fnmatch.fnmatch(name, ".anel/index/?"):
            sums |= messages_in_index(before, lambda *_: True) - unvouched_by(name, files, after)
        elif fnmatch.fnmatch(name, ".anel/journal/*"):
            for offset, length, sequences in records_in(before):
                texts.update(sequences if before[offset:offset + length] == after[offset:offset + length] else ())
                sums |= set(sequences) - unvouched_by(name, files, after)
        elif name.startswith("output"):
            if name.endswith(".zst"):
                before = subprocess.run(["zstd", "-d"], input=before, capture_output=True, check=True, timeout=TIMEOUT).stdout
                after = b"" if name in damaged else before  # it has a single frame
            rounds = collections.defaultdict(list)
            for line in re.finditer(rb'\{"sequence":(\d+),"round":(\d+).*\n', before):
                rounds[line[2]].append(line)
            for lines in rounds.values():
                if all(after[line.start():line.end()] == line[0] for line in lines):
                    texts.update(int(line[1]) for line in lines)
    return texts, sums


class Pairs(WithHistory):
    def setUp(self):
        super().setUp()
        preload = {"LD_PRELOAD": os.path.join(BINARIES, "libfailing_disk.so")}
        self.enterContext(mock.patch.dict(os.environ, preload))
        self.node.environment.update(preload)
        self.backup = self.top / "damaged"
        self.files = {self.data: self.original, self.backup: files_in(self.top / "backup")}
        self.chance = random.Random(SEED)

    def random_fault(self, folder):
        name = self.chance.choice(fnmatch.filter(self.files[folder], self.chance.choice(KINDS)))
        content = self.files[folder][name]
        damages = damages_of(name, content, None)
        if (folder, name) == (self.data, OLDEST):
            del damages["deleted"]  # an operator may do that on purpose
        if self.chance.random() < 0.3:
            at = self.chance.randrange(len(content.rstrip(b"\0")))
            damages = {f"unreadable at byte {at}": with_bad_block(content, at)}
        return folder, name, *self.chance.choice(list(damages.items()))

    def inflict(self, faults):
        """Returns the survivors of the data folder and of the backup."""
        self.node.stop()
        self.data.mkdir(exist_ok=True)
        self.reset()
        for folder in self.backup, self.top / "next":
            shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(self.top / "backup", self.backup)
        self.transcript, found = "", []
        for folder, files in self.files.items():
            damaged = {name: content for where, name, _, content in faults if where == folder}
            for name, content in damaged.items():
                (folder / name).unlink() if content is None else (folder / name).write_bytes(content)
            found.append(survivors(files, damaged))
        return found

    def step(self, *words):
        """Runs a command on a disk that may fill up, and again if it has. Returns whether it succeeded, and its output."""
        for left in self.chance.choice([0, 1, 2, 4, 8, 16, 10**9]), 10**9:
            with mock.patch.dict(os.environ, WRITES_LEFT=str(left)):
                done = self.anel(*words)
            said = done.stdout + done.stderr
            self.transcript += f"\n$ WRITES_LEFT={left} anel {' '.join(map(str, words))}\n{said}"
            self.assertIn(done.returncode, (0, 1, 2), self.transcript)
            self.assertNotRegex(said, r"anel prune|truncate -s|\brm [^,]*output", self.transcript)
            if done.returncode == 0 or "No space left" not in said:
                break
            self.assertNotIn("--adopt", said.splitlines()[-1], self.transcript)
        return done.returncode == 0, said

    def follow_hints(self, said=""):
        """Runs any of the repairs that the last hint offers, so a loss is often accepted before the backup is tried."""
        for _ in range(12):
            hints = [re.findall(r"anel (repair(?: (?:--[a-z-]+|BACKUP|\S*/data\b))+)", line) for line in said.splitlines()]
            if last := next(filter(None, reversed(hints)), None):
                is_done, said = self.step(*self.chance.choice(last).replace("BACKUP", str(self.backup)).split())
                if is_done:
                    said = "".join(re.findall(r"bring them back.*", said))
            else:
                is_clean, said = self.step("verify", "--quiet", self.data)
                if is_clean:
                    return
        self.fail(f"the advice does not lead anywhere:{self.transcript}")

    def check_outcome(self, acked, expected):
        self.assertIsNone(self.complaint(), self.transcript)
        served = self.served()
        self.assertEqual(served, {sequence: acked.get(sequence) for sequence in served}, self.transcript)
        self.assertEqual(expected & set(acked) - set(served), set(), self.transcript)
        self.run_ok("send", "--key", self.ring.key_file("alice"), "--timeout", TIMEOUT, "new")
        self.run_ok("backup", "--update", self.data, "next")
        rows = self.anel("read", "next", "--json").stdout.splitlines()
        self.assertEqual([json.loads(row)["message"] for row in rows], [*served.values(), "new"], self.transcript)
        self.node.stop()

    def check_repair(self, faults):
        own, theirs = self.inflict(faults)
        if any(fault[0] == self.backup for fault in faults) and self.chance.random() < 0.5:
            self.assertNotIn(f"--accept-loss {self.backup}", self.step("backup", "--update", "--verify", self.data, self.backup)[1])
        self.follow_hints()
        self.check_outcome(self.acked, (own[0] | theirs[0]) & (own[1] | theirs[1]))

    def check_restore(self, faults):
        _, (texts, sums) = self.inflict(faults)
        shutil.rmtree(self.data)
        is_done, said = self.step("restore", self.backup, self.data)
        if not is_done:
            self.assertIn("--accept-loss", said)
            is_done, said = self.step("restore", self.backup, self.data, "--accept-loss")
        self.assertTrue(is_done, self.transcript)
        self.follow_hints(said)
        self.check_outcome(self.backed_up, texts & sums)

    def try_pairs(self, check, *folders):
        for turn in range(int(os.environ.get("ANEL_PAIRS", 20))):
            self.chance = random.Random(f"{SEED} {turn} {[folder.name for folder in folders]}")
            faults = [self.random_fault(folder) for folder in folders]
            with self.subTest(", ".join(f"{folder.name}/{name} {what}" for folder, name, what, _ in faults)):
                check(faults)

    def test_two_faults_in_the_data_folder_lose_nothing_that_has_survived(self):
        self.try_pairs(self.check_repair, self.data, self.data)

    def test_a_fault_in_each_copy_loses_nothing_that_has_survived(self):
        self.try_pairs(self.check_repair, self.data, self.backup)

    def test_a_backup_with_two_faults_restores_all_that_has_survived(self):
        self.try_pairs(self.check_restore, self.backup, self.backup)

    def test_a_bad_block_is_named_and_is_given_up_only_on_request(self):
        name = "output.000004.txt"
        damaged = with_bad_block(self.original[name], 0)
        self.inflict([(self.data, name, "", damaged)])
        self.assertIn(f"cannot read bytes 0 to 4096 of {self.data / name}", self.anel("verify", self.data).stderr)
        self.assertIn("--accept-loss", self.anel("repair", "--adopt", self.data).stderr)
        self.assertEqual((self.data / name).read_bytes(), damaged)
        self.follow_hints(self.run_ok("repair", "--adopt", "--accept-loss", self.data))
        self.check_outcome(self.acked, set(self.acked))

    def test_a_full_check_heals_bad_blocks_in_the_backup(self):
        for name in "output.txt", "output.000004.txt", OLDEST, ".anel/index/3":
            self.inflict([(self.backup, name, "", with_bad_block(self.files[self.backup][name], 0))])
            self.assertIn(f"replaced: {name}", self.run_ok("backup", "--update", "--verify", self.data, self.backup))
            self.run_ok("verify", self.backup)

    def test_the_backup_heals_a_folder_that_has_lost_an_index_and_its_entry_in_the_manifest(self):
        manifest = ".anel/manifest.2"
        for entries_left in range(len(self.original[manifest]) // 128):
            with self.subTest(entries_left):
                self.inflict([(self.data, manifest, "", self.original[manifest][:128 * entries_left] or None),
                              (self.data, f".anel/index/{2 + entries_left}", "", None)])
                self.run_ok("repair", "--adopt", "--accept-loss", self.data, "--from", self.backup)
                self.check_outcome(self.acked, set(self.acked))

    def test_losing_output_txt_and_the_end_of_the_manifest_loses_nothing_that_has_survived(self):
        manifest = ".anel/manifest.2"
        for check, folder in (self.check_restore, self.backup), (self.check_repair, self.data):
            content = self.files[folder][manifest]
            for entries_left in range(len(content) // 128):
                with self.subTest(f"{folder.name}: {entries_left} entries"):
                    check([(folder, manifest, "", content[:128 * entries_left] or None), (folder, "output.txt", "", None)])

    def test_the_backup_heals_a_folder_that_has_lost_its_journal_and_its_newest_text(self):
        names = "output.txt", *fnmatch.filter(self.original, ".anel/journal/*")
        self.inflict([(self.data, name, "", None) for name in names])
        self.run_ok("repair", "--adopt", "--accept-loss", self.data, "--from", self.backup)
        self.check_outcome(self.acked, set(self.backed_up))


if __name__ == "__main__":
    main()
