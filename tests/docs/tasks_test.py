"""Follows the guides on workers and on sizing, and the assignment's example of a vote."""

import os
import pathlib
import re
import subprocess
import sys

from tests.docs import guide_runner
from tests.support.process import BINARIES, Ring, main, wait_until
from tests.support.reading import ReadingTest, SingleNodeRing
from tests.support.ring import Dealer


def blocks(guide, language):
    return [text for _, kind, text in guide_runner.blocks(guide) if kind == language]


class Tasks(ReadingTest):
    def run_workers(self, ring, count, last):
        """Returns what each worker has handled by the time that all names have reached the message `last`."""
        program, = blocks("workers", "python")
        workers = [self.enterContext(subprocess.Popen([sys.executable, "-c", program, ring.feed(0), str(index), str(count)],
                                                      stdout=subprocess.PIPE)) for index in range(count)]
        try:
            wait_until(lambda: len(re.findall(rf"-of-{count} +{last} ", ring.anel("reader", "list", ring.data).stdout)) == count,
                       "the workers have caught up", step=0.1)
        finally:
            for worker in workers:
                worker.kill()
        return [[int(line) for line in worker.stdout] for worker in workers]

    def test_workers_share_a_log_also_after_their_number_has_changed(self):
        ring = self.enterContext(SingleNodeRing("jsonl"))
        ring.write([b"%d" % number for number in range(1, 42)])
        self.assertEqual(self.run_workers(ring, 3, 41), [list(range(first, 42, 3)) for first in (3, 1, 2)])
        ring.write([b"%d" % number for number in range(42, 50)])
        subprocess.run(["sh", "-ec", blocks("workers", "sh")[-1]], check=True,
                       env={"PATH": f"{BINARIES}:{os.environ['PATH']}", "ANEL_DATA": ring.data})
        self.assertEqual(self.run_workers(ring, 4, 49), [[44, 48], [45, 49], [42, 46], [43, 47]])
        self.assertNotIn("-of-3", ring.anel("reader", "list", ring.data).stdout)

    def test_the_sizing_guide_predicts_the_lines_and_the_index(self):
        overhead, per_round = map(int, re.search(r"(?s)about (\d+) more.*?(\d+) for each round", guide_runner.page("sizing")).groups())
        ring = self.enterContext(SingleNodeRing("jsonl"))
        with Dealer(ring, 0, "ten--bytes", 1) as client:
            client.hello()
            for number in range(1, 201):
                client.push(number, [[1799150123456789, b"x" * 400]])
                client.receive_ack(number)
        ring.rotate()
        self.assertAlmostEqual(pathlib.Path(ring.file(1)).stat().st_size / 200 / (400 + 10 + overhead), 1, delta=0.05)
        self.assertAlmostEqual(ring.index(1).stat().st_size / 200 / per_round, 1, delta=0.05)

    def test_only_the_first_message_of_a_client_competes(self):
        ring = self.enterContext(Ring(BINARIES, 2, settings={"ANEL_HOP_DELAY_MS": "200"}))
        ring.wait_healthy()
        first, second = (self.enterContext(Dealer(ring, node, f"client {node}", 1)) for node in range(2))
        first.hello()
        second.hello()
        turns = iter(range(1, 1000))

        def one_round():
            turn = next(turns)
            first.push(2 * turn - 1, [[5, b"5"], [1, b"1"]])
            second.push(turn, [[3, b"3"]])
            first.receive_ack(2 * turn)
            second.receive_ack(turn)
            return len(ring.output().rounds[-1]) == 3
        wait_until(one_round, "both nodes bid in one round")
        self.assertEqual(ring.output().messages[-3:], [b"3", b"5", b"1"])


if __name__ == "__main__":
    main()
