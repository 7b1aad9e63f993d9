"""The part `api`: the processor time of three nodes for a request to the REST API."""

import http.client
import json
import re
import statistics
import time

from Tests.Benchmarks.benchmark import turns
from Tests.Benchmarks.breadth.clock import used_microseconds
from Tests.Benchmarks.breadth.lua import LIBRARY
from Tests.Benchmarks.breadth.strings import Strings
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.resp import Router
from Tests.System.Support.servers import with_secret
from Tests.System.Support.tools import Failure

KEYS, USER = 10_000, "deployer"
# A row ends after so many requests, or after so long.
REQUESTS_MAX, ROW_SECONDS = 300, 0.15
REFERENCE = "/v1/topology"
# These may cost so many times the reference.
BOUNDED, FACTOR_MAX = ("/v1/slots", "/v1/keyslot"), 3
# The reads without a row, because they never end, or need a replica, an archive or the leader.
LEFT_OUT = re.compile(r"/v1/events|/role/(replica|leader)|/v1/(archive|backups|restore_points)\b")


def create_resources(cluster, keys):
    """Returns the parameter of each route that then has something to read."""
    Router(cluster)(("SET", keys.value(), keys.value()) for _ in range(keys.count))
    cluster.call("PUT", f"/v1/users/{USER}", {"role": "viewer"})
    cluster.call("POST", "/v1/tokens", {"name": "kept", "user": USER})
    cluster.call("PUT", "/v1/function_libraries/breadth", {"code": LIBRARY.decode()})
    analysis = cluster.call("POST", "/v1/key_operations?wait=30s", {"action": "analyze"})["id"]
    node = cluster.nodes[0]
    return {"/v1/nodes/{id}": node.id, "/v1/shards/{id}": node.shard_id,
            "/v1/slots/{slot}": keys.random.randrange(5_000), "/v1/users/{name}": USER,
            "/v1/tokens/{name}": "kept", "/v1/function_libraries/{name}": "breadth",
            "/v1/operations/{id}": analysis, "/v1/key_operations/{id}": analysis,
            "/console/{file}": "api.js"}


def writes(node, other):
    """By title: requests that together leave the cluster as it was."""
    user, autopilot = "/v1/users/application", "/v1/cluster/pauses/autopilot"
    library = "/v1/function_libraries/breadth"
    in_an_hour = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 3_600))
    previews = {
        "/v1/migrations": {"slots": [{"start": 0, "end": 99}], "target_shard_id": other.shard_id},
        "/v1/rebalances": {"excluded_shard_ids": [other.shard_id]},
        "/v1/drains": {"node_id": other.id},
        "/v1/maintenance_windows": {"node_ids": [other.id]},
        "/v1/key_operations": {"action": "delete", "pattern": "xa*"},
        "/v1/clients/close": {"user": USER},
        "/v1/cluster/plan": None,
    }
    return {
        "PATCH /v1/cluster/config":
            [("PATCH", "/v1/cluster/config", {"slow_latency_ms": ms}) for ms in (200, 300)],
        "PATCH /v1/nodes/{id}":
            [("PATCH", f"/v1/nodes/{node.id}", {"zone": zone}) for zone in ("a", "b")],
        "PUT and DELETE /v1/users/{name}":
            [("PUT", user, {"role": "viewer"}), ("DELETE", user, None)],
        "POST and DELETE /v1/tokens":
            [("POST", "/v1/tokens", {"name": "breadth", "user": USER}),
             ("DELETE", "/v1/tokens/breadth", None)],
        "DELETE and PUT /v1/function_libraries/{name}":
            [("DELETE", library, None), ("PUT", library, {"code": LIBRARY.decode()})],
        "PUT and DELETE /v1/cluster/pauses/{scope}":
            [("PUT", autopilot, {"reason": "a benchmark", "expires_at": in_an_hour}),
             ("DELETE", autopilot, None)],
    } | {f"POST {path}, dry run": [("POST", f"{path}?dry_run=true", body)]
         for path, body in previews.items()}


def reads(node, known, keys):
    """The GET routes of the node's own specification, but for those of things that do not exist."""
    found = {}
    for route, methods in node.get("/openapi.json")["paths"].items():
        path = route
        for start, value in known.items():
            path = path.replace(start, f"{start.partition('{')[0]}{value}")
        if route == "/v1/keyslot":
            path += f"?key={keys.value().decode()}"
        if "get" in methods and "{" not in path and not LEFT_OUT.search(path):
            found[f"GET {route}"] = [("GET", path, None)]
    return found


def ask(connection, method, path, body):
    connection.request(method, path, body and json.dumps(body),
                       {"Content-Type": "application/json"} if body else {})
    response = connection.getresponse()
    content = response.read()
    if response.status >= 300:
        raise Failure(f"{method} {path}: {response.status} {content[:300]}")


def cost(cluster, requests, count_max):
    """The microseconds of each node for one of the requests. The first node gets them, on a
    connection that is kept alive."""
    address = cluster.nodes[0].url.removeprefix("http://")
    connection = http.client.HTTPConnection(address, timeout=60)
    try:
        for request in requests:
            ask(connection, *request)
        before = list(map(used_microseconds, cluster.nodes))
        count, deadline = 0, time.monotonic() + ROW_SECONDS
        while count == 0 or count < count_max and time.monotonic() < deadline:
            for request in requests:
                ask(connection, *request)
                count += 1
        return [(used_microseconds(node) - first) / count
                for node, first in zip(cluster.nodes, before)]
    finally:
        connection.close()


def show(costs, ranking):
    totals = {title: list(map(sum, rounds)) for title, rounds in costs.items()}
    for title in sorted(totals, key=lambda title: -statistics.median(totals[title])):
        ranking.table.median(f"api: {title}", totals[title])
    # Only the first node counts here. The idle time of the others would bring the factor nearer 1.
    for route in BOUNDED:
        if not {f"GET {route}", f"GET {REFERENCE}"} <= costs.keys():
            continue
        factors = [ours[0] / theirs[0]
                   for ours, theirs in zip(costs[f"GET {route}"], costs[f"GET {REFERENCE}"])]
        ranking.table.median(f"api: GET {route}, as a multiple of {REFERENCE}", factors, FACTOR_MAX)


def measure(options, ranking):
    keys = Strings(KEYS, options.seed)
    with Cluster(has_spec=True, persistence="none", **with_secret()) as cluster:
        known = create_resources(cluster, keys)
        rows = reads(cluster.nodes[0], known, keys) | writes(*cluster.nodes[:2])
        costs = {title: [] for title in rows if ranking.wants(f"api: {title}")}
        if costs:
            costs[f"GET {REFERENCE}"] = []
        for _ in turns("api", options.rounds):
            for title in list(costs):
                try:
                    costs[title].append(cost(cluster, rows[title], options.size(REQUESTS_MAX, 1)))
                except Failure as failure:
                    ranking.fail(f"api: {title}", failure)
                    del costs[title]
    show(costs, ranking)
