"""Limits on the memory and processor time of nodes and clients."""

import asyncio
import os
import time
import unittest

import anel.aio
from tests.bench import measure
from tests.bench.rings import ports_of
from tests.support.harness import BINARIES, check_cpu_time, check_memory, try_until
from tests.support.ring import Dealer, Ring


def processor_seconds(node):
    with open(f"/proc/{node.pid}/stat", encoding="ascii") as file:
        return sum(map(int, file.read().rsplit(")", 1)[1].split()[11:13])) / os.sysconf("SC_CLK_TCK")


def resident_mib(node):
    with open(f"/proc/{node.pid}/statm", encoding="ascii") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGESIZE") / 2**20


class Costs(unittest.TestCase):
    def test_an_idle_node_needs_little_memory_and_next_to_no_processor(self):
        with Ring(BINARIES, settings={"ANEL_SILENCE_MS": None}) as ring:
            ring.wait_healthy()
            with Dealer(ring, 0, "then nothing", 1) as client:
                client.hello()
                client.push(1, [[1, "one"]])
                client.receive_ack(1)
            time.sleep(1)  # what follows a round is over
            begun, before = time.monotonic(), sum(map(processor_seconds, ring.nodes))
            time.sleep(3)
            spent = (sum(map(processor_seconds, ring.nodes)) - before) / len(ring.nodes)
            check_cpu_time("an idle node", spent, baseline=time.monotonic() - begun, factor=0.01)
            check_memory("MiB of an idle node", max(map(resident_mib, ring.nodes)), 32)

    def test_a_node_under_load_stays_within_the_256_mib_that_it_is_given(self):
        for mode in "strict", "fast":
            with self.subTest(mode):
                self.check_memory_under_load({"ANEL_MODE": mode, "ANEL_MEMORY_BYTES": "256MiB", "ANEL_SILENCE_MS": None})

    def check_memory_under_load(self, settings):
        with Ring(BINARIES, nodes=3, settings=settings) as ring:
            ring.wait_healthy()
            place = measure.Place(BINARIES, ring.folder)
            for load in {"clients": 5}, {"clients": 100}, {"clients": 100, "size": 256 * 1024, "window": 32}:
                options = {"batch": 256, "window": 4096} | load
                rate = try_until(lambda seconds: measure.load(place, "bulk", seconds, ports_of(ring), **options)["messages_per_second"],
                                 "a run is long enough to count acks", 2)
                check_memory(f"MiB at most, at {rate:.0f} messages a second of {load}",
                             max(measure.proc_field(node.pid, "status", "VmHWM") for node in ring.nodes) / 1024, 256)

    def test_waiting_pushes_are_cancelled_as_cheaply_from_the_end_as_from_the_front(self):
        async def cost(order):
            client = anel.aio.Client("127.0.0.1:1", options=anel.Options(window_messages=1))
            (await client.push("fills the window")).cancel()
            pushes = [asyncio.create_task(client.push("waits")) for _ in range(30_000)]
            for _ in range(2):  # turns of the loop until all of them wait
                await asyncio.sleep(0)
            begun = time.thread_time()
            for push in order(pushes):
                push.cancel()
            await asyncio.wait(pushes)
            with self.assertRaises(anel.Closed):
                await client.close(0)
            return time.thread_time() - begun
        check_cpu_time("cancelling from the end", asyncio.run(cost(reversed)), baseline=asyncio.run(cost(iter)), factor=5)


if __name__ == "__main__":
    unittest.main()
