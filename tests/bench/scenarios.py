"""Runs test cases as benchmarks, and limits the figures that they print with report_figure().

A test checks that the ring recovers from a fault. How long that takes can only be judged here, on an idle machine.
"""

import dataclasses
import re
import subprocess
import sys

from tests.bench import measure
from tests.bench.rows import Limit, Row
from tests.support.harness import REPOSITORY


@dataclasses.dataclass
class Scenario:
    """`cases` selects the test cases in `file` by parts of their names. `at_most` maps each figure to its limit."""

    name: str
    file: str
    cases: list
    at_most: dict

    def run(self):
        """Returns the highest value of each figure."""
        command = [sys.executable, REPOSITORY / self.file, *(word for case in self.cases for word in ("-k", case))]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        figures = {what: re.findall(rf"figure: {re.escape(what)}: (\S+)", done.stdout) for what in self.at_most}
        if done.returncode != 0 or not all(figures.values()):
            raise measure.Failed(f"{self.file} failed or did not report every figure:\n{done.stdout[-2000:]}")
        return {what: max(map(float, values)) for what, values in figures.items()}

    def row(self):
        return Row(f"test-{self.name}", self.file, lambda *_: [self.run()],
                   [Limit(what, what, at_most=limit) for what, limit in self.at_most.items()])


COUNTS = "tests/bench/counts_test.py"
GRAY = "tests/store/replication/gray_failures_test.py"
OUTAGES = "tests/client/outages_test.py"
NO_ACK, OUTAGE, NEXT_FREEZE = "seconds without an ack", "seconds after the outage", "seconds after the next freeze"

SCENARIOS = [
    Scenario("switches-single", COUNTS, ["a_round_of_its_own"], {"switches for each message": 12}),
    Scenario("switches-batched", COUNTS, ["messages_in_batches"], {"switches for each message": 0.1}),
    Scenario("revocation", "tests/store/keys/admission_test.py", [], {"seconds until the connection of a key ends": 1}),
    Scenario("handshake", "tests/client/client_resources_test.py", ["a_failed_handshake"], {"seconds for a wait of 4 s": 8}),
    Scenario("lazy-client", "tests/ring/transport/hostile_input_test.py", ["never_reads"], {"seconds of the slowest push": 3}),
    Scenario("health", "tests/programs/aneld/page/http_test.py", ["health_checks_stay_fast"],
             {"seconds of a health check beside 20 browsers": 1.5, "seconds of a health check after unfinished requests": 3}),
    Scenario("long-epoch", "tests/ring/ledger/journal_test.py", [], {"seconds until a node is back": 10}),
    # The limit is half of the default token timeout.
    Scenario("largest-round", "tests/ring/core/large_messages_test.py", ["token_timeout"], {"seconds of the largest round": 0.15}),
    Scenario("outage-all", OUTAGES, ["all_nodes_freeze", "file_system_freezes"], {OUTAGE: 3, NEXT_FREEZE: 4}),
    Scenario("outage-one", OUTAGES, ["stays_frozen"], {OUTAGE: 4, NEXT_FREEZE: 4}),
    Scenario("outage-loop", OUTAGES, ["event_loop"], {OUTAGE: 3}),
    Scenario("outage-packets", OUTAGES, ["packets_are_dropped"], {OUTAGE: 5, NEXT_FREEZE: 4}),
    Scenario("partition", "tests/chaos/partition_test.py", [], {NO_ACK: 8, "view changes meanwhile": 2}),
    Scenario("nats-leader", "tests/store/replication/failover_test.py", ["loses_its_leader"],
             {"view changes while the servers elect a leader": 1}),
    Scenario("nats-routes", GRAY, ["an_isolated_nats", "cannot_reach_each_other"], {NO_ACK: 20}),
    Scenario("nats-clock", GRAY, ["clock_steps_back"], {"seconds without an ack after the freeze": 5}),
    Scenario("nats-join", GRAY, ["a_joining_node"], {NO_ACK: 13, "connections that have moved": 0}),
    Scenario("nats-ready", GRAY, ["stay_ready"], {"polls that found the node unready": 0}),
    Scenario("nats-slow-disk", GRAY, ["does_not_delay_a_view_change"], {NO_ACK: 2, "rejections that blame the servers": 0}),
]


def rows():
    return [scenario.row() for scenario in SCENARIOS]
