"""With hundreds of rotated files, a node does not list them at every rotation. Its maintenance must still be complete."""

import json
import pathlib

from tests.support.process import main, wait_until
from tests.support.reading import ReadingTest, SingleNodeRing, numbered

ROTATED = 300  # a sweep is due while output.txt has an even number, and it has 301 now


class LongSeries(ReadingTest):
    def setUp(self):
        self.ring = self.enterContext(SingleNodeRing("jsonl", ANEL_OUTPUT_BYTES="1", ANEL_OUTPUT_SECONDS_MIN="0"))
        self.data = pathlib.Path(self.ring.data)
        for message in numbered(1, ROTATED + 1):  # each but the first causes a rotation
            self.ring.write([message])
        wait_until(self.ring.file(ROTATED).exists, "the files are rotated")
        self.assertFalse(self.ring.file(ROTATED + 1).exists())

    def count(self, pattern):
        return len(list(self.data.glob(pattern)))

    def test_all_files_are_compressed_and_indexed_and_a_gap_is_reported_after_a_start(self):
        self.run_ok("settings", self.data, "--compress", "zstd")
        wait_until(lambda: self.count("output.0*") == self.count(".anel/words2/[0-9]*") == ROTATED, "all are indexed")
        self.assert_reads(self.ring, [], numbered(1, ROTATED + 1))
        self.ring.stop()
        (self.data / "output.000150.txt.zst").unlink()
        (self.data / ".anel/words2/100").unlink()
        self.ring.start()
        wait_until(lambda: "output.000150.txt is missing" in json.dumps(self.ring.status(0)), "the gap is reported")
        wait_until((self.data / ".anel/words2/100").exists, "the word index is back")

    def test_retention_deletes_at_once_and_a_later_sweep_removes_leftovers(self):
        leftover = self.data / ".output.000007.00000000000000ff"
        leftover.touch()
        bytes_per_file = 2 * 4096  # a block of text, and one of the index
        self.run_ok("settings", self.data, "--yes", "--retention-bytes", (ROTATED - 10) * bytes_per_file)
        wait_until(lambda: not self.ring.index(10).exists(), "the oldest files are deleted")
        self.assertTrue(self.ring.file(20).exists())
        self.ring.write(numbered(ROTATED + 2, ROTATED + 2))
        wait_until(lambda: not leftover.exists() and self.count(".anel/index/*.last") == 1, "the folders are swept")
        self.run_ok("verify", self.data)


if __name__ == "__main__":
    main()
