"""Disks that are full, stall, do not flush or lose power, at default settings."""

import contextlib
import time

import pytest
import redis

from Tests.System.Support.hosted import DEFAULT_REPAIR_WAIT, HostedCluster, write_megabytes
from Tests.System.Support.machines import UNFLUSHED_SECONDS, power_cut
from Tests.System.Support.processes import entered, wait_until
from Tests.System.Support.tools import report
from Tests.System.Support.workloads import KEYS, Ledger, lossless_writes


def await_replacement(cluster, primary, replica, seconds):
    [spare] = cluster.spares
    cause = wait_until(lambda: cluster.impairment(replica), "an impaired replica", 30, interval=0.2)
    assert cause in ("disk_full", "out_of_sync")
    wait_until(lambda: cluster.shards()[primary.shard_id] == [primary, spare],
               "the spare replaces the replica", seconds, cluster, interval=1)
    assert spare.id in cluster.copies(primary.shard_id)


def test_a_shard_that_refuses_writes_replaces_its_full_replica_without_the_repair_wait():
    with HostedCluster(1, spares=1) as cluster:
        cluster.configure(sync_without_replicas="refuse")
        [(primary, replica)] = cluster.shards().values()
        with lossless_writes(cluster) as (ledger, *_), cluster.single_out(replica).host.full_disk():
            await_replacement(cluster, primary, replica, DEFAULT_REPAIR_WAIT / 2)
            ledger.await_writes(100)


def test_a_replica_without_room_for_the_keys_is_replaced():
    with HostedCluster(1, spares=1) as cluster, lossless_writes(cluster) as (ledger, *_):
        [(primary, replica)] = cluster.shards().values()
        with cluster.single_out(replica).host.full_disk(free_bytes=100_000_000):
            count = write_megabytes(primary, KEYS[0], 70)
            await_replacement(cluster, primary, replica, DEFAULT_REPAIR_WAIT + 30)
        cluster.single_out(primary).kill()
        ledger.outage(primary)
        assert ledger.owner.ask("DBSIZE") > count


def test_a_primary_with_a_stalled_disk_loses_its_shard():
    with HostedCluster(1, spares=1) as cluster, lossless_writes(cluster) as (ledger, *_):
        primary = cluster.single_out(ledger.owner)
        with primary.host.stalled_disk():
            ledger.outage(primary)


def test_a_former_primary_whose_fsync_hangs_sends_clients_to_its_successor():
    with HostedCluster(1, spares=1) as cluster, lossless_writes(cluster) as (ledger, *_):
        [(primary, replica)] = cluster.shards().values()
        with cluster.single_out(primary).host.hanging_fsync():
            wait_until(lambda: ledger.owner is replica, "the handover", 30)
            wait_until(lambda: primary.ask("CLUSTER", "SLOTS") == replica.ask("CLUSTER", "SLOTS"),
                       "the current slot map", 10)
            with pytest.raises(redis.ResponseError, match=replica.address):
                primary.ask("GET", KEYS[0])
            [shard_id] = cluster.shards()
            assert primary.get(f"/v1/shards/{shard_id}")["primary_id"] == replica.id


def test_the_leader_reports_hanging_disks_of_most_voters_although_it_cannot_commit():
    with HostedCluster(1, spares=1) as cluster:
        [(primary, replica)] = cluster.shards().values()
        [leader] = cluster.spares
        cluster.make_leader(leader)
        with (Ledger(cluster.nodes, KEYS[0]), primary.host.hanging_fsync(),
              replica.host.hanging_fsync()):
            wait_until(lambda: leader.get("/v1/cluster")["health"] != "healthy",
                       "the leader's verdict", 20, interval=0.5)


def assert_kept_until(moment, ledger, cluster):
    cluster.wait()
    lost, doubled = ledger.audit(cluster)
    assert min(ledger.kept.values()) < moment, "no write is old enough to prove anything"
    assert ([when for when in lost if when < moment], doubled) == ([], 0)


@pytest.mark.parametrize("persistence", ["everysec", "always"])
def test_a_hanging_fsync_is_reported_before_the_power_fails(persistence):
    with HostedCluster(1, 0, persistence=persistence) as cluster:
        [node] = cluster.nodes
        with contextlib.ExitStack() as outage, Ledger(cluster.nodes, KEYS[0]) as ledger:
            time.sleep(2 * UNFLUSHED_SECONDS)
            began = time.time()
            with node.host.hanging_fsync():
                wait_until(lambda: any("fsync" in finding["evidence"]
                                       for finding in cluster.findings("node_impaired")),
                           "a finding about the fsync", 12, interval=0.5)
                assert cluster.get("/v1/cluster")["health"] != "healthy"
                outage.enter_context(power_cut(node))
        assert_kept_until(time.time() if persistence == "always" else began - UNFLUSHED_SECONDS,
                          ledger, cluster)


@pytest.mark.parametrize("persistence", ["everysec", "always"])
def test_a_power_cut_of_all_machines_loses_only_what_the_manual_says(persistence):
    with HostedCluster(1, spares=1, persistence=persistence) as cluster:
        with Ledger(cluster.nodes, KEYS[0]) as ledger:
            time.sleep(2 * UNFLUSHED_SECONDS)
            began = time.time()
            with power_cut(*cluster.nodes):
                pass
            ledger.await_writes(100, 60)
        assert_kept_until(time.time() if persistence == "always" else began - UNFLUSHED_SECONDS,
                          ledger, cluster)


def test_a_primary_that_loads_for_longer_than_the_restart_wait_keeps_its_shard():
    with HostedCluster(1, spares=1, durability="async") as cluster:
        [(primary, replica)] = cluster.shards().values()
        cluster.single_out(primary)
        cluster.single_out(replica)
        write_megabytes(primary, KEYS[0], 30)
        assert primary.ask("WAIT", 1, 10_000) == 1
        replica.kill()
        primary.ask("SET", KEYS[0], "written alone")
        primary.kill()
        with primary.host.slow_reads(400):
            began = time.time()
            primary.start()
            replica.start()
            cluster.wait(seconds=120)
        assert cluster.shards()[primary.shard_id][0] is primary
        assert primary.ask("GET", KEYS[0]) == b"written alone"
        assert time.time() - began > 20, "the load was too short to prove anything"


@pytest.mark.parametrize(("replicas", "without_replicas"), [(1, "degrade"), (2, "refuse")])
def test_writes_do_not_wait_for_a_slow_replica_that_they_can_do_without(replicas, without_replicas):
    with HostedCluster(1, replicas, persistence="always") as cluster:
        cluster.configure(durability="sync", sync_without_replicas=without_replicas)
        [(primary, *_, slow)] = cluster.shards().values()
        cluster.make_leader(primary)
        everybody = cluster.copies(primary.shard_id)
        with lossless_writes(cluster) as (ledger, *_):
            with cluster.single_out(slow).host.slow_disk(130):
                wait_until(lambda: cluster.copies(primary.shard_id) == everybody - {slow.id},
                           "the slow replica leaves the set", 30, interval=0.5)
                ledger.await_writes(1_000)
                assert slow.id not in cluster.copies(primary.shard_id)
            wait_until(lambda: cluster.copies(primary.shard_id) == everybody,
                       "the replica returns", 30, interval=0.5)


def test_no_replica_leaves_the_set_when_all_disks_are_slow():
    with HostedCluster(1, 2, persistence="always") as cluster:
        cluster.configure(durability="sync", sync_without_replicas="degrade")
        [(primary, *_)] = cluster.shards().values()
        everybody = cluster.copies(primary.shard_id)
        with (lossless_writes(cluster, timeout=5),
              entered(node.host.slow_disk(130) for node in cluster.nodes)):
            for _ in range(125):
                assert cluster.copies(primary.shard_id) == everybody
                time.sleep(0.2)
            assert all(map(cluster.impairment, cluster.nodes))
        assert cluster.shards()[primary.shard_id][0] is primary


def write_rate(ledger, seconds):
    before = ledger.writes
    time.sleep(seconds)
    return (ledger.writes - before) / seconds


@pytest.mark.parametrize(("replicas", "is_leader"), [(1, False), (2, False), (2, True)])
def test_a_shard_regains_its_write_rate_soon_after_a_replica_gets_a_slow_fsync(replicas, is_leader):
    with HostedCluster(1, replicas) as cluster:
        [(primary, *_, slow)] = cluster.shards().values()
        cluster.make_leader(slow if is_leader else primary)
        # The pause sets the rate, so that other load on this machine changes it little.
        with lossless_writes(cluster, keys=KEYS[:1], timeout=5, pause=0.02) as [ledger]:
            former = write_rate(ledger, 5)
            with cluster.single_out(slow).host.slow_fsync(400):
                began = time.time()
                wait_until(lambda: write_rate(ledger, 1) >= 0.8 * former, "the former rate", 15)
                recovery = time.time() - began
                lasting = write_rate(ledger, 15)
        report(f"{former:.0f} writes/s are back after {recovery:.1f} s, and stay at {lasting:.0f}")
        assert recovery <= 15
        assert lasting >= 0.8 * former


@pytest.mark.parametrize("replicas", [1, 2])
def test_nobody_leaves_the_set_or_fails_over_when_every_fsync_is_slow(replicas):
    with HostedCluster(1, replicas) as cluster:
        [(primary, *_)] = cluster.shards().values()
        everybody, before = cluster.copies(primary.shard_id), cluster.failovers()
        with (lossless_writes(cluster, timeout=5) as ledgers,
              entered(node.host.slow_fsync(400) for node in cluster.nodes)):
            for _ in range(200):
                assert cluster.copies(primary.shard_id) == everybody
                time.sleep(0.2)
        assert cluster.failovers() == before
        assert [ledger.refusals for ledger in ledgers] == [set()] * len(ledgers)
