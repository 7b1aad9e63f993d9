"""Whether the reads of viewers delay the changes of an operator.

Fifty viewers send one read to a node without a pause, while an operator changes a setting at the
same node. With `{}` in a path, each request has another number there, so that no two are equal.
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
from Tests.System.Support.servers import with_token
from Tests.System.Support.tools import Failure, report
from Tests.System.Support.workloads import fill_slots

CHANGE_MS_MAX = 1_000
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


BENCHMARK = Benchmark({name: functools.partial(measure, name) for name in READS},
                      viewers=50, seconds=10)
