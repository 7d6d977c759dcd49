"""`--grep`, `-w` and `--client` give what a full scan gives, whatever state the word indexes are in."""

import ctypes
import json
import os
import pathlib
import random
import re
import select
import shutil
import subprocess

from tests.support.harness import SEED, crc32c
from tests.support.process import TIMEOUT, main, wait_until
from tests.support.reading import FORMATS, KnownRing, ReadingTest, json_rows, lines, run

ASCII = os.environ | {"LC_ALL": "C"}
CLIENTS = ("orders/1", "orders/22", "orders", "billing-eu", 'a"b')
PIECES = (b" ", b" ", b'"', b'":"', b"\\", b"\n", b"-", b"_", b"\t", b"\\n", "ã".encode(), "\u2028".encode(), b"a", b"u000a")


def archive(ring, number):
    return ring.file(number).with_suffix(".txt.zst")


def words(ring, number):
    return pathlib.Path(ring.data, ".anel", "words", str(number))


def wait_for_indexes(ring, *numbers):
    wait_until(lambda: all(words(ring, number).exists() for number in numbers), f"files {numbers} have word indexes")


def flip(path, at):
    content = bytearray(path.read_bytes())
    content[at] ^= 1
    path.write_bytes(content)


def has(payload, text, whole_words):
    edges = (rb"(?<!\w)", rb"(?!\w)") if whole_words else (b"", b"")
    return re.search(re.escape(text).join(edges), payload) is not None


class Searching(ReadingTest):
    def indexed(self):
        """Three archives of three blocks each. Message N is alone in its round, and has the word userNNNN."""
        ring = self.enterContext(KnownRing("jsonl", ANEL_COMPRESS="zstd"))
        noise = random.Random(1)
        for sequence in range(1, 10):
            ring.write([b"user%04d %s" % (sequence, noise.randbytes(140_000).hex().encode())], f"sender/{sequence}")
            if sequence % 3 == 0:
                ring.rotate()
        wait_for_indexes(ring, 1, 2, 3)
        return ring

    def found(self, ring, *options):
        return [row["sequence"] for row in json_rows(self.must("read", ring.data, "--json", *options))]


class Matches(Searching):
    def test_random_searches_equal_a_full_scan(self):
        for output_format in FORMATS:
            with self.subTest(output_format, seed=SEED):
                self.check_random_searches(output_format, random.Random(f"{SEED} {output_format}"))

    def check_random_searches(self, output_format, dice):
        def payload():
            parts = [dice.choice(PIECES) if dice.random() < 0.6 else b"w%0*x" % (dice.choice((2, 4, 9, 70)), dice.randrange(900))
                     for _ in range(dice.randrange(12))]
            return b"".join(parts) + dice.choice((b"", b"", b"", b"\xff"))
        ring = self.enterContext(KnownRing(output_format, ANEL_COMPRESS="zstd"))
        sent = []
        for number in range(1, 44):
            client, messages = dice.choice(CLIENTS), [payload() for _ in range(dice.randrange(1, 9))]
            messages += [b"." * 270_000] * (dice.random() < 0.3)  # ends a block
            ring.write(messages, client)
            sent += [(client, message) for message in messages]
            if number % 10 == 0:
                ring.rotate()
        wait_for_indexes(ring, 1, 2, 3, 4)
        ring.stop()
        words(ring, 2).unlink()
        for _ in range(150):
            source = dice.choice([message for _, message in sent if 0 < len(message) < 1000])
            edges = [edge.start() for edge in re.finditer(rb"\b|^|\Z", source)] if dice.random() < 0.7 else range(len(source) + 1)
            text, whole_words = source[slice(*sorted(dice.sample(edges, 2)))], dice.random() < 0.6
            first, last = sorted(dice.sample(range(1, len(sent) + 1), 2)) if dice.random() < 0.5 else (1, len(sent))
            options = ["--sequence", f"{first}..{last}", "--grep", os.fsdecode(text), *["-w"] * whole_words]
            client = dice.choice((*CLIENTS, "orders/*", "ord*", "*", "*", "*")) if output_format == "jsonl" else "*"
            options += ["--client", client] * (client != "*")
            wanted = [message for sender, message in sent[first - 1:last]
                      if has(message, text, whole_words) and re.fullmatch(client.replace("*", ".*"), sender)]
            limit = dice.choice((None, None, "-n", "--count"))
            wanted = {None: wanted, "-n": wanted[-2:], "--count": wanted[:2]}[limit]
            self.assertEqual(self.must("read", ring.data, "--raw", *options, *[limit, 2] * bool(limit), env=ASCII),
                             lines(wanted), (options, limit))

    def test_words_are_those_of_grep_in_each_locale_and_a_feed_gives_the_same(self):
        ring = self.enterContext(KnownRing())
        messages = [text.encode() for text in ("Paulo", "São", "“S”", "S_", "SS S", "éS", "a-S-b", "S9", "x S")]
        ring.write(messages)
        for locale in ("C", "C.UTF-8"):
            environment = os.environ | {"LC_ALL": locale}
            of_grep = subprocess.check_output(["grep", "-wF", "S"], input=lines(messages), env=environment, timeout=TIMEOUT)
            for where in ring.places():
                self.assertEqual(self.must("read", where, "--raw", "--grep", "S", "-w", env=environment), of_grep)
        self.assert_fails(run("read", ring.data, "--grep", ""), 2, "--grep '': allowed")
        self.assert_fails(run("read", ring.data, "-w"), 2, "-w requires --grep")

    def test_a_client_id_does_not_end_at_a_nul(self):
        ring = self.enterContext(KnownRing("jsonl"))
        ring.write([b"one"], "admin\0guest")
        self.assertEqual([self.found(ring, "--client", pattern) for pattern in ("admin", "*guest")], [[], [1]])

    def test_cursors_pass_what_does_not_match_and_a_watch_goes_on_after_the_archives(self):
        ring = self.indexed()
        cursor = pathlib.Path(ring.folder, "cursor")
        self.assertEqual(self.found(ring, "--grep", "user0002", "-w", "--rounds", 1, "--cursor-file", cursor), [2])
        self.assertEqual(cursor.read_text().split(":")[1], "2")
        self.assertEqual(self.found(ring, "--grep", "user0002", "-w", "--cursor-file", cursor, "--reader", "one"), [])
        self.assertEqual(cursor.read_text(), self.must("read", ring.data, "--position").decode().split()[2] + "\n")
        self.assertRegex(self.must("reader", "list", ring.data), rb"one +9 +0")
        watch = self.start("watch", ring.data, "--from", "start", "--grep", "user0005", "-w", "--json", "--count", 2)
        self.assertEqual(json.loads(watch.stdout.readline())["sequence"], 5)
        ring.write([b"user00055", b"user0005"])
        self.assertEqual(json.loads(watch.stdout.readline())["sequence"], 11)


class Indexes(Searching):
    def test_damage_is_reported_if_and_only_if_the_search_has_to_read_it(self):
        ring = self.indexed()
        ring.stop()
        flip(archive(ring, 2), 1000)
        self.assertEqual(self.found(ring, "--grep", "user0006", "-w"), [6])
        self.assertEqual(self.found(ring, "--client", "sender/9"), [9])
        for options in (["--grep", "user0004", "-w"], ["--grep", "user0006"], ["--client", "sender/4"], ["--client", "*9"]):
            self.assert_fails(run("read", ring.data, *options), 1, "sequence 4 cannot be read")
        os.truncate(archive(ring, 2), 1000)
        self.assert_fails(run("read", ring.data, "--grep", "user0009", "-w"), 1, "sequences 4 to 6 cannot be read")
        archive(ring, 2).unlink()
        self.assert_fails(run("read", ring.data, "--grep", "user0009", "-w"), 1, "output.000002.txt is not there")

    def test_a_damaged_or_foreign_index_means_a_scan_and_verify_repair_and_a_node_deal_with_it(self):
        ring = self.indexed()
        ring.stop()
        index, good = words(ring, 2), words(ring, 2).read_bytes()
        for wrong in (b"", good[:-1], good[:56] + bytes(8) + good[64:], words(ring, 1).read_bytes()):
            index.write_bytes(wrong)
            self.assertEqual(self.found(ring, "--grep", "user0004", "-w"), [4])
            code, out, _ = run("verify", ring.data, "--json")
            self.assertEqual((code, [one["kind"] for one in json.loads(out)["findings"]]), (1, ["word_index"]))
        ring.start()
        wait_until(lambda: index.read_bytes() == good, "the node has replaced the index")
        ring.stop()
        forged = good[4:56] + bytes(8) + good[64:]
        index.write_bytes(crc32c(forged).to_bytes(4, "little") + forged)
        self.assertIn(".anel/words/2 is not the word index", run("verify", ring.data)[2])
        self.assertIn(b"repaired", self.must("repair", ring.data))
        self.assertFalse(index.exists())
        self.must("verify", ring.data)

    def test_indexes_come_and_go_with_their_archives_also_without_compression(self):
        ring = self.indexed()
        ring.stop()
        subprocess.run(f"zstd -qd --rm {archive(ring, 3)} && zstd -q --rm {ring.file(3)}", shell=True, check=True)
        self.assertEqual(self.found(ring, "--grep", "user0008", "-w"), [8])
        self.must("verify", ring.data)
        self.must("prune", ring.data, "--retention-bytes", "1100K")
        self.assertEqual(sorted(os.listdir(words(ring, 1).parent)), ["2", "3"])
        shutil.rmtree(words(ring, 1).parent)  # as release 1.0 leaves its archives
        self.must("settings", ring.data, "--compress", "off")
        archive(ring, 2).chmod(0o640)
        ring.start()
        wait_for_indexes(ring, 2, 3)
        self.assertEqual(words(ring, 2).stat().st_mode & 0o777, 0o640)
        archive(ring, 2).unlink()
        wait_until(lambda: not words(ring, 2).exists(), "the index of a removed archive is removed")


class AtRest(Searching):
    def test_an_idle_node_stops_scanning_its_files_until_a_reader_moves(self):
        ring = self.filled(2, ANEL_COMPRESS="zstd")
        self.must("read", ring.data, "--reader", "slow", "--count", 1)
        self.must("settings", ring.data, "--retention-bytes", "64K", "--yes")
        ring.write([random.Random(1).randbytes(100_000)])
        ring.rotate()
        wait_for_indexes(ring, 1, 2, 3)
        libc, accessed = ctypes.CDLL(None), 1
        with open(libc.inotify_init1(os.O_NONBLOCK), "rb", buffering=0) as listings:
            for folder in (ring.index(1).parent, words(ring, 1).parent):
                self.assertGreater(libc.inotify_add_watch(listings.fileno(), bytes(folder), accessed), 0)

            def is_quiet():
                listings.read()
                return not select.select([listings], [], [], 2.5)[0]
            wait_until(is_quiet, "the node no longer lists its files each second")
        self.must("read", ring.data, "--reader", "slow")
        wait_until(lambda: not archive(ring, 1).exists(), "retention has removed the oldest file")


if __name__ == "__main__":
    main()
