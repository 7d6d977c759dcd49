"""A damaged replica can be recovered from the NATS stream or from another machine's replica by following the error's hint."""

import pathlib

from tests.nats.cluster import NatsRing
from tests.support.process import BINARIES, main, wait_until
from tests.support.reading import ReadingTest, lines, numbered, run


def flip(path, text, before=0):
    """Flips a bit that is so many bytes before this text."""
    content = bytearray(path.read_bytes())
    content[content.index(text) - before] ^= 1
    path.write_bytes(content)


class Damage(ReadingTest):
    def setUp(self):
        super().setUp()
        self.ring = self.enterContext(NatsRing(BINARIES))
        self.ring.wait_healthy()
        self.data = pathlib.Path(self.ring.data_of(1))
        self.run_ok("send", "--nodes", self.ring.addresses(), "-", input=lines(numbered(1, 5)))
        self.ring.wait_same(5)

    def test_a_restart_fetches_a_damaged_record_from_the_stream(self):
        node = self.ring.nodes[1]
        for before in (0, 150):  # in the text, and in the record's header
            self.assertEqual(node.stop(), 0)
            segment = next(path for path in self.data.glob(".anel/journal/*") if b"message 1" in path.read_bytes())
            flip(segment, b"message 1", before)
            self.assert_fails(run("verify", self.data, "--quiet"), 1, "cannot be read back.*restart its node")
            node.start()
            self.ring.wait_healthy()
            self.assertIn("1 round was fetched from the servers again", self.ring.log_tail(1, 30))
            self.run_ok("verify", self.data)
        self.assertEqual(self.run_ok("read", self.data, "--raw"), lines(numbered(1, 5)))

    def test_a_rotated_file_is_repaired_from_another_replica(self):
        self.run_ok("rotate", "--nodes", self.ring.addresses())
        wait_until(lambda: all(pathlib.Path(self.ring.data_of(node), "output.000001.txt").exists() for node in (0, 1))
                   and not (self.data / ".anel/journal/1").exists(), "the file has left the journal")
        flip(self.data / "output.000001.txt", b"message 3")
        self.assert_fails(run("verify", self.data, "--quiet"), 1, f"anel repair {self.data} --from BACKUP")
        self.run_ok("repair", self.data, "--from", self.ring.data_of(0))
        self.assertEqual(self.run_ok("read", self.data, "--raw"), lines(numbered(1, 5)))


if __name__ == "__main__":
    main()
