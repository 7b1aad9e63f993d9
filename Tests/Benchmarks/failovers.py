"""How long clients cannot write when a primary goes, on three shards of two nodes. A client writes
one key of each shard every 5 ms. An outage lasts from the last write that the old primary
acknowledged to the first one that another node acknowledges. A round is one failure.
Clusters have the default durability, sync, unless a part says otherwise.

  killed       kill -9 of a primary
  crashed      a trap and kill -9 of a primary with 1 GB of keys, with core dumps allowed
  busy         killed, stopped and leader, beside two busy loops
  unwitnessed  killed, without the witness
  stopped      a primary is stopped with SIGSTOP
  cut          the primary's host loses its network link; it needs root
  lease        the same at a lease of 450 ms, of the Raft leader and of another primary
  baseline     killed, and cut with and without the leader, beside the build that
               BASELINE=/path/to/ember-node names, both in sync; each may take a tenth longer
  leader       the Raft leader and another primary are killed together
  async        killed, stopped and leader, with durability async
  stalls       sync: a replica is killed or stopped
  handovers    CLUSTER FAILOVER, while clients count; no increment may be lost
  redis        redis-server loses a primary, at three node timeouts
  redis-cut    its primary's host loses its network link, at two node timeouts; it needs root
  sentinel     kill -9 to the next write of redis-py's Sentinel client, on three nodes with the
               keyspace databases; beside Redis with three sentinels at down-after-milliseconds 1000
  rates        writes with a replica and without one, async and sync, beside redis-server
"""

import functools
import statistics
import time

from Tests.Benchmarks.benchmark import Benchmark, baseline, in_turn
from Tests.Benchmarks.crashes import measure_crashes
from Tests.Benchmarks.cuts import (
    cut_repeatedly, key_of_follower, key_of_leader, measure_cuts, measure_cuts_of_peer,
    measure_short_lease)
from Tests.System.Support.cluster import SHARDS, Cluster, PeerCluster
from Tests.System.Support.processes import HOST, Process, end, entered, wait_until
from Tests.System.Support.resp import SentinelClient, request_rate
from Tests.System.Support.servers import Peer, PeerSentinel
from Tests.System.Support.tools import Failure, report
from Tests.System.Support.workloads import Writer, writers

# Milliseconds without writes: the median, and the longest.
BARS = {"killed": (200, 1_500), "stopped": (2_000, 3_000)}
COUNTERS_PER_SHARD = 334


def show(table, what, outages, middle_bar=None, worst_bar=None):
    table.limit(f"{what}: p50", statistics.median(outages), " ms", middle_bar)
    table.limit(f"{what}: all", outages, " ms", worst_bar)


def absent(node, how):
    return node.killed() if how == "killed" else node.suspended()


def lose_repeatedly(how, options, durability=None, **settings):
    outages = []
    with (Cluster(replicas=1, durability=durability, **settings) as cluster,
          writers(cluster.nodes) as threads):
        for turn in range(options.rounds):
            writer = threads[turn % SHARDS]
            with absent(lost := writer.owner, how):
                outages.append(writer.outage(lost))
                time.sleep(1 if how == "killed" else 0)
            cluster.await_health()
            cluster.acknowledge_failovers()
    return outages


def measure_losses(how, options, table, what="primary {}", bars=None, **settings):
    show(table, what.format(how), lose_repeatedly(how, options, **settings), *bars or BARS[how])


def measure_beside_baseline(options, table):
    if not baseline():
        raise Failure("the part baseline needs BASELINE=/path/to/ember-node")
    failures = {
        "primary killed": lambda build: lose_repeatedly("killed", options, **build),
        "primary cut off": lambda build: cut_repeatedly(options, key_of_follower, **build)[0],
        "leader cut off": lambda build: cut_repeatedly(options, key_of_leader, **build)[0]}
    for what, outages in failures.items():
        ours, theirs = ([statistics.median(outages(build | {"durability": "sync"}))]
                        for build in ({}, baseline()))
        table.compare(f"{what}: p50 beside the baseline, ms", ours, theirs, False, 0.91)


def measure_leader(options, table, what="leader and primary killed", durability=None):
    outages = []
    with Cluster(replicas=1, durability=durability) as cluster, writers(cluster.nodes) as threads:
        for _ in range(options.rounds):
            leader, replicas = cluster.leader(), cluster.replicas()
            # With its replica, a shard would lose everything.
            victim = next(thread.owner for thread in threads
                          if leader not in (thread.owner, replicas[thread.owner]))
            lost = {thread: thread.owner for thread in threads if thread.owner in (leader, victim)}
            end([leader, victim])
            outages.append(max(thread.outage(node) for thread, node in lost.items()))
            time.sleep(1)
            leader.start()
            victim.start()
            cluster.await_health()
    show(table, what, outages, None, 3_000)


def measure_each_failure(what, durability, options, table):
    for how in BARS:
        measure_losses(how, options, table, what + ", primary {}", durability=durability)
    measure_leader(options, table, f"{what}, leader and primary killed", durability)


def measure_busy(options, table):
    with entered(Process("busy loop", "sh", "-c", "while :; do :; done") for _ in range(2)):
        measure_each_failure("busy machine", None, options, table)


def measure_stalls(options, table):
    """How long writes in `sync` wait for a replica that is gone."""
    stalls = {"killed": [], "stopped": []}
    with (Cluster(replicas=1, durability="sync") as cluster,
          writers(cluster.nodes, timeout=10) as threads):
        for turn in range(options.rounds):
            writer = threads[turn % SHARDS]
            for how, found in stalls.items():
                replica = cluster.replicas()[writer.owner]
                writer.longest_wait = 0
                with absent(replica, how):
                    writer.await_writes(11)
                    found.append(writer.longest_wait * 1e3)
                cluster.await_health()
    show(table, "sync, replica killed", stalls["killed"], None, 300)
    show(table, "sync, replica stopped", stalls["stopped"], None, 1_500)


class Counters(Writer):
    """Increments the counters of one slot in turn."""

    def __init__(self, servers, key):
        super().__init__(servers, key, pause=0.001, timeout=10)
        self.names = [f"{{{key}}}{number}" for number in range(COUNTERS_PER_SHARD)]
        self.counts = [0] * COUNTERS_PER_SHARD

    def command(self):
        return "INCR", self.names[self.writes % COUNTERS_PER_SHARD]

    def note_success(self):
        self.counts[self.writes % COUNTERS_PER_SHARD] += 1

    def wrong_increments(self):
        return sum(abs(int(value or 0) - count)
                   for value, count in zip(self.owner.ask("MGET", *self.names), self.counts))


def measure_handovers(options, table):
    for durability in ("async", "sync"):
        waits = []
        with Cluster(replicas=1, durability=durability) as cluster:
            with writers(cluster.nodes, Counters) as threads:
                for turn in range(options.size(50, 2)):
                    writer = threads[turn % SHARDS]
                    cluster.await_health()
                    writer.longest_wait = 0
                    replica = cluster.replicas()[writer.owner]
                    replica.ask("CLUSTER FAILOVER")
                    wait_until(lambda: writer.owner is replica, "the replica takes over")
                    time.sleep(0.1)
                    waits.append(writer.longest_wait * 1e3)
            wrong = sum(thread.wrong_increments() for thread in threads)
        refusals = set().union(*(thread.refusals for thread in threads))
        for text in refusals:
            report(f"handovers: refused: {text}")
        table.limit(f"{durability}, {len(waits)} handovers: longest wait, p50",
                    statistics.median(waits), " ms", 15)
        table.limit("  the longest", max(waits), " ms")
        table.zero("  increments lost or doubled", wrong)
        table.zero("  errors beyond redirects", len(refusals))


def measure_redis(options, table):
    for timeout in (15_000, 2_000, 500):
        outages = []
        with (PeerCluster(replicas=1, program=options.redis, cluster_node_timeout=timeout) as redis,
              writers(redis.nodes) as threads):
            for writer in threads[:options.rounds]:
                with (lost := writer.owner).killed():
                    outages.append(writer.outage(lost, 60))
                redis.await_health()
        show(table, f"redis-server, node timeout {timeout} ms, killed", outages)


def sentinel_outage(servers, sentinels):
    """Kills the primary once. Returns the milliseconds to the next write, and the lost server."""
    writer = Writer(servers, "key")
    writer.client = SentinelClient(servers, sentinels, timeout=1)
    with writer:
        writer.await_writes(20)
        lost, start = writer.owner, time.monotonic()
        lost.kill()
        writer.outage(lost, 60)
        return (writer.first[writer.owner].acknowledged - start) * 1e3, lost


def redis_sentinel_outage(options):
    """On new servers, because a Sentinel pauses between two failovers."""
    peer = functools.partial(Peer, options.redis, cluster_enabled="no")
    with (peer() as primary,
          entered(peer(replicaof=f"{HOST} {primary.port}") for _ in range(2)) as replicas):
        wait_until(lambda: all(replica.is_linked() for replica in replicas), "two replicas")
        with entered(PeerSentinel(primary, quorum=2) for _ in range(3)) as sentinels:
            wait_until(lambda: all(one.knows(2, 2) for one in sentinels), "a quorum", 30)
            return sentinel_outage([primary, *replicas], [one.endpoint for one in sentinels])[0]


def measure_sentinel(options, table):
    ours = []
    with Cluster(1, 2, keyspace="databases", has_sentinels=True) as cluster:
        for _ in range(options.rounds):
            outage, lost = sentinel_outage(cluster.nodes, cluster.sentinels())
            ours.append(outage)
            lost.start()
            cluster.await_health()
            cluster.acknowledge_failovers()
    theirs = [redis_sentinel_outage(options) for _ in range(options.rounds)]
    table.compare("kill -9 to a Sentinel client's next write, ms", ours, theirs, False, 10)
    show(table, "  ember-node", ours)
    show(table, "  Redis with Sentinel", theirs)


def compare_rates(options, table, servers, persistence):
    """`servers` are ours with and without a replica, and then theirs."""
    for pipeline, count in ((1, 80_000), (16, 800_000)):
        what = f"SET with a replica / without, {persistence}, P={pipeline}"
        rates = in_turn(what, options.rounds + 1, servers, lambda server: request_rate(
            server.port, count // options.size(1, 20), "-t", "set", pipeline=pipeline))
        # The first round fills the stores.
        ours, theirs = ([a / b for a, b in zip(rates[replicated], rates[alone])][1:]
                        for replicated, alone in (servers[:2], servers[2:]))
        table.compare(what, ours, theirs, True, 0.95)


def compare_durability(options, table, cluster):
    def rate(durability):
        cluster.configure(durability=durability)
        return request_rate(cluster.ports[0], options.size(400_000, 20_000), "-t", "set",
                            pipeline=16)

    rates = in_turn("durability", options.rounds, ("async", "sync"), rate)
    table.compare("SET, P=16: sync / async", rates["sync"], rates["async"], True, 0.5)


def measure_rates(options, table):
    for persistence in ("none", "everysec"):
        peer = functools.partial(Peer, options.redis, cluster_enabled="no",
                                 appendonly="no" if persistence == "none" else "yes")
        with (Cluster(1, 1, durability="async", persistence=persistence) as pair,
              Cluster(1, durability="async", persistence=persistence) as single,
              peer() as primary, peer() as replica, peer() as alone):
            replica.ask("REPLICAOF", *primary.endpoint)
            wait_until(lambda: "state=online" in primary.info().get("slave0", ""), "a replica")
            compare_rates(options, table, [pair.nodes[0], single.nodes[0], primary, alone],
                          persistence)
            if persistence == "none":
                compare_durability(options, table, pair)


BENCHMARK = Benchmark(
    {"killed": functools.partial(measure_losses, "killed"),
     "crashed": measure_crashes,
     "busy": measure_busy,
     "unwitnessed": functools.partial(measure_losses, "killed", what="primary {}, no witness",
                                      bars=(2_000, None), witness="no"),
     "stopped": functools.partial(measure_losses, "stopped"),
     "cut": measure_cuts, "lease": measure_short_lease, "baseline": measure_beside_baseline,
     "leader": measure_leader,
     "async": functools.partial(measure_each_failure, "async", "async"),
     "stalls": measure_stalls, "handovers": measure_handovers, "redis": measure_redis,
     "redis-cut": measure_cuts_of_peer, "sentinel": measure_sentinel, "rates": measure_rates},
    optional=["cut", "lease", "baseline", "redis-cut"], rounds=20)
