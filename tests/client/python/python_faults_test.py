"""Tests the Python client while the ring's nodes are killed, paused and restarted."""

import asyncio
import concurrent.futures
import threading
import time
import unittest

import anel
import anel.aio
from tests.support.harness import BINARIES
from tests.support.ring import FAST_FAILOVER, FAST_MODE, Ring, wait_until

PAUSE = 0.01  # s between two bursts of a pusher
BURST = 10


class Pusher(threading.Thread):
    """Pushes without end in a thread of its own, and keeps the future of each message."""

    def __init__(self, ring, name, first_node):
        super().__init__(name=name, daemon=True)
        self.nodes = ring.addresses()
        self.options = anel.Options(first_node=first_node, window_messages=200, batch_messages=50)
        self.futures = []
        self.acked = 0
        self.client = None
        self.ending = False
        self.error = None

    def text(self, number):
        return f"{self.name} {number}"

    def note(self, future):
        if future.exception() is None:
            self.acked += 1

    def run(self):
        try:
            self.serve()
        except BaseException as error:  # shown by whoever waits for this thread
            self.error = error

    def serve(self):
        with anel.Client(self.nodes, self.name, options=self.options) as client:
            self.client = client
            while not self.ending:
                for _ in range(BURST):
                    try:
                        future = client.push(self.text(len(self.futures) + 1), timeout=0.2)
                    except anel.Refused as error:
                        assert error.code == "would_block", error
                    else:
                        future.add_done_callback(self.note)
                        self.futures.append(future)
                time.sleep(PAUSE)
            client.flush(30)


class AsyncPusher(Pusher):
    """The same with asyncio."""

    def serve(self):
        asyncio.run(self.serve_loop())

    async def serve_loop(self):
        async with anel.aio.Client(self.nodes, self.name, options=self.options) as client:
            self.client = client
            while not self.ending:
                for _ in range(BURST):
                    future = await client.push(self.text(len(self.futures) + 1))
                    future.add_done_callback(self.note)
                    self.futures.append(future)
                await asyncio.sleep(PAUSE)
            async with asyncio.timeout(30):
                await client.flush()


class SessionLink(Pusher):
    """One message at a time, so that it uses the link itself."""

    def serve(self):
        with anel.Client(self.nodes, self.name, options=self.options) as client:
            self.client = client
            while not self.ending:
                future = concurrent.futures.Future()
                future.set_result(client.send(self.text(len(self.futures) + 1)))
                self.futures.append(future)
                self.acked += 1


class Load:
    """Clients of each kind, which begin at different nodes."""

    def __init__(self, ring):
        self.ring = ring
        kinds = [Pusher, AsyncPusher] * 2 + [SessionLink]
        self.pushers = [kind(ring, f"{kind.__name__}-{number}", number) for number, kind in enumerate(kinds)]

    def __enter__(self):
        for pusher in self.pushers:
            pusher.start()
        return self

    def __exit__(self, *_):
        for pusher in self.pushers:
            pusher.ending = True

    def look(self):
        for pusher in self.pushers:
            if pusher.error is not None:
                raise pusher.error

    def wait_acks(self, count=50):
        """All of them get so many messages acked from now on that were pushed from now on."""
        goals = [(pusher, len(pusher.futures) + count) for pusher in self.pushers]

        def reached():
            self.look()
            return all(pusher.acked >= goal for pusher, goal in goals)
        wait_until(reached, "all clients get new messages acked")

    def finish(self):
        for pusher in self.pushers:
            pusher.ending = True
        for pusher in self.pushers:
            pusher.join(60)
            assert not pusher.is_alive(), f"{pusher.name} does not end"
        self.look()


class UnderFaults(unittest.TestCase):
    def check(self, ring, load):
        """Each message is acked, stands once, in the order of its client; and no sequence is wrong."""
        messages = [one.decode() for one in ring.output().messages]
        for pusher in load.pushers:
            pushed = [pusher.text(number + 1) for number in range(len(pusher.futures))]
            self.assertEqual([one for one in messages if one.startswith(f"{pusher.name} ")], pushed)
            place = {text: sequence for sequence, text in enumerate(messages, 1)}
            for text, future in zip(pushed, pusher.futures):
                self.assertIn(future.result().sequence, (place[text], None))
            self.assertIsNotNone(pusher.futures[-1].result().sequence)

    def test_no_message_is_lost_while_nodes_die_and_freeze(self):
        self.check_dying_and_freezing_nodes(FAST_FAILOVER)

    def test_no_message_is_lost_while_nodes_die_and_freeze_and_clients_are_redirected(self):
        self.check_dying_and_freezing_nodes(FAST_FAILOVER | FAST_MODE)

    def check_dying_and_freezing_nodes(self, settings):
        with Ring(BINARIES, nodes=3, settings=settings) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.wait_acks()

            victim = ring.nodes[ring.holder() or 0]
            victim.kill()
            load.wait_acks()
            victim.start()
            ring.wait_healthy()
            load.wait_acks()

            frozen = ring.nodes[1]
            frozen.pause()
            load.wait_acks()
            frozen.resume()
            ring.wait_healthy()
            load.wait_acks()

            for node in ring.nodes[:2]:
                node.pause()
            load.wait_acks()
            for node in ring.nodes[:2]:
                node.resume()
            load.wait_acks()
            load.finish()
            ring.wait_healthy()
            self.check(ring, load)

    def test_no_message_is_lost_when_all_five_nodes_are_killed_and_restarted(self):
        with Ring(BINARIES) as ring, Load(ring) as load:
            ring.wait_healthy()
            load.wait_acks()
            for _ in range(2):
                for node in ring.nodes:
                    node.kill()
                ring.start()
                load.wait_acks()
            load.finish()
            ring.wait_healthy()
            self.check(ring, load)

    def test_busy_clients_converge_on_one_node(self):
        with Ring(BINARIES, nodes=3, settings=FAST_MODE) as ring:
            ring.wait_healthy()
            with Load(ring) as load:
                load.wait_acks()
                wait_until(lambda: len({one.client._session.node for one in load.pushers}) == 1, "they are at one node")
                load.wait_acks()
                load.finish()
            self.check(ring, load)


if __name__ == "__main__":
    unittest.main()
