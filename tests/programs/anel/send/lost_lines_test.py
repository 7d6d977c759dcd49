"""After a restore of the ring, `anel send --resume` and `--follow` send the lost lines again, if they still have them."""

import gzip
import shutil

from tests.support.process import TIMEOUT, main, wait_until
from tests.support.resume import ResumeTest, text_of


class WithBackup(ResumeTest):
    def back_up(self):
        shutil.rmtree(self.home / "backup", ignore_errors=True)
        self.ring.anel("backup", self.ring.data, self.home / "backup").check_returncode()

    def restore(self):
        self.ring.restore(self.home / "backup")
        self.ring.wait_healthy()

    def stop(self, sender, code=0):
        sender.terminate()
        self.assertEqual(sender.wait(TIMEOUT), code, self.stderr())


class Resume(WithBackup):
    MODE = ("--resume", "--file", "app.log")

    def test_a_file_and_a_pipe_send_what_is_lost_after_each_restore(self):
        for mode in self.MODE, ("--resume", "-"):
            self.write(2)
            self.send()
            self.back_up()
            for lost in 3, 7:
                self.write(3)
                self.send()
                self.restore()
                self.write(1)
                said = self.send(mode=mode, given=self.log.read_bytes())
                self.assertIn(f"restored without the last {lost} messages; sending the lost lines again", said)
                self.assert_all()
            self.assertEqual(self.send(), "")

    def test_a_restore_from_before_the_first_run_or_the_last_start_stops_nobody(self):
        self.back_up()
        self.write(2)
        self.send()
        self.restore()
        self.send()
        self.back_up()
        self.send()
        self.restore()
        self.write(1)
        self.assertEqual(self.send(), "")
        self.assert_all()

    def test_pieces_line_ends_and_an_unfinished_line_come_back_as_they_were(self):
        self.setUp(ANEL_MESSAGE_BYTES="1024")
        self.back_up()
        self.log.write_bytes(b"\xef\xbb\xbfone\r\n" + b"x" * 5000 + b"\n\n" + (b"many " * 100 + b"\n") * 12_000 + b"y" * 3000)
        self.send("--finished")
        self.expected = self.ring.output().messages
        self.restore()
        self.send("--finished")
        self.assert_all()

    def test_a_batch_that_a_crash_has_split_is_sent_again_once(self):
        self.back_up()
        sender = self.start_with_session(mode=("--resume", "-"))

        def give():
            sender.stdin.write(text_of(lines := self.write(5)))
            return lines
        self.kill_before_ack(sender, give, 2)
        self.log.rename(self.logs / "whole")
        for _ in range(2):
            self.send(mode=("--resume", "-"), given=(self.logs / "whole").read_bytes())
            self.assert_all()
            self.restore()

    def test_changed_lines_are_not_sent_in_the_place_of_the_lost_ones(self):
        self.write(2)
        self.send()
        self.back_up()
        self.write(2, expected=False)
        self.send()
        self.restore()
        self.log.write_bytes(self.log.read_bytes().replace(b"line 4", b"line X"))
        for _ in range(2):
            self.assertRegex(self.send(code=3),
                             "lost: .*no longer has the lost lines\nwhat to do: [^;]*--restart-at 3 sends the 2 lost ")
            self.assert_all()
        self.send("--restart-at", "3")
        self.send()
        self.expected += [b"line 3", b"line X"]
        self.assert_all()

    def test_a_running_sender_on_a_pipe_asks_for_its_input_again(self):
        self.back_up()
        sender = self.start_with_session(mode=("--resume", "-"))
        sender.stdin.write(text_of(self.write(2)))
        wait_until(lambda: self.state()["count"] == 2, "the lines are acked")
        self.restore()
        self.assertEqual(sender.wait(TIMEOUT), 3)
        self.assertIn("run the same command again", self.stderr())
        self.send(mode=("--resume", "-"), given=self.log.read_bytes())
        self.assert_all()


class Follow(WithBackup):
    MODE = ("--follow", "app.log", "--follow", "other.log")

    def write_and_wait(self, *names):
        for name in names:
            self.write(2, self.logs / name)
            self.wait_for_all()

    def test_a_running_sender_repeats_the_lines_of_several_logs_in_their_order(self):
        sender = self.start_with_session()
        self.write_and_wait("app.log", "other.log")
        self.back_up()
        self.write_and_wait("app.log", "other.log", "app.log")
        self.log.rename(self.logs / "app.log.1")
        self.write_and_wait("app.log")
        for _ in range(2):
            self.restore()
            self.write_and_wait("other.log")
        self.stop(sender)
        self.assert_all()
        self.assertEqual(self.stderr().count("sending the lost lines again"), 2)

    def test_lost_lines_are_found_in_an_archive_but_not_made_up(self):
        self.back_up()
        sender = self.start_with_session()
        self.write_and_wait("app.log")
        self.stop(sender)
        (self.logs / "app.log.1.gz").write_bytes(gzip.compress(self.log.read_bytes()))
        self.log.unlink()
        self.restore()
        sender = self.start_with_session()
        self.write_and_wait("app.log")
        self.stop(sender)
        (self.logs / "app.log.1.gz").unlink()
        self.restore()
        self.assertIn("the input no longer has the lost lines", self.send(code=3))
        self.send("--restart-at", "acked")
        self.expected = []
        self.start_with_session()
        self.write_and_wait("app.log")


if __name__ == "__main__":
    main()
