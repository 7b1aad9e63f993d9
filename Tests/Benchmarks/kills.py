"""Acknowledged writes that the end of a primary's process loses, for the benchmark `replication`.

Each write sets a new key. After the kill, DEL on the successor counts those that are there.
"""

import concurrent.futures
import contextlib
import ctypes
import json
import os
import random
import re
import signal
import time

from Tests.Benchmarks.benchmark import peers
from Tests.Benchmarks.pairs import Pair, key_format, write
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import BUS_OFFSET, wait_until
from Tests.System.Support.tools import Failure, report, run
from Tests.System.Support.workloads import KEYS

# Clients, and the length of their pipelines.
LOADS = {"one client": (1, 1), "50 clients, P=16": (50, 16)}
# The kill comes at a random time in this range.
LOAD_SECONDS = 0.1, 0.3
STOP_SECONDS = 2
PEER_KILLS_MAX = 20
DATA_THREAD = "ember-data"
PTRACE_SEIZE, PTRACE_INTERRUPT = 0x4206, 0x4207
WAIT_FOR_THREADS = 0x40000000  # __WALL


def data_thread(node):
    for name in node.proc.glob("task/*/comm"):
        with contextlib.suppress(OSError):  # Another thread has ended.
            if name.read_text().strip() == DATA_THREAD:
                return int(name.parent.name)
    raise Failure(f"{node.address} has no thread named {DATA_THREAD}")


def stop_thread(thread):
    """It stays stopped until the calling thread ends. A signal would stop the whole process."""
    ptrace = ctypes.CDLL(None, use_errno=True).ptrace
    for request in (PTRACE_SEIZE, PTRACE_INTERRUPT):
        if ptrace(request, thread, None, None) != 0:
            raise Failure(f"ptrace cannot stop a thread: {os.strerror(ctypes.get_errno())}")
    os.waitpid(thread, WAIT_FOR_THREADS)


def sockets_of(primary, replica):
    """What `ss -tim` says of the connections to the primary's bus port, a line for each end."""
    ends = "sport = :{0} or dport = :{0}".format(primary.port + BUS_OFFSET)
    # On loopback one call shows both. The primary's comes last, nearest to the kill.
    return "".join(run(*prefix, "ss", "-timnOH", "state", "established", ends)
                   for prefix in dict.fromkeys([replica.prefix, primary.prefix]))


def replication_link(sockets, primary):
    """Both ends of the connection on which the primary's bus port has sent the most."""
    def sent(line):
        return int((re.search(r"bytes_sent:(\d+)", line) or [0, 0])[1])

    lines = sockets.splitlines()
    bus = f"{primary.endpoint[0]}:{primary.port + BUS_OFFSET}"
    link = max((line for line in lines if line.split()[2] == bus), key=sent, default="")
    return "\n".join(line for line in lines if {*line.split()[2:4]} == {*link.split()[2:4]})


def kill(server, thread, observe):
    """Returns what `observe` has seen just before."""
    time.sleep(random.uniform(*LOAD_SECONDS))
    try:
        if thread:
            stop_thread(thread)
            time.sleep(STOP_SECONDS)
        return observe()
    finally:
        os.kill(server.child.pid, signal.SIGKILL)
        if thread:
            os.waitpid(thread, WAIT_FOR_THREADS)


def write_until_killed(server, load, prefix, thread=None, observe=lambda: None):
    """The keys of all writes that were acknowledged, and the result of `kill`."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        killer = pool.submit(kill, server, thread, observe)
        counts = write(server, *load, prefix, seconds=30)
        observed = killer.result()
    server.kill()
    if not any(counts):
        raise Failure("no write was acknowledged before the kill")
    return [key_format(prefix, client) % number
            for client, count in enumerate(counts) for number in range(count)], observed


def count_missing(server, keys):
    """Deletes the keys, so that the shard stays small."""
    with server.connect() as connection:
        return len(keys) - sum(connection("DEL", *keys[first:first + 1_000])
                               for first in range(0, len(keys), 1_000))


def kill_node(cluster, turn, load, is_stopped):
    """The numbers of writes that were acknowledged and lost. The node comes back as a replica."""
    tag = KEYS[turn % len(KEYS)]
    node = cluster.primary_of(tag)
    replica = cluster.replicas()[node]
    keys, sockets = write_until_killed(
        node, load, f"{{{tag}}}{load[0]}:{turn}", data_thread(node) if is_stopped else None,
        lambda: sockets_of(node, replica))
    missing = count_missing(cluster.primary_of(tag), keys)
    node.start()
    cluster.await_health()
    if missing:
        record = json.dumps(cluster.get("/v1/failovers")["operations"][:1], indent=2)
        report(f"the record of the failover: {record}\n"
               f"the replication link just before the kill:\n{replication_link(sockets, node)}")
    cluster.acknowledge_failovers()
    return len(keys), missing


def kill_peer(program, load):
    with Pair(program) as pair:
        pair.follow()
        pair.await_stream()
        keys, _ = write_until_killed(pair.primary, load, "{a}")
        wait_until(lambda: not pair.replica.is_linked(), "the replica loses its link")
        pair.replica.ask("CLUSTER FAILOVER", "TAKEOVER")
        return len(keys), count_missing(pair.replica, keys)


def show(table, what, kills, kill_once, bar):
    results = []
    for turn in range(kills):
        results.append(kill_once(turn))
        if results[-1][1] or turn % 20 == 0:
            report(f"{what}: kill {turn + 1} of {kills} lost {results[-1][1]} of "
                   f"{results[-1][0]} writes")
    acknowledged, lost = zip(*results)
    table.limit(f"{what}: of {kills} kills lost writes", sum(map(bool, lost)), bar=bar)
    table.limit(f"  writes lost, of {sum(acknowledged):,}", sum(lost))
    table.limit("  most in one kill", max(lost))


def measure_kills(options, table, is_stopped=False, has_hosts=False):
    where = ("namespaces" if has_hosts else "loopback") + ", data thread stopped" * is_stopped
    with Cluster(replicas=1, durability="async", has_hosts=has_hosts) as cluster:
        for what, load in LOADS.items():
            show(table, f"{what}, {where}", options.kills,
                 lambda turn: kill_node(cluster, turn, load, is_stopped), 0)
    for name, program in [] if is_stopped or has_hosts else peers().items():
        for what, load in LOADS.items():
            show(table, f"{what}, {name}", min(options.kills, PEER_KILLS_MAX),
                 lambda _: kill_peer(program, load), None)
