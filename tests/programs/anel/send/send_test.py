"""Tests `anel send`, and the C++ library's Client::send through the program in senders.cpp."""

import codecs
import json
import os
import random
import subprocess
import tempfile
import time
import unittest

from tests.support.process import BINARIES, SEED, Ring, main, wait_until


class Send(unittest.TestCase):
    def start(self, nodes, threads, deadline_ms):
        self.ring = self.enterContext(Ring(BINARIES, nodes=nodes))
        self.ring.wait_healthy()
        command = [os.path.join(BINARIES, "senders"), self.ring.addresses(), str(threads), str(deadline_ms)]
        self.program = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0))
        self.addCleanup(self.program.kill)
        self.wait_for_more()

    def wait_for_more(self):
        before = len(self.ring.output().messages)
        wait_until(lambda: len(self.ring.output().messages) > before + 200, "messages are written", step=0.1)

    def finish(self):
        """Each message must be in the output once, in the order of its thread. @return all else that the program said."""
        said = self.program.communicate(timeout=90)[0].splitlines()
        self.assertEqual(self.program.returncode, 0)
        counts = [line.split(b" sent ") for line in said if b" sent " in line]
        sent = [b"%s %d" % (thread, number) for thread, count in sorted(counts) for number in range(int(count))]
        self.assertEqual(sorted(self.ring.output().messages, key=lambda message: message.split()[0]), sent)
        return [line for line in said if b" sent " not in line]

    def test_each_message_is_written_once_while_nodes_die(self):
        for threads in 1, 3:
            with self.subTest(threads=threads):
                self.start(3, threads, 2**63 - 1)  # milliseconds::max()
                for node in self.ring.nodes[:2]:
                    node.kill()
                    self.wait_for_more()
                self.assertEqual(self.finish(), [])

    def test_a_message_that_times_out_is_reported_as_unknown(self):
        self.start(1, 1, 500)
        self.ring.nodes[0].pause()
        self.assertRegex(self.program.stdout.readline(), rb"^0 \d+ unknown$")
        self.ring.nodes[0].resume()
        self.wait_for_more()
        self.finish()


class Command(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, nodes=1))
        self.ring.wait_healthy()

    def start(self, *arguments, **options):
        command = [os.path.join(BINARIES, "anel"), "send", "--nodes", self.ring.addresses(), *arguments]
        sender = self.enterContext(
            subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0, **options))
        self.addCleanup(sender.kill)
        return sender

    def test_anel_send_fails_if_a_signal_stops_it_early(self):
        for number, arguments in enumerate((["--file", "/dev/stdin"], ["-"])):
            sender = self.start(*arguments)
            sender.stdin.write(b"one\n")
            wait_until(lambda: len(self.ring.output().messages) > number, "the line is written")
            sender.terminate()
            self.assertIn(sender.wait(60), (1, 3))  # 3: the ack was still on its way
            self.assertIn(b"stopped before the end of the input", sender.stderr.read())

    def test_time_spent_waiting_for_input_does_not_count_toward_the_ack_timeout(self):
        self.ring.nodes[0].kill()
        sender = self.start("--timeout", "1", "-")
        time.sleep(1.5)  # the input is quiet for longer than --timeout
        begun = time.monotonic()
        sender.communicate(b"late\n", timeout=60)
        self.assertGreaterEqual(time.monotonic() - begun, 1)

    def test_each_argument_is_stored_verbatim_or_the_command_is_refused(self):
        pieces = ["a", " ", "+", "++", "%%", "-", "--", "-z", "-h", "-1", "--nope", "=", ",", "[", "]", "[1,2]", "{}", '"', "'",
                  "send", "status", "@", "/", ";", ""]
        chance = random.Random(SEED)
        lists = [["a", piece, "b"] for piece in [*pieces, "---h", "---z"]]
        lists += [["".join(chance.choices(pieces, k=chance.randint(1, 3))) for _ in range(3)] for _ in range(60)]
        written = []
        for texts in lists:
            # An argument that is an option, or names standard input, is not meant as a message.
            if "-" in texts:
                continue
            for before in [["--"]] if {"--", "-z", "-h"} & set(texts) else [["--"], []]:
                sent = self.ring.anel("send", *before, *texts, stdin=subprocess.DEVNULL)
                if sent.returncode == 0:
                    written += [text.encode() for text in texts]
                else:
                    self.assertEqual((sent.returncode, before), (2, []), (texts, sent.stderr))
                    self.assertTrue(any(text.startswith("-") for text in texts), (texts, sent.stderr))
                self.assertEqual(self.ring.output().messages, written, (before, texts))

    def test_an_option_value_is_used_verbatim(self):
        self.assertEqual(self.ring.anel("send", "--id=", "a", "--id", "x").returncode, 2)
        self.assertEqual(self.ring.anel("send", "--timeout", "1,5", "a").returncode, 2)
        self.assertEqual(self.ring.anel("send", "--id=", "a", "--", "--help").returncode, 0)
        self.assertEqual(self.ring.anel("send", "--id", "[1,2]", "b").returncode, 0)
        self.assertEqual(self.ring.anel("send", "--id", "-z", "-5", "[[11]]").returncode, 0)
        for mistake in ("--=c", "--qui", "--quiet=c", "-zc", "--id"):
            sent = self.ring.anel("send", "c", mistake)
            self.assertEqual((sent.returncode, len(sent.stderr.splitlines())), (2, 1), (mistake, sent.stderr))
        self.assertEqual(self.ring.output().messages, [b"a", b"--help", b"b", b"-5", b"[[11]]"])

    def test_option_z_accepts_every_byte_except_nul_in_a_message(self):
        ring = self.ring
        texts = [b"two\nlines\r\n", b"", bytes(range(1, 256)) * 300, b"no end"]
        path = os.path.join(ring.folder, "input")
        with open(path, "wb") as file:
            file.write(b"\0".join(texts))
        with open(path, "rb") as file:
            self.assertEqual(ring.anel("send", "-z", "--file", path, "-", stdin=file).returncode, 0)
        self.assertEqual([codecs.escape_decode(one)[0] for one in ring.output().messages], texts * 2)

    def test_a_refused_binary_message_is_reported_in_one_line(self):
        text = b"first\0" + b"\xff\n\xe2\x82" * 300_000 + b"\0last"
        with tempfile.NamedTemporaryFile() as file:
            file.write(text)
            file.flush()
            done = self.ring.anel("send", "-z", "--sequences", "--file", file.name)
            self.assertEqual((done.returncode, done.stdout), (1, "1\nrefused\n2\n"))
            self.assertRegex(done.stderr, r"^refused: not sent: '\\xff\\n.*too_large.*\n$")
            summary = json.loads(self.ring.anel("send", "-z", "--json", "--file", file.name).stdout)
            self.assertEqual((summary["last_sequence"], len(summary["refused"])), (4, 1))

    def test_anel_send_prints_sequence_numbers_before_the_input_ends(self):
        sender = self.start("--sequences", "-", stdout=subprocess.PIPE)
        for sequence in b"1\n", b"2\n":
            sender.stdin.write(b"line\n")
            self.assertEqual(sender.stdout.readline(), sequence)

    def test_the_repeat_option_refuses_input_from_a_pipe(self):
        for arguments in ["--file", "/dev/stdin"], ["-"]:
            done = self.ring.anel("send", "--repeat", "3", *arguments, input="one\n")
            self.assertEqual(done.returncode, 2)
            self.assertRegex(done.stderr, r"^anel send: --repeat: .*\n$")
        self.assertEqual(self.ring.output().messages, [])


if __name__ == "__main__":
    main()
