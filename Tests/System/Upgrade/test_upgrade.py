"""Three shards of two nodes are upgraded node by node, rolled back, and upgraded again, while
clients write values of every type. Each step moves slots with keys, so entries, streams and copies
pass between the versions in both directions. No acknowledged write may be lost, every replica must
equal its primary, and no node may refuse what another one says.

OLD_NODE names the binary of the earlier version. The default is this
version. The test then still replaces every node under load, but has no feature level to raise.
"""

import contextlib
import itertools
import json
import os
import re
import time

import pytest
import redis

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import Repeater, wait_until
from Tests.System.Support.resp import Client, slot_of
from Tests.System.Support.servers import Node, Problem
from Tests.System.Support.tools import product, report

LIBRARY = "#!lua name=greeter\nredis.register_function('greet', function() return 'hello' end)"
LEVEL = "/v1/cluster/feature_level"
# Their slots are in all three shards.
TAGS = "abcdef"
# By type: the command that adds the number n to a key, and the one that reads the numbers.
TYPES = {
    "string": ("APPEND {key} {n},", "GET {key}"),
    "hash": ("HSET {key} {n} x", "HKEYS {key}"),
    "expiring-fields": ("HSETEX {key} EX 86400 FIELDS 1 {n} x", "HKEYS {key}"),
    "list": ("RPUSH {key} {n}", "LRANGE {key} 0 -1"),
    "set": ("SADD {key} {n}", "SMEMBERS {key}"),
    "sorted-set": ("ZADD {key} {n} {n}", "ZRANGE {key} 0 -1"),
    "geo": ("GEOADD {key} 13 52 {n}", "ZRANGE {key} 0 -1"),
    "stream": ("XADD {key} * n {n}", "XRANGE {key} - +"),
    "bitmap": ("SETBIT {key} {n} 1", "GET {key}"),
    "hyperloglog": ("PFADD {key} {n}", "PFCOUNT {key}"),
}


def lost(kind, expected, value):
    if kind == "hyperloglog":
        return set() if value >= 0.95 * len(expected) else expected
    if kind == "bitmap":
        return {n for n in expected if n // 8 >= len(value) or not value[n // 8] << n % 8 & 128}
    if kind == "string":
        value = value.split(b",")[:-1]
    if kind == "stream":
        value = [fields[1] for _, fields in value]
    return expected - set(map(int, value))


class Load(Repeater):
    """Adds rising numbers to a key of each type and tag, and keeps those that were acknowledged."""

    def __init__(self, nodes):
        super().__init__()
        self.nodes = nodes
        self.clients = {tag: Client(nodes, 20, follows=["MOVED"]) for tag in TAGS}
        self.acknowledged = {(kind, tag): [] for kind in TYPES for tag in TAGS}
        self.numbers = itertools.count(1)
        self.failure_count = 0

    def step(self):
        number = next(self.numbers)
        for (kind, tag), numbers in self.acknowledged.items():
            try:
                self.clients[tag](TYPES[kind][0].format(key=f"{{{tag}}}{kind}", n=number))
                numbers.append(number)
            except redis.RedisError:
                self.failure_count += 1
                time.sleep(0.01)

    def wait_for_progress(self):
        counts = {key: len(numbers) for key, numbers in self.acknowledged.items()}
        wait_until(
            lambda: all(len(self.acknowledged[key]) > count for key, count in counts.items()),
            "writes of all keys")

    def check(self):
        client = Client(self.nodes, follows=["MOVED"])
        for (kind, tag), numbers in self.acknowledged.items():
            expected, key = set(numbers[:]), f"{{{tag}}}{kind}"
            assert not lost(kind, expected, client(TYPES[kind][1].format(key=key))), key


class Upgrade(Cluster):
    def __init__(self, old):
        super().__init__(replicas=1, program=old)
        self.tags = itertools.cycle(TAGS)

    def launch(self):
        super().launch()
        self.load = Load(self.nodes)

    def install(self, program, *nodes):
        for node in nodes:
            node.stop()
            node.program = program
            node.start()
            self.await_health()

    def step(self, what):
        """Moves a slot with keys, and then checks all keys."""
        def refusals():
            return [node.metric("ember_bus_refused_total") for node in self.nodes]

        report(f"- {what}")
        # Nodes that have just been away are refused some messages.
        before = refusals()
        self.load.wait_for_progress()
        slot = slot_of(next(self.tags))
        shards = [shard["id"] for shard in self.get("/v1/shards")["shards"]]
        target = shards[shards.index(self.get(f"/v1/slots/{slot}")["shard_id"]) - 1]
        self.finish(self.begin_migration([slot], target, "60s"), 0)
        self.await_health()
        self.load.wait_for_progress()
        self.load.check()
        assert all(map(self.is_equal, shards))
        assert refusals() == before
        assert not [node.address for node in self.nodes
                    if "disagree about the cluster topology" in node.log_text()]

    def lead(self, node):
        def leads():
            for method, path, body in (
                    ("PUT", f"/v1/nodes/{node.id}/voting", {"voting": "voter"}),
                    ("POST", "/v1/raft/transfer_leadership", {"target_node_id": node.id})):
                with contextlib.suppress(Problem):
                    node.call(method, path, body)
            return node.get("/v1/cluster")["leader_id"] == node.id

        wait_until(leads, f"{node.address} leads", 60)

    def promote(self, node):
        if node.get("/v1/nodes/self")["role"] != "primary":
            self.operate("/v1/failovers", {"shard_id": node.shard_id})


def check_level_is_held_back(node, old_node, level):
    plan = node.call("PUT", LEVEL + "?dry_run=true", {"level": level})
    assert [blocker["subject"] for blocker in plan["blockers"]] == [f"node:{old_node.id}"]
    with pytest.raises(Problem) as refusal:
        node.call("PUT", LEVEL, {"level": level})
    assert refusal.value.status == 422


def check_old_is_refused(old, member, other, level):
    with Node(old) as newcomer:
        target = {"address": newcomer.address}
        try:
            answer = json.dumps(other.call("POST", "/v1/nodes?wait=10s", target))
        except Problem as problem:
            answer = str(problem)
        assert f"feature level {level}" in answer
    member.stop()
    member.program = old
    member.start()
    member.child.wait(timeout=20)
    member.stop()
    assert re.search(r"start ember-node \S+ or later", member.log_text())


@pytest.fixture
def old():
    return os.environ.get("OLD_NODE") or product("ember-node")


def test_an_upgrade_and_a_rollback_under_load_lose_nothing(old):
    new = product("ember-node")
    with Upgrade(old) as cluster:
        first, second, *others = cluster.nodes
        first.ask("FUNCTION LOAD", LIBRARY)
        old_level = first.get(LEVEL)["level"]
        with cluster.load:
            cluster.step("all nodes are old")
            cluster.lead(first)
            cluster.install(new, second)
            cluster.step("one is new, the leader is old")
            cluster.lead(second)
            cluster.promote(second)
            cluster.step("one is new, leads, and is a primary")
            cluster.install(old, second)
            cluster.step("the new one is rolled back")
            for node in (second, *others):
                cluster.install(new, node)
                cluster.step(f"{node.address} is new")
            level = second.get(LEVEL)["next_level"]
            if level:
                check_level_is_held_back(second, first, level)
            cluster.install(new, first)
            cluster.step("all nodes are new")
            assert second.get(LEVEL)["level"] == old_level
            if level:
                assert second.call("PUT", LEVEL, {"level": level})["level"] == level
                cluster.step(f"the feature level has risen to {level}")
            else:
                report("- both versions have the same feature level, so none is raised")
            cluster.install(new, *cluster.nodes)
            cluster.step("all nodes have restarted")
            assert first.ask("FCALL", "greet", 0) == b"hello"
        if level:
            check_old_is_refused(old, first, second, level)
    count = sum(map(len, cluster.load.acknowledged.values()))
    report(f"none of {count} writes was lost; {cluster.load.failure_count} had failed")


def test_a_backup_goes_from_the_old_version_to_the_new_one(old, tmp_path):
    with Cluster(1, program=old) as cluster:
        node = cluster.nodes[0]
        node.ask("FUNCTION LOAD", LIBRARY)
        node.ask("SET", "key", "value")
        cluster.emberctl("config", "set", "max_lag_ms=7000", "--yes")
        cluster.emberctl("backup", "create", tmp_path / "old")
    with Cluster(1, has_spec=True) as cluster:
        node = cluster.nodes[0]
        cluster.emberctl("restore", tmp_path / "old", "--yes")
        assert node.ask("GET", "key") == b"value"
        assert node.ask("FCALL", "greet", 0) == b"hello"
        assert node.get("/v1/cluster/config")["max_lag_ms"] == 7000
