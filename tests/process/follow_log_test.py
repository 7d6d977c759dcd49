"""`anel send --follow` writes each line of a log once, across rotations and restarts, and says when it cannot know."""

import gzip
import os
import shutil
import signal
import types

from common import is_stopped, main, wait_until
from parts.resuming import Sending


class Follow(Sending):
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
        self.sender = self.start_welcomed()
        self.wait_for_all()

    def stop(self, losses=0):
        self.wait_for_all()
        wait_until(lambda: not self.state()["batches"], "the sender has its acks")
        self.sender.terminate()
        code = self.sender.wait()
        self.assertEqual((code, self.said().count("possible loss: ")), (3 if losses else 0, losses), self.said())
        said = self.said()
        self.errors.write_bytes(b"")
        self.assert_all()
        return said

    def freeze(self):
        self.sender.send_signal(signal.SIGSTOP)
        wait_until(lambda: is_stopped(types.SimpleNamespace(process=self.sender)), "the sender is stopped")

    def test_a_log_is_followed_through_rotations_and_its_old_files_are_not_sent(self):
        self.write(5, self.rotated(1), expected=False)
        self.follow()
        for _ in range(8):
            self.rotate(keep=2)
            self.write(20)
            self.wait_for_all()
        self.assertIn("1 files were rotated before this first run", self.stop())

    def test_files_that_were_rotated_while_the_sender_was_away_are_sent_in_their_order(self):
        self.follow()
        for rotations in 1, 3, 0, 3:
            self.stop()
            self.write(2)
            for _ in range(rotations):
                self.rotate(keep=3)
                self.write(2)
            self.follow()
        self.stop()

    def test_more_files_may_have_been_rotated_than_a_process_may_usually_open(self):
        self.follow()
        self.stop()
        for day in range(40):
            self.log.rename(self.logs / f"app.log-{20260100 + day}")
            self.write(1)
        self.sender = self.start_welcomed(before=["prlimit", "--nofile=40:1000"])
        self.wait_for_all()
        wait_until(lambda: len(self.state()["files"]) == 5, "only four finished files stay open")
        self.stop()

    def test_rotated_files_may_have_dates_also_before_the_extension(self):
        self.follow()
        self.stop()
        for name in "app.log-20260130", "app.log.2026-01-31_23", "app-2026-02-01T12-00-00.000.log":
            self.log.rename(self.logs / name)
            self.write(2)
        self.write(1, self.logs / "app-errors.log", expected=False)
        self.follow()
        self.stop()

    def test_a_sender_is_killed_with_lines_of_several_files_in_flight(self):
        def give():
            lines = self.write(3)
            self.rotate()
            return lines + self.write(3)
        for written in 0, 2, 3, 5:
            self.follow()
            self.kill_with_a_batch_open(self.sender, give, written)
            self.rotate()
            self.write(1)
        self.follow()
        self.stop()

    def test_a_writer_may_go_on_in_the_renamed_file(self):
        self.follow()
        self.rotate()
        for path in self.rotated(1), self.log, self.rotated(1), self.log:
            self.write(2, path)
            self.wait_for_all()
        self.stop()
        self.write(2, self.rotated(1))
        self.follow()
        self.stop()

    def test_a_finished_file_that_grows_and_is_removed_is_read_to_its_end(self):
        self.follow()
        self.rotate()
        self.write(2)
        wait_until(lambda: self.state()["files"][0]["finished"], "the old file is finished")
        self.wait_for_all()
        self.freeze()
        self.write(2, self.rotated(1))
        self.rotated(1).unlink()
        self.sender.send_signal(signal.SIGCONT)
        self.stop()

    def test_what_the_log_has_at_a_signal_is_sent(self):
        self.follow()
        self.freeze()
        self.write(2)
        self.rotate()
        self.write(2)
        self.sender.terminate()
        self.sender.send_signal(signal.SIGCONT)
        if self.sender.wait() == 1:  # a busy machine has taken more than two seconds
            self.assertIn("the same command sends the rest", self.said())
        elif self.sender.returncode != 3 or "have no ack" not in self.said():
            self.assertEqual(self.sender.returncode, 0)
            self.assert_all()

    def test_half_a_line_waits_for_its_end_until_a_newer_file_has_text(self):
        self.follow()
        with self.log.open("ab", buffering=0) as old:
            old.write(b"whole\nhalf")
            self.expected += [b"whole"]
            self.stop()
            self.follow()
            self.rotate()
            old.write(b" and rest\nnever ended")
        self.expected += [b"half and rest", b"never ended"]
        self.write(1)
        self.stop()

    def test_each_copytruncate_is_reported_and_the_rest_is_read_from_the_copy(self):
        def copy_and_truncate(number):
            self.write(2)
            shutil.copy(self.log, self.rotated(number))
            os.truncate(self.log, 0)
            self.write(10 * number)  # longer than before
        self.follow()
        for number in 1, 2:
            self.freeze()
            copy_and_truncate(number)
            self.sender.send_signal(signal.SIGCONT)
            self.wait_for_all()
        self.assertIn("app.log was truncated or rewritten after line 3; the rest is read from app.log.1", self.stop(2))
        copy_and_truncate(3)
        self.follow()
        self.stop(losses=1)

    def test_a_truncation_without_a_copy_is_reported(self):
        self.follow()
        os.truncate(self.log, 0)
        wait_until(lambda: "is read from its beginning" in self.said(), "the truncation is reported")
        self.write(1)
        self.stop(losses=1)

    def test_a_truncation_is_reported_even_if_no_line_of_the_file_was_counted(self):
        self.follow()
        self.rotate()
        wait_until(lambda: len(self.state()["files"]) == 2, "the new file is known")
        self.stop()
        self.write(2, expected=False)
        shutil.copy(self.log, self.logs / "app.log-20260131")
        os.truncate(self.log, 0)
        self.follow()
        self.assertIn("app.log-20260131 has appeared, and is not read", self.said())
        self.kill_with_a_batch_open(self.sender, lambda: self.write(2, expected=False), 0)
        os.truncate(self.log, 0)
        self.write(3)
        self.follow()
        self.assertIn("lines that were read and not sent are no longer in app.log", self.said())

    def test_a_copy_beside_the_log_is_not_sent(self):
        self.follow()
        shutil.copy(self.log, self.logs / "app.log.20260131")
        wait_until(lambda: self.state()["passed_over"], "the copy is seen")
        self.rotate()
        self.write(1)
        self.stop()

    def test_the_copy_that_renamecopy_makes_is_not_sent(self):
        self.follow()
        self.freeze()
        self.log.rename(self.logs / "app.log.1.tmp")
        shutil.copy(self.logs / "app.log.1.tmp", self.rotated(1))
        (self.logs / "app.log.1.tmp").unlink()
        self.write(2)
        self.sender.send_signal(signal.SIGCONT)
        self.assertIn("app.log.1 has appeared, and is not read", self.stop(losses=1))

    def test_a_file_that_was_compressed_while_the_sender_was_away_is_reported_and_later_ones_are_sent(self):
        self.follow()
        self.stop()
        self.write(2, expected=False)
        for _ in range(2):
            self.rotate()
            self.write(2)
        (self.logs / "app.log.2.gz").write_bytes(gzip.compress(self.rotated(2).read_bytes()))
        self.rotated(2).unlink()
        self.follow()
        self.assertIn("is gone, compressed or moved away; it was read up to line 3", self.stop(losses=1))
        self.follow()
        self.stop()

    def test_a_file_that_came_and_went_is_reported(self):
        def lose_one():
            self.rotate()
            self.write(2, expected=False)
            self.rotate()
            self.rotated(1).unlink()
            self.write(2)
        self.follow()
        self.freeze()
        lose_one()
        self.sender.send_signal(signal.SIGCONT)
        self.assertIn("1 of the files that had the name app.log went away", self.stop(losses=1))
        lose_one()
        self.follow()
        self.assertIn("app.log.1 is not there", self.stop(losses=1))

    def test_a_file_that_got_a_strange_name_is_read_to_its_end_but_others_may_have_followed(self):
        self.follow()
        self.stop()
        self.write(2)
        self.log.rename(self.logs / "yesterday")
        self.write(2)
        self.follow()
        self.assertIn("a name that does not tell", self.stop(losses=1))

    def test_an_open_file_that_is_removed_is_read_to_its_end_and_is_no_loss(self):
        self.follow()
        self.freeze()
        self.write(2)
        self.log.unlink()
        self.write(2)
        self.sender.send_signal(signal.SIGCONT)
        self.wait_for_all()
        wait_until(lambda: len(self.state()["files"]) == 1, "the removed file is closed")
        self.stop()

    def test_a_log_may_come_late_also_with_its_folder_or_behind_a_link(self):
        self.log.unlink()
        self.expected = []
        self.log.symlink_to("../later/true.log")
        self.follow()
        self.assertIn("app.log is not there yet", self.said())
        (self.home / "later").mkdir()
        self.write(2)
        self.wait_for_all()
        (self.home / "later" / "true.log").rename(self.home / "later" / "true.log.1")
        self.write(2)
        self.stop()

    def test_a_log_is_found_again_when_its_folder_or_a_link_above_it_is_replaced(self):
        current = self.home / "current"
        current.symlink_to(".")
        self.MODE = ("--follow", str(current / "logs" / "app.log"))
        self.follow()
        self.log.unlink()
        (self.logs / "app.log.old").touch()
        wait_until(lambda: self.state()["passed_over"], "the folder was listed without the log")
        (self.logs / "app.log.old").unlink()
        wait_until(lambda: not self.state()["passed_over"], "the empty folder was listed")
        self.logs.rmdir()
        self.logs.mkdir()
        self.write(2)
        self.wait_for_all()
        (self.home / "release" / "logs").mkdir(parents=True)
        (self.home / "link").symlink_to("release")
        (self.home / "link").rename(current)
        self.write(2, current / "logs" / "app.log")
        self.stop()

    def test_a_follower_waits_for_its_ring_and_misses_no_rotation_meanwhile(self):
        self.ring.nodes[0].kill()
        self.sender = self.start("--timeout", "0.1")
        wait_until(lambda: "waiting for the ring" in self.said(), "it says that it waits")
        self.rotate()
        self.write(2)
        self.ring.nodes[0].start()
        self.stop()

    def test_a_follower_can_be_told_where_to_begin(self):
        self.send("--restart-at", "3")
        self.expected = self.expected[2:]
        self.rotate()
        self.write(3)
        self.follow()
        self.stop()


if __name__ == "__main__":
    main()
