"""The previous release is upgraded to this build, rolled back, and upgraded again, as
deploy/docs/upgrades.md describes. Then the feature level rises, and earlier moments are restored.

The cluster has three shards of two nodes, a secret, users and an archive, and an application writes
throughout. Until the level rises, this build may write only what the previous release reads. So the
previous release gets to read each format:

    bus, Raft entries    each build leads and takes requests in a mixed cluster
    replication link     each build sends its stream, a full sync and a slot to the other one;
                         test_link_refusal.py has the refusals
    key log, Raft log    all nodes are rolled back, after they have written snapshots of both
    archive, backups     the previous release restores each kind, and goes on archiving
"""

import contextlib
import json
import re
import time

import pytest

from Tests.System.Support.resp import slot_of
from Tests.System.Support.servers import Node, Problem
from Tests.System.Support.tools import report
from Tests.System.Upgrade import builds
from Tests.System.Upgrade.application import MOVING_TAG, running_application
from Tests.System.Upgrade.backups import (
    await_archive, back_up, restore_elsewhere, restore_in_place, secured_settings, verify)
from Tests.System.Upgrade.cluster import LEVEL, UpgradeCluster

# In seconds: the longest time for which a step may leave a shard without writes.
GAP_BAR = 2


class Upgrade:
    def __init__(self, cluster, application, directory):
        self.cluster = cluster
        self.application = application
        self.directory = directory
        self.old, self.new = builds.previous(), builds.current()
        # Each half has one node of each shard.
        self.first_half, self.second_half = zip(*cluster.replicas().items())
        self.gaps = {}
        self.step_start = time.time()

    @contextlib.contextmanager
    def step(self, name):
        """A step lasts from the end of the previous one, so that no gap falls between two."""
        yield
        self.cluster.await_health()
        self.cluster.check_agreement()
        self.cluster.check_administration()
        self.application.check(self.cluster.nodes)
        end = time.time()
        self.application.await_writes()
        self.gaps[name] = self.application.longest_gap(self.step_start)
        report(f"- {name}: {end - self.step_start:.0f} s, longest gap {self.gaps[name]:.2f} s")
        self.step_start = end

    def install(self, name, build, nodes):
        for node in nodes:
            with self.step(f"{name} of {node.address}"):
                self.cluster.install(build, node)

    def back_up(self, name):
        with self.step(f"backups '{name}'"):
            return back_up(self.cluster, self.directory / name)

    def put_in_charge(self, name, nodes):
        """These nodes become the primaries, and the first of them leads."""
        cluster = self.cluster
        with self.step(f"{name} nodes take over"):
            # While only one shard has changed, the slot moves from each build to the other one.
            cluster.promote(nodes[0])
            cluster.move_around(MOVING_TAG)
            for node in nodes[1:]:
                cluster.promote(node)
            cluster.lead(nodes[0])
        with self.step(f"an {name} leader takes requests"):
            cluster.administer(nodes[0])
            cluster.administer(cluster.replicas()[nodes[0]])
        with self.step(f"an {name} primary sends a full sync"):
            cluster.copy_in_full(cluster.replicas()[nodes[1]])

    def upgrade_slowly(self):
        """Returns backups that both builds have written together."""
        self.install("upgrade", self.new, self.second_half)
        self.put_in_charge("upgraded", self.second_half)
        backups = self.back_up("mixed")
        self.put_in_charge("old", self.first_half)
        self.install("upgrade", self.new, self.first_half)
        self.cluster.install_cli(self.new)
        return backups

    def write_all_formats(self, name):
        """Snapshots come first, because they replace what the logs had before."""
        cluster = self.cluster
        with self.step(f"snapshots {name}"):
            cluster.write_raft_snapshots(cluster.nodes)
            for node in self.first_half:
                cluster.write_key_snapshot(node)
        with self.step(f"requests, moves and a full sync {name}"):
            cluster.administer(cluster.nodes[0])
            cluster.promote(self.first_half[0])
            cluster.copy_in_full(self.second_half[0])
            cluster.move_around(MOVING_TAG)

    def roll_back(self, *all_backups):
        """The backups are restored first, while the newest manifest is one of this build."""
        with self.step("the previous release restores what this build has saved"):
            for backups in all_backups:
                restore_elsewhere(self.cluster, self.application, backups, self.old)
        self.cluster.install_cli(self.old)
        self.install("rollback", self.old, self.first_half + self.second_half)
        with self.step("the previous release goes on with the archive"):
            await_archive(self.cluster)
            for backups in all_backups:
                verify(self.cluster, backups)

    def upgrade_and_raise_level(self):
        """Returns the new level."""
        cluster = self.cluster
        *others, last = cluster.nodes
        old_level = cluster.get(LEVEL)["level"]
        self.install("second upgrade", self.new, others)
        level = cluster.get(LEVEL)["next_level"]
        assert level, "this build has no higher feature level than the previous release"
        check_level_is_held_back(cluster, last, level)
        self.install("second upgrade", self.new, [last])
        cluster.install_cli(self.new)
        assert cluster.get(LEVEL)["level"] == old_level
        with self.step(f"the feature level rises from {old_level} to {level}"):
            cluster.emberctl("upgrade", "finalize", "--yes")
        assert cluster.get(LEVEL)["level"] == level
        return level

    def restore_under_load(self, saved):
        """The keys of the moving slot go back in time, while the application writes the others."""
        cluster = self.cluster
        stopped, self.application = self.application.stop_writer(MOVING_TAG)
        stopped.check(cluster.nodes)
        with self.step("a slot is restored to a moment before the upgrade"):
            cluster.emberctl("restore", *saved.source, "--slots", slot_of(MOVING_TAG),
                             "--on-conflict", "replace", "--yes")
            stopped.check(cluster.nodes, saved.start, saved.end)


def check_level_is_held_back(cluster, old_node, level):
    plan = cluster.call("PUT", LEVEL + "?dry_run=true", {"level": level})
    assert [blocker["subject"] for blocker in plan["blockers"]] == [f"node:{old_node.id}"]
    with pytest.raises(Problem) as refusal:
        cluster.call("PUT", LEVEL, {"level": level})
    assert refusal.value.status == 422


def check_old_is_refused(cluster, old, level):
    with Node(**cluster.settings | old._asdict()) as newcomer:
        try:
            answer = json.dumps(cluster.post("/v1/nodes?wait=10s", {"address": newcomer.address}))
        except Problem as problem:
            answer = str(problem)
        assert f"feature level {level}" in answer
    member = cluster.nodes[-1]
    member.stop()
    member.program = old.program
    member.start()
    member.child.wait(timeout=20)
    member.stop()
    assert re.search(r"start ember-node \S+ or later", member.log_text())


def test_an_upgrade_and_a_rollback_under_load_lose_nothing(tmp_path):
    old, new = builds.previous(), builds.current()
    settings = secured_settings(tmp_path) | old._asdict()
    with UpgradeCluster(replicas=1, durability="sync", **settings) as cluster:
        await_archive(cluster)
        with running_application(cluster) as application:
            upgrade = Upgrade(cluster, application, tmp_path)
            with upgrade.step("the previous release takes requests"):
                cluster.administer(cluster.nodes[0])
            before = upgrade.back_up("before")
            mixed = upgrade.upgrade_slowly()
            upgrade.write_all_formats("at the old level")
            upgraded = upgrade.back_up("upgraded")
            upgrade.roll_back(mixed, upgraded)
            level = upgrade.upgrade_and_raise_level()
            upgrade.write_all_formats("at the new level")
            upgrade.install("restart", new, cluster.nodes)
            raised = upgrade.back_up("raised")
            upgrade.restore_under_load(before.moment)
        upgrade.application.check(cluster.nodes)
        report(f"none of {application.write_count:,} acknowledged writes was lost, and the "
               f"longest gap was {max(upgrade.gaps.values()):.2f} s")
        for backups in (before, raised):
            restore_elsewhere(cluster, application, backups, new)
            restore_in_place(cluster, application, backups.moment)
        check_old_is_refused(cluster, old, level)
    assert {name: gap for name, gap in upgrade.gaps.items() if gap > GAP_BAR} == {}
