"""Tests the Python client's session logic without sockets: the traces shared with the C++ library, and Python-only
behaviour."""

import os
import random
import unittest

import msgpack

from anel import Durable, wire
from anel.events import Leave, Relink, Returned
from anel.options import parse_address, parse_nodes
from anel.producer_state import ProducerState, parse_state
from anel.redirect import HolderRedirect
from tests.client.python.reader_traces import ReaderPlayer
from tests.client.python.session_traces import Player, played
from tests.client.python.session_fixture import FakeRing, World  # before the package: it says where that is
from tests.support.harness import GIVEN_SEED, REPOSITORY


class Traces(unittest.TestCase):
    maxDiff = None

    def test_the_session_behaves_as_the_shared_traces_specify(self):
        self.check("sessions", Player)

    def test_the_reader_behaves_as_the_shared_traces_specify(self):
        self.check("readers", ReaderPlayer)

    def check(self, folder, kind):
        paths = sorted((REPOSITORY / "tests" / "traces" / folder).glob("*.trace"))
        self.assertTrue(paths)
        for path in paths:
            wanted = path.read_text(encoding="utf-8")
            found = "".join(played(wanted, kind))
            if os.environ.get("ANEL_REWRITE"):
                path.write_text(found, encoding="utf-8")
            else:
                self.assertEqual(wanted, found, path.name)


class OnlyInPython(unittest.TestCase):
    def test_a_client_without_a_session_closes_immediately(self):
        world = World()
        world.tick()
        world.step(Leave())
        self.assertEqual((world.session.has_ended, str(world.session.refusal)), (True, "closed: the client was closed"))

    def test_a_refusal_comes_with_a_hint(self):
        world = World().meet()
        world.step(wire.Other("news"))
        world.reject(0, "too_many_sessions")
        self.assertEqual(world.session.error_text,
                         "too_many_sessions: why; wait, or raise ANEL_SESSIONS on all nodes (at 0:1)")

    def test_the_client_identifies_the_holder_by_port_if_the_port_is_unique(self):
        for named, living, wanted in (("host:1..2", "a:1,b:2", "host:2"), ("host:1", "a:1,b:2", "b:2"),
                                      ("host:2", "a:2,b:2", "b:2"), ("x:2,y:2", "a:1,b:2", "b:2")):
            redirect = HolderRedirect(parse_nodes(named))
            redirect.set_living_nodes({node: parse_address(node) for node in living.split(",")})
            for _ in range(16):
                redirect.acked("b:2", parse_address("host:1"), 1)
            self.assertEqual(str(redirect.target), wanted)

    def test_an_ack_names_at_most_one_holder(self):
        def decoded(*more):
            return wire.decode(msgpack.packb([1, "ack", "tea", 1, 1, 1, [], "0" * 16, *more]))
        self.assertEqual((decoded().holder, decoded("a:1").holder), ("", "a:1"))
        self.assertRaises(wire.Unreadable, decoded, 5)

    def test_the_text_format_of_the_producer_state_is_stable(self):
        text = "1 40 42 7 3 0 5 142 99 2 8 9 4 2091385942"  # tests/programs/anel/send/resume_test.cpp has the same
        state = ProducerState(40, 42, 7, 3, False, wire.ClientCursor(5, 142, f"{99:016x}"), (8, 9), frozenset({4}))
        self.assertEqual((str(state), parse_state(text)), (text, state))


class ManyAtOnce(unittest.TestCase):
    def test_batching_does_not_depend_on_how_messages_are_added(self):
        def batches(groups):
            world = World(batch_bytes=300)
            for texts in groups:
                world.session.push([wire.message(1, text.encode()) for text in texts], texts)
            self.assertEqual(world.session.backlog.bytes, sum(len(text) + 15 for texts in groups for text in texts))
            world.meet().ack(6)
            return [texts for _, texts in world.pushes]
        wanted = [["a", "b", "c", "d"], ["e", "f" * 173], ["g" * 400]]  # full by count, just full by size, too large
        texts = sum(wanted, [])
        for cut in range(len(texts)):
            self.assertEqual(batches([texts[:cut], texts[cut:]]), wanted, cut)
        self.assertEqual(batches([[text] for text in texts]), wanted)


class DirectSend(unittest.TestCase):
    def returned(self):
        """Callers have had 1 to 5 acked, and have sent 6."""
        world = World().meet()
        self.assertEqual(world.session.terms().acked, 0)
        world.step(Returned(wire.Ack("tea", 5, 105, 9), (wire.message(1, b"sixth"), "sixth")))
        return world

    def test_only_an_idle_session_may_bypass_the_background_thread(self):
        world = World()
        self.assertIsNone(world.session.terms())
        world.meet(last=41, max_message_bytes=10).push("a")
        self.assertIsNone(world.session.terms())
        world.ack(42)
        self.assertEqual(world.session.terms()[:4], ("tea", 7, 42, 10 + wire.MESSAGE_OVERHEAD))

    def test_the_session_continues_after_sends_that_bypass_the_background_thread(self):
        world = self.returned()
        world.push("seventh")
        self.assertEqual(world.pushes, [])
        world.ack(6)
        self.assertEqual((world.outcomes, world.pushes), ({"sixth": Durable(106, 9)}, [(7, ["seventh"])]))

    def test_an_interrupted_send_is_retried_with_its_original_node_and_number(self):
        world = self.returned()
        world.step(Relink())
        world.meet(last=5)
        self.assertEqual((world.opened, world.hellos, world.pushes), ([0, 0], [0, 6], [(6, ["sixth"])]))

    def test_the_client_fails_over_when_a_synchronous_send_gets_no_ack(self):
        world = self.returned()
        world.tick(0.2)
        self.assertEqual(world.opened, [0])
        world.tick(0.3)
        self.assertEqual(world.opened, [0, 1])


class Property(unittest.TestCase):
    def test_each_message_is_written_once_and_in_order_under_random_faults(self):
        seeds = [int(GIVEN_SEED)] if GIVEN_SEED else range(1, 101)
        for seed in seeds:
            with self.subTest(f"replay with ANEL_SEED={seed}"):
                chance = random.Random(seed)
                world = World()
                ring = FakeRing(world, lambda sides: chance.randrange(sides) == 0)
                pushed = []
                world.tick()
                for _ in range(5000):
                    if len(world.outcomes) == 200:
                        break
                    while len(pushed) < 200 and world.session.has_capacity() and chance.randrange(3):
                        pushed.append(f"m{len(pushed) + 1}")
                        world.push(pushed[-1])
                    ring.turn()
                self.assertTrue(all(isinstance(world.outcomes[text], Durable) for text in pushed))
                self.assertEqual((ring.written, len(pushed)), (pushed, 200))


if __name__ == "__main__":
    unittest.main()
