"""Imports from sources that refuse commands, as managed services do, while an application writes.

EMBER_TEST_SERVERS must name a Valkey and a Redis 8. Redis 6.2 comes from conda-forge.
"""

import contextlib
import time

import pytest

from Tests.System.Clients.moves import Application, Side, expect_equal, fill, program
from Tests.System.Support.cluster import Cluster, PeerCluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import Peer
from Tests.System.Support.tools import report

LOGIN = {"username": "importer", "password": "secret"}
MANAGED = "~* &* +@all -psync -sync -config -client|pause"
# The rules that the manual lists.
ALWAYS = "~* +info +dump +pexpiretime +scan"
FEEDS = {"replication": "+replconf +psync +client|pause",
         "tracking": "+client|tracking +ping +function|dump +subscribe &ember-import"}
FOR_CLUSTER = "+cluster|nodes +cluster|slots +cluster|getkeysinslot +asking"


def allow(servers, rules):
    for server in servers:
        server.ask("ACL", "SETUSER", "importer", "on", ">secret", *rules.split())


def cut_over(cluster, job, feed, **options):
    """Returns the operation, which has used this feed, and has found no difference."""
    options = {"writers_stopped": True, "verify": True} | options
    result = cluster.post(f"/v1/operations/{job['id']}/cutover?wait=60s", options)
    assert result["state"] == "succeeded", result
    assert result["import"]["feed"] == feed
    if options["verify"]:
        assert result["import"]["comparison"]["differences"] == 0
    return result


def await_copy(cluster, job, old, key):
    """Returns when a new key of the source has arrived, and the import follows."""
    for primary in old.nodes:
        primary.attempt("SET", key, 1)
    wait_until(lambda: any(node.attempt("GET", key) == b"1" for node in cluster.nodes),
               f"{key} arrives", 90)
    cluster.await_following(job, 90, keys_behind=1_000)


def import_through_failures(servers, fail_over, verify):
    """`fail_over` replaces the primary of the key `a`, which the application writes to."""
    old = Side(servers)
    allow(servers, MANAGED)
    fill(old)
    with Cluster() as cluster:
        with Application(old) as application:
            job = cluster.begin_import(servers[0], 90, **LOGIN)
            application.await_writes()
            assert all(server.ask("CLIENT", "KILL", "USER", "importer") for server in old.nodes)
            application.await_writes()
            await_copy(cluster, job, old, "after the drop")
            fail_over()
            failed_over_at = time.time()
            application.await_writes()
            await_copy(cluster, job, old, "{a} after the failover")
            old.load_library("counters", step=2)
            old.load_library("late")
            application.await_writes()
        cut_over(cluster, job, "tracking", verify=verify)
        new = Side(cluster.nodes)
        count = expect_equal(old, new)
        # The source itself may lose writes when its primary is killed.
        lost = application.lost_writes(new)
        assert lost == application.lost_writes(old) and all(when < failed_over_at for when in lost)
        report(f"{count} equal keys; the source has lost {len(lost)} of "
               f"{application.acknowledged} acknowledged writes")


# A comparison would repair a key that the feed has missed, and fail. Without one, only the test's
# own comparison can notice such a key.
RUNS = pytest.mark.parametrize("is_killed, verify", [(True, True), (True, False), (False, False)])


@RUNS
def test_a_managed_redis_is_imported_through_a_failover(is_killed, verify):
    def fail_over():
        if is_killed:
            primary.kill()
            replica.ask("REPLICAOF", "NO", "ONE")
        else:
            primary.ask("FAILOVER")
        wait_until(lambda: Side([primary, replica]).nodes == [replica], "the failover", 60)

    with Peer(cluster_enabled="no") as primary, Peer(cluster_enabled="no") as replica:
        replica.ask("REPLICAOF", *primary.endpoint)
        wait_until(replica.is_linked, "the replica follows", 30)
        import_through_failures([primary, replica], fail_over, verify)


@RUNS
def test_a_managed_valkey_cluster_is_imported_through_a_failover(is_killed, verify):
    def fail_over():
        primary = peers.primary_of("a")
        replica = peers.replicas()[primary]
        if is_killed:
            primary.kill()
        replica.ask("CLUSTER", "FAILOVER", *["FORCE"] * is_killed)
        wait_until(lambda: replica.takes_write("a") and primary not in Side(peers.nodes).nodes,
                   "the failover", 60)

    with PeerCluster(replicas=1, program=program("Valkey")) as peers:
        import_through_failures(peers.nodes, fail_over, verify)


def import_while_writing(servers, feed, keyspace="slots", login=LOGIN, tolerance_ms=0):
    old = Side(servers)
    fill(old)
    with Cluster(shards=1, keyspace=keyspace) as cluster:
        with contextlib.ExitStack() as writing:
            application = writing.enter_context(Application(old))
            plan = cluster.post("/v1/imports?dry_run", {"source": servers[0].address} | login)
            assert (plan["import"]["feed"], plan["blockers"]) == (feed, [])
            job = cluster.begin_import(servers[0], 90, **login)
            application.await_writes()
            stops = not plan["import"]["is_pausable"] or feed == "none"
            if stops:
                writing.close()
            if feed == "none":
                first = cluster.post(f"/v1/operations/{job['id']}/cutover?wait=60s",
                                     {"writers_stopped": True})
                assert first["import"]["comparison"]["differences"] > 0, first
                # Only the comparison finds changes, and it lets expiry times differ by 2 s.
                tolerance_ms = 2_000
            cut_over(cluster, job, feed, writers_stopped=stops)
        new = Side(cluster.nodes)
        expect_equal(old, new, tolerance_ms)
        assert application.lost_writes(new) == []


@pytest.mark.parametrize("feed", FEEDS)
@pytest.mark.parametrize("name", ["Redis 6.2", "Redis 7", "Redis 8", "Valkey"])
def test_the_rules_of_the_manual_suffice_for_a_server(name, feed):
    rules, tolerance_ms = f"{ALWAYS} {FEEDS[feed]} +select", 0
    if name == "Redis 6.2":
        # It reports only the time that is left.
        rules = rules.replace("+pexpiretime", "+pttl").replace("+function|dump", "")
        tolerance_ms = 2_000
        # Its new users have all channels, and it refuses to add one to them.
        rules = rules.replace("&ember-import", "")
    with Peer(program(name), cluster_enabled="no") as source:
        allow([source], rules)
        import_while_writing([source], feed, "databases", tolerance_ms=tolerance_ms)


@pytest.mark.parametrize("feed, more", [("replication", ""), ("tracking", "+client|pause")])
def test_the_rules_of_the_manual_suffice_for_a_cluster(feed, more):
    with PeerCluster(replicas=1, program=program("Redis 8")) as peers:
        allow(peers.nodes, f"{ALWAYS} {FEEDS[feed]} {FOR_CLUSTER} {more}")
        import_while_writing(peers.nodes, feed)


@pytest.mark.parametrize("feed, commands", [("tracking", "PSYNC SYNC CONFIG"),
                                            ("none", "PSYNC SYNC CONFIG CLIENT")])
def test_commands_may_be_renamed_away_instead_of_denied(feed, commands):
    source = Peer(cluster_enabled="no")
    options = [word for name in commands.split() for word in ("--rename-command", name, "")]
    source.command_line = lambda: [*Peer.command_line(source), *options]
    with source:
        import_while_writing([source], feed, login={})


@pytest.mark.parametrize("step", ["SWAPDB 0 3", "FLUSHDB", "MOVE same 7"])
def test_tracking_follows_several_databases(step):
    """Each step is the last change before the cutover, which compares nothing."""
    with Peer(cluster_enabled="no") as source, Cluster(shards=1, keyspace="databases") as cluster:
        old = Side([source])
        allow([source], MANAGED)
        fill(old)

        def send(*commands):
            with source.connect() as client:
                for command in commands:
                    client(*command.split())

        send("SET same 0", "SELECT 3", "MSET same 3 gone 3 moved 3", "SELECT 5", "SET same 5")
        with Application(old) as application:
            job = cluster.begin_import(source, 90, **LOGIN)
            send("SELECT 3", "DEL gone", "MOVE moved 5", "COPY same copy DB 9", "APPEND same x")
            application.await_writes()
        send("SELECT 3", step)
        path = f"/v1/operations/{job['id']}/cutover?wait=60s"

        def has_cut_over():
            """The copy may start over, which ends a cutover."""
            cluster.await_following(job)
            return cluster.post(path, {"writers_stopped": True})["state"] == "succeeded"

        wait_until(has_cut_over, "the cutover", 90)
        expect_equal(old, Side(cluster.nodes))
