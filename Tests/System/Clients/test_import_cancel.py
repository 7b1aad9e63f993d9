"""Imports that are cancelled or lose their node: their key count, and the pause on the source."""

import contextlib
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
from Tests.System.Clients.moves import is_paused
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import paused_together, wait_until
from Tests.System.Support.servers import Peer, Problem
from Tests.System.Support.tools import report

LOGIN = {"password": "source-password"}


@pytest.fixture
def source():
    server = Peer(cluster_enabled="no", requirepass=LOGIN["password"])
    server.login = LOGIN
    with server:
        yield server


@pytest.fixture
def cluster():
    with cluster_with_runner() as cluster:
        yield cluster


def begin(cluster, source, **options):
    return Import(cluster, {"source": source.address} | LOGIN | options)


@pytest.mark.parametrize("feed", ["tracking", "replication"])
def test_a_cancelled_import_counts_the_writes_that_were_in_flight(cluster, source, feed):
    source.ask("EVAL", "for i = 1, 200000 do redis.call('set', i, string.rep('x', 500)) end", 0)
    copy = begin(cluster, source, feed=feed)
    wait_until(lambda: key_count(cluster) > 10_000, "keys arrive", 60)
    assert copy.post("cancel")["import"]["keys_copied"] == key_count(cluster)


@pytest.mark.parametrize("event", ["cancellation", "kill", "lost quorum"])
def test_the_short_pause_ends_by_itself(cluster, source, event):
    copy = begin(cluster, source).following()
    with copy.in_short_pause(source), contextlib.ExitStack() as stack:
        # Only renewals make the pause last so long.
        assert is_paused(source, LAPSE_SECONDS)
        began = time.monotonic()
        if event == "cancellation":
            with contextlib.suppress(TimeoutError):
                cluster.nodes[0].call("POST", f"{copy.path}/cancel", timeout=1)
        elif event == "kill":
            copy.runner.kill()
        else:
            stack.enter_context(paused_together([cluster.nodes[0], cluster.nodes[2]]))
        await_lapse(source)
        seconds = time.monotonic() - began
    report(f"the source takes writes {seconds:.1f} s after the {event}")
    assert seconds < LAPSE_SECONDS
    if event != "lost quorum":
        job = copy.await_end()
        assert job["state"] == ("failed" if event == "kill" else "cancelled")
        assert job["blockers"] == []


@pytest.mark.parametrize("event", ["cancellation", "kill"])
def test_after_the_long_pause_the_operation_says_how_to_end_it(cluster, event):
    with WatchedSource() as source:
        copy = Import(cluster, source.request).following()
        with copy.in_long_pause():
            if event == "kill":
                copy.runner.kill()
            else:
                wait_until(lambda: copy.post("cancel"), "the cancellation", 30)
        job = copy.await_end()
        assert job["state"] == ("failed" if event == "kill" else "cancelled")
        assert "CLIENT UNPAUSE" in str(job["blockers"])
        assert "CLIENT UNPAUSE" in cluster.emberctl("operation", "show", job["id"])
        assert is_paused(source.primary, LAPSE_SECONDS)
        source.primary.ask("CLIENT", "UNPAUSE")
        assert not is_paused(source.primary)


def test_a_cancellation_keeps_the_pause_of_an_import_that_has_succeeded(cluster, source):
    begin(cluster, source).following().cut_over()
    second = begin(cluster, source, merge=True).following()
    with second.in_short_pause(source):
        wait_until(lambda: second.post("cancel"), "the cancellation", 30)
    assert second.await_end()["state"] == "cancelled"
    assert is_paused(source, LAPSE_SECONDS)


def test_a_node_that_was_frozen_leaves_the_pause_of_a_later_import_alone(cluster, source):
    first = begin(cluster, source).following()
    with contextlib.ExitStack() as freeze:
        with first.in_short_pause(source):
            freeze.enter_context(frozen(first.runner))
        assert first.await_end()["state"] == "failed"
        second = cluster.begin_import(source, 60, **LOGIN)
        cluster.operate(f"/v1/operations/{second['id']}/cutover")
    wait_until(lambda: first.runner.get(first.path)["state"] == "failed", "the node catches up", 30)
    assert is_paused(source, LAPSE_SECONDS)


def test_a_cutover_that_races_with_a_cancellation_says_whether_the_pause_remains(source):
    states = set()
    with Cluster(shards=1) as cluster:
        # A cutover takes a few tenths of a second.
        for delay in (5, 0.3, 0.2, 0.15, 0.1, 0.05, 0):
            copy = begin(cluster, source, merge=True).following()
            copy.post("cutover")
            time.sleep(delay)
            with contextlib.suppress(Problem):
                copy.post("cancel")
            job = copy.await_end()
            states.add(job["state"])
            if job["state"] == "succeeded":
                assert is_paused(source, LAPSE_SECONDS)
            elif "CLIENT UNPAUSE" not in str(job["blockers"]):
                assert not is_paused(source, LAPSE_SECONDS)
            source.ask("CLIENT", "UNPAUSE")
    assert states == {"succeeded", "cancelled"}
