"""A node with a full table of idempotency keys stays within its memory, and keeps room for quiet senders."""

import pathlib
import time
import unittest

import msgpack
import zmq

from tests.support.harness import BINARIES, check_memory, wait_until
from tests.support.ring import FAST_FAILOVER, FAST_MODE, TIMEOUT_MS, Ring, request_text

LIMIT_MIB = 140
SMALL = {"ANEL_SESSIONS": "1000", "ANEL_MESSAGE_BYTES": "64KiB", **FAST_MODE, **FAST_FAILOVER}
BATCH = 1000


def bulk_load(ring, first, count):
    """Stores keys until there are so many, or the ring refuses one. Returns the number of the next batch's first key."""
    pushes = [[1, "keyed_push", "bulk", number + 1, "", f"########/{number}", 0, "", [[1, b"x"]]] for number in range(BATCH)]
    template = msgpack.packb([1, "keyed_batch", "bulk", pushes])
    with ring.context.socket(zmq.DEALER) as link:
        link.linger, link.rcvtimeo = 0, TIMEOUT_MS
        link.connect(ring.address(0))
        for start in range(first, first + count, BATCH):
            left = BATCH
            while left > 0:
                if left == BATCH:
                    link.send(template.replace(b"########", b"%08d" % start))
                _, kind, *fields = msgpack.unpackb(link.recv(), raw=True)
                if kind != b"keyed_ack":
                    return start
                left -= 1 + (len(fields[6]) // 3 if len(fields) > 6 else 0)
    return first + count


def peak_mib(node):
    return int(pathlib.Path(f"/proc/{node.pid}/status").read_text(encoding="ascii").split("VmHWM:")[1].split()[0]) / 1024


class FullKeyTable(unittest.TestCase):
    def checkpoint(self, ring):
        """Ends the journal's segment, so that a node that has missed rounds must read the keys from a checkpoint."""
        segment = ring.status(0)["segment"]
        self.assertEqual(ring.anel("rotate", "--nodes", ring.address(0).removeprefix("tcp://")).returncode, 0)
        wait_until(lambda: not pathlib.Path(ring.data, ".anel", "journal", str(segment)).exists(), "the journal is trimmed")

    def test_while_it_runs_starts_and_catches_up(self):
        with Ring(BINARIES, 2, settings=SMALL | {"ANEL_MEMORY_BYTES": f"{LIMIT_MIB}MiB"}) as ring:
            ring.wait_healthy()
            began = time.monotonic()
            first = request_text(ring, 0, b"key=first", b"first")
            stored = bulk_load(ring, 0, 450_000)
            ring.nodes[1].pause()
            request_text(ring, 0, b"an idle ring would not notice the pause")
            ring.wait_healthy([0])
            stored = bulk_load(ring, stored, 600_000)
            if time.monotonic() - began < 100:  # or else keys have expired, and made room
                self.assertIn(stored, range(500_000, 600_000))
                self.assertRegex(request_text(ring, 0, b"key=paid/17", b"a bystander"), "^OK")
                warning = wait_until(lambda: [one for one in ring.status(0)["warnings"] if "idempotency keys" in one], "a warning")
                self.assertIn("ANEL_MEMORY_BYTES", warning[0])
            self.checkpoint(ring)
            ring.nodes[1].resume()
            ring.wait_healthy()
            for node in ring.nodes:
                check_memory(f"node {node.id}", peak_mib(node), LIMIT_MIB)
            again = request_text(ring, 1, b"key=first", b"first")
            self.assertTrue(again == first or time.monotonic() - began > 100, again)
            ring.stop()
            ring.start()
            ring.wait_healthy()
            check_memory("a restarted node", peak_mib(ring.nodes[0]), LIMIT_MIB)

    def test_a_node_whose_limit_was_lowered_starts_serves_and_remembers_every_key(self):
        with Ring(BINARIES, 1, settings=SMALL) as ring:
            ring.wait_healthy()
            began = time.monotonic()
            first = request_text(ring, 0, b"key=first", b"first")
            bulk_load(ring, 0, 1_700_000)
            self.checkpoint(ring)
            ring.stop()
            ring.nodes[0].environment["ANEL_MEMORY_BYTES"] = f"{LIMIT_MIB}MiB"
            ring.start()
            ring.wait_healthy()
            check_memory("a node with one copy of the keys", peak_mib(ring.nodes[0]), 180)
            self.assertEqual(ring.anel("send", "--repeat", 1000, "without a key").returncode, 0)
            again = request_text(ring, 0, b"key=first", b"first")
            self.assertTrue(again == first or time.monotonic() - began > 100, again)


if __name__ == "__main__":
    unittest.main()
