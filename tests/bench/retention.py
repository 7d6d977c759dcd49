"""What retention and archives cost the acks: a ring at a tenth of its peak, in turn with them and without.

Both rings begin new files at the same size, so only what becomes of the rotated ones differs.
"""

import glob
import os

from tests.bench import measure
from tests.bench.common import Ring
from tests.bench.rows import AS_IT_COMES, Row

TEXT_BYTES = 124  # of a message of 100 bytes in the format classic
FILES = 12  # that are rotated in one run


def run_of(place, seconds, settings, **load):
    with place.folder() as folder, Ring(place.binaries, folder=folder, settings=settings) as ring:
        ring.wait_healthy()
        figures = measure.on_ring(place, ring, seconds, **load, **AS_IT_COMES)
        ring.stop()
        measure.verify(place, ring, 10 * seconds + 60)
        if "ANEL_RETENTION_BYTES" in settings and glob.glob(os.path.join(ring.data, "output.000001.*")):
            raise measure.Failed("retention has removed nothing")
        return figures


def runs(bench, count, seconds):
    rate = int(run_of(bench.place, seconds, {})["messages_per_second"]) // 10
    file_bytes = max(int(rate * seconds * TEXT_BYTES / FILES), 65536)
    plain = {"ANEL_OUTPUT_BYTES": str(file_bytes), "ANEL_OUTPUT_SECONDS_MIN": "0"}
    # The messages of the bench shrink to almost nothing, so the limit allows hardly more than one plain file.
    kept = plain | {"ANEL_RETENTION_BYTES": str(file_bytes), "ANEL_COMPRESS": "zstd"}
    both = [("plain", plain), ("kept", kept)]
    taken = [{name: run_of(bench.place, seconds, settings, rate=rate)["latency"]
              for name, settings in (both[::-1] if turn % 2 else both)} for turn in range(count)]
    return [{**turn, "ratio": turn["kept"]["p99_us"] / turn["plain"]["p99_us"]} for turn in taken]


def rows():
    return [Row("retention", "anel", "a tenth of the peak load, with retention and archives and without", runs)]
