"""The console while a cluster gets worse step by step. The tests build on each other.

With `--screenshots DIR`, the first test also takes the README's picture, as `DIR/console.png`.
"""

import contextlib

import pytest

from Tests.System.Browser.cluster import BusyCluster, until
from Tests.System.Browser.test_console import NARROW, WIDE, Console
from Tests.System.Support.location import Location
from Tests.System.Support.processes import wait_until
from Tests.System.Support.tools import require

pytestmark = [pytest.mark.sequential, pytest.mark.timeout(600)]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    require("chromium")
    location = Location(tmp_path_factory.mktemp("location"))
    with BusyCluster(archive_url=location.path) as cluster:
        yield cluster


@pytest.fixture
def fresh_page(cluster, tmp_path, pytestconfig):
    """Opens a browser that has never seen the cluster."""
    @contextlib.contextmanager
    def opened():
        with Console(cluster.nodes[0].token, tmp_path, pytestconfig.option.screenshots) as page:
            page.size(*WIDE)
            page.visit(cluster.nodes[0].url)
            page.log_in(page.token)
            yield page
            page.check_policy(page.origins)
    return opened


def other_shard(cluster):
    """A shard that does not include the console's node, with its primary and its replica."""
    shard = next(one for one in cluster.shards() if one["id"] != cluster.node("self")["shard_id"])
    return shard, cluster.node(shard["primary_id"]), cluster.node(shard["replica_ids"][0])


def check_history(page):
    """The charts reach back to well before the page was opened."""
    page.wait("import('/console/model.js').then(({cluster}) =>"
              " cluster.samples[0]?.time < performance.timeOrigin - 20_000)")
    page.wait("$$('.chart .line').filter((line) => line.getBBox().width > 30).length === 6")


def whole_portraits(page, name):
    page.portraits(name)
    for suffix, size in (("narrow-whole", NARROW), ("whole", WIDE)):
        page.size(*size)
        page.size(size[0], page.run("document.documentElement.scrollHeight"))
        page.screenshot(f"{name}-{suffix}")
    page.size(*WIDE)


def buttons(page, within):
    return page.run(f"$$('{within} button:enabled').map((one) => one.textContent)")


def test_a_healthy_cluster_opens_with_its_history(fresh_page, cluster, pytestconfig):
    # A picture is better with longer charts.
    count = 11 if pytestconfig.option.screenshots else 6
    path = "/v1/nodes/stats?include_history=true"
    wait_until(lambda: all(len(one.get("history", [])) >= count
                           for one in cluster.get(path)["nodes"]), "the history", 180, interval=1)
    cluster.call("PUT", "/v1/cluster/spec", {"shards": 3, "replicas_per_shard": 1})
    with fresh_page() as page:
        page.see("Healthy", "h1")
        page.see("converged", ".verdict .badge.good")
        check_history(page)
        page.see("Live", "header")
        page.size(WIDE[0], page.run("document.documentElement.scrollHeight"))
        page.screenshot("console")
        whole_portraits(page, "healthy")
        page.open("/zones", "6 hosts")
        assert page.run("new Set($$('.tile.serving')"
                        ".map((one) => getComputedStyle(one).backgroundColor)).size") == 1
    cluster.call("DELETE", "/v1/cluster/spec")


def test_planned_failovers_say_who_asked_and_why(fresh_page, cluster):
    _, primary, replica = other_shard(cluster)
    process = cluster.at(primary["address"])
    process.stop()
    process.start()
    cluster.await_health()
    window = cluster.post("/v1/maintenance_windows", {"node_ids": [replica["id"]], "owner": "ops"})
    until(lambda: cluster.node(primary["id"])["role"] == "primary")
    cluster.call("DELETE", f"/v1/maintenance_windows/{window['id']}")
    with fresh_page() as page:
        page.open("/operations?kind=failover", "Planned failover")
        page.see("about to enter a maintenance window", "tbody tr")
        assert page.run(f"!!$('tbody tr [href$=\"{window['id']}\"]')")
        for text in ("was shutting down", primary["address"]):
            page.see(text, "tbody tr:nth-child(2)")
        page.open("/operations", "Bootstrap")
        page.portraits("requesters")
    cluster.await_health()


def test_an_estimated_loss_is_not_shown_as_a_fact(fresh_page):
    with fresh_page() as page:
        shown = page.run("import('/console/failover.js').then(({lossSummary}) =>"
                         " ['exact', 'lower_bound', 'estimate'].map((accuracy) =>"
                         " lossSummary({lost_bytes: 900, lost_bytes_accuracy: accuracy})))")
    assert shown == ["900 B of writes lost", "at least 900 B of writes lost",
                     "about 900 B of writes may be lost"]


def test_a_shard_that_refuses_writes_is_red(fresh_page, cluster):
    shard, primary, replica = other_shard(cluster)
    cluster.configure(sync_without_replicas="refuse")
    cluster.at(replica["address"]).kill()
    with fresh_page() as page:
        page.see("refuses writes", "tbody tr .badge.bad")
        page.see("1 read-only", ".verdict .badge.bad")
        page.see("Failing", "h1")
        assert buttons(page, ".verdict") == []
        page.portraits("read-only")
        page.open("/zones", "1 down")
        red = page.run("$$('.tile.bad').map((one) => one.querySelector('a').textContent)")
        assert set(red) == {primary["address"], replica["address"]}
        page.portraits("read-only-zones")
        page.open(f"/shards/{shard['id']}", "0 of 1")
        assert "Fail over" not in buttons(page, ".page-head")


def test_a_dead_shard_has_charts_but_no_routine_buttons(fresh_page, cluster):
    shard, primary, _ = other_shard(cluster)
    cluster.at(primary["address"]).kill()
    with fresh_page() as page:
        page.see("not serving", "tbody tr .badge.bad")
        page.see("Slots unserved")
        page.see("2 of 3", ".verdict")
        check_history(page)
        page.see("2 nodes that did not respond", ".charts")
        text = page.run("$('main').innerText")
        assert primary["address"] in text and f"ode {primary['id'][:8]}" not in text
        whole_portraits(page, "failing")
        for path in ("/", "/shards", f"/shards/{shard['id']}"):
            page.open(path, "not serving")
            assert buttons(page, ".page-head") == [], path
        page.open(f"/nodes/{primary['id']}", "Slots unserved")
        assert buttons(page, ".page-head") == ["Remove node"]
        assert page.run("!$('.chart')")
        page.open("/settings", "Pause failover")


def test_without_a_leader_the_cards_agree_and_changes_are_disabled(fresh_page, cluster):
    for node in cluster.get("/v1/nodes")["nodes"]:
        if node["health"] == "alive" and not node["is_self"]:
            cluster.at(node["address"]).kill()
    until(lambda: cluster.get("/v1/cluster")["leader_id"] is None)
    with fresh_page() as page:
        for text in ("0 of 3", "0 of 16,384", "16,384 not served", "No leader"):
            page.see(text)
        check_history(page)
        whole_portraits(page, "no-leader")
        page.open("/nodes", "Add node")
        assert buttons(page, ".page-head") == []
