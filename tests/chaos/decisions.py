"""Takes decisions and backups in a seeded order, and restores one of those backups onto the data folder.

Afterwards, every decision must hold, no message may be gone from the disk, and the backup and the signer must go on.
"""

import json
import pathlib
import random
import subprocess

from tests.support.erasure import files_with
from tests.support.readers import ANEL
from tests.support.reading import SingleNodeRing, run
from tests.support.watched_process import Watched


class Decisions:
    def __init__(self, ring, seed):
        self.ring, self.chance = ring, random.Random(seed)
        self.top, self.data = pathlib.Path(ring.folder), pathlib.Path(ring.data)
        self.backups = [self.top / "incremental"]
        self.count, self.days = 0, 1
        self.keys, self.readers, self.kept, self.erased = {"admin"}, set(), set(), set()
        self.anel("setup", self.data, "--client", "admin", "--backup", self.backups[0], "--sign", "chaos.example",
                  "--retention-days", self.days, "--yes")

    def anel(self, *words):
        code, printed, errors = run(*words, cwd=self.top)
        assert code == 0, f"anel {words}: {printed.decode()}{errors}"
        return printed.decode()

    def new_name(self, word):
        self.count += 1
        return f"{word}-{self.count}-end"

    def toggle(self, names, word, add, remove):
        if removable := sorted(names - {"admin"}) if self.chance.random() < 0.5 else []:
            names.remove(name := self.chance.choice(removable))
            remove(name)
        else:
            names.add(name := self.new_name(word))
            add(name)

    def send(self):
        self.kept.add(text := self.new_name("message"))
        self.anel("send", "--nodes", self.ring.addresses(), "--key", "admin.key_secret", text)

    def rotate(self):
        self.send()
        self.anel("rotate", self.data)

    def sign(self):
        self.anel("sign", self.data, "--until-end")

    def erase(self):
        self.send()
        self.erased.add(text := self.chance.choice(sorted(self.kept)))
        self.kept.remove(text)
        with Watched([ANEL, "sign", self.data, "--interval-ms", "0"], stdout=subprocess.DEVNULL):
            self.anel("erase", self.data, "--grep", text, "--reason", "chaos", "--yes")
        self.sign()
        self.anel("erase", self.data, "--grep", text, "--reason", "chaos", "--yes")  # adds the proof, if the signer was late

    def change_key(self):
        self.toggle(self.keys, "key", lambda name: self.anel("key", "new", name, self.data),
                    lambda name: self.anel("key", "remove", name, self.data))

    def change_reader(self):
        self.toggle(self.readers, "reader", lambda name: self.anel("read", self.data, "--reader", name),
                    lambda name: self.anel("reader", "remove", name, self.data))

    def lift_limit(self):
        self.days += 1
        self.anel("settings", self.data, "--retention-days", self.days)

    def update(self):
        self.anel("backup", "--update", self.data, self.backups[0])

    def copy(self):
        self.backups.append(self.top / self.new_name("daily"))
        self.anel("backup", self.data, self.backups[-1])

    def listed(self, *words):
        return {one["name"] for one in json.loads(self.anel(*words, "list", self.data, "--json"))[f"{words[0]}s"]}

    def decide_and_restore(self):
        first = len(self.backups)
        common = [self.send, self.rotate, self.sign, self.change_key, self.change_reader, self.update, self.copy]
        steps = [self.erase, self.lift_limit, *common * 2]
        for step in [self.send, self.sign, *self.chance.sample(steps, len(steps))]:
            step()
        self.ring.stop()
        self.anel("restore", self.chance.choice([self.backups[0], *self.backups[first:]]), self.data, "--yes")
        self.ring.start()
        self.send()
        self.sign()
        assert self.listed("key") == self.keys
        assert {name for name in self.listed("reader") if name.startswith("reader")} == self.readers
        assert json.loads(self.anel("settings", self.data, "--json"))["retention_days"] == self.days
        for text in self.erased:
            assert not files_with(text.encode(), self.data, *self.backups), f"{text} has come back"
        on_disk = {text for folder in (self.data, *self.data.glob("earlier.*")) for text in self.anel("read", folder, "--raw").split()}
        assert self.kept <= on_disk, f"{self.kept - on_disk} are gone"
        assert "audited:" in self.anel("backup", "--update", "--verify", self.data, self.backups[0])


def judge_restores(seed, rounds):
    print(f"restores: seed {seed}", flush=True)
    with SingleNodeRing("jsonl", ANEL_COMPRESS=("off", "zstd")[seed % 2]) as ring:
        decisions = Decisions(ring, seed)
        for _ in range(rounds):
            decisions.decide_and_restore()
