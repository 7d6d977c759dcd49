"""A cursor is valid on all three machines, and clients are told when all servers and data folders have been rolled back."""

import os
import shutil

from tests.nats.cluster import NatsRing
from tests.support.process import BINARIES, main
from tests.support.reading import ReadingTest, run


class Cursors(ReadingTest):
    def test_a_cursor_beyond_the_end_of_a_rolled_back_ledger_is_refused(self):
        ring = NatsRing(BINARIES, feeds=True)
        feed = ring.feed_port(0)
        source, cursor = os.path.join(ring.folder, "source"), os.path.join(ring.folder, "cursor")
        disks = [os.path.join(ring.folder, f"{kind}_{number}") for kind in ("data", "server") for number in range(3)]

        def resume(*options):
            return ring.anel("send", "--id", "tea", "--resume", "--file", source, "--state", source + ".state", *options)

        def send(node, text):
            with open(source, "a", encoding="utf-8") as file:
                print(text, file=file)
            return resume("--nodes", ring.address(node))

        def while_stopped(deed):
            ring.stop()
            for server in ring.nats.servers:
                server.stop()
            for disk in disks:
                deed(disk)
            ring.start()
            ring.wait_healthy()

        def put_back(disk):
            shutil.rmtree(disk)
            os.rename(disk + ".snapshot", disk)

        with ring:
            ring.wait_healthy()
            for node in range(3):
                self.assertEqual(send(node, f"kept {node}").returncode, 0)
            while_stopped(lambda disk: shutil.copytree(disk, disk + ".snapshot"))
            for node in range(3):
                self.assertEqual(send(node, f"gone {node}").returncode, 0)
            self.run_ok("watch", f"127.0.0.1:{feed}", "--cursor-file", cursor, "--from", "start", "--count", 6)
            while_stopped(put_back)
            code, _, said = run("watch", f"127.0.0.1:{feed}", "--cursor-file", cursor)
            self.assertEqual((code, said.count("no longer has sequences 4 to 6")), (1, 1), said)
            told = send(1, "new")
            self.assertEqual((told.returncode, told.stderr.count("lost: ")), (3, 1), told.stderr)
            self.assertEqual(resume("--restart-at", "acked").returncode, 0)
            self.assertEqual(send(2, "next").returncode, 0)
            ring.wait_same(5)
            self.assertEqual(ring.output().messages[3:], [b"new", b"next"])


if __name__ == "__main__":
    main()
