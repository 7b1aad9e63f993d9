"""The measurement of Tests/Benchmarks/memory, which installs what it needs."""

import binascii
import contextlib
import itertools
import json
import pathlib
import re
import signal
import time

from bench import Cluster, Trouble, ask, load, main, report, resident_mb, wait_until
from failovers import await_health

LIMIT = 300 << 20
# Resident memory may peak at so many times the limit, and the process takes some MB more.
FACTOR_MAX, FACTOR_AIM, PROCESS_MB = 1.25, 1.1, 80
# So many seconds after the deletions, resident memory is at most this share of what it was.
RETURN_SECONDS, SHARE_MAX = 60, 1 / 3
WAIT_SECONDS_MAX = 120
SLOTS = 16_384
LARGE_VALUES = 20
# For each type, the requests that write and remove the element with a name.
ELEMENTS = {
    "keys": (lambda key, name: [b"SET", name, b"v" * 200], lambda key, name: [b"DEL", name]),
    "fields of hashes": (
        lambda key, name: [b"HSET", key, name, b"v" * 300], lambda key, name: [b"HDEL", key, name]),
    "members of sorted sets": (
        lambda key, name: [b"ZADD", key, b"1", name.ljust(100)],
        lambda key, name: [b"ZREM", key, name.ljust(100)]),
}


def used_memory(port):
    return int(re.search(rb"used_memory:(\d+)", ask(port, "INFO", "memory"))[1])


def slot_of(key):
    return binascii.crc_hqx(key, 0) % SLOTS


class Cases:
    """Each case has a cluster of its own, and adds its rows to the table."""

    def __init__(self, arguments, table, directory):
        self.program, self.table, self.directory = arguments.program, table, directory
        self.is_small = "small" in arguments.parts
        self.limit = LIMIT // 5 if self.is_small else LIMIT
        self.names = (b"key:%012d" % number for number in itertools.count())

    @contextlib.contextmanager
    def cache(self, shards=1, replicas=0):
        with Cluster(self.program, self.directory, shards, replicas,
                     EMBER_MAX_MEMORY=str(self.limit),
                     EMBER_MAX_MEMORY_POLICY="allkeys-lru") as cluster:
            await_health(cluster)
            yield cluster

    def fill(self, port, size, rounds=1.0, slots=range(SLOTS)):
        """Writes so many times the limit in new keys, and returns them."""
        names = (name for name in self.names if slot_of(name) in slots)
        keys = list(itertools.islice(names, int(rounds * self.limit) // size))
        load(port, ([b"SET", key, b"v" * size] for key in keys))
        return keys

    @contextlib.contextmanager
    def peaks(self, cluster, rows):
        """Adds a row for each node in `rows`, with its highest resident memory during the block."""
        pids = {what: cluster.pids()[node] for node, what in rows.items()}
        for pid in pids.values():
            pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")
        yield
        bar, aim = (factor * self.limit / 1e6 + PROCESS_MB for factor in (FACTOR_MAX, FACTOR_AIM))
        for what, pid in pids.items():
            status = pathlib.Path(f"/proc/{pid}/status").read_text()
            peak = int(re.search(r"VmHWM:\s+(\d+)", status)[1]) * 1024 / 1e6
            report(f"{what}: {peak:.0f} MB at the peak, {resident_mb(pid):.0f} MB at the end")
            self.table.limit(
                f"{what} (aim {aim:.0f} MB {'met' if peak <= aim else 'missed'})", [peak], " MB",
                None if self.is_small else round(bar))

    def restart(self):
        for size in (1_900, 900):
            with self.cache() as cluster:
                port = cluster.base_port
                self.fill(port, size, rounds=2)
                cluster.restart(0, 0, signal.SIGTERM)
                wait_until(lambda: ask(port, "SET", "k", "v") == b"+OK\r\n", "the restart",
                           WAIT_SECONDS_MAX)
                with self.peaks(cluster, {0: f"after a restart, values of {size} bytes"}):
                    self.fill(port, size)

    def handover(self):
        with self.cache(replicas=1) as cluster:
            primary, replica = cluster.ports
            self.fill(primary, 900, rounds=2)
            await_health(cluster)
            ask(replica, "CLUSTER", "FAILOVER")
            wait_until(lambda: ask(replica, "SET", "k", "v") == b"+OK\r\n", "the handover",
                       WAIT_SECONDS_MAX)
            rows = {1: "after a handover, the primary", 0: "after a handover, the replica"}
            with self.peaks(cluster, rows):
                self.fill(replica, 900)
                await_health(cluster)

    def move(self):
        with self.cache(shards=2) as cluster:
            port, own, kept = cluster.base_port, range(SLOTS // 2), range(SLOTS // 8)
            self.fill(port, 900, slots=own)
            other = next(node["shard_id"] for node in cluster.get("/v1/topology")["nodes"]
                         if node["resp_port"] != port)
            order = {"slots": [f"{kept.stop}-{own.stop - 1}"], "target_shard_id": other,
                     "options": {"bytes_per_second": 0}}
            with self.peaks(cluster, {0: "after a move, larger values"}):
                path = "/v1/migrations/" + cluster.post("/v1/migrations", json.dumps(order))["id"]
                wait_until(lambda: cluster.get(path)["state"] == "succeeded", "the migration",
                           WAIT_SECONDS_MAX)
                self.fill(port, 3_000, slots=kept)

    def sizes(self):
        with self.cache() as cluster:
            port = cluster.base_port
            read = self.fill(port, 900)[::10]
            with self.peaks(cluster, {0: "larger values among keys that are read"}):
                for _ in range(25):
                    load(port, ([b"TOUCH", key] for key in read))
                    self.fill(port, 3_000, rounds=0.05)

    def deletion(self):
        for what, (write, remove) in ELEMENTS.items():
            with Cluster(self.program, self.directory, 1) as cluster:
                await_health(cluster)
                port, pid = cluster.base_port, cluster.pids()[0]
                elements = []
                while used_memory(port) < self.limit:
                    some = [(b"large:%d" % (number // 10 % LARGE_VALUES), name)
                            for number, name in zip(range(20_000), self.names)]
                    load(port, itertools.starmap(write, some))
                    elements += some
                before = resident_mb(pid)
                load(port, (remove(*each) for place, each in enumerate(elements) if place % 10))
                self.await_return(what, pid, before)

    def await_return(self, what, pid, before):
        start = time.monotonic()
        with contextlib.suppress(Trouble):
            wait_until(lambda: resident_mb(pid) <= SHARE_MAX * before, "the return of memory",
                       RETURN_SECONDS // 4 if self.is_small else RETURN_SECONDS)
        after = resident_mb(pid)
        report(f"{what}: from {before:.0f} to {after:.0f} MB in {time.monotonic() - start:.1f} s")
        self.table.limit(
            f"left after nine of ten {what} are deleted", [100 * after / before], " %",
            None if self.is_small else 100 * SHARE_MAX)


def measure(arguments, table, directory):
    cases = Cases(arguments, table, directory)
    named = [part for part in arguments.parts if part != "small"]
    for name in named or ["restart", "handover", "move", "sizes", "deletion"]:
        getattr(cases, name)()


if __name__ == "__main__":
    main("memory", measure, rounds=1)
