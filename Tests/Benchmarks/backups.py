"""The measurement of Tests/Benchmarks/backups, which checks that everything needed is installed."""

import binascii
import contextlib
import json
import os
import pathlib
import random
import re
import shutil
import socket
import threading
import time

from bench import (
    Cluster, Server, Trouble, ask, free_ports, main, report, resident_mb, run, wait_until)

SPEED_RATIO_MIN = 0.8
SPEED_RATIO_AIM = 2
EXTRA_MB_MAX = 64
VALUE_BYTES = 500
# Keys of one pipeline.
BATCH = 2_000


def owners(port):
    """The port of the primary of each slot."""
    ports = [0] * 16_384
    for line in run("redis-cli", "-p", port, "cluster", "nodes").splitlines():
        fields = line.split()
        for slots in fields[8:]:
            first, _, last = slots.partition("-")
            for slot in range(int(first), int(last or first) + 1):
                ports[slot] = int(re.search(r":(\d+)@", fields[1])[1])
    return ports


class Writer:
    """Sets keys in pipelines. Values are random digits, and every fourth key expires some day."""

    def __init__(self, port):
        self.owners = owners(port)
        self.sockets = {
            each: socket.create_connection(("127.0.0.1", each), timeout=60)
            for each in set(self.owners)}

    def set(self, numbers):
        commands = {port: [] for port in self.sockets}
        for number in numbers:
            key = b"key:%d" % number
            value = os.urandom(VALUE_BYTES // 2).hex().encode()
            expiry = b"" if number % 4 else b" PXAT 4000000000000"
            port = self.owners[binascii.crc_hqx(key, 0) % 16_384]
            commands[port].append(b"SET %s %s%s\r\n" % (key, value, expiry))
        for port, lines in commands.items():
            self.sockets[port].sendall(b"".join(lines))
        for port, lines in commands.items():
            expected = b"+OK\r\n" * len(lines)
            if lines and self.sockets[port].makefile("rb").read(len(expected)) != expected:
                raise Trouble(f"port {port} refuses a write")

    def fill(self, count):
        for start in range(0, count, BATCH):
            self.set(range(start, min(start + BATCH, count)))


@contextlib.contextmanager
def repeating(work):
    """Calls `work` again and again during the block."""
    stop, errors = threading.Event(), []

    def repeat():
        try:
            while not stop.wait(0.005):
                work()
        except (OSError, Trouble) as error:
            errors.append(error)

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
    if errors:
        raise Trouble(f"beside the measurement: {errors[0]}")


def timed_under_load(writer, count, *words):
    """The seconds of a command, and the longest wait of a client in milliseconds."""
    waits = [0]

    def write():
        start = time.monotonic()
        writer.set(random.sample(range(count), 100))
        waits.append(time.monotonic() - start)

    os.sync()
    with repeating(write):
        start = time.monotonic()
        run(*words)
        seconds = time.monotonic() - start
    return seconds, max(waits) * 1_000


@contextlib.contextmanager
def peaks(pids):
    """Gives a list that has the highest resident MB of each process when the block has ended."""
    highest = []
    for pid in pids:
        pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")
    yield highest
    for pid in pids:
        status = pathlib.Path(f"/proc/{pid}/status").read_text()
        highest.append(int(re.search(r"VmHWM:\s+(\d+)", status)[1]) * 1024 / 1e6)


def start_redis(stack, directory):
    """Three shards of two. A primary begins its transfer at once, and not after five seconds."""
    ports = free_ports(6)
    for port in ports:
        words = ["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--save", "",
                 "--cluster-enabled", "yes", "--cluster-config-file", f"nodes-{port}.conf",
                 "--dbfilename", f"dump-{port}.rdb", "--repl-diskless-sync-delay", "0"]
        server = stack.enter_context(Server(f"redis-{port}", words, directory))
        wait_until(lambda port=port: ask(port, "PING"), "redis-server listens", server=server)
    run("redis-cli", "--cluster", "create", *(f"127.0.0.1:{port}" for port in ports),
        "--cluster-replicas", 1, "--cluster-yes")
    wait_until(
        lambda: all(b"cluster_state:ok" in ask(port, "CLUSTER", "INFO") for port in ports),
        "Redis has formed its cluster")
    return ports[0]


def emberctl(cluster):
    program = pathlib.Path(cluster.program).with_name("emberctl")
    return program, "--endpoints", f"127.0.0.1:{cluster.base_port + 1_000}"


def back_up(arguments, table, directory, count):
    """Leaves the last backup in `directory / "ours"`."""
    ours, theirs, extra = [], [], []
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(Cluster(arguments.program, directory, replicas=1))
        redis = start_redis(stack, directory)
        writers = Writer(cluster.base_port), Writer(redis)
        report(f"writing {count:,} keys into both clusters")
        for writer in writers:
            writer.fill(count)
        for turn in range(arguments.rounds):
            run(*emberctl(cluster), "wait", "--healthy")
            for name in ("ours", "theirs"):
                shutil.rmtree(directory / name, ignore_errors=True)
                (directory / name).mkdir()
            before = [resident_mb(pid) for pid in cluster.pids()]
            with peaks(cluster.pids()) as highest:
                ours.append(timed_under_load(
                    writers[0], count, *emberctl(cluster), "backup", directory / "ours"))
            extra.append(max(peak - start for peak, start in zip(highest, before)))
            theirs.append(timed_under_load(
                writers[1], count, "redis-cli", "--cluster", "backup", f"127.0.0.1:{redis}",
                directory / "theirs"))
            report(f"round {turn + 1}: {ours[-1][0]:.2f} s, and Redis {theirs[-1][0]:.2f} s")
    summary = json.loads(
        run(*emberctl(cluster), "backup", "verify", directory / "ours", "-o", "json"))
    size = f"{summary['byte_count'] / 1e6:,.0f} MB"
    (our_times, our_waits), (their_times, their_waits) = zip(*ours), zip(*theirs)
    table.compare(f"backup of {size}, s", our_times, their_times, False, SPEED_RATIO_MIN,
                  SPEED_RATIO_AIM)
    table.compare("longest wait for 100 writes, ms", our_waits, their_waits, False)
    table.limit("memory of a node for the backup", extra, " MB", EXTRA_MB_MAX)
    table.limit("keys that the backup lacks", [abs(count - summary["key_count"])], "", 0)


def memory_mb(port):
    info = ask(port, "INFO", "memory").decode()
    return {name: int(value) / 1e6 for name, value in re.findall(r"(\w+):(\d+)\r", info)}


def fill(arguments, directory, work):
    """Lets `work` fill two shards of two. Returns its seconds, the number of keys, and the fields of
    `INFO memory` of each node, with the highest `growth` of its resident memory."""
    with Cluster(arguments.program, directory, shards=2, replicas=1) as cluster:
        before = [resident_mb(pid) for pid in cluster.pids()]
        start = time.monotonic()
        with peaks(cluster.pids()) as highest:
            work(cluster)
            seconds = time.monotonic() - start
            run(*emberctl(cluster), "wait", "--healthy")
        copies = sum(int(re.search(rb"sync_full:(\d+)", ask(port, "INFO", "stats"))[1])
                     for port in cluster.ports)
        if copies > 2:
            report("a replica fell behind and copied all keys again, which takes more memory")
        nodes = [memory_mb(port) | {"growth": peak - idle}
                 for port, peak, idle in zip(cluster.ports, highest, before)]
        sizes = [int(ask(port, "DBSIZE")[1:]) for port in set(owners(cluster.base_port))]
    return seconds, sum(sizes), nodes


def restore(arguments, table, directory, count):
    """A node's keys cost what the same node takes when clients write them. That includes their
    tables, the replication backlog and the allocator's share. The bar is for the rest."""
    _, _, written = fill(
        arguments, directory, lambda cluster: Writer(cluster.base_port).fill(count))
    seconds, key_count, restored = fill(
        arguments, directory,
        lambda cluster: run(*emberctl(cluster), "restore", directory / "ours", "--yes"))
    table.limit("restore into two shards", [seconds], " s", None)
    parts = {"names and values": "used_memory_dataset", "headers and tables": "used_memory_overhead",
             "replication backlog": "mem_replication_backlog"}
    for title, field in parts.items():
        table.limit(f"after SET: {title}", [node[field] for node in written], " MB", None)
    rest = [node["growth"] - sum(node[field] for field in parts.values()) for node in written]
    table.limit("after SET: allocator and buffers", rest, " MB", None)
    extra = max(ours["growth"] - theirs["growth"] for ours, theirs in zip(restored, written))
    table.limit("most memory of a node for the restore", [extra], " MB", EXTRA_MB_MAX)
    table.limit("keys that the restore lacks", [abs(count - key_count)], "", 0)


def measure(arguments, table, directory):
    count = (50 if "small" in arguments.parts else 1_000) * 1_000_000 // VALUE_BYTES
    back_up(arguments, table, directory, count)
    restore(arguments, table, directory, count)


if __name__ == "__main__":
    main("backups", measure)
