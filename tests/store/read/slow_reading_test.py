"""Readers show no message before it is durable, and report their progress during long operations."""

import contextlib
import os
import pathlib
import time

from tests.support.load import arm, read_output
from tests.support.process import BINARIES, TIMEOUT, Ring, is_stopped, main, wait_until
from tests.support.reading import ReadingTest, SingleNodeRing, blocked_open

LONG_WORK_S = 2.5


def all_of(screen):
    """What a terminal has shown, once nobody has its other end."""
    shown = b""
    with contextlib.suppress(OSError):
        while part := screen.read(1000):
            shown += part
    return shown


def waiting_for_leases():
    """Process ids."""
    rows = map(str.split, pathlib.Path("/proc/locks").read_text(encoding="ascii").splitlines())
    return {int(row[5]) for row in rows if row[1:4] == ["->", "LEASE", "BREAKER"]}


class SlowReading(ReadingTest):
    def test_a_reader_syncs_a_message_itself_if_the_node_has_not(self):
        for killed in False, True:
            ring = self.enterContext(SingleNodeRing())
            node = ring.nodes[0]
            arm(ring, 0, "segment.sync=stop@2")  # the first round has the client's hello
            ring.wait_healthy()
            watch = self.start("watch", ring.data, "--raw", "--sequence", 1)
            self.start("send", "--nodes", ring.addresses(), "--timeout", TIMEOUT, "pay")
            wait_until(lambda: is_stopped(node), "the node is about to sync")
            self.assertIn(b"pay", read_output(ring))
            self.assertEqual(self.run_ok("read", ring.data, "--raw"), b"pay\n")
            if killed:
                arm(ring, 0, "")
            node.resume()
            self.assertEqual(watch.communicate(timeout=TIMEOUT)[0], b"pay\n")

    def test_anel_watch_tries_another_node_after_a_long_silence(self):
        """On several machines, that one may be cut off from the others."""
        with Ring(BINARIES, 2, feeds=True, http=True) as ring:
            ring.wait_healthy()
            self.start("watch", *ring.feeds())
            for node in 1, 0:
                wait_until(lambda: ring.metrics(node)["anel_feed_waiting"] == 1, f"it waits at node {node}")

    def test_progress_is_shown_only_on_a_terminal(self):
        ring = self.filled(2)
        ring.rotate()  # so that export has nothing else to say
        ring.stop()
        commands = []
        with blocked_open(ring.file(2)):
            for name in "read", "verify", "export", "backup":
                targets = [[os.path.join(ring.folder, name + end)] if name in ("export", "backup") else []
                           for end in (".shown", ".piped")]
                screen, terminal = (self.enterContext(open(end, "rb", buffering=0)) for end in os.openpty())
                commands.append((name, screen, self.start(name, ring.data, *targets[0], stderr=terminal),
                                 self.start(name, ring.data, *targets[1])))
                terminal.close()
            wait_until(lambda: {shown.pid for _, _, shown, _ in commands} <= waiting_for_leases(),
                       "all wait for the file")
            time.sleep(LONG_WORK_S)
        for name, screen, shown, piped in commands:
            self.assertRegex(all_of(screen).decode(), rf"\A(\r\x1b\[Kanel {name}: [\w.]+, \d+ %|\r\x1b\[K)+(?<=K)\Z")
            self.assertEqual((shown.wait(TIMEOUT), piped.wait(TIMEOUT), piped.stderr.read()), (0, 0, b""))


if __name__ == "__main__":
    main()
