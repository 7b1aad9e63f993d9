"""A cluster with the keyspace `databases` recovers from lost nodes, and helps redis-cli."""

import os
import pty
import select
import subprocess
import termios

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import end, wait_until
from Tests.System.Support.servers import Node
from Tests.System.Support.tools import command

DATABASES = 0, 3, 15


def fill(node):
    with node.connect() as client:
        for database in DATABASES:
            client("SELECT", database)
            client("SET", "name", database)


def has_keys(node):
    with node.connect() as client:
        return all(client("SELECT", database) and client("GET", "name") == b"%d" % database
                   for database in DATABASES)


def lose(cluster, nodes):
    end(nodes)
    cluster.nodes = [node for node in cluster.nodes if node not in nodes]


def members(cluster):
    """The id of the only shard, and its nodes. The primary comes first."""
    shard, = (shard for shard in cluster.list("/v1/shards", "shards") if shard["slot_count"])
    return shard["id"], [cluster.at(cluster.get(f"/v1/nodes/{member}")["address"])
                         for member in (shard["primary_id"], *shard["replica_ids"])]


def test_a_spare_replaces_a_lost_primary():
    with Cluster(2, 1, keyspace="databases", has_spec=True) as cluster:
        cluster.call("PUT", "/v1/cluster/spec", {"replicas_per_shard": 1, "repair_wait_ms": 2_000})
        cluster.wait("--converged")
        shard, (primary, replica) = members(cluster)
        fill(primary)
        cluster.wait()
        assert has_keys(replica)
        lose(cluster, [primary])
        wait_until(lambda: len(cluster.list("/v1/nodes", "nodes")) == 3, "the repair", 60, cluster)
        cluster.await_health()
        _, (successor, spare) = members(cluster)
        assert successor is replica and has_keys(spare) and cluster.is_equal(shard)


def test_a_lost_shard_comes_back_as_the_manual_says(tmp_path):
    with Cluster(3, 1, keyspace="databases") as cluster:
        assert cluster.get("/v1/cluster")["failure_tolerance"] == 2
        shard, lost = members(cluster)
        fill(lost[0])
        cluster.emberctl("backup", "create", tmp_path / "saved")
        lose(cluster, lost)
        wait_until(lambda: cluster.get("/v1/cluster")["nodes_by_health"]["dead"] == 2,
                   "two dead nodes", 60)
        spare = cluster.nodes[0]
        cluster.emberctl("node", "replicate", spare.address, shard, "--no-wait", "--yes")
        cluster.emberctl("failover", shard, "--to", spare.address, "--mode", "unsafe", "--yes")
        for node in lost:
            cluster.emberctl("node", "remove", node.address, "--override", "loses_keys", "--yes")
        cluster.emberctl("restore", tmp_path / "saved", "--yes")
        assert has_keys(spare)
        cluster.await_health()


def test_redis_cli_shows_hints():
    with Node() as node:
        node.take_all_databases()
        terminal, its_end = pty.openpty()
        shown = bytearray()

        def shows(text):
            while select.select([terminal], [], [], 0)[0]:
                shown.extend(os.read(terminal, 4_096))
            return text in shown

        # Without a width, redis-cli asks the terminal for the position of its cursor.
        termios.tcsetwinsize(terminal, (24, 200))
        environment = os.environ | {"TERM": "xterm", "REDISCLI_HISTFILE": os.devnull}
        with subprocess.Popen(command(["redis-cli", "-p", node.port]), stdin=its_end,
                              stdout=its_end, env=environment) as client:
            try:
                wait_until(lambda: shows(b"> "), "the prompt")
                os.write(terminal, b"msetex ")
                # This redis-cli may be older than the command, so the hint is the node's.
                wait_until(lambda: shows(b"numkeys"), "the hint")
            finally:
                client.kill()
                os.close(terminal)
                os.close(its_end)
