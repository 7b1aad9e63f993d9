"""Six nodes lose whole zones while an application with a ledger runs, at the default timeouts."""

import contextlib
import datetime
import itertools
import sys
import time

import pytest

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import Process, end, wait_until
from Tests.System.Support.resp import SLOTS
from Tests.System.Support.servers import DEFAULT_TIMINGS, with_archive
from Tests.System.Support.tools import REPOSITORY, report, run

LEDGER = REPOSITORY / "Tests/IntegrationTests/Fixtures/ledger.py"
# In seconds, beyond `max_lease_ms`.
SERVED_BAR = 10


class ZonedCluster(Cluster):
    """Three shards with a replica each. The bootstrap puts a shard's two nodes into two zones."""

    def __init__(self, zones, **settings):
        super().__init__(replicas=1, has_spec=True, timeouts=DEFAULT_TIMINGS, **settings)
        self.zones = itertools.cycle(zones)

    def make_node(self, port, **settings):
        return super().make_node(port, zone=next(self.zones), **settings)

    def voters(self):
        """Waits until there are five."""
        def five():
            raft = self.get("/v1/raft")
            return raft["failure_tolerance"] == 2 and not raft["is_joint"]

        wait_until(five, "five voters", 60)
        return [self.at(node["address"]) for node in self.list("/v1/nodes", "nodes")
                if node["raft_role"] == "voter"]

    def lose(self, zones):
        """Kills all nodes of the zones. Requests then go to a survivor."""
        lost = [node for node in self.nodes if node.settings["zone"] in zones]
        end(lost)
        self.nodes = [node for node in self.nodes if node not in lost]
        return lost

    def recover_quorum(self, lost):
        self.emberctl("recover", "quorum", *(node.address for node in lost), "--yes")

    def serves_all_slots(self):
        return self.get("/v1/cluster")["slots_served"] == SLOTS


@contextlib.contextmanager
def application(cluster, path):
    ports = [node.port for node in cluster.nodes]
    with Process("ledger", sys.executable, LEDGER, "run", path, *ports):
        wait_until(lambda: path.exists() and path.read_text().count("reply") > 300, "requests", 60)
        yield
        time.sleep(2)


@pytest.mark.parametrize("settings", [
    {}, {"persistence": "everysec"}, {"persistence": "none", "durability": "sync"},
], ids=["defaults", "everysec", "none"])
def test_one_request_serves_all_slots_after_the_loss_of_a_zone(settings, tmp_path):
    with ZonedCluster("ab", **settings) as cluster:
        zones = [voter.settings["zone"] for voter in cluster.voters()]
        with application(cluster, tmp_path / "ledger"):
            lost = cluster.lose([max("ab", key=zones.count)])
            start = time.monotonic()
            cluster.recover_quorum(lost)
            wait_until(cluster.serves_all_slots, "all slots are served", 60)
            seconds = time.monotonic() - start
        report(f"all slots are served {seconds:.1f} s after the loss and the request")
        assert seconds <= SERVED_BAR + cluster.get("/v1/cluster/config")["max_lease_ms"] / 1e3
        report(run(sys.executable, LEDGER, "check", tmp_path / "ledger", cluster.nodes[0].port))
        for node in lost:
            cluster.emberctl("node", "remove", node.address, "--yes")


def test_two_requests_serve_all_slots_after_the_loss_of_two_zones(tmp_path):
    def archived_until():
        windows = cluster.get("/v1/archive")["windows"]
        return datetime.datetime.fromisoformat(windows[-1]["end_at"]).timestamp() if windows else 0

    with ZonedCluster("abc", **with_archive(tmp_path)) as cluster:
        cluster.voters()
        with application(cluster, tmp_path / "ledger"):
            begun = time.time()
            wait_until(lambda: archived_until() > begun, "the accounts are archived", 60)
            archived = archived_until()
            lost = cluster.lose("bc")
            loss = time.time()
            cluster.recover_quorum(lost)
            [dead] = [shard["id"] for shard in cluster.list("/v1/shards", "shards")
                      if shard["health"] == "dead" and shard["slots"]]
            cluster.emberctl("recover", "shard", dead, "--yes")
            wait_until(cluster.serves_all_slots, "all slots are served", 60)
            report(f"all slots are served {time.time() - loss:.1f} s after the loss")
        report(run(sys.executable, LEDGER, "check", tmp_path / "ledger", cluster.nodes[0].port,
                   archived, loss, f"0-{SLOTS - 1}"))
