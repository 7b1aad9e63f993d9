"""The console of a cluster with the keyspace `databases`."""

import pytest

from Tests.System.Browser.test_console import WIDE, Console
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.servers import with_token
from Tests.System.Support.tools import require

pytestmark = [pytest.mark.sequential, pytest.mark.timeout(300)]


def test_databases_stand_where_slots_did(tmp_path, pytestconfig):
    require("chromium", "curl")
    with (Cluster(1, 2, keyspace="databases", **with_token()) as cluster,
          Console(cluster.nodes[0].token, tmp_path, pytestconfig.option.screenshots) as page):
        with cluster.nodes[0].connect() as client:
            client("SET", "job:zero", "v")
            client("SELECT", 3)
            client("SET", "job:three", "v")

        def key_counts():
            return [one["key_count"] for one in cluster.call("GET", "/v1/databases")["databases"]]

        page.size(*WIDE)
        page.visit(cluster.nodes[1].url)
        page.log_in(page.token)
        page.see("2 of 16 databases in use")
        page.portraits("databases")
        shard = cluster.call("GET", "/v1/shards")["shards"][0]
        for path, text in [("/", "Every database is served"), ("/shards", "Replicas and lag"),
                           (f"/shards/{shard['id']}", "databases in use"),
                           (f"/nodes/{shard['primary_id']}", "all databases"),
                           ("/slots/3", "job:three")]:
            page.open(path, text)
            assert not page.run("/Move slots|Rebalance|Slot/.test($('main').textContent)"), path

        page.open("/keys", "job:zero")
        page.see("Database 1 (empty)", "[name=database]")
        page.type("[name=database]", "3")
        page.see("job:three")
        page.portraits("databases-keys")
        page.run("$$('td a').find((link) => link.textContent === 'job:three').click()")
        page.see("Database 3", "h1")
        page.see("string, 1 byte")

        page.open("/keys?database=3&view=memory", "An analysis finds")
        page.click("Analyze keys")
        page.click("Analyze keys", "dialog")
        page.see("Memory by prefix")
        page.run("$$('td a').find((link) => link.textContent === 'job:').click()")
        page.see("job:three")
        page.click("Delete keys")
        page.see("job:three", "dialog .plan")
        page.see("--database 3", "dialog")
        page.click("Delete keys", "dialog")
        page.see("1 key changed")
        cluster.wait()
        assert key_counts()[:4] == [1, 0, 0, 0]
        page.open("/keys?view=memory", "An analysis finds")
