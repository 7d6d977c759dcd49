"""The filters of `anel read` return the same results as a full scan, from a folder or a feed, even with missing or
damaged word indexes."""

import contextlib
import ctypes
import json
import os
import pathlib
import random
import re
import select
import struct
import subprocess
import time

from tests.support.harness import SEED, crc32c
from tests.support.process import BARE_ENV, TIMEOUT, main, wait_until
from tests.support.readers import ANEL
from tests.support.reading import FORMATS, ReadingTest, SingleNodeRing, json_rows, lines, numbered, run

ASCII = os.environ | {"LC_ALL": "C"}
CLIENTS = ("orders/1", "orders/22", "orders", "billing-eu", 'a"b')
PIECES = (b" ", b" ", b'"', b'":"', b"\\", b"\n", b"-", b"_", b"\t", b"\\n", "ã".encode(), "\u2028".encode(), b"a", b"u000a",
          "Ã".encode(), rb"\u00e3", rb"\u0057", rb"\/", rb"\ud83d\ude00", b".", b"7", b"10.0.0.7", b"192.0.2.17",
          rb"\u00C3", "田".encode(), rb"\u7530", "中".encode(), rb"\u4E2d", "😀".encode(), "\x85".encode())
ESCAPE = rb'\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}|\\u(?!d[89a-f])[0-9a-fA-F]{4}|\\["\\/bfnrt]'


def archive(ring, number):
    return ring.file(number).with_suffix(".txt.zst")


def words(ring, number):
    return pathlib.Path(ring.data, ".anel", "words2", str(number))


def wait_for_indexes(ring, *numbers):
    wait_until(lambda: all(words(ring, number).exists() for number in numbers), f"files {numbers} have word indexes")


def flip(path, at):
    content = bytearray(path.read_bytes())
    content[at] ^= 1
    path.write_bytes(content)


def unescaped(payload):
    before, quote, after = payload.partition(b'"')
    return before + quote + re.sub(ESCAPE, lambda found: json.loads(b'"%s"' % found[0]).encode(), after)


def has(payload, text, flags):
    def fold(data):
        return data.lower().replace("Ã".encode(), "ã".encode()) if "-i" in flags else data
    edges = (rb"(?<!\w)", rb"(?!\w)") if "-w" in flags else (b"", b"")
    return any(re.search(re.escape(fold(text)).join(edges), fold(form)) for form in (payload, unescaped(payload)))


def is_like(sender, glob):
    """An id without wildcards also covers the ids below it."""
    return ctypes.CDLL(None).fnmatch(glob.encode(), sender.encode(), 0) == 0 or sender.startswith(f"{glob}/")


def on_a_terminal(*arguments):
    screen, terminal = os.openpty()
    subprocess.run([ANEL, *arguments], stdout=terminal, stderr=terminal, env=BARE_ENV | {"TZ": "BRT3"}, check=True, timeout=TIMEOUT)
    os.close(terminal)
    shown = b""
    with open(screen, "rb", buffering=0) as file, contextlib.suppress(OSError):  # EIO marks the end
        while part := file.read(4096):
            shown += part
    return shown.decode().splitlines()


class Searching(ReadingTest):
    def indexed(self):
        """Three archives of three blocks each. Message N is alone in its round, and has the word userNNNN and the address 10.0.0.N."""
        ring = self.enterContext(SingleNodeRing("jsonl", ANEL_COMPRESS="zstd"))
        noise = random.Random(1)
        for sequence in range(1, 10):
            ring.write([b"user%04d 10.0.0.%d %s" % (sequence, sequence, noise.randbytes(140_000).hex().encode())], f"sender/{sequence}")
            if sequence % 3 == 0:
                ring.rotate()
        wait_for_indexes(ring, 1, 2, 3)
        return ring

    def found(self, ring, *options):
        return [row["sequence"] for row in json_rows(self.run_ok("read", ring.data, "--json", *options))]


class Matches(Searching):
    def test_random_searches_equal_a_full_scan(self):
        for output_format in FORMATS:
            with self.subTest(output_format, seed=SEED):
                self.check_random_searches(output_format, random.Random(f"{SEED} {output_format}"))

    def test_a_pattern_without_ascii_finds_each_spelling_and_case(self):
        names = "田中", "中田", "ΟΔΟΣ", "οδος", "Ёж", "ёЖ", "𐐀𐐨", "µ", "Μ"
        forms = (str, json.dumps, lambda name: json.dumps(name).upper().replace(r"\U", r"\u"), lambda name: json.dumps(name[0]) + name,
                 lambda name: json.dumps({"name": name}), lambda name: json.dumps({"name": name}, indent=1, ensure_ascii=False))
        for output_format in FORMATS:
            ring = self.enterContext(SingleNodeRing(output_format))
            sent = [(name, form(name).encode()) for form in forms for name in names]
            ring.write([message for _, message in sent])
            for wanted in names:
                for flags, fold in ([], str), (["-i"], str.upper):
                    self.assert_reads(ring, ["--grep", wanted, *flags], [message for name, message in sent if fold(name) == fold(wanted)])

    def check_random_searches(self, output_format, dice):
        def payload():
            parts = [dice.choice(PIECES) if dice.random() < 0.6 else b"w%0*x" % (dice.choice((2, 4, 9, 70)), dice.randrange(900))
                     for _ in range(dice.randrange(12))]
            return b"".join(parts) + dice.choice((b"", b"", b"", b"\xff"))
        ring = self.enterContext(SingleNodeRing(output_format, ANEL_COMPRESS="zstd"))
        sent = []
        for number in range(1, 44):
            client, messages = dice.choice(CLIENTS), [payload() for _ in range(dice.randrange(1, 9))]
            messages += [b"." * 270_000] * (dice.random() < 0.3)  # ends a block
            ring.write(messages, client)
            sent += [(client, message) for message in messages]
            if number % 10 == 0:
                ring.rotate()
        wait_for_indexes(ring, 1, 2, 3, 4)
        globs = (*CLIENTS, "orders/*", "ord*", "*2", "[^o]*", r"order\s/?") * (output_format == "jsonl")
        for _ in range(120):
            self.check_one_search(ring, sent, globs, dice)
        ring.stop()
        words(ring, 2).unlink()
        for _ in range(80):
            self.check_one_search(ring, sent, globs, dice)

    def check_one_search(self, ring, sent, globs, dice):
        def part_of(source):
            source = dice.choice((source, unescaped(source)))
            edges = [edge.start() for edge in re.finditer(rb"\b|^|\Z", source)] if dice.random() < 0.7 else range(len(source) + 1)
            text = source[slice(*sorted(dice.sample(edges, 2)))]
            return text.swapcase() if "-i" in flags else text

        def some(choices):
            return dice.sample(choices, min(len(choices), dice.choice((0, 0, 0, 1, 2))))

        def passes(sender, message):
            message = message[:2000]  # a longer one has only dots
            return (all(has(message, text, flags) for text in texts) and not any(has(message, text, flags) for text in excluded) and
                    any(is_like(sender, glob) for glob in clients or "*") and not any(is_like(sender, glob) for glob in others))
        flags = [flag for flag in ("-w", "-i") if dice.random() < 0.5]
        short = [message for _, message in sent if 0 < len(message) < 1000]
        texts, excluded = [*map(part_of, [dice.choice(short)] * dice.choice((1, 1, 2)))], [*map(part_of, some(short))]
        clients, others = some(globs), some(globs)
        first, last = sorted(dice.sample(range(1, len(sent) + 1), 2)) if dice.random() < 0.5 else (1, len(sent))
        limit, before, after = dice.choice((None, None, "-n", "--count")), *dice.choices((0, 0, 0, 1, 4), k=2)
        options = ["--sequence", f"{first}..{last}", *flags, *[limit, 2] * bool(limit)]
        for name, values in ("--grep", texts), ("--exclude", excluded), ("--client", clients), ("--exclude-client", others):
            options += [f"{name}={os.fsdecode(value)}" for value in values]
        matches = [at for at in range(first - 1, last) if passes(*sent[at])]
        matches = {None: matches, "-n": matches[-2:], "--count": matches[:2]}[limit]
        counts = dice.random() < 0.1
        wanted = [message for at, (_, message) in enumerate(sent) if any(-before <= at - match <= after for match in matches)]
        for where in ring.sources():
            if counts:
                self.assertEqual(run("read", where, "-c", *options, env=ASCII), (int(not matches), b"%d\n" % len(matches), ""), options)
            self.assertEqual(self.run_ok("read", where, "--raw", "-B", before, "-A", after, *options, env=ASCII), lines(wanted),
                             (where, options, before, after))

    def test_context_options_work_with_feeds_and_with_anel_watch(self):
        ring = self.filled(1)
        self.assert_reads(ring, ["--sequence", 6, "-C", 2], numbered(4, 8))
        watches = [self.start("watch", where, "--from", "start", "--grep", "e 8", "-C", 1, "--count", 2, "--raw")
                   for where in ring.sources()]
        for watch in watches:
            self.assertEqual(watch.stdout.readline() + watch.stdout.readline(), lines(numbered(7, 8)))
        ring.write([b"after", b"not shown", b"before", b"e 8"])
        for watch in watches:
            self.assertEqual([watch.stdout.readline() for _ in range(3)], [b"after\n", b"before\n", b"e 8\n"])
        ring.write([b"the last", b"too late"])
        self.assertEqual({(watch.stdout.read(), watch.wait()) for watch in watches}, {(b"the last\n", 0)})

    def test_a_search_for_the_last_match_returns_one_message_during_writes(self):
        ring = self.filled(0)
        source = self.enterContext(subprocess.Popen(["sh", "-c", "while echo message; do sleep 0.001; done"], stdout=subprocess.PIPE))
        self.enterContext(subprocess.Popen([ANEL, "send", "--quiet", "--nodes", ring.addresses(), "-"], stdin=source.stdout))
        self.addCleanup(source.kill)
        self.assertEqual({len(self.found(ring, "--grep", "message", "-n", 1)) for _ in range(40)}, {1})

    def test_search_output_on_a_terminal_is_highlighted_and_escaped(self):
        ring = self.enterContext(SingleNodeRing("jsonl"))
        ring.write([b"removed"])
        ring.rotate()
        ring.remove(1)
        ring.write([b'\a\xc2\x85\n"Jos\\u00e9"', b"after", b"not shown", "JOSÉ".encode()], "a\bb")
        shown = on_a_terminal("read", ring.data, "--short", "-iw", "--grep", "josé", "-A1")
        self.assertEqual([re.sub(r"^[-\d]{10} [:\d]{8} ", "", line) for line in shown], [
            '2 a\\x08b: \\x07\\xc2\\x85\\n"\x1b[1;31mJos\\u00e9\x1b[m"', "3 a\\x08b: after", "--", "5 a\\x08b: \x1b[1;31mJOSÉ\x1b[m",
            "anel read: the log starts at sequence 2; older messages were removed"])
        self.assertEqual(int(shown[0][11:13]), (int(json_rows(self.run_ok("read", ring.data, "--json"))[0]["time"][11:13]) - 3) % 24)
        self.assertNotIn(b"\x1b", self.run_ok("read", ring.data, "--short", "--grep", "after"))

    def test_option_names_from_other_programs_get_a_suggestion(self):
        for words, ours in (["read", "-v"], "--exclude"), (["read", "--context=2"], "-C N"), (["read", "-f"], "anel watch"), (["tail"], "anel watch"):
            code, _, said = run(*words)
            self.assertEqual((code, ours in said), (2, True), said)

    def test_word_matching_agrees_with_grep_in_each_locale(self):
        ring = self.enterContext(SingleNodeRing())
        messages = [text.encode() for text in ("Paulo", "São", "“S”", "S_", "SS S", "éS", "a-S-b", "S9", "x S")]
        ring.write(messages)
        for locale in ("C", "C.UTF-8"):
            environment = os.environ | {"LC_ALL": locale}
            of_grep = subprocess.check_output(["grep", "-wF", "S"], input=lines(messages), env=environment, timeout=TIMEOUT)
            for where in ring.sources():
                self.assertEqual(self.run_ok("read", where, "--raw", "--grep", "S", "-w", env=environment), of_grep)
                others = self.run_ok("read", where, "--raw", "--exclude", "S", "-w", env=environment)
                self.assertCountEqual((of_grep + others).splitlines(), messages)
        self.assert_fails(run("read", ring.data, "--grep", ""), 2, "invalid --grep '': must be")
        self.assert_fails(run("read", ring.data, "-w"), 2, "-w requires --grep")

    def test_the_client_filter_handles_ids_that_contain_nul(self):
        ring = self.enterContext(SingleNodeRing("jsonl"))
        ring.write([b"one"], "admin\0guest")
        self.assertEqual([self.found(ring, "--client", pattern) for pattern in ("admin", "*guest")], [[], [1]])

    def test_cursors_advance_past_non_matching_messages(self):
        ring = self.indexed()
        for name, where in zip(("folder", "feed"), ring.sources()):
            cursor = pathlib.Path(ring.folder, name)
            search = ("read", where, "--json", "--grep", "user0002", "-w", "--cursor-file", cursor)
            self.assertEqual([row["sequence"] for row in json_rows(self.run_ok(*search, "--rounds", 1))], [2])
            self.assertEqual(cursor.read_text().split(":")[1], "2")
            self.assertEqual(self.run_ok(*search, "--reader", name), b"")
            self.assertEqual(cursor.read_text(), self.run_ok("read", ring.data, "--position").decode().split()[2] + "\n")
            self.assertRegex(self.run_ok("reader", "list", ring.data).decode(), f"{name} +9 +0")
        watches = [self.start("watch", where, "--from", "start", "--grep", "user0005", "-w", "--json", "--count", 2)
                   for where in ring.sources()]
        self.assertEqual([json.loads(watch.stdout.readline())["sequence"] for watch in watches], [5, 5])
        ring.write([b"user00055", b"user0005"])
        self.assertEqual([json.loads(watch.stdout.readline())["sequence"] for watch in watches], [11, 11])


class Indexes(Searching):
    def test_a_search_reports_only_damage_that_it_has_to_read(self):
        def found(*options):
            code, out, said = self.run_on_sources(ring, "--json", *options)
            self.assertEqual(code, 0, said)
            return [row["sequence"] for row in json_rows(out)]
        ring = self.indexed()
        flip(archive(ring, 2), 1000)
        for options in ["user0006", "-w"], ["USER0006", "-iw"], ["10.0.0.6", "-w"], ["0.0.0.6"]:
            self.assertEqual(found("--grep", *options), [6])
        self.assertEqual(found("--client", "sender/1", "--client", "sender/8", "-A", 1), [1, 2, 8, 9])
        self.assertEqual(found("--client", "sender/9"), [9])
        for options in (["--grep", "user0004", "-w"], ["--grep", "user0006"], ["--client", "sender/4"], ["--client", "*9"],
                        ["-c", "--grep", "user"]):
            self.assert_fails(self.run_on_sources(ring, *options), 1, "sequence 4 cannot be read")
        self.assertEqual(self.run_on_sources(ring, "-c"), (0, b"9\n", ""))
        self.assertEqual(found("--grep", "user000", "-n", 3), [7, 8, 9])
        self.assertEqual(found("--grep", "user0006", "-w", "--sequence", "4..6"), [6])  # the node has now cached this index
        os.truncate(archive(ring, 2), 1000)
        self.assert_fails(self.run_on_sources(ring, "--grep", "user0009", "-w", "--sequence", "4.."), 1,
                          "sequences 4 to 6 cannot be read")
        archive(ring, 2).unlink()
        self.assert_fails(self.run_on_sources(ring, "--grep", "user0009", "-w"), 1, "output.000002.txt is not there")

    def test_a_damaged_word_index_falls_back_to_a_full_scan(self):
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
        key, heads = f"{ring.folder}/signing.key", f"{ring.folder}/heads"
        self.run_ok("sign", "--new-key", "example.com/log", "--signing-key", key)
        self.run_ok("sign", ring.data, "--signing-key", key, "--heads", heads, "--until-end")
        audit = "verify", ring.data, "--heads", heads, "--public-key", f"{key}.pub"
        self.assertIn(".anel/words2/2 is not the word index", run(*audit)[2])
        index.unlink()
        self.run_ok(*audit)
        index.write_bytes(good[:-1])
        self.assertIn(b"repaired", self.run_ok("repair", ring.data))
        self.assertFalse(index.exists())
        self.run_ok("verify", ring.data)

    def test_word_indexes_are_created_and_removed_with_their_files(self):
        ring = self.indexed()
        ring.stop()
        subprocess.run(f"zstd -qd --rm {archive(ring, 3)} && zstd -q --rm {ring.file(3)}", shell=True, check=True)
        self.assertEqual(self.found(ring, "--grep", "user0008", "-w"), [8])
        self.run_ok("verify", ring.data)
        self.run_ok("prune", ring.data, "--retention-bytes", "1100K")
        self.assertEqual(sorted(os.listdir(words(ring, 1).parent)), ["2", "3"])
        words(ring, 2).unlink()
        self.run_ok("settings", ring.data, "--compress", "off")
        archive(ring, 2).chmod(0o640)
        ring.start()
        wait_for_indexes(ring, 2, 3)
        self.assertEqual(words(ring, 2).stat().st_mode & 0o777, 0o640)
        archive(ring, 2).unlink()
        wait_until(lambda: not words(ring, 2).exists(), "the index of a removed archive is removed")


class AtRest(Searching):
    def test_an_idle_node_does_not_rescan_its_files(self):
        ring = self.filled(2, ANEL_COMPRESS="zstd")
        self.run_ok("read", ring.data, "--reader", "slow", "--count", 1)
        self.run_ok("settings", ring.data, "--retention-bytes", "64K", "--yes")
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
        self.run_ok("read", ring.data, "--reader", "slow")
        wait_until(lambda: not archive(ring, 1).exists(), "retention has removed the oldest file")

    def test_a_checkpoint_does_not_make_a_node_rescan_its_files(self):
        ring = self.filled(6, ANEL_COMPRESS="zstd", ANEL_SEGMENT_BYTES="65536", ANEL_RETENTION_BYTES="1G")
        wait_for_indexes(ring, *range(1, 7))
        checkpoints = pathlib.Path(ring.data, ".anel", "checkpoint")
        libc, accessed, of_folder = ctypes.CDLL(None), 1, 0x40000000
        with open(libc.inotify_init1(os.O_NONBLOCK), "rb", buffering=0) as events:
            for folder in (pathlib.Path(ring.data), ring.index(1).parent, words(ring, 1).parent):
                self.assertGreater(libc.inotify_add_watch(events.fileno(), bytes(folder), accessed), 0)

            def has_listed():
                """An event without a name is about the watched folder itself."""
                data, found = events.read() or b"", False
                while data:
                    _, mask, _, name_bytes = struct.unpack_from("iIII", data)
                    found, data = found or (mask & of_folder and name_bytes == 0), data[16 + name_bytes:]
                return found

            def lists_nothing_for_a_while():
                has_listed()
                until = time.monotonic() + 2.5  # a node looks at its folder every second
                while time.monotonic() < until:
                    before = os.listdir(checkpoints)
                    for _ in range(2):
                        ring.write([b"x" * 40_000])
                    wait_until(lambda: os.listdir(checkpoints) != before, "there is a new checkpoint")
                return not has_listed()
            wait_until(lists_nothing_for_a_while, "the node lists no files for a checkpoint")
        words(ring, 2).unlink()
        subprocess.run(["zstd", "-qd", "--rm", archive(ring, 3)], check=True)
        wait_until(lambda: words(ring, 2).exists() and not ring.file(3).exists(), "the node has reviewed the old files")


if __name__ == "__main__":
    main()
