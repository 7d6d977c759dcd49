"""The client libraries do not lock out other clients, block an event loop, or use too many file descriptors."""

import asyncio
import os
import select
import socket
import subprocess
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import anel
import anel.aio
from tests.support.process import BINARIES, TIMEOUT, Ring, main, report_figure, wait_until
from tests.support.readers import ANEL


def run_without_bye(ring, client_id=None, **options):
    client = anel.Client(ring.addresses(), client_id, options=anel.Options(**options))
    client.send("short run", timeout=TIMEOUT)
    client.close(bye=False)


class Sessions(unittest.TestCase):
    def test_a_full_session_table_evicts_abandoned_sessions_to_admit_new_clients(self):
        def keep_busy():
            count = 0
            while not done.is_set():
                count += bool(busy.send("busy", timeout=TIMEOUT))
            return count

        def holding_node():
            holder = ring.holder()
            return None if holder is None else ring.nodes[holder]
        done = threading.Event()
        with Ring(BINARIES, nodes=3, settings={"ANEL_SESSIONS": "12"}) as ring, ThreadPoolExecutor() as pool:
            ring.wait_healthy()
            with anel.Client(ring.addresses(), "quiet") as quiet, anel.Client(ring.addresses()) as idle, \
                    anel.Client(ring.addresses()) as busy:
                for client in quiet, idle:
                    client.send("before")
                instances, sent = (quiet.instance, idle.instance), pool.submit(keep_busy)
                try:
                    for run in range(24):
                        if run == 14:
                            wait_until(holding_node, "a node holds the token").kill()
                        run_without_bye(ring, f"job-{run}" if run % 2 else None, ephemeral=bool(run % 2))
                finally:
                    done.set()
                for client in quiet, idle:
                    client.send("after")
                self.assertEqual((quiet.instance in instances, idle.instance in instances), (True, False))
                self.assertEqual(sent.result(), ring.anel("read", "--raw", ring.data).stdout.count("busy"))

    def test_the_status_warns_about_early_evictions_until_the_limit_is_raised(self):
        with Ring(BINARIES, nodes=1, settings={"ANEL_SESSIONS": "2"}) as ring:
            for _ in range(3):
                run_without_bye(ring)
            wait_until(lambda: "are being evicted" in ring.anel("status").stdout, "the status warns")
            ring.nodes[0].stop()
            ring.nodes[0].environment["ANEL_SESSIONS"] = "10"
            ring.nodes[0].start()
            run_without_bye(ring)
            self.assertEqual(ring.status(0)["sessions"], 3)
            wait_until(lambda: ring.anel("status").returncode == 0, "the ring is healthy")

    def test_the_status_warns_before_the_session_table_is_full(self):
        with Ring(BINARIES, nodes=1, settings={"ANEL_SESSIONS": "10"}) as ring:
            ring.wait_healthy()
            for run in range(8):
                run_without_bye(ring, f"job-{run}")
            wait_until(lambda: "Raise ANEL_SESSIONS" in ring.anel("status").stdout, "the status warns")
            self.assertIn("Raise ANEL_SESSIONS", " ".join(ring.anel("doctor").stdout.split()))
            run_without_bye(ring, "job-0", ephemeral=True)
            wait_until(lambda: ring.anel("status").returncode == 0, "the warning ends")


class Outages(unittest.TestCase):
    def proxy_of_a_frozen_node(self):
        """Closes the first connection after 3 s, and keeps later ones silent. @return its address"""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        timer = threading.Timer(3, lambda: listener.accept()[0].close())
        timer.daemon = True
        timer.start()
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def test_a_failed_handshake_blocks_neither_an_event_loop_nor_a_timeout(self):
        async def wait_beside_a_client():
            async with anel.aio.Client(self.proxy_of_a_frozen_node()):
                await asyncio.sleep(4)
        begun = time.monotonic()
        with subprocess.Popen([ANEL, "send", "--nodes", self.proxy_of_a_frozen_node(), "--timeout", "4", "x"]) as send:
            asyncio.run(wait_beside_a_client())
        self.assertNotEqual(send.returncode, 0)
        report_figure("seconds for a wait of 4 s", time.monotonic() - begun)

    def test_an_unused_reader_does_not_keep_reconnecting(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        reader = self.enterContext(anel.Reader(f"127.0.0.1:{listener.getsockname()[1]}"))
        wait_until(lambda: not reader.read(0.01) and select.select([listener], [], [], 0)[0], "the reader connects")
        connections = 0
        while select.select([listener], [], [], 0.6)[0]:  # by default, libzmq reconnects within 0.2 s
            listener.accept()[0].close()
            connections += 1
            self.assertLess(connections, 10)

    def test_an_outage_uses_few_file_descriptors(self):
        def descriptors():
            return len(os.listdir("/proc/self/fd"))
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            before = descriptors()
            with anel.Client(ring.addresses()) as client:
                client.send("before")
                usual = descriptors() - before
                for node in ring.nodes:
                    node.pause()
                self.assertRaises(TimeoutError, client.send, "during", timeout=9)
                during = descriptors() - before
                for node in ring.nodes:
                    node.resume()
            self.assertLessEqual(during, 2 * usual + 4 * 3)


if __name__ == "__main__":
    main()
