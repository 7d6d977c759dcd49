"""What a program gets that has only a ZeroMQ socket, or none: a node's answers, and `anel send --pull`."""

import logging
import os
import pathlib
import pickle
import re
import resource
import socket
import subprocess
import sys
import unittest

import msgpack
import zmq
import zmq.log.handlers

from tests.support.pieces import joined_pieces
from tests.support.process import BINARIES, REPOSITORY, TIMEOUT, TIMEOUT_MS, Ring, check_memory, free_ports, main, push_text, wait_until
from tests.support.ring import request_text
from tests.support.zmtp import GREETING, Raw

HTTP = b"POST /lines HTTP/1.1\r\nHost: example.org\r\n\r\n" + b"order 12 was paid by card\n" * 400
GUIDE = (REPOSITORY / "docs/guides/other-languages.md").read_text(encoding="utf-8")


class WithRing(unittest.TestCase):
    def start(self, nodes=1):
        self.ring = self.enterContext(Ring(BINARIES, nodes=nodes, feeds=True, http=True))
        self.ring.wait_healthy()

    def connect(self, kind, address):
        peer = self.enterContext(self.ring.context.socket(kind))
        peer.linger, peer.rcvtimeo, peer.sndtimeo = 0, TIMEOUT_MS, TIMEOUT_MS
        peer.connect(address)
        return peer

    def send_bytes(self, port, data):
        peer = self.enterContext(socket.create_connection(("127.0.0.1", port), TIMEOUT))
        peer.sendall(data)

    def stored(self):
        return self.ring.output().messages


class Node(WithRing):
    def setUp(self):
        self.start()

    def test_what_is_neither_text_nor_a_request_gets_an_error_as_text(self):
        objects = [pickle.dumps("a"), *map(msgpack.packb, ("a", {"a": 1}, [], [1, 2, 3], ["a", "b"], 1.5, None))]
        for kind in zmq.REQ, zmq.DEALER:
            for address, hint in (self.ring.address(0), "as JSON"), (self.ring.feed(0), "this is a feed port"):
                peer = self.connect(kind, address)
                for frames in [[b"topic"] * count for count in (2, 3, 20, 200)] + [[one] for one in objects]:
                    peer.send_multipart(frames)
                    self.assertRegex(peer.recv_string(), "^ERR malformed .*" + ("send it as one" if frames[1:] else hint))
        self.assertEqual(self.stored(), [])

    def test_pipelined_texts_are_stored_and_acked_in_order_and_take_no_idempotency_keys(self):
        peer, texts = self.connect(zmq.DEALER, self.ring.address(0)), [f"text {number}" for number in range(3000)]
        for start in range(0, len(texts), 500):  # a DEALER's queue holds 1,000 replies
            for text in texts[start:start + 500]:
                peer.send_string(text)
            self.assertEqual([peer.recv_string() for _ in range(500)], [f"OK {start + one}" for one in range(1, 501)])
        self.assertTrue(self.stored() == [text.encode() for text in texts], "the file has other texts, or another order")
        self.assertEqual([self.ring.status(0)[table] for table in ("sessions", "idempotency_keys")], [0, 0])

    def test_the_metrics_count_the_answers_to_plain_text(self):
        peer = self.connect(zmq.REQ, self.ring.address(0))
        for text, answer in ("one", "OK 1"), ("", "ERR malformed"), ("two", "OK 2"):
            peer.send_string(text)
            self.assertIn(answer, peer.recv_string())
        metrics = self.ring.metrics()
        self.assertEqual([metrics[f"anel_{name}_total"] for name in ("acks", "rejects", "busys")], [2, 1, 0])

    def test_text_in_latin_1_gets_advice_about_its_encoding(self):
        peer = self.connect(zmq.REQ, self.ring.address(0))
        for number, text in enumerate(["café", "é", "Über 5 °C", "¡Hola!"], 1):
            peer.send(text.encode("latin-1"))
            self.assertRegex(peer.recv_string(), "^ERR malformed .*Latin-1.*convert it to UTF-8$")
            self.assertEqual(push_text(self.ring, 0, text), number)

    def test_a_wrong_socket_type_causes_one_warning_at_each_port(self):
        node, = self.ring.nodes
        for kind, port, hint in [(zmq.PAIR, node.port, "PAIR.*use REQ"), (zmq.SUB, self.ring.feed_port(0), "SUB.*use REQ"),
                                 (zmq.PAIR, node.environment["CLUSTER_PORT"], "connect a REQ socket to PORT")]:
            node.stop()
            pathlib.Path(node.log).unlink()
            node.start()
            self.ring.wait_healthy()
            with self.connect(kind, f"tcp://127.0.0.1:{port}"):
                wait_until(lambda: re.search(hint, self.ring.log_tail(0)), f"the node warns at port {port}")

    def test_a_peer_that_leaves_the_cluster_port_before_it_is_rejected_causes_a_warning(self):
        """libzmq 4.3.4 does this if it reads the node's mechanism before it has sent its own."""
        node, = self.ring.nodes
        with Raw(int(node.environment["CLUSTER_PORT"]), greet=False) as peer:
            peer.socket.sendall(GREETING[:11])
            peer.read_exactly(len(GREETING))
        wait_until(lambda: "connect a REQ socket to PORT" in self.ring.log_tail(0), "the node warns")
        self.assertEqual(push_text(self.ring, 0, "at the right port"), 1)

    def test_msgpack_that_is_valid_utf8_is_text(self):
        peer = self.connect(zmq.REQ, self.ring.address(0))
        peer.send(msgpack.packb("x" * 160))
        self.assertEqual(peer.recv(), b"OK 1")

    def test_nothing_of_an_http_request_is_stored(self):
        self.send_bytes(self.ring.nodes[0].port, HTTP)
        self.send_bytes(self.ring.feed_port(0), HTTP)
        wait_until(lambda: "such as an HTTP request" in self.ring.log_tail(0), "the node warns")
        push_text(self.ring, 0, "after it")
        self.assertEqual(self.stored(), [b"after it"])

    def test_a_client_that_speaks_zmtp_2_can_write(self):
        greeting_of_dealer = b"\xff" + bytes(7) + b"\x01\x7f\x01\x05\x00\x00"
        with socket.create_connection(("127.0.0.1", self.ring.nodes[0].port), TIMEOUT) as peer:
            peer.sendall(greeting_of_dealer + b"\x00\x03old")
            wait_until(lambda: self.stored() == [b"old"], "its message is stored")
        wait_until(lambda: "a client that speaks ZMTP 2" in self.ring.log_tail(0), "the warning allows for such a client")

    def test_a_sender_that_leaves_without_its_answers_causes_a_warning(self):
        def warnings():
            return self.ring.log_tail(0, 1000).count("did not read its answers")

        def send_and_leave():
            with zmq.Context() as context, context.socket(zmq.DEALER) as dealer:
                dealer.connect(self.ring.address(0))
                for _ in range(2000):
                    dealer.send(b"never mind the answer")
            return warnings()
        push_text(self.ring, 0, "with REQ")
        self.assertEqual(warnings(), 0)
        self.assertLess(wait_until(send_and_leave, "the node warns"), 10)

    def test_a_node_that_fails_answers_first(self):
        push_text(self.ring, 0, "first")
        self.ring.may_exit(12)
        pathlib.Path(self.ring.data, "output.txt").write_bytes(b"")
        peer = self.connect(zmq.REQ, self.ring.address(0))
        peer.send(b"second")
        self.assertRegex(peer.recv_string(), "^ERR unknown the node has stopped")


class WithPull(WithRing):
    def pull(self, nodes=1, grace_period=TIMEOUT, before=()):
        self.start(nodes)
        self.port, = free_ports(1)
        self.log = pathlib.Path(self.ring.folder, "pull.log")
        with self.log.open("wb") as log:
            self.puller = self.enterContext(subprocess.Popen(
                [*before, f"{BINARIES}/anel", "send", "--pull", str(self.port), "--nodes", self.ring.addresses(),
                 "--grace-period", str(grace_period)], stdout=log, stderr=log))
        self.addCleanup(self.puller.kill)
        self.pusher = self.connect(zmq.PUSH, f"tcp://127.0.0.1:{self.port}")
        self.pusher.send(b"first")
        wait_until(self.stored, "the first message is stored")

    def stop(self):
        self.puller.terminate()
        return self.puller.wait(TIMEOUT)

    def wait_read(self):
        """Waits until all that was pushed has been read, which the warning about one more message shows."""
        self.pusher.send_multipart([b"time=5", b"marker"])
        wait_until(lambda: "have no effect" in self.log.read_text(), "it is named")

    def wait_stored(self, count):
        wait_until(lambda: len(self.stored()) >= count, f"{count} messages are stored", 0.1)


class Pull(WithPull):
    def test_the_frames_of_a_message_are_joined_by_spaces(self):
        self.pull()
        logger = logging.Logger("shop")
        logger.addHandler(handler := zmq.log.handlers.PUBHandler(self.pusher))
        handler.setFormatter(logging.Formatter("%(message)s"))
        logger.warning("std::vector is full")
        self.pusher.send_multipart([b"", b"a", b"", b"b"])
        self.wait_stored(3)
        self.assertEqual((self.stop(), self.stored()[1:]), (0, [b"WARNING.std vector is full", b" a  b"]))

    def test_a_frame_of_options_is_stored_as_text_and_causes_one_warning(self):
        self.pull()
        self.pusher.send(b"key=value, in a single frame")
        self.pusher.send_multipart([b"topic", b"key=value"])
        self.wait_stored(3)
        self.assertNotIn("REQ", self.log.read_text())
        for options in b"key=17 time=5", b"time=5":
            self.pusher.send_multipart([options, b"paid"])
        self.wait_stored(5)
        self.stop()
        self.assertEqual((self.stored()[3:], self.log.read_text().count("REQ")), ([b"key=17 time=5 paid", b"time=5 paid"], 1))
        self.assertEqual([request_text(self.ring, 0, b"key=17 time=5", b"paid") for _ in range(2)], ["OK 6"] * 2)

    def test_the_relay_in_the_guide_stores_what_a_pub_logger_sends(self):
        self.pull()
        publisher = self.enterContext(self.ring.context.socket(zmq.XPUB))
        port = publisher.bind_to_random_port("tcp://127.0.0.1")
        program = re.search(r"(?s)### Loggers.*?```python\n(.*?)```", GUIDE)[1].replace(":6000", f":{port}").replace(':5555"', f':{self.port}"')
        self.addCleanup(self.enterContext(subprocess.Popen([sys.executable, "-c", program])).kill)
        self.assertTrue(publisher.poll(TIMEOUT_MS), "the relay subscribes")
        publisher.send_multipart([b"INFO", b"order paid\n"])
        wait_until(lambda: b"INFO order paid" in self.stored(), "the record is stored")

    def test_the_case_of_a_property_name_does_not_matter(self):
        """gomq spells it like this, which ZMTP allows."""
        self.pull()
        ready = b"\x05READY\x0bsocket-type\x00\x00\x00\x04PUSH"
        with socket.create_connection(("127.0.0.1", self.port), TIMEOUT) as peer, peer.makefile("rb") as answer:
            peer.sendall(b"\xff" + bytes(8) + b"\x7f\x03\x00" + b"NULL".ljust(52, b"\0") + bytes([4, len(ready)]) + ready)
            answer.read(answer.read(66)[-1])
            peer.sendall(b"\x00\x05hello")
            wait_until(lambda: b"hello" in self.stored(), "its message is stored")

    def test_wrong_socket_types_cause_one_warning(self):
        self.pull()
        for kind in zmq.PAIR, zmq.PUB, zmq.REQ, zmq.DEALER:
            self.connect(kind, f"tcp://127.0.0.1:{self.port}")
        wait_until(lambda: "use PUSH instead" in self.log.read_text(), "the command warns")
        self.assertEqual((self.stop(), self.log.read_text().count("PAIR")), (0, 1))

    def connect_crowd(self, count):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        crowd = self.connect(zmq.PUSH, f"tcp://127.0.0.1:{self.port}")
        for _ in range(count - 1):
            crowd.connect(f"tcp://127.0.0.1:{self.port}")
        for number in range(count):  # the socket uses its connections in turn
            crowd.send(b"%d" % number)
        return crowd

    def test_thousands_of_senders_are_served_despite_the_usual_soft_limit(self):
        self.pull(before=["prlimit", "--nofile=1024:"])
        self.connect_crowd(2500)
        self.wait_stored(2501)

    def test_at_the_hard_limit_the_ring_stays_reachable_and_new_senders_lose_nothing(self):
        self.pull(before=["prlimit", "--nofile=200"])
        crowd = self.connect_crowd(300)
        wait_until(lambda: "raise it with ulimit -n" in self.log.read_text(), "the command warns")
        self.ring.stop()
        self.ring.start()
        self.pusher.send(b"after the restart")
        wait_until(lambda: b"after the restart" in self.stored(), "the command reaches the node again")
        crowd.close(linger=TIMEOUT_MS)  # each connection that has delivered its message makes room for another
        self.wait_stored(302)

    def test_sigterm_under_steady_traffic_claims_no_certain_loss(self):
        self.pull(grace_period=1)
        self.pusher.sndhwm = 0
        self.puller.terminate()
        wait_until(lambda: self.pusher.send(b"steady") or self.puller.poll() is not None, "the command exits")
        self.assertNotRegex(self.log.read_text(), "were not stored|--json")
        if "may be lost" in self.log.read_text():  # unless this process was too slow to keep the port busy
            self.assertEqual(self.puller.returncode, 3)

    def test_messages_are_stored_once_and_in_order_through_failovers(self):
        self.pull(nodes=3)
        sent = [b"%d" % number for number in range(30_000)]
        for number, message in enumerate(sent):
            self.pusher.send(message)
            if number % 10_000 == 5000:
                wait_until(lambda: len(self.stored()) > number - 4000, "the ring is at work")
                self.ring.nodes[number // 10_000].kill()
                self.ring.nodes[number // 10_000].start()
        wait_until(lambda: sent[-1] in self.stored(), "all are stored", 0.1)
        self.assertEqual(self.stop(), 0, self.log.read_text())
        self.assertEqual(self.stored(), [b"first", *sent])

    def test_senders_wait_during_an_outage(self):
        self.pull()
        self.ring.stop()
        sent = 0
        while self.pusher.poll(1000, zmq.POLLOUT):
            self.pusher.send(b"%010000d" % sent)
            sent += 1
            self.assertLess(sent, 10_000, "it never stops reading")
        pages = int(pathlib.Path(f"/proc/{self.puller.pid}/statm").read_text().split()[1])
        check_memory("anel send --pull in an outage, MiB", pages / 256, 64)
        self.ring.start()
        wait_until(lambda: len(self.stored()) > sent, "all are stored", 0.2)
        self.assertEqual([int(message[-9:]) for message in self.stored()[1:]], list(range(sent)))

    def test_what_was_read_is_stored_after_sigterm(self):
        self.pull()
        self.ring.stop()
        self.pusher.send(b"last")
        self.wait_read()
        self.puller.terminate()
        self.ring.start()
        self.assertEqual(self.puller.wait(TIMEOUT), 0)
        self.assertEqual(self.stored(), [b"first", b"last", b"time=5 marker"])

    def test_a_long_message_is_stored_in_pieces(self):
        self.pull()
        long = "é".encode() * 1_200_000
        self.pusher.send_multipart([b"topic", long])
        self.pusher.send(b"[anel piece start>0] imitation")
        self.pusher.send(b"last")
        wait_until(lambda: b"last" in self.stored(), "all is stored", 0.1)
        self.assertEqual(joined_pieces(self.stored()), [b"first", b"topic " + long, b"[anel piece start>0] imitation", b"last"])
        self.assertEqual((self.stop(), len([piece.decode() for piece in self.stored()])), (0, 6))

    def test_what_cannot_be_stored_is_named(self):
        self.pull(grace_period=0.1)
        self.ring.stop()
        self.pusher.send(b"too late")
        self.wait_read()
        self.assertNotEqual(self.stop(), 0)
        self.assertRegex(self.log.read_text(), "'too late'")
        self.assertEqual(self.stored(), [b"first"])

    def test_a_final_rejection_is_reported_even_if_no_message_is_waiting(self):
        with Ring(BINARIES, 1, keys=["alice"]) as ring:
            for source in ["--pull", *free_ports(1), "--allow-anonymous"], ["-"]:
                reading, writing = os.pipe()
                with open(reading, "rb") as silent, open(writing, "wb"):
                    done = ring.anel("send", *source, "--id", "bob", "--key", ring.key_file("alice"), stdin=silent)
                self.assertNotEqual(done.returncode, 0)
                self.assertRegex(done.stderr, "^anel send: wrong_name: .*\n$")

    def test_it_binds_only_loopback_and_explains_a_bad_address(self):
        self.pull()
        self.assertRaises(ConnectionRefusedError, socket.create_connection, ("127.0.0.2", self.port))
        for address, why in (f"tcp://*:{self.port}", "already in use"), ("x", "PORT or HOST:PORT"), ("0", "from 1 to 65535"):
            done = self.ring.anel("send", "--pull", address, "--allow-anonymous")
            self.assertEqual(done.returncode, 2)
            self.assertRegex(done.stderr, f"^anel send: --pull .*{why}.*\n$")


if __name__ == "__main__":
    main()
