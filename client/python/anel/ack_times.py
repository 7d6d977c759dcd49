"""How much longer than usual a client waits, because the ring or the link is slow.

The rule is that of TCP's retransmission timer (RFC 6298), as in the C++ library. Times are seconds.
"""

from __future__ import annotations

from .options import PROBES_PER_ANSWER_TIMEOUT, Timing

DOUBLINGS_MAX = 7


class AckTimes:
    """For example, acks take 0.3 s for a while. Then an answer is overdue after about 0.3 s instead of 0.125 s, and all
    other times grow alike.
    """

    def __init__(self, usual: Timing) -> None:
        self._usual = usual
        self._mean = self._deviation = 0.0
        self._doublings = 0

    def add(self, took: float) -> None:
        """An ack has taken this long."""
        took = min(took, self.timing.answer_timeout)  # if it was more, this process was paused
        self._deviation += (abs(took - self._mean) - self._deviation) / 4
        self._mean += (took - self._mean) / 8

    def connected(self, took: float) -> None:
        """A connection has taken this long. That is a few round trips, so answers will be slow if this was."""
        self._mean = max(self._mean, took / 2)

    def timed_out(self) -> None:
        """A node was silent for too long. The times double, until one answers."""
        self._doublings = min(self._doublings + 1, DOUBLINGS_MAX)

    def answered(self) -> None:
        self._doublings = 0

    @property
    def timing(self) -> Timing:
        by_acks = (self._mean + 4 * self._deviation) * PROBES_PER_ANSWER_TIMEOUT
        if by_acks <= self._usual.answer_timeout and not self._doublings:
            return self._usual
        return Timing(max(self._usual.answer_timeout, by_acks) * 2**self._doublings)
