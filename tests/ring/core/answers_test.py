"""A node skips no answer, however many are outstanding on one connection. Only beyond the limit does that connection end."""

import unittest

import msgpack
import zmq

from tests.support.process import BINARIES, TIMEOUT_MS, Ring, main, push_text, wait_until
from tests.support.zmtp import MORE, Raw, frame


class Answers(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, nodes=1, feeds=True, http=True))
        self.ring.wait_healthy()

    def slow_reader(self, address):
        """Its buffers are so small that the answers wait in the node."""
        peer = self.enterContext(self.ring.context.socket(zmq.DEALER))
        peer.linger, peer.rcvtimeo, peer.sndhwm, peer.rcvhwm, peer.rcvbuf = 0, TIMEOUT_MS, 0, 1, 4096
        peer.connect(address)
        return peer

    def test_each_answer_belongs_to_its_text_even_if_some_are_refused(self):
        peer = self.slow_reader(self.ring.address(0))
        texts = [b"%d" % number for number in range(40_000)]
        for number, text in enumerate(texts):
            peer.send_multipart([b"time=never", text] if number % 1000 == 999 else [text])
        answers = [peer.recv().split() for _ in texts]
        stored = self.ring.output().messages
        self.assertEqual([stored[int(answer[1]) - 1] for answer in answers if answer[0] == b"OK"],
                         [text for text, answer in zip(texts, answers) if answer[0] == b"OK"])
        self.assertEqual([answer[:2] for answer in answers[999::1000]], [[b"ERR", b"malformed"]] * 40)
        self.assertGreater(len(stored), 32_768)

    def test_readers_that_share_a_connection_all_get_their_responses(self):
        push_text(self.ring, 0, "x" * 1000)
        peer = self.slow_reader(self.ring.feed(0))
        readers = [b"reader %d" % number for number in range(2000)]
        for reader in readers:
            peer.send_multipart([reader, b"", msgpack.packb([1, "fetch", ":0:", 4096])])
        responses = {frames[0]: msgpack.unpackb(frames[-1])[1] for frames in (peer.recv_multipart() for _ in readers)}
        self.assertEqual(responses, dict.fromkeys(readers, "messages"))

    def test_the_connection_of_a_peer_that_never_reads_ends(self):
        with Raw(self.ring.nodes[0].port) as peer:
            peer.read_greeting()  # a message before the node's READY would fail the handshake
            refused = frame(b"time=never", MORE) + frame(b"x")
            with self.assertRaises(ConnectionError):
                for _ in range(2000):
                    peer.socket.sendall(refused * 1000)
        wait_until(lambda: "too many unread answers" in self.ring.log_tail(0), "the node says why")
        self.assertEqual(push_text(self.ring, 0, "others are served"), 1)


if __name__ == "__main__":
    main()
