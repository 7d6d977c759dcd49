"""C++ and Python clients push concurrently, and the sequence number reported for each message must match the output."""

import asyncio
import os
import subprocess
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import anel
import anel.aio
from tests.support.process import BINARIES, TIMEOUT, Ring, main, wait_until

BURST = 50


def bursts(name, end):
    """Lists of (text, timestamp) until `end` is set. All clients use the same timestamps, so their messages alternate."""
    count = 0
    while not end.wait(0.005):
        yield [(f"{name} {count + number}", number) for number in range(BURST)]
        count += BURST


def by_command(ring, node, end):
    """Like the two functions below. @return {text: its sequence, or None}"""
    command = [os.path.join(BINARIES, "anel"), "send", "--nodes", ring.addresses(), "--first-node", str(node),
               "--timestamp", str(BURST // 2), "--timeout", str(TIMEOUT), "--sequences", "-"]
    texts = []
    with tempfile.TemporaryFile() as printed:
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=printed, bufsize=0) as sender:
            for burst in bursts(f"command-{node}", end):
                texts += [text for text, _ in burst]
                sender.stdin.write("".join(f"{text}\n" for text, _ in burst).encode())
        assert sender.returncode == 0
        printed.seek(0)
        return dict(zip(texts, [None if line == b"stored\n" else int(line) for line in printed], strict=True))


def by_threads(ring, node, end):
    told = {}
    with anel.Client(ring.addresses(), options=anel.Options(first_node=node)) as client:
        for burst in bursts(f"threads-{node}", end):
            futures = {text: client.push(text, time) for text, time in burst}
            told |= {text: future.result(TIMEOUT).sequence for text, future in futures.items()}
    return told


def by_asyncio(ring, node, end):
    async def push():
        told = {}
        async with anel.aio.Client(ring.addresses(), options=anel.Options(first_node=node)) as client:
            for burst in bursts(f"asyncio-{node}", end):
                futures = {text: await client.push(text, time) for text, time in burst}
                told |= {text: (await asyncio.wait_for(future, TIMEOUT)).sequence for text, future in futures.items()}
        return told
    return asyncio.run(push())


class Sequences(unittest.TestCase):
    def check(self, ring, meanwhile):
        """On a busy machine a client may leave a silent node, so even without a fault some sequences may be unknown.

        @return for each client, how many sequences it knows and how many messages it has sent
        """
        end = threading.Event()
        clients = [(kind, node) for kind in (by_command, by_threads, by_asyncio) for node in (0, 1)]
        with ThreadPoolExecutor(len(clients)) as pool:
            running = [pool.submit(kind, ring, node, end) for kind, node in clients]

            def wait_for_all():
                before = len(ring.output().messages)
                wait_until(lambda: len({one.split()[0] for one in ring.output().messages[before:]}) == len(clients),
                           "all clients have new messages in the output", step=0.1)
            try:
                wait_for_all()
                meanwhile()
                wait_for_all()
            finally:
                end.set()
        places = {text.decode(): sequence for sequence, text in enumerate(ring.output().messages, 1)}
        counts = []
        for told in (one.result() for one in running):
            self.assertEqual([text for text, sequence in told.items() if sequence not in (places[text], None)], [])
            counts.append((sum(sequence is not None for sequence in told.values()), len(told)))
        return counts

    def test_clients_that_share_a_round_get_the_correct_sequence_numbers(self):
        with Ring(BINARIES, nodes=3, settings={"ANEL_HOP_DELAY_MS": "5"}) as ring:  # so that rounds have several clients
            ring.wait_healthy()
            for known, sent in self.check(ring, lambda: None):
                self.assertGreater(known, sent // BURST)  # more than the last one of each burst

    def test_a_sequence_number_is_never_wrong_after_a_node_is_killed(self):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            for known, _ in self.check(ring, ring.nodes[0].kill):
                self.assertGreater(known, 0)  # the slower the machine, the more were under way at the kill


if __name__ == "__main__":
    main()
