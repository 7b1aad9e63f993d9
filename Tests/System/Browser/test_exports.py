"""The console while an export waits for an operator after an outage."""

import pytest

from Tests.System.Browser.test_console import WIDE, Console
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import Peer
from Tests.System.Support.tools import require

pytestmark = pytest.mark.timeout(600)


def halt(cluster, job):
    """The node of the export stays up, and one other shard goes down for a while."""
    with cluster.nodes[2].killed():
        wait_until(lambda: cluster.operation(job)["phase"] == "halted", "the halt", 60)
    cluster.await_health()


def test_a_halted_export_is_resumed_or_cancelled(tmp_path, pytestconfig):
    require("chromium", "curl")
    with (Peer("redis-server", cluster_enabled="no") as target, Cluster(3) as cluster,
          Console("no token", tmp_path, pytestconfig.option.screenshots) as page):
        wait_until(lambda: cluster.get("/v1/raft")["failure_tolerance"], "three voters", 60)
        cluster.primary_of("kept").ask("SET", "kept", "ours")
        job = cluster.await_following(cluster.post("/v1/exports", {"target": target.address}), 60)
        halt(cluster, job)
        target.ask("MSET", "kept", "theirs", "order:1", 1, "order:2", 2)

        page.size(*WIDE)
        page.visit(cluster.nodes[1].url)
        page.see("has stopped writing")
        page.open(f"/operations/{job['id']}", "has stopped writing")
        page.portraits("halted-export")
        page.click("Resume")
        page.see("2 keys of the target would be deleted, and 1 key replaced", "dialog .plan")
        page.see(f"Copy the keys to {target.address}", "dialog .steps")
        assert page.run("$('dialog .primary').disabled")
        page.click("Override: loses keys", "dialog")
        page.see("--override loses_keys", "dialog")
        page.wait("!$('dialog .primary').disabled")
        page.screenshot("dialog-resume-export")
        assert target.ask("DBSIZE") == 3
        page.click("Resume", "dialog")
        page.wait("!$('dialog')")
        cluster.await_following(job, 60)
        wait_until(lambda: target.ask("MGET", "kept", "order:1") == [b"ours", None], "the copy")

        halt(cluster, job)
        page.open("/", "has stopped writing")
        page.click("Cancel operation")
        page.see("operation cancel", "dialog")
        page.screenshot("dialog-cancel-export")
        page.click("Cancel operation", "dialog")
        wait_until(lambda: cluster.operation(job)["state"] == "cancelled", "the cancellation")
        page.check_policy(page.origins)
