"""Runs random operator actions on a single-folder ring: restoring snapshots, backups, stale folders and other rings' data
(see campaign.py).

ANEL_TURNS: so many faults in an order from ANEL_SEED; without it, a few in a fixed order.
"""

import contextlib
import os
import pathlib
import shutil
import unittest

from tests.support.erasure import files_with
from tests.support.process import BINARIES, SEED, Ring, main
from tests.support.ring import request_text
from tests.chaos.campaign import Campaign, freeze, output_of, settings_for
from tests.chaos.decisions import judge_restores
from tests.chaos.history import Outcome, Seen, WentBack, rows_of
from tests.chaos.leaks import judge_erasures
from tests.chaos.snapshot import Snapshot


class OneFolder(Campaign):
    KINDS = ("crash", "take_snapshot", "put_back", "put_back_under_sleeper", "backup", "restore", "start_backup",
             "start_old_folder", "foreign_ring", "restore_damaged", "salvage", "erase", "leak", "restore_in_place", "decide_and_restore")

    def __init__(self, ring, seed):
        super().__init__(ring, seed)
        self.data = ring.data
        self.snapshot = None
        self.keyed = []  # the texts that were sent with an idempotency key

    def retry_keyed(self, ring):
        """@return the sequence that the ring reports for each keyed text."""
        answers = (request_text(ring, self.chance.choice(ring.nodes).id, b"key=" + text.replace(" ", "-").encode(), text.encode())
                   for text in self.keyed)
        return dict(zip(self.keyed, (int(answer.removeprefix("OK ")) for answer in answers)))

    def settle(self, everybody=False):
        """Also repeats every keyed request. The judge finds any that is stored twice."""
        super().settle(everybody)
        self.keyed.append(f"keyed{len(self.keyed)} 1")
        self.events.append(Outcome(self.keyed[-1], "unknown"))
        sequences = self.retry_keyed(self.ring)
        stored = {row["sequence"]: row["message"] for row in rows_of(output_of(self.data))}
        assert all(stored.get(sequence) == text for text, sequence in sequences.items()), f"a key has outlived its message: {sequences}"
        self.events.append(Seen(self.data, output_of(self.data)))

    @contextlib.contextmanager
    def ring_with_losses(self):
        """Yields a stopped ring, for the caller to fill from a new backup, because the judge knows no gaps. Afterwards, a
        retry must get its original sequence if that message can be read, and be stored again if not."""
        self.run_ok("rotate")
        self.backup()
        before = self.retry_keyed(self.ring)
        with Ring(BINARIES, 1, settings={"ANEL_FORMAT": "jsonl"}) as other:
            other.stop()
            shutil.rmtree(other.data)
            yield other
            other.start()
            for text, sequence in self.retry_keyed(other).items():
                def is_at(place):
                    return other.anel("read", other.data, "--sequence", place, "-n", 1, "--raw").stdout == text + "\n"
                assert is_at(sequence), f"the key of {text!r} has outlived its message"
                assert sequence == before[text] or not is_at(before[text]), f"{text!r} is stored twice"

    def damage_text(self, folder):
        """Deletes the oldest file of a backup, or garbles a keyed text, or both."""
        files = sorted(pathlib.Path(folder).glob("output.0*.txt"))
        deletes, garbles = self.chance.choice([(True, False), (False, True), (True, True)])
        victim = self.chance.choice(self.keyed).encode()
        for file in files if garbles else []:
            file.write_bytes(file.read_bytes().replace(victim, victim.upper()))
        if deletes and os.path.exists(f"{folder}/.anel/backup"):
            files[0].unlink()

    def restore_damaged(self):
        with self.ring_with_losses() as other:
            backup = self.backups.pop()
            self.damage_text(backup)
            self.run_ok("restore", "--accept-loss", backup, other.data)

    def salvage(self):
        with self.ring_with_losses() as other:
            self.run_ok("restore", self.backups[-1], other.data)
            self.damage_text(other.data)
            os.unlink(f"{other.data}/.anel/ledger")
            self.run_ok("repair", "--adopt", "--accept-loss", other.data, *self.chance.choice([[], ["--from", self.backups[-1]]]))

    def erase(self):
        """In a restored copy, because the judge knows no erasures. A retry of the erased text must store nothing."""
        self.run_ok("rotate")
        self.backup()
        before = self.retry_keyed(self.ring)
        victim = self.chance.choice(self.keyed)
        with Ring(BINARIES, 1, settings={"ANEL_FORMAT": "jsonl"}) as other:
            other.stop()
            shutil.rmtree(other.data)
            self.run_ok("restore", self.backups[-1], other.data)
            other.start()
            other.wait_healthy()
            # The backups name another source, so they are only named.
            erased = other.anel("erase", other.data, "--sequence", str(before[victim]), "--reason", "chaos", "--yes")
            assert erased.returncode == 1 and "erased 1 message here;" in erased.stdout, erased
            other.stop()
            self.run_ok("repair", "--adopt", other.data, "--from", self.backups[-1])
            other.start()
            assert self.retry_keyed(other) == before, "an erasure has changed the idempotency keys"
            assert not files_with(f'"{victim}"'.encode(), other.data), f"{victim!r} has come back"

    def leak(self):
        """In a ring of its own, because the judge knows no erasures."""
        judge_erasures(self.chance.getrandbits(32), rounds=2)

    def decide_and_restore(self):
        """In a ring of its own, because the judge knows neither keys nor erasures."""
        judge_restores(self.chance.getrandbits(32), rounds=3)

    def restore_in_place(self):
        backup = self.some_backup()
        self.stop(self.nodes)
        self.snapshot = None  # it is of the old files
        self.run_ok("restore", backup, self.data, "--yes")
        self.went_back(is_adopted=True)
        self.ring.start()

    def went_back(self, is_adopted=False):
        self.events.append(WentBack(output_of(self.data), is_adopted))
        self.swapped(self.data)
        self.while_down()

    def take_snapshot(self):
        self.ring.stop()
        self.snapshot = Snapshot(self.data, self.ring.folder)
        self.ring.start()

    def some_snapshot(self):
        if self.snapshot is None:
            self.take_snapshot()
            self.settle()
        return self.snapshot

    def put_back(self):
        snapshot = self.some_snapshot()
        self.stop(self.nodes)
        snapshot.put_back()
        self.went_back()
        self.ring.start()

    def put_back_under_sleeper(self):
        """The operator has overlooked a node that is paused. It wakes with a message waiting."""
        snapshot = self.some_snapshot()
        sleeper, *others = self.chance.sample(self.nodes, len(self.nodes))
        freeze([sleeper])
        self.stop(others)
        snapshot.put_back()
        self.went_back()
        self.start(others)
        self.ring.wait_healthy([node.id for node in others])
        if self.chance.random() < 0.5:
            self.traffic(others)
        self.stale.add(sleeper)
        self.plain.ask([sleeper], meanwhile=sleeper.resume)

    def restore(self):
        """backup.md, "Restore". A machine is replaced by an empty one in this way. @return the old folder."""
        backup = self.some_backup()
        self.stop(self.nodes)
        old = shutil.move(self.data, self.new_name("old"))
        self.snapshot = None  # it is of the old folder
        self.copy(backup, self.data)
        self.run_ok("repair", "--adopt", self.data)
        self.went_back(is_adopted=True)
        self.ring.start()
        return old

    def start_old_folder(self):
        """After a restore the old machine comes back. Nothing can stop its node, but no witness may go there."""
        old = self.restore()
        self.settle()
        self.pass_over(old)


def run(seed, turns, mode="strict"):
    print(f"the operator on one folder: seed {seed}", flush=True)
    with Ring(BINARIES, nodes=3, settings=settings_for(seed) | {"ANEL_MODE": mode}, feeds=True) as ring:
        campaign = OneFolder(ring, seed)
        campaign.run(campaign.deal(turns) if turns else ["put_back", "restore", "start_backup", "restore_damaged", "salvage", "erase", "leak",
                                                           "restore_in_place", "decide_and_restore", "put_back"])


class Operator(unittest.TestCase):
    def test_all_guarantees_hold_under_random_operator_actions(self):
        run(SEED, int(os.environ.get("ANEL_TURNS", "0")))


if __name__ == "__main__":
    main()
