"""A restore revives no credential that may have been revoked since, unless it is asked to."""

import pytest

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import Repeater, wait_until
from Tests.System.Support.servers import with_archive, with_token

FILL = "for n = 1, 10000 do redis.call('SET', KEYS[1] .. n, n) end"


def create_point(cluster, name):
    cluster.emberctl("restore-point", "create", name, "--yes")


@pytest.fixture(scope="module")
def lost(tmp_path_factory):
    """A stopped cluster. After its backups, `gone` was deleted, and `app` got another password."""
    directory = tmp_path_factory.mktemp("lost")
    settings = with_token() | with_archive(directory)
    with Cluster(1, **settings) as cluster:
        wait_until(lambda: cluster.get("/v1/archive")["windows"], "a window", 60)
        cluster.nodes[0].ask("SET", "key", 1)
        for name in ("app", "gone"):
            cluster.make_token(name, "admin")
            cluster.call("PATCH", f"/v1/users/{name}", {"passwords": ["old"]})
        cluster.emberctl("backup", "create", directory / "saved")
        backup = cluster.operate("/v1/backups", {})["id"]
        create_point(cluster, "early")
        early = cluster.get("/v1/archive")["windows"][-1]["end_at"]
        cluster.call("DELETE", "/v1/users/gone")
        cluster.call("PATCH", "/v1/users/app", {"passwords": ["new"]})
        create_point(cluster, "late")
        origin = "--from-cluster", cluster.get("/v1/cluster")["id"]
    return settings, {
        "directory": ("restore", directory / "saved"),
        "backup": ("restore", *origin, "--backup", backup),
        "point": ("restore", *origin, "--point", "early"),
        "earlier recovery": ("recover", "cluster", *origin, "--at", early),
        "recovery": ("recover", "cluster", *origin),
        "latest recovery": ("recover", "cluster", *origin, "--at", "latest"),
    }


def logins(cluster):
    """The passwords that work, and the names of the tokens."""
    pairs = [("app", "old"), ("app", "new"), ("gone", "old")]
    return ([pair for pair in pairs if cluster.nodes[0].attempt("AUTH", *pair) == b"OK"],
            [token["name"] for token in cluster.list("/v1/tokens", "tokens")])


OLDER = ["directory", "backup", "point", "earlier recovery"]


@pytest.mark.parametrize("source", OLDER)
def test_users_of_an_older_moment_come_back_disabled(lost, source):
    settings, commands = lost
    with Cluster(1, **settings) as cluster:
        output = cluster.emberctl(*commands[source], "--yes")
        assert logins(cluster) == ([], [])
        assert cluster.nodes[0].ask("GET", "key") == b"1"
        if source != "directory":
            assert "These users are disabled, and have no tokens: app, gone" in output
        cluster.emberctl("user", "update", "app", "--enable", "--yes")
        assert logins(cluster) == ([("app", "old")], [])


@pytest.mark.parametrize("source", OLDER)
def test_credentials_are_revived_on_request(lost, source):
    settings, commands = lost
    with Cluster(1, **settings) as cluster:
        cluster.emberctl(*commands[source], "--revive-credentials", "--yes")
        assert logins(cluster) == ([("app", "old"), ("gone", "old")], ["app", "gone"])


@pytest.mark.parametrize("source", ["recovery", "latest recovery"])
def test_the_recovery_of_the_latest_time_keeps_the_last_credentials(lost, source):
    settings, commands = lost
    with Cluster(1, **settings) as cluster:
        cluster.emberctl(*commands[source], "--yes")
        assert logins(cluster) == ([("app", "new")], ["app"])


def test_the_latest_time_keeps_credentials_while_the_old_cluster_still_archives(tmp_path):
    def archived_until():
        return old.get("/v1/archive")["windows"][-1]["end_at"]

    settings = with_token() | with_archive(tmp_path)
    with Cluster(1, **settings) as old, Cluster(1, **settings) as cluster:
        wait_until(lambda: old.get("/v1/archive")["windows"], "a window", 60)
        old.make_token("app", "admin")
        old.call("PATCH", "/v1/users/app", {"passwords": ["new"]})
        # With so many keys, the window advances during the plan, and again before the users are
        # restored.
        for batch in range(50):
            old.nodes[0].ask("EVAL", FILL, 1, f"{{{batch}}}")
        create_point(old, "late")
        before = archived_until()
        with Repeater(lambda: old.nodes[0].ask("INCR", "counter"), pause=0.05):
            cluster.emberctl("recover", "cluster", "--at", "latest", "--yes")
        assert archived_until() > before
        assert logins(cluster) == ([("app", "new")], ["app"])
