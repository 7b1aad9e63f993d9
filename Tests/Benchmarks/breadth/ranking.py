"""Collects the rows of all parts, and prints them with the worst first."""

import statistics
from typing import NamedTuple

from Tests.Benchmarks.benchmark import NODE, alternating
from Tests.System.Support.processes import REFUSALS
from Tests.System.Support.tools import Failure, report

MEAN_MIN, MEAN_AIM = 1.5, 2
WORST_MIN, WORST_AIM = 0.5, 1


class Comparison(NamedTuple):
    title: str
    # The cost in each round.
    ours: list
    theirs: list
    is_from_application: bool = False
    is_in_mean: bool = True
    bar: float = None
    aim: float = None

    @property
    def ratio(self):
        return statistics.median(theirs / ours for ours, theirs in zip(self.ours, self.theirs))


class Ranking:
    def __init__(self, options, table):
        self.options = options
        # Rows without a peer go straight into it.
        self.table = table
        self.comparisons = []
        self.failures = []

    def wants(self, *titles):
        return any(map(self.options.only.search, titles))

    def compare(self, title, subjects, cost, prepare=lambda: None, **traits):
        """Adds a row, if it is wanted. `cost` gets a subject, which is a server or a name, and the
        inputs that `prepare` has made for the round."""
        if not self.wants(title):
            return
        costs = {}
        try:
            for turn in range(self.options.rounds):
                inputs = prepare()
                for subject in alternating(subjects, turn):
                    name = getattr(subject, "name", subject)
                    costs.setdefault(name, []).append(cost(subject, inputs))
        except (Failure, *REFUSALS) as failure:
            self.fail(title, failure)
        else:
            self.add(title, costs, **traits)

    def add(self, title, costs, **traits):
        """`costs` has those of the rounds by the name of the server. The cheapest peer counts."""
        peer = min(costs.keys() - {NODE}, key=lambda name: statistics.median(costs[name]))
        self.comparisons.append(Comparison(f"{title} [{peer}]", costs[NODE], costs[peer], **traits))

    def fail(self, title, reason):
        report(f"FAILED: {title}: {reason}")
        self.failures.append(title)

    def show(self):
        ranked = sorted(self.comparisons, key=lambda each: each.ratio)
        for each in ranked:
            self.table.compare(each.title, each.ours, each.theirs, False, each.bar, each.aim)
        if not (ratios := [each.ratio for each in ranked if each.is_in_mean]):
            return
        rows = f"{len(ratios)} rows, with --seed {self.options.seed}"
        self.table.ratio(f"median of {rows}", statistics.median(ratios))
        self.table.ratio(f"geometric mean of {rows}", statistics.geometric_mean(ratios), MEAN_MIN,
                         MEAN_AIM)
        if worst := next((each for each in ranked if each.is_from_application), None):
            self.table.ratio("worst command that an application sends", worst.ratio,
                             WORST_MIN, WORST_AIM)

    def check(self):
        if self.failures:
            raise Failure(f"these rows have failed: {'; '.join(self.failures)}")
        if not self.table.rows:
            report("breadth: no row was measured")
