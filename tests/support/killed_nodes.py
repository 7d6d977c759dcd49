"""Judges a program that pushes the lines of its standard input, while the nodes that it speaks to are killed."""

import subprocess
import threading

from tests.support.harness import TIMEOUT
from tests.support.ring import Ring, wait_until

KILLS = 2


class Lines(threading.Thread):
    """Writes lines to a program until it is told to stop, and no faster than the test can read them back."""

    def __init__(self, program):
        super().__init__(daemon=True)
        self.program = program
        self.lines = ["", "0", "ol\u00e1 \u2615"]  # empty, false in some languages, beyond ASCII
        self.ending = threading.Event()

    def run(self):
        try:
            with self.program.stdin as pipe:
                pipe.writelines(f"{line}\n".encode() for line in self.lines)
                while not self.ending.wait(0.01):
                    for _ in range(100):
                        self.lines.append(f"line {len(self.lines)}")
                        pipe.write(f"{self.lines[-1]}\n".encode())
                    pipe.flush()
        except BrokenPipeError:
            pass  # the program has ended; its exit code tells


def push_while_nodes_die(test, binaries, command, **options):
    """Each line must stand in the output once and in order, the session must be over, and the exit code 0.

    command: a function that makes the command from a list of nodes. options: of subprocess.Popen.
    """
    # Rounds linger, so that nearly always a batch is under way when a node is killed.
    with Ring(binaries, nodes=3, settings={"ANEL_LINGER_MS": "20"}) as ring:
        ring.wait_healthy()

        def newest():
            """The node that took the newest message; None: there is no message."""
            test.assertIsNone(program.poll(), "the program has ended")
            rounds = ring.output().rounds
            return rounds[-1][-1][0] if rounds else None

        with subprocess.Popen(command(ring.addresses()), stdin=subprocess.PIPE, **options) as program:
            try:
                writer = Lines(program)
                writer.start()
                wait_until(lambda: newest() is not None, "a node serves the program", step=0.1)
                for _ in range(KILLS):
                    killed = newest()
                    ring.nodes[killed].kill()
                    wait_until(lambda: newest() != killed, "another node serves the program", step=0.1)
                    ring.nodes[killed].start()
                    ring.wait_healthy()
                writer.ending.set()
                test.assertEqual(program.wait(TIMEOUT), 0)
            finally:
                program.kill()
        writer.join()
        test.assertEqual([payload.decode() for payload in ring.output().messages], writer.lines)
        wait_until(lambda: ring.status(0)["sessions"] == 0, "the program's `bye` has ended its session")
        test.assertEqual(ring.stop(), [0] * 3)
