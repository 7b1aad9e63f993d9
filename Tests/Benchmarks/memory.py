"""The resident memory of a cache of 300 MiB while its keys are replaced, and what it returns after
deletions. With --small no bar is checked.

  restart      new keys replace those that the node has read from its disk
  handover     new keys replace those that the new primary got as a replica
  move         three quarters of the slots leave, and larger values fill the rest
  sizes        larger values replace all keys but each tenth, which is read
  deletion     nine of ten keys are deleted; the same for the elements of large values
"""

import contextlib
import itertools
import time

from Tests.Benchmarks.benchmark import Benchmark
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.resp import SLOTS, load, slot_of
from Tests.System.Support.tools import Failure, report

# Resident memory may peak at so many times the limit, and the process takes some MB more.
FACTOR_MAX, FACTOR_AIM, PROCESS_MB = 1.25, 1.1, 80
# So many seconds after the deletions, resident memory is at most this share of what it was.
RETURN_SECONDS, SHARE_MAX = 60, 1 / 3
WAIT_SECONDS_MAX = 120
LARGE_VALUES = 20
NAMES = (b"key:%012d" % number for number in itertools.count())
# For each type, the requests that write and remove the element with a name.
ELEMENTS = {
    "keys": (lambda key, name: [b"SET", name, b"v" * 200], lambda key, name: [b"DEL", name]),
    "fields of hashes": (
        lambda key, name: [b"HSET", key, name, b"v" * 300], lambda key, name: [b"HDEL", key, name]),
    "members of sorted sets": (
        lambda key, name: [b"ZADD", key, b"1", name.ljust(100)],
        lambda key, name: [b"ZREM", key, name.ljust(100)]),
}


def limit_of(options):
    return options.size(300, 20) << 20


class Cache(Cluster):
    def __init__(self, options, table, shards=1, replicas=0):
        self.options = options
        self.table = table
        self.limit = limit_of(options)
        super().__init__(shards, replicas, max_memory=self.limit, max_memory_policy="allkeys-lru")

    def fill(self, node, size, rounds=1.0, slots=range(SLOTS)):
        """Writes so many times the limit in new keys, and returns them."""
        names = (name for name in NAMES if slot_of(name) in slots)
        keys = list(itertools.islice(names, int(rounds * self.limit) // size))
        load(node, ([b"SET", key, b"v" * size] for key in keys))
        return keys

    @contextlib.contextmanager
    def peak(self, node, what):
        """Adds a row with the node's highest resident memory during the block."""
        node.reset_peak()
        yield
        peak = node.peak_mb()
        bar, aim = (factor * self.limit / 1e6 + PROCESS_MB for factor in (FACTOR_MAX, FACTOR_AIM))
        report(f"{what}: {peak:.0f} MB at the peak, {node.resident_mb():.0f} MB at the end")
        self.table.limit(f"{what} (aim {aim:.0f} MB {'met' if peak <= aim else 'missed'})", peak,
                         " MB", self.options.size(round(bar), None))


def restart(options, table):
    for size in (1_900, 900):
        with Cache(options, table) as cache:
            [node] = cache.nodes
            cache.fill(node, size, rounds=2)
            node.stop()
            node.start()
            wait_until(lambda: node.takes_write("k"), "the restart", WAIT_SECONDS_MAX)
            with cache.peak(node, f"after a restart, values of {size} bytes"):
                cache.fill(node, size)


def handover(options, table):
    with Cache(options, table, replicas=1) as cache:
        first, second = cache.nodes
        cache.fill(first, 900, rounds=2)
        cache.await_health()
        second.ask("CLUSTER FAILOVER")
        wait_until(lambda: second.takes_write("k"), "the handover", WAIT_SECONDS_MAX)
        with (cache.peak(first, "after a handover, the replica"),
              cache.peak(second, "after a handover, the primary")):
            cache.fill(second, 900)
            cache.await_health()


def move(options, table):
    with Cache(options, table, shards=2) as cache:
        node, other = cache.nodes
        cache.fill(node, 900, slots=range(SLOTS // 2))
        with cache.peak(node, "after a move, larger values"):
            leaving = range(SLOTS // 8, SLOTS // 2)
            job = cache.begin_migration(leaving, other.shard_id, bytes_per_second=0)
            cache.finish(job, WAIT_SECONDS_MAX)
            cache.fill(node, 3_000, slots=range(leaving.start))


def sizes(options, table):
    with Cache(options, table) as cache:
        [node] = cache.nodes
        read = cache.fill(node, 900)[::10]
        with cache.peak(node, "larger values among keys that are read"):
            for _ in range(25):
                load(node, ([b"TOUCH", key] for key in read))
                cache.fill(node, 3_000, rounds=0.05)


def deletion(options, table):
    for what, (write, remove) in ELEMENTS.items():
        with Cluster(1) as cluster:
            [node], elements = cluster.nodes, []
            while node.info("memory")["used_memory"] < limit_of(options):
                some = [(b"large:%d" % (number // 10 % LARGE_VALUES), name)
                        for number, name in zip(range(20_000), NAMES)]
                load(node, itertools.starmap(write, some))
                elements += some
            before = node.resident_mb()
            load(node, (remove(*each) for index, each in enumerate(elements) if index % 10))
            start = time.monotonic()
            with contextlib.suppress(Failure):
                wait_until(lambda: node.resident_mb() <= SHARE_MAX * before, "the return of memory",
                           options.size(RETURN_SECONDS, 1))
            after, seconds = node.resident_mb(), time.monotonic() - start
        report(f"{what}: from {before:.0f} to {after:.0f} MB in {seconds:.1f} s")
        table.limit(f"left after nine of ten {what} are deleted", 100 * after / before, " %",
                    options.size(100 * SHARE_MAX, None))


BENCHMARK = Benchmark({part.__name__: part for part in (restart, handover, move, sizes, deletion)})
