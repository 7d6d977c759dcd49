"""Large messages in which every byte needs escaping do not delay the token, and are stored correctly."""

import ctypes
import json
import mmap
import os
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.support.process import BINARIES, Dealer, Ring, check_cpu_time, main, report_figure, wait_until
from tests.support.ring import output_bytes

MIB = 1024 * 1024
BATCHES = 4
ROUND_MIB = 4  # the most that a token carries


def seconds_with_the_token(node):
    """Processor time of the thread that moves the token, without that of the kernel: the same on a busy machine."""
    pid = node.process.pid
    with open(f"/proc/{pid}/task/{pid}/stat", encoding="ascii") as file:
        return int(file.read().rsplit(")", 1)[1].split()[11]) / os.sysconf("SC_CLK_TCK")


def seconds_to_escape_in_python(payloads):
    """CPU time that Python's JSON encoder, which is written in C, needs for these payloads. Small parts avoid page faults."""
    texts = [payload[at:at + 8192].decode("latin-1") for payload in payloads for at in range(0, len(payload), 8192)]
    begun = time.thread_time()
    for text in texts:
        json.dumps(text)
    return time.thread_time() - begun


def cached_bytes(path):
    """How much of the file is in the page cache."""
    with open(path, "rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY) as mapped:
        pages = (ctypes.c_ubyte * (len(mapped) // mmap.PAGESIZE + 1))()
        address = ctypes.c_void_p(ctypes.addressof(ctypes.c_char.from_buffer(mapped)))
        assert ctypes.CDLL(None).mincore(address, ctypes.c_size_t(len(mapped)), pages) == 0
    return sum(page & 1 for page in pages) * mmap.PAGESIZE


class LargeMessages(unittest.TestCase):
    def test_old_output_is_evicted_from_the_page_cache(self):
        with Ring(BINARIES, nodes=1) as ring, Dealer(ring, 0, "writer", 7) as client:
            if subprocess.check_output(["stat", "-f", "-c", "%T", ring.data]).strip() == b"tmpfs":
                self.skipTest("the page cache is all that this file system has")
            ring.wait_healthy()
            client.hello()
            for number in range(1, 201):
                client.push(number, [[1, b"x" * MIB]])
                client.receive_ack(number)
            # 64 MiB are not yet trimmed, and up to 32 have come since the last checkpoint.
            wait_until(lambda: cached_bytes(os.path.join(ring.data, "output.txt")) < 128 * MIB, "the rest has left")

    def push_from_all_nodes(self, ring, payloads, factor):
        """Pushes BATCHES batches of these payloads to each of three nodes. The nodes may use `factor` times the CPU time of
        Python's encoder. That is about 2.5 times what they need, and would bring a round close to half of the token timeout."""
        batch = [[1, payload] for payload in payloads]
        ring.wait_healthy()
        before = sum(map(seconds_with_the_token, ring.nodes))
        baselines = []  # measured between the pushes, because the speed of a shared machine keeps changing

        def push_all(node):
            with Dealer(ring, node, f"client {node}", 7) as client:
                self.assertEqual(client.hello()[0], "welcome")
                for number in range(BATCHES):
                    client.push(1 + number * len(batch), batch)
                    baselines.append(seconds_to_escape_in_python(payloads))
                    client.receive_ack((number + 1) * len(batch))

        with ThreadPoolExecutor(3) as pool:
            list(pool.map(push_all, range(3)))
        spent = sum(map(seconds_with_the_token, ring.nodes)) - before
        report_figure("seconds of the largest round", spent / (3 * BATCHES * len(batch)) * ROUND_MIB)
        check_cpu_time("writing binary data", spent, baseline=sum(baselines), factor=factor)

    def test_a_round_with_megabytes_of_binary_data_finishes_within_the_token_timeout(self):
        payloads = [bytes([control]) * MIB for control in (0x01, 0x80, 0x7f)]
        with Ring(BINARIES, nodes=3) as ring:
            self.push_from_all_nodes(ring, payloads, factor=2)
            for node in range(3):
                written = [payload for one in ring.output().rounds for container, payload in one if container == node]
                self.assertEqual(len(written), BATCHES * len(payloads))
                for at, payload in enumerate(written):
                    self.assertTrue(payload == b"\\x%02x" % payloads[at % 3][0] * MIB, f"message {at} of node {node}")
            self.assertEqual(ring.stop(), [0] * 3)

    def test_a_jsonl_round_with_megabytes_of_control_characters_finishes_within_the_token_timeout(self):
        payloads = [b"\x01" * MIB, b"a\0" * (MIB // 2), b"\x7f" * MIB]  # the second is UTF-16 text
        with Ring(BINARIES, nodes=3, settings={"ANEL_FORMAT": "jsonl"}) as ring:
            self.push_from_all_nodes(ring, payloads, factor=3)
            rows = [json.loads(line) for line in output_bytes(ring.data).splitlines()]
            for node in range(3):
                written = [row["message"].encode() for row in rows if row["client"] == f"client {node}"]
                self.assertTrue(written == payloads * BATCHES, f"messages of node {node}")
            self.assertEqual(ring.stop(), [0] * 3)

    def test_a_round_with_megabytes_of_json_that_is_stored_twice_finishes_within_the_token_timeout(self):
        payloads = [b'{"a":[%s0]}\n' % (b"0,[]," * (MIB // 5 - 2)), b'{"a":"%s"}' % ("\u2028".encode() * (MIB // 3 - 3)),
                    b'{"a":"%s"}' % (b"ab\x7f" * (MIB // 3 - 3))]
        with Ring(BINARIES, nodes=3, settings={"ANEL_FORMAT": "jsonl"}) as ring:
            self.push_from_all_nodes(ring, payloads, factor=6)
            rows = [json.loads(line) for line in output_bytes(ring.data).splitlines()[:len(payloads)]]
            self.assertTrue(all(row["message"].encode() in payloads and row["json"] == json.loads(row["message"]) for row in rows))
            self.assertEqual(ring.stop(), [0] * 3)


if __name__ == "__main__":
    main()
