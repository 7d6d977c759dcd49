"""The Python client's session, without sockets: what it sends, when, and what it says became of each message."""

import os
import random
import unittest

from session_world import FakeRing, World  # first: it says where the package is
from anel import Closed, Durable, Refused, Unknown, wire
from anel.events import Abandon, Connected, Disconnected, Leave, Relink, Returned, State


class Sending(unittest.TestCase):
    def test_hello_comes_before_any_push(self):
        world = World()
        world.push("early")
        self.assertEqual((world.opened, world.hellos, world.pushes), ([0], [], []))
        world.step(Connected())
        self.assertEqual((world.hellos, world.pushes), ([0], []))
        world.welcome()
        self.assertEqual(world.pushes, [(1, ["early"])])

    def test_a_session_that_is_taken_over_goes_on_after_its_last_written_message(self):
        world = World().begin(last=41)
        world.push("m")
        self.assertEqual(world.pushes, [(42, ["m"])])
        world.ack(41)
        self.assertEqual(world.outcomes, {})
        world.ack(42)
        self.assertEqual(world.outcomes, {"m": Durable(142, 9)})

    def test_a_client_sends_at_once_when_idle_and_gathers_a_batch_while_a_push_is_under_way(self):
        world = World().begin()
        world.push("a")
        world.push("b")
        world.push("c")
        self.assertEqual(world.pushes, [(1, ["a"])])
        world.ack(1)
        self.assertEqual(world.pushes[1:], [(2, ["b", "c"])])

    def test_full_batches_go_out_while_others_are_under_way(self):
        world = World().begin()
        world.push_many(10)
        self.assertEqual([first for first, _ in world.pushes], [1, 5])
        world.ack(8)
        self.assertEqual(world.pushes[2:], [(9, ["m9", "m10"])])

    def test_an_ack_covers_all_before_it_and_may_end_inside_a_batch(self):
        world = World().begin()
        world.push_many(8)
        world.ack(6)
        self.assertEqual(sorted(world.outcomes), [f"m{number}" for number in range(1, 7)])
        world.ack(6)
        world.ack(5)
        self.assertEqual(len(world.outcomes), 6)
        world.ack(8)
        self.assertTrue(world.are(Durable, "m7", "m8"))

    def test_each_message_learns_its_own_sequence_however_runs_and_batches_are_cut(self):
        world = World().begin()
        world.push_many(8)
        world.step(wire.Ack("tea", 2, 11, 9, [10, 2]))
        world.step(wire.Ack("tea", 8, 41, 9, [10, 3, 20, 3, 40, 2]))  # it repeats the first two
        self.assertEqual([one.sequence for one in world.outcomes.values()], [10, 11, 12, 20, 21, 22, 40, 41])

    def test_a_message_that_the_runs_of_its_ack_do_not_reach_has_no_sequence(self):
        world = World().begin()
        world.push_many(8)
        world.step(wire.Ack("tea", 3, 17, 9, []))
        world.step(wire.Ack("tea", 8, 41, 9, [40, 2]))
        self.assertEqual([one.sequence for one in world.outcomes.values()], [None, None, 17, None, None, None, 40, 41])

    def test_acks_of_what_was_never_sent_and_of_others_change_nothing(self):
        world = World().begin()
        world.push("a")
        world.ack(2)
        world.step(wire.Ack("coffee", 1, 1, 1))
        world.step(wire.Other("news"))
        self.assertEqual(world.outcomes, {})

    def test_the_window_of_messages_is_full_until_an_ack(self):
        world = World(window_messages=3).begin()
        world.push_many(2)
        self.assertTrue(world.session.has_room())
        world.push("more")
        self.assertFalse(world.session.has_room())
        world.ack(1)
        self.assertTrue(world.session.has_room())

    def test_the_window_of_the_node_bounds_what_is_under_way(self):
        world = World(batch_messages=1).begin(window_bytes=3000)
        texts = [letter * 1000 for letter in "abcd"]
        world.push(*texts)
        self.assertEqual(len(world.pushes), 2)
        world.ack(1)
        self.assertEqual(len(world.pushes), 3)

    def test_a_message_larger_than_the_window_goes_alone(self):
        world = World().begin(window_bytes=100)
        world.push("x" * 1000)
        self.assertEqual(len(world.pushes), 1)

    def test_sizes_are_refused_before_a_number_is_given(self):
        world = World().begin(max_message_bytes=10)
        with self.assertRaises(Refused) as raised:
            world.push("x" * 11)
        self.assertEqual(raised.exception.code, "too_large")
        world.push("x" * 10)
        self.assertEqual(world.pushes, [(1, ["x" * 10])])

    def test_before_the_first_welcome_only_the_users_own_limit_counts(self):
        world = World(message_bytes=3_000_000)
        with self.assertRaises(Refused):
            world.push("x" * 3_000_001)
        world.push("x" * 3_000_000)
        world.begin(max_message_bytes=4_000_000)
        self.assertEqual(len(world.pushes), 1)

    def test_batches_keep_to_the_size_of_the_node_that_is_there(self):
        world = World(batch_messages=64)
        world.push(*(str(number) * 1000 for number in range(8)))
        world.begin(max_batch_bytes=3000)
        self.assertTrue(all(len(texts) <= 2 for _, texts in world.pushes), world.pushes)
        self.assertEqual([text for _, texts in world.pushes for text in texts],
                         [str(number) * 1000 for number in range(8)])

    def test_what_a_node_would_cut_the_connection_for_is_not_sent(self):
        world = World()
        world.push("a", "x" * 9000, "b")
        world.begin(max_message_bytes=1000, max_batch_bytes=2000)
        self.assertEqual([text for _, texts in world.pushes for text in texts], ["a", "b"])
        self.assertEqual(world.pushes[-1][0] + len(world.pushes[-1][1]), 3)
        self.assertEqual(world.outcomes["x" * 9000].code, "too_large")

    def test_messages_from_before_the_welcome_get_no_number_if_the_node_would_refuse_them(self):
        world = World()
        world.push("a", "x" * 11, "b" * 10, "c", "y" * 11, "d")
        world.begin(max_message_bytes=10)
        world.ack(3)
        self.assertEqual([one for first, texts in world.pushes for one in enumerate(texts, first)],
                         [(1, "a"), (2, "b" * 10), (3, "c"), (4, "d")])
        self.assertTrue(world.are(Refused, "x" * 11, "y" * 11))

    def test_what_only_another_node_could_take_goes_on_to_it_under_its_number(self):
        world = World().begin()
        world.push("x" * 9000)
        world.step(Disconnected("gone"))
        world.meet(max_message_bytes=1000, max_batch_bytes=2000)
        self.assertEqual((len(world.pushes), world.opened, world.outcomes), (1, [0, 1, 2], {}))
        world.meet()
        self.assertEqual(world.pushes[1], (1, ["x" * 9000]))


class ManyAtOnce(unittest.TestCase):
    def test_messages_that_come_at_once_make_the_same_batches_as_one_by_one(self):
        def batches(groups):
            world = World(batch_bytes=300)
            for texts in groups:
                world.session.push([wire.message(1, text.encode()) for text in texts], texts)
            self.assertEqual(world.session.outbox.bytes, sum(len(text) + 15 for texts in groups for text in texts))
            world.begin().ack(6)
            return [texts for _, texts in world.pushes]
        wanted = [["a", "b", "c", "d"], ["e", "f" * 173], ["g" * 400]]  # full by count, just full by size, too large
        texts = sum(wanted, [])
        for cut in range(len(texts)):
            self.assertEqual(batches([texts[:cut], texts[cut:]]), wanted, cut)
        self.assertEqual(batches([[text] for text in texts]), wanted)


class WithALentLink(unittest.TestCase):
    def returned(self):
        """Callers have had 1 to 5 acked, and have sent 6."""
        world = World().begin()
        self.assertEqual(world.session.terms().acked, 0)
        world.step(Returned(wire.Ack("tea", 5, 105, 9), (wire.message(1, b"sixth"), "sixth")))
        return world

    def test_only_a_session_without_work_has_terms(self):
        world = World()
        self.assertIsNone(world.session.terms())
        world.begin(last=41, max_message_bytes=10).push("a")
        self.assertIsNone(world.session.terms())
        world.ack(42)
        self.assertEqual(world.session.terms()[:4], ("tea", 7, 42, 10 + wire.MESSAGE_OVERHEAD))

    def test_the_session_goes_on_after_what_the_callers_sent(self):
        world = self.returned()
        world.push("seventh")
        self.assertEqual(world.pushes, [])
        world.ack(6)
        self.assertEqual((world.outcomes, world.pushes), ({"sixth": Durable(106, 9)}, [(7, ["seventh"])]))

    def test_an_interrupted_send_goes_to_the_same_node_again_under_its_number(self):
        world = self.returned()
        world.step(Relink("interrupted"))
        world.meet(last=5)
        self.assertEqual((world.opened, world.hellos, world.pushes), ([0, 0], [0, 6], [(6, ["sixth"])]))

    def test_a_node_that_owes_a_caller_its_ack_is_left_in_time(self):
        world = self.returned()
        world.tick(1.9)
        self.assertEqual(world.opened, [0])
        world.tick(0.2)
        self.assertEqual(world.opened, [0, 1])


class Leaving(unittest.TestCase):
    def test_bye_waits_until_all_is_settled_and_ends(self):
        world = World().begin()
        world.push("a")
        world.step(Leave())
        self.assertEqual(world.byes, 0)
        with self.assertRaises(Closed):
            world.push("late")
        world.ack(1)
        self.assertEqual((world.byes, world.ended), (1, 0))
        world.step(wire.Byed("tea"))
        self.assertEqual((world.session.state, world.ended), (State.ENDED, 1))

    def test_a_bye_whose_answer_was_lost_is_seen_in_the_retired_session(self):
        world = World().begin()
        world.push("a")
        world.ack(1)
        world.step(Leave())
        world.step(Disconnected("gone"))
        world.step(Connected())
        world.reject(0, "session_retired")
        self.assertEqual((world.session.state, world.ended), (State.ENDED, 1))
        self.assertTrue(world.are(Durable, "a"))

    def test_a_client_that_never_said_hello_ends_at_once(self):
        world = World()
        world.tick()
        world.step(Leave())
        self.assertEqual((world.byes, world.ended, world.closed), (0, 1, ["closed: the client was closed"]))

    def test_an_idle_session_needs_no_timer(self):
        world = World().begin()
        world.push("a")
        self.assertIsNotNone(world.session.next_wakeup())
        world.ack(1)
        self.assertIsNone(world.session.next_wakeup())
        self.assertTrue(world.session.is_idle())

    def test_giving_up_tells_sent_from_unsent(self):
        world = World().begin()
        world.push_many(6)
        world.step(Abandon("closed", "no more"))
        self.assertTrue(world.are(Unknown, "m1", "m4"))
        self.assertTrue(world.are(Closed, "m5", "m6"))
        with self.assertRaises(Closed):
            world.push("late")


class Births(unittest.TestCase):
    """A session's birth: named in each hello behind a push, and never exchanged."""

    def test_each_hello_after_a_push_names_the_session_that_it_was_pushed_under(self):
        world = World().begin()
        world.push("a")
        world.step(Disconnected("gone"))
        world.meet()
        world.reject(1, "gap")
        self.assertEqual(world.named, [0, 3, 3])

    def test_a_client_that_has_pushed_nothing_may_begin_in_any_session(self):
        world = World().begin()
        world.step(Disconnected("gone"))
        world.birth = 9
        world.meet()
        world.push("a")
        world.ack(1)
        world.step(Disconnected("gone"))
        world.step(Connected())
        self.assertEqual(world.named, [0, 0, 9])
        self.assertTrue(world.are(Durable, "a"))

    def test_what_was_pushed_is_not_pushed_again_in_another_session(self):
        world = World().begin()
        world.push("a")
        world.step(Disconnected("gone"))
        world.birth = 9
        world.meet()
        self.assertEqual((len(world.pushes), world.ended), (1, 1))
        self.assertTrue(world.are(Unknown, "a"))
        self.assertEqual(world.outcomes["a"].code, "session_retired")

    def test_a_client_that_begins_anew_names_no_birth(self):
        world = World().begin()
        world.push("a")
        world.ack(1)
        world.step(Disconnected("gone"))
        world.step(Connected())
        world.reject(0, "session_retired")
        world.birth = 12
        world.meet()
        world.push("b")
        world.step(Disconnected("gone"))
        world.step(Connected())
        self.assertEqual(world.named, [0, 3, 0, 12])


class Property(unittest.TestCase):
    def test_whatever_happens_each_message_is_written_once_and_in_order(self):
        seeds = [int(os.environ["ANEL_SEED"])] if "ANEL_SEED" in os.environ else range(1, 101)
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
                    while len(pushed) < 200 and world.session.has_room() and chance.randrange(3):
                        pushed.append(f"m{len(pushed) + 1}")
                        world.push(pushed[-1])
                    ring.turn()
                self.assertTrue(world.are(Durable, *pushed))
                self.assertEqual((ring.written, len(pushed)), (pushed, 200))


if __name__ == "__main__":
    unittest.main()
