"""Whether reads wait for the writes of other keys, at default settings.

A shard has two replicas, and each fsync takes 20 ms longer. One client reads keys that nobody
writes, first alone and then beside 50 clients that write other keys without a pause. Its median
must at most double. The parts are the two keyspaces.
"""

import argparse
import functools
import itertools
import statistics
import time

from Tests.Benchmarks.benchmark import Benchmark, turns
from Tests.Benchmarks.table import Table
from Tests.System.Support.machines import FaultyCluster
from Tests.System.Support.processes import Process, entered, wait_until
from Tests.System.Support.resp import load
from Tests.System.Support.servers import Node
from Tests.System.Support.tools import Failure

FSYNC_MS, WRITERS, KEYS = 20, 50, 1_000
FACTOR_BAR = 2


def median_get_us(node: Node, seconds: float) -> float:
    times, end = [], time.monotonic() + seconds
    with node.connect() as connection:
        for number in itertools.count():
            start = time.monotonic()
            if start > end:
                break
            if connection("GET", f"calm:{number % KEYS}") != b"x":
                raise Failure("a key has lost its value")
            times.append(1e6 * (time.monotonic() - start))
            # Without a pause, fast reads would outnumber those that have waited.
            time.sleep(0.001)
    return statistics.median(times)


def write_count(node: Node) -> int:
    return int(node.info("persistence")["rdb_changes_since_last_save"])


def beside_writers(node: Node, seconds: float) -> tuple[float, float]:
    """The median of the reads, and the writes per second."""
    host, port = node.endpoint
    before = write_count(node)
    with Process("redis-benchmark", "redis-benchmark", "-h", host, "-p", port, "-c", WRITERS,
                 "-r", 100_000, "-n", 1 << 30, "-q", "SET", "busy:__rand_int__", "x") as writers:
        wait_until(lambda: write_count(node) > before + WRITERS, "writes", process=writers)
        before = write_count(node)
        median = median_get_us(node, seconds)
        rate = (write_count(node) - before) / seconds
        writers.kill()
    return median, rate


def measure(keyspace: str, options: argparse.Namespace, table: Table) -> None:
    with FaultyCluster(1, 2, keyspace=keyspace) as cluster:
        node = cluster.primary_of("probe")
        load(node, ([b"SET", b"calm:%d" % number, b"x"] for number in range(KEYS)))
        with entered(each.faults.slow_fsync(FSYNC_MS) for each in cluster.nodes):
            rounds = [(median_get_us(node, options.seconds), *beside_writers(node, options.seconds))
                      for _ in turns(keyspace, options.rounds)]
    alone, beside, rates = zip(*rounds)
    table.compare(f"{keyspace}: median GET in µs, beside writers and alone", beside, alone,
                  higher_is_better=False, bar=1 / FACTOR_BAR)
    table.least("  writes", rates, "/s", None)


BENCHMARK = Benchmark({keyspace: functools.partial(measure, keyspace)
                       for keyspace in ("slots", "databases")}, rounds=3, seconds=5)
