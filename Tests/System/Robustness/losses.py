"""Which acknowledged writes a fault may lose, according to deploy/docs/consistency.md."""

import enum
import itertools
import math
from typing import NamedTuple

from Tests.System.Support.machines import UNFLUSHED_SECONDS
from Tests.System.Robustness.history import time_of_day

# How long a write may remain "not yet sent to the replica" on a busy machine.
IN_FLIGHT_SECONDS = 0.25
# The mean lengths of the spells in which nodes stall. One spell lasts up to 1.5 times as long.
STALL_SECONDS = 0.4, 0.8


class Mode(NamedTuple):
    """None leaves a setting at its default."""

    durability: str | None = None
    persistence: str | None = None

    def in_effect(self):
        durability = self.durability or ("async" if self.persistence == "none" else "sync")
        following = "always" if durability == "sync" else "everysec"
        return Mode(durability, self.persistence or following)

    def __str__(self):
        return "{} with {}".format(*self.in_effect()) if any(self) else "default settings"


class Harm(enum.Enum):
    NONE = enum.auto()
    NETWORK = enum.auto()
    DISK = enum.auto()
    PAUSE = enum.auto()
    STALLS = enum.auto()
    KILL = enum.auto()
    POWER = enum.auto()


class Fault(NamedTuple):
    harm: Harm
    # The addresses of the nodes.
    victims: set
    began: float
    # By this time it had hit all its victims.
    injected: float
    # The links on which it drops packets, each as a set of two addresses.
    links: tuple = ()


class Allowance(NamedTuple):
    """From the time `began` on, the writes between `since` and `until` may be missing."""

    tags: set
    since: float
    began: float
    until: float
    reason: str
    # If it is given, only the writes that this node has executed may be missing.
    node: str | None = None

    def covers(self, write, acknowledged, missed):
        return (write.tag in self.tags and self.node in (None, write.node)
                and self.since <= acknowledged and write.called <= self.until
                and self.began <= missed)

    def __str__(self):
        since = "the start" if self.since == -math.inf else time_of_day(self.since)
        return (f"writes with the tags {', '.join(sorted(self.tags))} from {since} to "
                f"{time_of_day(self.until)} at {self.node or 'any node'} may be lost, "
                f"because {self.reason}")


class Round(NamedTuple):
    """Faults that have overlapped. Before them, all nodes were up and no replica lagged."""

    faults: list
    # The tags for which each node has acknowledged writes.
    served: dict
    # The primaries that were replaced without a handover.
    deposed: set
    recovered: float
    # The set of the members of each shard, before the faults and after the recovery.
    shards_before: list
    shards_after: list

    def allowances(self, mode):
        found = [*self.unreplicated(mode), *self.unpersisted(mode)]
        return [allowance for allowance in found if allowance.tags]

    def tags_of(self, nodes):
        return {tag for node in nodes for tag in self.served.get(node, ())}

    def having(self, *harms):
        return [fault for fault in self.faults if fault.harm in harms]

    def shards_of(self, node):
        return [members for members in self.shards_before + self.shards_after if node in members]

    def has_changed_members(self, node):
        return any(members not in self.shards_before or members not in self.shards_after
                   for members in self.shards_of(node))

    def may_delay_replicas(self, fault, primary):
        """A primary sends each write before its reply, so its own kill or pause delays nothing."""
        replicas = set().union(*self.shards_of(primary)) - {primary}
        if fault.harm is Harm.NETWORK:
            return any({primary, replica} in fault.links for replica in replicas)
        if fault.harm is Harm.STALLS:  # Each victim has its own spells, so the primary may run.
            return not replicas.isdisjoint(fault.victims)
        return (fault.harm is not Harm.NONE and primary not in fault.victims
                and not replicas.isdisjoint(fault.victims))

    def unreplicated(self, mode):
        """With `async`, a failover loses the writes that have not reached the replica."""
        if mode.durability == "sync":
            return
        for fault, node in itertools.product(self.faults, sorted(self.deposed)):
            tags, since = self.tags_of([node]), fault.began - IN_FLIGHT_SECONDS
            if fault.harm is Harm.POWER and node in fault.victims:
                yield Allowance(tags, since, fault.began, fault.injected,
                                "they were on their way to a replica", node)
            if self.may_delay_replicas(fault, node):
                yield Allowance(tags, since, fault.began, self.recovered,
                                "a replica could not keep up before a failover", node)

    def unpersisted(self, mode):
        """A write that is on no disk is lost if all nodes that have it lose their memory."""
        harms = {"always": (), "everysec": (Harm.POWER,), "none": (Harm.POWER, Harm.KILL)}
        crashes = self.having(*harms[mode.persistence])
        if not crashes:
            return
        nodes = [node for node in self.served if self.may_lose_all_copies(node, crashes, mode)]
        since = -math.inf
        if mode.persistence == "everysec":
            since = self.having(Harm.POWER, Harm.DISK)[0].began - UNFLUSHED_SECONDS
            if self.having(Harm.STALLS):  # A node does not flush while it is stopped.
                since -= 1.5 * max(STALL_SECONDS)
        yield Allowance(self.tags_of(nodes), since, crashes[0].began, crashes[-1].injected,
                        "they were on no disk")

    def may_lose_all_copies(self, primary, crashes, mode):
        """The whole shard must crash, unless a surviving member has a reason to lack writes."""
        victims = {node for fault in crashes for node in fault.victims}
        shards = self.shards_of(primary)
        if any(members <= victims for members in shards):
            return True
        # A shard with one replica goes on writing without it.
        has_floor = mode.durability == "sync" and all(len(members) > 2 for members in shards)
        fewest_copies = 2 if has_floor else 1
        if primary not in victims or len(victims & set().union(*shards)) < fewest_copies:
            return False
        return self.has_changed_members(primary) or any(
            self.may_delay_replicas(fault, primary)
            for fault in self.faults if fault not in crashes)
