"""Limits on the costs that can be counted. Here a missed bar is a failure.

  instructions  of the I/O thread, with fsync and no replica, as in the benchmark `instructions`
  calls         system calls of all members of a shard with default settings, by strace;
                those of a nearly idle shard are subtracted
  flushes       of a member of such a shard, on a disk with slow flushes
  idle          wake-ups in a second, by thread, in an idle cluster with default settings

It needs an idle machine. A limit is about a tenth above the cost, or more for a lone writer with
replicas, whose count varies. Lower it when a change lowers the cost.
"""

import argparse
import collections
import contextlib
import re
import signal
import statistics
import time
from collections.abc import Iterator
from typing import NamedTuple

from Tests.Benchmarks.benchmark import Benchmark
from Tests.Benchmarks.instructions import count
from Tests.Benchmarks.loads import Clients, fill, serve
from Tests.Benchmarks.table import Table
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.machines import FaultyCluster
from Tests.System.Support.processes import Process, entered, wait_until
from Tests.System.Support.servers import Node
from Tests.System.Support.tools import Failure, product

INSTRUCTIONS = {"GET, P=1": 13_200, "GET, P=16": 2_800, "SET, P=1": 38_000, "SET, P=16": 5_700}
SECONDS = 3
# A flush must be slow beside the servers and clients, or its writes would depend on their speed.
FSYNC_MS = 20
# Without any write the links would rest, and their heartbeats would count as the cost of requests.
IDLE_WRITES = 4
# Latency probes end 5 s after the last request, and links rest a second after the last write.
REST_SECONDS = 15
IDLE_SECONDS = 20
# The limits for a second, for a node outside the Raft group or a learner. `other` has the periodic
# tasks and the threads of the logs. Each I/O thread has its own limit.
WAKE_UPS = {
    "replica": {"ember-control": 23, "ember-data": 5.6, "ember-io": 2.6, "other": 13},
    "primary": {"ember-control": 28, "ember-data": 7.7, "ember-io": 2.6, "other": 16},
}


class Case(NamedTuple):
    name: str
    clients: Clients
    # The limits for a request, by the number of replicas.
    calls: dict[int, float]
    # The limits for 100 requests on one member, likewise.
    flushes: dict[int, float]


CASES = [
    Case("GET, one client", Clients(1, write_percent=0), {0: 3.3, 1: 3.3, 2: 3.3},
         {0: 0.1, 1: 0.1, 2: 0.1}),
    Case("SET, one client", Clients(1), {0: 10.5, 1: 18, 2: 24}, {0: 105, 1: 105, 2: 105}),
    # One group needs 2 flushes, and two groups 4.
    Case("SET, 50 clients", Clients(50), {0: 2.5, 1: 2.6, 2: 2.7}, {0: 2.5, 1: 2.5, 2: 2.5}),
]


@contextlib.contextmanager
def traced(nodes: list[Node]) -> Iterator[collections.Counter[str]]:
    """After the block, the counter has the number of each system call."""
    calls: collections.Counter[str] = collections.Counter()
    pids = ",".join(str(node.child.pid) for node in nodes)
    with Process("strace", "strace", "-f", "-c", "-U", "name,calls", "-o", "calls", "-p",
                 pids) as strace:
        wait_until(lambda: strace.log_text().count("attached") >= len(nodes), "strace attaches",
                   process=strace)
        yield calls
        child, strace.child = strace.child, None
        child.send_signal(signal.SIGINT)
        child.wait(30)
        for name, number in map(str.split, (strace.directory / "calls").read_text().splitlines()):
            if number.isdigit() and name != "total":
                calls[name] = int(number)
    if not calls:
        raise Failure("strace has counted no system call")


def measure_instructions(_: argparse.Namespace, table: Table) -> None:
    for what, instructions in count(product("ember-node")).items():
        table.limit(f"{what}: instructions", instructions, bar=INSTRUCTIONS[what])


def measure_calls(_: argparse.Namespace, table: Table) -> None:
    for replicas in range(3):
        with FaultyCluster(1, replicas) as cluster:
            primary = cluster.primary_of("probe")
            fill(primary)
            with primary.connect() as connection, traced(cluster.nodes) as idle:
                for _write in range(IDLE_WRITES):
                    connection("SET", "probe", 1)
                    time.sleep(SECONDS / IDLE_WRITES)
            for case in CASES:
                with entered(node.faults.slow_fsync(FSYNC_MS) for node in cluster.nodes):
                    with traced(cluster.nodes) as calls:
                        requests = serve(primary, [case.clients], SECONDS).requests
                calls.subtract(idle)
                # The delay is itself a call.
                del calls["clock_nanosleep"]
                table.limit(f"replicas={replicas}, {case.name}: system calls",
                            calls.total() / (requests - IDLE_WRITES), bar=case.calls[replicas])


def measure_flushes(_: argparse.Namespace, table: Table) -> None:
    """Without strace, under which writers would come too late for their group."""
    for replicas in range(3):
        with FaultyCluster(1, replicas) as cluster:
            primary = cluster.primary_of("probe")
            fill(primary)
            for case in CASES:
                with entered(node.faults.slow_fsync(FSYNC_MS) for node in cluster.nodes):
                    before = sum(node.faults.flush_count() for node in cluster.nodes)
                    requests = serve(primary, [case.clients], SECONDS).requests
                    flushes = sum(node.faults.flush_count() for node in cluster.nodes) - before
                what = f"replicas={replicas}, {case.name}: flushes of a member for 100 requests"
                table.limit(what, 100 * flushes / len(cluster.nodes) / requests,
                            bar=case.flushes[replicas])


def wake_ups(node: Node) -> collections.Counter[tuple[str, str]]:
    """How often each thread has gone to sleep so far, by its name and id."""
    counts: collections.Counter[tuple[str, str]] = collections.Counter()
    for thread in node.proc.glob("task/*"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            fields = dict(re.findall(r"^(\w+):\s*(.*)$", (thread / "status").read_text(), re.M))
            counts[fields["Name"], thread.name] = int(fields["voluntary_ctxt_switches"])
    return counts


def measure_idle(_: argparse.Namespace, table: Table) -> None:
    with Cluster(4, 2, has_spec=True) as cluster:
        time.sleep(REST_SECONDS)
        members = {member["address"]: member for member in cluster.list("/v1/nodes", "nodes")}
        nodes = [node for node in cluster.nodes if members[node.address]["raft_role"] != "voter"]
        before = [wake_ups(node) for node in nodes]
        time.sleep(IDLE_SECONDS)
        counts = [wake_ups(node) - former for node, former in zip(nodes, before, strict=True)]
    rates = collections.defaultdict(list)
    for node, threads in zip(nodes, counts, strict=True):
        role = members[node.address]["role"]
        named = [(name, each) for (name, _), each in threads.items() if name in WAKE_UPS[role]]
        for name, total in [*named, ("other", threads.total() - sum(each for _, each in named))]:
            rates[role, name].append(total / IDLE_SECONDS)
    for role, limits in WAKE_UPS.items():
        for name, limit in limits.items():
            table.limit(f"idle {role}, {name}: wake-ups in a second",
                        statistics.median(rates[role, name]), bar=limit)


class Costs(Benchmark):
    def run(self, options: argparse.Namespace, table: Table) -> None:
        super().run(options, table)
        if missed := [row[0] for row in table.rows if row[-1] == "MISS"]:
            raise Failure(f"these exceed their limits: {'; '.join(missed)}")


BENCHMARK = Costs({"instructions": measure_instructions, "calls": measure_calls,
                   "flushes": measure_flushes, "idle": measure_idle})
