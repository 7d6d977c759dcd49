"""What `anel backup --update` costs after one more day in a year of data, compared with the first backup.

The year is in 365 archives, or in one output.txt. Its messages are JSON that shrinks about as that of an audit log does.
Bytes are those that the command passes to write calls.
"""

import glob
import os
import random
import statistics
import subprocess
import time

from tests.bench import measure, reading
from tests.bench.rings import Ring
from tests.bench.rows import Limit, Row

SHAPES = {"backup-archives": "365 archives", "backup-one-file": "one file"}
DAYS = 365
EVENT = b'{"id":"%032x","user":"user-%d","action":"order.update","path":"/api/v1/orders/%d","note":"' + b"as usual " * 55 + b'"}'


def live(place, ring, days, day_bytes, has_archives):
    for _ in range(days):
        lines = [EVENT % (random.getrandbits(128), random.randrange(10_000), random.getrandbits(40))
                 for _ in range(max(1, int(day_bytes) // (len(EVENT) + 150)))]
        subprocess.run([place.program("anel"), "send", "--quiet", "--nodes", ring.addresses(), "-"],
                       input=b"\n".join(lines) + b"\n", timeout=reading.TIMEOUT, check=True)
        if has_archives:
            ring.anel("rotate").check_returncode()
    deadline = time.monotonic() + reading.TIMEOUT
    while glob.glob(os.path.join(ring.data, "output.0*.txt")):
        if time.monotonic() > deadline:
            raise measure.Failed("the rotated files are not compressed")
        time.sleep(0.05)
    os.sync()


def cost_of_update(place, ring, target):
    """@return (seconds, bytes)"""
    begun = time.monotonic()
    with subprocess.Popen([place.program("anel"), "backup", "--update", ring.data, target], stdout=subprocess.DEVNULL) as backup:
        os.waitid(os.P_PID, backup.pid, os.WEXITED | os.WNOWAIT)
        took = time.monotonic() - begun
        written = measure.proc_field(backup.pid, "io", "wchar")
    if backup.returncode != 0:
        raise measure.Failed(f"anel backup --update: exit code {backup.returncode}")
    return took, written


def measured(place, has_archives):
    settings = {"ANEL_FORMAT": "jsonl", "ANEL_COMPRESS": "zstd" if has_archives else "off", "ANEL_OUTPUT_BYTES": "0",
                "ANEL_OUTPUT_SECONDS_MIN": "0"}
    with place.folder() as folder, Ring(place.binaries, nodes=1, folder=folder, settings=settings) as ring:
        ring.wait_healthy()
        target, day_bytes = os.path.join(folder, "backup"), 2 * reading.size_of(place) / DAYS
        live(place, ring, DAYS, day_bytes, has_archives)
        first, later = cost_of_update(place, ring, target), []
        for _ in range(reading.TURNS):
            live(place, ring, 1, day_bytes, has_archives)
            later.append(cost_of_update(place, ring, target))
        measure.run([place.program("anel"), "verify", target], reading.TIMEOUT)
        seconds, written = map(statistics.median, zip(*later))
        return {"time": seconds / first[0], "bytes": written / first[1]}


def rows():
    limits = [Limit("share of the first backup's time", "time", at_most=0.1), Limit("share of its bytes", "bytes", at_most=0.02)]
    return [Row(name, f"updating the backup of 2 GB of text in {shape}",
                lambda place, *_, name=name: [measured(place, name == "backup-archives")], limits)
            for name, shape in SHAPES.items()]
