"""At default settings, a shard serves and fails over although its links to the leader are cut."""

import time

import pytest

from Tests.System.Support.hosted import HostedCluster
from Tests.System.Support.processes import entered, wait_until
from Tests.System.Support.tools import report
from Tests.System.Support.workloads import lossless_writes

RELAYED = "ember_bus_relayed_requests_total"


def roles(cluster, primary):
    """Returns the replica of the primary, and a leader in another shard."""
    replica = cluster.member(primary.shard_id, "replica")
    wait_until(lambda: len(cluster.voters()) == 5, "five voters", 60)
    leader = next(node for node in cluster.voters() if node not in (primary, replica))
    cluster.make_leader(leader)
    cluster.single_out(primary)
    return replica, leader


def names_links(cluster, nodes):
    text = str(cluster.findings("link_cut"))
    return all(node.address in text for node in nodes)


def relayed_requests(cluster):
    return sum(node.metric(RELAYED) for node in cluster.nodes)


@pytest.mark.parametrize(("durability", "full_coverage"),
                         [("async", "no"), ("sync", "no"), ("async", "yes")])
def test_clients_do_not_notice_that_the_leader_is_cut_off_from_their_shard(size, durability,
                                                                           full_coverage):
    with HostedCluster(durability=durability) as cluster, lossless_writes(cluster) as ledgers:
        primary = ledgers[0].owner
        replica, leader = roles(cluster, primary)
        for node in cluster.nodes:
            node.ask("CONFIG", "SET", "cluster-require-full-coverage", full_coverage)
        failovers = cluster.failovers()
        assert relayed_requests(cluster) == 0
        for members in [primary], [primary, replica]:
            with entered(leader.host.cut_from(node.host) for node in members):
                time.sleep(size(60, 12))
                assert names_links(cluster, [leader, *members])
                assert cluster.get("/v1/cluster")["health"] == "degraded"
                assert cluster.leader() is leader
            wait_until(lambda: not cluster.findings("link_cut"), "the finding ends", 15)
        assert [ledger.refusals for ledger in ledgers] == [set()] * len(ledgers)
        assert cluster.failovers() == failovers
        count = relayed_requests(cluster)
        time.sleep(5)
        assert 0 < count == relayed_requests(cluster)


@pytest.mark.parametrize("is_primary_cut", [False, True])
def test_a_replica_that_is_cut_off_from_the_leader_takes_over(is_primary_cut):
    with HostedCluster() as cluster, lossless_writes(cluster) as (ledger, *_):
        primary = ledger.owner
        replica, leader = roles(cluster, primary)
        members = [primary, replica] if is_primary_cut else [replica]
        with entered(leader.host.cut_from(node.host) for node in members):
            wait_until(lambda: names_links(cluster, members), "the finding", 20, interval=0.5)
            primary.kill()
            milliseconds = ledger.outage(primary)
            report(f"the replica took writes after {milliseconds:.0f} ms")
            assert milliseconds < 3_000
            assert ledger.owner is replica


def test_a_primary_with_a_full_disk_hands_over_through_a_relay():
    with HostedCluster() as cluster, lossless_writes(cluster) as (ledger, *_):
        primary = ledger.owner
        replica, leader = roles(cluster, primary)
        with leader.host.cut_from(replica.host):
            wait_until(lambda: names_links(cluster, [replica]), "the finding", 20, interval=0.5)
            with primary.host.full_disk():
                ledger.outage(primary, 60)
                assert ledger.owner is replica


def test_a_primary_that_is_cut_off_from_both_replicas_is_replaced():
    with HostedCluster(shards=2, replicas=2) as cluster, lossless_writes(cluster) as (ledger, *_):
        primary = ledger.owner
        members = [node for node in cluster.nodes if node.shard_id == primary.shard_id]
        replicas = [node for node in members if node is not primary]
        wait_until(lambda: len(cluster.voters()) == 5, "five voters", 60)
        cluster.make_leader(next(node for node in cluster.voters() if node not in members))
        cluster.single_out(primary)
        with entered(primary.host.cut_from(node.host) for node in replicas):
            milliseconds = ledger.outage(primary, 40)
            report(f"a replica took writes after {milliseconds:.0f} ms")
            assert milliseconds < 20_000
            successor = ledger.owner
            assert successor in replicas
            # Longer than the leader's pause between two attempts.
            time.sleep(15)
            assert ledger.owner is successor
            assert names_links(cluster, members)
