"""The rings that the benchmarks measure. Unlike those of the tests, they run in fast mode, with the default timeouts."""

import contextlib
import json

from tests.bench import measure, peers
from tests.nats.cluster import NatsRing
from tests.support import ring as support
from tests.support.harness import wait_until
from tests.support.ports import free_ports


class Ring(support.Ring):
    DEFAULTS = support.FAST_MODE


class ReplicatedRing(NatsRing):
    """`sync_delay_us` is added to every sync of the NATS servers."""

    DEFAULTS = support.FAST_MODE
    sync_delay_us = 0

    def make_cluster(self):
        cluster = super().make_cluster()
        # The servers are written in Go, so a preloaded library would not see their syncs.
        for server in cluster.servers if self.sync_delay_us else []:
            server.command[:0] = ["strace", "-D", "-f", "--seccomp-bpf", "-o", "/dev/null", "-e", "trace=fsync,fdatasync",
                                  "-e", f"inject=fsync,fdatasync:delay_exit={self.sync_delay_us}"]
        return cluster


def add_feeds(ring):
    for node, port in zip(ring.nodes, free_ports(len(ring.nodes))):
        node.environment["ANEL_FEED_PORT"] = str(port)


@contextlib.contextmanager
def shared(place, nodes=5, settings=None, feeds=False):
    """A healthy ring on one folder. Its output is verified at the end."""
    with place.folder() as folder:
        ring = Ring(place.binaries, nodes, folder, settings)
        if feeds:
            add_feeds(ring)
        with ring:
            ring.wait_healthy()
            yield ring
            ring.stop()
            measure.run([place.program("anel"), "verify", ring.data], 600)


@contextlib.contextmanager
def replicated(place, sync_delay_us=0):
    """Three nodes and three NATS servers on loopback. The servers also have a stream `bench` with three replicas."""
    peers.Nats.program()
    ring = ReplicatedRing(place.binaries)
    ring.sync_delay_us = sync_delay_us
    add_feeds(ring)
    with ring:
        ring.wait_healthy()
        stream = json.dumps({"name": "bench", "subjects": ["bench"], "num_replicas": 3}).encode()
        wait_until(lambda: "config" in ring.nats.request("$JS.API.STREAM.CREATE.bench", stream), "the stream exists")
        yield ring


def ports_of(ring):
    return [node.port for node in ring.nodes]


def pids_of(ring):
    return [node.pid for node in ring.nodes]


def feed_of(ring, node=0):
    return "127.0.0.1:" + ring.nodes[node].environment["ANEL_FEED_PORT"]
