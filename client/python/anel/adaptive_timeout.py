"""A timeout that doubles when it turns out to be too short, and shrinks again while responses are fast.

It never grows based on measured latency, so a long outage does not inflate it.
"""


class AdaptiveTimeout:
    def __init__(self, least: float, most: float) -> None:
        self.seconds = self._least = least
        self._most = most

    def grow(self) -> None:
        self.seconds = min(2 * self.seconds, self._most)

    def answered_in(self, took: float, answers: int = 1) -> None:
        """Shrinks the timeout by a quarter for each answer that has taken less than half of it."""
        if took < self.seconds / 2:
            self.seconds = max(self._least, self.seconds * 0.75**answers)
