"""Acknowledged writes that the end of a primary's process loses, for Tests/Benchmarks/replication.

Each write sets a new key. After the kill, DEL on the successor counts those that are there.
"""

import concurrent.futures
import contextlib
import ctypes
import os
import pathlib
import random
import signal
import socket
import time

from bench import (
    Cluster, Trouble, acknowledge_failovers, ask, is_running, name_of, peers, pipelines, report,
    wait_until)
from cuts import Hosts, primary_of
from failovers import KEYS, SHARDS
from pairs import Pair, key_format, write

# Clients, and the length of their pipelines.
LOADS = {"one client": (1, 1), "50 clients, P=16": (50, 16)}
# The kill comes at a random time in this range.
LOAD_SECONDS = 0.1, 0.3
STOP_SECONDS = 2
PEER_KILLS_MAX = 20
DATA_THREAD = "ember-data"
PTRACE_SEIZE, PTRACE_INTERRUPT = 0x4206, 0x4207
WAIT_FOR_THREADS = 0x40000000  # __WALL


def data_thread(pid):
    for name in pathlib.Path(f"/proc/{pid}/task").glob("*/comm"):
        with contextlib.suppress(OSError):  # Another thread has ended.
            if name.read_text().strip() == DATA_THREAD:
                return int(name.parent.name)
    raise Trouble(f"process {pid} has no thread named {DATA_THREAD}")


def stop_thread(thread):
    """It stays stopped until the calling thread ends. A signal would stop the whole process."""
    ptrace = ctypes.CDLL(None, use_errno=True).ptrace
    for request in (PTRACE_SEIZE, PTRACE_INTERRUPT):
        if ptrace(request, thread, None, None) != 0:
            raise Trouble(f"ptrace cannot stop a thread: {os.strerror(ctypes.get_errno())}")
    os.waitpid(thread, WAIT_FOR_THREADS)


def kill(pid, thread):
    time.sleep(random.uniform(*LOAD_SECONDS))
    try:
        if thread:
            stop_thread(thread)
            time.sleep(STOP_SECONDS)
    finally:
        os.kill(pid, signal.SIGKILL)
    if thread:
        os.waitpid(thread, WAIT_FOR_THREADS)


def write_until_killed(endpoint, pid, load, prefix, thread=None):
    """The keys of all writes that were acknowledged."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        killer = pool.submit(kill, pid, thread)
        counts = write(endpoint, *load, prefix, seconds=30)
        killer.result()
    if not any(counts):
        raise Trouble("no write was acknowledged before the kill")
    return [key_format(prefix, client) % number
            for client, count in enumerate(counts) for number in range(count)]


def count_missing(endpoint, keys):
    """Deletes the keys, so that the shard stays small."""
    missing = len(keys)
    requests = ([b"DEL", *keys[first:first + 1_000]] for first in range(0, len(keys), 1_000))
    with socket.create_connection(endpoint, 30) as connection, connection.makefile("rb") as replies:
        for request in pipelines(requests, batch=1):
            connection.sendall(request)
            if not (reply := replies.readline()).startswith(b":"):
                raise Trouble(f"the successor answers DEL with {reply}")
            missing -= int(reply[1:])
    return missing


def kill_node(cluster, turn, load, is_stopped):
    """The numbers of writes that were acknowledged and lost. The node comes back as a replica."""
    tag = KEYS[turn % SHARDS]
    node = primary_of(cluster, tag)
    pid = cluster.pids()[node]
    keys = write_until_killed(cluster.endpoints[node], pid, load, f"{{{tag}}}{load[0]}:{turn}",
                              data_thread(pid) if is_stopped else None)
    successor = cluster.endpoints[primary_of(cluster, tag, lost=node)]
    missing = count_missing(successor, keys)
    wait_until(lambda: not is_running(pid), f"the end of process {pid}")
    cluster.start_again(node)
    cluster.await_health()
    acknowledge_failovers(*successor)
    return len(keys), missing


def kill_peer(program, directory, load):
    with Pair(program, True, directory) as pair:
        pair.follow()
        pair.await_stream()
        keys = write_until_killed(pair.endpoints[0], pair.servers[0].process.pid, load, "{a}")
        wait_until(lambda: not pair.is_linked(), "the replica loses its link")
        ask(pair.replica, "CLUSTER", "FAILOVER", "TAKEOVER")
        return len(keys), count_missing(pair.endpoints[1], keys)


def show(table, what, kills, kill_once, bar):
    results = []
    for turn in range(kills):
        results.append(kill_once(turn))
        if results[-1][1] or turn % 20 == 0:
            report(f"{what}: kill {turn + 1} of {kills} lost {results[-1][1]} of "
                   f"{results[-1][0]} writes")
    acknowledged, lost = zip(*results)
    table.limit(f"{what}: of {kills} kills lost writes", [sum(map(bool, lost))], "", bar)
    table.limit(f"  writes lost, of {sum(acknowledged):,}", [sum(lost)], "", None)
    table.limit("  most in one kill", [max(lost)], "", None)


def measure_kills(arguments, directory, table, is_stopped, has_hosts):
    where = "namespaces" if has_hosts else "loopback"
    where += ", data thread stopped" if is_stopped else ""
    with (Hosts(arguments.program, directory, SHARDS) if has_hosts
          else Cluster(arguments.program, directory, SHARDS, 1)) as cluster:
        cluster.await_health()
        if not has_hosts:
            cluster.save_commands(range(len(cluster.ports)))
        for what, load in LOADS.items():
            show(table, f"{what}, {where}", arguments.kills,
                 lambda turn: kill_node(cluster, turn, load, is_stopped), 0)
    for peer in [] if is_stopped or has_hosts else peers():
        for what, load in LOADS.items():
            show(table, f"{what}, {name_of(peer)}", min(arguments.kills, PEER_KILLS_MAX),
                 lambda _: kill_peer(peer, directory, load), None)
