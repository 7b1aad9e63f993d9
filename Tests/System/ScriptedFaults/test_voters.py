"""A healthy cluster whose machines run several nodes each survives the loss of any one machine."""

import collections

import pytest

from Tests.System.Support.hosted import HostedCluster
from Tests.System.Support.machines import Machine, power_cut
from Tests.System.Support.processes import Repeater, wait_until
from Tests.System.Support.servers import Node
from Tests.System.Support.workloads import lossless_writes


class PackedCluster(HostedCluster):
    """`layout` has the machine of each node, in the order of their start. The name of a machine is
    its zone and a digit, or only a digit if its nodes have no `--zone`."""

    def __init__(self, layout, **options):
        super().__init__(**options)
        self.layout = iter(layout.split())
        self.machines = {}

    def make_node(self, port, **_):
        name = next(self.layout)
        if name not in self.machines:
            self.machines[name] = self.network.add_host(Machine)
        machine = self.machines[name]
        zone = {"zone": name[:-1]} if name[:-1] else {}
        node = Node(port=port, host=machine, data_dir=machine.disk / str(port), **zone,
                    **self.settings)
        node.data = node.settings["data_dir"]
        return node

    def votes(self):
        """The number of voters on each machine that has any, in ascending order."""
        return sorted(collections.Counter(node.host for node in self.voters()).values())


def lose_each_machine(cluster):
    with lossless_writes(cluster) as ledgers:
        for machine in cluster.machines.values():
            victims = [cluster.single_out(node) for node in cluster.nodes if node.host is machine]
            with power_cut(*victims):
                for ledger in ledgers:
                    ledger.await_writes(50)
            cluster.await_health(120)
            cluster.acknowledge_failovers()


@pytest.mark.parametrize("layout", ["1 1 1 2 2 2 3 3 3", "a1 a1 a1 a2 a2 a2 b1 b1 b1"],
                         ids=["no zones", "two zones"])
def test_a_new_cluster_spreads_its_votes_over_the_machines(layout):
    with PackedCluster(layout, replicas=2) as cluster:
        assert cluster.votes() == [1, 2, 2]
        lose_each_machine(cluster)


def test_a_cluster_with_a_third_machine_is_degraded_until_that_has_a_vote():
    samples = []

    def sample():
        """Votes only move towards the new machine. So if they are still concentrated at the end,
        they were so for the two requests before."""
        summary = cluster.get("/v1/cluster")
        findings = cluster.findings("voters_concentrated")
        if summary["node_count"] == 7 and cluster.votes() == [2, 3]:
            samples.append((summary["health"], [finding["evidence"] for finding in findings]))

    with PackedCluster("a1 a1 a1 a2 a2 a2 a3", replicas=1) as cluster:
        # Two machines allow nothing better.
        assert cluster.votes() == [2, 3]
        assert cluster.get("/v1/cluster")["health"] == "healthy"
        assert cluster.findings("voters_concentrated") == []
        [(crowded, _)] = collections.Counter(node.host for node in cluster.voters()).most_common(1)

        [newcomer] = cluster.add_blank(1)
        # A node gets a vote only when it has been alive for a second, so this sees the wait.
        with Repeater(sample, pause=0.02):
            cluster.join(newcomer)
            wait_until(lambda: cluster.votes() == [1, 2, 2], "a vote on the new machine")
        assert {health for health, _ in samples} == {"degraded"}
        assert f"host {crowded.address} has 3 of the 5 voters" in str(samples)

        cluster.await_shape(120)
        assert cluster.findings("voters_concentrated") == []
        lose_each_machine(cluster)
