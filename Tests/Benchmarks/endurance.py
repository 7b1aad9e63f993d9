"""The measurement of Tests/Benchmarks/endurance, which checks that everything needed is installed."""

import contextlib
import datetime
import os
import random
import re
import signal
import socket
import subprocess
import threading
import time

from bench import (
    Cluster, Trouble, acknowledge_failovers, ask, cpu_seconds, environment, main, report, run,
    wait_until)
from failovers import KEYS, SHARDS, Writer, await_health, replicated, writers
from resize import measure_resize
from steps import measure_steps

# How long a process stays stopped.
STOP_SECONDS = 2
# Seconds that a report to the leader, or a reply to a client, may be on its way.
DELAY = 0.02
# The ledger begins a new key after so many entries.
ENTRIES_PER_KEY = 5_000
# A gigabyte.
VALUE_BYTES = 1_000
KEYS_PER_SHARD = 1_000_000
KEYS_PER_REQUEST = 1_000
SATURATED_SECONDS = 1_200
LEASES_MS = 450, 1_000, 1_500
RECOVERY_ROUNDS = 7


class Ledger(Writer):
    """Appends the next number to its key again and again, each number once."""

    def __init__(self, ports, key):
        super().__init__(ports, key, pause=0.002, timeout=0.5)
        self.key = key
        self.count = 0
        # When each number was acknowledged.
        self.kept = {}

    def name(self, number):
        return f"{{{self.key}}}{number // ENTRIES_PER_KEY}"

    def write(self):
        # A number without a reply may be there or not, so it is not sent again.
        self.count += 1
        self.line = f"APPEND {self.name(self.count)} {self.count};\r\n".encode()
        if not super().write():
            return False
        self.kept[self.count] = time.time()
        return True

    def check(self, port):
        """Numbers that were acknowledged and are gone, and those that are there twice."""
        found = []
        for first in range(0, self.count + 1, ENTRIES_PER_KEY):
            text = run("redis-cli", "-c", "-p", port, "GET", self.name(first)).strip()
            found += [int(entry) for entry in text.split(";") if entry]
        there = set(found)
        return [number for number in self.kept if number not in there], len(found) - len(there)


def trouble(cluster, node):
    """Kills or stops one node, and lets it come back."""
    if random.random() < 0.6:
        cluster.end([node])
        time.sleep(random.random())
        cluster.start_again(node)
        return
    pid = cluster.pids()[node]
    os.kill(pid, signal.SIGSTOP)
    time.sleep(STOP_SECONDS * random.random())
    os.kill(pid, signal.SIGCONT)


def admits(operation, when):
    """Whether the record says that a write of this time may be lost."""
    failover = operation["failover"]
    if operation["state"] != "succeeded" or not failover:
        return False
    if failover["lost_bytes"] == 0 and failover["lost_bytes_accuracy"] == "exact":
        return False
    began, kept = (text and datetime.datetime.fromisoformat(text).timestamp()
                   for text in (failover["began_at"], failover["writes_kept_until"]))
    # A new leader has no report. The cluster was healthy a few seconds before.
    start = kept or began - 2 * STOP_SECONDS
    return start - DELAY <= when <= began + failover["fencing_ms"] / 1e3 + DELAY


def measure_losses(arguments, directory, table, durability):
    with replicated(arguments, directory, durability) as cluster:
        ledgers = [Ledger(cluster.ports, key) for key in KEYS]
        for ledger in ledgers:
            ledger.start()
        wait_until(lambda: all(ledger.owner for ledger in ledgers), "the first writes")
        try:
            for turn in range(arguments.rounds):
                if turn % 20 == 0:
                    report(f"{durability}: round {turn} of {arguments.rounds}")
                trouble(cluster, random.randrange(len(cluster.ports)))
                await_health(cluster)
        finally:
            for ledger in ledgers:
                ledger.stop()
        lost, doubled = [], 0
        for ledger in ledgers:
            missing, twice = ledger.check(cluster.base_port)
            lost += [ledger.kept[number] for number in missing]
            doubled += twice
        kept = sum(len(ledger.kept) for ledger in ledgers)
        what = f"{durability}, {arguments.rounds} kills and stops, {kept:,} writes"
        table.limit(f"{what}: lost", [len(lost)], "", 0 if durability == "sync" else None)
        records = cluster.list("/v1/failovers", "operations")
        untold = [when for when in lost if not any(admits(record, when) for record in records)]
        table.limit("  lost outside of what the failover records say", [len(untold)], "", 0)
        table.limit("  doubled", [doubled], "", 0)
        table.limit("  longest wait of a client",
                    [max(ledger.longest_wait for ledger in ledgers)], " s", None)


def measure_restart(arguments, directory, table):
    with Cluster(arguments.program, directory, SHARDS, 1) as cluster:
        await_health(cluster)
        fillers = [threading.Thread(target=fill, args=(cluster.ports, [key])) for key in KEYS]
        for filler in fillers:
            filler.start()
        for filler in fillers:
            filler.join()
        await_health(cluster)
        everybody = range(len(cluster.ports))
        cluster.end(everybody)
        begin = time.monotonic()
        starters = [threading.Thread(target=cluster.start_again, args=(node,))
                    for node in everybody]
        for starter in starters:
            starter.start()
        with writers(cluster.ports, limit=180):
            writable = time.monotonic() - begin
        for starter in starters:
            starter.join()
        await_health(cluster)
        reading = max(recoveries(cluster, node)[-1][1] for node in everybody)
        keys = sum(int(ask(port, "DBSIZE")[1:]) for port in cluster.ports) // 2
        expected = SHARDS * (KEYS_PER_SHARD + 1)  # The tag is a key too.
        table.limit("kill -9 of all with 1 GB a shard: all slots take writes after", [writable],
                    " s", None)
        table.limit("  beyond the longest recovery of a node", [writable - reading], " s", 3)
        table.limit("  keys lost", [expected - min(keys, expected)], "", 0)


def measure_recovery(arguments, directory, table):
    # One thread executes all effects of a slot, so a single slot is the slowest case.
    for name, tags in (("many slots", [str(tag) for tag in range(1_000)]), ("one slot", ["0"])):
        with Cluster(arguments.program, directory, 1) as cluster:
            fill(cluster.ports, tags)
            rates = []
            for _ in range(min(arguments.rounds, RECOVERY_ROUNDS)):
                cluster.restart(0, pause=0)
                wait_until(lambda: ask(cluster.base_port, "SET", "0", "1") == b"+OK\r\n",
                           "the first write", 120)
                size, seconds = recoveries(cluster, 0)[-1]
                rates.append(size / seconds / 1e6)
            table.least(f"a node reads the files of 1 GB in {name}", rates, " MB/s", 500)


def recoveries(cluster, node):
    """The bytes and the seconds of each recovery that the node has logged."""
    log = (cluster.directory / f"node-{node + 1}.log").read_text()
    return [(int(size), int(milliseconds) / 1_000) for size, milliseconds
            in re.findall(r"keys recovered bytes=(\d+) duration_ms=(\d+)", log)]


def fill(ports, tags):
    """Writes a gigabyte to the slots of the tags. One shard must have them all."""
    port = next(port for port in ports if ask(port, "SET", tags[0], "1") == b"+OK\r\n")
    value = b"x" * VALUE_BYTES
    with socket.create_connection(("127.0.0.1", port)) as connection:
        for first in range(0, KEYS_PER_SHARD, KEYS_PER_REQUEST):
            tag = tags[first // KEYS_PER_REQUEST % len(tags)]
            words = [b"MSET"]
            for number in range(first, first + KEYS_PER_REQUEST):
                words += [b"{%s}%d" % (tag.encode(), number), value]
            connection.sendall(b"*%d\r\n" % len(words) + b"".join(
                b"$%d\r\n%s\r\n" % (len(word), word) for word in words))
            if connection.recv(100) != b"+OK\r\n":
                raise Trouble("the keys cannot be written")


def measure_saturated(arguments, directory, table, what="saturated", bar=0):
    with Cluster(arguments.program, directory, SHARDS, 1) as cluster:
        await_health(cluster)
        term = cluster.get("/v1/raft")["term"]
        report(f"{what}: {arguments.seconds} s of load")
        begin, used = time.monotonic(), -cpu_of(cluster)
        failovers, restarts = saturate(cluster, arguments.seconds)
        used += cpu_of(cluster)
        table.limit(f"{what}: processor time of the nodes",
                    [used / (time.monotonic() - begin) * 100], " %", None)
        table.limit("  failovers", [failovers], "", bar)
        table.limit("  elections", [cluster.get("/v1/raft")["term"] - term], "", None)
        table.limit("  clients that ended at an error", [restarts], "", bar)


def saturate(cluster, seconds):
    """Returns the number of failovers, and how often a client had to be started again."""
    def start(command):
        return subprocess.Popen(
            ["redis-benchmark", "-c", "50", "-P", "16", "-r", "100000", "-n", "1000000000", "-q",
             "--cluster", "-p", str(cluster.base_port), "-t", command], stdout=subprocess.DEVNULL)

    def failovers():
        return {record["id"] for record in cluster.list("/v1/failovers", "operations")}

    before, seen, restarts = failovers(), set(), 0
    loads = {command: start(command) for command in ("set", "get")}
    try:
        for _ in range(seconds):
            time.sleep(1)
            for command, load in loads.items():
                if load.poll() is not None:
                    loads[command] = start(command)
                    restarts += 1
            # A node without a leader may refuse. The next turn asks again.
            with contextlib.suppress(OSError):
                seen |= failovers()
                acknowledge_failovers("127.0.0.1", cluster.base_port)
    finally:
        for load in loads.values():
            load.kill()
            load.wait()
    await_health(cluster)
    return len((seen | failovers()) - before), restarts


def cpu_of(cluster):
    return sum(map(cpu_seconds, cluster.pids()))


def measure(arguments, table, directory):
    parts = arguments.parts or [
        "sync", "async", "migrations", "resize", "recovery", "restart", "saturated"]
    for durability in ("sync", "async"):
        if durability in parts:
            measure_losses(arguments, directory, table, durability)
    if "migrations" in parts:
        measure_steps(arguments, directory, table)
    if "resize" in parts:
        measure_resize(arguments, directory, table, Ledger)
    if "recovery" in parts:
        measure_recovery(arguments, directory, table)
    if "restart" in parts:
        measure_restart(arguments, directory, table)
    if "saturated" in parts:
        measure_saturated(arguments, directory, table)
    for lease in LEASES_MS if "leases" in parts else ():
        with environment(EMBER_LEASE_MS=str(lease)):
            measure_saturated(arguments, directory, table, f"saturated, lease of {lease} ms", None)


if __name__ == "__main__":
    main("endurance", measure, rounds=200, seconds=SATURATED_SECONDS)
