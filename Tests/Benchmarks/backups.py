"""How fast `emberctl backup` saves three shards of two whose clients write on, beside `redis-cli
--cluster backup` on a Redis Cluster of the same shape; and the memory that backup and restore take
on a node. The keys have 1 GB, which needs about 5 GB of memory; with --small they have 50 MB.
"""

import json
import os
import pathlib
import random
import shutil
import tempfile
import time

from Tests.Benchmarks.benchmark import Benchmark, turns
from Tests.System.Support.cluster import Cluster, PeerCluster
from Tests.System.Support.processes import Repeater
from Tests.System.Support.resp import Router
from Tests.System.Support.tools import report, run

SPEED_RATIO_MIN, SPEED_RATIO_AIM = 0.8, 2
EXTRA_MB_MAX = 64
VALUE_BYTES = 500
# Keys of one pipeline.
BATCH = 2_000
MEMORY_PARTS = {"names and values": "used_memory_dataset",
                "headers and tables": "used_memory_overhead",
                "replication backlog": "mem_replication_backlog"}


def write(router, numbers):
    """Values are random digits, and every fourth key expires some day."""
    router((b"SET", b"key:%d" % number, os.urandom(VALUE_BYTES // 2).hex(),
            *(() if number % 4 else ("PXAT", 4_000_000_000_000))) for number in numbers)


def fill(cluster, count):
    router = Router(cluster)
    for start in range(0, count, BATCH):
        write(router, range(start, min(start + BATCH, count)))


def timed_under_load(cluster, count, work):
    """The seconds of `work`, and the longest wait of a client in milliseconds."""
    router, waits = Router(cluster), [0]

    def write_some():
        start = time.monotonic()
        write(router, random.sample(range(count), 100))
        waits.append(time.monotonic() - start)

    os.sync()
    with Repeater(write_some, pause=0.005):
        start = time.monotonic()
        work()
        seconds = time.monotonic() - start
    return seconds, max(waits) * 1_000


def watch_growth(cluster):
    """Returns a function that gives the most MB by which each node has grown since."""
    before = [node.resident_mb() for node in cluster.nodes]
    for node in cluster.nodes:
        node.reset_peak()
    return lambda: [node.peak_mb() - start for node, start in zip(cluster.nodes, before)]


def back_up(options, table, backup, count):
    """Leaves the last backup in that directory."""
    ours, theirs, extra, their_backup = [], [], [], backup.with_name("theirs")
    with Cluster(replicas=1, durability="async") as cluster, PeerCluster(replicas=1) as redis:
        report(f"writing {count:,} keys into both clusters")
        fill(cluster, count)
        fill(redis, count)
        for _ in turns("backup", options.rounds):
            cluster.await_health(300)
            for directory in (backup, their_backup):
                shutil.rmtree(directory, ignore_errors=True)
                directory.mkdir()
            growth = watch_growth(cluster)
            ours.append(
                timed_under_load(cluster, count,
                                 lambda: cluster.emberctl("backup", "create", backup)))
            extra.append(max(growth()))
            theirs.append(timed_under_load(redis, count, lambda: run(
                "redis-cli", "--cluster", "backup", redis.nodes[0].address, their_backup)))
        summary = json.loads(cluster.emberctl("backup", "verify", backup, "-o", "json"))
    (our_times, our_waits), (their_times, their_waits) = zip(*ours), zip(*theirs)
    table.compare(f"backup of {count * VALUE_BYTES / 1e6:,.0f} MB, s", our_times, their_times,
                  False, SPEED_RATIO_MIN, SPEED_RATIO_AIM)
    table.limit("size of the backup", summary["byte_count"] / 1e6, " MB")
    table.compare("longest wait for 100 writes, ms", our_waits, their_waits, False)
    table.limit("memory of a node for the backup", extra, " MB", EXTRA_MB_MAX)
    table.zero("keys that the backup lacks", abs(count - summary["key_count"]))


def filled_by(work):
    """Lets `work` fill two shards of two. Returns its seconds, the number of keys, and for each
    node the MB of the `MEMORY_PARTS` and the highest `growth` of its resident memory."""
    with Cluster(2, 1) as cluster:
        growth, start = watch_growth(cluster), time.monotonic()
        work(cluster)
        seconds = time.monotonic() - start
        cluster.await_health(300)
        peaks, infos = growth(), [node.info() for node in cluster.nodes]
        if sum(info["sync_full"] for info in infos) > 2:
            report("a replica fell behind and copied all keys again, which takes more memory")
        nodes = [{title: info[field] / 1e6 for title, field in MEMORY_PARTS.items()}
                 | {"growth": peak} for info, peak in zip(infos, peaks)]
        return seconds, sum(node.ask("DBSIZE") for node in cluster.primaries()), nodes


def restore(table, backup, count):
    """A node's keys cost what the same node takes when clients write them. That includes their
    tables, the replication backlog and the allocator's share. The bar is for the rest."""
    _, _, written = filled_by(lambda cluster: fill(cluster, count))
    seconds, key_count, restored = filled_by(
        lambda cluster: cluster.emberctl("restore", backup, "--yes"))
    table.limit("restore into two shards", seconds, " s")
    for title in MEMORY_PARTS:
        table.limit(f"after SET: {title}", [node[title] for node in written], " MB")
    rest = [node["growth"] - sum(node[title] for title in MEMORY_PARTS) for node in written]
    table.limit("after SET: allocator and buffers", rest, " MB")
    extra = max(ours["growth"] - theirs["growth"] for ours, theirs in zip(restored, written))
    table.limit("most memory of a node for the restore", extra, " MB", EXTRA_MB_MAX)
    table.zero("keys that the restore lacks", abs(count - key_count))


def measure(options, table):
    count = options.size(1_000, 50) * 1_000_000 // VALUE_BYTES
    with tempfile.TemporaryDirectory(prefix="ember-") as directory:
        back_up(options, table, pathlib.Path(directory, "ours"), count)
        restore(table, pathlib.Path(directory, "ours"), count)


BENCHMARK = Benchmark({"backups": measure}, rounds=5)
