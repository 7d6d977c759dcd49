"""The journal of a long-running ring stays within its size limits, so a restarting node has little to read."""

import os
import time
import unittest

from tests.support.load import Load, check, numbers_in
from tests.support.process import BINARIES, Ring, main, report_figure, wait_until

SEGMENT_BYTES = 65536
SETTINGS = {"ANEL_SEGMENT_BYTES": str(SEGMENT_BYTES)}
ROUNDS = 6000
NODES = 3
SEGMENTS = 40       # at most: where a checkpoint takes long, the journal grows meanwhile
CHECKPOINTS = 2 + NODES     # at most: each node may have one below which it still has to remove; a listing is no snapshot


def size_of(path):
    """0: it was trimmed a moment ago."""
    try:
        return os.path.getsize(path)
    except FileNotFoundError:
        return 0


class Journal(unittest.TestCase):
    def test_the_journal_of_a_long_epoch_stays_short(self):
        with Ring(BINARIES, nodes=NODES, settings=SETTINGS) as ring, Load(ring) as load:
            ring.wait_healthy()
            epoch = ring.status(0)["epoch"]

            def checkpoints_keep_up():
                return len(numbers_in(ring, "journal")) < SEGMENTS // 2
            load.start_everywhere(list(range(NODES)), batch=2, filler=200, may_push=checkpoints_keep_up)
            most = {"segments": 0, "bytes": 0, "checkpoints": 0}
            first = max(numbers_in(ring, "journal"))

            def look():
                load.raise_errors()
                segments = numbers_in(ring, "journal")
                sizes = [size_of(os.path.join(ring.data, ".anel", "journal", str(one))) for one in segments]
                for what, now in (("segments", len(segments)), ("bytes", sum(sizes)),
                                  ("checkpoints", len(numbers_in(ring, "checkpoint")))):
                    most[what] = max(most[what], now)
                return ring.status(0)["round"]
            for rounds in range(500, ROUNDS + 1, 500):
                wait_until(lambda: look() >= rounds, f"{rounds} rounds")
            status = ring.status(0)
            self.assertEqual(status["epoch"], epoch, "all of it was one epoch")
            print(f"round {status['round']}, segments from {first} to {max(numbers_in(ring, 'journal'))}; at most {most}")
            self.assertGreater(max(numbers_in(ring, "journal")), first + SEGMENTS, "there was something to trim")
            self.assertLessEqual(most["segments"], SEGMENTS)
            self.assertLessEqual(most["bytes"], SEGMENTS * SEGMENT_BYTES * 2)
            self.assertLessEqual(most["checkpoints"], CHECKPOINTS)

            # Who starts again reads a checkpoint and what is behind it, not the epoch from its beginning.
            ring.nodes[1].kill()
            ring.nodes[1].start()
            load.start("at-who-was-away", [1])
            begun = time.monotonic()
            load.wait_acks(1)
            report_figure("seconds until a node is back", time.monotonic() - begun)
            load.finish()
            ring.wait_healthy()
            check(self, ring, load)


if __name__ == "__main__":
    main()
