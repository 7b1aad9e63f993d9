"""What the autopilot does about nodes that are impaired but not dead. Each node has a host of its
own and default settings, which needs root. Each round has a new cluster. After a missed bar, the
cluster's findings and operations are printed, and the logs of its nodes are kept. The bars on
latency need an idle machine.

One of three primaries must lose its shard, and must not get it back within --seconds (60). In
every second round it is also the Raft leader. These parts have three rounds:

  slow-disk     each write to its disk takes 100 ms
  fsync         its fsync hangs
  starved       it is stopped for 400 of every 420 ms
  loss          30 % of the packets to it are lost

With durability sync, a spare must replace the only replica. In every second round the primary is
also the leader. These parts have three rounds too:

  replica-full  the replica's disk is full
  replica-cut   the link between the primary and the replica is cut

These parts have one round of --seconds (600, and 300 for flapping):

  saturated     clients use all cores; no handover may follow
  copies        a replica copies 300 MB again and again; no handover may follow
  all-slow      each write to any node's disk takes 100 ms; no handover may follow
  flapping      a primary is stopped for 5 of every 15 s; at most two failovers may follow
"""

import collections
import contextlib
import datetime
import functools
import math
import os
import pathlib
import shutil
import time
from typing import NamedTuple

from Tests.Benchmarks.benchmark import Benchmark, turns
from Tests.System.Support.hosted import HostedCluster, write_megabytes
from Tests.System.Support.processes import REFUSALS, Repeater, entered, wait_until
from Tests.System.Support.resp import slot_of
from Tests.System.Support.tools import Failure, Unavailable, attempt, report
from Tests.System.Support.workloads import KEYS, Ledger, Write, writers
from Tests.System.Support.zones import seconds_of

# Clients have recovered when the p99 of their latency is under the bar for a whole window.
LATENCY_BAR_MS, WINDOW_SECONDS = 10, 3
# In seconds. What has not happened within the timeout is shown as `inf`.
RECOVERY_BAR, RECOVERY_AIM, REPLACEMENT_BAR, TIMEOUT = 20, 10, 15, 45


class Row(NamedTuple):
    """A value of one round. It may be at most `bar`."""

    what: str
    value: float
    unit: str = ""
    bar: float = None
    aim: float = None


def measure(name, scenario, rounds, shape, options, table):
    """Runs `scenario(cluster, options, turn)`, which yields rows, on new clusters of this shape."""
    results = collections.defaultdict(list)
    for turn in turns(name, options.rounds or rounds):
        rows = []
        try:
            with HostedCluster(**shape) as cluster:
                rows += scenario(cluster, options, turn)
                if any(row.bar is not None and row.value > row.bar for row in rows):
                    cluster.explain()
        except Unavailable:
            raise
        except (Failure, *REFUSALS) as failure:
            report(f"{name}: {failure}")
            rows.append(Row("rounds that broke off", 1, bar=0))
        for row in rows:
            report(f"  {row.what}: {row.value:.1f}{row.unit}")
            results[row._replace(value=None)].append(row.value)
    for row, values in results.items():
        table.limit(f"{name}: {row.what}", values, row.unit, row.bar)
        if row.aim:
            table.limit("  the aim", values, row.unit, row.aim)


def moment_of(claim):
    """The monotonic time at which the claim becomes true, or infinity."""
    with contextlib.suppress(Failure):
        wait_until(claim, "", TIMEOUT, interval=0.1)
        return time.monotonic()
    return math.inf


def losses(cluster, ledgers, kept_until=math.inf):
    """Writes that were acknowledged after the Unix time `kept_until` may be lost."""
    audits = [ledger.audit(cluster) for ledger in ledgers]
    lost = [when for times, _ in audits for when in times]
    allowed = sum(when > kept_until for when in lost)
    yield Row("writes lost or doubled", len(lost) - allowed + sum(n for _, n in audits), bar=0)
    if allowed:
        yield Row("further writes lost, as a forced failover may", allowed)


# --- An impaired primary ------------------------------------------------------------------------


class TimedLedger(Ledger):
    """The latency of a write includes the failed attempts before it."""

    def __init__(self, servers, key):
        super().__init__(servers, key)
        self.history = []

    def note_success(self):
        super().note_success()
        self.history.append(Write(self.waiting_since, time.monotonic()))

    def p99(self, start, end=math.inf):
        """In milliseconds, of the writes that were sent between these times."""
        waits = sorted(done - sent for sent, done in self.history if start <= sent < end)
        return waits[len(waits) * 99 // 100] * 1e3 if waits else math.inf


def recovery(ledgers, start):
    """When the first window begins in which the clients of all shards are fast."""
    while start + WINDOW_SECONDS < time.monotonic():
        if all(ledger.p99(start, start + WINDOW_SECONDS) < LATENCY_BAR_MS for ledger in ledgers):
            return start
        start += 0.25
    return math.inf


def kept_until(failovers):
    """A handover keeps all writes. A forced failover keeps those that its record promises."""
    return min((datetime.datetime.fromisoformat(record["writes_kept_until"]).timestamp()
                for record in failovers
                if record["mode"] != "graceful" and record["writes_kept_until"]), default=math.inf)


def choose_primary(cluster, is_leader):
    voters = wait_until(lambda: len(found := cluster.voters()) > 3 and found, "five voters", 60)
    victim = next(node for node in cluster.primaries() if node in voters)
    if is_leader != (cluster.leader() is victim):
        cluster.make_leader(next(node for node in voters if (node is victim) == is_leader))
    return cluster.single_out(victim)


def impair_primary(fault, cluster, options, turn, replica_keeps_up=True):
    """durability.md allows a loss only if the replica does not keep up."""
    victim = choose_primary(cluster, is_leader=turn % 2 == 1)
    victim_id, shard_id = victim.id, victim.shard_id
    with writers(cluster.nodes, TimedLedger) as ledgers:
        ledger = next(each for each in ledgers if each.owner is victim)
        time.sleep(WINDOW_SECONDS)
        cluster.timeline.note("the fault begins")
        began = time.monotonic()
        with fault(victim):
            moved = moment_of(lambda: ledger.owner is not victim)
            time.sleep(options.seconds or 60)
            failovers = cluster.failovers(shard_id)
            ended = time.monotonic()
        cluster.timeline.note("the fault ends")
    recovered = recovery(ledgers, moved)
    yield Row("p99 before the fault", ledger.p99(0, began), " ms")
    yield Row("the shard has moved after", moved - began, " s", RECOVERY_BAR)
    yield Row(f"p99 is under {LATENCY_BAR_MS} ms after", recovered - began, " s", RECOVERY_BAR,
              RECOVERY_AIM)
    since = next(moment for moment in (recovered, moved, began) if moment < math.inf)
    yield Row("p99 for the rest of the fault", ledger.p99(since, ended), " ms", LATENCY_BAR_MS)
    yield Row("forced failovers", sum(record["mode"] != "graceful" for record in failovers))
    yield Row("moves back", sum(record["primary_id"] == victim_id for record in failovers), bar=0)
    yield from losses(cluster, ledgers, math.inf if replica_keeps_up else kept_until(failovers))


def flap(cluster, options, turn):
    victim = choose_primary(cluster, is_leader=turn % 2 == 1)
    with writers(cluster.nodes, Ledger) as ledgers, victim.freezing(5, 15):
        time.sleep(options.seconds or 300)
    yield Row("failovers and handovers", len(cluster.failovers()), bar=2)
    yield Row("longest wait of a client", max(each.longest_wait for each in ledgers), " s")
    yield from losses(cluster, ledgers)


# --- An impaired replica ------------------------------------------------------------------------


def impair_replica(fault, cluster, options, turn):
    [(shard_id, (primary, replica))], [spare] = cluster.shards().items(), cluster.spares
    wait_until(lambda: spare in cluster.voters(), "the spare votes", 60)
    cluster.make_leader(primary if turn % 2 == 1 else spare)
    write_megabytes(primary, KEYS[0], options.size(50, 1))
    cluster.configure(sync_without_replicas="refuse")
    with writers(cluster.nodes, Ledger) as ledgers:
        began = time.monotonic()
        with fault(primary, cluster.single_out(replica)):
            replaced = moment_of(lambda: spare.id in cluster.copies(shard_id))
            yield Row("the spare is in sync after", replaced - began, " s")
            for ledger in ledgers:
                ledger.await_writes(100)
    copy = max((seconds_of(job) for job in cluster.steps("membership").values()
                if job["state"] == "succeeded"), default=0)
    pause = max(ledger.longest_wait for ledger in ledgers) if replaced < math.inf else math.inf
    yield Row("the copy", copy, " s")
    yield Row("no writes, beyond the copy", pause - copy, " s", REPLACEMENT_BAR)
    yield from losses(cluster, ledgers)


# --- Load, which is no impairment ---------------------------------------------------------------


def endure(load, cluster, options, _):
    """`load(cluster, options, seconds)` yields rows that show how heavy it was."""
    with writers(cluster.nodes, Ledger, timeout=5) as ledgers:
        yield from load(cluster, options, options.seconds or 600)
        for ledger in ledgers:
            ledger.await_writes(10)
    yield Row("handovers that the autopilot began", len(cluster.steps("failover")), bar=0)
    yield Row("changes of members", len(cluster.steps("membership")))
    yield Row("other failovers", sum(each["cause"] != "requested" for each in cluster.failovers()))
    yield from losses(cluster, ledgers)


def idle_seconds():
    """The mean of all cores, since the boot."""
    return float(pathlib.Path("/proc/uptime").read_text().split()[1]) / os.cpu_count()


def saturate(cluster, _, seconds):
    def burst(tag, command, *values):
        """It may fail after a failover. The next burst finds the new primary."""
        host, port = cluster.owners()[slot_of(tag)].endpoint
        attempt("redis-benchmark", "-h", host, "-p", port, "-q", "-n", 500_000, "-P", 16,
                "-r", 100_000, command, f"{{{tag}}}load:__rand_int__", *values)

    with entered(Repeater(functools.partial(burst, tag, *words))
                 for tag in KEYS for words in (["GET"], ["SET", "x" * 32])
                 for _ in range(math.ceil(os.cpu_count() / 4))):
        before = idle_seconds()
        time.sleep(seconds)
        yield Row("idle time of the cores", 100 * (idle_seconds() - before) / seconds, " %")


def copy_repeatedly(cluster, options, seconds):
    """The other replica stays in sync, so a handover would be possible at any time."""
    [(primary, _, replica)] = cluster.shards().values()
    keys = write_megabytes(primary, KEYS[0], options.size(300, 10))
    cluster.single_out(replica)
    count, deadline = 0, time.monotonic() + seconds
    while time.monotonic() < deadline:
        replica.stop()
        shutil.rmtree(replica.data / "keys")
        replica.start()
        wait_until(lambda: replica.is_linked() and replica.ask("DBSIZE") >= keys, "a full copy",
                   120, cluster, interval=0.2)
        count += 1
    yield Row("full copies", count)


def slow_down_all(cluster, _, seconds):
    with entered(node.host.slow_disk(100) for node in cluster.nodes):
        time.sleep(seconds)
        yield Row("findings about impaired nodes", len(cluster.findings("node_impaired")))


def part(name, scenario, *arguments, rounds=3, **shape):
    return name, functools.partial(measure, name, functools.partial(scenario, *arguments), rounds,
                                   shape)


BENCHMARK = Benchmark(dict([
    part("slow-disk", impair_primary, lambda node: node.host.slow_disk(100)),
    part("fsync", impair_primary, lambda node: node.host.hanging_fsync()),
    part("starved", impair_primary, lambda node: node.starved()),
    part("loss", functools.partial(impair_primary, replica_keeps_up=False),
         lambda node: node.host.losing_packets(30)),
    part("replica-full", impair_replica, lambda _, replica: replica.host.full_disk(),
         shards=1, spares=1),
    part("replica-cut", impair_replica, lambda one, other: one.host.cut_from(other.host),
         shards=1, spares=1),
    part("saturated", endure, saturate, rounds=1),
    part("copies", endure, copy_repeatedly, rounds=1, shards=1, replicas=2),
    part("all-slow", endure, slow_down_all, rounds=1),
    part("flapping", flap, rounds=1),
]), rounds=None, seconds=None)
