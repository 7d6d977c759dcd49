"""An unexpected exit of a node, gateway or forwarder fails the test, even though the ring keeps running."""

import contextlib
import io
import os
import resource
import signal
import subprocess
import sys
import tempfile

from tests.support.gateway import Gateway
from tests.support.process import BINARIES, TIMEOUT, Ring, main, push_text, wait_until
from tests.support.reading import ReadingTest


def end(process, number):
    """Behind the back of the rig."""
    os.kill(process.pid, number)
    wait_until(lambda: process.poll() is not None, "it has ended")


class Crashes(ReadingTest):
    @contextlib.contextmanager
    def failing_ring(self, pattern, nodes=1):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        with contextlib.redirect_stderr(io.StringIO()), self.assertRaisesRegex(AssertionError, pattern), \
                Ring(BINARIES, nodes, folder) as ring:
            ring.wait_healthy()
            yield ring

    def test_an_aborted_node_is_noticed_even_after_a_restart(self):
        with self.failing_ring("^node 1 was killed by signal 6 [^;]*$", nodes=3) as ring:
            ring.nodes[1].signal(signal.SIGABRT)
            ring.nodes[1].process.wait(TIMEOUT)
            ring.nodes[2].kill()
            push_text(ring, 0, "the ring goes on")
            ring.nodes[1].start()

    def test_a_node_killed_from_outside_the_test_is_noticed(self):
        for number, ending in (signal.SIGKILL, "was killed by signal 9"), (signal.SIGTERM, "exited with 0"):
            with self.failing_ring(f"^node 0 {ending}") as ring:
                end(ring.nodes[0].process, number)
                ring.stop()

    def test_an_allowed_exit_code_applies_only_until_the_next_start(self):
        with self.failing_ring("^node 0 exited with 2,[^;]*$") as ring:
            node, = ring.nodes
            node.kill()
            node.environment["PORT"] = "nonsense"
            for codes in [2], []:
                node.start()
                node.may_exit(*codes)
                wait_until(lambda: not node.running, "the node refuses its port")

    def test_a_gateway_that_crashes_is_noticed(self):
        with self.failing_ring("^the gateway .* signal 11") as ring, Gateway(ring) as gateway:
            end(gateway.process, signal.SIGSEGV)

    def test_a_forwarder_that_crashes_is_noticed(self):
        with self.failing_ring("--exec cat was killed by signal 6") as ring, self.start("watch", ring.data, "-n", 0, "--exec", "cat") as watch:
            end(watch, signal.SIGABRT)

    def test_a_crash_of_an_otherwise_unchecked_process_fails_the_test_program(self):
        program = "from tests.support.watched_process import Watched, reap; reap(Watched(['false']))"
        done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=TIMEOUT, check=False)
        self.assertEqual((done.returncode, done.stderr), (1, "AssertionError: false exited with 1, which the test did not ask for\n"))


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    main()
