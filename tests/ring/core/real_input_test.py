"""Five clients send real text to five nodes. Each line must be stored once, in its client's order."""

import os
import re
import subprocess
import unittest

from tests.support.load import verify
from tests.support.process import BINARIES, REPOSITORY, Ring, main

FOLDERS = ("client", "common", "docs", "ring", "store", "programs", "tests")
NAMED = {b"\n": rb"\n", b"\r": rb"\r", b"\t": rb"\t", b"\\": rb"\\"}
# What the classic format does not show raw: control characters, U+2028 and U+2029, the backslash.
UNSHOWN = re.compile("[\x00-\x1f\x7f-\x9f\u2028\u2029\\\\]|[\udc80-\udcff]")


def escaped(line):
    """As README says of output.txt; bytes that are no UTF-8 come as lone surrogates here."""
    def escape(match):
        raw = match.group().encode("utf-8", "surrogateescape")
        return NAMED.get(raw, b"".join(rb"\x%02x" % byte for byte in raw)).decode()
    return UNSHOWN.sub(escape, line.decode("utf-8", "surrogateescape")).encode()


def real_lines():
    """The lines of this project's own pages and sources, each once. They have backslashes, and more than ASCII."""
    paths = [*REPOSITORY.glob("*.md"), *(path for folder in FOLDERS for path in (REPOSITORY / folder).rglob("*"))]
    texts = (path.read_bytes() for path in sorted(paths) if path.suffix in (".md", ".cpp", ".hpp", ".py"))
    return list(dict.fromkeys(line for text in texts for line in text.split(b"\n")))


class RealInput(unittest.TestCase):
    def parts(self, clients):
        """A part of the lines for each client."""
        lines = real_lines()
        self.assertGreater(len(lines), 10_000)
        self.assertTrue(any(not line.isascii() for line in lines), "no line has more than ASCII")
        return [lines[start::clients] for start in range(clients)]

    def check(self, ring, parts):
        """Each line once, those of a part in their order, and nothing else."""
        messages = ring.output().messages
        place = {message: at for at, message in enumerate(messages)}
        self.assertEqual(len(messages), sum(map(len, parts)))
        self.assertEqual(len(place), len(messages), "a line stands twice")
        for number, part in enumerate(parts):
            places = [place.get(escaped(line), -1) for line in part]
            self.assertNotIn(-1, places, f"a line of part {number} is missing")
            self.assertEqual(places, sorted(places), f"the order of part {number}")
        verify(self, ring)

    def test_five_senders_deliver_the_system_package_list_completely(self):
        parts = self.parts(5)
        with Ring(BINARIES) as ring:
            ring.wait_healthy()
            environment = dict(os.environ, ANEL_NODES=ring.addresses())
            senders = []
            for node, part in enumerate(parts):
                name = os.path.join(ring.folder, f"part{node}")
                with open(name, "wb") as file:
                    file.write(b"".join(line + b"\n" for line in part))
                senders.append(subprocess.Popen(
                    [os.path.join(BINARIES, "anel"), "send", "--file", name, "--id", f"part{node}",
                     "--first-node", str(node)],
                    env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
            try:
                for sender in senders:
                    said, _ = sender.communicate(timeout=120)
                    self.assertEqual(sender.returncode, 0, said)
            finally:
                for sender in senders:
                    sender.kill()
                    sender.communicate()
            self.check(ring, parts)
            containers = {container for one in ring.output().rounds for container, _ in one}
            # On a busy machine a node may leave the ring for a moment, and its client goes to the next one.
            self.assertLessEqual(containers, {0, 1, 2, 3, 4})
            self.assertGreater(len(containers), 1)

    def test_no_line_is_lost_while_the_ring_scales_up_and_down(self):
        parts = self.parts(3)
        with Ring(BINARIES, nodes=9) as ring:
            ring.wait_healthy()
            changes = [node.stop for node in ring.nodes[1:]] + [node.start for node in ring.nodes[1:]] \
                + [ring.wait_healthy] + [node.stop for node in ring.nodes[:7]]
            told = f"127.0.0.1:{ring.nodes[0].port}"  # it leaves at the end, with the clients connected
            senders = [subprocess.Popen([os.path.join(BINARIES, "anel"), "send", "--nodes", told, "--id", f"part{number}",
                                         "--quiet", "-"], stdin=subprocess.PIPE) for number in range(len(parts))]
            try:
                for turn in range(len(changes) + 1):
                    for sender, part in zip(senders, parts):
                        begin, end = (len(part) * at // (len(changes) + 1) for at in (turn, turn + 1))
                        sender.stdin.write(b"".join(line + b"\n" for line in part[begin:end]))
                        sender.stdin.flush()
                    if turn < len(changes):
                        self.assertIn(changes[turn](), (None, 0))
                for sender in senders:
                    sender.stdin.close()
                    self.assertEqual(sender.wait(120), 0)
            finally:
                for sender in senders:
                    sender.kill()
                    sender.wait()
            ring.wait_healthy([7, 8])
            self.check(ring, parts)


class Unreadable(unittest.TestCase):
    def test_an_input_error_is_not_treated_as_end_of_file(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            folder = os.open(ring.folder, os.O_RDONLY)  # can be opened, and not read
            self.addCleanup(os.close, folder)
            for arguments, name in (["--file", ring.folder], ring.folder), (["-"], "standard input"):
                done = ring.anel("send", "before", *arguments, stdin=folder)
                self.assertEqual(done.returncode, 1)
                self.assertIn(f"{name} to its end: Is a directory", done.stderr)
                self.assertIn("Stored 1 message ", done.stdout)


if __name__ == "__main__":
    main()
