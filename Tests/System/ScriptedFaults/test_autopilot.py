"""At default settings, the autopilot leaves no cluster worse off than it would be without one."""

import time

import pytest

from Tests.System.Support.hosted import DEFAULT_REPAIR_WAIT, HostedCluster, write_megabytes
from Tests.System.Support.processes import wait_until
from Tests.System.Support.resp import slot_of
from Tests.System.Support.servers import Problem
from Tests.System.Support.tools import run
from Tests.System.Support.workloads import KEYS, lossless_writes
from Tests.System.Support.zones import zone_of

SPEC = "/v1/cluster/spec"
# In seconds. A handover that the autopilot wants, or a repair that is due, begins within this time.
REACTION = 20


def test_a_node_that_keeps_freezing_does_not_get_its_shard_back(size):
    with HostedCluster() as cluster, lossless_writes(cluster) as (ledger, *_):
        victim = cluster.single_out(ledger.owner)
        shard_id = victim.shard_id
        for _ in range(size(6, 2)):
            with victim.suspended():
                time.sleep(5)
                ledger.outage(victim, 5)
            time.sleep(REACTION)
            assert len(cluster.failovers(shard_id)) == 1
        assert cluster.findings("failover_blocked") == []


@pytest.mark.parametrize("role", ["spare", "primary"])
def test_three_nodes_keep_their_votes_while_one_is_dead(role):
    with HostedCluster(1, spares=1) as cluster, lossless_writes(cluster) as (ledger, *_):
        wait_until(lambda: len(cluster.voters()) == 3, "three voters", 60)
        shard_id = ledger.owner.shard_id
        victim = cluster.single_out(cluster.spares[0] if role == "spare" else ledger.owner)
        survivors = {node.id for node in cluster.nodes if node is not victim}
        victim.kill()
        time.sleep(DEFAULT_REPAIR_WAIT + REACTION)
        assert cluster.copies(shard_id) == survivors
        assert len(cluster.voters()) == 3
        assert cluster.get("/v1/cluster")["health"] == "degraded"
        assert cluster.findings("node_down")

        # Any two of the three machines can still elect a leader and serve.
        with cluster.single_out(cluster.leader()).killed():
            victim.start()
            wait_until(lambda: victim.get("/v1/cluster")["leader_id"], "a new leader", 30)
            ledger.await_writes(100, 30)
        cluster.await_health()


def test_a_spec_that_would_evict_keys_needs_an_override():
    with HostedCluster(2, max_memory="20mb", max_memory_policy="volatile-lru") as cluster:
        owners = {tag: cluster.owners()[slot_of(tag)] for tag in (KEYS[0], KEYS[-1])}
        count = sum(write_megabytes(primary, tag, 14, b"EX", b"10000000")
                    for tag, primary in owners.items())
        smaller = cluster.get(SPEC) | {"shards": 1}
        plan = cluster.call("PUT", f"{SPEC}?dry_run", smaller)
        assert "loses_keys" in [blocker["code"] for blocker in plan["blockers"]]
        with pytest.raises(Problem, match="loses_keys"):
            cluster.call("PUT", SPEC, smaller)
        cluster.assert_quiet()
        assert sum(primary.ask("DBSIZE") for primary in owners.values()) == count

        # The keys of the ledgers do not expire, so the override does not cover them.
        with lossless_writes(cluster):
            cluster.call("PUT", f"{SPEC}?override=loses_keys", smaller)
            wait_until(lambda: len(cluster.shards()) == 1, "one shard", 120, cluster, interval=1)


def test_redis_cli_reshards_to_a_spare_undisturbed():
    with HostedCluster(1, spares=2) as cluster, lossless_writes(cluster):
        [source], [target, other] = cluster.primaries(), cluster.spares
        run("redis-cli", "--cluster", "reshard", source.address, "--cluster-from", source.id,
            "--cluster-to", target.id, "--cluster-slots", 200, "--cluster-yes")
        assert cluster.steps() == {}
        cluster.wait()
        assert cluster.owners().count(target) == 200
        wait_until(lambda: other.id in cluster.copies(target.shard_id),
                   "the new shard gets its replica afterwards", 180, cluster, interval=1)


def test_a_repair_prefers_the_spare_with_room_to_grow():
    with HostedCluster(1, max_memory="200mb") as cluster:
        [(primary, replica)] = cluster.shards().values()
        # Neither the first nor the last spare is the right one.
        _, [large], _ = (cluster.add_spares("c", max_memory=limit)
                         for limit in ("8mb", "200mb", "8mb"))
        write_megabytes(primary, KEYS[0], 3)
        cluster.await_shape()
        members = cluster.copies(primary.shard_id)
        with lossless_writes(cluster):
            cluster.single_out(replica).kill()
            added = wait_until(lambda: cluster.copies(primary.shard_id) - members, "a new replica",
                               DEFAULT_REPAIR_WAIT + REACTION, cluster, interval=1)
            assert added == {large.id}


def test_a_full_primary_hands_over_to_a_replica_with_room():
    with HostedCluster(1, spares=1, max_memory="200mb") as cluster:
        [(primary, _)] = cluster.shards().values()
        write_megabytes(primary, KEYS[0], 15)
        with lossless_writes(cluster) as (ledger, *_):
            cluster.single_out(primary).ask("CONFIG", "SET", "maxmemory", "8mb")
            ledger.outage(primary, 2 * REACTION)
            time.sleep(REACTION)
            assert len(cluster.failovers()) == 1


def await_clock_skew(cluster):
    wait_until(lambda: cluster.findings("clock_skew"), "the finding clock_skew", interval=1)


@pytest.mark.parametrize("operation", ["migrations", "failovers"])
def test_a_plan_warns_of_a_target_whose_clock_is_ahead(operation):
    with HostedCluster(2) as cluster:
        primary = cluster.primaries()[-1]
        replica = cluster.replicas()[primary]
        for key in KEYS:
            cluster.primary_of(key).ask("EXPIRE", key, 1_800)
        target, request = {
            "migrations": (primary, {"slots": [str(slot_of(KEYS[0]))],
                                     "target_shard_id": primary.shard_id}),
            "failovers": (replica, {"shard_id": primary.shard_id, "target_node_id": replica.id}),
        }[operation]

        def warns():
            plan = cluster.post(f"/v1/{operation}?dry_run", request)
            return "clock" in str(plan["warnings"] + plan["blockers"])

        assert not warns()
        with cluster.single_out(target).host.clock_ahead(3_600):
            await_clock_skew(cluster)
            wait_until(warns, "a warning about the clock", interval=1)


def test_the_autopilot_avoids_a_node_whose_clock_is_ahead():
    with HostedCluster(1, spares=1) as cluster, lossless_writes(cluster):
        [(primary, replica)] = cluster.shards().values()
        primary.ask("SET", "session", 1, "EX", 1_800)
        with cluster.single_out(replica).host.clock_ahead(3_600):
            await_clock_skew(cluster)
            cluster.call("PUT", SPEC, cluster.get(SPEC) | {"preferred_zones": [zone_of(replica)]})
            time.sleep(REACTION)
            assert cluster.failovers() == []
        wait_until(lambda: cluster.primaries() == [replica], "a handover once the clock is right",
                   3 * REACTION, cluster, interval=1)
        cluster.wait()
        assert replica.ask("GET", "session") == b"1"


@pytest.mark.parametrize("is_leader", [False, True])
def test_a_primary_that_is_cut_off_from_all_its_replicas_gets_a_spare(is_leader):
    with HostedCluster(1, 2, spares=2) as cluster:
        [(primary, first, second)] = cluster.shards().values()
        spares = {spare.id for spare in cluster.spares}
        wait_until(lambda: len(cluster.voters()) == 5, "five voters", 60)
        cluster.make_leader(primary if is_leader else cluster.spares[0])
        with (lossless_writes(cluster) as (ledger, *_), first.host.cut_from(primary.host),
              second.host.cut_from(primary.host)):
            wait_until(lambda: spares & cluster.copies(primary.shard_id), "a spare in sync", 40,
                       interval=1)
            ledger.await_writes(100)


def test_a_borrowed_spare_that_dies_is_replaced():
    with HostedCluster(1, spares=3) as cluster:
        cluster.configure(sync_without_replicas="refuse")
        [(primary, replica)] = cluster.shards().values()
        wait_until(lambda: len(cluster.voters()) == 5, "five voters", 60)
        cluster.make_leader(primary)
        with lossless_writes(cluster) as (ledger, *_):
            window = cluster.post("/v1/maintenance_windows?wait=60s",
                                  {"node_ids": [replica.address]})
            assert window["state"] == "granted"
            copies = cluster.copies(primary.shard_id)
            [borrowed] = [spare for spare in cluster.spares if spare.id in copies]
            idle = {spare.id for spare in cluster.spares} - copies
            cluster.single_out(replica).stop()
            cluster.single_out(borrowed).kill()
            wait_until(lambda: idle & cluster.copies(primary.shard_id), "another spare in sync",
                       REACTION, interval=0.5)
            ledger.await_writes(100)


def test_a_node_that_has_recovered_relieves_a_starved_primary():
    with HostedCluster(1, max_memory="200mb") as cluster, lossless_writes(cluster):
        [(first, second)] = cluster.shards().values()
        # A spare with room for the keys would replace the starved replica after five seconds.
        write_megabytes(first, KEYS[0], 15)
        [spare] = cluster.add_spares("c", max_memory="8mb")
        wait_until(lambda: len(cluster.voters()) == 3, "three voters", 60)
        cluster.make_leader(spare)
        cluster.single_out(first)

        def await_impairment(node, cause):
            wait_until(lambda: cluster.impairment(node) == cause, f"the impairment {cause}", 60,
                       interval=0.5)

        def await_failovers(count, seconds):
            wait_until(lambda: len(cluster.failovers()) == count, f"failover {count}", seconds,
                       interval=0.5)

        with cluster.single_out(second).freezing(0.25, 0.31):
            await_impairment(second, "cpu_starved")
        await_impairment(second, None)
        with first.freezing(0.25, 0.31):
            await_failovers(1, REACTION)
        await_impairment(first, None)

        # The fault seems to follow the role, so the second attempt waits for the back-off.
        with second.freezing(0.25, 0.31):
            await_impairment(second, "cpu_starved")
            time.sleep(REACTION)
            assert "impairment_persists" in [item["code"] for item in cluster.plan()["blockers"]]
            assert len(cluster.failovers()) == 1
            await_failovers(2, DEFAULT_REPAIR_WAIT)


def test_a_replica_that_keeps_stopping_cleanly_is_replaced():
    with HostedCluster(1, spares=1) as cluster, lossless_writes(cluster):
        [(primary, replica)] = cluster.shards().values()
        [spare] = cluster.spares
        wait_until(lambda: len(cluster.voters()) == 3, "three voters", 60)
        cluster.single_out(replica)
        for has_added_up in (False, False, True):
            replica.stop()
            time.sleep(DEFAULT_REPAIR_WAIT * 0.4)
            assert (spare.id in cluster.copies(primary.shard_id)) == has_added_up
            replica.start()
            wait_until(lambda: cluster.members()[replica.address]["health"] == "alive",
                       "its return")
            time.sleep(2)


@pytest.mark.parametrize("durability", ["async", "sync"])
def test_copies_that_end_up_on_one_host_are_separated(durability):
    with HostedCluster(2) as cluster, lossless_writes(cluster):
        cluster.configure(durability=durability, sync_without_replicas="refuse")
        cluster.call("PATCH", SPEC, {"modes": {"shape": "advise", "primaries": "off"}})
        # As after a drain on Kubernetes, each replica restarts on the machine of its primary.
        for primary, replica in cluster.shards().values():
            cluster.single_out(replica).stop()
            replica.settings |= {"host_label": primary.host.address, "zone": zone_of(primary)}
            replica.start()
            cluster.wait()
        wait_until(lambda: len(cluster.findings("copies_on_one_host")) == 2, "two findings")
        assert cluster.get("/v1/cluster")["health"] == "degraded"
        cluster.call("PATCH", SPEC, {"modes": {"shape": "auto"}})
        if durability == "sync":
            cluster.assert_quiet(REACTION)
            assert "add a spare" in cluster.findings("copies_on_one_host")[0]["remedy"]
            cluster.add_spares("c")
        # Without a spare, the shards exchange replicas once those have been up for the repair wait.
        cluster.await_shape(DEFAULT_REPAIR_WAIT + 3 * REACTION)
        assert all(len(set(map(zone_of, members))) == 2 for members in cluster.shards().values())


def test_a_manual_failover_is_not_evened_out_at_once():
    with HostedCluster(3) as cluster:
        # A node gets no shard in its first ten seconds.
        time.sleep(10)
        cluster.operate("/v1/failovers", {"shard_id": cluster.primaries()[0].shard_id})
        cluster.assert_quiet(REACTION)
        assert len({zone_of(primary) for primary in cluster.primaries()}) == 2
        assert len(cluster.failovers()) == 1
