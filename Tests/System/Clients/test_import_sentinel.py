"""Imports from a Redis that sentinels watch, and that fails over or could do so."""

import contextlib
import time

import pytest
import redis

from Tests.System.Clients.moves import Application, Side, expect_equal, fill
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import HOST, entered, wait_until
from Tests.System.Support.servers import Peer, PeerSentinel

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


@pytest.mark.parametrize("feed", ["tracking", "replication"])
@pytest.mark.parametrize("keyspace", ["slots", "databases"])
def test_an_import_follows_the_failovers_of_a_sentinel(keyspace, feed):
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

        job = cluster.post("/v1/imports", {"feed": feed, "sentinel": {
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


def test_no_write_gets_through_although_the_import_knows_no_sentinels():
    """The sentinels take the paused primary for dead, and would promote an unpaused replica."""
    primary = Peer(cluster_enabled="no")
    replicas = [Peer(cluster_enabled="no", replicaof=f"{HOST} {primary.port}") for _ in range(2)]
    with contextlib.ExitStack() as stack:
        old = Side(stack.enter_context(entered([primary, *replicas])))
        wait_until(lambda: all(map(Peer.is_linked, replicas)), "the replicas follow", 30)
        sentinels = stack.enter_context(entered(PeerSentinel(primary, quorum=2) for _ in range(3)))
        for sentinel in sentinels:
            sentinel.ask("SENTINEL", "SET", "mymaster", "down-after-milliseconds", 5_000)
        wait_until(lambda: all(one.knows(2, 2) for one in sentinels), "the sentinels meet", 60)
        cluster = stack.enter_context(Cluster(keyspace="databases", shards=1))
        fill(old)
        with Application(old) as application:
            job = cluster.begin_import(primary, 60)
            cluster.operate(f"/v1/operations/{job['id']}/cutover")
            succeeded_at = time.time()
            wait_until(lambda: any("-failover-abort" in one.log_text() or "+switch-master" in
                                   one.log_text() for one in sentinels), "a failover", 90)
            time.sleep(30)
        assert max(max(ledger.kept.values()) for ledger in application.ledgers) < succeeded_at
        assert application.lost_writes(Side(cluster.nodes)) == []
        expect_equal(Side([primary]), Side(cluster.nodes))
