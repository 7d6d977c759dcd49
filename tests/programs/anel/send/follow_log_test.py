"""`anel send --follow` sends each line of a log file once, across rotations and restarts, and reports when it cannot
guarantee that.

What writers do to their files is in follow/. Here are signals, rights, links, limits and the ring.
"""

import os
import re
import signal
import subprocess
import types

from tests.support.process import is_stopped, main, wait_until
from tests.support.resume import ResumeTest, text_of


class Follow(ResumeTest):
    MODE = ("--follow", "app.log")

    def setUp(self):
        super().setUp()
        self.write(3)

    def rotated(self, number):
        return self.logs / f"app.log.{number}"

    def rotate(self, keep=9):
        """As Python's RotatingFileHandler does it. With few files, the inode numbers come again."""
        self.rotated(keep).unlink(missing_ok=True)
        for number in range(keep - 1, 0, -1):
            if self.rotated(number).exists():
                self.rotated(number).rename(self.rotated(number + 1))
        self.log.rename(self.rotated(1))
        self.log.touch()

    def follow(self):
        self.sender = self.start_with_session()
        self.wait_for_all()

    def stop(self, losses=0):
        self.wait_for_all()
        wait_until(lambda: not self.state()["batches"], "the sender has its acks")
        self.sender.terminate()
        code = self.sender.wait()
        self.assertEqual((code, self.stderr().count("possible loss: ")), (3 if losses else 0, losses), self.stderr())
        said = self.stderr()
        self.errors.write_bytes(b"")
        self.assert_all()
        return said

    def freeze(self):
        self.sender.send_signal(signal.SIGSTOP)
        wait_until(lambda: is_stopped(types.SimpleNamespace(process=self.sender)), "the sender is stopped")

    def test_the_sender_follows_a_log_through_rotations(self):
        self.write(5, self.rotated(1), expected=False)
        self.follow()
        for _ in range(8):
            self.rotate(keep=2)
            self.write(20)
            self.wait_for_all()
        self.assertIn("skipping 1 file that had already been rotated", self.stop())

    def test_files_rotated_while_the_sender_was_down_are_sent_in_order(self):
        self.follow()
        for rotations in 1, 3, 0, 3:
            self.stop()
            self.write(2)
            for _ in range(rotations):
                self.rotate(keep=3)
                self.write(2)
            self.follow()
        self.stop()

    def test_the_sender_handles_more_rotated_files_than_it_may_open(self):
        self.follow()
        self.stop()
        for day in range(40):
            self.log.rename(self.logs / f"app.log-{20260100 + day}")
            self.write(1)
        self.sender = self.start_with_session(before=["prlimit", "--nofile=40:60"])
        self.wait_for_all()
        self.assertIn("the least active are closed", self.stop())

    def test_a_kill_loses_no_line_while_several_files_are_in_flight(self):
        def give():
            return self.write(3, self.rotated(1)) + self.write(3)
        for written in 0, 2, 3, 5:
            self.follow()
            self.rotate()
            self.write(1)
            self.wait_for_all()
            self.kill_before_ack(self.sender, give, written)
            self.rotate()
            self.write(1)
        self.follow()
        self.stop()

    def test_the_sender_finishes_the_existing_lines_after_a_signal(self):
        self.follow()
        self.freeze()
        self.write(2)
        self.rotate()
        self.write(2)
        self.sender.terminate()
        self.sender.send_signal(signal.SIGCONT)
        self.assertEqual(self.sender.wait(), 0, self.stderr())
        self.assert_all()

    def test_a_stopping_sender_waits_out_an_outage_within_its_grace_period(self):
        self.sender = self.start_with_session("--grace-period", "600", "--timeout", "0.1")
        self.wait_for_all()
        self.ring.nodes[0].kill()
        self.write(2)
        self.sender.terminate()
        with self.assertRaises(subprocess.TimeoutExpired):
            self.sender.wait(4.5)  # the default is four seconds
        self.ring.nodes[0].start()
        self.assertEqual(self.sender.wait(), 0, self.stderr())
        self.assert_all()
        self.assertIn("must be a duration from 100ms to 1d", self.send("--grace-period", "0", code=2))

    def test_a_log_truncated_without_a_copy_is_reported(self):
        self.follow()
        os.truncate(self.log, 0)
        wait_until(lambda: "was truncated or rewritten after line 3" in self.stderr(), "the truncation is reported")
        self.write(1)
        self.stop(losses=1)

    def test_the_sender_waits_for_a_log_that_does_not_exist_yet(self):
        self.log.unlink()
        self.expected = []
        self.log.symlink_to("../later/true.log")
        self.follow()
        self.assertIn("app.log does not exist yet", self.stderr())
        (self.home / "later").mkdir()
        self.write(2)
        self.wait_for_all()
        (self.home / "later" / "true.log").rename(self.home / "later" / "true.log.1")
        self.write(2)
        self.stop()

    def test_the_sender_finds_the_log_again_after_its_folder_is_replaced(self):
        current = self.home / "current"
        current.symlink_to(".")
        self.MODE = ("--follow", str(current / "logs" / "app.log"))
        self.follow()
        self.log.unlink()
        self.logs.rmdir()
        self.logs.mkdir()
        self.write(2)
        self.wait_for_all()
        (self.home / "release" / "logs").mkdir(parents=True)
        (self.home / "link").symlink_to("release")
        (self.home / "link").rename(current)
        self.write(2, current / "logs" / "app.log")
        self.stop()

    def test_the_sender_misses_no_rotation_while_waiting_for_the_ring(self):
        self.ring.nodes[0].kill()
        self.sender = self.start("--timeout", "0.1")
        wait_until(lambda: "waiting for the ring" in self.stderr(), "it says that it waits")
        self.rotate()
        self.write(2)
        self.ring.nodes[0].start()
        self.stop()

    def test_a_dry_run_lists_the_files_and_changes_nothing(self):
        self.follow()
        wait_until(lambda: self.state()["durable"] == 3, "the sender has saved its acks")
        self.freeze()  # it has the lock of the state file
        self.write(2)
        self.rotate()
        self.write(1, self.logs / "other.txt", expected=False)
        state = self.state_file.read_bytes()
        self.send("--dry-run", "--follow", "*.txt")
        self.assertRegex(self.printed.decode(), r"^app.log.1: from line 4, byte 21\nother.txt: from line 1, byte 0\n"
                                                r"app.log: from line 1, once it is written\n$")
        self.assertEqual((self.state_file.read_bytes(), len(self.ring.output().messages)), (state, 3))

    def test_a_file_pattern_never_matches_the_state_file(self):
        self.state_file = self.logs / "state"
        self.MODE = ("--follow", "*", "--state", "state")
        self.follow()
        self.stop()
        self.assertIn("put a pattern in quotes", self.send(mode=("--follow", "app.log", "app.log.1"), code=2))

    def test_the_sender_refuses_a_client_id_that_belongs_to_another_log(self):
        self.follow()
        self.stop()
        self.assertIn("give each log its own --id", self.send(mode=("--follow", "other.log"), code=2))

    def test_an_unreadable_file_is_sent_once_it_becomes_readable(self):
        # Without this capability, root obeys the mode of a file, too.
        obeys = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] if os.getuid() == 0 else []
        self.sender = self.start_with_session(before=obeys)
        self.wait_for_all()
        self.freeze()
        closed = self.logs / "app.log.20260131"
        late = self.write(2, closed, expected=False)
        closed.chmod(0)
        self.sender.send_signal(signal.SIGCONT)
        wait_until(lambda: "app.log.20260131: Permission denied; trying again" in self.stderr(), "the file is named")
        self.rotate()
        self.write(2)
        self.wait_for_all()
        closed.chmod(0o644)
        self.expected += late
        self.wait_for_all()
        # One that goes before that is a loss.
        closed = self.logs / "app.log.20260201"
        with open(os.open(closed, os.O_WRONLY | os.O_CREAT, 0), "wb") as file:
            file.write(b"never read\n")
        wait_until(lambda: "app.log.20260201: Permission denied" in self.stderr(), "the file is named")
        closed.unlink()
        self.stop(losses=1)

    def test_the_follow_option_accepts_a_start_position(self):
        self.send("--restart-at", "3")
        self.expected = self.expected[2:]
        self.rotate()
        self.write(3)
        self.follow()
        self.stop()


class LongLines(ResumeTest):
    def setUp(self):
        super().setUp(ANEL_MESSAGE_BYTES="4MiB")
        self.expected = [b"short", b"x" * 3_000_000, b"last"]

    def test_the_resume_option_accepts_lines_up_to_the_message_size_limit(self):
        self.send("--resume", given=text_of(self.expected))
        self.assert_all()

    def test_the_follow_option_accepts_lines_up_to_the_message_size_limit(self):
        self.log.write_bytes(text_of(self.expected))
        sender = self.start("--follow", "app.log", "-H")
        self.expected = [b"app.log:" + line for line in self.expected]
        self.wait_for_all()
        sender.terminate()
        self.assertEqual(sender.wait(), 0, self.stderr())

    def test_an_oversized_line_is_refused_without_being_buffered(self):
        sender = self.start("-")
        for _ in range(200):
            sender.stdin.write(b"y" * 1_000_000)
        sender.stdin.write(b"\n" + text_of(self.expected))
        self.wait_for_all()
        with open(f"/proc/{sender.pid}/status", encoding="ascii") as status:
            peak_kib = int(re.search(r"VmHWM:\s*(\d+)", status.read())[1])
        self.assertLess(peak_kib, 190_000)
        sender.stdin.close()
        self.assertEqual(sender.wait(), 1)
        self.assertIn("the message has 200000000 bytes; the limit is 4194304", self.stderr())


if __name__ == "__main__":
    main()
