"""Large clusters of real nodes on this machine, beside Valkey: shards of three, three zones, and
default settings. Each cluster runs alone. All parts take about 20 minutes.

  idle  at both sizes: the processor time, sockets and messages of the median node
  zone  at the larger size: the cluster stays healthy for --seconds; then the leader's zone is
        frozen while clients write to every shard, and thaws again

Both parts also measure forming. It begins when all processes answer, with the bootstrap request or
with `--cluster create` of the peer's own CLI. It ends when every node knows all others and says
that all slots are served, and every replica follows its primary.

Valkey has no zones, so one member of each of its shards is frozen, and a third of these are
primaries. It keeps no keys on disk, and its node timeout is 15 s. Our messages are those of the bus
and of gossip, sent and received; `simulated scale` also counts the heartbeats of replication.
"""

import contextlib
import itertools
import re
import statistics
import time
from typing import NamedTuple

from Tests.Benchmarks.benchmark import Benchmark, cpu_percents
from Tests.System.Support.cluster import PeerCluster
from Tests.System.Support.processes import REFUSALS, free_ports, paused_together, wait_until
from Tests.System.Support.resp import SLOTS, tags
from Tests.System.Support.tools import Failure, report
from Tests.System.Support.workloads import Ledger, writers
from Tests.System.Support.zones import ZonedCluster, zone_of

SHARD_SIZE = 3
# Valkey needs three shards.
NODES_MIN = 3 * SHARD_SIZE
FORMING_RATIO_MIN = 2
CPU_RATIO_MIN, CPU_RATIO_AIM = 0.5, 1
GROWTH_PERCENT_MAX = 20
OUTAGE_SECONDS_MAX = 10
# Whatever takes longer has failed.
TIMEOUT = 300
# The clients share the machine with the nodes, so each writes only four times a second.
WRITE_PAUSE = 0.25
RETRY_PAUSE = 0.1


class PausingLedger(Ledger):
    """Pauses after an error, as client libraries do. Dozens of clients that reconnect each
    millisecond would take half of the machine from the nodes."""

    def note_failure(self, error):
        super().note_failure(error)
        time.sleep(RETRY_PAUSE)


class Ours(ZonedCluster):
    name = "ember-node"

    def __init__(self, count):
        super().__init__(replicas=SHARD_SIZE - 1, ports=free_ports(count), is_formed=False,
                         has_spec=True)

    def message_count(self, node):
        pattern = r"^ember_bus_(?:messages|datagrams)_total\S* (\S+)"
        return sum(map(float, re.findall(pattern, node.read("/metrics").decode(), re.M)))

    def zone_to_lose(self):
        zone = zone_of(wait_until(self.leader, "a leader", TIMEOUT))
        return [node for node in self.nodes if zone_of(node) == zone]


class Theirs(PeerCluster):
    def __init__(self, count, program):
        super().__init__(count // SHARD_SIZE, ports=free_ports(count), is_formed=False,
                         program=program)

    @property
    def name(self):
        return self.nodes[0].name

    def message_count(self, node):
        info = node.info(command="CLUSTER INFO")
        return info["cluster_stats_messages_sent"] + info["cluster_stats_messages_received"]

    def zone_to_lose(self):
        shards = {primary.port: [primary] for primary in self.primaries()}
        for node in self.nodes:
            if (role := node.ask("ROLE"))[0] == b"slave":
                shards[role[2]].append(node)
        # The first shard loses a replica, because a majority of the primaries must be left.
        return [members[number % SHARD_SIZE] for number, members in enumerate(shards.values(), 1)]


class Idle(NamedTuple):
    """Medians of the nodes, except for the last one."""
    cpu_percent: float
    sockets: float
    messages_per_second: float
    resident_mb: float
    highest_cpu_percent: float


class Outage(NamedTuple):
    # Until each shard has acknowledged a write that was sent after the freeze.
    seconds: float
    # Of any client, also while the zone thaws.
    longest_wait: float
    recovery_seconds: float
    acknowledged: int
    lost: int


def form(cluster):
    """The seconds that it takes."""
    def sees_all(node):
        info = node.info(command="CLUSTER INFO")
        return (info["cluster_state"], info["cluster_known_nodes"]) == ("ok", len(cluster.nodes))

    def are_replicas_linked():
        linked.update([node for node in cluster.nodes if node not in linked and node.is_linked()])
        return len(linked) >= len(cluster.nodes) // SHARD_SIZE * (SHARD_SIZE - 1)

    linked, start = set(), time.monotonic()
    cluster.bootstrap(TIMEOUT)
    for node in cluster.nodes:
        wait_until(lambda: sees_all(node), f"{node.address} sees a whole cluster", TIMEOUT)
    wait_until(are_replicas_linked, "all replicas follow their primaries", TIMEOUT)
    return time.monotonic() - start


def socket_count(node):
    count = 0
    for path in (node.proc / "fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # It was closed meanwhile.
            count += str(path.readlink()).startswith("socket:")
    return count


def measure_idle(cluster, options):
    """A request keeps a node's samplers busy for some seconds, so none is sent during the
    measurement of processor time, or just before it."""
    def counters():
        return [(cluster.message_count(node), time.monotonic()) for node in cluster.nodes]

    before = counters()
    time.sleep(options.size(10, 2))
    percents = cpu_percents(cluster.nodes, options.size(30, 3))
    sockets = [socket_count(node) for node in cluster.nodes]
    rates = [(last - first) / (end - start)
             for (first, start), (last, end) in zip(before, counters())]
    sizes = [node.resident_mb() for node in cluster.nodes]
    return Idle(*map(statistics.median, (percents, sockets, rates, sizes)), max(percents))


def unhealthy_answers(cluster, seconds):
    """Asks another node each second."""
    count, end = 0, time.monotonic() + seconds
    for node in itertools.cycle(cluster.nodes):
        if time.monotonic() > end:
            return count
        try:
            health = node.get("/v1/cluster")["health"]
        except REFUSALS as error:
            health = error
        if health != "healthy":
            count += 1
            report(f"scale: {node.address} answers {health}")
        time.sleep(1)


def freeze_zone(cluster, least_seconds):
    def first_write(ledger, last_before):
        return min((when for number, when in ledger.kept.copy().items() if number > last_before),
                   default=None)

    def first_writes():
        times = list(map(first_write, ledgers, counts))
        return all(times) and times

    keys = {owner: tag.strip("{}") for owner, tag in zip(cluster.owners(), tags(SLOTS))}
    zone = cluster.zone_to_lose()
    # The first node is asked for the health, and one that has just thawed knows of no trouble.
    cluster.nodes.sort(key=zone.__contains__)
    # A client that gets no reply turns to the next server, which must not be frozen too.
    pairs = itertools.zip_longest(zone, cluster.nodes[:-len(zone)])
    servers = [node for pair in pairs for node in pair if node]
    with writers(servers, PausingLedger, TIMEOUT, keys.values(), pause=WRITE_PAUSE) as ledgers:
        time.sleep(2)
        report(f"scale: {len(ledgers)} clients write; {len(zone)} nodes are frozen now")
        start = time.time()
        with paused_together(zone):
            counts = [ledger.count for ledger in ledgers]
            times = wait_until(first_writes, "all shards take writes", 90, interval=0.5)
            report(f"scale: all shards take writes after {max(times) - start:.1f} s")
            time.sleep(max(0, start + least_seconds - time.time()))
        thaw = time.monotonic()
        cluster.await_health(TIMEOUT)
        recovery = time.monotonic() - thaw
        report(f"scale: healthy {recovery:.1f} s after the thaw")
        for ledger in ledgers:
            ledger.await_writes(1, TIMEOUT)
    audits = [ledger.audit(cluster) for ledger in ledgers]
    return Outage(max(times) - start, max(ledger.longest_wait for ledger in ledgers), recovery,
                  sum(len(ledger.kept) for ledger in ledgers),
                  sum(len(lost) + doubled for lost, doubled in audits))


class Run:
    """Measures one cluster. What is not measured stays None."""

    def __init__(self, cluster, parts, options):
        self.entries = self.idle = self.unhealthy = self.outage = None
        is_ours = isinstance(cluster, Ours)
        with cluster:
            def tell(text):
                report(f"scale: {len(cluster.nodes)} nodes of {cluster.name}: {text}")

            self.forming_seconds = form(cluster)
            tell(f"formed in {self.forming_seconds:.1f} s")
            cluster.await_health(TIMEOUT)
            # Voters are chosen, and the connections of forming are closed.
            time.sleep(options.warm_up)
            if is_ours:
                self.entries = cluster.leader().metric("ember_raft_commit_index")
                tell(f"{self.entries:.0f} entries, a lease of {cluster.effective_lease_ms()} ms")
            if "idle" in parts:
                self.idle = measure_idle(cluster, options)
                tell(self.idle)
            if "zone" in parts:
                self.unhealthy = unhealthy_answers(cluster, options.seconds) if is_ours else None
                self.outage = freeze_zone(cluster, options.size(20, 5))
                tell(self.outage)


def show_forming(table, what, ours, theirs, bar):
    title = f"{what}: seconds to form and serve all slots"
    if theirs:
        table.compare(title, [ours.forming_seconds], [theirs.forming_seconds], False, bar)
    else:
        table.limit(title, ours.forming_seconds)
    table.limit("  entries of the log", ours.entries)


def show_idle(table, what, ours, theirs):
    title = f"{what}: % of a core for the median idle node"
    if theirs:
        table.compare(title, [ours.cpu_percent], [theirs.cpu_percent], False, CPU_RATIO_MIN,
                      CPU_RATIO_AIM)
    else:
        table.median(title, [ours.cpu_percent])
    for title, field in (("the same for the busiest node", "highest_cpu_percent"),
                         ("sockets", "sockets"), ("messages a second", "messages_per_second"),
                         ("resident MB", "resident_mb")):
        table.limit(f"  {title}", getattr(ours, field), reference=theirs and getattr(theirs, field))


def show_outage(table, what, ours, theirs):
    for title, field, unit, bar in (
            (f"{what}, a zone is frozen: all shards take writes", "seconds", " s",
             OUTAGE_SECONDS_MAX),
            ("  the longest wait of a client", "longest_wait", " s", OUTAGE_SECONDS_MAX),
            (f"  lost or doubled, of {ours.acknowledged:,} acknowledged writes", "lost", "", 0),
            ("  healthy again after the thaw", "recovery_seconds", " s", None)):
        table.limit(title, getattr(ours, field), unit, bar, theirs and getattr(theirs, field))


class Scale(Benchmark):
    """Its parts share their clusters."""

    def run(self, options, table):
        if not NODES_MIN <= options.smaller <= options.larger:
            raise Failure(f"--smaller must be at least {NODES_MIN}, and at most --larger")
        parts = set(options.parts or self.parts)
        sizes = {options.smaller: parts - {"zone"}, options.larger: parts}
        idles = []
        for count, chosen in sizes.items():
            if not chosen:
                continue
            what = f"{count} nodes"
            ours = Run(Ours(count), chosen, options)
            theirs = None if options.no_control else Run(
                Theirs(count, options.control), chosen, options)
            show_forming(table, what, ours, theirs,
                         FORMING_RATIO_MIN if count == options.larger else None)
            if ours.idle:
                idles.append(ours.idle)
                show_idle(table, what, ours.idle, theirs and theirs.idle)
            if ours.outage:
                table.zero(f"{what}: answers other than `healthy` in {options.seconds} s",
                           ours.unhealthy)
                show_outage(table, what, ours.outage, theirs and theirs.outage)
        for field in ("sockets", "messages_per_second") if len(idles) == 2 else ():
            first, second = (getattr(idle, field) for idle in idles)
            table.limit(f"{field.replace('_', ' ')}: difference between the sizes",
                        100 * abs(second - first) / first, " %", GROWTH_PERCENT_MAX)


BENCHMARK = Scale(dict.fromkeys(("idle", "zone")), switches={"no_control": "without Valkey"},
                  smaller=40, larger=120, warm_up=60, seconds=300)
