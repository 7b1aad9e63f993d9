"""A cluster of 5dd1be41 moves to this build by the steps that the changelog gives."""

import signal

from Tests.System.Support.processes import end
from Tests.System.Upgrade import builds
from Tests.System.Upgrade.application import running_application
from Tests.System.Upgrade.backups import (
    await_archive, back_up, restore_elsewhere, restore_in_place, secured_settings, verify)
from Tests.System.Upgrade.cluster import LEVEL, UpgradeCluster


class OldestCluster(UpgradeCluster):
    """That API has other names for the nodes of a bootstrap and of a maintenance window."""

    def post(self, path, body=None):
        names = {"addresses": "nodes", "node_ids": "nodes"}
        if body and self.nodes[0].program != builds.current().program:
            body = {names.get(name, name): value for name, value in body.items()}
        return super().post(path, body)


def test_the_cluster_keeps_its_keys_users_and_archive(tmp_path):
    old, new = builds.built_from(builds.OLDEST_RELEASE), builds.current()
    settings = secured_settings(tmp_path) | old._asdict()
    with OldestCluster(replicas=1, durability="sync", **settings) as cluster:
        await_archive(cluster)
        with running_application(cluster) as application:
            # The Raft log gets a restore and a maintenance window, whose entries have changed.
            cluster.restore_one_key(cluster.nodes[0], "key")
            cluster.install(old, cluster.nodes[-1])
            before = back_up(cluster, tmp_path / "before")

            end(cluster.nodes, signal.SIGTERM)
            for node in cluster.nodes:
                node.program = new.program
                node.start()
            cluster.install_cli(new)
            for node in cluster.nodes:
                node.await_start()
            cluster.await_health()

            application.await_writes()
            await_archive(cluster)
            verify(cluster, before)
            cluster.emberctl("upgrade", "finalize", "--yes")
            assert cluster.get(LEVEL)["next_level"] is None
            after = back_up(cluster, tmp_path / "after")
        cluster.check_agreement()
        application.check(cluster.nodes)
        restore_elsewhere(cluster, application, before, new)
        restore_in_place(cluster, application, after.point)
