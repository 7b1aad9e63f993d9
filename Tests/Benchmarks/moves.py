"""How fast slots change their shard, against redis-server in the same run.

  reshard     redis-cli --cluster reshard against both, slot by slot
  migration   one job over REST against redis-cli on redis-server, while clients write
  replicated  the same with a replica for each primary, and a log that is flushed each second
  valkey      one job over REST against the atomic migration of Valkey 9, while clients write
  large       4 GB of 16 kB values in one job over REST: memory, and what clients notice; it takes
              up to 13 GB of memory

Except in "large", each slot has 100 keys of 100 bytes. In the next round the slots go back.
"""

import contextlib
import statistics
import time

from Tests.Benchmarks.benchmark import Benchmark, alternating, turns
from Tests.System.Support.cluster import Cluster, PeerCluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.resp import load, tags
from Tests.System.Support.tools import Failure, Unavailable, report, run, valkey_server
from Tests.System.Support.workloads import KEYS_PER_SLOT, Visitor, fill_slots

RESHARD_SLOTS, MIGRATION_SLOTS, SMALL_SLOTS = 200, 1_000, 10
MIGRATION_RATIO_MIN = 8.0
# Beyond the longest wait of the same clients while nothing moves.
WAIT_MS_MAX = 50.0
# Four gigabytes in MIGRATION_SLOTS.
LARGE_VALUE, LARGE_KEYS_PER_SLOT = b"x" * 16_000, 250
LARGE_SECONDS_MAX = 300
# Of each client between its commands.
LARGE_PAUSE = 0.002
SAMPLE_INTERVAL = 0.2
# Before the move.
QUIET_SAMPLES = 50


@contextlib.contextmanager
def both_clusters(peer, slots, replicas=0):
    """Ours and the peer's, with keys. Each comes with its first two primaries."""
    with (Cluster(3, replicas, durability="async",
                  persistence="everysec" if replicas else "none") as ours,
          PeerCluster(3, replicas, program=peer, appendonly="yes" if replicas else "no",
                      cluster_allow_replica_migration="no") as theirs):
        for cluster in (ours, theirs):
            fill_slots(cluster, slots)
        yield [(cluster, cluster.primaries()[:2]) for cluster in (ours, theirs)]


def reshard(_, source, target, slots):
    run("redis-cli", "--cluster", "reshard", source.address, "--cluster-from", source.id,
        "--cluster-to", target.id, "--cluster-slots", slots, "--cluster-yes")


def migrate(cluster, _, target, slots):
    job = cluster.begin_migration(range(slots), target.shard_id, "60s", bytes_per_second=0)
    cluster.finish(job, 0)


def migrate_valkey(_, source, target, slots):
    source.ask("CLUSTER MIGRATESLOTS", "SLOTSRANGE", 0, slots - 1, "NODE", target.id)
    wait_until(lambda: str(source.attempt("EXISTS", tags(slots)[-1])).startswith("MOVED"),
               "Valkey moves the slots", 60, interval=0.005)


def timed(move, cluster, primaries, turn, slots):
    """Keys per second."""
    source, target = alternating(primaries, turn)
    before, start = target.ask("DBSIZE"), time.monotonic()
    move(cluster, source, target, slots)
    seconds, moved = time.monotonic() - start, slots * KEYS_PER_SLOT
    cluster.await_health()
    if (found := target.ask("DBSIZE")) != before + moved:
        raise Failure(f"the target has {found} keys instead of {before + moved}")
    return moved / seconds


def measure_reshard(options, table):
    slots = options.size(RESHARD_SLOTS, SMALL_SLOTS)
    with both_clusters(options.redis, slots) as sides:
        speeds = [[timed(reshard, *side, turn, slots) for side in sides]
                  for turn in turns("reshard", options.rounds)]
    # No bar: each MIGRATE waits for the disks of both sides, and Redis waits for none.
    table.compare("redis-cli --cluster reshard: keys/s", *zip(*speeds), True)


def under_load(move, cluster, primaries, turn, slots):
    """Keys per second, and the longest wait of a client beyond that before."""
    with Visitor(cluster.nodes, slots) as visitor:
        time.sleep(2)
        quiet = max(visitor.waits)
        speed = timed(move, cluster, primaries, turn, slots)
    report(f"  {cluster.nodes[0].name}: {speed:,.0f} keys/s, clients waited "
           f"{max(visitor.waits):.1f} ms at most, and {quiet:.1f} ms before")
    return speed, max(visitor.waits) - quiet


def compare(options, table, title, peer=None, replicas=0, their_move=reshard, bar=None):
    slots, rounds = options.size(MIGRATION_SLOTS, SMALL_SLOTS), []
    with both_clusters(peer or options.redis, slots, replicas) as (ours, theirs):
        for turn in turns(title, options.rounds):
            rounds.append((*under_load(migrate, *ours, turn, slots),
                           *under_load(their_move, *theirs, turn, slots)))
    speeds, waits, their_speeds, _ = zip(*rounds)
    table.compare(f"{title}: keys/s", speeds, their_speeds, True, bar)
    table.limit("  longest wait of a client, beyond that before", waits, " ms", WAIT_MS_MAX)


def measure_migration(options, table):
    compare(options, table, "a migration under load", bar=MIGRATION_RATIO_MIN)


def measure_replicated(options, table):
    compare(options, table, "a migration with replicas and everysec", replicas=1)


def measure_valkey(options, table):
    if not valkey_server():
        raise Unavailable("valkey-server is not installed")
    compare(options, table, "a migration, against Valkey's", valkey_server(), 0, migrate_valkey)


def sample(nodes):
    """Resident memory, memory of keys, and backlogs: megabytes of these nodes together."""
    gauges = [sum(node.metric(name) for node in nodes) / 1e6
              for name in ("ember_keyspace_memory_bytes", "ember_replication_backlog_bytes")]
    time.sleep(SAMPLE_INTERVAL)
    return sum(node.resident_mb() for node in nodes), *gauges


def move_large(cluster, source, target, slots):
    """Seconds, and the peaks of `sample`."""
    start = time.monotonic()
    job = cluster.begin_migration(range(slots), target.shard_id)
    samples = [sample([source, target])]
    while not cluster.has_ended(job) and time.monotonic() < start + LARGE_SECONDS_MAX:
        samples.append(sample([source, target]))
    cluster.finish(job, 0)
    return time.monotonic() - start, *map(max, zip(*samples))


def take_p99(visitors):
    """Milliseconds, of the commands since the last call."""
    waits = []
    for visitor in visitors:
        waits += visitor.waits
        visitor.waits = []
    return statistics.quantiles(waits, n=100)[98]


def measure_large(options, table):
    slots, rounds = options.size(MIGRATION_SLOTS, SMALL_SLOTS), []
    data = slots * LARGE_KEYS_PER_SLOT * len(LARGE_VALUE) / 1e6
    with Cluster(persistence="none") as cluster:
        # A key of each slot, then the next one of each, as clients would write them.
        load(cluster.nodes[0], ([b"SET", f"{tag}{key}".encode(), LARGE_VALUE]
                                for key in range(LARGE_KEYS_PER_SLOT) for tag in tags(slots)))
        with (Visitor(cluster.nodes, slots, "SET", [LARGE_VALUE], LARGE_PAUSE) as writer,
              Visitor(cluster.nodes, slots, "GET", [], LARGE_PAUSE) as reader):
            for turn in turns("large", options.rounds):
                nodes = alternating(cluster.nodes[:2], turn)
                for _ in range(options.size(QUIET_SAMPLES, 2)):
                    sample(nodes)
                quiet = take_p99([writer, reader])
                seconds, memory, keys, backlogs = move_large(cluster, *nodes, slots)
                wait = take_p99([writer, reader])
                report(f"  p99 of clients: {wait:.2f} ms, and {quiet:.2f} ms before")
                rounds.append(
                    (seconds, backlogs, keys / data * 100, memory / data * 100, wait / quiet * 100))
    times, backlogs, keys, memory, waits = zip(*rounds)
    table.limit(f"{data:,.0f} MB in large values, at 100 MB/s", times, " s")
    # The gauge stands at 0 on nodes that do not refresh it without replicas. That proves nothing.
    table.limit("  backlogs of both nodes", backlogs, " MB", 64 if all(backlogs) else None)
    table.limit("  keys of both nodes, of the data", keys, " %")
    table.limit("  resident memory of both nodes, of the data", memory, " %", 125)
    table.limit("  p99 of clients, of that before", waits, " %", 200)


BENCHMARK = Benchmark(
    {"reshard": measure_reshard, "migration": measure_migration, "replicated": measure_replicated,
     "valkey": measure_valkey, "large": measure_large}, optional=["valkey"], rounds=5)
