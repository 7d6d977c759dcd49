"""Checks the events of a chaos run with restores and rollbacks against the safety guarantees S1 to S7. It shares no code with Anel.

A run is a list of the events below, in their order. Each `WentBack` begins a new era. The history of an era is the
longest output that was seen in it, in the format jsonl. Each message is a client's name and a number: "till 7".
"""

import json
from typing import NamedTuple


class Outcome(NamedTuple):
    """What a client was told of a message: "acked", "refused" or "unknown". An ack may lack its sequence."""
    text: str
    told: str
    sequence: int | None = None


class Exited(NamedTuple):
    """A command has ended. `is_well`: it has reported no loss, and no message without an ack."""
    name: str
    code: int
    is_well: bool


class Read(NamedTuple):
    reader: str
    sequence: int
    text: str


class Warned(NamedTuple):
    """A client or a reader was told that the ledger lacks its cursor. A reader then begins again with message 1."""
    name: str


class Seen(NamedTuple):
    """The output in the folder of a node that is in the ring."""
    folder: str
    output: bytes


class Swapped(NamedTuple):
    """The operator has put other files into this folder."""
    folder: str
    output: bytes


class WentBack(NamedTuple):
    """The operator continues the ring from a copy that had this output. `is_adopted`: the ledger got a new name."""
    output: bytes
    is_adopted: bool = False


class Ended(NamedTuple):
    """A node has ended by itself. `is_stale`: it, or its folder, is from before the operator's work."""
    code: int
    line: str
    is_stale: bool


class Advised(NamedTuple):
    """A node has refused its folder. `shown`: the sequences that the command in its hint prints. None: the hint was
    to replace the folder."""
    folder: str
    output: bytes
    shown: list | None


class Beside(NamedTuple):
    """What a node that is not of the ring has written while it had one of the ring's addresses."""
    output: bytes


def rows_of(output):
    return [json.loads(line) for line in output.splitlines()]


def name_of(text):
    return text.split()[0]


def judge(events):
    """@return what is wrong, as sentences that begin with the promise."""
    eras = [[]]
    for event in events:
        if isinstance(event, WentBack):
            eras.append([])
        eras[-1].append(event)
    one = Judge({event.text for event in events if isinstance(event, Outcome)})
    for number, era in enumerate(eras):
        one.judge_era(number, era)
    return one.findings


class Judge:
    def __init__(self, sent):
        self.sent = sent
        self.findings = []
        self.folders = {}     # what each had when it was last seen
        self.places = {}      # of clients and readers: the last message that they know, as (sequence, text)
        self.readers = set()
        self.renamed = set()  # readers whose cursor is in a ledger that has been adopted since
        # Of the present era:
        self.era, self.output, self.texts, self.acks = 0, b"", [], {}

    def expect(self, right, promise, finding):
        if not right:
            self.findings.append(f"{promise}, era {self.era}: {finding}")

    def contains(self, sequence, text):
        """Without a sequence: anywhere."""
        return text in (self.texts if sequence is None else self.texts[sequence - 1:sequence])

    def judge_era(self, number, events):
        self.era, self.acks = number, {}
        self.output = max((event.output for event in events if isinstance(event, Seen)), key=len, default=b"")
        rows = rows_of(self.output)
        self.texts = [row["message"] for row in rows]
        self.expect([row["sequence"] for row in rows] == list(range(1, len(rows) + 1)), "S4", "sequences have a gap")
        last = {}
        for at, text in enumerate(self.texts):
            self.expect(text in self.sent, "S3", f"nobody has sent {text!r}")
            self.expect(text not in self.texts[:at], "S3", f"{text!r} is there twice")
            name, count = text.split()
            self.expect(int(count) >= last.get(name, 0), "S4", f"{text!r} stands after a later message of its client")
            last[name] = int(count)
        for event in events:
            getattr(self, "on_" + type(event).__name__.lower())(*event)

    # --- clients and readers ------------------------------------------------------------------------
    def on_outcome(self, text, told, sequence):
        self.expect(told != "refused" or text not in self.texts, "S6", f"{text!r} was refused, and is there")
        if told != "acked":
            return
        self.expect(self.contains(sequence, text), "S2", f"{text!r} was acked as {sequence}, and is not there")
        if sequence is not None:
            first = self.acks.setdefault(sequence, text)
            self.expect(first == text, "S1", f"sequence {sequence} was acked for {first!r} and for {text!r}")
        self.move_on(name_of(text), sequence, text)

    def on_read(self, reader, sequence, text):
        self.readers.add(reader)
        self.renamed.discard(reader)
        due = self.places.get(reader, (0,))[0] + 1
        self.expect(sequence == due, "S4", f"{reader} got sequence {sequence} in place of {due}")
        self.expect(self.contains(sequence, text), "S5", f"{reader} got {text!r} as {sequence}, and it is not there")
        self.move_on(reader, sequence, text)

    def move_on(self, name, sequence, text):
        place = self.places.get(name)
        self.expect(place is None or self.contains(*place), "S7", f"{name} was not told that {place} is gone")
        self.places[name] = (sequence, text)

    def on_warned(self, name):
        place = self.places.pop(name, None)
        is_lost = place is not None and not self.contains(*place)
        self.expect(is_lost or name in self.renamed, "S7", f"{name} was told of a loss, but its cursor is {place}")
        self.renamed.discard(name)

    def on_exited(self, name, code, is_well):
        self.expect((code == 0) == is_well, "S6", f"{name} ended with code {code}, against its own report")

    def on_beside(self, output):
        self.expect(not output, "S7", f"a node that is not of the ring has written {output[:200]!r}")

    # --- folders and nodes --------------------------------------------------------------------------
    def on_seen(self, folder, output):
        self.expect(self.output.startswith(output), "S1", f"{folder} has another history than the ring")
        self.judge_growth(folder, output)

    def judge_growth(self, folder, output):
        self.expect(output.startswith(self.folders.get(folder, b"")), "S5", f"bytes in {folder} have changed")
        self.folders[folder] = output

    def on_swapped(self, folder, output):
        self.folders[folder] = output

    def on_wentback(self, output, is_adopted):
        self.expect(self.output.startswith(output), "S2", "the ring lacks messages of the copy that it continues")
        if is_adopted:
            self.renamed |= self.readers

    def on_ended(self, code, line, is_stale):
        self.expect(code > 0 and line.startswith("aneld: "), "S6", f"a node ended with code {code} and {line!r}")
        self.expect(is_stale, "S7", f"a node of the true history has ended: {line}")

    def on_advised(self, folder, output, shown):
        self.judge_growth(folder, output)
        own = {row["sequence"] for row in rows_of(output) if not self.contains(row["sequence"], row["message"])}
        hidden = sorted(own - set(shown or ()))
        self.expect(not hidden, "S7", f"only {folder} has the sequences {hidden}, and the hint does not say so")
