"""A node is paused at a specific fail point and the ring continues without it. When it resumes, it must not corrupt the
ledger.

The simulator freezes the same code before every call. This shows it with a real signal.
"""

import unittest

from tests.support.load import Load, arm, check, read_output
from tests.support.process import BINARIES, FAST_FAILOVER, Ring, is_stopped, main, wait_until

EPOCHS = 4  # that pass at least, besides the one that begins when the victim is missed


class Fencing(unittest.TestCase):
    def stop_at(self, point, victim, provoke=None):
        """`provoke(ring, reached)`: what brings the victim to the fail point, again and again until it is there; else
        the clients do."""
        with Ring(BINARIES, settings=FAST_FAILOVER) as ring, Load(ring) as load:
            ring.wait_healthy()
            node = ring.nodes[victim]
            others = [other.id for other in ring.nodes if other.id != victim]
            node.kill()
            ring.wait_healthy(others)
            arm(ring, victim, f"{point}=stop")
            wait_until(lambda: is_stopped(node) or ring.is_healthy(), "the victim joins")
            # One client begins at the victim, so that it has work and closes rounds itself.
            load.start_everywhere([victim, *others])
            wait_until(lambda: is_stopped(node) or provoke and provoke(ring, lambda: is_stopped(node)),
                       f"node {victim} comes to {point}")

            before = read_output(ring)
            load.wait_acks()
            ring.wait_healthy(others)
            self.epochs_pass(ring, load, others)
            later = read_output(ring)
            self.assertGreater(len(later), len(before))

            node.resume()
            ring.wait_healthy()
            load.start("at-the-victim", [victim])
            load.wait_acks()
            load.finish()
            ring.wait_healthy()
            end = read_output(ring)
            self.assertTrue(end.startswith(later), "bytes changed that were written while the victim stood")
            self.assertTrue(later.startswith(before), "bytes changed that stood there when it was stopped")
            check(self, ring, load)

    def epochs_pass(self, ring, load, others):
        """What the victim knows is not only of the epoch before: others held, sealed and wrote in several since."""
        def epoch():
            return ring.status(others[0])["epoch"]
        *rest, guest = others
        begun = epoch()
        for _ in range(EPOCHS // 2):
            ring.nodes[guest].kill()
            ring.wait_healthy(rest)
            load.wait_acks()
            ring.nodes[guest].start()
            ring.wait_healthy(others)
            load.wait_acks()
        self.assertGreaterEqual(epoch(), begun + EPOCHS)

    def lose_a_member(self, ring, reached):
        """Ends the epoch: the lowest node, that is the victim, calls for the next one."""
        ring.nodes[4].kill()
        wait_until(lambda: reached() or ring.is_healthy([0, 1, 2, 3]), "a view without node 4")
        ring.nodes[4].start()
        wait_until(lambda: reached() or ring.is_healthy(), "a view with node 4")

    def test_a_holder_frozen_just_before_it_decides_does_no_harm(self):
        self.stop_at("decide.before", 2)

    def test_a_candidate_frozen_before_linking_its_segment_does_no_harm(self):
        self.stop_at("grant.before_link", 0, provoke=self.lose_a_member)


if __name__ == "__main__":
    main()
