"""Builds version 2.0 from the history, and runs its programs beside today's."""

import pathlib
import subprocess
import unittest

import anel
from tests import lint
from tests.support.harness import BINARIES, REPOSITORY, TIMEOUT, skip_file, wait_until
from tests.support.ring import FAST_FAILOVER, Ring, file_bytes, push_text

COMMIT = "721917b1"
SOURCE = REPOSITORY / "build" / "previous"
PROGRAMS = SOURCE / "build" / "bin"


def setUpModule():
    SOURCE.mkdir(exist_ok=True)
    subprocess.run(["git", "archive", "--output", SOURCE / "source.tar", COMMIT], cwd=REPOSITORY, check=True)
    subprocess.run("tar -xf source.tar && cmake -G Ninja -B build -DANEL_TESTS=OFF -DANEL_PACKAGING=OFF && "
                   "cmake --build build --target aneld anel", shell=True, cwd=SOURCE, check=True)


class Previous(unittest.TestCase):
    def test_nodes_of_the_two_versions_refuse_to_share_a_ring(self):
        for first, second in (PROGRAMS, BINARIES), (BINARIES, PROGRAMS):
            with Ring(first, 3, settings=FAST_FAILOVER) as ring:
                ring.wait_healthy()
                self.assertEqual(push_text(ring, 0, "before"), 1)
                ring.nodes[2].stop()
                ring.wait_healthy([0, 1])
                for node in ring.nodes:
                    node.command = [pathlib.Path(second, "aneld")]
                ring.nodes[2].start()
                for node in ring.nodes:
                    wait_until(lambda: b"cannot be in a ring with this node" in file_bytes(node.log), f"node {node.id} says why")
                ring.wait_healthy([0, 1])
                self.assertEqual(push_text(ring, 0, "during"), 2)
                ring.stop()
                ring.start()
                ring.wait_healthy()
                self.assertEqual(push_text(ring, 2, "after"), 3)
                self.assertEqual(ring.output().messages, [b"before", b"during", b"after"])

    def test_the_python_reader_reads_from_a_node_of_2_0(self):
        with Ring(PROGRAMS, 1, feeds=True) as ring:
            ring.wait_healthy()
            self.assertEqual(push_text(ring, 0, "old"), 1)
            with anel.Reader(ring.feed(0), follow=False) as reader:
                self.assertEqual([message.payload for message in reader], [b"old"])

    def test_a_program_of_2_0_reads_a_new_folder_correctly_or_refuses_it(self):
        with Ring(BINARIES, 1) as ring:
            ring.wait_healthy()
            for words in ["send", "one"], ["rotate"], ["send", "--idempotency-key", "second", "two"]:
                self.assertEqual(ring.anel(*words).returncode, 0, words)
            ring.stop()
            for words in ["read", ring.data, "--json"], ["verify", ring.data]:
                old = subprocess.run([PROGRAMS / "anel", *words], capture_output=True, text=True, timeout=TIMEOUT, check=False)
                if old.returncode != 0:
                    self.assertIn("is newer than this program", old.stderr)
                elif words[0] == "read":
                    self.assertEqual(old.stdout, ring.anel(*words).stdout)
                    self.assertEqual(len(old.stdout.splitlines()), 2)


if __name__ == "__main__":
    if not lint.git("rev-parse", "--verify", "--quiet", f"{COMMIT}^{{commit}}"):
        skip_file(f"this checkout does not have commit {COMMIT}")
    unittest.main()
