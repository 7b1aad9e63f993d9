"""At default settings, a shard with two replicas needs two copies of each write. Planned changes
must never take the second copy away, and every recovery must end with a shard that takes writes."""

import time

from Tests.System.Support.hosted import DEFAULT_REPAIR_WAIT, HostedCluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import with_archive
from Tests.System.Support.workloads import KEYS, lossless_writes
from Tests.System.Support.zones import zone_of

SPEC = "/v1/cluster/spec"
# In seconds. The replacement of a dead node may include a failover.
PLANNED_WAIT, FAILOVER_WAIT = 2, 5


def assert_writes_went_on(cluster, ledgers, step, seconds=PLANNED_WAIT):
    """Checks the time since the last call."""
    for ledger in ledgers:
        ledger.await_writes(20)
        refusals, wait = set(ledger.refusals), ledger.longest_wait
        ledger.refusals, ledger.longest_wait = set(), 0
        assert not [each for each in refusals if each.startswith("NOREPLICAS")], step
        assert wait < seconds, f"{step}: a write waited for {wait:.1f} s, after {refusals}"
    cluster.timeline.note(f"writes went on through {step}")


def copy_counts(cluster):
    return [1 + len(shard["in_sync_replica_ids"])
            for shard in cluster.list("/v1/shards", "shards") if shard["slot_count"]]


def await_whole_shards(cluster, count):
    cluster.await_shape(180)
    assert copy_counts(cluster) == [3] * count


def add_spares(cluster, ledgers, *zones):
    """A ledger follows redirections only to nodes that it knows."""
    for spare in cluster.add_spares(*zones):
        for ledger in ledgers:
            ledger.client.servers[spare.address] = spare


def drain(cluster, node):
    """As the Ansible playbook does, and without an override."""
    cluster.single_out(node)
    request = {"node_ids": [node.id], "owner": "test", "ttl_ms": 120_000}
    path = f"/v1/maintenance_windows/{cluster.post('/v1/maintenance_windows', request)['id']}"
    wait_until(lambda: cluster.get(path)["state"] == "granted", "a maintenance window", 60)
    node.stop()
    time.sleep(2)
    node.start()
    wait_until(lambda: cluster.get(path)["state"] == "ended", "the end of the window", 60)


def test_writes_go_on_through_growing_drains_a_replacement_and_shrinking():
    with HostedCluster(1, replicas=2, spares=3) as cluster, lossless_writes(cluster) as ledgers:
        assert cluster.get("/v1/cluster/config")["durability"] == "sync"
        cluster.call("PATCH", SPEC, {"shards": 2})
        await_whole_shards(cluster, 2)
        assert_writes_went_on(cluster, ledgers, "growing")

        for node in list(cluster.nodes):
            drain(cluster, node)
            assert_writes_went_on(cluster, ledgers, f"the drain of {node.address}")
        await_whole_shards(cluster, 2)

        shard_id, (primary, *_) = next(iter(cluster.shards().items()))
        members = cluster.copies(shard_id)
        add_spares(cluster, ledgers, zone_of(primary))
        cluster.lose(primary)
        wait_until(lambda: cluster.copies(shard_id) - members, "a new replica",
                   DEFAULT_REPAIR_WAIT + 30, cluster, interval=1)
        cluster.await_removal(primary)
        cluster.acknowledge_failovers()
        await_whole_shards(cluster, 2)
        assert_writes_went_on(cluster, ledgers, "the replacement of a node", FAILOVER_WAIT)

        cluster.call("PATCH", SPEC, {"shards": 1})
        await_whole_shards(cluster, 1)
        assert_writes_went_on(cluster, ledgers, "shrinking")


def choose_shard(cluster):
    """The id and the members of a shard that the quorum can do without."""
    wait_until(lambda: len(cluster.voters()) == 5, "five voters", 60)
    voters = set(cluster.voters())
    return min(cluster.shards().items(), key=lambda shard: len(voters.intersection(shard[1])))


def recover(cluster, path, body):
    """The request is refused until the cluster has noticed the loss."""
    cluster.finish(wait_until(lambda: cluster.post(path, body), "the request is accepted", 60,
                              interval=0.5))


def assert_writes_resume(cluster):
    """First with the members that are left, and then while new nodes make the shards whole."""
    with lossless_writes(cluster, seconds=40) as ledgers:
        for ledger in ledgers:
            ledger.refusals, ledger.longest_wait = set(), 0
        add_spares(cluster, ledgers, "a", "b", "c")
        wait_until(lambda: set(copy_counts(cluster)) == {3}, "two replicas in each shard",
                   DEFAULT_REPAIR_WAIT + 60, cluster, interval=1)
        assert_writes_went_on(cluster, ledgers, "the repair")


def test_writes_resume_after_an_unsafe_failover():
    with HostedCluster(2, replicas=2, spares=1) as cluster:
        shard_id, (primary, replica, stale) = choose_shard(cluster)
        stale_id = stale.id
        with cluster.single_out(stale).killed():
            wait_until(lambda: stale_id not in cluster.copies(shard_id), "a stale replica")
            wait_until(lambda: any(map(primary.takes_write, KEYS)), "a write that it lacks")
            cluster.lose(replica)
            cluster.lose(primary)
        wait_until(lambda: stale.ask("PING"), "the stale replica", process=stale)
        recover(cluster, "/v1/failovers", {"shard_id": shard_id, "mode": "unsafe"})
        assert_writes_resume(cluster)


def test_writes_resume_after_the_recovery_of_a_shard():
    with HostedCluster(2, replicas=2, spares=1) as cluster:
        shard_id, members = choose_shard(cluster)
        for node in members:
            cluster.lose(node)
        recover(cluster, "/v1/shard_recoveries", {"shard_ids": [shard_id], "source": "empty"})
        assert_writes_resume(cluster)


def test_writes_resume_after_the_recovery_of_the_quorum():
    with HostedCluster(1, replicas=2) as cluster:
        wait_until(lambda: len(cluster.voters()) == 3, "three voters", 60)
        [(primary, replica, _)] = cluster.shards().values()
        lost_ids = [primary.id, replica.id]
        cluster.lose(replica)
        cluster.lose(primary)
        recover(cluster, "/v1/quorum_recoveries", {"lost_node_ids": lost_ids})
        assert_writes_resume(cluster)


def test_writes_resume_after_the_recovery_of_the_cluster(tmp_path):
    archive = with_archive(tmp_path)
    with HostedCluster(1, replicas=2, **archive) as lost:
        lost.primary_of(KEYS[0])
        recover(lost, "/v1/backups", {})
    with HostedCluster(1, replicas=2, **archive) as cluster:
        recover(cluster, "/v1/restores", {"recover_cluster": True})
        assert cluster.primaries()[0].ask("GET", KEYS[0]) == b"1"
        assert_writes_resume(cluster)
