"""This build opens the cluster that each scenario has left, and goes on where it stopped.

If a test fails, fix the code. Users have such files, so never record a fixture again.
"""

import concurrent.futures
import json
import shutil
import tarfile

import pytest

from Tests.System.Compatibility import replies
from Tests.System.Compatibility.comparison import differences
from Tests.System.Compatibility.driver import ALL_RISKS, Driver
from Tests.System.Compatibility.fixtures import BUILDS
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.machines import fault_library
from Tests.System.Support.processes import wait_until
from Tests.System.Support.resp import SLOTS
from Tests.System.Support.servers import with_token

pytestmark = pytest.mark.ci

IN_LOG, IN_SNAPSHOT = ([tarball for build in BUILDS for tarball in sorted(build.glob(pattern))]
                       for pattern in ("*-log.tar.xz", "*-snapshot.tar.xz"))
# A reopened cluster mostly waits for its election and its leases, so several run side by side.
CLUSTER_LIMIT = 10


def name_of(tarball):
    return f"{tarball.parent.name}/{tarball.name}"


def unpack(tarball, files):
    """Returns the contents of expected.json."""
    shutil.unpack_archive(tarball, files)
    return json.loads((files / "expected.json").read_text())


def has_backup_directory(tarball):
    with tarfile.open(tarball) as packed:
        return "./backup" in packed.getnames()


def check_replies(cluster, recorded):
    def has_caught_up():
        cluster.check()
        summary = cluster.get("/v1/cluster")
        return not summary["is_stale"] and summary["revision"] >= revision

    revision = recorded["/v1/cluster"]["revision"]
    wait_until(has_caught_up, "node 1 has applied its log", 120, interval=0.5)
    found = differences(replies.documents(cluster), recorded)
    assert not found, "\n".join(found)


def end_operations(cluster, identities):
    """A restore succeeds. An import or an export does not outlive its process. All others still
    wait for an operator, and the newest is cancelled first, so that no other can go on."""
    for job in (cluster.operation({"id": identity}) for identity in identities):
        if job["kind"] == "restore":
            cluster.finish(job, 120)
        elif job["kind"] in ("import", "export"):
            cluster.await_state(job, "failed")
        else:
            assert job["state"] == "running", job
            cluster.cancel(job)
    if identities:
        cluster.reopen_slots()


def await_primaries(cluster):
    """`emberctl wait` would also wait for the nodes that some scenarios have lost for good."""
    def is_served():
        return cluster.get("/v1/cluster")["slots_served"] == SLOTS and all(
            primary.read("/role/primary") for primary in cluster.serving())

    wait_until(is_served, "all slots are served", 120, interval=0.2)


def check_users(cluster, tokens):
    """Each user has a password and a function of the same name, and may read one key."""
    for user, token in tokens.items():
        assert cluster.serving()[0].ask("FCALL", user, 0) == user.encode()
        for secret in (user, token):
            with cluster.nodes[0].connect() as client:
                client("AUTH", user, secret)
                assert client.attempt("GET", "other").code == "NOPERM"


def restore(cluster, request):
    """Returns the operation, after it has restored into an emptied cluster."""
    cluster.flush()
    return cluster.operate(f"/v1/restores?{ALL_RISKS}", request)


def has_gap(recorded):
    """A shard that has stalled for minutes, or whose keys are lost, ends the restorable window."""
    return recorded["/v1/cluster"]["archive"]["state"] != "ok" or any(
        job["kind"] == "shard_recovery" for job in recorded["/v1/operations"].values())


def check_archiving(cluster, recorded):
    """A later write is restored from an old backup, the old segments and the new ones."""
    # After a gap, a restore point needs the new backup with which the next window begins.
    if has_gap(recorded):
        cluster.await_window()
    cluster.client()("SET", "upgraded", "yes")
    keys = cluster.keys()
    cluster.create_point("upgraded")
    archive = cluster.get("/v1/archive")
    assert archive["state"] == "ok"
    job = restore(cluster, {"point": "upgraded"})
    assert cluster.keys() == keys
    starts = [window["start_at"] for window in archive["windows"]]
    start = recorded["/v1/cluster"]["archive"]["window_start_at"]
    assert start in starts
    if not has_gap(recorded):
        assert starts[-1] == start
        assert job["archive"]["backup_id"] in recorded["/v1/backups"]


def check_backups(cluster, expected):
    """The old backups and restore points are restored, also after a new backup."""
    cluster.operate("/v1/backups", {})
    for name, moment in expected["moments"].items():
        restore(cluster, moment["request"])
        assert cluster.keys() == moment["keys"], name


def check_fixture(tarball, files):
    expected = unpack(tarball, files)
    layout = expected["layout"]
    with Driver(files, layout["network"], layout["keyspace"]) as cluster:
        cluster.reopen(layout)
        check_replies(cluster, expected["documents"])
        end_operations(cluster, expected["unfinished"])
        await_primaries(cluster)
        assert cluster.keys() == expected["keys"]
        check_users(cluster, expected["tokens"])
        check_archiving(cluster, expected["documents"])
        # The other tarball has the same backups and restore points.
        if tarball in IN_LOG:
            check_backups(cluster, expected)
    shutil.rmtree(files)


@pytest.fixture(scope="module")
def checks(request, tmp_path_factory):
    """The running check of each tarball that this run has selected."""
    selected = [item.callspec.params["tarball"] for item in request.session.items
                if "checks" in item.fixturenames]
    fault_library()
    pool = concurrent.futures.ThreadPoolExecutor(CLUSTER_LIMIT)
    yield {tarball: pool.submit(check_fixture, tarball, tmp_path_factory.mktemp("fixture"))
           for tarball in selected}
    pool.shutdown(cancel_futures=True)


# The two tarballs of a scenario have the same addresses, so this order keeps them apart.
@pytest.mark.parametrize("tarball", IN_LOG + IN_SNAPSHOT, ids=name_of)
def test_a_cluster_gives_its_recorded_replies_and_goes_on_archiving(checks, tarball):
    checks[tarball].result()


@pytest.mark.parametrize("tarball", [*filter(has_backup_directory, IN_LOG)], ids=name_of)
def test_a_backup_directory_is_restored_into_a_new_cluster(tarball, tmp_path):
    expected = unpack(tarball, tmp_path)
    with Cluster(1, keyspace=expected["layout"]["keyspace"], **with_token()) as cluster:
        cluster.configure(databases=expected["documents"]["/v1/cluster/config"]["databases"])
        cluster.emberctl("restore", tmp_path / "backup", "--yes")
        assert replies.keys(cluster.nodes) == expected["directory"]
