"""This build reads what every release has written, as deploy/docs/compatibility.md promises.

If a test fails, fix the code. Users have such files, so never record a release's fixtures again.
"""

import json
import re
import shutil

import pytest

from Tests.System.Compatibility.fixtures import (
    BUILDS,
    HERE,
    KEYSPACES,
    RELEASES,
    emberctl_commands,
    is_stable,
    node_settings,
    replies,
    section,
    stable_names,
)
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.servers import Node
from Tests.System.Support.tools import Failure, product, run

pytestmark = pytest.mark.ci


@pytest.fixture(params=RELEASES, ids=lambda path: path.name)
def release(request):
    return request.param


@pytest.fixture(params=[path for path in BUILDS if (path / "slots.tar.xz").exists()],
                ids=lambda path: path.name)
def build(request):
    return request.param


@pytest.fixture(params=KEYSPACES)
def keyspace(request):
    return request.param


@pytest.fixture
def files(build, keyspace, tmp_path):
    shutil.unpack_archive(build / f"{keyspace}.tar.xz", tmp_path)
    return tmp_path


@pytest.fixture
def expected(files):
    return json.loads((files / "expected.json").read_text())


@pytest.fixture
def empty_node(files, keyspace):
    with Cluster(1, keyspace=keyspace, **node_settings(files)) as cluster:
        yield cluster.nodes[0]


def check_fields(document, recorded):
    """A later release may add fields at any depth."""
    for name, value in recorded.items():
        if isinstance(value, dict):
            check_fields(document[name], value)
        else:
            assert document[name] == value, name


def check_contents(node, phase):
    assert replies(node, [command for command, _ in phase["replies"]]) == phase["replies"]
    check_fields(node.get("/v1/cluster/config"), phase["settings"])
    for user, token in phase["tokens"].items():
        assert node.get(f"/v1/users/{user}")["role"] == "viewer"
        for secret in (user, token):
            with node.connect() as client:
                client("AUTH", user, secret)
                assert client("EXISTS", f"{user}:0:string") == 1
                assert client.attempt("GET", "other").code == "NOPERM"


def test_the_first_release_has_fixtures():
    assert "0.8.0" in [path.name for path in RELEASES]


def test_no_stable_metric_command_or_option_is_removed(release):
    recorded = set((release / "names.txt").read_text().splitlines())
    assert {line.split()[0] for line in recorded} == {"metric", "ember-node", "emberctl"}
    assert sorted(recorded - stable_names()) == []


def test_a_command_is_marked_as_beta_unless_the_manual_promises_it():
    rows = re.findall(r"^\|.*\|(.*)\|$", section("compatibility.md", "### emberctl"), re.M)
    promised = {f"emberctl {name}" for name in re.findall(r"`(.*?)`", "".join(rows))}
    groups = {name.rpartition(" ")[0] for name in promised}
    unmarked = {path for path, command in emberctl_commands() if is_stable(command)}
    assert unmarked == promised | groups


def test_a_node_starts_on_the_data_directory(files, expected):
    with Node(data_dir=files / "data", **node_settings(files)) as node:
        node.wait()
        assert node.get("/v1/nodes/self")["id"] == expected["node_id"]
        check_fields(node.get("/v1/cluster"),
                     {"id": expected["cluster_id"], "feature_level": expected["feature_level"]})
        check_fields(node.get("/v1/cluster/spec"), expected["spec"])
        check_contents(node, expected["late"])
        assert node.takes_write("new")


@pytest.mark.parametrize("choice, without_replicas", [("sync", "auto"), ("async", "refuse")])
def test_a_cluster_of_the_first_release_stays_async_until_it_chooses(choice, without_replicas,
                                                                     tmp_path):
    shutil.unpack_archive(HERE / "0.8.0/slots.tar.xz", tmp_path)
    expected = json.loads((tmp_path / "expected.json").read_text())
    with Node(data_dir=tmp_path / "data", durability="sync", **node_settings(tmp_path)) as node:
        node.wait()
        with pytest.raises(Failure, match="--durability sync"):
            node.emberctl("upgrade", "finalize", "--yes")
        check_fields(node.get("/v1/cluster"), {"feature_level": 7, "durability": "async"})
        node.emberctl("upgrade", "finalize", "--durability", choice, "--yes")
        node.kill()
        node.start()
        node.wait()
        assert node.get("/v1/cluster")["feature_level"] > 7
        check_fields(node.get("/v1/cluster/config"),
                     {"durability": choice, "sync_without_replicas": without_replicas})
        check_contents(node, expected["late"])
        assert node.takes_write("new")


def test_the_backup_in_a_directory_is_restored(files, expected, empty_node):
    run(product("emberctl"), "backup", "verify", files / "backup")
    empty_node.emberctl("restore", files / "backup", "--revive-credentials", "--yes")
    check_contents(empty_node, expected["late"])
    assert empty_node.get("/v1/cluster")["durability"] == "sync"


def test_the_backup_in_the_archive_is_restored(expected, empty_node):
    empty_node.emberctl("restore", "--from-cluster", expected["cluster_id"],
                        "--backup", expected["backup_id"], "--revive-credentials", "--yes")
    check_contents(empty_node, expected["early"])


def test_the_archived_writes_are_replayed(expected, empty_node):
    empty_node.emberctl("restore", "--from-cluster", expected["cluster_id"], "--point", "late",
                        "--revive-credentials", "--yes")
    check_contents(empty_node, expected["late"])
