"""The comparison in the README: Anel, Redis and a plain file under flock, with the same clients and the same batches.

Each client is a process, and waits until its request is durable before it sends the next. The systems take turns.
"""

import contextlib
import dataclasses

from tests.bench import measure, waiting
from tests.bench.rows import Row

SYSTEMS = ("Anel", "Redis", "flock")


@dataclasses.dataclass
class Workload:
    title: str
    clients: int
    batch: int = 1

    @property
    def name(self):
        return f"equal-{self.clients}-{self.batch}"

    def sides(self):
        load = {"clients": self.clients, "batch": self.batch, "processes": "true", "warm_up": waiting.warm_up(self.clients)}
        kind, nodes = ("library", 5) if self.batch == 1 else ("anel", 1)  # the library would choose its own batches
        return (waiting.on_ring(lambda place, ring, seconds: measure.load(
                    place, kind, seconds, [node.port for node in ring.nodes[:nodes]], **load)),
                waiting.on_redis(lambda place, server, seconds: measure.load(
                    place, "redis", seconds, server.ports, **load, **server.load_options)),
                waiting.fresh(lambda place, seconds: measure.on_file(place, "flock", seconds, **load)))

    def runs(self, bench, count, seconds):
        with contextlib.ExitStack() as stack:
            sides = [(system, stack.enter_context(side(bench))) for system, side in zip(SYSTEMS, self.sides())]
            orders = (sides[turn % len(sides):] + sides[:turn % len(sides)] for turn in range(count))
            return [{system: run(seconds)["messages_per_second"] for system, run in order} for order in orders]


WORKLOADS = [Workload("1 client", 1), Workload("5 clients", 5), Workload("50 clients", 50),
             Workload("5 clients, batches of 256", 5, 256)]


def rows():
    return [Row(one.name, "pair", f"{one.title}, beside Redis and flock", one.runs) for one in WORKLOADS]
