"""`anel read -c` without a filter reads no text if it need not, and always gives the number that reading would."""

import os
import pathlib
import random
import shutil

from tests.support.harness import SEED
from tests.support.process import main
from tests.support.reading import ReadingTest, SingleNodeRing, change, json_rows, numbered, remove_on_purpose, run


class Counting(ReadingTest):
    def setUp(self):
        super().setUp()
        self.ring = self.enterContext(SingleNodeRing("jsonl"))
        for first in range(1, 25, 2):
            self.ring.write(numbered(first, first + 1))
            if first % 6 == 5 and first < 20:
                self.ring.rotate()

    def check(self, *sources):
        """Compares random selections with what is printed for them, errors included."""
        dice = random.Random(SEED)
        for where in sources or self.ring.sources():
            times = [row["time"] for row in json_rows(run("read", where, "--json", "--sequence", "19..")[1])]
            selections = [[], ["-n", 5], ["--since", times[2]], ["--until", times[3]], ["--count", 4]]
            selections += [["--sequence", "{}..{}".format(*sorted(dice.choices(range(1, 28), k=2)))] for _ in range(15)]
            for options in selections:
                code, printed, errors = run("read", where, "--raw", *options)
                counted, count = run("read", where, "-c", *options), printed.count(b"\n")
                self.assertEqual((counted[0], counted[2]), (code or int(count == 0), errors), (where, options))
                self.assertIn(counted[1], [b"%d\n" % count, *[b""] * bool(errors)], (where, options))

    def erase(self):
        self.run_ok("erase", self.ring.data, "--sequence", "5..8", "--reason", "test", "--yes")

    def test_an_intact_log_is_counted_without_its_text(self):
        self.check()
        self.ring.file(2).write_bytes(b"")
        self.assertEqual(self.run_on_sources(self.ring, "-c"), (0, b"24\n", ""))

    def test_deleted_and_missing_files(self):
        remove_on_purpose(self.ring.file(1))
        self.check()
        self.ring.file(3).unlink()
        self.check()

    def test_an_accepted_loss(self):
        self.ring.stop()
        change(self.ring.file(2), b"message 9", b"message 8")
        self.run_ok("repair", "--adopt", self.ring.data)
        self.ring.start()
        self.ring.write(numbered(25, 26))
        self.check()
        self.assertEqual(run("read", self.ring.data, "-c")[:2], (1, b"24\n"))

    def test_erased_messages_also_in_a_backup_that_still_has_them(self):
        backup = pathlib.Path(self.ring.folder, "backup")
        self.run_ok("backup", "--update", self.ring.data, backup)
        away = backup.rename(backup.with_name("away"))
        self.assertEqual(run("erase", self.ring.data, "--sequence", "5..8", "--reason", "test", "--yes")[0], 1)
        away.rename(backup)
        self.run_ok("backup", "--update", self.ring.data, backup)
        self.check(*self.ring.sources(), backup)

    def test_erased_messages_after_a_rebuild_from_the_text(self):
        self.erase()
        self.ring.stop()
        copy = os.path.join(self.ring.folder, "copy")
        shutil.copytree(self.ring.data, copy, ignore=shutil.ignore_patterns(".*"))
        self.run_ok("repair", "--adopt", copy)
        self.check(copy)
        self.assertEqual(self.run_ok("read", copy, "-c"), b"21\n")


if __name__ == "__main__":
    main()
