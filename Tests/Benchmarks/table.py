"""The table that a benchmark prints."""

import statistics
from typing import NamedTuple


class Result(NamedTuple):
    value: float
    # None unless another program was measured too.
    reference: float = None
    # None unless the row is a comparison.
    ratio: float = None


def number(value):
    return f"{value:,.0f}" if value >= 1_000 else f"{value:.2f}"


def judge(bar, is_met, relation, unit=""):
    if bar is None:
        return "", ""
    return f"{relation} {bar:,g}{unit}", "PASS" if is_met(bar) else "MISS"


def judge_ratio(ratio, bar, aim):
    limit, verdict = judge(bar, lambda least: ratio >= least, "≥")
    if aim is not None:
        limit += f", aim {aim:g}"
        verdict += ", aim met" if ratio >= aim else ", aim missed"
    return limit.removeprefix(", "), verdict.removeprefix(", ")


class Table:
    HEADER = "", "ember-node", "reference", "ratio", "rounds", "bar", ""

    def __init__(self):
        self.rows = []
        # By the first column, for the README.
        self.results = {}

    def compare(self, what, ours, theirs, higher_is_better, bar=None, aim=None):
        """The median of the ratios of the rounds is at least `bar`."""
        ratios = [a / b if higher_is_better else b / a for a, b in zip(ours, theirs)]
        result = Result(*map(statistics.median, (ours, theirs, ratios)))
        self.results[what] = result
        self.rows.append((
            what, number(result.value), number(result.reference), f"{result.ratio:.2f}",
            " ".join(f"{each:.2f}" for each in ratios), *judge_ratio(result.ratio, bar, aim)))

    def ratio(self, what, value, bar=None, aim=None):
        """A ratio that sums up other rows is at least `bar`."""
        self.results[what] = Result(value, ratio=value)
        self.rows.append((what, "", "", f"{value:.2f}", "", *judge_ratio(value, bar, aim)))

    def limit(self, what, values, unit="", bar=None, reference=None):
        """The largest value is at most `bar`. `values` may be one number. `reference` is that of
        another program, and is only shown."""
        values = values if isinstance(values, (list, tuple)) else [values]
        worst = max(values)
        self.results[what] = Result(worst, reference)
        self.rows.append((
            what, f"{worst:.1f}{unit}", "" if reference is None else f"{reference:.1f}{unit}", "",
            " ".join(f"{each:.1f}" for each in values),
            *judge(bar, lambda most: worst <= most, "≤", unit)))

    def zero(self, what, counts):
        self.limit(what, counts, bar=0)

    def least(self, what, values, unit, bar):
        """The median is at least `bar`."""
        middle = statistics.median(values)
        self.rows.append((
            what, f"{number(middle)}{unit}", "", "", " ".join(map(number, values)),
            *judge(bar, lambda least: middle >= least, "≥", unit)))

    def median(self, what, values, bar=None):
        """The median is at most `bar`."""
        middle = statistics.median(values)
        self.rows.append((what, number(middle), "", "", " ".join(map(number, values)),
                          *judge(bar, lambda most: middle <= most, "≤")))

    def show(self, file=None):
        rows = [self.HEADER, *self.rows] if self.rows else []
        widths = [max(map(len, column)) for column in zip(*rows)]
        for row in rows:
            print("  ".join(map(str.ljust, row, widths)).rstrip(), file=file)
