"""Injects random faults into a ring on three machines: network and power failures, killed and frozen processes,
partitioned NATS servers, slow, hung or failing disks, and a clock that jumps back. ANEL_TURNS sets the number of faults
(default 8), and ANEL_SEED the seed. Needs root (see machines.py)."""

import contextlib
import unittest
from functools import partial

from tests.nats.disks import DiskRing, skip_without_disks
from tests.nats.gray_faults import SteppedClock, altered_syncs, cut_routes, slow_syncs
from tests.nats.judge import fail_at_random
from tests.nats.machines import BINARIES, MACHINES, MachineRing, enter_machines
from tests.support.process import main


class IsolatedMachinesRing(DiskRing, MachineRing):
    """Each has a network and a disk of its own."""


@contextlib.contextmanager
def start_on_slow_servers(ring, machine):
    ring.nodes[machine].kill()
    with slow_syncs(ring.nats.servers, 1):
        ring.nodes[machine].start()
        yield


@contextlib.contextmanager
def full_servers(ring, _):
    with altered_syncs(ring.nats.servers, "error=ENOSPC"):
        yield
    ring.nats.stop()
    ring.nats.start()


class Campaign(unittest.TestCase):
    def test_no_message_is_lost_under_random_machine_network_and_disk_faults(self):
        ring = IsolatedMachinesRing(BINARIES, ping_ms=0.2, feeds=True)
        clock = SteppedClock(ring)
        with ring:
            cut_off = [(partial(ring.cut, one), partial(ring.reconnect, one)) for one in range(MACHINES)]
            power_cuts = [(partial(ring.cut_power, [one]), lambda: None) for one in range(MACHINES)]
            lasting = [lambda machine: ring.disks[machine].frozen(),
                       lambda machine: slow_syncs([ring.nodes[machine]], 3),
                       lambda _: slow_syncs([ring.nats.wait_leader("ANEL_orders")], 1),
                       *(partial(fault, ring) for fault in (cut_routes, start_on_slow_servers, full_servers))]
            fail_at_random(self, ring, [*cut_off, *power_cuts, (clock.step_back_an_hour, lambda: None)], lasting)


if __name__ == "__main__":
    skip_without_disks()
    enter_machines()
    main()
