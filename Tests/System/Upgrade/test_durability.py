"""A cluster of 0.8.0 keeps its settings through an upgrade, and says what it really promises.

The nodes run on real hosts, because only a power cut shows whether they fsync.
"""

import pytest

from Tests.System.Support.hosted import HostedCluster
from Tests.System.Support.machines import power_cut
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import Problem
from Tests.System.Support.tools import Failure
from Tests.System.Support.workloads import KEYS, lossless_writes
from Tests.System.Upgrade import builds
from Tests.System.Upgrade.cluster import LEVEL, UpgradeCluster


class OldCluster(HostedCluster, UpgradeCluster):
    """One shard with two replicas, which the previous release has founded."""

    def __init__(self):
        super().__init__(1, 2, **builds.previous()._asdict())

    def configuration(self):
        return self.get("/v1/cluster/config"), self.get("/v1/cluster/spec")

    def upgrade(self, *nodes, **settings):
        for node in nodes:
            node.settings |= settings
            self.install(builds.current(), self.single_out(node))

    def await_guarantee(self, guarantee, *modes):
        """`modes` are those that the primary knows of the members, in alphabetical order."""
        def reported():
            [primary] = self.primaries()
            status = primary.get(f"/v1/shards/{primary.shard_id}/replication")
            members = status, *status["replicas"]
            return status["guarantee"], *sorted(filter(None, (
                member.get("persistence") for member in members)))

        wait_until(lambda: reported() == (guarantee, *modes), f"{guarantee} with {modes}", 30)

    def finalize(self, *options):
        self.install_cli(builds.current())
        self.emberctl("upgrade", "finalize", "--yes", *options)
        assert self.get(LEVEL)["next_level"] is None

    def cut_all_power(self, ledger):
        ledger.await_writes(100)
        with power_cut(*self.nodes):
            pass
        ledger.await_writes(100, 60)
        self.await_health(120)


def check_unchanged(cluster, configuration):
    """A later release may add fields."""
    for before, now in zip(configuration, cluster.configuration()):
        assert {name: now[name] for name in before} == before


@pytest.mark.parametrize("without_replicas", ["refuse", "degrade"])
def test_a_sync_cluster_keeps_its_settings_and_starts_to_fsync(without_replicas):
    with OldCluster() as cluster:
        cluster.configure(durability="sync", sync_without_replicas=without_replicas)
        configuration = cluster.configuration()
        first, second, third = cluster.nodes
        with lossless_writes(cluster, keys=KEYS[:1]) as [ledger]:
            cluster.upgrade(first)
            cluster.promote(first)
            cluster.await_guarantee("unknown", "always")
            cluster.upgrade(second)
            cluster.await_guarantee("unknown", "always", "always")
            cluster.upgrade(third)
            cluster.await_guarantee("durable", *["always"] * 3)
            assert cluster.findings("fsync_disabled") == []
            cluster.cut_all_power(ledger)
            check_unchanged(cluster, configuration)

            cluster.finalize()
            cluster.await_guarantee("durable", *["always"] * 3)
            cluster.cut_all_power(ledger)
        check_unchanged(cluster, configuration)
        assert cluster.findings("write_loss") == []
        cluster.check_agreement()


def test_a_sync_cluster_can_go_on_without_fsync():
    with OldCluster() as cluster:
        cluster.configure(durability="sync")
        cluster.upgrade(*cluster.nodes, persistence="everysec")
        cluster.await_guarantee("sync_without_fsync", *["everysec"] * 3)
        cluster.finalize()
        cluster.await_guarantee("sync_without_fsync", *["everysec"] * 3)
        wait_until(lambda: cluster.findings("fsync_disabled"), "the finding", 30)


def upgrade_until_the_choice(cluster):
    configuration = cluster.configuration()
    first, *others = cluster.nodes
    cluster.upgrade(first)
    cluster.promote(first)
    cluster.await_guarantee("async", "everysec")
    cluster.upgrade(*others)
    cluster.await_guarantee("async", *["everysec"] * 3)

    level = cluster.get(LEVEL)
    # The emberctl of 0.8.0 cannot send the choice.
    with pytest.raises(Failure, match="durability"):
        cluster.emberctl("upgrade", "finalize", "--yes")
    with pytest.raises(Problem, match="durability"):
        cluster.call("PUT", LEVEL, {"level": level["next_level"]})
    with pytest.raises(Failure, match="--durability sync"):
        cluster.finalize()
    assert cluster.get(LEVEL)["level"] == level["level"]
    check_unchanged(cluster, configuration)
    return configuration


def test_an_async_cluster_that_chooses_async_keeps_its_settings():
    with OldCluster() as cluster, lossless_writes(cluster, keys=KEYS[:1]):
        configuration = upgrade_until_the_choice(cluster)
        cluster.finalize("--durability", "async")
        cluster.await_guarantee("async", *["everysec"] * 3)
        check_unchanged(cluster, configuration)


def test_an_async_cluster_that_chooses_sync_becomes_like_a_new_one():
    with OldCluster() as cluster, lossless_writes(cluster, keys=KEYS[:1]) as [ledger]:
        settings, spec = upgrade_until_the_choice(cluster)
        cluster.finalize("--durability", "sync")
        cluster.await_guarantee("durable", *["always"] * 3)
        cluster.cut_all_power(ledger)
        check_unchanged(
            cluster, (settings | {"durability": "sync", "sync_without_replicas": "auto"}, spec))
        assert [shard["copy_floor"] for shard in cluster.list("/v1/shards", "shards")] == [2]
        assert cluster.findings("write_loss") == []
