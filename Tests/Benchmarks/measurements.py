"""Runs the other benchmarks, prints the table of deploy/docs/reference/measurements.md as
Markdown, and draws its ratios. A part is the rows of one benchmark.

Only a full run writes the chart to the manual; the others write .build/measurements.svg. Rows with
hosts that are cut off need root. If a measurement fails, its cells say "failed", the others go on,
and the exit status is 1. --rounds counts for comparisons of speed; memory and hit rates get one.
"""

import html
import math
import pathlib
import re
import statistics
import sys
import traceback
from typing import NamedTuple

from Tests.Benchmarks.benchmark import Benchmark, Options, load, peers
from Tests.Benchmarks.table import Result, Table, number
from Tests.System.Support.processes import REFUSALS
from Tests.System.Support.tools import REPOSITORY, Failure, report

KILLS = 20
# Of the commands in which a round is one failure.
FAILURES = {"failovers killed": 20, "failovers cut": 20, "failovers lease": 20,
            "endurance sync": 200}
# A round of the other two takes minutes, and does not depend on the load of the machine.
ROUNDS = {**FAILURES, "datatypes memory": 1, "cache": 1}
# These run once. All others run once for each peer, which they take for redis-server.
RUN_ONCE = ("breadth", "durable", "replication", *FAILURES)
COLORS = "#6983ff", "#d9822b"


class Row(NamedTuple):
    # `{0}` is the first group of the pattern.
    title: str
    command: str
    # Matches the beginning of a row of the command's table. PEER is the name of a peer. Several
    # rows that match give their geometric mean.
    pattern: str
    # The row's name in the chart. A row without a name has no ratio.
    label: str = ""
    lower_is_better: bool = False
    # The command and the pattern of the peers' number, if the row itself is no comparison.
    reference: tuple = None
    only: str = ""

    @property
    def benchmark(self):
        return self.command.split()[0]

    @property
    def source(self) -> pathlib.Path:
        return pathlib.Path(load(self.benchmark).__file__).relative_to(REPOSITORY)

    def ratio(self, ours, theirs):
        """Above 1, ember-cluster is better. It is computed from the two numbers that the table
        shows, because a median of the rounds' ratios can contradict them."""
        if not (self.label and ours and theirs):
            return None
        return theirs / ours if self.lower_is_better else ours / theirs


def durable(title: str, part: str, pattern: str, label: str) -> Row:
    return Row(title, f"durable {part}", f"{pattern}: requests/s, against (?:unsafe )?PEER", label)


ROWS = [
    durable("**Default settings**, against peers with the same guarantee: `SET` per second, one "
            "replica, one client", "one-replica", ".*ext4, one client", "durable, one client"),
    durable("The same with 50 clients", "one-replica", ".*ext4, 50 clients", "durable, 50 clients"),
    durable("The same with 500 clients", "one-replica", ".*ext4, 500 clients",
            "durable, 500 clients"),
    durable("The same with 50 clients, in pipelines of 16", "one-replica", ".*ext4, .*P=16",
            "durable, pipelines"),
    durable("Requests per second of 50 clients with 90 % reads", "one-replica", ".*ext4, .*reads",
            "durable, 90 % reads"),
    durable("Requests per second of 50 readers beside 5 writers of other keys", "one-replica",
            ".*ext4, .*writers", "durable, readers and writers"),
    durable("`SET` per second of one client, if each fsync takes 1 ms longer", "one-replica",
            ".*slow flush, one client", "slow fsync, one client"),
    durable("The same with 50 clients", "one-replica", ".*slow flush, 50 clients",
            "slow fsync, 50 clients"),
    durable("`SET` per second of 50 clients, with two replicas", "two-replicas",
            ".*ext4, 50 clients", "durable, two replicas"),
    durable("The same without a replica", "no-replica", ".*ext4, 50 clients",
            "durable, no replica"),
    durable("**Default settings**, against the peers' unsafe defaults: `SET` per second, one "
            "replica, one client", "price", "default, one client", "against unsafe, one client"),
    durable("The same with 50 clients", "price", "default, 50 clients",
            "against unsafe, 50 clients"),
    durable("The same in pipelines of 16", "price", "default, .*P=16", "against unsafe, pipelines"),
    durable("**`async`**, against the peers' unsafe defaults: `SET` per second, one replica, one "
            "client", "price", "async, one client", "async, one client"),
    durable("The same with 50 clients", "price", "async, 50 clients", "async, 50 clients"),
    durable("The same in pipelines of 16", "price", "async, .*P=16", "async, pipelines"),
    Row("Crashes of a primary that lost acknowledged writes, out of {0} (`async`, one client)",
        "replication kills", r"one client, loopback: of (\d+)",
        reference=("replication kills", "one client, PEER")),
    Row("The same with 50 pipelining clients", "replication kills", "50 clients, P=16, loopback",
        reference=("replication kills", "50 clients, P=16, PEER")),
    Row("Writes per second with `sync` and `everysec`, one client{0}", "replication sync",
        "sync, clients=1: writes/s(.*), against PEER", "sync, one client"),
    Row("Writes per second with `sync` and `everysec`, 50 clients", "replication sync",
        "sync, clients=50.*PEER", "sync, 50 clients"),
    Row("p99 latency while a replica copies three million keys, ms", "replication copy",
        "copy: p99.*PEER", "p99 during a copy", lower_is_better=True),
    Row("Highest latency during that copy, ms", "replication copy", "copy: longest.*PEER",
        "highest latency during a copy", lower_is_better=True),
    Row("Duration of that copy, s", "replication copy", "copy: seconds.*PEER", "time of a copy",
        lower_is_better=True),
    Row("Median write outage after `kill -9` of a primary, default settings, ms",
        "failovers killed", "primary killed: p50",
        reference=("failovers redis", ".* 15000 ms.*p50")),
    Row("The same with the peers' node timeout at 0.5 s", "failovers killed",
        "primary killed: p50", reference=("failovers redis", ".* 500 ms.*p50")),
    Row("Longest write outage after `kill -9` of a primary, ms", "failovers killed",
        "primary killed: all"),
    Row("Median write outage after a primary's host is cut off, default settings, ms",
        "failovers cut", "primary cut off.*p50",
        reference=("failovers redis-cut", ".* 15000 ms.*p50")),
    Row("The same with our lease at 0.45 s, and the peers' node timeout at 0.5 s",
        "failovers lease", ".*primary cut off: p50",
        reference=("failovers redis-cut", ".* 500 ms.*p50")),
    Row("The same if the primary was also the Raft leader", "failovers lease",
        ".*leader cut off: p50"),
    Row("Longest write outage after a primary's host is cut off, default settings, ms",
        "failovers cut", "primary cut off.*all"),
    Row("Failed writes in 150 s, while each node is stopped half of the time, for 0.4 to 1.2 s",
        "stalls spells-800", ".*with the warm-up"),
    Row("Acknowledged writes lost in {0} failures, out of {1} (`sync`)", "endurance sync",
        r"sync, (\d+) kills and stops, ([\d,]+) writes"),
    Row("`GET` per second, without persistence", "ports resp", "GET.*P=1:", "GET"),
    Row("The same in pipelines of 16", "ports resp", "GET.*P=16", "GET, pipelines"),
    Row("`SET` per second, without persistence", "ports resp", "SET.*P=1:", "SET"),
    Row("The same in pipelines of 16", "ports resp", "SET.*P=16", "SET, pipelines"),
    Row("Processor time of the better peer as a multiple of ours, geometric mean of {0} loads",
        "breadth", r".*geometric mean of (\d+)"),
    Row("The same for the worst command that an application sends", "breadth", "worst command"),
    Row("Memory for a string key, bytes", "datatypes memory", "string key", "memory, string key",
        lower_is_better=True),
    Row("Memory for an element, geometric mean of nine kinds of value, bytes", "datatypes memory",
        ".*: bytes", "memory, mean", lower_is_better=True),
    Row("Messages per second to 100 subscribers", "messages fan-out", "messages/s", "Pub/Sub"),
    Row("Hit rate of an LRU cache at equal resident memory, %", "cache", "allkeys-lru",
        "hit rate, LRU"),
    Row("Hit rate of an LFU cache at equal resident memory, %", "cache", "allkeys-lfu",
        "hit rate, LFU"),
    Row("Keys moved per second by a migration, against `redis-cli` on the peers",
        "moves migration", "a migration", "migration, against redis-cli"),
    Row("Keys moved per second by a migration, against Valkey's atomic migration", "moves valkey",
        "a migration", "migration, against atomic", only="Valkey"),
    Row("Keys moved per second by `redis-cli --cluster reshard`", "moves reshard", "redis-cli",
        "redis-cli reshard"),
]


class Measurement(NamedTuple):
    """A number is None if its benchmark has failed."""
    row: Row
    title: str
    ours: float
    # By the name of each peer that was measured.
    theirs: dict

    def ratio(self, peer):
        return self.row.ratio(self.ours, self.theirs.get(peer))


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
        options.redis = options.control = self.peers.get(peer, options.redis)
        options.more_peers = []
        report(f"measurements: {command}, {peer or 'once'}")
        try:
            benchmark.run(options, table)
        except (Failure, *REFUSALS):
            traceback.print_exc()
            return None
        table.show(sys.stderr)
        return table.results

    def find(self, command, pattern, peer):
        """The result that the pattern matches, and its groups. None if the command fails."""
        key = command, None if command.startswith(RUN_ONCE) else peer
        if key not in self.results:
            self.results[key] = self.run(*key)
        if not (results := self.results[key]):
            return None, ()
        pattern = pattern.replace("PEER", re.escape(peer))
        matches = [match for what in results if (match := re.match(pattern, what))]
        return mean([results[match.string] for match in matches]), matches[0].groups()

    def measure(self, row):
        ours = []
        theirs = {}
        title = row.title.format("?", "?")
        for peer in (peer for peer in self.peers if peer.startswith(row.only)):
            result, groups = self.find(row.command, row.pattern, peer)
            if not result:
                theirs[peer] = None
                continue
            title = row.title.format(*groups)
            ours.append(result.value)
            if row.reference:
                reference, _ = self.find(*row.reference, peer)
                theirs[peer] = reference and reference.value
            elif result.reference is not None:
                theirs[peer] = result.reference
        return Measurement(row, title, statistics.median(ours) if ours else None, theirs)


def mean(results):
    if len(results) == 1:
        return results[0]
    return Result(*map(statistics.geometric_mean, zip(*results)))


def short(value):
    if value is None:
        return "failed"
    return f"{value:.3g}" if value < 100 else f"{value:,.0f}"


def ratio_cell(ratio):
    if ratio is None:
        return ""
    return f"**{ratio:.2f}**" if round(ratio, 2) < 1 else f"{ratio:.2f}"


def markdown(measurements, names):
    head = ["What", "ember-cluster", *names, *(f"Ratio to {name}" for name in names), "Benchmark"]
    lines = [head, ["---"] * len(head)]
    for each in measurements:
        lines.append([
            each.title, short(each.ours),
            *(short(each.theirs[name]) if name in each.theirs else "" for name in names),
            *(ratio_cell(each.ratio(name)) for name in names),
            f"[`{each.row.command}`](../../../{each.row.source})"])
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def chart(measurements, names):
    """Bars from 1 on a logarithmic axis."""
    bars = {each.row.label: {name: ratio for name in names
                             if (ratio := each.ratio(name)) and not math.isnan(ratio)}
            for each in measurements if each.row.label}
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
    runs = Runs(options)
    names = list(runs.peers)
    rows = [row for row in ROWS if not options.parts or row.benchmark in options.parts]
    measurements = [runs.measure(row) for row in rows
                    if any(name.startswith(row.only) for name in names)]
    print(markdown(measurements, names))
    is_full = not options.parts and not options.is_small
    path = REPOSITORY / ("deploy/docs/reference" if is_full else ".build") / "measurements.svg"
    path.parent.mkdir(exist_ok=True)
    path.write_text(chart(measurements, names))
    report(f"measurements: the chart is {path}")
    if None in runs.results.values():
        raise Failure("a measurement has failed; see above")


class Measurements(Benchmark):
    """Its parts make one table together."""

    def run(self, options, _):
        publish(options)


BENCHMARK = Measurements(dict.fromkeys(row.benchmark for row in ROWS), rounds=5)
