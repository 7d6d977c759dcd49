"""Checks that a sending program loses no line of its standard input while its nodes are killed."""

import subprocess
import threading

from tests.support.harness import TIMEOUT
from tests.support.ring import Ring, wait_until

KILLS = 2


class LineWriter(threading.Thread):
    """Writes lines to a program until told to stop, slowly enough for the test to read them back."""

    def __init__(self, program):
        super().__init__(daemon=True)
        self.program = program
        self.lines = ["", "0", "ol\u00e1 \u2615"]  # an empty line, a falsy value in some languages, and non-ASCII text
        self.stopping = threading.Event()

    def run(self):
        try:
            with self.program.stdin as pipe:
                pipe.writelines(f"{line}\n".encode() for line in self.lines)
                while not self.stopping.wait(0.01):
                    for _ in range(100):
                        self.lines.append(f"line {len(self.lines)}")
                        pipe.write(f"{self.lines[-1]}\n".encode())
                    pipe.flush()
        except BrokenPipeError:
            pass  # the program has exited, and the test checks its exit code


def push_while_nodes_die(test, binaries, command, **options):
    """Checks that each line appears in the output once and in order, and that the program closes its session and exits with
    0.

    command: a function that builds the command line from the nodes' addresses. options: passed to subprocess.Popen.
    """
    # The hop delay slows each round, so that a batch is almost always in flight when a node is killed.
    with Ring(binaries, nodes=3, settings={"ANEL_HOP_DELAY_MS": "5"}) as ring:
        ring.wait_healthy()

        def newest():
            """Returns the node that received the newest message, or None if there are no messages yet."""
            test.assertIsNone(program.poll(), "the program has ended")
            rounds = ring.output().rounds
            return rounds[-1][-1][0] if rounds else None

        with subprocess.Popen(command(ring.addresses()), stdin=subprocess.PIPE, **options) as program:
            try:
                writer = LineWriter(program)
                writer.start()
                wait_until(lambda: newest() is not None, "a node serves the program", step=0.1)
                for _ in range(KILLS):
                    killed = newest()
                    ring.nodes[killed].kill()
                    wait_until(lambda: newest() != killed, "another node serves the program", step=0.1)
                    ring.nodes[killed].start()
                    ring.wait_healthy()
                writer.stopping.set()
                test.assertEqual(program.wait(TIMEOUT), 0)
            finally:
                program.kill()
        writer.join()
        test.assertEqual([payload.decode() for payload in ring.output().messages], writer.lines)
        wait_until(lambda: ring.status(0)["sessions"] == 0, "the program's `bye` has ended its session")
        test.assertEqual(ring.stop(), [0] * 3)
