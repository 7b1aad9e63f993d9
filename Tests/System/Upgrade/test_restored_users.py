"""The leader restores users from the archive, and a leader of 0.8.0 would revive revoked
credentials. So such a restore is refused until all nodes are upgraded."""

import pytest

from Tests.System.Support.servers import with_archive, with_token
from Tests.System.Support.tools import Failure
from Tests.System.Upgrade import builds
from Tests.System.Upgrade.backups import await_archive
from Tests.System.Upgrade.cluster import LEVEL, UpgradeCluster


def test_users_are_not_restored_while_a_member_runs_the_previous_release(tmp_path):
    def restore(*options):
        first.ask("DEL", "key")
        cluster.emberctl("restore", "--point", "before", "--on-conflict", "keep", *options, "--yes")
        assert first.ask("GET", "key") == b"1"

    def users():
        return {user["name"]: user["is_enabled"] for user in cluster.list("/v1/users", "users")}

    settings = with_token() | with_archive(tmp_path) | builds.previous()._asdict()
    with UpgradeCluster(1, replicas=2, **settings) as cluster:
        *upgraded, last = cluster.nodes
        for node in upgraded:
            cluster.install(builds.current(), node)
        cluster.install_cli(builds.current())
        cluster.promote(first := cluster.nodes[0])
        await_archive(cluster)
        first.ask("SET", "key", 1)
        cluster.make_token("gone", "admin")
        cluster.emberctl("restore-point", "create", "before", "--yes")
        cluster.call("DELETE", "/v1/users/gone")

        with pytest.raises(Failure, match=rf"{last.id[:7]}\w* runs release 0\.8\.0"):
            restore("--with", "users")
        assert not cluster.list("/v1/restores", "operations")
        restore("--skip", "users")
        assert "gone" not in users()

        cluster.install(builds.current(), last)
        cluster.promote(first)
        assert cluster.get(LEVEL)["level"] == 7
        restore("--with", "users")
        assert users()["gone"] is False
        assert not cluster.list("/v1/tokens", "tokens")
