"""A Redis is imported through its sentinel, which fails over twice while a client writes."""

import contextlib

import pytest
import redis

from Tests.Harness.cluster import Cluster
from Tests.Harness.processes import HOST, wait_until
from Tests.Harness.servers import Peer, PeerSentinel

PASSWORD = "of-the-sentinel"


def contents(server, databases):
    with server.connect() as client:
        found = {}
        for database in databases:
            client("SELECT", database)
            found |= {(database, key): client("GET", key) for key in client("KEYS", "*")}
        return found


def write(server, databases, word):
    with server.connect() as client:
        for database in databases:
            client("SELECT", database)
            client("MSET", word, database, "last", word)


@pytest.mark.parametrize("keyspace", ["slots", "databases"])
def test_an_import_follows_the_failovers_of_a_sentinel(keyspace):
    databases = [0, 3] if keyspace == "databases" else [0]
    first = Peer(cluster_enabled="no")
    second, third = (Peer(cluster_enabled="no", replicaof=f"{HOST} {first.port}",
                          replica_priority=priority) for priority in (1, 2))
    with contextlib.ExitStack() as stack:
        for server in (first, second, third):
            stack.enter_context(server)
        wait_until(lambda: second.is_linked() and third.is_linked(), "the replicas follow", 30)
        sentinel = stack.enter_context(PeerSentinel(first, "main", password=PASSWORD))
        cluster = stack.enter_context(Cluster(keyspace=keyspace, shards=1, replicas=0))
        node = cluster.nodes[0]

        def arrives(server, word):
            write(server, databases, word)
            wait_until(lambda: node.ask("GET", "last") == word.encode(), f"{word} arrives", 60)

        job = cluster.post("/v1/imports", {"sentinel": {
            "addresses": [f"{HOST}:1", sentinel.address], "name": "main", "password": PASSWORD}})
        arrives(first, "first")

        # The old primary lives, and takes a write that the new one lacks.
        wait_until(lambda: sentinel.attempt("SENTINEL", "FAILOVER", "main") == b"OK",
                   "the sentinel fails over", 30)
        wait_until(lambda: second.info("replication")["role"] == "master", "a promotion", 30)
        write(first, databases, "lost")
        arrives(second, "second")
        wait_until(lambda: third.ask("GET", "last") == b"second", "the replica follows", 30)

        first.kill()
        second.kill()
        wait_until(lambda: sentinel.names(third), "the sentinel fails over again", 60)
        arrives(third, "third")
        wait_until(lambda: cluster.operation(job)["phase"] == "following", "the import follows", 30)
        cluster.operate(f"/v1/operations/{job['id']}/cutover")
        assert contents(node, databases) == contents(third, databases)
        assert node.ask("GET", "lost") is None


def test_a_cutover_holds_back_a_replica_that_has_lost_its_link():
    primary = Peer(cluster_enabled="no")
    replica = Peer(cluster_enabled="no", replicaof=f"{HOST} {primary.port}")
    with contextlib.ExitStack() as stack:
        for server in (primary, replica):
            stack.enter_context(server)
        wait_until(replica.is_linked, "the replica follows", 30)
        sentinel = stack.enter_context(PeerSentinel(primary))
        wait_until(lambda: sentinel.knows(1, 0), "the sentinel knows the replica", 30)
        replica.ask("CONFIG", "SET", "masterauth", "wrong", "masteruser", "nobody")
        primary.ask("CLIENT", "KILL", "TYPE", "replica")
        cluster = stack.enter_context(Cluster(keyspace="databases", shards=1, replicas=0))
        job = cluster.post("/v1/imports", {"sentinel": {
            "addresses": [sentinel.address], "name": "mymaster"}})
        wait_until(lambda: cluster.operation(job)["phase"] == "following", "the import follows", 60)
        assert not replica.is_linked()
        cluster.operate(f"/v1/operations/{job['id']}/cutover")

        replica.ask("REPLICAOF", "NO", "ONE")
        with replica.connect(timeout=1) as client, pytest.raises(redis.TimeoutError):
            client("SET", "lost", 1)
