"""One database of ten million keys, of which clients overwrite 50,000 a second at random. It is
copied to a new replica, rewritten in the key files, backed up and flushed. For each step the table
shows the longest hold of a partition, in processor time of the holding thread, and how far the
resident memory of a node has passed that of the primary before the first step.

The part `shared` only flushes the database, while another one has a key in its partition.

Values have --bytes bytes, and every fourth key expires. It needs about 5 GB of memory and 10 GB of
disk.
"""

import contextlib
import json
import pathlib
import random
import socket
import tempfile
import time

from Tests.Benchmarks.benchmark import Benchmark
from Tests.Benchmarks.large_values import HOLD_MS_MAX, STEP_SECONDS_MAX
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import Repeater, wait_until
from Tests.System.Support.resp import encode, exchange, send
from Tests.System.Support.servers import GENEROUS_TIMEOUTS
from Tests.System.Support.tools import Failure, report

WRITES_PER_SECOND = 50_000
GROWTH_PERCENT_MAX = 25
# Requests of one pipeline.
BATCH = 500
# The database with this number is in the partition of database 0.
PARTITIONS = 16


def template(options, *words):
    """A `SET` with a place for the number of its key."""
    request = encode([b"SET", b"key:#########", b"x" * options.bytes, *words])
    return request.replace(b"#########", b"%09d")


def fill(primary, options):
    four = template(options, b"PXAT", b"4000000000000") + 3 * template(options)
    send(primary, (four * (BATCH // 4) % tuple(range(first, first + BATCH))
                   for first in range(0, options.keys, BATCH)))


class Writes(Repeater):
    """Keeps its rate: after a delay it sends the writes that it has missed."""

    def __init__(self, connection, options):
        super().__init__()
        self.connection = connection
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.pipeline = template(options, b"KEEPTTL") * BATCH
        self.numbers = range(options.keys)
        self.count = 0
        self.begin = time.monotonic()

    def step(self):
        time.sleep(max(0, self.begin + self.count / WRITES_PER_SECOND - time.monotonic()))
        numbers = tuple(random.choices(self.numbers, k=BATCH))
        replies = exchange(self.connection, self.pipeline % numbers)
        if replies != b"+OK\r\n" * BATCH:
            raise Failure(f"a write is refused: {replies.replace(b'+OK', b'').split()[:20]}")
        self.count += BATCH


class Steps:
    """The first node is the primary, the second becomes its replica, and the third only votes."""

    def __init__(self, cluster, options, table):
        self.cluster = cluster
        self.primary, self.replica = self.nodes = cluster.nodes[:2]
        self.options = options
        self.table = table

    def wait(self, claim, what):
        wait_until(claim, what, STEP_SECONDS_MAX, self.cluster, interval=0.2)

    def await_rewrites(self):
        self.wait(lambda: not any(node.info("persistence")["aof_rewrite_in_progress"]
                                  for node in self.nodes), "the end of a rewrite")

    @contextlib.contextmanager
    def holds(self, name):
        for node in self.nodes:
            node.ask("CONFIG RESETSTAT")
        begin, before = time.monotonic(), [node.cpu_seconds() for node in self.nodes]
        yield
        self.table.limit(f"{name}: time", time.monotonic() - begin, " s")
        used = [node.cpu_seconds() - first for node, first in zip(self.nodes, before)]
        self.table.limit(f"{name}: processor time", used, " s")
        holds = [node.info()["partition_hold_max_usec"] / 1e3 for node in self.nodes]
        self.table.limit(f"{name}: longest hold", holds, " ms", HOLD_MS_MAX)
        report(f"{name} after {time.monotonic() - begin:.1f} s")

    def under_writes(self, name, action, resident_mb):
        for node in self.nodes:
            node.reset_peak()
        with self.holds(name), socket.create_connection(self.primary.endpoint, 60) as connection:
            with Writes(connection, self.options) as writes:
                action()
            rate = writes.count / (time.monotonic() - writes.begin)
        growth = [100 * (node.peak_mb() / resident_mb - 1) for node in self.nodes]
        self.table.limit(f"{name}: growth of memory", growth, " %", GROWTH_PERCENT_MAX)
        self.table.least(f"{name}: writes", [rate], "/s", 0.98 * WRITES_PER_SECOND)

    def run(self, steps):
        with self.holds("written"):
            fill(self.primary, self.options)
            self.await_rewrites()
        resident_mb = self.primary.resident_mb()
        self.table.limit("memory of the primary", resident_mb, " MB")
        for name, action in steps.items():
            self.under_writes(name, action, resident_mb)
        self.table.zero("reports of a stuck thread",
                        [node.log_text().count("thread is stuck") for node in self.nodes])

    def synchronise(self):
        ids = {node["address"]: node["id"] for node in self.cluster.list("/v1/nodes", "nodes")}
        self.cluster.call("PUT", f"/v1/nodes/{ids[self.replica.address]}/replication",
                          {"primary_id": ids[self.primary.address]})
        self.wait(self.replica.is_linked, "the end of the copy")
        self.cluster.await_health(STEP_SECONDS_MAX)
        self.table.zero("copies that broke off", self.primary.info()["sync_full"] - 1)
        self.table.zero("keys that the replica lacks",
                        self.primary.ask("DBSIZE") - self.replica.ask("DBSIZE"))

    def rewrite(self):
        self.await_rewrites()
        self.primary.ask("BGREWRITEAOF")
        self.wait(lambda: self.primary.info("persistence")["aof_rewrite_in_progress"], "a rewrite")
        self.await_rewrites()

    def back_up(self):
        with tempfile.TemporaryDirectory(prefix="ember-") as directory:
            summary = self.cluster.emberctl(
                "backup", "create", pathlib.Path(directory, "all"), "-o", "json")
        self.table.zero("keys that the backup lacks",
                        self.primary.ask("DBSIZE") - json.loads(summary)["key_count"])

    def flush(self):
        def is_freed(node):
            """Only the keys that clients have written since the flush take memory."""
            memory, share = node.info("memory"), node.ask("DBSIZE") / self.options.keys
            return (share < 1 and memory["used_memory"] < used * (1.1 * share + 0.01)
                    and not memory["lazyfree_pending_objects"])

        used = self.primary.info("memory")["used_memory"]
        begin = time.monotonic()
        self.primary.ask("FLUSHDB")
        self.table.limit("reply to FLUSHDB", (time.monotonic() - begin) * 1e3, " ms", HOLD_MS_MAX)
        self.wait(lambda: all(map(is_freed, self.nodes)), "free memory")


@contextlib.contextmanager
def new_steps(options, table):
    with Cluster(keyspace="databases", measure_partition_holds="yes",
                 timeouts=GENEROUS_TIMEOUTS) as cluster:
        yield Steps(cluster, options, table)


def measure_copies(options, table):
    with new_steps(options, table) as steps:
        steps.run({"synchronised": steps.synchronise, "rewritten": steps.rewrite,
                   "backed up": steps.back_up, "flushed": steps.flush})


def measure_shared(options, table):
    with new_steps(options, table) as steps:
        # The database gets no replica here.
        steps.nodes = [steps.primary]
        steps.cluster.configure(databases=PARTITIONS + 1)
        steps.cluster.wait()
        with steps.primary.connect() as connection:
            connection("SELECT", PARTITIONS)
            connection("SET", "neighbour", 1)
        steps.run({"flushed in a shared partition": steps.flush})


BENCHMARK = Benchmark({"copies": measure_copies, "shared": measure_shared}, optional=["shared"],
                      keys=10_000_000, bytes=100)
