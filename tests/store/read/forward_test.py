"""Tests passing messages to other programs: `--parse-json` prints rows that jq can query, and `--exec` forwards without
loss."""

import datetime
import http.server
import json
import os
import pathlib
import queue
import signal
import subprocess
import threading
import time

from tests.support.json_events import nested
from tests.support.process import TIMEOUT, main, wait_until
from tests.support.reading import FORMATS, ReadingTest, SingleNodeRing, exported, json_rows, lines, numbered, payload_of, run

OBJECTS = [b'{"verb":"create"}', b' {\r\n\t"a" : [1, -0.5e+3, true, null, {}, []]\n}\n', b"{}", nested(30),
           b'{"big":12345678901234567890123}', r'{"a":"\"\\\/\n\ud83d\ude00 ã'.encode() + '\x7f\x85\u2028"}'.encode()]
OTHERS = [b"", b"plain", b"[1]", b'"text"', b"7", b"{", b'{"a":1}x', b'{"a":1}{}', b'{"a":1}\0', b'{"a":01}', b'{"a":1.}',
          b'{"a":1,}', b'{"a":[1,]}', b'{"a":NaN}', b'{"a":"\n"}', rb'{"a":"\x"}', rb'{"a":"\ud83d"}', rb'{"a":"\ude00"}',
          b'{a:1}', b'{"a" 1}', b"\xef\xbb\xbf{}", nested(31), b'{"a":"\xff"}', b'{"a":1},"sequence":0']


class ParsedJson(ReadingTest):
    def test_parse_json_prints_a_valid_row_for_any_message(self):
        for output_format in FORMATS:
            ring = self.enterContext(SingleNodeRing(output_format))
            ring.write(OBJECTS + OTHERS, ',"message":')
            code, out, _ = self.run_on_sources(ring, "--parse-json")
            rows = [json.loads(line) for line in out.decode().splitlines()]
            self.assertEqual((code, [row.get("message") for row in rows]),
                             (0, [*map(json.loads, OBJECTS), *[None] * len(OTHERS)]))
            self.assertEqual([payload_of({"message": row.get("message_text")} | row) for row in rows[len(OBJECTS):]], OTHERS)
            for parsed, plain in zip(rows, json_rows(self.run_ok("read", ring.data, "--json")), strict=True):
                self.assertEqual(*({key: row[key] for key in row if not key.startswith(("message", "json"))}
                                   for row in (parsed, plain)))
            verbs = subprocess.check_output(["jq", "-r", ".message.verb // empty"], input=out, timeout=TIMEOUT)
            self.assertEqual(verbs, b"create\n")
            self.assertIn("cursor", json.loads(self.run_ok("read", ring.data, "--parse-json", "--show-cursor", "-n", 1)))
            ring.rotate()
            for _ in range(2):
                self.run_ok("export", ring.data, ring.rows, "--parse-json")
            self.assertEqual(exported(ring.rows), rows)
        self.assert_fails(run("export", ring.data, ring.rows, "--parse-json", "--format", "csv"), 2, "requires --format jsonl")


class Receiver(http.server.ThreadingHTTPServer):
    """Stores the rows of each POST by their keys. `answer()` gives the status, or holds the request."""

    def __init__(self, answer, parse=json_rows):
        self.rows, self.repeats = {}, 0
        receiver = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                rows = parse(self.rfile.read(int(self.headers["Content-Length"])))
                status = answer() if self.headers["Content-Type"] == "application/json" else 415
                for row in rows if status == 200 else []:
                    receiver.repeats += row["key"] in receiver.rows
                    receiver.rows[row["key"]] = payload_of(row)
                self.send_response(status)
                self.send_header("Location", "/login")
                self.end_headers()

            def log_message(self, *_):
                pass
        super().__init__(("127.0.0.1", 0), Handler)
        self.curl = f"curl -fsL --max-redirs 0 --noproxy '*' --json @- http://127.0.0.1:{self.server_port}/"
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()


class Exec(ReadingTest):
    RANGE = 'echo $ANEL_BATCH_FIRST $ANEL_BATCH_LAST $ANEL_BATCH_COUNT $(wc -l)'

    def receiver(self, answer):
        receiver = self.enterContext(Receiver(answer))
        self.addCleanup(receiver.shutdown)
        return receiver

    def committed(self, ring):
        return int(self.run_ok("reader", "list", ring.data).split()[5])

    def test_exec_batches_are_bounded_and_carry_their_sequence_numbers(self):
        ring = self.filled(1)

        def batches(*options):
            code, out, said = self.run_on_sources(ring, "--raw", "--exec", self.RANGE, "--batch-ms", 600_000, *options)
            self.assertEqual((code, said), (0, ""))
            return out.decode().splitlines()
        self.assertEqual(batches(), ["1 8 8 8"])
        self.assertEqual(batches("--batch-messages", 3), ["1 3 3 3", "4 6 3 3", "7 8 2 2"])
        self.assertEqual(batches("--batch-bytes", 59, "--count", 7), ["1 5 5 5", "6 7 2 2"])
        self.assertEqual(batches("--batch-bytes", 1, "--grep", "e 5"), ["5 5 1 1"])
        self.assertEqual(batches("--grep", "nothing"), [])
        for where in ring.sources():  # a watch does not wait for the batch to fill
            watch = self.start("watch", where, "-n", 1, "--raw", "--exec", self.RANGE, "--batch-ms", 20)
            self.assertEqual(watch.stdout.readline(), b"8 8 1 1\n")
        for options in (["--exec", " "], ["--batch-ms", 5], ["--exec", "cat", "--batch-messages", 0]):
            self.assert_fails(run("read", ring.data, *options), 2, "")

    def test_a_failed_exec_command_leaves_the_cursor_at_the_last_delivered_message(self):
        ring = self.filled(1)
        statuses = iter([200, 503])
        receiver = self.receiver(lambda: next(statuses, 200))
        cursor = pathlib.Path(ring.folder, "cursor")
        read = ["read", ring.data, "--json", "--reader", "siem", "--cursor-file", cursor, "--batch-messages", 3,
                "--batch-ms", 600_000, "--exec"]
        code, _, said = run(*read, receiver.curl)
        self.assertEqual(code, 1)
        self.assertIn("sequences 4 to 6 not delivered: the command exited with status 22", said)
        self.assert_fails(run(*read, "kill -9 $$"), 1, "sequences 4 to 6 not delivered: .* killed by signal 9")
        self.assertEqual((self.committed(ring), cursor.read_text().split(":")[1]), (3, "3"))
        self.run_ok(*read, receiver.curl)
        self.assertEqual((list(receiver.rows.values()), receiver.repeats, self.committed(ring)), (numbered(1, 8), 0, 8))

    def test_messages_before_a_missing_file_are_delivered(self):
        ring = self.filled(2)
        ring.file(2).unlink()
        self.assert_fails(self.run_on_sources(ring, "--raw", "--exec", "cat", "--batch-ms", 600_000), 1,
                          "sequences 7 to 12 cannot be read", numbered(1, 6))

    def test_anel_watch_loses_no_message_when_killed_during_a_batch(self):
        ring = self.filled(1)
        for name, where in enumerate(ring.sources()):
            requests, watches = [], queue.SimpleQueue()

            def answer():
                requests.append(None)
                if len(requests) % 3 == 0:
                    victim = watches.get(timeout=TIMEOUT)
                    victim.kill()
                    victim.wait()
                return 302 if len(requests) % 3 == 1 else 200
            receiver = self.receiver(answer)
            while len(receiver.rows) < 8:
                watch = self.start("watch", where, "--json", "--reader", f"siem{name}", "--batch-messages", 2,
                                   "--batch-ms", 600_000, "--exec", receiver.curl)
                watches.put(watch)
                self.assertIn(b"retrying in 100 ms", watch.communicate(timeout=TIMEOUT)[1])
            self.assertEqual((list(receiver.rows.values()), receiver.repeats), (numbered(1, 8), 4))

    def test_anel_watch_delivers_messages_that_arrive_while_the_exec_command_runs(self):
        ring = self.enterContext(SingleNodeRing("jsonl"))
        for _ in range(3):
            ring.write([b"x" * 300_000])
        gate = pathlib.Path(ring.folder, "gate")
        until = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=1)
        watch = self.start("watch", ring.data, "--from", "start", "--until", until.isoformat(), "--batch-messages", 1,
                           "--exec", f"echo $ANEL_BATCH_LAST; until [ -e {gate} ]; do sleep 0.01; done")
        self.assertEqual(watch.stdout.readline(), b"1\n")
        ring.write([b"in time, unless the machine is busy"])
        wait_until(lambda: time.time() > until.timestamp() + 1.1, "the watch has waited for late rounds")
        gate.touch()
        wanted = json_rows(self.run_ok("read", ring.data, "--json", "--until", until.isoformat()))
        self.assertEqual((watch.stdout.read().split(), watch.wait()), ([b"%d" % row["sequence"] for row in wanted[1:]], 0))

    def test_the_exec_command_gets_its_whole_batch_even_if_the_reader_is_killed(self):
        ring = self.enterContext(SingleNodeRing())
        ring.write([b"x" * 500_000])
        self.assertEqual(run("read", ring.data, "--raw", "--exec", "kill -9 $PPID; cat")[:2], (-9, lines([b"x" * 500_000])))

    def test_anel_watch_commits_nothing_if_stopped_during_the_exec_command(self):
        ring = self.filled(0)
        loop = "while :; do sleep 0.01; done"
        for stop, command in [(signal.SIGTERM, f"trap 'exit 0' TERM; echo $$; {loop}"), (signal.SIGINT, f"(echo $$; {loop}) | cat"),
                              (signal.SIGTERM, "(trap '' TERM; echo $$; exec sleep 600); :")]:
            watch = self.start("watch", ring.data, "--reader", "siem", "--exec", command)
            group = int(watch.stdout.readline())
            os.killpg(group, 0)
            watch.send_signal(stop)
            self.assertEqual(watch.wait(TIMEOUT), 1)
            self.assertRaises(ProcessLookupError, os.killpg, group, 0)
            self.assertIn(b"sequences 1 to 2 not delivered", watch.stderr.read())
            self.assertEqual(self.committed(ring), 0)

    def test_a_rejected_message_is_skipped_only_when_its_key_is_given(self):
        ring = self.filled(1)
        forward = [ring.data, "--reader", "siem", "--raw", "--exec", 'rows=$(cat); case $rows in *"e 6"*) exit 3; esac; echo "$rows"']
        watch = self.start("watch", *forward)
        line = next(line for line in watch.stderr if b"--skip" in line).decode()
        watch.terminate()
        self.assertEqual(watch.wait(TIMEOUT), 1)
        self.assertIn("sequence 6 not delivered", line)
        self.assertEqual((watch.stdout.read(), self.committed(ring)), (lines(numbered(1, 5)), 5))
        self.assert_fails(run("read", *forward, "--skip", "6"), 2, "must be a key")
        self.assert_fails(run("read", *forward, "--skip", "6:0123456789abcdef"), 1, "not delivered")
        self.assertEqual(run("read", *forward, "--skip", line.split()[-1]),
                         (0, lines(numbered(7, 8)), "anel read: skipping sequence 6 because of --skip\n"))

    def test_a_restore_neither_changes_nor_reuses_idempotency_keys(self):
        ring = self.filled(1)

        def keys():
            return [row["key"] for row in json_rows(self.run_on_sources(ring, "--json", "--exec", "cat")[1])]
        self.run_ok("backup", ring.data, f"{ring.folder}/backup")
        ring.anel("send", "the same text").check_returncode()
        before = keys()
        ring.restore(f"{ring.folder}/backup")
        ring.anel("send", "the same text").check_returncode()
        self.assertEqual((keys()[:8], len({*before, *keys()})), (before[:8], 10))


if __name__ == "__main__":
    main()
