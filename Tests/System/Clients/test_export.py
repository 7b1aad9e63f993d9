"""A cluster is exported while an application changes values of all types, and while servers of both
sides fail. After the cutover, an independent comparison must find both sides equal.

EMBER_TEST_SERVERS=/path/redis-server:/path/valkey-server must name a Redis 8 and a Valkey 9.
"""

import contextlib
import os
import time

import pytest

from Tests.System.Clients.moves import (
    LARGE, SIZES, Application, Side, all_contents, expect_equal, fill, program)
from Tests.System.Support.cluster import Cluster, PeerCluster
from Tests.System.Support.processes import Repeater, wait_until
from Tests.System.Support.resp import SLOTS, Client, load, slot_of
from Tests.System.Support.servers import (
    Peer, Problem, credentials, with_archive, with_tls, with_token)
from Tests.System.Support.tools import report, run

# In seconds: how long writes may stop at a cutover.
PAUSE_BAR = 2
OVERRIDE = "?override=loses_keys"
# The rules that the manual lists for the user on the target.
TARGET_RULES = "~* +@write +@keyspace +@transaction +info +select +function".split()
CLUSTER_RULES = "+cluster|nodes +cluster|slots +cluster|getkeysinslot".split()


def standalone(name=None, **settings):
    return Peer(program(name) if name else "redis-server", cluster_enabled="no", **settings)


def begin(cluster, target, query="", **fields):
    """Returns the export when it follows the cluster. It runs on the first node."""
    job = cluster.post(f"/v1/exports{query}", {"target": target.address} | fields)
    return cluster.await_following(job, 120)


def dry_run(cluster, target, **fields):
    return cluster.post(f"/v1/exports{OVERRIDE}&dry_run", {"target": target.address} | fields)


def request_cutover(cluster, job, wait="60s", **options):
    return cluster.post(f"/v1/operations/{job['id']}/cutover?wait={wait}", options)


def cut_over(cluster, job, **options):
    cluster.await_following(job, 120, keys_behind=500)
    job = request_cutover(cluster, job, **options)
    assert job["state"] == "succeeded", job
    return job


def await_failure(cluster, job, reason):
    wait_until(lambda: cluster.has_ended(job), "the end of the export", 60)
    job = cluster.operation(job)
    assert job["state"] == "failed" and reason in str(job["error"]), job


def await_copy(cluster, target, key="copied"):
    """Writes a key, and returns when the target has it."""
    value = str(time.time()).encode()
    wait_until(lambda: Client(cluster.nodes)("SET", key, value), "a write", 30)
    wait_until(lambda: Client(target.nodes)("GET", key) == value, "the target has the key", 60)


def begin_held_cutover(cluster, job, target):
    """Returns when the slots are closed, and a last key waits for the paused target.

    The cutover leaves the slots open while the target takes nothing. It then copies the largest
    changing value only after it has closed them, and the target is paused again by that time.
    """
    owner, count = cluster.primary_of("{h}"), 5_000
    target.ask("CLIENT PAUSE", 600_000, "WRITE")
    owner.ask("SET", "{h}large", os.urandom(500_000))
    load(owner, ([b"SET", b"{h}%d" % number, b"1"] for number in range(count)))
    request_cutover(cluster, job, wait="0s")
    wait_until(lambda: "lets writes go on" in str(cluster.operation(job)["blockers"]), "a blocker")
    assert owner.ask("APPEND", "{h}large", "!") == 500_001
    with cluster.nodes[0].suspended():
        target.ask("CLIENT UNPAUSE")
        wait_until(lambda: target.ask("EXISTS", f"{{h}}{count - 1}"), "the keys", interval=0.005)
        target.ask("CLIENT PAUSE", 600_000, "WRITE")
    wait_until(lambda: any("closed to writes" in str(node.attempt("DEL", "no such key"))
                           for node in cluster.nodes), "closed slots")


def strings(count, size):
    return ([b"SET", b"key:%d" % number, b"x" * size] for number in range(count))


@contextlib.contextmanager
def servers_of(kind):
    if kind == "Redis 7.0":
        with standalone() as server:
            yield [server]
    else:
        group = Cluster(2) if kind == "ember-cluster" else PeerCluster(4, program=program(kind))
        with group:
            yield group.nodes


@pytest.mark.parametrize("kind", ["Redis 7.0", "Redis 8", "ember-cluster"])
def test_an_export_goes_on_through_a_failover_a_migration_and_a_restart_of_the_target(kind, size):
    pauses = []
    for _ in range(size(3, 1)):
        with servers_of(kind) as servers, Cluster(3, 1) as cluster:
            ours, theirs = Side(cluster.nodes), Side(servers)
            fill(ours, expires_fields=kind != "Redis 7.0")
            with Application(ours, expires_fields=kind != "Redis 7.0") as application:
                job = begin(cluster, servers[0])
                first, second, third = cluster.primaries()
                with second.killed():
                    application.await_writes()
                second.await_start()
                ours.load_library("counters", step=2)
                cluster.finish(cluster.begin_migration(range(4_000), third.shard_id), 120)
                assert first.ask("CLUSTER COUNTKEYSINSLOT", 3_300) == 0
                with servers[-1].killed():
                    application.await_writes()
                servers[-1].await_start()
                await_copy(cluster, theirs, key="{a}copied")
                application.await_writes()
                cut_over(cluster, job)
                pauses.append(time.time() - min(max(ledger.kept.values())
                                                for ledger in application.ledgers))
            report(f"{expect_equal(ours, theirs)} keys; writes stopped for {pauses[-1]:.2f} s")
            assert application.lost_writes(theirs) == []
    assert max(pauses) < PAUSE_BAR


def test_an_application_moves_from_valkey_to_the_cluster_and_back(size):
    for _ in range(size(3, 1)):
        with PeerCluster(3, program=program("Valkey 9")) as valkey, Cluster() as cluster:
            ours, theirs = Side(cluster.nodes), Side(valkey.nodes)
            fill(theirs)
            with Application(theirs) as application:
                job = cluster.begin_import(valkey.nodes[0], 120)
                cut_over(cluster, job)
                application.switch_to(ours)
                application.await_writes()
                assert "CLIENT UNPAUSE" in str(dry_run(cluster, valkey.nodes[0])["blockers"])
                for server in valkey.nodes:
                    server.ask("CLIENT UNPAUSE")
                job = begin(cluster, valkey.nodes[0], OVERRIDE)
                application.await_writes()
                job = cut_over(cluster, job, verify=True)
                assert job["export"]["comparison"]["differences"] == 0
                assert job["export"]["comparison"]["keys"] >= expect_equal(ours, theirs)
                application.switch_to(theirs)
                application.await_writes()
            assert application.lost_writes(theirs) == []
            report(f"none of {application.acknowledged} acknowledged writes is lost")


def test_keys_of_a_type_that_the_cluster_cannot_store_stay_untouched():
    with standalone("Redis 8") as target, Cluster(1) as cluster:
        node = cluster.nodes[0]
        for name in ("vectors", "taken"):
            target.ask("VADD", name, "VALUES", 2, 1, 0, "east")
        target.ask("SET", "outdated", 1)
        node.ask("SET", "taken", 1)
        assert "type vectorset" in str(dry_run(cluster, target)["blockers"])
        node.ask("DEL", "taken")
        plan = dry_run(cluster, target)["export"]
        assert (plan["keys_deleted"], plan["keys_kept"]) == (1, 2)

        job = begin(cluster, target, OVERRIDE)
        node.ask("SET", "taken", 1)
        await_failure(cluster, job, "type vectorset")
        node.ask("DEL", "taken")
        job = begin(cluster, target, OVERRIDE)
        node.ask("FLUSHALL")
        node.ask("SET", "new", 1)
        cut_over(cluster, job, verify=True)
        assert sorted(target.ask("KEYS", "*")) == [b"new", b"taken", b"vectors"]
        assert [target.ask("VCARD", name) for name in ("vectors", "taken")] == [1, 1]


def evict(target, _):
    target.ask("CONFIG SET", "maxmemory-policy", "allkeys-random", "maxmemory", 1)
    wait_until(lambda: target.ask("DBSIZE") < 10, "the target evicts its keys")
    target.ask("CONFIG SET", "maxmemory", 0)


def restart(target, _):
    with target.killed():
        pass
    target.await_start()


def fail_over(target, replica):
    """The new primary lacks a key, as after asynchronous replication."""
    replica.ask("REPLICAOF", "NO", "ONE")
    assert replica.ask("DEL", "{b}list") == 1
    target.kill()


@pytest.mark.parametrize("is_cutting_over", [False, True])
@pytest.mark.parametrize("fault", [evict, restart, fail_over])
def test_keys_that_the_target_loses_are_copied_again(fault, is_cutting_over):
    with standalone() as target, standalone() as replica, Cluster(2) as cluster:
        ours, theirs = Side(cluster.nodes), Side([target, replica])
        replica.ask("REPLICAOF", *target.endpoint)
        wait_until(replica.is_linked, "the replica follows")
        fill(ours, expires_fields=False)
        job = begin(cluster, target)
        await_copy(cluster, theirs)
        wait_until(lambda: replica.ask("DBSIZE") == len(all_contents(ours)), "the replica's keys")
        if is_cutting_over:
            begin_held_cutover(cluster, job, target)
        # The export sees the whole fault at once, and cannot finish in the middle of it.
        with cluster.nodes[0].suspended():
            if fault is evict:
                target.ask("CLIENT UNPAUSE")
            fault(target, replica)
        if is_cutting_over:
            cluster.finish(job)
        else:
            cut_over(cluster, job)
        expect_equal(ours, theirs)


def test_an_export_follows_the_failover_and_the_resharding_of_a_redis_cluster():
    with PeerCluster(3, 1, cluster_node_timeout=3_000) as peers, Cluster(2) as cluster:
        ours, theirs = Side(cluster.nodes), Side(peers.nodes)
        fill(ours, expires_fields=False)
        for peer in peers.nodes:
            peer.ask("ACL SETUSER", "export", "on", ">secret", *TARGET_RULES, *CLUSTER_RULES)
        with Application(ours, expires_fields=False) as application:
            job = begin(cluster, peers.nodes[0], username="export", password="secret")
            first, second, third = peers.primaries()
            run("redis-cli", "--cluster", "reshard", first.address, "--cluster-from", first.id,
                "--cluster-to", second.id, "--cluster-slots", 200, "--cluster-yes")
            replica = peers.replicas()[third]
            third.kill()
            wait_until(lambda: replica in theirs.nodes, "a failover of the target", 60)
            await_copy(cluster, theirs, key="{a}copied")
            application.await_writes()
            cut_over(cluster, job)
        expect_equal(ours, theirs)
        assert application.lost_writes(theirs) == []


@pytest.mark.parametrize("kind", ["Redis 7.0", "Valkey 9", "ember-cluster"])
def test_large_values_and_streams_arrive_whole(kind):
    sizes, expires_fields = SIZES | {"c": LARGE}, kind != "Redis 7.0"
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(Cluster(1))
        if kind == "ember-cluster":
            target = stack.enter_context(Cluster(1)).nodes[0]
        else:
            # The user has only the rules of the manual.
            target = stack.enter_context(standalone(kind if expires_fields else None))
            target.ask("ACL SETUSER", "export", "on", ">secret", *TARGET_RULES)
        login = {} if kind == "ember-cluster" else {"username": "export", "password": "secret"}
        ours, theirs, node = Side(cluster.nodes), Side([target]), cluster.nodes[0]
        fill(ours, sizes, expires_fields)
        node.ask("SET", "blob", os.urandom(20 << 20), "EX", 9_000)
        load(node, ([b"XADD", b"events", b"*", b"n", b"%0200d" % n] for n in range(50_000)))
        node.ask("XGROUP", "CREATE", "events", "group", 0)
        node.ask("XREADGROUP", "GROUP", "group", "reader", "COUNT", 2_000, "STREAMS", "events", ">")
        with Application(ours, sizes=sizes, expires_fields=expires_fields) as application:
            job = begin(cluster, target, **login)
            application.await_writes()
            cut_over(cluster, job, verify=True)
        expect_equal(ours, theirs)


def test_the_recovery_of_a_lost_shard_fails_the_export_and_leaves_the_target_as_it_is(tmp_path):
    with standalone() as target, Cluster(3, **with_archive(tmp_path)) as cluster:
        ours, theirs = Side(cluster.nodes), Side([target])
        fill(ours, expires_fields=False)
        wait_until(lambda: cluster.get("/v1/archive")["windows"], "a restorable window", 60)
        wait_until(lambda: cluster.get("/v1/raft")["failure_tolerance"], "three voters", 60)
        job = begin(cluster, target)
        # The archive may lack this key, so the target has its only copy.
        await_copy(cluster, theirs, key="{a}last")
        before = wait_until(lambda: (found := all_contents(theirs)) == all_contents(ours) and found,
                            "equal sides")
        lost = cluster.primaries()[2]
        shard = lost.shard_id
        lost.kill()
        cluster.nodes.remove(lost)
        wait_until(lambda: "not responding" in str(cluster.operation(job)["blockers"]),
                   "the export names the silent shard")
        recovery = wait_until(lambda: cluster.post("/v1/shard_recoveries", {"shard_ids": [shard]}),
                              "the recovery is accepted", 60, interval=0.2)
        await_failure(cluster, job, "the target keeps the keys that it has")
        cluster.finish(recovery, 120)
        assert all_contents(theirs) == before


def test_a_start_from_damaged_files_fails_the_export_and_leaves_the_target_as_it_is():
    with standalone() as target, Cluster(3) as cluster:
        job = begin(cluster, target)
        damaged = cluster.primaries()[2]
        damaged.ask("SET", "{a}first", "intact")
        await_copy(cluster, Side([target]), key="{a}last")
        damaged.stop()
        for path in damaged.data.glob("keys/keys-*"):
            path.write_bytes(path.read_bytes().replace(b"intact", b"broken"))
        damaged.settings["repair_keys"] = True
        damaged.start()
        await_failure(cluster, job, "its files were damaged")
        assert target.ask("EXISTS", "{a}first", "{a}last") == 2


def test_a_frozen_target_does_not_hold_the_writers_back():
    """The writes are many times the backlog and the export's buffers, and the target takes none."""
    with standalone() as target, Cluster(1, replication_backlog_size="1mb") as cluster:
        job = begin(cluster, target)
        with target.suspended():
            load(cluster.nodes[0], strings(50_000, 1_000))
            progress = cluster.operation(job)
            assert progress["state"] == "running" and progress["export"]["keys_copied"] == 0
        cut_over(cluster, job)
        assert target.ask("DBSIZE") == 50_000


def test_a_target_that_is_too_small_is_a_blocker_until_it_has_room():
    with standalone(maxmemory="4mb") as target, Cluster(1) as cluster:
        job = begin(cluster, target)
        load(cluster.nodes[0], strings(10_000, 1_000))
        for policy, reason in (("noeviction", "OOM"), ("allkeys-random", "has evicted keys")):
            target.ask("CONFIG SET", "maxmemory-policy", policy)
            wait_until(lambda text=reason: text in str(cluster.operation(job)["blockers"]), reason)
        request_cutover(cluster, job, wait="0s")
        refused = cluster.await_following(job, 130)
        assert "the cutover failed" in str(refused["blockers"])
        wait_until(lambda: cluster.nodes[0].takes_write("late"), "the cluster takes writes")
        target.ask("CONFIG SET", "maxmemory", 0)
        cut_over(cluster, job)
        assert target.ask("DBSIZE") == 10_001


def test_a_cutover_does_not_close_the_slots_while_the_target_refuses_keys():
    with standalone() as target, Cluster(1) as cluster:
        node, job = cluster.nodes[0], begin(cluster, target)
        target.ask("CONFIG SET", "maxmemory", 1)
        node.ask("SET", "refused", 1)
        wait_until(lambda: "OOM" in str(cluster.operation(job)["blockers"]), "a blocker")
        with Repeater(lambda: node.ask("SET", "accepted", 1), pause=0.05):
            assert "the cutover failed" in str(request_cutover(cluster, job)["blockers"])


def test_changes_that_have_left_the_backlog_are_found():
    with standalone(databases=8) as target, Cluster(
            2, 1, keyspace="databases", replication_backlog_size="1mb") as cluster:
        # The export runs on a spare. Writes would wait for a frozen replica for so long that the
        # cluster takes it for dead, which ends its export.
        primary = cluster.primary_of("gone")
        spare = next(node for node in cluster.list("/v1/nodes", "nodes") if node["role"] == "spare")
        cluster.nodes.sort(key=lambda node: node.address != spare["address"])

        def write_unnoticed(*commands):
            with cluster.nodes[0].suspended(), primary.connect() as client:
                client.pipeline(commands)
                load(primary, strings(10_000, 1_000))

        job = begin(cluster, target)
        wait_until(lambda: target.ask("EXISTS", "gone"), "the first key")
        write_unnoticed(("DEL", "gone"), ("SELECT", 3), ("SET", "new", 3))
        cut_over(cluster, job)
        expect_equal(Side([primary]), Side([target]))
        cluster.emberctl("slots", "open", "--yes")
        job = begin(cluster, target, OVERRIDE)
        write_unnoticed(("SELECT", 9), ("SET", "far", 9))
        await_failure(cluster, job, "database 9")


def test_an_export_goes_on_while_shards_come_restart_and_go():
    with standalone() as target, Cluster(3) as cluster:
        first, second, third = cluster.primaries()
        fill(Side(cluster.nodes), expires_fields=False)
        job = begin(cluster, target)
        (new,) = cluster.add_blank(1)
        cluster.join(new)
        ours, theirs = Side(cluster.nodes), Side([target])
        with Application(ours, expires_fields=False) as application:
            with second.killed():
                pass
            application.await_writes()
            slots = range(cluster.owners().index(third), SLOTS)
            cluster.finish(cluster.begin_migration(slots, new.shard_id), 120)
            run("redis-cli", "--cluster", "reshard", first.address, "--cluster-from", first.id,
                "--cluster-to", second.id, "--cluster-slots", 50, "--cluster-yes")
            cluster.call("DELETE", f"/v1/nodes/{third.id}")
            third.stop()
            application.await_writes()
            cut_over(cluster, job)
        expect_equal(ours, theirs)
        assert application.lost_writes(theirs) == []


def test_slots_that_lose_their_shard_fail_the_export():
    with standalone() as target, Cluster(1) as cluster:
        job = begin(cluster, target)
        await_copy(cluster, Side([target]))
        cluster.nodes[0].ask("CLUSTER DELSLOTS", slot_of("copied"))
        await_failure(cluster, job, "the target keeps the keys that it has")
        assert target.ask("EXISTS", "copied")


def test_a_cutover_goes_on_through_the_failover_of_one_of_our_primaries():
    with standalone() as target, Cluster(2, 1) as cluster:
        ours, theirs = Side(cluster.nodes), Side([target])
        fill(ours, expires_fields=False)
        with Application(ours, expires_fields=False) as application:
            job = begin(cluster, target)
            application.await_writes()
            begin_held_cutover(cluster, job, target)
            cluster.primaries()[1].kill()
            target.ask("CLIENT UNPAUSE")
            cluster.finish(job)
        expect_equal(ours, theirs)
        assert application.lost_writes(theirs) == []


def test_both_sides_may_require_tls():
    trust = {"tls_outgoing_ca_cert_file": credentials() / "ca.crt"}
    with Cluster(1, **with_tls(), **with_token()) as other, \
            Cluster(2, **with_tls(), **with_token(), **trust) as cluster:
        target = other.nodes[0]
        fill(Side(cluster.nodes))
        cut_over(cluster, begin(cluster, target, tls=True, **target.login))
        expect_equal(Side(cluster.nodes), Side([target]))


def test_a_cluster_with_users_exports_to_a_target_with_a_password():
    with standalone() as target, Cluster(2, **with_token()) as cluster:
        ours, theirs = Side(cluster.nodes), Side([target])
        fill(ours, expires_fields=False)
        target.ask("ACL SETUSER", "export", "on", ">secret", *TARGET_RULES, "-del")
        target.ask("CONFIG SET", "requirepass", "other")
        target.login = {"password": "other"}
        login = {"username": "export", "password": "secret"}
        for fields, reason in (({}, "NOAUTH"), (login | {"password": "wrong"}, "WRONGPASS"),
                               (login, "DEL is required")):
            assert reason in str(dry_run(cluster, target, **fields)["blockers"])
        target.ask("ACL SETUSER", "export", "+del")
        with Application(ours, expires_fields=False) as application:
            job = begin(cluster, target, **login)
            application.await_writes()
            cut_over(cluster, job)
        expect_equal(ours, theirs)


def test_the_way_back_between_two_clusters_begins_with_opening_the_slots():
    with Cluster(1) as old, Cluster(1) as new:
        fill(Side(old.nodes))
        cut_over(old, begin(old, new.nodes[0]))
        new.nodes[0].ask("DEL", "{b}list")
        with pytest.raises(Problem, match="closed to writes"):
            begin(new, old.nodes[0], OVERRIDE)
        old.emberctl("slots", "open", "--yes")
        cut_over(new, begin(new, old.nodes[0], OVERRIDE))
        expect_equal(Side(old.nodes), Side(new.nodes))


def test_the_slots_open_when_the_node_of_a_cutover_dies():
    with standalone() as target, Cluster(3) as cluster:
        wait_until(lambda: cluster.get("/v1/raft")["failure_tolerance"], "three voters", 60)
        job = begin(cluster, target)
        survivor = cluster.primaries()[2]
        begin_held_cutover(cluster, job, target)
        cluster.nodes.pop(0).kill()
        wait_until(lambda: survivor.takes_write("a"), "the cluster takes writes", 15)
        await_failure(cluster, job, "the target keeps the keys that it has")
