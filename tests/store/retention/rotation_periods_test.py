"""The output is rotated at the end of each period, even if the ring is idle, and whenever `anel rotate` is run."""

import glob
import os
import subprocess
import unittest

from tests.support.process import BARE_ENV, BINARIES, TIMEOUT, Output, Ring, file_bytes, main, try_until, wait_until

ANEL = os.path.join(BINARIES, "anel")
NOBODY = 65534


def announcements(ring):
    return glob.glob(os.path.join(ring.data, ".anel-rotate.*"))


def files(ring):
    """The messages of each rotated file, and last those of output.txt."""
    names = [*sorted(glob.glob(os.path.join(ring.data, "output.0*.txt"))), os.path.join(ring.data, "output.txt")]
    return [Output(file_bytes(name)).messages for name in names]


class Files(unittest.TestCase):
    def run_ok(self, ring, *arguments):
        done = ring.anel(*arguments)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_an_idle_ring_rotates_its_output_on_schedule(self):
        for nodes in 1, 3:
            with self.subTest(nodes=nodes), Ring(BINARIES, nodes=nodes, settings={"ANEL_OUTPUT_SECONDS": "1"}) as ring:
                ring.wait_healthy()
                self.run_ok(ring, "send", "one")
                wait_until(lambda: files(ring) == [[b"one"], []], "the first file is rotated")
                self.run_ok(ring, "send", "two")
                wait_until(lambda: files(ring) == [[b"one"], [b"two"], []], "the second file is rotated")
                self.run_ok(ring, "verify", ring.data)

    def test_anel_rotate_rotates_only_a_non_empty_file(self):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            self.run_ok(ring, "rotate")
            self.assertEqual(files(ring), [[]])
            self.run_ok(ring, "send", "one")
            for _ in range(2):
                self.run_ok(ring, "rotate")
                self.assertEqual(files(ring), [[b"one"], []])
            wait_until(lambda: os.listdir(os.path.join(ring.data, ".anel", "checkpoint")), "there is a checkpoint")
            for node in ring.nodes:
                node.kill()
            self.run_ok(ring, "verify", ring.data)
            ring.start()
            ring.wait_healthy()
            self.run_ok(ring, "send", "two")
            self.run_ok(ring, "rotate")
            self.assertEqual(files(ring), [[b"one"], [b"two"], []])
            self.run_ok(ring, "verify", ring.data)

    def test_anel_rotate_fails_if_no_node_answers(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.nodes[0].kill()
            done = ring.anel("rotate", "--timeout", "0.2")
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, r"^anel rotate: .*may not have been rotated\n$")

    def test_anel_rotate_needs_a_key_without_the_data_folder(self):
        with Ring(BINARIES, nodes=1, feeds=True) as ring:
            ring.wait_healthy()
            for name in "rotate", "alice":
                ring.anel_key("new", name)
            ring.wait_served("alice")
            for key in [], ["--key", ring.key_file("alice")]:
                try_until(lambda seconds: "anel key new rotate" in ring.anel("rotate", "--timeout", str(seconds), *key).stderr,
                          "it is refused")
            self.assertEqual(len(files(ring)), 1)
            self.run_ok(ring, "rotate", "--key", ring.key_file("rotate"))
            self.assertEqual(len(files(ring)), 2)

    def test_write_access_to_the_folder_replaces_the_key(self):
        with Ring(BINARIES, nodes=3, feeds=True, keys=["alice"]) as ring:
            self.run_ok(ring, "rotate", ring.data)
            self.run_ok(ring, "send", "--key", ring.key_file("alice"), "two")
            subprocess.run([ANEL, "rotate"], env=BARE_ENV | {"ANEL_DATA": ring.data, "ANEL_KEY": ring.key_file("alice")},
                           check=True)
            self.assertEqual(files(ring)[1:], [[b"two"], []])
            self.assertEqual(announcements(ring), [])

    def test_read_access_to_the_folder_does_not_replace_the_key(self):
        with Ring(BINARIES, nodes=1, feeds=True, keys=["alice"]) as ring:
            reader = {"user": NOBODY, "group": NOBODY, "extra_groups": [os.getegid()]} if os.geteuid() == 0 else {}

            def as_reader(*arguments):
                return subprocess.run([ANEL, *arguments, ring.data, "--timeout", str(TIMEOUT)], env=BARE_ENV, cwd="/",
                                      capture_output=True, text=True, check=False, **reader)
            os.chmod(ring.folder, 0o755)
            os.chmod(ring.data, 0o555)
            self.assertEqual(as_reader("status", "--healthy").returncode, 0)
            self.assertRegex(as_reader("rotate").stderr, "Permission denied.*a user who may write to the data folder")
            os.chmod(ring.data, 0o777)
            self.assertEqual(len(files(ring)), 1)
            self.assertEqual(as_reader("rotate").returncode, 0)
            self.assertEqual(len(files(ring)), 2)

    def test_an_interrupted_anel_rotate_withdraws_its_key(self):
        with Ring(BINARIES, nodes=1, feeds=True, keys=["alice"]) as ring:
            ring.stop()
            with subprocess.Popen([ANEL, "rotate", ring.data, "--timeout", "1000"], stderr=subprocess.DEVNULL) as rotate:
                wait_until(lambda: announcements(ring), "the key is announced")
                rotate.terminate()
            self.assertEqual((rotate.returncode, announcements(ring)), (1, []))


if __name__ == "__main__":
    main()
