"""What clients see when machines stall or lack CPU, on three shards of two nodes at default
settings. A writer for each shard sends ten writes a second, follows MOVED, and waits up to 5 s for
a reply. A failover is any change of the node that acknowledges a shard's writes. Each case has a
new cluster, and the errors of its warm-up are printed, but do not count.

In these parts, the reference is a Valkey Cluster that suffers the same fault at the same time.
Without Valkey it is a Redis Cluster. No part may lose a write. The fault lasts for --warm-up and
then for --seconds (120), in which no error and no failover may happen:

  spells-400   each process is stopped for half of the time, in spells of 200 to 600 ms
  spells-800   in spells of 400 to 1,200 ms
  spells-2000  in spells of 1 to 3 s; only an aim
  quota-10     the six processes share 10 % of a core; it needs the right to create a cgroup
  quota-6      6 %; only an aim
  quota-4      4 %; only an aim

These have the same reference:

  pause        all processes are stopped once, for 1, 2 or 4 s; no error and no failover
  idle         processor time without clients, for --seconds (60); the aim is half of the time of
               the build that BASELINE=/path/to/ember-node names

In these parts each node has a host of its own, which needs root. All but the first run twice, and
the second victim is also the Raft leader when the case begins:

  disks        all disks stall for 16 s; no shard may fail over
  killed       a primary is killed after --warm-up of spells-800; it is replaced within 10 s
  cut          its host loses its network link instead; it is replaced within 20 s
  starved      on a quiet machine, one primary is stopped for 400 of every 420 ms, for --seconds
               (40); it loses its shard within 20 s, and the lease is not raised

`failovers baseline` compares the failovers on a quiet machine with those of another build.
"""

import collections
import contextlib
import functools
import itertools
import math
import pathlib
import tempfile
import time

import redis

from Tests.Benchmarks.benchmark import Benchmark, baseline, cpu_percents
from Tests.Benchmarks.impairments import choose_primary, moment_of
from Tests.System.Support.cgroups import sharing_cpu
from Tests.System.Support.cluster import Cluster, PeerCluster
from Tests.System.Support.hosted import DEFAULT_LEASE_MS, HostedCluster, summary
from Tests.System.Support.processes import REFUSALS, Repeater, entered, paused_together, stalling
from Tests.System.Support.tools import Failure, Unavailable, report
from Tests.System.Support.workloads import Ledger, writers

# In seconds.
REPLY_TIMEOUT, WRITE_INTERVAL = 5, 0.1
# A new cluster is still choosing its voters, so it gets this time before a fault.
SETTLING_SECONDS = 5
# A failover that a fault causes may come after its end.
AFTERMATH_SECONDS = 10
TIMEOUT = "no reply in time"


class PatientLedger(Ledger):
    """Also records the monotonic time of each reply."""

    def __init__(self, servers, key):
        super().__init__(servers, key, REPLY_TIMEOUT, WRITE_INTERVAL)
        # Pairs of the time and the server, and of the time and the error's text.
        self.successes, self.failures = [], []

    def note_success(self):
        super().note_success()
        self.successes.append((time.monotonic(), self.client.server))

    def note_failure(self, error):
        is_timeout = isinstance(error.__cause__ or error, redis.TimeoutError)
        self.failures.append((time.monotonic(), TIMEOUT if is_timeout else str(error)))
        time.sleep(WRITE_INTERVAL)


class Subject:
    """A cluster with its writers. What happens before the time `since` is the warm-up."""

    def __init__(self, cluster, ledgers):
        self.cluster = cluster
        self.ledgers = ledgers
        self.began = self.since = time.monotonic()

    def warm_up(self, seconds):
        """Returns at once."""
        self.since = time.monotonic() + seconds

    def failures(self):
        return sorted(failure for ledger in self.ledgers for failure in ledger.failures)

    def results(self):
        """The value and its unit, by the name of each row. The writers must have ended."""
        texts = [text for when, text in self.failures() if when >= self.since]
        steps = [(later - max(earlier, self.since), one is not other) for ledger in self.ledgers
                 for (earlier, one), (later, other) in itertools.pairwise(ledger.successes)
                 if later >= self.since]
        audits = [ledger.audit(self.cluster) for ledger in self.ledgers]
        return {"writes": (len(steps), ""),
                "errors": (len(texts) - texts.count(TIMEOUT), ""),
                "timeouts": (texts.count(TIMEOUT), ""),
                "errors and timeouts, with the warm-up": (len(self.failures()), ""),
                "failovers": (sum(has_moved for _, has_moved in steps), ""),
                "writes lost or doubled": (sum(len(lost) + twice for lost, twice in audits), ""),
                "longest gap": (max(gap for gap, _ in steps), " s")}

    def report_failures(self):
        times = collections.defaultdict(list)
        for when, text in self.failures():
            times["in the warm-up, " * (when < self.since), text].append(when - self.began)
        for (phase, text), some in times.items():
            report(f"  {self.cluster.nodes[0].name}, {phase}{len(some)} times from second "
                   f"{some[0]:.1f} to {some[-1]:.1f}: {text}")


def control(options):
    """A list with the reference, unless it is not wanted."""
    return [] if options.no_control else [PeerCluster(replicas=1, program=options.control)]


def on_loopback(options):
    return [Cluster(replicas=1, has_spec=True), *control(options)]


def on_hosts(_):
    return [HostedCluster()]


def explain(cluster, options):
    with contextlib.suppress(*REFUSALS):
        for job in reversed(cluster.list("/v1/failovers", "operations")):
            report(f"  {summary(job)}")
    if options.keep_logs:
        directory = pathlib.Path(tempfile.mkdtemp(prefix="ember-logs-"))
        cluster.copy_logs(directory)
        report(f"  the logs are in {directory}")


def run_case(name, make_clusters, scenario, forbidden, options, table):
    """`scenario(subjects, options)` injects the fault, and may return rows of its own, each as the
    arguments of `Table.limit`. Our cluster is the first subject. The rows in `forbidden` must be 0.
    """
    report(f"{name}:")
    with entered(make_clusters(options)) as clusters, contextlib.ExitStack() as stack:
        stack.callback(explain, clusters[0], options)
        time.sleep(SETTLING_SECONDS)
        with entered(writers(each.nodes, PatientLedger) for each in clusters) as ledgers:
            subjects = list(map(Subject, clusters, ledgers))
            for subject in subjects:
                stack.callback(subject.report_failures)
            rows = scenario(subjects, options) or []
            for ledger in itertools.chain(*ledgers):
                ledger.await_writes(3, 60)
            rows.append(("lease in force at the end", clusters[0].effective_lease_ms(), " ms"))
        ours, *others = (subject.results() for subject in subjects)
    for what, (value, unit) in ours.items():
        table.limit(f"{name}: {what}", value, unit, 0 if what in forbidden else None,
                    others[0][what][0] if others else None)
    for what, *row in rows:
        table.limit(f"{name}: {what}", *row)


# --- Faults of all nodes ------------------------------------------------------------------------


def endure(fault, amount, subjects, options):
    with entered(fault(subject.cluster.nodes, amount) for subject in subjects):
        for subject in subjects:
            subject.warm_up(options.warm_up)
        time.sleep(options.warm_up + (options.seconds or 120))


def pause(seconds, subjects, _):
    with paused_together(node for subject in subjects for node in subject.cluster.nodes):
        time.sleep(seconds)
    time.sleep(AFTERMATH_SECONDS)


def stall_disks(subjects, _):
    with entered(node.host.stalled_disk() for node in subjects[0].cluster.nodes):
        time.sleep(16)
    time.sleep(AFTERMATH_SECONDS)


def measure_idle(options, table):
    ours = [Cluster(replicas=1, has_spec=True, **build) for build in ({}, baseline())
            if build is not None]
    with entered(ours + control(options)) as clusters:
        time.sleep(options.warm_up)
        nodes = [node for cluster in clusters for node in cluster.nodes]
        percents = dict(zip(nodes, cpu_percents(nodes, options.seconds or 60)))
    first, *others = (sum(map(percents.get, each.nodes)) for each in clusters)
    what = "idle: % of a core for six nodes"
    table.limit(what, first, reference=None if options.no_control else others[-1])
    if baseline():
        table.compare(f"{what}, beside the baseline", [first], others[:1], False, aim=2)


# --- Faults of one primary ----------------------------------------------------------------------


def choose_shard(subject, is_leader):
    """The ledger of the victim's shard, and the two members of that shard."""
    primary = choose_primary(subject.cluster, is_leader)
    ledger = next(each for each in subject.ledgers if each.owner is primary)
    return ledger, {primary, subject.cluster.replicas()[primary]}


def seconds_until_primary(node, key):
    """Asks the node itself, because a writer may wait for the former primary for 5 s."""
    began = time.monotonic()
    return moment_of(lambda: node.takes_write(key)) - began


def lose_primary(fault, bar, is_leader, subjects, options):
    [subject] = subjects
    ledger, members = choose_shard(subject, is_leader)
    with stalling(subject.cluster.nodes, 0.8):
        subject.warm_up(options.warm_up)
        time.sleep(options.warm_up)
        victim = subject.cluster.single_out(ledger.owner)
        with fault(victim):
            seconds = seconds_until_primary(*members - {victim}, ledger.key)
    return [("replaced after", seconds, " s", bar)]


def starve_primary(is_leader, subjects, options):
    [subject] = subjects
    ledger, members = choose_shard(subject, is_leader)
    victim, leases = ledger.owner, []

    def read_lease():
        with contextlib.suppress(*REFUSALS):
            leases.append(subject.cluster.effective_lease_ms())

    with Repeater(read_lease, pause=1), victim.starved():
        seconds = seconds_until_primary(*members - {victim}, ledger.key)
        time.sleep(max(0, (options.seconds or 40) - seconds))
    return [("the shard has moved after", seconds, " s", 20),
            ("longest lease", max(leases, default=math.inf), " ms", DEFAULT_LEASE_MS)]


# --- The parts ----------------------------------------------------------------------------------

LOSSES = ["writes lost or doubled"]
ANY_HARM = [*LOSSES, "errors", "timeouts", "failovers"]


def part(make_clusters, forbidden, scenarios):
    """`scenarios` has the function and its first arguments for the name of each case."""
    def measure(options, table):
        for name, scenario in scenarios.items():
            try:
                run_case(name, make_clusters, functools.partial(*scenario), forbidden, options,
                         table)
            except Unavailable as reason:
                report(f"  skipped, because {reason}")
            except (Failure, *REFUSALS) as failure:
                report(f"  {failure}")
                table.zero(f"{name}: broke off", 1)

    return measure


def lasting(name, fault, amount):
    return part(on_loopback, ANY_HARM, {name: (endure, fault, amount)})


def of_one_primary(name, forbidden, *scenario):
    return part(on_hosts, forbidden, {f"primary {name}": (*scenario, False),
                                      f"leader {name}": (*scenario, True)})


BENCHMARK = Benchmark(
    {"spells-400": lasting("spells of 400 ms", stalling, 0.4),
     "spells-800": lasting("spells of 800 ms", stalling, 0.8),
     "spells-2000": lasting("spells of 2 s (aim)", stalling, 2),
     "quota-10": lasting("quota of 10 %", sharing_cpu, 10),
     "quota-6": lasting("quota of 6 % (aim)", sharing_cpu, 6),
     "quota-4": lasting("quota of 4 % (aim)", sharing_cpu, 4),
     "pause": part(on_loopback, ANY_HARM,
                   {f"pause of {seconds} s": (pause, seconds) for seconds in (1, 2, 4)}),
     "idle": measure_idle,
     "disks": part(on_hosts, [*LOSSES, "failovers"], {"all disks stall": (stall_disks,)}),
     "killed": of_one_primary("killed in spells", LOSSES, lose_primary,
                              lambda node: node.killed(), 10),
     "cut": of_one_primary("cut off in spells", LOSSES, lose_primary,
                           lambda node: node.host.cut_off(), 20),
     "starved": of_one_primary("starved", LOSSES, starve_primary)},
    switches={"no_control": "run no Valkey or Redis", "keep_logs": "keep the logs of our nodes"},
    seconds=None, warm_up=30)
