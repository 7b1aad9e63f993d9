"""Runs the other benchmarks, prints the README's table of measurements as Markdown, and draws its
ratios. Where a peer is better, the cell is bold. A part is the rows of one benchmark.

Only a full run writes the chart to deploy/docs; the others write .build/measurements.svg. Rows with
hosts that are cut off need root. If a measurement fails, its cells say "failed", the others go on,
and the exit status is 1. --rounds counts for comparisons of speed; memory and hit rates get one.
"""

import html
import math
import re
import statistics
import sys
import traceback
from typing import NamedTuple

from Tests.Benchmarks.benchmark import Benchmark, Options, load, peers
from Tests.Benchmarks.table import Result, Table, number
from Tests.Harness.processes import REFUSALS
from Tests.Harness.tools import REPOSITORY, Failure, report

KILLS = 20
# Of the commands in which a round is one failure.
FAILURES = {"failovers killed": 20, "failovers cut": 20, "failovers lease": 20,
            "endurance sync": 200}
# A round of the other two takes minutes, and does not depend on the load of the machine.
ROUNDS = {**FAILURES, "datatypes memory": 1, "cache": 1}
# These run once. All others run once for each peer, which they take for redis-server.
RUN_ONCE = ("replication", *FAILURES)
COLORS = "#6983ff", "#d9822b"


class Row(NamedTuple):
    # `{0}` is the first group of the first pattern.
    title: str
    command: str
    # For each number of a cell, a pattern for the beginning of a row of the command's table. PEER
    # is the name of a peer. Several rows that match give their geometric mean.
    patterns: tuple
    # The names of its numbers in the chart.
    bars: tuple = ()
    # Where the peers' numbers are, if the rows are no comparisons. Lower is better then.
    reference: tuple = None
    only: str = ""


ROWS = [
    Row("`kill -9` of a primary in `async`: of {0} kills, those that lost acknowledged writes, "
        "under one client; under 50 with pipelines", "replication kills",
        (r"one client, loopback: of (\d+)", "50 clients, P=16, loopback"),
        reference=("replication kills", ("one client, PEER", "50 clients, P=16, PEER"))),
    Row("Writes per second that a replica has acknowledged, one client{0} (`sync`; peers: `SET` "
        "and `WAIT 1`)", "replication sync", ("sync, clients=1: writes/s(.*), against PEER",),
        ("sync, one client",)),
    Row("The same, 50 clients", "replication sync", ("sync, clients=50.*PEER",),
        ("sync, 50 clients",)),
    Row("SET per second with a replica in `async`; in pipelines of 16", "replication async",
        ("async.*P=1:.*PEER", "async.*P=16.*PEER"), ("async SET", "async SET, pipelines")),
    Row("p99 of a paced client while a replica copies three million keys, ms", "replication copy",
        ("copy: p99.*PEER",), ("p99 during a copy",)),
    Row("The longest wait then, ms; seconds for the copy", "replication copy",
        ("copy: longest.*PEER", "copy: seconds.*PEER"),
        ("longest wait during a copy", "time of a copy")),
    Row("No writes after `kill -9` of a primary, ms: median; longest (peers: medians at node "
        "timeouts of 15 s; 0.5 s)", "failovers killed",
        ("primary killed: p50", "primary killed: all"),
        reference=("failovers redis", (".* 15000 ms.*p50", ".* 500 ms.*p50"))),
    Row("No writes after its host is cut off, ms (longest)", "failovers cut", ("primary cut off",)),
    Row("The same at a lease of 450 ms (median); if it was the leader", "failovers lease",
        (".*primary cut off: p50", ".*leader cut off: p50")),
    Row("Acknowledged writes lost in {0} failures, `sync`, of {1}", "endurance sync",
        (r"sync, (\d+) kills and stops, ([\d,]+) writes",)),
    Row("GET; SET per second, no persistence", "ports resp", ("GET.*P=1:", "SET.*P=1:"),
        ("GET", "SET")),
    Row("The same in pipelines of 16", "ports resp", ("GET.*P=16", "SET.*P=16"),
        ("GET, pipelines", "SET, pipelines")),
    Row("The tests of `redis-benchmark` in pipelines of 16, geometric mean", "datatypes speed",
        ("geometric mean",), ("redis-benchmark, pipelines",)),
    Row("Bytes of memory for a string key; for an element, geometric mean of nine kinds",
        "datatypes memory", ("string key", ".*: bytes"), ("memory, string key", "memory, mean")),
    Row("A rate limiter in Lua, per second; with pipelines", "scripts", (".*P=1:", ".*P=16"),
        ("Lua", "Lua, pipelines")),
    Row("Messages per second to 100 subscribers", "messages fan-out", ("messages/s",),
        ("Pub/Sub",)),
    Row("Hit rate of a cache at equal resident memory, %: LRU; LFU", "cache",
        ("allkeys-lru", "allkeys-lfu"), ("hit rate, LRU", "hit rate, LFU")),
    Row("Keys moved per second by one request (peers: `redis-cli`)", "moves migration",
        ("a migration",), ("migration, against redis-cli",)),
    Row("The same, against Valkey's atomic migration", "moves valkey", ("a migration",),
        ("migration, against atomic",), only="Valkey"),
    Row("Keys moved per second by `redis-cli --cluster reshard`", "moves reshard", ("redis-cli",),
        ("redis-cli reshard",)),
]


class Runs:
    """Runs each command when its results are first needed."""

    def __init__(self, options):
        self.options = options
        self.peers = peers()
        self.results = {}

    def run(self, command, peer):
        """None if the command fails."""
        name, *parts = command.split()
        benchmark, table = load(name).BENCHMARK, Table()
        numbers = {"kills": KILLS, "rounds": ROUNDS.get(command, self.options.rounds)}
        options = Options(benchmark, parts, self.options.is_small, **self.options.size(numbers, {}))
        options.redis = self.peers.get(peer, options.redis)
        options.more_peers = []
        report(f"readme: {command}, {peer or 'once'}")
        try:
            benchmark.run(options, table)
        except (Failure, *REFUSALS):
            traceback.print_exc()
            return None
        table.show(sys.stderr)
        return table.results

    def find(self, command, patterns, peer):
        """A result for each pattern, and the groups of the first. None if the command fails."""
        key = command, None if command.startswith(RUN_ONCE) else peer
        if key not in self.results:
            self.results[key] = self.run(*key)
        if not (results := self.results[key]):
            return None, ()
        matches = [[match for what in results
                    if (match := re.match(pattern.replace("PEER", re.escape(peer)), what))]
                   for pattern in patterns]
        return [mean([results[match.string] for match in some]) for some in matches], \
            matches[0][0].groups()

    def measure(self, row):
        """The title, our numbers, and the results beside each peer."""
        ours, beside, groups = [], {}, None
        for peer in (peer for peer in self.peers if peer.startswith(row.only)):
            found, groups_found = self.find(row.command, row.patterns, peer)
            if not found:
                beside[peer] = None
                continue
            groups = groups_found
            ours.append([each.value for each in found])
            if row.reference:
                theirs, _ = self.find(*row.reference, peer)
                beside[peer] = theirs and [Result(a.value, b.value) for a, b in zip(found, theirs)]
            elif found[0].ratio is not None:
                beside[peer] = found
        return row.title.format(*groups or "??"), list(map(statistics.median, zip(*ours))), beside


def mean(results):
    if len(results) == 1:
        return results[0]
    return Result(*map(statistics.geometric_mean, zip(*results)))


def short(value):
    return f"{value:.3g}" if value < 100 else f"{value:,.0f}"


def cell(results):
    """A peer's numbers, with our ratio to them."""
    def one(result):
        if result.ratio is None:
            text, is_worse = short(result.reference), result.value > result.reference
        else:
            text = f"{short(result.reference)} ({number(result.ratio)} ×)"
            is_worse = round(result.ratio, 2) < 1
        return f"**{text}**" if is_worse else text

    return "; ".join(map(one, results)) if results else "failed"


def chart(bars, names):
    """Bars from 1 on a logarithmic axis. `bars` has the ratios by label, then by peer."""
    top, step, middle = 52, 8 * len(names) + 8, 400
    height = top + step * len(bars) + 8

    def x(ratio):
        return round(middle + 45 * math.log2(min(max(ratio, 1 / 12), 32)))

    def text(left, y, words, anchor="start", more=""):
        return f'<text x="{left}" y="{y}" text-anchor="{anchor}"{more}>{html.escape(words)}</text>'

    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 680 {height}" width="680" '
             'font-family="sans-serif" font-size="12" fill="#24292f">',
             '<rect width="100%" height="100%" fill="white"/>',
             text(10, 20, "ember-cluster beside each peer; to the right it is better")]
    lines += [text(440 + 100 * index, 20, f"■ {name}", more=f' fill="{COLORS[index]}"')
              for index, name in enumerate(names)]
    for ratio in (0.25, 0.5, 1, 2, 4, 8, 16):
        lines += [f'<path d="M{x(ratio)} {top - 4}V{height - 8}" stroke="#d0d7de"/>',
                  text(x(ratio), top - 10, f"{ratio} ×", "middle")]
    for index, (label, ratios) in enumerate(bars.items()):
        lines.append(text(200, top + index * step + step // 2, label, "end"))
        for name, ratio in ratios.items():
            y, end = top + index * step + 8 * names.index(name), x(ratio)
            lines += [f'<rect x="{min(end, middle)}" y="{y}" width="{max(abs(end - middle), 1)}" '
                      f'height="7" fill="{COLORS[names.index(name)]}"/>',
                      text(max(end, middle) + 4, y + 7, number(ratio), more=' font-size="8"')]
    return "\n".join([*lines, "</svg>\n"])


def publish(options):
    runs, bars = Runs(options), {}
    names, programs = list(runs.peers), options.parts
    lines = [["What", "ember-cluster", *names, "Command"], ["---"] * (len(names) + 3)]
    for row in ROWS:
        program = row.command.split()[0]
        if programs and program not in programs or not any(n.startswith(row.only) for n in names):
            continue
        title, ours, beside = runs.measure(row)
        lines.append([title, "; ".join(map(short, ours)) or "failed",
                      *(cell(beside[name]) if name in beside else "not measured" for name in names),
                      f"[`{row.command}`](Tests/Benchmarks/{program}.py)"])
        for name, results in beside.items():
            for label, result in zip(row.bars, results or ()):
                if not math.isnan(result.ratio):
                    bars.setdefault(label, {})[name] = result.ratio
    print("\n".join(f"| {' | '.join(line)} |" for line in lines))
    is_full = not programs and not options.is_small
    path = REPOSITORY / ("deploy/docs" if is_full else ".build") / "measurements.svg"
    path.parent.mkdir(exist_ok=True)
    path.write_text(chart(bars, names))
    report(f"readme: the chart is {path}")
    if None in runs.results.values():
        raise Failure("a measurement has failed; see above")


class Readme(Benchmark):
    """Its parts make one table together."""

    def run(self, options, _):
        publish(options)


BENCHMARK = Readme(dict.fromkeys(row.command.split()[0] for row in ROWS), rounds=5)
