"""An import is cancelled after its node has died during the cutover."""

import pytest
import redis

from Tests.Harness.cluster import Cluster
from Tests.Harness.processes import wait_until
from Tests.Harness.servers import Peer

PASSWORD = "source-password"


def is_paused(source):
    with source.connect(timeout=1) as connection:
        try:
            connection("SET", "probe", 1)
        except redis.TimeoutError:
            return True
    return False


@pytest.mark.parametrize("moment", ["at once", "after the takeover"])
def test_a_cancellation_ends_the_pause_on_the_source(moment):
    source = Peer(cluster_enabled="no", requirepass=PASSWORD)
    source.login = {"password": PASSWORD}
    with source, Cluster(shards=3) as cluster:
        _, slow, runner = cluster.nodes
        job = runner.call("POST", "/v1/imports", {"source": source.address, "password": PASSWORD})
        path = f"/v1/operations/{job['id']}"
        wait_until(lambda: runner.get(path)["phase"] == "following", "the import follows", 60)

        # The cutover cannot finish while a primary lacks some of the keys.
        with slow.suspended():
            for number in range(50):
                source.ask("SET", f"key:{number}", number)
            wait_until(lambda: runner.call("POST", f"{path}/cutover"), "the cutover begins", 30)
            wait_until(lambda: is_paused(source), "the source is paused", 30)
            runner.kill()
        wait_until(lambda: cluster.leader() not in (None, runner), "another node leads", 30)
        if moment == "after the takeover":
            wait_until(lambda: cluster.operation(job)["phase"] == "resuming_after_a_cut_over",
                       "another node takes over", 30)

        assert cluster.post(f"{path}/cancel")["state"] == "cancelled"
        assert not is_paused(source)
        runner.start()
