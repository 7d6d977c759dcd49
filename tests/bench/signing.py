"""How fast `anel sign` catches up with a log of 100-byte messages, on one core.

The time is that of the clock, with the start of the process and the syncs of all heads. The output is in the page cache,
as it is for a signer that tails a ring.
"""

import json
import os
import time

from tests.bench import measure, reading
from tests.bench.rings import Ring
from tests.bench.rows import Limit, Row


def measured(place, output_format, count):
    with place.folder() as folder, \
            Ring(place.binaries, nodes=1, folder=folder, settings={"ANEL_FORMAT": output_format}) as ring:
        ring.wait_healthy()
        output = reading.Output(place, ring)
        output.grow_to(reading.size_of(place) / 2)
        key = os.path.join(folder, "signing.key")
        measure.run([output.anel, "sign", "--new-key", "bench", "--signing-key", key], reading.TIMEOUT)
        one_core = ["taskset", "--cpu-list", str(min(os.sched_getaffinity(0)))]
        runs = []
        for turn in range(count):
            heads = os.path.join(folder, f"heads-{turn}")
            begun = time.monotonic()
            signed = json.loads(measure.run([*one_core, output.anel, "sign", ring.data, "--signing-key", key, "--heads", heads,
                                             "--until-end", "--json"], reading.TIMEOUT))
            runs.append({"messages_per_second": signed["last_sequence"] / (time.monotonic() - begun)})
            if signed["last_sequence"] != output.messages:
                raise measure.Failed(f"anel sign has signed {signed['last_sequence']} of {output.messages} messages")
        measure.run([output.anel, "verify", ring.data, "--heads", heads, "--public-key", key + ".pub"], reading.TIMEOUT)
        return runs


def rows():
    return [Row(f"sign-{name}", f"signing messages of 100 bytes in the {name} format, on one core",
                lambda place, turns, _, name=name: measured(place, name, turns),
                [Limit("messages per second", "messages_per_second", at_least=1_000_000)])
            for name in reading.FORMATS]
