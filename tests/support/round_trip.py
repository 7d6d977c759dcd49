"""Sends real Debian files and random bytes through a ring, and checks that every way of reading returns them unchanged."""

import os
import pathlib
import itertools
import random

from tests.support.load import Load
from tests.support.process import SEED, TIMEOUT, wait_until
from tests.support.reading import ReadingTest, exported, json_rows, lines, payload_of, run

BATCH = 100
SHORT_FILES = {"ANEL_OUTPUT_BYTES": "300000", "ANEL_OUTPUT_SECONDS_MIN": "0"}
# Payloads that resemble the syntax of an output format, or are edge cases of UTF-8.
EDGE_CASES = [b"", b" ", b"\n", b"\r\n", b"\\", b"\\n", b"\\x41", b"\\u0041", b'"', b'\\"', b'",', b'{"a":"b\\n"}',
           b"#" * 56, b"Container 1 \nMensagem: x", "\ufeff\u2028\u0085\ufffd\U0010ffff".encode(), b"\xed\xa0\x80",
           b"\xc0\x80", b"\xf4\x90\x80\x80", b"cut \xe2\x82"]


def texts():
    """Returns lines from some system files, and complete licence texts. None contains a NUL byte."""
    paths = map(pathlib.Path, ("/var/lib/dpkg/status", "/var/log/dpkg.log", "/usr/share/common-licenses/GPL-3"))
    found = [line for path in paths if path.exists() for line in path.read_bytes().split(b"\n")[:3000]]
    licences = sorted(pathlib.Path("/usr/share/common-licenses").glob("*"))
    return found + [path.read_bytes() for path in licences] + EDGE_CASES


def payloads():
    """Returns a shuffled mix of text, chunks of a binary, single bytes and random bytes. The count is a multiple of BATCH."""
    rng = random.Random(SEED)
    program = pathlib.Path("/bin/ls").read_bytes()
    found = texts() + [program[at:at + 1000] for at in range(0, len(program), 1000)]
    found += [bytes([one]) for one in range(256)]
    found += [rng.randbytes(rng.randrange(300)) for _ in range(5 * BATCH - len(found) % BATCH)]
    rng.shuffle(found)
    return found


class RoundTrip(ReadingTest):
    def assert_same(self, found, wanted, label):
        """Reports only the first difference, because a full diff would take minutes."""
        for at, (one, other) in enumerate(zip(found, wanted)):
            if one != other:
                self.fail(f"{label}: item {at} is {one!r:.300}, not {other!r:.300}")
        self.assertEqual(len(found), len(wanted), label)

    def push_through_kills(self, ring, messages, victims):
        """Pushes all messages from one client, while each group of nodes in `victims` is killed and restarted in turn."""
        with Load(ring, on_demand=True) as load:
            pusher = load.start("real", range(len(ring.nodes)), batch=BATCH)
            pusher.payload = lambda number: messages[number - 1]
            for part, nodes in enumerate(victims, 1):
                pusher.limit = len(messages) * part // len(victims)
                before = pusher.acked
                wait_until(lambda: pusher.error or pusher.acked > before, "the next part is on its way", step=0.001)
                for node in nodes:
                    node.kill()
                for node in nodes:
                    node.start()
                ring.wait_healthy()
            wait_until(lambda: pusher.error or pusher.acked == len(messages), "all are acked")
            load.finish()

    def check_all_read_paths(self, folder, feed, messages):
        """Checks `read`, `export` and `verify`. All messages must already be in rotated files of this folder."""
        for where in folder, feed:
            self.assert_same(self.run_ok("read", where, "--raw").split(b"\n"), (b"\n".join(messages) + b"\n").split(b"\n"), "--raw")
            whole = list(itertools.takewhile(lambda message: b"\0" not in message, messages))
            code, printed, _ = run("read", where, "-z")
            self.assert_same([code, *printed.split(b"\0")], [int(whole != messages), *whole, b""], "-z")
            rows = json_rows(self.run_ok("read", where, "--json"))
            self.assert_same(list(map(payload_of, rows)), messages, "--json")
            self.assert_same([row["sequence"] for row in rows], range(1, len(messages) + 1), "sequences")
            self.assert_same(["message_base64" not in row for row in rows],
                             [message.decode(errors="ignore").encode() == message for message in messages], "UTF-8")
            for sequence in random.Random(SEED).sample(range(1, len(messages) + 1), 5):
                self.assertEqual(self.run_ok("read", where, "--raw", "--sequence", sequence),
                                 messages[sequence - 1] + b"\n")
                time = rows[sequence - 1]["time"]
                self.assertEqual(json_rows(self.run_ok("read", where, "--json", "--since", time, "--count", 1)),
                                 [next(row for row in rows if row["time"] >= time)])
        for suffix in "jsonl", "csv":
            self.run_ok("export", folder, folder + ".rows", "--format", suffix)
            self.assert_same(list(map(payload_of, exported(folder + ".rows", suffix))), messages, suffix)
        self.assertGreater(len(os.listdir(folder + ".rows")), 4, "several files")
        self.run_ok("verify", folder)

    def follow(self, ring, where, messages):
        """Starts `anel watch`, and returns a function that checks its output."""
        path = pathlib.Path(ring.folder, f"watched.{len(os.listdir(ring.folder))}")
        with open(path, "wb") as file:
            watch = self.start("watch", where, "--raw", "--sequence", f"1..{len(messages)}", stdout=file)

        def check():
            errors = watch.communicate(timeout=TIMEOUT)[1]
            self.assertEqual(watch.returncode, 0, errors)
            self.assert_same(path.read_bytes().split(b"\n"), lines(messages).split(b"\n"), f"watch {where}")
        return check
