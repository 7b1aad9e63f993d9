"""The cluster's durability decides about fsync, and each shard says what it really promises."""

import time

from Tests.System.Support.hosted import HostedCluster
from Tests.System.Support.machines import power_cut
from Tests.System.Support.processes import wait_until
from Tests.System.Support.workloads import KEYS, Ledger


def replication(cluster):
    [shard_id] = cluster.shards()
    return cluster.get(f"/v1/shards/{shard_id}/replication")


def await_guarantee(cluster, guarantee, *modes):
    """`modes` are those of the shard's members, in alphabetical order."""
    def is_reached():
        status = replication(cluster)
        members = [status, *status["replicas"]]
        return (status["guarantee"], *sorted(each.get("persistence", "") for each in members)) == (
            guarantee, *modes)
    wait_until(is_reached, f"the guarantee {guarantee} with {modes}", 30, interval=0.02)


def cut_all_power(cluster, ledger):
    with power_cut(*cluster.nodes):
        pass
    ledger.await_writes(100, 60)


def test_a_power_cut_just_after_the_switch_to_sync_loses_nothing():
    with HostedCluster(1, 2, durability="async") as cluster:
        await_guarantee(cluster, "async", *["everysec"] * 3)
        with Ledger(cluster.nodes, KEYS[0]) as ledger:
            ledger.await_writes(200)
            cluster.configure(durability="sync")
            await_guarantee(cluster, "durable", *["always"] * 3)
            ledger.await_writes(20)
            cut_all_power(cluster, ledger)
        assert ledger.audit(cluster) == ([], 0)
        await_guarantee(cluster, "durable", *["always"] * 3)


def test_a_power_cut_just_after_the_switch_to_async_loses_only_later_writes():
    with HostedCluster(1, 2) as cluster:
        await_guarantee(cluster, "durable", *["always"] * 3)
        with Ledger(cluster.nodes, KEYS[0]) as ledger:
            ledger.await_writes(200)
            switched = time.time()
            cluster.call("PATCH", "/v1/cluster/config?override=loses_keys", {"durability": "async"})
            await_guarantee(cluster, "async", *["everysec"] * 3)
            ledger.await_writes(20)
            cut_all_power(cluster, ledger)
        lost, doubled = ledger.audit(cluster)
        assert ([when for when in lost if when < switched], doubled) == ([], 0)
        # No member's files may have claimed that they have every acknowledged write.
        assert all(each["write_loss"] != "none" for each in cluster.failovers())
        await_guarantee(cluster, "async", *["everysec"] * 3)


def test_a_member_with_its_own_option_lowers_the_guarantee_and_is_a_finding():
    with HostedCluster(1, 2) as cluster:
        [(_, replica, _)] = cluster.shards().values()
        cluster.single_out(replica).stop()
        replica.settings["persistence"] = "everysec"
        replica.start()
        await_guarantee(cluster, "sync_without_fsync", "always", "always", "everysec")
        [finding] = wait_until(lambda: cluster.findings("fsync_disabled"), "the finding", 30)
        assert (finding["subject"], finding["severity"]) == (f"node:{replica.id}", "warning")

        replica.stop()
        del replica.settings["persistence"]
        replica.start()
        await_guarantee(cluster, "durable", *["always"] * 3)
        wait_until(lambda: not cluster.findings("fsync_disabled"), "the finding ends", 30)
