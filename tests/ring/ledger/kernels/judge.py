"""Checks that everything acknowledged before a power cut (by workload.sh) is still there after it (in restart.sh)."""

import base64
import json
import re

LOST = "acked messages are lost"
# The number of each of these marks is a sequence up to which all messages were durable.
DURABLE = ("acked", "resumed", "read", "followed")
# `send --follow` says "possible loss" with code 3 if a log that it had seen is gone. Its lines are judged all the same.
GOOD_CODES = {"follower": (0, 3)}


def messages_in(report):
    """{sequence: (client, payload)} from `anel read --json`"""
    rows = [json.loads(line) for line in report.output.split(b"\n") if line.startswith(b"{")]
    return {row["sequence"]: (row["client"], row["message"].encode() if "message" in row
                              else base64.b64decode(row["message_base64"])) for row in rows}


def failed_commands(reports):
    for name, (code, output) in reports.items():
        if code not in GOOD_CODES.get(name, (0,)) and name != "script":
            words = [line for line in output.decode(errors="replace").splitlines() if not line.startswith("{")]
            yield f"{name} ended with code {code}: {' / '.join(words[-3:])}"


def missing(found, history, last):
    """Sequences up to `last` that are not as they were. The oldest may be gone, which retention removes."""
    return [sequence for sequence in range(min([last, *found]), last + 1) if found.get(sequence) != history[sequence]]


def judge_promises(reports, promised, history):
    if durable := max(promised.get(word, 0) for word in DURABLE):
        if lost := missing(messages_in(reports["found"]), history, durable):
            yield f"{LOST} or cannot be read, such as sequence {lost[0]}"
    if "backup" in promised:
        copy = messages_in(reports["backup"])
        if missing(copy, history, promised["backup"]):
            yield f"the backup was whole, and no longer has all up to sequence {promised['backup']}"
    if "signed" in promised:
        size = re.match(rb".*\n(\d+)\n", reports["head"].output)  # the second line is the size of the tree
        if not size or int(size[1]) < promised["signed"]:
            yield f"the head for sequence {promised['signed']} is gone"
    if "reader" in promised and b'"billing"' not in reports["readers"].output:
        yield "the name of the reader is gone"
    if "key" in promised and "keys" in reports and b'"app"' not in reports["keys"].output:
        yield "the ring was closed by a key, and is open again"


def judge_reader(read, next_read):
    """Its cursor may go back, because only retention syncs it. In a removed file the reader would end with an error."""
    if min(read) - 1 > next_read:
        yield f"the named reader goes on at {min(read)}, but was given only {next_read} messages"


def without_holes(log):
    """As `send --follow` reads it. After a power cut f2fs has zeros in place of text that was not synced."""
    return re.sub(rb"(?m)^\0+|\0+\Z", b"", re.sub(rb"(?<=[^\n\0])\0{64,}", b"\n", log))


def judge_ledger(reports, read, history):
    """Each line of each source is there once, in order."""
    found = messages_in(reports["found"]) if "found" in reports else {}
    if any(read.get(sequence, message) != message for sequence, message in found.items()):
        yield "a message that was read before the node started is another one now"
    ledger = found | read
    ledger |= {sequence: history.get(sequence, ("", b"")) for sequence in range(1, min(ledger))}  # removed by retention
    if len(ledger) != max(ledger):
        yield "the sequences have a gap"

    def lines_of(client):
        return [payload for _, (sender, payload) in sorted(ledger.items()) if sender == client]

    logs = [without_holes(reports[name].output) for name in ("logs/app.log.1", "logs/app.log") if name in reports]
    for client, files in (("orders", [reports["orders"].output]), ("log", logs)):
        source = [line for file in files if file for line in file.removesuffix(b"\n").split(b"\n")]
        if lines_of(client) != source:
            yield f"the {len(lines_of(client))} messages of '{client}' are not the {len(source)} lines of its source"
    numbers = [int(line.split()[1]) for line in lines_of("plain")]
    if numbers != list(range(1, len(numbers) + 1)):
        yield "messages of 'plain' are doubled, missing or out of order"


def faults(reports, before, after, history):
    """before, after: the marks on either side of the cut; history: all messages of the recorded run. Yields sentences."""
    yield from failed_commands(reports)
    if reports["mount"].code != 0:
        return
    promised = dict(before)
    yield from judge_promises(reports, promised, history)
    if "verify" not in reports:
        yield "no node has started"
    elif not (read := messages_in(reports["read"])):
        yield "the named reader got nothing"
    else:
        yield from judge_reader(read, next((number for word, number in after if word == "read"), len(history)))
        yield from judge_ledger(reports, read, history)
