"""Tests named readers and `anel prune`. The data folder stores each committed cursor, retention respects it, and the
status shows it."""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import urllib.request

from tests.support.library_readers import READERS, anel
from tests.support.process import BARE_ENV, REPOSITORY, TIMEOUT, main, wait_until
from tests.support.reading import ANEL, ReadingTest, SingleNodeRing, lines, numbered, run

BIG = [b"x" * 40_000]


class NamedReaders(ReadingTest):
    def places(self, data):
        listed = json.loads(self.run_ok("reader", "list", data, "--json"))["readers"]
        return {one["name"]: one["sequence"] for one in listed}

    def test_a_named_reader_cannot_start_beyond_the_last_message(self):
        ring = self.filled(1)
        for where in ring.sources():
            self.assert_fails(run("read", where, "--reader", "v", "--sequence", "10.."), 2,
                              "cannot begin with sequence 10: the ledger currently ends at sequence 8")
        self.assertEqual(self.places(ring.data), {})
        self.run_ok("read", ring.data, "--reader", "v", "--sequence", "9..")
        self.assertEqual(self.places(ring.data), {"v": 8})

    def test_a_named_reader_resumes_from_either_the_folder_or_a_feed(self):
        ring = self.filled(1)
        billing = ["--reader", "billing", "--raw"]
        self.assertEqual(run("watch", ring.data, *billing, "--count", 3),
                         (0, lines(numbered(1, 3)), "anel watch: created reader billing, starting at sequence 1\n"))
        self.assertEqual(run("read", ring.feed(0), *billing, "-n", 1, "--count", 2), (0, lines(numbered(4, 5)), ""))
        self.assertRegex(self.run_ok("reader", "list", ring.data).decode(), r"\nbilling +5 +3 +-\n")
        for where in ring.sources():
            watch = self.start("watch", where, *billing, stdout=subprocess.DEVNULL)
            ring.write([b"one more"])
            end = ring.status(0)["sequence"]
            wait_until(lambda: self.places(ring.data) == {"billing": end}, "the running reader commits its cursor")
            watch.send_signal(signal.SIGINT)
            self.assertEqual(watch.wait(TIMEOUT), 0)
        watch = self.start("watch", ring.feed(0), *billing, "--exec", "cat")
        ring.write([b"the last"])
        self.assertEqual(watch.stdout.readline(), b"the last\n")
        self.run_ok("reader", "remove", "billing", ring.data)
        ring.write([b"too late"])
        self.assertEqual(watch.wait(TIMEOUT), 1)
        self.assertIn(b"the reader billing was removed", watch.stderr.read())
        self.assert_fails(run("reader", "remove", "billing", ring.data), 2, "has no reader 'billing'")
        self.assert_fails(run("read", ring.data, "--reader", "../x"), 2, "use 1 to 40 letters")

    def test_each_library_redelivers_uncommitted_messages_and_skips_none(self):
        ring = self.filled(0)
        ring.write(numbered(3, 4))
        for kind in READERS:
            name = kind.__name__

            def opened(**options):
                reader = kind(ring.feed(0), name=name, **options)
                self.addCleanup(reader.close)
                return reader
            with self.subTest(name):
                first = opened(start=2)
                self.assertEqual(first.read(TIMEOUT).sequence, 2)
                self.assertEqual(self.places(ring.data)[name], 1)
                second = opened(start="end")
                self.assertEqual([second.read(TIMEOUT).sequence for _ in range(2)], [2, 3])
                self.assertTrue(second.done(TIMEOUT))
                self.assertEqual(self.places(ring.data)[name], 3)
                third = opened()
                self.assertEqual(third.read(TIMEOUT).sequence, 4)
                wait_until(lambda: third.read(0.05) or self.places(ring.data)[name] == 4, "it commits by itself")
                self.run_ok("reader", "remove", name, ring.data)
                with self.assertRaises(anel.Unreadable) as raised:
                    first.done(TIMEOUT)
                self.assertEqual(raised.exception.code, "name_refused")
                with self.assertRaisesRegex(ValueError, "not a valid reader name"):
                    kind(ring.feed(0), name="a/b")

    def test_a_named_reader_holds_back_retention(self):
        ring = self.enterContext(SingleNodeRing(http=True, ANEL_RETENTION_BYTES="100KiB"))
        port, = ring.http
        self.run_ok("read", ring.feed(0), "--reader", "billing")
        for _ in range(5):
            ring.write(BIG)
        wait_until(lambda: ring.status(0)["warnings"], "the node says that retention is held back")
        self.assertTrue(ring.file(1).exists())
        status = ring.anel("status")
        self.assertEqual(status.returncode, 1)
        self.assertIn("reader billing: 5 messages behind, after sequence 0\n", status.stdout)
        self.assertIn("the reader billing has not read output.000001.txt", status.stdout)
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=TIMEOUT) as answer:
            self.assertIn(b'anel_reader_behind_messages{reader="billing"} 5\n', answer.read())
        code, _, said = run("prune", ring.data, "--retention-bytes", "64KiB")
        self.assertEqual((code, "anel reader remove billing" in said), (1, True), said)
        self.assertEqual(self.run_ok("read", ring.data, "--reader", "billing", "--raw"), lines(5 * BIG))
        wait_until(lambda: not ring.file(3).exists() and not ring.status(0)["warnings"], "retention goes on")
        self.assertTrue(ring.file(4).exists())
        self.run_ok("verify", ring.data)

    def test_anel_prune_removes_exactly_what_its_dry_run_lists(self):
        ring = self.enterContext(SingleNodeRing())
        for _ in range(3):
            ring.write(BIG)
            ring.rotate()
        self.run_ok("export", ring.data, ring.rows)
        self.assert_fails(run("prune", ring.data), 2, "no limit is set")
        self.assert_fails(run("prune", ring.data, "--retention-bytes", 20), 2, "must be a size from 64KiB")
        prune = ["prune", ring.data, "--retention-bytes", "64KiB"]
        trial = self.run_ok(*prune, "--dry-run", "--json")
        self.assertEqual([(one["file"], one["last_sequence"]) for one in json.loads(trial)["removed"]],
                         [("output.000001.txt", 1), ("output.000002.txt", 2)])
        self.assertEqual(self.run_ok(*prune, "--json"), trial)
        self.assertEqual(sorted(pathlib.Path(ring.data).glob("output.0*")), [ring.file(3)])
        self.assert_fails(self.run_on_sources(ring, "--sequence", 1), 1, "1 to 2 cannot be read.*retention")
        os.remove(ring.rows / "output.000003.jsonl")
        os.remove(ring.rows / "output.000002.jsonl")
        self.assertIn("create an empty file", run("export", ring.data, ring.rows)[2])

        page = (REPOSITORY / "docs" / "guides" / "retention.md").read_text(encoding="utf-8")
        commands = re.findall(r"(?<=^\$ )anel (?:prune|reader|read --reader) .*", page, re.MULTILINE)
        self.assertGreater(len(commands), 3)
        for command in commands:
            subprocess.run(command.replace("anel", ANEL, 1), shell=True, cwd=ring.folder, check=True, timeout=TIMEOUT,
                           env=BARE_ENV | {"ANEL_DATA": ring.data}, capture_output=True)

    def test_anel_prune_defaults_to_the_retention_limits_of_the_ledger(self):
        ring = self.enterContext(SingleNodeRing())
        ring.write(2 * BIG)
        ring.rotate()
        ring.stop()
        self.run_ok("settings", ring.data, "--retention-bytes", "64KiB", "--yes")
        self.run_ok("prune", ring.data, "--retention-days", 30)
        self.assertTrue(ring.file(1).exists())
        self.run_ok("prune", ring.data)
        self.assertFalse(ring.file(1).exists())

    def test_retention_counts_small_files_by_their_disk_blocks(self):
        ring = self.filled(8)
        self.run_ok("prune", ring.data, "--retention-bytes", "64KiB")
        self.assertEqual([ring.file(number).exists() for number in (1, 3)], [False, True])

    def test_retention_waits_for_an_export_that_uses_a_named_reader(self):
        ring = self.enterContext(SingleNodeRing())
        export = ["export", ring.data, ring.rows, "--reader", "rows"]
        self.run_ok(*export)
        for _ in range(2):
            ring.write(2 * BIG)
            ring.rotate()
        ring.write(numbered(5, 5))
        self.assertIn("the reader rows has not read output.000001.txt", run("prune", ring.data, "--retention-bytes", "64KiB")[2])
        self.run_ok(*export)
        self.assertEqual(self.places(ring.data), {"rows": 4})
        self.run_ok("prune", ring.data, "--retention-bytes", "64KiB")
        self.run_ok(*export)
        self.assert_fails(run(*export[:-1], "a/b"), 2, "use 1 to 40 letters")

    def test_a_named_reader_that_is_ahead_of_its_ledger_gets_an_error(self):
        ring = self.filled(0)
        self.run_ok("read", ring.data, "--reader", "billing")
        snapshot = os.path.join(ring.folder, "snapshot")
        self.run_ok("backup", ring.data, snapshot)
        ring.write(numbered(3, 4))
        self.run_ok("read", ring.data, "--reader", "billing")
        shutil.copy(os.path.join(ring.data, ".anel", "readers", "billing"), os.path.join(snapshot, ".anel", "readers"))
        self.assert_fails(run("watch", snapshot, "--reader", "billing"), 1, "no longer has sequences 3 to 4")

    def test_named_readers_survive_a_restore_and_a_migration(self):
        ring = self.filled(0)
        self.run_ok("read", ring.data, "--reader", "billing", "--count", 1)
        backup, *machines = (os.path.join(ring.folder, name) for name in ("backup", "a", "b"))
        self.run_ok("backup", ring.data, backup)
        self.run_ok("read", ring.data, "--reader", "billing")
        self.run_ok("repair", "--adopt", backup)
        self.assertEqual(self.run_ok("read", backup, "--reader", "billing", "--raw"), b"message 2\n")
        ring.stop()
        self.run_ok("migrate", ring.data, *machines)
        self.assertEqual([self.places(one) for one in machines], [{"billing": 2}, {}])


class WithKeys(ReadingTest):
    def setUp(self):
        self.ring = self.filled(1)

    def manage(self, command):
        """Runs an `anel` command on the data folder. @return its warnings"""
        code, _, said = run(*command.split(), self.ring.data, cwd=self.ring.folder)
        self.assertEqual(code, 0, said)
        return said

    def follow_hint(self, pattern, said):
        self.manage(re.search(rf"anel ({pattern})", said)[1])

    def run_as(self, key, command, *options):
        words = [command, self.ring.feed(0), "--key", f"{key}.key_secret", *options]
        return wait_until(lambda: (done := run(*words, cwd=self.ring.folder))[0] != 4 and done, f"the feed knows {key}")

    def read_as(self, key, *options):
        return self.run_as(key, "read", "--reader", "billing", "--raw", "--count", 1, *options)

    def test_a_new_key_inherits_named_readers_only_if_it_lists_the_old_id(self):
        self.manage("key new alice")
        self.manage("key new bob --rights read --ids *")
        self.manage("key new alice-2 --ids alice,alice/*")
        self.run_ok("sign", "--new-key", "test", "--signing-key", "signing.key", cwd=self.ring.folder)
        sign = ["sign", "--signing-key", "signing.key", "--heads", "heads", "--until-end"]
        self.assertEqual(self.read_as("alice")[:2], (0, b"message 1\n"))
        self.assertEqual(self.run_as("alice", *sign)[0], 0)
        self.assertEqual(self.read_as("alice-2")[:2], (0, b"message 2\n"))
        self.assertEqual(self.manage("key remove alice"), "")
        self.assertEqual(self.run_as("alice-2", *sign)[0], 0)
        self.assert_fails(refused := self.read_as("bob"), 1, "the reader billing belongs to the key alice")
        self.follow_hint(r"key new [^)]+", refused[2])
        self.assertEqual(self.read_as("NAME")[:2], (0, b"message 3\n"))

    def test_a_reader_created_before_keys_were_enabled_gets_a_migration_hint(self):
        self.run_ok("read", self.ring.data, "--reader", "billing", "--count", 2)
        self.manage("key new alice")
        self.assert_fails(refused := self.read_as("alice"), 1, "the reader billing was created without a key")
        self.follow_hint(r"reader remove \w+", refused[2])
        start = re.search(r"--sequence \S+", refused[2])[0].split()
        for once, message in (start, b"message 3\n"), ([], b"message 4\n"):
            self.assertEqual(self.read_as("alice", *once)[:2], (0, message))

    def test_removing_the_last_key_of_a_reader_warns_about_blocked_retention(self):
        self.manage("key new alice")
        self.manage("key new writer --rights push --ids alice")
        self.assertEqual(self.read_as("alice")[:2], (0, b"message 1\n"))
        said = self.manage("key remove alice")
        self.assertIn("the reader billing no longer has a key, but still blocks retention after sequence 1", said)
        self.follow_hint(r"key new [^)]+", said)
        self.assertEqual(self.read_as("NAME")[:2], (0, b"message 2\n"))
        self.follow_hint(r"reader remove \w+", self.manage("key remove NAME"))
        self.assertNotIn(b"billing", self.run_ok("reader", "list", self.ring.data))

    def test_disabling_keys_keeps_the_named_readers_without_a_warning(self):
        self.manage("key new alice")
        self.assertEqual(self.read_as("alice")[:2], (0, b"message 1\n"))
        self.assertNotIn("no longer has a key", self.manage("key remove alice --open"))
        self.assertEqual(self.run_ok("read", self.ring.data, "--reader", "billing", "--raw", "--count", 1), b"message 2\n")


if __name__ == "__main__":
    main()
