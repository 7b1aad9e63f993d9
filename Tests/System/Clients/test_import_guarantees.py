"""A running import leaves the guarantees of its source alone, and notices if it has no primary.

EMBER_TEST_SERVERS must name a Valkey and a Redis 8.
"""

import contextlib
import time

import pytest

from Tests.System.Clients.cutovers import Import
from Tests.System.Clients.moves import Side, expect_equal, program
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import free_ports, wait_until
from Tests.System.Support.resp import Refusal, load
from Tests.System.Support.servers import Peer

SERVERS = pytest.mark.parametrize("name", ["Redis 7", "Redis 8", "Valkey"])
FEEDS = pytest.mark.parametrize("feed", ["tracking", "replication"])
# An import by replication acknowledges once a second.
WAIT_MS = 1_500


@pytest.fixture
def cluster():
    with Cluster(shards=1) as cluster:
        yield cluster


@contextlib.contextmanager
def server(name="Redis 7", **settings):
    with Peer(program(name), cluster_enabled="no", **settings) as peer:
        peer.ask("SET", "key", "value")
        yield peer


@contextlib.contextmanager
def replica_of(primary):
    with Peer(primary.program, cluster_enabled="no") as replica:
        replica.ask("REPLICAOF", *primary.endpoint)
        wait_until(replica.is_linked, "the replica follows", 30)
        yield replica


def outcome(reply):
    return str(reply) if isinstance(reply, Refusal) else reply


def confirmations(primary):
    """The number of replicas that confirm a write."""
    with primary.connect() as client:
        client("INCR", "counter")
        return client("WAIT", 2, WAIT_MS)


def write_needing(count, primary):
    primary.ask("CONFIG", "SET", "min-replicas-to-write", count)
    reply = outcome(primary.attempt("INCR", "guarded"))
    primary.ask("CONFIG", "SET", "min-replicas-to-write", 0)
    return reply


def fail_over(primary, replica):
    """Returns the reply to `FAILOVER`, once the replica has taken the primary's place."""
    reply = primary.ask("FAILOVER")
    wait_until(lambda: replica.takes_write("after") and primary.is_linked(), "the failover", 30)
    return reply


def observe(primary, replica, is_replication):
    """What clients see of the guarantees: first without a replica, and then with one. So an import
    is the first link of the primary, which `FAILOVER` would prefer.

    Replication is refused beside `min-replicas-to-write`, and makes `FAILOVER` wait for a replica.
    """
    seen = {"WAIT alone": confirmations(primary)}
    if not is_replication:
        seen["one replica needed, alone"] = write_needing(1, primary)
        seen["FAILOVER alone"] = outcome(primary.attempt("FAILOVER"))
    replica.ask("REPLICAOF", *primary.endpoint)
    wait_until(lambda: replica.is_linked() and confirmations(primary), "the replica follows", 30)
    seen["WAIT"] = confirmations(primary)
    if not is_replication:
        seen |= {f"{count} replicas needed": write_needing(count, primary) for count in (1, 2)}
    return seen | {"FAILOVER": fail_over(primary, replica)}


@SERVERS
@pytest.mark.parametrize("options", [{}, {"feed": "replication"}], ids=["default", "replication"])
def test_the_source_answers_as_it_does_without_an_import(cluster, name, options):
    with server(name) as primary, server(name) as replica:
        expected = observe(primary, replica, bool(options))
    assert (expected["WAIT alone"], expected["WAIT"]) == (0, 1)
    with server(name) as primary, server(name) as replica:
        copy = Import(cluster, {"source": primary.address} | options).following()
        assert copy.get()["import"]["feed"] == options.get("feed", "tracking")
        assert observe(primary, replica, bool(options)) == expected
        if not options:
            # Until then, the write could arrive through the former primary.
            wait_until(lambda: replica.info("clients")["tracking_clients"], "the feed moves", 30)
        replica.ask("SET", "last", 1)
        wait_until(lambda: cluster.nodes[0].ask("EXISTS", "last"), "the new primary is read", 60)
        copy.following().cut_over()
        for key in ("counter", "guarded", "after"):
            assert cluster.nodes[0].ask("GET", key) == replica.ask("GET", key)


@SERVERS
def test_replication_is_never_used_beside_min_replicas_to_write(cluster, name):
    with server(name) as source:
        request = {"source": source.address, "feed": "replication"}
        copy = Import(cluster, request).following()
        source.ask("CONFIG", "SET", "min-replicas-to-write", 1)
        assert "min-replicas-to-write" in str(copy.await_end()["error"])
        wait_until(lambda: not source.takes_write("key"), "the source refuses writes", 30)
        plan = cluster.post("/v1/imports?dry_run", request)
        assert "min-replicas-to-write" in str(plan["blockers"])
        assert "SHUTDOWN may wait" in str(plan["warnings"])
        assert "min-replicas-to-write" in str(Import(cluster, request).await_end()["error"])
        assert source.info("stats")["sync_full"] == 1
        Import(cluster, {"source": source.address}).following().cut_over()


@FEEDS
@pytest.mark.parametrize("trouble", ["stuck FAILOVER", "REPLICAOF"])
def test_a_source_without_a_primary_blocks_the_cutover(cluster, feed, trouble):
    with server() as primary, replica_of(primary) as replica:
        copy = Import(cluster, {"source": primary.address, "feed": feed}).following()
        with replica.suspended():
            primary.ask("SET", "late", 1)
            if trouble == "REPLICAOF":
                primary.ask("REPLICAOF", primary.endpoint[0], free_ports(1)[0])
            else:
                primary.ask("FAILOVER")
            copy.await_blocker("the source has no primary")
            copy.post("cutover")
            copy.await_blocker("the cutover failed: the source has no primary")
            pauses = primary.info("commandstats")["cmdstat_client|pause"]
            counts = dict(field.split("=") for field in pauses.split(","))
            assert counts["calls"] == counts["failed_calls"]
            primary.ask("REPLICAOF NO ONE" if trouble == "REPLICAOF" else "FAILOVER ABORT")
        primary.ask("SET", "last", 1)
        wait_until(lambda: cluster.nodes[0].ask("EXISTS", "last"), "the import goes on", 60)
        wait_until(replica.is_linked, "the replica follows", 30)
        copy.following().cut_over()
        expect_equal(Side([primary]), Side(cluster.nodes))


@pytest.mark.parametrize("name", ["Redis 8", "Valkey"])
def test_an_import_leaves_the_order_of_eviction_alone(cluster, name):
    with server(name) as source:
        wait_until(lambda: source.ask("OBJECT", "IDLETIME", "key") >= 3, "the key is idle", 30)
        began = time.monotonic()
        cluster.post("/v1/imports?dry_run", {"source": source.address})
        Import(cluster, {"source": source.address}).following()
        wait_until(lambda: cluster.nodes[0].ask("EXISTS", "key"), "the key arrives", 30)
        elapsed = time.monotonic() - began
        assert source.ask("OBJECT", "IDLETIME", "key") > elapsed + 1


@SERVERS
def test_the_source_drops_the_feed_of_a_node_that_hangs(cluster, name):
    """Otherwise the names of changed keys would pile up in its memory without a limit."""
    with server(name) as source:
        source.ask("CONFIG", "SET", "client-output-buffer-limit", "pubsub 1mb 0 0")
        copy = Import(cluster, {"source": source.address}).following()
        with copy.runner.suspended():
            load(source, ([b"SET", b"%d" % (n % 500) + b"x" * 10_000, b"%d" % n]
                          for n in range(10_000)), 10)
            assert source.info("clients")["tracking_clients"] == 0
        source.ask("SET", "last", 1)
        wait_until(lambda: cluster.nodes[0].ask("EXISTS", "last"), "the import goes on", 60)
        copy.following().cut_over()
        expect_equal(Side([source]), Side(cluster.nodes))
