"""Plain text and `anel send` are stored once for each idempotency key."""

import concurrent.futures
import hashlib
import pathlib
import re
import shutil
import subprocess
import tempfile
import time
import unittest

from tests.support.gateway import rows_of
from tests.support.process import BINARIES, Ring, check_memory, main, wait_until
from tests.support.ring import Dealer, is_stopped, request_text, store_keys


def rotate_and_checkpoint(ring):
    ring.anel("rotate").check_returncode()
    wait_until(lambda: list(pathlib.Path(ring.folder).glob("**/.anel/checkpoint/[0-9]*")), "a checkpoint is written")


def check_repeats_are_stored_once(test, ring):
    def check(number):
        with concurrent.futures.ThreadPoolExecutor(9) as pool:
            answers = pool.map(lambda node: request_text(ring, node.id, b"key=order-%d" % number, b"paid"), ring.nodes * 3)
        test.assertEqual(set(answers), {f"OK {number}"})
        test.assertRegex(request_text(ring, 1, b"key=order-%d" % number, b"unpaid"), f"^ERR conflict .*sequence {number}; use a new key")

    ring.wait_healthy()
    check(1)
    rotate_and_checkpoint(ring)
    check(2)
    for node in ring.nodes:
        node.kill()
    for node in ring.nodes:
        node.start()
    for number in 1, 2, 3:
        check(number)


class PlainText(unittest.TestCase):
    def test_a_repeat_is_stored_once(self):
        for mode in "strict", "fast":
            with self.subTest(mode), Ring(BINARIES, 3, settings={"ANEL_MODE": mode}) as ring:
                check_repeats_are_stored_once(self, ring)
                self.assertEqual(ring.output().messages, [b"paid"] * 3)
                ring.anel("verify", ring.data).check_returncode()

    def test_any_other_first_frame_gets_a_hint_and_stores_nothing(self):
        with Ring(BINARIES, 1, settings={"ANEL_FORMAT": "jsonl"}) as ring:
            for options, hint in [(b"key=", "1 to 255"), (b"key", "of options"), (b"key=" + b"k" * 256, "1 to 255"), (b"key=a\n", "control"),
                                  (b"time=1.5", "whole number"), (b"time=" + b"9" * 19, "64-bit"), (b"key=a b", "one space"),
                                  (b"key=a key=b", "at most once"), (b"time=1 ttl=2", "key=KEY"), (b"", "frame of options"),
                                  (b"topic", "frame of options")]:
                self.assertRegex(answer := request_text(ring, 0, options, b"text"), f"^ERR malformed .*{hint}")
            for rest in [b""], [b"\xff"], [b"a", b"b"], [b"\x92\x01\xa6status"]:
                self.assertRegex(request_text(ring, 0, b"key=a", *rest), "^ERR malformed")
            self.assertEqual(request_text(ring, 0, answer.split("'")[1].encode(), b"text"), "OK 1")
            self.assertEqual([request_text(ring, 0, b"time=-1", b"text") for _ in range(2)], ["OK 2", "OK 3"])
            self.assertEqual([row["timestamp"] for row in rows_of(ring)], [5, -1, -1])

    def test_other_client_keys_have_their_own_idempotency_keys(self):
        with Ring(BINARIES, 1, keys=["alice", "bob"]) as ring:
            alice, bob, *again = (request_text(ring, 0, b"key=1", name.encode(), key=name) for name in ["alice", "bob"] * 2)
            self.assertEqual((again, bob), ([alice, bob], f"OK {int(alice[3:]) + 1}"))

    def test_client_keys_with_the_same_first_id_are_one_sender(self):
        with Ring(BINARIES, 1, keys=["alice"]) as ring:
            ring.stop()
            for name, ids, joined in [("alice-2", "alice, alice/*", "alice"), ("alice-3", "alice, alice/*, alice-2", "alice, alice-2"),
                                      ("web-1", "web/*", None), ("web-2", "web/*", "web-1"), ("bob", "bob, alice", None)]:
                said = ring.anel("key", "new", name, ring.data, "--ids", ids, "--out", ring.key_file(name)).stdout
                self.assertEqual(re.findall("joins the sender of (.*):", said), [joined] if joined else [])
            ring.start()
            sequences = [int(request_text(ring, 0, b"key=1", b"paid", key=name)[3:])
                         for name in ("alice", "alice-2", "alice-3", "web-1", "web-2", "bob")]
            self.assertEqual([sequence - sequences[0] for sequence in sequences], [0, 0, 0, 1, 1, 2])

    def test_a_restore_keeps_the_keys_of_exactly_its_messages(self):
        with Ring(BINARIES, 1) as ring:
            def send(*names):
                return [request_text(ring, 0, b"key=" + name, name) for name in names]
            send(b"checkpoint")
            rotate_and_checkpoint(ring)
            send(b"journal")
            ring.anel("backup", ring.data, ring.folder + "/backup").check_returncode()
            send(b"lost")
            ring.restore(ring.folder + "/backup")
            self.assertEqual(send(b"new", b"checkpoint", b"journal", b"lost"), ["OK 3", "OK 1", "OK 2", "OK 4"])
            next(pathlib.Path(ring.data).glob("output.0*.txt")).unlink()
            self.assertEqual(send(b"checkpoint"), ["OK 1"])

    def test_a_message_whose_loss_was_accepted_can_be_sent_again(self):
        with Ring(BINARIES, 1) as ring:
            def send():
                return [request_text(ring, 0, b"key=" + name, name) for name in (b"before", b"lost", b"after")]
            send()
            ring.stop()
            output = pathlib.Path(ring.data, "output.txt")
            for text in output.read_bytes(), output.read_bytes().replace(b"lost", b"XXXX"):
                shutil.copytree(shutil.move(ring.data, tempfile.mkdtemp(dir=ring.folder)), ring.data)
                output.write_bytes(text)
                ring.anel("repair", "--adopt", "--accept-loss", ring.data).check_returncode()  # the first one empties the journal
            ring.start()
            self.assertEqual(send(), ["OK 1", "OK 4", "OK 3"])

    def test_the_ledger_remembers_more_than_100000_young_keys_and_reports_the_age_of_the_oldest(self):
        with Ring(BINARIES, 1, http=True, settings={"ANEL_SESSIONS": "2"}) as ring, Dealer(ring, 0, "tea", 1) as session:
            session.hello()
            before, began = ring.status(0)["memory_bytes"], time.monotonic()
            store_keys(ring, range(1, 100_000))
            self.assertIsNone(ring.status(0)["idempotency_window_seconds"])
            self.assertNotIn("anel_idempotency_window_seconds", ring.metrics())
            store_keys(ring, [100_000])
            wait_until(lambda: ring.metrics()["anel_idempotency_window_seconds"] >= 1, "the oldest key ages")
            self.assertRegex(ring.anel("status").stdout, r"those of the last \d+ \w+ are remembered")
            rotate_and_checkpoint(ring)
            check_memory("MiB for a full table of keys", (ring.status(0)["memory_bytes"] - before) / 2**20, 40)
            ring.stop()
            ring.start()
            self.assertEqual([request_text(ring, 0, b"key=" + key, b"x") for key in (b"1", b"new", b"2")],
                             ["OK 1", "OK 100001", "OK 2"])
            oldest = request_text(ring, 0, b"key=1", b"x"), ring.status(0)["idempotency_keys"]
            if time.monotonic() - began < 120:  # on a slower machine, the first key is no longer young
                self.assertEqual(oldest, ("OK 1", 100_001))
            self.assertEqual(session.hello(sent=1)[0], "welcome")


class Send(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, 2, settings={"ANEL_MESSAGE_BYTES": "1KiB"}))

    def send(self, key, *words):
        return self.ring.anel("send", "--sequences", "--idempotency-key", key, *words, input="")

    def test_a_second_run_prints_the_original_sequences(self):
        for node in 0, 1:
            self.assertEqual(self.send("batch", "a", "b", "--first-node", node).stdout, "1\n2\n")
        for words in ["ab"], ["a\nb"], ["a", "b", ""]:
            refused = self.send("batch", *words)
            self.assertEqual((refused.returncode, refused.stdout), (1, "refused\n" * len(words)))
            self.assertIn("use a new key", refused.stderr)
            self.assertNotIn("--id", refused.stderr)
        self.assertEqual(self.send("new", "ab").stdout, "3\n")

    def test_only_a_repeat_says_that_it_was_already_stored(self):
        said = [self.ring.anel("send", "--idempotency-key", key, *options, "a", "b").stdout
                for key, *options in (["k"], ["k", "--id", "tea"], ["l", "--id", "tea"], ["l", "--json"])]
        self.assertEqual([text.startswith("Stored 2 messages") for text in said], [True, False, True, False])
        self.assertEqual(said[1], "2 messages were already stored (last sequence 2)\n")
        self.assertIn('"already_stored":true', said[3].replace(" ", ""))

    def test_all_entrances_share_their_keys(self):
        self.assertEqual((request_text(self.ring, 0, b"key=k", b"one"), self.send("k", "one").stdout), ("OK 1", "1\n"))
        with Dealer(self.ring, 0, "tea", 1) as client:
            for fingerprint in hashlib.sha256(b"one").digest(), b"":
                client.send("keyed_push", "tea", 7, "", "k", 0, fingerprint, [[0, "one"]])
                self.assertEqual(client.receive()[:5], ["keyed_ack", "tea", 7, 1, 1])
            client.send("keyed_push", "tea", 8, "", "k", 0, b"", [[0, "one"], [0, "two"]])
            self.assertIn("several messages needs a fingerprint", client.receive()[-1])

    def test_a_batch_is_refused_whole_if_a_part_is_invalid_and_otherwise_answers_each_key(self):
        def push(number, key, text="x", client_id="tea"):
            return [1, "keyed_push", client_id, number, "", key, 0, "", [[0, text]]]
        with Dealer(self.ring, 0, "tea", 1) as client:
            facts = client.hello()[4]
            most, too_long = facts["max_keyed_batch"], "x" * (facts["max_message_bytes"] + 1)
            for pushes, code, why in (([], "malformed", "non-empty"), ([push(1, "a"), 7], "malformed", "push 1: "),
                                      ([push(1, "a"), push(2, "")], "malformed", "push 1: the key"),
                                      ([push(1, "a"), push(2, "b", client_id="admin")], "malformed", "push 1: its client id"),
                                      ([[1, "keyed_batch", "tea", [push(1, "a")]]], "malformed", "only keyed_push"),
                                      ([push(1, "a"), push(2, "b", too_long)], "too_large", "push 1: the message"),
                                      ([push(1, "a")] * (most + 1), "too_large", f"the limit is {most}")):
                client.send("keyed_batch", "tea", pushes)
                kind, _, _, said, text = client.receive()[:5]
                self.assertEqual((kind, said), ("reject", code), text)
                self.assertIn(why, text)
            client.send("keyed_batch", "tea", [push(number, str(number), str(number)) for number in range(1, most + 1)])
            _, _, request, first, count, _, _, others = client.receive()
            self.assertEqual([request, first, count, *others], [one for number in range(1, most + 1) for one in (number, number, 1)])
        self.assertEqual(request_text(self.ring, 0, b"key=7", b"7"), "OK 7")
        self.assertEqual(len(self.ring.output().messages), most)

    def test_bad_input_stores_nothing(self):
        for status, *words in [(2, "", "a"), (2, "k" * 256, "a"), (2, "k", "-"), (2, "k"), (2, "k", "--file", __file__),
                               (2, "k", "a", "--repeat", 2), (1, "k", "a", "x" * 1025)]:
            self.assertEqual(self.send(*words).returncode, status, words)
        self.assertEqual(self.send("k", "a").stdout, "1\n")

    def test_the_command_can_be_run_again_after_an_unknown_outcome(self):
        # The first round opens the session, and the second one has the message.
        with Ring(BINARIES, 1, settings={"ANEL_FAIL_POINTS": "decide.after=stop@2"}) as ring:
            ring.wait_healthy()
            command = [BINARIES + "/anel", "send", "--nodes", ring.addresses(), "--idempotency-key", "k", "once"]
            with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as first:
                wait_until(lambda: is_stopped(ring.nodes[0]), "the node has decided the message")
                first.terminate()
                self.assertIn("run the same command again", first.stderr.read())
            self.assertEqual(first.returncode, 3)
            ring.nodes[0].resume()
            self.assertIn("(sequence 1)", subprocess.check_output(command, text=True))
            self.assertEqual(ring.output().messages, [b"once"])


if __name__ == "__main__":
    main()
