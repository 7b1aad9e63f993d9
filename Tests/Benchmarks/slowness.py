"""Whether the cluster notices the latency that a client sees, and names the cause.

A culprit runs at one primary for --seconds (60), beside an innocent client that sends 100 writes a
second. The shards of the first three parts have replicas, and no failover may follow:

  value     reads of a hash with two million fields
  script    a script that takes 300 ms, again and again
  flood     long pipelines on 50 connections
  disk      with `--persistence always`, each write to the disk and each fsync takes 100 ms
  together  all four at the same primary

While the innocent client's p99 is above 20 ms, the p99 of `GET /v1/latency` and that of the metric
must be within a factor of two of it. If it stays above the setting `slow_latency_ms`, which is
--threshold-ms, the finding `node_slow` must name the culprit within 30 s, and end within two
minutes after the culprit.

  busy      redis-benchmark with 50 clients for --seconds (600) must raise no such finding
"""

import contextlib
import functools
import itertools
import math
import re
import statistics
import time
from typing import NamedTuple

from Tests.Benchmarks.benchmark import Benchmark
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.culprits import (
    InnocentClient,
    flood,
    huge_reads,
    slow_disk,
    slow_script,
    tags_at,
)
from Tests.System.Support.machines import FaultyCluster
from Tests.System.Support.processes import Repeater, entered, wait_until
from Tests.System.Support.resp import request_rate
from Tests.System.Support.tools import Failure, report

COMPARED_ABOVE_MS, FACTOR_BAR = 20, 2
# In seconds.
NAMED_BAR, ENDED_BAR = 30, 120
# Those that need time to prepare come first.
CULPRITS = {
    "value": lambda node, tag, options: huge_reads(node, tag,
                                                   fields=options.size(2_000_000, 100_000)),
    "script": lambda node, tag, _: slow_script(node, tag),
    "flood": lambda node, tag, _: flood(node, tag),
    "disk": lambda node, *_: slow_disk(node.faults),
}


class Sample(NamedTuple):
    """What the cluster says about one node at a monotonic time."""

    time: float
    window_seconds: float
    # Infinite if the node has not reported.
    p99_ms: float
    # The cumulative counts of the metric, by their upper bounds in milliseconds.
    buckets: dict
    # Of the finding `node_slow`, or empty.
    evidence: str
    health: str


def slow_findings(cluster):
    return [finding for finding in cluster.list("/v1/cluster/findings", "findings")
            if finding["code"] == "node_slow"]


def take_sample(cluster, node, node_id):
    now, latency = time.monotonic(), cluster.get("/v1/latency")
    p99_us = next((each["p99_us"] for each in latency["nodes"] if each["node_id"] == node_id),
                  math.inf)
    rows = re.findall(r'^ember_client_latency_seconds_bucket\{le="(.+?)"\} (\S+)',
                      node.read("/metrics").decode(), re.M)
    evidence = " ".join(finding["evidence"] for finding in slow_findings(cluster)
                        if finding["subject"].endswith(node_id))
    return Sample(now, latency["window_ms"] / 1e3, p99_us / 1e3,
                  {float(bound) * 1e3: float(count) for bound, count in rows}, evidence,
                  cluster.get("/v1/cluster")["health"])


def metric_p99(first, last):
    """As `histogram_quantile` of Prometheus computes it, between two samples."""
    counts = {bound: count - first.buckets[bound] for bound, count in last.buckets.items()}
    rank, low, below = 0.99 * counts[math.inf], 0, 0
    for bound, count in sorted(counts.items()):
        if count >= rank > 0:
            share = (rank - below) / (count - below)
            return low if bound == math.inf else low + (bound - low) * share
        low, below = bound, count
    return 0


def factor(reported, seen):
    return max(reported / seen, seen / reported) if 0 < reported < math.inf else math.inf


def compare_latency(table, innocent, samples, began):
    """Returns the innocent client's p99 for each window that lies within the culprit's time."""
    whole = [each for each in samples if each.time - each.window_seconds >= began] or samples[-1:]
    seen = [innocent.p99(each.time - each.window_seconds, each.time) for each in whole]
    table.limit("  p99 of the innocent client, median of the windows", statistics.median(seen),
                " ms")
    table.limit("  p99 of /v1/latency, median", statistics.median(each.p99_ms for each in whole),
                " ms")
    if factors := [factor(each.p99_ms, p99) for each, p99 in zip(whole, seen)
                   if p99 > COMPARED_ABOVE_MS]:
        table.limit("    largest factor between the two", max(factors), bar=FACTOR_BAR)
    overall = innocent.p99(samples[0].time, samples[-1].time)
    measured = metric_p99(samples[0], samples[-1])
    table.limit("  p99 of the metric, beside the client's", measured, " ms", reference=overall)
    if overall > COMPARED_ABOVE_MS:
        table.limit("    factor between the two", factor(measured, overall), bar=FACTOR_BAR)
    return seen


def judge_finding(table, culprits, samples, began, is_due):
    for culprit in culprits:
        named = next((each.time for each in samples if culprit.is_named_in(each.evidence)),
                     math.inf)
        table.limit(f"  a finding names the {culprit.what} after", named - began, " s",
                    NAMED_BAR if is_due else None)
    slow = [each for each in samples if each.evidence]
    # The verdict goes through the log, so it may follow the finding by a moment.
    table.zero("  samples with the finding, but not degraded",
               sum(each.health != "degraded" for each in slow if each.time > slow[0].time + 3))
    if slow:
        report(f"  {slow[-1].evidence}")


def seconds_until_healthy(cluster):
    start = time.monotonic()
    with contextlib.suppress(Failure):
        wait_until(lambda: not slow_findings(cluster)
                   and cluster.get("/v1/cluster")["health"] == "healthy",
                   "", ENDED_BAR + 30, interval=0.5)
        return time.monotonic() - start
    return math.inf


def count_failovers(cluster):
    """Those that were only begun count too."""
    return len(cluster.list("/v1/failovers", "operations"))


def measure(part, names, options, table):
    report(f"{part}: {', '.join(names)}")
    shape = {"persistence": "always"} if "disk" in names else {"replicas": 1}
    with FaultyCluster(has_spec=True, **shape) as cluster:
        cluster.configure(slow_latency_ms=options.threshold_ms)
        # Requests go to the first node, so the culprits get another one.
        node = next(each for each in cluster.primaries() if each is not cluster.nodes[0])
        node_id, tags = node.id, tags_at(cluster, node, 64)
        with InnocentClient(node, tags) as innocent:
            start = time.monotonic()
            time.sleep(3)
            table.limit(f"{part}: p99 of the innocent client before", innocent.p99(start), " ms")
            with entered(CULPRITS[name](node, tag, options)
                         for name, tag in zip(names, tags)) as culprits:
                began, samples = time.monotonic(), []
                while time.monotonic() < began + (options.seconds or options.size(60, 20)):
                    samples.append(take_sample(cluster, node, node_id))
                    time.sleep(1)
            ended = seconds_until_healthy(cluster)
        seen = compare_latency(table, innocent, samples, began)
        judge_finding(table, culprits, samples, began, is_due=min(seen) > options.threshold_ms)
        table.limit("  healthy and without the finding after", ended, " s", ENDED_BAR)
        table.zero("  errors of the innocent client", innocent.errors.total())
        for error, count in innocent.errors.most_common(3):
            report(f"  {count} times: {error}")
        if "replicas" in shape:
            table.zero("  failovers", count_failovers(cluster))


def endure_benchmark(options, table):
    seconds = options.seconds or options.size(600, 5)
    report(f"busy: redis-benchmark for {seconds} s")
    with Cluster(shards=1, replicas=2, has_spec=True) as cluster:
        cluster.configure(slow_latency_ms=options.threshold_ms)
        [node], rates, samples = cluster.primaries(), [], []
        node_id, tests = node.id, itertools.cycle(["set", "get"])
        with Repeater(lambda: rates.append(request_rate(node.port, 200_000, "-t", next(tests)))):
            deadline = time.monotonic() + seconds
            while time.monotonic() < deadline:
                time.sleep(1)
                samples.append(take_sample(cluster, node, node_id))
        table.least("busy: requests of 50 clients", [statistics.median(rates)], "/s", None)
        table.limit("  highest p99 of /v1/latency", max(each.p99_ms for each in samples), " ms")
        table.zero("  samples with the finding node_slow", sum(bool(each.evidence)
                                                               for each in samples))
        table.zero("  samples that are not healthy", sum(each.health != "healthy"
                                                         for each in samples))
        table.zero("  failovers", count_failovers(cluster))


PARTS = {name: [name] for name in CULPRITS} | {"together": list(CULPRITS)}
BENCHMARK = Benchmark(
    {part: functools.partial(measure, part, names) for part, names in PARTS.items()}
    | {"busy": endure_benchmark}, seconds=None, threshold_ms=100)
