"""The servers keep what retention has deleted, but a node on an empty folder never brings it back."""

import json
import os
import re
import shutil

from tests.nats.cluster import NatsRing
from tests.support.erasure import files_with
from tests.support.harness import REPOSITORY
from tests.support.process import BINARIES, TIMEOUT, main, wait_until
from tests.support.reading import ReadingTest, run


class EmptyFolder(ReadingTest):
    def setUp(self):
        self.ring = self.enterContext(NatsRing(BINARIES, settings={"ANEL_OUTPUT_BYTES": "16KiB"}))
        self.ring.wait_healthy()
        for text in "salary", "x" * 100_000, "y" * 20_000, "latest":
            self.run_ok("send", "--nodes", self.ring.addresses(), text)
        self.ring.wait_same(4)

    def has_salary(self, node):
        return b"salary" in run("read", self.ring.data_of(node), "--raw")[1]

    def prune(self, node):
        wait_until(lambda: run("prune", self.ring.data_of(node), "--retention-bytes", "64K") and not self.has_salary(node),
                   f"machine {node} has deleted the first message")

    def start_empty(self, node):
        self.ring.nodes[node].stop()
        shutil.rmtree(self.ring.data_of(node))
        os.mkdir(self.ring.data_of(node))
        self.ring.nodes[node].start()

    def check_refused(self, node):
        self.start_empty(node)
        self.assertEqual(self.ring.nodes[node].process.wait(TIMEOUT), 12)
        self.assertEqual(files_with(b"salary", self.ring.data_of(node)), [])
        return self.ring.log_tail(node, 1)

    def test_it_is_refused_once_no_running_node_has_everything_and_the_named_copy_works(self):
        self.run_ok("settings", self.ring.data_of(0), "--retention-bytes", "64K", "--yes")
        wait_until(lambda: not self.has_salary(0), "retention deletes the first message")
        self.start_empty(2)
        self.ring.wait_healthy()
        wait_until(lambda: self.has_salary(2), "machine 2 has what machine 1 has")

        self.prune(1)
        command = re.search("run anel (backup FOLDER COPY) on another machine", self.check_refused(2))[1]
        self.run_ok(*command.replace("FOLDER", self.ring.data_of(0)).replace("COPY", self.ring.data_of(2)).split())
        self.ring.nodes[2].start()
        self.ring.wait_healthy()
        self.assertFalse(self.has_salary(2))
        self.assertIn(b"no retention limit", self.run_ok("settings", self.ring.data_of(1)))

    def test_a_deletion_beside_a_stopped_node_counts_from_its_next_start_and_outlasts_all_nodes(self):
        self.ring.nodes[0].stop()
        self.prune(0)
        self.ring.nodes[0].start()
        self.ring.wait_healthy()
        for node in self.ring.nodes:
            node.kill()
        ledger = re.search(r"ledger (\w{16})", self.check_refused(2))[1]

        # The reference's last resort, for a ring that has lost all its folders.
        manual = (REPOSITORY / "docs/reference/machines.md").read_text()
        stream, subject = re.search(r"nats stream purge (\S+) --subject (\S+)`", manual).groups()
        purge = json.dumps({"filter": subject.replace("ID", ledger)}).encode()
        wait_until(lambda: self.ring.nats.request(f"$JS.API.STREAM.PURGE.{stream}", purge).get("success"), "the marks are purged")
        self.ring.nodes[2].start()
        wait_until(lambda: self.has_salary(2), "the node has fetched the servers' copy")


if __name__ == "__main__":
    main()
