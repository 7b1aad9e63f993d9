"""Limits on the costs of a request that can be counted. Here a missed bar is a failure.

  instructions  of the I/O thread, with fsync and no replica, as in the benchmark `instructions`
  calls         system calls and flushes of all members of a shard with default settings, by strace;
                those of the idle shard are subtracted

It needs an idle machine. A limit is about a tenth above the cost, or more for a lone writer with
replicas, whose count varies. Lower it when a change lowers the cost.
"""

import argparse
import collections
import contextlib
import signal
import time
from collections.abc import Iterator
from typing import NamedTuple

from Tests.Benchmarks.benchmark import Benchmark
from Tests.Benchmarks.instructions import count
from Tests.Benchmarks.loads import Clients, fill, serve
from Tests.Benchmarks.table import Table
from Tests.System.Support.machines import FaultyCluster
from Tests.System.Support.processes import Process, entered, wait_until
from Tests.System.Support.servers import Node
from Tests.System.Support.tools import Failure, product

INSTRUCTIONS = {"GET, P=1": 13_200, "GET, P=16": 2_800, "SET, P=1": 38_000, "SET, P=16": 5_700}
SECONDS = 3
# strace slows the servers, so a flush must be slow too, or it would have fewer writes than usual.
FSYNC_MS = 20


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
    # One group needs 2, and two groups 4. A heartbeat to a replica splits about one in four.
    Case("SET, 50 clients", Clients(50), {0: 2.5, 1: 2.6, 2: 2.7}, {0: 2.5, 1: 2.9, 2: 2.9}),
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
            with traced(cluster.nodes) as idle:
                time.sleep(SECONDS)
            for case in CASES:
                with entered(node.faults.slow_fsync(FSYNC_MS) for node in cluster.nodes):
                    with traced(cluster.nodes) as calls:
                        requests = serve(primary, [case.clients], SECONDS).requests
                calls.subtract(idle)
                # The delay is itself a call.
                del calls["clock_nanosleep"]
                flushes = (calls["fdatasync"] + calls["fsync"]) / len(cluster.nodes)
                what = f"replicas={replicas}, {case.name}"
                table.limit(f"{what}: system calls", calls.total() / requests,
                            bar=case.calls[replicas])
                table.limit(f"{what}: flushes of a member for 100 requests",
                            100 * flushes / requests, bar=case.flushes[replicas])


class Costs(Benchmark):
    def run(self, options: argparse.Namespace, table: Table) -> None:
        super().run(options, table)
        if missed := [row[0] for row in table.rows if row[-1] == "MISS"]:
            raise Failure(f"these exceed their limits: {'; '.join(missed)}")


BENCHMARK = Costs({"instructions": measure_instructions, "calls": measure_calls})
