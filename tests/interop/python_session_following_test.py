"""When the session of a busy Python client goes to the holder, by which address, and what it does if it cannot."""

import unittest

import msgpack

from session_world import World  # first: it says where the package is
from anel import Durable, wire
from anel.events import Disconnected, State
from anel.following import Following
from anel.options import parse_address, parse_nodes


class Busy(World):
    """It knows only node 0 of four."""

    def __init__(self, **options):
        super().__init__(nodes=1, **options)
        self.living = ["0:1", "1:1", "2:1", "3:1"]
        self.count = 0
        self.begin()

    def hint(self, last, holder):
        self.step(wire.Ack("tea", last, 100 + last, 9, holder=holder))

    def send(self, count, holder="2:1", takes=0.004, pause=0.004):
        """One message after the other, until it opens another link. @return how many were acked."""
        for done in range(count):
            self.count += 1
            self.push(f"m{self.count}")
            if self.session.state is not State.PUSHING:
                return done
            self.now += takes
            self.hint(self.count, holder)
            self.now += pause
        return count

    def arrive(self):
        self.meet(last=self.count - 1)
        self.hint(self.count, "")


class Moves(unittest.TestCase):
    def test_it_goes_after_sixteen_hints_and_a_tenth_of_a_second(self):
        for takes, acked in ((0.05, 16), (0.003, 34)):
            world = Busy()
            self.assertEqual((world.send(100, takes=takes, pause=0), world.opened), (acked, [0, 2]))
            world.arrive()
            self.assertEqual([first for first, _ in world.pushes], list(range(1, acked + 2)))

    def test_it_stays_under_light_load_if_told_to_and_without_a_holder_that_lives_elsewhere(self):
        self.assertEqual(Busy().send(100, pause=0.011), 100)
        self.assertEqual(Busy(stay=True).send(100), 100)
        for holder in ("", "0:1", "9:1", "nonsense"):
            self.assertEqual(Busy().send(100, holder), 100)

    def test_another_holder_starts_the_count_again_and_an_ack_without_one_does_not(self):
        world = Busy()
        self.assertEqual([world.send(15, "1:1"), world.send(15), world.send(50, ""), world.send(9)], [15, 15, 50, 1])

    def test_new_batches_wait_until_those_in_flight_are_acked(self):
        world = Busy(batch_messages=1)
        world.send(15)
        world.push("a", "b")
        world.hint(16, "2:1")
        world.push("c")
        self.assertEqual((world.pushes[-1], world.opened), ((17, ["b"]), [0]))
        world.hint(17, "")
        world.meet(last=17)
        self.assertEqual((world.pushes[17:], world.opened), ([(18, ["c"])], [0, 2]))
        self.assertTrue(world.are(Durable, "a", "b"))

    def test_the_rest_between_moves_doubles(self):
        world, times = Busy(), []
        for holder in ("1:1", "2:1") * 2:
            world.send(1000, holder)
            times.append(world.now)
            world.arrive()
        self.assertEqual([round(after - before, 1) for before, after in zip(times, times[1:])], [0.2, 0.4, 0.8])

    def test_it_returns_from_a_holder_that_it_cannot_reach_and_tries_again_only_in_another_ring(self):
        world = Busy()
        world.step(Disconnected("gone"))
        world.meet()
        world.send(100, "3:1")
        world.step(Disconnected("refused"))
        world.arrive()
        self.assertEqual((world.send(200, "3:1"), world.opened), (200, [0, 1, 3, 1]))
        world.step(wire.Nodes(world.ledger, ["0:1", "1:1", "3:1"]))
        self.assertEqual((world.send(9, "3:1"), world.opened[-1]), (1, 3))


class Addresses(unittest.TestCase):
    def test_a_named_node_is_taken_for_the_holder_if_its_port_leaves_no_doubt(self):
        for named, living, wanted in (("host:1..2", "a:1,b:2", "host:2"), ("host:1", "a:1,b:2", "b:2"),
                                      ("host:2", "a:2,b:2", "b:2"), ("x:2,y:2", "a:1,b:2", "b:2")):
            following = Following(parse_nodes(named))
            following.nodes_are({node: parse_address(node) for node in living.split(",")})
            following.works(0)
            for _ in range(16):
                following.acked("b:2", parse_address("host:1"), 1)
            self.assertEqual(str(following.target), wanted)

    def test_an_ack_has_one_holder_or_none(self):
        def decoded(*more):
            return wire.decode(msgpack.packb([1, "ack", "tea", 1, 1, 1, [], "0" * 16, *more]))
        self.assertEqual((decoded().holder, decoded("a:1").holder), ("", "a:1"))
        for more in ([5], ["a:1", "b:1"]):
            self.assertRaises(wire.Unreadable, decoded, *more)


if __name__ == "__main__":
    unittest.main()
