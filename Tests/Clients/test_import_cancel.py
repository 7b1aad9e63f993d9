"""Imports that are cancelled or disturbed: their key count, and the pause on the source."""

import concurrent.futures
import contextlib
import datetime
import time

import pytest
import redis

from Tests.Harness.cluster import Cluster, Group, PeerCluster
from Tests.Harness.processes import HOST, wait_until
from Tests.Harness.resp import Client
from Tests.Harness.servers import Peer, PeerSentinel, Problem

PASSWORD = "source-password"
# A node acts on a quorum's confirmation for 6 seconds, and waits 10 seconds for the source.
LATE_SECONDS = 7
# By then, an earlier import has stopped sending commands.
FENCE_SECONDS = 9
# By then, a leader that has lost its quorum has stepped down.
STEP_DOWN_SECONDS = 6


def make_source():
    server = Peer(cluster_enabled="no", requirepass=PASSWORD)
    server.login = {"password": PASSWORD}
    return server


@pytest.fixture
def source():
    with make_source() as server:
        yield server


@contextlib.contextmanager
def make_cluster():
    """Three primaries, and a last node without slots that runs the imports."""
    with Cluster(shards=3) as cluster:
        (runner,) = cluster.add_blank(1)
        cluster.join(runner)
        runner.wait()
        yield cluster


@pytest.fixture
def cluster():
    with make_cluster() as cluster:
        yield cluster


def is_paused(source):
    with source.connect(timeout=1) as connection:
        try:
            connection("SET", "probe", 1)
        except redis.TimeoutError:
            return True
    return False


def pause_statistics(source):
    return source.info("commandstats").get("cmdstat_client|pause", "")


def key_count(cluster):
    return sum(node.ask("DBSIZE") for node in cluster.nodes)


def begin_import(runner, source, **options):
    return start_following(runner, {"source": source.address} | source.login | options)


def start_following(runner, request):
    """Starts an import, and returns the path of the operation when it follows the source."""
    path = f"/v1/operations/{runner.call('POST', '/v1/imports', request)['id']}"
    wait_until(lambda: runner.get(path)["phase"] == "following", "the import follows", 60)
    return path


def await_end(cluster, path):
    wait_until(lambda: cluster.get(path)["state"] != "running", "the import ends", 60)
    return cluster.get(path)


def await_success(cluster, path):
    job = await_end(cluster, path)
    assert job["state"] == "succeeded", job
    return job


@contextlib.contextmanager
def stuck_cutover(cluster, source, path):
    """A cutover cannot finish while a frozen primary lacks some of the keys."""
    with cluster.nodes[1].suspended():
        for number in range(50):
            source.ask("SET", f"key:{number}", number)
        wait_until(lambda: cluster.post(f"{path}/cutover"), "the cutover begins", 30)
        wait_until(lambda: is_paused(source), "the source is paused", 30)
        yield


def test_a_cancelled_import_counts_the_writes_that_were_in_flight(cluster, source):
    source.ask("EVAL", "for i = 1, 200000 do redis.call('set', i, string.rep('x', 500)) end", 0)
    job = cluster.post("/v1/imports", {"source": source.address, "password": PASSWORD})
    wait_until(lambda: key_count(cluster) > 10_000, "keys arrive", 60)
    cancelled = cluster.post(f"/v1/operations/{job['id']}/cancel")
    assert cancelled["import"]["keys_copied"] == key_count(cluster)


@pytest.mark.parametrize("moment", ["at once", "after the takeover"])
def test_a_cancellation_after_a_crash_ends_the_pause(cluster, source, moment):
    runner = cluster.nodes[-1]
    path = begin_import(runner, source)
    with stuck_cutover(cluster, source, path):
        runner.kill()
    wait_until(lambda: cluster.leader() not in (None, runner), "another node leads", 30)
    if moment == "after the takeover":
        wait_until(lambda: cluster.get(path)["phase"] == "resuming_after_a_cut_over",
                   "another node takes over", 30)

    assert cluster.post(f"{path}/cancel")["state"] == "cancelled"
    assert not is_paused(source)
    runner.start()


def test_a_cancellation_ends_the_pause_before_it_waits_for_the_last_keys(cluster, source):
    runner = cluster.nodes[-1]
    path = begin_import(runner, source)
    with concurrent.futures.ThreadPoolExecutor() as pool, stuck_cutover(cluster, source, path):
        pool.submit(cluster.post, f"{path}/cancel")
        wait_until(lambda: runner.get(path)["phase"] == "cancelling", "the cancellation", 30)
        # The runner waits three seconds for the frozen primary, and dies halfway.
        time.sleep(1.5)
        runner.kill()
        assert not is_paused(source)
    runner.start()


def test_a_node_that_was_frozen_does_not_end_the_pause_of_a_later_import(cluster, source):
    runner = cluster.nodes[-1]
    # A merge is not taken over, so it fails while its node is frozen.
    first = begin_import(runner, source, merge=True)
    with contextlib.ExitStack() as freeze:
        with stuck_cutover(cluster, source, first):
            freeze.enter_context(runner.suspended())
        wait_until(lambda: cluster.get(first)["state"] == "failed", "the import fails", 60)
        source.ask("CLIENT", "UNPAUSE")
        second = begin_import(cluster.nodes[0], source, merge=True)
        assert cluster.post(f"{second}/cutover?wait=60s")["state"] == "succeeded"

    wait_until(lambda: runner.get(second)["state"] == "succeeded", "the node catches up", 30)
    # Longer than the first import needs to end.
    time.sleep(5)
    assert is_paused(source)
    source.ask("CLIENT", "UNPAUSE")


def test_a_cancellation_ends_the_pause_of_a_source_that_answers_late(cluster, source):
    runner = cluster.nodes[-1]
    path = begin_import(runner, source)
    with concurrent.futures.ThreadPoolExecutor() as pool, stuck_cutover(cluster, source, path):
        with source.suspended():
            pool.submit(runner.call, "POST", f"{path}/cancel")
            wait_until(lambda: runner.get(path)["phase"] == "cancelling", "the cancellation", 30)
            time.sleep(LATE_SECONDS + 1)
        wait_until(lambda: not is_paused(source), "the pause ends", 15)
    assert "timed out resuming writes on the source" in runner.log_text()


def test_a_node_that_froze_while_ending_the_pause_leaves_a_later_pause_alone(cluster, source):
    runner = cluster.nodes[-1]
    first = begin_import(runner, source, merge=True)
    with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as freeze:
        # The runner has its confirmation, and freezes while it logs in to the source.
        with stuck_cutover(cluster, source, first), source.suspended():
            pool.submit(cluster.post, f"{first}/cancel")
            wait_until(lambda: runner.get(first)["phase"] == "cancelling", "the cancellation", 30)
            time.sleep(2)
            freeze.enter_context(runner.suspended())
        wait_until(lambda: cluster.get(first)["state"] != "running", "the import ends", 60)
        source.ask("CLIENT", "UNPAUSE")
        second = begin_import(cluster.nodes[0], source, merge=True)
        assert cluster.post(f"{second}/cutover?wait=60s")["state"] == "succeeded"

    wait_until(lambda: runner.get(second)["state"] == "succeeded", "the node catches up", 30)
    time.sleep(2)
    assert is_paused(source)
    source.ask("CLIENT", "UNPAUSE")


def test_without_a_quorum_the_node_warns_and_ends_the_pause_later(cluster, source):
    runner = cluster.nodes[-1]
    path = begin_import(runner, source)
    with stuck_cutover(cluster, source, path):
        with cluster.nodes[0].suspended(), cluster.nodes[2].suspended():
            # The cutover gives up after one minute, and the pause would expire after two.
            wait_until(lambda: "stay paused until there is a quorum" in runner.log_text(),
                       "the warning", 85)
            assert is_paused(source)
        wait_until(lambda: not is_paused(source), "the pause ends", 20)


def test_the_import_after_a_cancelled_one_waits_before_it_pauses_the_source(cluster, source):
    runner = cluster.nodes[-1]
    cluster.post(f"{begin_import(runner, source)}/cancel")
    began = time.monotonic()
    cluster.post(f"{begin_import(runner, source)}/cutover")
    wait_until(lambda: is_paused(source), "the source is paused", 30)
    assert time.monotonic() - began > FENCE_SECONDS
    source.ask("CLIENT", "UNPAUSE")


def test_a_cutover_that_races_with_a_cancellation_keeps_the_pause_only_if_it_wins():
    outcomes = set()
    # The runner looks for requests every 100 ms, and needs as long again to finish.
    for delay in (2, 0.25, 0.2, 0.15, 0.1, 0.05, 0):
        # After a success, the same cluster would keep every pause for ten minutes.
        with make_cluster() as cluster, make_source() as source:
            path = begin_import(cluster.nodes[-1], source, merge=True)
            cluster.post(f"{path}/cutover")
            time.sleep(delay)
            with contextlib.suppress(Problem):
                cluster.post(f"{path}/cancel")
            wait_until(lambda: cluster.get(path)["state"] != "running", "the import ends", 30)
            outcomes.add((cluster.get(path)["state"], is_paused(source)))
            source.ask("CLIENT", "UNPAUSE")
    assert outcomes == {("succeeded", True), ("cancelled", False)}


@pytest.mark.parametrize("host", [HOST, "localhost"])
def test_a_cancellation_keeps_the_pause_of_an_import_that_has_succeeded(cluster, source, host):
    runner = cluster.nodes[-1]
    assert cluster.post(f"{begin_import(runner, source)}/cutover?wait=60s")["state"] == "succeeded"
    address = source.address.replace(HOST, host)
    second = start_following(runner, {"source": address, "merge": True} | source.login)
    with concurrent.futures.ThreadPoolExecutor() as pool, source.suspended():
        cluster.post(f"{second}/cutover")
        time.sleep(0.5)
        output = pool.submit(cluster.emberctl, "operation", "cancel", second.split("/")[-1], "-y")
        wait_until(lambda: runner.get(second)["phase"] == "cancelling", "the cancellation", 30)

    assert "Check that the source accepts writes." in output.result()
    wait_until(lambda: cluster.get(second)["state"] == "cancelled", "the import ends", 30)
    assert is_paused(source)
    assert "to protect an import that has succeeded" in runner.log_text()
    source.ask("CLIENT", "UNPAUSE")


def test_a_cutover_soon_after_a_successful_one_says_that_its_pause_remains(cluster, source):
    runner = cluster.nodes[-1]
    # An address that no longer answers may have been a tunnel to the same Redis.
    with make_source() as earlier:
        first = begin_import(runner, earlier)
        assert cluster.post(f"{first}/cutover?wait=60s")["state"] == "succeeded"
    second = begin_import(runner, source, merge=True)
    with stuck_cutover(cluster, source, second):
        # The cutover gives up after one minute, and the pause expires after two.
        wait_until(lambda: "CLIENT UNPAUSE" in str(runner.get(second)["blockers"]),
                   "the advice", 85)
        assert is_paused(source)
    source.ask("CLIENT", "UNPAUSE")


@contextlib.contextmanager
def without_quorum(cluster):
    with contextlib.ExitStack() as freeze:
        for node in cluster.nodes[:-1]:
            freeze.enter_context(node.suspended())
        yield


@contextlib.contextmanager
def uncounted_cutover(cluster, source, path):
    """In the block, the cluster has all keys, but a frozen primary keeps it from counting them."""
    runner = cluster.nodes[-1]
    wait_until(lambda: runner.get(path)["import"]["keys_behind"] == 0, "all keys are copied", 30)
    with cluster.nodes[1].suspended():
        source.ask("CONFIG", "RESETSTAT")
        runner.call("POST", f"{path}/cutover")
        wait_until(lambda: "calls=2," in pause_statistics(source), "the pause is extended", 30)
        # The import checks the source after the extension.
        time.sleep(1)
        yield


@contextlib.contextmanager
def unrecorded_cutover(cluster, source, path):
    """In the block, the cluster has all keys, but no quorum to record that."""
    with uncounted_cutover(cluster, source, path), without_quorum(cluster):
        yield


@contextlib.contextmanager
def failing_import(cluster, path, reason):
    """After the block, the import fails for this reason and keeps the keys that it has copied."""
    wait_until(lambda: key_count(cluster), "the key arrives", 30)
    yield
    job = await_end(cluster, path)
    assert job["state"] == "failed" and reason in str(job["error"]), job
    assert key_count(cluster) > 0


def restart(source):
    source.kill()
    source.start()
    source.await_start()


def await_silent_source(runner, path):
    wait_until(lambda: "cannot confirm the write pause" in str(runner.get(path)["blockers"]),
               "the import reports the silent source", 45)


def test_a_cutover_fails_and_keeps_the_keys_if_the_source_restarts(cluster, source):
    source.ask("SET", "key", "value")
    path = begin_import(cluster.nodes[-1], source)
    with failing_import(cluster, path, "restarted during the cutover"):
        with uncounted_cutover(cluster, source, path):
            restart(source)
    assert not is_paused(source)


def test_a_cutover_fails_and_keeps_the_keys_if_a_source_cluster_fails_over(cluster):
    with PeerCluster(replicas=1) as peers:
        Client(peers.nodes)("SET", "key", "value")
        replica = peers.replicas()[peers.nodes[0]]
        path = begin_import(cluster.nodes[-1], peers.nodes[0])
        with failing_import(cluster, path, "became a primary during the cutover"):
            with uncounted_cutover(cluster, peers.nodes[0], path):
                replica.ask("CLUSTER", "FAILOVER", "TAKEOVER")
                wait_until(lambda: replica in peers.primaries(), "the failover", 10)


def test_a_cutover_succeeds_only_after_it_has_extended_the_pause(cluster, source):
    runner = cluster.nodes[-1]
    path = begin_import(runner, source)
    with contextlib.ExitStack() as freeze:
        with stuck_cutover(cluster, source, path):
            freeze.enter_context(source.suspended())
        await_silent_source(runner, path)
        assert runner.get(path)["state"] == "running"

    await_success(cluster, path)
    assert is_paused(source)
    source.ask("CLIENT", "UNPAUSE")


def test_a_cutover_checks_the_source_before_each_attempt_to_record_its_success(cluster, source):
    runner = cluster.nodes[-1]
    source.ask("SET", "key", "value")
    path = begin_import(runner, source)
    with failing_import(cluster, path, "restarted during the cutover"):
        with contextlib.ExitStack() as freeze:
            with uncounted_cutover(cluster, source, path):
                freeze.enter_context(source.suspended())
            await_silent_source(runner, path)
            # The next check has its quorum by then, and waits ten seconds for the source.
            time.sleep(2)
            for node in cluster.nodes[:-1]:
                node.kill()
            # A leader would keep the proposal in its log, and commit it when the others are back.
            time.sleep(STEP_DOWN_SECONDS)
        wait_until(lambda: "cannot record the result" in runner.log_text(), "a failed attempt", 60)
        restart(source)
        # Another node may have the job by now, so the runner must not pause the source again.
        time.sleep(STEP_DOWN_SECONDS)
        assert not is_paused(source)
        for node in cluster.nodes[:-1]:
            node.start()
        for node in cluster.nodes[:-1]:
            node.await_start()
    assert not is_paused(source)


def test_a_cutover_that_cannot_be_recorded_for_five_minutes_fails(cluster, source):
    source.ask("SET", "key", "value")
    path = begin_import(cluster.nodes[-1], source)
    with failing_import(cluster, path, "timed out waiting for the cluster to record"):
        with unrecorded_cutover(cluster, source, path):
            time.sleep(305)
            assert is_paused(source)
    assert not is_paused(source)


class WatchedSource(Group):
    """A primary with one key, its replica, and a sentinel that knows both."""

    def launch(self):
        self.primary = Peer(cluster_enabled="no")
        self.start_all([self.primary])
        self.primary.ask("SET", "key", "value")
        self.replica = self.add_replica()
        self.sentinel = PeerSentinel(self.primary)
        self.start_all([self.sentinel])
        wait_until(lambda: self.sentinel.knows(1, 0), "the sentinel knows the replica", 30)

    def add_replica(self):
        replica = Peer(cluster_enabled="no", replicaof=f"{HOST} {self.primary.port}")
        self.start_all([replica])
        wait_until(replica.is_linked, "the replica follows", 30)
        return replica

    def prevent_failovers(self):
        self.sentinel.ask("SENTINEL", "SET", "mymaster", "quorum", 2)

    def begin_import(self, cluster):
        sentinel = {"name": "mymaster", "addresses": [self.sentinel.address]}
        return start_following(cluster.nodes[-1], {"sentinel": sentinel})


@pytest.fixture
def watched():
    with WatchedSource() as source:
        yield source


@pytest.mark.parametrize("is_silent", [False, True])
def test_a_cutover_fails_if_sentinel_promotes_a_replica_that_was_down(cluster, watched, is_silent):
    replica = watched.replica
    replica.kill()
    wait_until(lambda: "s_down" in str(watched.sentinel.ask("SENTINEL", "REPLICAS", "mymaster")),
               "the sentinel takes the replica for dead", 30)
    path = watched.begin_import(cluster)
    with contextlib.ExitStack() as freeze:
        with failing_import(cluster, path, f"{replica.address} became a primary"):
            with unrecorded_cutover(cluster, watched.primary, path):
                replica.start()
                wait_until(lambda: watched.sentinel.names(replica), "the failover", 90)
                replica.ask("SET", "not copied", 1)
                if is_silent:
                    freeze.enter_context(replica.suspended())


def test_a_cutover_fails_if_a_replica_is_promoted_after_its_pause_lapsed(cluster, watched):
    runner, replica = cluster.nodes[-1], watched.replica
    watched.prevent_failovers()
    path = watched.begin_import(cluster)
    with failing_import(cluster, path, f"{replica.address} became a primary"):
        with contextlib.ExitStack() as freeze, replica.connect() as connection:
            with stuck_cutover(cluster, watched.primary, path):
                connection("CONFIG", "SET", "requirepass", PASSWORD)
                freeze.enter_context(watched.primary.suspended())
            await_silent_source(runner, path)
            connection("REPLICAOF", "NO", "ONE")
            connection("CONFIG", "SET", "requirepass", "")


def test_a_cutover_pauses_a_new_replica_and_ignores_a_dead_one(cluster, watched):
    watched.prevent_failovers()
    path = watched.begin_import(cluster)
    with unrecorded_cutover(cluster, watched.primary, path):
        watched.replica.kill()
        newcomer = watched.add_replica()

    await_success(cluster, path)
    newcomer.ask("REPLICAOF", "NO", "ONE")
    assert is_paused(newcomer)


def test_a_cutover_waits_for_a_silent_sentinel(cluster, watched):
    path = watched.begin_import(cluster)
    with contextlib.ExitStack() as freeze:
        with uncounted_cutover(cluster, watched.primary, path):
            freeze.enter_context(watched.sentinel.suspended())
        wait_until(lambda: "too few sentinels respond" in str(cluster.get(path)["blockers"]),
                   "the import reports the silent sentinel", 45)

    await_success(cluster, path)


def test_a_cutover_does_not_pause_the_primary_while_a_replica_is_silent(cluster, watched):
    runner = cluster.nodes[-1]
    healthy = watched.add_replica()
    wait_until(lambda: watched.sentinel.knows(2, 0), "the sentinel knows both replicas", 30)
    path = watched.begin_import(cluster)
    # The import has not noticed the silence yet, and waits ten seconds for the pause.
    with watched.replica.suspended():
        runner.call("POST", f"{path}/cutover")
        for _ in range(8):
            time.sleep(1)
            assert not is_paused(watched.primary)
        wait_until(lambda: "the cutover failed" in str(runner.get(path)["blockers"]),
                   "the import gives the cutover up", 60)
    assert watched.sentinel.names(watched.primary)
    healthy.ask("REPLICAOF", "NO", "ONE")
    assert not is_paused(healthy)


def test_a_cutover_ends_at_the_time_of_its_last_check(cluster, watched):
    watched.prevent_failovers()
    path = watched.begin_import(cluster)
    with contextlib.ExitStack() as freeze:
        with uncounted_cutover(cluster, watched.primary, path):
            freeze.enter_context(watched.replica.suspended())
        # The check waits more than ten seconds for the replica.
        job = await_success(cluster, path)
    assert datetime.datetime.fromisoformat(job["ended_at"]).timestamp() < time.time() - 10
