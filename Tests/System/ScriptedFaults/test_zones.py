"""The loss of a zone is one finding, spares restore the copies, and its return undoes all that."""

import contextlib

import pytest

from Tests.System.Support.hosted import HostedCluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.workloads import lossless_writes
from Tests.System.Support.zones import zone_of

# In seconds.
REPAIR_WAIT = 10


def needing_attention(cluster):
    """The findings, without those that the setup of the test causes."""
    return [finding for finding in cluster.findings() if finding["severity"] != "info"
            and finding["code"] not in ("no_credentials", "lease_raised", "lease_at_risk")]


@pytest.mark.parametrize("fault", ["killed", "suspended"])
def test_a_zone_with_three_of_eight_nodes_is_lost_and_comes_back(fault):
    with HostedCluster(3, spares=2) as cluster, lossless_writes(cluster) as ledgers:
        cluster.call("PATCH", "/v1/cluster/spec", {"repair_wait_ms": REPAIR_WAIT * 1_000})
        wait_until(lambda: len(cluster.voters()) == 5, "five voters", 60)
        before = {shard: set(members) for shard, members in cluster.shards().items()}
        idle, spare = cluster.spares
        zone = zone_of(idle)
        victims = [cluster.single_out(node) for node in cluster.nodes if zone_of(node) == zone]
        assert len(victims) == 3

        with contextlib.ExitStack() as outage:
            for victim in victims:
                outage.enter_context(getattr(victim, fault)())
            wait_until(lambda: any(spare.id in cluster.copies(shard) for shard in before),
                       "the living spare has a copy", 60, cluster, interval=1)
            for ledger in ledgers:
                ledger.await_writes(50)
            cluster.assert_quiet()
            assert len(cluster.members()) == 8
            [finding] = needing_attention(cluster)
            assert finding["evidence"] == f"all 3 nodes of zone {zone} are down"
            for fact in ("has only one copy left", "needs a spare, but none is left",
                         "has all copies again"):
                assert sum(fact in each for each in finding["facts"]) == 1, finding
            assert f"\n  - {finding['facts'][0]}\n" in cluster.emberctl("findings")

        wait_until(lambda: cluster.is_spare(spare), "the spare is free", 90, cluster, interval=1)
        cluster.await_shape()
        assert {shard: set(members) for shard, members in cluster.shards().items()} == before
        assert needing_attention(cluster) == []
