"""Primaries whose hosts lose their network link, for the benchmark `failovers`.

One client writes on the host that is cut off, and another one on a host of its own.
"""

import statistics
import time

from Tests.Benchmarks.benchmark import turns
from Tests.System.Support.cluster import Cluster, PeerCluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.workloads import KEYS, Writer

PAUSE = 0.001
# How long the client that measures the outage waits for a reply. It limits how exact that is.
OUTSIDE_TIMEOUT = 0.02
SHORT_LEASE_MS = 450
# Medians at that lease, in milliseconds.
FOLLOWER_BAR, FOLLOWER_AIM, LEADER_BAR = 700, 500, 1_200


class LocalWriter(Writer):
    """Writes to one node, from that node's host."""

    def run(self):
        with self.client.server.host.visited():
            super().run()


def cut(cluster, key):
    """Returns the milliseconds without a primary, and whether two took writes at one time."""
    with Writer(cluster.nodes, key, PAUSE, OUTSIDE_TIMEOUT) as outside:
        outside.await_writes(1)
        [lost] = outside.first
        with LocalWriter([lost], key, PAUSE) as inside:
            inside.await_writes(1)
            with lost.host.cut_off():
                outage = outside.outage(lost, 60)
                time.sleep(2)  # Long enough for a lease that should have ended.
    [successor] = set(outside.first) - {lost}
    return outage, inside.last[lost].sent >= outside.first[successor].acknowledged


def cut_repeatedly(options, choose_key, **settings):
    """The outages, and how often two nodes took writes at one time."""
    results = []
    with Cluster(replicas=1, has_hosts=True, **settings) as cluster:
        for turn in turns("cut", options.rounds):
            results.append(cut(cluster, choose_key(cluster, turn)))
            cluster.await_health()
            cluster.acknowledge_failovers()
    outages, doubles = zip(*results)
    return outages, sum(doubles)


def measure_cuts(options, table):
    outages, doubles = cut_repeatedly(options, lambda _, turn: KEYS[turn % len(KEYS)])
    table.limit("primary cut off by its link: p50", statistics.median(outages), " ms")
    table.limit("primary cut off by its link: all", outages, " ms", 3_000)
    table.zero("  two nodes that took writes at one time", doubles)


def measure_cuts_of_peer(options, table):
    """Each shard is cut off once, because a peer delays a second failover of the same shard."""
    for timeout in (15_000, 500):
        outages = []
        with PeerCluster(replicas=1, has_hosts=True, program=options.redis,
                         cluster_node_timeout=timeout) as cluster:
            for key in KEYS[:options.rounds]:
                outages.append(cut(cluster, key)[0])
                cluster.await_health()
        what = f"redis-server, node timeout {timeout} ms, cut off"
        table.limit(f"{what}: p50", statistics.median(outages), " ms")
        table.limit(f"{what}: all", outages, " ms")


def key_of_follower(cluster, turn):
    others = [key for key in KEYS if cluster.primary_of(key) is not cluster.leader()]
    return others[turn % len(others)]


def key_of_leader(cluster, _):
    def led():
        return [key for key in KEYS if cluster.primary_of(key) is cluster.leader()]

    if not led():
        cluster.leader().attempt("CLUSTER FAILOVER")
        wait_until(led, "the leader becomes a primary")
        cluster.await_health()
    return led()[0]


def measure_short_lease(options, table):
    for who, choose_key, bar in (("primary", key_of_follower, FOLLOWER_BAR),
                                 ("leader", key_of_leader, LEADER_BAR)):
        outages, doubles = cut_repeatedly(options, choose_key, lease_ms=SHORT_LEASE_MS)
        what, median = f"lease of {SHORT_LEASE_MS} ms, {who} cut off", statistics.median(outages)
        table.limit(f"{what}: p50", median, " ms", bar)
        if who == "primary":
            table.limit("  the aim", median, " ms", FOLLOWER_AIM)
        table.limit(f"{what}: all", outages, " ms")
        table.zero("  two nodes that took writes at one time", doubles)
