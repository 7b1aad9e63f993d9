"""Nodes that die in each phase of a migration.

Two migrations bring the first slots from one shard to another, so that the second waits for the
first. One node is killed with -9 meanwhile. The next round moves the slots back.
"""

import itertools
import random
import time

from Tests.System.Support.processes import wait_until
from Tests.System.Support.tools import report

# A source hands over up to 64 slots at a time, so each migration does that twice.
MOVING_SLOTS = 256
HALVES = range(0, MOVING_SLOTS // 2), range(MOVING_SLOTS // 2, MOVING_SLOTS)
# Copies 64 slots in some 300 ms.
BYTES_PER_SECOND = 4_000_000
# The phases of a migration. Half of the kills come at their beginning, and half up to so many
# seconds later. So some come just after the slots have changed hands.
DELAYS = {"waiting": 0.2, "copying": 0.2, "securing": 0.05, "ready": 0.05, "handing_over": 0.05}
VICTIMS = "source", "target", "leader"
# How often a migration is asked for its phase. It ends before that.
POLL_LIMIT = 5_000


class Round:
    def __init__(self, cluster, source, target, phase, victim):
        self.cluster = cluster
        self.source, self.target = source, target
        self.phase = phase
        self.victim = victim
        # `disturb` sets these: the two migrations, and when the kill came.
        self.jobs = []
        self.moment = None

    def migrate(self, slots, cutover="automatic"):
        return self.cluster.begin_migration(
            slots, self.target, bytes_per_second=BYTES_PER_SECOND, cutover=cutover)

    def await_end(self, job):
        wait_until(lambda: self.cluster.has_ended(job), f"the end of migration {job['id']}", 60)

    def phase_of(self, job):
        """The phase that the source reports, or how the migration has ended."""
        migration = self.cluster.operation(job)
        if migration["state"] != "running":
            return migration["state"]
        progress = migration["migration"]["moves"][0]["progress"]
        return progress["state"] if progress else "unknown"

    def await_moment(self, job):
        """Waits for the phase, or a little longer. Returns which moment it is."""
        for _ in range(POLL_LIMIT):
            if (found := self.phase_of(job)) in (self.phase, "succeeded"):
                break
        if found != self.phase:
            return f"too late for {self.phase}"
        time.sleep(random.choice((0, DELAYS[self.phase] * random.random())))
        return f"{'while' if self.phase_of(job) == self.phase else 'soon after'} {self.phase}"

    def disturb(self):
        """Kills the victim while slots move, and returns when the cluster is healthy again."""
        cluster = self.cluster
        shard = {"source": self.source, "target": self.target}.get(self.victim)
        node = cluster.member(shard) if shard else wait_until(cluster.leader, "a leader")
        self.jobs = [self.migrate(HALVES[0], "manual" if self.phase == "ready" else "automatic"),
                     self.migrate(HALVES[1])]
        self.moment = self.await_moment(self.jobs[self.phase == "waiting"])
        with node.killed():
            time.sleep(random.random())
        # The first may still wait for its cut-over.
        action = random.choice(("cutover", "cutover", "cancel"))
        for job in self.jobs:
            path = f"/v1/operations/{job['id']}/{action}"
            wait_until(lambda: cluster.has_ended(job) or cluster.post(path), path)
        for job in self.jobs:
            self.await_end(job)
        cluster.await_health()


def rounds(cluster, count):
    """Yields a `Round` for each phase and victim in turn. The caller disturbs it, and checks."""
    shards = [node.shard_id for node in cluster.nodes[:2]]
    cases = itertools.cycle(itertools.product(DELAYS, VICTIMS))
    for turn, case in zip(range(count), cases):
        current = Round(cluster, *shards, *case)
        yield current
        report(f"round {turn + 1} of {count}: {current.victim} killed {current.moment}")
        # What was cancelled moves now.
        current.await_end(current.migrate(range(MOVING_SLOTS)))
        shards.reverse()
