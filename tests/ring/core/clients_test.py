"""Tests client failures: a node that stops while a batch is in flight, two processes with the same client id, and too
many sessions."""

import json
import os
import subprocess
import unittest

from tests.support.load import numbers_in, verify
from tests.support.process import BINARIES, FAST_FAILOVER, Dealer, Ring, TimedOut, end_session, main, try_until, wait_until


def hello_until(ring, node, client_id, instance, sent, kind):
    """Says hello until the answer is of this kind, over whatever is in the way. @return it."""
    def attempt():
        with Dealer(ring, node, client_id, instance) as client:
            client.send("hello", client_id, instance, sent)
            try:
                reply = client.receive(2)
            except TimedOut:
                return None
            return reply if kind in (reply[0], reply[3] if reply[0] == "reject" else None) else None
    return wait_until(attempt, f"node {node} answers the hello of {client_id} with {kind}", step=0.05)


class Clients(unittest.TestCase):
    def push_on(self, ring, node, client_id, instance, first, last):
        """Goes on at another node: hello, then all behind what stands there, until it is acked."""
        def attempt():
            with Dealer(ring, node, client_id, instance) as client:
                client.send("hello", client_id, instance, last)
                try:
                    reply = client.receive(2)
                    if reply[0] != "welcome":
                        return False
                    self.assertLessEqual(reply[2], last)
                    begin = max(first, min(reply[2], last))  # what stands there is acked by its last message
                    client.push(begin, [[1, b"%d" % number] for number in range(begin, last + 1)])
                    while reply[0] != "reject" and reply[:3] != ["ack", client_id, last]:
                        reply = client.receive(2)
                except TimedOut:
                    return False
                return reply[0] == "ack"
        wait_until(attempt, f"node {node} acks {last}")

    def test_each_message_is_written_once_when_a_node_stops_mid_batch(self):
        size = 2000
        with Ring(BINARIES, nodes=3, settings=FAST_FAILOVER) as ring:
            ring.wait_healthy()
            last = 0
            for turn, fault in enumerate(("kill", "pause", "stop") * 2):
                victim = turn % 3
                with Dealer(ring, victim, "mover", 5) as client:
                    self.assertEqual(client.hello(sent=last)[0], "welcome")
                    first, last = last + 1, last + size
                    for begin in range(first, last, size // 4):
                        client.push(begin, [[1, b"%d" % number] for number in range(begin, begin + size // 4)])
                    if turn % 2:
                        client.socket.poll(20)  # perhaps some of it is written, perhaps all
                    if fault == "kill":
                        ring.nodes[victim].kill()
                    elif fault == "pause":
                        ring.nodes[victim].pause()
                    else:
                        ring.nodes[victim].stop()
                self.push_on(ring, (victim + 1) % 3, "mover", 5, first, last)
                if fault == "pause":
                    ring.nodes[victim].resume()
                else:
                    ring.nodes[victim].start()
                ring.wait_healthy()
            self.assertEqual(ring.output().messages, [b"%d" % number for number in range(1, last + 1)])
            verify(self, ring)

    def exact_from(self, ring):
        """The first byte of output.txt that the journal still has."""
        return json.loads(ring.anel("verify", "--json", ring.data).stdout)["exact_from"]

    def test_a_session_survives_journal_trimming_and_a_full_restart(self):
        with Ring(BINARIES, nodes=3, settings={"ANEL_SEGMENT_BYTES": "65536"}) as ring:
            ring.wait_healthy()
            with Dealer(ring, 0, "patient", 9) as client:
                self.assertEqual(client.hello()[2], 0)
                client.push(1, [[1, "one"], [1, "two"]])
                acked = client.receive_ack(2)
            with Dealer(ring, 1, "other", 1) as other:
                other.hello()
                for number in range(1, 101):
                    other.push(number, [[1, b"x" * 4000]])
                    other.receive_ack(number)
            # An epoch that ended before anything was written leaves a segment that says nothing of the output.
            wait_until(lambda: numbers_in(ring, "journal")[0] > 1 and self.exact_from(ring) > 0, "the journal is trimmed")
            for node in ring.nodes:
                node.kill()
            ring.start()
            ring.wait_healthy()
            with Dealer(ring, 2, "patient", 9) as client:
                self.assertEqual(client.hello(sent=2)[:3], ["welcome", "patient", 2])
                client.push(1, [[1, "one"], [1, "two"]])
                again = client.receive_ack(2)
                self.assertEqual((again[2:4], again[-1]), (acked[2:4], acked[-1]))
                client.push(3, [[1, "three"]])
                client.receive_ack(3)
            messages = [text for text in ring.output().messages if not text.startswith(b"x")]
            self.assertEqual(messages, [b"one", b"two", b"three"])
            verify(self, ring)
            # Verifying only the journal ignores the loss of text that is no longer in it.
            with open(os.path.join(ring.data, "output.txt"), "r+b") as output:
                output.write(b"!")
            self.assertEqual(ring.anel("verify", ring.data).returncode, 1)
            self.assertEqual(ring.anel("verify", "--journal", ring.data).returncode, 0)

    def test_one_of_two_processes_that_share_a_client_id_is_refused(self):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            command = [os.path.join(BINARIES, "anel"), "send", "--nodes", ring.addresses(), "--id", "twin", "-"]
            first = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                     text=True)
            try:
                first.stdin.write("of the first\n")
                first.stdin.flush()
                wait_until(lambda: b"of the first" in ring.output().messages, "the first has a session")
                second = ring.anel("send", "--id", "twin", "of the second")
                self.assertEqual(second.returncode, 0, second.stderr)
                said, complaint = first.communicate("too late\n", timeout=60)
            finally:
                first.kill()
                first.wait()
            self.assertIn(first.returncode, (1, 3), said + complaint)
            self.assertIn("conflict", complaint)
            self.assertIn("what to do: another process is pushing under client id 'twin'", complaint)
            self.assertIn("--id", complaint)
            self.assertEqual(ring.output().messages, [b"of the first", b"of the second"])

    def start_sender(self, ring, *arguments):
        """`anel send` of the lines that it is given, until they end."""
        sender = subprocess.Popen([os.path.join(BINARIES, "anel"), "send", "--nodes", ring.addresses(), *arguments, "-"],
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(sender.communicate)
        self.addCleanup(sender.kill)
        return sender

    def say(self, sender, *lines):
        sender.stdin.writelines(f"{line}\n" for line in lines)
        sender.stdin.flush()

    def wait_written(self, ring, *lines):
        wanted = {line.encode() for line in lines}
        wait_until(lambda: wanted <= set(ring.output().messages), f"{lines} are written")

    def test_an_idle_client_starts_a_new_session_each_time_its_session_expires(self):
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            sender = self.start_sender(ring, "--id", "idle")
            lines = [f"turn {turn}" for turn in range(4)]
            for line in lines:
                self.say(sender, line)
                self.wait_written(ring, line)
                end_session(ring, "idle")
            self.assertEqual(sender.communicate(timeout=60)[1], "")
            self.assertEqual(sender.returncode, 0)
            self.assertEqual(ring.output().messages, [line.encode() for line in lines])

    def test_a_delayed_hello_causes_no_duplicates(self):
        pushed = [[1, "one"], [1, "two"]]
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            with Dealer(ring, 0, "slow", 5) as client:
                session_epoch = client.hello()[4]["session_epoch"]
                client.push(1, pushed)
                client.receive_ack(2)
            with Dealer(ring, 0, "slow", 6) as other:  # takes the session over, and ends it
                self.assertEqual(other.hello()[2], 2)
                other.send("bye", "slow", 6)
                self.assertEqual(other.receive(), ["bye", "slow"])
            with Dealer(ring, 2, "slow", 5) as late:  # as if it had lain in the socket of a node that was frozen
                made_anew = late.hello()
                self.assertEqual(made_anew[:3], ["welcome", "slow", 0], made_anew)
                self.assertNotEqual(made_anew[4]["session_epoch"], session_epoch)
            with Dealer(ring, 1, "slow", 5) as client:  # it heard of no ack, say
                client.send("hello", "slow", 5, 2, session_epoch)
                self.assertEqual(client.receive()[3], "session_retired")
                client.push(1, pushed)
                self.assertEqual(client.receive()[3], "hello_first")
            self.assertEqual(ring.output().messages, [b"one", b"two"])
            verify(self, ring)

    def test_a_client_is_refused_while_all_sessions_are_in_use(self):
        with Ring(BINARIES, nodes=3, settings={"ANEL_SESSIONS": "3"}) as ring:
            ring.wait_healthy()
            for number, client_id in enumerate(("a", "b", "c")):
                with Dealer(ring, number, client_id, 7) as client:
                    client.hello()
                    client.push(1, [[1, client_id]])
                    client.receive_ack(1)
            with Dealer(ring, 0, "d", 7) as client:
                self.assertEqual(client.hello()[3], "too_many_sessions")
                client.push(1, [[1, "d"]])
                self.assertEqual(client.receive()[3], "hello_first")

            def is_refused(seconds):
                sent = ring.anel("send", "--id", "e", "--timeout", str(seconds), "e")
                self.assertEqual(sent.returncode, 1, sent.stderr)
                return "refused: message 1: 'e': too_many_sessions: " in sent.stderr and sent.stderr
            self.assertIn("what to do: wait, or raise ANEL_SESSIONS on all nodes", try_until(is_refused, "it is told why"))
            wait_until(lambda: all(ring.status(node)["connections"] == 1 for node in range(3)), "its hellos are over")
            # The slot of "a" goes to "d".
            end_session(ring, "a")
            hello_until(ring, 1, "d", 7, 0, "welcome")
            hello_until(ring, 2, "a", 7, 1, "session_retired")
            with Dealer(ring, 0, "b", 7) as client:
                self.assertEqual(client.hello(sent=1)[:3], ["welcome", "b", 1])
            self.assertEqual(ring.status(0)["sessions"], 3)
            self.assertEqual(ring.output().messages, [b"a", b"b", b"c"])
            verify(self, ring)


if __name__ == "__main__":
    main()
