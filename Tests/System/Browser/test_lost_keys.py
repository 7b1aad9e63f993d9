"""One replica still has the keys that its primary and the other replica have lost. Each form of the
finding's remedy promotes that replica, although a failover would prefer the empty one."""

import os

import pytest

from Tests.System.Browser.cluster import until
from Tests.System.Browser.test_console import Console
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.tools import product, require, run

pytestmark = pytest.mark.timeout(300)
KEY_COUNT = 100


def key_counts(*nodes):
    return [node.ask("DBSIZE") for node in nodes]


def lose_keys(cluster):
    """Returns the replica that keeps its keys."""
    primary, replica, holder = cluster.nodes
    with primary.connect() as connection:
        for number in range(KEY_COUNT):
            connection("SET", f"key:{number}", number)
    until(lambda: key_counts(*cluster.nodes) == [KEY_COUNT] * 3)
    with holder.suspended():
        with primary.killed(), replica.killed():
            pass
        until(lambda: any(node.takes_write("probe") and node.ask("DEL", "probe")
                          for node in (primary, replica)))
        until(lambda: primary.is_linked() or replica.is_linked())
    return holder


def finding_about(cluster, node):
    findings = cluster.get("/v1/cluster/findings?code=node_impaired")["findings"]
    return next((one for one in findings if one["subject"] == f"node:{node.id}"), None)


def in_console(cluster, finding, profile):
    require("chromium")
    with Console(None, profile) as page:
        page.visit(cluster.nodes[0].url)
        page.click("Fail over", ".finding")
        page.see(finding["emberctl_commands"][0], "dialog")
        page.click("Fail over", "dialog")
        page.wait("!$('dialog')")


def in_shell(cluster, line):
    path = f"{product('emberctl').parent}:{os.environ['PATH']}"
    run("sh", "-c", line, EMBER_ENDPOINTS=cluster.nodes[0].url, PATH=path)


@pytest.mark.parametrize("client", ["console", "emberctl", "curl"])
def test_the_remedy_promotes_the_replica_that_has_the_keys(client, tmp_path):
    with Cluster(1, 2, persistence="none") as cluster:
        holder = lose_keys(cluster)
        finding = until(lambda: finding_about(cluster, holder))
        assert key_counts(*cluster.nodes) == [0, 0, KEY_COUNT]
        if client == "console":
            in_console(cluster, finding, tmp_path)
        elif client == "emberctl":
            in_shell(cluster, finding["emberctl_commands"][0] + " --yes")
        else:
            in_shell(cluster, finding["commands"][0])
        until(lambda: key_counts(*cluster.nodes) == [KEY_COUNT] * 3)
        assert holder.ask("GET", "key:7") == b"7"
