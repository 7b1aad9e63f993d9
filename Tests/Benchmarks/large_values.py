"""A sorted set of ten million members and a list of 1 GB, each under constant writes, on two shards
of two nodes. The value is written, copied to a replica, migrated, recovered from the files and
deleted. For each step the table shows the longest hold of a partition on any node, in processor
time of the holding thread. The replica must be equal to its primary after each step.

It needs about 6 GB of memory.
"""

import contextlib
import functools
import random
import shutil
import statistics
import time

from Tests.Benchmarks.benchmark import Benchmark
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import end, wait_until
from Tests.System.Support.resp import load, tags
from Tests.System.Support.tools import Failure, report
from Tests.System.Support.workloads import Writer

# In slot 0.
KEY = tags(1)[0].encode()
ELEMENTS, ELEMENTS_PER_REQUEST = 10_000_000, 500
HOLD_MS_MAX, HOLD_MS_AIM = 100, 10
STEP_SECONDS_MAX = 600


class Value(Writer):
    """Changes the value all the time, and never makes it smaller than it was written."""

    def __init__(self, servers, count):
        super().__init__(servers, KEY, pause=0.0005, timeout=5)
        self.count = count


class SortedSet(Value):
    title, counter = "sorted set", "ZCARD"

    def request(self, numbers):
        pairs = ((b"%d" % random.getrandbits(30), b"member:%09d" % number) for number in numbers)
        return [b"ZADD", KEY, *(word for pair in pairs for word in pair)]

    def command(self):
        return self.request([random.randrange(self.count)])


class List(Value):
    title, counter = "list", "LLEN"

    def request(self, numbers):
        return [b"RPUSH", KEY, *[b"x" * 100] * len(numbers)]

    def command(self):
        """A queue moves on, and items in its middle change."""
        return (("RPUSH", KEY, self.writes), ("LTRIM", KEY, -self.count, -1),
                ("LSET", KEY, random.randrange(self.count), self.writes))[self.writes % 3]


class Steps:
    """Takes one value through all steps."""

    def __init__(self, cluster, value, results):
        self.cluster = cluster
        self.value = value
        self.results = results
        self.shards = [node.shard_id for node in cluster.nodes[:2]]

    @property
    def primary(self):
        return self.cluster.member(self.shards[0])

    @contextlib.contextmanager
    def step(self, name):
        what = f"{self.value.title} {name}"
        for node in self.cluster.nodes:
            node.ask("CONFIG RESETSTAT")
        begin = time.monotonic()
        yield
        self.cluster.await_health(STEP_SECONDS_MAX)
        seconds = time.monotonic() - begin
        if not self.cluster.is_equal(self.shards[0]):
            raise Failure(f"{what}: the replica differs")
        count = self.primary.ask(self.value.counter, KEY)
        if count < self.value.count and name != "deleted":
            raise Failure(f"{what}: {count} elements are left")
        holds = [node.info()["partition_hold_max_usec"] / 1e3 for node in self.cluster.nodes]
        report(f"{what} in {seconds:.1f} s; longest holds in ms: {holds}")
        self.results.setdefault(what, []).append(max(holds))

    def run(self):
        with self.step("written"):
            load(self.primary, (self.value.request(range(first, first + ELEMENTS_PER_REQUEST))
                                for first in range(0, self.value.count, ELEMENTS_PER_REQUEST)), 4)
        with self.value:
            for name, action in (("synchronised", self.synchronise), ("migrated", self.migrate),
                                 ("recovered", self.recover)):
                with self.step(name):
                    action()
                    self.value.await_writes(11, STEP_SECONDS_MAX)
        with self.step("deleted"):
            if self.primary.ask("DEL", KEY) != 1:
                raise Failure(f"the {self.value.title} cannot be deleted")

    def synchronise(self):
        """The replica comes back without its keys."""
        primary, replica = self.primary, self.cluster.member(self.shards[0], "replica")
        with replica.killed():
            shutil.rmtree(replica.data / "keys")
        wait_until(lambda: primary.info()["sync_full"], "a full synchronisation", 60)
        wait_until(lambda: replica.ask("DBSIZE") == 1, "its end", STEP_SECONDS_MAX)

    def migrate(self):
        job = self.cluster.begin_migration([0], self.shards[1], bytes_per_second=0)
        self.cluster.finish(job, STEP_SECONDS_MAX)
        self.shards.reverse()

    def recover(self):
        end(self.cluster.nodes)
        for node in self.cluster.nodes:
            node.start()


def measure(kind, options, table):
    results = {}
    for _ in range(options.rounds):
        with Cluster(2, 1, measure_partition_holds="yes") as cluster:
            Steps(cluster, kind(cluster.nodes, ELEMENTS // options.size(1, 100)), results).run()
    for what, holds in results.items():
        aim = "met" if statistics.median(holds) <= HOLD_MS_AIM else "missed"
        table.limit(f"{what}: longest hold (aim {HOLD_MS_AIM} ms {aim})", holds, " ms", HOLD_MS_MAX)


BENCHMARK = Benchmark({"zset": functools.partial(measure, SortedSet),
                       "list": functools.partial(measure, List)}, rounds=1)
