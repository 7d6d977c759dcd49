"""Power cuts of one, two and three whole machines (disks.py). ANEL_TURNS: how many cuts (3), ANEL_SEED.

    /usr/bin/python3 power_test.py FOLDER_OF_BINARIES [unittest arguments]
"""

import os
import random
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from disks import DiskRing, skip_without_disks  # noqa: E402
from engine import find_server  # noqa: E402
from common import BINARIES, main  # noqa: E402
from judge import finish  # noqa: E402
from parts.load import Load  # noqa: E402

INSIDE = "ANEL_TEST_HAS_MOUNTS_ALONE"


def have_mounts_alone():
    """Starts this program once more in a mount namespace of its own. Whoever makes another namespace meanwhile would get a
    copy of the mounts, and a disk that is mounted anywhere cannot be mounted anew after a cut."""
    if INSIDE not in os.environ:
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--mount", *sys.orig_argv])


class PowerCuts(unittest.TestCase):
    def test_no_message_is_lost(self):
        chance = random.Random(int(os.environ.get("ANEL_SEED", "1")))
        with DiskRing(BINARIES) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.start_everywhere([0, 1, 2])
            for turn in range(int(os.environ.get("ANEL_TURNS", "3"))):
                load.wait_acks(chance.choice([1, 10, 50]), seconds=120)
                # The first cuts take one, two and three machines.
                ring.cut_power(chance.sample([0, 1, 2], turn + 1 if turn < 3 else chance.choice([1, 2, 3])))
            finish(self, ring, load, 120)


if __name__ == "__main__":
    skip_without_disks()
    have_mounts_alone()
    find_server()
    main()
