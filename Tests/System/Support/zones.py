"""A cluster in three zones, and the requests with which tests watch its autopilot."""

import datetime
import itertools
import time

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import free_ports, wait_until

ZONES = "a", "b", "c"
# The repair wait that `specify` sets, in seconds.
REPAIR_WAIT = 2
# The leader plans at least once a second, so a step that is due begins within this time.
QUIET_SECONDS = 3


class ZonedCluster(Cluster):
    """Its nodes get the zones in turn."""

    def __init__(self, **options):
        super().__init__(**options)
        self.zones = itertools.cycle(ZONES)

    def make_node(self, port, zone=None, **settings):
        return super().make_node(port, zone=zone or next(self.zones), **settings)

    def add_spares(self, *zones, **settings):
        spares = [self.make_node(free_ports(1)[0], zone, **settings) for zone in zones]
        self.start_all(spares)
        for spare in spares:
            self.join(spare)
        return spares

    def lose(self, node):
        """Kills the node, and sends it no more requests."""
        self.nodes.remove(node)
        node.kill()

    def specify(self, **fields):
        defaults = {"replicas_per_shard": 1, "repair_wait_ms": REPAIR_WAIT * 1_000}
        self.call("PUT", "/v1/cluster/spec", defaults | fields)

    def plan(self):
        return self.get("/v1/cluster/plan")

    def await_shape(self, seconds=60):
        self.wait("--converged", "--healthy", "--nodes", len(self.nodes), seconds=seconds)

    def steps(self, kind=None):
        """The operations of the autopilot, by their ids."""
        return {job["id"]: job for job in self.list("/v1/operations", "operations")
                if job["created_by"] == "autopilot" and kind in (None, job["kind"])}

    def assert_quiet(self, seconds=QUIET_SECONDS):
        before = self.steps()
        time.sleep(seconds)
        steps = [job for key, job in self.steps().items() if key not in before]
        assert not steps, steps

    def members(self):
        """The document of each member, by its address."""
        return {node["address"]: node for node in self.list("/v1/nodes", "nodes")}

    def shards(self):
        """The members of each shard with slots. Its primary comes first."""
        addresses = {node["id"]: address for address, node in self.members().items()}
        return {shard["id"]: [self.at(addresses[member])
                              for member in (shard["primary_id"], *shard["replica_ids"])]
                for shard in self.list("/v1/shards", "shards") if shard["slot_count"]}

    def copies(self, shard_id):
        """The ids of the primary, and of the replicas in sync."""
        shard = self.get(f"/v1/shards/{shard_id}")
        return {shard["primary_id"], *shard["in_sync_replica_ids"]}

    def is_spare(self, node):
        """Whether it is a living member without slots, primary or keys."""
        member = self.members().get(node.address)
        return (member and (member["health"], member["role"]) == ("alive", "spare")
                and node.ask("DBSIZE") == 0)

    def await_removal(self, node):
        """Of three or five members none is removed, because the cluster would lose voters."""
        wait_until(lambda: node.address not in self.members(), f"{node.address} is removed", 60)


def zone_of(node):
    return node.settings["zone"]


def seconds_of(job):
    began, ended = (datetime.datetime.fromisoformat(job[key]) for key in ("created_at", "ended_at"))
    return (ended - began).total_seconds()
