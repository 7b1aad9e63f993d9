"""A cluster with numbered databases, which has formed itself and keeps its spec."""

import shutil

from Tests.System.Compatibility.recording import scenario
from Tests.System.Compatibility.stage import SENTINEL_PORT
from Tests.System.Support.processes import wait_until


@scenario(keyspace="databases")
def autopilot(cluster):
    founding = {"founders": ",".join(map(cluster.address, (1, 2))), "keyspace": "databases",
                "replicas_per_shard": 1, "sentinel_port": SENTINEL_PORT}
    cluster.add(1, 2, **founding)
    cluster.await_health(120)
    cluster.add(3, 4, **founding)
    cluster.await_health(120)
    cluster.await_window()
    for step in (write_databases, apply_plan, replace_dead_node, lose_raft_log, release_replica,
                 restore_database):
        step(cluster)
        cluster.await_health(120)
    cluster.add_user("late")
    cluster.mark_directory()
    cluster.mark_point("late")
    yield


def write_databases(cluster):
    (primary,) = cluster.serving()
    if primary.number != 1:
        cluster.operate("/v1/failovers", {"shard_id": primary.get("/v1/nodes/self")["shard_id"]})
        cluster.await_health()
    cluster.configure(databases=32)
    with cluster.nodes[0].connect() as client:
        for database in (0, 3, 20):
            client("SELECT", database)
            client("MSET", "first", database, "second", database)


def apply_plan(cluster):
    cluster.call("PATCH", "/v1/cluster/spec", {
        "replicas_per_shard": 2, "repair_wait_ms": 1_000, "hold_ms": 1_000,
        "modes": {"shape": "advise"}})
    wait_until(lambda: cluster.get("/v1/cluster/plan")["steps"], "a plan", 60)
    cluster.operate("/v1/cluster/plan")
    cluster.call("PATCH", "/v1/cluster/spec", {"modes": {"shape": "auto"}})
    cluster.wait("--converged", seconds=120)


def release_replica(cluster):
    cluster.call("PATCH", "/v1/cluster/spec", {"replicas_per_shard": 1})
    cluster.wait("--converged", seconds=120)


def node_ids(cluster):
    return [item["id"] for item in cluster.list("/v1/nodes", "nodes")]


def replace_dead_node(cluster):
    """The autopilot removes a dead replica, which later returns as a spare."""
    node = cluster.node(2)
    identity = node.get("/v1/nodes/self")["id"]
    with node.killed():
        wait_until(lambda: identity not in node_ids(cluster),
                   "the removal of a dead node", 120)
    node.await_start()


def lose_raft_log(cluster):
    node = cluster.node(2)
    with node.killed():
        for log in node.data.glob("log-*"):
            shutil.rmtree(log)
    node.await_start()


def restore_database(cluster):
    cluster.mark_backup("backup")
    cluster.mark_point("early")
    with cluster.nodes[0].connect() as client:
        client("SELECT", 3)
        client("FLUSHDB")
    cluster.await_window()
    cluster.operate("/v1/restores", {"point": "early", "database": 3})
    cluster.operate("/v1/key_operations", {"action": "count", "database": 3})
