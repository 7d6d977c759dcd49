"""The final checks shared by all tests of a ring on several machines, and the fault loop of the random campaigns."""

import os
import random
import sys

from tests.support.load import Load, check
from tests.support.process import SEED
from tests.support.status_judge import StatusJudge


def finish(test, ring, load):
    """All is acked, each message is there once, and the machines agree."""
    load.finish()
    ring.wait_healthy()
    acked = sum(pusher.acked for pusher in load.pushers)
    ring.wait_same(acked)
    for node in ring.nodes:
        ring.data = ring.data_of(node.id)
        check(test, ring, load)
    print(f"{acked} messages acked, and each is on every machine once, at the same byte", file=sys.stderr)


def fail_at_random(test, ring, more=(), lasting=()):
    """Kills and freezes nodes and servers under load, ANEL_TURNS times, and judges the status meanwhile.

    more: other faults, each as (begin, end)
    lasting: functions that take a machine and return a fault as a context manager. Each is used once in 100 turns, for half a
    minute. No acks are demanded meanwhile: a server whose disk hangs may stay the leader for over 90 s (nats-server 2.15.1).
    """
    turns = int(os.environ.get("ANEL_TURNS", "8"))
    print(f"{turns} faults from seed {SEED}", file=sys.stderr)
    chance = random.Random(SEED)
    faults = list(more)
    for victim in ring.nodes + ring.nats.servers:
        faults += [(victim.kill, victim.start), (victim.pause, victim.resume)]
    with Load(ring) as load, Load(ring, on_demand=True) as large_load:
        ring.wait_healthy()
        load.start_everywhere([0, 1, 2])
        large = large_load.start("large", [0, 1, 2], filler=700_000)  # each batch is a round of three parts
        with StatusJudge(ring, lambda: sum(pusher.acked for pusher in load.pushers), ring.feeds()) as status:
            for turn in range(turns):
                large.limit += large.batch
                load.wait_acks()
                begin, end = chance.choice(faults)
                with status.fault():
                    begin()
                    load.wait_acks(chance.choice([0, 5]))
                    end()
                if turn % 100 < len(lasting):
                    status.wait_healthy()
                    with status.fault(), lasting[turn % 100](chance.randrange(len(ring.nodes))):
                        status.wait_until_judged()
                    status.wait_healthy()
            status.wait_healthy()
        load.pushers.append(large)
        finish(test, ring, load)
