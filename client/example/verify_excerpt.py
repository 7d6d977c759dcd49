"""Checks an excerpt from `anel export --heads`, like `anel verify`, on any system with Python 3.9 or later.

    pip install cryptography zstandard        # Python 3.14 does not need zstandard
    python verify_excerpt.py FOLDER HEADS PUBLIC_KEY_FILE [--allow-erased]

Exit status: 0 if every line is a signed message and none is missing between the first and the last, otherwise 1.
An erased message must be named by a later record in the excerpt, unless you allow it.
A head from before a restore counts, unless it covers messages that the signed note of that restore withdraws.
The tree is that of RFC 6962, section 2.1. A head is a c2sp.org/tlog-checkpoint in a c2sp.org/signed-note.
"""

import base64
import bisect
import hashlib
import itertools
import pathlib
import re
import sys

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

try:
    from compression.zstd import ZstdDecompressor as frame_decoder, ZstdError
except ImportError:
    from zstandard import ZstdDecompressor, ZstdError

    def frame_decoder():
        return ZstdDecompressor().decompressobj()


ERASED = re.compile(rb'\{"sequence":\d+,"round":\d+,(?:"time":"[-\dT:.Z]*",)? *"erased":"([A-Za-z\d+/]{43}=)[A-Za-z]{10}"\}\n')
RECORD = re.compile(rb'\{"sequence":\d+,"round":\d+,"time":"[^"]*","node":\d+,"client\w*":"(?:[^"\\]|\\.)*","client_sequence":\d+,'
                    rb'"timestamp":-?\d+,"json":\{"anel_erased":\[((?:,?\[\d+,\d+\])+)\],"reason":"')
HEAD = r"(?P<tree>anel/\w+/\w+/from/(?P<first>\d+))\n(?P<size>\d+)\n(?P<root>\S+)"
RESTORE = (r"anel restore\n(?P<from>\S+)\n(?P<to>\S+)\n(?P<day>[-\d]+)T\S+\npinned (?P<pinned>\d+)\nrestored (?P<end>\d+)\n"
           r"signed (?P<signed>\d+)")


def fail(label, why):
    sys.exit(f"{label}: {why}")


def root_of(frontier):
    """A frontier is a list of the roots of a tree's full subtrees, largest first."""
    root = frontier[-1]
    for left in reversed(frontier[:-1]):
        root = hashlib.sha256(b"\1" + left + root).digest()
    return root


def add_leaf(frontier, size, line):
    """Extends the frontier of a tree that has `size` leaves."""
    erased = ERASED.fullmatch(line)
    frontier.append(base64.b64decode(erased[1]) if erased else hashlib.sha256(b"\0" + line).digest())
    while size % 2 == 1:
        frontier[-2:] = [root_of(frontier[-2:])]
        size //= 2


def read_note(path, pattern, public_key):
    """Returns the match of `pattern` with the text of a signed note."""
    name, key_id, encoded = public_key.strip().split("+", 2)
    key, key_id = Ed25519PublicKey.from_public_bytes(base64.b64decode(encoded)[1:]), bytes.fromhex(key_id)
    text, _, rest = path.read_bytes().partition(b"\n\n")
    signatures = re.findall(re.escape(f"\u2014 {name} ".encode()) + rb"(\S+)\n", rest)
    signatures = [one[4:] for one in map(base64.b64decode, signatures) if one.startswith(key_id)]
    try:
        key.verify(signatures[0], text + b"\n")
    except (IndexError, InvalidSignature):
        text = b""
    return re.fullmatch(pattern, text.decode()) or fail("BAD HEAD", f"{path} is not a head that was signed with this key")


def follow_restores(restores, tree):
    """Returns the newest tree that continues this one, and the last sequence that they have in common."""
    shared, seen = float("inf"), set()
    while tree in restores and tree not in seen:
        seen.add(tree)
        tree, shared = restores[tree]["to"], min(shared, int(restores[tree]["end"]))
    return tree, shared


def read_heads(folder, public_key):
    """Returns the sequence of the tree's first leaf, and {last sequence: (root, paths of its heads)}."""
    notes = [read_note(path, RESTORE, public_key) for path in sorted(folder.glob("[!.]*.restore"))]
    restores = {note["from"]: note for note in notes}
    trees, heads = set(), {}
    for path in sorted(folder.rglob("*")):
        is_hidden = any(part.startswith(".") for part in path.relative_to(folder).parts)
        if is_hidden or path.is_dir() or path.suffix in (".frontier", ".proof", ".restore") or path.name == "signer.state":
            continue
        head = read_note(path, HEAD, public_key)
        first, root = int(head["first"]), base64.b64decode(head["root"])
        last = first + int(head["size"]) - 1
        tree, shared = follow_restores(restores, head["tree"])
        if last > shared:
            fail("WITHDRAWN", f"{path} covers sequences {max(first, shared + 1)} to {last}, which a restore has lost")
        trees.add(tree)
        known_root, paths = heads.setdefault(last, (root, []))
        paths.append(path)
        if len(trees) > 1 or known_root != root:
            fail("BAD HEAD", f"{path} contradicts another head")
    if not heads:
        fail("BAD HEAD", f"{folder} contains no signed heads")
    for note in (note for note in notes if follow_restores(restores, note["from"])[0] in trees):
        end, signed = int(note["end"]), int(note["signed"])
        lost = f"sequences {end + 1} to {signed}" if signed > end else f"any messages that were signed after sequence {end}"
        anew = f"; signed anew: sequences {int(note['pinned']) + 1} to {end}" if int(note["pinned"]) < end else ""
        print(f"withdrawn: {lost}, restored on {note['day']}{anew}")
    return first, heads


def read_frontier(heads, last, size):
    """Returns the frontier after message `last`. The signed root authenticates it."""
    root, paths = heads.get(last, (None, []))
    for path in (path.with_suffix(".frontier") for path in paths):
        frontier = [base64.b64decode(line) for line in path.read_bytes().split()] if path.is_file() else []
        is_shaped = len(frontier) == bin(size).count("1") and all(len(one) == 32 for one in frontier)
        if is_shaped and root_of(frontier) == root:
            return frontier
    return fail("COULD NOT BE CHECKED", f"{last:020}.head or its .frontier is missing or wrong")


def roots_by_proof(old_size, size, old_root, path, is_prefix=True):
    """Returns the old and the new root that a consistency proof yields (RFC 6962, section 2.1.2). Consumes `path`."""
    if old_size == size:
        return 2 * [old_root if is_prefix else path.pop()]
    half, sibling = 1 << (size - 1).bit_length() - 1, path.pop()
    if old_size <= half:
        old, new = roots_by_proof(old_size, half, old_root, path, is_prefix)
        return [old, root_of([new, sibling])]
    return [root_of([sibling, one]) for one in roots_by_proof(old_size - half, size - half, old_root, path, False)]


def connect_heads(heads, tree_first, first, last):
    """Requires a proof for each head that the lines do not reach."""
    for end, (_, paths) in heads.items():
        for path in paths:
            if first - 1 <= end <= last:
                continue
            (old, old_path), (new, new_path) = sorted([(end, path), (last, heads[last][1][0])])
            proof = pathlib.Path(f"{path}.proof")
            parts = proof.read_bytes().split(b"\n\n") if proof.is_file() else []  # restore notes may come first
            lines = next((part for part in parts if part.startswith(b"old ")), b"").split(b"\n")[1:]
            hashes = [base64.b64decode(line) for line in lines]
            try:
                roots = all(len(one) == 32 for one in hashes) and roots_by_proof(
                    old - tree_first + 1, new - tree_first + 1, heads[old][0], hashes)
            except IndexError:
                roots = None
            if hashes or roots != [heads[old][0], heads[new][0]]:
                fail("COULD NOT BE CHECKED", f"{path} ends outside this excerpt, and no valid proof connects them: ask the "
                     f"log's owner to run anel prove FOLDER --heads HEADS --from {old_path} --to {new_path}, and save the "
                     f"output as {proof}")


def chunks_of(path):
    """Yields a file's text. An archive consists of many Zstandard frames, and must end with a whole one."""
    with open(path, "rb") as file:
        decoder = frame_decoder() if path.suffix == ".zst" else None
        while data := file.read(65536):
            while decoder and data:
                decoder = frame_decoder() if decoder.eof else decoder
                yield decoder.decompress(data)
                data = decoder.unused_data
            yield data
        if decoder and not decoder.eof:
            fail("COULD NOT BE CHECKED", f"{path} is truncated")


def lines_of(path):
    """Skips the lines of spaces that recovery can leave."""
    rest = b""
    for chunk in chunks_of(path):
        *lines, rest = (rest + chunk).split(b"\n")
        yield from (line + b"\n" for line in lines if line.strip(b" "))
    if rest.strip(b" "):
        yield rest


def names_in(folder):
    """Returns one name for each output file, oldest first. An archive may have an unpacked twin."""
    names = {}
    for name in sorted(path.name for path in folder.glob("output*")):
        number = re.fullmatch(r"output\.([0-9]{6}|[1-9][0-9]{6,})\.txt(\.zst)?", name)
        twin = names.setdefault(int(number[1]), name) if number else name
        pairs = itertools.zip_longest(lines_of(folder / twin), lines_of(folder / name)) if twin != name else []
        if not number or any(one != other for one, other in pairs):
            fail("NOT AS SIGNED", f"{name} is named like an output file, but is not part of the output")
    return [names[number] for number in sorted(names)]


def note_erasures(unrecorded, sequence, line):
    """Keeps the sorted list of erased messages that no record has named yet."""
    if ERASED.fullmatch(line):
        unrecorded.append(sequence)
    record = RECORD.match(line) if unrecorded else None
    for first, last in re.findall(rb"(\d+),(\d+)", record[1]) if record else []:
        named = slice(bisect.bisect_left(unrecorded, int(first)), bisect.bisect_right(unrecorded, int(last)))
        for one in unrecorded[named]:
            print(f"erased: sequence {one}, as recorded in sequence {sequence}")
        del unrecorded[named]


def verify(folder, heads_folder, public_key, allows_erased=False):
    """Returns the first and last sequence that are proven, or exits."""
    tree_first, heads = read_heads(heads_folder, public_key)
    if (folder / "output.txt").exists():
        fail("COULD NOT BE CHECKED", f"{folder} has an output.txt, so it is not an excerpt")
    first = last = None
    unrecorded = []
    for name in names_in(folder):
        for line in lines_of(folder / name):
            if first is None and line.startswith(b"Container "):
                fail("COULD NOT BE CHECKED", "lines in the classic format have no sequence numbers")
            message = re.match(rb'\{"sequence":(\d+),', line)
            if not message or (last is not None and int(message[1]) != last + 1):
                fail("NOT AS SIGNED", f"{name} has an invalid or out-of-order line after sequence {last or 0}")
            last = int(message[1])
            if first is None:
                first, first_line = last, line
                frontier = [] if first == tree_first else read_frontier(heads, first - 1, first - tree_first)
            add_leaf(frontier, last - tree_first, line)
            note_erasures(unrecorded, last, line)
            if last in heads and root_of(frontier) != heads[last][0]:
                fail("NOT AS SIGNED", f"a message was changed, at or before sequence {last}")
    if last not in heads:
        fail("COULD NOT BE CHECKED", f"no head ends at sequence {last}" if last else f"{folder} has no messages")
    if unrecorded:
        why = "erased without a signed record: sequences " + ", ".join(map(str, unrecorded))
        if not allows_erased:
            fail("NOT AS SIGNED", why)
        print(f"not verified: {why}")
    connect_heads(heads, tree_first, first, last)
    print("excerpt: from %s to %s" % tuple(one.partition(b'"time":"')[2][:27].decode() for one in (first_line, line)))
    return first, last


if __name__ == "__main__":
    if len(sys.argv) < 4 or sys.argv[4:] not in ([], ["--allow-erased"]):
        sys.exit(__doc__)
    excerpt, signed_heads, key_file = map(pathlib.Path, sys.argv[1:4])
    try:
        proven = verify(excerpt, signed_heads, key_file.read_text(encoding="ascii"), len(sys.argv) > 4)
    except (OSError, ValueError, ZstdError) as error:
        fail("COULD NOT BE CHECKED", error)
    print("clean: this excerpt proves sequences %d to %d, with none missing" % proven)
