"""The binaries in the release archive are as fast as a normal build. The test alternates between the two, and uses the
median ratio."""

import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
import unittest

from tests.bench import measure
from tests.bench.rings import Ring, ports_of
from tests.integration.dist.artefacts import NATIVE, extract_programs
from tests.support.harness import BINARIES, check_timing

PAIRS = 7
LIMIT = 1.15
FULL_LOAD = {"kind": "bulk", "batch": 256, "window": 4096}
ONE_CLIENT = {"kind": "library", "clients": 1}


def bench(programs, load, folder=None):
    """Starts the nodes in `programs`, and loads them with the ordinary build's load generator."""
    with Ring(programs, folder=folder) as ring:
        ring.wait_healthy()
        result = measure.load(measure.Place(BINARIES, ring.folder), seconds=3, ports=ports_of(ring), **load)
        ring.stop()
        ring.anel("verify", ring.data).check_returncode()
    return result


def seconds_of(*command):
    begin = time.monotonic()
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - begin


class Speed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.ordinary, cls.static = pathlib.Path(BINARIES), extract_programs(NATIVE, cls.folder)

    def compare(self, what, time_of):
        ratios = []
        for pair in range(PAIRS):
            times = {programs: time_of(programs) for programs in [self.ordinary, self.static][::1 if pair % 2 else -1]}
            ratios.append(times[self.static] / times[self.ordinary])
        print(f"{what}:", *(f"{ratio:.2f}" for ratio in sorted(ratios)), file=sys.stderr)
        check_timing(f"{what}, static by ordinary", statistics.median(ratios), LIMIT)

    def test_throughput_under_full_load_matches_a_normal_build(self):
        self.compare("time for a message", lambda programs: 1 / bench(programs, FULL_LOAD)["messages_per_second"])

    def test_single_messages_are_as_fast_as_in_a_normal_build(self):
        self.compare("time until an ack", lambda programs: bench(programs, ONE_CLIENT)["latency"]["p50_us"])

    def test_anel_verify_is_as_fast_as_in_a_normal_build(self):
        """It is mostly checksums, for which only the shared libxxhash picks the instructions of this processor."""
        bench(self.ordinary, FULL_LOAD, self.folder / "ring")
        data = self.folder / "ring" / "data"
        self.compare("time to verify", lambda programs: seconds_of(programs / "anel", "verify", data))


if __name__ == "__main__":
    unittest.main()
