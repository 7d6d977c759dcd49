"""The Python client's session, without sockets: what it does when nodes are silent, gone or busy, or refuse."""

import unittest

import msgpack

from session_world import World  # first: it says where the package is
from anel import Durable, Refused, Unknown, wire
from anel.events import Connected, Disconnected, State


class OldCopies(unittest.TestCase):
    def setUp(self):
        self.world = World(2).begin()
        self.world.push("acked")
        self.world.ack(1)
        self.world.step(Disconnected("gone"))

    def answer(self, code):
        """The next node refuses the hello, 0.5 s later. None: it is silent."""
        self.world.now += 0.5
        if self.world.session.state is State.WAITING:
            self.world.tick()
        self.world.step(Connected() if code else Disconnected("refused"))
        if code:
            self.world.reject(0, code)

    def test_a_loss_is_told_at_once_if_all_nodes_say_so(self):
        self.answer("other_history")
        self.answer("other_history")
        self.assertEqual(len(self.world.lost), 1)

    def test_a_silent_node_gets_ten_seconds_which_begin_again_if_it_answers_without_a_verdict(self):
        for code in [None] * 9 + ["no_ring"] + [None] * 10:
            self.answer("other_history")
            self.answer(code)
        self.assertEqual(self.world.lost, [])
        self.answer("other_history")
        self.assertEqual(len(self.world.lost), 1)

    def test_a_ledger_that_was_left_is_passed_over(self):
        self.world.ledger = 6
        self.world.meet(1)
        self.world.step(Disconnected("gone"))
        self.world.ledger = 5
        self.world.tick(0.4)
        self.world.meet(1)
        self.assertIn("from before a restore", self.world.session.trouble)


class FailingOver(unittest.TestCase):
    def test_a_node_lost_in_the_middle_of_a_batch_is_followed_by_the_next(self):
        world = World().begin()
        world.push_many(8)
        world.ack(2)
        del world.pushes[:]
        world.step(Disconnected("gone"))
        self.assertEqual(world.opened, [0, 1])
        world.meet(last=6)
        self.assertEqual(world.hellos, [0, 8])
        # 6 goes again alone: its ack covers all before it. A welcome acks nothing.
        self.assertEqual(world.pushes, [(6, ["m6"]), (7, ["m7", "m8"])])
        self.assertEqual(sorted(world.outcomes), ["m1", "m2"])
        world.ack(8)
        self.assertEqual(len(world.outcomes), 8)

    def test_a_silent_node_is_left_after_the_answer_timeout(self):
        world = World().begin()
        world.push("a")
        world.tick(1.9)
        self.assertEqual(world.opened, [0])
        world.tick(0.2)
        self.assertEqual(world.opened, [0, 1])

    def test_links_that_may_be_too_slow_get_more_time_until_an_ack_comes(self):
        for size, times in ((900_000, [2, 2, 4, 8, 16, 32, 64, 64]), (100_000, [2, 2, 4, 8, 8]), (100, [2] * 8)):
            with self.subTest(size):
                world = World(20).begin()
                world.push("x" * size)
                for turn, seconds in enumerate(times):
                    self.assertEqual(world.session.next_wakeup() - world.now, seconds)
                    if turn % 2:
                        world.tick(seconds)
                    else:
                        world.step(Disconnected("no heartbeat"))
                    world.meet()
                self.assertEqual(world.session.link_timing.heartbeat_timeout, times[-1] / 8)
                world.ack(1)
                world.step(Disconnected("gone"))
                self.assertEqual(world.session.link_timing.heartbeat_timeout, 0.25)

    def test_a_link_that_proves_fast_gets_the_usual_times_again(self):
        for was_slow in (False, True):
            with self.subTest(was_slow):
                world = World().begin()
                world.push("small", "x" * 100_000)
                for _ in range(2):
                    world.step(Disconnected("gone"))
                    world.meet()
                world.ack(1)  # a part of what is under way proves nothing
                if was_slow:
                    world.tick(0.3)
                    world.ack(2)
                    world.push("quick, but too soon")
                    world.ack(3)
                    world.tick(16)
                    world.push("quick")
                self.assertEqual(world.opened, [0, 1, 2])
                world.ack(4 if was_slow else 2)
                self.assertEqual(world.opened, [0, 1, 2, 2])
                self.assertEqual(world.session.link_timing.heartbeat_timeout, 0.25)

    def test_a_node_that_answers_no_hello_is_left_too(self):
        world = World()
        world.tick()
        world.step(Connected())
        world.tick(2.1)
        self.assertEqual(world.opened, [0, 1])

    def test_a_connection_that_does_not_come_is_left_sooner(self):
        world = World()
        world.tick()
        world.tick(0.6)
        self.assertEqual(world.opened, [0, 1])

    def test_a_client_that_was_told_one_address_goes_to_the_nodes_that_its_node_names(self):
        world = World(1)
        world.living = ["0:1", "1:1", "2:1", "no address"]
        world.begin()
        world.living = ["2:1", "3:1"]
        world.step(Disconnected("gone"))
        world.begin()
        self.assertEqual(world.opened, [0, 1])
        for _ in range(4):
            world.step(Disconnected("gone"))
            world.tick(0.4)
        self.assertEqual(world.opened, [0, 1, 0, 2, 0, 3])

    def test_news_of_other_nodes_come_at_any_time(self):
        world = World(1)
        world.begin()
        world.step(wire.decode(msgpack.packb([1, "nodes", world.ledger, ["0:1", "1:1"]])))
        world.step(Disconnected("gone"))
        self.assertEqual(world.opened, [0, 1])

    def test_a_learned_address_that_leads_to_another_ring_is_left(self):
        world = World(1)
        world.living = ["1:1"]
        world.begin()
        world.step(Disconnected("gone"))
        world.step(Connected())
        world.ledger = 2**64 - 1
        world.welcome()
        world.tick(0.4)
        self.assertEqual(world.opened, [0, 1, 0])
        world.ledger = 5
        world.begin()
        self.assertIs(world.session.state, State.PUSHING)

    def test_the_client_pauses_before_it_tries_again_when_all_nodes_fail(self):
        world = World()
        world.tick()
        for _ in range(3):
            world.step(Disconnected("refused"))
        self.assertEqual((world.opened, world.session.state), ([0, 1, 2], State.WAITING))
        world.tick(world.session.next_wakeup() - world.now - 0.01)
        self.assertEqual(world.session.state, State.WAITING)
        world.tick(0.02)
        self.assertEqual(world.opened, [0, 1, 2, 0])

    def test_codes_that_are_not_final_send_the_client_to_the_next_node(self):
        for code in ("no_ring", "shutting_down", "disk_full", "too_many_sessions", "one that is not known"):
            with self.subTest(code):
                world = World().begin()
                world.push("a")
                world.reject(1, code)
                self.assertEqual(world.opened, [0, 1])
                world.meet()
                self.assertEqual(world.pushes, [(1, ["a"]), (1, ["a"])])
                self.assertEqual(world.outcomes, {})

    def test_what_a_node_said_tells_more_than_that_others_are_gone(self):
        world = World()
        world.tick()
        world.step(Disconnected("refused"))
        self.assertEqual(world.session.trouble, "refused")
        world.step(Connected())
        world.reject(0, "too_many_sessions")
        said = "too_many_sessions: why; wait, or raise ANEL_SESSIONS on all nodes"
        for _ in range(2):
            self.assertEqual((world.session.trouble, world.session.reason_code), (said, "too_many_sessions"))
            world.step(Disconnected("refused"))
            world.tick(1)
        world.step(Disconnected("gone"))  # it was this node's turn again
        self.assertEqual((world.session.trouble, world.session.reason_code), ("gone", "closed"))

    def test_a_client_that_is_told_busy_waits_and_resends_from_the_refused_message(self):
        world = World().begin()
        world.push_many(8)
        del world.pushes[:]
        world.busy(5, 40)
        world.tick(0.03)
        self.assertEqual(world.pushes, [])
        world.tick(0.02)
        self.assertEqual(world.pushes, [(5, ["m5", "m6", "m7", "m8"])])

    def test_a_node_that_is_busy_for_ever_is_left(self):
        world = World().begin()
        world.push("a")
        for _ in range(1000):
            if world.opened != [0]:
                break
            world.busy(1, 10)
            world.tick(0.02)
        self.assertEqual(world.opened, [0, 1])
        self.assertGreaterEqual(world.now - 1000, 8)

    def test_a_hello_that_is_refused_with_hello_first_is_said_again_at_once(self):
        world = World()
        world.tick()
        world.step(Connected())
        world.reject(0, "hello_first")
        self.assertEqual((world.hellos, world.opened), ([0, 0], [0]))
        world.reject(1, "hello_first")  # of a batch before it
        self.assertEqual(world.hellos, [0, 0])

    def test_gap_and_hello_first_are_answered_by_hello(self):
        for code in ("gap", "hello_first"):
            with self.subTest(code):
                world = World().begin()
                world.push("a")
                world.reject(1, code)
                self.assertEqual((world.hellos, world.opened), ([0, 1], [0]))
                world.welcome()
                self.assertEqual(world.pushes, [(1, ["a"]), (1, ["a"])])

    def test_gaps_without_end_lead_to_another_node(self):
        world = World().begin()
        world.push("a")
        for _ in range(3):
            world.reject(1, "gap")
            if world.session.state is State.GREETING:
                world.welcome()
        self.assertEqual(world.opened, [0, 1])


class Refusals(unittest.TestCase):
    def test_a_conflict_ends_the_session_for_good(self):
        world = World().begin()
        world.push_many(6)
        world.reject(1, "conflict")
        self.assertTrue(world.are(Refused, "m1", "m4", "m5", "m6"))
        self.assertEqual({outcome.code for outcome in world.outcomes.values()}, {"conflict"})
        self.assertEqual(world.ended, 1)
        with self.assertRaises(Refused) as raised:
            world.push("late")
        self.assertEqual(raised.exception.code, "conflict")

    def test_a_client_id_that_the_key_does_not_allow_ends_the_client(self):
        world = World()
        world.push("a")
        world.step(Connected())
        world.reject(0, "wrong_name")
        self.assertTrue(world.are(Refused, "a"))
        self.assertEqual((world.outcomes["a"].code, world.ended), ("wrong_name", 1))

    def test_a_client_whose_first_hello_meets_a_conflict_says_hello_again(self):
        world = World()
        world.push("a")
        world.step(Connected())
        world.reject(0, "conflict")
        world.meet()
        world.ack(1)
        self.assertTrue(world.are(Durable, "a"))

    def test_what_a_node_may_have_written_is_unknown_when_the_session_is_lost(self):
        for code in ("conflict", "session_retired"):
            for another_node in (False, True):
                with self.subTest(code, another_node=another_node):
                    world = World().begin()
                    world.push_many(9)
                    if another_node:  # which saw all of them before
                        world.step(Disconnected("gone"))
                        world.meet()
                    # The batch from 5 on is refused: no node writes it in this session. The one before it was taken.
                    world.reject(5, code)
                    self.assertTrue(world.are(Unknown, "m1", "m4"))
                    self.assertTrue(world.are(Refused, "m5", "m8", "m9"))
                    self.assertEqual((world.session.instance, world.ended), (7, 1))

    def test_a_node_that_cannot_say_whether_it_wrote_names_no_message(self):
        for code in ("conflict", "session_retired"):
            with self.subTest(code):
                world = World().begin()
                world.push("a")
                world.reject(0, code)
                self.assertTrue(world.are(Unknown, "a"))

    def test_an_idle_client_whose_session_was_retired_begins_anew_every_time(self):
        world = World().begin()
        world.push("a")
        world.ack(1)
        for turn in range(1, 4):
            world.push(f"b{turn}")  # into the connection that stands
            world.reject(world.pushes[-1][0], "session_retired")
            world.meet()
            self.assertEqual((world.session.instance, world.hellos[-1]), (6 + 2 * turn, 0))
            self.assertEqual(world.pushes[-1], (1, [f"b{turn}"]))
            world.ack(1)
            world.step(Disconnected("gone"))
            world.push(f"c{turn}")  # before the connection stands
            world.step(Connected())
            world.reject(0, "session_retired")
            world.meet()
            self.assertEqual((world.session.instance, world.hellos[-1]), (7 + 2 * turn, 0))
            world.ack(1)
            self.assertTrue(world.are(Durable, f"b{turn}", f"c{turn}"))
        self.assertEqual(world.ended, 0)

    def test_a_welcome_beyond_what_was_sent_is_a_conflict(self):
        world = World().begin()
        world.push("a")
        world.step(Disconnected("gone"))
        world.meet(last=2)
        self.assertEqual(world.outcomes["a"].code, "conflict")
        self.assertTrue(world.are(Unknown, "a"))

    def test_a_welcome_below_what_was_acked_is_not_believed(self):
        world = World().begin()
        world.push_many(2)
        world.ack(2)
        world.step(Disconnected("gone"))
        world.meet(last=1)
        self.assertEqual(world.opened, [0, 1, 2])

    def test_one_refused_message_does_not_take_the_others_with_it(self):
        world = World().begin()
        world.push_many(8)
        del world.pushes[:]
        world.reject(2, "too_large")
        self.assertEqual(world.outcomes["m2"].code, "too_large")
        # No other node saw these numbers, so they go to what comes behind.
        self.assertEqual([text for _, texts in world.pushes for text in texts],
                         ["m1", "m3", "m4", "m5", "m6", "m7", "m8"])
        self.assertEqual([first for first, _ in world.pushes][:2], [1, 2])
        world.ack(7)
        self.assertEqual(sum(isinstance(one, Durable) for one in world.outcomes.values()), 7)

    def test_a_batch_refused_as_a_whole_is_halved_until_the_bad_one_is_found(self):
        world = World().begin()
        world.push("m1", "m2", "bad", "m4")
        seen = expected = 0
        for _ in range(20):
            if seen == len(world.pushes):
                break
            first, texts = world.pushes[seen]
            seen += 1
            if first != expected + 1:
                continue  # behind a refused one: no answer
            if "bad" in texts:
                world.reject(first, "malformed")
            else:
                expected += len(texts)
                world.ack(expected)
        self.assertTrue(world.are(Refused, "bad"))
        self.assertTrue(world.are(Durable, "m1", "m2", "m4"))

    def test_a_number_that_another_node_may_have_is_never_given_to_another_message(self):
        world = World().begin()
        world.push("a", "b")
        world.ack(1)
        world.push("c")
        world.step(Disconnected("gone"))
        world.meet(last=1)
        world.reject(2, "too_large")
        self.assertEqual(world.opened, [0, 1, 2])
        for _ in range(10):
            if world.ended:
                break
            if world.session.state is State.WAITING:
                world.tick(1)
            world.meet(last=1)
            world.reject(2, "too_large")
        self.assertTrue(world.are(Unknown, "b"))
        named = {}
        for first, texts in world.pushes:
            for number, text in enumerate(texts, first):
                self.assertEqual(named.setdefault(number, text), text)

    def test_lost_connections_do_not_count_as_refusals(self):
        world = World().begin()
        world.push("x" * 11)
        for _ in range(10):
            world.step(Disconnected("gone"))
            world.tick(0.45)
        world.meet(max_message_bytes=10, max_batch_bytes=40)
        self.assertEqual((world.outcomes, world.ended), ({}, 0))

    def test_a_refused_hello_ends_the_client(self):
        world = World()
        world.push("a")
        world.step(Connected())
        world.reject(0, "malformed")
        self.assertEqual(world.outcomes["a"].code, "malformed")
        self.assertNotIsInstance(world.outcomes["a"], Unknown)


if __name__ == "__main__":
    unittest.main()
