"""Uses strace to kill `anel send --follow` at each system call, and to check that it syncs its state before it pushes."""

import itertools
import os
import re
import shutil
import signal
import subprocess

from tests.support.process import main, skip_file, wait_until
from tests.support.resume import ResumeTest


class SystemCalls(ResumeTest):
    MODE = ("--follow", "app.log")

    def start_traced(self, *options, **others):
        """Only the main thread is traced. The process that is returned is the sender itself."""
        self.trace = self.home / "trace"
        return self.start(before=["strace", "-D", "-y", "-o", self.trace, *options], **others)

    def test_a_kill_at_any_system_call_causes_no_loss_or_duplicates(self):
        for call in "pwritev", "fdatasync", "rename", "fsync":
            for number in itertools.count(1):
                self.write(2)
                if self.state_file.exists():  # before that, a rotated file is an old one
                    self.log.rename(self.logs / f"app.log.{20260000 + self.written}")
                self.write(2)
                before = self.state()["runs"]
                sender = self.start_traced("-e", f"inject=/^{call}:signal=KILL:when={number}").may_exit(-signal.SIGKILL)

                def has_all():
                    state = self.state()
                    return state["runs"] != before and state["durable"] == len(self.expected)
                wait_until(lambda: sender.poll() is not None or has_all(), "the sender is killed, or has sent all")
                sender.terminate()
                if sender.wait() != -signal.SIGKILL:
                    self.assertEqual((sender.returncode, number > 1), (0, True), self.stderr())
                    break
                self.assertNotIn("possible loss", self.stderr())
                sender = self.start_with_session()
                self.wait_for_all()
                sender.kill()
                sender.wait()
        self.assert_all()

    def test_the_sender_syncs_the_log_and_its_state_before_pushing(self):
        resume = ("--resume", "--file", "app.log")
        self.write(2)
        # The first save of a run replaces the state file, with fsync. The calls of fdatasync follow: the state with its
        # session epoch, the state of a run that has begun, the source, the batch.
        for number, file in (3, "app.log"), (4, "tea.state"):
            sender = self.start_traced("-e", f"inject=fdatasync:error=EIO:when={number}", mode=resume)
            self.assertNotEqual(sender.wait(), 0)
            self.assertRegex(self.stderr(), f"cannot sync .*{file}( to disk)?: Input/output error")
            self.assertEqual(self.ring.output().messages, [])
        self.send(mode=resume)
        self.assert_all()

    def test_the_sender_syncs_the_folder_before_a_newly_rotated_log(self):
        """Otherwise a power cut leaves f2fs with only one of the two files (Linux 6.1 and 6.12)."""
        self.write(2)
        sender = self.start_traced("-e", "trace=fsync,fdatasync")
        self.wait_for_all()
        self.log.rename(self.logs / "app.log.1")
        self.write(2)
        self.wait_for_all()
        sender.terminate()
        sender.wait()
        wait_until(lambda: "+++" in self.trace.read_text(), "strace has written all")
        synced = re.findall(r"/(logs|app\.log)>", self.trace.read_text())
        self.assertEqual([name for name, _ in itertools.groupby(synced)], ["logs", "app.log", "logs", "app.log"])


if __name__ == "__main__":
    if not shutil.which("strace") or subprocess.call(["strace", "-o", os.devnull, "true"]) != 0:
        skip_file("strace is missing, or may not trace here")
    main()
