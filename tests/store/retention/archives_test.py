"""With ANEL_COMPRESS=zstd, archives decompress to the original bytes and every command can read them. This includes files
that were compressed or decompressed by hand."""

import os
import pathlib
import subprocess

from tests.support.process import TIMEOUT, main, wait_until
from tests.support.reading import ReadingTest, SingleNodeRing, change, exported, json_rows, lines, numbered, payload_of, run


def archive(ring, number):
    return ring.file(number).with_suffix(".txt.zst")


def zstd(*words):
    return subprocess.run(["zstd", "-q", *words], check=True, stdout=subprocess.PIPE, timeout=TIMEOUT).stdout


def wait_for_archives(ring, *numbers):
    wait_until(lambda: all(archive(ring, one).exists() and not ring.file(one).exists() for one in numbers),
               f"files {numbers} are archives")


def restart_compressing(ring):
    ring.nodes[0].kill()
    assert ring.anel("settings", ring.data, "--compress", "zstd").returncode == 0
    ring.start()


def log_of(ring):
    return pathlib.Path(ring.nodes[0].log).read_text(encoding="utf-8")


class Archives(ReadingTest):
    def test_compression_changes_nothing_that_readers_return(self):
        ring = self.filled(3, "jsonl")
        texts = b"".join(ring.file(number).read_bytes() for number in (1, 2, 3))
        row = json_rows(self.run_ok("read", ring.data, "--sequence", 9, "--json", "--show-cursor"))[0]
        asked = [[], ["--sequence", "5..8"], ["--since", row["time"]], ["--cursor", row["cursor"]], ["-n", 15],
                 ["--client", "writer", "-n", 9]]
        before = [self.run_ok("read", ring.data, "--json", *options) for options in asked]
        restart_compressing(ring)
        wait_for_archives(ring, 1, 2, 3)
        self.assertEqual(zstd("-dc", *(archive(ring, number) for number in (1, 2, 3))), texts)
        for options, given in zip(asked, before):
            self.assertEqual(self.run_on_sources(ring, "--json", *options), (0, given, ""), options)
        self.assert_reads(ring, ["--sequence", "2..", "--count", 9], numbered(2, 10), command="watch")
        self.run_ok("export", ring.data, ring.rows)
        self.assertEqual(list(map(payload_of, exported(ring.rows))), numbered(1, 18))
        self.assertIn(b"archives: 3 of these files\n", self.run_ok("verify", ring.data))

        ring.stop()
        self.assertRegex(run("doctor", ring.data)[1], rb"ledger .* intact")
        self.assertIn(b"nothing to do", self.run_ok("repair", ring.data))
        copy = os.path.join(ring.folder, "copy")
        self.run_ok("migrate", ring.data, copy)
        self.assertEqual(self.run_ok("read", copy, "--raw"), lines(numbered(1, 20)))
        self.assertTrue(os.path.exists(os.path.join(copy, archive(ring, 1).name)))

    def test_a_running_ring_compresses_each_rotated_file(self):
        ring = self.enterContext(SingleNodeRing(ANEL_COMPRESS="zstd"))
        ring.write(numbered(1, 3))
        ring.rotate()
        wait_for_archives(ring, 1)
        self.assert_reads(ring, [], numbered(1, 3))

    def test_archives_and_files_unpacked_by_repair_keep_the_original_permissions(self):
        def rights(path):
            return path.stat().st_mode, path.stat().st_uid, path.stat().st_gid
        ring = self.filled(2)
        ring.file(1).chmod(0o640)
        ring.file(2).chmod(0o666)
        if os.geteuid() == 0:
            os.chown(ring.file(1), 1234, 4321)
        before = [rights(ring.file(number)) for number in (1, 2)]
        restart_compressing(ring)
        wait_for_archives(ring, 1, 2)
        self.assertEqual([rights(archive(ring, number)) for number in (1, 2)], before)
        ring.stop()
        os.truncate(archive(ring, 1), 20)
        self.run_ok("repair", "--adopt", ring.data)
        self.assertEqual(rights(ring.file(1)), before[0])

    def test_manually_compressed_or_unpacked_files_stay_readable(self):
        ring = self.filled(5)
        texts = {number: ring.file(number).read_bytes() for number in range(1, 6)}
        zstd("--rm", ring.file(1), ring.file(2), ring.file(3))
        archive(ring, 4).write_bytes(zstd("-c", ring.file(4))[:20])  # zstd is still writing
        zstd("-k", ring.file(5))
        self.assertIn(b"archives: 3 of these files, 3 without a seek table", self.run_ok("verify", ring.data))
        by_hand = archive(ring, 1).read_bytes()
        ring.file(2).write_bytes(texts[2][:20])  # unzstd is still writing
        zstd("-d", archive(ring, 3))
        self.assert_reads(ring, [], numbered(1, 32))

        restart_compressing(ring)
        wait_for_archives(ring, 5)
        wait_until(lambda: "output.000004.txt.zst already exists" in log_of(ring), "the half archive is named")
        archive(ring, 4).unlink()
        wait_for_archives(ring, 4)
        self.assertEqual((archive(ring, 1).read_bytes(), ring.file(3).read_bytes()), (by_hand, texts[3]))
        self.assert_reads(ring, [], numbered(1, 32))
        self.assertIn(b"archives: 4 of these files, 2 without", self.run_ok("verify", ring.data))

    def test_an_archive_with_one_large_zstd_frame_is_readable_from_any_position(self):
        ring = self.enterContext(SingleNodeRing())
        messages = [os.urandom(20_000).hex().encode() for _ in range(40)]
        for first in range(0, 40, 4):
            ring.write(messages[first:first + 4])
        ring.rotate()
        zstd("--rm", ring.file(1))
        for first, last in (38, 40), (2, 3), (1, 40):
            self.assert_reads(ring, ["--sequence", f"{first}..{last}"], messages[first - 1:last])
        self.run_ok("verify", ring.data)
        os.truncate(archive(ring, 1), archive(ring, 1).stat().st_size * 59 // 100)
        self.assert_fails(self.run_on_sources(ring, "--raw"), 1, "sequences 21 to 40 cannot be read", messages[:20])

    def test_a_damaged_file_is_reported_instead_of_compressed(self):
        def status():
            return run("status", "--nodes", f"127.0.0.1:{ring.nodes[0].port}")[1]
        ring = self.filled(2)
        change(ring.file(2), b"message 8", b"massage 8")
        restart_compressing(ring)
        wait_until(lambda: "output.000002.txt is not compressed" in log_of(ring), "the damage is named")
        wait_for_archives(ring, 1)
        wait_until(lambda: b"output.000002.txt is not compressed" in status(), "the status names the damage")
        self.assertFalse(archive(ring, 2).exists())
        change(ring.file(2), b"massage 8", b"message 8")
        wait_for_archives(ring, 2)
        wait_until(lambda: b"is not compressed" not in status(), "the warning ends")

    def test_following_the_hint_repairs_an_archive_with_trailing_data(self):
        ring = self.filled(1)
        archive(ring, 1).write_bytes(zstd("-c", ring.file(1)) + b"more")
        ring.file(1).unlink()
        code, _, said = run("verify", ring.data)
        self.assertEqual(code, 1, said)
        ring.stop()
        self.run_ok(*said.split("stop all nodes and run anel ")[1].split(",")[0].split())
        self.assertTrue(next(ring.file(1).parent.glob(".anel.discarded/*")).read_bytes().endswith(b"more"))
        self.run_ok("verify", ring.data)


if __name__ == "__main__":
    main()
