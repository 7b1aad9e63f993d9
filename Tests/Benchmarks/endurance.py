"""What is left of the data when much goes wrong, on three shards of two nodes. Clients keep a
ledger of all that was acknowledged. In each round a node is killed or stopped.

  sync        random nodes are killed or stopped, each after every replica is in sync again, with
              durability `sync`; no acknowledged write may be lost
  async       the same with durability `async`; shows what is lost
  migrations  source, target and leader are killed in each phase of a migration, with durability
              `sync`; every slot keeps one owner, and every key is on one shard
  resize      six nodes join, share all slots and leave again, with durability `sync`; every key
              stays as it was
  recovery    kill -9 of a single node with 1 GB; how fast it reads its files
  restart     kill -9 of all nodes with 1 GB in each shard; how long until all slots take writes
  saturated   clients use all processor time for --seconds; no failover may happen
  leases      the same at leases of 450, 1,000 and 1,500 ms; counts the false failovers
"""

import concurrent.futures
import contextlib
import datetime
import functools
import random
import re
import time

from Tests.Benchmarks.benchmark import Benchmark, turns
from Tests.Benchmarks.phases import measure_phases
from Tests.System.Support.cluster import SHARDS, Cluster
from Tests.System.Support.processes import Process, end, entered, wait_until
from Tests.System.Support.resp import Router, load
from Tests.System.Support.tools import report
from Tests.System.Support.workloads import KEYS, Ledger, writers

# How long a process stays stopped, at most.
STOP_SECONDS = 2
# Seconds that a report to the leader, or a reply to a client, may be on its way.
DELAY = 0.02
# A gigabyte.
VALUE, KEYS_PER_SHARD = b"x" * 1_000, 1_000_000
KEYS_PER_REQUEST = 1_000
RECOVERY_ROUNDS = 7
EXPIRY = 4_000_000_000_000
# A time to live is read some time after the clock.
TTL_TOLERANCE_MS = 10_000


# --- kills and stops ----------------------------------------------------------------------------


def admits(operation, when):
    """Whether the record says that a write of this time may be lost."""
    failover = operation.get("failover")
    if operation["state"] != "succeeded" or not failover:
        return False
    if failover["lost_bytes"] == 0 and failover["lost_bytes_accuracy"] == "exact":
        return False
    began, kept = (text and datetime.datetime.fromisoformat(text).timestamp()
                   for text in (failover["started_at"], failover["writes_kept_until"]))
    # A new leader has no report. The cluster was healthy a few seconds before.
    start = kept or began - 2 * STOP_SECONDS
    return start - DELAY <= when <= began + failover["fencing_ms"] / 1e3 + DELAY


def measure_losses(durability, options, table):
    with Cluster(replicas=1, durability=durability) as cluster:
        with writers(cluster.nodes, Ledger) as ledgers:
            for _ in turns(durability, options.rounds):
                node, is_killed = random.choice(cluster.nodes), random.random() < 0.6
                with node.killed() if is_killed else node.suspended():
                    time.sleep(random.random() * (1 if is_killed else STOP_SECONDS))
                cluster.await_health()
        missing, doubled = zip(*(ledger.audit(cluster) for ledger in ledgers))
        records = cluster.list("/v1/failovers", "operations")
    lost, kept = sum(missing, []), sum(len(ledger.kept) for ledger in ledgers)
    table.limit(f"{durability}, {options.rounds} kills and stops, {kept:,} writes: lost", len(lost),
                bar=0 if durability == "sync" else None)
    table.zero("  lost outside of what the failover records say",
               sum(not any(admits(record, when) for record in records) for when in lost))
    table.zero("  doubled", sum(doubled))
    table.limit("  longest wait of a client", max(each.longest_wait for each in ledgers), " s")


# --- twice the size, and back -------------------------------------------------------------------


def grow(cluster, added):
    """The first half of the new nodes get slots, the others become their replicas."""
    for node, primary in zip(added, [None] * SHARDS + added):
        cluster.join(node, primary)
    cluster.operate("/v1/rebalances", {}, 300)


def shrink(cluster, added):
    shards = list({node.shard_id for node in added})
    cluster.operate("/v1/rebalances", {"excluded_shard_ids": shards}, 300)
    for node in reversed(added):
        cluster.call("DELETE", f"/v1/nodes/{node.id}")
        cluster.nodes.remove(node)


def wrong_keys(cluster, batches):
    """The number of keys with another value or another time to live."""
    router, wrong = Router(cluster), []
    for batch in batches:
        replies = router((word, f"key:{key}") for key in batch for word in ("GET", "PTTL"))
        now = time.time() * 1_000
        for key, value, rest in zip(batch, replies[::2], replies[1::2]):
            is_due = abs(EXPIRY + key - now - rest) < TTL_TOLERANCE_MS if key % 2 else rest == -1
            if value != b"%d" % key or not is_due:
                wrong.append(f"key:{key} has {value}, and {rest} ms to live")
    for each in wrong[:5]:
        report(f"  {each}")
    return len(wrong)


def measure_resize(options, table):
    """All by REST, while clients write. Half of the keys expire some day."""
    batches = [range(first, first + 5_000) for first in range(0, options.size(100_000, 1), 5_000)]
    wrong, different = [], []
    with Cluster(replicas=1, durability="sync") as cluster:
        router = Router(cluster)
        for batch in batches:
            router(("SET", f"key:{key}", key, *(("PXAT", EXPIRY + key) if key % 2 else ()))
                   for key in batch)
        added = cluster.add_blank(2 * SHARDS)
        with writers(cluster.nodes, Ledger) as ledgers:
            for step in (grow, shrink):
                report(f"resize: {step.__name__}")
                step(cluster, added)
                cluster.await_health()
                wrong.append(wrong_keys(cluster, batches))
                different.append(
                    sum(not cluster.is_equal(node.shard_id) for node in cluster.primaries()))
        lost = sum(len(ledger.audit(cluster)[0]) for ledger in ledgers)
    table.zero("3 × 2 nodes grow to 6 × 2 and shrink again: keys that are wrong", wrong)
    table.zero("  shards whose replicas are not equal", different)
    table.zero(f"  lost of {sum(len(ledger.kept) for ledger in ledgers):,} writes meanwhile", lost)
    table.limit("  longest wait of a client", [ledger.longest_wait for ledger in ledgers], " s")


# --- recovery -----------------------------------------------------------------------------------


def fill(cluster, tags, count):
    """Writes so many keys to the slots of the tags. One shard must have them all."""
    def request(first):
        tag = tags[first // KEYS_PER_REQUEST % len(tags)].encode()
        return [b"MSET", *(word for number in range(first, first + KEYS_PER_REQUEST)
                           for word in (b"{%s}%d" % (tag, number), VALUE))]

    load(cluster.primary_of(tags[0]), map(request, range(0, count, KEYS_PER_REQUEST)), batch=1)


def recovery(node):
    """The bytes and the seconds of the node's last recovery."""
    found = re.findall(r"loaded from disk bytes=(\d+) duration_ms=(\d+)", node.log_text())
    return int(found[-1][0]), int(found[-1][1]) / 1_000


def measure_recovery(options, table):
    # One thread executes all effects of a slot, so a single slot is the slowest case.
    for name, tags in (("many slots", [str(tag) for tag in range(1_000)]), ("one slot", ["0"])):
        with Cluster(1) as cluster:
            fill(cluster, tags, options.size(KEYS_PER_SHARD, 20_000))
            [node], rates = cluster.nodes, []
            for _ in range(min(options.rounds, RECOVERY_ROUNDS)):
                node.kill()
                node.start()
                wait_until(lambda: node.takes_write("0"), "the first write", 120)
                size, seconds = recovery(node)
                rates.append(size / seconds / 1e6)
        table.least(f"a node reads the files of 1 GB in {name}", rates, " MB/s", 500)


def measure_restart(options, table):
    count = options.size(KEYS_PER_SHARD, 10_000)
    with Cluster(replicas=1) as cluster:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda key: fill(cluster, [key], count), KEYS))
        cluster.await_health()
        end(cluster.nodes)
        begin = time.monotonic()
        for node in cluster.nodes:
            node.start()
        with writers(cluster.nodes, seconds=180):
            writable = time.monotonic() - begin
        cluster.await_health()
        reading = max(recovery(node)[1] for node in cluster.nodes)
        keys = sum(node.ask("DBSIZE") for node in cluster.nodes) // 2
    table.limit("kill -9 of all with 1 GB a shard: all slots take writes after", writable, " s")
    table.limit("  beyond the longest recovery of a node", writable - reading, " s", 3)
    table.zero("  keys lost", max(0, SHARDS * (count + 1) - keys))  # The tag is a key too.


# --- saturation ---------------------------------------------------------------------------------


def saturate(cluster, seconds):
    """Returns the number of failovers, and how often a client had to be started again."""
    def failovers():
        return {record["id"] for record in cluster.list("/v1/failovers", "operations")}

    before, seen, restarts = failovers(), set(), 0
    with entered(
            Process("redis-benchmark", "redis-benchmark", "-c", 50, "-P", 16, "-r", 100_000, "-q",
                    "-n", 10**9, "--cluster", "-p", cluster.ports[0], "-t", command)
            for command in ("set", "get")) as clients:
        for _ in range(seconds):
            time.sleep(1)
            for client in clients:
                if client.child.poll() is not None:
                    client.start()
                    restarts += 1
            # A node without a leader may refuse. The next turn asks again.
            with contextlib.suppress(OSError):
                seen |= failovers()
                cluster.acknowledge_failovers()
        end(clients)
    cluster.await_health()
    return len((seen | failovers()) - before), restarts


def measure_saturated(options, table, what="saturated", bar=0, **settings):
    with Cluster(replicas=1, **settings) as cluster:
        term = cluster.get("/v1/raft")["term"]
        report(f"{what}: {options.seconds} s of load")
        begin, before = time.monotonic(), sum(node.cpu_seconds() for node in cluster.nodes)
        failovers, restarts = saturate(cluster, options.seconds)
        used = sum(node.cpu_seconds() for node in cluster.nodes) - before
        table.limit(f"{what}: processor time of the nodes",
                    used / (time.monotonic() - begin) * 100, " %")
        table.limit("  failovers", failovers, bar=bar)
        table.limit("  elections", cluster.get("/v1/raft")["term"] - term)
        table.limit("  clients that ended at an error", restarts, bar=bar)


def measure_leases(options, table):
    for lease in (450, 1_000, 1_500):
        measure_saturated(options, table, f"saturated, lease of {lease} ms", None, lease_ms=lease)


BENCHMARK = Benchmark(
    {name: functools.partial(measure_losses, name) for name in ("sync", "async")}
    | {"migrations": measure_phases, "resize": measure_resize, "recovery": measure_recovery,
       "restart": measure_restart, "saturated": measure_saturated, "leases": measure_leases},
    optional=["leases"], rounds=200, seconds=1_200)
