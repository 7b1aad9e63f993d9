"""The measurements of Tests/Benchmarks/reads, which checks that everything needed is installed."""

import contextlib
import json
import os
import urllib.request

from bench import Server, Trouble, free_ports, main, report, wait_until
from control import post
from doors import HTTP_SECONDS, wrk

NODES = int(os.environ.get("READ_NODES", 96))
RATIO_MIN = 0.5


def read(url):
    with urllib.request.urlopen(url, timeout=10) as reply:
        return reply.read()


def bootstrap(stack, program, ports, directory):
    """Starts a cluster, and returns its first node with the URL of its API."""
    nodes = [
        stack.enter_context(Server(
            f"node-{port}", [program, "--data-dir", directory / str(port), "--port", str(port)],
            directory))
        for port in ports]
    for node, port in zip(nodes, ports):
        wait_until(lambda port=port: read(f"http://127.0.0.1:{port + 1_000}/readyz"),
                   f"node {port} is ready", 60, node)
    api = f"http://127.0.0.1:{ports[0] + 1_000}"
    body = {"nodes": [{"address": f"127.0.0.1:{port}"} for port in ports]}
    if post(f"{api}/v1/cluster/bootstrap?wait=60s", body)["state"] != "succeeded":
        raise Trouble(f"{len(ports)} nodes form no cluster within a minute")
    wait_until(lambda: json.loads(read(f"{api}/v1/cluster"))["nodes"]["alive"] == len(ports),
               "all nodes are alive", 60)
    return nodes[0], api


def measure(arguments, table, directory):
    report(f"reads: {NODES} nodes")
    lone_port, *ports = free_ports(NODES + 1)
    with contextlib.ExitStack() as stack:
        node, api = bootstrap(stack, arguments.program, ports, directory)
        lone, lone_api = bootstrap(stack, arguments.program, [lone_port], directory)
        targets = {
            path: (node, api + path)
            for path in ("/v1/topology", "/v1/nodes", "/v1/cluster", "/v1/shards", "/metrics")}
        targets["alone"] = (lone, lone_api + "/metrics")
        sizes = {name: len(read(url)) for name, (_, url) in targets.items()}
        rates = {name: [] for name in targets}
        for turn in range(arguments.rounds):
            report(f"reads: round {turn + 1} of {arguments.rounds}")
            for name in list(targets)[::1 if turn % 2 == 0 else -1]:
                rates[name].append(wrk(*targets[name], HTTP_SECONDS)[0])
    for path, reference, bar in (
            ("/v1/nodes", "/v1/topology", RATIO_MIN), ("/v1/cluster", "/v1/topology", RATIO_MIN),
            ("/v1/shards", "/v1/topology", None), ("/metrics", "alone", None)):
        table.compare(
            f"{NODES} nodes, GET {path} ({sizes[path]:,} B): requests/s", rates[path],
            rates[reference], True, bar)


if __name__ == "__main__":
    main("reads", measure)
