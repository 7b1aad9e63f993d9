"""The source or the importing node fails during a cutover. No success may lack a write."""

import contextlib
import datetime
import time

import pytest

from Tests.System.Clients.cutovers import (
    LAPSE_SECONDS,
    Import,
    WatchedSource,
    await_lapse,
    cluster_with_runner,
    frozen,
    key_count,
)
from Tests.System.Clients.moves import Application, Side, expect_equal, fill, is_paused
from Tests.System.Support.cluster import Cluster, PeerCluster
from Tests.System.Support.processes import paused_together, wait_until
from Tests.System.Support.resp import Client
from Tests.System.Support.tools import report

FREEZE_SECONDS = 15
# For the tests in which the feed breaks. The others test the pause, which is the same for both.
FEEDS = pytest.mark.parametrize("feed", ["tracking", "replication"])


@pytest.fixture
def cluster():
    with cluster_with_runner() as cluster:
        yield cluster


@pytest.fixture
def source():
    with WatchedSource() as source:
        yield source


def restart(server):
    server.kill()
    server.start()
    server.await_start()


def expect_no_success_without(key, copy):
    job = copy.await_outcome()
    report(f"the import is {job['state']}: {job['blockers']}")
    if job["state"] == "succeeded":
        assert Client(copy.cluster.nodes)("EXISTS", key)
    assert key_count(copy.cluster) > 0


@pytest.mark.parametrize("phase, is_alone, feed", [
    *((phase, True, "tracking") for phase in
      ("queued", "closing_slots", "copying", "following", "cutting_over", "finishing")),
    *((phase, True, "replication") for phase in ("copying", "following", "finishing")),
    ("cutting_over", False, "tracking"), ("finishing", False, "tracking")])
def test_a_frozen_node_loses_no_write(source, phase, is_alone, feed):
    """A node that is alone continues its import. Otherwise the leader ends the import."""
    old = Side([source.primary])
    fill(old)
    # In microseconds. The snapshot then takes some seconds.
    source.primary.ask("CONFIG", "SET", "rdb-key-save-delay", 5_000)
    if (phase, feed) == ("copying", "tracking"):
        # So does the scan.
        source.primary.ask("EVAL", "for i = 1, 50000 do redis.call('set', i, i) end", 0)
    with Cluster(shards=1) if is_alone else cluster_with_runner() as cluster:
        with Application(old) as application:
            copy = Import(cluster, source.request | {"feed": feed})
            if phase in ("cutting_over", "finishing"):
                copy.following().post("cutover")
            copy.await_phase(phase)
            time.sleep(0.5)
            with frozen(copy.runner):
                acknowledged = application.acknowledged
                time.sleep(FREEZE_SECONDS)
                assert phase == "finishing" or application.acknowledged > acknowledged
                if not is_alone:
                    assert copy.await_end()["state"] == "failed"
            if not is_alone:
                assert ("CLIENT UNPAUSE" in str(copy.get()["blockers"])) == (phase == "finishing")
                source.primary.ask("CLIENT", "UNPAUSE")
                application.await_writes()
                cluster.wait("--nodes", len(cluster.nodes))
                copy = Import(cluster, source.request)
            if copy.await_outcome()["state"] != "succeeded":
                copy.following().cut_over()
            # A short pause would end meanwhile.
            assert is_paused(source.primary, LAPSE_SECONDS)
        new = Side(cluster.nodes)
        expect_equal(old, new)
        assert application.lost_writes(new) == []


@FEEDS
def test_a_cutover_fails_and_keeps_the_keys_if_the_source_restarts(cluster, source, feed):
    copy = Import(cluster, source.request | {"feed": feed}).following()
    with copy.in_long_pause():
        (source.primary.directory / "dump.rdb").unlink(missing_ok=True)
        restart(source.primary)
    copy.await_blocker("has lost most of its keys")
    assert "CLIENT UNPAUSE" in str(copy.get()["blockers"])
    assert key_count(cluster) == 1
    assert not is_paused(source.primary)


@FEEDS
def test_a_cutover_misses_no_write_if_a_source_cluster_fails_over(cluster, feed):
    with PeerCluster(replicas=1) as peers:
        primary = peers.primary_of("key")
        replica = peers.replicas()[primary]
        primary.ask("WAIT", 1, 1_000)
        copy = Import(cluster, {"source": primary.address, "feed": feed}).following()
        with copy.in_short_pause(primary):
            replica.ask("CLUSTER", "FAILOVER", "TAKEOVER")
            replica.ask("CLIENT", "UNPAUSE")
            wait_until(lambda: replica.takes_write("{key}late"), "a write at the new primary", 90)
        expect_no_success_without("{key}late", copy)


def test_a_cutover_does_not_succeed_before_the_source_confirms_the_long_pause(cluster, source):
    copy = Import(cluster, source.request).following()
    with contextlib.ExitStack() as freeze:
        with copy.in_short_pause(source.primary):
            freeze.enter_context(source.primary.suspended())
        copy.await_blocker("the cutover failed")
    await_lapse(source.primary)
    copy.cut_over()
    assert is_paused(source.primary, LAPSE_SECONDS)


def test_a_cutover_without_a_quorum_is_given_up_and_does_not_pause_a_restarted_source(
        cluster, source):
    copy = Import(cluster, source.request).following()
    with copy.in_long_pause(), paused_together(cluster.nodes[:-1]):
        wait_until(lambda: "there is no quorum" in copy.runner.log_text(), "the time limit", 90)
        assert is_paused(source.primary)
        restart(source.primary)
        source.primary.ask("SET", "late", 1)
        assert not is_paused(source.primary)
    assert copy.await_outcome()["state"] != "succeeded"
    copy.await_blocker("CLIENT UNPAUSE")


@pytest.mark.parametrize("is_silent", [False, True])
def test_a_cutover_misses_no_write_at_a_promoted_replica_that_was_down(cluster, source, is_silent):
    replica = source.replica
    replica.kill()
    wait_until(lambda: "s_down" in str(source.sentinel.ask("SENTINEL", "REPLICAS", "mymaster")),
               "the sentinel takes the replica for dead", 30)
    copy = Import(cluster, source.request).following()
    with contextlib.ExitStack() as freeze:
        with copy.in_long_pause(), paused_together(cluster.nodes[:-1]):
            # Three seconds after it has lost the quorum, the import pauses no further server.
            time.sleep(4)
            replica.start()
            source.await_failover(replica)
            replica.ask("SET", "late", 1)
            if is_silent:
                freeze.enter_context(replica.suspended())
        expect_no_success_without("late", copy)


def test_a_cutover_fails_if_a_replica_is_promoted_by_hand_after_its_pause_lapsed(cluster, source):
    copy = Import(cluster, source.request).following()
    with source.replica.connect() as connection:
        with copy.in_short_pause(source.primary):
            connection("CONFIG", "SET", "requirepass", "unknown to the import")
            connection("REPLICAOF", "NO", "ONE")
            connection("SET", "late", 1)
            connection("CONFIG", "SET", "requirepass", "")
        copy.await_blocker("accept writes as primaries")


def test_a_cutover_pauses_a_new_replica_and_ignores_a_dead_one(cluster, source):
    copy = Import(cluster, source.request).following()
    with copy.in_long_pause():
        source.replica.kill()
        newcomer = source.add_replica()
    if copy.await_outcome()["state"] != "succeeded":
        copy.cut_over()
    newcomer.ask("REPLICAOF", "NO", "ONE")
    assert is_paused(newcomer, LAPSE_SECONDS)


def test_a_cutover_does_not_succeed_while_the_sentinels_are_silent(cluster, source):
    copy = Import(cluster, source.request).following()
    with contextlib.ExitStack() as freeze:
        with copy.in_long_pause():
            freeze.enter_context(source.sentinel.suspended())
        copy.await_blocker("too few sentinels respond")
        assert "CLIENT UNPAUSE" in str(copy.get()["blockers"])
    copy.cut_over()


def test_a_cutover_does_not_pause_the_primary_while_a_replica_is_silent(cluster, source):
    healthy = source.add_replica()
    wait_until(lambda: source.sentinel.knows(2, 0), "the sentinel knows both replicas", 30)
    copy = Import(cluster, source.request).following()
    with source.replica.suspended():
        copy.post("cutover")
        copy.await_blocker(f"the replica {source.replica.address} is not responding")
        pauses = source.primary.info("commandstats")["cmdstat_client|pause"]
    # The import's test of its permission is refused, and pauses nothing.
    counts = dict(field.split("=") for field in pauses.split(","))
    assert counts["calls"] == counts["failed_calls"]
    healthy.ask("REPLICAOF", "NO", "ONE")
    await_lapse(healthy)


def test_an_import_ends_at_the_time_of_the_long_pause(cluster, source):
    """The operator counts the ten minutes from then."""
    copy = Import(cluster, source.request).following()
    with copy.in_long_pause():
        paused_at = time.time()
        time.sleep(5)
    job = copy.await_end()
    assert job["state"] == "succeeded"
    assert datetime.datetime.fromisoformat(job["ended_at"]).timestamp() < paused_at
