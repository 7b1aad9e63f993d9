"""Requests per second with the default settings, beside peers that give the same guarantee.

  one-replica, two-replicas, no-replica
           one shard under each load, on ext4 and then with 1 ms added to each flush
  price    one replica, beside peers that wait neither for a disk nor for the replica, as by
           default; the node has its default settings, and then the durability async

The peers have `appendfsync always`, and their clients send a WAIT for all replicas after each write
or pipeline. Their replicas flush before they acknowledge, so that is the same guarantee. WAITAOF
is much slower, because it waits for a timer. The reference of a round is its better peer.

Values have 100 bytes, and there are 100,000 keys. Each server has its own ext4 with a journal, on
a loop device, so it needs root. Processor time is that of all members of the shard.
"""

import argparse
import functools
import statistics
from typing import NamedTuple

from Tests.Benchmarks.benchmark import NODE, Benchmark, in_turn, peers
from Tests.Benchmarks.loads import FIFTY, LOADS, MANY, MIXED, ONE, PIPELINES, READERS
from Tests.Benchmarks.shards import NodeShard, PeerShard, Shard
from Tests.Benchmarks.table import Table
from Tests.System.Support.processes import entered

# The milliseconds that are added to each flush.
DISKS = {"ext4": 0, "slow flush": 1}
BUSY = FIFTY, MANY, PIPELINES
WARM_UP_SECONDS = 0.2
ASYNC = f"{NODE}, async"


class Bar(NamedTuple):
    """For the geometric mean of some loads. Floors and aims are in the order of `DISKS`."""
    name: str
    loads: tuple[str, ...]
    floors: tuple[float, float]
    aims: tuple[float, float]


# By the number of replicas.
BARS = {
    1: [Bar("many writers", BUSY, (2.5, 2), (4, 3)),
        Bar("a lone writer", (ONE,), (1.5, 1.5), (2, 2)),
        Bar("mostly reads", (MIXED,), (1.5, 1.5), (2.5, 2.5)),
        Bar("readers of other keys", (READERS,), (1, 1), (1.3, 1.3))],
    2: [Bar("many writers", BUSY, (2, 2), (3, 3))],
    0: [Bar("all six loads", tuple(LOADS), (1, 1), (1.5, 1.5))],
}

# The value of each round, by the name of the server.
Rounds = dict[str, list[float]]


def rounds_of(load: str, what: str, shards: dict[str, Shard],
              options: argparse.Namespace) -> tuple[Rounds, Rounds]:
    """Requests per second, and microseconds of processor time for a request."""
    def measure(name: str) -> tuple[float, float]:
        shard = shards[name]
        shard.serve(load, WARM_UP_SECONDS)
        before = shard.used_microseconds()
        served = shard.serve(load, options.size(options.milliseconds, 200) / 1e3)
        return served.rate, (shard.used_microseconds() - before) / served.requests

    results = in_turn(f"{what}, {load}", options.rounds, shards, measure)
    return ({name: [rate for rate, _ in rounds] for name, rounds in results.items()},
            {name: [time for _, time in rounds] for name, rounds in results.items()})


def of_peers(results: Rounds) -> list[tuple[float, ...]]:
    """The values of the peers in each round."""
    return list(zip(*(results[name] for name in peers())))


def means(rounds: list[list[float]]) -> list[float]:
    """The geometric mean of each round, over several loads."""
    return [statistics.geometric_mean(each) for each in zip(*rounds)]


def measure(replicas: int, options: argparse.Namespace, table: Table) -> None:
    bars = BARS[replicas]
    loads = [load for load in LOADS if any(load in bar.loads for bar in bars)]
    shards = {NODE: NodeShard(replicas)} | {
        name: PeerShard(program, replicas) for name, program in peers().items()}
    with entered(shards.values()):
        for index, (disk, delay) in enumerate(DISKS.items()):
            what, ours, best = f"replicas={replicas}, {disk}", {}, {}
            for load in loads:
                with entered(shard.slow_fsync(delay) for shard in shards.values()):
                    rates, times = rounds_of(load, what, shards, options)
                ours[load], best[load] = rates[NODE], [max(each) for each in of_peers(rates)]
                for name in peers():
                    table.compare(f"{what}, {load}: requests/s, against {name}", rates[NODE],
                                  rates[name], True)
                table.compare(f"{what}, {load}: µs of processor time", times[NODE],
                              [min(each) for each in of_peers(times)], False)
            for bar in bars:
                table.compare(
                    f"{what}: {bar.name}", means([ours[load] for load in bar.loads]),
                    means([best[load] for load in bar.loads]), True, bar.floors[index],
                    bar.aims[index])


def measure_price(options: argparse.Namespace, table: Table) -> None:
    shards = {NODE: NodeShard(1), ASYNC: NodeShard(1, is_safe=False)} | {
        name: PeerShard(program, 1, is_safe=False) for name, program in peers().items()}
    with entered(shards.values()):
        for load in (ONE, FIFTY, PIPELINES):
            rates, _ = rounds_of(load, "price", shards, options)
            for mode, subject in (("default", NODE), ("async", ASYNC)):
                for name in peers():
                    table.compare(f"{mode}, {load}: requests/s, against unsafe {name}",
                                  rates[subject], rates[name], True)


BENCHMARK = Benchmark(
    {"one-replica": functools.partial(measure, 1), "two-replicas": functools.partial(measure, 2),
     "no-replica": functools.partial(measure, 0), "price": measure_price},
    rounds=5, milliseconds=1_000)
