"""How long a client waits for a connection, as in the C++ library. Times are seconds.

A handshake with a key takes almost five round trips, and only waiting tells a slow link from a dead node. So the first
lap over the nodes is quick, and the timeout grows from lap to lap.
"""

from __future__ import annotations

STEPS_MAX = 3  # each one quadruples the timeout
# While some node can be reached, a silent one is more likely dead than far away. Waiting for it would prolong a
# failover, so the timeout grows only if the refusals last longer than an election does.
REFUSED_LAPS_PER_STEP = 8


class ConnectTimeout:
    """For example, the round trip takes 1 s. Each node gets 0.5 s in vain, then 2 s, and then 8 s, which is enough.
    That connection has taken 4.5 s, so the next one gets 9 s from the start.
    """

    def __init__(self, usual: float) -> None:
        self._usual = usual
        self._took = 0.0  # by the last connection that was made
        self._failures_in_row = 0

    def failed(self) -> None:
        self._failures_in_row += 1

    def connected(self, took: float) -> None:
        self._took, self._failures_in_row = took, 0

    def get(self, nodes: int, laps_without_ack: int) -> float:
        """laps_without_ack: also counts the laps in which a node was reached, but refused the client."""
        steps = max(self._failures_in_row // nodes, laps_without_ack // REFUSED_LAPS_PER_STEP)
        return min(max(2 * self._took, self._usual * 4.0 ** min(steps, STEPS_MAX)), self._usual * 4.0**STEPS_MAX)
