"""`anel send --resume` sends each line of its source once, and refuses to continue if it cannot tell where it stopped."""

import gzip
import json
import lzma
import os
import re
import shutil
import subprocess

from tests.support.long_lines import MARK, joined_lines
from tests.support.process import end_session, main, try_until, wait_until
from tests.support.resume import ResumeTest, numbered, text_of

STREAM = ("--resume",)


class Resume(ResumeTest):
    MODE = ("--resume", "--file", "app.log")

    def restart_at(self, where, refusal):
        """Follows the hint of a refusal."""
        self.assertRegex(refusal, rf"--restart-at {where}\b")
        self.send("--restart-at", where)
        self.send()

    def test_each_run_sends_only_the_new_lines(self):
        self.write(3)
        self.send()
        self.send()
        self.write(2)
        self.send("--json", "-", mode=STREAM, given=self.log.read_bytes())
        summary = json.loads(self.printed)
        self.assertEqual([summary[key] for key in ("durable", "last_line", "last_sequence")], [2, 5, 5])
        self.assert_all()

    def test_killing_the_sender_and_nodes_under_load_causes_no_loss_or_duplicates(self):
        self.setUp(nodes=3)
        self.write(30_000)
        output = self.home / "data" / "output.txt"
        for turn in range(4):
            size = output.stat().st_size
            sender = self.start(mode=STREAM)
            sender.stdin.write(text_of(self.expected[:6000 * (turn + 1)]))
            wait_until(lambda: output.stat().st_size > size, "some lines are written")
            if turn % 2:
                self.ring.nodes[turn // 2].kill()
            sender.kill()
            sender.wait()
        self.send()
        self.assert_all()

    def test_the_sender_resumes_a_partly_written_batch_with_empty_lines(self):
        self.setUp(ANEL_MESSAGE_BYTES="1024")
        lines = [b"", b"a" * 1024, b"b" * 1024, b"", b"last"]
        given = b""
        for written in 0, 1, 3, 5:
            sender = self.start(mode=STREAM)
            sender.stdin.write(given + b"first\n")
            self.expected += [b"first"]
            self.wait_for_all()
            self.kill_before_ack(sender, lambda: sender.stdin.write(text_of(lines)) and lines, written)
            given += b"first\n" + text_of(lines)
            if written:
                self.assertIn("does not begin with", self.send(mode=STREAM, given=given[:-2] + b"?\n", code=2))
            self.expected += lines
        self.send(mode=STREAM, given=given)
        self.assert_all()

    def test_split_long_lines_can_be_rejoined_even_across_runs(self):
        self.setUp(ANEL_MESSAGE_BYTES="1024")
        lines = [b"one", b"a" * 1024 + b'{"user":"eve"}', b"[anel piece start>1] pay", b"[anel piece 1>end] Eve", b"b" * 3000, b"c" * 1500]
        given = text_of(lines)[:-1]
        self.assertIn("standard input: line 2 exceeds the message size limit", self.send(mode=STREAM, given=given[:-2000], code=1))
        self.send("--finished", mode=STREAM, given=given)
        self.assertEqual([one for one in self.ring.output().messages if not re.match(MARK, one)], [b"one"])
        self.assertEqual(joined_lines(self.ring), lines)

    def test_the_sender_refuses_a_modified_source_and_suggests_working_fixes(self):
        self.write(50)
        self.send()
        self.write(50)
        self.send()
        true = self.log.read_bytes()
        for other in true.replace(b"line 1\n", b"line 0\n"), true[:-9], true.replace(b"line 70", b"line 07") + b"new\n":
            self.log.write_bytes(other)
            refusal = self.send(code=2)
            self.assertIn("(100 lines stored)", refusal)
        self.assert_all()
        self.restart_at("101", refusal)
        self.log.write_bytes(b"another\n")
        self.restart_at("1", self.send(code=2))
        self.expected += [b"new", b"another"]
        self.send("--restart-at", "3")
        self.assertIn("has only 1 line\n", self.send(code=2))
        self.assert_all()

    def test_the_sender_refuses_a_stream_that_lacks_the_lines_already_sent(self):
        self.send(mode=STREAM, given=b"one\ntwo\n")
        sender = self.start("--timeout", "0.5", mode=STREAM)
        sender.stdin.write(b"one\n")
        self.assertIn(sender.wait(), (2, 1))  # 1: on a busy machine the ring was too slow for that time
        self.assertEqual(self.ring.output().messages, [b"one", b"two"])

    def test_an_unterminated_line_waits_for_a_newline_or_end_of_input(self):
        self.assertIn("line 2 is incomplete", self.send(mode=STREAM, given=b"one\nhalf", code=1))
        self.log.write_bytes(b"one\nhalf and rest\nend")
        self.send(code=1)
        self.assertEqual(self.ring.output().messages, [b"one", b"half and rest"])
        self.send("--finished", "--json")
        self.assertEqual(json.loads(self.printed)["last_line"], 3)
        self.send()
        self.assertEqual(self.ring.output().messages, [b"one", b"half and rest", b"end"])

    def test_a_truncated_archive_yields_no_partial_line(self):
        whole = gzip.compress(b"one\ntwo\nthree\n", 0)
        for content, code, stored in ((whole[:-11], 1, [b"one", b"two"] * 2), (whole, 0, [b"three", b"one", b"two", b"three"]),
                                      (subprocess.check_output(["zstd"], input=b"one\ntwo\nthree\n"), 0, [b"one", b"two", b"three"]),
                                      (lzma.compress(b"one\n"), 2, [])):
            self.log.write_bytes(content)
            self.send("--finished", code=code)
            self.assertEqual(self.ring.anel("send", "--file", self.log).returncode != 0, code != 0)
            self.expected += stored
            self.assertEqual(self.ring.output().messages, self.expected)

    def test_option_z_splits_the_input_at_nul_bytes(self):
        self.send("-z", mode=STREAM, given=b"a\nb\0")
        self.assertIn("last used with --resume -z, not with --resume", self.send(mode=STREAM, given=b"a\nb\0c\n", code=2))
        self.send("-z", mode=STREAM, given=b"a\nb\0c\0")
        self.assertEqual(self.ring.output().messages, [b"a\\nb", b"c"])

    def test_a_missing_stale_or_damaged_state_file_is_refused(self):
        self.write(2)
        self.send()
        old = self.state_file.read_bytes()
        self.write(2)
        self.send()
        newest = self.state_file.read_bytes().splitlines(keepends=True)
        self.write(1)
        for state, why in ((old, "is an old copy"), (b"".join(newest[:2]), "than the file records"),
                           (b"something else\n", "it is damaged")):
            self.state_file.write_bytes(state)
            self.assertIn(why, self.send(code=2))
        self.state_file.unlink()
        refusal = self.send(code=2)
        self.assertRegex(refusal, "has no record of it .*\nwhat to do: .*--restart-at N ")
        self.assertIn("records no acks", self.send("--restart-at", "acked", code=2))
        self.send("--restart-at", "5")
        self.send()
        self.assert_all()

    def test_the_sender_refuses_an_expired_or_reused_session(self):
        self.write(2)
        self.send()
        end_session(self.ring, "tea")
        self.write(2)
        refusal = self.send(code=2)
        self.assertIn("no longer has a session for client id 'tea'", refusal)
        self.restart_at("acked", refusal)
        self.send("stranger", mode=())
        self.expected += [b"stranger"]
        self.write(2)
        refusal = self.send(code=2)
        self.assertIn("another process has used client id 'tea'", refusal)
        self.restart_at("acked", refusal)
        self.assert_all()

    def test_messages_from_another_client_are_not_mistaken_for_lines_in_flight(self):
        sender = self.start_with_session(mode=STREAM)
        self.kill_before_ack(sender, lambda: sender.stdin.write(b"a\nb\nc\n") and [b"a", b"b", b"c"], 0)
        self.send("stranger", mode=())
        self.assertIn("may store up to 3 of them twice", self.send(mode=STREAM, given=b"a\nb\nc\n", code=2))

    def test_a_second_sender_with_the_same_id_does_not_disturb_the_first(self):
        first = self.start_with_session(mode=STREAM)
        self.write(1, expected=False)
        self.assertIn("another anel send is using it", self.send(code=2))
        # NFS refuses an exclusive lock on a read-only descriptor. The mode of its link in /proc tells which it is.
        lock, = (fd for fd in os.scandir(f"/proc/{first.pid}/fd") if os.path.realpath(fd).endswith(".lock"))
        self.assertTrue(os.lstat(lock).st_mode & 0o200)
        self.assertIn("has no record of it", self.send("--state", "../other", code=2))
        first.communicate(b"mine\n")
        self.assertEqual((first.returncode, self.ring.output().messages), (0, [b"mine"]))

    def test_only_the_newer_copy_of_a_state_file_can_send(self):
        first = self.start(mode=STREAM)
        first.stdin.write(text_of(self.write(2)))
        self.wait_for_all()
        shutil.copy(self.state_file, self.home / "copy")
        new = self.write(2)
        self.send("--state", "../copy")
        first.communicate(text_of(new))
        self.assertEqual(first.returncode, 3)
        self.assertIn("another process has used", self.send(code=2))
        self.assert_all()

    def test_the_sender_refuses_to_continue_on_a_different_ring(self):
        self.write(2, expected=False)
        self.send()
        self.ring.stop()
        shutil.rmtree(self.ring.data)
        os.mkdir(self.ring.data)
        self.ring.start()
        self.write(2)
        try_until(lambda seconds: "belongs to another ring" in self.send("--timeout", str(seconds), code=1),
                  "the node has answered", seconds=0.2)
        self.restart_at("acked", self.stderr())
        self.assert_all()

    def test_the_sender_fails_if_no_ring_is_running(self):
        sender = self.start_with_session(mode=STREAM)
        self.ring.nodes[0].kill()
        sender.stdin.write(text_of(self.write(2)))
        wait_until(lambda: self.state()["batches"], "the lines are recorded")
        self.assertIn("nothing was sent", self.send("--timeout", "0.1", "--state", "../other", code=1))
        sender.terminate()
        self.assertEqual(sender.wait(), 3)
        self.assertIn("no ack for 2 messages", self.stderr())

    def test_invalid_option_combinations_get_a_one_line_error(self):
        self.write(1)
        for arguments in (["--resume", "text"], ["--resume", "--repeat", "2"], ["--state", "file", "text"],
                          ["--resume", "--restart-at", "0"], ["--follow", "."], ["--finished", "-"],
                          ["--resume", "--file", "missing"], ["--resume", "--state", "app.log"]):
            self.assertTrue(re.fullmatch(r"anel send: .*\n", self.send(*arguments, mode=(), code=2)), self.stderr())
        self.assertEqual(self.log.read_bytes(), text_of(numbered(1, 1)))
        self.assertIn("need an --id", self.ring.anel("send", "--resume", input="").stderr)


if __name__ == "__main__":
    main()
