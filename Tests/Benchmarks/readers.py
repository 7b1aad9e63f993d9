"""Whether the reads of viewers delay the probes, or the changes of an operator.

Fifty viewers send one read to a node without a pause, while an operator changes a setting at the
same node. With `{}` in a path, each request has another number there, so that no two are equal.

The part `ranges` gives each slot another owner than its neighbours. It measures the processor time
of large replies, and then the probes and a change beside four readers of the topology.
"""

import functools
import itertools
import re
import signal
import statistics
import time

from Tests.Benchmarks.benchmark import Benchmark
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import Process, wait_until
from Tests.System.Support.resp import SLOTS
from Tests.System.Support.servers import with_token
from Tests.System.Support.tools import Failure, report
from Tests.System.Support.workloads import fill_slots

CHANGE_MS_MAX = 1_000
PROBE_MS_MAX = 100
# A linearizable read is rendered for each request.
TOPOLOGY = "/v1/topology?consistency=linearizable"
# The bar of each path with 16,384 ranges, in milliseconds of processor time.
LARGE_READS = {
    TOPOLOGY: 50,
    "/v1/shards?consistency=linearizable": None,
    "/v1/slots?consistency=linearizable&page_size=1000": None,
    "/v1/cluster?consistency=linearizable": None,
    "/v1/cluster/findings": None,
    "/metrics": None,
}
# They get 100 keys each.
FILLED_SLOTS = 400
READS = {
    "stats": "/v1/slots/stats?page_size=10",
    "varied": "/v1/slots/stats?page_size={}",
    "forwarded": "/v1/slots/stats?node_id=OTHER&page_size={}",
    "polled": "/v1/slots/stats?page_size={}&since=0&wait=1s",
    "weights": "/v1/slots/weights",
    "findings": "/v1/cluster/findings?page_size={}",
    "plan": "/v1/cluster/plan",
    "nodes": "/v1/nodes/stats?include_history=true&page_size={}",
    "events": "/v1/events?tail=1000&duration=1ms",
    "metrics": "/metrics",
}
SCRIPT = """
local number = 0
function request()
  number = number % 500 + 1
  return wrk.format(nil, (string.gsub("PATH", "{}", 500 + number)))
end
"""


def start_viewers(node, path, token, count):
    viewers = Process("wrk", "wrk", "-t", 1, "-c", count, "-d", "1h", "--timeout", "60s", "-s",
                      "read.lua", f"--header=Authorization: Bearer {token}", node.url)
    (viewers.directory / "read.lua").write_text(SCRIPT.replace("PATH", path))
    return viewers


def change_milliseconds(node, token, seconds):
    """The time of each change, on a new connection."""
    times, end = [], time.monotonic() + seconds
    admin, node.token = node.token, token
    for lag in itertools.count(5_000):
        start = time.monotonic()
        node.call("PATCH", "/v1/cluster/config", {"max_lag_ms": lag})
        times.append((time.monotonic() - start) * 1e3)
        if time.monotonic() >= end:
            node.token = admin
            return times
        time.sleep(0.1)


def stop_viewers(viewers):
    """Their replies per second, and the number of those that were errors."""
    child, viewers.child = viewers.child, None
    child.send_signal(signal.SIGINT)
    child.wait(30)
    output = viewers.log_text()
    if not (rate := re.search(r"Requests/sec:\s+([\d.]+)", output)):
        raise Failure(f"wrk says: {output}")
    errors = re.search(r"Non-2xx or 3xx responses: (\d+)", output)
    return float(rate[1]), int(errors[1]) if errors else 0


def measure(name, options, table):
    with Cluster(has_spec=True, **with_token()) as cluster:
        fill_slots(cluster, FILLED_SLOTS)
        node = cluster.nodes[0]
        path = READS[name].replace("OTHER", cluster.nodes[1].id)
        viewer, operator = (cluster.make_token(role, role) for role in ("viewer", "operator"))
        with start_viewers(node, path, viewer, options.viewers) as viewers:
            wait_until(lambda: node.metric("ember_http_connections") >= options.viewers,
                       "the viewers have connected", 60, viewers)
            times = change_milliseconds(node, operator, options.seconds)
            rate, errors = stop_viewers(viewers)
    report(f"{name}: {len(times)} changes, {rate:,.0f} reads/s")
    table.limit(f"{options.viewers} viewers, GET {READS[name]}: slowest change", max(times), " ms",
                CHANGE_MS_MAX)
    table.limit("  median change", statistics.median(times), " ms")
    table.least("  reads", [rate], "/s", None)
    table.zero("  reads that failed", errors)


def fragment(cluster):
    """Joins the blank nodes, and deals the slots out to them one by one."""
    for node in cluster.nodes[1:]:
        cluster.join(node)
    count = len(cluster.nodes)
    cluster.call("PUT", "/v1/slots/assignments", {"assignments": [
        {"shard_id": node.shard_id, "slots": list(map(str, range(first, SLOTS, count)))}
        for first, node in enumerate(cluster.nodes)]})
    cluster.await_health()


def processor_milliseconds(node, path, count):
    """Of the whole process, for one of so many requests."""
    before = node.cpu_seconds()
    for _ in range(count):
        node.read(path)
    return (node.cpu_seconds() - before) * 1e3 / count


def probe_milliseconds(node, path, seconds):
    """The time of each request, on a new connection."""
    times, end = [], time.monotonic() + seconds
    while (start := time.monotonic()) < end:
        node.read(path)
        times.append((time.monotonic() - start) * 1e3)
        time.sleep(0.01)
    return times


def measure_ranges(options, table):
    with Cluster(is_formed=False, **with_token()) as cluster:
        fragment(cluster)
        node = cluster.nodes[0]
        for path, bar in LARGE_READS.items():
            table.limit(f"{SLOTS:,} ranges, GET {path}: processor time",
                        processor_milliseconds(node, path, options.size(40, 10)), " ms", bar)
        with start_viewers(node, TOPOLOGY, node.token, 4) as viewers:
            wait_until(lambda: node.metric("ember_http_requests_suspended") > 0,
                       "the readers have begun", 60, viewers)
            probes = {path: probe_milliseconds(node, path, options.seconds / 4)
                      for path in ("/livez", "/readyz", "/role/primary")}
            changes = change_milliseconds(node, node.token, options.seconds / 4)
            rate, errors = stop_viewers(viewers)
    for path, times in probes.items():
        table.limit(f"4 readers of that topology: slowest {path}", max(times), " ms", PROBE_MS_MAX)
    table.limit("  slowest change", max(changes), " ms", CHANGE_MS_MAX)
    table.least("  reads", [rate], "/s", None)
    table.zero("  reads that failed", errors)


BENCHMARK = Benchmark({name: functools.partial(measure, name) for name in READS}
                      | {"ranges": measure_ranges}, viewers=50, seconds=10)
