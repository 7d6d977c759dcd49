"""Running nodes set aside what another program appends to a rotated file."""

import pathlib

from tests.support.process import BINARIES, Ring, main, push_text, wait_until
from tests.support.reading import ReadingTest


class AppendedText(ReadingTest):
    def test_a_program_that_holds_the_old_output_open_loses_no_line_and_is_reported_once(self):
        ring = self.enterContext(Ring(BINARIES, nodes=3))
        ring.wait_healthy()
        data = pathlib.Path(ring.data)
        rotated = data / "output.000001.txt"
        push_text(ring, 0, "one")
        with open(data / "output.txt", "ab", buffering=0) as stray:
            self.run_ok("rotate", data)
            text = rotated.read_bytes()
            for line in b"first\n", b"second\n":
                stray.write(line)
                wait_until(lambda: rotated.read_bytes() == text, "the line is cut off")
        self.assertCountEqual([path.read_bytes() for path in data.glob(".anel.discarded/0*")], [b"first\n", b"second\n"])
        self.run_ok("verify", data)
        self.run_ok("settings", data, "--compress", "zstd")
        wait_until(lambda: not rotated.exists(), "the file is compressed")
        self.assertEqual(self.run_ok("read", data, "--raw"), b"one\n")
        ring.stop()
        self.assertEqual(sum(pathlib.Path(node.log).read_bytes().count(b"appended text to") for node in ring.nodes), 1)


if __name__ == "__main__":
    main()
