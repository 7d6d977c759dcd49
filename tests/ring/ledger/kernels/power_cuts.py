"""Records one run of workload.sh, simulates power cuts at many points in it, and restarts Anel on each resulting disk image."""

import dataclasses
import os
import pickle
import random
import sys
import tempfile
import unittest

from tests.support.harness import SEED
from tests.ring.ledger.kernels import judge
from tests.ring.ledger.kernels.disk import Cut
from tests.ring.ledger.kernels.machine import Machine

# The power fails right after the first of each of these marks: then a sync that is missing has had no time to happen.
PROMISES = ("acked", "backup", "key", "signed", "reader", "resumed", "signing_key")
EVENTS = (*PROMISES, "read", "followed", "recycled", "archived", "pruned")


@dataclasses.dataclass
class Recording:
    file_system: str
    empty: list  # the writes of mkfs
    intervals: list
    history: dict

    def marks(self, start=0, end=None):
        return [mark for interval in self.intervals[start:end] for mark in interval.marks]

    def interval_of(self, word, number=None):
        """Of the first such mark."""
        return next(index for index, interval in enumerate(self.intervals)
                    if any(mark[0] == word and number in (None, mark[1]) for mark in interval.marks))

    def choose_cuts(self, count):
        """Up to half of them follow a promise. Each of the others is in its own part of the run."""
        chance = random.Random(SEED)
        cuts = [Cut(self.interval_of(word)) for word in PROMISES[:count // 2]]
        first, parts = self.interval_of("begin"), count - len(cuts)
        for part in range(parts):
            interval = first + int((part + chance.random()) / parts * (len(self.intervals) - first))
            cuts.append(Cut(interval, chance.choice([0, 0.25, 0.5, 0.75, 1]), chance.getrandbits(32)))
        return cuts


class CutsTest(unittest.TestCase):
    """The tests of one class share a guest."""

    RELEASE = None
    MODULES = ["btrfs", "xfs", "f2fs"]
    rows = []  # for print_table()

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.machine = cls.enterClassContext(Machine(folder, cls.RELEASE, modules=cls.MODULES))
        cls.recordings = {}

    def run_on_new_disk(self, script, file_system, **variables):
        """@return (the writes of mkfs, the script's reports)"""
        empty = self.machine.drive.format(file_system)
        self.machine.drive.fill(empty)
        reports = self.machine.run_script(script, file_system, **variables)
        self.assertEqual(reports["script"].code, 0, (reports["mount"].output + reports["script"].output).decode())
        return empty, reports

    def record(self, file_system):
        if file_system not in self.recordings:
            empty, reports = self.run_on_new_disk("workload.sh", file_system)
            recording = Recording(file_system, empty, self.machine.drive.intervals(), judge.messages_in(reports["history"]))
            self.assertEqual(set(EVENTS) - dict(recording.marks()).keys(), set(), "this never happened in the recording")
            self.recordings[file_system] = recording
        return self.recordings[file_system]

    def restart(self, recording, cut, told_until=None):
        """told_until: the last interval whose promises count, if it is not that of the cut. @return (faults, reports)"""
        end = (told_until or cut.interval) + 1
        before, after = recording.marks(end=end), recording.marks(start=end)
        self.machine.drive.fill(recording.empty + cut.writes(recording.intervals))
        reports = self.machine.run_script("restart.sh", recording.file_system, MARKS=" ".join(dict(before)))
        return list(judge.faults(reports, before, after, recording.history)), reports

    def check_cuts(self, file_system, count):
        if "ANEL_CUT" in os.environ:
            return self.replay(os.environ["ANEL_CUT"])
        recording = self.record(file_system)
        cuts = recording.choose_cuts(int(os.environ.get("ANEL_TURNS", count)))
        failed = {number: faults for number, cut in enumerate(cuts) if (faults := self.restart(recording, cut)[0])}
        self.rows.append((file_system, self.machine.version, len(cuts), len(failed)))
        if failed:
            # No two runs write the same, so the seed alone does not bring a cut back.
            with tempfile.NamedTemporaryFile(prefix="anel-cuts-", delete=False) as file:
                pickle.dump((recording, cuts), file)
            lines = [f"cut {number}, after {cuts[number].interval} of {len(recording.intervals) - 1} flushes: {fault}"
                     for number, faults in failed.items() for fault in faults]
            self.fail("\n".join([f"{len(failed)} of {len(cuts)} cuts with faults (ANEL_SEED={SEED})", *lines,
                                 f"To see one again: PYTHONPATH=.:client/python ANEL_CUT={file.name}:{min(failed)} {sys.executable} {sys.argv[0]} "
                                 + self.id().removeprefix("__main__.")]))

    def check_first_syncs(self, file_system, count):
        """Cuts the power right after each ack of first_syncs.sh."""
        drive = self.machine.drive
        empty, _ = self.run_on_new_disk("first_syncs.sh", file_system, MESSAGES=count)
        recording, lost = Recording(file_system, empty, drive.intervals(), {}), []
        for sequence in range(1, count + 1):
            drive.fill(empty + Cut(recording.interval_of("acked", sequence)).writes(recording.intervals))
            if sequence not in judge.messages_in(self.machine.run_script("read.sh", file_system)["found"]):
                lost.append(sequence)
        self.assertEqual(lost, [], judge.LOST)

    def replay(self, name):
        path, number = name.rsplit(":", 1)
        with open(path, "rb") as file:
            recording, cuts = pickle.load(file)
        cut = cuts[int(number)]
        faults, reports = self.restart(recording, cut)
        print(f"\n{cut}, after these marks: {dict(recording.marks(end=cut.interval + 1))}")
        for what, (code, output) in reports.items():
            print(f"--- {what}, code {code}", *(line[:300] for line in output.decode(errors="replace").splitlines()[-10:]),
                  sep="\n")
        self.assertEqual(faults, [])
