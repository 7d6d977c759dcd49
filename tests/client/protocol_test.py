"""Tests the client protocol directly, using Debian's python3-zmq and python3-msgpack."""

import unittest

import msgpack
import zmq

from tests.client.shared_ring import SharedRing
from tests.support.harness import BINARIES
from tests.support.ring import Dealer, Ring, wait_until


class Interop(SharedRing):
    @classmethod
    def setUpClass(cls):
        cls.share(Ring(BINARIES))

    def test_a_batch_from_a_dealer_socket_is_acked_and_written(self):
        with Dealer(self.ring, 0, "python-batch", 11) as client:
            welcome = client.hello()
            self.assertEqual(welcome[:4], ["welcome", "python-batch", 0, 0])
            self.assertEqual(set(welcome[4]), {"max_message_bytes", "max_batch_bytes", "window_bytes", "max_keyed_batch", "session_epoch",
                                               "sequence"})
            client.push(1, [[3, "str payload"], [2, b"bin payload"], [1, "third"]])
            kind, client_id, last, sequence, round_number, runs, digest = client.receive_ack(3)
            self.assertEqual((kind, client_id, last), ("ack", "python-batch", 3))
            self.assertGreaterEqual(sequence, 3)
            self.assertGreaterEqual(round_number, 1)
            self.assertEqual(runs, [sequence - 2, 3])
        read = self.ring.anel("read", self.ring.data, "--sequence", str(sequence), "--json", "--show-cursor")
        self.assertRegex(read.stdout, f'"[0-9a-f]{{16}}:{sequence}:{digest}"')
        mine = [one for one in self.ring.output().messages if one in (b"str payload", b"bin payload", b"third")]
        self.assertEqual(mine, [b"str payload", b"bin payload", b"third"])  # its own order, whatever the timestamps

    def test_a_batch_resent_to_another_node_is_acked_but_not_duplicated(self):
        batch = [[1, b"resent %d" % number] for number in range(100)]
        with Dealer(self.ring, 1, "python-resend", 12) as client:
            client.hello()
            client.push(1, batch)
            *fields, _, digest = client.receive_ack(100)
            repeated = [*fields, [], digest]  # the ack of a repeat has no runs
            client.push(1, batch)
            self.assertEqual(client.receive_ack(100), repeated)
        with Dealer(self.ring, 3, "python-resend", 12) as client:
            welcome = client.hello(sent=100)
            self.assertEqual(welcome[:4], ["welcome", "python-resend", 100, 3])
            client.push(1, batch)
            self.assertEqual(client.receive_ack(100), repeated)
            client.push(101, [[1, b"resent and on"]])
            client.receive_ack(101)
        for _, payload in batch:
            self.assertEqual(self.times_in_output(payload), 1, payload)

    def test_a_req_socket_can_run_a_whole_session(self):
        with self.ring.context.socket(zmq.REQ) as asking:
            asking.linger = 0
            asking.rcvtimeo = 20_000
            asking.connect(self.ring.address(2))
            asking.send(msgpack.packb([1, "hello", "python-req", 13, 0]))
            self.assertEqual(msgpack.unpackb(asking.recv())[1], "welcome")
            asking.send(msgpack.packb([1, "push", "python-req", 13, 1, [[5, "over req"]]]))
            self.assertEqual(msgpack.unpackb(asking.recv())[1:4], ["ack", "python-req", 1])
            asking.send(msgpack.packb([1, "bye", "python-req", 13]))
            self.assertEqual(msgpack.unpackb(asking.recv())[1:], ["bye", "python-req"])
        self.assertEqual(self.times_in_output(b"over req"), 1)

    def test_only_a_subscribed_dealer_socket_is_notified_of_node_changes(self):
        with Ring(BINARIES, nodes=2) as ring:
            ring.wait_healthy()
            places = [f"127.0.0.1:{node.port}" for node in ring.nodes]
            with Dealer(ring, 0, "python-nodes", 16) as client, ring.context.socket(zmq.REQ) as asking:
                client.send("nodes")
                kind, ledger, nodes = client.receive()
                self.assertEqual((kind, nodes), ("nodes", places))
                self.assertGreater(ledger, 0)
                asking.linger, asking.rcvtimeo = 0, 20_000
                asking.connect(ring.address(0))
                asking.send(msgpack.packb([1, "nodes"]))
                self.assertEqual(msgpack.unpackb(asking.recv()), [1, "nodes", ledger, places])
                ring.nodes[1].stop()
                self.assertEqual(client.receive(), ["nodes", ledger, places[:1]])
                ring.nodes[1].start()
                self.assertEqual(client.receive(), ["nodes", ledger, places])
                asking.send(msgpack.packb([1, "hello", "python-nodes", 17, 0]))
                self.assertEqual(msgpack.unpackb(asking.recv())[1], "welcome")

    def test_a_three_line_script_can_push_plain_text(self):
        asking = zmq.Context.instance().socket(zmq.REQ)
        asking.rcvtimeo, asking.linger = 20_000, 0
        asking.connect(self.ring.address(4))
        # The lines of docs/start/assignment.md begin here.
        asking.send_string("ol\u00e1, anel")
        answer = asking.recv_string()
        self.assertRegex(answer, r"^OK [1-9][0-9]*$")
        asking.close()
        self.assertEqual(self.times_in_output("ol\u00e1, anel".encode()), 1)

    def test_plain_text_over_dealer_gets_increasing_sequence_numbers(self):
        with self.ring.context.socket(zmq.DEALER) as sending:
            sending.linger = 0
            sending.connect(self.ring.address(0))
            for number in range(20):
                sending.send(b"plain %d" % number)
            answers = []
            for _ in range(20):
                self.assertTrue(sending.poll(20_000), "no answer")
                answers.append(sending.recv().decode())
        numbers = [int(answer.removeprefix("OK ")) for answer in answers]
        self.assertEqual(numbers, sorted(set(numbers)))
        for number in range(20):
            self.assertEqual(self.times_in_output(b"plain %d" % number), 1)

    def test_bytes_that_are_neither_text_nor_msgpack_are_refused(self):
        with self.ring.context.socket(zmq.REQ) as asking:
            asking.linger = 0
            asking.rcvtimeo = 20_000
            asking.connect(self.ring.address(0))
            for bad in (b"", b"\xff\xfe"):
                asking.send(bad)
                self.assertTrue(asking.recv().startswith(b"ERR malformed"), bad)

    def test_a_payload_cannot_forge_lines_in_the_output(self):
        evil = "a\n" + "#" * 56 + "\nContainer 9 \nMensagem: forged\x1b\\"
        with Dealer(self.ring, 0, "python-evil", 14) as client:
            client.hello()
            client.push(1, [[1, evil], [1, b"\xff\x00"]])
            client.receive_ack(2)
        escaped = b"a\\n" + b"#" * 56 + b"\\nContainer 9 \\nMensagem: forged\\x1b\\\\"
        self.assertEqual(self.times_in_output(escaped), 1)
        self.assertEqual(self.times_in_output(b"\\xff\\x00"), 1)
        self.assertNotIn(b"forged", self.ring.output().messages)

    def test_a_reject_reply_explains_the_error(self):
        with Dealer(self.ring, 0, "python-bad", 15) as client:
            client.push(1, [[1, "no hello"]])
            self.assertEqual(client.receive()[:4], ["reject", "python-bad", 1, "hello_first"])
            client.hello()
            client.push(3, [[1, "a gap"]])
            reply = client.receive()
            self.assertEqual(reply[:4], ["reject", "python-bad", 3, "gap"])
            self.assertIn("1", reply[4])
            client.push(1, [[1, "x" * (1024 * 1024 + 1)]])
            self.assertEqual(client.receive()[3], "too_large")
            client.send("hello", "", 15, 0)
            self.assertEqual(client.receive()[3], "malformed")
            client.push(1, [[1, "at last"]])
            client.receive_ack(1)
        with Dealer(self.ring, 0, "python-bad", 16) as other:
            self.assertEqual(other.hello(sent=1)[3], "conflict")
        with Dealer(self.ring, 0, "python-never", 17) as nobody:
            self.assertEqual(nobody.hello(sent=5)[3], "session_retired")
        self.assertEqual(self.times_in_output(b"at last"), 1)
        self.assertEqual(self.times_in_output(b"a gap"), 0)

    def test_a_new_client_instance_takes_over_the_session(self):
        with Dealer(self.ring, 2, "python-taken", 18) as first, Dealer(self.ring, 2, "python-taken", 19) as second:
            first.hello()
            first.push(1, [[1, "taken 1"]])
            first.receive_ack(1)
            self.assertEqual(second.hello()[2], 1)
            second.push(2, [[1, "taken 2"]])
            second.receive_ack(2)
            first.push(2, [[1, "too late"]])
            self.assertEqual(first.receive_ack(1)[2], 1)  # what it wrote is acked again before the rest is refused
            self.assertEqual(first.receive()[1:4], ["python-taken", 2, "conflict"])
        self.assertEqual(self.times_in_output(b"too late"), 0)

    def test_anel_send_writes_each_message_once_and_in_order(self):
        sent = self.ring.anel("send", "--id", "command", "--json", "from the command")
        self.assertEqual(sent.returncode, 0, sent.stderr)
        self.assertEqual(self.times_in_output(b"from the command"), 1)
        status = self.ring.anel("status")
        self.assertEqual(status.returncode, 0, status.stdout + status.stderr)
        lines = "".join(f"line {number}\n" for number in range(20_000))
        many = self.ring.anel("send", "-", input=lines)
        self.assertEqual(many.returncode, 0, many.stderr)
        mine = [one for one in self.ring.output().messages if one.startswith(b"line ")]
        self.assertEqual(b"\n".join(mine) + b"\n", lines.encode())

    def test_ledger_sequence_numbers_match_the_output_file(self):
        with Dealer(self.ring, 1, "python-sequence", 20) as client:
            client.hello()
            client.push(1, [[1, "the one with a sequence"]])
            sequence = client.receive_ack(1)[3]
        messages = wait_until(lambda: [one for one in [self.ring.output().messages] if len(one) >= sequence],
                              "the message stands in the file")[0]
        self.assertEqual(messages[sequence - 1], b"the one with a sequence")


if __name__ == "__main__":
    unittest.main()
