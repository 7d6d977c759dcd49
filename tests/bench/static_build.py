"""Compares the static programs in the release archive with a normal build. Run `./dev dist` first."""

import contextlib
import os
import time

from tests.bench import measure
from tests.bench.rings import Ring, ports_of
from tests.bench.rows import P50, Limit, Row, figure_at

FULL_LOAD = {"kind": "bulk", "batch": 256, "window": 4096}
ONE_CLIENT = {"kind": "library", "clients": 1}


def static_programs(folder):
    from tests.programs.package.dist import artefacts  # it needs dpkg, unlike the other benchmarks
    try:
        return artefacts.extract_programs(artefacts.NATIVE, folder)
    except AssertionError as missing:
        raise measure.Failed(missing) from None


def loaded(place, programs, folder, seconds, load):
    """Starts the nodes in `programs`, and loads them with the normal build's load generator."""
    with Ring(programs, folder=folder) as ring:
        ring.wait_healthy()
        result = measure.load(place, seconds=seconds, ports=ports_of(ring), **load)
        ring.stop()
        ring.anel("verify", ring.data).check_returncode()
    return result


def under_load(load, cost_of):
    @contextlib.contextmanager
    def prepared(place, seconds):
        def cost(programs):
            with place.folder() as folder:
                return cost_of(loaded(place, programs, folder, seconds, load))
        yield cost
    return prepared


@contextlib.contextmanager
def verifying(place, seconds):
    """`anel verify` mostly computes checksums, and only the shared libxxhash picks the instructions of this processor."""
    def cost(programs):
        begun = time.monotonic()
        measure.run([os.path.join(programs, "anel"), "verify", os.path.join(folder, "data")], 600)
        return time.monotonic() - begun
    with place.folder() as folder:
        loaded(place, place.binaries, folder, seconds, FULL_LOAD)
        yield cost


def row(name, title, prepared):
    """`prepared(place, seconds)` is a context manager. It yields a function that measures the programs in a folder."""
    def runs(place, turns, seconds):
        with place.folder() as folder:
            builds = [("normal", place.binaries), ("static", static_programs(folder))]
            with prepared(place, seconds) as cost:
                return [{build: cost(programs) for build, programs in builds[::1 if turn % 2 else -1]} for turn in range(turns)]
    limit = Limit("static build, divided by the normal one", lambda run: run["static"] / run["normal"], at_most=1.15)
    return Row(f"static-{name}", f"the release archive: {title}", runs, [limit], turns=7, seconds=3)


def rows():
    return [row("bulk", "time per message under full load", under_load(FULL_LOAD, lambda run: 1 / run["messages_per_second"])),
            row("wait", "time until an ack", under_load(ONE_CLIENT, lambda run: figure_at(run, P50))),
            row("verify", "time to verify", verifying)]
