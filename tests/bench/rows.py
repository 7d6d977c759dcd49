"""A row is one named benchmark with its limits. This file also has the helpers that compare systems in turn."""

import contextlib
import dataclasses
import statistics
from typing import Callable, Sequence

RATE = ("messages_per_second",)
P50 = ("latency", "p50_us")
P99 = ("latency", "p99_us")


def figure_at(run, path):
    for key in path:
        run = run[key]
    return run


@dataclasses.dataclass
class Limit:
    """`figure` is a key in the result of a run, or a function of that result. `of` combines the figures of all runs."""

    what: str
    figure: str | Callable
    at_least: float | None = None
    at_most: float | None = None
    of: Callable = statistics.median

    def __str__(self):
        return f"{self.what}: " + (f"at least {self.at_least:,}" if self.at_most is None else f"at most {self.at_most:,}")

    def value(self, runs):
        return self.of([self.figure(run) if callable(self.figure) else run[self.figure] for run in runs])

    def holds(self, runs):
        return self.value(runs) >= self.at_least if self.at_most is None else self.value(runs) <= self.at_most


@dataclasses.dataclass
class Row:
    """`runs(place, turns, seconds)` returns a list with one dict of figures for each run."""

    name: str
    title: str
    runs: Callable
    limits: Sequence[Limit] = ()
    turns: int = 3
    seconds: float = 1


def repeated(once):
    """Makes `Row.runs` from `once(place, seconds)`, for runs that share nothing."""
    return lambda place, turns, seconds: [once(place, seconds) for _ in range(turns)]


def side(server, once):
    """One side of a comparison: `server(place)` is a context manager, and `once(place, server, seconds)` makes one run."""
    @contextlib.contextmanager
    def started(place):
        with server(place) as running:
            yield lambda seconds: once(place, running, seconds)
    return started


def in_turn(sides):
    """Makes `Row.runs` from {name: side}. The sides take turns, because the speed of a shared machine keeps changing."""
    def runs(place, turns, seconds):
        with contextlib.ExitStack() as stack:
            running = [(name, stack.enter_context(one(place))) for name, one in sides.items()]
            orders = (running[turn % len(running):] + running[:turn % len(running)] for turn in range(turns))
            return [{name: run(seconds) for name, run in order} for order in orders]
    return runs


def pair(name, title, ours, theirs, *, figure=RATE, turns=9, seconds=1, **bound):
    """A row that compares two sides, with a limit on the median of their ratios."""
    def ratio(run):
        return figure_at(run["ours"], figure) / max(figure_at(run["theirs"], figure), 1)
    limit = Limit("ratio of the rates" if figure == RATE else "ratio of the latencies", ratio, **bound)
    return Row(name, title, in_turn({"ours": ours, "theirs": theirs}), [limit], turns, seconds)
