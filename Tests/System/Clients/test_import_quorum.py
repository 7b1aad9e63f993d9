"""An import finishes its cutover while the cluster has no quorum."""

import contextlib
import time

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import Peer

# Long enough for several commits to time out.
OUTAGE_SECONDS = 22


def test_a_successful_import_reports_its_final_key_count():
    with Peer(cluster_enabled="no") as source, Cluster(shards=1, replicas=2) as cluster:
        runner, second, third = cluster.nodes
        source.ask("SET", "key", "old")
        job = cluster.begin_import(source, 60, keys_behind=1)
        # The snapshot has one key and there are three writes, so only a final count gives two.
        source.ask("SET", "another key", "value")
        source.ask("SET", "key", "new")
        wait_until(lambda: runner.ask("GET", "key") == b"new", "the write arrives", 30)

        # The cutover is committed, but it cannot proceed until the quorum is lost.
        with contextlib.ExitStack() as outage:
            with source.suspended():
                cluster.post(f"/v1/operations/{job['id']}/cutover")
                for node in (second, third):
                    outage.callback(node.start)
                    node.kill()
                wait_until(lambda: not runner.get("/v1/cluster")["leader_id"], "no leader", 30)
            time.sleep(OUTAGE_SECONDS)

        assert cluster.finish(job)["import"]["keys_copied"] == 2
