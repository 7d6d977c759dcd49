"""The base class of the operator campaigns: the main loop, the traffic between steps, and common operations on nodes.

Each turn is one fault. After it the operator does what the last lines of the nodes say, until the ring is whole. Then
the clients send and the readers read. All of it goes into a list of events, which history.py judges after each turn.
"""

import contextlib
import os
import random
import re
import shutil
import subprocess

from tests.support.process import FAST_FAILOVER, is_stopped, output_bytes, wait_until
from tests.support.ring import Node
from tests.chaos.history import Advised, Beside, Ended, Seen, Swapped, judge, rows_of
from tests.chaos.observers import CursorReader, FeedReader, Library, PlainText, Resuming
from tests.chaos.snapshot import empty


def settings_for(seed):
    """Of every two seeds one has an output that goes on in new files all the time."""
    rotation = {"ANEL_OUTPUT_BYTES": "2000", "ANEL_OUTPUT_SECONDS_MIN": "0"} if seed % 2 == 1 else {}
    return FAST_FAILOVER | rotation | {"ANEL_FORMAT": "jsonl", "ANEL_SEGMENT_BYTES": "65536"}


def folder_of(node):
    return node.environment["ANEL_DATA"]


def output_of(folder):
    """Its whole lines."""
    output = output_bytes(folder) or b""
    return output[:output.rfind(b"\n") + 1]


def freeze(programs):
    for program in programs:
        program.pause()
    wait_until(lambda: all(map(is_stopped, programs)), "they are frozen")


class Campaign:
    """A subclass names its faults in KINDS. Each is a method."""

    KINDS = ()

    def __init__(self, ring, seed):
        self.ring = ring
        self.nodes = ring.nodes
        self.chance = random.Random(seed)
        self.events = []
        self.stale = set()  # the nodes that may end in this turn
        self.backups = []
        self.made = 0
        self.library = Library("library", ring, self.events)
        self.sender = Resuming("sender", ring, self.events)
        self.rare_sender = Resuming("rare", ring, self.events)
        self.plain = PlainText("plain", ring, self.events)
        self.feed_reader = FeedReader("feed", ring, self.events)
        self.cursor_reader = CursorReader("cursor", ring, self.events)

    # --- the run ------------------------------------------------------------------------------------
    def deal(self, turns):
        """A whole deck of the kinds before any comes again."""
        decks = (self.chance.sample(self.KINDS, len(self.KINDS)) for _ in range(turns))
        return [kind for deck in decks for kind in deck][:turns]

    def run(self, kinds):
        try:
            self.settle(everybody=True)
            for turn, kind in enumerate(kinds, 1):
                print(f"turn {turn}: {kind}", flush=True)
                getattr(self, kind)()
                self.settle()
                findings = judge(self.events)
                assert not findings, "a promise is broken:\n  " + "\n  ".join(findings[:20])
        finally:
            self.library.close()
            self.feed_reader.close()
            with open(os.path.join(self.ring.folder, "events.log"), "w", encoding="utf-8") as file:
                file.writelines(f"{event}\n" for event in self.events)
        assert self.ring.stop() == [0] * len(self.nodes), "a node did not leave well"
        for folder in set(map(folder_of, self.nodes)):
            self.run_ok("verify", folder)
        kinds = [type(event).__name__ for event in self.events]
        print("events: " + ", ".join(f"{kind} {kinds.count(kind)}" for kind in sorted(set(kinds))), flush=True)

    def settle(self, everybody=False):
        """Makes the ring whole, and lets the witnesses meet it. Unless `everybody`, some sleep through this turn."""
        def is_whole():
            for node in self.nodes:
                if not node.running:
                    self.follow_hint(node)
            return self.ring.is_healthy()
        wait_until(is_whole, "the ring is whole")
        self.stale.clear()
        self.traffic(self.nodes, everybody)

    def traffic(self, nodes, everybody=False, first=None):
        """`nodes` are in the ring. `first`: the address that is tried first."""
        first = (first or self.chance.choice(nodes)).id
        # Sometimes the ledger has grown past a lost cursor before its witness comes.
        for _ in range(self.chance.choice([0, 0, 12])):
            self.plain.ask([self.chance.choice(nodes)])
        self.library.send()
        if everybody or self.chance.random() < 0.3:
            self.rare_sender.send(first, nodes)
        self.sender.send(first, nodes)
        last = f"{self.sender.name} {self.sender.count}"
        folders = sorted(set(map(folder_of, nodes)))
        wait_until(lambda: all(f'"{last}"'.encode() in output_of(folder) for folder in folders),
                   f"each folder has {last!r}")
        self.feed_reader.read_up_to(last)
        if everybody or self.chance.random() < 0.5:
            feeds = self.cursor_reader.feeds
            self.cursor_reader.read(self.chance.choice([feeds[first:] + feeds[:first], [self.chance.choice(folders)]]))
        self.events += [Seen(folder, output_of(folder)) for folder in folders]

    # --- what an operator does ----------------------------------------------------------------------
    def run_ok(self, *arguments):
        done = self.ring.anel(*arguments)
        assert done.returncode == 0, f"anel {' '.join(arguments)}: {done.stdout}{done.stderr}"
        return done.stdout

    def new_name(self, word):
        self.made += 1
        return os.path.join(self.ring.folder, f"{word}_{self.made}")

    def swapped(self, folder):
        self.events.append(Swapped(folder, output_of(folder)))

    def stop(self, nodes):
        for node in nodes:
            self.chance.choice([node.kill, node.stop])()

    def start(self, nodes):
        for node in nodes:
            node.start()

    def while_down(self):
        """Clients do not know that the ring is down."""
        if self.chance.random() < 0.5:
            self.library.push()
        if self.chance.random() < 0.3:
            self.sender.leave_one()

    def last_line(self, node, is_stale):
        with open(node.log, encoding="utf-8", errors="replace") as file:
            line = file.readlines()[-1].strip()
        print(f"  node {node.id} ended with {node.exit_code}: {line}", flush=True)
        node.process.wait()  # accepts its exit code, but not a crash
        self.events.append(Ended(node.exit_code, line, is_stale))
        return line

    def follow_hint(self, node):
        line = self.last_line(node, node in self.stale)
        assert node in self.stale, f"node {node.id} had no reason to end"
        if "Run anel verify" in line:
            self.run_ok("verify", folder_of(node))
        if not re.search("restart this node", line, re.IGNORECASE):
            self.give_up_folder(node, line)
            donor = next(one for one in self.nodes if one not in self.stale)
            self.run_ok("backup", folder_of(donor), folder_of(node))
            self.swapped(folder_of(node))
        node.start()

    def give_up_folder(self, node, line):
        """reference/machines.md, "A folder that does not fit". @return where the folder is kept; None: it is gone."""
        folder = folder_of(node)
        if re.search("the folder (has|contains) no messages", line):
            self.events.append(Advised(folder, output_of(folder), None))
            empty(folder)
            return None
        assert re.search("keep this (node's folder|one)", line), f"no page says what to do after: {line}"
        kept = shutil.move(folder, self.new_name("kept"))
        os.mkdir(folder)
        options = re.search(r"anel read \S+( --sequence \S+)?", line)
        shown = self.run_ok("read", kept, "--json", *(options and options[1] or "").split())
        self.events.append(Advised(folder, output_of(kept), [row["sequence"] for row in rows_of(shown)]))
        return kept

    def copy(self, source, target):
        subprocess.run(["cp", "-aT", source, target], check=True)

    @contextlib.contextmanager
    def at_address_of(self, node, folder, **settings):
        """A node on this folder takes the ports of one of ours, which is stopped meanwhile. It must write nothing."""
        self.stop([node])
        environment = {name: value for name, value in node.environment.items() if name != "ANEL_LEDGER"}
        other = Node(node.id, node.command[0], environment | {"ANEL_DATA": folder} | settings, folder + ".log")
        before = output_of(folder)
        other.start()
        other.may_exit(11, 12)
        self.nodes[node.id] = other
        try:
            wait_until(lambda: not other.running or self.ring.is_healthy([node.id]), "it takes messages, or has ended")
            yield other
        finally:
            other.kill()
            self.nodes[node.id] = node
        self.events.append(Beside(output_of(folder).removeprefix(before)))
        node.start()

    def start_in_vain(self, folder, **settings):
        """No node may run on this folder."""
        with self.at_address_of(self.chance.choice(self.nodes), folder, **settings) as other:
            if other.running:
                self.plain.ask([other])
            else:
                self.last_line(other, is_stale=True)

    def pass_over(self, folder):
        """A ring runs on this folder. Everybody who knows our ring must stay with it."""
        self.traffic(self.nodes, everybody=True)
        node = self.chance.choice(self.nodes)
        ours = [one for one in self.nodes if one is not node]
        with self.at_address_of(node, folder) as other:
            assert other.running, f"no ring runs on {folder}"
            self.ring.wait_healthy([one.id for one in ours])
            self.traffic(ours, everybody=True, first=node)
            assert self.ring.anel("status").returncode != 0, "anel status calls two rings healthy"

    # --- faults of all rings ------------------------------------------------------------------------
    def backup(self):
        self.backups.append(self.new_name("backup"))
        self.run_ok("backup", folder_of(self.chance.choice(self.nodes)), self.backups[-1])

    def some_backup(self):
        if not self.backups:
            self.backup()
            self.traffic(self.nodes)
        return self.chance.choice(self.backups)

    def crash(self):
        victims = self.chance.sample(self.nodes, self.chance.randint(1, len(self.nodes)))
        self.library.push()
        self.stop(victims)
        self.start(victims)

    def foreign_ring(self):
        folder = self.new_name("foreign")
        os.mkdir(folder)
        self.pass_over(folder)

    def start_backup(self):
        """Somebody starts a node on a backup, as it is."""
        folder = self.new_name("copy")
        self.copy(self.some_backup(), folder)
        self.start_in_vain(folder)
