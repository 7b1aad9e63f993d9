"""A shard with two replicas refuses writes without its last replica, and can still promote it."""

import pytest

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import Problem


def shard_of(node):
    return node.get(f"/v1/shards/{node.shard_id}")


@pytest.fixture
def stranded():
    """A primary whose replicas have died one after the other, and two spares for the quorum."""
    with Cluster(1, replicas=2) as cluster:
        primary, first, last = cluster.nodes
        for node in cluster.add_blank(2):
            cluster.join(node)
        wait_until(lambda: all(node["raft_role"] == "voter"
                               for node in cluster.list("/v1/nodes", "nodes")), "five voters", 60)
        last_id = last.id
        assert shard_of(primary)["copy_floor"] == 2
        first.kill()
        assert primary.ask("SET", "kept", "on two disks") == b"OK"
        last.kill()
        wait_until(lambda: "NOREPLICAS" in str(primary.attempt("SET", "other", 1)), "a refusal")
        shard = shard_of(primary)
        assert (shard["in_sync_replica_ids"], shard["absent_replica_ids"]) == ([], [last_id])
        yield cluster


def test_the_absent_replica_is_promoted_when_the_primary_dies(stranded):
    primary, first, last, *_ = stranded.nodes
    assert primary.ask("GET", "kept") == b"on two disks"
    assert "2 copies; writes are refused" in stranded.emberctl("shard", "show", primary.address)
    primary.kill()
    first.start()
    last.start()
    wait_until(lambda: last.takes_write("other"), "a write on the last replica", 30)
    assert last.ask("GET", "kept") == b"on two disks"
    assert shard_of(last)["copy_floor"] == 2


def test_removing_a_replica_lowers_the_floor_and_a_new_one_raises_it(stranded):
    primary, _, _, spare, _ = stranded.nodes
    [absent] = shard_of(primary)["absent_replica_ids"]
    stranded.call("DELETE", f"/v1/nodes/{absent}")
    wait_until(lambda: primary.takes_write("other"), "a write on the primary alone")
    assert shard_of(primary)["copy_floor"] == 1
    stranded.call("PUT", f"/v1/nodes/{spare.id}/replication", {"primary_id": primary.id})
    wait_until(lambda: shard_of(primary)["copy_floor"] == 2, "a floor of two")


def test_a_shard_without_a_replica_gets_no_slots():
    with Cluster(1, replicas=2, has_spec=True) as cluster:
        [spare] = cluster.add_blank(1)
        cluster.join(spare)
        with pytest.raises(Problem, match="only while a replica is in sync"):
            cluster.begin_migration(range(10), spare.shard_id)
