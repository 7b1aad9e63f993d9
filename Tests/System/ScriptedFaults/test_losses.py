"""The cluster says when writes may be lost, and a replica that is cut off stops serving reads."""

import contextlib
import time

import pytest
import redis

from Tests.System.Support.hosted import HostedCluster
from Tests.System.Support.machines import power_cut
from Tests.System.Support.processes import entered, wait_until
from Tests.System.Support.workloads import KEYS, Ledger

# In seconds. A node updates its report, and checks its restart, at least once a second.
REPORT_TIME = 2.5
MAX_LAG = 4


def primary_of(cluster):
    [(primary, *_)] = cluster.shards().values()
    return primary


@contextlib.contextmanager
def isolated(cluster, victim):
    """Clients still reach the victim."""
    with entered(victim.host.cut_from(node.host) for node in cluster.nodes if node is not victim):
        yield


def write(cluster):
    with Ledger(cluster.nodes, KEYS[0]) as ledger:
        ledger.await_writes(100)
    return ledger


def await_loss(cluster):
    [finding] = wait_until(lambda: cluster.findings("write_loss"), "the finding")
    assert "may have lost acknowledged writes" in finding["evidence"]
    return finding


def assert_no_loss(cluster):
    cluster.await_health()
    time.sleep(REPORT_TIME)
    assert cluster.findings("write_loss") + cluster.findings("data_set_aside") == []
    for record in cluster.failovers():
        assert (record["write_loss"], record["lost_bytes"], record["lost_bytes_accuracy"]) \
            == ("none", 0, "exact")


@pytest.mark.parametrize("replicas", [0, 2])
def test_a_power_failure_is_a_finding_only_with_async(replicas):
    with HostedCluster(1, replicas) as cluster:
        ledger = write(cluster)
        with power_cut(*cluster.nodes):
            pass
        assert_no_loss(cluster)
        assert ledger.audit(cluster) == ([], 0)

        cluster.call("PATCH", "/v1/cluster/config?override=loses_keys", {"durability": "async"})
        # The nodes stop flushing meanwhile.
        time.sleep(REPORT_TIME)
        write(cluster)
        with power_cut(*cluster.nodes):
            pass
        cluster.await_health()
        finding = await_loss(cluster)
        assert replicas == 0 or cluster.failovers()[0]["write_loss"] == "possible"
        [shard_id] = cluster.shards()
        gauge = f'ember_shard_write_loss{{shard_id="{shard_id}"}}'
        assert cluster.nodes[0].metric(gauge) == 1
        cluster.call("DELETE", f"/v1/cluster/findings/{finding['id']}")
        assert cluster.findings("write_loss") == []
        assert cluster.nodes[0].metric(gauge) == 0


def test_a_crash_of_a_lone_process_is_no_loss():
    with HostedCluster(1, 0, durability="async") as cluster:
        [node] = cluster.nodes
        write(cluster)
        node.kill()
        node.start()
        node.await_start()
        assert_no_loss(cluster)


def write_in_isolation(cluster, restarts):
    """The primary executes a write that no replica gets, and is replaced.

    Returns the former primary, and whether it has acknowledged the write."""
    primary = cluster.single_out(primary_of(cluster))
    primary.ask("SET", "before", 1)
    with primary.connect(timeout=0.5) as connection, isolated(cluster, primary):
        try:
            is_acknowledged = bool(connection("SET", "alone", 1))
        except redis.RedisError:
            is_acknowledged = False
        wait_until(lambda: primary_of(cluster) is not primary, "the failover")
        if restarts:
            primary.kill()
            primary.start()
    cluster.await_health()
    assert primary_of(cluster).ask("EXISTS", "alone") == 0
    wait_until(lambda: primary.metric("ember_replication_discarded_bytes_total"), "the count")
    return primary, is_acknowledged


@pytest.mark.parametrize("restarts", [False, True])
def test_writes_that_were_never_acknowledged_are_not_set_aside(restarts):
    with HostedCluster(1, 2, durability="async") as cluster:
        write(cluster)
        cluster.configure(durability="sync")
        time.sleep(REPORT_TIME)
        former, is_acknowledged = write_in_isolation(cluster, restarts)
        assert not is_acknowledged
        assert_no_loss(cluster)
        assert former.get("/v1/set_aside")["set_aside"] == []


def test_writes_that_were_acknowledged_with_async_are_set_aside_and_reported():
    with HostedCluster(1, 2, durability="async") as cluster:
        _, is_acknowledged = write_in_isolation(cluster, restarts=False)
        assert is_acknowledged
        wait_until(lambda: cluster.findings("data_set_aside"), "the set-aside data")
        assert cluster.findings("write_loss")


def test_a_switch_to_sync_does_not_hide_the_loss_of_earlier_writes():
    with HostedCluster(1, 1, spares=3, durability="async") as cluster:
        [(primary, replica)] = cluster.shards().values()
        cluster.single_out(primary)
        with primary.host.cut_from(replica.host):
            primary.ask("SET", "alone", 1)
            cluster.configure(durability="sync")
            primary.kill()
            # If the cut ended sooner, the kernel would still deliver the write.
            wait_until(lambda: primary_of(cluster) is replica, "the failover")
        wait_until(lambda: replica.ask("EXISTS", "alone") == 0, "the replica serves without it")
        assert cluster.failovers()[0]["write_loss"] != "none"
        assert cluster.findings("write_loss")
        primary.start()
        wait_until(lambda: cluster.findings("data_set_aside"), "the set-aside data")


def read_copy(replica):
    with replica.connect() as connection:
        connection.attempt("READONLY")
        return connection.attempt("GET", "key")


def status_of(node, path):
    try:
        node.get(path)
    except OSError as problem:
        return problem.status
    return 200


@pytest.mark.parametrize("keyspace, code", [("slots", "CLUSTERDOWN"), ("databases", "MASTERDOWN")])
def test_a_replica_that_is_cut_off_stops_serving_reads(keyspace, code):
    def is_refused():
        return str(read_copy(replica)).startswith(f"{code} This replica has lost contact")

    with HostedCluster(1, 2, keyspace=keyspace) as cluster:
        cluster.configure(max_lag_ms=MAX_LAG * 1_000)
        [(primary, replica, _)] = cluster.shards().values()
        primary.ask("SET", "key", "old")
        with isolated(cluster, cluster.single_out(replica)):
            began = time.monotonic()
            assert read_copy(replica) == b"old"
            wait_until(is_refused, "the refusal")
            assert MAX_LAG - 1.5 < time.monotonic() - began < MAX_LAG + 1.5
            assert str(replica.attempt("KEYS", "*")).startswith(code)
            assert [status_of(replica, path) for path in ("/readyz", "/role/replica")] == [503] * 2
            replica.ask("CONFIG", "SET", "cluster-allow-reads-when-down", "yes")
            assert read_copy(replica) == b"old"

            replica.kill()
            replica.start()
            wait_until(lambda: replica.ask("PING"), "the restart")
            for _ in range(20):
                assert isinstance(read_copy(replica), redis.ResponseError)
                time.sleep(0.1)
            wait_until(lambda: primary.ask("SET", "key", "new"), "a write")
        cluster.await_health()
        assert read_copy(replica) == b"new"
        assert [status_of(replica, path) for path in ("/readyz", "/role/replica")] == [200] * 2
