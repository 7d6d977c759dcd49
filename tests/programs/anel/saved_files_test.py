"""Keys, cursors, heads, proofs and typed values work as people save and type them, or are refused with the cause."""

import os
import pathlib
import subprocess

import anel
from tests.support.harness import run_captured, sanitizer
from tests.support.process import ANELD, BINARIES, TIMEOUT, Ring, main
from tests.support.readers import ANEL
from tests.support.reading import ReadingTest, lines, numbered, run
from tests.support.saved_files import INVALID_NODE_LISTS, NODE_LISTS, as_saved, key_files
from tests.support.signing import SigningTest

CAPPED = [] if sanitizer() else ["prlimit", f"--as={2**30}", "--cpu=20"]


class SmallFiles(SigningTest):
    def each_variant(self, path):
        clean = path.read_bytes()
        for name, data in as_saved(clean).items():
            path.write_bytes(data)
            with self.subTest(file=path.name, saved=name):
                yield
        path.write_bytes(clean)

    def test_the_files_of_an_audit(self):
        ring = self.filled(1)
        for _ in self.each_variant(self.secret):
            self.sign(ring.data)
        public, proof = self.workdir / "signing.key.pub", self.workdir / "mailed"
        proof.write_bytes(self.run_ok("prove", 1, ring.data, "--heads", self.heads))
        for path in proof, public:
            for _ in self.each_variant(path):
                self.run_ok("verify", "--proof", proof, "--public-key", public)
        for path in self.head_file(6), self.head_file(6, "frontier"), self.heads / "checkpoint":
            for _ in self.each_variant(path):
                self.run_ok("verify", ring.data, "--heads", self.heads, "--public-key", public)
        proof.write_bytes(as_saved(proof.read_bytes().replace(b"index 0", b"index 1"))["CR LF"])
        self.assertEqual(run("verify", "--proof", proof, "--public-key", public)[0], 1)

    def test_a_cursor(self):
        ring, cursor = self.filled(0), self.workdir / "cursor"
        self.run_ok("read", ring.data, "--cursor-file", cursor, "--count", 1)
        for _ in self.each_variant(cursor):
            self.assertEqual(self.run_ok("read", ring.data, "--cursor-file", cursor, "--raw"), lines(numbered(2, 2)))

    def test_a_huge_file_is_refused_at_once(self):
        huge = self.workdir / "huge"
        huge.touch()
        os.truncate(huge, 2**31)
        for path in huge, "/dev/zero":
            for words in ["verify", "--proof", path, "--public-key", self.public], ["send", "x", "--nodes", "a:1", "--key", path]:
                done = run_captured([*CAPPED, ANEL, *words], text=True)
                self.assertEqual((done.returncode, f"{path} is larger than" in done.stderr), (2, True), done.stderr)
            with self.assertRaisesRegex(ValueError, "larger than"):
                anel.Client("a:1", key_file=path)


class InBothLibraries(ReadingTest):
    """`anel send` stands for the C++ library. client.node.node has the same cases."""

    def test_key_files(self):
        ring = self.enterContext(Ring(BINARIES, 1, keys=["shop"]))
        path = pathlib.Path(ring.folder, "saved.key_secret")
        accepted, refused = key_files(pathlib.Path(ring.key_file("shop")).read_bytes())
        for name, data in (accepted | refused).items():
            path.write_bytes(data)
            with self.subTest(name):
                self.assertEqual(ring.anel("send", "--key", path, "x").returncode, 0 if name in accepted else 2)
                if name in refused:
                    self.assertRaises(ValueError, anel.Client, ring.addresses(), key_file=path)
                    continue
                with anel.Client(ring.addresses(), key_file=path) as client:
                    client.send("x", timeout=TIMEOUT)

    def test_lists_of_nodes(self):
        address = self.filled(0).addresses()
        for nodes in NODE_LISTS:
            self.run_ok("send", "--nodes", nodes.format(address), "x")
            with anel.Client(nodes.format(address)) as client:
                client.send("x", timeout=TIMEOUT)
        for nodes in INVALID_NODE_LISTS:
            if nodes:  # an empty option, like an empty variable, selects the command's default
                self.assertEqual(run("send", "--nodes", nodes.format(address), "x")[0], 2, nodes)
            self.assertRaises(ValueError, anel.Client, nodes.format(address))


class TypedValues(ReadingTest):
    def test_an_ambiguous_limit_is_refused_and_both_hints_work(self):
        ring = self.filled(0)
        done = subprocess.run([ANELD, "--print-config", "--retention-bytes", "1.500 MB"], capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, "write 1500 MB or 1.5 MB" in done.stderr), (2, True), done.stderr)
        self.assert_fails(run("prune", ring.data, "--retention-bytes", "1.500 MB"), 2, "write 1500 MB or 1.5 MB")
        for size in "1500 MB", "1.5 MB":
            self.run_ok("prune", ring.data, "--retention-bytes", size)

    def test_every_option_takes_units_and_has_a_range(self):
        ring = self.filled(0)
        forward, nodes = ["read", ring.data, "--exec", "cat"], ["--nodes", ring.addresses()]
        for *words, good in ([*forward, "--batch-bytes", "1M"], [*forward, "--batch-ms", "0.5s"], [*forward, "--offset", "0k"],
                             ["send", *nodes, "x", "--timeout", "2 minutes"], ["status", *nodes, "--timeout", "2m"],
                             ["rotate", *nodes, "--timeout", "2m"], ["key", "new", "a", ring.data, "--out", "-", "--rate", "1 MB"]):
            for bad in "-1", "1.500", "99999999T", "1 fortnight":
                self.assert_fails(run(*words, bad), 2, f"invalid {words[-1]} '{bad}': must be a (size|duration) from")
            self.run_ok(*words, good)

    def test_every_timeout_takes_any_decimal_number(self):
        ring = self.filled(0)
        nodes = ["--nodes", ring.addresses()]
        for words in ["send", *nodes, "x"], ["status", "--healthy", *nodes], ["rotate", *nodes]:
            for time in "50.", "1e2", ".5e2", "99999999999999999999", "1e300", "20y":
                self.run_ok(*words, "--timeout", time)
        for command in ["doctor"], ["erase", "--sequence", 1], ["prove", 1]:
            for time, is_valid in (".5", True), ("1e9", True), ("nan", False), ("1e", False), (".", False):
                self.assertEqual("invalid --timeout" not in run(*command, ring.data, "--timeout", time)[2], is_valid, (command, time))

    def test_until_includes_the_time_that_short_prints(self):
        ring = self.filled(0)
        shown = self.run_ok("read", ring.data, "--short").decode()[:19]
        for time in shown, shown[:16]:
            self.assert_reads(ring, ["--since", time, "--until", time], numbered(1, 2))
        self.assert_fails(run("read", ring.data, "--since", shown[:10], "--until", shown[:10]), 2, "period is empty.*name the next")

    def test_a_search_for_a_whole_word_takes_linear_time(self):
        ring = self.filled(0)
        for _ in range(5):
            ring.write([b"0" * 1_000_000, b"0 " * 500_000])
        ring.write([b"00" + b"0" * 100_000 + b" " + b"0" * 100_000, b"0" * 99_999 + b"x"])
        for word, count in ("0" * 100_000, 1), ("0 " * 50_000, 5):
            for options in [], ["-i"]:
                done = run_captured([*CAPPED, ANEL, "read", ring.data, "-c", "-w", "--grep", word, *options], text=True)
                self.assertEqual(done.stdout, f"{count}\n", done.stderr)


if __name__ == "__main__":
    main()
