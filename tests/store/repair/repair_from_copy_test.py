"""`anel repair --from` restores damaged output files and indexes from a copy, as `anel verify` suggests. Races with
retention are covered by store.retention.unit."""

import json
import os
import pathlib
import re
import shutil
import tempfile

from tests.support.process import main, wait_until
from tests.support.reading import ReadingTest, change, numbered, remove_on_purpose, run


def flip(path, at=None):
    with open(path, "r+b") as file:
        at = path.stat().st_size // 2 if at is None else at
        byte = os.pread(file.fileno(), 1, at)[0]
        os.pwrite(file.fileno(), bytes([byte ^ 4]), at)


def cut(path):
    os.truncate(path, path.stat().st_size // 2)


def archive(ring, number):
    return ring.file(number).with_suffix(".txt.zst")


class RepairFromCopy(ReadingTest):
    def backed_up(self, files, **settings):
        ring = self.filled(files, **settings)
        if settings.get("ANEL_COMPRESS"):
            wait_until(lambda: not list(pathlib.Path(ring.data).glob("output.0*.txt")), "all files are compressed")
        self.backup = pathlib.Path(ring.folder, "backup")
        self.run_ok("backup", ring.data, self.backup)
        return ring

    def follow_advice(self, ring):
        code, _, said = run("verify", ring.data)
        self.assertEqual(code, 1, said)
        advice = re.search(r"run anel (repair \S+ --from) BACKUP$", said)
        self.assertTrue(advice, said)
        out = self.run_ok(*advice[1].split(), self.backup)
        self.assertRegex(out, rb"\Ahealed from (?s:.*)\nrepaired\n\Z")
        self.run_ok("verify", ring.data)

    def cannot_heal(self, ring, why):
        code, out, said = run("repair", ring.data, "--from", self.backup)
        self.assertEqual(code, 1, said)
        self.assertRegex(out.decode(), "cannot heal " + why)

    def with_lost_checkpoint_and_file(self):
        ring = self.backed_up(3)
        for node in ring.nodes:
            node.stop()
        self.everything = self.run_ok("read", ring.data, "--raw")
        for path in *pathlib.Path(ring.data).glob(".anel/checkpoint/[0-9]*"), ring.file(2):
            path.unlink()
        return ring

    def test_output_txt_is_not_mistaken_for_the_file_before_it_if_the_manifest_lacks_its_last_entry(self):
        ring = self.backed_up(3)
        ring.stop()
        everything = self.run_ok("read", ring.data, "--raw")
        for folder, command in ((self.backup, ["backup", "--update", "--verify", ring.data, self.backup]),
                                (pathlib.Path(ring.data), ["repair", ring.data, "--from", self.backup])):
            manifest, text = folder / ".anel/manifest.2", (folder / "output.txt").read_bytes()
            entries = manifest.read_bytes()
            manifest.write_bytes(entries[:(len(entries) - 1) // 128 * 128])
            code, _, said = run(*command)
            self.assertEqual((folder / "output.txt").read_bytes(), text, command[0])
            self.assertNotEqual(code, 0, said)
        self.run_ok(*re.search("run anel (repair --adopt .*) BACKUP", said)[1].split(), self.backup)
        self.assertEqual(self.run_ok("read", ring.data, "--raw"), everything)

    def test_an_accepted_loss_is_reported_until_it_is_healed(self):
        ring = self.with_lost_checkpoint_and_file()
        lost = (self.backup / ring.file(2).name).read_bytes().count(b"\nMensagem: ")
        self.run_ok("repair", "--adopt", "--accept-loss", ring.data)
        for options in ["--json"], []:
            copy, restored = (f"{ring.folder}/{name}{len(options)}" for name in ("copy", "restored"))
            for command in ("backup", ring.data, copy), ("backup", "--update", "--verify", ring.data, copy), \
                    ("restore", copy, restored), ("verify", ring.data):
                said = self.run_ok(*command, *options).decode()
                self.assertRegex(said, rf"\b{lost} messages cannot be read.* --from BACKUP")
        self.assertNotIn("clean", said)
        self.run_ok(*re.search("run anel (.*) BACKUP", said)[1].split(), self.backup)
        self.assertIn(b"clean", self.run_ok("verify", ring.data))
        self.assertNotIn(b"cannot be read", self.run_ok("backup", "--update", ring.data, copy))
        self.assertEqual(self.run_ok("read", ring.data, "--raw"), self.everything)

    def test_a_restore_counts_the_messages_that_it_gives_up(self):
        ring = self.backed_up(3)
        damaged = shutil.copytree(self.backup, self.backup.with_name("damaged"))
        (damaged / ring.file(2).name).unlink()
        for options in ["--json"], []:
            restored = f"{ring.folder}/restored{len(options)}"
            said = self.run_ok("restore", "--accept-loss", damaged, restored, *options).decode()
            hint = re.search(r"\b6 messages cannot be read.* run anel (repair .* --from) BACKUP", said)
            self.run_ok(*hint[1].split(), self.backup)
            self.assertEqual(self.run_ok("read", restored, "--raw").splitlines(), numbered(1, 20))

    def test_the_hint_for_a_salvage_also_heals(self):
        ring = self.with_lost_checkpoint_and_file()
        said = run("repair", ring.data)[2]
        said = self.run_ok(*re.search("run anel (repair --adopt .*) BACKUP", said)[1].split(), self.backup)
        self.assertIn(b"every message can be read", said)
        self.assertNotIn(b"--from BACKUP", said)
        self.assertEqual(self.run_ok("read", ring.data, "--raw"), self.everything)

    def test_an_interrupted_salvage_heals_when_it_is_run_again(self):
        ring = self.with_lost_checkpoint_and_file()
        self.run_ok("repair", "--adopt", "--accept-loss", ring.data)
        os.rename(f"{ring.data}/.anel", f"{ring.data}/.anel.new")  # as before the salvage's last step
        self.run_ok("repair", "--adopt", "--accept-loss", ring.data, "--from", self.backup)
        self.assertEqual(self.run_ok("read", ring.data, "--raw"), self.everything)

    def test_a_damaged_backup_gets_the_advice_for_a_backup(self):
        ring = self.backed_up(3)

        def follow(command, data):
            code, out, said = run("verify", self.backup)
            self.assertEqual(code, 1)
            self.assertNotRegex(out.decode() + said, "anel repair|anel reset|stop all nodes")
            hint = re.search(f"run anel ({command} [^;]*)", said)[1]
            self.run_ok(*hint.replace("DATA_FOLDER", str(data)).replace("NEW_BACKUP", f"{ring.folder}/new").split())

        flip(self.backup / ring.file(2).name)
        follow("backup", ring.data)
        self.run_ok("verify", self.backup)
        for path in self.backup.glob(".anel/checkpoint/[0-9]*"):
            cut(path)
        follow("backup", ring.data)
        follow("restore", f"{ring.folder}/restored")
        self.assertEqual(self.run_ok("read", f"{ring.folder}/restored"), self.run_ok("read", ring.data))

    def test_each_kind_of_old_file_is_repaired_while_the_ring_runs(self):
        for settings in {}, {"ANEL_COMPRESS": "zstd"}:
            ring = self.backed_up(3, **settings)
            text = archive(ring, 2) if settings else ring.file(2)
            for paths in [text], [ring.index(2)], [text, ring.index(2)]:
                for damage in flip, cut, os.unlink:
                    before = [path.read_bytes() for path in paths]
                    for path in paths:
                        damage(path)
                    self.follow_advice(ring)
                    self.assertEqual([path.read_bytes() for path in paths], before, (paths, damage))
            if settings:
                os.truncate(text, text.stat().st_size - 1)  # only the seek table
                self.follow_advice(ring)
            ring.write(numbered(21, 22))
            self.assert_reads(ring, [], numbered(1, 22))
            self.assertEqual(list(pathlib.Path(ring.data).glob(".*.new")), [])

    def test_an_older_partly_damaged_backup_is_enough_for_a_repair(self):
        ring = self.backed_up(1)
        ring.write(numbered(9, 10))
        ring.rotate()
        ring.stop()
        ring.start()  # the journal now has a closed segment
        change(self.backup / "output.000001.txt", b"message 1", b"massage")
        change(ring.file(1), b"message 5", b"massage")
        change(ring.file(2), b"message 7", b"massage")  # the backup has it in output.txt
        flip(ring.index(2), 70)  # the backup has it in the journal
        self.follow_advice(ring)
        self.assert_reads(ring, [], numbered(1, 10))

    def test_repair_skips_a_file_that_is_also_damaged_in_the_backup(self):
        ring = self.backed_up(2)
        for path in ring.file(1), self.backup / "output.000001.txt":
            change(path, b"message 3", b"massage")
        change(ring.file(2), b"message 7", b"massage")
        before = ring.file(1).read_bytes(), ring.file(2).read_bytes()
        code, out, _ = run("repair", ring.data, "--from", self.backup, "--dry-run")
        self.assertEqual((code, ring.file(2).read_bytes()), (1, before[1]))
        self.assertIn(b"would be healed", out)
        self.cannot_heal(ring, "output.000001.txt: .*backup has no intact copy of sequences 3 to 4")
        self.assertEqual(ring.file(1).read_bytes(), before[0])
        self.assert_reads(ring, ["--sequence", "5.."], numbered(5, 14))

    def test_repair_combines_the_backup_and_the_journal_to_fix_the_output(self):
        ring = self.filled(1)
        output = pathlib.Path(ring.data, "output.txt")
        ring.stop()
        os.replace(shutil.copy(output, ring.folder), output)
        self.run_ok("repair", "--adopt", ring.data)  # the journal no longer has sequences 7 and 8
        self.backup = pathlib.Path(ring.folder, "backup")
        self.run_ok("backup", ring.data, self.backup)
        ring.start()
        ring.write(numbered(9, 10))
        change(output, b"message 7", b"massage")
        self.follow_advice(ring)
        ring.stop()
        os.truncate(output, 10)
        self.follow_advice(ring)
        output.unlink()
        report = json.loads(self.run_ok("repair", ring.data, "--from", self.backup, "--adopt", "--json"))
        self.assertEqual((report["healed"], report["not_healed"]), (["output.txt"], []))
        ring.start()
        self.assert_reads(ring, [], numbered(1, 10))

    def test_repair_does_not_restore_deliberately_deleted_data(self):
        ring = self.backed_up(10)
        self.run_ok("prune", ring.data, "--retention-bytes", "64KiB")
        oldest = min(pathlib.Path(ring.data).glob("output.0*.txt"))
        self.assertNotEqual(oldest, ring.file(1))
        remove_on_purpose(oldest)
        names = sorted(pathlib.Path(ring.data).glob("output*")), sorted(ring.index(1).parent.iterdir())
        self.assertEqual(self.run_ok("repair", ring.data, "--from", self.backup), b"nothing to do\n")
        self.assertEqual((sorted(pathlib.Path(ring.data).glob("output*")), sorted(ring.index(1).parent.iterdir())), names)

    def test_an_accepted_loss_is_healed_round_by_round_and_reaches_the_next_backup(self):
        ring = self.backed_up(3)
        ring.stop()
        partial, newer = shutil.copytree(self.backup, self.backup.with_name("partial")), self.backup.with_name("newer")
        change(partial / "output.000002.txt", b"message 9", b"massage")
        ring.file(2).unlink()
        self.run_ok("repair", "--adopt", "--accept-loss", ring.data)
        ring.start()
        self.run_ok("backup", "--update", ring.data, newer)
        blank = shutil.copytree(newer, newer.with_name("blank"))
        for source, messages in (partial, numbered(1, 8) + numbered(11, 20)), (self.backup, numbered(1, 20)), (blank, numbered(1, 20)):
            self.run_ok("repair", ring.data, "--from", source)
            self.run_ok("backup", "--update", ring.data, newer)
            for folder in ring.data, newer:
                self.run_ok("verify", folder)
                self.assertEqual(run("read", folder, "--raw")[1].splitlines(), messages)
        ring.index(2).unlink()
        self.run_ok("repair", ring.data, "--from", blank)  # it has the checksums, and its blanks replace nothing
        self.assert_reads(ring, [], numbered(1, 20))

    def test_nodes_start_after_a_loss_at_the_end_of_the_output_was_healed(self):
        ring = self.backed_up(0, ANEL_SEGMENT_BYTES="65536")
        ring.stop()
        output, checkpoints = pathlib.Path(ring.data, "output.txt"), pathlib.Path(ring.data, ".anel/checkpoint")
        for _ in "empties the journal", "loses the text":
            output.unlink()
            self.run_ok("repair", "--adopt", ring.data)
        ring.start()
        last, first_checkpoint = 2, next(checkpoints.iterdir())
        while first_checkpoint.exists():
            last += 1
            ring.write(numbered(last, last))
        self.run_ok("repair", ring.data, "--from", self.backup)
        ring.stop()
        ring.start()
        ring.write(numbered(last + 1, last + 1))
        self.assert_reads(ring, [], numbered(1, last + 1))

    def test_two_copies_with_different_damage_in_one_file_heal_each_other(self):
        ring = self.backed_up(2)
        for message in b"message 1", b"message 3":
            change(ring.file(1), message, b"massage")
        for message in b"message 3", b"message 5":
            change(self.backup / "output.000001.txt", message, b"massage")
        self.assertIn("keep this backup", run("backup", "--update", "--verify", ring.data, self.backup)[2])
        self.cannot_heal(ring, "output.000001.txt: .* sequences 3 to 4")
        for path in ring.file(1), self.backup / "output.000001.txt":
            self.assertEqual(re.findall(rb"massage \d", path.read_bytes()), [b"massage 3"])

    def test_partial_healing_keeps_messages_that_have_moved_within_the_file(self):
        ring = self.backed_up(0)
        ring.write(numbered(3, 4))
        ring.rotate()
        ring.stop()
        text = ring.file(1).read_bytes()
        ring.file(1).write_bytes(text[text.index(b"message 3"):])
        run("repair", ring.data, "--from", self.backup)
        self.assertIn(b"message 1", ring.file(1).read_bytes())
        self.assertIn(b"message 3", b"".join(path.read_bytes() for path in pathlib.Path(ring.data).glob(".anel.discarded/*")))

    def test_text_without_a_checksum_is_completed_but_not_replaced(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        data, backup = root / "data", root / "backup"
        data.mkdir()
        (data / "output.txt").write_bytes(b"first line\nsecond line\n")
        self.run_ok("repair", "--adopt", data)
        self.run_ok("backup", "--update", data, backup)
        change(data / "output.txt", b"first", b"worst")
        cut(backup / "output.txt")
        self.run_ok("backup", "--update", data, backup)
        self.assertEqual((backup / "output.txt").read_bytes(), b"first line\nsecond line\n")

    def test_compression_keeps_an_archive_that_was_found_after_its_loss_was_accepted(self):
        ring = self.backed_up(3, ANEL_COMPRESS="zstd")
        ring.stop()
        found = archive(ring, 2).read_bytes()
        archive(ring, 2).unlink()
        self.run_ok("repair", "--adopt", "--accept-loss", ring.data)
        archive(ring, 2).write_bytes(found)
        ring.start()
        wait_until(lambda: any(b"move the archive" in pathlib.Path(node.log).read_bytes() for node in ring.nodes), "a node warns")
        ring.stop()
        self.assertEqual(archive(ring, 2).rename(self.backup.with_name("found")).read_bytes(), found)
        ring.start()
        wait_until(lambda: not ring.file(2).exists(), "the file is compressed")

    def test_what_a_repair_sets_aside_is_kept_until_retention_has_deleted_its_rounds(self):
        ring = self.filled(10)
        ring.stop()
        data = pathlib.Path(ring.data)
        with open(ring.file(10), "ab") as file:
            file.write(b"a note")
        self.run_ok(*re.search(r"run anel (repair \S+),", run("verify", data)[2])[1].split())
        (data / "output.txt").unlink()
        self.run_ok("repair", "--adopt", data)

        def kept_after_pruning():
            self.run_ok("prune", data, "--retention-bytes", "64KiB")
            text = b"".join(path.read_bytes() for path in data.glob(".anel.*/**/*") if path.is_file())
            return b"a note" in text, b"message 62" in text
        self.assertEqual(kept_after_pruning(), (True, True))
        self.assertFalse(ring.file(1).exists())
        ring.start()
        ring.write([b"x" * 100_000])
        ring.rotate()
        self.assertEqual(kept_after_pruning(), (False, False))

    def test_the_status_warns_about_a_missing_file_until_it_is_healed(self):
        ring = self.backed_up(3)
        ring.file(2).unlink()

        def warns():
            done = ring.anel("status")
            return "output.000002.txt is missing" in done.stdout + done.stderr
        wait_until(warns, "the node has noticed", 0.2)
        self.follow_advice(ring)
        wait_until(lambda: not warns(), "the warning has ended", 0.2)

    def test_repair_ignores_an_index_from_a_rolled_back_history(self):
        ring = self.filled(1)
        ring.stop()
        data, kept, self.backup = (pathlib.Path(ring.folder, name) for name in (ring.data, "kept", "backup"))
        snapshot = {path.relative_to(data): path.read_bytes() for path in data.rglob("*") if path.is_file()}
        shutil.copytree(data, kept, copy_function=os.link)

        def write_and_stop(message):
            ring.start()
            ring.write([message])
            ring.rotate()
            ring.stop()
        write_and_stop(b"another 9")
        self.run_ok("backup", data, self.backup)
        # The files keep their inodes, as in the rollback of a disk.
        shutil.rmtree(data)
        kept.rename(data)
        for name, content in snapshot.items():
            (data / name).write_bytes(content)
        write_and_stop(b"message 9")
        ring.index(2).unlink()
        self.cannot_heal(ring, ".anel/index/2")
        self.assertIn(b"message 9", ring.file(2).read_bytes())
        self.assert_reads(ring, ["--sequence", "1..8"], numbered(1, 8))

    def test_repair_refuses_a_source_that_is_not_a_copy_of_this_ledger(self):
        ring, other = self.filled(0), self.filled(0)
        self.assert_fails(run("repair", ring.data, "--from", other.data), 2, "belongs to another ring")
        self.assert_fails(run("repair", ring.data, "--from", ring.folder), 2, "--from: there is no ledger")


if __name__ == "__main__":
    main()
