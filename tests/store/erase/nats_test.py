"""A ring on NATS cannot erase, and the way out that `anel erase` prints works."""

import os
import re
import shutil

from tests.nats.cluster import NatsRing
from tests.support.erasure import files_with
from tests.support.process import BINARIES, Ring, main
from tests.support.reading import ReadingTest, run


class WayOut(ReadingTest):
    def test_the_log_is_erased_on_one_machine_and_moves_to_a_new_stream(self):
        ring = self.enterContext(NatsRing(BINARIES, settings={"ANEL_FORMAT": "jsonl"}))
        ring.wait_healthy()
        self.run_ok("send", "--nodes", ring.addresses(), "hunter2", "innocent")
        ring.wait_same(2)
        erase = ["--sequence", 1, "--reason", "why", "--yes"]
        code, _, errors = run("erase", ring.data_of(0), *erase)
        self.assertEqual(code, 2)
        ring.stop()
        with Ring(BINARIES, 1, settings={"ANEL_FORMAT": "jsonl"}) as single:
            single.stop()
            shutil.rmtree(single.data)
            for command in re.search(r"run: anel (backup .*); anel (restore .*?)\. Start", errors).groups():
                self.run_ok(*command.replace("COPY", os.path.join(single.folder, "copy")).replace("SINGLE", single.data).split())
            single.start()
            single.wait_healthy()
            self.run_ok("erase", single.data, *erase, "--also", os.path.join(single.folder, "copy"))
            single.stop()
            folders = [ring.data_of(node.id) for node in ring.nodes]
            for folder in folders:
                shutil.rmtree(folder)
            self.run_ok("migrate", single.data, *folders)
        for node in ring.nodes:
            node.environment["ANEL_LEDGER"] += "-erased"
        Ring.start(ring)
        self.run_ok("send", "--nodes", ring.addresses(), "later")
        ring.wait_same(4)
        self.assertEqual(self.run_ok("read", folders[1], "--raw", "--exclude", "anel_erased"), b"innocent\nlater\n")
        self.assertEqual(files_with(b"hunter2", *folders), [])


if __name__ == "__main__":
    main()
