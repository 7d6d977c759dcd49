"""A forked child cannot use the client, producer and reader that it inherits, but it can exit."""

import subprocess
import sys
import unittest

from tests.support.harness import BINARIES, TIMEOUT
from tests.support.ring import Ring

WITHOUT_HOOKS = """
import anel, anel.logging, ctypes, logging, os, signal, sys, threading, time, unittest
node, feed = sys.argv[1:]
handler = anel.logging.Handler(node, timeout=600)
logging.root.addHandler(handler)

def park(client):
    # Python itself can hang in the child if another thread was waiting for the GIL.
    wait, parked = client._wait, []
    client._wait = lambda: (parked.append(True), forked.wait(), wait())
    while not parked:
        client._wake()
        time.sleep(0.01)

with anel.Client(node, "shop") as client, anel.Reader(feed) as reader, \\
        anel.Producer(node, "rows", state=None, save_state=len) as producer:
    client.send("first")
    logging.error("second")
    producer.resume()
    reader.read()
    sys.setswitchinterval(1000)
    forked = threading.Event()
    for one in client, producer._client, handler._forwarder:
        park(one)
    if ctypes.PyDLL(None).fork() == 0:
        signal.alarm(300)
        for call in 2 * [lambda: client.post("inherited"), lambda: producer.post(1, "inherited"), producer.resume,
                         producer.flush, reader.read, reader.done]:
            unittest.TestCase().assertRaisesRegex(RuntimeError, "before a fork; create a new one", call)
        with anel.Client(node, "shop") as unused:  # must not stop the parent
            while not unused._session.is_idle():
                time.sleep(0.01)
        logging.error("child")
        sys.exit()
    forked.set()
    assert os.wait()[1] == 0
    client.send("parent")
    producer.post(1, "row")
    producer.flush()
    assert [reader.read().payload for _ in range(4)] == [b"second", b"child", b"parent", b"row"]
"""


class Forks(unittest.TestCase):
    def check(self, *command):
        with Ring(BINARIES, nodes=1, feeds=True) as ring:
            ring.wait_healthy()
            feed = ring.feed(0).removeprefix("tcp://")
            done = subprocess.run([*command, ring.addresses(), feed], timeout=TIMEOUT, check=False)
            self.assertEqual(done.returncode, 0)
            self.assertEqual(ring.output().messages, [b"first", b"second", b"child", b"parent", b"row"])

    def test_inherited_cpp_objects_fail_only_in_the_child(self):
        self.check(f"{BINARIES}/fork_driver")

    def test_inherited_python_objects_fail_even_if_the_fork_skips_the_hooks(self):
        self.check(sys.executable, "-c", WITHOUT_HOOKS)


if __name__ == "__main__":
    unittest.main()
