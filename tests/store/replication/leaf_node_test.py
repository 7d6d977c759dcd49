"""A ring that reaches its NATS servers through a leaf node can read back whatever it has stored."""

import base64
import os
import random
import unittest

from tests.nats.cluster import NatsCluster, NatsRing, Server, find_server
from tests.support.process import BINARIES, file_bytes, free_ports, main, push_text, wait_until

LEAF = """server_name: leaf
listen: "127.0.0.1:{port}"
max_payload: {limit}
default_js_domain: {{"$G": hub}}
leafnodes {{ remotes: [{{url: "nats://{hub}:7422"}}] }}
"""
PHOTO = base64.b85encode(random.Random(1).randbytes(800_000)).decode()  # 1 MB that hardly compresses


class BehindLeaf(NatsRing):
    """One node, which start() leaves to the test, and a hub of one server."""

    def __init__(self):
        super().__init__(BINARIES, nodes=1)
        self.node, self.port = self.nodes[0], free_ports(1)[0]
        self.nats = NatsCluster(self.folder, count=1)
        self.leaf = Server(1, find_server(), dict(os.environ), os.path.join(self.folder, "leaf.log"))
        self.leaf.command += ["-c", os.path.join(self.folder, "leaf.conf")]

    def start(self):
        pass

    def __exit__(self, *error):
        if self.leaf.running:
            self.leaf.kill()
        super().__exit__(*error)

    def serve(self, limit):
        """Starts or restarts the hub and the leaf node with this `max_payload`."""
        self.nats.stop()
        if self.leaf.running:
            self.leaf.kill()
        hub = self.nats.hosts[0]
        self.nats.configure(0, store="domain: hub", more=f'max_payload: {limit}\nleafnodes {{ listen: "{hub}:7422" }}')
        self.nats.start()
        with open(self.leaf.command[-1], "w", encoding="ascii") as file:
            file.write(LEAF.format(port=self.port, limit=limit, hub=hub))
        links = self.count_in_log("Leafnode connection created")
        self.leaf.start()
        wait_until(lambda: self.count_in_log("Leafnode connection created") > links, "the leaf node has its link")
        self.node.environment["ANEL_LEDGER"] = f"nats://127.0.0.1:{self.port}/orders?unchecked"

    def count_in_log(self, text):
        return file_bytes(self.leaf.log).count(text.encode()) if os.path.exists(self.leaf.log) else 0

    def store_photos_and_stop(self):
        self.node.start()
        for _ in range(3):
            push_text(self, 0, PHOTO)
        self.node.stop()


class LeafNode(unittest.TestCase):
    def test_a_node_restarts_after_large_messages(self):
        for limit in "1MB", "512KB":
            with self.subTest(limit), BehindLeaf() as ring:
                ring.serve(limit)
                ring.store_photos_and_stop()
                ring.node.start()
                self.assertEqual(push_text(ring, 0, "after"), 4)
                self.assertEqual(ring.count_in_log("Leafnode connection closed"), 0)

    def test_a_higher_limit_brings_back_a_node_whose_entries_are_too_large(self):
        with BehindLeaf() as ring:
            ring.serve("1MB")
            ring.store_photos_and_stop()
            ring.serve("512KB")
            closed = ring.count_in_log("Leafnode connection closed")
            ring.node.start()
            wait_until(lambda: ring.count_in_log("Leafnode connection closed") > closed + 1, "the link closes repeatedly")
            ring.node.kill()
            ring.serve("2MB")
            ring.node.start()
            self.assertEqual(push_text(ring, 0, "after"), 4)


if __name__ == "__main__":
    main()
