"""Collects the rows of all parts, and prints them with the worst first."""

import statistics
from typing import NamedTuple

from Tests.Benchmarks.benchmark import NODE
from Tests.System.Support.tools import Failure, report

MEAN_MIN, MEAN_AIM = 1.5, 2
WORST_MIN, WORST_AIM = 0.5, 1


class Comparison(NamedTuple):
    title: str
    # The cost in each round.
    ours: list
    theirs: list
    is_from_application: bool
    bar: float
    aim: float

    @property
    def ratio(self):
        return statistics.median(theirs / ours for ours, theirs in zip(self.ours, self.theirs))


class Ranking:
    def __init__(self, table):
        # Rows without a peer go straight into it.
        self.table = table
        self.comparisons = []
        self.failures = []

    def add(self, title, costs, is_from_application=False, bar=None, aim=None):
        """`costs` has those of the rounds by the name of the server. The cheapest peer counts."""
        peer = min(costs.keys() - {NODE}, key=lambda name: statistics.median(costs[name]))
        self.comparisons.append(Comparison(
            f"{title} [{peer}]", costs[NODE], costs[peer], is_from_application, bar, aim))

    def fail(self, title, reason):
        report(f"FAILED: {title}: {reason}")
        self.failures.append(title)

    def show(self, seed):
        ranked = sorted(self.comparisons, key=lambda each: each.ratio)
        for each in ranked:
            self.table.compare(each.title, each.ours, each.theirs, False, each.bar, each.aim)
        if not ranked:
            return
        ratios = [each.ratio for each in ranked]
        self.table.ratio(f"seed {seed}: median of {len(ranked)} rows", statistics.median(ratios))
        self.table.ratio(f"seed {seed}: geometric mean of {len(ranked)} rows",
                         statistics.geometric_mean(ratios), MEAN_MIN, MEAN_AIM)
        if worst := next((each for each in ranked if each.is_from_application), None):
            self.table.ratio("the worst command that an application sends", worst.ratio,
                             WORST_MIN, WORST_AIM)

    def check(self):
        if self.failures:
            raise Failure(f"these rows have failed: {'; '.join(self.failures)}")
        if not self.table.rows:
            report("breadth: no row was measured")
