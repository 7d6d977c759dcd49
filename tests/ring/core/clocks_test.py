"""Uses libfaketime to test nodes whose wall clocks are off by a year or jump ahead by weeks."""

import glob
import os
import pathlib
import sys
import tempfile

from tests.support.process import BINARIES, Ring, main, push_text, wait_until
from tests.support.reading import ReadingTest, run

LIBRARIES = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")


class Clocks(ReadingTest):
    def ring_with_clocks(self, days, **settings):
        """@param days  by which the clock of each node is ahead"""
        ring = Ring(BINARIES, nodes=len(days), settings=settings)
        self.clocks = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="anel-clocks-")))
        for node in ring.nodes:
            node.environment.update(LD_PRELOAD=LIBRARIES[0], FAKETIME_TIMESTAMP_FILE=str(self.clocks / str(node.id)),
                                    FAKETIME_NO_CACHE="1", FAKETIME_DONT_FAKE_MONOTONIC="1", NO_FAKE_STAT="1")
        self.set_clocks(days)
        self.enterContext(ring).wait_healthy()
        return ring

    def set_clocks(self, days):
        for node, ahead in enumerate(days):
            (self.clocks / "new").write_text(f"{ahead:+}d\n")
            (self.clocks / "new").rename(self.clocks / str(node))

    def test_a_clock_error_of_a_year_is_reported_and_barely_affects_retention(self):
        for off, word in (-365, "behind"), (365, "ahead of"):
            ring = self.ring_with_clocks([0, off], ANEL_RETENTION_DAYS="6")
            code, shown, _ = run("status", "--nodes", ring.addresses())
            self.assertEqual(code, 1)
            self.assertIn(f"{ring.nodes[1].port}: its clock is 365 days {word}", shown.decode())
            self.assertEqual(shown.count(b"its clock"), 1)
            for day in range(10):
                self.set_clocks([day, day + off])
                for node in 3 * (5 * [0] + 5 * [1]):  # so that each node writes several rounds in a row
                    push_text(ring, node, str(day))
            wait_until(lambda ring=ring: not os.path.exists(os.path.join(ring.data, "output.000001.txt")), "old files go")
            ring.stop()
            self.assertLessEqual(int(self.run_ok("read", ring.data, "--raw", "--count", 1)), 4)
            newest = max(glob.glob(os.path.join(ring.data, "output.0*")))
            self.assertLessEqual(int(newest.split(".")[-2]), 2 * 11)  # midnight may pass, too

    def test_anel_prune_warns_when_weekly_files_exceed_the_retention_period(self):
        ring = self.ring_with_clocks([-70], ANEL_OUTPUT_SECONDS="1w")
        for day in range(-70, 1, 7):
            self.set_clocks([day])
            push_text(ring, 0, str(-day))
        code, _, said = run("prune", ring.data, "--retention-days", "7")
        self.assertEqual(code, 0)
        self.assertIn(f"is {int(self.run_ok('read', ring.data, '--raw', '--count', 1))} days old, not 7", said)


if __name__ == "__main__":
    if not LIBRARIES:
        print("skipped: it needs libfaketime: ./dev install libfaketime")
        sys.exit(77)
    main()
