"""Which acknowledged writes a fault may lose, according to deploy/docs/durability.md."""

import enum
import math
from typing import NamedTuple

from Tests.Harness.machines import UNFLUSHED_SECONDS
from Tests.Robustness.history import time_of_day

# How long a write may be "on its way" to a replica on a busy machine.
IN_FLIGHT_SECONDS = 0.25


class Mode(NamedTuple):
    durability: str
    persistence: str


class Harm(enum.Enum):
    NONE = enum.auto()
    NETWORK = enum.auto()
    DISK = enum.auto()
    PAUSE = enum.auto()
    KILL = enum.auto()
    POWER = enum.auto()


class Fault(NamedTuple):
    harm: Harm
    # The addresses of the nodes.
    victims: set
    began: float
    # By this time it had hit all its victims.
    injected: float


class Allowance(NamedTuple):
    """From the time `began` on, the writes between `since` and `until` may be missing."""

    tags: set
    since: float
    began: float
    until: float
    reason: str

    def covers(self, write, acknowledged, missed):
        return (write.tag in self.tags and self.since <= acknowledged
                and write.called <= self.until and self.began <= missed)

    def __str__(self):
        since = "the start" if self.since == -math.inf else time_of_day(self.since)
        return (f"writes with the tags {', '.join(sorted(self.tags))} from {since} to "
                f"{time_of_day(self.until)} may be lost, because {self.reason}")


class Round(NamedTuple):
    """Faults that have overlapped. Before them, all nodes were up and all replicas in sync."""

    faults: list
    # The tags for which each node has acknowledged writes.
    served: dict
    # The primaries that were replaced without a handover.
    deposed: set
    recovered: float

    def allowances(self, mode):
        found = [*self.unreplicated(mode), *self.unpersisted(mode)]
        return [allowance for allowance in found if allowance.tags]

    def tags_of(self, nodes):
        return {tag for node in nodes for tag in self.served.get(node, ())}

    def having(self, *harms):
        return [fault for fault in self.faults if fault.harm in harms]

    def unreplicated(self, mode):
        """With `async`, a failover loses the writes that have not reached the replica."""
        if mode.durability == "sync":
            return
        for fault in self.faults:
            since = fault.began - IN_FLIGHT_SECONDS
            if fault.harm is Harm.POWER:
                yield Allowance(self.tags_of(self.deposed & fault.victims), since, fault.began,
                                fault.injected, "they were on their way to a replica")
            hindered = {node for node in self.deposed if may_delay_replicas(fault, node)}
            yield Allowance(self.tags_of(hindered), since, fault.began, self.recovered,
                            "a replica could not keep up before a failover")

    def unpersisted(self, mode):
        """A write that is on no disk is lost if all nodes that have it lose their memory."""
        harms = {"always": (), "everysec": (Harm.POWER,), "none": (Harm.POWER, Harm.KILL)}
        crashes = self.having(*harms[mode.persistence])
        victims = {node for fault in crashes for node in fault.victims}
        may_be_only_copy = mode.durability == "async" and any(
            may_delay_replicas(fault, node) for fault in self.faults for node in victims)
        if len(victims) < 2 and not may_be_only_copy:
            return
        since = -math.inf
        if mode.persistence == "everysec":
            since = self.having(Harm.POWER, Harm.DISK)[0].began - UNFLUSHED_SECONDS
        yield Allowance(self.tags_of(victims), since, crashes[0].began, crashes[-1].injected,
                        "they were on no disk")


def may_delay_replicas(fault, primary):
    """A primary sends each write before its reply, so its own kill or pause holds nothing back."""
    return fault.harm is Harm.NETWORK or (
        fault.harm is not Harm.NONE and primary not in fault.victims)
