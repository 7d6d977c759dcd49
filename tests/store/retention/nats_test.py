"""Retention and named readers on three machines: each data folder stores its own readers' cursors and deletes its own files."""

import os
import pathlib
import shutil
import subprocess

from tests.nats.cluster import NatsRing
from tests.support.library_readers import READERS
from tests.support.process import BINARIES, TIMEOUT, main, wait_until
from tests.support.reading import ReadingTest, run


class Retention(ReadingTest):
    def assert_reader_is_refused(self, feeds, why):
        """No attempt may succeed. But while the servers or the ring are slow, a node gives another reason."""
        def is_told_why():
            result = run("read", *feeds, "--reader", "billing", "--raw")
            self.assert_fails(result, 4, "")
            return why in result[2]
        wait_until(is_told_why, f"the reader is told: {why}", step=0.2)

    def test_a_named_reader_holds_back_retention_on_one_machine_only(self):
        ring = NatsRing(BINARIES, settings={"ANEL_RETENTION_BYTES": "100KiB"}, feeds=True)
        feeds = ring.feeds()
        sent = 0

        def send(count):
            nonlocal sent
            for _ in range(count):
                self.run_ok("send", "--nodes", ring.addresses(), "x" * 30_000)
            sent += count

        def has(node, file):
            return pathlib.Path(ring.data_of(node), f"output.{file:06}.txt").exists()

        def wait_pruned(node):
            wait_until(lambda: run("read", ring.data_of(node), "--sequence", sent)[0] == 0 and not has(node, sent - 4),
                       f"machine {node} has the last message, and not the old ones")
            self.run_ok("verify", ring.data_of(node))

        def names(node):
            return sorted(path.name for path in pathlib.Path(ring.data_of(node), ".anel", "readers").glob("*"))
        with ring:
            ring.wait_healthy()
            self.run_ok("read", *feeds, "--reader", "billing")
            ring.nodes[2].kill()
            send(7)
            wait_pruned(1)
            self.assertTrue(has(0, 1))
            ring.nodes[2].start()
            wait_pruned(2)

            backup = os.path.join(ring.folder, "backup")
            self.run_ok("backup", ring.data_of(0), backup)
            for node, source in ((1, None), (2, backup)):
                ring.nodes[node].stop()
                shutil.rmtree(ring.data_of(node))
                os.rename(source, ring.data_of(node)) if source else os.mkdir(ring.data_of(node))
                ring.nodes[node].start()
                ring.wait_healthy()
            send(2)
            wait_pruned(1)
            wait_pruned(2)

            ring.nodes[0].stop()
            self.assert_reader_is_refused(feeds, "node 0 stores the cursor of the reader billing")
            readers = [kind(",".join(feeds), name=kind.__name__) for kind in READERS]
            for reader in readers:
                self.addCleanup(reader.close)
                wait_until(lambda: reader.read(0.05) or reader.last_error, "it finds that the first feed is away")
            ring.nodes[0].start()
            self.assertEqual([reader.read(TIMEOUT).sequence > 0 for reader in readers], 3 * [True])
            self.assertEqual([len(names(node)) for node in range(3)], [4, 0, 0])
            for name in names(0):
                self.run_ok("watch", feeds[0], "--reader", name, "--cursor", f":{sent - 1}:", "--count", 1)
            wait_pruned(0)

    def test_a_message_deleted_by_retention_does_not_reach_a_new_machine(self):
        """The steps of guides/multiple-machines.md and of reference/machines.md, "The servers' copy"."""
        ring = NatsRing(BINARIES, settings={"ANEL_OUTPUT_BYTES": "16KiB", "ANEL_OUTPUT_SECONDS_MIN": "0"}, feeds=True)
        feeds = ring.feeds()
        folders = [ring.data_of(node.id) for node in ring.nodes]
        notice = rb"NATS servers keep .* anel migrate"

        def has_secret(pattern):
            return subprocess.run(["grep", "-rqs", "top-secret", *pathlib.Path(ring.folder).glob(pattern)], check=False).returncode == 0
        with ring:
            ring.wait_healthy()
            for folder in folders:
                self.assertRegex(self.run_ok("settings", folder, "--retention-bytes", "100KiB", "--yes"), notice)
            for text in ["top-secret", *8 * ["x" * 30_000]]:
                self.run_ok("send", "--nodes", ring.addresses(), text)
            wait_until(lambda: not has_secret("data_0/output*"), "retention deletes the message")
            self.assertRegex(run("prune", folders[0])[1], notice)

            ring.nodes[2].kill()
            shutil.rmtree(folders[2])
            self.assertEqual(run("backup", folders[0], folders[2])[0], 0)
            ring.nodes[2].start()
            ring.wait_healthy()
            self.assertIn(b"retention 100KiB", self.run_ok("settings", folders[2]))
            self.assertNotIn(b"top-secret", wait_until(lambda: run("read", feeds[2])[1], "the new feed answers"))

            self.assertTrue(has_secret("server_?"))
            ring.stop()
            self.run_ok("migrate", folders[0], *(f"{folder}.new" for folder in folders))
            for node, folder in zip(ring.nodes, folders):
                node.environment.update(ANEL_DATA=f"{folder}.new", ANEL_LEDGER=node.environment["ANEL_LEDGER"] + "2")
                node.start()
            ring.wait_healthy()
            ring.nats.remove_stream("ANEL_orders")
            wait_until(lambda: not has_secret("server_?"), "the servers delete their files")
            self.assertFalse(has_secret("data_?.new"))
            self.assertEqual(self.run_ok("send", "--nodes", ring.addresses(), "--sequences", "next"), b"10\n")

    def test_only_the_node_that_stores_a_named_reader_serves_it(self):
        ring = NatsRing(BINARIES, feeds=True)
        feeds = ring.feeds()
        with ring:
            ring.wait_healthy()
            self.run_ok("send", "--nodes", ring.addresses(), "one", "two")
            self.assertEqual(self.run_ok("watch", feeds[1], "--reader", "billing", "--from", "start", "--count", 1, "--raw"), b"one\n")
            for node in 0, 2:
                self.assert_reader_is_refused([feeds[node]], "node 1 stores the cursor of the reader billing")
                self.assertEqual(list(pathlib.Path(ring.data_of(node), ".anel", "readers").glob("*")), [])
            self.assertEqual(self.run_ok("watch", feeds[1], "--reader", "billing", "--count", 1, "--raw"), b"two\n")

            self.run_ok("reader", "remove", "billing", ring.data_of(1))
            wait_until(lambda: run("read", feeds[2], "--reader", "billing")[0] == 0, "the name is free again", step=0.2)
            ring.nodes[2].stop()
            shutil.rmtree(ring.data_of(2))
            os.mkdir(ring.data_of(2))
            ring.nodes[2].start()
            ring.wait_healthy()
            self.assert_reader_is_refused([feeds[2]], "use a new reader name if the node's folder is lost")

    def test_a_replica_can_be_reset_only_if_it_has_no_messages(self):
        ring = NatsRing(BINARIES, feeds=True)
        with ring:
            ring.wait_healthy()
            ring.nodes[2].stop()
            self.run_ok("send", "--nodes", ring.addresses(), "one")
            wait_until(lambda: self.run_ok("read", ring.data_of(1)), "node 1 has the message")
            ring.nodes[1].stop()
            self.assert_fails(run("reset", "--yes", ring.data_of(1)), 2, "belongs to a ring on several machines")
            self.run_ok("reset", "--yes", ring.data_of(2))
            self.run_ok("backup", ring.data_of(1), ring.data_of(2))
            ring.nodes[2].start()
            ring.wait_healthy([0, 2])

    def test_only_the_retention_settings_are_local_to_each_machine(self):
        settings = {"ANEL_FORMAT": "jsonl", "ANEL_OUTPUT_BYTES": "1M", "ANEL_RETENTION_DAYS": "30"}
        ring = NatsRing(BINARIES, settings=settings, feeds=True)

        def restart(node):
            ring.nodes[node].stop()
            ring.nodes[node].start()
            ring.wait_healthy()

        def in_force(node):
            settings = ring.status(node)["settings"]
            return [settings[name] for name in ("format", "output_bytes", "output_seconds", "retention_days")]
        with ring:
            ring.wait_healthy()
            self.run_ok("send", "--nodes", ring.addresses(), "first")
            for node in ring.nodes:
                for name in "ANEL_FORMAT", "ANEL_OUTPUT_BYTES", "ANEL_RETENTION_DAYS":
                    node.environment[name] = ""
            ring.nodes[2].stop()
            shutil.rmtree(ring.data_of(2))
            os.mkdir(ring.data_of(2))
            restart(2)
            self.assertEqual(in_force(2), ["jsonl", 2**20, 86400, 0])

            said = self.run_ok("settings", ring.data_of(1), "--output-bytes", "2M", "--retention-days", 60)
            self.assertIn(b"starting with this folder's node", said)
            for node in 0, 1, 2, 0:  # the first restart comes too early, and must not undo the change
                restart(node)
            self.assertEqual([in_force(node) for node in range(3)], [["jsonl", 2**21, 86400, days] for days in (30, 60, 0)])
            self.assertEqual([ring.status(node)["warnings"] for node in range(3)], 3 * [[]])

    def test_retention_keeps_an_oversized_file_from_an_earlier_rotation_setting(self):
        ring = NatsRing(BINARIES, feeds=True)

        def restart_and_wait_for_warning(*nodes):
            for node in nodes:
                ring.nodes[node].stop()
                ring.nodes[node].start()
                ring.wait_healthy()
            self.run_ok("send", "--nodes", ring.addresses(), "after the restart")
            wait_until(lambda: "output.000001.txt exceeds the retention limit" in str(ring.status(0)["warnings"]), "the file is named")
        with ring:
            ring.wait_healthy()
            self.run_ok("settings", ring.data_of(0), "--retention-bytes", "100k")
            for _ in range(5):
                self.run_ok("send", "--nodes", ring.addresses(), "x" * 30_000)
            restart_and_wait_for_warning(0, 1, 2)
            self.run_ok("settings", ring.data_of(1), "--output-bytes", "1G")
            restart_and_wait_for_warning(1, 0)
            self.assertEqual(ring.status(0)["settings"]["output_bytes"], 2**30)
            self.run_ok("read", ring.data_of(0), "--sequence", 1)


if __name__ == "__main__":
    main()
