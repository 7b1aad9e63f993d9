"""How long clients cannot write when a primary with 1 GB of keys crashes, beside kill -9.

The system allows core dumps. The nodes get SIGILL, which is the signal of a Swift trap on x86-64.
"""

import resource
import signal
import statistics

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import end
from Tests.System.Support.resp import load
from Tests.System.Support.workloads import writers

BAR_MS = 300
VALUE = b"v" * 1_000
# Each round loads the keys again.
ROUND_LIMIT = 5


def outage_after(ending, cluster, writer):
    """Ends the primary once. Returns the milliseconds without writes, and whether it dumped."""
    lost = writer.owner
    # After its start, so that the limit which the node sets for itself does not help it.
    resource.prlimit(lost.child.pid, resource.RLIMIT_CORE, (resource.RLIM_INFINITY,) * 2)
    end([lost], ending)
    outage = writer.outage(lost)
    has_dumped = any(lost.directory.glob("core*"))
    lost.start()
    cluster.await_health(300)
    cluster.acknowledge_failovers()
    return outage, has_dumped


def measure_crashes(options, table):
    results = {signal.SIGKILL: [], signal.SIGILL: []}
    with Cluster(1, 2) as cluster:
        count = options.size(1_000_000, 20_000)
        load(cluster.primaries()[0], ((b"SET", b"key:%d" % n, VALUE) for n in range(count)))
        cluster.await_health(300)
        with writers(cluster.nodes) as threads:
            for _ in range(min(options.rounds, ROUND_LIMIT)):
                for ending, found in results.items():
                    threads[0].await_writes(20)
                    found.append(outage_after(ending, cluster, threads[0]))
    for ending, what, bar in ((signal.SIGKILL, "kill -9", None), (signal.SIGILL, "trap", BAR_MS)):
        outages = [outage for outage, _ in results[ending]]
        table.limit(f"1 GB of keys, {what}: p50", statistics.median(outages), " ms", bar)
        table.limit(f"1 GB of keys, {what}: all", outages, " ms", bar)
    table.zero("  core files", sum(has_dumped for _, has_dumped in results[signal.SIGILL]))
