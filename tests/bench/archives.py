"""How long `anel read` takes to find one message in an archive, compared with the uncompressed file.

A ring compresses its rotated file, and a backup from before keeps the plain one. Both are read in turn, from the page
cache. A time includes the start of the process.
"""

import json
import os
import time

from tests.bench import measure, reading
from tests.bench.rings import Ring
from tests.bench.rows import Limit, Row


def compress(ring):
    """Starts the ring again, with compression. Returns once the uncompressed file is gone."""
    plain = os.path.join(ring.data, "output.000001.txt")
    ring.stop()
    ring.anel("settings", ring.data, "--compress", "zstd").check_returncode()
    begun = time.monotonic()
    ring.start()
    while os.path.exists(plain):
        if time.monotonic() - begun > reading.TIMEOUT:
            raise measure.Failed(f"{plain} is not compressed")
        time.sleep(0.01)


def runs(place, *_):
    with place.folder() as folder, Ring(place.binaries, nodes=1, folder=folder) as ring:
        ring.wait_healthy()
        output = reading.Output(place, ring)
        output.grow_to(reading.size_of(place))
        copy = os.path.join(folder, "plain")
        sequence = output.messages - output.messages // 100
        row = json.loads(measure.run(output.read("--sequence", sequence, "--json"), reading.TIMEOUT))
        measure.run([output.anel, "rotate", "--nodes", ring.addresses()], reading.TIMEOUT)
        ring.stop()
        measure.run([output.anel, "backup", ring.data, copy], reading.TIMEOUT)
        compress(ring)
        ring.stop()
        os.sync()

        def find(data, *options):
            command = [output.anel, "read", data, *map(str, options), "--raw"]
            return lambda: reading.seconds_of(command, len(row["message"]) + 1)
        ways = {"by_sequence": ("--sequence", sequence), "by_time": ("--since", row["time"], "--count", 1)}
        seconds = reading.in_turn(reading.LOOK_UPS, {
            f"{kind}_{way}": find(data, *options) for way, options in ways.items()
            for kind, data in (("plain", copy), ("archive", ring.data))})
        return [{"times_plain": max(seconds[f"archive_{way}"] / seconds[f"plain_{way}"] for way in ways)}]


def rows():
    return [Row("read-archive", "finding a message in an archive of 1 GB of text", runs,
                [Limit("time, divided by that in the uncompressed file", "times_plain", at_most=5)])]
