"""Discovery, alerts and dashboards on a real Prometheus."""

import contextlib
import json
import math
import random
import signal
import time

import pytest
import redis

from Tests.System.Clients.prometheus import Prometheus
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.location import Location
from Tests.System.Support.processes import Repeater, end
from Tests.System.Support.resp import Client, Router
from Tests.System.Support.servers import credentials, with_tls, with_token
from Tests.System.Support.tools import REPOSITORY, run

VARIABLES = {"$job": "ember", "$instance": ".*", "$__rate_interval": "5s", "$__range": "10m"}


@pytest.mark.program("prometheus")
def test_prometheus_finds_new_nodes_and_alerts_when_all_are_down():
    with Cluster() as cluster, Prometheus(cluster.nodes[:2]) as prometheus:
        prometheus.await_result("sum(up) == 3", 120)
        for replica, primary in zip(cluster.add_blank(3), cluster.nodes):
            cluster.join(replica, primary)
        for query in ("sum(up) == 6", "count(count by (shard) (up == 1) == 2) == 3",
                      'absent(ALERTS{alertname="ClusterDown"})'):
            prometheus.await_result(query, 120)
        end(cluster.nodes, signal.SIGTERM)
        prometheus.await_result('ALERTS{alertname="ClusterDown",alertstate="firing"}', 120)


def firing(name):
    return f'ALERTS{{alertname=~"{name}",alertstate="firing"}}'


@pytest.mark.program("prometheus")
def test_the_alerts_of_the_spec_fire_while_it_cannot_be_met():
    with Cluster() as cluster, Prometheus(cluster.nodes[:1], hurry=3) as prometheus:
        cluster.call("PUT", "/v1/cluster/spec", {"replicas_per_shard": 1})
        for name in ("SpecNotConverged", "AutopilotBlocked"):
            prometheus.await_result(firing(name))
        cluster.call("PUT", "/v1/cluster/spec", {"replicas_per_shard": 0})
        prometheus.await_result(f"absent({firing('SpecNotConverged|AutopilotBlocked')})")


@pytest.mark.program("prometheus")
def test_a_node_under_maintenance_causes_no_alert_until_that_expires():
    alarms = "NodeNotScraped|NodeDead|FailureToleranceLost|NoRedundancy|ReplicasMissing"
    with Cluster(replicas=1) as cluster, Prometheus(cluster.nodes[:1], hurry=3) as prometheus:
        prometheus.await_result("count(ember_node_info) == 6")
        node = cluster.nodes[-1]
        order = {"node_ids": [node.address], "ttl_ms": 15_000}
        granted = cluster.post("/v1/maintenance_windows?wait=60s", order | {"owner": "first"})
        assert granted["state"] == "granted"
        with node.killed():
            renewal = f"/v1/maintenance_windows/{granted['id']}/renew"
            with Repeater(lambda: cluster.post(renewal), pause=1):
                waiting = cluster.post("/v1/maintenance_windows", {"node_ids": [node.address]})
                prometheus.await_result(firing("MaintenanceWaitsLong"))
                cluster.call("DELETE", f"/v1/maintenance_windows/{waiting['id']}")
                dead = 'ember_maintenance_node_down{health="dead",state="granted"}'
                prometheus.await_result(f"{dead} offset 6s")
                assert prometheus.ask("query", query=firing(alarms)) == []
                codes = [each["code"] for each in cluster.get("/v1/cluster/findings")["findings"]]
                assert "under_maintenance" in codes and "node_down" not in codes, codes
            for name in ("MaintenanceExpired", "NodeDead", "NodeNotScraped", "NoRedundancy"):
                prometheus.await_result(firing(name))
        prometheus.await_result(f"absent({firing('Maintenance.*')})")


@pytest.mark.program("prometheus")
def test_the_alerts_of_the_archive_fire_one_after_the_other_and_end(tmp_path):
    location = Location(tmp_path)
    # The window of an idle cluster is up to some seconds behind.
    with (Cluster(archive_url=location.path) as cluster,
          Prometheus(cluster.nodes, hurry=12) as prometheus):
        def await_alerts(*names):
            for name in names:
                prometheus.await_result(firing(name), 120)
            prometheus.await_result(f"count({firing('Archive.*|BackupOverdue')}) == {len(names)}"
                                    if names else f"absent({firing('Archive.*|BackupOverdue')})")

        prometheus.await_result(firing("BackupTooOld"))
        await_alerts()
        cluster.operate("/v1/backups")
        prometheus.await_result(f"absent({firing('BackupTooOld')})")
        cluster.call("PUT", "/v1/backup_schedules/often", {"cron": "* * * * *"})
        with cluster.nodes[-1].killed():
            await_alerts("ArchiveBehind", "BackupOverdue")
        await_alerts()
        cluster.call("DELETE", "/v1/backup_schedules/often")
        location.fail()
        await_alerts("ArchiveUnavailable")
        location.replace()
        await_alerts("ArchiveDiverged")
        cluster.post("/v1/archive/reset")
        await_alerts()


def queries():
    """Each query of the dashboards with its title, and with the variables filled in."""
    for path in sorted(REPOSITORY.glob("deploy/grafana/*.json")):
        dashboard = json.loads(path.read_text())
        found = [(each["name"], each["expr"]) for each in dashboard["annotations"]["list"]]
        found += [(panel["title"], target["expr"])
                  for panel in dashboard["panels"] for target in panel.get("targets", [])]
        for title, query in found:
            for variable, value in VARIABLES.items():
                query = query.replace(variable, value)
            # A panel that hides the series whose value is 0 is empty while all is well.
            yield f"{path.name}: {title}", query.removesuffix(" > 0")


def use_some_keys(cluster):
    """Reads, writes with and without a TTL, redirects and errors."""
    client = Client(cluster.nodes, timeout=1)
    for key in random.sample(range(32_768), 3):
        for command in (f"SET {key} text", f"GET {key}", f"INCR {key}", f"GET no-{key}",
                        f"SETEX t{key} 2 v"):
            with contextlib.suppress(redis.RedisError):
                client(command)


@pytest.mark.program("dashboards")
def test_every_query_of_the_dashboards_gives_a_number(tmp_path):
    """Six secured nodes are scraped during load, a migration and a crash."""
    with (Cluster(replicas=1, max_memory=500_000_000, archive_url=tmp_path, **with_token(),
                  **with_tls()) as cluster,
          Prometheus(cluster.nodes[:1], cluster.make_token("prometheus", "viewer")) as prometheus):
        prometheus.await_result("sum(up) == 6")
        start, first = time.time(), cluster.nodes[0]
        run("redis-benchmark", "--tls", "--cacert", credentials() / "ca.crt", "--user", "bootstrap",
            "-a", first.token, "-p", first.port, "--cluster", "-t", "set,get", "-n", 30_000,
            "-r", 100_000, "-d", 200, "-c", 6, "-q")
        # Those keys are in few slots. With these, slots change hands all through the migration.
        Router(cluster)(("SET", f"spread:{number}", "x" * 200) for number in range(30_000))
        with Repeater(lambda: use_some_keys(cluster), pause=0.1):
            time.sleep(8)
            cluster.begin_migration(range(4_000), cluster.nodes[1].shard_id,
                                    bytes_per_second=200_000)
            time.sleep(12)
            prometheus.await_result(
                'max(ember_operations{kind="migration",state="succeeded"}) == 1')
            with cluster.nodes[2].killed():
                time.sleep(8)
            prometheus.await_result('sum(ember_cluster_health{state="healthy"}) == 6')
            time.sleep(6)

        def gives_a_number(query):
            found = prometheus.ask("query_range", query=query, start=start, end=time.time(), step=1)
            return any(math.isfinite(float(value)) for each in found for _, value in each["values"])

        assert list(queries())
        assert [(title, query) for title, query in queries() if not gives_a_number(query)] == []
