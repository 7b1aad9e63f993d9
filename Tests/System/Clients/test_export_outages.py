"""An export while the cluster or its target is down. The application may go back to the target at
any time during an outage, so the export must never write there again by itself."""

import contextlib
import time

import pytest

from Tests.System.Clients.moves import Application, Side, all_contents, expect_equal, fill
from Tests.System.Clients.test_export import (
    OVERRIDE, await_copy, await_failure, begin, cut_over, standalone)
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.resp import Client, load
from Tests.System.Support.servers import Problem

# The export halts after six seconds. A primary's lease outlasts the quorum a little, but the export
# counts from its last confirmation of the quorum.
OUTAGE_SECONDS = 6.5
# Several rounds of an export's polls and retries.
QUIET_SECONDS = 4


def findings(node):
    return {found["code"]: found for found in node.get("/v1/cluster/findings")["findings"]}


def await_halt(cluster, job):
    wait_until(lambda: cluster.operation(job)["phase"] == "halted", "the export is halted", 60)
    assert "export_halted" in findings(cluster.nodes[0])
    assert cluster.nodes[0].metric("ember_export_halted") == 1


def await_voters(cluster):
    wait_until(lambda: cluster.get("/v1/raft")["failure_tolerance"], "three voters", 60)


def resume(node, job, query=OVERRIDE):
    return node.call("POST", f"/v1/operations/{job['id']}/resume{query}")


def expect_untouched(target, contents):
    time.sleep(QUIET_SECONDS)
    assert all_contents(Side([target])) == contents


@pytest.mark.parametrize("run", range(3))
def test_writes_to_the_target_during_a_loss_of_the_quorum_stay(run):
    with standalone() as target, Cluster(3) as cluster:
        await_voters(cluster)
        client = Client(cluster.nodes)
        client("SET", "balance", 100)
        job = begin(cluster, target)
        # These expire on the cluster during the outage, which an export copies as deletions.
        for number in range(100):
            client("SET", f"cart:{number}", "old", "PX", 5_000)
        await_copy(cluster, Side([target]))
        with contextlib.ExitStack() as outage:
            for node in cluster.nodes[1:]:
                outage.enter_context(node.killed())
            time.sleep(OUTAGE_SECONDS)
            # The manual names this sign, which needs no quorum.
            assert "stopped writing" in str(cluster.operation(job)["blockers"])
            assert b"ember-export" not in target.ask("CLIENT", "LIST")
            load(target, ([b"SET", b"order:%d" % n, b"new"] for n in range(1_000)))
            load(target, ([b"SET", b"cart:%d" % n, b"new", b"EX", b"9000"] for n in range(100)))
            target.ask("INCRBY", "balance", 50)
            contents = all_contents(Side([target]))
        cluster.await_health()
        Client(cluster.nodes)("SET", "balance", 0)
        await_halt(cluster, job)
        expect_untouched(target, contents)
        target.ask("SAVE")
        with target.killed():
            pass
        expect_untouched(target, contents)
        cluster.emberctl("operation", "cancel", job["id"], "--yes")
        assert not [code for code in findings(cluster.nodes[0]) if code.startswith("export_")]
        assert all_contents(Side([target])) == contents


def test_an_operator_resumes_an_export_after_seeing_what_it_overwrites():
    """A shard is down while the quorum holds. The requests go to a node without the password."""
    with standalone() as target, Cluster(3) as cluster:
        await_voters(cluster)
        target.ask("ACL SETUSER", "export", "on", ">secret", "~*", "+@all")
        target.ask("CONFIG SET", "requirepass", "other")
        target.login = {"password": "other"}
        fill(Side(cluster.nodes), expires_fields=False)
        job = begin(cluster, target, username="export", password="secret")
        other = cluster.nodes[1]
        with cluster.nodes[2].killed():
            await_halt(cluster, job)
        cluster.await_health()
        target.ask("MSET", "order:1", 1, "order:2", 2)
        with pytest.raises(Problem, match="loses_keys"):
            resume(other, job, "")
        with pytest.raises(Problem, match="is halted"):
            cluster.post(f"/v1/operations/{job['id']}/cutover")
        command = ("operation", "resume", job["id"], "--override", "loses_keys")
        assert "delete 2 keys of the target" in other.emberctl(*command, "--dry-run")
        other.emberctl(*command, "--yes")
        wait_until(lambda: not target.ask("EXISTS", "order:1", "order:2"), "the orders are gone")
        cut_over(cluster, job)
        expect_equal(Side(cluster.nodes), Side([target]))


def test_an_export_whose_node_was_frozen_does_not_write_again():
    with standalone() as target, Cluster(1) as cluster:
        node = cluster.nodes[0]
        job = begin(cluster, target)
        node.ask("SET", "cart", "old", "PX", 4_000)
        await_copy(cluster, Side([target]))
        with node.suspended():
            time.sleep(OUTAGE_SECONDS)
            target.ask("MSET", "cart", "new", "order", 1)
            contents = all_contents(Side([target]))
        await_halt(cluster, job)
        expect_untouched(target, contents)
        plan = resume(node, job, f"{OVERRIDE}&dry_run")
        assert (plan["export"]["keys_deleted"], plan["export"]["keys_replaced"]) == (2, 1)


def test_an_export_halts_while_a_shard_lacks_copies():
    with standalone() as target, Cluster(1, 2) as cluster:
        cluster.join(*cluster.add_blank(1))
        cluster.join(*cluster.add_blank(1))
        wait_until(lambda: cluster.get("/v1/raft")["failure_tolerance"] >= 2, "five voters", 60)
        job = begin(cluster, target)
        with cluster.nodes[1].killed(), cluster.nodes[2].killed():
            await_halt(cluster, job)
            with pytest.raises(Problem, match="takes no writes"):
                resume(cluster.nodes[0], job)


def test_failovers_and_a_rolling_restart_of_the_other_nodes_do_not_halt_an_export():
    with standalone() as target, Cluster(2, 2) as cluster:
        ours, theirs = Side(cluster.nodes), Side([target])
        fill(ours, expires_fields=False)
        job = begin(cluster, target)
        with Application(ours, expires_fields=False) as application:
            for end in ("kill", "stop"):
                for node in cluster.nodes[1:]:
                    getattr(node, end)()
                    application.await_writes()
                    node.start()
                    # It does not wait for an export that follows.
                    cluster.wait()
                    cluster.acknowledge_failovers()
            assert cluster.operation(job)["phase"] == "following"
            cut_over(cluster, job)
        expect_equal(ours, theirs)


def test_after_an_empty_restart_no_override_overwrites_the_target():
    with standalone() as target, Cluster(1, persistence="none") as cluster:
        node = cluster.nodes[0]
        job = begin(cluster, target)
        await_copy(cluster, Side([target]))
        # The primary tells the log within a second that it has keys.
        time.sleep(2)
        with node.killed():
            pass
        await_failure(cluster, job, "has restarted")
        wait_until(node.serves, "the node serves")
        with pytest.raises(Problem, match="only copy"):
            begin(cluster, target, OVERRIDE)
        wait_until(lambda: "restarted empty" in str(cluster.operation(job)["error"]), "the loss")
        assert "again" not in str([cluster.operation(job), findings(node)["export_failed"]])
        assert node.metric("ember_export_failed") == 1
        assert target.ask("EXISTS", "copied")

        loss = findings(node)["shard_restarted_empty"]
        cluster.emberctl("findings", "dismiss", loss["id"], "--yes")
        begin(cluster, target, OVERRIDE)
        assert "export_failed" not in findings(node)


@pytest.mark.parametrize("way", ["recovered empty", "assigned"])
def test_after_a_lost_shard_is_given_up_no_override_overwrites_the_target(way):
    with standalone() as target, Cluster(3) as cluster:
        await_voters(cluster)
        job = begin(cluster, target)
        await_copy(cluster, Side([target]), key="{a}last")
        heir, _, lost = cluster.primaries()
        shard, slots = lost.shard_id, range(cluster.owners().index(lost), 16_384)
        lost.kill()
        cluster.nodes.remove(lost)
        await_halt(cluster, job)
        if way == "assigned":
            heir.ask("CLUSTER DELSLOTSRANGE", slots[0], slots[-1])
            wait_until(lambda: heir.ask("CLUSTER ADDSLOTSRANGE", slots[0], slots[-1]), "an owner")
        else:
            cluster.emberctl("recover", "shard", shard, "--empty", "--override", "loses_keys",
                             "--yes")
        await_failure(cluster, job, "may have the only copy")
        loss = wait_until(lambda: findings(heir).get("slots_emptied"), "the finding of the loss")
        wait_until(lambda: Client(cluster.nodes)("SET", "a", 1), "a write")
        with pytest.raises(Problem, match="only copy"):
            begin(cluster, target, OVERRIDE)
        assert target.ask("EXISTS", "{a}last")
        cluster.emberctl("findings", "dismiss", loss["id"], "--yes")
        begin(cluster, target, OVERRIDE)


@pytest.mark.parametrize("fault", ["killed", "suspended"])
def test_while_its_target_is_down_an_export_reads_no_values_and_is_reported(fault):
    with standalone() as target, Cluster(2) as cluster:
        runner, other = cluster.nodes

        def read_count():
            stats = [node.info("commandstats") for node in cluster.nodes]
            return [(one.get("cmdstat_dump"), one.get("cmdstat_scan")) for one in stats]

        job = begin(cluster, target)
        await_copy(cluster, Side([target]))
        assert runner.metric("ember_export_lag_seconds") < 5
        with getattr(target, fault)():
            wait_until(lambda: "not responding" in str(cluster.operation(job)["blockers"]),
                       "a blocker")
            before = read_count()
            assert any(dumps for dumps, _ in before)
            load(cluster.primary_of("b"), ([b"SET", b"{b}%d" % n, b"1"] for n in range(20_000)))
            stall = wait_until(lambda: findings(other).get("export_stalled"), "a finding", 40)
            assert "not responding" in stall["evidence"]
            assert read_count() == before
            assert runner.metric("ember_export_stalled") == 1
            assert runner.metric("ember_export_lag_seconds") >= 15
        wait_until(lambda: runner.metric("ember_export_lag_seconds") < 2, "a current copy", 60)
        wait_until(lambda: "export_stalled" not in findings(other), "the end of the finding")
        cut_over(cluster, job)
        expect_equal(Side(cluster.nodes), Side([target]))
