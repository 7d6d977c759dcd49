"""Cuts the power to one, two or all three machines (see disks.py). ANEL_TURNS sets the number of cuts (default 3), and
ANEL_SEED the seed."""

import os
import random
import unittest

from tests.nats.cluster import find_server
from tests.nats.disks import DiskRing, skip_without_disks
from tests.nats.judge import finish
from tests.support.load import Load
from tests.support.process import BINARIES, SEED, enter_namespaces, main


class PowerCuts(unittest.TestCase):
    def test_no_message_is_lost_when_machines_lose_power(self):
        chance = random.Random(SEED)
        with DiskRing(BINARIES) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2])
            for turn in range(int(os.environ.get("ANEL_TURNS", "3"))):
                load.wait_acks(chance.choice([1, 10, 50]))
                # The first cuts take one, two and three machines.
                ring.cut_power(chance.sample([0, 1, 2], turn + 1 if turn < 3 else chance.choice([1, 2, 3])))
            finish(self, ring, load)


if __name__ == "__main__":
    skip_without_disks()
    # A program that makes a namespace would get a copy of these mounts, and then a disk could not be mounted anew.
    enter_namespaces("--mount")
    find_server()
    main()
