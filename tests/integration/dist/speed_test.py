"""The binaries in the release archive are as fast as a normal build. The test alternates between the two, and uses the
median ratio."""

import json
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
import unittest

from tests.integration.dist.artefacts import NATIVE, extract_programs
from tests.support.harness import BINARIES, check_timing

PAIRS = 7
LIMIT = 1.15


def bench(programs, *arguments):
    """bench_ring starts the nodes that lie beside it."""
    command = [programs / "bench_ring", *arguments, "--seconds", "3", "--json"]
    return json.loads(subprocess.check_output(command))["result"]


def seconds_of(*command):
    begin = time.monotonic()
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - begin


class Speed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.ordinary, cls.static = pathlib.Path(BINARIES), extract_programs(NATIVE, cls.folder)
        shutil.copy(cls.ordinary / "bench_ring", cls.static)

    def compare(self, what, time_of):
        ratios = []
        for pair in range(PAIRS):
            times = {programs: time_of(programs) for programs in [self.ordinary, self.static][::1 if pair % 2 else -1]}
            ratios.append(times[self.static] / times[self.ordinary])
        print(f"{what}:", *(f"{ratio:.2f}" for ratio in sorted(ratios)), file=sys.stderr)
        check_timing(f"{what}, static by ordinary", statistics.median(ratios), LIMIT)

    def test_throughput_under_full_load_matches_a_normal_build(self):
        self.compare("time for a message", lambda programs: 1 / bench(programs, "throughput")["messages_per_second"])

    def test_single_messages_are_as_fast_as_in_a_normal_build(self):
        self.compare("time until an ack", lambda programs: bench(programs, "latency")["client_at_node_0"]["p50_us"])

    def test_anel_verify_is_as_fast_as_in_a_normal_build(self):
        """It is mostly checksums, for which only the shared libxxhash picks the instructions of this processor."""
        bench(self.ordinary, "throughput", "--data", self.folder / "ring")
        data = self.folder / "ring" / "data"
        self.compare("time to verify", lambda programs: seconds_of(programs / "anel", "verify", data))


if __name__ == "__main__":
    unittest.main()
